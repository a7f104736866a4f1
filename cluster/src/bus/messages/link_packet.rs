//! Message link packets. Body layouts:
//!
//! - `Publisher`: the receiving node's ID.
//! - `Publish`: 4-byte channel length; channel; message.
//! - `Interest`: 8-byte version; 1 byte, set to 1 if there are patterns; 2,048 bytes of channel slots.
//! - `InterestChanges`: an 8-byte version and a 2-byte change count. Each change consists of a 2-byte slot
//!   number (16,384 for patterns) and a 1-byte flag that is 1 if the sender is now subscribed.
//! - `InterestAck`: 8-byte version.

use bytes::Bytes;
use shared::limits::{BUS_PACKET_BYTES_MAX, INTEREST_CHANGES_MAX, SLOTS};
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::super::packet::{PACKET_BYTES_MIN, PacketError, PacketFrame, PacketKind, begin, finish};
use super::super::wire::{self, Wire};
use crate::pubsub::interest::{InterestTopic, InterestUpdate, Topics};

/// Maximum size of a published message plus its channel, in bytes.
pub const PUBLISHED_BYTES_MAX: usize = BUS_PACKET_BYTES_MAX - PACKET_BYTES_MIN - 4;

/// Sentinel slot number for patterns.
const PATTERNS: u16 = SLOTS as u16;

/// The contents of one packet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LinkPacket<'p> {
    /// The first packet on a link. Declares that the sender will use the link to publish messages to the
    /// given node only.
    Publisher(NodeId),
    /// A message for a channel's subscribers.
    Publish {
        /// The channel.
        channel: &'p [u8],
        /// The message.
        payload: &'p [u8],
    },
    /// A full or incremental update to the sender's subscription interest set, with its version number.
    Interest(u64, InterestUpdate),
    /// Acknowledges a version of the interest set. The sender filters all subsequent messages using that
    /// version.
    Ack(u64),
}

/// Decodes a packet body.
///
/// # Errors
/// Fails if the frame is not a valid message link packet.
pub fn read(frame: PacketFrame<'_>) -> Result<LinkPacket<'_>, PacketError> {
    let mut rest = frame.body;
    let body = &mut rest;
    let packet = match frame.kind {
        PacketKind::Publisher => LinkPacket::Publisher(wire::read(body)?),
        PacketKind::Publish => {
            let channel = usize::try_from(u32::read(body)?).unwrap_or(usize::MAX);
            let channel = wire::take(body, channel)?;
            return Ok(LinkPacket::Publish { channel, payload: rest });
        }
        PacketKind::Interest => {
            let version = u64::read(body)?;
            let topics = Topics { patterns: wire::read(body)?, slots: wire::read(body)? };
            LinkPacket::Interest(version, InterestUpdate::Full(topics))
        }
        PacketKind::InterestChanges => {
            LinkPacket::Interest(u64::read(body)?, InterestUpdate::Changes(read_changes(body)?))
        }
        PacketKind::InterestAck => LinkPacket::Ack(u64::read(body)?),
        other => return Err(PacketError::Link(other)),
    };
    if rest.is_empty() { Ok(packet) } else { Err(PacketError::Long) }
}

fn read_changes(body: &mut &[u8]) -> Result<Vec<(InterestTopic, bool)>, PacketError> {
    let count = usize::from(u16::read(body)?);
    if count > INTEREST_CHANGES_MAX {
        return Err(PacketError::Value("too many changes"));
    }
    let mut changes = Vec::with_capacity(count);
    for _ in 0..count {
        let topic = match u16::read(body)? {
            PATTERNS => InterestTopic::Patterns,
            slot => InterestTopic::Slot(Slot::new(slot).ok_or(PacketError::Value("an invalid slot"))?),
        };
        changes.push((topic, wire::read(body)?));
    }
    Ok(changes)
}

/// Encodes the first packet of a link to `peer`.
pub fn encode_handshake(sender: NodeId, peer: NodeId) -> Bytes {
    let mut out = begin(sender, PacketKind::Publisher, NodeId::BYTES);
    out.extend_from_slice(peer.as_bytes());
    finish(out)
}

/// Encodes a published message. Returns `None` if it is larger than [`PUBLISHED_BYTES_MAX`].
pub fn encode_publish(sender: NodeId, channel: &[u8], payload: &[u8]) -> Option<Bytes> {
    if channel.len() + payload.len() > PUBLISHED_BYTES_MAX {
        return None;
    }
    let mut out = begin(sender, PacketKind::Publish, 4 + channel.len() + payload.len());
    out.extend_from_slice(&u32::try_from(channel.len()).ok()?.to_be_bytes());
    out.extend_from_slice(channel);
    out.extend_from_slice(payload);
    Some(finish(out))
}

/// The packet kind for this update.
pub fn kind(update: &InterestUpdate) -> PacketKind {
    match update {
        InterestUpdate::Full(_) => PacketKind::Interest,
        InterestUpdate::Changes(_) => PacketKind::InterestChanges,
    }
}

/// Encodes a full or incremental update to this node's subscription interest set, with its version number.
pub fn encode_interest(sender: NodeId, version: u64, update: &InterestUpdate) -> Bytes {
    let out = match update {
        InterestUpdate::Full(topics) => {
            let mut out = begin(sender, kind(update), 9 + SlotSet::WIRE_BYTES);
            out.extend_from_slice(&version.to_be_bytes());
            out.push(u8::from(topics.patterns));
            out.extend_from_slice(&topics.slots.to_wire());
            out
        }
        InterestUpdate::Changes(changes) => {
            let mut out = begin(sender, kind(update), 10 + 3 * changes.len());
            out.extend_from_slice(&version.to_be_bytes());
            // The caller limits the number of changes, so the count fits in a `u16`.
            let count = u16::try_from(changes.len()).unwrap_or(u16::MAX);
            out.extend_from_slice(&count.to_be_bytes());
            for &(topic, on) in changes {
                let number = match topic {
                    InterestTopic::Slot(slot) => slot.number(),
                    InterestTopic::Patterns => PATTERNS,
                };
                out.extend_from_slice(&number.to_be_bytes());
                out.push(u8::from(on));
            }
            out
        }
    };
    finish(out)
}

/// Encodes an acknowledgment of an interest version.
pub fn encode_interest_ack(sender: NodeId, version: u64) -> Bytes {
    let mut out = begin(sender, PacketKind::InterestAck, 8);
    out.extend_from_slice(&version.to_be_bytes());
    finish(out)
}
