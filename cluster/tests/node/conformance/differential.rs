//! Differential test: random commands must produce the same replies and the same stored values on our node as
//! on redis-server 7.0.
//!
//! `DIFFERENTIAL_COMMANDS` sets the number of commands. Set `DIFFERENTIAL_KEY` to print the commands that
//! access a given key.

use crate::conformance::templates::{Generator, collections, geo, sorting, strings};
use crate::support::raw::{RawClient, RawFrame};
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{TestDir, TestNode, test_seed};
use std::collections::BTreeMap;
use std::thread;
use std::time::Duration;

/// Number of commands per run.
const COMMANDS: usize = 12_000;

/// Number of commands between full comparisons.
const COMPARE_EVERY: usize = 500;

/// Commands whose replies are unordered.
const UNORDERED: &[&str] = &["smembers", "sinter", "sunion", "sdiff", "hkeys", "hvals", "keys"];

/// Commands that return pairs in no particular order.
const UNORDERED_PAIRS: &[&str] = &["hgetall"];

/// Commands with random replies. Only the structure of these replies is compared.
const RANDOM: &[&str] = &["srandmember", "hrandfield", "zrandmember"];

/// Commands that return times, with the maximum difference allowed between the servers. The tolerance allows
/// for delays between the two calls on a busy machine.
const TIMES: &[(&str, i64)] = &[("ttl", 9), ("pttl", 9_000), ("expiretime", 9), ("pexpiretime", 9_000)];

/// A family of commands, and the keys that they use.
struct Suite {
    templates: &'static str,
    keys: fn() -> Vec<String>,
}

const COLLECTIONS: Suite = Suite {
    templates: collections::TEMPLATES,
    keys: || {
        let kinds = ["h", "l", "s", "z", "y", "x", "a", "p", "none"].into_iter();
        kinds.flat_map(|kind| (0..4).map(move |number| format!("{{tag}}{kind}{number}"))).collect()
    },
};

const STRINGS: Suite = Suite {
    templates: strings::TEMPLATES,
    keys: || {
        let kinds = ["k", "o", "q", "g", "pf", "{tag}k"].into_iter();
        kinds.flat_map(|kind| (0..4).map(move |number| format!("{kind}{number}"))).collect()
    },
};

const GEO: Suite = Suite {
    templates: geo::TEMPLATES,
    keys: || (0..4).map(|number| format!("places{number}")).chain(["distances".into()]).collect(),
};

struct ClientPair {
    ours: RawClient,
    redis: RawClient,
}

impl ClientPair {
    fn call<A: AsRef<[u8]>>(&mut self, argv: &[A]) -> (RawFrame, RawFrame) {
        // Let both servers run concurrently.
        self.ours.send(argv);
        self.redis.send(argv);
        (self.ours.read(), self.redis.read())
    }

    /// Runs a command on both servers, and compares the replies.
    fn compare(&mut self, argv: &[Vec<u8>]) -> Result<(), String> {
        let name = String::from_utf8_lossy(&argv[0]).to_ascii_lowercase();
        match &*name {
            "spop" => return self.compare_spop(argv),
            "randomkey" if argv.len() == 1 => return self.compare_randomkey(),
            "dbsize" if argv.len() == 1 => return self.compare_dbsize(),
            _ => {}
        }
        let (ours, redis) = self.call(argv);
        if name.ends_with("incrbyfloat") {
            // Both servers add long doubles, and print them in the same way.
            return if ours == redis { Ok(()) } else { Err(describe_mismatch(argv, &ours, &redis)) };
        }
        let (ours, redis) = match () {
            () if RANDOM.contains(&name.as_str()) => (shape(&ours), shape(&redis)),
            () => (normalize(&name, ours), normalize(&name, redis)),
        };
        if name == "scan" && !argv.contains(&b"10000".to_vec()) && ours.kind == redis.kind && ours.kind == '*'
        {
            // Cursors and batches differ between the servers.
            return Ok(());
        }
        let slack = TIMES.iter().find(|(time, _)| *time == name).map_or(0, |(_, slack)| *slack);
        if equivalent(&ours, &redis) || is_within_tolerance(&ours, &redis, slack) {
            return Ok(());
        }
        Err(describe_mismatch(argv, &ours, &redis))
    }

    /// Takes the members that our node popped at random and removes the same members from the reference
    /// server.
    fn compare_spop(&mut self, argv: &[Vec<u8>]) -> Result<(), String> {
        let ours = self.ours.call(argv);
        let mut srem = vec![b"SREM".to_vec(), argv.get(1).cloned().unwrap_or_default()];
        match ours.kind {
            '-' => {
                let redis = self.redis.call(argv);
                return if ours == redis { Ok(()) } else { Err(format!("spop: {ours:?} {redis:?}")) };
            }
            '$' if ours.text != b"null" => srem.push(ours.text),
            _ => srem.extend(ours.items.into_iter().map(|item| item.text)),
        }
        if srem.len() > 2 {
            let removed = self.redis.call(&srem);
            if removed.text != (srem.len() - 2).to_string().as_bytes() {
                return Err(format!("spop took what was not there: {removed:?}"));
            }
        }
        Ok(())
    }

    /// Checks that a random key from our node exists on the other server.
    fn compare_randomkey(&mut self) -> Result<(), String> {
        let (ours, redis) = self.call(&["RANDOMKEY"]);
        let there = self.redis.call(&["EXISTS".as_bytes(), &ours.text]).text == b"1";
        let known = if redis.text == b"null" || redis.kind == '_' { ours == redis } else { there };
        if known { Ok(()) } else { Err(format!("randomkey\n  ours:  {ours:?}\n  redis: {redis:?}")) }
    }

    /// Compares key counts. Redis keeps counting a key that was created with an expiry in the past until that
    /// key is next accessed or reclaimed.
    fn compare_dbsize(&mut self) -> Result<(), String> {
        let equal = (0..500).any(|_| {
            let (ours, redis) = self.call(&["DBSIZE"]);
            ours == redis || {
                thread::sleep(Duration::from_millis(10));
                false
            }
        });
        if equal { Ok(()) } else { Err(format!("dbsize {:?}", self.call(&["DBSIZE"]))) }
    }

    /// Compares every key's type, encoding, expiry and contents.
    fn compare_all(&mut self, keys: &[String]) -> Result<(), String> {
        for key in keys {
            let (ours, redis) = self.call(&["TYPE", key]);
            if ours != redis {
                return Err(format!("type of {key}: {ours:?} {redis:?}"));
            }
            let all: &[&str] = match &*String::from_utf8_lossy(&ours.text) {
                "string" => &["get K", "pttl K"],
                "hash" => &["hgetall K", "hlen K", "object encoding K", "pttl K"],
                "list" => &["lrange K 0 -1", "llen K", "pttl K"],
                "set" => &["smembers K", "scard K", "pttl K"],
                "zset" => &["zrange K 0 -1 withscores", "zcard K", "object encoding K", "pttl K"],
                "stream" => &["xrange K - +", "xrevrange K + -", "xinfo stream K", "object encoding K"],
                _ => &[],
            };
            for command in all {
                let argv =
                    command.split(' ').map(|word| if word == "K" { key.as_bytes() } else { word.as_bytes() });
                self.compare(&argv.map(<[u8]>::to_vec).collect::<Vec<_>>())?;
            }
        }
        self.compare(&[b"DBSIZE".to_vec()])
    }
}

fn describe_mismatch(argv: &[Vec<u8>], ours: &RawFrame, redis: &RawFrame) -> String {
    let argv: Vec<_> = argv.iter().take(20).map(|word| format!("'{}'", word.escape_ascii())).collect();
    format!("{}\n  ours:  {ours:?}\n  redis: {redis:?}", argv.join(" "))
}

/// Sorts unordered replies and clears implementation-specific parts.
fn normalize(name: &str, mut frame: RawFrame) -> RawFrame {
    let sort = |items: &mut Vec<RawFrame>| items.sort_by(|a, b| a.text.cmp(&b.text));
    let sort_pairs = |items: &mut Vec<RawFrame>| {
        let mut pairs: Vec<Vec<RawFrame>> = items.chunks(2).map(<[RawFrame]>::to_vec).collect();
        pairs.sort_by(|a, b| a[0].text.cmp(&b[0].text));
        *items = pairs.concat();
    };
    match name {
        _ if UNORDERED.contains(&name) => sort(&mut frame.items),
        _ if UNORDERED_PAIRS.contains(&name) => sort_pairs(&mut frame.items),
        "sscan" | "scan" => frame.items.iter_mut().skip(1).for_each(|found| sort(&mut found.items)),
        "hscan" | "zscan" => frame.items.iter_mut().skip(1).for_each(|found| sort_pairs(&mut found.items)),
        // Redis 7.2 reworded these errors.
        "xread" | "zrank" | "zrevrank" if frame.text.starts_with(b"ERR ") && frame.kind == '-' => {
            frame.text.truncate(4);
        }
        "xinfo" => {
            for at in 1..frame.items.len() {
                if frame.items[at - 1].text.starts_with(b"radix-tree") {
                    frame.items[at].text.clear();
                }
            }
        }
        _ => {}
    }
    frame
}

/// Reduces a reply to its structure by keeping only the types and item counts.
fn shape(frame: &RawFrame) -> RawFrame {
    let text = if frame.kind == '-' || frame.text == b"null" { frame.text.clone() } else { vec![] };
    RawFrame { kind: frame.kind, text, items: frame.items.iter().map(shape).collect() }
}

/// Returns true if two replies are equal except for float formatting. Redis 7.0 prints 17 digits, whereas
/// Redis 7.2 prints only as many digits as necessary.
fn equivalent(a: &RawFrame, b: &RawFrame) -> bool {
    let text = a.text == b.text || (matches!(a.kind, '$' | ',') && same_number(&a.text, &b.text));
    a.kind == b.kind
        && text
        && a.items.len() == b.items.len()
        && a.items.iter().zip(&b.items).all(|(a, b)| equivalent(a, b))
}

/// Returns true if both replies are times or durations that differ by at most `slack`.
fn is_within_tolerance(a: &RawFrame, b: &RawFrame, slack: i64) -> bool {
    let number = |frame: &RawFrame| std::str::from_utf8(&frame.text).ok()?.parse::<i64>().ok();
    let Some((first, second)) = number(a).zip(number(b)) else { return false };
    a.kind == ':' && b.kind == ':' && first.min(second) > 0 && first.abs_diff(second) <= slack.unsigned_abs()
}

fn same_number(a: &[u8], b: &[u8]) -> bool {
    let number = |text| std::str::from_utf8(text).ok()?.parse::<f64>().ok();
    let Some((a, b)) = number(a).zip(number(b)) else { return false };
    a == b
}

fn env_number(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|text| text.parse().expect("a number"))
}

#[test]
fn zdiffstore_result_encoding_matches_redis() {
    let folder = TestDir::new("differential");
    let (_ours, _redis, mut pair) = pair(&folder, false);
    let long = "m".repeat(65);
    for line in [
        &format!("ZADD a 1 short 2 {long}"),
        &format!("ZADD b 1 {long}"),
        "OBJECT ENCODING a",
        "ZDIFFSTORE a 2 a b",
        "OBJECT ENCODING a",
    ] {
        let argv: Vec<Vec<u8>> = line.split(' ').map(|word| word.as_bytes().to_vec()).collect();
        pair.compare(&argv).unwrap();
    }
}

fn pair(folder: &TestDir, resp3: bool) -> (TestNode, TestNode, ClientPair) {
    let ours = TestNode::start_in(ServerBinary::Ours, folder.path(), &["--appendonly", "no"]);
    let redis = TestNode::start_redis(folder.path(), &[]);
    let pair = ClientPair {
        ours: RawClient::connect(ours.port(), resp3),
        redis: RawClient::connect(redis.port(), resp3),
    };
    (ours, redis, pair)
}

fn run(suite: &Suite, resp3: bool) {
    let folder = TestDir::new("differential");
    let (_ours, _redis, mut pair) = pair(&folder, resp3);
    let seed = test_seed();
    let commands = env_number("DIFFERENTIAL_COMMANDS").map_or(COMMANDS, |count| count as usize);
    let traced = std::env::var("DIFFERENTIAL_KEY").unwrap_or_default();
    let mut generator = Generator::new(seed, suite.templates);
    let keys = (suite.keys)();
    let mut differences = BTreeMap::new();
    for number in 1..=commands {
        let argv = generator.command();
        if argv.iter().any(|word| !traced.is_empty() && word == traced.as_bytes()) {
            let shown: Vec<_> = argv.iter().map(|word| word.escape_ascii().to_string()).collect();
            println!("{number}: {:.200}", shown.join(" "));
        }
        let outcome = pair.compare(&argv);
        let outcome =
            outcome.and_then(|()| if number % COMPARE_EVERY == 0 { pair.compare_all(&keys) } else { Ok(()) });
        if let Err(difference) = outcome {
            // Reset both servers to the same state, so each difference is reported once.
            pair.call(&["FLUSHALL"]);
            differences
                .entry(argv[0].to_ascii_lowercase())
                .or_insert(format!("command {number}: {difference}"));
        }
    }
    let reported: Vec<String> = differences.into_values().collect();
    assert!(reported.is_empty(), "RUSTIDOCS_SEED={seed}\n{}", reported.join("\n"));
}

#[test]
fn random_collection_commands_match_redis_in_resp2() {
    run(&COLLECTIONS, false);
}

#[test]
fn random_collection_commands_match_redis_in_resp3() {
    run(&COLLECTIONS, true);
}

#[test]
fn random_geo_commands_match_redis() {
    run(&GEO, false);
}

#[test]
fn random_geo_commands_match_redis_in_resp3() {
    run(&GEO, true);
}

#[test]
fn random_sorts_match_redis() {
    run(&Suite { templates: sorting::TEMPLATES, keys: Vec::new }, false);
}

#[test]
fn random_string_and_key_commands_match_redis_in_resp2() {
    run(&STRINGS, false);
}

#[test]
fn random_string_and_key_commands_match_redis_in_resp3() {
    run(&STRINGS, true);
}
