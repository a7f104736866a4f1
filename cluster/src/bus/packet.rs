//! The packet format for bus messages.
//!
//! | bytes | field |
//! |---|---|
//! | 4 | `RDcb` |
//! | 2 | format version, 10 |
//! | 2 | kind |
//! | 4 | total packet length |
//! | 4 | CRC-32 of all other bytes of the packet |
//! | 20 | sender ID |
//! | … | body |
//!
//! Numbers are big-endian. A packet is fully validated before use: its length, its CRC, every field, and the
//! absence of trailing bytes. An invalid packet has no effect except to close its link. This module defines
//! gossip bodies; see [`super::messages::link_packet`] for message link bodies.

use bytes::{Buf, Bytes, BytesMut};
use shared::limits::{BUS_PACKET_BYTES_MAX, GOSSIP_PACKET_BYTES_MAX};
use shared::node_id::NodeId;
use shared::slot_set::SlotSet;

use super::wire::{
    PacketReader, put_address, put_epoch, put_hostname, put_in_sync_set, put_known_shards, put_optional,
    put_shard, put_terms,
};
use crate::engine::{
    Claim, ClaimRequest, GossipEntry, GossipedHealth, Heartbeat, InSyncAck, Message, TransferQuery, Vote,
    VoteRequest,
};
use crate::topology::{Address, RunId, TransferId};

const MAGIC: [u8; 4] = *b"RDcb";
const VERSION: u16 = 10;
const CRC_AT: usize = 12;
/// Size of the header that precedes the sender ID, in bytes.
const HEAD_BYTES: usize = 16;
/// Length of a packet with an empty body.
pub(super) const PACKET_BYTES_MIN: usize = HEAD_BYTES + NodeId::BYTES;

/// The packet kind. Its numeric value minus one is used as an index into the packet counters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u16)]
pub enum PacketKind {
    /// Requests a pong.
    Ping = 1,
    /// Reply to a ping or meet.
    Pong = 2,
    /// Request to join the cluster.
    Meet = 3,
    /// Reports that a node has failed.
    Fail = 4,
    /// Reply to a node that advertised stale slot ownership.
    Update = 5,
    /// A published message for subscribers.
    Publish = 6,
    /// A new in-sync set.
    InSync = 7,
    /// Confirms that the in-sync set has been recorded.
    Recorded = 8,
    /// Requests a vote.
    VoteRequest = 9,
    /// A vote.
    Vote = 10,
    /// Requests a handover from the primary.
    Handover = 11,
    /// Confirms that the primary has stepped down.
    Resigned = 12,
    /// Queries the outcome of a slot transfer.
    TransferQuery = 13,
    /// Reports that the target never took ownership of the slots.
    TransferRefused = 14,
    /// Identifies a message link that the sender will publish over.
    Publisher = 15,
    /// The sender's full interest set.
    Interest = 16,
    /// An incremental update to the sender's subscription interest set.
    InterestChanges = 17,
    /// Acknowledges an interest update.
    InterestHeard = 18,
    /// Requests permission to claim a slot.
    ClaimRequest = 19,
    /// Reply to a claim request.
    ClaimAnswer = 20,
    /// Announces that the sender is shutting down.
    Stopping = 21,
}

impl PacketKind {
    /// All kinds, in numeric order.
    pub const ALL: [PacketKind; 21] = [
        PacketKind::Ping,
        PacketKind::Pong,
        PacketKind::Meet,
        PacketKind::Fail,
        PacketKind::Update,
        PacketKind::Publish,
        PacketKind::InSync,
        PacketKind::Recorded,
        PacketKind::VoteRequest,
        PacketKind::Vote,
        PacketKind::Handover,
        PacketKind::Resigned,
        PacketKind::TransferQuery,
        PacketKind::TransferRefused,
        PacketKind::Publisher,
        PacketKind::Interest,
        PacketKind::InterestChanges,
        PacketKind::InterestHeard,
        PacketKind::ClaimRequest,
        PacketKind::ClaimAnswer,
        PacketKind::Stopping,
    ];

    /// The name shown in `CLUSTER INFO`.
    pub fn name(self) -> &'static str {
        match self {
            PacketKind::Ping => "ping",
            PacketKind::Pong => "pong",
            PacketKind::Meet => "meet",
            PacketKind::Fail => "fail",
            PacketKind::Update => "update",
            PacketKind::Publish => "publish",
            PacketKind::InSync => "note",
            PacketKind::Recorded => "noted",
            PacketKind::VoteRequest => "auth-req",
            PacketKind::Vote => "auth-ack",
            PacketKind::Handover => "mfstart",
            PacketKind::Resigned => "resigned",
            PacketKind::TransferQuery => "transfer-ask",
            PacketKind::TransferRefused => "transfer-never",
            PacketKind::Publisher => "publisher",
            PacketKind::Interest => "interest",
            PacketKind::InterestChanges => "interest-changes",
            PacketKind::InterestHeard => "interest-heard",
            PacketKind::ClaimRequest => "claim-ask",
            PacketKind::ClaimAnswer => "claim-answer",
            PacketKind::Stopping => "stopping",
        }
    }

    fn from_number(number: u16) -> Option<PacketKind> {
        PacketKind::ALL.into_iter().find(|&kind| kind as u16 == number)
    }

    /// Returns the packet kind for an engine message.
    pub fn for_message(message: &Message) -> PacketKind {
        match message {
            Message::Ping(_) => PacketKind::Ping,
            Message::Pong(_) => PacketKind::Pong,
            Message::Meet(_) => PacketKind::Meet,
            Message::Fail(_) => PacketKind::Fail,
            Message::Update(_) => PacketKind::Update,
            Message::InSync(..) => PacketKind::InSync,
            Message::Recorded(..) => PacketKind::Recorded,
            Message::VoteRequest(_) => PacketKind::VoteRequest,
            Message::Vote(_) => PacketKind::Vote,
            Message::Handover => PacketKind::Handover,
            Message::Stopping => PacketKind::Stopping,
            Message::Resigned(_) => PacketKind::Resigned,
            Message::TransferQuery(_) => PacketKind::TransferQuery,
            Message::TransferRefused(_) => PacketKind::TransferRefused,
            Message::ClaimRequest(_) => PacketKind::ClaimRequest,
            Message::ClaimAnswer(..) => PacketKind::ClaimAnswer,
        }
    }
}

/// One gossip message with its sender.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Packet {
    /// The sender's self-reported node ID.
    pub sender: NodeId,
    /// The payload.
    pub message: Message,
}

/// A packet whose header, length and CRC have been validated, but whose body has not been decoded yet.
#[derive(Debug, Clone, Copy)]
pub struct PacketFrame<'p> {
    /// The packet kind.
    pub kind: PacketKind,
    /// The sender's self-reported node ID.
    pub sender: NodeId,
    pub(super) body: &'p [u8],
}

impl PacketFrame<'_> {
    /// Total packet length in bytes.
    pub fn len(&self) -> usize {
        PACKET_BYTES_MIN + self.body.len()
    }

    /// Always returns false, because a packet is never empty.
    pub fn is_empty(&self) -> bool {
        false
    }
}

/// A packet decoding error.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum PacketError {
    /// Wrong magic bytes.
    #[error("not a cluster bus packet")]
    Magic,
    /// Unsupported format version.
    #[error("unsupported packet version {0} (expected {VERSION})")]
    Version(u16),
    /// Unknown packet kind.
    #[error("unknown packet type {0}")]
    Kind(u16),
    /// The sender is not the node that the link belongs to.
    #[error("packet from unexpected node {0}")]
    Sender(NodeId),
    /// The packet kind is not allowed on this type of link.
    #[error("packet type {0:?} is not allowed on this link")]
    Link(PacketKind),
    /// The packet is too large for this link type, or below the minimum length.
    #[error("invalid packet length: {0} bytes")]
    Length(u32),
    /// The packet was corrupted in transit.
    #[error("packet CRC mismatch")]
    Crc,
    /// The body is too short.
    #[error("packet body is too short")]
    Short,
    /// The body is too large.
    #[error("packet body is too long")]
    Long,
    /// A field has an invalid value.
    #[error("packet contains {0}")]
    Value(&'static str),
}

/// Consumes the next gossip packet. Returns `None` if it is incomplete.
///
/// # Errors
/// Fails if the input is not a valid packet. An invalid header is detected after the first 16 bytes.
pub fn next_gossip_packet(buffer: &mut BytesMut) -> Result<Option<Packet>, PacketError> {
    let Some(frame) = decode_frame(buffer)? else { return Ok(None) };
    let (packet, length) = (decode(frame)?, frame.len());
    buffer.advance(length);
    Ok(Some(packet))
}

/// Decodes the next packet, which must not be a published message. Returns `None` if it is incomplete.
///
/// # Errors
/// Fails if the input is not a valid packet. An invalid header is detected after the first 16 bytes.
pub fn decode_frame(bytes: &[u8]) -> Result<Option<PacketFrame<'_>>, PacketError> {
    decode_frame_with_limit(GOSSIP_PACKET_BYTES_MAX, bytes)
}

/// Decodes the next packet, which must not exceed `bytes_max` bytes. Returns `None` if the packet is
/// incomplete.
///
/// # Errors
/// Same as [`decode_frame`].
pub(super) fn decode_frame_with_limit(
    bytes_max: usize,
    bytes: &[u8],
) -> Result<Option<PacketFrame<'_>>, PacketError> {
    let Some(head) = bytes.first_chunk::<HEAD_BYTES>() else { return Ok(None) };
    let (kind, length) = check_header(head, bytes_max)?;
    let Some(packet) = bytes.get(..length) else { return Ok(None) };
    let told = u32::from_be_bytes([packet[12], packet[13], packet[14], packet[15]]);
    if crc(packet) != told {
        return Err(PacketError::Crc);
    }
    let (sender, body) =
        packet[HEAD_BYTES..].split_first_chunk::<{ NodeId::BYTES }>().ok_or(PacketError::Short)?;
    Ok(Some(PacketFrame { kind, sender: NodeId::from_bytes(*sender), body }))
}

fn check_header(head: &[u8; HEAD_BYTES], bytes_max: usize) -> Result<(PacketKind, usize), PacketError> {
    if head[..4] != MAGIC {
        return Err(PacketError::Magic);
    }
    let version = u16::from_be_bytes([head[4], head[5]]);
    if version != VERSION {
        return Err(PacketError::Version(version));
    }
    let kind = u16::from_be_bytes([head[6], head[7]]);
    let kind = PacketKind::from_number(kind).ok_or(PacketError::Kind(kind))?;
    let told = u32::from_be_bytes([head[8], head[9], head[10], head[11]]);
    match usize::try_from(told) {
        Ok(length) if (PACKET_BYTES_MIN..=bytes_max).contains(&length) => Ok((kind, length)),
        _ => Err(PacketError::Length(told)),
    }
}

fn crc(packet: &[u8]) -> u32 {
    let mut crc = crc32fast::Hasher::new();
    crc.update(&packet[..CRC_AT]);
    crc.update(&packet[HEAD_BYTES..]);
    crc.finalize()
}

fn decode(frame: PacketFrame<'_>) -> Result<Packet, PacketError> {
    let PacketFrame { kind, sender, body } = frame;
    let mut reader = PacketReader::new(body);
    let message = match kind {
        PacketKind::Ping => Message::Ping(decode_heartbeat(&mut reader)?),
        PacketKind::Pong => Message::Pong(decode_heartbeat(&mut reader)?),
        PacketKind::Meet => Message::Meet(decode_heartbeat(&mut reader)?),
        PacketKind::Fail => Message::Fail(reader.node_id()?),
        PacketKind::Update => Message::Update(Claim {
            node: reader.node_id()?,
            config_epoch: reader.epoch()?,
            shard: reader.shard()?,
            term: reader.epoch()?,
            slots: reader.slots()?,
        }),
        PacketKind::InSync => Message::InSync(reader.shard()?, reader.in_sync_set()?),
        PacketKind::Recorded => {
            let shard = reader.shard()?;
            let recorded =
                InSyncAck { term: reader.epoch()?, version: reader.u64()?, terms: reader.terms()? };
            Message::Recorded(shard, recorded)
        }
        PacketKind::VoteRequest => Message::VoteRequest(Box::new(VoteRequest {
            epoch: reader.epoch()?,
            shard: reader.shard()?,
            store: reader.store()?,
            slots: reader.slots()?,
            config_epoch: reader.epoch()?,
            in_sync: if reader.flag()? { Some(reader.in_sync_set()?) } else { None },
            manual: reader.flag()?,
            resigned: if reader.flag()? { Some(reader.epoch()?) } else { None },
        })),
        PacketKind::Vote => Message::Vote(Vote {
            epoch: reader.epoch()?,
            shard: reader.shard()?,
            recorded: reader.in_sync_set()?,
            others: reader.known_shards()?,
        }),
        PacketKind::Handover => Message::Handover,
        PacketKind::Stopping => Message::Stopping,
        PacketKind::Resigned => Message::Resigned(reader.epoch()?),
        PacketKind::TransferQuery => Message::TransferQuery(TransferQuery {
            id: TransferId(reader.node_id()?),
            slots: reader.slots()?,
        }),
        PacketKind::ClaimRequest => {
            Message::ClaimRequest(ClaimRequest { id: TransferId(reader.node_id()?), slot: reader.slot()? })
        }
        PacketKind::ClaimAnswer => Message::ClaimAnswer(TransferId(reader.node_id()?), reader.flag()?),
        PacketKind::TransferRefused => Message::TransferRefused(TransferId(reader.node_id()?)),
        PacketKind::Publish
        | PacketKind::Publisher
        | PacketKind::Interest
        | PacketKind::InterestChanges
        | PacketKind::InterestHeard => {
            return Err(PacketError::Link(kind));
        }
    };
    reader.finish()?;
    Ok(Packet { sender, message })
}

fn decode_heartbeat(reader: &mut PacketReader<'_>) -> Result<Heartbeat, PacketError> {
    Ok(Heartbeat {
        current_epoch: reader.epoch()?,
        config_epoch: reader.epoch()?,
        primary: if reader.flag()? { Some(reader.node_id()?) } else { None },
        shard: reader.shard()?,
        term: reader.epoch()?,
        candidate_epoch: reader.epoch()?,
        serving: reader.flag()?,
        offset: reader.u64()?,
        stamp: reader.u64()?,
        lease_ms: reader.u64()?,
        overruled: reader.flag()?,
        terms: reader.terms()?,
        priority: reader.u32()?,
        address: decode_own_address(reader)?,
        hostname: reader.hostname()?,
        keeps_log: reader.flag()?,
        run: RunId(reader.u64()?),
        up: reader.flag()?,
        slots: reader.slots()?,
        rumors: decode_gossip_entries(reader)?,
    })
}

fn decode_own_address(reader: &mut PacketReader<'_>) -> Result<Address, PacketError> {
    let address = reader.address()?;
    if address.port.max(address.tls_port) == 0 || address.bus_port == 0 {
        return Err(PacketError::Value("a sender without a port"));
    }
    Ok(address)
}

fn decode_gossip_entries(reader: &mut PacketReader<'_>) -> Result<Vec<GossipEntry>, PacketError> {
    let count = reader.count()?;
    let mut rumors = Vec::with_capacity(count);
    for _ in 0..count {
        let node = reader.node_id()?;
        let address = if reader.flag()? { Some(reader.address()?) } else { None };
        let health = match reader.u8()? {
            0 => GossipedHealth::Reachable,
            1 => GossipedHealth::Suspected,
            2 => GossipedHealth::Failed,
            _ => return Err(PacketError::Value("an unknown health state")),
        };
        rumors.push(GossipEntry { node, address, health });
    }
    Ok(rumors)
}

/// Encodes an engine message.
pub fn encode(sender: NodeId, message: &Message) -> Bytes {
    let mut out = begin(sender, PacketKind::for_message(message), SlotSet::WIRE_BYTES + 256);
    match message {
        Message::Ping(heartbeat) | Message::Pong(heartbeat) | Message::Meet(heartbeat) => {
            put_heartbeat(&mut out, heartbeat);
        }
        Message::Fail(node) => out.extend_from_slice(node.as_bytes()),
        Message::Update(claim) => {
            out.extend_from_slice(claim.node.as_bytes());
            put_epoch(&mut out, claim.config_epoch);
            put_shard(&mut out, claim.shard);
            put_epoch(&mut out, claim.term);
            out.extend_from_slice(&claim.slots.to_wire());
        }
        Message::InSync(shard, set) => {
            put_shard(&mut out, *shard);
            put_in_sync_set(&mut out, set);
        }
        Message::Recorded(shard, recorded) => {
            put_shard(&mut out, *shard);
            put_epoch(&mut out, recorded.term);
            out.extend_from_slice(&recorded.version.to_be_bytes());
            put_terms(&mut out, &recorded.terms);
        }
        Message::VoteRequest(request) => put_vote_request(&mut out, request),
        Message::Vote(vote) => {
            put_epoch(&mut out, vote.epoch);
            put_shard(&mut out, vote.shard);
            put_in_sync_set(&mut out, &vote.recorded);
            put_known_shards(&mut out, &vote.others);
        }
        Message::Handover | Message::Stopping => {}
        Message::Resigned(term) => put_epoch(&mut out, *term),
        Message::ClaimAnswer(id, may) => {
            out.extend_from_slice(id.0.as_bytes());
            out.push(u8::from(*may));
        }
        Message::ClaimRequest(request) => {
            out.extend_from_slice(request.id.0.as_bytes());
            out.extend_from_slice(&request.slot.number().to_be_bytes());
        }
        Message::TransferQuery(query) => {
            out.extend_from_slice(query.id.0.as_bytes());
            out.extend_from_slice(&query.slots.to_wire());
        }
        Message::TransferRefused(id) => out.extend_from_slice(id.0.as_bytes()),
    }
    finish(out)
}

fn put_heartbeat(out: &mut Vec<u8>, heartbeat: &Heartbeat) {
    put_epoch(out, heartbeat.current_epoch);
    put_epoch(out, heartbeat.config_epoch);
    put_optional(out, heartbeat.primary, |out, primary| out.extend_from_slice(primary.as_bytes()));
    put_shard(out, heartbeat.shard);
    put_epoch(out, heartbeat.term);
    put_epoch(out, heartbeat.candidate_epoch);
    out.push(u8::from(heartbeat.serving));
    out.extend_from_slice(&heartbeat.offset.to_be_bytes());
    out.extend_from_slice(&heartbeat.stamp.to_be_bytes());
    out.extend_from_slice(&heartbeat.lease_ms.to_be_bytes());
    out.push(u8::from(heartbeat.overruled));
    put_terms(out, &heartbeat.terms);
    out.extend_from_slice(&heartbeat.priority.to_be_bytes());
    put_address(out, heartbeat.address);
    put_hostname(out, &heartbeat.hostname);
    out.push(u8::from(heartbeat.keeps_log));
    out.extend_from_slice(&heartbeat.run.0.to_be_bytes());
    out.push(u8::from(heartbeat.up));
    out.extend_from_slice(&heartbeat.slots.to_wire());
    // The engine tracks at most CLUSTER_NODES_MAX nodes, so the count fits.
    let count = u16::try_from(heartbeat.rumors.len()).unwrap_or(u16::MAX);
    out.extend_from_slice(&count.to_be_bytes());
    for rumor in heartbeat.rumors.iter().take(usize::from(count)) {
        out.extend_from_slice(rumor.node.as_bytes());
        put_optional(out, rumor.address, put_address);
        out.push(match rumor.health {
            GossipedHealth::Reachable => 0,
            GossipedHealth::Suspected => 1,
            GossipedHealth::Failed => 2,
        });
    }
}

fn put_vote_request(out: &mut Vec<u8>, request: &VoteRequest) {
    put_epoch(out, request.epoch);
    put_shard(out, request.shard);
    out.extend_from_slice(request.store.as_bytes());
    out.extend_from_slice(&request.slots.to_wire());
    put_epoch(out, request.config_epoch);
    put_optional(out, request.in_sync.as_ref(), put_in_sync_set);
    out.push(u8::from(request.manual));
    put_optional(out, request.resigned, put_epoch);
}

/// Writes a packet header and reserves space for the body.
pub(super) fn begin(sender: NodeId, kind: PacketKind, body_bytes: usize) -> Vec<u8> {
    let mut out = Vec::with_capacity(PACKET_BYTES_MIN + body_bytes);
    out.extend_from_slice(&MAGIC);
    out.extend_from_slice(&VERSION.to_be_bytes());
    out.extend_from_slice(&(kind as u16).to_be_bytes());
    out.extend_from_slice(&[0; 8]);
    out.extend_from_slice(sender.as_bytes());
    out
}

/// Sets the length and the CRC.
pub(super) fn finish(mut out: Vec<u8>) -> Bytes {
    debug_assert!(out.len() <= BUS_PACKET_BYTES_MAX);
    let length = u32::try_from(out.len()).unwrap_or(u32::MAX);
    out[8..CRC_AT].copy_from_slice(&length.to_be_bytes());
    let crc = crc(&out);
    out[CRC_AT..HEAD_BYTES].copy_from_slice(&crc.to_be_bytes());
    out.into()
}

#[cfg(test)]
#[path = "packet_tests.rs"]
mod tests;
