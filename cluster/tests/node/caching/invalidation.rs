//! Tests that INVALIDATE removes all matching keys across the cluster and leaves other keys untouched.

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::wait;
use shared::slot::Slot;

use crate::clustering::proxy::{cluster_with_replicas, raw_client, tag_in_shard};
use crate::connections::http::Http;
use crate::resharding::manual::id;
use crate::support::raw::RawClient;
use crate::support::server::TestServer;

fn fill(client: &mut RawClient, prefix: &str, count: usize) {
    let requests: Vec<_> = (0..count).map(|n| ["SET".into(), format!("{prefix}{n}"), "v".into()]).collect();
    assert!(client.call_all(&requests).iter().all(|reply| reply.kind == '+'));
}

/// Starts an invalidation, and returns its id.
fn start(client: &mut RawClient, pattern: &str) -> String {
    client.cmd(&format!("INVALIDATE START {pattern}")).strip_prefix('$').unwrap().to_owned()
}

/// Waits until the status contains the given text, then returns the status.
fn wait_for_status(client: &mut RawClient, id: &str, text: &str) -> String {
    wait::until_some(text, || {
        Some(client.cmd(&format!("INVALIDATE STATUS {id}"))).filter(|it| it.contains(text))
    })
}

#[test]
fn deletes_only_matching_keys() {
    let (mut server, http) = Http::start(&["--appendonly", "yes"]);
    let mut client = server.connect();
    // The hash-tagged keys all share one slot, so scanning that slot takes many steps.
    for prefix in ["old:", "old:{one}", "new:", "new:{one}"] {
        fill(&mut client, prefix, 1_000);
    }
    client.cmd("RPUSH old:list a");
    let started = http.expect(202, "POST /invalidations?pattern=old:*", &[]).body;
    let id = started.split('"').nth(3).unwrap();
    wait_for_status(&mut client, id, "$done");
    let status = http.expect(200, &format!("GET /invalidations/{id}"), &[]).body;
    for field in [r#""deleted":2001"#, r#""scanned":4001"#, r#""slots_done":16384"#, r#""error":null"#] {
        assert!(status.contains(field), "{status}");
    }
    assert!(http.expect(200, &format!("DELETE /invalidations/{id}"), &[]).body.contains(r#""done""#));
    server.node.kill();
    server.node.start();
    let mut client = server.connect();
    assert_eq!((client.cmd("KEYS old*"), client.cmd("DBSIZE")), ("*[]".into(), ":2000".into()));
    http.expect(404, &format!("GET /invalidations/{id}"), &[]);
}

#[test]
fn invalidation_of_few_keys_takes_few_round_trips() {
    let server = TestServer::start(&["--appendonly", "yes"]);
    let mut client = server.connect();
    fill(&mut client, "old:", 1_000);
    let id = start(&mut client, "old:*");
    assert!(wait_for_status(&mut client, &id, "$done").contains("$deleted, :1000"));

    // Each round begins with a SELECT.
    let statistics = client.cmd("INFO commandstats");
    assert!(statistics.contains("cmdstat_select:calls=17,"), "{statistics}");
}

#[test]
fn cluster_wide_invalidation_survives_primary_crash() {
    let mut cluster = cluster_with_replicas();
    // A slow machine must not cause a second failover, because a lost reply is missing from the count.
    for replica in [3, 5] {
        assert_eq!(
            raw_client(cluster.node(replica)).cmd("CONFIG SET cluster-replica-no-failover yes"),
            "+OK"
        );
    }
    let mut client = raw_client(cluster.node(3));
    fill(&mut client, "old:", 1_000);
    fill(&mut client, "new:", 10);
    assert_eq!(client.cmd("WAITAOF 1 1 0"), "*[:1, :1]");
    // Without the pause, the second shard could finish before its primary is killed.
    assert_eq!(raw_client(cluster.node(1)).cmd("CLIENT PAUSE 60000 WRITE"), "+OK");
    let id = start(&mut client, "old:*");
    wait_for_status(&mut client, &id, "$running");
    cluster.node_mut(1).kill();
    assert!(wait_for_status(&mut client, &id, "$done").contains("$deleted, :1000"));
    let exists =
        |prefix, count| (0..count).fold("EXISTS".to_owned(), |line, n| format!("{line} {prefix}{n}"));
    assert_eq!(client.cmd(&exists("old:", 1_000)), ":0");
    assert_eq!(client.cmd(&exists("new:", 10)), ":10");
}

#[test]
fn invalidation_covers_every_key_in_a_migrating_slot() {
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &["--appendonly", "no"]);
    let tag = tag_in_shard(&cluster, 2);
    let (slot, port) = (Slot::for_key(tag.as_bytes()), cluster.node(0).port());
    let [source_id, target_id] = [2, 0].map(|node| id(&mut cluster.node(node).connect()));
    let [mut source, mut target, mut client] = [2, 0, 1].map(|node| raw_client(cluster.node(node)));
    fill(&mut source, &format!("{{{tag}}}"), 2);
    assert_eq!(target.cmd(&format!("CLUSTER SETSLOT {slot} IMPORTING {source_id}")), "+OK");
    assert_eq!(source.cmd(&format!("CLUSTER SETSLOT {slot} MIGRATING {target_id}")), "+OK");
    assert_eq!(source.cmd(&format!("MIGRATE 127.0.0.1 {port} {{{tag}}}0 0 5000")), "+OK");
    let id = start(&mut client, "*");
    wait::until("the source has returned TRYAGAIN", || source.cmd("INFO errorstats").contains("TRYAGAIN"));
    assert_eq!(source.cmd(&format!("MIGRATE 127.0.0.1 {port} {{{tag}}}1 0 5000")), "+OK");
    for node in [&mut target, &mut source] {
        assert_eq!(node.cmd(&format!("CLUSTER SETSLOT {slot} NODE {target_id}")), "+OK");
    }
    assert!(wait_for_status(&mut client, &id, "$done").contains("$deleted, :2"));
    assert_eq!(target.cmd("DBSIZE"), ":0");
}

#[test]
fn cursor_from_another_process_restarts_the_slot_scan() {
    let servers = [TestServer::start(&[]), TestServer::start(&[])];
    let [mut first, mut second] = servers.each_ref().map(TestServer::connect);
    fill(&mut first, "{t}", 100);
    fill(&mut second, "{t}", 50);
    let cursor = first.call(&["DELMATCH", "t", "0", "*"]).items.remove(0).text;
    assert_ne!(cursor, b"0");
    assert_eq!(format!("{:?}", second.call(&[&b"DELMATCH"[..], b"t", &cursor, b"*"])), "*[$0, :50, :50]");
}

#[test]
fn reports_canceled_or_rejected_invalidation() {
    let server = TestServer::start(&["--appendonly", "yes"]);
    let mut client = server.connect();
    fill(&mut client, "k", 100);
    assert_eq!(client.cmd("CLIENT PAUSE 60000 WRITE"), "+OK");
    let ids = [start(&mut client, "*"), start(&mut client, "*")];
    wait_for_status(&mut client, &ids[0], "$running");
    wait_for_status(&mut client, &ids[1], "$waiting");
    for id in &ids {
        assert_eq!(client.cmd(&format!("INVALIDATE CANCEL {id}")), ":1");
    }
    assert_eq!(client.cmd("REPLICAOF 127.0.0.1 1"), "+OK");
    assert_eq!(client.cmd("CLIENT UNPAUSE"), "+OK");
    let id = start(&mut client, "*");
    assert!(wait_for_status(&mut client, &id, "$failed").contains("READONLY"));
    wait_for_status(&mut client, &ids[0], "$cancelled");
    assert_eq!(client.cmd("DBSIZE"), ":100");
}
