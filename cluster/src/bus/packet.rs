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

use super::wire::{Wire, read};
use crate::engine::Message;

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
    InterestAck = 18,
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
        PacketKind::InterestAck,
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
            PacketKind::InterestAck => "interest-heard",
            PacketKind::ClaimRequest => "claim-ask",
            PacketKind::ClaimAnswer => "claim-answer",
            PacketKind::Stopping => "stopping",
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
    pub(crate) fn len(&self) -> usize {
        PACKET_BYTES_MIN + self.body.len()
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
    let Some(mut head) = bytes.get(..HEAD_BYTES) else { return Ok(None) };
    if read(&mut head) != Ok(MAGIC) {
        return Err(PacketError::Magic);
    }
    let version = read(&mut head)?;
    if version != VERSION {
        return Err(PacketError::Version(version));
    }
    let number = read(&mut head)?;
    let kind =
        PacketKind::ALL.into_iter().find(|&kind| kind as u16 == number).ok_or(PacketError::Kind(number))?;
    // Checked before waiting for the body, so that an invalid length cannot use up memory.
    let length = u32::read(&mut head)?;
    if !(PACKET_BYTES_MIN..=bytes_max).contains(&(length as usize)) {
        return Err(PacketError::Length(length));
    }
    let Some(packet) = bytes.get(..length as usize) else { return Ok(None) };
    if read(&mut head) != Ok(crc(packet)) {
        return Err(PacketError::Crc);
    }
    let mut body = &packet[HEAD_BYTES..];
    Ok(Some(PacketFrame { kind, sender: read(&mut body)?, body }))
}

fn crc(packet: &[u8]) -> u32 {
    let mut crc = crc32fast::Hasher::new();
    crc.update(&packet[..CRC_AT]);
    crc.update(&packet[HEAD_BYTES..]);
    crc.finalize()
}

fn decode(frame: PacketFrame<'_>) -> Result<Packet, PacketError> {
    let PacketFrame { kind, sender, mut body } = frame;
    let message = read_message(kind, &mut body)?;
    if let Message::Ping(own) | Message::Pong(own) | Message::Meet(own) = &message
        && (own.address.port.max(own.address.tls_port) == 0 || own.address.bus_port == 0)
    {
        return Err(PacketError::Value("a sender without a port"));
    }
    if body.is_empty() { Ok(Packet { sender, message }) } else { Err(PacketError::Long) }
}

/// Encodes each message as its fields, in a packet of the kind with the same name.
macro_rules! messages {
    ($($name:ident $(($($field:ident),+))?,)*) => {
        impl PacketKind {
            /// Returns the kind of packet that carries `message`.
            pub fn for_message(message: &Message) -> PacketKind {
                match message { $(Message::$name { .. } => PacketKind::$name,)* }
            }
        }

        fn put_message(message: &Message, out: &mut Vec<u8>) {
            match message { $(Message::$name $(($($field),+))? => { $($($field.put(out);)+)? })* }
        }

        fn read_message(kind: PacketKind, body: &mut &[u8]) -> Result<Message, PacketError> {
            match kind {
                $(PacketKind::$name => {
                    $($(let $field = read(body)?;)+)?
                    Ok(Message::$name $(($($field),+))?)
                })*
                _ => Err(PacketError::Link(kind)),
            }
        }
    };
}

messages! {
    Ping(heartbeat), Pong(heartbeat), Meet(heartbeat), Fail(node), Update(claim),
    InSync(shard, set), Recorded(shard, ack),
    VoteRequest(request), Vote(vote), Handover, Resigned(term), Stopping,
    TransferQuery(query), TransferRefused(id), ClaimRequest(request), ClaimAnswer(id, is_granted),
}

/// Encodes an engine message.
pub fn encode(sender: NodeId, message: &Message) -> Bytes {
    let mut out = begin(sender, PacketKind::for_message(message), SlotSet::WIRE_BYTES + 256);
    put_message(message, &mut out);
    finish(out)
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
