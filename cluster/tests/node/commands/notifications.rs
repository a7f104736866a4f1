//! Keyspace notifications: every command sends the same messages as on redis-server, on the same channels and
//! in the same order.

use std::collections::BTreeMap;

use rustidocs_runtime::rng::random_u64;
use rustidocs_runtime::testing::node::Program;
use rustidocs_runtime::testing::{Node, TempFolder, wait};

use crate::conformance::templates::{Generator, collections, geo, strings};
use crate::replication;
use crate::support::raw::Raw;
use crate::support::server::Server;

/// Number of commands in one run.
const COMMANDS: usize = 6_000;

/// The channel of a message that the test publishes after each command, to find the end of the notifications.
const END: &str = "__keyend__";

/// Commands that choose keys or members at random, so that the data differs afterwards.
const RANDOM: &[&str] = &["spop", "randomkey"];

/// A server, with a client that receives all its notifications.
struct Told {
    client: Raw,
    listener: Raw,
    _node: Node,
}

impl Told {
    fn start(program: Program, folder: &TempFolder, classes: &str) -> Told {
        let node = Node::start_in(program, folder.path(), &["--notify-keyspace-events", classes]);
        let (client, mut listener) = (Raw::connect(node.port(), false), Raw::connect(node.port(), false));
        listener.say("PSUBSCRIBE __key*");
        Told { client, listener, _node: node }
    }

    /// Runs a command. Returns the kind of its reply, and its notifications.
    fn call(&mut self, words: &[Vec<u8>]) -> (char, Vec<String>) {
        // Redis stores a key that SET gives a past deadline. Until it is looked up or collected, BITOP
        // reports deleting it.
        let expire = [b"EXISTS".to_vec(), words.get(1).cloned().unwrap_or_default()];
        let kind = self.client.call_all(&[words, &expire, &["PUBLISH", END, ""].map(Vec::from)])[0].kind;
        let mut told = vec![];
        loop {
            let message = self.listener.read();
            let [_, _, channel, text] = &message.items[..] else { panic!("{message:?}") };
            if channel.text == END.as_bytes() {
                return (kind, told);
            }
            // Each server finds expired keys at its own time.
            if text.text != b"expired" && !channel.text.ends_with(b":expired") {
                told.push(format!("{channel:?} {text:?}"));
            }
        }
    }
}

fn alike(templates: &'static str, classes: &str) {
    let folder = TempFolder::new("notifications");
    let [mut ours, mut redis] =
        [Program::Ours, Program::Redis].map(|program| Told::start(program, &folder, classes));
    let seed = random_u64();
    println!("seed {seed}");
    let mut generator = Generator::new(seed, templates);
    let (mut differences, mut events) = (BTreeMap::new(), 0);
    for _ in 0..COMMANDS {
        let words = generator.command();
        let name = String::from_utf8_lossy(&words[0]).to_lowercase();
        if RANDOM.contains(&name.as_str()) {
            continue;
        }
        let (here, there) = (ours.call(&words), redis.call(&words));
        events += there.1.len();
        if here != there {
            let words: Vec<_> = words.iter().take(12).map(|word| word.escape_ascii().to_string()).collect();
            differences
                .entry(name)
                .or_insert(format!("{:.200}\n  ours:  {here:?}\n  redis: {there:?}", words.join(" ")));
            ours.client.say("FLUSHALL");
            redis.client.say("FLUSHALL");
        }
    }
    assert!(events > COMMANDS / 4, "{events}");
    let told: Vec<String> = differences.into_values().collect();
    assert!(told.is_empty(), "seed {seed}\n{}", told.join("\n"));
}

#[test]
fn changes_of_strings_and_keys_are_told_as_by_redis() {
    alike(strings::TEMPLATES, "KEAn");
}

#[test]
fn changes_of_collections_are_told_as_by_redis() {
    alike(collections::TEMPLATES, "KEAn");
}

#[test]
fn changes_of_places_are_told_as_by_redis() {
    alike(geo::TEMPLATES, "KEAn");
}

#[test]
fn keys_that_go_by_themselves_and_keys_that_are_missed_are_told() {
    let server = Server::start(&["--notify-keyspace-events", "Exem"]);
    let (mut client, mut listener) = (server.connect(), server.connect());
    listener.say("PSUBSCRIBE __key*");
    client.say("SET gone v PX 5");
    let expired = listener.read();
    assert_eq!(format!("{expired:?}"), "*[$pmessage, $__key*, $__keyevent@0__:expired, $gone]");
    assert_eq!(client.say("GET gone"), "$null");
    assert!(format!("{:?}", listener.read()).ends_with("$__keyevent@0__:keymiss, $gone]"));
    client.say("CONFIG SET maxmemory-policy allkeys-random maxmemory 100kb");
    for number in 0..500 {
        client.call(&["SET", &format!("k{number}"), &"x".repeat(1_000)]);
    }
    assert!(format!("{:?}", listener.read()).contains("$__keyevent@0__:evicted, $k"));
}

#[test]
fn who_waits_for_a_key_is_told_of_and_classes_change_while_the_node_runs() {
    let server = Server::start(&[]);
    let (mut client, mut waiter, mut listener) = (server.connect(), server.connect(), server.connect());
    listener.say("SUBSCRIBE __keyspace@0__:l");
    client.say("RPUSH l untold");
    client.say("DEL l");
    assert_eq!(client.say("CONFIG SET notify-keyspace-events Klg"), "+OK");
    waiter.send_line("BLPOP l 0");
    wait::until("it waits", || server.number("clients", "blocked_clients") == 1);
    client.say("RPUSH l a");
    let heard: Vec<_> = (0..3).map(|_| format!("{:?}", listener.read().items[2])).collect();
    assert_eq!(heard, ["$rpush", "$lpop", "$del"]);
}

#[test]
fn a_transaction_is_told_of_when_it_is_done_and_a_replica_tells_of_what_it_is_sent() {
    let primary = replication::primary();
    let replica = replication::replica_of(&primary);
    replication::in_sync(&primary, &replica);
    let mut client = primary.connect();
    client.say("CONFIG SET notify-keyspace-events KA");
    replica.connect().say("CONFIG SET notify-keyspace-events KA");
    let mut listeners = [primary.connect(), replica.connect()];
    for listener in &mut listeners {
        listener.say("SUBSCRIBE __keyspace@0__:k");
    }
    for line in ["MULTI", "SET k 1", "INCR k", "EXEC"] {
        client.say(line);
    }
    for listener in &mut listeners {
        let heard: Vec<_> = (0..2).map(|_| format!("{:?}", listener.read().items[2])).collect();
        assert_eq!(heard, ["$set", "$incrby"]);
    }
}
