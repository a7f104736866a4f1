//! Tests that a node started with `--join` joins the cluster automatically.

use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{Cluster, TestNode, wait};

#[test]
fn adding_a_node_moves_only_the_keys_assigned_to_it() {
    let cluster = Cluster::start_rustidocs(2, 0);
    let keys = |node: &TestNode| {
        let keys = node.connect().call(&["KEYS", "*"]);
        keys.elements().unwrap().iter().map(|key| key.as_str().unwrap().to_owned()).collect::<Vec<_>>()
    };
    for mut wire in cluster.nodes().iter().map(TestNode::connect) {
        // Each node rejects keys it does not own.
        (0..600).for_each(|number| drop(wire.call(&["SET", &format!("key:{number}"), "x"])));
    }
    let before: Vec<_> = cluster.nodes().iter().map(keys).collect();
    let library = "#!lua name=l\nredis.register_function('one', function() return 1 end)";
    cluster.node(0).connect().call(&["FUNCTION", "LOAD", library]);
    cluster.node(0).connect().call(&["ACL", "SETUSER", "ana", "on", ">secret", "+get", "(+fcall ~a:*)"]);
    let seed = format!("localhost:{}", cluster.node(0).port());
    let new = TestNode::start_in(ServerBinary::Ours, cluster.dir().path(), &["--join", &seed]);
    wait::until("the node has joined", || {
        new.process().unwrap().log().contains("finished rebalancing slots")
    });
    let mut ana = new.connect();
    assert!(ana.call(&["AUTH", "ana", "secret"]).is_ok());
    assert_eq!(ana.call(&["FCALL", "one", "0"]).as_int(), Some(1));
    let moved = keys(&new);
    assert!((170..230).contains(&moved.len()), "{} of 600 keys have moved", moved.len());
    for (node, mut had) in cluster.nodes().iter().zip(before) {
        had.retain(|key| !moved.contains(key));
        wait::until("only the unmoved keys remain", || {
            node.connect().call(&["DBSIZE"]).as_int() == Some(had.len() as i64)
        });
        assert!(keys(node).iter().all(|key| had.contains(key)));
    }
}
