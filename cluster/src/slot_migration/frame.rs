//! Frames exchanged during a slot migration, after `SLOTSYNC` and its reply. They use the replication frame
//! format ([`crate::replication::frame`]).

use shared::epoch::Epoch;
use shared::limits::EPOCH_MAX;
use shared::slot::Slot;

use crate::replication::frame::{open, patch_length};

/// Protocol version. Must match on both sides.
pub const VERSION: u64 = 1;

/// A frame sent by the source.
#[derive(Debug, PartialEq, Eq)]
pub enum SourceFrame<'a> {
    /// A slot's entries.
    Slot {
        /// The slot.
        slot: Slot,
        /// True for the slot's first chunk. Any data that the target already has in the slot is left over
        /// from an earlier attempt.
        first: bool,
        /// The entries in base file format, each with a four-byte length prefix.
        entries: &'a [u8],
    },
    /// A write to a slot whose entries have already been sent.
    Effect {
        /// The slot.
        slot: Slot,
        /// The write, encoded as one or more requests.
        effect: &'a [u8],
    },
    /// Requests a [`TargetFrame::Ack`] for everything sent so far.
    Sync {
        /// True if all nodes eligible for failover must persist the data before it is acknowledged.
        durable: bool,
    },
    /// Transfers the slots to the target. The source no longer serves or claims them.
    Take {
        /// The config epoch of this step.
        epoch: Epoch,
    },
}

/// A frame sent by the target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TargetFrame {
    /// Acknowledges everything before the [`SourceFrame::Sync`].
    Ack,
    /// The target now owns the slots.
    Taken {
        /// The config epoch in which the target claims the slots.
        epoch: Epoch,
    },
    /// The target rejects the slots or aborts the migration.
    Refused {
        /// The reason.
        why: String,
    },
}

const SLOT: u8 = 1;
const EFFECT: u8 = 2;
const SYNC: u8 = 3;
const TAKE: u8 = 4;
const ACK: u8 = 5;
const TAKEN: u8 = 6;
const REFUSED: u8 = 7;

/// Maximum response size, in bytes.
pub const ANSWER_BYTES_MAX: usize = 1_024;

impl SourceFrame<'_> {
    /// Appends the frame.
    pub fn encode(&self, out: &mut Vec<u8>) {
        match self {
            SourceFrame::Slot { slot, first, entries } => {
                let at = open(out, SLOT);
                out.extend_from_slice(&slot.number().to_le_bytes());
                out.push(u8::from(*first));
                out.extend_from_slice(entries);
                patch_length(out, at);
            }
            SourceFrame::Effect { slot, effect } => {
                let at = open(out, EFFECT);
                out.extend_from_slice(&slot.number().to_le_bytes());
                out.extend_from_slice(effect);
                patch_length(out, at);
            }
            SourceFrame::Sync { durable } => {
                let at = open(out, SYNC);
                out.push(u8::from(*durable));
                patch_length(out, at);
            }
            SourceFrame::Take { epoch } => {
                let at = open(out, TAKE);
                out.extend_from_slice(&epoch.0.to_le_bytes());
                patch_length(out, at);
            }
        }
    }

    /// Decodes the payload of a frame of type `kind`. Returns `None` if the payload is invalid.
    pub fn decode(kind: u8, bytes: &[u8]) -> Option<SourceFrame<'_>> {
        match kind {
            SLOT => {
                let (slot, rest) = parse_slot(bytes)?;
                let (first, entries) = rest.split_first()?;
                Some(SourceFrame::Slot { slot, first: parse_flag(*first)?, entries })
            }
            EFFECT => parse_slot(bytes).map(|(slot, effect)| SourceFrame::Effect { slot, effect }),
            SYNC => match bytes {
                [durable] => Some(SourceFrame::Sync { durable: parse_flag(*durable)? }),
                _ => None,
            },
            TAKE => Some(SourceFrame::Take { epoch: parse_epoch(bytes)? }),
            _ => None,
        }
    }
}

impl TargetFrame {
    /// Appends the frame.
    pub fn encode(&self, out: &mut Vec<u8>) {
        match self {
            TargetFrame::Ack => {
                let at = open(out, ACK);
                patch_length(out, at);
            }
            TargetFrame::Taken { epoch } => {
                let at = open(out, TAKEN);
                out.extend_from_slice(&epoch.0.to_le_bytes());
                patch_length(out, at);
            }
            TargetFrame::Refused { why } => {
                let at = open(out, REFUSED);
                let end = why.floor_char_boundary(ANSWER_BYTES_MAX);
                out.extend_from_slice(&why.as_bytes()[..end]);
                patch_length(out, at);
            }
        }
    }

    /// Decodes the payload of a frame of type `kind`. Returns `None` if the payload is invalid.
    pub fn decode(kind: u8, bytes: &[u8]) -> Option<TargetFrame> {
        match kind {
            ACK => bytes.is_empty().then_some(TargetFrame::Ack),
            TAKEN => Some(TargetFrame::Taken { epoch: parse_epoch(bytes)? }),
            REFUSED => Some(TargetFrame::Refused { why: std::str::from_utf8(bytes).ok()?.to_owned() }),
            _ => None,
        }
    }
}

fn parse_slot(bytes: &[u8]) -> Option<(Slot, &[u8])> {
    let (slot, rest) = bytes.split_first_chunk::<2>()?;
    Some((Slot::new(u16::from_le_bytes(*slot))?, rest))
}

fn parse_flag(byte: u8) -> Option<bool> {
    (byte < 2).then_some(byte == 1)
}

fn parse_epoch(bytes: &[u8]) -> Option<Epoch> {
    let number = u64::from_le_bytes(bytes.try_into().ok()?);
    (number <= EPOCH_MAX).then_some(Epoch(number))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::replication::frame::HEADER_BYTES;

    #[test]
    fn source_and_target_frames_round_trip() {
        let slot = Slot::new(5_000).unwrap();
        let frames = [
            SourceFrame::Slot { slot, first: true, entries: b"entries" },
            SourceFrame::Effect { slot, effect: b"effect" },
            SourceFrame::Sync { durable: true },
            SourceFrame::Take { epoch: Epoch(7) },
        ];
        for frame in frames {
            let mut bytes = Vec::new();
            frame.encode(&mut bytes);
            assert_eq!(SourceFrame::decode(bytes[0], &bytes[HEADER_BYTES..]), Some(frame));
        }
        let answers = [
            TargetFrame::Ack,
            TargetFrame::Taken { epoch: Epoch(9) },
            TargetFrame::Refused { why: "no".to_owned() },
        ];
        for answer in answers {
            let mut bytes = Vec::new();
            answer.encode(&mut bytes);
            assert_eq!(TargetFrame::decode(bytes[0], &bytes[HEADER_BYTES..]), Some(answer));
        }
    }

    proptest! {
        #[test]
        fn decoded_frames_reencode_to_same_bytes(kind: u8, bytes: Vec<u8>) {
            let mut again = Vec::new();
            if let Some(frame) = SourceFrame::decode(kind, &bytes) {
                frame.encode(&mut again);
                prop_assert_eq!((again[0], &again[HEADER_BYTES..]), (kind, &bytes[..]));
            }
            if let Some(answer) = TargetFrame::decode(kind, &bytes) {
                again.clear();
                answer.encode(&mut again);
                prop_assert_eq!((again[0], &again[HEADER_BYTES..]), (kind, &bytes[..]));
            }
        }
    }
}
