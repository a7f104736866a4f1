//! The sorted set type: unique members ordered by score, with ties broken by member.
//!
//! # Layout
//!
//! - [`compact`]: small sets stored in a single allocation.
//! - [`tree`]: ordering for large sets, with O(log n) rank queries. A [`DenseTable`] stores the members.
//! - [`range`]: score and lexicographic ranges.

mod compact;
pub mod range;
mod tree;

use super::codec::{self, DecodeError, ValueReader, put_bytes, put_varint};
use super::dense::{DenseTable, Record};
use super::heap::allocation_size;
use compact::CompactSortedSet;
use shared::limits::{SORTED_SET_COMPACT_BYTES_MAX, SORTED_SET_COMPACT_ENTRIES_MAX};
use std::cmp::Ordering;
use std::ops::Range;
use tree::{LeafRun, Tree, TreeItem};

/// Unique members ordered by score.
#[derive(Debug, Clone)]
pub struct SortedSet {
    repr: Repr,
}

#[derive(Debug, Clone)]
enum Repr {
    Compact(CompactSortedSet),
    Indexed(Box<IndexedSortedSet>),
}

#[derive(Debug, Clone)]
struct IndexedSortedSet {
    members: DenseTable<MemberRecord>,
    order: Tree,
}

#[derive(Debug, Clone)]
struct MemberRecord {
    member: Box<[u8]>,
    score: f64,
}

impl Record for MemberRecord {
    fn key(&self) -> &[u8] {
        &self.member
    }

    fn heap_bytes(&self) -> usize {
        allocation_size(self.member.len())
    }
}

/// A member with its score.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct SortedSetEntry<'a> {
    /// The member.
    pub member: &'a [u8],
    /// The member's score, which is never NaN.
    pub score: f64,
}

/// Result of [`SortedSet::insert`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InsertOutcome {
    /// The member is new.
    Added,
    /// The member's score changed.
    Moved,
    /// The member already had this score.
    None,
}

/// Returns true if `a` sorts before `b`.
fn is_before(a: SortedSetEntry<'_>, b: SortedSetEntry<'_>) -> bool {
    match a.score.partial_cmp(&b.score) {
        Some(Ordering::Less) => true,
        Some(Ordering::Equal) => a.member < b.member,
        _ => false,
    }
}

impl Default for SortedSet {
    fn default() -> SortedSet {
        SortedSet { repr: Repr::Compact(CompactSortedSet::default()) }
    }
}

impl SortedSet {
    /// Returns the number of members.
    pub fn len(&self) -> usize {
        match &self.repr {
            Repr::Compact(compact) => compact.len(),
            Repr::Indexed(indexed) => indexed.members.len(),
        }
    }

    /// Returns true if the set is empty, in which case its key is removed.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns true if the set is small and stored in a single allocation.
    pub const fn is_packed(&self) -> bool {
        matches!(self.repr, Repr::Compact(_))
    }

    /// Returns a member's position in the [`DenseTable`], unless the set is packed.
    pub(in crate::keyspace) fn table_position(&self, member: &[u8]) -> Option<usize> {
        if let Repr::Indexed(indexed) = &self.repr { indexed.members.find(member) } else { None }
    }

    /// Returns the member at a position in the [`DenseTable`], unless the set is packed.
    pub(in crate::keyspace) fn table_entry(&self, position: usize) -> Option<SortedSetEntry<'_>> {
        let Repr::Indexed(indexed) = &self.repr else { return None };
        indexed
            .members
            .at(position)
            .map(|record| SortedSetEntry { member: &record.member, score: record.score })
    }

    /// Returns the OBJECT ENCODING name. Large sets report the same name as in Redis.
    pub const fn encoding(&self) -> &'static str {
        match &self.repr {
            Repr::Compact(_) => "listpack",
            Repr::Indexed(_) => "skiplist",
        }
    }

    /// Returns the heap usage in bytes.
    pub fn memory_bytes(&self) -> usize {
        match &self.repr {
            Repr::Compact(compact) => compact.memory_bytes(),
            Repr::Indexed(indexed) => {
                size_of::<IndexedSortedSet>() + indexed.members.memory_bytes() + indexed.order.memory_bytes()
            }
        }
    }

    /// Returns the score of a member.
    pub fn score(&self, member: &[u8]) -> Option<f64> {
        match &self.repr {
            Repr::Compact(compact) => compact.find(member).map(|found| found.score),
            Repr::Indexed(indexed) => indexed.members.get(member).map(|scored| scored.score),
        }
    }

    /// Returns a member's zero-based rank.
    pub fn rank(&self, member: &[u8]) -> Option<usize> {
        match &self.repr {
            Repr::Compact(compact) => compact.find(member).map(|found| found.rank),
            Repr::Indexed(indexed) => {
                let score = indexed.members.get(member)?.score;
                Some(indexed.rank(SortedSetEntry { member, score }))
            }
        }
    }

    /// Sets a member's score. The score must not be NaN.
    pub fn insert(&mut self, member: &[u8], score: f64) -> InsertOutcome {
        let new = SortedSetEntry { member, score };
        if let Repr::Compact(compact) = &mut self.repr {
            match compact.find(member) {
                Some(found) if found.score == score => return InsertOutcome::None,
                Some(found) => {
                    compact.remove(found);
                    compact.insert(new);
                    return InsertOutcome::Moved;
                }
                None if compact.len() < SORTED_SET_COMPACT_ENTRIES_MAX
                    && member.len() <= SORTED_SET_COMPACT_BYTES_MAX =>
                {
                    compact.insert(new);
                    return InsertOutcome::Added;
                }
                None => self.convert_to_indexed(),
            }
        }
        match &mut self.repr {
            Repr::Indexed(indexed) => indexed.insert(new),
            Repr::Compact(_) => InsertOutcome::None,
        }
    }

    /// Removes a member and returns its score.
    pub fn remove(&mut self, member: &[u8]) -> Option<f64> {
        match &mut self.repr {
            Repr::Compact(compact) => {
                let found = compact.find(member)?;
                compact.remove(found);
                Some(found.score)
            }
            Repr::Indexed(indexed) => indexed.remove(member),
        }
    }

    /// Removes the members in a rank range. Returns the number removed.
    pub fn remove_ranks(&mut self, ranks: Range<usize>) -> usize {
        let (from, to) = (ranks.start, ranks.end.min(self.len()));
        if from >= to {
            return 0;
        }
        match &mut self.repr {
            Repr::Compact(compact) => compact.remove_ranks(from, to),
            Repr::Indexed(indexed) => {
                for _ in from..to {
                    indexed.remove_rank(from);
                }
            }
        }
        to - from
    }

    /// Returns the member at `rank`.
    pub fn at(&self, rank: usize) -> Option<SortedSetEntry<'_>> {
        match &self.repr {
            Repr::Compact(compact) => compact.iter_from(rank).next(),
            Repr::Indexed(indexed) => indexed.order.get(rank).and_then(|item| indexed.entry(item)),
        }
    }

    /// Returns the number of members that satisfy `is_before`. All members that satisfy the predicate must
    /// precede those that do not.
    pub fn partition_point(&self, mut is_before: impl FnMut(SortedSetEntry<'_>) -> bool) -> usize {
        match &self.repr {
            Repr::Compact(compact) => compact.iter().take_while(|entry| is_before(*entry)).count(),
            Repr::Indexed(indexed) => {
                indexed.order.partition_point(|item| indexed.entry(item).is_some_and(&mut is_before))
            }
        }
    }

    /// Iterates over all members in ascending score order.
    pub fn iter(&self) -> RankIter<'_> {
        self.range_by_rank(0..self.len())
    }

    /// Iterates over a rank range in ascending score order.
    pub fn range_by_rank(&self, ranks: Range<usize>) -> RankIter<'_> {
        let end = ranks.end.min(self.len());
        let source = match &self.repr {
            Repr::Compact(compact) => IterInner::Compact(compact.iter_from(ranks.start)),
            Repr::Indexed(indexed) => IterInner::Indexed { indexed, run: None },
        };
        RankIter { source, rank: ranks.start, left: end.saturating_sub(ranks.start) }
    }

    /// Iterates over a rank range in descending score order.
    pub fn range_by_rank_rev(&self, ranks: Range<usize>) -> impl Iterator<Item = SortedSetEntry<'_>> {
        let end = ranks.end.min(self.len());
        let start = ranks.start.min(end);
        match &self.repr {
            Repr::Compact(_) => RevRankIter::Compact(self.range_by_rank(start..end).collect()),
            Repr::Indexed(indexed) => RevRankIter::Indexed { indexed, run: None, from: start, to: end },
        }
    }

    /// Calls `visit` for a batch of members starting at `cursor` (0 for a new scan). Returns the next cursor,
    /// or 0 when done. Small sets are scanned in one call.
    pub fn scan(&self, cursor: u64, count: usize, mut visit: impl FnMut(SortedSetEntry<'_>)) -> u64 {
        match &self.repr {
            Repr::Compact(compact) => {
                compact.iter().for_each(visit);
                0
            }
            Repr::Indexed(indexed) => indexed.members.scan(cursor, count, |scored| {
                visit(SortedSetEntry { member: &scored.member, score: scored.score });
            }),
        }
    }

    /// Appends the encoded sorted set: version, count, then each member and score in order.
    pub fn encode(&self, out: &mut Vec<u8>) {
        out.push(codec::VERSION);
        put_varint(out, self.len() as u64);
        for entry in self.iter() {
            put_bytes(out, entry.member);
            out.extend_from_slice(&entry.score.to_le_bytes());
        }
    }

    /// Decodes a sorted set written by [`SortedSet::encode`].
    ///
    /// # Errors
    ///
    /// Returns [`DecodeError`] on a version mismatch, truncated input, trailing bytes, NaN, out-of-order
    /// entries or a duplicate member.
    pub fn decode(bytes: &[u8]) -> Result<SortedSet, DecodeError> {
        let mut reader = ValueReader::open(bytes)?;
        let count = reader.count(9)?;
        let mut set = SortedSet::default();
        if count > SORTED_SET_COMPACT_ENTRIES_MAX {
            set.repr = Repr::Indexed(Box::new(IndexedSortedSet::with_capacity(count)));
        }
        let mut last: Option<SortedSetEntry<'_>> = None;
        for _ in 0..count {
            let entry = SortedSetEntry { member: reader.bytes()?, score: reader.double()? };
            if entry.score.is_nan() || last.is_some_and(|last| !is_before(last, entry)) {
                return Err(DecodeError::Damaged("sorted set members are out of order"));
            }
            if set.insert(entry.member, entry.score) != InsertOutcome::Added {
                return Err(DecodeError::Damaged("duplicate sorted set member"));
            }
            last = Some(entry);
        }
        reader.finish()?;
        Ok(set)
    }

    fn convert_to_indexed(&mut self) {
        let mut indexed = IndexedSortedSet::with_capacity(self.len() + 1);
        self.iter().for_each(|entry| {
            indexed.insert(entry);
        });
        self.repr = Repr::Indexed(Box::new(indexed));
    }
}

impl IndexedSortedSet {
    fn with_capacity(capacity: usize) -> IndexedSortedSet {
        IndexedSortedSet { members: DenseTable::with_capacity(capacity), order: Tree::default() }
    }

    fn entry(&self, item: TreeItem) -> Option<SortedSetEntry<'_>> {
        let scored = self.members.at(item.record as usize)?;
        Some(SortedSetEntry { member: &scored.member, score: item.score })
    }

    /// Returns the number of members that sort before the given member. Member names are compared only when
    /// scores are equal.
    fn rank(&self, wanted: SortedSetEntry<'_>) -> usize {
        self.order.partition_point(|item| match item.score.partial_cmp(&wanted.score) {
            Some(Ordering::Less) => true,
            Some(Ordering::Equal) => self.entry(item).is_some_and(|entry| entry.member < wanted.member),
            _ => false,
        })
    }

    fn insert(&mut self, new: SortedSetEntry<'_>) -> InsertOutcome {
        let found = self.members.find(new.member).and_then(|at| Some((at, self.members.at(at)?.score)));
        let Some((at, score)) = found else {
            let Ok(record) = u32::try_from(self.members.len()) else { return InsertOutcome::None };
            let rank = self.rank(new);
            self.members.push(MemberRecord { member: new.member.into(), score: new.score });
            self.order.insert(rank, TreeItem { score: new.score, record });
            return InsertOutcome::Added;
        };
        if score == new.score {
            return InsertOutcome::None;
        }
        self.order.remove(self.rank(SortedSetEntry { member: new.member, score }));
        self.order.insert(self.rank(new), TreeItem { score: new.score, record: at as u32 });
        self.members.modify(at, |scored| scored.score = new.score);
        InsertOutcome::Moved
    }

    fn remove(&mut self, member: &[u8]) -> Option<f64> {
        let score = self.members.get(member)?.score;
        self.order.remove(self.rank(SortedSetEntry { member, score }));
        self.remove_record(member);
        Some(score)
    }

    fn remove_rank(&mut self, rank: usize) {
        let removed = self.order.remove(rank).and_then(|item| self.entry(item));
        if let Some(member) = removed.map(|entry| entry.member.to_vec()) {
            self.remove_record(&member);
        }
    }

    /// Removes the record of a member that is no longer in the tree. Another record is moved into the vacated
    /// position, and its index in the tree is updated.
    fn remove_record(&mut self, member: &[u8]) {
        let Some(moved) = self.members.as_slice().last() else { return };
        let of_moved = (moved.member.as_ref() != member)
            .then(|| self.rank(SortedSetEntry { member: &moved.member, score: moved.score }));
        let removed = self.members.remove(member);
        if let (Some(rank), Some(at)) = (of_moved, removed) {
            self.order.set_record_index(rank, at as u32);
        }
    }
}

/// An iterator over a rank range in ascending score order.
#[derive(Debug, Clone)]
pub struct RankIter<'a> {
    source: IterInner<'a>,
    rank: usize,
    left: usize,
}

#[derive(Debug, Clone)]
enum IterInner<'a> {
    Compact(compact::CompactIter<'a>),
    Indexed { indexed: &'a IndexedSortedSet, run: Option<LeafRun<'a>> },
}

impl<'a> Iterator for RankIter<'a> {
    type Item = SortedSetEntry<'a>;

    fn next(&mut self) -> Option<SortedSetEntry<'a>> {
        self.left = self.left.checked_sub(1)?;
        let rank = self.rank;
        self.rank += 1;
        match &mut self.source {
            IterInner::Compact(entries) => entries.next(),
            IterInner::Indexed { indexed, run } => {
                if run.is_none_or(|run| run.offset >= run.len()) {
                    *run = indexed.order.run(rank);
                }
                let run = run.as_mut()?;
                let item = run.item(run.offset)?;
                run.offset += 1;
                indexed.entry(item)
            }
        }
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left, Some(self.left))
    }
}

/// An iterator over a rank range in descending score order.
#[derive(Debug, Clone)]
enum RevRankIter<'a> {
    /// Remaining members in ascending score order.
    Compact(Vec<SortedSetEntry<'a>>),
    Indexed {
        indexed: &'a IndexedSortedSet,
        run: Option<LeafRun<'a>>,
        from: usize,
        to: usize,
    },
}

impl<'a> Iterator for RevRankIter<'a> {
    type Item = SortedSetEntry<'a>;

    fn next(&mut self) -> Option<SortedSetEntry<'a>> {
        match self {
            RevRankIter::Compact(left) => left.pop(),
            RevRankIter::Indexed { indexed, run, from, to } => {
                if from >= to {
                    return None;
                }
                *to -= 1;
                // `offset` is the number of items left in the run, including the next one.
                if run.is_none_or(|run| run.offset == 0) {
                    *run = indexed.order.run(*to).map(|mut run| {
                        run.offset += 1;
                        run
                    });
                }
                let run = run.as_mut()?;
                run.offset -= 1;
                indexed.entry(run.item(run.offset)?)
            }
        }
    }
}

#[cfg(test)]
mod tests;
