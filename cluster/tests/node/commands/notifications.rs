//! Keyspace notifications: every command sends the same messages as on redis-server, on the same channels and
//! in the same order.

use std::collections::BTreeMap;

use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{TestDir, TestNode, test_seed, wait};

use crate::conformance::templates::{Generator, collections, geo, strings};
use crate::replication;
use crate::support::raw::RawClient;
use crate::support::server::TestServer;

/// Number of commands per run.
const COMMANDS: usize = 6_000;

/// The channel for a sentinel message, published after each command to mark the end of its notifications.
const END: &str = "__keyend__";

/// Commands that pick random keys or members, which makes the data diverge.
const RANDOM: &[&str] = &["spop", "randomkey"];

/// A server and a client that is subscribed to all of its notifications.
struct ObservedServer {
    client: RawClient,
    listener: RawClient,
    _node: TestNode,
}

impl ObservedServer {
    fn start(program: ServerBinary, folder: &TestDir, classes: &str) -> ObservedServer {
        let node = TestNode::start_in(program, folder.path(), &["--notify-keyspace-events", classes]);
        let (client, mut listener) =
            (RawClient::connect(node.port(), false), RawClient::connect(node.port(), false));
        listener.cmd("PSUBSCRIBE __key*");
        ObservedServer { client, listener, _node: node }
    }

    /// Runs a command. Returns its reply type and notifications.
    fn call(&mut self, argv: &[Vec<u8>]) -> (char, Vec<String>) {
        // Redis stores a key even if SET gives it an expiry in the past. Until the key is accessed or
        // reclaimed, BITOP emits a deletion event for it.
        let expire = [b"EXISTS".to_vec(), argv.get(1).cloned().unwrap_or_default()];
        let kind = self.client.call_all(&[argv, &expire, &["PUBLISH", END, ""].map(Vec::from)])[0].kind;
        let mut reported = vec![];
        loop {
            let message = self.listener.read();
            let [_, _, channel, text] = &message.items[..] else { panic!("{message:?}") };
            if channel.text == END.as_bytes() {
                return (kind, reported);
            }
            // The servers detect expired keys at different times.
            if text.text != b"expired" && !channel.text.ends_with(b":expired") {
                reported.push(format!("{channel:?} {text:?}"));
            }
        }
    }
}

fn assert_events_match(templates: &'static str, classes: &str) {
    let folder = TestDir::new("notifications");
    let [mut ours, mut redis] = [ServerBinary::Ours, ServerBinary::Redis]
        .map(|program| ObservedServer::start(program, &folder, classes));
    let seed = test_seed();
    println!("seed {seed}");
    let mut generator = Generator::new(seed, templates);
    let (mut differences, mut events) = (BTreeMap::new(), 0);
    for _ in 0..COMMANDS {
        let argv = generator.command();
        let name = String::from_utf8_lossy(&argv[0]).to_lowercase();
        if RANDOM.contains(&name.as_str()) {
            continue;
        }
        let (here, there) = (ours.call(&argv), redis.call(&argv));
        events += there.1.len();
        if here != there {
            let argv: Vec<_> = argv.iter().take(12).map(|word| word.escape_ascii().to_string()).collect();
            differences
                .entry(name)
                .or_insert(format!("{:.200}\n  ours:  {here:?}\n  redis: {there:?}", argv.join(" ")));
            ours.client.cmd("FLUSHALL");
            redis.client.cmd("FLUSHALL");
        }
    }
    assert!(events > COMMANDS / 4, "{events}");
    let reported: Vec<String> = differences.into_values().collect();
    assert!(reported.is_empty(), "seed {seed}\n{}", reported.join("\n"));
}

#[test]
fn string_and_key_events_match_redis() {
    assert_events_match(strings::TEMPLATES, "KEAn");
}

#[test]
fn collection_events_match_redis() {
    assert_events_match(collections::TEMPLATES, "KEAn");
}

#[test]
fn geo_events_match_redis() {
    assert_events_match(geo::TEMPLATES, "KEAn");
}

#[test]
fn automatic_removals_and_key_misses_emit_events() {
    let server = TestServer::start(&["--notify-keyspace-events", "Exem"]);
    let (mut client, mut listener) = (server.connect(), server.connect());
    listener.cmd("PSUBSCRIBE __key*");
    client.cmd("SET gone v PX 5");
    let expired = listener.read();
    assert_eq!(format!("{expired:?}"), "*[$pmessage, $__key*, $__keyevent@0__:expired, $gone]");
    assert_eq!(client.cmd("GET gone"), "$null");
    assert!(format!("{:?}", listener.read()).ends_with("$__keyevent@0__:keymiss, $gone]"));
    client.cmd("CONFIG SET maxmemory-policy allkeys-random maxmemory 100kb");
    for number in 0..500 {
        client.call(&["SET", &format!("k{number}"), &"x".repeat(1_000)]);
    }
    assert!(format!("{:?}", listener.read()).contains("$__keyevent@0__:evicted, $k"));
}

#[test]
fn blocking_commands_emit_events() {
    let server = TestServer::start(&[]);
    let (mut client, mut waiter, mut listener) = (server.connect(), server.connect(), server.connect());
    listener.cmd("SUBSCRIBE __keyspace@0__:l");
    client.cmd("RPUSH l untold");
    client.cmd("DEL l");
    assert_eq!(client.cmd("CONFIG SET notify-keyspace-events Klg"), "+OK");
    waiter.send_line("BLPOP l 0");
    wait::until("the client is blocked", || server.info_number("clients", "blocked_clients") == 1);
    client.cmd("RPUSH l a");
    let received: Vec<_> = (0..3).map(|_| format!("{:?}", listener.read().items[2])).collect();
    assert_eq!(received, ["$rpush", "$lpop", "$del"]);
}

#[test]
fn events_are_emitted_for_transactions_and_on_replicas() {
    let primary = replication::primary();
    let replica = replication::replica_of(&primary);
    replication::wait_in_sync(&primary, &replica);
    let mut client = primary.connect();
    client.cmd("CONFIG SET notify-keyspace-events KA");
    replica.connect().cmd("CONFIG SET notify-keyspace-events KA");
    let mut listeners = [primary.connect(), replica.connect()];
    for listener in &mut listeners {
        listener.cmd("SUBSCRIBE __keyspace@0__:k");
    }
    for line in ["MULTI", "SET k 1", "INCR k", "EXEC"] {
        client.cmd(line);
    }
    for listener in &mut listeners {
        let received: Vec<_> = (0..2).map(|_| format!("{:?}", listener.read().items[2])).collect();
        assert_eq!(received, ["$set", "$incrby"]);
    }
}
