//! Merged cells: ranges that are shown as their first cell.

use std::collections::BTreeMap;

use shared::limits::SHEET_MERGES_MAX;

use super::selection::{Direction, Selection};
use crate::{CellRange, Position};

/// Rounds in which a range grows over merged cells at its edge. Honest documents need two or three.
const ROUNDS_MAX: usize = 100;

/// The merged ranges of a sheet. No two of them have a cell in common.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Merges {
    /// Sorted by their first row, then by their first column.
    ranges: Vec<CellRange>,
    /// For each range, the last row of all ranges up to it.
    reach: Vec<usize>,
}

impl Merges {
    /// Takes ranges in any order. Two people may merge overlapping ranges at the same time. Then only the
    /// first one counts, which is the same for everybody.
    pub fn new(ranges: impl Iterator<Item = CellRange>) -> Merges {
        let mut sorted: Vec<CellRange> = ranges.filter(|range| range.cells() > 1).collect();
        sorted
            .sort_unstable_by_key(|range| (range.first_row, range.first_col, range.last_row, range.last_col));
        let mut merges = Merges::default();
        // Ranges that reach the current row, by their first column. They have no column in common.
        let mut open: BTreeMap<usize, CellRange> = BTreeMap::new();
        for range in sorted {
            let mut is_free = true;
            while let Some((&col, last)) = open.range(..=range.last_col).next_back() {
                if last.last_col < range.first_col {
                    break;
                }
                if last.last_row >= range.first_row {
                    is_free = false;
                    break;
                }
                open.remove(&col);
            }
            if is_free && merges.ranges.len() < SHEET_MERGES_MAX {
                open.insert(range.first_col, range);
                let reach = merges.reach.last().map_or(0, |last| *last).max(range.last_row);
                merges.ranges.push(range);
                merges.reach.push(reach);
            }
        }
        merges
    }

    /// Returns the ranges that hide no filled cell. `filled` are positions of filled cells, sorted by rows.
    pub(crate) fn hiding_nothing(&self, filled: &[Position]) -> Merges {
        let mut hides = vec![false; self.ranges.len()];
        // The last range in each column up to the current row, by its first column.
        let mut open: BTreeMap<usize, usize> = BTreeMap::new();
        let mut next = 0;
        for at in filled {
            while let Some(range) = self.ranges.get(next).filter(|range| range.first_row <= at.row) {
                while let Some((&col, &last)) = open.range(..=range.last_col).next_back() {
                    if self.ranges[last].last_col < range.first_col {
                        break;
                    }
                    open.remove(&col);
                }
                open.insert(range.first_col, next);
                next += 1;
            }
            if let Some((_, &last)) = open.range(..=at.col).next_back() {
                let range = self.ranges[last];
                let is_first = (range.first_row, range.first_col) == (at.row, at.col);
                hides[last] |= !is_first && range.contains((at.row, at.col));
            }
        }
        Merges::new(self.iter().zip(hides).filter(|(_, hides)| !hides).map(|(range, _)| range))
    }

    /// Returns true if no cells are merged.
    pub fn is_empty(&self) -> bool {
        self.ranges.is_empty()
    }

    /// Returns all ranges, row by row.
    pub fn iter(&self) -> impl Iterator<Item = CellRange> + '_ {
        self.ranges.iter().copied()
    }

    /// Returns the ranges that have a cell in common with this one.
    pub fn touching(&self, range: CellRange) -> impl Iterator<Item = CellRange> + '_ {
        let end = self.ranges.partition_point(|merged| merged.first_row <= range.last_row);
        let reaching = (0..end).rev().take_while(move |at| self.reach[*at] >= range.first_row);
        reaching.map(|at| self.ranges[at]).filter(move |merged| {
            merged.last_row >= range.first_row
                && merged.first_col <= range.last_col
                && merged.last_col >= range.first_col
        })
    }

    /// Returns the merged range to which a cell belongs.
    pub fn at(&self, at: Position) -> Option<CellRange> {
        self.touching(CellRange::cell(at)).next()
    }

    /// Returns the cell that is shown at a position: the first one of a merged range, or the cell itself.
    pub fn shown(&self, at: Position) -> Position {
        self.at(at).map_or(at, |merged| Position { row: merged.first_row, col: merged.first_col })
    }

    /// Returns the smallest range that has these cells, and no merged range only in part.
    pub fn around(&self, mut range: CellRange) -> CellRange {
        for _ in 0..ROUNDS_MAX {
            let before = range;
            for merged in self.touching(before) {
                range.first_row = range.first_row.min(merged.first_row);
                range.first_col = range.first_col.min(merged.first_col);
                range.last_row = range.last_row.max(merged.last_row);
                range.last_col = range.last_col.max(merged.last_col);
            }
            if range == before {
                break;
            }
        }
        range
    }

    /// Returns the selection. If it is inside a merged range, the first cell of that stands for it.
    pub fn selected(&self, selection: Selection) -> Selection {
        let Selection { active, extent } = selection;
        match self.at(active) {
            Some(merged) if merged.contains((extent.row, extent.col)) => Selection::cell(self.shown(active)),
            _ => selection,
        }
    }

    /// Returns the selection after a key, see [`Selection::moved`]. Merged cells are passed in one step.
    pub fn moved(
        &self,
        selection: Selection,
        direction: Direction,
        distance: usize,
        extend: bool,
        size: Position,
    ) -> Selection {
        let from = if extend { selection.extent } else { selection.active };
        let edge = self.at(from).map_or(from, |merged| match direction {
            Direction::Up => Position { row: merged.first_row, ..from },
            Direction::Down => Position { row: merged.last_row, ..from },
            Direction::Left => Position { col: merged.first_col, ..from },
            Direction::Right => Position { col: merged.last_col, ..from },
        });
        let active = if extend { selection.active } else { edge };
        self.selected(Selection { active, extent: edge }.moved(direction, distance, extend, size))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn range(from: &str, to: &str) -> CellRange {
        CellRange::between(at(from), at(to))
    }

    fn at(name: &str) -> Position {
        Position::named(name).unwrap()
    }

    #[test]
    fn of_overlapping_ranges_the_first_one_counts() {
        let all = [
            range("D4", "E5"),
            range("B2", "C9"),
            range("C3", "D3"),
            range("A1", "A1"),
            range("B10", "F10"),
            range("E5", "F6"),
        ];
        let merges = Merges::new(all.into_iter());
        let kept = [range("B2", "C9"), range("D4", "E5"), range("B10", "F10")];
        assert_eq!(merges.iter().collect::<Vec<_>>(), kept);
        assert_eq!(merges.shown(at("C9")), at("B2"));
        assert_eq!(merges.shown(at("D9")), at("D9"));
        assert_eq!(merges.around(range("A9", "B10")), range("A2", "F10"));
    }
}
