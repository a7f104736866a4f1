//! Tests for node discovery.

use std::net::IpAddr;

use super::network::Network;
use crate::engine::{EngineEvent, GossipEntry, GossipedHealth, Heartbeat, LinkId, LogCondition, Message};
use crate::topology::{Address, OutboundLink, RunId, ShardId};
use shared::epoch::Epoch;
use shared::node_id::NodeId;
use shared::slot_set::SlotSet;

/// An ID not used by any test node.
fn unknown_id() -> NodeId {
    NodeId::from_bytes([9; NodeId::BYTES])
}

fn heartbeat(rumors: Vec<GossipEntry>) -> Heartbeat {
    Heartbeat {
        current_epoch: Epoch(0),
        config_epoch: Epoch(0),
        primary: None,
        shard: ShardId(NodeId::from_bytes([9; 20])),
        term: Epoch(0),
        serving: true,
        offset: 0,
        stamp: 0,
        lease_ms: 0,
        overruled: false,
        terms: Default::default(),
        candidate_epoch: Default::default(),
        priority: 100,
        address: Address { ip: None, port: 7000, tls_port: 0, bus_port: 17000 },
        hostname: Default::default(),
        log: LogCondition::Enabled,
        run: RunId(9),
        up: true,
        slots: SlotSet::new(),
        rumors,
    }
}

fn message_event(sender: NodeId, message: Message) -> EngineEvent {
    let (local, remote) = (IpAddr::from([127, 0, 0, 1]), IpAddr::from([127, 0, 0, 9]));
    EngineEvent::Received { link: LinkId::In(1_000), local, remote, sender, message }
}

#[test]
fn cluster_meet_discovers_peer_id_and_local_address() {
    let mut network = Network::new(2, 1);
    network.meet(0, 1);
    assert!(network.run_until(5_000, |n| n.all_agree() && n.ownership_view(0).len() == 2));
    for (node, engine) in network.engines.iter().enumerate() {
        let ip = IpAddr::from([127, 0, 0, node as u8 + 1]);
        assert_eq!(engine.topology().me().address.unwrap().ip, Some(ip));
    }
}

#[test]
fn all_members_discover_new_node_through_gossip() {
    let mut network = Network::with_cluster(4, 2);
    assert!(network.run_until(5_000, |n| n.all_agree() && n.ownership_view(3).len() == 4));
}

#[test]
fn unanswered_handshake_times_out() {
    let mut network = Network::new(2, 3);
    network.silent[1] = true;
    network.meet(0, 1);
    network.run(shared::limits::TLS_HANDSHAKE_MS_MAX - 100);
    assert_eq!(network.engines[0].topology().len(), 2);
    network.run(500);
    assert_eq!(network.engines[0].topology().len(), 1);
}

#[test]
fn handshake_can_take_longer_than_a_short_node_timeout() {
    let mut network = Network::new(2, 3);
    network.silent[1] = true;
    network.meet(0, 1);
    network.run(3_000);
    network.silent[1] = false;
    network.run(20_000);
    assert_eq!([0, 1].map(|node| network.engines[node].topology().len()), [2, 2]);
}

#[test]
fn cluster_meet_with_own_address_does_not_add_a_member() {
    let mut network = Network::new(1, 4);
    network.meet(0, 0);
    network.run(3_000);
    assert_eq!(network.engines[0].topology().len(), 1);
}

#[test]
fn repeated_cluster_meet_adds_member_only_once() {
    let mut network = Network::with_cluster(2, 5);
    network.meet(0, 1);
    network.meet(1, 0);
    network.run(3_000);
    assert!(network.all_agree() && network.engines[0].topology().len() == 2);
}

#[test]
fn unknown_node_receives_a_pong_but_is_not_trusted() {
    let mut network = Network::with_cluster(3, 6);
    let before = network.ownership_view(0);
    let rumor = GossipEntry {
        node: NodeId::from_bytes([7; 20]),
        address: Some(Address { ip: Some([127, 0, 0, 7].into()), port: 1, tls_port: 0, bus_port: 2 }),
        health: GossipedHealth::Reachable,
    };
    let mut lie = heartbeat(vec![rumor]);
    lie.slots = SlotSet::full();
    lie.config_epoch = Epoch(100);
    network.dispatch(0, message_event(unknown_id(), Message::Ping(lie)));
    network.dispatch(0, message_event(unknown_id(), Message::Fail(network.id(1))));
    assert_eq!(network.ownership_view(0), before);
    assert!(!network.is_failed(0, 1));
}

#[test]
fn unsolicited_pong_is_ignored() {
    let mut network = Network::with_cluster(3, 7);
    let before = network.ownership_view(0);
    network.dispatch(0, message_event(unknown_id(), Message::Pong(heartbeat(Vec::new()))));
    assert_eq!(network.ownership_view(0), before);
}

#[test]
fn reply_with_wrong_node_id_is_not_attributed_to_the_peer() {
    let mut network = Network::with_cluster(3, 8);
    let peer = network.id(1);
    let link = network.engines[0].topology().member(peer).unwrap().contact.open_link().unwrap();
    let EngineEvent::Received { local, remote, sender, message, .. } =
        message_event(unknown_id(), Message::Pong(heartbeat(Vec::new())))
    else {
        unreachable!()
    };
    network.dispatch(0, EngineEvent::Received { link: LinkId::Out(link), local, remote, sender, message });
    let member = network.engines[0].topology().member(peer).unwrap();
    assert!(member.address.is_none() && matches!(member.contact.link, OutboundLink::Down { .. }));
    // The real node makes contact over its own link, which restores its address.
    assert!(network.run_until(10_000, |n| n.all_agree()));
}

#[test]
fn gossip_does_not_restore_forgotten_node() {
    let mut network = Network::with_cluster(4, 9);
    let gone = network.id(3);
    network.silent[3] = true;
    network.cut_links(3);
    network.execute(0, |engine, now, _| engine.forget(gone, now)).unwrap();
    network.run(10_000);
    assert!(network.engines[0].topology().member(gone).is_none());
    assert!(network.engines[1].topology().member(gone).is_some());
}

#[test]
fn address_change_is_detected_from_heartbeats() {
    let mut network = Network::with_cluster(3, 10);
    let moved = network.id(1);
    let mut reported = heartbeat(Vec::new());
    reported.address.port = 7009;
    reported.run = network.engines[1].run_id();
    network.dispatch(0, message_event(moved, Message::Ping(reported)));
    let address = network.engines[0].topology().member(moved).unwrap().address.unwrap();
    assert_eq!((address.port, address.ip), (7009, Some([127, 0, 0, 9].into())));
}

#[test]
fn node_restarted_with_tls_is_not_treated_as_a_duplicate() {
    let mut network = Network::with_cluster(3, 11);
    let restarted = network.id(1);
    let mut reported = heartbeat(Vec::new());
    // The bus port is the TLS port plus 10,000.
    let address = Address { ip: Some([127, 0, 0, 2].into()), port: 7000, tls_port: 7443, bus_port: 17443 };
    reported.address = address;
    network.dispatch(0, message_event(restarted, Message::Ping(reported)));
    assert_eq!(network.engines[0].topology().member(restarted).unwrap().address, Some(address));
}

#[test]
fn handshake_is_retried_if_one_side_abandons_it() {
    let mut network = Network::new(2, 1);
    let members = |network: &Network| [0, 1].map(|node| network.ownership_view(node).len());
    network.meet(0, 1);
    assert!(network.run_until(5_000, |network| members(network) != [1, 1]));
    network.blocked.extend([(0, 1), (1, 0)]);
    network.cut_links(0);
    network.run(15_000);
    assert_ne!(members(&network), [2, 2]);
    network.blocked.clear();
    assert!(network.run_until(5_000, |network| members(network) == [2, 2]));
}

#[test]
fn reset_node_is_not_added_back() {
    let mut network = Network::with_cluster(2, 1);
    network.run(2_000);
    network.execute(1, |engine, now, rng| engine.reset(None, now, rng));
    network.run(30_000);
    assert_eq!(network.engines[1].topology().len(), 1);
}
