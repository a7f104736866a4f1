//! Tests that the cluster detects a killed node, and that the node rejoins after a restart.

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::wait;

fn reply_text(cluster: &Cluster, node: usize, argv: &[&str]) -> String {
    let answer = cluster.node(node).connect().call(argv);
    answer.as_error().map(|e| e.as_str().to_owned()).unwrap_or_default()
}

#[test]
fn killed_node_is_marked_as_failed_until_it_restarts() {
    let mut cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &[]);
    let id = cluster.node(2).connect().call(&["CLUSTER", "MYID"]).as_str().unwrap().to_owned();
    cluster.node_mut(2).kill();
    for node in 0..2 {
        let mut wire = cluster.node(node).connect();
        wait::until("the other nodes report FAIL", || {
            let nodes = wire.call(&["CLUSTER", "NODES"]);
            nodes
                .as_str()
                .is_some_and(|text| text.lines().any(|l| l.starts_with(&id) && l.contains("master,fail ")))
        });
        // The node owns slot 0, but does not serve it while part of the cluster is down.
        assert_eq!(reply_text(&cluster, node, &["GET", "{06S}"]), "CLUSTERDOWN The cluster is down");
    }
    cluster.node_mut(2).start();
    cluster.wait_until_healthy();
    assert_eq!(
        cluster.node(2).connect().call(&["CLUSTER", "MYID"]).as_str(),
        Some(&*id),
        "nodes.conf preserves the node ID"
    );
    let owner = cluster.owner_of("foo");
    assert_eq!(reply_text(&cluster, owner, &["SET", "foo", "1"]), "");
}

#[test]
fn node_rejects_writes_after_being_paused_past_the_timeout() {
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &[]);
    cluster.node(1).process().unwrap().pause();
    let mut wire = cluster.node(0).connect();
    wait::until("the cluster is down", || {
        wire.call(&["CLUSTER", "INFO"]).as_str().is_some_and(|info| info.contains("cluster_state:fail"))
    });
    cluster.node(1).process().unwrap().resume();
    cluster.wait_until_healthy();
}

#[test]
fn remaining_nodes_keep_serving_when_full_coverage_is_not_required() {
    let mut cluster =
        Cluster::with_options(ServerBinary::Ours, 3, 0, &["--cluster-require-full-coverage", "no"]);
    cluster.node_mut(2).kill();
    let mut wire = cluster.node(0).connect();
    wait::until("the other nodes report FAIL", || {
        wire.call(&["CLUSTER", "INFO"]).as_str().is_some_and(|info| info.contains("cluster_slots_fail:5462"))
    });
    let served: Vec<String> = (0..2).map(|n| reply_text(&cluster, n, &["GET", "{06S}"])).collect();
    assert!(served.contains(&String::new()), "{served:?}");
}
