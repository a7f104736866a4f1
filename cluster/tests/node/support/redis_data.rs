//! Data of every type and encoding, for tests of migration to and from Redis.

use std::collections::BTreeMap;

use rustidocs_runtime::testing::binary;

use crate::support::contents::contents;
use crate::support::raw::{RawClient, RawFrame};

/// The databases that tests use.
const DATABASES: [&str; 2] = ["0", "3"];

/// Requests that need a server newer than Redis 7.0.
pub(crate) const EXPIRING_FIELDS: &str = "HSET few a 1 b 2 c 3 | HPEXPIREAT few 4102444800000 FIELDS 1 b
    HPEXPIREAT few 4102444800005 FIELDS 1 a | HPEXPIREAT hash 4102444800007 FIELDS 2 field7 field9";

const SMALL: &str = "SET int -12345 | SET wide 123456789012 | SET padded 007 | SET later v PXAT 4102444800000
    RPUSH short a 1 -1 4096 -70000 9000000 3000000000 -9223372036854775808 | PEXPIREAT short 4102444800001
    SADD i16 3 -1 2 | SADD i32 70000 1 | SADD i64 -5000000000 1 | SADD words a b 1 | HSET pair f v 1 2
    ZADD scores 1.5 a -inf b inf c 3 4 1e300 e 0.1 f | XADD emptied 5-5 f v | XDEL emptied 5-5
    XADD jobs 1-9 f v | XADD jobs 2-0 f w | XADD jobs 3-0 g 5 h 6 | XADD jobs 18446744073709551615-1 f x
    XGROUP CREATE jobs g 0 | XGROUP CREATE jobs idle $ | XGROUP CREATECONSUMER jobs g nobody
    XREADGROUP GROUP g ana COUNT 2 STREAMS jobs > | XREADGROUP GROUP g bo COUNT 1 STREAMS jobs >
    XCLAIM jobs g bo 0 1-9 | XDEL jobs 2-0 | SELECT 3 | SET int other | RPUSH elsewhere a | SELECT 0";

/// Runs requests separated by `|` or newlines. All must succeed.
pub(crate) fn run(client: &mut RawClient, requests: &str) {
    let requests: Vec<Vec<_>> =
        requests.split(['|', '\n']).map(|it| it.split_whitespace().collect()).collect();
    for (request, reply) in requests.iter().zip(client.call_all(&requests)) {
        assert_ne!(reply.kind, '-', "{:?}: {reply:?}", &request[..request.len().min(3)]);
    }
}

/// Creates keys of all types, small and large.
pub(crate) fn fill(client: &mut RawClient) {
    let many = |item: &dyn Fn(usize) -> String| (0..600).map(item).collect::<Vec<_>>().join(" ");
    run(client, SMALL);
    run(client, &format!("RPUSH list a {} b", "y".repeat(16_378)));
    run(client, &format!("SET text {}", "text".repeat(10_000)));
    run(client, &format!("RPUSH list {}", many(&|number| "x".repeat(number % 90 + 1))));
    run(client, &format!("SADD set {}", many(&|number| format!("member{number}"))));
    run(client, &format!("HSET hash {}", many(&|number| format!("field{number} {number}"))));
    run(client, &format!("ZADD zset {}", many(&|number| format!("{number}.25 member{number}"))));
    run(
        client,
        &(many(&|number| format!("XADD stream {}-{} n {number} |", number + 1, number % 3)) + "PING"),
    );
    // Listpack elements change encoding at these lengths.
    for (id, bytes) in [63, 64, 125, 126, 4_095, 4_096, 16_377, 16_379].into_iter().enumerate() {
        run(client, &format!("XADD long 1-{id} f {0} g 1 | RPUSH list {0}", "y".repeat(bytes)));
    }
}

/// Returns true if the reference server is Valkey.
pub(crate) fn is_valkey() -> bool {
    binary::other_server_binary().is_some_and(|program| program.ends_with("valkey-server"))
}

/// Returns true if a server supports field expiry.
pub(crate) fn supports_field_expiry(client: &mut RawClient) -> bool {
    client.call(&["HPEXPIRETIME", "none", "FIELDS", "1", "f"]).kind != '-'
}

/// Returns each key's full observable state, in a server-independent format.
pub(crate) fn describe_keys(client: &mut RawClient) -> BTreeMap<String, String> {
    let (mut all, has_expiring_fields) = (BTreeMap::new(), supports_field_expiry(client));
    for database in DATABASES {
        // Cluster mode supports only the first database.
        if client.call(&["SELECT", database]).kind == '-' {
            continue;
        }
        for (key, replies) in contents(client) {
            let mut reported = format!("{:?}", &replies[..2]);
            match &replies[0].text[..] {
                // Servers format scores differently.
                b"zset" => replies[2].items.chunks(2).for_each(|pair| {
                    let score: f64 = String::from_utf8_lossy(&pair[1].text).parse().unwrap();
                    reported += &format!("{:?} {}", pair[0], score + 0.0);
                }),
                b"stream" => {
                    reported +=
                        &format!("{:?} {:?} {}", replies[2], replies[3], describe_groups(client, &key))
                }
                _ => reported += &format!("{:?}", replies[2]),
            }
            if replies[0].text == b"hash" && has_expiring_fields {
                let names: Vec<_> = replies[2].items.iter().step_by(2).map(|name| &name.text[..]).collect();
                let count = names.len().to_string();
                let argv = [&[&b"HPEXPIRETIME"[..], &key, b"FIELDS", count.as_bytes()], &names[..]].concat();
                let times = client.call(&argv).items.into_iter().enumerate();
                reported.extend(times.filter(|(_, time)| time.text != b"-1").map(|time| format!("{time:?}")));
            }
            all.insert(format!("{database} {}", key.escape_ascii()), reported);
        }
    }
    client.cmd("SELECT 0");
    all
}

/// Describes a stream's groups: their positions, consumers and pending entries.
fn describe_groups(client: &mut RawClient, key: &[u8]) -> String {
    let mut reported = String::new();
    for group in client.call(&[b"XINFO", &b"GROUPS"[..], key]).items {
        let pending = client.call(&[&b"XPENDING"[..], key, &group.items[1].text, b"-", b"+", b"10000"]).items;
        let without_time = |entry: &RawFrame| format!("{:?}", [0, 1, 3].map(|index| &entry.items[index]));
        reported +=
            &format!("{:?} {}", &group.items[..8], pending.iter().map(without_time).collect::<String>());
    }
    reported
}

/// Asserts that two results of [`describe_keys`] are equal, reporting the first key that differs.
#[track_caller]
pub(crate) fn assert_same(left: &BTreeMap<String, String>, right: &BTreeMap<String, String>) {
    assert_eq!(left.keys().collect::<Vec<_>>(), right.keys().collect::<Vec<_>>());
    assert!(!left.is_empty());
    left.iter().for_each(|(key, value)| assert_eq!(*value, right[key], "{key}"));
}
