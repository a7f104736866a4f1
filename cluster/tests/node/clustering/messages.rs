//! Tests for Pub/Sub message delivery on a single node and across nodes.

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::wait;
use rustidocs_runtime::testing::wire::BlockingConnection;
use shared::resp::Value;

fn three_nodes() -> Cluster {
    Cluster::with_options(ServerBinary::Ours, 3, 0, &[])
}

/// The elements of a message or confirmation.
fn to_strings(value: Value) -> Vec<String> {
    let argv = value.into_elements().expect("an array or push");
    argv.iter().map(|word| word.as_str().map_or_else(|| word.to_string(), str::to_owned)).collect()
}

fn next_message(wire: &mut BlockingConnection) -> Vec<String> {
    to_strings(wire.read())
}

fn error(value: &Value) -> &str {
    value.as_error().map(|e| e.as_str()).unwrap_or_default()
}

#[test]
fn published_message_reaches_subscribers_on_all_nodes() {
    let cluster = three_nodes();
    let mut listeners: Vec<BlockingConnection> = cluster.nodes().iter().map(|node| node.connect()).collect();
    for listener in &mut listeners {
        assert_eq!(to_strings(listener.call(&["SUBSCRIBE", "news"])), ["subscribe", "news", "1"]);
        assert_eq!(to_strings(listener.call(&["PSUBSCRIBE", "n?ws"])), ["psubscribe", "n?ws", "2"]);
    }
    for (index, node) in cluster.nodes().iter().enumerate() {
        let message = format!("from {index}");
        // The reply counts only the receiving node's subscribers, as in Redis Cluster.
        assert_eq!(node.connect().call(&["PUBLISH", "news", &message]).as_int(), Some(2));
        for listener in &mut listeners {
            assert_eq!(next_message(listener), ["message", "news", &message]);
            assert_eq!(next_message(listener), ["pmessage", "n?ws", "news", &message]);
        }
    }
}

#[test]
fn messages_from_one_publisher_arrive_in_order_across_nodes() {
    let cluster = three_nodes();
    let mut listener = cluster.node(1).connect();
    listener.call(&["SUBSCRIBE", "c"]);
    let mut publisher = cluster.node(0).connect();
    for number in 0..2_000 {
        publisher.send(&["PUBLISH", "c", &number.to_string()]);
    }
    for number in 0..2_000 {
        assert_eq!(next_message(&mut listener)[2], number.to_string());
    }
}

#[test]
fn bus_delivers_messages_up_to_the_size_limit() {
    let cluster = three_nodes();
    let mut listener = cluster.node(2).connect();
    listener.call(&["SUBSCRIBE", "c"]);
    let long = "x".repeat(5 << 20);
    let mut publisher = cluster.node(0).connect();
    assert_eq!(publisher.call(&["PUBLISH", "c", &long]).as_int(), Some(0));
    assert_eq!(next_message(&mut listener)[2].len(), long.len());
    let too_long = vec![b'x'; 64 << 20];
    let answer = publisher.call(&[&b"PUBLISH"[..], b"c", &too_long]);
    assert_eq!(error(&answer), "ERR message too long for the cluster bus");
}

#[test]
fn sharded_channels_are_served_by_the_slot_owner() {
    let cluster = three_nodes();
    let owner = cluster.owner_of("doc:{notes}");
    let elsewhere = (owner + 1) % 3;
    for command in ["SSUBSCRIBE", "SUNSUBSCRIBE"] {
        let answer = cluster.node(elsewhere).connect().call(&[command, "doc:{notes}"]);
        assert_eq!(error(&answer), format!("MOVED 9643 {}", cluster.node(owner).address()));
    }
    let answer = cluster.node(elsewhere).connect().call(&["SPUBLISH", "doc:{notes}", "m"]);
    assert!(error(&answer).starts_with("MOVED 9643 "));
    let mut listener = cluster.node(owner).connect();
    let crossing = listener.call(&["SSUBSCRIBE", "a", "b"]);
    assert_eq!(error(&crossing), "CROSSSLOT Keys in request don't hash to the same slot");
    assert_eq!(to_strings(listener.call(&["SSUBSCRIBE", "doc:{notes}"])), ["ssubscribe", "doc:{notes}", "1"]);
    assert_eq!(cluster.node(owner).connect().call(&["SPUBLISH", "doc:{notes}", "m"]).as_int(), Some(1));
    assert_eq!(next_message(&mut listener), ["smessage", "doc:{notes}", "m"]);
    // PUBLISH and SPUBLISH use separate channels.
    assert_eq!(cluster.node(owner).connect().call(&["PUBLISH", "doc:{notes}", "m"]).as_int(), Some(0));
}

#[test]
fn subscribers_are_notified_when_slot_moves_to_another_node() {
    let cluster = three_nodes();
    let owner = cluster.owner_of("doc:{notes}");
    let mut listener = cluster.node(owner).connect();
    listener.call(&["SSUBSCRIBE", "doc:{notes}"]);
    assert!(cluster.node(owner).connect().call(&["CLUSTER", "DELSLOTS", "9643"]).is_ok());
    assert_eq!(next_message(&mut listener), ["sunsubscribe", "doc:{notes}", "0"]);
    // The client has no subscriptions left, so it can run any command again.
    assert!(!listener.call(&["CLUSTER", "MYID"]).is_null());
}

#[test]
fn resp2_subscriber_is_restricted_until_it_unsubscribes() {
    let cluster = three_nodes();
    let mut wire = cluster.node(0).connect();
    wire.call(&["SUBSCRIBE", "a"]);
    let refused = "ERR Can't execute 'get': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context";
    let key = (0..).map(|n| format!("k{n}")).find(|key| cluster.owner_of(key) == 0).unwrap();
    assert_eq!(error(&wire.call(&["GET", &key])), refused);
    assert_eq!(to_strings(wire.call(&["PING"])), ["pong", ""]);
    assert_eq!(to_strings(wire.call(&["UNSUBSCRIBE"])), ["unsubscribe", "a", "0"]);
    assert!(wire.call(&["GET", &key]).is_null());
    let mut resp3 = cluster.node(0).connect().use_resp3();
    resp3.call(&["SUBSCRIBE", "a"]);
    assert!(resp3.call(&["GET", &key]).is_null(), "RESP3 allows commands while subscribed");
}

#[test]
fn pubsub_command_reports_local_subscribers() {
    let cluster = three_nodes();
    let mut listener = cluster.node(0).connect();
    listener.call(&["SUBSCRIBE", "a"]);
    listener.call(&["PSUBSCRIBE", "x*"]);
    let mut wire = cluster.node(0).connect();
    assert_eq!(to_strings(wire.call(&["PUBSUB", "CHANNELS"])), ["a"]);
    assert_eq!(to_strings(wire.call(&["PUBSUB", "NUMSUB", "a", "b"])), ["a", "1", "b", "0"]);
    assert_eq!(wire.call(&["PUBSUB", "NUMPAT"]).as_int(), Some(1));
    assert_eq!(
        error(&wire.call(&["PUBSUB", "NUMPAT", "x"])),
        "ERR wrong number of arguments for 'pubsub|numpat' command"
    );
    drop(listener);
    wait::until("the subscription is removed", || wire.call(&["PUBSUB", "NUMPAT"]).as_int() == Some(0));
}

#[test]
fn stalled_subscriber_is_disconnected_without_affecting_others() {
    let cluster = Cluster::with_options(
        ServerBinary::Ours,
        3,
        0,
        &["--client-output-buffer-limit", "pubsub", "1mb", "0", "0"],
    );
    let (mut deaf, mut good) = (cluster.node(0).connect(), cluster.node(0).connect());
    deaf.call(&["SUBSCRIBE", "c"]);
    good.call(&["SUBSCRIBE", "c"]);
    let mut publisher = cluster.node(0).connect();
    let message = "x".repeat(100_000);
    wait::until("the stalled subscriber is disconnected", || {
        let listeners = publisher.call(&["PUBLISH", "c", &message]).as_int();
        assert_eq!(next_message(&mut good)[2].len(), message.len());
        listeners == Some(1)
    });
}

#[test]
fn message_published_in_transaction_arrives_after_its_writes() {
    let cluster = three_nodes();
    let owner = cluster.owner_of("doc:{notes}");
    let mut listener = cluster.node(owner).connect();
    listener.call(&["SSUBSCRIBE", "doc:{notes}"]);
    let (mut writer, mut reader) = (cluster.node(owner).connect(), cluster.node(owner).connect());
    for number in 0..200 {
        for argv in
            [&["MULTI"][..], &["SPUBLISH", "doc:{notes}", "m"], &["RPUSH", "doc:{notes}:log", "u"], &["EXEC"]]
        {
            writer.send(argv);
        }
        assert_eq!(next_message(&mut listener)[2], "m");
        assert_eq!(reader.call(&["LLEN", "doc:{notes}:log"]).as_int(), Some(number + 1));
        (0..4).for_each(|_| drop(writer.read()));
    }
}
