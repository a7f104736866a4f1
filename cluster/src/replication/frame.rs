//! Frames exchanged in both directions on a replication link, after the initial request and its one-line
//! reply.
//!
//! A frame consists of a one-byte type, a four-byte length, and a payload. Numbers are little-endian. The
//! connection is closed if the length exceeds [`FRAME_BYTES_MAX`].

use shared::limits::{ITEM_BYTES_MAX, RANGES, RECORD_BYTES_TARGET, SLOTS_PER_RANGE};
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::codec::{Field, fixed_size, frames, put_frame};
use crate::node::replicas::Ack;

/// Link protocol version. Must match on both sides.
pub const LINK_VERSION: u64 = 7;

/// Frame header length, in bytes.
pub const HEADER_BYTES: usize = 5;

/// Maximum frame size in bytes. This is large enough for a record that contains a single item of the maximum
/// size.
pub const FRAME_BYTES_MAX: usize = ITEM_BYTES_MAX + RECORD_BYTES_TARGET + 4096;

/// Bytes per slot in [`RangeDigests`].
const SLOT_DIGEST_BYTES: usize = 18;

/// Maximum size of a frame from a replica, in bytes. This is large enough for all the digests of one range.
pub const RANGE_DIGESTS_BYTES_MAX: usize = 1 + SLOTS_PER_RANGE * SLOT_DIGEST_BYTES;

/// Sentinel end offset for a range that is incomplete or has diverged on the replica. It is never a valid log
/// offset.
pub const INCOMPLETE: u64 = u64::MAX;

/// The sync strategy for a range.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SyncMode {
    /// The primary sends its log starting at the offset where the replica's log ends.
    Partial,
    /// The primary sends the entries of the slots that differ from the replica's [`RangeDigests`].
    Full,
}

/// A summary of a slot's contents.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SlotDigest {
    /// Number of keys.
    pub held: u64,
    /// Sum of the key digests.
    pub digest: u64,
}

/// A frame sent by the primary.
#[derive(Debug, PartialEq, Eq)]
pub enum PrimaryFrame<'a> {
    /// The first frame: the primary's log history and end offsets, and each range's sync mode.
    Plan {
        /// The log history, encoded by `persistence::History`.
        history: &'a [u8],
        /// Log end offset for each range.
        ends: [u64; RANGES],
        /// The mode for each range.
        modes: [SyncMode; RANGES],
    },
    /// Records from a range's log.
    Records {
        /// The range index, from 0 to 15.
        range: usize,
        /// Complete records.
        bytes: &'a [u8],
    },
    /// Starts a range's full sync. Its log is streamed from `start`.
    Begin {
        /// The range index, from 0 to 15.
        range: usize,
        /// An offset in the range's log.
        start: u64,
    },
    /// A slot's entries as of log offset `cut`. Later frames may carry more entries for the same slot.
    Slot {
        /// The slot.
        slot: Slot,
        /// An offset in the range's log.
        cut: u64,
        /// The entries, each with a four-byte length prefix.
        entries: &'a [u8],
    },
    /// The replica's data for this slot matches the primary's as of log offset `cut`, so the replica keeps
    /// it.
    Same {
        /// The slot.
        slot: Slot,
        /// An offset in the range's log.
        cut: u64,
    },
    /// Ends a range's full sync.
    End {
        /// The range index, from 0 to 15.
        range: usize,
    },
    /// The shard's owned and migrating slots. The replica persists this before acknowledging a later
    /// generation.
    Shard {
        /// The epoch in which the primary claims the slots.
        config_epoch: u64,
        /// The shard's slots, encoded by `SlotSet::to_wire`.
        slots: &'a [u8; SlotSet::WIRE_BYTES],
        /// The slot transfers in `nodes.conf` format, including slots that are being migrated key by key.
        transfers: &'a [u8],
    },
    /// The digest of a slot, or some of its keys, as of offset `cut` in the range's log.
    Digest {
        /// The slot.
        slot: Slot,
        /// An offset in the range's log.
        cut: u64,
        /// Number of keys in the slot.
        held: u64,
        /// Sum of the key digests.
        digest: u64,
        /// The keys covered by the digest, each with a four-byte length prefix. Empty if the digest covers
        /// the entire slot.
        keys: &'a [u8],
    },
    /// The primary has sent everything up to this generation. The replica replies with an [`Ack`].
    Generation {
        /// A generation of the primary's store.
        generation: u64,
        /// The generation that the replica must persist before a waiting client can continue.
        wanted: u64,
    },
}

/// A replica's digests for a range that needs a full sync. After receiving the sync plan, the replica sends
/// one of these frames for each range to be fully synced, in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RangeDigests {
    /// The range index, from 0 to 15.
    pub range: usize,
    /// Non-empty slots, in order.
    pub slots: Vec<(Slot, SlotDigest)>,
}

const PLAN: u8 = 1;
const RECORDS: u8 = 2;
const BEGIN: u8 = 3;
const SLOT: u8 = 4;
const END: u8 = 5;
const GENERATION: u8 = 6;
const ACK: u8 = 7;
const SHARD: u8 = 8;
const DIGEST: u8 = 9;
const SAME: u8 = 10;
const RANGE_DIGESTS: u8 = 11;

frames! {
    PrimaryFrame<'a>;
    PLAN => Self::Plan { ends, modes, history }
    RECORDS => Self::Records { range, bytes }
    BEGIN => Self::Begin { range, start }
    SLOT => Self::Slot { slot, cut, entries }
    SAME => Self::Same { slot, cut }
    END => Self::End { range }
    SHARD => Self::Shard { config_epoch, slots, transfers }
    DIGEST => Self::Digest { slot, cut, held, digest, keys }
    GENERATION => Self::Generation { generation, wanted }
}

frames! { Ack; ACK => Ack { applied, durable, offset } }

fixed_size! {
    SyncMode: |mode| [u8::from(mode == SyncMode::Full)],
        |[byte]| [SyncMode::Partial, SyncMode::Full].get(usize::from(byte)).copied();
}

impl RangeDigests {
    /// Returns a slot's digest.
    pub fn for_slot(&self, slot: Slot) -> SlotDigest {
        let found = self.slots.binary_search_by_key(&slot.index(), |(slot, _)| slot.index());
        found.map_or(SlotDigest::default(), |at| self.slots[at].1)
    }

    /// Appends the frame.
    pub fn encode(&self, out: &mut Vec<u8>) {
        put_frame(out, RANGE_DIGESTS, |out| {
            self.range.put(out);
            for (slot, SlotDigest { held, digest }) in &self.slots {
                slot.put(out);
                held.put(out);
                digest.put(out);
            }
        });
    }

    /// Decodes the payload of a frame of type `kind`. Returns `None` if the payload is invalid.
    pub fn decode(kind: u8, mut bytes: &[u8]) -> Option<RangeDigests> {
        let range = usize::take(&mut bytes).filter(|_| kind == RANGE_DIGESTS)?;
        let mut slots = Vec::new();
        while !bytes.is_empty() {
            let slot = Slot::take(&mut bytes).filter(|slot| slot.range() == range)?;
            let held = u64::take(&mut bytes).filter(|held| *held > 0)?;
            slots.push((slot, SlotDigest { held, digest: u64::take(&mut bytes)? }));
        }
        slots.is_sorted_by(|(a, _), (b, _)| a.index() < b.index()).then_some(RangeDigests { range, slots })
    }
}

/// Returns the first frame's kind and end offset, or `None` if it is incomplete.
///
/// # Errors
///
/// Returns [`FrameTooLarge`] if the payload size in bytes exceeds the limit given by `most`.
pub fn peek(bytes: &[u8], most: usize) -> Result<Option<(u8, usize)>, FrameTooLarge> {
    let Some((kind, rest)) = bytes.split_first() else { return Ok(None) };
    let Some((len, rest)) = rest.split_first_chunk() else { return Ok(None) };
    let len = u32::from_le_bytes(*len) as usize;
    if len > most {
        return Err(FrameTooLarge);
    }
    Ok((rest.len() >= len).then_some((*kind, HEADER_BYTES + len)))
}

/// A frame exceeds the size limit.
#[derive(Debug, PartialEq, Eq)]
pub struct FrameTooLarge;

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn frames_round_trip() {
        let slot = Slot::new(5_000).unwrap();
        let mut modes = [SyncMode::Partial; RANGES];
        modes[3] = SyncMode::Full;
        let frames = [
            PrimaryFrame::Plan {
                history: b"text",
                ends: std::array::from_fn(|range| range as u64 * 7),
                modes,
            },
            PrimaryFrame::Records { range: 15, bytes: b"records" },
            PrimaryFrame::Begin { range: 0, start: u64::MAX },
            PrimaryFrame::Slot { slot, cut: 9, entries: b"" },
            PrimaryFrame::Same { slot, cut: 9 },
            PrimaryFrame::End { range: 4 },
            PrimaryFrame::Shard { config_epoch: 3, slots: &[7; SlotSet::WIRE_BYTES], transfers: b"text" },
            PrimaryFrame::Digest { slot, cut: 9, held: 2, digest: u64::MAX, keys: b"keys" },
            PrimaryFrame::Generation { generation: 5, wanted: 0 },
        ];
        let mut bytes = Vec::new();
        frames.iter().for_each(|frame| frame.encode(&mut bytes));
        let ack = Ack { applied: 3, durable: 2, offset: 1 };
        ack.encode(&mut bytes);
        let mut rest = &bytes[..];
        for frame in &frames {
            for cut in 0..HEADER_BYTES {
                assert_eq!(peek(&rest[..cut], FRAME_BYTES_MAX), Ok(None));
            }
            let (kind, end) = peek(rest, FRAME_BYTES_MAX).unwrap().unwrap();
            assert_eq!(PrimaryFrame::decode(kind, &rest[HEADER_BYTES..end]).as_ref(), Some(frame));
            rest = &rest[end..];
        }
        let (kind, end) = peek(rest, FRAME_BYTES_MAX).unwrap().unwrap();
        assert_eq!((Ack::decode(kind, &rest[HEADER_BYTES..]), end), (Some(ack), rest.len()));
        let digests = RangeDigests {
            range: slot.range(),
            slots: vec![(slot, SlotDigest { held: 2, digest: u64::MAX })],
        };
        let mut bytes = Vec::new();
        digests.encode(&mut bytes);
        assert_eq!(RangeDigests::decode(bytes[0], &bytes[HEADER_BYTES..]).as_ref(), Some(&digests));
        assert_eq!(digests.for_slot(slot).held, 2);
        assert_eq!(digests.for_slot(Slot::new(5_001).unwrap()), SlotDigest::default());
        assert_eq!(peek(&[RECORDS, 0xff, 0xff, 0xff, 0xff], FRAME_BYTES_MAX), Err(FrameTooLarge));
    }

    proptest! {
        #[test]
        fn decoded_frames_reencode_to_same_bytes(kind: u8, bytes: Vec<u8>) {
            if let Some(frame) = PrimaryFrame::decode(kind, &bytes) {
                let mut again = Vec::new();
                frame.encode(&mut again);
                prop_assert_eq!((again[0], &again[HEADER_BYTES..]), (kind, &bytes[..]));
            }
        }

        #[test]
        fn range_digests_accept_only_canonical_encoding(
            range in 0..RANGES,
            held in prop::collection::btree_map(0..SLOTS_PER_RANGE, (1_u64.., any::<u64>()), 0..40),
            flipped: prop::sample::Index, cut: prop::sample::Index,
        ) {
            let first = range * SLOTS_PER_RANGE;
            let slots = held.iter().map(|(slot, (held, digest))| {
                (Slot::new((first + slot) as u16).unwrap(), SlotDigest { held: *held, digest: *digest })
            });
            let digests = RangeDigests { range, slots: slots.collect() };
            let mut bytes = Vec::new();
            digests.encode(&mut bytes);
            let bytes = bytes.split_off(HEADER_BYTES);
            prop_assert_eq!(RangeDigests::decode(RANGE_DIGESTS, &bytes), Some(digests));
            prop_assert_eq!(RangeDigests::decode(ACK, &bytes), None);
            let end = cut.index(bytes.len());
            prop_assert_eq!(RangeDigests::decode(RANGE_DIGESTS, &bytes[..end]).is_some(), end > 0 && (end - 1) % SLOT_DIGEST_BYTES == 0);
            let mut other = bytes.clone();
            other[flipped.index(bytes.len())] ^= 0x80;
            if let Some(read) = RangeDigests::decode(RANGE_DIGESTS, &other) {
                let mut again = Vec::new();
                read.encode(&mut again);
                prop_assert_eq!(&again[HEADER_BYTES..], &other[..]);
            }
        }
    }
}
