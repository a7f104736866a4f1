//! The journal format. See FORMAT.md, "Journal".

use std::ops::Range;

use shared::limits::{JOURNAL_BYTES_MAX, RANGES};

use crate::header::{Header, HeaderError, HeaderKind};
use crate::record::{ITEM_HEADER_BYTES, Items, RECORD_HEADER_BYTES, RecordHeader, seal, valid_payload};

/// Alignment of headers and records in bytes, so that a torn write never damages an older record.
pub(super) const PAGE_BYTES: usize = 4096;

/// File position of the first record, after the two headers.
pub(super) const FIRST_RECORD: u64 = 2 * PAGE_BYTES as u64;

/// The amount by which the offset of a given file position increases with each pass through the journal.
const PASS_STRIDE: u64 = 4 * 1024 * 1024;

/// Size in bytes of a [`JournalChunk`] header, which holds an incremental file's number and a position in
/// that file.
const PIECE_HEADER_BYTES: usize = 16;

/// A chunk of an incremental file, stored in the journal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct JournalChunk<'a> {
    pub(super) range: usize,
    /// The number in the file name.
    pub(super) number: u64,
    /// Start position in the incremental file.
    pub(super) at: u64,
    pub(super) bytes: &'a [u8],
}

/// A journal decoding error.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum JournalError {
    /// The journal is corrupt at this byte.
    Damaged(u64, &'static str),
    /// The journal is valid but has an unsupported version.
    Version(u16),
}

impl<'a> JournalChunk<'a> {
    /// Returns the encoded size in bytes of a chunk with the given data length.
    pub(super) fn encoded_len(bytes: u64) -> u64 {
        (ITEM_HEADER_BYTES + PIECE_HEADER_BYTES) as u64 + bytes
    }

    /// Appends a zero-filled chunk and returns the position of its data in the record. The chunk must fit in
    /// a journal.
    pub(super) fn begin(record: &mut Vec<u8>, range: usize, number: u64, stretch: &Range<u64>) -> usize {
        let bytes = (stretch.end - stretch.start) as usize;
        record.extend_from_slice(&(range as u16).to_le_bytes());
        record.extend_from_slice(&((PIECE_HEADER_BYTES + bytes) as u32).to_le_bytes());
        record.extend_from_slice(&number.to_le_bytes());
        record.extend_from_slice(&stretch.start.to_le_bytes());
        let room = record.len();
        record.resize(room + bytes, 0);
        room
    }

    fn decode(slot: u16, item: &'a [u8]) -> Option<JournalChunk<'a>> {
        let range = Some(usize::from(slot)).filter(|range| *range < RANGES)?;
        let (number, rest) = item.split_first_chunk()?;
        let (at, bytes) = rest.split_first_chunk()?;
        let (number, at) = (u64::from_le_bytes(*number), u64::from_le_bytes(*at));
        at.checked_add(bytes.len() as u64)?;
        Some(JournalChunk { range, number, at, bytes })
    }
}

/// Returns the file position of the header for the given pass.
pub(super) fn header_position(pass: u64) -> u64 {
    pass % 2 * PAGE_BYTES as u64
}

/// Returns the offset of the record at the given file position and pass. The same position has a different
/// offset in each pass.
pub(super) fn offset_at(pass: u64, at: u64) -> u64 {
    (pass * PASS_STRIDE).wrapping_add(at)
}

/// Returns the on-disk length of a record whose chunks total this many bytes, or `None` if it is too large
/// for any journal.
pub(super) fn record_len(pieces: u64) -> Option<u64> {
    let length = (RECORD_HEADER_BYTES as u64 + pieces).next_multiple_of(PAGE_BYTES as u64);
    (length <= JOURNAL_BYTES_MAX as u64).then_some(length)
}

/// Appends a record header. [`end_record`] sets its CRC.
pub(super) fn begin_record(record: &mut Vec<u8>, offset: u64, pieces: u64) {
    record.extend_from_slice(&[0; 4]);
    record.extend_from_slice(&(pieces as u32).to_le_bytes());
    record.extend_from_slice(&offset.to_le_bytes());
}

pub(super) fn end_record(record: &mut Vec<u8>, length: u64) {
    seal(record);
    record.resize(length as usize, 0);
}

/// Returns the chunks written since the journal was last reset, in the order they became durable. A partially
/// written final record is skipped, since it was never reported as durable.
pub(super) fn read_chunks(journal: &[u8]) -> Result<Vec<JournalChunk<'_>>, JournalError> {
    let pass = last_pass(journal)?;
    let (mut pieces, mut at) = (Vec::new(), FIRST_RECORD as usize);
    while let Some((offset, payload)) = record(journal, at)
        && offset == offset_at(pass, at as u64)
    {
        for piece in chunks(payload) {
            pieces.push(
                piece.ok_or(JournalError::Damaged(at as u64, "the record contains no increment data"))?,
            );
        }
        at += (RECORD_HEADER_BYTES + payload.len()).next_multiple_of(PAGE_BYTES);
    }
    let later =
        |page: usize| record(journal, page).is_some_and(|(offset, _)| offset >= offset_at(pass, page as u64));
    if (at..journal.len()).step_by(PAGE_BYTES).any(later) {
        return Err(JournalError::Damaged(at as u64, "a complete record follows an incomplete one"));
    }
    Ok(pieces)
}

/// Returns the chunks of all valid records, including those from earlier passes. Incremental files are
/// append-only, so old chunks are still correct.
pub(super) fn read_all_chunks(journal: &[u8]) -> Vec<JournalChunk<'_>> {
    let (mut pieces, mut at) = (Vec::new(), FIRST_RECORD as usize);
    while at < journal.len() {
        let payload = record(journal, at).map_or(&[][..], |(_, payload)| payload);
        pieces.extend(chunks(payload).flatten());
        at += (RECORD_HEADER_BYTES + payload.len()).next_multiple_of(PAGE_BYTES);
    }
    pieces
}

/// Decodes the items of a record. Yields `None` for a malformed item.
fn chunks(payload: &[u8]) -> impl Iterator<Item = Option<JournalChunk<'_>>> {
    Items::new(payload).map(|item| item.ok().and_then(|item| JournalChunk::decode(item.slot, item.bytes)))
}

/// Returns the current pass, which is the most recent pass with a valid header.
fn last_pass(journal: &[u8]) -> Result<u64, JournalError> {
    let mut last = None;
    for pass in [0, 1] {
        let page = journal.get(header_position(pass) as usize..).unwrap_or_default();
        match Header::decode(HeaderKind::Journal, page) {
            // Far below the maximum, so that offsets never overflow.
            Ok(Header { number, .. }) if number % 2 == pass && number < u64::from(u32::MAX) => {
                last = last.max(Some(number));
            }
            Err(HeaderError::Version(found)) => return Err(JournalError::Version(found)),
            Ok(_) | Err(HeaderError::Unreadable) => {}
        }
    }
    last.ok_or(JournalError::Damaged(0, "both headers are corrupt"))
}

/// Returns the offset and payload of a valid record at this position, from any pass.
fn record(journal: &[u8], at: usize) -> Option<(u64, &[u8])> {
    let rest = journal.get(at..)?;
    let offset = RecordHeader::decode(rest.first_chunk()?).offset;
    if offset % PASS_STRIDE != at as u64 % PASS_STRIDE {
        return None;
    }
    Some((offset, valid_payload(rest, offset).ok()?))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::sample::Index;
    use rustidocs_runtime::rng::Rng;

    use super::*;

    fn write(journal: &mut [u8], at: u64, bytes: &[u8]) {
        journal[at as usize..][..bytes.len()].copy_from_slice(bytes);
    }

    fn header(pass: u64) -> [u8; 32] {
        Header { kind: HeaderKind::Journal, range: 0, number: pass, start: offset_at(pass, FIRST_RECORD) }
            .encode()
    }

    /// Builds a record that contains a single chunk.
    fn single_chunk_record(pass: u64, at: u64, bytes: &[u8]) -> Vec<u8> {
        let pieces = JournalChunk::encoded_len(bytes.len() as u64);
        let mut record = Vec::new();
        begin_record(&mut record, offset_at(pass, at), pieces);
        let room = JournalChunk::begin(&mut record, 3, 7, &(at..at + bytes.len() as u64));
        record[room..].copy_from_slice(bytes);
        end_record(&mut record, record_len(pieces).unwrap());
        record
    }

    /// Builds a journal from each pass's payloads. Also returns the record positions of its last pass.
    fn journal(passes: &[Vec<Vec<u8>>]) -> (Vec<u8>, Vec<u64>) {
        let (mut journal, mut places) = (vec![0; 64 * PAGE_BYTES], Vec::new());
        for (pass, texts) in passes.iter().enumerate() {
            let (pass, mut at) = (pass as u64, FIRST_RECORD);
            write(&mut journal, header_position(pass), &header(pass));
            places.clear();
            for text in texts {
                let record = single_chunk_record(pass, at, text);
                write(&mut journal, at, &record);
                places.push(at);
                at += record.len() as u64;
            }
        }
        (journal, places)
    }

    fn payloads(journal: &[u8]) -> Result<Vec<Vec<u8>>, JournalError> {
        read_chunks(journal).map(|pieces| pieces.iter().map(|piece| piece.bytes.to_vec()).collect())
    }

    fn passes() -> impl Strategy<Value = Vec<Vec<Vec<u8>>>> {
        // A per-byte strategy would take far longer than the code under test.
        let text = (1..9_000_usize, any::<u64>()).prop_map(|(length, seed)| {
            let (mut rng, mut bytes) = (Rng::from_seed(seed), Vec::new());
            while bytes.len() < length {
                bytes.extend_from_slice(&rng.next_u64().to_le_bytes());
            }
            bytes.truncate(length);
            bytes
        });
        prop::collection::vec(prop::collection::vec(text, 0..6), 1..4)
    }

    #[test]
    fn new_journal_is_empty_and_garbage_is_rejected() {
        assert_eq!(payloads(&journal(&[Vec::new()]).0), Ok(Vec::new()));
        assert!(matches!(payloads(&[]), Err(JournalError::Damaged(0, _))));
        assert!(matches!(payloads(&[0; 64 * 1024]), Err(JournalError::Damaged(0, _))));
    }

    proptest! {
        #[test]
        fn records_from_earlier_journal_passes_are_ignored(passes in passes()) {
            let (journal, _) = journal(&passes);
            prop_assert_eq!(&payloads(&journal).unwrap(), passes.last().unwrap());
        }

        #[test]
        fn partial_write_loses_only_unacknowledged_data(
            passes in passes(), torn: Index, last_header: bool,
        ) {
            let (mut bytes, places) = journal(&passes);
            let last = passes.last().unwrap();
            if last_header {
                // A new pass whose header was only partly written.
                let pass = passes.len() as u64;
                let whole = header(pass);
                write(&mut bytes, header_position(pass), &whole[..torn.index(32)]);
                let is_whole = bytes[header_position(pass) as usize..].starts_with(&whole);
                let expected = if is_whole { &[][..] } else { last };
                prop_assert_eq!(&payloads(&bytes).unwrap()[..], expected);
            } else if let Some(at) = places.last() {
                let before = journal(&[&passes[..passes.len() - 1], &[last[..last.len() - 1].to_vec()]].concat()).0;
                let record = single_chunk_record(passes.len() as u64 - 1, *at, last.last().unwrap());
                let cut = torn.index(RECORD_HEADER_BYTES + 22 + last.last().unwrap().len());
                bytes[*at as usize + cut..].copy_from_slice(&before[*at as usize + cut..]);
                let whole = bytes[*at as usize..][..record.len()] == record[..];
                let expected = &last[..last.len() - usize::from(!whole)];
                prop_assert_eq!(&payloads(&bytes).unwrap()[..], expected);
            }
        }

        #[test]
        fn bit_flip_before_last_record_is_reported_as_corruption(passes in passes(), place: Index, bit in 0..8_u8) {
            let (mut bytes, places) = journal(&passes);
            let last = passes.last().unwrap();
            prop_assume!(places.len() > 1);
            let hit = place.index(places.len() - 1);
            let at = places[hit] as usize;
            bytes[at + place.index(RECORD_HEADER_BYTES + 22 + last[hit].len())] ^= 1 << bit;
            prop_assert!(matches!(payloads(&bytes), Err(JournalError::Damaged(found, _)) if found == at as u64));
        }

        #[test]
        fn journal_records_without_a_header_are_reported_as_corruption(passes in passes()) {
            let (mut bytes, places) = journal(&passes);
            let pass = passes.len() as u64 - 1;
            bytes[header_position(pass) as usize..][..32].fill(0);
            if pass == 0 || !places.is_empty() {
                prop_assert!(matches!(payloads(&bytes), Err(JournalError::Damaged(..))));
            }
        }

        #[test]
        fn reading_arbitrary_bytes_does_not_panic(
            passes in passes(), holes in prop::collection::vec((any::<Index>(), any::<u8>()), 0..40),
        ) {
            let (mut bytes, _) = journal(&passes);
            for (at, byte) in holes {
                let at = at.index(bytes.len());
                bytes[at] = byte;
            }
            let _read = payloads(&bytes);
        }
    }
}
