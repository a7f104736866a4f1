//! `rustidocs-node local`: several nodes in one process.

use rustidocs_runtime::testing::process::Process;
use rustidocs_runtime::testing::test_dir::TestDir;
use rustidocs_runtime::testing::wire::BlockingConnection;
use rustidocs_runtime::testing::{binary, ports, wait};

fn start(folder: &TestDir, port: u16) -> Process {
    let port = port.to_string();
    let dir = folder.path().display().to_string();
    let args = ["local", "--nodes", "3", "--port", &port, "--dir", &dir, "--cluster-node-timeout", "1000"];
    Process::spawn(&binary::workspace_binary(binary::NODE), &args, &folder.path().join("log"))
}

fn ids(port: u16) -> Vec<String> {
    (port..port + 3)
        .map(|port| {
            let mut wire = wait::until_some("a node listens", || BlockingConnection::try_connect(port));
            wait::until("the cluster is ok", || {
                let info = wire.call(&["CLUSTER", "INFO"]);
                let wanted = ["cluster_state:ok", "cluster_known_nodes:3", "cluster_size:3"];
                info.as_str().is_some_and(|info| wanted.iter().all(|line| info.contains(line)))
            });
            wire.call(&["CLUSTER", "MYID"]).as_str().unwrap().to_owned()
        })
        .collect()
}

#[test]
fn forms_cluster_and_recovers_all_keys_after_sigkill() {
    let folder = TestDir::new("local");
    let port = ports::consecutive_free_ports(3);
    let mut process = start(&folder, port);
    let before = ids(port);
    wait::until("cluster creation is logged", || process.log().contains("Cluster created"));
    assert_eq!(process.log().matches("Ready to accept connections").count(), 3);
    let keys = ["a", "b", "c", "d", "e", "f"];
    // Nodes that do not own the slot reply with MOVED.
    let each = |request: &dyn Fn(&str) -> Vec<String>| {
        (port..port + 3)
            .flat_map(|port| {
                let mut wire = BlockingConnection::connect(port);
                keys.map(|key| wire.call(&request(key).iter().map(String::as_str).collect::<Vec<_>>()))
            })
            .filter(|answer| answer.as_error().is_none())
            .count()
    };
    assert_eq!(each(&|key| vec!["SET".into(), key.into(), "kept".into()]), keys.len());
    (port..port + 3).for_each(|port| drop(BlockingConnection::connect(port).call(&["SAVE"])));
    process.kill();
    let mut process = start(&folder, port);
    assert_eq!(ids(port), before);
    let kept = |port: u16| BlockingConnection::connect(port).call(&["DBSIZE"]).as_int().unwrap();
    assert_eq!((port..port + 3).map(kept).sum::<i64>(), keys.len() as i64);
    assert_eq!(each(&|key| vec!["GET".into(), key.into()]), keys.len());
    assert!(process.terminate().success());
}

#[test]
fn six_nodes_form_three_replicated_shards() {
    let folder = TestDir::new("local-six");
    let port = ports::consecutive_free_ports(6);
    let start = || {
        let (port, dir) = (port.to_string(), folder.path().display().to_string());
        let args =
            ["local", "--nodes", "6", "--port", &port, "--dir", &dir, "--cluster-node-timeout", "1000"];
        Process::spawn(&binary::workspace_binary(binary::NODE), &args, &folder.path().join("log"))
    };
    let in_sync = || {
        for port in port..port + 3 {
            let mut wire = wait::until_some("a node listens", || BlockingConnection::try_connect(port));
            wait::until("the replica is in sync", || {
                let info = wire.call(&["INFO", "replication"]);
                info.as_str().is_some_and(|info| info.contains("in_sync_copies:2"))
            });
        }
    };
    let mut process = start();
    in_sync();
    process.kill();
    let mut process = start();
    in_sync();
    assert!(process.terminate().success());
}

#[test]
fn rejects_options_that_nodes_cannot_share() {
    let folder = TestDir::new("local");
    let mut process = Process::spawn(
        &binary::workspace_binary(binary::NODE),
        &["local", "--cluster-port", "1"],
        &folder.path().join("log"),
    );
    wait::until("the process exits", || !process.is_running());
    assert!(process.log().contains("--cluster-port cannot be set for a local cluster"));
}
