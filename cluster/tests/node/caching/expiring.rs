//! Expired keys are removed, even if no client asks for them.

use std::time::{Duration, Instant};

use rustidocs_runtime::testing::wait;

use crate::conformance::scripts::alike;
use crate::support::raw::Raw;
use crate::support::server::Server;

/// Waits until this many keys are left. DBSIZE also counts expired keys that are not removed yet, and does
/// not check any key.
fn wait_for_size(client: &mut Raw, size: usize) {
    wait::until("the keys are given back", || client.say("DBSIZE") == format!(":{size}"));
}

#[test]
fn a_key_is_given_back_whichever_way_it_got_its_deadline() {
    let server = Server::start(&[]);
    let mut client = server.connect();
    let made_with_it = ["SET a v PX 50", "PSETEX b 50 v", "SET c v PX 50", "SET d v EX 1", "SETEX e 1 v"];
    made_with_it.iter().for_each(|line| assert_eq!(client.say(line), "+OK", "{line}"));
    for key in ["f", "g", "h", "i", "j", "k"] {
        client.say(&format!("SET {key} v"));
    }
    client.say("RPUSH list v");
    client.say("SET far v EX 1000");
    client.say("SET over v EX 1000");
    // A deadline that has passed when it arrives deletes the key, and that does not count as expiry.
    let soon_ms = rustidocs_runtime::time::now_ms() + 3_000;
    let given_later = [
        "PEXPIRE f 50".to_owned(),
        "EXPIRE g 1".to_owned(),
        format!("PEXPIREAT h {soon_ms}"),
        format!("EXPIREAT i {}", soon_ms / 1_000 + 1),
        "PEXPIRE list 50".to_owned(),
        "PEXPIRE far 50".to_owned(),
    ];
    given_later.iter().for_each(|line| assert_eq!(client.say(line), ":1", "{line}"));
    assert_eq!(client.say("GETEX j PX 50"), "$v");
    assert_eq!(client.say("SET over w PX 50"), "+OK");
    assert_eq!(client.say("SET k w PX 50"), "+OK");
    wait_for_size(&mut client, 0);
    assert_eq!(server.number("stats", "expired_keys"), 14);
}

#[test]
fn a_key_whose_deadline_was_taken_away_or_moved_stays() {
    let server = Server::start(&[]);
    let mut client = server.connect();
    let keys = ["persisted", "moved", "set", "getex", "renamed", "copied", "returned"];
    // Even a busy machine changes all of them in this time.
    keys.iter().for_each(|key| assert_eq!(client.say(&format!("SET {key} v PX 3000")), "+OK"));
    assert_eq!(client.say("SET last v PX 3300"), "+OK");
    assert_eq!(client.say("PERSIST persisted"), ":1");
    assert_eq!(client.say("EXPIRE moved 1000"), ":1");
    assert_eq!(client.say("SET set w"), "+OK");
    assert_eq!(client.say("GETEX getex PERSIST"), "$v");
    assert_eq!(client.say("SET plain w"), "+OK");
    assert_eq!(client.say("RENAME plain renamed"), "+OK");
    assert_eq!(client.say("SET source w"), "+OK");
    assert_eq!(client.say("COPY source copied REPLACE"), ":1");
    assert_eq!(client.say("DEL returned"), ":1");
    assert_eq!(client.say("HSET returned f v"), ":1");
    // The last of them is gone, so the node has already checked all keys with earlier deadlines.
    wait_for_size(&mut client, keys.len() + 1);
    for key in keys {
        assert_eq!(client.say(&format!("EXISTS {key}")), ":1", "{key}");
    }
}

#[test]
fn a_key_past_its_deadline_is_never_told_even_before_it_is_given_back() {
    let server = Server::start(&[]);
    let mut client = server.connect();
    // There are some milliseconds between the deadline and the next check for expired keys. Nearly every
    // attempt is in that time.
    for _ in 0..100 {
        assert_eq!(client.say("SET k v PX 1"), "+OK");
        let set = Instant::now();
        while set.elapsed() < Duration::from_millis(3) {
            std::hint::spin_loop();
        }
        assert_eq!(client.say("GET k"), "$null");
        assert_eq!(client.say("EXISTS k"), ":0");
    }
}

#[test]
fn a_deadline_is_neither_later_nor_earlier_than_itself() {
    alike(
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
fn debug_leaves_expired_keys_to_commands_and_sleeps_after_a_transaction() {
    let server = Server::start(&["--enable-debug-command", "yes"]);
    let mut client = server.connect();
    for line in ["DEBUG SET-ACTIVE-EXPIRE 0", "MULTI", "SET a v PX 1", "SET b v PX 1", "DEBUG SLEEP 0.3"] {
        client.say(line);
    }
    client.say("DEBUG OBJECT a");
    assert!(client.say("EXEC").starts_with("*[+OK, +OK, +OK, -ERR only DEBUG SLEEP"));
    assert_eq!(["DBSIZE", "GET a", "DBSIZE"].map(|line| client.say(line)), [":2", "$null", ":1"]);
    client.say("DEBUG SET-ACTIVE-EXPIRE 1");
    wait_for_size(&mut client, 0);
}
