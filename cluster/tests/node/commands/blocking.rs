//! Tests the order in which clients blocked on keys are served, and the replies that they receive.

use crate::support::raw::RawClient;
use crate::support::server::TestServer;
use rustidocs_runtime::testing::wait;
use std::time::{Duration, Instant};

/// Sends a blocking command from a new client, and returns the client once the server has blocked it.
fn blocked_client(server: &TestServer, argv: &[&str]) -> RawClient {
    let blocked = blocked_count(server);
    let mut client = server.connect();
    client.send(argv);
    wait::until("the client is blocked", || self::blocked_count(server) == blocked + 1);
    client
}

fn blocked_count(server: &TestServer) -> u64 {
    server.info_number("clients", "blocked_clients")
}

fn read_strings(raw: &mut RawClient) -> Vec<String> {
    let frame = raw.read();
    frame.items.iter().map(|item| String::from_utf8_lossy(&item.text).into_owned()).collect()
}

#[test]
fn blocked_clients_are_served_in_fifo_order() {
    let server = TestServer::start(&[]);
    let mut clients: Vec<RawClient> =
        (0..3).map(|_| blocked_client(&server, &["BLPOP", "{t}other", "{t}list", "0"])).collect();
    let mut pusher = server.connect();
    assert_eq!(pusher.call(&["RPUSH", "{t}list", "a", "b"]).text, b"2");
    assert_eq!(read_strings(&mut clients[0]), ["{t}list", "a"]);
    assert_eq!(read_strings(&mut clients[1]), ["{t}list", "b"]);
    assert_eq!(blocked_count(&server), 1);
    assert_eq!(pusher.call(&["EXISTS", "{t}list"]).text, b"0");
    pusher.call(&["LPUSH", "{t}other", "c"]);
    assert_eq!(read_strings(&mut clients[2]), ["{t}other", "c"]);
}

#[test]
fn chain_of_blocking_moves_unblocks_every_client() {
    let server = TestServer::start(&[]);
    let mut end = blocked_client(&server, &["BLPOP", "{t}b", "0"]);
    let mut middle = blocked_client(&server, &["BLMOVE", "{t}a", "{t}b", "LEFT", "RIGHT", "0"]);
    server.connect().call(&["RPUSH", "{t}a", "x"]);
    assert_eq!(middle.read().text, b"x");
    assert_eq!(read_strings(&mut end), ["{t}b", "x"]);
}

#[test]
fn xread_blocks_until_new_entries_arrive() {
    let server = TestServer::start(&[]);
    let mut writer = server.connect();
    writer.call(&["XADD", "s", "1-1", "u", "old"]);
    let mut reader = blocked_client(&server, &["XREAD", "BLOCK", "0", "STREAMS", "s", "$"]);
    let mut second = blocked_client(&server, &["XREAD", "COUNT", "1", "BLOCK", "0", "STREAMS", "s", "1-1"]);
    writer.call(&["XADD", "s", "2-1", "u", "new"]);
    for client in [&mut reader, &mut second] {
        let reply = client.read();
        assert_eq!(format!("{reply:?}"), "*[*[$s, *[*[$2-1, *[$u, $new]]]]]");
    }
    assert_eq!(blocked_count(&server), 0);
}

#[test]
fn adding_a_member_unblocks_bzpopmin() {
    let server = TestServer::start(&[]);
    let mut waiting = blocked_client(&server, &["BZPOPMIN", "z", "0"]);
    let mut writer = server.connect();
    writer.call(&["ZADD", "z", "2", "b", "1", "a"]);
    assert_eq!(read_strings(&mut waiting), ["z", "a", "1"]);
    assert_eq!(writer.call(&["ZCARD", "z"]).text, b"1");
}

#[test]
fn key_of_wrong_type_does_not_wake_blocked_clients() {
    let server = TestServer::start(&[]);
    let mut waiting = blocked_client(&server, &["BLPOP", "k", "0"]);
    let mut writer = server.connect();
    writer.call(&["SET", "k", "string"]);
    writer.call(&["DEL", "k"]);
    writer.call(&["ZADD", "k", "1", "m"]);
    assert_eq!(blocked_count(&server), 1);
    writer.call(&["DEL", "k"]);
    writer.call(&["RPUSH", "k", "v"]);
    assert_eq!(read_strings(&mut waiting), ["k", "v"]);
}

#[test]
fn blocked_pop_skips_keys_of_the_wrong_type() {
    let server = TestServer::start(&[]);
    let mut waiting = blocked_client(&server, &["BLPOP", "{t}a", "{t}b", "0"]);
    let mut writer = server.connect();
    writer.call(&["SET", "{t}a", "string"]);
    writer.call(&["RPUSH", "{t}b", "v"]);
    assert_eq!(read_strings(&mut waiting), ["{t}b", "v"]);
}

#[test]
fn timeout_returns_null() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    let begin = Instant::now();
    assert_eq!(client.call(&["BLPOP", "none", "0.05"]).text, b"null");
    assert!(begin.elapsed() >= Duration::from_millis(50));
    assert_eq!(client.call(&["XREAD", "BLOCK", "20", "STREAMS", "none", "$"]).text, b"null");
    assert_eq!(blocked_count(&server), 0);
}

#[test]
fn disconnected_client_is_not_served() {
    let server = TestServer::start(&[]);
    drop(blocked_client(&server, &["BLPOP", "k", "0"]));
    wait::until("the disconnected client is removed", || blocked_count(&server) == 0);
    let mut writer = server.connect();
    writer.call(&["RPUSH", "k", "v"]);
    assert_eq!(writer.call(&["LLEN", "k"]).text, b"1");
}

#[test]
fn blocking_commands_do_not_block_inside_exec() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    client.call(&["MULTI"]);
    client.call(&["BLPOP", "k", "0"]);
    client.call(&["XREAD", "BLOCK", "0", "STREAMS", "s", "$"]);
    let reply = client.call(&["EXEC"]);
    assert_eq!(format!("{reply:?}"), "*[*null[], *null[]]");
    let mut waiting = blocked_client(&server, &["BLPOP", "k", "0"]);
    for argv in [&["MULTI"][..], &["RPUSH", "k", "a"], &["RPUSH", "k", "b"], &["LPUSH", "k", "c"]] {
        client.call(argv);
    }
    assert_eq!(client.call(&["EXEC"]).items.len(), 3);
    assert_eq!(read_strings(&mut waiting), ["k", "c"]);
}
