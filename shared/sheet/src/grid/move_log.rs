//! A log of recent row and column moves, which lets every replica detect ranges broken by a concurrent move.
//! See `docs/decisions/sort-log.md`.
//!
//! Each move is stored as a JSON string in the row or column attributes, under the key `<client>-<clock>/m`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use shared::limits::MOVE_LOG_ENTRIES_MAX;

use super::dimension::{Dimension, DimensionKey};

/// Suffix of a move's key.
pub(crate) const MOVE: &str = "/m";

/// Maximum number of inserted slots examined at each location.
const INSERTED_MAX: usize = 16;

/// The logged row or column moves, indexed by key.
pub(crate) type MoveLog = BTreeMap<String, Arc<Move>>;

/// An operation that moves a block of adjacent slots. `Slot` is an id when stored in the document, and a key
/// in memory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Move<Slot: Ord = DimensionKey> {
    /// Lamport timestamp. The oldest moves are evicted first.
    pub(crate) time: u32,
    pub(crate) author: String,
    pub(crate) slots: BTreeSet<Slot>,
    /// The first and last moved slot.
    pub(crate) ends: [Slot; 2],
    /// The slots on either side of the block before it was moved. The first slot in a sheet has no
    /// predecessor.
    pub(crate) from: (Option<Slot>, Slot),
    /// The slots on either side of the block after it was moved.
    pub(crate) to: (Option<Slot>, Slot),
    /// True if a slot inserted at the original location may belong to the moved block or to the range that
    /// contains it.
    pub(crate) strands: bool,
    /// Whether the move has been undone. Undoing a move also swaps `from` and `to`.
    pub(crate) is_undone: bool,
}

impl<Slot: Ord> Move<Slot> {
    /// Converts between ids and keys.
    pub(crate) fn map<To: Ord>(self, mut convert: impl FnMut(Slot) -> To) -> Move<To> {
        let Move { time, author, slots, ends, from, to, strands, is_undone } = self;
        let [from, to] = [from, to].map(|(before, after)| (before.map(&mut convert), convert(after)));
        let ends = ends.map(&mut convert);
        let slots = slots.into_iter().map(convert).collect();
        Move { time, author, slots, ends, from, to, strands, is_undone }
    }
}

impl Move {
    /// Adjusts the endpoints of a range that predates the move, just as the client that made the move would
    /// have. Returns `None` if they are unchanged.
    pub(crate) fn reanchor(
        &self,
        lines: &Dimension,
        [one, other]: [DimensionKey; 2],
    ) -> Option<[DimensionKey; 2]> {
        let is_moved = [self.slots.contains(&one), self.slots.contains(&other)];
        let is_neighbour = |slot| self.to.0 == Some(slot) || self.to.1 == slot;
        let rows = &lines.arrangement().rows;
        let precedes = |one, other| lines.comes_before(rows.row(one), rows.row(other));
        let (fixed, moved) = if is_moved[0] { (other, one) } else { (one, other) };
        let [first, last] = match is_moved {
            [true, true] => return None,
            [false, false] if !is_neighbour(one) && !is_neighbour(other) => return None,
            [false, false] => Some(if precedes(one, other) { [one, other] } else { [other, one] })
                .filter(|[first, last]| precedes(*first, self.from.1) && !precedes(*last, self.from.1))?,
            _ if precedes(fixed, self.from.1) => [fixed, self.from.0?],
            _ => [self.from.1, fixed],
        };
        // Slots that move to the edge of a range remain part of it, provided they were all inside the range
        // before.
        let stays = is_moved == [false; 2] || moved == self.ends[usize::from(precedes(fixed, self.from.1))];
        let first = if stays && first == self.to.1 { self.ends[0] } else { first };
        let last = if stays && Some(last) == self.to.0 { self.ends[1] } else { last };
        Some([first, last]).filter(|ends| *ends != [one, other] && *ends != [other, one])
    }

    /// Returns the slots that were added to a list at the source or destination of the move.
    pub(crate) fn added_slots(&self, lines: &Dimension) -> Vec<DimensionKey> {
        let inserted = |(before, after): (Option<DimensionKey>, DimensionKey)| {
            lines.inserted_before(after).take_while(move |slot| Some(*slot) != before).take(INSERTED_MAX)
        };
        let is_marked = |slot: &_| lines.growth_marks.values().any(|marks| marks.contains_key(slot));
        let left_behind = inserted(self.from).chain(Some(self.from.1).filter(is_marked));
        // A range that is extended to one of these slots also ends up including the moved slots.
        let beyond = inserted((Some(self.ends[1]), self.to.1)).chain([self.to.1]).filter(is_marked);
        left_behind.filter(|_| self.strands).chain(beyond.filter(|_| !self.is_undone)).collect()
    }
}

impl Dimension {
    /// Returns the logged moves, up to a hard limit. Concurrent edits can grow the log beyond its normal
    /// size, but not enough to reach the hard limit.
    pub(crate) fn logged_moves(&self) -> impl Iterator<Item = (&String, &Arc<Move>)> {
        self.moves.iter().take(4 * MOVE_LOG_ENTRIES_MAX)
    }

    /// Returns a range's endpoints after applying every move for which `has_missed` returns true.
    pub(crate) fn apply_missed_moves(
        &self,
        ends: [DimensionKey; 2],
        has_missed: impl Fn(&str, &Move) -> bool,
    ) -> [DimensionKey; 2] {
        let mut missed = Vec::from_iter(self.logged_moves().filter(|(key, moved)| has_missed(key, moved)));
        missed.sort_by_key(|(_, moved)| moved.time);
        missed.iter().fold(ends, |ends, (_, moved)| moved.reanchor(self, ends).unwrap_or(ends))
    }
}
