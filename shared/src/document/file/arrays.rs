//! Array formulas of files. A file has the values of all cells that such a formula fills. Here these cells
//! are empty, and the formula spills into them.

use std::collections::{HashMap, HashSet};

use super::FileError;
use crate::document::sheet::book::BookCell;
use crate::document::sheet::{Area, Position, Typed};
use crate::limits::SHEET_CELLS_MAX;

/// The array formulas of one sheet.
#[derive(Default)]
pub(super) struct Arrays {
    /// Their areas, and true for those of a fixed size (Ctrl+Shift+Enter).
    areas: Vec<(Area, bool)>,
    /// Number of cells in all areas.
    cells: usize,
}

impl Arrays {
    /// Adds the area that the formula in its first cell fills.
    pub(super) fn add(&mut self, area: Area, is_fixed: bool) -> Result<(), FileError> {
        if area.cells() > 1 {
            self.cells = self.cells.saturating_add(area.cells());
            self.areas.push((area, is_fixed));
        }
        if self.cells > SHEET_CELLS_MAX {
            return Err(FileError::TooLarge("it has too many cells of array formulas".to_owned()));
        }
        Ok(())
    }

    /// Makes room for the formulas. The values of one that could not be kept stay.
    pub(super) fn spill(&self, cells: &mut Vec<BookCell>) {
        if self.areas.is_empty() {
            return;
        }
        let places: HashMap<Position, usize> = cells.iter().map(|cell| cell.at).zip(0..).collect();
        let mut covered = HashSet::new();
        for (area, is_fixed) in &self.areas {
            let value = |at: Position| places.get(&at).map(|place| &cells[*place].value);
            let is_repeated = *is_fixed && may_be_repeated(*area, value);
            let first = places.get(&Position { row: area.first_row, col: area.first_col });
            let Some(formula) = first.and_then(|place| cells[*place].formula.as_mut()) else { continue };
            if is_repeated {
                let (rows, cols) = (area.rows(), area.cols());
                *formula = format!("=IF(SEQUENCE({rows},{cols}),{})", formula.trim_start_matches('='));
            }
            covered.extend(area.positions().skip(1));
        }
        cells.retain(|cell| !covered.contains(&cell.at));
    }
}

/// Returns true if all rows or all columns of an area have the same values, as far as the file says. A
/// formula of a fixed size repeats a result of one row or column until its area is full.
fn may_be_repeated<'v>(area: Area, value: impl Fn(Position) -> Option<&'v Typed>) -> bool {
    let known = |at| value(at).filter(|value| **value != Typed::Nothing);
    let same = |one, other| known(one).zip(known(other)).is_none_or(|(one, other)| one == other);
    area.rows() > 1 && area.positions().all(|at| same(at, Position { row: area.first_row, ..at }))
        || area.cols() > 1 && area.positions().all(|at| same(at, Position { col: area.first_col, ..at }))
}
