//! Tests that valid packets are decoded and all other input is rejected.

use super::*;
use crate::engine::{
    Claim, ClaimRequest, GossipEntry, GossipedHealth, Heartbeat, InSyncAck, LogCondition, TransferQuery,
    Vote, VoteRequest,
};
use crate::topology::{Address, CopyId, InSyncSet, RunId, Shard, ShardId, ShardTerms, TransferId};
use persistence::StoreId;
use proptest::prelude::*;
use shared::epoch::Epoch;
use shared::limits::{EPOCH_MAX, GOSSIP_PACKET_BYTES_MAX, IN_SYNC_COPIES_MAX};
use shared::slot::Slot;

fn node_ids() -> impl Strategy<Value = NodeId> {
    any::<[u8; 20]>().prop_map(NodeId::from_bytes)
}

fn addresses() -> impl Strategy<Value = Address> {
    let ips = proptest::option::of(any::<std::net::IpAddr>());
    (ips, 1_u16.., any::<u16>(), 1_u16..).prop_map(|(ip, port, tls_port, bus_port)| Address {
        ip,
        port,
        tls_port,
        bus_port,
    })
}

fn slot_sets() -> impl Strategy<Value = SlotSet> {
    prop::collection::vec(0_u16..16_384, 0..20).prop_map(|n| n.into_iter().filter_map(Slot::new).collect())
}

fn epochs() -> impl Strategy<Value = Epoch> {
    (0..=EPOCH_MAX).prop_map(Epoch)
}

fn gossip_entries() -> impl Strategy<Value = GossipEntry> {
    let health = prop_oneof![
        Just(GossipedHealth::Reachable),
        Just(GossipedHealth::Suspected),
        Just(GossipedHealth::Failed)
    ];
    (node_ids(), proptest::option::of(addresses()), health).prop_map(|(node, address, health)| GossipEntry {
        node,
        address,
        health,
    })
}

fn heartbeats() -> impl Strategy<Value = Heartbeat> {
    let roles = (prop::option::of(node_ids()), shards(), epochs(), any::<bool>(), any::<u64>());
    let lease = (any::<u64>(), any::<u64>(), any::<bool>(), any::<u32>());
    let elections = (epochs(), terms());
    let epochs = (epochs(), epochs());
    let rumors = prop::collection::vec(gossip_entries(), 0..10);
    let hostnames = "[a-zA-Z0-9.-]{0,255}".prop_map(|name| name.parse().unwrap());
    let logs =
        prop::sample::select(vec![LogCondition::Disabled, LogCondition::Enabled, LogCondition::Restored]);
    let says = (addresses(), any::<u64>().prop_map(RunId), any::<bool>(), hostnames, logs);
    (epochs, roles, elections, lease, says, slot_sets(), rumors).prop_map(
        |(
            (current_epoch, config_epoch),
            role,
            (candidate_epoch, terms),
            (stamp, lease_ms, overruled, priority),
            (address, run, up, hostname, log),
            slots,
            rumors,
        )| {
            Heartbeat {
                current_epoch,
                config_epoch,
                primary: role.0,
                shard: role.1,
                term: role.2,
                candidate_epoch,
                serving: role.3,
                offset: role.4,
                stamp,
                lease_ms,
                overruled,
                terms,
                priority,
                address,
                hostname,
                log,
                run,
                up,
                slots,
                rumors,
            }
        },
    )
}

fn messages() -> impl Strategy<Value = Message> {
    prop_oneof![
        heartbeats().prop_map(Message::Ping),
        heartbeats().prop_map(Message::Pong),
        heartbeats().prop_map(Message::Meet),
        node_ids().prop_map(Message::Fail),
        (node_ids(), epochs(), shards(), epochs(), slot_sets()).prop_map(
            |(node, config_epoch, shard, term, slots)| Message::Update(Claim {
                node,
                config_epoch,
                shard,
                term,
                slots
            })
        ),
        (shards(), in_sync_sets()).prop_map(|(shard, set)| Message::InSync(shard, set)),
        (shards(), epochs(), any::<u64>(), terms()).prop_map(|(shard, term, version, terms)| {
            Message::Recorded(shard, InSyncAck { term, version, terms })
        }),
        vote_requests().prop_map(|request| Message::VoteRequest(Box::new(request))),
        (epochs(), shards(), in_sync_sets(), prop::collection::btree_map(shards(), known_shards(), 0..4))
            .prop_map(|(epoch, shard, recorded, others)| Message::Vote(Vote {
                epoch,
                shard,
                recorded,
                others
            })),
        prop_oneof![Just(Message::Handover), Just(Message::Stopping)],
        epochs().prop_map(Message::Resigned),
        (node_ids(), slot_sets())
            .prop_map(|(id, slots)| Message::TransferQuery(TransferQuery { id: TransferId(id), slots })),
        node_ids().prop_map(|id| Message::TransferRefused(TransferId(id))),
        (node_ids(), 0..16_384_u16).prop_map(|(id, slot)| {
            Message::ClaimRequest(ClaimRequest { id: TransferId(id), slot: Slot::new(slot).unwrap() })
        }),
        (node_ids(), any::<bool>()).prop_map(|(id, may)| Message::ClaimAnswer(TransferId(id), may)),
    ]
}

fn shards() -> impl Strategy<Value = ShardId> {
    node_ids().prop_map(ShardId)
}

fn terms() -> impl Strategy<Value = ShardTerms> {
    prop::collection::btree_map(shards(), epochs(), 0..4)
}

fn known_shards() -> impl Strategy<Value = Shard> {
    let votes = prop::collection::btree_map(node_ids(), epochs(), 0..3);
    (epochs(), votes, prop::option::of(in_sync_sets())).prop_map(|(term, votes, recorded)| Shard {
        term,
        votes,
        recorded,
    })
}

fn stores() -> impl Strategy<Value = StoreId> {
    any::<[u8; 20]>().prop_map(StoreId::from_bytes)
}

fn in_sync_sets() -> impl Strategy<Value = InSyncSet> {
    let copies = (node_ids(), stores()).prop_map(|(node, store)| CopyId { node, store });
    let copies = prop::collection::btree_set(copies, 0..=IN_SYNC_COPIES_MAX);
    (epochs(), any::<u64>(), copies).prop_map(|(term, version, copies)| InSyncSet { term, version, copies })
}

fn vote_requests() -> impl Strategy<Value = VoteRequest> {
    let resigned = prop::option::of(epochs());
    let in_sync = prop::option::of(in_sync_sets());
    (epochs(), shards(), stores(), slot_sets(), epochs(), in_sync, any::<bool>(), resigned).prop_map(
        |(epoch, shard, store, slots, config_epoch, in_sync, manual, resigned)| VoteRequest {
            epoch,
            shard,
            store,
            slots,
            config_epoch,
            in_sync,
            manual,
            resigned,
        },
    )
}

fn read(bytes: &[u8]) -> Result<Option<Packet>, PacketError> {
    next_gossip_packet(&mut BytesMut::from(bytes))
}

proptest! {
    #[test]
    fn packets_round_trip(sender in node_ids(), message in messages()) {
        let bytes = encode(sender, &message);
        prop_assert_eq!(read(&bytes), Ok(Some(Packet { sender, message })));
    }

    #[test]
    fn decoder_waits_for_a_complete_packet(
        sender in node_ids(), sent in prop::collection::vec(messages(), 1..5), pieces in 1_usize..5_000,
    ) {
        let bytes: Vec<u8> = sent.iter().flat_map(|m| encode(sender, m)).collect();
        let (mut buffer, mut got) = (BytesMut::new(), Vec::new());
        for piece in bytes.chunks(pieces) {
            buffer.extend_from_slice(piece);
            while let Some(packet) = next_gossip_packet(&mut buffer).unwrap() {
                got.push(packet.message);
            }
        }
        prop_assert_eq!(got, sent);
        prop_assert!(buffer.is_empty());
    }

    #[test]
    fn detects_any_flipped_bit(message in messages(), at: prop::sample::Index, bit in 0_u32..8) {
        let mut bytes = encode(NodeId::from_bytes([1; 20]), &message).to_vec();
        let at = at.index(bytes.len());
        bytes[at] ^= 1 << bit;
        // If the flipped bit increases the length field, the packet appears incomplete. The CRC check would
        // catch this once more data arrived.
        prop_assert!(!matches!(read(&bytes), Ok(Some(_))));
    }

    #[test]
    fn decoding_garbage_with_valid_header_and_crc_never_panics(
        kind in 0_u16..20, body in prop::collection::vec(any::<u8>(), 0..3_000),
    ) {
        let mut bytes = encode(NodeId::from_bytes([1; 20]), &Message::Fail(NodeId::from_bytes([2; 20]))).to_vec();
        bytes.truncate(PACKET_BYTES_MIN);
        bytes[6..8].copy_from_slice(&kind.to_be_bytes());
        bytes.extend_from_slice(&body);
        if let Ok(Some(Packet { sender, message })) = read(&finish(bytes.clone())) {
            prop_assert_eq!(encode(sender, &message), finish(bytes), "the encoding is canonical");
        }
    }

    #[test]
    fn decoder_never_accepts_random_bytes(bytes in prop::collection::vec(any::<u8>(), 16..200)) {
        prop_assume!(bytes[..4] != MAGIC);
        prop_assert_eq!(read(&bytes), Err(PacketError::Magic));
    }
}

#[test]
fn rejects_malicious_headers_without_waiting_for_body() {
    let good = encode(NodeId::from_bytes([1; 20]), &Message::Fail(NodeId::from_bytes([2; 20])));
    let with = |at: usize, bytes: &[u8]| {
        let mut bad = good[..HEAD_BYTES].to_vec();
        bad[at..at + bytes.len()].copy_from_slice(bytes);
        read(&bad).unwrap_err()
    };
    assert_eq!(with(4, &[0, 1]), PacketError::Version(1));
    for other in [VERSION - 1, VERSION + 1] {
        assert_eq!(with(4, &other.to_be_bytes()), PacketError::Version(other));
    }
    assert_eq!(with(6, &[0, 77]), PacketError::Kind(77));
    assert_eq!(with(8, &[0xFF; 4]), PacketError::Length(u32::MAX));
    assert_eq!(with(8, &[0, 0, 0, 3]), PacketError::Length(3));
    // Only published messages can be this large, and they are never sent over gossip links.
    let reported = GOSSIP_PACKET_BYTES_MAX as u32 + 1;
    assert_eq!(with(8, &reported.to_be_bytes()), PacketError::Length(reported));
}

#[test]
fn rejects_invalid_values_despite_valid_crc() {
    let heartbeat = Heartbeat {
        current_epoch: Epoch(EPOCH_MAX + 1),
        config_epoch: Epoch(0),
        primary: None,
        shard: ShardId(NodeId::from_bytes([1; 20])),
        term: Epoch(0),
        serving: true,
        offset: 0,
        stamp: 0,
        lease_ms: 0,
        overruled: false,
        terms: ShardTerms::new(),
        candidate_epoch: Epoch::default(),
        priority: 100,
        address: Address { ip: None, port: 1, tls_port: 0, bus_port: 2 },
        hostname: Default::default(),
        log: LogCondition::Enabled,
        run: RunId(0),
        up: true,
        slots: SlotSet::new(),
        rumors: Vec::new(),
    };
    let read_ping =
        |heartbeat: &Heartbeat| read(&encode(NodeId::from_bytes([1; 20]), &Message::Ping(heartbeat.clone())));
    assert_eq!(read_ping(&heartbeat), Err(PacketError::Value("an out-of-range epoch")));
    let portless = Heartbeat {
        current_epoch: Epoch(0),
        address: Address { bus_port: 2, ..Address::UNKNOWN },
        ..heartbeat
    };
    assert_eq!(read_ping(&portless), Err(PacketError::Value("a sender without a port")));
}

/// A ping packet in the format used before TLS support was added. The two strings are the bytes before and
/// after the empty slot set.
const PING_BEFORE_TLS: [&str; 2] = [
    "52446362000a0001000008cefc73f272010101010101010101010101010101010101010100000000000000070000000000000003\
     010202020202020202020202020202020202020202030303030303030303030303030303030303030300000000000000000000\
     0000000000000100000000000012340000000000000005000000000000000600000000000064040a0000011b58426800010000\
     00000000000901",
    "000104040404040404040404040404040404040404040106000000000000000000000000000000011b59426901",
];

#[test]
fn plaintext_addresses_are_compatible_with_pre_tls_nodes() {
    let [front, back] = PING_BEFORE_TLS.map(|digits| {
        let byte = |at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap();
        (0..digits.len()).step_by(2).map(byte).collect::<Vec<_>>()
    });
    let old = [&front[..], &[0; SlotSet::WIRE_BYTES], &back].concat();
    let Packet { sender, message } = read(&old).unwrap().unwrap();
    let Message::Ping(heartbeat) = &message else { panic!("{message:?}") };
    let address = |ip: &str, port| Address {
        ip: Some(ip.parse().unwrap()),
        port,
        tls_port: 0,
        bus_port: port + 10_000,
    };
    assert_eq!(heartbeat.address, address("10.0.0.1", 7_000));
    assert_eq!(heartbeat.rumors[0].address, Some(address("::1", 7_001)));
    assert_eq!(encode(sender, &message)[..], old, "this node writes the same bytes");
}

/// Pins the field order, which round trips cannot check because encoding and decoding share it.
#[test]
fn vote_request_layout_is_stable() {
    let (node, store) = (NodeId::from_bytes([1; _]), StoreId::from_bytes([2; _]));
    let in_sync = InSyncSet { term: Epoch(5), version: 6, copies: [CopyId { node, store }].into() };
    let request = VoteRequest {
        epoch: Epoch(3),
        shard: ShardId(node),
        store,
        slots: SlotSet::new(),
        config_epoch: Epoch(4),
        in_sync: Some(in_sync),
        manual: false,
        resigned: Some(Epoch(7)),
    };
    let (number, copy) = (u64::to_be_bytes, [&node.as_bytes()[..], store.as_bytes()].concat());
    let head = [&number(3)[..], &copy, &[0; SlotSet::WIRE_BYTES], &number(4)].concat();
    let expected = [&head[..], &[1], &number(5), &number(6), &[1], &copy, &[0, 1], &number(7)].concat();
    assert_eq!(encode(node, &Message::VoteRequest(Box::new(request)))[PACKET_BYTES_MIN..], expected);
}
