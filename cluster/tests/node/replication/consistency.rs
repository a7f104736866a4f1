//! The setting `consistency`: QUORUM and ALL for programs that cannot ask for them.

use std::time::Duration;

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::Program;
use rustidocs_runtime::testing::wait;

use crate::clustering::proxy::{info, raw, tag_at};
use crate::support::raw::Raw;
use crate::support::server::Server;

/// Three primaries with replicas. A stopped replica stays in the in-sync set for longer than a test takes.
pub(crate) fn patient_cluster(options: &[&str]) -> Cluster {
    let options = [&["--appendonly", "yes"], options].concat();
    let cluster = Cluster::with_options(Program::Ours, 3, 1, &options);
    wait::until("the replica is in sync", || info(cluster.node(0), "in_sync_copies") == "2");
    for node in cluster.nodes() {
        assert_eq!(raw(node).say("CONFIG SET cluster-node-timeout 60000"), "+OK");
    }
    cluster
}

/// Checks if the reply to a write on the first shard waits for its replica.
#[track_caller]
fn check(cluster: &Cluster, client: &mut Raw, waits: bool) {
    let (key, replica) = (tag_at(cluster, 0), cluster.node(3).process().unwrap());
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
fn the_setting_holds_for_every_client_that_asks_for_nothing_else() {
    let cluster = patient_cluster(&["--cluster-proxy", "yes"]);
    let mut client = raw(cluster.node(0));
    check(&cluster, &mut client, false);
    for level in ["all", "quorum"] {
        assert_eq!(raw(cluster.node(0)).say(&format!("CONFIG SET consistency {level}")), "+OK");
        check(&cluster, &mut client, true);
    }
    assert_eq!(client.say("CLIENT CONSISTENCY ONE"), "+OK");
    check(&cluster, &mut client, false);
    assert_eq!(client.say("RESET"), "+RESET");
    check(&cluster, &mut client, true);

    // The node that the client talks to decides, not the owner of the key.
    let mut client = raw(cluster.node(1));
    check(&cluster, &mut client, false);
    assert_eq!(client.say("CONFIG SET consistency quorum"), "+OK");
    check(&cluster, &mut client, true);
}

#[test]
fn a_node_without_a_log_promises_no_copies_on_disk() {
    let refused = Server::start(&[]).connect().say("CONFIG SET consistency quorum");
    assert!(refused.ends_with("appendonly must be yes"), "{refused}");
}
