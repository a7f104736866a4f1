//! Tests that invalid input is rejected with a clear error and does not affect other clients.

use rustidocs_runtime::testing::wait;
use shared::limits::UNSENT_BYTES_MAX;

use crate::conformance::scripts::assert_matches_redis;
use crate::support::raw::RawClient;
use crate::support::server::TestServer;

/// A node, and a second client that must not be affected by the invalid input.
struct Fixture {
    server: TestServer,
    bystander: RawClient,
    asked: usize,
}

impl Fixture {
    fn start(options: &[&str]) -> Fixture {
        // With one worker, both clients share a thread.
        let server = TestServer::start(&[&["--io-threads", "1"], options].concat());
        let bystander = server.connect();
        Fixture { server, bystander, asked: 0 }
    }

    /// Sends bytes on a new connection and returns all replies received before the connection closes.
    fn replies_to(&mut self, bytes: &[u8]) -> Vec<String> {
        let mut client = self.server.connect();
        client.send_bytes(bytes);
        self.assert_bystander_unaffected();
        let mut reported = vec![];
        while let Some(reply) = client.try_read() {
            reported.push(format!("{reply:?}"));
        }
        self.assert_bystander_unaffected();
        reported
    }

    fn assert_bystander_unaffected(&mut self) {
        self.asked += 1;
        assert_eq!(self.bystander.cmd("INCR asked"), format!(":{}", self.asked));
    }
}

#[test]
fn http_request_sent_to_the_resp_port_does_not_execute_commands() {
    let mut node = Fixture::start(&[]);
    for request in
        ["POST / HTTP/1.1\r\nContent-Length: 9\r\n\r\nSET k v\r\n", "Host: localhost\r\nSET k v\r\n"]
    {
        assert!(node.replies_to(request.as_bytes()).is_empty());
    }
    assert_eq!(node.bystander.cmd("EXISTS k"), ":0");
    assert!(node.server.node.process().unwrap().log().contains("Possible SECURITY ATTACK"));
}

#[test]
fn slow_reader_neither_exhausts_memory_nor_starves_others() {
    let mut node = Fixture::start(&[]);
    let value = vec![b'v'; 2 * 1024 * 1024];
    assert_eq!(node.bystander.call(&[&b"SET"[..], b"big", &value]).text, b"OK");
    let mut greedy = node.server.connect();
    greedy.send_bytes("GET big\r\n".repeat(400).as_bytes());
    // The node stops serving the client once too many unread replies accumulate. The replies to all requests
    // would total 800 MiB.
    let mut before = 0;
    wait::until("it waits", || {
        node.assert_bystander_unaffected();
        let resident = node.server.info_number("memory", "used_memory_rss");
        let grows = resident > before;
        before = resident;
        !grows
    });
    assert!(before < 3 * UNSENT_BYTES_MAX as u64, "{before}");
    for _ in 0..400 {
        assert_eq!(greedy.read().text.len(), value.len());
    }
    node.assert_bystander_unaffected();
}

#[test]
fn invalid_resp_returns_same_error_as_redis_and_closes_connection() {
    let mut node = Fixture::start(&[]);
    for (bytes, expected) in [
        (&b"*x\r\n"[..], "invalid multibulk length"),
        (b"*1048577\r\n", "invalid multibulk length"),
        (b"*99999999999999999999999\r\n", "invalid multibulk length"),
        (b"*1\r\n+GET\r\n", "expected '$', got '+'"),
        (b"*1\r\n*1\r\n", "expected '$', got '*'"),
        (b"*1\r\n$-1\r\n", "invalid bulk length"),
        (b"*1\r\n$abc\r\n", "invalid bulk length"),
        (b"*2\r\n$3\r\nGET\r\n$536870913\r\n", "invalid bulk length"),
        (b"*1\r\n$99999999999999999999\r\n", "invalid bulk length"),
        (b"GET \"unbalanced\r\n", "unbalanced quotes in request"),
        (b"GET 'a'b\r\n", "unbalanced quotes in request"),
    ] {
        assert_eq!(
            node.replies_to(bytes),
            [format!("-ERR Protocol error: {expected}")],
            "{}",
            bytes.escape_ascii()
        );
    }
    let long = "x".repeat(70_000);
    assert_eq!(node.replies_to(long.as_bytes()), ["-ERR Protocol error: too big inline request"]);
    let nested = "*1\r\n".repeat(100_000);
    assert_eq!(node.replies_to(nested.as_bytes()), ["-ERR Protocol error: expected '$', got '*'"]);
}

#[test]
fn requests_sent_before_a_protocol_error_still_receive_replies() {
    let mut node = Fixture::start(&[]);
    let answers = node
        .replies_to(b"PING\r\n*1\r\n$4\r\nPING\r\n\r\n*0\r\nSET k \"a b\"\r\nGET k\r\n*1\r\n+\r\nGET k\r\n");
    assert_eq!(answers, ["+PONG", "+PONG", "+OK", "$a b", "-ERR Protocol error: expected '$', got '+'"]);
}

#[test]
fn truncated_request_has_no_effect() {
    let mut node = Fixture::start(&[]);
    let mut client = node.server.connect();
    client.send_bytes(b"*3\r\n$3\r\nSET\r\n$4\r\nhalf\r\n$1000000\r\nxxx");
    drop(client);
    node.assert_bystander_unaffected();
    assert_eq!(node.bystander.cmd("EXISTS half"), ":0");
    // One byte at a time is slow, but valid.
    let mut client = node.server.connect();
    for byte in b"*2\r\n$4\r\nECHO\r\n$2\r\nhi\r\n" {
        client.send_bytes(&[*byte]);
        node.assert_bystander_unaffected();
    }
    assert_eq!(format!("{:?}", client.read()), "$hi");
}

#[test]
fn configured_limits_are_enforced() {
    let mut node = Fixture::start(&["--proto-max-bulk-len", "1mb", "--client-query-buffer-limit", "1mb"]);
    let expected = node.replies_to(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1048577\r\n");
    assert_eq!(expected, ["-ERR Protocol error: invalid bulk length"]);
    // A pipeline of complete requests may be larger than the limit, but a single request may not.
    let mut client = node.server.connect();
    let pipeline = format!("ECHO {}\r\n", "x".repeat(1_000)).repeat(3_000);
    client.send_bytes(pipeline.as_bytes());
    (0..3_000).for_each(|_| assert_eq!(client.read().text.len(), 1_000));
    node.assert_bystander_unaffected();
    let mut argv = vec!["RPUSH".to_owned(), "l".to_owned()];
    argv.extend((0..3).map(|_| "x".repeat(700_000)));
    let mut client = node.server.connect();
    // The node may close the connection before all of the request is written.
    let mut request: Vec<u8> = vec![];
    shared::resp::write::request(&mut request, &argv);
    client.send_bytes(&request);
    assert!(client.try_read().is_none(), "a request beyond client-query-buffer-limit");
    node.assert_bystander_unaffected();
    assert_eq!(node.bystander.cmd("EXISTS l"), ":0");
    let mut client = node.server.connect();
    client.cmd("MULTI");
    for _ in 0..2_000 {
        if !client.send_bytes(format!("SET k {}\r\n", "x".repeat(1_000)).as_bytes()) {
            break;
        }
    }
    while client.try_read().is_some() {}
    node.assert_bystander_unaffected();
}

#[test]
fn out_of_range_float_is_a_valid_range_bound_but_not_a_valid_score() {
    assert_matches_redis(
        &[],
        "a ZADD z 1e400 m
         a ZADD z 1 m
         a ZINCRBY z -1e400 m
         a ZADD z inf n
         a ZRANGEBYSCORE z -1e400 1e400
         a ZRANGE z 0 -1 WITHSCORES",
    );
}

#[test]
fn wrong_argument_count_fails_only_that_command() {
    assert_matches_redis(
        &[],
        "a GET
         a GET a b
         a SET
         a MSET a
         a LPUSH l
         a NOSUCH
         a NOSUCH a b c
         a nosuch-with-a-very-long-name-that-goes-on-and-on-and-on-and-on-and-on-and-on-and-on-and-on-and-on-and-on-and-on-and-on-and-on x
         a NOSUCH aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb c
         a OBJECT
         a OBJECT ENCODING
         a OBJECT ENCODING a b
         a OBJECT NOSUCH a
         a CLUSTER INFO
         a PUBSUB NOSUCH
         a COMMAND NOSUCH
         a EXPIRE k
         a PING a b
         a ECHO
         a WAIT 0 0
         a WAIT 0 -1
         a WAIT x 0
         a WAIT 1 20
         a SELECT 0
         a SELECT x
         a FLUSHALL x
         a FLUSHALL SYNC",
    );
}

#[test]
fn keys_and_values_are_binary_safe() {
    let server = TestServer::start(&["--appendonly", "yes"]);
    let mut server = server;
    let all: Vec<u8> = (0..=255).collect();
    let keys: [&[u8]; 5] = [b"\xff\xfe", b"\0", b"a\r\nb", b"", &all];
    let mut client = server.connect();
    for key in keys {
        assert_eq!(format!("{:?}", client.call::<&[u8]>(&[b"SET", key, &all])), "+OK");
        assert_eq!(format!("{:?}", client.call::<&[u8]>(&[b"HSET", &[key, b"h"].concat(), key, &all])), ":1");
    }
    assert_eq!(client.cmd("WAITAOF 1 0 0"), "*[:1, :0]");
    server.node.kill();
    server.node.start();
    let mut client = server.connect();
    for key in keys {
        assert_eq!(client.call::<&[u8]>(&[b"GET", key]).text, all);
        assert_eq!(client.call::<&[u8]>(&[b"HGET", &[key, b"h"].concat(), key]).text, all);
        assert_eq!(client.call::<&[u8]>(&[b"OBJECT", b"ENCODING", key]).text, b"raw");
    }
    let mut found: Vec<_> = client.call(&["KEYS", "*"]).items.into_iter().map(|item| item.text).collect();
    found.sort();
    let mut expected: Vec<_> =
        keys.iter().flat_map(|key| [key.to_vec(), [key, &b"h"[..]].concat()]).collect();
    expected.sort();
    assert_eq!(found, expected);
}
