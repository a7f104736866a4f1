//! Tests that renaming a large collection to another slot does not log its value, and that nothing which
//! reads the log can tell the difference.

use std::fs;
use std::process::Command;

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::{binary, test_seed, wait};
use shared::slot::Slot;

use crate::durability::recovery::{SAVED, kill_and_start, log_file_for_key};
use crate::replication::{assert_same_data, primary, replica_of, rewrite};
use crate::support::contents::contents;
use crate::support::raw::RawClient;
use crate::support::server::TestServer;

/// Keys in four different ranges. `{a}2` shares a slot with `a`, and `{e}` a range with `a`.
const KEYS: [&str; 6] = ["a", "b", "c", "d", "{a}2", "{e}"];

/// Creates a list that is just large enough for a link.
fn fill(client: &mut RawClient, key: &str, marker: usize) {
    let item = format!("{marker:0>1000}");
    client.call(&[&["RPUSH", key], &[item.as_str(); 300][..]].concat());
}

fn log_bytes(server: &TestServer) -> u64 {
    server.info_number("replication", "master_repl_offset")
}

/// Returns the number of bytes that a command adds to the log.
fn logged_by(server: &TestServer, line: &str) -> u64 {
    let before = log_bytes(server);
    assert_eq!(server.connect().cmd(line), "+OK");
    assert_eq!(server.connect().cmd("WAITAOF 1 0 0").get(..4), SAVED.get(..4));
    log_bytes(server) - before
}

fn assert_survives_crash(server: &mut TestServer) {
    let mut client = server.connect();
    client.cmd("SET last write");
    client.cmd("WAITAOF 1 0 0");
    let before = contents(&mut client);
    assert!(contents(&mut kill_and_start(server)) == before, "the data changed in a restart");
}

fn random_writes(client: &mut RawClient, rng: &mut Rng) {
    for number in 0..30 {
        let [one, other] = [(); 2].map(|()| KEYS[rng.below(KEYS.len() as u64) as usize]);
        let lines = match rng.below(10) {
            0 | 1 => {
                fill(client, one, number);
                continue;
            }
            2 => format!("LMOVE {one} {other} LEFT RIGHT"),
            3 => format!("LSET {one} 0 {number}; EXPIRE {one} 9000"),
            4 => format!("MULTI; RENAME {one} {other}; LPOP {other}; RENAME {other} {one}; EXEC"),
            5 => format!("RENAMENX {one} {other}; SET {{{other}}}text {number}"),
            _ => format!("RENAME {one} {other}"),
        };
        for line in lines.split("; ") {
            client.cmd(line);
        }
    }
}

#[test]
fn value_is_logged_only_while_a_replica_is_connected() {
    let server = primary();
    fill(&mut server.connect(), "a", 0);
    assert!(logged_by(&server, "RENAME a b") < 300);

    let replica = replica_of(&server);
    assert_same_data(&server, &replica);
    assert!(logged_by(&server, "RENAME b c") > 300_000);
    assert_same_data(&server, &replica);
}

#[test]
fn renamed_values_survive_crashes_rewrites_and_snapshots() {
    let mut server = primary();
    let mut rng = Rng::from_seed(test_seed());
    for round in 0..9 {
        random_writes(&mut server.connect(), &mut rng);
        match round % 3 {
            1 => rewrite(&server),
            2 => assert_eq!(server.connect().cmd("SAVE"), "+OK"),
            _ => {}
        }
        random_writes(&mut server.connect(), &mut rng);
        assert_survives_crash(&mut server);
    }
}

#[test]
fn renamed_value_survives_a_rewrite_of_only_its_old_range() {
    let mut server = primary();
    let mut client = server.connect();
    fill(&mut client, "a", 0);
    client.cmd("RENAME a b");
    client.cmd("LPUSH b first");
    // The link must also be remembered across a restart.
    assert_survives_crash(&mut server);

    let mut client = server.connect();
    for _ in 0..10 {
        fill(&mut client, "{a}other", 1);
    }
    client.cmd("DEL {a}other");
    // The larger range goes first. The store is then below the minimum size, so no other range follows.
    client.cmd("CONFIG SET auto-aof-rewrite-percentage 100 auto-aof-rewrite-min-size 3000000");
    wait::until("a range is rewritten", || server.info_number("persistence", "aof_rewrites") > 0);
    assert_survives_crash(&mut server);
}

#[test]
fn users_survive_a_rename_into_the_slot_that_logs_them() {
    let mut server = primary();
    let mut client = server.connect();
    // The source is in the last range to be replayed, and is large enough to take a while.
    for _ in 0..10 {
        fill(&mut client, "a", 0);
    }
    assert_eq!(Slot::for_key(b"k596").number(), 0);
    for line in ["RENAME a k596", "ACL SETUSER ana on", "SAVE"] {
        assert_eq!(client.cmd(line), "+OK");
    }
    assert!(kill_and_start(&mut server).cmd("ACL USERS").contains("ana"));
}

#[test]
fn replica_catches_up_with_renames_that_it_missed() {
    let server = primary();
    let mut replica = replica_of(&server);
    let mut rng = Rng::from_seed(test_seed());
    for _ in 0..3 {
        assert_same_data(&server, &replica);
        replica.node.kill();
        wait::until("the replica is gone", || server.info_number("replication", "connected_slaves") == 0);
        random_writes(&mut server.connect(), &mut rng);
        replica.node.start();
    }
    assert_same_data(&server, &replica);
    rewrite(&replica);
    kill_and_start(&mut replica);
    assert_same_data(&server, &replica);
}

#[test]
fn node_does_not_serve_a_key_whose_value_is_in_a_damaged_range() {
    let mut server = primary();
    let mut client = server.connect();
    fill(&mut client, "a", 0);
    client.cmd("RENAME a b");
    server.node.terminate();
    let log = log_file_for_key(&server, "a");
    let mut bytes = fs::read(&log).unwrap();
    bytes[32..1_000].fill(0xFF);
    fs::write(&log, bytes).unwrap();

    let mut node = Command::new(binary::workspace_binary(binary::NODE));
    let output = node.args(["--appendonly", "yes", "--port", "0", "--dir"]).arg(server.node.dir()).output();
    let output = output.unwrap();
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(!output.status.success() && printed.contains("renamed from a damaged range"), "{printed}");
}
