//! The encoding of records and their items. See "Record" and "Item" in FORMAT.md.

use shared::limits::{ITEM_BYTES_MAX, RECORD_BYTES_TARGET};
use shared::slot::Slot;

use crate::dependency::Dependency;
use crate::header::HEADER_BYTES;

/// Record header size in bytes.
pub(crate) const RECORD_HEADER_BYTES: usize = 16;

/// Item header size in bytes.
pub(crate) const ITEM_HEADER_BYTES: usize = 6;

/// Maximum payload size in bytes. Items can be added to a record as long as it is below its target size.
const PAYLOAD_BYTES_MAX: usize = RECORD_BYTES_TARGET + ITEM_BYTES_MAX;

/// Reserved slot number for the table of cutoffs.
pub(crate) const CUTS_SLOT: u16 = u16::MAX;

/// Reserved slot number for dependencies.
pub(crate) const DEPENDENCY_SLOT: u16 = u16::MAX - 1;

/// The first 16 bytes of a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RecordHeader {
    pub(crate) crc: u32,
    /// Payload length in bytes.
    pub(crate) length: u32,
    pub(crate) offset: u64,
}

impl RecordHeader {
    #[inline]
    pub(crate) fn decode(bytes: &[u8; RECORD_HEADER_BYTES]) -> RecordHeader {
        let u32_at = |at: usize| u32::from_le_bytes(std::array::from_fn(|i| bytes[at + i]));
        let offset = u64::from_le_bytes(std::array::from_fn(|i| bytes[8 + i]));
        RecordHeader { crc: u32_at(0), length: u32_at(4), offset }
    }

    /// Validates this header, given its offset and the `remaining` bytes in the file. Returns the reason it
    /// is invalid, or `None` if it is valid.
    pub(crate) fn invalid_reason(&self, offset: u64, remaining: u64) -> Option<&'static str> {
        if !is_payload_length(self.length) {
            Some("invalid record length")
        } else if self.offset != offset {
            Some("record offset mismatch")
        } else if u64::from(self.length) > remaining {
            Some("the record extends past the end of the file")
        } else {
            None
        }
    }

    /// Returns true if these bytes could be the start of a record header at this offset. The input may be
    /// shorter than 16 bytes.
    pub(crate) fn is_valid_prefix(bytes: &[u8], offset: u64) -> bool {
        let length = bytes.get(4..).and_then(|rest| rest.first_chunk());
        length.is_none_or(|length| is_payload_length(u32::from_le_bytes(*length)))
            && bytes.get(8..).is_none_or(|rest| offset.to_le_bytes().starts_with(rest))
    }
}

fn is_payload_length(length: u32) -> bool {
    (ITEM_HEADER_BYTES..=PAYLOAD_BYTES_MAX).contains(&(length as usize))
}

/// Converts a file position to a log stream offset. `start` is the offset of the file's first record.
pub(crate) fn offset_at(byte: u64, start: u64) -> u64 {
    // Wrap instead of overflowing: only corruption yields a start near the maximum, and then no record is
    // valid.
    start.wrapping_add(byte - HEADER_BYTES as u64)
}

/// Computes a record's CRC from its header and payload, ignoring the header's CRC field.
pub(crate) fn record_crc(header: &[u8; RECORD_HEADER_BYTES], payload: &[u8]) -> u32 {
    crc_with_length(RecordHeader::decode(header).length, header, payload)
}

/// Computes a record's CRC using the given length instead of the length in the header.
pub(crate) fn crc_with_length(length: u32, header: &[u8; RECORD_HEADER_BYTES], payload: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&length.to_le_bytes());
    hasher.update(&header[8..]);
    hasher.update(payload);
    hasher.finalize()
}

/// Corrects a complete record whose CRC mismatch can be explained by a single flipped bit. Returns false if
/// it cannot.
pub(crate) fn correct_flipped_bit(record: &mut [u8]) -> bool {
    /// The CRC-32 polynomial, in reflected form.
    const POLYNOMIAL: u32 = 0xEDB8_8320;
    let Some((crc, covered)) = record.split_first_chunk_mut::<4>() else { return false };
    let difference = crc32fast::hash(covered) ^ u32::from_le_bytes(*crc);
    if difference.is_power_of_two() {
        *crc = crc32fast::hash(covered).to_le_bytes();
        return true;
    }
    // A CRC is linear, so the difference caused by a bit depends only on its distance from the end.
    let mut caused = 1_u32;
    for byte in covered.iter_mut().rev() {
        for bit in (0..8).rev() {
            caused = (caused >> 1) ^ ((caused & 1) * POLYNOMIAL);
            if caused == difference {
                *byte ^= 1 << bit;
                return true;
            }
        }
    }
    false
}

/// Fills in the CRC of each record in a sequence. The record lengths must already be set.
pub(crate) fn seal(mut records: &mut [u8]) {
    while let Some((header, rest)) = records.split_first_chunk_mut::<RECORD_HEADER_BYTES>() {
        let length = (RecordHeader::decode(header).length as usize).min(rest.len());
        let (payload, next) = rest.split_at_mut(length);
        let crc = record_crc(header, payload);
        header[..4].copy_from_slice(&crc.to_le_bytes());
        records = next;
    }
}

/// Returns the payload of the first record, which must have the given offset, or the reason it is invalid.
#[inline]
pub(crate) fn valid_payload(records: &[u8], offset: u64) -> Result<&[u8], &'static str> {
    let (raw, rest) = records.split_first_chunk().ok_or("the record's header is truncated")?;
    let header = RecordHeader::decode(raw);
    header.invalid_reason(offset, rest.len() as u64).map_or(Ok(()), Err)?;
    let payload = &rest[..header.length as usize];
    if record_crc(raw, payload) == header.crc { Ok(payload) } else { Err("record CRC mismatch") }
}

/// A logged mutation: its slot, its position in the log stream, and its bytes.
pub(crate) type LocatedEffect<'a> = (Slot, u64, &'a [u8]);

/// Parses the mutations from complete records that continue a range's log stream at `offset`, or returns an
/// error message.
pub(crate) fn parse_mutations(
    range: usize,
    mut offset: u64,
    mut records: &[u8],
) -> Result<Vec<LocatedEffect<'_>>, &'static str> {
    let mut items = Vec::new();
    while !records.is_empty() {
        let payload = valid_payload(records, offset)?;
        let first = offset + RECORD_HEADER_BYTES as u64;
        for item in Items::new(payload) {
            let item = item.map_err(|_| "the item lengths do not match the record length")?;
            if item.slot == DEPENDENCY_SLOT {
                Dependency::decode(item.bytes).ok_or("a dependency is malformed")?;
                continue;
            }
            let slot = Slot::new(item.slot).filter(|slot| slot.range() == range);
            let slot = slot.ok_or("an item's slot is outside the range")?;
            items.push((slot, first + item.at as u64, item.bytes));
        }
        records = &records[RECORD_HEADER_BYTES + payload.len()..];
        offset = first + payload.len() as u64;
    }
    Ok(items)
}

/// A single logged mutation or base file entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RecordItem<'a> {
    /// The raw slot number from the file. The reader checks that the slot belongs to the range.
    pub slot: u16,
    /// The item's byte offset in the payload.
    pub at: usize,
    /// The bytes encoded by the caller.
    pub bytes: &'a [u8],
}

/// Iterates over the items in a record's payload. If an item extends past the end of the payload, yields the
/// item's position as an error and stops.
#[derive(Debug, Clone)]
pub struct Items<'a> {
    payload: &'a [u8],
    at: usize,
}

impl<'a> Items<'a> {
    /// Iterates over the items of this payload.
    pub fn new(payload: &'a [u8]) -> Items<'a> {
        Items { payload, at: 0 }
    }
}

impl<'a> Iterator for Items<'a> {
    type Item = Result<RecordItem<'a>, usize>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        let at = self.at;
        let rest = self.payload.get(at..).filter(|rest| !rest.is_empty())?;
        let item = rest.split_first_chunk::<ITEM_HEADER_BYTES>().and_then(|(header, rest)| {
            let [slot_low, slot_high, length @ ..] = *header;
            let bytes = rest.get(..u32::from_le_bytes(length) as usize)?;
            Some(RecordItem { slot: u16::from_le_bytes([slot_low, slot_high]), at, bytes })
        });
        self.at = item.map_or(self.payload.len(), |item| at + ITEM_HEADER_BYTES + item.bytes.len());
        Some(item.ok_or(at))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn item(slot: u16, bytes: &[u8]) -> Vec<u8> {
        [&slot.to_le_bytes()[..], &(bytes.len() as u32).to_le_bytes(), bytes].concat()
    }

    #[test]
    fn yields_items_in_order_with_positions() {
        let payload = [item(7, b"one"), item(16_383, b""), item(0, b"three")].concat();
        let items: Vec<_> = Items::new(&payload).collect::<Result<_, _>>().unwrap();
        let read: Vec<_> = items.iter().map(|item| (item.slot, item.at, item.bytes)).collect();
        assert_eq!(read, [(7, 0, &b"one"[..]), (16_383, 9, b""), (0, 15, b"three")]);
    }

    #[test]
    fn error_for_truncated_item_includes_its_position() {
        let mut payload = [item(7, b"one"), item(8, b"two")].concat();
        payload.pop();
        let read: Vec<_> = Items::new(&payload).map(|item| item.map(|item| item.slot)).collect();
        assert_eq!(read, [Ok(7), Err(9)]);
    }

    #[test]
    fn corrects_any_single_flipped_bit_but_not_two() {
        let payload = item(7, b"a mutation");
        let mut whole = [&[0; 4][..], &(payload.len() as u32).to_le_bytes(), &[9; 8], &payload].concat();
        seal(&mut whole);
        for bit in 0..whole.len() * 8 {
            let mut record = whole.clone();
            record[bit / 8] ^= 1 << (bit % 8);
            let mut twice = record.clone();
            twice[(bit / 8 + 5) % whole.len()] ^= 1;
            assert!(correct_flipped_bit(&mut record) && record == whole, "{bit}");
            assert!(!correct_flipped_bit(&mut twice), "{bit}");
        }
    }

    proptest! {
        #[test]
        fn iteration_stays_in_bounds_for_any_payload(payload in proptest::collection::vec(any::<u8>(), 0..200)) {
            let mut end = 0;
            for item in Items::new(&payload) {
                let Ok(item) = item else { break };
                prop_assert_eq!(item.at, end);
                end = item.at + ITEM_HEADER_BYTES + item.bytes.len();
            }
            prop_assert!(end <= payload.len());
        }
    }
}
