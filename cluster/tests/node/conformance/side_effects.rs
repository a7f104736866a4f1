//! Random commands must have the same side effects as on redis-server 7.0: aborting transactions that watch
//! their keys, and updating access times.
//!
//! Before each command runs, its keys are either deleted or recreated with an old access time. Set
//! `RUSTIDOCS_SEED` to reproduce a run.

use crate::conformance::templates::{Generator, collections, strings};
use crate::support::raw::{RawClient, RawFrame};
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{TestDir, TestNode, test_seed};
use rustidocs_runtime::time::now_ms;
use std::collections::BTreeMap;

/// Number of commands per run.
const COMMANDS: usize = 6_000;

/// Initial idle time of a key, in seconds.
const IDLE_S: i64 = 5_000;

/// The keys used by the templates: name prefix, count, and the command that creates them. The keys in the
/// last entry are never created.
const KEYS: &[(&str, usize, &str)] = &[
    ("{tag}h", 4, "HSET K f0 v0 f1 1 f2 2.5"),
    ("{tag}l", 4, "RPUSH K v0 v1 v2 v1"),
    ("{tag}s", 4, "SADD K m0 m1 m2 5"),
    ("{tag}z", 4, "ZADD K 0 m0 1 m1 2 m2"),
    ("{tag}y", 4, "ZADD K 0 m0 0 m1 0 m2"),
    ("{tag}x", 4, "XADD K 1-1 u v"),
    ("{tag}a", 2, "XADD K 1-1 u v"),
    ("{tag}p", 2, "XADD K 1-1 u v"),
    ("{tag}k", 3, "SET K 5"),
    ("k", 4, "SET K abc"),
    ("q", 3, "SET K abcab"),
    ("g", 2, "SET K 1.5"),
    ("pf", 3, "PFADD K m0"),
    ("o", 3, "RPUSH K v0 v1"),
    ("{tag}none", 4, ""),
];

/// A server and the DUMP payload for each key.
struct Fixture {
    _node: TestNode,
    client: RawClient,
    watcher: RawClient,
    dumps: BTreeMap<String, Vec<u8>>,
}

impl Fixture {
    fn start(program: ServerBinary, folder: &TestDir) -> Fixture {
        // Under this policy Redis does not share small integer objects, so each key has its own access time.
        let options = ["--appendonly", "no", "--maxmemory", "1gb", "--maxmemory-policy", "allkeys-lru"];
        let node = TestNode::start_in(program, folder.path(), &options);
        let [mut client, watcher] = [(); 2].map(|()| RawClient::connect(node.port(), false));
        let mut dumps = BTreeMap::new();
        for (name, count, command) in KEYS {
            for key in (0..*count).map(|number| format!("{name}{number}")) {
                if !command.is_empty() {
                    client.cmd(&command.replace('K', &key));
                }
                dumps.insert(key.clone(), client.call(&["DUMP", &key]).text);
            }
        }
        Fixture { _node: node, client, watcher, dumps }
    }

    /// Creates or deletes the given keys, then runs a command. Returns the result of a transaction that
    /// watches those keys, along with the keys whose access time was updated.
    fn effects(&mut self, keys: &[(String, bool)], command: &[Vec<u8>]) -> String {
        let idle = IDLE_S.to_string();
        let names = || keys.iter().map(|(key, _)| key.as_bytes());
        let mut setup: Vec<Vec<&[u8]>> = Vec::new();
        for (key, there) in keys {
            let dump = self.dumps[key].as_slice();
            setup.push(if *there && dump != b"null" {
                vec![b"RESTORE", key.as_bytes(), b"0", dump, b"REPLACE", b"IDLETIME", idle.as_bytes()]
            } else {
                vec![b"DEL", key.as_bytes()]
            });
        }
        setup.push([&b"WATCH"[..]].into_iter().chain(names()).collect());
        let replies = self.watcher.call_all(&setup);
        assert!(replies.iter().all(|reply| reply.kind != '-'), "{keys:?}: {replies:?}");
        self.client.call(command);
        let mut checks: Vec<Vec<&[u8]>> = vec![vec![b"MULTI"], vec![b"EXEC"]];
        checks.extend(names().map(|key| vec![&b"OBJECT"[..], b"IDLETIME", key]));
        let mut replies = self.watcher.call_all(&checks).into_iter();
        let ran = replies.nth(1).unwrap();
        let used = |frame: RawFrame| match String::from_utf8_lossy(&frame.text).parse::<i64>() {
            Ok(idle) if idle >= IDLE_S => "not used",
            Ok(_) => "used",
            Err(_) => "not there",
        };
        let used: Vec<_> = keys.iter().zip(replies).map(|((key, _), idle)| (key, used(idle))).collect();
        format!("the transaction {} {used:?}", if ran.text == b"null" { "is called off" } else { "runs" })
    }
}

fn run(templates: &'static str) {
    let folder = TestDir::new("side-effects");
    let [mut ours, mut redis] =
        [ServerBinary::Ours, ServerBinary::Redis].map(|program| Fixture::start(program, &folder));
    let seed = test_seed();
    let (mut generator, mut rng) = (Generator::new(seed, templates), Rng::from_seed(seed));
    let names: Vec<String> = ours.dumps.keys().cloned().collect();
    let mut differences = BTreeMap::new();
    for _ in 0..COMMANDS {
        let command = generator.command();
        let mut keys: Vec<String> = names
            .iter()
            .filter(|name| command[1..].iter().any(|word| word == name.as_bytes()))
            .cloned()
            .collect();
        if keys.is_empty() {
            keys.push(names[rng.below(names.len() as u64) as usize].clone());
        }
        let keys: Vec<_> = keys.into_iter().map(|key| (key, rng.below(5) > 0)).collect();
        let [ours, redis] = [&mut ours, &mut redis].map(|side| side.effects(&keys, &command));
        // XSETID changes a stream, but in Redis a transaction that watches the stream does not fail.
        if ours != redis && !command[0].eq_ignore_ascii_case(b"xsetid") {
            let argv: Vec<_> =
                command.iter().take(20).map(|word| format!("'{}'", word.escape_ascii())).collect();
            let reported = format!("{} {keys:?}\n  ours:  {ours}\n  redis: {redis}", argv.join(" "));
            differences.entry(command[0].clone()).or_insert(reported);
        }
    }
    let reported: Vec<String> = differences.into_values().collect();
    assert!(reported.is_empty(), "RUSTIDOCS_SEED={seed}\n{}", reported.join("\n"));
}

#[test]
fn collection_command_side_effects_match_redis() {
    run(collections::TEMPLATES);
}

#[test]
fn string_and_key_command_side_effects_match_redis() {
    run(strings::TEMPLATES);
}

/// Returns the clock that the server uses for idle times, in seconds. In Redis, this clock lags behind the
/// wall clock.
fn clock_s(program: ServerBinary, client: &mut RawClient) -> u64 {
    if program == ServerBinary::Ours {
        return now_ms() / 1_000;
    }
    let info = String::from_utf8(client.call(&["INFO", "server"]).text).unwrap();
    info.lines().find_map(|line| line.strip_prefix("lru_clock:")).unwrap().parse().unwrap()
}

#[test]
fn restore_sets_idle_time_or_frequency() {
    let folder = TestDir::new("side-effects");
    let options = ["--lfu-decay-time", "0"];
    let [ours, redis] = [ServerBinary::Ours, ServerBinary::Redis].map(|program| {
        let node = TestNode::start_in(program, folder.path(), &options);
        let mut client = RawClient::connect(node.port(), false);
        let began_s = clock_s(program, &mut client);
        client.cmd("SET k v");
        let dump = client.call(&["DUMP", "k"]).text;
        let mut reported = vec![];
        for policy in ["noeviction", "allkeys-lfu"] {
            client.cmd(&format!("CONFIG SET maxmemory-policy {policy}"));
            for options in [
                "IDLETIME 100",
                "FREQ 77",
                "FREQ 255",
                "FREQ 256",
                "FREQ -1",
                "IDLETIME -1",
                "IDLETIME x",
                "IDLETIME 5 FREQ 5",
                "IDLETIME",
                "ABSTTL FREQ 9",
            ] {
                let argv = [&b"RESTORE"[..], b"k", b"0", &dump, b"REPLACE"].into_iter();
                let argv: Vec<_> = argv.chain(options.split(' ').map(str::as_bytes)).collect();
                let restored = client.call(&argv);
                let what = if policy == "allkeys-lfu" { "FREQ" } else { "IDLETIME" };
                let used = client.cmd(&format!("OBJECT {what} k"));
                let used: u64 = used.strip_prefix(':').expect(&used).parse().unwrap();
                // Idle time grows by at most the number of elapsed clock seconds, usually zero.
                let ticked = if what == "FREQ" { 0 } else { clock_s(program, &mut client) - began_s };
                reported
                    .push((format!("{policy} {options}: {restored:?}"), used.saturating_sub(ticked)..=used));
            }
        }
        reported
    });
    for ((ours, here), (redis, there)) in ours.iter().zip(&redis) {
        assert_eq!(ours, redis);
        let overlap = here.start() <= there.end() && there.start() <= here.end();
        assert!(overlap, "{ours}: ours {here:?}, redis {there:?}");
    }
}
