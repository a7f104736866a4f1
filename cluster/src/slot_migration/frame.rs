//! Frames exchanged during a slot migration, after `SLOTSYNC` and its reply. They use the replication frame
//! format ([`crate::replication::frame`]).

use shared::epoch::Epoch;
use shared::slot::Slot;

use crate::replication::codec::{Field, frames, put_frame};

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
    Rejected {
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

frames! {
    SourceFrame<'a>;
    SLOT => Self::Slot { slot, first, entries }
    EFFECT => Self::Effect { slot, effect }
    SYNC => Self::Sync { durable }
    TAKE => Self::Take { epoch }
}

frames! {
    TargetFrame;
    ACK => Self::Ack {}
    TAKEN => Self::Taken { epoch }
    REFUSED => Self::Rejected { why }
}

/// The rest of the frame, truncated to [`ANSWER_BYTES_MAX`].
impl Field<'_> for String {
    fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.as_bytes()[..self.floor_char_boundary(ANSWER_BYTES_MAX)]);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        String::from_utf8(std::mem::take(bytes).to_vec()).ok()
    }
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
            TargetFrame::Rejected { why: "no".to_owned() },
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
