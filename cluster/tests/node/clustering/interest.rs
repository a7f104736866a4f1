//! Published messages are sent only to nodes with matching subscribers, and this filtering never causes a
//! subscriber to miss a message.

use cluster::start::local::{self, form};
use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::{ServerBinary, TestNode};
use rustidocs_runtime::testing::test_dir::TestDir;
use rustidocs_runtime::testing::wire::BlockingConnection;
use rustidocs_runtime::testing::{ports, wait};
use shared::limits::BUS_QUEUE_BYTES_MAX;

fn three_nodes() -> Cluster {
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &[]);
    cluster.nodes().iter().for_each(wait_for_message_links);
    cluster
}

/// A number from INFO or CLUSTER INFO; 0 if it is missing.
fn info_number(wire: &mut BlockingConnection, asked: &[&str], name: &str) -> u64 {
    let info = wire.call(asked);
    let line = info.as_str().unwrap().lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
    line.map_or(0, |value| value.parse().unwrap())
}

/// Waits until a node in a three-node cluster has exchanged subscription state with both peers.
fn wait_for_message_links(node: &TestNode) {
    let mut wire = node.connect();
    for name in ["cluster_message_links_to", "cluster_message_links_from"] {
        wait::until("the message links are up", || info_number(&mut wire, &["INFO", "cluster"], name) == 2);
    }
}

fn publish_count(node: &TestNode, way: &str) -> u64 {
    info_number(&mut node.connect(), &["CLUSTER", "INFO"], &format!("cluster_stats_messages_publish_{way}"))
}

fn read_strings(wire: &mut BlockingConnection) -> Vec<String> {
    let elements = wire.read().into_elements().expect("an array");
    elements.iter().map(|word| word.as_str().map_or_else(|| word.to_string(), str::to_owned)).collect()
}

#[test]
fn no_messages_are_sent_to_nodes_without_subscribers() {
    let cluster = three_nodes();
    let mut listener = cluster.node(1).connect();
    listener.call(&["SUBSCRIBE", "c"]);
    let mut publisher = cluster.node(0).connect();
    for number in 0..100 {
        publisher.call(&["PUBLISH", "c", &number.to_string()]);
        publisher.call(&["PUBLISH", "nobody", "listens"]);
    }
    for number in 0..100 {
        assert_eq!(read_strings(&mut listener), ["message", "c", &number.to_string()]);
    }
    assert_eq!(publish_count(cluster.node(0), "sent"), 100);
    assert_eq!(publish_count(cluster.node(1), "received"), 100);
    assert_eq!(publish_count(cluster.node(2), "received"), 0);
}

#[test]
fn pattern_subscription_causes_all_messages_to_be_forwarded() {
    let cluster = three_nodes();
    let mut publisher = cluster.node(0).connect();
    let mut listener = cluster.node(2).connect();
    listener.call(&["PSUBSCRIBE", "n?ws"]);
    publisher.call(&["PUBLISH", "news", "m"]);
    assert_eq!(read_strings(&mut listener), ["pmessage", "n?ws", "news", "m"]);
    assert_eq!(publish_count(cluster.node(1), "received"), 0);
    listener.call(&["SUBSCRIBE", "c"]);
    drop(listener);
    wait::until("messages are no longer forwarded", || {
        let before = publish_count(cluster.node(0), "sent");
        publisher.call(&["PUBLISH", "c", "m"]);
        publish_count(cluster.node(0), "sent") == before
    });
}

#[test]
fn messages_from_any_node_are_delivered_once_subscription_is_confirmed() {
    let cluster = three_nodes();
    let mut publishers: Vec<BlockingConnection> = cluster.nodes().iter().map(|node| node.connect()).collect();
    let mut listeners: Vec<BlockingConnection> = cluster.nodes().iter().map(|node| node.connect()).collect();
    for round in 0..600 {
        let channel = format!("channel {round}");
        let (listener, publisher) = (round % 3, (round + 1 + round / 3 % 2) % 3);
        let pattern = format!("channel {round}*");
        let asked = if round % 100 == 0 { ["PSUBSCRIBE", &pattern] } else { ["SUBSCRIBE", &channel] };
        listeners[listener].call(&asked);
        publishers[publisher].send(&["PUBLISH", &channel, "m"]);
        assert!(
            read_strings(&mut listeners[listener]).ends_with(&[channel, "m".to_owned()]),
            "round {round}"
        );
    }
}

#[test]
fn subscriptions_are_confirmed_in_order() {
    let cluster = three_nodes();
    let mut publisher = cluster.node(1).connect();
    for round in 0..300 {
        let channel = format!("channel {round}");
        let (mut first, mut second) = (cluster.node(0).connect(), cluster.node(0).connect());
        first.send(&["SUBSCRIBE", &channel]);
        second.call(&["SUBSCRIBE", &channel]);
        publisher.send(&["PUBLISH", &channel, "m"]);
        assert_eq!(read_strings(&mut second)[2], "m", "round {round}");
    }
}

#[test]
fn restarted_node_sends_and_receives_messages_immediately() {
    // The node restarts before any peer marks it as PFAIL.
    let mut cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &["--cluster-node-timeout", "20000"]);
    cluster.nodes().iter().for_each(wait_for_message_links);
    for _ in 0..3 {
        cluster.node_mut(1).kill();
        cluster.node_mut(1).start();
        for (listening, publishing) in [(1, 0), (1, 2), (0, 1), (2, 1)] {
            let mut listener = cluster.node(listening).connect();
            listener.call(&["SUBSCRIBE", "c"]);
            cluster.node(publishing).connect().call(&["PUBLISH", "c", "m"]);
            assert_eq!(
                read_strings(&mut listener),
                ["message", "c", "m"],
                "from {publishing} to {listening}"
            );
        }
        cluster.nodes().iter().for_each(wait_for_message_links);
    }
}

#[test]
fn frozen_node_delays_subscriptions_only_briefly() {
    let cluster = three_nodes();
    cluster.node(2).process().unwrap().pause();
    let mut listener = cluster.node(0).connect();
    listener.call(&["SUBSCRIBE", "c"]);
    cluster.node(1).connect().call(&["PUBLISH", "c", "m"]);
    assert_eq!(read_strings(&mut listener), ["message", "c", "m"]);
    cluster.node(2).process().unwrap().resume();
    wait_for_message_links(cluster.node(2));
    let mut publisher = cluster.node(2).connect();
    publisher.call(&["PUBLISH", "c", "awake"]);
    assert_eq!(read_strings(&mut listener), ["message", "c", "awake"]);
}

#[test]
fn pubsub_backlog_does_not_cause_pfail() {
    let folder = TestDir::new("cluster-interest");
    let (port, dir) = (ports::consecutive_free_ports(3), folder.path().display().to_string());
    let port_text = port.to_string();
    let args = [
        "--port",
        &port_text,
        "--dir",
        &dir,
        "--bind",
        "127.0.0.1",
        "--cluster-node-timeout",
        "1000",
        "--io-threads",
        "1",
    ];
    let nodes = local::start(&local::LocalArgs::parse(args.map(str::to_owned).into_iter()).unwrap().settings)
        .unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(form::form_cluster(&nodes, 3));
    let mut listener = BlockingConnection::connect(port + 1);
    listener.call(&["SUBSCRIBE", "c"]);

    // Node 1's worker is busy, so it neither reads messages nor serves clients.
    let (busy, until) = std::sync::mpsc::sync_channel::<()>(0);
    nodes[1].node().workers.spawn_on(0, async move {
        until.recv().unwrap_err();
    });
    let mut publisher = BlockingConnection::connect(port);
    let message = "x".repeat(4 << 20);
    wait::until("the queue overflows", || {
        // A stalled link reconnects and empties its queue after each node timeout. A transaction fills the
        // queue at once, however long the messages take to reach the node.
        publisher.call(&["MULTI"]);
        for _ in 0..=BUS_QUEUE_BYTES_MAX / message.len() {
            publisher.call(&["PUBLISH", "c", &message]);
        }
        publisher.call(&["EXEC"]);
        info_number(&mut publisher, &["CLUSTER", "INFO"], "total_cluster_links_buffer_limit_exceeded") > 0
    });
    // The pongs received since then show that two more node timeouts have passed.
    let pongs = |wire: &mut BlockingConnection| {
        info_number(wire, &["CLUSTER", "INFO"], "cluster_stats_messages_pong_received")
    };
    let enough = pongs(&mut publisher) + 10;
    wait::until("pings are answered", || {
        publisher.call(&["PUBLISH", "c", "m"]);
        let nodes = publisher.call(&["CLUSTER", "NODES"]);
        assert!(!nodes.as_str().unwrap().contains("fail"), "{nodes}");
        pongs(&mut publisher) > enough
    });
    drop(busy);
    wait::until("the subscriber receives messages again", || {
        publisher.call(&["PUBLISH", "c", "short"]);
        read_strings(&mut listener)[2] == "short"
    });
    drop(nodes);
}
