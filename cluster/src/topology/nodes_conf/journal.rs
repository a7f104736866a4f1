//! `nodes.conf.journal` records the changes made since `nodes.conf` was last replaced. Overwriting and
//! syncing one sector is five times cheaper than replacing a file.
//!
//! The file has a fixed size and is rewritten from the start after each replacement. Each record holds the
//! full text, so only the last one matters. Records are sector-aligned, so a torn write never corrupts an
//! older one:
//!
//! ```text
//! "nodeconf"  8 bytes
//! base        8 bytes, little-endian: the number in the last line of the nodes.conf that it follows
//! number      4 bytes, little-endian: 0 for the first record after that one, and so on
//! length      4 bytes, little-endian: bytes of the text
//! crc         4 bytes, little-endian: CRC-32 of all that is above and of the text
//! text
//! zeros up to the next sector
//! ```
//!
//! Records with a different journal number (`base`) are stale and are ignored. The last record may be
//! partially written, since it was never acknowledged. A corrupt record followed by a valid one is an error.

use std::ops::Range;

/// Sector size in bytes. The disk writes a sector atomically.
const SECTOR_BYTES: usize = 512;

const MAGIC: &[u8; 8] = b"nodeconf";
const BASE: Range<usize> = 8..16;
const NUMBER: Range<usize> = 16..20;
const LENGTH: Range<usize> = 20..24;
const CRC: Range<usize> = 24..28;
const HEAD_BYTES: usize = CRC.end;

/// A record's position, made up of its journal number and sequence number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RecordPosition {
    /// The journal number, taken from the last line of the corresponding `nodes.conf`.
    pub base: u64,
    /// Number of records that precede this record.
    pub number: u32,
}

/// The byte offset of an incomplete record that is followed by other records, which indicates corruption.
#[derive(Debug, PartialEq, Eq)]
pub struct CorruptRecord(pub usize);

/// Encodes one record. Returns `None` if the text is too long.
pub fn encode(position: RecordPosition, text: &str) -> Option<Vec<u8>> {
    let length = u32::try_from(text.len()).ok()?;
    let mut record = Vec::with_capacity((HEAD_BYTES + text.len()).next_multiple_of(SECTOR_BYTES));
    record.extend_from_slice(MAGIC);
    record.extend_from_slice(&position.base.to_le_bytes());
    record.extend_from_slice(&position.number.to_le_bytes());
    record.extend_from_slice(&length.to_le_bytes());
    record.extend_from_slice(&crc(&record, text.as_bytes()).to_le_bytes());
    record.extend_from_slice(text.as_bytes());
    record.resize(record.len().next_multiple_of(SECTOR_BYTES), 0);
    Some(record)
}

/// Returns the contents of the last record with the given journal number, if any.
///
/// # Errors
/// Fails if any record other than the last is corrupt. The error contains the byte offset of that record.
pub fn last_record(journal: &[u8], base: u64) -> Result<Option<&str>, CorruptRecord> {
    let (mut last, mut at, mut number) = (None, 0, 0);
    while let Some((text, bytes)) =
        decode(&journal[at..], |position| position == RecordPosition { base, number })
    {
        (last, number) = (Some(text), number + 1);
        at = (at + bytes).min(journal.len());
    }
    let later = |position: RecordPosition| position.base == base && position.number >= number;
    let behind = (at..journal.len()).step_by(SECTOR_BYTES);
    if behind.into_iter().any(|sector| decode(&journal[sector..], later).is_some()) {
        return Err(CorruptRecord(at));
    }
    Ok(last)
}

/// Decodes the leading record if it is complete and `wanted` accepts its position. Returns its text and
/// on-disk size in bytes.
fn decode(bytes: &[u8], wanted: impl Fn(RecordPosition) -> bool) -> Option<(&str, usize)> {
    let (head, rest) = bytes.split_at_checked(HEAD_BYTES)?;
    let number = |at: Range<usize>| head[at].try_into().map(u32::from_le_bytes).ok();
    let base = head[BASE].try_into().map(u64::from_le_bytes).ok()?;
    if !head.starts_with(MAGIC) || !wanted(RecordPosition { base, number: number(NUMBER)? }) {
        return None;
    }
    let length = usize::try_from(number(LENGTH)?).ok()?;
    let text = rest.get(..length)?;
    if number(CRC)? != crc(&head[..CRC.start], text) {
        return None;
    }
    Some((std::str::from_utf8(text).ok()?, (HEAD_BYTES + length).next_multiple_of(SECTOR_BYTES)))
}

fn crc(head: &[u8], text: &[u8]) -> u32 {
    let mut crc = crc32fast::Hasher::new();
    crc.update(head);
    crc.update(text);
    crc.finalize()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const BASE_NUMBER: u64 = 7;

    fn record(number: u32, text: &str) -> Vec<u8> {
        encode(RecordPosition { base: BASE_NUMBER, number }, text).unwrap()
    }

    fn journal(texts: &[String]) -> Vec<u8> {
        let records = texts.iter().enumerate().flat_map(|(number, text)| record(number as u32, text));
        records.chain([0; 4 * SECTOR_BYTES]).collect()
    }

    /// Generates strings of up to 1,500 characters. For speed, each string repeats a short pattern.
    fn texts(least: usize) -> impl Strategy<Value = Vec<String>> {
        let text = ("[a-z\n]{1,9}", 0..1_500_usize)
            .prop_map(|(letters, length)| letters.chars().cycle().take(length).collect());
        proptest::collection::vec(text, least..6)
    }

    #[test]
    fn empty_journal_has_no_records() {
        assert_eq!(last_record(&[], BASE_NUMBER), Ok(None));
        assert_eq!(last_record(&[0; 3 * SECTOR_BYTES], BASE_NUMBER), Ok(None));
    }

    #[test]
    fn records_with_a_different_journal_number_are_ignored() {
        let mut bytes = journal(&["old".into(), "older".into(), "oldest".into()]);
        assert_eq!(last_record(&bytes, BASE_NUMBER + 1), Ok(None));
        let new = encode(RecordPosition { base: BASE_NUMBER + 1, number: 0 }, "new").unwrap();
        bytes[..new.len()].copy_from_slice(&new);
        assert_eq!(last_record(&bytes, BASE_NUMBER + 1), Ok(Some("new")));
    }

    #[test]
    fn gap_between_records_is_reported_as_corruption() {
        let mut bytes = journal(&["one".into(), "two".into(), "three".into()]);
        bytes[SECTOR_BYTES..2 * SECTOR_BYTES].fill(0);
        assert_eq!(last_record(&bytes, BASE_NUMBER), Err(CorruptRecord(SECTOR_BYTES)));
    }

    proptest! {
        #[test]
        fn last_record_wins(texts in texts(1)) {
            let bytes = journal(&texts);
            prop_assert_eq!(last_record(&bytes, BASE_NUMBER), Ok(texts.last().map(String::as_str)));
        }

        #[test]
        fn incomplete_last_record_is_dropped(texts in texts(1), torn in any::<prop::sample::Index>()) {
            let whole = journal(&texts[..texts.len() - 1]).len() - 4 * SECTOR_BYTES;
            let mut bytes = journal(&texts);
            // The rest of the record is still unwritten: zeros, or leftovers from an older record.
            let end = whole + HEAD_BYTES + texts[texts.len() - 1].len();
            let cut = whole + torn.index(end - whole);
            bytes[cut..end].iter_mut().for_each(|byte| *byte = !*byte);
            let before = texts.len().checked_sub(2).map(|last| texts[last].as_str());
            prop_assert_eq!(last_record(&bytes, BASE_NUMBER), Ok(before));
        }

        #[test]
        fn bit_flip_before_last_record_is_reported_as_corruption(
            texts in texts(2),
            place in any::<prop::sample::Index>(),
            bit in 0..8_u8,
        ) {
            let mut bytes = journal(&texts);
            let ends: Vec<usize> = texts.iter().scan(0, |at, text| {
                let begin = *at;
                *at += (HEAD_BYTES + text.len()).next_multiple_of(SECTOR_BYTES);
                Some(begin)
            }).collect();
            let hit = place.index(texts.len() - 1);
            let at = ends[hit] + place.index(HEAD_BYTES + texts[hit].len());
            bytes[at] ^= 1_u8 << bit;
            prop_assert_eq!(last_record(&bytes, BASE_NUMBER), Err(CorruptRecord(ends[hit])));
        }

        #[test]
        fn garbage_input_does_not_panic(
            mut bytes in proptest::collection::vec(any::<u8>(), 0..4096),
            heads in proptest::collection::vec((0..8_usize, any::<u32>(), any::<u32>()), 0..8),
        ) {
            for (sector, number, length) in heads {
                if let Some(head) = bytes.get_mut(sector * SECTOR_BYTES..sector * SECTOR_BYTES + HEAD_BYTES) {
                    head[..8].copy_from_slice(MAGIC);
                    head[BASE].copy_from_slice(&BASE_NUMBER.to_le_bytes());
                    head[NUMBER].copy_from_slice(&(number % 4).to_le_bytes());
                    head[LENGTH].copy_from_slice(&length.to_le_bytes());
                }
            }
            let _read = last_record(&bytes, BASE_NUMBER);
        }
    }
}
