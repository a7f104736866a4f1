//! A block packs a few dozen stream entries into one allocation. Lookups scan from the front.
//!
//! A block starts with the first entry's field count and field names. Each entry then stores its flags, its
//! ID as a delta from the previous one, and its values. An entry with different field names stores
//! alternating names and values.
//!
//! Entries in a document's update stream have a single field, so an entry added a few milliseconds after the
//! previous one has four bytes of overhead.

use super::id::StreamId;
use crate::keyspace::value::codec::{
    DecodeError, ValueReader, bytes_at, put_bytes, put_varint, varint_at, varint_len,
};
use crate::keyspace::value::heap::allocation_size;
use shared::limits::{STREAM_BLOCK_BYTES_MAX, STREAM_BLOCK_ENTRIES_MAX};

/// Marks an entry as deleted (XDEL). The entry stays in the block because the next ID is encoded relative to
/// it.
const DELETED: u8 = 1;
/// Flag indicating that the entry stores its own field names instead of sharing those of the block.
const OWN_NAMES: u8 = 2;

/// A block of stream entries stored in a single allocation.
#[derive(Debug, Clone)]
pub(super) struct StreamBlock {
    bytes: Vec<u8>,
    /// Length of the field name header.
    names: usize,
    /// Offset of the first entry. Trimmed entries sit between the header and this offset.
    start: usize,
    /// The base ID that the first entry's ID delta is relative to.
    base: StreamId,
    /// The ID of the last entry, even if that entry has been deleted.
    last: StreamId,
    live: usize,
    deleted: usize,
}

impl StreamBlock {
    /// Creates a block with the given entry's field names, without adding the entry.
    pub(super) fn new<'f>(
        first: StreamId,
        fields: impl ExactSizeIterator<Item = (&'f [u8], &'f [u8])>,
    ) -> StreamBlock {
        let mut bytes = Vec::new();
        put_varint(&mut bytes, fields.len() as u64);
        fields.for_each(|(name, _)| put_bytes(&mut bytes, name));
        let names = bytes.len();
        StreamBlock { bytes, names, start: names, base: first, last: first, live: 0, deleted: 0 }
    }

    /// Returns the number of live entries.
    pub(super) const fn len(&self) -> usize {
        self.live
    }

    pub(super) const fn last(&self) -> StreamId {
        self.last
    }

    /// Returns a lower bound on this block's IDs that is greater than every ID in the previous block.
    pub(super) const fn base_id(&self) -> StreamId {
        self.base
    }

    pub(super) fn memory_bytes(&self) -> usize {
        allocation_size(self.bytes.capacity())
    }

    /// Returns true if the block has room for an entry whose field names and values have a total size of
    /// `bytes`.
    pub(super) fn has_room(&self, bytes: usize) -> bool {
        self.live + self.deleted < STREAM_BLOCK_ENTRIES_MAX
            && self.bytes.len() + bytes < STREAM_BLOCK_BYTES_MAX
    }

    /// Appends an entry. Its ID must be greater than every existing ID.
    pub(super) fn append<'f, F>(&mut self, id: StreamId, fields: F)
    where
        F: ExactSizeIterator<Item = (&'f [u8], &'f [u8])> + Clone,
    {
        let same = self.names_equal(fields.clone());
        self.bytes.push(if same { 0 } else { OWN_NAMES });
        let ms = id.ms - self.last.ms;
        put_varint(&mut self.bytes, ms);
        put_varint(&mut self.bytes, if ms == 0 { id.seq - self.last.seq } else { id.seq });
        if same {
            fields.for_each(|(_, value)| put_bytes(&mut self.bytes, value));
        } else {
            put_varint(&mut self.bytes, fields.len() as u64);
            fields.for_each(|(name, value)| {
                put_bytes(&mut self.bytes, name);
                put_bytes(&mut self.bytes, value);
            });
        }
        self.last = id;
        self.live += 1;
    }

    /// Iterates over the live entries.
    pub(super) fn entries(&self) -> impl Iterator<Item = StreamEntry<'_>> {
        self.raw_entries().filter(|step| !step.deleted).map(|step| step.entry)
    }

    /// Deletes an entry. Returns true if it existed.
    pub(super) fn delete(&mut self, id: StreamId) -> bool {
        let found = self.raw_entries().find(|step| step.entry.id >= id);
        let Some(step) = found.filter(|step| step.entry.id == id && !step.deleted) else { return false };
        let begin = step.begin;
        self.bytes[begin] |= DELETED;
        self.live -= 1;
        self.deleted += 1;
        if self.deleted > self.live {
            // As in Redis, an approximate trim uses the last ID even if that entry is deleted.
            self.rebuild(self.last);
        }
        true
    }

    /// Removes entries from the front as long as the predicate `goes` returns true for their IDs. Returns the
    /// number of entries removed, not counting entries that were already deleted.
    pub(super) fn trim(&mut self, mut goes: impl FnMut(StreamId) -> bool) -> usize {
        let (mut start, mut base, mut live, mut deleted) = (self.start, self.base, 0, 0);
        for step in self.raw_entries() {
            if step.deleted {
                deleted += 1;
            } else if goes(step.entry.id) {
                live += 1;
            } else {
                break;
            }
            (start, base) = (step.end, step.entry.id);
        }
        (self.start, self.base) = (start, base);
        self.live -= live;
        self.deleted -= deleted;
        if self.start - self.names > self.bytes.len() / 2 {
            self.bytes.drain(self.names..self.start);
            self.start = self.names;
        }
        live
    }

    /// Reserves memory for a full block.
    pub(super) fn reserve_full(&mut self) {
        self.bytes.reserve_exact(STREAM_BLOCK_BYTES_MAX.saturating_sub(self.bytes.len()));
    }

    /// Releases spare capacity once the block will no longer grow.
    pub(super) fn seal(&mut self) {
        self.bytes.shrink_to_fit();
    }

    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        for number in [self.base.ms, self.base.seq, self.live as u64, self.deleted as u64, self.names as u64]
        {
            put_varint(out, number);
        }
        put_varint(out, (self.names + self.bytes.len() - self.start) as u64);
        out.extend_from_slice(&self.bytes[..self.names]);
        out.extend_from_slice(&self.bytes[self.start..]);
    }

    /// Decodes a block written by [`StreamBlock::encode`], validating its entries and counts.
    pub(super) fn decode(reader: &mut ValueReader<'_>) -> Result<StreamBlock, DecodeError> {
        let base = StreamId::new(reader.varint()?, reader.varint()?);
        let (live, deleted) = (reader.varint_u32()? as usize, reader.varint_u32()? as usize);
        let names = reader.varint_u32()? as usize;
        let bytes = reader.bytes()?.to_vec();
        let mut block = StreamBlock { bytes, names, start: names, base, last: base, live, deleted };
        block.validate().ok_or(DecodeError::Damaged("invalid stream block"))?;
        Ok(block)
    }

    /// Validates names, entries and counts, and sets `last`. Returns `None` if they are inconsistent.
    fn validate(&mut self) -> Option<()> {
        let mut at = 0;
        for _ in 0..varint_at(&self.bytes, &mut at)? {
            bytes_at(&self.bytes, &mut at)?;
        }
        if at != self.names {
            return None;
        }
        let (mut live, mut deleted, mut end) = (0, 0, self.start);
        let mut last: Option<StreamId> = None;
        for step in self.raw_entries() {
            if last.is_some_and(|last| last >= step.entry.id) {
                return None;
            }
            last = Some(step.entry.id);
            if step.deleted {
                deleted += 1
            } else {
                live += 1
            }
            end = step.end;
        }
        let whole = end == self.bytes.len() && live > 0;
        self.last = last?;
        (whole && live == self.live && deleted == self.deleted).then_some(())
    }

    fn names_equal<'f>(&self, fields: impl ExactSizeIterator<Item = (&'f [u8], &'f [u8])>) -> bool {
        let mut at = 0;
        varint_at(&self.bytes, &mut at) == Some(fields.len() as u64)
            && fields.into_iter().all(|(name, _)| bytes_at(&self.bytes, &mut at) == Some(name))
    }

    /// Rebuilds the block, dropping all deleted entries except `kept`.
    pub(super) fn rebuild(&mut self, kept: StreamId) {
        let mut bytes = self.bytes[..self.names].to_vec();
        let (mut last, mut deleted) = (self.base, 0);
        for step in self.raw_entries().filter(|step| !step.deleted || step.entry.id == kept) {
            deleted += usize::from(step.deleted);
            let id = step.entry.id;
            bytes.push(self.bytes[step.begin]);
            let ms = id.ms - last.ms;
            put_varint(&mut bytes, ms);
            put_varint(&mut bytes, if ms == 0 { id.seq - last.seq } else { id.seq });
            bytes.extend_from_slice(&self.bytes[step.body..step.end]);
            last = id;
        }
        (self.bytes, self.start, self.deleted, self.last) = (bytes, self.names, deleted, last);
    }

    fn raw_entries(&self) -> RawEntries<'_> {
        RawEntries { bytes: &self.bytes, at: self.start, id: self.base }
    }
}

/// A stream entry.
#[derive(Debug, Clone)]
pub struct StreamEntry<'a> {
    /// The entry ID.
    pub id: StreamId,
    /// The entry's fields.
    pub fields: Fields<'a>,
}

/// An entry's field names and values, in order.
#[derive(Debug, Clone)]
pub struct Fields<'a> {
    /// The field names shared by the block, or `None` if the entry stores its own names.
    names: Option<&'a [u8]>,
    body: &'a [u8],
    left: usize,
}

impl<'a> Iterator for Fields<'a> {
    type Item = (&'a [u8], &'a [u8]);

    fn next(&mut self) -> Option<Self::Item> {
        self.left = self.left.checked_sub(1)?;
        let source = self.names.as_mut().unwrap_or(&mut self.body);
        let name = take(source)?;
        Some((name, take(&mut self.body)?))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left, Some(self.left))
    }
}

impl ExactSizeIterator for Fields<'_> {}

fn take<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let mut at = 0;
    let taken = bytes_at(bytes, &mut at)?;
    *bytes = &bytes[at..];
    Some(taken)
}

/// An entry with its offsets in the block.
struct RawEntry<'a> {
    begin: usize,
    /// Offset just past the flags and ID.
    body: usize,
    end: usize,
    deleted: bool,
    entry: StreamEntry<'a>,
}

#[derive(Debug, Clone)]
struct RawEntries<'a> {
    bytes: &'a [u8],
    at: usize,
    id: StreamId,
}

impl<'a> Iterator for RawEntries<'a> {
    type Item = RawEntry<'a>;

    fn next(&mut self) -> Option<RawEntry<'a>> {
        let bytes = self.bytes;
        let begin = self.at;
        let flags = *bytes.get(begin)?;
        let mut at = begin + 1;
        let (ms, seq) = (varint_at(bytes, &mut at)?, varint_at(bytes, &mut at)?);
        self.id = match ms {
            0 => StreamId::new(self.id.ms, self.id.seq.checked_add(seq)?),
            _ => StreamId::new(self.id.ms.checked_add(ms)?, seq),
        };
        let body = at;
        let mut names_at = 0;
        let of_block = usize::try_from(varint_at(bytes, &mut names_at)?).ok()?;
        let own = flags & OWN_NAMES != 0;
        let count = if own { usize::try_from(varint_at(bytes, &mut at)?).ok()? } else { of_block };
        let strings = at;
        for _ in 0..if own { count.checked_mul(2)? } else { count } {
            bytes_at(bytes, &mut at)?;
        }
        self.at = at;
        let fields = Fields {
            names: if own { None } else { bytes.get(names_at..) },
            body: bytes.get(strings..at)?,
            left: count,
        };
        Some(RawEntry {
            begin,
            body,
            end: at,
            deleted: flags & DELETED != 0,
            entry: StreamEntry { id: self.id, fields },
        })
    }
}

/// Returns the encoded size of an entry's field names and values when it cannot share the block's field
/// names.
pub(super) fn size_of_fields<'f>(fields: impl Iterator<Item = (&'f [u8], &'f [u8])>) -> usize {
    let size = |bytes: &[u8]| varint_len(bytes.len() as u64) + bytes.len();
    fields.map(|(name, value)| size(name) + size(value)).sum()
}
