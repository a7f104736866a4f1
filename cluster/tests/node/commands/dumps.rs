//! Tests that values serialized with DUMP can be recreated with RESTORE, either on the same node or on a
//! different node.

use rustidocs_runtime::testing::node::{ServerBinary, TestNode};
use rustidocs_runtime::testing::test_dir::TestDir;

use crate::support::raw::{RawClient, RawFrame};

/// Returns commands that create small and large values of every type, each paired with a command that reads
/// the value back.
fn samples() -> Vec<(Vec<String>, &'static str)> {
    let many = |command: &str, item: &dyn Fn(usize) -> String| {
        (0..300).map(|number| format!("{command} key {}", item(number))).collect::<Vec<_>>()
    };
    vec![
        (vec!["SET key -12345".into()], "GET key"),
        (vec![format!("SET key {}", "text".repeat(10_000))], "GET key"),
        (vec!["RPUSH key a b c".into()], "LRANGE key 0 -1"),
        (many("RPUSH", &|number| "x".repeat(number + 1)), "LRANGE key 0 -1"),
        (vec!["SADD key 3 1 2".into()], "SMEMBERS key"),
        (many("SADD", &|number| format!("member{number}")), "SMEMBERS key"),
        (vec!["HSET key f v g w".into()], "HGETALL key"),
        (many("HSET", &|number| format!("field{number} {number}")), "HGETALL key"),
        (vec!["ZADD key 1.5 a -inf b 3 c".into()], "ZRANGE key 0 -1 WITHSCORES"),
        (many("ZADD", &|number| format!("{number}.25 member{number}")), "ZRANGE key 0 -1 WITHSCORES"),
        (many("XADD", &|number| format!("{}-1 field {number}", number + 1)), "XRANGE key - +"),
        (
            ["XADD key 1 f v", "XGROUP CREATE key g 0", "XREADGROUP GROUP g c STREAMS key >"]
                .map(Into::into)
                .into(),
            "XINFO STREAM key FULL",
        ),
        (vec!["PFADD key a".into(), "SETBIT key 7000 1".into()], "GET key"),
    ]
}

fn raw_client(node: &TestNode) -> RawClient {
    RawClient::connect(node.port(), false)
}

fn items(answer: RawFrame) -> Vec<String> {
    let mut items: Vec<String> = answer.items.iter().map(|item| format!("{item:?}")).collect();
    items.push(String::from_utf8_lossy(&answer.text).into_owned());
    items.sort_unstable();
    items
}

#[test]
fn dump_and_restore_round_trip_every_type_across_nodes() {
    let folder = TestDir::new("dumps");
    let nodes =
        [0, 1].map(|_| TestNode::start_in(ServerBinary::Ours, folder.path(), &["--appendonly", "yes"]));
    let [mut here, mut there] = [raw_client(&nodes[0]), raw_client(&nodes[1])];
    for (makes, reads) in samples() {
        here.cmd("DEL key");
        for line in &makes {
            let made = here.cmd(line);
            assert!(!made.starts_with('-'), "{line}: {made}");
        }
        let before = items(here.call(&reads.split(' ').collect::<Vec<_>>()));
        let dump = here.call(&["DUMP", "key"]).text;
        for node in [&mut here, &mut there] {
            assert_eq!(node.call(&[b"RESTORE".as_slice(), b"key", b"0", &dump, b"REPLACE"]).text, b"OK");
            assert_eq!(items(node.call(&reads.split(' ').collect::<Vec<_>>())), before, "{reads}");
            assert_eq!(node.call(&["DUMP", "key"]).text, dump, "{reads}");
            assert_eq!(node.cmd("TTL key"), ":-1");
        }
        // If any byte changes, the payload is rejected and the existing value is kept.
        for at in [0, dump.len() / 2, dump.len() - 1] {
            let mut damaged = dump.clone();
            damaged[at] ^= 1;
            let refused = here.call(&[b"RESTORE".as_slice(), b"key", b"0", &damaged, b"REPLACE"]);
            assert_eq!(format!("{refused:?}"), "-ERR DUMP payload version or checksum are wrong");
        }
        assert_eq!(here.call(&["DUMP", "key"]).text, dump);
    }
}

#[test]
fn restore_sets_ttl_and_does_not_overwrite() {
    let folder = TestDir::new("dumps");
    let node = TestNode::start_in(ServerBinary::Ours, folder.path(), &[]);
    let mut client = raw_client(&node);
    client.cmd("SET key value");
    let dump = client.call(&["DUMP", "key"]).text;
    assert_eq!(client.cmd("DUMP nobody"), "$null");
    let mut restore = |key: &str, time: &str, argv: &[&str]| {
        let mut all = vec![b"RESTORE".as_slice(), key.as_bytes(), time.as_bytes(), &dump];
        all.extend(argv.iter().map(|word| word.as_bytes()));
        format!("{:?}", client.call(&all))
    };
    assert_eq!(restore("key", "0", &[]), "-BUSYKEY Target key name already exists.");
    assert_eq!(restore("key", "-1", &["REPLACE"]), "-ERR Invalid TTL value, must be >= 0");
    assert_eq!(restore("key", "0", &["SOON"]), "-ERR syntax error");
    assert_eq!(restore("soon", "100000", &[]), "+OK");
    assert_eq!(restore("then", "4102444800000", &["ABSTTL"]), "+OK");
    assert_eq!(restore("gone", "1000", &["ABSTTL"]), "+OK");
    assert_eq!(restore("key", "0", &["REPLACE", "IDLETIME", "5"]), "+OK");
    let left = client.cmd("PTTL soon");
    let left: u64 = left.trim_start_matches(':').parse().unwrap();
    assert!((90_000..=100_000).contains(&left), "{left}");
    assert_eq!(client.cmd("PEXPIRETIME then"), ":4102444800000");
    assert_eq!(client.cmd("EXISTS gone"), ":0");
    assert_eq!(client.cmd("TTL key"), ":-1");
}
