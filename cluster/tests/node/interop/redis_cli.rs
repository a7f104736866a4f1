//! Tests with the unmodified redis-cli from Debian.

use std::process::Command;

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::{ServerBinary, TestNode};
use rustidocs_runtime::testing::test_dir::TestDir;
use rustidocs_runtime::testing::{binary, wait};

/// Runs redis-cli, which must succeed. Returns its output.
fn redis_cli(args: &[&str]) -> String {
    let ran = Command::new(binary::installed_binary("redis-cli")).args(args).output().unwrap();
    let text = String::from_utf8_lossy(&ran.stdout).into_owned() + &String::from_utf8_lossy(&ran.stderr);
    assert!(ran.status.success(), "redis-cli {args:?}: {text}");
    text
}

#[test]
fn redis_cli_can_create_check_and_query_a_cluster() {
    let folder = TestDir::new("redis-cli");
    let options = ["--cluster-enabled", "yes", "--cluster-node-timeout", "1000"];
    let nodes: Vec<TestNode> =
        (0..3).map(|_| TestNode::start_in(ServerBinary::Ours, folder.path(), &options)).collect();
    let addresses: Vec<String> = nodes.iter().map(TestNode::address).collect();
    let [a, b, c] = [&*addresses[0], &*addresses[1], &*addresses[2]];
    let created = redis_cli(&["--cluster", "create", a, b, c, "--cluster-yes"]);
    assert!(created.contains("[OK] All 16384 slots covered."), "{created}");
    wait::until("every node is ok", || {
        nodes.iter().all(|node| {
            let info = node.connect().call(&["CLUSTER", "INFO"]);
            info.as_str().is_some_and(|info| info.contains("cluster_state:ok"))
        })
    });
    let checked = redis_cli(&["--cluster", "check", b]);
    assert!(checked.contains("[OK] All nodes agree about slots configuration."), "{checked}");
    let info = redis_cli(&["--cluster", "info", c]);
    assert!(info.contains("[OK] 0 keys in 3 masters."), "{info}");
    let called = redis_cli(&["--cluster", "call", a, "PING"]);
    assert_eq!(called.matches("PONG").count(), 3, "{called}");
}

#[test]
fn redis_cli_follows_redirects_in_cluster_mode() {
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &[]);
    for key in ["foo", "bar", "hello", "doc:{notes}"] {
        for node in cluster.nodes() {
            let port = node.port().to_string();
            assert_eq!(redis_cli(&["-c", "-p", &port, "SET", key, key]), "OK\n");
            assert_eq!(redis_cli(&["-c", "-p", &port, "GET", key]).trim(), key);
        }
    }
}

#[test]
fn non_cluster_redis_cli_can_access_every_key_through_the_proxy() {
    let cluster = crate::clustering::proxy::cluster_with_replicas();
    for index in [0, 1, 5] {
        let port = cluster.node(index).port().to_string();
        for key in ["foo", "bar", "hello"] {
            assert_eq!(redis_cli(&["-p", &port, "SET", key, "1"]), "OK\n");
        }
        assert_eq!(redis_cli(&["-p", &port, "MGET", "foo", "none", "bar"]), "1\n\n1\n");
        assert_eq!(redis_cli(&["-p", &port, "DEL", "foo", "bar", "hello", "none"]), "3\n");
    }
}

#[test]
fn redis_cli_can_back_up_a_cluster() {
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &[]);
    for (owner, node) in cluster.nodes().iter().enumerate() {
        let key = crate::clustering::proxy::tag_in_shard(&cluster, owner);
        assert!(node.connect().call(&["SET", &key, "value"]).is_ok());
    }
    let folder = TestDir::new("backup");
    redis_cli(&["--cluster", "backup", &cluster.node(0).address(), folder.path().to_str().unwrap()]);

    let files = std::fs::read_dir(folder.path()).unwrap().map(|entry| entry.unwrap().path());
    let snapshots: Vec<_> = files.filter(|path| path.extension() == Some("rdb".as_ref())).collect();
    assert_eq!(snapshots.len(), 3);
    for snapshot in snapshots {
        let checked =
            Command::new(binary::installed_binary("redis-check-rdb")).arg(snapshot).output().unwrap();
        let report = String::from_utf8_lossy(&checked.stdout);
        assert!(checked.status.success() && report.contains(" 1 keys read"), "{report}");
    }
}
