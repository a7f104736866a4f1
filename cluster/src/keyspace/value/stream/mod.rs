//! The stream type: entries with ascending IDs, appended at the end and trimmed from the front.
//!
//! Entries are packed into blocks of at most 4 KiB or 100 entries, held in a ring buffer in ID order. Appends
//! only touch the last block, and trimming starts with the first. Range queries use a binary search over the
//! blocks.
//!
//! # Layout
//!
//! - [`id`]: entry IDs.
//! - [`block`]: packs a few dozen entries into one allocation.
//! - [`group`]: consumer groups.
//! - `edit`: reversible operations.

mod block;
mod edit;
pub mod group;
pub mod id;

use super::codec::{self, DecodeError, ValueReader, put_varint};
use super::heap::vec_allocation_size;
use block::StreamBlock;
pub use block::{Fields, StreamEntry};
pub use group::{Consumer, ConsumerGroup, PendingEntry};
pub use id::StreamId;
use std::collections::{BTreeMap, VecDeque};

/// A stream of entries in ascending ID order.
#[derive(Debug, Clone, Default)]
pub struct Stream {
    /// Non-empty blocks in ascending ID order.
    blocks: VecDeque<StreamBlock>,
    len: u64,
    last_id: StreamId,
    max_deleted_id: StreamId,
    entries_added: u64,
    /// Total size of all blocks, in bytes.
    block_bytes: usize,
    groups: BTreeMap<Box<[u8]>, ConsumerGroup>,
    /// Total size of all groups, in bytes.
    group_bytes: usize,
}

/// Selects the entries to keep when trimming.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TrimStrategy {
    /// The last N entries (MAXLEN).
    Last(u64),
    /// Entries at or after this ID (MINID).
    From(StreamId),
}

impl Stream {
    /// Returns the number of entries.
    pub const fn len(&self) -> u64 {
        self.len
    }

    /// Returns true if there are no entries. An empty stream keeps its key and last ID.
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the OBJECT ENCODING name.
    pub const fn encoding(&self) -> &'static str {
        "stream"
    }

    /// Returns the heap usage in bytes.
    pub fn memory_bytes(&self) -> usize {
        vec_allocation_size::<StreamBlock>(self.blocks.capacity()) + self.block_bytes + self.group_bytes
    }

    /// Returns the highest ID ever assigned.
    pub const fn last_id(&self) -> StreamId {
        self.last_id
    }

    /// Returns the highest ID deleted by XDEL.
    pub const fn max_deleted_id(&self) -> StreamId {
        self.max_deleted_id
    }

    /// Returns the number of entries ever added.
    pub const fn entries_added(&self) -> u64 {
        self.entries_added
    }

    /// Returns the number of blocks, which XINFO STREAM reports as radix tree keys.
    pub fn block_count(&self) -> usize {
        self.blocks.len()
    }

    /// Returns the first entry's ID, or `0-0` if the stream is empty.
    pub fn first_id(&self) -> StreamId {
        self.first().map_or(StreamId::MIN, |entry| entry.id)
    }

    /// Returns the first entry.
    pub fn first(&self) -> Option<StreamEntry<'_>> {
        self.blocks.front()?.entries().next()
    }

    /// Returns the last entry.
    pub fn last(&self) -> Option<StreamEntry<'_>> {
        self.blocks.back()?.entries().last()
    }

    /// Looks up an entry by ID.
    pub fn entry(&self, id: StreamId) -> Option<StreamEntry<'_>> {
        self.range(id, id).next()
    }

    /// Returns the ID generated for `*` at `now_ms`, or `None` if IDs are exhausted.
    pub const fn next_id(&self, now_ms: u64) -> Option<StreamId> {
        if now_ms > self.last_id.ms { Some(StreamId::new(now_ms, 0)) } else { self.last_id.next() }
    }

    /// Appends an entry. Returns false if its ID is not greater than [`Stream::last_id`].
    pub fn append<'f, F>(&mut self, id: StreamId, fields: F) -> bool
    where
        F: ExactSizeIterator<Item = (&'f [u8], &'f [u8])> + Clone,
    {
        if id <= self.last_id {
            return false;
        }
        let room =
            self.blocks.back().is_some_and(|block| block.has_room(block::size_of_fields(fields.clone())));
        if !room {
            self.modify_block(self.blocks.len().wrapping_sub(1), StreamBlock::seal);
            let mut block = StreamBlock::new(id, fields.clone());
            if !self.blocks.is_empty() {
                // A stream that fills one block usually fills the next, so allocate a full block up front and
                // shrink it once it is sealed.
                block.reserve_full();
            }
            self.push_block(block);
        }
        self.modify_block(self.blocks.len() - 1, |block| block.append(id, fields));
        self.len += 1;
        self.last_id = id;
        self.entries_added += 1;
        true
    }

    /// Deletes an entry. Returns true if it existed.
    pub fn delete(&mut self, id: StreamId) -> bool {
        let Some(at) = self.block_index(id) else { return false };
        if !self.modify_block(at, |block| block.delete(id)).unwrap_or(false) {
            return false;
        }
        if self.blocks.get(at).is_some_and(|block| block.len() == 0) {
            self.drop_block(at);
        }
        self.len -= 1;
        self.max_deleted_id = self.max_deleted_id.max(id);
        true
    }

    /// Removes entries from the front and returns the number removed.
    ///
    /// With `approximate` (`~` in MAXLEN and MINID), removes only whole blocks and at most `limit` entries in
    /// total. A limit of 0 means unlimited.
    pub fn trim(&mut self, keep: TrimStrategy, approximate: bool, limit: u64) -> u64 {
        let mut removed = 0;
        while let Some(block) = self.blocks.front() {
            let here = block.len() as u64;
            let excess = match keep {
                TrimStrategy::Last(count) => self.len.saturating_sub(count),
                TrimStrategy::From(_) => u64::MAX,
            };
            if excess == 0 || (limit > 0 && removed + here > limit) {
                break;
            }
            let whole = match keep {
                TrimStrategy::Last(_) => here <= excess,
                TrimStrategy::From(id) => block.last() < id,
            };
            if whole {
                self.drop_block(0);
                self.len -= here;
                removed += here;
                continue;
            }
            if approximate {
                break;
            }
            let mut left = excess;
            let goes = |id: StreamId| match keep {
                TrimStrategy::From(first) => id < first,
                TrimStrategy::Last(_) => left.checked_sub(1).is_some_and(|less| {
                    left = less;
                    true
                }),
            };
            let within = self.modify_block(0, |block| block.trim(goes)).unwrap_or(0) as u64;
            self.len -= within;
            removed += within;
            if self.blocks.front().is_some_and(|block| block.len() == 0) {
                self.drop_block(0);
            }
            break;
        }
        removed
    }

    /// Sets the stream's historical counters and IDs (XSETID). The caller must ensure that no entry exceeds
    /// `last_id`.
    pub fn set_metadata(
        &mut self,
        last_id: StreamId,
        entries_added: Option<u64>,
        max_deleted_id: Option<StreamId>,
    ) {
        // Deleted entries above the new last ID would conflict with new entry IDs.
        if self.blocks.back().is_some_and(|block| block.last() > last_id) {
            self.modify_block(self.blocks.len() - 1, |block| block.rebuild(StreamId::MIN));
        }
        self.last_id = last_id;
        self.entries_added = entries_added.unwrap_or(self.entries_added);
        self.max_deleted_id = max_deleted_id.unwrap_or(self.max_deleted_id);
    }

    /// Iterates from `start` to `end`, inclusive.
    pub fn range(&self, start: StreamId, end: StreamId) -> impl Iterator<Item = StreamEntry<'_>> {
        let at = self.blocks.partition_point(|block| block.last() < start);
        between(self.blocks.range(at..).flat_map(StreamBlock::entries), start, end)
    }

    /// Iterates backward from `end` to `start`, inclusive.
    pub fn range_rev(&self, start: StreamId, end: StreamId) -> impl Iterator<Item = StreamEntry<'_>> {
        let behind = self.blocks.partition_point(|block| block.base_id() <= end);
        let blocks = self.blocks.range(..behind).rev().take_while(move |block| block.last() >= start);
        blocks.flat_map(move |block| {
            // A block can only be decoded from the front.
            let mut entries = Vec::with_capacity(block.len());
            entries.extend(between(block.entries(), start, end));
            entries.into_iter().rev()
        })
    }

    /// Appends the encoded stream: version, IDs and counters, each block, then the groups.
    pub fn encode(&self, out: &mut Vec<u8>) {
        out.push(codec::VERSION);
        let ids = [self.last_id, self.max_deleted_id];
        ids.iter().flat_map(|id| [id.ms, id.seq]).for_each(|number| put_varint(out, number));
        put_varint(out, self.entries_added);
        put_varint(out, self.blocks.len() as u64);
        self.blocks.iter().for_each(|block| block.encode(out));
        self.encode_groups(out);
    }

    /// Decodes a stream written by [`Stream::encode`].
    ///
    /// # Errors
    ///
    /// Returns [`DecodeError`] on a version mismatch, truncated input, trailing bytes, out-of-order or empty
    /// blocks, or an incorrect count.
    pub fn decode(bytes: &[u8]) -> Result<Stream, DecodeError> {
        let mut reader = ValueReader::open(bytes)?;
        let mut stream = Stream {
            last_id: StreamId::new(reader.varint()?, reader.varint()?),
            max_deleted_id: StreamId::new(reader.varint()?, reader.varint()?),
            entries_added: reader.varint()?,
            ..Stream::default()
        };
        let count = reader.count(8)?;
        stream.blocks.reserve_exact(count);
        for _ in 0..count {
            let block = StreamBlock::decode(&mut reader)?;
            let ascends = stream.blocks.back().is_none_or(|before| before.last() < block.base_id());
            if !ascends || block.last() > stream.last_id {
                return Err(DecodeError::Damaged("stream IDs are out of order"));
            }
            stream.len += block.len() as u64;
            stream.push_block(block);
        }
        stream.decode_groups(&mut reader)?;
        reader.finish()?;
        Ok(stream)
    }

    /// Returns the index of the only block that could contain `id`.
    fn block_index(&self, id: StreamId) -> Option<usize> {
        let at = self.blocks.partition_point(|block| block.last() < id);
        self.blocks.get(at).is_some_and(|block| block.base_id() <= id).then_some(at)
    }

    /// Modifies a block and updates the memory total.
    fn modify_block<T>(&mut self, at: usize, change: impl FnOnce(&mut StreamBlock) -> T) -> Option<T> {
        let block = self.blocks.get_mut(at)?;
        let before = block.memory_bytes();
        let result = change(block);
        self.block_bytes = self.block_bytes + block.memory_bytes() - before;
        Some(result)
    }

    fn push_block(&mut self, block: StreamBlock) {
        // Most streams never need a second block, and the default capacity of four would double their size.
        self.blocks.reserve_exact(usize::from(self.blocks.is_empty()));
        self.block_bytes += block.memory_bytes();
        self.blocks.push_back(block);
    }

    fn drop_block(&mut self, at: usize) {
        if let Some(block) = self.blocks.remove(at) {
            self.block_bytes -= block.memory_bytes();
        }
        if self.blocks.is_empty()
            || self.blocks.capacity() > 16 && self.blocks.len() < self.blocks.capacity() / 4
        {
            self.blocks.shrink_to(self.blocks.len() * 2);
        }
    }
}

/// Limits entries in ascending order to those from `start` to `end`, inclusive.
fn between<'s>(
    entries: impl Iterator<Item = StreamEntry<'s>>,
    start: StreamId,
    end: StreamId,
) -> impl Iterator<Item = StreamEntry<'s>> {
    entries.take_while(move |entry| entry.id <= end).filter(move |entry| entry.id >= start)
}

#[cfg(test)]
mod tests;
