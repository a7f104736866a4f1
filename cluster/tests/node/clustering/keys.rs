//! Per-slot key commands: CLUSTERSCAN, CLUSTER SLOT-STATS and CLUSTER FLUSHSLOT.

use std::collections::BTreeSet;

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::wait;

use crate::clustering::proxy::raw_client;
use crate::support::raw::RawClient;

/// Scans from a cursor to the end, and follows MOVED like a cluster client.
fn scan(cluster: &Cluster, cursor: &str, options: &str) -> Vec<String> {
    let (mut client, mut cursor, mut keys) = (raw_client(cluster.node(0)), cursor.to_owned(), Vec::new());
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    loop {
        let reply =
            client.call(&format!("CLUSTERSCAN {cursor} {options}").split_whitespace().collect::<Vec<_>>());
        if reply.text.starts_with(b"MOVED") {
            client =
                RawClient::connect(text(&reply.text).rsplit(':').next().unwrap().parse().unwrap(), false);
            continue;
        }
        assert_eq!(reply.kind, '*', "{reply:?}");
        keys.extend(reply.items[1].items.iter().map(|key| text(&key.text)));
        cursor = text(&reply.items[0].text);
        if cursor == "0" {
            keys.sort();
            return keys;
        }
    }
}

#[test]
fn keys_are_scanned_counted_and_flushed_by_slot() {
    let mut cluster = Cluster::start_rustidocs(2, 1);
    // `{b}` hashes to slot 3300, on the first node.
    let keys: BTreeSet<_> = (0..300).flat_map(|n| [format!("key{n}"), format!("{{b}}{n}")]).collect();
    let requests: Vec<_> = keys.iter().map(|key| ["SET", key, "v"]).collect();
    (0..2).for_each(|node| drop(raw_client(cluster.node(node)).call_all(&requests)));
    assert_eq!(scan(&cluster, "0", ""), Vec::from_iter(keys.clone()));
    assert_eq!(scan(&cluster, "0", "MATCH key29? COUNT 50 TYPE string").len(), 10);
    assert_eq!(scan(&cluster, "0", "TYPE list").len(), 0);
    assert_eq!(scan(&cluster, "0", "SLOT 3300").len(), 300);
    assert_eq!(scan(&cluster, "1-{b}-400000000000", "SLOT 3300").len(), 300, "a cursor from another process");

    let mut client = raw_client(cluster.node(0));
    for (line, due) in [
        ("CLUSTERSCAN {b}", "-ERR Invalid cursor"),
        ("CLUSTERSCAN 1-{b}-0 SLOT 5", "-ERR Cursor slot mismatch"),
        ("CLUSTER SLOT-STATS ORDERBY key-count LIMIT 1", "*[*[:3300, *[$key-count, :300]]]"),
        ("CLUSTER SLOT-STATS SLOTSRANGE 16000 16383", "*[]"),
        ("CLUSTER FLUSHSLOT 16000", "-MOVED 16000"),
        ("CLUSTER FLUSHSLOT 3300 ASYNC", "+OK"),
        ("CLUSTER SLOT-STATS SLOTSRANGE 3300 3300", "*[*[:3300, *[$key-count, :0]]]"),
        ("WAITAOF 1 1 0", "*[:1, :1]"),
    ] {
        let reply = client.cmd(line);
        assert!(reply.starts_with(due), "{line}: {reply}");
    }
    assert_eq!(scan(&cluster, "0", "").len(), 300);
    let left = client.cmd("DBSIZE");
    let mut replica = raw_client(cluster.node(2));
    wait::until("the replica has caught up", || replica.cmd("DBSIZE") == left);
    assert!(replica.cmd("CLUSTER FLUSHSLOT 1").starts_with("-READONLY"));
    cluster.node_mut(0).kill();
    cluster.node_mut(0).start();
    wait::until("the node has loaded its keys", || raw_client(cluster.node(0)).cmd("DBSIZE") == left);
}
