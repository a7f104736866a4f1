//! Tests how the cluster bus handles traffic from senders that are not cluster nodes.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};

use cluster::bus::messages::link_packet;
use cluster::bus::packet;
use cluster::engine::Message;
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::ports::BUS_OFFSET;
use shared::node_id::NodeId;

/// Sends bytes to a node's bus, and reads until the node closes the connection.
fn send_to_bus(port: u16, bytes: &[u8]) {
    let mut stream = TcpStream::connect(("127.0.0.1", port + BUS_OFFSET)).unwrap();
    // The node may close the connection before it has read everything.
    let _ = stream.write_all(bytes);
    let _ = stream.shutdown(Shutdown::Write);
    let _ = stream.read_to_end(&mut Vec::new());
}

fn without_times(nodes: &str) -> Vec<String> {
    let mut lines: Vec<String> = nodes
        .lines()
        .map(|line| {
            let words: Vec<&str> = line.split(' ').collect();
            [&words[..4], &words[6..]].concat().join(" ")
        })
        .collect();
    lines.sort();
    lines
}

#[test]
fn invalid_data_on_cluster_bus_has_no_effect() {
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &[]);
    let mut wire = cluster.node(0).connect();
    let picture = |wire: &mut rustidocs_runtime::testing::wire::BlockingConnection| {
        without_times(wire.call(&["CLUSTER", "NODES"]).as_str().unwrap())
    };
    let before = picture(&mut wire);
    let port = cluster.node(0).port();
    send_to_bus(port, b"GET / HTTP/1.1\r\n\r\n");
    // Redis's own bus protocol, a different version, a 4 GB packet, and a truncated packet.
    send_to_bus(port, b"RCmb\0\0\x08\xbc\0\x01");
    send_to_bus(port, b"RDcb\0\x63\0\x01\0\0\x10\0\0\0\0\0");
    // Use the current version, so the node reads the rest.
    let begin = packet::encode(id(&cluster, 0), &Message::Handover)[..6].to_vec();
    send_to_bus(port, &[&begin[..], b"\0\x01\xff\xff\xff\xff\0\0\0\0"].concat());
    send_to_bus(port, &[&begin[..], b"\0\x01\0\0\x08\0\0\0\0\0"].concat());
    let mut rng = Rng::from_seed(1);
    for _ in 0..200 {
        let mut bytes = begin.clone();
        bytes.extend((0..rng.below(3_000)).map(|_| rng.next_u64() as u8));
        bytes.splice(6..8, [0, 1 + rng.below(18) as u8]);
        send_to_bus(port, &bytes);
    }
    assert_eq!(picture(&mut wire), before);
    cluster.wait_until_healthy();
}

fn id(cluster: &Cluster, node: usize) -> NodeId {
    let id = cluster.node(node).connect().call(&["CLUSTER", "MYID"]);
    id.as_str().unwrap().parse().unwrap()
}

#[test]
fn link_with_invalid_handshake_cannot_publish() {
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &[]);
    let port = cluster.node(0).port();
    let mut listener = crate::support::raw::RawClient::connect(port, false);
    assert_eq!(listener.cmd("SUBSCRIBE c"), "*[$subscribe, $c, :1]");
    let [me, member, stranger] = [id(&cluster, 0), id(&cluster, 1), NodeId::from_bytes([7; NodeId::BYTES])];
    let publish = |sender| link_packet::encode_publish(sender, b"c", b"forged").unwrap();
    let fail = packet::encode(member, &Message::Fail(id(&cluster, 2)));
    let mut broken = link_packet::encode_handshake(member, me).to_vec();
    broken[12] ^= 1;
    for packets in [
        // The cases are a missing handshake, an unknown node, a member addressing the wrong node, and corrupt
        // bytes.
        vec![publish(member)],
        vec![link_packet::encode_handshake(stranger, me), publish(stranger)],
        vec![link_packet::encode_handshake(member, stranger), publish(member)],
        vec![broken.into(), publish(member)],
        // Another node sending on a member's link; members sending a packet that is not allowed there.
        vec![link_packet::encode_handshake(member, me), publish(stranger)],
        vec![link_packet::encode_handshake(member, me), fail.clone(), publish(member)],
        vec![
            link_packet::encode_handshake(member, me),
            link_packet::encode_handshake(member, me),
            publish(member),
        ],
        // Gossip first, and then messages.
        vec![fail.clone(), publish(member)],
    ] {
        send_to_bus(port, &packets.concat());
    }
    cluster.node(1).connect().call(&["PUBLISH", "c", "true"]);
    assert_eq!(format!("{:?}", listener.read()), "*[$message, $c, $true]");
    cluster.wait_until_healthy();
}
