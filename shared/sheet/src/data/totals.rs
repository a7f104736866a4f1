//! Total rows, which contain formulas that summarize the list above them. They are not treated as data, so
//! sorting, charts and tables exclude them.

use std::collections::BTreeSet;
use std::ops::Range;

use super::pivot::source::leading_total_rows;
use crate::formula::scan::{FormulaToken, scan};
use crate::{Axis, Cell, CellRange, Position, Sheet, SheetTable, Workbook, formula};

/// Maximum number of trailing rows treated as totals, such as subtotal, tax and grand total.
pub(crate) const TOTAL_ROWS_MAX: usize = 8;

/// Maximum gap, in rows, between the end of a total's range and a new value. Beyond this, the range is not
/// extended automatically.
const GAP_ROWS_MAX: usize = 100;

impl Workbook {
    /// Returns the range of a list, excluding any trailing total rows and rows that are calculated from those
    /// totals.
    pub fn without_totals(&self, sheet: &Sheet, list: CellRange) -> CellRange {
        let cells = |row| (list.first_col..=list.last_col).map(move |col| Position { row, col });
        let is_total = |row: usize| {
            cells(row).any(|at| self.is_total(sheet, at, list) && !self.is_beside_record(sheet, at))
        };
        // A total that is followed by more data rows is only a subtotal.
        let leads_to_end = |first_row: usize| {
            let totals = CellRange { first_row, last_row: list.last_row - 1, ..list };
            let formulas = cells(list.last_row).filter_map(|at| self.formula_at(sheet, at));
            is_total(list.last_row)
                || formulas.flat_map(|it| referenced_ranges(&it)).any(|read| read.overlaps(&totals))
        };
        let last_rows = (list.first_row + 2..=list.last_row).rev().take(TOTAL_ROWS_MAX);
        let first_total = last_rows.filter(|row| is_total(*row) && leads_to_end(*row)).min();
        let tables =
            sheet.tables.iter().filter(|it| it.range.overlaps(&list)).filter_map(SheetTable::data_range);
        let ends = [first_total.map(|row| row - 1), tables.map(|data| data.last_row).max()];
        let last_row = ends.into_iter().flatten().fold(list.last_row, usize::min);
        CellRange { last_row: last_row.max(list.first_row), ..list }
    }

    /// Like [`Self::without_totals`], but keeps every section of a list with subtotals.
    pub(crate) fn without_final_totals(&self, sheet: &Sheet, list: CellRange) -> CellRange {
        let end = self.without_totals(sheet, list).last_row;
        // A range that starts below the first total belongs to another section.
        let below = (end + 1..=list.last_row).flat_map(|row| self.ranges_in_row(sheet, list, row));
        let last_row = below
            .filter(|it| it.rows() > 1 && it.first_row > end + 1 && it.last_row < list.last_row)
            .fold(end, |end, it| end.max(it.last_row));
        CellRange { last_row, ..list }
    }

    /// Returns true if a total merely stands next to a record, which continues the columns that it adds up.
    fn is_beside_record(&self, sheet: &Sheet, total: Position) -> bool {
        let ranges = self.formula_at(sheet, total).map(|it| referenced_ranges(&it)).unwrap_or_default();
        let continues = |range: &CellRange| {
            let is_number = |col| matches!(sheet.cell_at(total.row, col), Some(Cell::Number(_)));
            (range.first_col..=range.last_col).all(is_number)
        };
        !ranges.is_empty() && ranges.iter().all(continues)
    }

    /// Returns the number of total rows at the very end of a list. Subtotals between records do not count.
    pub fn trailing_total_rows(&self, sheet: &Sheet, list: CellRange) -> usize {
        let end = self.without_totals(sheet, list).last_row;
        let is_total = |&row: &usize| {
            let reads_total = |read: &CellRange| (end + 1..row).contains(&read.last_row);
            sheet
                .tables
                .iter()
                .any(|it| it.has_totals && it.range.last_row == row && it.range.overlaps(&list))
                || self.is_summary_row(sheet, list, row)
                || (list.first_col..=list.last_col)
                    .any(|col| self.is_total(sheet, Position { row, col }, list))
                || self.ranges_in_row(sheet, list, row).iter().any(reads_total)
        };
        (list.first_row + 1..=list.last_row).rev().take(TOTAL_ROWS_MAX).take_while(is_total).count()
    }

    /// Returns the block of rows surrounding the given row, stopping at any total or subtotal. A total
    /// that is above its records belongs to the block below it, and so does a header directly above that.
    pub fn section(&self, sheet: &Sheet, list: CellRange, row: usize) -> CellRange {
        // The list may be very sparse.
        let places =
            sheet.formulas().filter_map(|(key, _)| sheet.position(key)).filter(|at| list.contains(*at));
        let leading = leading_total_rows(sheet, list);
        let totals: BTreeSet<usize> = places
            .filter(|&(row, col)| self.is_total(sheet, Position { row, col }, list))
            .map(|(row, _)| row)
            .chain(leading.iter().copied())
            .collect();
        let is_heading =
            |row: usize| leading.contains(&row) || row == list.first_row && leading.contains(&(row + 1));
        let row = (row..).find(|row| !is_heading(*row)).unwrap_or(row);
        let below = totals.range(row..).next().filter(|total| **total > row.max(list.first_row));
        let last_row = below.map_or_else(|| self.without_totals(sheet, list).last_row, |total| total - 1);
        let above = totals.range(..last_row).next_back();
        CellRange { first_row: above.map_or(list.first_row, |total| total + 1), last_row, ..list }
    }

    /// Returns true if a formula references several list rows above it and no cells in its own row. A formula
    /// that was filled down, such as a running sum, does not count as a total.
    pub(crate) fn is_total(&self, sheet: &Sheet, at: Position, list: CellRange) -> bool {
        let Some(formula) = self.formula_at(sheet, at).filter(|it| !it.contains("[@")) else { return false };
        let mut tables = sheet.tables.iter().filter(|table| table.range.overlaps(&list));
        let reads_column =
            tables.any(|table| formula.to_lowercase().contains(&format!("{}[", table.name.to_lowercase())));
        let with_own_row = CellRange { last_row: at.row, ..list };
        let read = referenced_ranges(&formula)
            .into_iter()
            .filter(|it| it.overlaps(&with_own_row))
            .reduce(|one, other| one.bounding_union(&other));
        // A list with one row has a total such as `SUM(B2:B2)`.
        let is_range = |read: CellRange| {
            read.rows() > 1 || read.cols() == 1 && formula.contains(&format!(":{}", read.name()))
        };
        read.map_or(reads_column, |read| read.last_row < at.row && (reads_column || is_range(read)))
            && !self.is_filled_down(sheet, at)
            && !self.is_filled_down(sheet, Position { row: at.row + 1, ..at })
    }

    /// Finds the totals below a new value and returns the ones that should be extended to include it. All
    /// cells between the end of the total's range and the value must be empty or in `new`, since any existing
    /// values there were excluded deliberately.
    pub(crate) fn totals_to_extend(
        &self,
        sheet: &Sheet,
        entry: Position,
        new: &BTreeSet<Position>,
    ) -> Vec<Position> {
        let column = CellRange { first_row: 0, ..CellRange::cell(entry) };
        let is_filled = |at: &Position| sheet.cell_at(at.row, at.col).is_some();
        let is_old = |at: &Position| is_filled(at) && !new.contains(at);
        let with_entry = |total: Position| {
            let above = (0..entry.row).rev().map(|row| Position { row, ..entry });
            let last_old = above.skip_while(|at| new.contains(at)).take(GAP_ROWS_MAX).find(is_old)?;
            stops_before_new_rows(&self.formula_at(sheet, total)?, last_old.row..entry.row).then_some(total)
        };
        let below = (1..=TOTAL_ROWS_MAX).map(|rows| Position { row: entry.row + rows, ..entry });
        below
            .filter(is_filled)
            .take_while(|at| is_old(at) && self.is_total(sheet, *at, column) && self.is_amount(sheet, entry))
            .filter_map(with_entry)
            .collect()
    }

    /// Returns the total of a list if a new value is in a row that was inserted between its header and its
    /// first record.
    pub(crate) fn total_to_extend_upward(
        &self,
        sheet: &Sheet,
        entry: Position,
        new: &BTreeSet<Position>,
    ) -> Option<Position> {
        if !sheet.rows.is_inserted(entry.row) {
            return None;
        }
        let cell = |row: usize| sheet.cell_at(row, entry.col);
        let header = (0..entry.row).rev().take(GAP_ROWS_MAX).find_map(cell)?;
        if !matches!(header, Cell::Text(_)) || !self.is_amount(sheet, entry) {
            return None;
        }

        let is_new = |row: &usize| new.contains(&Position { row: *row, ..entry });
        let mut below = (entry.row..).skip_while(is_new).take(GAP_ROWS_MAX);
        let first = below.find(|row| !is_new(row) && cell(*row).is_some())?;
        if matches!(cell(first), Some(Cell::Text(_))) {
            return None;
        }
        let column = CellRange { first_row: first, ..CellRange::cell(entry) };
        let formulas = sheet.formulas().filter_map(|(key, _)| sheet.locate(key));
        let formulas = BTreeSet::from_iter(formulas.filter(|at| at.col == entry.col && at.row > first));
        let total = formulas.into_iter().find(|at| self.is_total(sheet, *at, column))?;

        let read = referenced_ranges(&self.formula_at(sheet, total)?);
        let starts_below = |range: &CellRange| (entry.row + 1..=first).contains(&range.first_row);
        let is_missed = read.iter().any(|range| range.rows() > 1 && starts_below(range))
            && !read.iter().any(|range| range.contains((entry.row, entry.col)));
        is_missed.then_some(total)
    }

    /// Returns true if a cell has a number, or a formula that could be a record's amount.
    fn is_amount(&self, sheet: &Sheet, at: Position) -> bool {
        match self.formula_at(sheet, at) {
            Some(formula) => {
                !self.is_total(sheet, at, CellRange { first_row: 0, ..CellRange::cell(at) })
                    && referenced_ranges(&formula).iter().all(|read| read.last_row <= at.row)
            }
            None => matches!(sheet.cell_at(at.row, at.col), Some(Cell::Number(_))),
        }
    }

    /// Like [`Self::totals_to_extend`], but finds the totals to the right of a new number. Its column must
    /// have been inserted, because a column that was always there holds something else, such as a budget.
    pub(crate) fn row_totals_to_extend(
        &self,
        sheet: &Sheet,
        entry: Position,
        new: &BTreeSet<Position>,
    ) -> Vec<Position> {
        let is_filled = |at: &Position| sheet.cell_at(at.row, at.col).is_some();
        let is_old = |at: &Position| is_filled(at) && !new.contains(at);
        if !sheet.cols.is_inserted(entry.col) {
            return Vec::new();
        }
        let is_amount = || match self.formula_at(sheet, entry) {
            Some(_) => self.is_filled_along(sheet, entry, Axis::Col),
            None => matches!(sheet.cell_at(entry.row, entry.col), Some(Cell::Number(_))),
        };
        let misses_entry = |total: &Position| {
            let Some(formula) = self.formula_at(sheet, *total) else { return false };
            let left = (0..entry.col).rev().map(|col| Position { col, ..entry });
            let Some(last_old) = left.skip_while(|at| new.contains(at)).take(GAP_ROWS_MAX).find(is_old)
            else {
                return false;
            };
            let read = referenced_ranges(&formula);
            let ends_before = |range: &CellRange| (last_old.col..entry.col).contains(&range.last_col);
            let sums_row =
                |range: &CellRange| range.cols() > 1 && range.rows() == 1 && range.first_row == entry.row;
            read.iter().any(sums_row)
                && read.iter().all(|range| match range.cols() {
                    1 => !(last_old.col + 1..=entry.col).contains(&range.last_col),
                    _ => ends_before(range),
                })
                && !self.is_filled_along(sheet, *total, Axis::Col)
                && !self.is_filled_along(sheet, Position { col: total.col + 1, ..*total }, Axis::Col)
        };
        let right = (1..=TOTAL_ROWS_MAX).map(|cols| Position { col: entry.col + cols, ..entry });
        right.filter(is_filled).take_while(|at| is_old(at) && misses_entry(at) && is_amount()).collect()
    }

    /// Returns true if one of the sheet's formulas has a range that starts in these cells.
    pub fn has_range_starting_in(&self, sheet: &Sheet, row: CellRange) -> bool {
        let mut ranges =
            sheet.formulas().flat_map(|(key, _)| referenced_ranges(&self.input_text(sheet, key)));
        ranges.any(|range| range.first_row == row.first_row && range.overlaps(&row))
    }

    /// Returns a cell's formula in display form.
    pub(crate) fn formula_at(&self, sheet: &Sheet, at: Position) -> Option<String> {
        let key = sheet.key_at(at.row, at.col)?;
        matches!(sheet.cell(key)?, Cell::Formula(_)).then(|| self.input_text(sheet, key))
    }

    /// Returns true if a cell contains a copy of the formula above it.
    pub(crate) fn is_filled_down(&self, sheet: &Sheet, at: Position) -> bool {
        self.is_filled_along(sheet, at, Axis::Row)
    }

    /// Returns true if a cell contains a copy of the formula in the previous row or column.
    pub(crate) fn is_filled_along(&self, sheet: &Sheet, at: Position, axis: Axis) -> bool {
        let (previous, rows, cols) = match axis {
            Axis::Row => (at.row.checked_sub(1).map(|row| Position { row, ..at }), 1, 0),
            Axis::Col => (at.col.checked_sub(1).map(|col| Position { col, ..at }), 0, 1),
        };
        let original = previous.and_then(|previous| self.formula_at(sheet, previous));
        let copy = original.and_then(|original| formula::shift(&original, rows, cols).ok());
        copy.is_some() && copy == self.formula_at(sheet, at)
    }
}

/// Returns the same-sheet ranges that a formula references.
pub(super) fn referenced_ranges(formula: &str) -> Vec<CellRange> {
    let range = |piece: &FormulaToken<'_>| match piece {
        FormulaToken::Reference { sheet: None, target, .. } => Some(CellRange::from(target)),
        _ => None,
    };
    scan(formula).unwrap_or_default().iter().filter_map(range).collect()
}

/// Returns true if a formula has a range that ends in `ends`, and does not read the new rows that follow the
/// first of these.
fn stops_before_new_rows(formula: &str, ends: Range<usize>) -> bool {
    let mut stops = false;
    for token in scan(formula).unwrap_or_default() {
        let FormulaToken::Reference { sheet: None, target, .. } = token else { continue };
        let range = CellRange::from(&target);
        let is_list = range.rows() > 1 || range.cols() == 1 && target.last.is_some();
        if is_list && ends.contains(&range.last_row) {
            stops = true;
        } else if range.last_row > ends.start && range.first_row <= ends.end {
            return false;
        }
    }
    stops
}
