//! Replication tests covering full and partial syncs, propagation of new writes, and protection against data
//! loss.

mod catch_up;
pub(crate) mod consistency;
mod digests;
mod faults;

use std::collections::BTreeSet;
use std::fs;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{TestDir, TestNode, test_seed, wait};

use crate::conformance::templates::{Generator, collections, strings};
use crate::support::contents::contents;
use crate::support::load::StopGuard;
use crate::support::server::TestServer;

const COMMANDS: usize = 3_000;

pub(crate) fn primary() -> TestServer {
    // Logs are rewritten only when the test asks for it.
    TestServer::start(&["--appendonly", "yes", "--auto-aof-rewrite-percentage", "0"])
}

pub(crate) fn replica_of(primary: &TestServer) -> TestServer {
    let port = primary.node.port().to_string();
    TestServer::start(&["--appendonly", "yes", "--replicaof", "127.0.0.1", &port])
}

/// Waits until a replica has caught up. Comparing offsets is sufficient because the replica's log is a prefix
/// of the primary's log.
pub(crate) fn wait_in_sync(primary: &TestServer, replica: &TestServer) {
    wait::until("the replica has caught up", || {
        replica.info("replication", "master_link_status") == "up"
            && replica.info("replication", "master_sync_in_progress") == "0"
            && replica.info_number("replication", "slave_repl_offset")
                == primary.info_number("replication", "master_repl_offset")
    });
}

/// Checks that both nodes have the same keys and values.
pub(crate) fn assert_same_data(primary: &TestServer, replica: &TestServer) {
    wait_in_sync(primary, replica);
    let (ours, theirs) = (contents(&mut primary.connect()), contents(&mut replica.connect()));
    assert_eq!(ours.len(), theirs.len());
    for (key, value) in &ours {
        assert_eq!(theirs.get(key), Some(value), "{}", key.escape_ascii());
    }
}

fn random_commands(server: &TestServer, seed: u64) {
    let mut client = server.connect();
    for templates in [strings::TEMPLATES, collections::TEMPLATES] {
        let mut generator = Generator::new(seed, templates);
        let commands = std::iter::repeat_with(|| generator.command()).take(COMMANDS);
        let commands = commands.filter(|argv| !argv[0].eq_ignore_ascii_case(b"flushall"));
        client.call_all(&commands.collect::<Vec<_>>());
    }
}

pub(crate) fn rewrite(server: &TestServer) {
    server.connect().cmd("BGREWRITEAOF");
    wait::until("the log is rewritten", || server.info("persistence", "aof_rewrite_in_progress") == "0");
}

pub(crate) fn ranges_received(replica: &TestServer) -> u64 {
    replica.info_number("replication", "ranges_received")
}

#[test]
fn replica_receives_and_persists_all_writes() {
    let seed = test_seed();
    println!("seed {seed}");
    let primary = primary();
    random_commands(&primary, seed);
    // Half the data is in base files, so some ranges need a full sync.
    rewrite(&primary);
    random_commands(&primary, seed.wrapping_add(1));
    let mut replica = replica_of(&primary);
    assert_same_data(&primary, &replica);
    assert!(ranges_received(&replica) > 0, "no range needed a full sync");
    random_commands(&primary, seed.wrapping_add(2));
    assert_same_data(&primary, &replica);
    let mut client = primary.connect();
    client.cmd("SET last 1");
    assert_eq!(client.cmd("WAITAOF 1 1 10000"), "*[:1, :1]");
    let before = contents(&mut client);
    replica.node.kill();
    replica.node.start();
    assert_eq!(contents(&mut replica.connect()), before, "on the replica's own disk");
    assert_same_data(&primary, &replica);
    assert_eq!(ranges_received(&replica), 0, "no range had to be resent");
}

#[test]
fn writes_during_full_sync_are_applied_exactly_once() {
    let primary = primary();
    {
        // Include a slot with many keys, and a value larger than an entries frame.
        let mut client = primary.connect();
        client.cmd(&format!("SET {{long}} {}", "x".repeat(3_000_000)));
        for first in 0..20 {
            let keys: String = (0..500)
                .map(|number| format!(" {{many}}{} {}", first * 500 + number, "v".repeat(100)))
                .collect();
            client.cmd(&format!("MSET{keys}"));
        }
    }
    rewrite(&primary);
    let stop = AtomicBool::new(false);
    let replica = thread::scope(|scope| {
        let stops = StopGuard(&stop);
        for writer in 0..4 {
            let (primary, stop) = (&primary, &stop);
            scope.spawn(move || {
                let mut client = primary.connect();
                let mut number = 0_u64;
                while !stop.load(Ordering::Relaxed) {
                    number += 1;
                    client.cmd(&format!("INCR counter:{writer}:{}", number % 997));
                    client.cmd(&format!("RPUSH {{many}}list {writer}:{number}"));
                    client.cmd(&format!("APPEND {{long}} {writer}"));
                }
            });
        }
        let replica = replica_of(&primary);
        wait::until("every range is synced", || {
            replica.info("replication", "master_link_status") == "up"
                && replica.info("replication", "master_sync_in_progress") == "0"
        });
        drop(stops);
        replica
    });
    assert!(ranges_received(&replica) > 0);
    assert_same_data(&primary, &replica);
}

#[test]
fn reconnected_replica_resyncs_only_ranges_missing_from_log() {
    let primary = primary();
    let mut replica = replica_of(&primary);
    random_commands(&primary, 1);
    assert_same_data(&primary, &replica);
    replica.node.kill();
    random_commands(&primary, 2);
    replica.node.start();
    assert_same_data(&primary, &replica);
    assert_eq!(ranges_received(&replica), 0, "the log is enough to catch up");
    replica.node.kill();
    // Write to one range, then rewrite the logs of all ranges. The replica is already up to date on the
    // remaining ranges.
    primary.connect().cmd("SET foo 1");
    rewrite(&primary);
    replica.node.start();
    assert_same_data(&primary, &replica);
    assert_eq!(ranges_received(&replica), 1, "one range needs a full sync");
}

#[test]
fn replica_offset_counts_only_applied_writes() {
    let primary = primary();
    let replica = replica_of(&primary);
    wait_in_sync(&primary, &replica);
    let (mut writer, mut reader) = (primary.connect(), replica.connect());
    let process = replica.node.process().unwrap();
    process.pause();
    // These records are small but slow to apply. The replica receives them all at once.
    let slow = ["SETBIT {t}bits 2000000 1"].into_iter().chain(["BITOP NOT {t}bits {t}bits"; 30]);
    let lines = slow.chain(["SET {t}last 1"]);
    writer.call_all(&lines.map(|line| line.split(' ').collect::<Vec<_>>()).collect::<Vec<_>>());
    let offset = primary.info_number("replication", "master_repl_offset");
    process.resume();
    wait::until("the offsets are equal", || {
        replica.info_number("replication", "slave_repl_offset") == offset
    });
    assert_eq!(reader.cmd("GET {t}last"), "$1");
}

#[test]
fn replica_hides_expired_key_without_changing_its_log() {
    let primary = primary();
    let replica = replica_of(&primary);
    let mut client = primary.connect();
    client.cmd("SET a 1");
    client.cmd("SET short 1 PX 400");
    assert_eq!(client.cmd("WAIT 1 10000"), ":1");
    // From now on, the primary removes nothing.
    let process = primary.node.process().unwrap();
    process.pause();
    let offset = replica.info("replication", "slave_repl_offset");
    let mut reader = replica.connect();
    wait::until("the key has expired", || reader.cmd("GET short") == "$null");
    assert_eq!(reader.cmd("EXISTS short a"), ":1");
    assert_eq!(reader.cmd("TTL short"), ":-2");
    assert_eq!(
        replica.info("replication", "slave_repl_offset"),
        offset,
        "a replica makes no writes of its own"
    );
    process.resume();
    client.cmd("SET b 1");
    assert_same_data(&primary, &replica);
}

#[test]
fn replica_rejects_writes_and_reports_its_role() {
    let primary = primary();
    let replica = replica_of(&primary);
    let mut client = primary.connect();
    client.cmd("SET a 1");
    client.cmd("SET short 1 PX 50");
    assert_eq!(client.cmd("WAIT 1 10000"), ":1");
    let mut reader = replica.connect();
    assert_eq!(reader.cmd("GET a"), "$1");
    let refused = "-READONLY You can't write against a read only replica.";
    for write in ["SET a 2", "FLUSHALL", "BLPOP a 0", "MSET a 1 b 2", "GETDEL a"] {
        assert_eq!(reader.cmd(write), refused, "{write}");
    }
    reader.cmd("MULTI");
    assert_eq!(reader.cmd("SET a 3"), refused);
    assert_eq!(reader.cmd("EXEC"), "-EXECABORT Transaction discarded because of previous errors.");
    assert!(reader.cmd("WAIT 0 0").starts_with("-ERR WAIT cannot be used with replica instances."));
    wait::until("the key has expired", || reader.cmd("GET short") == "$null");
    assert_same_data(&primary, &replica);
    let port = primary.node.port();
    let role = reader.cmd("ROLE");
    assert!(role.starts_with(&format!("*[$slave, $127.0.0.1, :{port}, $connected, :")), "{role}");
    let role = client.cmd("ROLE");
    assert!(role.contains(&format!("*[$127.0.0.1, ${}, ", replica.node.port())), "{role}");
    assert_eq!(primary.info_number("replication", "connected_slaves"), 1);
    assert!(primary.info("replication", "slave0").contains("state=online"));
    assert_eq!(primary.info("replication", "master_replid"), replica.info("replication", "master_replid"));
}

#[test]
fn wait_and_waitaof_count_replica_acknowledgments() {
    let primary = primary();
    let replicas = [replica_of(&primary), replica_of(&primary)];
    replicas.iter().for_each(|replica| wait_in_sync(&primary, replica));
    let mut client = primary.connect();
    client.cmd("SET a 1");
    assert_eq!(client.cmd("WAIT 2 10000"), ":2");
    client.cmd("SET a 2");
    assert_eq!(client.cmd("WAITAOF 1 2 10000"), "*[:1, :2]");
    // A stopped replica is not counted for new writes, and after a while it is not counted for any writes.
    let stopped = replicas[0].node.process().unwrap();
    stopped.pause();
    client.cmd("SET a 3");
    assert_eq!(client.cmd("WAIT 2 2000"), ":1");
    assert_eq!(client.cmd("WAITAOF 1 2 2000"), "*[:1, :1]");
    stopped.resume();
    assert_eq!(client.cmd("WAIT 2 10000"), ":2");
    client.cmd("CONFIG SET min-replicas-to-write 3");
    assert_eq!(client.cmd("SET a 4"), "-NOREPLICAS Not enough good replicas to write.");
    client.cmd("CONFIG SET min-replicas-to-write 2");
    assert_eq!(client.cmd("SET a 4"), "+OK");
    assert_eq!(primary.info_number("replication", "min_slaves_good_slaves"), 2);
    stopped.pause();
    client.cmd("CONFIG SET min-replicas-max-lag 1");
    wait::until("a replica exceeds the maximum lag", || client.cmd("SET a 5").starts_with("-NOREPLICAS"));
    client.cmd("CONFIG SET min-replicas-max-lag 0");
    assert_eq!(client.cmd("SET a 6"), "+OK", "a maximum lag of 0 disables the check");
    stopped.resume();
}

/// The fields that monitoring tools read on a primary and a replica. Every redis-server field must be
/// present.
#[test]
fn info_has_all_redis_replication_fields() {
    let folder = TestDir::new("info");
    let names = |program: ServerBinary| {
        let node = |options: &[&str]| {
            let options = [&["--appendonly", "yes", "--min-replicas-to-write", "1"], options].concat();
            TestNode::start_in(program, folder.path(), &options)
        };
        let primary = node(&[]);
        let port = primary.port().to_string();
        let replica = node(&["--replicaof", "127.0.0.1", &port]);
        let section = |node: &TestNode| {
            let info = node.connect().call(&["INFO", "replication"]);
            let lines =
                info.as_str().unwrap().lines().filter_map(|line| Some(line.split_once(':')?.0.to_owned()));
            lines.collect::<BTreeSet<String>>()
        };
        wait::until("the replica is connected", || {
            section(&primary).contains("slave0")
                && !section(&replica).contains("master_link_down_since_seconds")
        });
        let up = [section(&primary), section(&replica)];
        drop(primary);
        wait::until("the link is down", || section(&replica).contains("master_link_down_since_seconds"));
        [&up[..], &[section(&replica)]].concat()
    };
    for (redis, ours) in names(ServerBinary::Redis).iter().zip(names(ServerBinary::Ours)) {
        assert_eq!(redis.difference(&ours).collect::<Vec<_>>(), Vec::<&String>::new());
    }
}

#[test]
fn old_primary_resyncs_from_the_point_of_divergence() {
    let old = primary();
    let new = replica_of(&old);
    random_commands(&old, 3);
    wait_in_sync(&old, &new);
    assert_eq!(new.connect().cmd("REPLICAOF NO ONE"), "+OK");
    wait::until("the node accepts writes", || new.connect().cmd("SET on:new 1") == "+OK");
    // The nodes diverge for a while. The old primary's later writes are dropped.
    for number in 0..100 {
        old.connect().cmd(&format!("SET lost:{number} 1"));
        new.connect().cmd(&format!("SET kept:{number} 1"));
    }
    let port = new.node.port();
    assert_eq!(old.connect().cmd(&format!("REPLICAOF 127.0.0.1 {port}")), "+OK");
    assert_same_data(&new, &old);
    assert_eq!(old.connect().cmd("GET kept:7"), "$1");
    assert_eq!(old.connect().cmd("EXISTS lost:7"), ":0");
    assert!(ranges_received(&old) > 0, "diverged ranges are resynced");
    // Then the roles swap back. Now one log is a prefix of the other.
    let before = ranges_received(&old);
    assert_eq!(old.connect().cmd("REPLICAOF NO ONE"), "+OK");
    wait::until("the node accepts writes", || old.connect().cmd("SET on:old 1") == "+OK");
    let port = old.node.port();
    new.connect().cmd(&format!("REPLICAOF 127.0.0.1 {port}"));
    assert_same_data(&old, &new);
    assert_eq!((ranges_received(&old), ranges_received(&new)), (before, 0));
}

#[test]
fn empty_or_stale_primary_does_not_wipe_replica() {
    let mut primary = primary();
    let replica = replica_of(&primary);
    primary.connect().cmd("SET precious 1");
    wait_in_sync(&primary, &replica);
    let log = primary.node.dir().join("appendonlydir");
    primary.node.terminate();
    let older = primary.node.dir().join("older");
    fs::rename(&log, &older).unwrap();
    primary.node.start();
    let refused = |replica: &TestServer| {
        wait::until("the replica refuses to sync", || {
            replica.info("replication", "master_link_trouble").contains("the primary is missing data")
        });
        assert_eq!(replica.connect().cmd("GET precious"), "$1");
    };
    refused(&replica);
    // Restarted with its old files, the primary resumes from the end of its log.
    primary.node.terminate();
    fs::remove_dir_all(&log).unwrap();
    fs::rename(&older, &log).unwrap();
    primary.node.start();
    assert_same_data(&primary, &replica);
    // Saved data is preserved even if the primary has lost the end of its log and then accepts new writes.
    primary.node.terminate();
    let copy = primary.node.dir().join("copy");
    copy_all(&log, &copy);
    primary.node.start();
    primary.connect().cmd("SET precious 2");
    wait_in_sync(&primary, &replica);
    primary.node.terminate();
    fs::remove_dir_all(&log).unwrap();
    fs::rename(&copy, &log).unwrap();
    primary.node.start();
    primary.connect().cmd(&format!("SET precious {}", "x".repeat(100)));
    wait::until("the replica refuses to sync", || {
        replica.info("replication", "master_link_trouble").contains("the primary is missing data")
    });
    assert_eq!(replica.connect().cmd("GET precious"), "$2");
    // An administrator can still force the replica to follow this primary.
    let port = primary.node.port();
    let mut client = replica.connect();
    client.cmd("REPLICAOF NO ONE");
    wait::until("the node accepts writes", || client.cmd("SET mine 1") == "+OK");
    client.cmd(&format!("REPLICAOF 127.0.0.1 {port}"));
    assert_same_data(&primary, &replica);
}

fn copy_all(from: &std::path::Path, to: &std::path::Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let to = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            copy_all(&entry.path(), &to);
        } else {
            fs::copy(entry.path(), to).unwrap();
        }
    }
}

#[test]
fn interrupted_full_sync_resumes_where_it_left_off() {
    let primary = primary();
    let mut client = primary.connect();
    for number in 0..20_000 {
        client.send(&["SET", &format!("key:{number}"), &"v".repeat(500)]);
    }
    for _ in 0..20_000 {
        client.read();
    }
    rewrite(&primary);
    let mut replica = replica_of(&primary);
    for _ in 0..5 {
        replica.node.kill();
        replica.node.start();
    }
    assert_same_data(&primary, &replica);
}

#[test]
fn partially_synced_range_never_counts_as_complete() {
    let primary = primary();
    let mut client = primary.connect();
    for number in 0..40_000 {
        client.send(&["SET", &format!("key:{number}"), &"v".repeat(500)]);
    }
    for _ in 0..40_000 {
        client.read();
    }
    rewrite(&primary);
    let replica = replica_of(&primary);
    let mut broken = 0;
    // Each attempt breaks the link a little later, until one sync succeeds.
    wait::until("the link is cut mid-sync", || {
        let list = String::from_utf8(client.call(&["CLIENT", "LIST"]).text).unwrap();
        for line in list.lines().filter(|line| line.contains("cmd=replsync")) {
            let id = line.split(' ').next().unwrap().trim_start_matches("id=").to_owned();
            if replica.info("replication", "master_sync_in_progress") == "1" {
                // The list may still have shown the previously killed link.
                broken += usize::from(client.cmd(&format!("CLIENT KILL ID {id}")) == ":1");
            }
        }
        broken >= 3 || replica.info_number("replication", "ranges_received") >= 12
    });
    println!("broken {broken} times");
    assert!(broken > 0);
    assert_same_data(&primary, &replica);
}

#[test]
fn incompatible_setup_is_rejected_with_clear_error() {
    let server = primary();
    let mut client = server.connect();
    let zeros = ["0"; 16].join(" ");
    for (line, answer) in [
        ("REPLICAOF 127.0.0.1 70000".to_owned(), "-ERR Invalid master port"),
        ("REPLICAOF 127.0.0.1 x".to_owned(), "-ERR Invalid master port"),
        ("REPLSYNC 1 x".to_owned(), "-ERR this node only supports REPLSYNC version 7"),
        ("REPLSYNC 7 x".to_owned(), "-ERR wrong number of arguments for 'replsync' command"),
    ] {
        assert_eq!(client.cmd(&line), answer, "{line}");
    }
    let argv = |version: &str, port: &str, history: &str, ends: &str| {
        let argv = ["REPLSYNC", version, port, history, ends, "-", "-", "-1", "0"];
        argv.map(str::to_owned)
    };
    for (argv, answer) in [
        (argv("99", "1", "", &zeros), "-ERR this node only supports REPLSYNC version 7"),
        (argv("7", "70000", "", &zeros), "-ERR invalid port"),
        (argv("7", "1", "nonsense", &zeros), "-ERR invalid log history: invalid header line"),
    ] {
        assert_eq!(format!("{:?}", client.call(&argv)), answer);
    }
    // Replicas do not work without a log either.
    let without = TestServer::start(&[]);
    let port = server.node.port();
    assert_eq!(
        without.connect().cmd(&format!("REPLICAOF 127.0.0.1 {port}")),
        "-ERR a replica requires a log: appendonly must be yes"
    );
    // If the primary is unreachable, the node becomes a replica and reports the error.
    let lonely = primary();
    let nobody = rustidocs_runtime::testing::ports::free_port();
    lonely.connect().cmd("SET kept 1");
    assert_eq!(lonely.connect().cmd(&format!("REPLICAOF 127.0.0.1 {nobody}")), "+OK");
    wait::until("the link error is reported", || {
        lonely.info("replication", "master_link_trouble").contains("refused")
    });
    assert_eq!(lonely.connect().cmd("GET kept"), "$1");
    assert_eq!(lonely.connect().cmd("REPLICAOF NO ONE"), "+OK");
    wait::until("the node accepts writes", || lonely.connect().cmd("SET kept 2") == "+OK");
}
