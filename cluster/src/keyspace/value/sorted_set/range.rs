//! Score and lexicographic ranges, and their conversion to ranks.

use super::SortedSet;
use std::ops::Range;

/// A score range, as used by ZRANGEBYSCORE and similar commands. Neither bound is NaN.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct ScoreRange {
    /// The lower bound.
    pub min: f64,
    /// Whether the lower bound is exclusive.
    pub min_exclusive: bool,
    /// The upper bound.
    pub max: f64,
    /// Whether the upper bound is exclusive.
    pub max_exclusive: bool,
}

impl ScoreRange {
    /// Returns the ranks of the members whose scores are in the range.
    pub fn ranks(&self, set: &SortedSet) -> Range<usize> {
        let below = |score: f64| score < self.min || (self.min_exclusive && score == self.min);
        let not_above = |score: f64| score < self.max || (!self.max_exclusive && score == self.max);
        let start = set.partition_point(|entry| below(entry.score));
        let end = set.partition_point(|entry| not_above(entry.score));
        start..end.max(start)
    }
}

/// One bound of a [`LexRange`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LexBound<'a> {
    /// `-`: sorts before every member.
    Lowest,
    /// `+`: sorts after every member.
    Highest,
    /// An inclusive bound, written as `[member`.
    Included(&'a [u8]),
    /// An exclusive bound, written as `(member`.
    Excluded(&'a [u8]),
}

/// A lexicographic range, as used by ZRANGEBYLEX and similar commands. Assumes that all members have the same
/// score.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LexRange<'a> {
    /// The lower bound.
    pub min: LexBound<'a>,
    /// The upper bound.
    pub max: LexBound<'a>,
}

impl LexRange<'_> {
    /// Returns the ranks of the members in the range. As in Redis, the result is unspecified if the members
    /// do not all have the same score.
    pub fn ranks(&self, set: &SortedSet) -> Range<usize> {
        let start = set.partition_point(|entry| match self.min {
            LexBound::Lowest => false,
            LexBound::Highest => true,
            LexBound::Included(min) => entry.member < min,
            LexBound::Excluded(min) => entry.member <= min,
        });
        let end = set.partition_point(|entry| match self.max {
            LexBound::Lowest => false,
            LexBound::Highest => true,
            LexBound::Included(max) => entry.member <= max,
            LexBound::Excluded(max) => entry.member < max,
        });
        start..end.max(start)
    }
}
