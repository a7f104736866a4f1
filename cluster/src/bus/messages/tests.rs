//! Tests for message links: packet decoding, message routing, and acknowledgment of new subscriptions by
//! peers.

use proptest::prelude::*;
use shared::limits::{BUS_QUEUE_BYTES_MAX, INTEREST_CHANGES_MAX, SLOTS};
use shared::slot_set::SlotSet;

use super::incoming::IncomingLink;
use super::link_packet::{LinkPacket, PUBLISHED_BYTES_MAX};
use super::*;
use crate::bus::packet::{self, PacketError, PacketFrame};
use crate::engine::Message;
use crate::pubsub::interest::{InterestTopic, InterestUpdate, Topics};

fn node_id(number: u8) -> NodeId {
    NodeId::from_bytes([number; 20])
}

fn node_ids() -> impl Strategy<Value = NodeId> {
    any::<[u8; 20]>().prop_map(NodeId::from_bytes)
}

fn slots() -> impl Strategy<Value = Slot> {
    (0..SLOTS as u16).prop_filter_map("a slot", Slot::new)
}

fn update() -> impl Strategy<Value = InterestUpdate> {
    let topics = prop_oneof![Just(InterestTopic::Patterns), slots().prop_map(InterestTopic::Slot)];
    let all = (prop::collection::vec(slots(), 0..20), any::<bool>()).prop_map(|(slots, patterns)| {
        InterestUpdate::Full(Topics { slots: slots.into_iter().collect(), patterns })
    });
    let changes = prop::collection::vec((topics, any::<bool>()), 0..=INTEREST_CHANGES_MAX);
    prop_oneof![all, changes.prop_map(InterestUpdate::Changes)]
}

/// Decodes these bytes as exactly one packet.
fn frame(bytes: &[u8]) -> PacketFrame<'_> {
    let frame = packet::decode_frame(bytes).unwrap().unwrap();
    assert_eq!(frame.len(), bytes.len());
    frame
}

proptest! {
    #[test]
    fn packets_round_trip(
        sender in node_ids(), peer in node_ids(), channel: Vec<u8>, payload: Vec<u8>, version: u64, update in update(),
    ) {
        let publish = link_packet::encode_publish(sender, &channel, &payload).unwrap();
        let packets = [
            (link_packet::encode_handshake(sender, peer), LinkPacket::Publisher(peer)),
            (publish, LinkPacket::Publish { channel: &channel, payload: &payload }),
            (link_packet::encode_interest(sender, version, &update), LinkPacket::Interest(version, update.clone())),
            (link_packet::encode_interest_ack(sender, version), LinkPacket::Ack(version)),
        ];
        for (bytes, packet) in packets {
            prop_assert_eq!(frame(&bytes).sender, sender);
            prop_assert_eq!(link_packet::read(frame(&bytes)), Ok(packet));
        }
    }

    #[test]
    fn decoding_garbage_with_valid_header_and_crc_never_panics(
        kind in 0..packet::PacketKind::ALL.len(), body in prop::collection::vec(any::<u8>(), 0..3_000),
    ) {
        let frame = PacketFrame { kind: PacketKind::ALL[kind], sender: node_id(1), body: &body };
        match link_packet::read(frame) {
            Ok(LinkPacket::Publish { channel, payload }) => {
                prop_assert_eq!(channel.len() + payload.len() + 4, body.len());
            }
            Ok(LinkPacket::Interest(version, update)) => {
                prop_assert_eq!(link_packet::encode_interest(node_id(1), version, &update).len(), frame.len());
            }
            Ok(LinkPacket::Publisher(_) | LinkPacket::Ack(_)) | Err(_) => {}
        }
    }
}

#[test]
fn rejects_invalid_fields_despite_valid_crc() {
    let read =
        |kind, body: &[u8]| link_packet::read(PacketFrame { kind, sender: node_id(1), body }).unwrap_err();
    let no_slot = [&[0; 8][..], &[0, 1], &[0x40, 1, 1]].concat();
    assert_eq!(read(PacketKind::InterestChanges, &no_slot), PacketError::Value("an invalid slot"));
    let many = u16::try_from(INTEREST_CHANGES_MAX + 1).unwrap().to_be_bytes();
    let many = [&[0; 8][..], &many, &[0; 3 * (INTEREST_CHANGES_MAX + 1)]].concat();
    assert_eq!(read(PacketKind::InterestChanges, &many), PacketError::Value("too many changes"));
    assert_eq!(read(PacketKind::Publish, &[0, 0, 0, 3, b'c', b'h']), PacketError::Short);
    assert_eq!(read(PacketKind::InterestAck, &[0; 9]), PacketError::Long);
    assert_eq!(read(PacketKind::Interest, &[0; 8 + SlotSet::WIRE_BYTES]), PacketError::Short);
}

#[test]
fn gossip_and_message_packets_are_not_interchangeable() {
    let fail = crate::bus::packet::encode(node_id(1), &Message::Fail(node_id(2)));
    assert_eq!(link_packet::read(frame(&fail)), Err(PacketError::Link(PacketKind::Fail)));
    let published = link_packet::encode_publish(node_id(1), b"c", b"m").unwrap();
    let mut buffer = bytes::BytesMut::from(&published[..]);
    assert_eq!(packet::next_gossip_packet(&mut buffer), Err(PacketError::Link(PacketKind::Publish)));
}

fn address(port: u16) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], port))
}

/// Creates links to nodes 1 to 3, none of which has reported its subscriptions yet.
fn three_links() -> (MessageLinks, Vec<Arc<OutgoingLink>>, Counters) {
    let messages = MessageLinks::default();
    let links = messages
        .set_peers(&[(node_id(1), address(1)), (node_id(2), address(2)), (node_id(3), address(3))], 0);
    assert_eq!(links.len(), 3);
    (messages, links, Counters::default())
}

fn single_slot_interest(slot: Slot) -> InterestUpdate {
    InterestUpdate::Full(Topics { slots: [slot].into_iter().collect(), patterns: false })
}

#[test]
fn publishes_to_peers_with_matching_or_unknown_subscriptions() {
    let (messages, links, counters) = three_links();
    links[0].interests.apply_update(&single_slot_interest(Slot::for_key(b"c"))).unwrap();
    links[1].interests.apply_update(&single_slot_interest(Slot::for_key(b"other"))).unwrap();
    messages.publish(node_id(9), b"c", b"m", &counters).unwrap();
    let waiting: Vec<bool> = links.iter().map(|link| link.queue.bytes() > 0).collect();
    assert_eq!(waiting, [true, false, true]);
    let sent = counters.sent_by_kind().find(|(kind, _)| *kind == PacketKind::Publish);
    assert_eq!(sent, Some((PacketKind::Publish, 2)));
    assert_eq!(messages.open_count(), 2);
}

#[test]
fn rejects_oversized_message_regardless_of_subscribers() {
    let (messages, links, counters) = three_links();
    links
        .iter()
        .for_each(|link| link.interests.apply_update(&InterestUpdate::Full(Topics::default())).unwrap());
    let payload = vec![0; PUBLISHED_BYTES_MAX];
    assert_eq!(messages.publish(node_id(9), b"", &payload, &counters), Ok(()));
    assert_eq!(messages.publish(node_id(9), b"c", &payload, &counters), Err(MessageTooLong));
}

#[test]
fn slow_peer_does_not_affect_other_peers() {
    let (messages, links, counters) = three_links();
    let long = vec![0; BUS_QUEUE_BYTES_MAX / 8];
    for link in &links[1..] {
        link.interests.apply_update(&InterestUpdate::Full(Topics::default())).unwrap();
    }
    (0..8).for_each(|_| messages.publish(node_id(9), b"c", &long, &counters).unwrap());
    assert_eq!(counters.overflows(), 1);
    assert_eq!(messages.queued_bytes(), 0, "no stale messages are queued");
    messages.publish(node_id(9), b"c", b"m", &counters).unwrap();
    assert!(links[0].queue.bytes() > 0);
}

#[test]
fn address_change_reconnects_only_the_affected_peer() {
    let (messages, links, counters) = three_links();
    let new = messages.set_peers(&[(node_id(1), address(1)), (node_id(2), address(7))], 0);
    assert_eq!(new.iter().map(|link| link.peer).collect::<Vec<_>>(), [node_id(2)]);
    assert!(messages.set_peers(&[(node_id(1), address(1)), (node_id(2), address(7))], 0).is_empty());
    messages.publish(node_id(9), b"c", b"m", &counters).unwrap();
    assert!(links[0].queue.bytes() > 0 && new[0].queue.bytes() > 0);
    assert_eq!((links[1].queue.bytes(), links[2].queue.bytes()), (0, 0), "nothing is queued on either link");
}

#[tokio::test]
async fn new_subscription_waits_until_all_peers_acknowledge_or_time_out() {
    let messages = MessageLinks::default();
    let [one, two] = [1, 2].map(|number| Arc::new(IncomingLink::new(node_id(number), 0)));
    messages.incoming.add(&one);
    messages.incoming.add(&two);
    messages.incoming.record_ack(&one, 5);
    assert!(!messages.incoming.all_acked(5));
    let received = async { messages.incoming.record_ack(&two, 6) };
    tokio::join!(biased; messages.wait_for_interest_ack(5), received);
    assert_eq!(messages.incoming.len(), 2, "all peers have acknowledged");

    messages.wait_for_interest_ack(6).await;
    let left: Vec<_> = messages.incoming.all().iter().map(|link| link.peer).collect();
    assert_eq!(left, [node_id(2)], "peers that did not acknowledge are disconnected");

    let gone = async { messages.incoming.remove(&two) };
    tokio::join!(biased; messages.wait_for_interest_ack(7), gone);
}

#[test]
fn replaced_link_stops_delivering_messages() {
    let messages = MessageLinks::default();
    let [old, new] = [1, 2].map(|since| Arc::new(IncomingLink::new(node_id(1), since)));
    messages.incoming.add(&old);
    messages.incoming.add(&new);
    assert!(old.open().is_none() && new.open().is_some());
    messages.incoming.remove(&old);
    assert_eq!(messages.incoming.all().iter().map(|link| link.since_unix_ms).collect::<Vec<_>>(), [2]);
}
