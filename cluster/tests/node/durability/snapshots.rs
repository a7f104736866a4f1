//! `SAVE` and `BGSAVE` capture a single point in time while clients keep writing.

use std::fs;

use rustidocs_runtime::testing::{TestDir, TestNode};

use crate::clustering::proxy::raw_client;
use crate::replication::{primary, replica_of, wait_in_sync};
use crate::support::server::TestServer;

/// Loads a node's snapshot into Redis, and returns the values of some counters.
fn saved_counters(server: &TestServer, keys: &[String]) -> Vec<u64> {
    let folder = TestDir::new("snapshot");
    fs::copy(server.node.dir().join("dump.rdb"), folder.path().join("dump.rdb")).unwrap();
    let options = ["--appendonly", "no", "--dir", folder.path().to_str().unwrap()];
    let redis = TestNode::start_redis(folder.path(), &options);
    let mut client = raw_client(&redis);
    keys.iter().map(|key| client.cmd(&format!("GET {key}"))[1..].parse().unwrap()).collect()
}

#[test]
fn snapshot_is_consistent_despite_concurrent_writes_and_rewrites() {
    let server = primary();
    let replica = replica_of(&server);
    let keys: Vec<_> = (0..64).map(|number| format!("counter{number}")).collect();
    let mut transaction = vec![vec!["MULTI"]];
    transaction.extend(keys.iter().map(|key| vec!["INCR", key.as_str()]));
    transaction.push(vec!["EXEC"]);
    let mut writer = server.connect();
    writer.call_all(&transaction);
    let mut committed = 1;

    for saving in [&server, &replica, &server] {
        wait_in_sync(&server, &replica);
        let committed_before = committed;
        saving.connect().call_all(&[["BGREWRITEAOF"], ["BGSAVE"]]);
        while saving.info_number("persistence", "rdb_bgsave_in_progress") == 1 {
            writer.call_all(&transaction);
            committed += 1;
        }
        assert_eq!(saving.info("persistence", "rdb_last_bgsave_status"), "ok");

        let counters = saved_counters(saving, &keys);
        assert!(counters.iter().all(|count| *count == counters[0]), "{counters:?}");
        assert!((committed_before..=committed).contains(&counters[0]), "{counters:?}");
    }
}
