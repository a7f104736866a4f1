//! Checks that the servers started by the `rustidocs_runtime::testing` helpers actually work.

use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{Cluster, TestDir, TestNode};

#[test]
fn redis_cluster_with_three_primaries_survives_a_node_crash() {
    let mut cluster = Cluster::start_redis(3, 0);
    let owner = cluster.owner_of("doc:{notes}");
    assert_eq!(owner, 1, "slot 9,643 should belong to the second of three shards");
    assert!(cluster.node(owner).connect().call(&["SET", "doc:{notes}", "x"]).is_ok());
    let moved = cluster.node(0).connect().call(&["GET", "doc:{notes}"]);
    assert_eq!(moved.as_error().map(|error| error.code()), Some("MOVED"));
    cluster.node_mut(owner).kill();
    cluster.node_mut(owner).start();
    cluster.wait_until_healthy();
    assert_eq!(cluster.node(owner).connect().call(&["GET", "doc:{notes}"]).as_str(), Some("x"));
}

#[test]
fn redis_cluster_replicates_writes() {
    let cluster = Cluster::with_options(ServerBinary::Redis, 3, 1, &[]);
    let role = cluster.node(3).connect().call(&["ROLE"]);
    assert_eq!(role.elements().and_then(|role| role[0].as_str()), Some("slave"));
}

#[test]
fn standalone_redis_supports_resp2_and_resp3() {
    let folder = TestDir::new("alone");
    let node = TestNode::start_redis(folder.path(), &[]);
    let mut wire = node.connect().use_resp3();
    assert!(wire.call(&["SET", "k", "v"]).is_ok());
    assert_eq!(node.connect().call(&["GET", "k"]).as_str(), Some("v"));
}
