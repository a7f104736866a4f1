//! Tests for slot ownership and the redirects returned by nodes that do not own a slot.

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;

fn three_nodes() -> Cluster {
    Cluster::with_options(ServerBinary::Ours, 3, 0, &[])
}

#[test]
fn every_node_redirects_to_key_owner() {
    let cluster = three_nodes();
    let owner = cluster.owner_of("foo");
    for (index, node) in cluster.nodes().iter().enumerate() {
        let answer = node.connect().call(&["SET", "foo", "bar"]);
        if index == owner {
            assert!(answer.is_ok(), "{answer}");
        } else {
            let moved = format!("MOVED 12182 {}", cluster.node(owner).address());
            assert_eq!(answer.as_error().map(|e| e.as_str().to_owned()), Some(moved));
        }
    }
    let mut wire = cluster.node(owner).connect();
    assert_eq!(wire.call(&["CLUSTER", "COUNTKEYSINSLOT", "12182"]).as_int(), Some(1));
    let keys = wire.call(&["CLUSTER", "GETKEYSINSLOT", "12182", "10"]).into_elements().unwrap();
    assert_eq!(keys.iter().filter_map(|key| key.as_str()).collect::<Vec<_>>(), ["foo"]);
}

#[test]
fn transaction_cannot_mix_cluster_and_key_commands() {
    let cluster = three_nodes();
    let mut wire = cluster.node(cluster.owner_of("foo")).connect();
    let mut run = |requests: &[&[&str]]| {
        assert!(wire.call(&["MULTI"]).is_ok());
        requests.iter().for_each(|argv| assert_eq!(wire.call(argv).as_str(), Some("QUEUED")));
        let done = wire.call(&["EXEC"]);
        done.elements().map_or(done.to_string(), |done| format!("{done:?}"))
    };
    let orders: [&[&str]; 2] = [&["CLUSTER", "KEYSLOT", "foo"], &["CLUSTER", "COUNTKEYSINSLOT", "12182"]];
    assert_eq!(run(&orders), "[Int(12182), Int(0)]");
    let mixed = run(&[orders[1], &["SET", "foo", "bar"]]);
    assert!(mixed.contains("CLUSTER cannot be combined with commands that access keys"), "{mixed}");
    assert_eq!(run(&[&["EXISTS", "foo"]]), "[Int(0)]");
}

#[test]
fn cross_slot_commands_are_rejected() {
    let cluster = three_nodes();
    let answer = cluster.node(0).connect().call(&["DEL", "a", "b"]);
    assert_eq!(answer.as_error().map(|e| e.code().to_owned()).as_deref(), Some("CROSSSLOT"));
}

#[test]
fn single_node_requires_full_slot_coverage() {
    let folder = rustidocs_runtime::testing::test_dir::TestDir::new("alone");
    let options = ["--cluster-enabled", "yes", "--cluster-node-timeout", "1000"];
    let node =
        rustidocs_runtime::testing::node::TestNode::start_in(ServerBinary::Ours, folder.path(), &options);
    let mut wire = node.connect();
    let mut reply =
        |argv: &[&str]| wire.call(argv).as_error().map(|e| e.as_str().to_owned()).unwrap_or_default();
    assert_eq!(reply(&["GET", "foo"]), "CLUSTERDOWN Hash slot not served");
    assert_eq!(reply(&["CLUSTER", "ADDSLOTS", "12182"]), "");
    assert_eq!(reply(&["GET", "foo"]), "CLUSTERDOWN The cluster is down");
    assert_eq!(reply(&["CLUSTER", "ADDSLOTS", "1", "1"]), "ERR Slot 1 specified multiple times");
    assert_eq!(reply(&["CLUSTER", "ADDSLOTSRANGE", "0", "16383"]), "ERR Slot 12182 is already busy");
    assert_eq!(reply(&["CLUSTER", "ADDSLOTSRANGE", "0", "12181", "12183", "16383"]), "");
    assert_eq!(reply(&["GET", "foo"]), "");
    assert_eq!(reply(&["CLUSTER", "DELSLOTS", "12182"]), "");
    assert_eq!(reply(&["GET", "foo"]), "CLUSTERDOWN Hash slot not served");
}

#[test]
fn cluster_command_errors_match_redis() {
    let cluster = three_nodes();
    let mut wire = cluster.node(0).connect();
    for (argv, reply) in [
        ("CLUSTER FOO", "ERR unknown subcommand 'FOO'. Try CLUSTER HELP."),
        ("CLUSTER ADDSLOTS", "ERR wrong number of arguments for 'cluster|addslots' command"),
        ("CLUSTER ADDSLOTS 16384", "ERR Invalid or out of range slot"),
        ("CLUSTER ADDSLOTS 0", "ERR Slot 0 is already busy"),
        ("CLUSTER DELSLOTSRANGE 5 1", "ERR start slot number 5 is greater than end slot number 1"),
        ("CLUSTER MEET a b", "ERR Invalid TCP base port specified: b"),
        ("CLUSTER MEET 1.2.3.4 99999", "ERR Invalid node address specified: 1.2.3.4:99999"),
        ("CLUSTER MEET nohost 7000", "ERR Invalid node address specified: nohost:7000"),
        ("CLUSTER MEET 127.0.0.1 7000 x", "ERR Invalid TCP bus port specified: x"),
        ("CLUSTER FORGET abc", "ERR Unknown node abc"),
        ("CLUSTER COUNTKEYSINSLOT 16384", "ERR Invalid slot"),
        ("CLUSTER GETKEYSINSLOT 1 -1", "ERR Invalid slot or number of keys"),
        ("CLUSTER SET-CONFIG-EPOCH -1", "ERR Invalid config epoch specified: -1"),
        ("CLUSTER RESET foo", "ERR syntax error"),
        ("CLUSTER REPLICAS abc", "ERR Unknown node abc"),
    ] {
        let answer = wire.call(&argv.split(' ').collect::<Vec<_>>());
        assert_eq!(answer.as_error().map(|e| e.as_str().to_owned()).as_deref(), Some(reply), "{argv}");
    }
}
