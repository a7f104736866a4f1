//! Stream consumer groups: replies, blocked consumers, replication and persistence.

use std::collections::BTreeMap;
use std::fs;

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{TestDir, TestNode, binary, test_seed, wait};
use shared::slot::Slot;

use crate::clustering::proxy::{self, info, raw_client, tag_in_shard};
use crate::commands::databases::check;
use crate::conformance::scripts::assert_matches_redis;
use crate::conformance::templates::{Generator, groups};
use crate::durability::recovery::{SAVED, kill_and_start};
use crate::replication::{primary, replica_of, rewrite, wait_in_sync};
use crate::support::raw::{RawClient, RawFrame};
use crate::support::redis_data::is_valkey;
use crate::support::server::TestServer;

/// The streams used by the templates. They are in different slots.
const STREAMS: [&str; 2] = ["j0", "j1"];

/// Removes the named fields and their values from a reply.
fn without_fields(mut frame: RawFrame, names: &[&str]) -> RawFrame {
    let named = |item: &RawFrame| names.iter().any(|name| item.text == name.as_bytes());
    while let Some(at) = frame.items.iter().step_by(2).position(named) {
        frame.items.drain(2 * at..2 * at + 2);
    }
    frame.items = frame.items.into_iter().map(|item| without_fields(item, names)).collect();
    frame
}

/// Clears the time values in a reply. In a pending entry, the time is the second-to-last number.
fn clear_times(frame: &mut RawFrame) {
    if let [id, .., time, deliveries] = &mut frame.items[..]
        && [id.kind, time.kind, deliveries.kind] == ['$', ':', ':']
    {
        time.text.clear();
    }
    for at in 1..frame.items.len() {
        let is_time =
            [&b"idle"[..], b"inactive", b"seen-time", b"active-time"].contains(&&*frame.items[at - 1].text);
        if is_time && frame.items[at].text != b"-1" {
            frame.items[at].text.clear();
        }
    }
    frame.items.iter_mut().for_each(clear_times);
}

/// Debian's Redis 7.0 creates a consumer only when an entry is delivered to it, and miscounts `entries-read`
/// after a deletion. `cargo xtask test --other-servers` also compares these cases against Valkey.
#[test]
fn replies_to_random_commands_match_redis() {
    compare_random_commands(false);
}

#[test]
fn compat_valkey_returns_the_same_replies() {
    assert!(is_valkey(), "run this with `cargo xtask test --other-servers`");
    compare_random_commands(true);
}

fn compare_random_commands(valkey: bool) {
    let mut left_out = vec!["radix-tree-keys", "radix-tree-nodes"];
    left_out.extend(["entries-read", "lag", "inactive", "active-time"].iter().filter(|_| !valkey));
    let (folder, seed) = (TestDir::new("groups"), test_seed());
    let (server, other) = (TestServer::start(&[]), TestNode::start_redis(folder.path(), &[]));
    let (mut generator, mut differences) = (Generator::new(seed, groups::TEMPLATES), BTreeMap::new());
    for round in 0..if valkey { 60 } else { 10 } {
        let mut clients = [&server.node, &other].map(|node| RawClient::connect(node.port(), round % 2 == 1));
        for client in &mut clients {
            client.call_all(&[&["FLUSHALL"][..], &["RPUSH", "list", "a"]]);
        }
        for argv in std::iter::repeat_with(|| generator.command()).take(400) {
            let delivers = [&b"xreadgroup"[..], b"xclaim", b"xautoclaim"].contains(&&*argv[0]);
            let [ours, theirs] = clients.each_mut().map(|client| {
                for key in STREAMS.iter().filter(|_| delivers && !valkey) {
                    client.call(&[b"XGROUP", &b"CREATECONSUMER"[..], key.as_bytes(), &argv[2], &argv[3]]);
                }
                let mut reply = without_fields(client.call(&argv), &left_out);
                clear_times(&mut reply);
                if reply.kind == '-' && (valkey || reply.text.starts_with(b"ERR Unbalanced")) {
                    // The wording differs between versions.
                    reply.text.truncate(4);
                }
                reply
            });
            if ours != theirs {
                let line = argv.join(&b' ').escape_ascii().to_string();
                differences
                    .entry(argv[0].clone())
                    .or_insert(format!("{line}\n ours  {ours:?}\n other {theirs:?}"));
                break;
            }
        }
    }
    assert!(differences.is_empty(), "{}", differences.into_values().collect::<Vec<_>>().join("\n"));
}

/// All stream state that the log must preserve.
fn state(client: &mut RawClient, key: &str) -> String {
    let full = client.call(&["XINFO", "STREAM", key, "FULL", "COUNT", "0"]);
    format!("{:?}", without_fields(full, &["seen-time", "radix-tree-keys", "radix-tree-nodes"]))
}

fn states(server: &TestServer) -> [String; 2] {
    STREAMS.map(|key| state(&mut server.connect(), key))
}

#[test]
fn groups_are_replicated_and_persisted() {
    let mut generator = Generator::new(test_seed(), groups::TEMPLATES);
    let mut primary = primary();
    let mut write = |server: &TestServer| {
        let mut client = server.connect();
        client.call_all(&std::iter::repeat_with(|| generator.command()).take(700).collect::<Vec<_>>());
        // This transaction spans two slots.
        for line in ["MULTI", "XGROUP CREATE j1 last 0", "XREADGROUP GROUP g0 c0 STREAMS j0 j1 > 0", "EXEC"] {
            client.cmd(line);
        }
        assert_eq!(client.cmd("WAITAOF 1 0 0").get(..4), SAVED.get(..4));
    };
    write(&primary);
    rewrite(&primary);
    let replica = replica_of(&primary);
    wait_in_sync(&primary, &replica);
    assert_eq!(states(&replica), states(&primary), "restored from a base file");
    write(&primary);
    wait_in_sync(&primary, &replica);
    let before = states(&primary);
    assert_eq!(states(&replica), before, "restored from the log");
    kill_and_start(&mut primary);
    assert_eq!(states(&primary), before);
}

#[test]
fn deliveries_are_logged_but_empty_polls_are_not() {
    let mut server = primary();
    let mut client = server.connect();
    client.call_all(&vec![["XADD", "s", "*", "u", "v"]; 2_500]);
    client.cmd("XGROUP CREATE s g 0");
    let memory = |client: &mut RawClient| client.cmd("MEMORY USAGE s")[1..].parse::<u64>().unwrap();
    let empty = memory(&mut client);
    client.cmd("XREADGROUP GROUP g c STREAMS s >");
    assert!(memory(&mut client) > empty + 2_500 * 64);
    assert_eq!(client.cmd("WAITAOF 1 0 0"), SAVED);
    let logged = server.info_number("replication", "master_repl_offset");
    assert_eq!(client.cmd("XREADGROUP GROUP g c STREAMS s >"), "*null[]");
    assert_eq!(client.cmd("WAITAOF 1 0 0"), SAVED);
    assert_eq!(server.info_number("replication", "master_repl_offset"), logged);
    let before = state(&mut client, "s");
    client = kill_and_start(&mut server);
    assert_eq!(state(&mut client, "s"), before);
    assert!(client.cmd("XDELIVERED s g c 1 1 0-0 0 1").starts_with("-ERR unknown command"));
    assert_eq!(client.cmd("XGROUP DELCONSUMER s g c"), ":2500");
    assert!(memory(&mut client) <= empty);
    client.cmd("CONFIG SET maxmemory 1");
    assert!(client.cmd("XGROUP CREATE s other 0").starts_with("-OOM"));
    assert_eq!(client.cmd("XGROUP DESTROY s g"), ":1");
}

#[test]
fn reports_group_lag_and_last_entry() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    client.call_all(&["1", "2", "3", "4", "5"].map(|id| ["XADD", "s", id, "u", "v"]));
    assert_eq!(client.cmd("XREAD COUNT 3 STREAMS s no + +"), "*[*[$s, *[*[$5-0, *[$u, $v]]]]]");
    for (line, read_and_lag) in [
        ("XGROUP CREATE s g 0", "$null, $lag, :5"),
        ("XCLAIM s g c 0 1-0 TIME 1000 RETRYCOUNT 7 FORCE JUSTID LASTID 1-0", "$null, $lag, :4"),
        ("XGROUP SETID s g 1-0 ENTRIESREAD 1", ":1, $lag, :4"),
        ("XREADGROUP GROUP g c COUNT 1 NOACK STREAMS s >", ":2, $lag, :3"),
        ("XDEL s 3", ":2, $lag, $null"),
        ("XREADGROUP GROUP g c NOACK STREAMS s >", ":5, $lag, :0"),
        ("XTRIM s MINID 4", ":5, $lag, :0"),
        ("XGROUP SETID s g 2", "$null, $lag, $null"),
        ("XGROUP SETID s g 3", "$null, $lag, :2"),
    ] {
        client.cmd(line);
        let groups = client.cmd("XINFO GROUPS s");
        assert!(groups.ends_with(&format!("$entries-read, {read_and_lag}]]")), "{line}: {groups}");
    }
    assert!(state(&mut client, "s").contains("$pending, *[*[$1-0, $c, :1000, :7]]"));
}

/// The reference server sends its replicas the same commands that it writes to its append-only file.
#[test]
fn foreign_aof_import_preserves_consumer_groups() {
    let folder = TestDir::new("groups-file");
    let options = "--appendonly yes --aof-use-rdb-preamble no --enable-debug-command yes";
    let other = TestNode::start_redis(folder.path(), &options.split(' ').collect::<Vec<_>>());
    let (server, mut generator) = (TestServer::start(&[]), Generator::new(test_seed(), groups::TEMPLATES));
    let (mut ours, mut theirs) = (server.connect(), raw_client(&other));
    let files = String::from_utf8(theirs.call(&["CONFIG", "GET", "dir"]).items.remove(1).text).unwrap();
    for rewrites in [false, true] {
        theirs.call_all(&std::iter::repeat_with(|| generator.command()).take(600).collect::<Vec<_>>());
        if rewrites {
            theirs.cmd("BGREWRITEAOF");
            wait::until("the file is rewritten", || {
                info(&other, "aof_rewrites") != "0" && info(&other, "aof_rewrite_in_progress") == "0"
            });
        }
        assert_eq!(theirs.cmd("DEBUG LOADAOF"), "+OK");
        ours.cmd("FLUSHALL");
        let manifest = fs::read_to_string(format!("{files}/appendonlydir/appendonly.aof.manifest")).unwrap();
        for line in manifest.lines().filter(|line| !line.ends_with("type h")) {
            let file =
                fs::read_to_string(format!("{files}/appendonlydir/{}", line.split(' ').nth(1).unwrap()));
            // Redis 8 adds a no-op option to XADD and XTRIM. No argument contains a line break.
            for request in file.unwrap().split("\r\n*") {
                let argv: Vec<_> = request.lines().skip(2).step_by(2).filter(|it| *it != "KEEPREF").collect();
                if !argv.is_empty() {
                    let reply = ours.call(&argv);
                    assert_ne!(reply.kind, '-', "{argv:?}: {reply:?}");
                }
            }
        }
        for key in STREAMS {
            let [ours, theirs] = [&mut ours, &mut theirs].map(|client| {
                let full = client.call(&["XINFO", "STREAM", key, "FULL", "COUNT", "0"]);
                let mut groups = full.items.into_iter().last().unwrap();
                // Redis 7.0 does not create a consumer when a deleted entry is claimed.
                for group in groups.items.iter_mut().filter(|_| binary::other_server_binary().is_none()) {
                    let has_entries = |consumer: &RawFrame| !consumer.items.last().unwrap().items.is_empty();
                    group.items.last_mut().unwrap().items.retain(has_entries);
                }
                format!("{:?}", without_fields(groups, &["seen-time", "active-time", "lag", "nacked-count"]))
            });
            assert_eq!(ours, theirs, "{key}, rewritten: {rewrites}");
        }
    }
}

#[test]
fn groups_are_scoped_to_their_database() {
    let mut server = primary();
    let (mut client, mut consumer) = (server.connect(), server.connect());
    check(
        &mut client,
        "XGROUP CREATE s other $ MKSTREAM → +OK
         SELECT 3 → +OK
         XGROUP CREATE s g $ MKSTREAM → +OK
         XPENDING s other → -NOGROUP No such key 's' or
         XINFO CONSUMERS s other → -NOGROUP No such consumer group 'other' for key name 's'
         PFADD count a b → :1
         PFMERGE all count → +OK
         PFCOUNT all → :2",
    );
    consumer.cmd("SELECT 3");
    let mut waits = |line: &str| {
        consumer.send_line("XREADGROUP GROUP g c BLOCK 0 STREAMS s >");
        wait::until("the consumer is blocked", || info(&server.node, "blocked_clients") == "1");
        client.cmd(line);
        format!("{:?}", consumer.read())
    };
    assert_eq!(waits("XADD s 1 u v"), "*[*[$s, *[*[$1-0, *[$u, $v]]]]]");
    assert!(waits("SWAPDB 3 4").starts_with("-NOGROUP"));
    assert_eq!(client.cmd("WAITAOF 1 0 0"), SAVED);
    check(
        &mut kill_and_start(&mut server),
        "XPENDING s g → -NOGROUP
         SELECT 4 → +OK
         XREADGROUP GROUP g c STREAMS s 0 → *[*[$s, *[*[$1-0
         PFCOUNT all → :2",
    );
}

/// Sends a blocking request from a new client, and returns the client once the node has `count` blocked
/// clients in total.
fn blocked_client(node: &TestNode, count: usize, line: &str) -> RawClient {
    let mut client = raw_client(node);
    client.send_line(line);
    wait::until("the client is blocked", || info(node, "blocked_clients") == count.to_string());
    client
}

#[test]
fn new_entry_wakes_one_consumer_per_group() {
    let mut server = primary();
    let mut client = server.connect();
    for line in ["XGROUP CREATE s g $ MKSTREAM", "XGROUP CREATE s h $", "XGROUP CREATE t h $ MKSTREAM"] {
        client.cmd(line);
    }
    let mut first = blocked_client(&server.node, 1, "XREADGROUP GROUP g first BLOCK 0 STREAMS s >");
    let mut second = blocked_client(&server.node, 2, "XREADGROUP GROUP g second BLOCK 0 STREAMS s >");
    let mut other = blocked_client(&server.node, 3, "XREADGROUP GROUP h other BLOCK 0 STREAMS t s > >");
    let entry = |id: &str| format!("*[*[$s, *[*[${id}, *[$u, $v]]]]]");
    client.cmd("XADD s 1 u v");
    assert_eq!([first.read(), other.read()].map(|reply| format!("{reply:?}")), [entry("1-0"), entry("1-0")]);
    client.cmd("XADD s 2 u v");
    assert_eq!(format!("{:?}", second.read()), entry("2-0"));
    assert_eq!(second.cmd("WAITAOF 1 0 0"), SAVED);
    let before = state(&mut client, "s");
    client = kill_and_start(&mut server);
    assert_eq!(state(&mut client, "s"), before);
    assert_eq!(client.cmd("XPENDING s g"), "*[:2, $1-0, $2-0, *[*[$first, $1], *[$second, $1]]]");
}

#[test]
fn blocked_consumer_is_notified_of_deleted_stream_or_group() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    let gone = "-NOGROUP No such key 's' or consumer group 'g'";
    for (line, reply) in [
        ("DEL s", gone),
        ("SET s text", "-WRONGTYPE"),
        ("PEXPIRE s 1", gone),
        ("RENAME s away", gone),
        ("SUNIONSTORE s set", "-WRONGTYPE"),
        ("FLUSHALL", gone),
        ("XGROUP DESTROY s g", "-NOGROUP"),
        ("RENAME plain s", "-NOGROUP"),
        ("RENAME full s", "*[*[$s, *[*[$1-0"),
    ] {
        let setup = "FLUSHALL|XGROUP CREATE s g $ MKSTREAM|SADD set m|XADD plain 1 u v|COPY plain full|XGROUP CREATE full g 0";
        setup.split('|').for_each(|line| drop(client.cmd(line)));
        let mut consumer = blocked_client(&server.node, 1, "XREADGROUP GROUP g c BLOCK 0 STREAMS s >");
        client.cmd(line);
        let response = format!("{:?}", consumer.read());
        assert!(response.starts_with(reply), "{line}: {response}");
    }
}

#[test]
fn spurious_wakeup_preserves_consumer_timeout() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    client.call_all(&STREAMS.map(|key| ["XGROUP", "CREATE", key, "g", "$", "MKSTREAM"]));
    let mut consumer = server.connect();
    consumer.send_line("XREADGROUP GROUP g c BLOCK 500 STREAMS j0 j1 > >");
    wait::until("the timeout expires", || {
        client.cmd("XADD j0 MAXLEN 0 * u v");
        !consumer.is_silent_for(std::time::Duration::from_millis(5))
    });
    assert_eq!(consumer.read().text, b"null");
}

#[test]
fn group_changes_emit_events_without_aborting_transactions() {
    let events = "b <\n".repeat(8);
    assert_matches_redis(
        &["--notify-keyspace-events", "KAn"],
        &format!(
            "b SUBSCRIBE __keyspace@0__:s
             a XGROUP CREATE s g $ MKSTREAM
             a XADD s 1 u v
             a WATCH s
             a XREADGROUP GROUP g first STREAMS s >
             a XCLAIM s g second 0 1
             a XACK s g 1
             a XGROUP SETID s g 0
             a XGROUP DELCONSUMER s g first
             a XGROUP DESTROY s g
             a MULTI
             a EXEC
             a COMMAND GETKEYS XREADGROUP GROUP streams c STREAMS a b > >
             {events}"
        ),
    );
}

#[test]
fn proxied_consumer_stays_blocked_during_slot_migration() {
    let cluster = Cluster::with_options(ServerBinary::Ours, 2, 0, &proxy::OPTIONS);
    let (key, from, to) = (tag_in_shard(&cluster, 0), cluster.node(0), cluster.node(1));
    let mut client = raw_client(to);
    for line in
        ["XGROUP CREATE K streams $ MKSTREAM", "XADD K 1 u v", "XREADGROUP GROUP streams c STREAMS K >"]
    {
        let reply = client.cmd(&line.replace(" K ", &format!(" {key} ")));
        assert!(!reply.starts_with('-'), "{line}: {reply}");
    }
    let mut consumer = raw_client(to);
    consumer.send_line(&format!("XREADGROUP GROUP streams c BLOCK 0 STREAMS {key} >"));
    wait::until("the consumer is blocked on the owner", || info(from, "blocked_clients") == "1");
    let before = state(&mut client, &key);
    let (slot, id) = (Slot::for_key(key.as_bytes()), client.cmd("CLUSTER MYID"));
    assert_eq!(
        raw_client(from).cmd(&format!("CLUSTER MIGRATESLOTS SLOTSRANGE {slot} {slot} NODE {}", &id[1..])),
        "+OK"
    );
    wait::until("the slot has moved", || info(from, "blocked_clients") == "0");
    assert_eq!(state(&mut client, &key), before);
    client.cmd(&format!("XADD {key} 2 u v"));
    assert_eq!(format!("{:?}", consumer.read()), format!("*[*[${key}, *[*[$2-0, *[$u, $v]]]]]"));
    assert_eq!(client.cmd(&format!("XACK {key} streams 1 2")), ":2");
}
