//! Tests that nodes advertise their addresses to clients in the same way as redis-server.

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::wait;

use crate::support::raw::{RawClient, RawFrame};

/// All of a node's replies that contain addresses, with ports and node ids masked.
fn address_replies(cluster: &Cluster) -> Vec<String> {
    let mut client = RawClient::connect(cluster.node(0).port(), true);
    let mut reported = vec![];
    for preferred in ["ip", "hostname", "unknown-endpoint"] {
        assert_eq!(client.cmd(&format!("CONFIG SET cluster-preferred-endpoint-type {preferred}")), "+OK");
        let slots = client.call(&["CLUSTER", "SLOTS"]).items;
        reported.extend(slots.iter().map(|range| format!("{:?}", range.items[2])));
        for mut shard in client.call(&["CLUSTER", "SHARDS"]).items {
            let mut node: RawFrame = shard.items.remove(3).items.remove(0);
            let offset = node.items.iter().position(|item| item.text == b"replication-offset").unwrap();
            node.items.drain(offset..offset + 2);
            reported.push(format!("{node:?}"));
        }
        // These keys belong to the second and third nodes.
        reported.push(client.cmd("GET c"));
        reported.push(client.cmd("GET foo"));
    }
    let nodes = client.call(&["CLUSTER", "NODES"]).text;
    let nodes = String::from_utf8_lossy(&nodes).into_owned();
    reported.extend(nodes.lines().map(|line| line.split(' ').nth(1).unwrap().to_owned()));
    for text in &mut reported {
        // Replace ids first, because an id may contain a port's digits.
        for node in cluster.nodes() {
            let id = node.connect().call(&["CLUSTER", "MYID"]);
            *text = text.replace(id.as_str().unwrap(), "ID");
        }
        for node in cluster.nodes() {
            *text = text.replace(&(node.port() + 10_000).to_string(), "BUS");
            *text = text.replace(&node.port().to_string(), "PORT");
        }
    }
    reported.sort();
    reported
}

#[test]
fn hostnames_and_preferred_endpoints_match_redis() {
    let options = ["--cluster-announce-hostname", "node.example"];
    let [ours, redis] = [ServerBinary::Ours, ServerBinary::Redis].map(|program| {
        let cluster = Cluster::with_options(program, 3, 0, &options);
        // One node has no host name.
        let mut client = RawClient::connect(cluster.node(2).port(), false);
        assert_eq!(client.call(&["CONFIG", "SET", "cluster-announce-hostname", ""]).text, b"OK");
        wait::until("the first node sees the change", || {
            let nodes = cluster.node(0).connect().call(&["CLUSTER", "NODES"]);
            nodes.as_str().is_some_and(|nodes| nodes.matches("node.example").count() == 2)
        });
        address_replies(&cluster)
    });
    assert_eq!(ours, redis);
    assert!(ours.iter().any(|text| text.contains("MOVED") && text.contains("node.example:PORT")), "{ours:?}");
}

#[test]
fn announced_address_is_used_until_the_setting_is_cleared() {
    let mut cluster = Cluster::start_rustidocs(2, 0);
    let mut first = RawClient::connect(cluster.node(0).port(), false);
    let shown = |cluster: &Cluster, index: usize, address: &str| {
        let port = cluster.node(0).port();
        wait::until(address, || {
            let nodes = cluster.node(index).connect().call(&["CLUSTER", "NODES"]);
            nodes.as_str().is_some_and(|nodes| nodes.contains(&format!(" {address}:{port}@")))
        });
    };
    let refused = first.cmd("CONFIG SET cluster-announce-ip node.example");
    assert!(refused.contains("use cluster-announce-hostname"), "{refused}");
    for restarts in [false, true] {
        // Another local address.
        assert_eq!(
            RawClient::connect(cluster.node(0).port(), false).cmd("CONFIG SET cluster-announce-ip 127.0.0.9"),
            "+OK"
        );
        shown(&cluster, 0, "127.0.0.9");
        shown(&cluster, 1, "127.0.0.9");
        if restarts {
            cluster.node_mut(0).terminate();
            cluster.node_mut(0).start();
        } else {
            assert_eq!(first.call(&["CONFIG", "SET", "cluster-announce-ip", ""]).text, b"OK");
        }
        shown(&cluster, 0, "127.0.0.1");
        shown(&cluster, 1, "127.0.0.1");
    }
}

#[test]
fn bus_port_is_announced() {
    let cluster = Cluster::start_rustidocs(2, 0);
    let port = cluster.node(0).port() + 10_000;
    let mut client = RawClient::connect(cluster.node(0).port(), false);
    assert_eq!(client.cmd("CONFIG SET cluster-announce-bus-port 1"), "+OK");
    let nodes = client.call(&["CLUSTER", "NODES"]).text;
    let nodes = String::from_utf8_lossy(&nodes).into_owned();
    assert!(nodes.lines().any(|line| line.contains("myself") && line.contains("@1 ")), "{nodes}");
    assert!(!nodes.contains(&format!("@{port} ")), "{nodes}");
}
