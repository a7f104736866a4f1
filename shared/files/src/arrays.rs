//! Imported array formulas. Files store a value for every cell in an array formula's range. We leave those
//! cells empty and let the formula spill into them.

use std::collections::{BTreeMap, HashMap, HashSet};

use rustidocs_sheet::exchange::imported_workbook::ImportedSheet;
use rustidocs_sheet::{CellInput, CellRange, Position};
use shared::limits::{FILE_ARRAY_CELLS_MAX, SHEET_CELLS_MAX};

use super::FileError;
use super::cached_values::{error_formula, replace_with_value};
use super::losses::Losses;

/// Maximum number of cells in an array constant added to a formula.
const CONSTANT_CELLS_MAX: usize = 100;

/// The array formulas of one sheet.
#[derive(Default)]
pub(super) struct ArrayFormulas {
    /// Maps each formula's anchor cell to its range and a flag indicating whether the range has a fixed size
    /// (Ctrl+Shift+Enter).
    ranges: BTreeMap<Position, (CellRange, bool)>,
    /// Number of cells in all ranges.
    cells: usize,
}

impl ArrayFormulas {
    /// Records the range of an array formula. The formula itself is in the first cell of the range.
    pub(super) fn add(&mut self, range: CellRange, is_fixed: bool) -> Result<(), FileError> {
        self.cells = self.cells.saturating_add(range.cell_count());
        self.ranges.insert(range.top_left(), (range, is_fixed));
        if self.cells > SHEET_CELLS_MAX {
            return Err(FileError::TooLarge("it has too many array formula cells".to_owned()));
        }
        Ok(())
    }

    /// Returns true if the formula in this cell is an array formula.
    pub(super) fn contains(&self, at: Position) -> bool {
        self.ranges.contains_key(&at)
    }

    /// Returns the anchor cells of the dynamic array formulas.
    pub(super) fn dynamic_anchors(&self) -> Vec<Position> {
        self.ranges.iter().filter(|(_, (_, is_fixed))| !is_fixed).map(|(at, _)| *at).collect()
    }

    /// Clears the formulas' spill ranges in a sheet. A formula that could not be imported keeps its values.
    pub(super) fn clear_spill_ranges(&self, sheet: &mut ImportedSheet, losses: &mut Losses) {
        if self.ranges.is_empty() {
            return;
        }
        let cells = &mut sheet.cells;
        let places: HashMap<Position, usize> = cells.iter().map(|cell| cell.at).zip(0..).collect();
        let mut covered = HashSet::new();
        for (first, (range, is_fixed)) in &self.ranges {
            let value = |at: Position| places.get(&at).map(|place| &cells[*place].value);
            let is_repeated = *is_fixed && has_repeated_rows_or_columns(*range, value);
            let Some(cell) = places.get(first).map(|place| &mut cells[*place]) else { continue };
            if cell.formula == error_formula(&cell.value) {
                continue;
            }
            if let Some(formula) = cell.formula.take_if(|_| range.cell_count() > FILE_ARRAY_CELLS_MAX) {
                replace_with_value(cell, &formula, &mut sheet.notes, losses);
                continue;
            }
            let Some(formula) = &mut cell.formula else { continue };
            if is_repeated {
                *formula = format!("=IF({},{})", all_true(*range), formula.trim_start_matches('='));
            }
            covered.extend(range.positions().skip(1));
            sheet.arrays.extend(Some(*range).filter(|range| range.cell_count() > 1));
        }
        sheet.spilled = cells.extract_if(.., |cell| covered.contains(&cell.at)).collect();
    }
}

/// Returns an array expression with the same dimensions as the range, whose elements all evaluate to true.
fn all_true(range: CellRange) -> String {
    // LibreOffice only supports `SEQUENCE` since 24.8.
    if range.cell_count() > CONSTANT_CELLS_MAX {
        return format!("SEQUENCE({},{})", range.rows(), range.cols());
    }
    format!("{{{}}}", vec![vec!["1"; range.cols()].join(","); range.rows()].join(";"))
}

/// Returns true if, according to the file, all rows or all columns of a range hold the same values. A
/// fixed-size formula repeats a single-row or single-column result to fill its range.
fn has_repeated_rows_or_columns<'v>(
    range: CellRange,
    value: impl Fn(Position) -> Option<&'v CellInput>,
) -> bool {
    let known = |at| value(at).filter(|value| **value != CellInput::Nothing);
    let same = |one, other| known(one).zip(known(other)).is_none_or(|(one, other)| one == other);
    range.rows() > 1 && range.positions().all(|at| same(at, Position { row: range.first_row, ..at }))
        || range.cols() > 1 && range.positions().all(|at| same(at, Position { col: range.first_col, ..at }))
}

#[cfg(test)]
mod tests {
    use rustidocs_sheet::exchange::imported_workbook::ImportedCell;

    use super::*;
    use crate::losses::LossKind;

    #[test]
    fn oversized_array_formula_is_imported_as_values() {
        let cell = |row, formula| ImportedCell {
            at: Position { row, col: 0 },
            value: CellInput::Bool(true),
            formula,
        };
        let cells = vec![cell(0, Some("=B:B>0".to_owned())), cell(FILE_ARRAY_CELLS_MAX, None)];
        let (mut arrays, mut losses) = (ArrayFormulas::default(), Losses::default());
        arrays.add(CellRange::between(cells[0].at, cells[1].at), false).unwrap();
        let mut sheet = ImportedSheet { cells, ..ImportedSheet::default() };
        arrays.clear_spill_ranges(&mut sheet, &mut losses);
        assert_eq!(sheet.cells, [cell(0, None), cell(FILE_ARRAY_CELLS_MAX, None)]);
        assert_eq!(losses.count(LossKind::Formulas), 1);
    }
}
