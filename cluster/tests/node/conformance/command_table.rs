//! COMMAND replies and arity errors.

use rustidocs_runtime::testing::{TestDir, TestNode};
use std::collections::BTreeMap;

use crate::conformance::scripts::assert_matches_redis;
use crate::support::raw::{RawClient, RawFrame};
use crate::support::server::TestServer;

/// Free-text fields, whose wording differs from Redis.
const TEXTS: &[&str] = &["summary", "complexity", "history", "replaced_by", "notes"];

/// Commands whose options or flags have changed since Redis 7.0.
const NEWER: &[&str] = &[
    "bitcount",
    "command|getkeys",
    "command|getkeysandflags",
    "geosearch",
    "geosearchstore",
    "hscan",
    "wait",
    "zrank",
    "zrevrank",
    "zscan",
];

/// Returns the arity of each command that has no subcommands, keyed by name.
fn arities(client: &mut RawClient) -> BTreeMap<String, i64> {
    let rows = client.call(&["COMMAND"]).items.into_iter();
    let plain = rows.filter(|row| row.items[9].items.is_empty());
    plain.map(|row| (text(&row.items[0]), text(&row.items[1]).parse().unwrap())).collect()
}

fn text(frame: &RawFrame) -> String {
    String::from_utf8_lossy(&frame.text).into_owned()
}

/// Strips the free-text fields from a reply and sorts its sets and maps.
fn normalize(frame: &RawFrame) -> String {
    let mut items: Vec<String> = match frame.kind {
        '%' => {
            let reported = frame.items.chunks(2).filter(|pair| !TEXTS.contains(&&*text(&pair[0])));
            reported.map(|pair| format!("{} {}", text(&pair[0]), normalize(&pair[1]))).collect()
        }
        _ => frame.items.iter().map(normalize).collect(),
    };
    if matches!(frame.kind, '%' | '~') {
        items.sort();
    }
    format!("{}{}{items:?}", frame.kind, text(frame))
}

/// Returns the COMMAND and COMMAND DOCS replies for each command and subcommand, keyed by name. Subcommands
/// are listed separately instead of under their parent command.
fn command_metadata(client: &mut RawClient) -> BTreeMap<String, (String, String)> {
    let names: Vec<_> = client.call(&["COMMAND", "LIST"]).items.iter().map(text).collect();
    let mut reported = BTreeMap::new();
    for name in names {
        let mut row = client.call(&["COMMAND", "INFO", &name]).items.remove(0);
        row.items.truncate(9);
        let mut docs = client.call(&["COMMAND", "DOCS", &name]).items.remove(1);
        let members = docs.items.iter().position(|item| item.text == b"subcommands");
        docs.items.truncate(members.unwrap_or(docs.items.len()));
        reported.insert(name, (normalize(&row), normalize(&docs)));
    }
    reported
}

#[test]
fn command_metadata_matches_redis() {
    let folder = TestDir::new("table");
    let (server, redis) = (TestServer::start(&[]), TestNode::start_redis(folder.path(), &[]));
    let ours = command_metadata(&mut RawClient::connect(server.node.port(), true));
    let redis = command_metadata(&mut RawClient::connect(redis.port(), true));
    let both = ours.iter().filter_map(|(name, ours)| Some((name, ours, redis.get(name)?)));
    let (equal, different): (Vec<_>, Vec<_>) =
        both.partition(|(name, ours, redis)| ours == redis || NEWER.contains(&name.as_str()));
    let different: Vec<_> = different
        .iter()
        .map(|(name, ours, redis)| format!("{name}\n ours  {ours:?}\n redis {redis:?}"))
        .collect();
    assert!(different.is_empty(), "{}", different.join("\n"));
    assert!(equal.len() > 220, "{}", equal.len());
}

#[test]
fn container_commands_list_the_correct_subcommands() {
    let server = TestServer::start(&["--cluster-enabled", "yes"]);
    let mut client = server.connect();
    let mut members: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for name in command_metadata(&mut RawClient::connect(server.node.port(), true)).into_keys() {
        if let Some((container, member)) = name.split_once('|') {
            members.entry(container.to_owned()).or_default().push(member.to_owned());
        }
    }
    assert!(members.len() > 9, "{members:?}");
    for (container, mut reported) in members {
        let help = client.call(&[&container, "HELP"]).items;
        let lines = help.iter().skip(1).map(text).filter(|line| !line.starts_with(' '));
        let mut known: Vec<_> =
            lines.map(|line| line.split(' ').next().unwrap_or_default().to_lowercase()).collect();
        // A legacy alias of another subcommand.
        reported.retain(|name| name != "slaves");
        known.sort();
        known.dedup();
        assert_eq!(reported, known, "{container}");
    }
}

#[test]
fn extracted_keys_match_redis() {
    assert_matches_redis(
        &[],
        "a COMMAND GETKEYS MSET a b c d
         a COMMAND GETKEYS ZUNIONSTORE d 2 a b
         a COMMAND GETKEYS ZUNIONSTORE d 3 a b
         a COMMAND GETKEYS ZUNIONSTORE d 0 a b
         a COMMAND GETKEYS LMPOP 2 a LEFT
         a COMMAND GETKEYS LMPOP x a LEFT
         a COMMAND GETKEYS XREAD STREAMS a b 0 0
         a COMMAND GETKEYS PING a
         a COMMAND INFO nosuch",
    );
}

#[test]
fn key_access_flags_match_redis() {
    assert_matches_redis(
        &[],
        "a COMMAND GETKEYSANDFLAGS SET k v
         a COMMAND GETKEYSANDFLAGS SET k v EX 5 GET
         a COMMAND GETKEYSANDFLAGS BITFIELD a GET u8 0 OVERFLOW WRAP GET u8 1
         a COMMAND GETKEYSANDFLAGS BITFIELD a SET u8 0 1
         a COMMAND GETKEYSANDFLAGS RENAME a b
         a COMMAND GETKEYSANDFLAGS BITOP AND d a b
         a COMMAND GETKEYSANDFLAGS MSET a 1 b 2
         a COMMAND GETKEYSANDFLAGS ZUNIONSTORE d 2 a b
         a COMMAND GETKEYSANDFLAGS XREAD STREAMS a b 0 0
         a COMMAND GETKEYSANDFLAGS BLMPOP 0 1 a LEFT
         a COMMAND GETKEYSANDFLAGS MIGRATE h 1 k 0 1
         a COMMAND GETKEYSANDFLAGS MIGRATE h 1 '' 0 1 KEYS a b
         a COMMAND GETKEYSANDFLAGS OBJECT ENCODING a
         a COMMAND GETKEYSANDFLAGS PING x
         a COMMAND GETKEYSANDFLAGS GET a b",
    );
}

#[test]
fn arity_errors_match_redis() {
    let folder = TestDir::new("arity");
    let (server, redis) = (TestServer::start(&[]), TestNode::start_redis(folder.path(), &[]));
    let (mut ours, mut redis) = (server.connect(), RawClient::connect(redis.port(), false));
    let known = arities(&mut redis);
    for (name, arity) in arities(&mut ours) {
        if !known.contains_key(&name) || arity == -1 {
            continue;
        }
        let argv = if arity == 1 { vec![name.as_str(), "extra"] } else { vec![name.as_str()] };
        let refused = format!("{:?}", ours.call(&argv));
        assert!(refused.ends_with(&format!("wrong number of arguments for '{name}' command")), "{refused}");
        assert_eq!(format!("{:?}", redis.call(&argv)), refused);
    }
}
