//! Tests for duplicate node IDs, which occur when a second process is started from a copy of a running node's
//! directory.

use std::time::{Duration, Instant};

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::wait;
use shared::slot::Slot;

/// How long the test watches for unexpected changes. This spans several node timeouts.
const WATCHED: Duration = Duration::from_secs(4);

/// Interval between checks.
const BETWEEN: Duration = Duration::from_millis(20);

/// A node's `CLUSTER NODES` line as seen by another node, without ping times.
fn cluster_nodes_line(cluster: &Cluster, at: usize, id: &str) -> Vec<String> {
    let nodes = cluster.node(at).connect().call(&["CLUSTER", "NODES"]);
    let nodes = nodes.as_str().expect("CLUSTER NODES");
    let line = nodes.lines().find(|line| line.starts_with(id)).expect("the node is listed");
    let reported = line.split(' ').enumerate().filter(|(place, _)| ![4, 5].contains(place));
    reported.map(|(_, word)| word.trim_start_matches("myself,").to_owned()).collect()
}

fn log_contains(cluster: &Cluster, node: usize, what: &str) -> bool {
    cluster.node(node).process().expect("the node is running").log().contains(what)
}

fn my_id(cluster: &Cluster, node: usize) -> String {
    cluster.node(node).connect().call(&["CLUSTER", "MYID"]).as_str().expect("an id").to_owned()
}

#[test]
fn cloned_primary_does_not_affect_the_cluster() {
    let mut cluster = Cluster::start_rustidocs(3, 1);
    let id = my_id(&cluster, 0);
    let key = (0..).map(|n| format!("key{n}")).find(|key| Slot::for_key(key.as_bytes()).index() < 5_000);
    let key = key.expect("a key of the first node");
    assert!(cluster.node(0).connect().call(&["SET", &key, "before"]).is_ok());
    let before: Vec<_> = (1..6).map(|at| cluster_nodes_line(&cluster, at, &id)).collect();
    let duplicate = cluster.add_cloned_node(0);
    let end = Instant::now() + WATCHED;
    while Instant::now() < end {
        let answer = cluster.node(duplicate).connect().call(&["SET", &key, "duplicate"]);
        assert_eq!(
            answer.as_error().map(|error| error.code().to_owned()).as_deref(),
            Some("CLUSTERDOWN"),
            "{answer}"
        );
        assert!(
            cluster.node(0).connect().call(&["SET", &key, "true"]).is_ok(),
            "the original node keeps serving"
        );
        std::thread::sleep(BETWEEN);
    }
    assert_eq!((1..6).map(|at| cluster_nodes_line(&cluster, at, &id)).collect::<Vec<_>>(), before);
    assert!((1..6).all(|at| log_contains(&cluster, at, "duplicate node ID")));
}

#[test]
fn cloned_replica_does_not_count_toward_quorum() {
    let mut cluster = Cluster::start_rustidocs(3, 1);
    let id = my_id(&cluster, 3);
    let before: Vec<_> = (0..3).map(|at| cluster_nodes_line(&cluster, at, &id)).collect();
    let duplicate = cluster.add_cloned_node(3);
    wait::until("the duplicate is rejected", || {
        log_contains(&cluster, duplicate, "already used by another node")
    });
    let link = |node: usize| {
        let info = cluster.node(node).connect().call(&["INFO", "replication"]);
        info.as_str().is_some_and(|info| info.contains("master_link_status:up"))
    };
    let end = Instant::now() + WATCHED;
    while Instant::now() < end {
        assert!(link(3) && !link(duplicate), "only the original is connected");
        std::thread::sleep(BETWEEN);
    }
    assert_eq!((0..3).map(|at| cluster_nodes_line(&cluster, at, &id)).collect::<Vec<_>>(), before);
}
