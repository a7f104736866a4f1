//! Merged cells. A merged range is displayed as a single cell with the content of its top-left cell.

use std::collections::BTreeMap;

use shared::limits::SHEET_MERGES_MAX;

use super::selection::{Direction, Selection};
use crate::{CellRange, Position};

/// Maximum number of iterations when expanding a range to include the merged cells at its edges. Typical
/// documents need two or three.
const ROUNDS_MAX: usize = 100;

/// A sheet's merged ranges, which never overlap.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Merges {
    /// Sorted by first row, then first column.
    ranges: Vec<CellRange>,
    /// Running maximum of the ranges' last rows.
    reach: Vec<usize>,
}

impl Merges {
    /// Builds the set from ranges in any order. If two users concurrently merge overlapping ranges, the range
    /// that sorts first wins on every replica.
    pub fn new(ranges: impl Iterator<Item = CellRange>) -> Merges {
        let mut sorted: Vec<CellRange> = ranges.filter(|range| range.cell_count() > 1).collect();
        sorted.sort_unstable();
        let mut merges = Merges::default();
        // Ranges that reach the current row, keyed by first column. Their columns are disjoint.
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

    /// Returns the merges that do not hide any content. `filled` lists the non-empty cells, sorted by row.
    pub(crate) fn without_hidden_content(&self, filled: &[Position]) -> Merges {
        let mut hides = vec![false; self.ranges.len()];
        // The latest range in each column up to the current row, keyed by first column.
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

    /// Returns the merges that overlap a range.
    pub fn overlapping(&self, range: CellRange) -> impl Iterator<Item = CellRange> + '_ {
        let end = self.ranges.partition_point(|merged| merged.first_row <= range.last_row);
        let reaching = (0..end).rev().take_while(move |at| self.reach[*at] >= range.first_row);
        reaching.map(|at| self.ranges[at]).filter(move |merged| merged.overlaps(&range))
    }

    /// Returns the merge that contains a cell.
    pub fn at(&self, at: Position) -> Option<CellRange> {
        self.overlapping(CellRange::cell(at)).next()
    }

    /// Returns the cell displayed at a position. For a merged range, this is the top-left cell.
    pub fn anchor_cell(&self, at: Position) -> Position {
        self.at(at).map_or(at, |merged| merged.top_left())
    }

    /// Expands a range until it fully contains every merge it overlaps.
    pub fn expand_range(&self, mut range: CellRange) -> CellRange {
        for _ in 0..ROUNDS_MAX {
            let before = range;
            range = self.overlapping(before).fold(before, |all, merged| all.bounding_union(&merged));
            if range == before {
                break;
            }
        }
        range
    }

    /// Snaps a selection inside a merged range to that range's first cell.
    pub fn snap_selection(&self, selection: Selection) -> Selection {
        let Selection { active, extent } = selection;
        match self.at(active) {
            Some(merged) if merged.contains((extent.row, extent.col)) => {
                Selection::cell(self.anchor_cell(active))
            }
            _ => selection,
        }
    }

    /// Returns the selection after a key press; see [`Selection::move_by`]. A merged range counts as a single
    /// cell.
    pub fn move_selection(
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
        self.snap_selection(Selection { active, extent: edge }.move_by(direction, distance, extend, size))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn range(from: &str, to: &str) -> CellRange {
        CellRange::between(at(from), at(to))
    }

    fn at(name: &str) -> Position {
        Position::from_a1(name).unwrap()
    }

    #[test]
    fn overlapping_merged_ranges_are_discarded() {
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
        assert_eq!(merges.anchor_cell(at("C9")), at("B2"));
        assert_eq!(merges.anchor_cell(at("D9")), at("D9"));
        assert_eq!(merges.expand_range(range("A9", "B10")), range("A2", "F10"));
    }
}
