//! `cluster-proxy yes`: a cluster-unaware client can use any node as if it were one large server.

use std::time::{Duration, Instant};

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::{ServerBinary, TestNode};
use rustidocs_runtime::testing::wait;

use crate::support::raw::{RawClient, RawFrame};

pub(crate) const OPTIONS: [&str; 4] = ["--appendonly", "yes", "--cluster-proxy", "yes"];

pub(crate) fn raw_client(node: &TestNode) -> RawClient {
    RawClient::connect(node.port(), false)
}

/// Returns a hash tag that maps to the given primary's shard.
pub(crate) fn tag_in_shard(cluster: &Cluster, owner: usize) -> String {
    (0..).map(|number| format!("t{number}")).find(|tag| cluster.owner_of(tag) == owner).unwrap()
}

/// The value of an INFO field; empty if it is missing.
pub(crate) fn info(node: &TestNode, name: &str) -> String {
    let info = String::from_utf8(raw_client(node).call(&["INFO", "everything"]).text).unwrap();
    let value = info.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':').map(str::to_owned));
    value.unwrap_or_default()
}

/// Starts three primaries, each with an in-sync replica.
pub(crate) fn cluster_with_replicas() -> Cluster {
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 1, &OPTIONS);
    for primary in 0..3 {
        wait::until("the replica is in sync", || info(cluster.node(primary), "in_sync_copies") == "2");
    }
    cluster
}

fn primaries() -> Cluster {
    Cluster::with_options(ServerBinary::Ours, 3, 0, &OPTIONS)
}

/// Runs each line of a script and returns the replies. `{t}` is replaced with `tag`.
fn run_script(client: &mut RawClient, tag: &str, script: &[&str]) -> Vec<RawFrame> {
    let argv = |line: &&str| line.replace("{t}", &format!("{{{tag}}}"));
    script.iter().map(|line| client.call(&argv(line).split(' ').collect::<Vec<_>>())).collect()
}

#[test]
fn any_node_can_serve_single_slot_commands() {
    let cluster = cluster_with_replicas();
    let tag = tag_in_shard(&cluster, 1);
    let script = [
        "SET {t}a 1 EX 100",
        "GET {t}a",
        "GETEX {t}a PERSIST",
        "INCRBYFLOAT {t}a 0.5",
        "GET {t}none",
        "HSET {t}h f 1 g 2",
        "HGETALL {t}h",
        "LPUSH {t}a x",
        "GET {t}h",
        "TYPE {t}h",
        "RPUSH {t}l x y z",
        "LMOVE {t}l {t}m LEFT RIGHT",
        "LRANGE {t}l 0 -1",
        "SADD {t}s m",
        "SMEMBERS {t}s",
        "ZADD {t}z 1.5 m 2 n",
        "ZRANGE {t}z 0 -1 WITHSCORES",
        "ZSCORE {t}z none",
        "XADD {t}x 1-1 f v",
        "XREAD COUNT 1 STREAMS {t}x 0",
        "BLPOP {t}m 1",
        "BLPOP {t}m 0.01",
        "XREAD BLOCK 10 STREAMS {t}x $",
        "MGET {t}a {t}none",
        "MSETNX {t}a 1 {t}b 2",
        "OBJECT ENCODING {t}z",
        "SPUBLISH {t}a hello",
        "GET {t}a {t}b",
        "SET {t}a 1 SOMETIME",
        "MULTI",
        "INCR {t}n",
        "PING",
        "HGETALL {t}h",
        "LPUSH {t}a x",
        "EXEC",
        "MULTI",
        "SET {t}n 5",
        "DISCARD",
        "MULTI",
        "NONE",
        "GET {t}n",
        "EXEC",
        "WATCH {t}n",
        "GET {t}n",
        "MULTI",
        "INCR {t}n",
        "EXEC",
        "WATCH {t}n",
        "SET {t}n 5",
        "MULTI",
        "INCR {t}n",
        "EXEC",
        "WATCH {t}n {t}a",
        "WATCH {t}b",
        "SET {t}n 6",
        "UNWATCH",
        "MULTI",
        "INCR {t}n",
        "EXEC",
        "UNLINK {t}a {t}h {t}l {t}m {t}s {t}z {t}x {t}n",
    ];
    for resp3 in [false, true] {
        let expected = run_script(&mut RawClient::connect(cluster.node(1).port(), resp3), &tag, &script);
        // The requests go through another primary, a replica of another shard, and the owner's own replica.
        for index in [0, 3, 4] {
            let mut client = RawClient::connect(cluster.node(index).port(), resp3);
            let forwarded = run_script(&mut client, &tag, &script);
            for ((line, forwarded), expected) in script.iter().zip(&forwarded).zip(&expected) {
                assert_eq!(forwarded, expected, "{line} through node {index}");
            }
        }
    }
}

#[test]
fn multi_slot_commands_are_split_and_merged() {
    let cluster = cluster_with_replicas();
    for index in [0, 2, 5] {
        let mut client = raw_client(cluster.node(index));
        for (line, answer) in [
            ("MSET a 1 b 2 c 3 d 4 e 5 a 6", "+OK"),
            ("MGET a b none c d a e other", "*[$6, $2, $null, $3, $4, $6, $5, $null]"),
            ("EXISTS a b c d e a none", ":6"),
            ("TOUCH a b none", ":2"),
            ("DEL a none b", ":2"),
            ("LPUSH a x", ":1"),
            ("MGET a c", "*[$null, $3]"),
            ("UNLINK a b c d e", ":4"),
            ("MSET a 1 b", "-ERR wrong number of arguments for 'mset' command"),
            ("MSETNX a 1 b 2", "-CROSSSLOT Keys in request don't hash to the same slot"),
            ("SINTER a b", "-CROSSSLOT Keys in request don't hash to the same slot"),
        ] {
            assert_eq!(client.cmd(line), answer, "{line} through node {index}");
        }
    }
    // If one part fails, its error is returned. The other parts still run.
    let mut client = raw_client(cluster.node(0));
    let (here, there) = (tag_in_shard(&cluster, 0), tag_in_shard(&cluster, 1));
    assert_eq!(client.cmd(&format!("SET {{{there}}}full 1")), "+OK");
    assert_eq!(raw_client(cluster.node(1)).cmd("CONFIG SET maxmemory 1"), "+OK");
    let answer = client.cmd(&format!("MSET {there} 1 {here} 1"));
    assert!(answer.starts_with("-OOM"), "{answer}");
    assert_eq!(client.cmd(&format!("MGET {there} {here}")), "*[$null, $1]");
}

#[test]
fn clients_are_redirected_when_proxy_is_off() {
    let cluster = primaries();
    let tag = tag_in_shard(&cluster, 1);
    let mut client = raw_client(cluster.node(0));
    assert_eq!(client.cmd(&format!("SET {tag} 1")), "+OK");
    assert_eq!(client.cmd("CONFIG SET cluster-proxy no"), "+OK");
    assert!(client.cmd(&format!("GET {tag}")).starts_with("-MOVED "));
    assert_eq!(client.cmd("MGET a b"), "-CROSSSLOT Keys in request don't hash to the same slot");
    assert_eq!(client.cmd("MULTI"), "+OK");
    assert!(client.cmd(&format!("GET {tag}")).starts_with("-MOVED "));
    assert!(client.cmd("EXEC").starts_with("-EXECABORT "));
    assert_eq!(client.cmd("CONFIG SET cluster-proxy yes"), "+OK");
    assert_eq!(client.cmd(&format!("GET {tag}")), "$1");
}

#[test]
fn forwarded_requests_are_not_forwarded_again() {
    let cluster = primaries();
    let tag = tag_in_shard(&cluster, 1);
    let mut client = raw_client(cluster.node(0));
    assert_eq!(client.call(&["CLIENT", "PROXY", "SHARED"]).kind, '$');
    assert!(client.cmd(&format!("SET {tag} 1")).starts_with("-MOVED "));
    assert_eq!(client.cmd("MGET a b"), "-CROSSSLOT Keys in request don't hash to the same slot");
    assert_eq!(client.cmd("CLIENT PROXY CLAIM 0-0").split(' ').next(), Some("-ERR"));
    // Two nodes may each incorrectly list the other as a slot's owner. This must not cause a forwarding loop.
    assert_eq!(info(cluster.node(1), "proxy_forwarded_requests"), "0");
}

#[test]
fn rejected_request_blocks_its_slot_until_the_proxy_resumes() {
    let cluster = primaries();
    let (here, there) = (tag_in_shard(&cluster, 0), tag_in_shard(&cluster, 1));
    let slot = raw_client(cluster.node(0)).call(&["CLUSTER", "KEYSLOT", &here]).text;
    let slot = String::from_utf8(slot).unwrap();
    let id = String::from_utf8(raw_client(cluster.node(1)).call(&["CLUSTER", "MYID"]).text).unwrap();
    let (mut node, mut link) = (raw_client(cluster.node(0)), raw_client(cluster.node(0)));
    assert_eq!(link.call(&["CLIENT", "PROXY", "SHARED"]).kind, '$');
    assert_eq!(node.cmd(&format!("CLUSTER SETSLOT {slot} MIGRATING {id}")), "+OK");
    assert!(link.cmd(&format!("SET {here} 1")).starts_with("-ASK "));
    assert_eq!(node.cmd(&format!("CLUSTER SETSLOT {slot} STABLE")), "+OK");
    assert!(link.cmd(&format!("SET {here} 2")).starts_with("-TRYAGAIN Rejected because an earlier"));
    assert!(link.cmd(&format!("SET {there} 2")).starts_with("-MOVED "));
    assert_eq!(link.cmd("CLIENT PROXY RESUME"), "+OK");
    assert_eq!(link.cmd(&format!("SET {here} 3")), "+OK");
}

#[test]
fn blocked_client_does_not_stall_others_and_can_be_unblocked() {
    let cluster = primaries();
    let tag = tag_in_shard(&cluster, 1);
    let (mut waits, mut other) = (raw_client(cluster.node(0)), raw_client(cluster.node(0)));
    let id = String::from_utf8(waits.call(&["CLIENT", "ID"]).text).unwrap();
    for (how, answer) in [("TIMEOUT", "*null[]"), ("ERROR", "-UNBLOCKED client unblocked via CLIENT UNBLOCK")]
    {
        waits.send_line(&format!("BLPOP {{{tag}}}queue 0"));
        wait::until("the client is blocked on the owner", || info(cluster.node(1), "blocked_clients") == "1");
        assert_eq!(other.cmd(&format!("INCR {tag}")).chars().next(), Some(':'));
        assert_eq!(other.cmd(&format!("CLIENT UNBLOCK {id} {how}")), ":1");
        assert_eq!(format!("{:?}", waits.read()), answer);
    }
    waits.send_line(&format!("BLMOVE {{{tag}}}queue {{{tag}}}done LEFT RIGHT 0"));
    wait::until("the client is blocked on the owner", || info(cluster.node(1), "blocked_clients") == "1");
    assert_eq!(raw_client(cluster.node(2)).cmd(&format!("RPUSH {{{tag}}}queue x")), ":1");
    assert_eq!(format!("{:?}", waits.read()), "$x");
    // If the client closes its connection, the owner also stops waiting.
    waits.send_line(&format!("BLPOP {{{tag}}}queue 0"));
    wait::until("the client is blocked on the owner", || info(cluster.node(1), "blocked_clients") == "1");
    drop(waits);
    wait::until("the client is no longer blocked", || info(cluster.node(1), "blocked_clients") == "0");
    assert_eq!(other.cmd(&format!("RPUSH {{{tag}}}queue x")), ":1");
    assert_eq!(other.cmd(&format!("LRANGE {{{tag}}}queue 0 -1")), "*[$x]");
}

#[test]
fn watch_requires_keys_in_the_same_slot_on_every_node() {
    let cluster = primaries();
    let (here, there) = (tag_in_shard(&cluster, 0), tag_in_shard(&cluster, 1));
    let (mut client, mut other) = (raw_client(cluster.node(0)), raw_client(cluster.node(2)));
    let crosses = "-CROSSSLOT Keys in request don't hash to the same slot";
    assert_eq!(client.cmd(&format!("WATCH {there}")), "+OK");
    assert_eq!(client.cmd(&format!("WATCH {here}")), crosses);
    assert_eq!(client.cmd(&format!("WATCH {{{there}}}x")), "+OK");
    // A change by another client through a third node is detected.
    assert_eq!(other.cmd(&format!("SET {{{there}}}x 1")), "+OK");
    for (line, answer) in [("MULTI", "+OK"), (&*format!("SET {there} 1"), "+QUEUED"), ("EXEC", "*null[]")] {
        assert_eq!(client.cmd(line), answer);
    }
    // The transaction and the watched key are in different slots.
    assert_eq!(client.cmd(&format!("WATCH {there}")), "+OK");
    for (line, answer) in [("MULTI", "+OK"), (&*format!("SET {here} 1"), "+QUEUED"), ("EXEC", crosses)] {
        assert_eq!(client.cmd(line), answer);
    }
    assert_eq!(client.cmd(&format!("WATCH {here}")), "+OK");
    assert_eq!(client.cmd(&format!("WATCH {there}")), crosses);
    assert_eq!(client.cmd(&format!("MGET {here} {there}")), "*[$null, $null]");
    assert_eq!(client.cmd("RESET"), "+RESET");
    assert_eq!(client.cmd(&format!("WATCH {there}")), "+OK");
}

#[test]
fn forwarded_transaction_cannot_change_remote_connection_state() {
    let cluster = primaries();
    let tag = tag_in_shard(&cluster, 1);
    let (mut client, mut other) = (raw_client(cluster.node(0)), raw_client(cluster.node(0)));
    for line in ["CLIENT REPLY OFF", "HELLO 3", "SUBSCRIBE c", "CLIENT PROXY RESUME", "READONLY", "WAIT 0 0"]
    {
        for (line, answer) in [("MULTI", "+OK"), (&*format!("INCR {tag}"), "+QUEUED"), (line, "+QUEUED")] {
            assert_eq!(client.cmd(line), answer);
        }
        let answer = client.cmd("EXEC");
        assert!(answer.starts_with("-EXECABORT "), "{line}: {answer}");
        assert_eq!(other.cmd(&format!("GET {tag}")), "$null", "{line}");
    }
    for (line, answer) in [("MULTI", "+OK"), ("PING", "+QUEUED"), (&*format!("INCR {tag}"), "+QUEUED")] {
        assert_eq!(client.cmd(line), answer);
    }
    assert_eq!(client.cmd("EXEC"), "*[+PONG, :1]");
}

#[test]
fn pausing_the_slot_owner_blocks_writes_but_not_reads() {
    let cluster = primaries();
    let tag = tag_in_shard(&cluster, 1);
    let (mut writer, mut reader) = (raw_client(cluster.node(0)), raw_client(cluster.node(0)));
    assert_eq!(writer.cmd(&format!("SET {tag} 1")), "+OK");
    assert_eq!(raw_client(cluster.node(1)).cmd("CLIENT PAUSE 20000 WRITE"), "+OK");
    writer.send_line(&format!("SET {tag} 2"));
    for _ in 0..2 {
        // Other clients can read, including one that shares the first client's connection.
        assert_eq!(reader.cmd(&format!("GET {tag}")), "$1");
        reader = raw_client(cluster.node(0));
    }
    assert!(writer.is_silent_for(Duration::from_millis(50)));
    assert_eq!(raw_client(cluster.node(1)).cmd("CLIENT UNPAUSE"), "+OK");
    assert_eq!(format!("{:?}", writer.read()), "+OK");
}

#[test]
fn wait_and_waitaof_are_forwarded_to_the_slot_owners() {
    let cluster = cluster_with_replicas();
    let (here, there) = (tag_in_shard(&cluster, 0), tag_in_shard(&cluster, 1));
    for index in [0, 3, 5] {
        let mut client = raw_client(cluster.node(index));
        assert_eq!(client.cmd(&format!("SET {there} 1")), "+OK");
        assert_eq!(client.cmd("WAITAOF 1 1 10000"), "*[:1, :1]", "through node {index}");
        assert_eq!(client.cmd(&format!("SET {here} 1")), "+OK");
        assert_eq!(client.cmd("WAIT 1 10000"), ":1", "through node {index}");
        assert_eq!(client.cmd("WAITAOF 1 1 10000"), "*[:1, :1]", "through node {index}");
    }
    // WAIT and WAITAOF do not count a stalled replica.
    cluster.node(4).process().unwrap().pause();
    let mut client = raw_client(cluster.node(0));
    assert_eq!(client.cmd(&format!("MSET {there} 2 {here} 2")), "+OK");
    assert_eq!(client.cmd("WAITAOF 0 1 100"), "*[:0, :0]");
    assert_eq!(client.cmd("WAIT 1 100"), ":0");
    cluster.node(4).process().unwrap().resume();
}

#[test]
fn waitaof_fails_if_the_slot_owner_restarted_after_the_write() {
    let mut cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &OPTIONS);
    let tag = tag_in_shard(&cluster, 1);
    let mut client = raw_client(cluster.node(0));
    assert_eq!(client.cmd(&format!("SET {tag} 1")), "+OK");
    cluster.node_mut(1).kill();
    cluster.node_mut(1).start();
    cluster.wait_until_healthy();
    wait::until("the owner is reachable again", || client.cmd(&format!("GET {tag}")).starts_with('$'));
    let answer = client.cmd("WAITAOF 1 0 1000");
    assert!(answer.starts_with("-ERR ") && answer.contains("is unknown"), "{answer}");
    // The client receives this error only once. After that, only newer writes are considered.
    assert_eq!(client.cmd(&format!("SET {tag} 2")), "+OK");
    assert_eq!(client.cmd("WAITAOF 1 0 5000"), "*[:1, :0]");
}

#[test]
fn honors_client_reply_mode() {
    let cluster = primaries();
    let (here, there) = (tag_in_shard(&cluster, 0), tag_in_shard(&cluster, 1));
    let mut client = raw_client(cluster.node(0));
    client.send_bytes(
        format!(
            "CLIENT REPLY OFF\r\nINCR {there}\r\nINCR {here}\r\nMGET {here} {there}\r\nBLPOP {{{there}}}none 0.01\r\n\
             CLIENT REPLY ON\r\nINCR {there}\r\nCLIENT REPLY SKIP\r\nINCR {there}\r\nINCR {there}\r\nINCR {here}\r\n\
             CLIENT REPLY SKIP\r\nBLPOP {{{there}}}none 0.01\r\nPING\r\n"
        )
        .as_bytes(),
    );
    let replies: Vec<String> = (0..5).map(|_| format!("{:?}", client.read())).collect();
    assert_eq!(replies, ["+OK", ":2", ":4", ":2", "+PONG"]);
}

#[test]
fn consistency_level_applies_to_forwarded_requests() {
    let cluster = cluster_with_replicas();
    let tag = tag_in_shard(&cluster, 1);
    let mut client = raw_client(cluster.node(0));
    assert_eq!(client.cmd("CLIENT CONSISTENCY ALL"), "+OK");
    assert_eq!(client.cmd(&format!("SET {tag} 1")), "+OK");
    // The replica has the write. A new connection can verify this, because nothing else was written to that
    // shard.
    assert_eq!(client.cmd(&format!("GET {tag}")), "$1");
    cluster.node(4).process().unwrap().pause();
    client.send_line(&format!("SET {tag} 2"));
    assert!(client.is_silent_for(Duration::from_millis(300)), "the write cannot reach the replica");
    // Other clients do not wait, because they use another connection.
    wait::until("another client sees the write", || {
        raw_client(cluster.node(0)).cmd(&format!("GET {tag}")) == "$2"
    });
    cluster.node(4).process().unwrap().resume();
    assert_eq!(format!("{:?}", client.read()), "+OK");
}

#[test]
fn subscribers_are_redirected_but_publishers_are_not() {
    let cluster = primaries();
    let tag = tag_in_shard(&cluster, 1);
    let (mut client, mut listener) = (raw_client(cluster.node(0)), raw_client(cluster.node(1)));
    assert!(client.cmd(&format!("SSUBSCRIBE {tag}")).starts_with("-MOVED "));
    assert_eq!(listener.cmd(&format!("SSUBSCRIBE {tag}")), format!("*[$ssubscribe, ${tag}, :1]"));
    assert_eq!(client.cmd(&format!("SPUBLISH {tag} hello")), ":1");
    assert_eq!(format!("{:?}", listener.read()), format!("*[$smessage, ${tag}, $hello]"));
}

#[test]
fn nodes_authenticate_to_each_other() {
    let password = ["--requirepass", "secret", "--cluster-proxy", "yes"];
    let without = ["--masterauth", "secret"];
    let folder = rustidocs_runtime::testing::TestDir::new("proxy-password");
    let enabled = ["--cluster-enabled", "yes", "--cluster-node-timeout", "1000"];
    let start = |more: &[&str]| {
        TestNode::start_in(ServerBinary::Ours, folder.path(), &[&enabled[..], &password, more].concat())
    };
    let nodes = [start(&without), start(&[])];
    let mut clients = [0, 1].map(|index: usize| {
        let mut client = raw_client(&nodes[index]);
        assert_eq!(client.cmd("AUTH secret"), "+OK");
        client
    });
    for (index, client) in clients.iter_mut().enumerate() {
        let range = ["0 8191", "8192 16383"][index];
        assert_eq!(client.cmd(&format!("CLUSTER ADDSLOTSRANGE {range}")), "+OK");
        assert_eq!(client.cmd(&format!("CLUSTER MEET 127.0.0.1 {}", nodes[0].port())), "+OK");
    }
    for client in &mut clients {
        wait::until("the cluster is ok", || {
            String::from_utf8(client.call(&["CLUSTER", "INFO"]).text).unwrap().contains("cluster_state:ok")
        });
    }
    // `foo` hashes to slot 12182, and `bar` to 5061.
    assert_eq!(clients[0].cmd("SET foo 1"), "+OK");
    let refused = clients[1].cmd("SET bar 1");
    assert!(refused.contains("masterauth must be set"), "{refused}");
    let mut stranger = raw_client(&nodes[0]);
    assert_eq!(stranger.cmd("GET foo"), "-NOAUTH Authentication required.");
    assert_eq!(stranger.cmd("MGET foo bar"), "-NOAUTH Authentication required.");
}

#[test]
fn merges_large_replies_and_pipelines_correctly() {
    let cluster = primaries();
    let mut client = raw_client(cluster.node(0));
    let value = "x".repeat(300_000);
    let keys: Vec<String> = (0..60).map(|number| format!("long:{number}")).collect();
    for key in &keys {
        client.send(&["SET", key, &value]);
    }
    keys.iter().for_each(|_| assert_eq!(format!("{:?}", client.read()), "+OK"));
    for _ in 0..3 {
        for key in &keys {
            client.send(&["STRLEN", key]);
            client.send(&["GET", key]);
        }
        for _ in &keys {
            assert_eq!(format!("{:?}", client.read()), ":300000");
            assert_eq!(client.read().text.len(), 300_000);
        }
    }
    let all = client.call(&[&["MGET".to_owned()][..], &keys].concat());
    assert!(all.items.iter().all(|item| item.text.len() == 300_000) && all.items.len() == 60);
}

#[test]
fn frozen_node_delays_only_requests_forwarded_to_it() {
    let cluster = primaries();
    let tags = [0, 1, 2].map(|owner| tag_in_shard(&cluster, owner));
    let (mut stuck, mut other) = (raw_client(cluster.node(0)), raw_client(cluster.node(0)));
    assert_eq!(stuck.cmd(&format!("SET {} 1", tags[1])), "+OK");
    cluster.node(1).process().unwrap().pause();
    stuck.send_line(&format!("SET {} 2", tags[1]));
    let since = Instant::now();
    let slowest = (0..50).map(|number| {
        let asked = Instant::now();
        let answer = other.cmd(&format!("MSET {} {number} {} {number}", tags[0], tags[2]));
        // No replica is elected here, so the cluster eventually goes down.
        assert!(answer == "+OK" || answer.starts_with("-CLUSTERDOWN"), "{answer}");
        asked.elapsed()
    });
    let slowest = slowest.max().unwrap();
    assert!(slowest < Duration::from_secs(1), "{slowest:?}");
    let answer = format!("{:?}", stuck.read());
    assert!(answer.starts_with("-UNCONFIRMED cluster-proxy: the outcome is unknown"), "{answer}");
    assert!(since.elapsed() < Duration::from_secs(15), "{:?}", since.elapsed());
    cluster.node(1).process().unwrap().resume();
    cluster.wait_until_healthy();
    wait::until("the owner is reachable again", || stuck.cmd(&format!("INCR {}", tags[1])).starts_with(':'));
}

#[test]
fn keyspace_commands_are_rejected_if_they_would_skip_other_nodes() {
    let lines = ["DBSIZE", "KEYS *", "SCAN 0", "RANDOMKEY", "FLUSHDB", "FLUSHALL ASYNC"];
    let cluster = primaries();
    let mut client = raw_client(cluster.node(0));
    client.cmd(&format!("MSET {} 1 {} 1", tag_in_shard(&cluster, 0), tag_in_shard(&cluster, 1)));
    for line in lines {
        assert!(client.cmd(line).contains("would apply only to this node"), "{line}");
        client.cmd("MULTI");
        assert!(client.cmd(line).starts_with("-ERR cluster-proxy: "), "{line}");
        assert!(client.cmd("EXEC").starts_with("-EXECABORT"), "{line}");
    }
    client.cmd("CLIENT PROXY ON");
    assert_eq!(client.cmd("DBSIZE"), ":1");
    let alone = Cluster::with_options(ServerBinary::Ours, 1, 0, &OPTIONS);
    for line in lines {
        assert!(!raw_client(alone.node(0)).cmd(line).starts_with('-'), "{line}");
    }
}
