//! Tests that expired keys are removed even if no client accesses them.

use std::time::{Duration, Instant};

use rustidocs_runtime::testing::wait;

use crate::conformance::scripts::assert_matches_redis;
use crate::support::raw::RawClient;
use crate::support::server::TestServer;

/// Waits until `size` keys remain. DBSIZE counts expired keys that have not been removed yet, and does not
/// trigger their removal.
fn wait_for_size(client: &mut RawClient, size: usize) {
    wait::until("the keys are reclaimed", || client.cmd("DBSIZE") == format!(":{size}"));
}

#[test]
fn expired_key_is_reclaimed_regardless_of_how_ttl_was_set() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    let made_with_it = ["SET a v PX 50", "PSETEX b 50 v", "SET c v PX 50", "SET d v EX 1", "SETEX e 1 v"];
    made_with_it.iter().for_each(|line| assert_eq!(client.cmd(line), "+OK", "{line}"));
    for key in ["f", "g", "h", "i", "j", "k"] {
        client.cmd(&format!("SET {key} v"));
    }
    client.cmd("RPUSH list v");
    client.cmd("SET far v EX 1000");
    client.cmd("SET over v EX 1000");
    // Setting an expiry in the past deletes the key, which does not count as an expiration.
    let soon_ms = rustidocs_runtime::time::now_ms() + 3_000;
    let given_later = [
        "PEXPIRE f 50".to_owned(),
        "EXPIRE g 1".to_owned(),
        format!("PEXPIREAT h {soon_ms}"),
        format!("EXPIREAT i {}", soon_ms / 1_000 + 1),
        "PEXPIRE list 50".to_owned(),
        "PEXPIRE far 50".to_owned(),
    ];
    given_later.iter().for_each(|line| assert_eq!(client.cmd(line), ":1", "{line}"));
    assert_eq!(client.cmd("GETEX j PX 50"), "$v");
    assert_eq!(client.cmd("SET over w PX 50"), "+OK");
    assert_eq!(client.cmd("SET k w PX 50"), "+OK");
    wait_for_size(&mut client, 0);
    assert_eq!(server.info_number("stats", "expired_keys"), 14);
}

#[test]
fn key_survives_when_expiry_is_removed_or_extended() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    let keys = ["persisted", "moved", "set", "getex", "renamed", "copied", "returned"];
    // The TTL is long enough to update all the keys, even on a busy machine.
    keys.iter().for_each(|key| assert_eq!(client.cmd(&format!("SET {key} v PX 3000")), "+OK"));
    assert_eq!(client.cmd("SET last v PX 3300"), "+OK");
    assert_eq!(client.cmd("PERSIST persisted"), ":1");
    assert_eq!(client.cmd("EXPIRE moved 1000"), ":1");
    assert_eq!(client.cmd("SET set w"), "+OK");
    assert_eq!(client.cmd("GETEX getex PERSIST"), "$v");
    assert_eq!(client.cmd("SET plain w"), "+OK");
    assert_eq!(client.cmd("RENAME plain renamed"), "+OK");
    assert_eq!(client.cmd("SET source w"), "+OK");
    assert_eq!(client.cmd("COPY source copied REPLACE"), ":1");
    assert_eq!(client.cmd("DEL returned"), ":1");
    assert_eq!(client.cmd("HSET returned f v"), ":1");
    // Once the last key has been removed, the node has also checked all keys that expire earlier.
    wait_for_size(&mut client, keys.len() + 1);
    for key in keys {
        assert_eq!(client.cmd(&format!("EXISTS {key}")), ":1", "{key}");
    }
}

#[test]
fn expired_key_is_hidden_before_it_is_deleted() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    // A few milliseconds pass between expiry and the next sweep. Nearly every attempt falls in that window.
    for _ in 0..100 {
        assert_eq!(client.cmd("SET k v PX 1"), "+OK");
        let set = Instant::now();
        while set.elapsed() < Duration::from_millis(3) {
            std::hint::spin_loop();
        }
        assert_eq!(client.cmd("GET k"), "$null");
        assert_eq!(client.cmd("EXISTS k"), ":0");
    }
}

#[test]
fn gt_and_lt_options_reject_an_unchanged_expiry() {
    assert_matches_redis(
        &[],
        "a SET k v
         a PEXPIREAT k 33177117420000
         a PEXPIREAT k 33177117420000 GT
         a PEXPIREAT k 33177117420000 LT
         a PEXPIREAT k 33177117420001 GT
         a PEXPIREAT k 33177117420000 LT
         a PEXPIRETIME k
         a EXPIREAT k 33177117420 GT
         a PERSIST k
         a PEXPIREAT k 33177117420000 GT
         a PEXPIREAT k 33177117420000 LT
         a PEXPIRETIME k",
    );
}

#[test]
fn debug_command_can_disable_active_expiry() {
    let server = TestServer::start(&["--enable-debug-command", "yes"]);
    let mut client = server.connect();
    for line in ["DEBUG SET-ACTIVE-EXPIRE 0", "MULTI", "SET a v PX 1", "SET b v PX 1", "DEBUG SLEEP 0.3"] {
        client.cmd(line);
    }
    client.cmd("DEBUG OBJECT a");
    assert!(client.cmd("EXEC").starts_with("*[+OK, +OK, +OK, -ERR only DEBUG SLEEP"));
    assert_eq!(["DBSIZE", "GET a", "DBSIZE"].map(|line| client.cmd(line)), [":2", "$null", ":1"]);
    client.cmd("DEBUG SET-ACTIVE-EXPIRE 1");
    wait_for_size(&mut client, 0);
}
