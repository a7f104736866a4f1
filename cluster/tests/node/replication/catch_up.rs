//! Tests that a replica receives only the slots that differ when it has been offline for so long that the
//! writes it missed are no longer in the logs.

use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::{ServerBinary, TestNode};
use rustidocs_runtime::testing::{cases, wait};
use shared::limits::RANGES;
use shared::slot::Slot;

use crate::replication::{assert_same_data, primary, ranges_received, replica_of, rewrite, wait_in_sync};
use crate::support::contents::contents;
use crate::support::load::StopGuard;
use crate::support::raw::RawClient;
use crate::support::server::TestServer;

/// An expiry time far enough in the future that it never passes during a test.
const FAR_MS: u64 = 4_000_000_000_000;

/// Writes keys of every type in all ranges, a slot with many keys, and a large value.
fn fill(server: &TestServer) {
    let mut client = server.connect();
    let mut lines = vec![format!("SET long {}", "x".repeat(3_000_000))];
    for n in 0..600 {
        lines.push(format!("SET key:{n} {n}"));
        lines.push(format!("SET dies:{n} {n} PXAT {}", FAR_MS + n));
        lines.push(format!("HSET hash:{n} a {n} b {n}"));
        lines.push(format!("RPUSH list:{n} a {n}"));
        lines.push(format!("SADD set:{n} a {n}"));
        lines.push(format!("ZADD sorted:{n} {n} a 2 b"));
        lines.push(format!("XADD stream:{n} 1-{n} f {n}"));
    }
    lines.extend((0..3_000).map(|n| format!("SET {{many}}{n} {n}")));
    send_all(&mut client, &lines);
}

fn send_all(client: &mut RawClient, lines: &[String]) {
    let requests: Vec<Vec<&str>> = lines.iter().map(|line| line.split(' ').collect()).collect();
    for (line, reply) in lines.iter().zip(client.call_all(&requests)) {
        assert_ne!(reply.kind, '-', "{line:.60}");
    }
}

/// Sets and then deletes a key in every range. The logs grow, but the data stays the same.
fn write_and_undo(client: &mut RawClient) {
    for range in 0..RANGES {
        let key =
            (0..).map(|n| format!("undone:{n}")).find(|key| Slot::for_key(key.as_bytes()).range() == range);
        let key = key.unwrap();
        assert_eq!(client.cmd(&format!("SET {key} 1")), "+OK");
        assert_eq!(client.cmd(&format!("DEL {key}")), ":1");
    }
    for line in
        ["HSET hash:7 c 1", "HDEL hash:7 c", "INCR {many}7", "DECR {many}7", "LPUSH list:7 x", "LPOP list:7"]
    {
        client.cmd(line);
    }
}

/// Returns the number of ranges that received data, the number of ranges that already matched, and the number
/// of slots received.
fn sync_counts(replica: &TestServer) -> (u64, u64, u64) {
    let number = |name| replica.info_number("replication", name);
    (ranges_received(replica), number("ranges_equal"), number("slots_received"))
}

#[test]
fn only_the_changed_slot_is_sent_when_log_history_is_unavailable() {
    let primary = primary();
    // Disable the background comparison so that it does not affect this test.
    assert_eq!(primary.connect().cmd("CONFIG SET repl-digest-period 0"), "+OK");
    let mut replica = replica_of(&primary);
    fill(&primary);
    assert_same_data(&primary, &replica);
    replica.node.terminate();
    let mut client = primary.connect();
    write_and_undo(&mut client);
    client.cmd("SET key:7 other");
    rewrite(&primary);
    replica.node.start();
    assert_same_data(&primary, &replica);
    assert_eq!(sync_counts(&replica), (1, RANGES as u64 - 1, 1));
    assert_eq!(replica.connect().cmd("GET key:7"), "$other");
    // From now on, the replica streams the primary's log for every range.
    for n in 0..600 {
        client.cmd(&format!("APPEND key:{n} +"));
        client.cmd(&format!("RPUSH list:{n} +"));
    }
    assert_same_data(&primary, &replica);
    // The replica has persisted all the data.
    assert_eq!(client.cmd("WAITAOF 1 1 10000"), "*[:1, :1]");
    let before = contents(&mut client);
    replica.node.kill();
    primary.node.process().unwrap().pause();
    replica.node.start();
    assert_eq!(contents(&mut replica.connect()), before);
    primary.node.process().unwrap().resume();
    client.cmd("INCR key:7x");
    assert_same_data(&primary, &replica);
    assert_eq!(sync_counts(&replica), (0, 0, 0), "the log is enough to catch up");
}

#[test]
fn catch_up_detects_changes_to_ttl_or_type_and_deleted_keys() {
    let primary = primary();
    let mut replica = replica_of(&primary);
    fill(&primary);
    assert_same_data(&primary, &replica);
    replica.node.kill();
    let mut client = primary.connect();
    write_and_undo(&mut client);
    let changes =
        ["PERSIST dies:1", "DEL {many}5", "DEL set:3", "XDEL stream:4 1-4", "XADD stream:5 9-1 f 5"];
    changes.iter().for_each(|line| {
        assert_eq!(client.cmd(line).chars().next(), Some(if line.starts_with("XADD") { '$' } else { ':' }))
    });
    client.cmd("DEL list:6");
    client.cmd("SADD list:6 a 6");
    rewrite(&primary);
    replica.node.start();
    assert_same_data(&primary, &replica);
    let slots: std::collections::BTreeSet<_> =
        ["dies:1", "{many}", "set:3", "stream:4", "stream:5", "list:6"]
            .iter()
            .map(|key| Slot::for_key(key.as_bytes()))
            .map(|slot| (slot.range(), slot.index()))
            .collect();
    let ranges = slots.iter().map(|(range, _)| range).collect::<std::collections::BTreeSet<_>>().len() as u64;
    assert_eq!(sync_counts(&replica), (ranges, RANGES as u64 - ranges, slots.len() as u64));
}

#[test]
fn diverged_replica_receives_only_the_differences() {
    const ALONE: usize = 20;
    let old = primary();
    let new = replica_of(&old);
    fill(&old);
    wait_in_sync(&old, &new);
    assert_eq!(new.connect().cmd("REPLICAOF NO ONE"), "+OK");
    wait::until("the node accepts writes", || new.connect().cmd("SET on:new 1") == "+OK");
    // The nodes diverge in every range.
    write_and_undo(&mut old.connect());
    write_and_undo(&mut new.connect());
    for number in 0..ALONE {
        old.connect().cmd(&format!("SET lost:{number} 1"));
        new.connect().cmd(&format!("SET kept:{number} 1"));
    }
    rewrite(&new);
    let port = new.node.port();
    assert_eq!(old.connect().cmd(&format!("REPLICAOF 127.0.0.1 {port}")), "+OK");
    assert_same_data(&new, &old);
    assert_eq!(old.connect().cmd("EXISTS lost:7 kept:7"), ":1");
    let (received, equal, slots) = sync_counts(&old);
    assert_eq!(received + equal, RANGES as u64);
    assert!((ALONE..=2 * ALONE + 1).contains(&(slots as usize)), "{slots} slots were received");
}

#[test]
fn writes_during_digest_comparison_are_neither_lost_nor_duplicated() {
    const WRITERS: usize = 4;
    let primary = primary();
    let mut replica = replica_of(&primary);
    fill(&primary);
    // Each writer has one key in each range. All values are 0 while the replica is connected.
    let in_range = |name: &str, range: usize| {
        (0..).map(|n| format!("{name}:{n}")).find(|key| Slot::for_key(key.as_bytes()).range() == range)
    };
    let keys: Vec<Vec<String>> = (0..WRITERS)
        .map(|writer| (0..RANGES).filter_map(|range| in_range(&format!("hot:{writer}"), range)).collect())
        .collect();
    let zeros: Vec<String> = keys.iter().flatten().map(|key| format!("SET {key} 0")).collect();
    send_all(&mut primary.connect(), &zeros);
    assert_same_data(&primary, &replica);
    replica.node.kill();
    write_and_undo(&mut primary.connect());
    rewrite(&primary);
    let stop = AtomicBool::new(false);
    thread::scope(|scope| {
        let _stops = StopGuard(&stop);
        for keys in &keys {
            let (primary, stop) = (&primary, &stop);
            scope.spawn(move || {
                let mut client = primary.connect();
                // Half the time, a slot matches the replica and is about to change.
                while !stop.load(Ordering::Relaxed) {
                    for command in ["INCR", "DECR"] {
                        for key in keys {
                            client.cmd(&format!("{command} {key}"));
                        }
                    }
                }
            });
        }
        replica.node.start();
        wait::until("every range is synced", || {
            let (received, equal, _) = sync_counts(&replica);
            received + equal == RANGES as u64 && replica.info("replication", "master_sync_in_progress") == "0"
        });
    });
    assert_same_data(&primary, &replica);
    let (_, _, slots) = sync_counts(&replica);
    println!("{slots} slots came");
    assert!(slots < (WRITERS * RANGES) as u64, "no slot matched during the writes");
}

fn raw_client(node: &TestNode) -> RawClient {
    RawClient::connect(node.port(), false)
}

fn info_field(node: &TestNode, name: &str) -> String {
    let info = String::from_utf8(raw_client(node).call(&["INFO", "replication"]).text).unwrap();
    info.lines()
        .find_map(|line| line.strip_prefix(name)?.strip_prefix(':').map(str::to_owned))
        .unwrap_or_default()
}

fn info_number(node: &TestNode, name: &str) -> u64 {
    info_field(node, name).parse().unwrap_or_default()
}

fn wait_both_in_sync(primary: &TestNode) {
    wait::until("the replica is in sync", || info_field(primary, "in_sync_copies") == "2");
}

/// Keeps writing until it is stopped or the primary fails. Returns the highest number that was acknowledged
/// at QUORUM for all keys.
fn write_at_quorum(port: u16, keys: &[String], stop: &AtomicBool) -> u64 {
    let mut client = RawClient::connect(port, false);
    assert_eq!(client.cmd("CLIENT CONSISTENCY QUORUM"), "+OK");
    let mut answered = 0;
    while !stop.load(Ordering::Relaxed) {
        let key = &keys[answered as usize % keys.len()];
        client.send_line(&format!("SET {key}:{{{key}}} {}", answered + 1));
        match client.try_read() {
            Some(reply) if reply.kind == '+' => answered += 1,
            _ => break,
        }
        // Leave some CPU for other threads.
        thread::sleep(Duration::from_millis(1));
    }
    answered
}

#[test]
fn quorum_writes_survive_replica_crash_during_catch_up() {
    let kills = cases(3, 8);
    let mut cluster = Cluster::with_options(
        ServerBinary::Ours,
        3,
        1,
        &["--appendonly", "yes", "--auto-aof-rewrite-percentage", "0"],
    );
    wait_both_in_sync(cluster.node(0));
    // The first primary's slots are in ranges 0 to 5.
    let mine = |key: &String| Slot::for_key(key.as_bytes()).index() < 5_461;
    let keys: Vec<String> = (0..).map(|n| format!("k{n}")).filter(mine).take(3_000).collect();
    let lines: Vec<String> = keys.iter().map(|key| format!("SET {key} {}", "v".repeat(300))).collect();
    send_all(&mut raw_client(cluster.node(0)), &lines);
    assert_eq!(raw_client(cluster.node(0)).cmd("WAITAOF 1 1 10000"), "*[:1, :1]");
    let (stop, port) = (AtomicBool::new(false), cluster.node(0).port());
    let answered = thread::scope(|scope| {
        let stops = StopGuard(&stop);
        let writer = scope.spawn(|| write_at_quorum(port, &keys[..50], &stop));
        for kill in 0..kills {
            cluster.node_mut(3).kill();
            wait::until("the replica leaves the in-sync set", || {
                info_field(cluster.node(0), "in_sync_copies") == "1"
            });
            // All logs grow, and are rewritten.
            let lines: Vec<String> = keys
                .iter()
                .flat_map(|key| [format!("APPEND {key} x"), format!("SETRANGE {key} 300 x")])
                .collect();
            send_all(&mut raw_client(cluster.node(0)), &lines);
            let mut client = raw_client(cluster.node(0));
            client.cmd("BGREWRITEAOF");
            wait::until("the log is rewritten", || {
                let info = String::from_utf8(client.call(&["INFO", "persistence"]).text).unwrap();
                info.contains("aof_rewrite_in_progress:0")
            });
            cluster.node_mut(3).start();
            // Each round kills the replica a little later: in the middle of the first range, or after several
            // ranges.
            wait::until("some ranges are synced", || {
                let replica = cluster.node(3);
                let ranges = info_number(replica, "ranges_received") + info_number(replica, "ranges_equal");
                info_field(replica, "master_sync_in_progress") == "1" && ranges >= kill
                    || info_field(cluster.node(0), "in_sync_copies") == "2"
            });
        }
        cluster.node_mut(3).kill();
        cluster.node_mut(3).start();
        wait_both_in_sync(cluster.node(0));
        drop(stops);
        writer.join().unwrap()
    });
    let before = contents(&mut raw_client(cluster.node(0)));
    cluster.node_mut(0).kill();
    wait::until("the replica takes over", || info_field(cluster.node(3), "role") == "master");
    let mut client = raw_client(cluster.node(3));
    wait::until("the node serves reads", || client.cmd(&format!("EXISTS {}", keys[0])) == ":1");
    let after = contents(&mut client);
    for (key, value) in &before {
        assert_eq!(after.get(key), Some(value), "{} of {answered} writes", key.escape_ascii());
    }
    assert_eq!(after.len(), before.len());
    assert!(answered > 50);
    for (at, key) in keys[..50].iter().enumerate() {
        let last = (0..answered).rev().find(|number| *number % 50 == at as u64).unwrap() + 1;
        assert_eq!(client.cmd(&format!("GET {key}:{{{key}}}")), format!("${last}"));
    }
}

/// Modifies a node's files to simulate a crash during the full sync of a range.
fn simulate_crash_during_sync(node: &Path, range: usize) {
    let text = format!("rustidocs range manifest 1\nrange {range}\nbase receiving\nlogs 0 1000\nreaches 0\n");
    let crc = crc32fast::hash(text.as_bytes());
    let folder = node.join(format!("appendonlydir/range-{range:02}"));
    fs::write(folder.join("manifest"), format!("{text}crc {crc:08x}\n")).unwrap();
    fs::write(folder.join("log.1000"), b"").unwrap();
}

#[test]
fn replica_that_crashed_mid_sync_is_not_promoted() {
    const LOOKED_AT: Duration = Duration::from_secs(4);
    let mut cluster = Cluster::start_rustidocs(3, 1);
    wait_both_in_sync(cluster.node(0));
    let key = (0..).map(|n| format!("k{n}")).find(|key| Slot::for_key(key.as_bytes()).range() == 2).unwrap();
    let mut client = raw_client(cluster.node(0));
    assert_eq!(client.cmd(&format!("SET {key} saved")), "+OK");
    assert_eq!(client.cmd("WAITAOF 1 1 10000"), "*[:1, :1]");
    // The primary and the replica are both in the in-sync set.
    cluster.node_mut(0).kill();
    cluster.node_mut(3).kill();
    simulate_crash_during_sync(cluster.node(3).dir(), 2);
    cluster.node_mut(3).start();
    let until = Instant::now() + LOOKED_AT;
    while Instant::now() < until {
        assert_eq!(info_field(cluster.node(3), "role"), "slave");
        thread::sleep(Duration::from_millis(50));
    }
    cluster.node_mut(0).start();
    wait_both_in_sync(cluster.node(0));
    let mut client = raw_client(cluster.node(0));
    wait::until("the node serves reads", || client.cmd(&format!("GET {key}")) == "$saved");
    let mut reader = raw_client(cluster.node(3));
    reader.cmd("READONLY");
    wait::until("the replica serves reads", || reader.cmd(&format!("GET {key}")) == "$saved");
}
