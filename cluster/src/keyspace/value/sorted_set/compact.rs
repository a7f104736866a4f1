//! A small sorted set: members and scores packed in order into one allocation. Lookups are linear.
//!
//! Each entry consists of a header that combines the member length and score format, followed by the score
//! and the member. Integer scores are stored as varints, and all other scores take eight bytes.

use super::{SortedSetEntry, is_before};
use crate::keyspace::value::codec::{put_varint, unzigzag, varint_at, zigzag};
use crate::keyspace::value::heap::{allocation_size, reserve};

/// Upper limit for exact integer scores. Integer scores up to this value are stored as varints.
const INTEGER_MAX: f64 = 9_007_199_254_740_992.0;

/// A compact sorted set that stores its members and scores in sorted order.
#[derive(Debug, Clone, Default)]
pub(super) struct CompactSortedSet {
    bytes: Vec<u8>,
    len: usize,
}

/// Position, rank and score of a member.
#[derive(Debug, Clone, Copy)]
pub(super) struct MemberLocation {
    pub(super) rank: usize,
    pub(super) score: f64,
    begin: usize,
    end: usize,
}

impl CompactSortedSet {
    pub(super) const fn len(&self) -> usize {
        self.len
    }

    pub(super) fn memory_bytes(&self) -> usize {
        allocation_size(self.bytes.capacity())
    }

    pub(super) fn find(&self, member: &[u8]) -> Option<MemberLocation> {
        let (mut at, mut rank) = (0, 0);
        while let Some((entry, next)) = self.entry(at) {
            if entry.member == member {
                return Some(MemberLocation { rank, score: entry.score, begin: at, end: next });
            }
            at = next;
            rank += 1;
        }
        None
    }

    /// Adds a member, which must not already be in the set.
    pub(super) fn insert(&mut self, new: SortedSetEntry<'_>) {
        let mut at = 0;
        while let Some((entry, next)) = self.entry(at) {
            if !is_before(entry, new) {
                break;
            }
            at = next;
        }
        let mut encoded = Vec::with_capacity(new.member.len() + 12);
        put_entry(&mut encoded, new);
        reserve(&mut self.bytes, encoded.len());
        self.bytes.splice(at..at, encoded);
        self.len += 1;
    }

    pub(super) fn remove(&mut self, found: MemberLocation) {
        self.bytes.drain(found.begin..found.end);
        self.len -= 1;
        self.maybe_shrink();
    }

    /// Removes the entries with ranks in `from..to`.
    pub(super) fn remove_ranks(&mut self, from: usize, to: usize) {
        let (begin, end) = (self.offset(from), self.offset(to));
        self.bytes.drain(begin..end);
        self.len -= to - from;
        self.maybe_shrink();
    }

    /// Returns the entries in order.
    pub(super) fn iter(&self) -> CompactIter<'_> {
        self.iter_from(0)
    }

    /// Iterates over the entries starting at `rank`.
    pub(super) fn iter_from(&self, rank: usize) -> CompactIter<'_> {
        CompactIter { compact: self, at: self.offset(rank) }
    }

    fn offset(&self, rank: usize) -> usize {
        let mut at = 0;
        for _ in 0..rank {
            let Some((_, next)) = self.entry(at) else { break };
            at = next;
        }
        at
    }

    fn entry(&self, at: usize) -> Option<(SortedSetEntry<'_>, usize)> {
        let mut next = at;
        let head = varint_at(&self.bytes, &mut next)?;
        let score = if head & 1 == 1 {
            unzigzag(varint_at(&self.bytes, &mut next)?) as f64
        } else {
            let begin = next;
            next += 8;
            f64::from_le_bytes(self.bytes.get(begin..next)?.try_into().ok()?)
        };
        let begin = next;
        next += usize::try_from(head >> 1).ok()?;
        Some((SortedSetEntry { member: self.bytes.get(begin..next)?, score }, next))
    }

    fn maybe_shrink(&mut self) {
        if self.bytes.capacity() > 64 && self.bytes.len() < self.bytes.capacity() / 4 {
            self.bytes.shrink_to_fit();
        }
    }
}

fn put_entry(out: &mut Vec<u8>, entry: SortedSetEntry<'_>) {
    // -0.0 is stored as a double, because an integer would lose its sign.
    let is_integer = entry.score.fract() == 0.0
        && entry.score.abs() <= INTEGER_MAX
        && (entry.score != 0.0 || entry.score.is_sign_positive());
    put_varint(out, (entry.member.len() as u64) << 1 | u64::from(is_integer));
    if is_integer {
        put_varint(out, zigzag(entry.score as i64));
    } else {
        out.extend_from_slice(&entry.score.to_le_bytes());
    }
    out.extend_from_slice(entry.member);
}

/// An in-order iterator over a [`CompactSortedSet`].
#[derive(Debug, Clone)]
pub(super) struct CompactIter<'a> {
    compact: &'a CompactSortedSet,
    at: usize,
}

impl<'a> Iterator for CompactIter<'a> {
    type Item = SortedSetEntry<'a>;

    fn next(&mut self) -> Option<SortedSetEntry<'a>> {
        let (entry, next) = self.compact.entry(self.at)?;
        self.at = next;
        Some(entry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scores_round_trip_bit_for_bit() {
        let scores = [
            0.0,
            -0.0,
            1.0,
            -1.0,
            0.5,
            f64::MAX,
            f64::MIN_POSITIVE,
            f64::INFINITY,
            f64::NEG_INFINITY,
            INTEGER_MAX,
            1e300,
        ];
        for score in scores {
            let mut compact = CompactSortedSet::default();
            compact.insert(SortedSetEntry { member: b"m", score });
            assert_eq!(
                compact.find(b"m").map(|found| found.score.to_bits()),
                Some(score.to_bits()),
                "{score}"
            );
        }
    }

    #[test]
    fn integer_scores_are_stored_compactly() {
        let mut compact = CompactSortedSet::default();
        compact.insert(SortedSetEntry { member: b"member", score: 60.0 });
        assert_eq!(compact.bytes.len(), 8);
    }
}
