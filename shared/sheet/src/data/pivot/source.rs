//! Tells the records in a pivot table's source from the list's own totals, which it must not count.
//!
//! The answer depends only on the cells as they are now, so totals can be added and removed at any time.

use std::collections::BTreeSet;

use crate::data::totals::referenced_ranges;
use crate::exchange::imported_workbook::{ImportedCell, ImportedSheet};
use crate::formula::convert::current_address;
use crate::formula::stored::references;
use crate::{Axis, Cell, CellInput, CellRange, Position, Sheet};

/// The words that label a row as a total, as in `Oslo Total`.
const TOTAL_WORDS: [&str; 3] = ["total", "totals", "subtotal"];

/// Maximum number of empty rows that are searched for a record above the range of a formula.
const GAP_ROWS_MAX: usize = 100;

/// The content of a cell, as far as it matters for finding totals.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SourceCell<'a> {
    /// Nothing.
    Empty,
    /// A constant number or date.
    Number,
    /// Constant text.
    Text(&'a str),
    /// A formula, or any other constant.
    Other,
}

/// A sheet that has the source of a pivot table.
pub trait SourceSheet {
    /// Returns the cells of a range that have formulas, in any order.
    fn formula_cells(&self, range: CellRange) -> Vec<Position>;

    /// Returns the ranges on this sheet that a cell's formula refers to, in the order of its text.
    fn references(&self, at: Position) -> Vec<CellRange>;

    /// Returns the content of a cell.
    fn content(&self, at: Position) -> SourceCell<'_>;
}

/// Returns the rows of a list that are totals or subtotals, or are calculated from those. The list's first
/// row is its header.
pub fn total_rows(sheet: &impl SourceSheet, list: CellRange) -> BTreeSet<usize> {
    let mut formulas = sheet.formula_cells(list);
    formulas.sort_unstable();
    let mut finder = TotalFinder { sheet, list, totals: BTreeSet::new() };
    for at in formulas {
        if finder.is_total(at) {
            finder.totals.insert(at.row);
        }
    }
    finder.totals
}

/// Extends a list to the bottom of its sheet, so that it gains new rows. Returns `None` if one of the
/// `filled` cells would then be taken for part of a record.
pub fn open_ended(
    sheet: &impl SourceSheet,
    list: CellRange,
    mut filled: impl Iterator<Item = Position>,
) -> Option<CellRange> {
    let extended = CellRange { last_row: Axis::Row.count() - 1, ..list };
    let totals = total_rows(sheet, extended);
    let is_below = |at: Position| at.row > list.last_row && extended.contains((at.row, at.col));
    filled.all(|at| !is_below(at) || totals.contains(&at.row)).then_some(extended)
}

/// Visits the formulas of a list from top to bottom.
struct TotalFinder<'a, S> {
    sheet: &'a S,
    list: CellRange,
    /// The total rows that have been found so far.
    totals: BTreeSet<usize>,
}

impl<S: SourceSheet> TotalFinder<'_, S> {
    fn is_total(&self, at: Position) -> bool {
        let Some(read) = self.cells_read(at).filter(|read| read.last_row < at.row) else { return false };
        let row = |first_col: usize, last_col: usize| {
            (first_col..=last_col).map(|col| self.sheet.content(Position { col, ..at }))
        };
        let is_beside_record = row(read.first_col, read.last_col).all(|cell| cell == SourceCell::Number);
        if is_beside_record || self.is_filled_down(at) {
            return false;
        }
        if row(self.list.first_col, self.list.last_col).any(is_total_label) {
            return true;
        }
        // A row with a date or an amount of its own is a record, such as a payment of interest.
        if row(self.list.first_col, self.list.last_col).any(|cell| cell == SourceCell::Number) {
            return false;
        }
        let reads_total = self.totals.range(read.first_row..=read.last_row).next().is_some();
        reads_total || read.rows() > 1 && self.starts_at_first_record(read)
    }

    /// Returns the smallest part of the list that has all of the list's cells that a formula refers to.
    fn cells_read(&self, at: Position) -> Option<CellRange> {
        let inside = self.sheet.references(at).into_iter().filter(|range| range.overlaps(&self.list));
        let read = inside.reduce(|one, other| one.bounding_union(&other))?;
        let first_col = read.first_col.max(self.list.first_col);
        let last_col = read.last_col.min(self.list.last_col);
        Some(CellRange { first_col, last_col, ..read })
    }

    /// Returns true if no record lies between a range and the header or total above it.
    fn starts_at_first_record(&self, read: CellRange) -> bool {
        let boundary = self.totals.range(..read.first_row).next_back().unwrap_or(&self.list.first_row);
        let mut rows_above = (boundary + 1..read.first_row).rev().take(GAP_ROWS_MAX);
        rows_above.all(|row| self.sheet.content(Position { row, col: read.last_col }) == SourceCell::Empty)
    }

    /// Returns true if a formula belongs to a series, such as a running sum or a moving average.
    fn is_filled_down(&self, at: Position) -> bool {
        let references = |row: usize| self.sheet.references(Position { row, ..at });
        let is_continued = |row: usize| is_series(&references(row), &references(row + 1), at.col);
        at.row.checked_sub(1).is_some_and(is_continued) || is_continued(at.row)
    }
}

/// Returns true if the references of a formula in column `col` are those of the formula above it, moved down
/// by one row.
fn is_series(upper: &[CellRange], lower: &[CellRange], col: usize) -> bool {
    let is_moved = |(upper, lower): (&CellRange, &CellRange)| {
        let is_next = |old: usize, new: usize| new == old + 1;
        let slides = is_next(upper.first_row, lower.first_row) && is_next(upper.last_row, lower.last_row);
        let grows = upper.first_row == lower.first_row && is_next(upper.last_row, lower.last_row);
        // In their own column, two such ranges are those of a subtotal and a grand total.
        let is_running_sum = grows && !(upper.first_col..=upper.last_col).contains(&col);
        upper.span(Axis::Col) == lower.span(Axis::Col) && (upper == lower || slides || is_running_sum)
    };
    upper.len() == lower.len() && upper != lower && upper.iter().zip(lower).all(is_moved)
}

fn is_total_label(cell: SourceCell<'_>) -> bool {
    let SourceCell::Text(text) = cell else { return false };
    let mut words = text.split(|character: char| !character.is_alphabetic());
    words.any(|word| TOTAL_WORDS.iter().any(|total| total.eq_ignore_ascii_case(word)))
}

impl SourceSheet for Sheet {
    fn formula_cells(&self, range: CellRange) -> Vec<Position> {
        let all = self.formulas().filter_map(|(key, _)| self.locate(key));
        all.filter(|at| range.contains((at.row, at.col))).collect()
    }

    fn references(&self, at: Position) -> Vec<CellRange> {
        let Some(Cell::Formula(stored)) = self.cell_at(at.row, at.col) else { return Vec::new() };
        let own =
            references(stored).filter(|reference| reference.sheet.is_none_or(|id| id == self.id().as_ref()));
        own.filter_map(|reference| Some(CellRange::from(&current_address(self, &reference)?))).collect()
    }

    fn content(&self, at: Position) -> SourceCell<'_> {
        match self.cell_at(at.row, at.col) {
            None => SourceCell::Empty,
            Some(Cell::Number(_)) => SourceCell::Number,
            Some(Cell::Text(text)) => SourceCell::Text(text),
            Some(Cell::Bool(_) | Cell::Formula(_)) => SourceCell::Other,
        }
    }
}

impl SourceSheet for ImportedSheet {
    fn formula_cells(&self, range: CellRange) -> Vec<Position> {
        let all = self.cells.iter().filter(|cell| cell.formula.is_some()).map(|cell| cell.at);
        all.filter(|at| range.contains((at.row, at.col))).collect()
    }

    fn references(&self, at: Position) -> Vec<CellRange> {
        let formula = imported_cell(self, at).and_then(|cell| cell.formula.as_deref());
        formula.map(referenced_ranges).unwrap_or_default()
    }

    fn content(&self, at: Position) -> SourceCell<'_> {
        match imported_cell(self, at) {
            None => SourceCell::Empty,
            Some(ImportedCell { formula: None, value: CellInput::Number(..), .. }) => SourceCell::Number,
            Some(ImportedCell { formula: None, value: CellInput::Text(text), .. }) => SourceCell::Text(text),
            Some(_) => SourceCell::Other,
        }
    }
}

fn imported_cell(sheet: &ImportedSheet, at: Position) -> Option<&ImportedCell> {
    let index = sheet.cells.binary_search_by_key(&at, |cell| cell.at).ok()?;
    sheet.cells.get(index)
}
