//! Tests that numbered databases stay isolated from each other in the log, on replicas, through the proxy and
//! during slot migration.

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{test_seed, wait};
use shared::slot::Slot;

use crate::clustering::proxy::{raw_client, tag_in_shard};
use crate::conformance::scripts::assert_matches_redis;
use crate::conformance::templates::{Generator, collections, strings};
use crate::replication::{primary, replica_of, rewrite, wait_in_sync};
use crate::resharding::manual::id;
use crate::support::contents::contents;
use crate::support::raw::RawClient;
use crate::support::server::TestServer;

/// Checks lines of the form `request → reply prefix`.
#[track_caller]
pub(crate) fn check(client: &mut RawClient, script: &str) {
    for line in script.lines() {
        let (request, reply) = line.trim().split_once(" → ").unwrap();
        let response = client.cmd(request);
        assert!(response.starts_with(reply), "{request}: {response}");
    }
}

#[test]
fn replies_match_redis() {
    assert_matches_redis(
        &[],
        "a SET k zero
         a SELECT 16
         a SELECT -1
         a SELECT 99999999999
         a SELECT 2
         a RANDOMKEY
         a MSET k two other 2
         a EXPIREAT k 9999999999
         a KEYS k*
         a SCAN 0 MATCH o* COUNT 100
         a DBSIZE
         a MOVE k 0
         a MOVE k 2
         a MOVE k 16
         a MOVE k x
         a MOVE none 1
         a MOVE k 1
         a RANDOMKEY
         a COPY other other DB 2
         a COPY other other DB 16
         a COPY other other DB 1
         a COPY other k DB 0
         a COPY other new DB 0
         a MULTI
         a SELECT 1
         a EXPIRETIME k
         a SELECT 16
         a DBSIZE
         a EXEC
         a GET k
         a SWAPDB 0 1
         a SWAPDB 1 1
         a SWAPDB x 1
         a SWAPDB 1 x
         a SWAPDB 1 16
         a MGET k new other
         a FLUSHDB
         a DBSIZE
         a RESET
         a MGET k new other
         a EXPIRETIME k
         a FLUSHALL
         a SELECT 2
         a DBSIZE",
    );
}

#[test]
fn watches_and_blocking_commands_are_scoped_to_their_database() {
    assert_matches_redis(
        &["--notify-keyspace-events", "KEg"],
        "a SELECT 1
         a WATCH k
         b SET k 0
         b SWAPDB 2 3
         a MULTI
         a EXEC
         a WATCH k
         b SWAPDB 0 1
         a MULTI
         a EXEC
         a WATCH k
         a SELECT 0
         b SELECT 1
         b FLUSHDB
         a MULTI
         a EXEC
         a SELECT 1
         s SSUBSCRIBE channel
         a SPUBLISH channel hello
         s <
         e PSUBSCRIBE __key*
         b SET k 1
         b MOVE k 4
         e <
         e <
         e <
         e <
         b ZADD z 1 m
         a BZPOPMIN z 0
         b XADD x 1-1 f v
         a XREAD STREAMS x 0",
    );
    let server = TestServer::start(&[]);
    let (mut waiter, mut other) = (server.connect(), server.connect());
    waiter.cmd("SELECT 1");
    for request in ["BLPOP l 0", "BLPOP other l 0"] {
        for change in ["MOVE l 1", "COPY l l DB 1", "SWAPDB 0 1"] {
            other.cmd("FLUSHALL");
            waiter.send_line(request);
            wait::until("the client is blocked", || server.info_number("clients", "blocked_clients") == 1);
            other.cmd("RPUSH l x");
            other.cmd(change);
            assert_eq!(format!("{:?}", waiter.read()), "*[$l, $x]", "{request}, {change}");
        }
    }
}

#[test]
fn clients_cannot_access_keys_in_other_databases() {
    let server = TestServer::start(&["--slowlog-log-slower-than", "0", "--hotkeys-sample-ratio", "1"]);
    let (mut first, mut third) = (server.connect(), server.connect());
    check(
        &mut third,
        "SELECT 3 → +OK
         SET k three EX 1000 → +OK
         GET k → $three
         HOTKEYS LIST → *[*[$k, :2]]
         DEBUG OBJECT k → +Value",
    );
    assert!(third.cmd("CLIENT INFO").contains(" db=3 ") && third.cmd("SLOWLOG GET").contains("*[$GET, $k]"));
    check(&mut first, "HOTKEYS LIST → *[]\nDEBUG OBJECT k → -ERR no such key");
    let stored = cluster::keyspace::database::Database::new(3).unwrap().stored_key(b"k");
    assert_eq!(format!("{:?}", first.call(&[&b"GET"[..], &stored])), "$null");
    first.call(&[&b"SET"[..], &stored, b"zero"]);
    assert_eq!(first.call(&["KEYS", "*"]).items[0].text, *stored);
    assert_eq!(["db0", "db3"].map(|name| server.info("keyspace", name).contains("keys=1,")), [true; 2]);
    assert!(server.info("keyspace", "db3").contains("expires=1"));
    assert_eq!(third.cmd("GET k"), "$three");
    let id = third.cmd("INVALIDATE START *");
    wait::until("the invalidation completes", || {
        third.cmd(&format!("INVALIDATE STATUS {}", &id[1..])).contains("$done")
    });
    assert_eq!((third.cmd("DBSIZE"), first.cmd("DBSIZE")), (":0".into(), ":1".into()));
}

#[test]
fn databases_replicate_and_survive_restart() {
    let (mut server, seed) = (primary(), test_seed());
    println!("seed {seed}");
    let replica = replica_of(&server);
    let mut client = server.connect();
    let mut generators = [strings::TEMPLATES, collections::TEMPLATES].map(|all| Generator::new(seed, all));
    for round in 0..12 {
        client.cmd(&format!("SELECT {}", round % 3));
        for generator in &mut generators {
            let commands = std::iter::repeat_with(|| generator.command()).take(100);
            client.call_all(
                &commands.filter(|argv| !argv[0].eq_ignore_ascii_case(b"flushall")).collect::<Vec<_>>(),
            );
        }
        let between = ["SWAPDB 0 2", "MOVE k 3", "COPY k other DB 3 REPLACE", "FLUSHDB", "COPY k k DB 3"];
        client.cmd(&format!("SET k {round}"));
        client.cmd(between[round % between.len()]);
        if round == 5 {
            rewrite(&server);
        }
    }
    let all = |server: &TestServer| {
        let mut client = server.connect();
        ["0", "1", "2", "3"].map(|number| (client.call(&["SELECT", number]), contents(&mut client)))
    };
    wait_in_sync(&server, &replica);
    client.cmd("WAITAOF 1 0 0");
    let (before, sizes) = (all(&server), client.cmd("INFO keyspace"));
    assert!(sizes.contains(&format!("db3:keys={},", before[3].1.len())), "{sizes}");
    assert_eq!(all(&replica), before);
    server.node.kill();
    server.node.start();
    assert_eq!(all(&server), before);
}

#[test]
fn cluster_mode_supports_the_configured_number_of_databases() {
    let server = TestServer::start(&["--cluster-enabled", "yes", "--databases", "4"]);
    check(&mut server.connect(), "SELECT 0 → +OK\nSELECT 1 → -ERR DB index is out of range");
    check(&mut TestServer::start(&["--databases", "2"]).connect(), "SELECT 1 → +OK\nSELECT 2 → -ERR");
}

#[test]
fn proxy_and_slot_migration_preserve_database() {
    let options = ["--appendonly", "yes", "--cluster-proxy", "yes", "--cluster-databases", "3"];
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &options);
    let key = tag_in_shard(&cluster, 1);
    let slot = Slot::for_key(key.as_bytes());
    let [mut proxy, mut owner, mut target] = [0, 1, 2].map(|node| raw_client(cluster.node(node)));
    let [owner_id, target_id] = [1, 2].map(|node| id(&mut cluster.node(node).connect()));
    check(
        &mut proxy,
        &format!(
            "SET {key} zero → +OK
             WATCH {key} → +OK
             SELECT 1 → +OK
             MULTI → +OK
             RPUSH {key} a b → +QUEUED
             EXEC → *[:2]
             BLPOP {key} 1 → *[${key}, $a]
             COPY {key} {key} DB 2 → :1"
        ),
    );
    check(&mut target, &format!("CLUSTER SETSLOT {slot} IMPORTING {owner_id} → +OK"));
    let migrate = format!("MIGRATE 127.0.0.1 {} {key}", cluster.node(2).port());
    check(
        &mut owner,
        &format!(
            "CLIENT PROXY ON → $
             SWAPDB 0 1 → -ERR SWAPDB is not allowed in cluster mode
             CLUSTER SETSLOT {slot} MIGRATING {target_id} → +OK
             {migrate} 3 5000 → -ERR Target instance replied with error: ERR DB index
             {migrate} 0 5000 → +OK
             CLUSTER COUNTKEYSINSLOT {slot} → :0
             MULTI → +OK
             SELECT 1 → +QUEUED
             LLEN {key} → +QUEUED
             EXEC → *[+OK, :1]
             CLUSTER COUNTKEYSINSLOT {slot} → :1
             CLUSTER GETKEYSINSLOT {slot} 10 → *[${key}]
             MOVE {key} 0 → -TRYAGAIN
             {migrate} 1 5000 → +OK
             LLEN {key} → -ASK
             SELECT 2 → +OK
             {migrate} 2 5000 → +OK"
        ),
    );
    for client in [&mut target, &mut owner] {
        check(client, &format!("CLUSTER SETSLOT {slot} NODE {target_id} → +OK"));
    }
    let all = format!(
        "SELECT 0 → +OK
         GET {key} → $zero
         SELECT 1 → +OK
         LRANGE {key} 0 -1 → *[$b]
         SELECT 2 → +OK
         LRANGE {key} 0 -1 → *[$b]"
    );
    check(&mut target, &all);
    check(&mut target, &format!("CLUSTER MIGRATESLOTS SLOTSRANGE {slot} {slot} NODE {owner_id} → +OK"));
    wait::until("the slot is back", || target.cmd("CLUSTER GETSLOTMIGRATIONS").contains("$success"));
    check(&mut proxy, &all);
}
