//! Side effects of random commands must be the same as on redis-server 7.0: the failure of transactions that
//! watch their keys, and the access times of keys.
//!
//! Before each command, its keys are created again with an old access time, or removed. `DIFFERENTIAL_SEED`
//! runs a seed again.

use crate::conformance::templates::{Generator, collections, strings};
use crate::support::raw::{Frame, Raw};
use rustidocs_runtime::rng::{Rng, random_u64};
use rustidocs_runtime::testing::node::Program;
use rustidocs_runtime::testing::{Node, TempFolder};
use rustidocs_runtime::time::now_ms;
use std::collections::BTreeMap;

/// Number of commands in one run.
const COMMANDS: usize = 6_000;

/// Time since the last access of a new key, seconds.
const IDLE_S: i64 = 5_000;

/// The keys of the templates: the beginning of their names, their number, and the command that creates them.
/// The last ones never exist.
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

/// A server, with the DUMP of each key.
struct Side {
    _node: Node,
    client: Raw,
    watcher: Raw,
    dumps: BTreeMap<String, Vec<u8>>,
}

impl Side {
    fn start(program: Program, folder: &TempFolder) -> Side {
        // With this policy, keys in Redis do not share small numbers, and so have their own access times.
        let options = ["--appendonly", "no", "--maxmemory", "1gb", "--maxmemory-policy", "allkeys-lru"];
        let node = Node::start_in(program, folder.path(), &options);
        let [mut client, watcher] = [(); 2].map(|()| Raw::connect(node.port(), false));
        let mut dumps = BTreeMap::new();
        for (name, count, command) in KEYS {
            for key in (0..*count).map(|number| format!("{name}{number}")) {
                if !command.is_empty() {
                    client.say(&command.replace('K', &key));
                }
                dumps.insert(key.clone(), client.call(&["DUMP", &key]).text);
            }
        }
        Side { _node: node, client, watcher, dumps }
    }

    /// Creates or removes these keys, and runs a command. Returns the result of a transaction that watches
    /// them, and the keys that count as used.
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
        let used = |frame: Frame| match String::from_utf8_lossy(&frame.text).parse::<i64>() {
            Ok(idle) if idle >= IDLE_S => "not used",
            Ok(_) => "used",
            Err(_) => "not there",
        };
        let used: Vec<_> = keys.iter().zip(replies).map(|((key, _), idle)| (key, used(idle))).collect();
        format!("the transaction {} {used:?}", if ran.text == b"null" { "is called off" } else { "runs" })
    }
}

fn run(templates: &'static str) {
    let folder = TempFolder::new("side-effects");
    let [mut ours, mut redis] = [Program::Ours, Program::Redis].map(|program| Side::start(program, &folder));
    let seed = std::env::var("DIFFERENTIAL_SEED").map_or_else(|_| random_u64(), |text| text.parse().unwrap());
    println!("DIFFERENTIAL_SEED={seed}");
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
            let words: Vec<_> =
                command.iter().take(20).map(|word| format!("'{}'", word.escape_ascii())).collect();
            let told = format!("{} {keys:?}\n  ours:  {ours}\n  redis: {redis}", words.join(" "));
            differences.entry(command[0].clone()).or_insert(told);
        }
    }
    let told: Vec<String> = differences.into_values().collect();
    assert!(told.is_empty(), "DIFFERENTIAL_SEED={seed}\n{}", told.join("\n"));
}

#[test]
fn commands_on_collections_change_and_use_what_they_do_in_redis() {
    run(collections::TEMPLATES);
}

#[test]
fn commands_on_strings_and_keys_change_and_use_what_they_do_in_redis() {
    run(strings::TEMPLATES);
}

/// The clock by which a server counts idle times, seconds. That of Redis lags behind the wall clock.
fn clock_s(program: Program, client: &mut Raw) -> u64 {
    if program == Program::Ours {
        return now_ms() / 1_000;
    }
    let info = String::from_utf8(client.call(&["INFO", "server"]).text).unwrap();
    info.lines().find_map(|line| line.strip_prefix("lru_clock:")).unwrap().parse().unwrap()
}

#[test]
fn restore_sets_when_or_how_often_a_key_was_used() {
    let folder = TempFolder::new("side-effects");
    let options = ["--lfu-decay-time", "0"];
    let [ours, redis] = [Program::Ours, Program::Redis].map(|program| {
        let node = Node::start_in(program, folder.path(), &options);
        let mut client = Raw::connect(node.port(), false);
        let began_s = clock_s(program, &mut client);
        client.say("SET k v");
        let dump = client.call(&["DUMP", "k"]).text;
        let mut told = vec![];
        for policy in ["noeviction", "allkeys-lfu"] {
            client.say(&format!("CONFIG SET maxmemory-policy {policy}"));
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
                let words = [&b"RESTORE"[..], b"k", b"0", &dump, b"REPLACE"].into_iter();
                let words: Vec<_> = words.chain(options.split(' ').map(str::as_bytes)).collect();
                let restored = client.call(&words);
                let what = if policy == "allkeys-lfu" { "FREQ" } else { "IDLETIME" };
                let used = client.say(&format!("OBJECT {what} k"));
                let used: u64 = used.strip_prefix(':').expect(&used).parse().unwrap();
                // An idle time has grown by at most the seconds that have ticked. Mostly there are none.
                let ticked = if what == "FREQ" { 0 } else { clock_s(program, &mut client) - began_s };
                told.push((format!("{policy} {options}: {restored:?}"), used.saturating_sub(ticked)..=used));
            }
        }
        told
    });
    for ((ours, here), (redis, there)) in ours.iter().zip(&redis) {
        assert_eq!(ours, redis);
        let overlap = here.start() <= there.end() && there.start() <= here.end();
        assert!(overlap, "{ours}: ours {here:?}, redis {there:?}");
    }
}
