//! Tests that CLIENT TRACKING notifies a client the next time a key that it has read changes.

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::wait;
use shared::slot::Slot;

use crate::clustering::proxy::{OPTIONS, raw_client, tag_in_shard};
use crate::commands::databases::check;
use crate::conformance::scripts::assert_matches_redis;
use crate::replication::{primary, replica_of, wait_in_sync};
use crate::resharding::manual::id;
use crate::support::raw::RawClient;
use crate::support::server::TestServer;

fn tracking_client(port: u16) -> RawClient {
    let mut client = RawClient::connect(port, true);
    assert_eq!(client.cmd("CLIENT TRACKING ON"), "+OK");
    client
}

#[track_caller]
fn assert_invalidated(client: &mut RawClient, key: &str) {
    assert_eq!(format!("{:?}", client.read()), format!(">[$invalidate, *[${key}]]"));
}

#[test]
fn push_messages_match_redis() {
    assert_matches_redis(
        &[],
        "a ? HELLO 3
         a CLIENT TRACKING ON
         a CLIENT TRACKINGINFO
         a GET k
         b SET k 1
         a <
         b SET k 2
         a PING
         a MGET k other
         a CLIENT TRACKING ON
         b EXPIRE k 1000
         a <
         b HSET other f v
         a <
         a MULTI
         a HGET other f
         a EXEC
         b DEL other
         a <
         a CLIENT GETREDIR
         a CLIENT TRACKING OFF",
    );
}

#[test]
fn expired_evicted_and_modified_keys_are_invalidated() {
    let server = TestServer::start(&["--maxmemory-policy", "allkeys-random"]);
    let (mut client, mut other) = (tracking_client(server.node.port()), server.connect());
    assert_eq!(server.info_number("clients", "tracking_clients"), 1);
    client.call_all(&[&["SET", "k", "v", "PX", "200"][..], &["GET", "k"]]);
    assert_invalidated(&mut client, "k");
    client.cmd("GET k");
    assert_eq!(client.cmd("SET k v"), "+OK");
    assert_invalidated(&mut client, "k");
    for change in [&["SWAPDB 0 1"][..], &["CONFIG SET maxmemory 1", "SET other v"]] {
        other.cmd("SET k v");
        assert_eq!(client.cmd("GET k"), "$v");
        change.iter().for_each(|line| drop(other.cmd(line)));
        assert_invalidated(&mut client, "k");
    }
}

#[test]
fn options_and_errors_match_redis() {
    assert_matches_redis(
        &[],
        "a ? HELLO 3
         a CLIENT CACHING YES
         a CLIENT TRACKING ON PREFIX a
         a CLIENT TRACKING ON BCAST OPTIN
         a CLIENT TRACKING ON OPTIN OPTOUT
         a CLIENT TRACKING ON REDIRECT 99999
         a CLIENT TRACKING ON BCAST PREFIX a PREFIX b NOLOOP
         a CLIENT TRACKING ON BCAST PREFIX ab
         a CLIENT TRACKING ON
         a CLIENT TRACKINGINFO
         a SET a1 own
         b SELECT 1
         b MSET a{t}1 1 c{t} 1 a{t}2 1
         a <
         b FLUSHDB
         a <
         a CLIENT TRACKING OFF
         a CLIENT TRACKING ON OPTIN
         a CLIENT TRACKING ON OPTOUT
         a CLIENT CACHING NO
         a CLIENT CACHING YES
         a CLIENT TRACKINGINFO
         a MULTI
         a GET in
         a EXEC
         a GET out
         b MSET out 1 in 1
         a <
         a MULTI
         a CLIENT CACHING YES
         a GET in
         a EXEC
         a GET out
         b MSET out 2 in 2
         a <
         a CLIENT TRACKING OFF
         a MULTI
         a CLIENT TRACKING ON OPTOUT
         a SET own 1
         a GET own
         a EXEC
         a PING
         b SET own 2
         a <
         a CLIENT CACHING NO
         a GET out
         a GET in
         b MSET out 3 in 3
         a <
         a GET in
         b FLUSHALL
         a <
         a PING",
    );
}

#[test]
fn noloop_suppresses_invalidations_only_for_own_writes() {
    let server = TestServer::start(&[]);
    let (mut client, mut other) = (tracking_client(server.node.port()), server.connect());
    check(&mut client, "CLIENT TRACKING ON NOLOOP → +OK\nMULTI → +OK\nSET k v → +QUEUED\nGET k → +QUEUED");
    check(&mut client, "EXEC → *[+OK, $v]\nLLEN to → :0\nPING → +PONG");
    other.cmd("SET k w");
    assert_invalidated(&mut client, "k");
    other.send_line("BLMOVE from to LEFT LEFT 0");
    wait::until("the client is blocked", || server.info_number("clients", "blocked_clients") == 1);
    assert_eq!(client.cmd("LPUSH from x"), ":1");
    assert_invalidated(&mut client, "to");
}

#[test]
fn subscriber_receives_redirected_invalidations() {
    let server = TestServer::start(&["--tracking-table-max-keys", "2"]);
    let (mut client, mut subscriber) = (RawClient::connect(server.node.port(), true), server.connect());
    let id = subscriber.cmd("CLIENT ID");
    subscriber.cmd("SUBSCRIBE __redis__:invalidate");
    assert_eq!(client.cmd(&format!("CLIENT TRACKING ON REDIRECT {}", &id[1..])), "+OK");
    assert_eq!(client.cmd("CLIENT GETREDIR"), id);
    for (lines, keys) in [
        (["GET k", "SET k v"], "*[$k]"),
        (["GET k", "FLUSHALL"], "$null"),
        (["GET {t}a", "MGET {t}b {t}c"], "*[${t}a]"),
    ] {
        lines.iter().for_each(|line| drop(client.cmd(line)));
        assert_eq!(format!("{:?}", subscriber.read()), format!("*[$message, $__redis__:invalidate, {keys}]"));
    }
    wait::until("the table has shrunk", || server.info_number("stats", "tracking_total_keys") == 2);
    assert_eq!(client.cmd(&format!("CLIENT KILL ID {}", &id[1..])), ":1");
    wait::until("the subscriber is gone", || server.info_number("clients", "pubsub_clients") == 0);
    client.cmd("SET {t}b v");
    assert_eq!(format!("{:?}", client.read()), format!(">[$tracking-redir-broken, {id}]"));
    assert!(client.cmd("CLIENT TRACKINGINFO").contains("broken_redirect"));
    let line = client.cmd("CLIENT INFO");
    assert!(line.contains(" flags=tR ") && line.contains(&format!(" redir={} ", &id[1..])), "{line}");
}

#[test]
fn replica_broadcasts_invalidations_for_replicated_writes() {
    let server = primary();
    let replica = replica_of(&server);
    wait_in_sync(&server, &replica);
    let mut client = RawClient::connect(replica.node.port(), true);
    assert_eq!(client.cmd("CLIENT TRACKING ON BCAST"), "+OK");
    for change in ["SET k v", "FLUSHALL"] {
        server.connect().cmd(change);
        assert_invalidated(&mut client, "k");
    }
}

#[test]
fn reset_disables_tracking() {
    let server = TestServer::start(&[]);
    let mut client = tracking_client(server.node.port());
    client.cmd("GET k");
    assert_eq!(client.cmd("RESET"), "+RESET");
    server.connect().cmd("SET k v");
    assert_eq!(client.cmd("PING"), "+PONG");
}

#[test]
fn losing_a_slot_invalidates_its_keys() {
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &OPTIONS);
    let key = tag_in_shard(&cluster, 0);
    let mut client = tracking_client(cluster.node(0).port());
    assert_eq!(client.cmd(&format!("GET {key}")), "_");
    let (slot, target) = (Slot::for_key(key.as_bytes()), id(&mut cluster.node(1).connect()));
    for node in [1, 0] {
        assert_eq!(
            raw_client(cluster.node(node)).cmd(&format!("CLUSTER SETSLOT {slot} NODE {target}")),
            "+OK"
        );
    }
    assert_invalidated(&mut client, &key);
    assert!(client.cmd(&format!("GET {key}")).starts_with("-MOVED"));
}
