//! Merged cells: areas that are shown as their first cell.

use std::collections::BTreeMap;

use shared::limits::SHEET_MERGES_MAX;

use super::selection::{Direction, Selection, Step};
use super::{Area, Position};

/// Rounds in which an area grows over merged cells at its edge. Honest documents need two or three.
const ROUNDS_MAX: usize = 100;

/// The merged areas of a sheet. No two of them have a cell in common.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Merges {
    /// Sorted by their first row, then by their first column.
    areas: Vec<Area>,
    /// For each area, the last row of all areas up to it.
    reach: Vec<usize>,
}

impl Merges {
    /// Takes areas in any order. Two people may merge overlapping areas at the same time. Then only the first
    /// one counts, which is the same for everybody.
    pub fn new(areas: impl Iterator<Item = Area>) -> Merges {
        let mut sorted: Vec<Area> = areas.filter(|area| area.cells() > 1).collect();
        sorted.sort_unstable_by_key(|area| (area.first_row, area.first_col, area.last_row, area.last_col));
        let mut merges = Merges::default();
        // Areas that reach the current row, by their first column. They have no column in common.
        let mut open: BTreeMap<usize, Area> = BTreeMap::new();
        for area in sorted {
            let mut is_free = true;
            while let Some((&col, last)) = open.range(..=area.last_col).next_back() {
                if last.last_col < area.first_col {
                    break;
                }
                if last.last_row >= area.first_row {
                    is_free = false;
                    break;
                }
                open.remove(&col);
            }
            if is_free && merges.areas.len() < SHEET_MERGES_MAX {
                open.insert(area.first_col, area);
                let reach = merges.reach.last().map_or(0, |last| *last).max(area.last_row);
                merges.areas.push(area);
                merges.reach.push(reach);
            }
        }
        merges
    }

    /// Returns the areas that hide no filled cell. `filled` are positions of filled cells, sorted by rows.
    pub(super) fn hiding_nothing(&self, filled: &[Position]) -> Merges {
        let mut hides = vec![false; self.areas.len()];
        // The last area in each column up to the current row, by its first column.
        let mut open: BTreeMap<usize, usize> = BTreeMap::new();
        let mut next = 0;
        for at in filled {
            while let Some(area) = self.areas.get(next).filter(|area| area.first_row <= at.row) {
                while let Some((&col, &last)) = open.range(..=area.last_col).next_back() {
                    if self.areas[last].last_col < area.first_col {
                        break;
                    }
                    open.remove(&col);
                }
                open.insert(area.first_col, next);
                next += 1;
            }
            if let Some((_, &last)) = open.range(..=at.col).next_back() {
                let area = self.areas[last];
                let is_first = (area.first_row, area.first_col) == (at.row, at.col);
                hides[last] |= !is_first && area.contains((at.row, at.col));
            }
        }
        Merges::new(self.iter().zip(hides).filter(|(_, hides)| !hides).map(|(area, _)| area))
    }

    /// Returns true if no cells are merged.
    pub fn is_empty(&self) -> bool {
        self.areas.is_empty()
    }

    /// Returns all areas, row by row.
    pub fn iter(&self) -> impl Iterator<Item = Area> + '_ {
        self.areas.iter().copied()
    }

    /// Returns the areas that have a cell in common with this one.
    pub fn touching(&self, area: Area) -> impl Iterator<Item = Area> + '_ {
        let end = self.areas.partition_point(|merged| merged.first_row <= area.last_row);
        let reaching = (0..end).rev().take_while(move |at| self.reach[*at] >= area.first_row);
        reaching.map(|at| self.areas[at]).filter(move |merged| {
            merged.last_row >= area.first_row
                && merged.first_col <= area.last_col
                && merged.last_col >= area.first_col
        })
    }

    /// Returns the merged area to which a cell belongs.
    pub fn at(&self, at: Position) -> Option<Area> {
        self.touching(Area::cell(at)).next()
    }

    /// Returns the cell that is shown at a position: the first one of a merged area, or the cell itself.
    pub fn shown(&self, at: Position) -> Position {
        self.at(at).map_or(at, |merged| Position { row: merged.first_row, col: merged.first_col })
    }

    /// Returns the smallest area that has these cells, and no merged area only in part.
    pub fn around(&self, mut area: Area) -> Area {
        for _ in 0..ROUNDS_MAX {
            let before = area;
            for merged in self.touching(before) {
                area.first_row = area.first_row.min(merged.first_row);
                area.first_col = area.first_col.min(merged.first_col);
                area.last_row = area.last_row.max(merged.last_row);
                area.last_col = area.last_col.max(merged.last_col);
            }
            if area == before {
                break;
            }
        }
        area
    }

    /// Returns the selection. If it is inside a merged area, the first cell of that stands for it.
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
        step: Step,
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
        self.selected(Selection { active, extent: edge }.moved(direction, step, extend, size))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn area(from: &str, to: &str) -> Area {
        Area::between(at(from), at(to))
    }

    fn at(name: &str) -> Position {
        Position::named(name).unwrap()
    }

    #[test]
    fn of_overlapping_areas_the_first_one_counts() {
        let all = [
            area("D4", "E5"),
            area("B2", "C9"),
            area("C3", "D3"),
            area("A1", "A1"),
            area("B10", "F10"),
            area("E5", "F6"),
        ];
        let merges = Merges::new(all.into_iter());
        let kept = [area("B2", "C9"), area("D4", "E5"), area("B10", "F10")];
        assert_eq!(merges.iter().collect::<Vec<_>>(), kept);
        assert_eq!(merges.shown(at("C9")), at("B2"));
        assert_eq!(merges.shown(at("D9")), at("D9"));
        assert_eq!(merges.around(area("A9", "B10")), area("A2", "F10"));
    }

    #[test]
    fn arrows_pass_a_merged_cell_in_one_step() {
        let merges = Merges::new([area("B2", "D3")].into_iter());
        let size = Position { row: 100, col: 26 };
        let go = |from: &str, direction| {
            merges.moved(Selection::cell(at(from)), direction, Step::Cells(1), false, size).active.name()
        };
        assert_eq!(go("A3", Direction::Right), "B2");
        assert_eq!(go("B2", Direction::Right), "E2");
        assert_eq!(go("B2", Direction::Down), "B4");
        assert_eq!(go("C4", Direction::Up), "B2");
        let extended = merges.moved(Selection::cell(at("B2")), Direction::Right, Step::Cells(1), true, size);
        assert_eq!(merges.around(extended.area()), area("B2", "E3"));
    }
}
