//! Tests that a replica that diverges from its primary is detected and repaired, and that there are no false
//! positives.

use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use rustidocs_runtime::testing::{test_seed, wait};
use shared::limits::SLOTS;
use shared::slot::Slot;

use crate::conformance::templates::{Generator, collections, strings};
use crate::replication::assert_same_data;
use crate::support::contents::contents;
use crate::support::load::StopGuard;
use crate::support::server::TestServer;

fn primary(more: &[&str]) -> TestServer {
    let options = ["--appendonly", "yes", "--auto-aof-rewrite-percentage", "0", "--repl-digest-period", "1"];
    TestServer::start(&[&options, more].concat())
}

fn replica_of(primary: &TestServer) -> TestServer {
    let port = primary.node.port().to_string();
    TestServer::start(&["--appendonly", "yes", "--replicaof", "127.0.0.1", &port])
}

fn info_number(server: &TestServer, field: &str) -> u64 {
    server.info_number("replication", field)
}

/// Waits until the replica has completed the given number of additional comparison rounds over all slots.
///
/// After each step, the primary sleeps 100 times as long as the step took. A round can therefore take much
/// longer on a busy machine, so each quarter of a round has its own timeout.
fn wait_for_rounds(replica: &TestServer, rounds: u64) {
    let checked = || info_number(replica, "range_digests_checked");
    let before = checked();
    for slots in (1..=4 * rounds).map(|quarters| quarters * SLOTS as u64 / 4) {
        wait::until(&format!("{slots} more slots are compared"), || checked() >= before + slots);
    }
}

/// Fills memory until more keys are evicted. This takes only a few round trips, so it is rarely interrupted
/// by a FLUSHALL.
fn fill_until_evicted(primary: &TestServer) {
    let evicted = || primary.info_number("stats", "evicted_keys");
    let (before, value) = (evicted(), "x".repeat(4_000));
    let (mut client, mut keys) = (primary.connect(), 0..);
    wait::until("keys are evicted", || {
        keys.by_ref().take(100).for_each(|key: u64| client.send_line(&format!("SET large:{key} {value}")));
        (0..100).for_each(|_| assert_eq!(client.read().text, b"OK"));
        evicted() > before
    });
}

/// Replaces a byte sequence in a range's log with another of the same length, keeping the record valid.
fn tamper_with_log(node: &Path, key: &[u8], old: &[u8], new: &[u8]) {
    assert_eq!(old.len(), new.len());
    let range = node.join(format!("appendonlydir/range-{:02}", Slot::for_key(key).range()));
    let logs = fs::read_dir(&range).unwrap().map(|entry| entry.unwrap().path());
    let is_log = |path: &Path| path.file_name().unwrap().to_str().unwrap().starts_with("log.");
    let mut altered = 0;
    for log in logs.filter(|path| is_log(path)) {
        let mut bytes = fs::read(&log).unwrap();
        let mut at = 32;
        while at < bytes.len() {
            let length = u32::from_le_bytes(*bytes[at + 4..].first_chunk().unwrap()) as usize;
            let record = &mut bytes[at..at + 16 + length];
            while let Some(found) = record.windows(old.len()).position(|window| window == old) {
                record[found..found + new.len()].copy_from_slice(new);
                altered += 1;
            }
            let crc = crc32fast::hash(&record[4..]);
            record[..4].copy_from_slice(&crc.to_le_bytes());
            at += 16 + length;
        }
        fs::write(&log, bytes).unwrap();
    }
    assert_eq!(altered, 1, "exactly one match in the log");
}

/// Tampers with an in-sync replica's log and waits until the replica matches its primary again.
fn tamper_and_wait_for_repair(
    primary: &TestServer,
    replica: &mut TestServer,
    key: &[u8],
    old: &[u8],
    new: &[u8],
) {
    assert_same_data(primary, replica);
    wait_for_rounds(replica, 1);
    assert_eq!(info_number(replica, "range_digests_differed"), 0);
    replica.node.terminate();
    tamper_with_log(replica.node.dir(), key, old, new);
    replica.node.start();
    wait::until("the range is repaired", || info_number(replica, "ranges_repaired") == 1);
    assert_same_data(primary, replica);
}

#[test]
fn divergent_value_triggers_a_resync_of_its_range() {
    let primary = primary(&[]);
    let mut replica = replica_of(&primary);
    let mut client = primary.connect();
    for number in 0..300 {
        client.cmd(&format!("SET key:{number} value:{number}"));
        client.cmd(&format!("HSET hash:{number} f {number}"));
    }
    client.cmd("SET altered right");
    tamper_and_wait_for_repair(&primary, &mut replica, b"altered", b"right", b"wrong");
    assert_eq!(replica.connect().cmd("GET altered"), "$right");
    // Only this range was received, and there are no more differences.
    let (differed, received) =
        (info_number(&replica, "range_digests_differed"), info_number(&replica, "ranges_received"));
    assert_eq!((differed, received), (1, 1));
    wait_for_rounds(&replica, 2);
    assert_eq!(
        (info_number(&replica, "range_digests_differed"), info_number(&replica, "ranges_repaired")),
        (1, 1)
    );
    assert!(info_number(&primary, "range_digests_sent") > 2 * SLOTS as u64);
    assert_eq!(info_number(&primary, "range_digests_checked"), 0);
    // The repair is persisted too.
    assert_eq!(client.cmd("SET last 1"), "+OK");
    assert_eq!(client.cmd("WAITAOF 1 1 10000"), "*[:1, :1]");
    let before = contents(&mut client);
    replica.node.kill();
    primary.node.process().unwrap().pause();
    replica.node.start();
    assert_eq!(contents(&mut replica.connect()), before);
    primary.node.process().unwrap().resume();
}

#[test]
fn renamed_key_is_detected_in_large_slot() {
    let primary = primary(&[]);
    let mut replica = replica_of(&primary);
    let mut client = primary.connect();
    client.cmd(&format!("SET {{many}}long {}", "x".repeat(3_000_000)));
    for number in 0..6_000 {
        client.send_line(&format!("SET {{many}}{number} value"));
    }
    for _ in 0..6_000 {
        client.read();
    }
    client.cmd("SET {many}right value");
    tamper_and_wait_for_repair(&primary, &mut replica, b"{many}", b"{many}right", b"{many}wrong");
    wait_for_rounds(&replica, 1);
    assert_eq!(
        (info_number(&replica, "range_digests_differed"), info_number(&replica, "ranges_received")),
        (1, 1)
    );
}

#[test]
fn digest_comparison_can_be_enabled_at_runtime() {
    let primary = primary(&["--repl-digest-period", "0"]);
    let replica = replica_of(&primary);
    primary.connect().cmd("SET a 1");
    assert_same_data(&primary, &replica);
    assert_eq!(info_number(&primary, "range_digests_sent"), 0);
    assert_eq!(primary.connect().cmd("CONFIG SET repl-digest-period 1"), "+OK");
    wait_for_rounds(&replica, 1);
    assert_eq!(info_number(&replica, "range_digests_differed"), 0);
}

#[test]
fn digest_comparison_has_no_false_positives_under_mixed_load() {
    let seed = test_seed();
    println!("seed {seed}");
    let primary =
        primary(&["--maxmemory", "1mb", "--maxmemory-policy", "allkeys-lru", "--repl-timeout", "5"]);
    let replica = replica_of(&primary);
    let stop = AtomicBool::new(false);
    let filled = "x".repeat(200);
    thread::scope(|scope| {
        let _stops = StopGuard(&stop);
        for (number, templates) in
            [strings::TEMPLATES, collections::TEMPLATES, strings::TEMPLATES].into_iter().enumerate()
        {
            let (primary, stop) = (&primary, &stop);
            scope.spawn(move || {
                let mut client = primary.connect();
                let mut generator = Generator::new(seed.wrapping_add(number as u64), templates);
                let mut count = 0_u64;
                while !stop.load(Ordering::Relaxed) {
                    let argv = generator.command();
                    count += 1;
                    if !argv[0].eq_ignore_ascii_case(b"flushall") || count.is_multiple_of(50) {
                        client.call(&argv);
                    }
                }
            });
        }
        // This thread adds keys, lets keys expire, renames keys, and runs transactions.
        scope.spawn(|| {
            let mut client = primary.connect();
            let mut number = 0_u64;
            while !stop.load(Ordering::Relaxed) {
                number += 1;
                client.cmd(&format!("SET fill:{} {filled}", number % 50_000));
                client.cmd(&format!("SET short:{} {number} PX 5", number % 500));
                client.cmd(&format!("HSET {{t}}hash:{} field:{} {number}", number % 9, number % 900));
                client.cmd(&format!("HDEL {{t}}hash:{} field:{}", number % 9, (number + 450) % 900));
                for line in
                    ["MULTI", "INCR {t}a", "RENAME {t}a {t}b", "LPUSH {t}l x", "LMOVE {t}l {t}m LEFT RIGHT"]
                {
                    client.cmd(line);
                }
                client.cmd(&format!("SPOP {{t}}set {}", number % 3));
                client.cmd(&format!("SADD {{t}}set {number} m{number}"));
                client.cmd("EXEC");
                client.cmd("LTRIM {t}m -100 -1");
                client.cmd("COPY {t}m copied:1 REPLACE");
                if number.is_multiple_of(2_000) {
                    client.cmd("BGREWRITEAOF");
                }
            }
        });
        // The threads rarely fill memory on their own: a FLUSHALL usually comes first.
        for _ in 0..4 {
            fill_until_evicted(&primary);
            wait_for_rounds(&replica, 1);
        }
        wait::until("keys have expired", || primary.info_number("stats", "expired_keys") > 0);
    });
    // A key that expires between the two comparisons would be missing on one node.
    wait::until("the short-lived keys have expired", || primary.connect().cmd("KEYS short:*") == "*[]");
    assert_same_data(&primary, &replica);
    wait_for_rounds(&replica, 1);
    let differed = info_number(&replica, "range_digests_differed");
    assert_eq!((differed, info_number(&replica, "ranges_repaired")), (0, 0), "seed {seed}");
}
