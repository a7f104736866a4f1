//! The `consistency` setting, which enables QUORUM or ALL for clients that cannot request a consistency level
//! themselves.

use std::time::Duration;

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::wait;

use crate::clustering::proxy::{info, raw_client, tag_in_shard};
use crate::support::raw::RawClient;
use crate::support::server::TestServer;

/// Starts three primaries with replicas. The timeout is long enough for a stopped replica to stay in the
/// in-sync set for the entire test.
pub(crate) fn long_timeout_cluster(options: &[&str]) -> Cluster {
    let options = [&["--appendonly", "yes"], options].concat();
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 1, &options);
    wait::until("the replica is in sync", || info(cluster.node(0), "in_sync_copies") == "2");
    for node in cluster.nodes() {
        assert_eq!(raw_client(node).cmd("CONFIG SET cluster-node-timeout 60000"), "+OK");
    }
    cluster
}

/// Checks whether the first shard's primary waits for its replica before replying to a write.
#[track_caller]
fn check(cluster: &Cluster, client: &mut RawClient, waits: bool) {
    let (key, replica) = (tag_in_shard(cluster, 0), cluster.node(3).process().unwrap());
    replica.pause();
    client.send(&["SET", &key, "v"]);
    if waits {
        assert!(client.is_silent_for(Duration::from_millis(250)));
        replica.resume();
    }
    assert_eq!(format!("{:?}", client.read()), "+OK");
    replica.resume();
}

#[test]
fn configured_consistency_applies_unless_client_overrides_it() {
    let cluster = long_timeout_cluster(&["--cluster-proxy", "yes"]);
    let mut client = raw_client(cluster.node(0));
    check(&cluster, &mut client, false);
    for level in ["all", "quorum"] {
        assert_eq!(raw_client(cluster.node(0)).cmd(&format!("CONFIG SET consistency {level}")), "+OK");
        check(&cluster, &mut client, true);
    }
    assert_eq!(client.cmd("CLIENT CONSISTENCY ONE"), "+OK");
    check(&cluster, &mut client, false);
    assert_eq!(client.cmd("RESET"), "+RESET");
    check(&cluster, &mut client, true);

    // The setting comes from the node that the client is connected to, not from the node that owns the key.
    let mut client = raw_client(cluster.node(1));
    check(&cluster, &mut client, false);
    assert_eq!(client.cmd("CONFIG SET consistency quorum"), "+OK");
    check(&cluster, &mut client, true);
}

#[test]
fn durable_consistency_levels_require_the_log() {
    let refused = TestServer::start(&[]).connect().cmd("CONFIG SET consistency quorum");
    assert!(refused.ends_with("appendonly must be yes"), "{refused}");
}

#[test]
fn standalone_node_rejects_levels_that_it_cannot_guarantee() {
    let server = TestServer::start(&["--appendonly", "yes"]);
    let mut client = server.connect();
    for command in ["CLIENT CONSISTENCY", "CONFIG SET consistency"] {
        for level in ["quorum", "all"] {
            let reply = client.cmd(&format!("{command} {level}"));
            assert!(reply.starts_with("-ERR") && reply.contains("require cluster mode"), "{reply}");
        }
        assert_eq!(client.cmd(&format!("{command} one")), "+OK");
    }
    client.cmd("SET key value");
    assert_eq!(client.cmd("WAITAOF 1 0 0"), "*[:1, :0]");
}
