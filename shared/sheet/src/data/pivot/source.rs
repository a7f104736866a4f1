//! Tells the records in a pivot table's source from the list's own totals, which it must not count.
//!
//! The answer depends only on the cells as they are now, so totals can be added and removed at any time.

use std::collections::BTreeSet;

use crate::data::totals::referenced_ranges;
use crate::exchange::imported_workbook::{ImportedCell, ImportedSheet};
use crate::formula::convert::current_address;
use crate::formula::scan::is_word_char;
use crate::formula::stored::{self, references};
use crate::{Axis, Cell, CellInput, CellRange, Position, Sheet};

/// The words that label a row as a total, as in `Oslo Total`.
const TOTAL_WORDS: [&str; 6] = ["total", "totals", "subtotal", "sum", "average", "count"];

/// The functions that add up a range.
const SUM_FUNCTIONS: [&str; 6] = ["SUM", "SUMIF", "SUMIFS", "SUMPRODUCT", "SUBTOTAL", "AGGREGATE"];

/// Maximum number of empty rows that are searched for a record next to the range of a formula.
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

    /// Returns the text of a cell's formula. Its references may be in their stored form.
    fn formula(&self, at: Position) -> Option<&str>;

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
    // A total can depend on the totals that it reads, so those must be found first.
    let mut reading_below = Vec::new();
    for at in formulas {
        let read = finder.cells_read(at);
        finder.visit(at, read);
        if read.is_some_and(|read| read.first_row > at.row) {
            reading_below.push((at, read));
        }
    }
    for (at, read) in reading_below.into_iter().rev() {
        finder.visit(at, read);
    }
    finder.totals
}

/// Returns the [total rows](total_rows) that are above the rows they summarize, like a section's heading.
pub(crate) fn leading_total_rows(sheet: &impl SourceSheet, list: CellRange) -> BTreeSet<usize> {
    let reads_below = |at: &Position| {
        sheet.references(*at).iter().any(|range| range.overlaps(&list) && range.first_row > at.row)
    };
    let formulas = sheet.formula_cells(list).into_iter();
    let rows: BTreeSet<usize> = formulas.filter(reads_below).map(|at| at.row).collect();
    if rows.is_empty() { rows } else { &rows & &total_rows(sheet, list) }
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

/// Collects the total rows of a list.
struct TotalFinder<'a, S> {
    sheet: &'a S,
    list: CellRange,
    /// The total rows that have been found so far.
    totals: BTreeSet<usize>,
}

impl<S: SourceSheet> TotalFinder<'_, S> {
    /// Records a formula's row if it is a total. `read` is the result of [`Self::cells_read`].
    fn visit(&mut self, at: Position, read: Option<CellRange>) {
        let is_total = match read {
            Some(read) if read.last_row < at.row || read.first_row > at.row => self.summarizes(at, read),
            _ => !self.has_number(at.row) && self.adds_up_computed_range(at),
        };
        if is_total && !self.is_filled_down(at) {
            self.totals.insert(at.row);
        }
    }

    /// Returns true if a formula that only reads rows above it, or only rows below it, is a total of them.
    fn summarizes(&self, at: Position, read: CellRange) -> bool {
        let has_amount = |col: usize| {
            let cell = self.sheet.content(Position { col, ..at });
            col != at.col && matches!(cell, SourceCell::Number | SourceCell::Other)
        };
        if (read.first_col..=read.last_col).all(has_amount) {
            // The formula only stands next to the row's own amounts, which decide what the row is.
            return false;
        }
        let is_sum = self.sheet.formula(at).is_some_and(calls_sum);
        let reads_total = self.totals.range(read.first_row..=read.last_row).next().is_some();
        let has_label = self.has_total_label(at);
        if has_label && (is_sum || reads_total || read.rows() > 1) {
            return true;
        }
        // A row with a date or an amount of its own is a record, such as a payment of interest.
        if self.has_number(at.row) {
            return false;
        }
        let adds_up_own_column = is_sum && (read.first_col..=read.last_col).contains(&at.col);
        let reads_whole_section = (has_label || read.rows() > 1) && self.is_whole_section(at, read);
        reads_total || adds_up_own_column || reads_whole_section
    }

    /// Returns true if a formula is a sum whose references do not tell which rows it adds up, such as
    /// `SUM(C2:INDEX(C:C,ROW()-1))` or `SUM(Amounts)`.
    fn adds_up_computed_range(&self, at: Position) -> bool {
        let Some(formula) = self.sheet.formula(at).filter(|formula| calls_sum(formula)) else { return false };
        let references = self.sheet.references(at);
        if references.is_empty() {
            let refers_to_other_sheet = formula.contains(['!', stored::OPEN]);
            return !refers_to_other_sheet && self.has_total_label(at);
        }
        references.iter().any(|range| range.contains((at.row, at.col)))
    }

    fn cells(&self, row: usize, cols: impl Iterator<Item = usize>) -> impl Iterator<Item = SourceCell<'_>> {
        cols.map(move |col| self.sheet.content(Position { row, col }))
    }

    /// Returns true if a row has a constant number or date.
    fn has_number(&self, row: usize) -> bool {
        self.cells(row, self.list.first_col..=self.list.last_col).any(|cell| cell == SourceCell::Number)
    }

    /// Labels are to the left of a formula. Text to its right is usually a note.
    fn has_total_label(&self, at: Position) -> bool {
        self.cells(at.row, self.list.first_col..at.col).any(is_total_label)
    }

    /// Returns the smallest part of the list that has all of the list's cells that a formula refers to.
    fn cells_read(&self, at: Position) -> Option<CellRange> {
        let inside = self.sheet.references(at).into_iter().filter(|range| range.overlaps(&self.list));
        let read = inside.reduce(|one, other| one.bounding_union(&other))?;
        let first_col = read.first_col.max(self.list.first_col);
        let last_col = read.last_col.min(self.list.last_col);
        Some(CellRange { first_col, last_col, ..read })
    }

    /// Returns true if a range above a formula reaches up to the header or the previous total, or if a range
    /// below it has all the records up to the next total or the end of the list.
    fn is_whole_section(&self, at: Position, read: CellRange) -> bool {
        if read.last_row < at.row {
            let boundary = self.totals.range(..read.first_row).next_back().unwrap_or(&self.list.first_row);
            return self.has_no_records((boundary + 1..read.first_row).rev(), read.last_col);
        }
        let next_total = self.totals.range(read.last_row + 1..).next();
        let end = next_total.copied().unwrap_or(self.list.last_row + 1);
        self.has_no_records(at.row + 1..read.first_row, read.last_col)
            && self.has_no_records(read.last_row + 1..end, read.last_col)
    }

    /// Returns true if each of the rows is a total, or is empty in the given column.
    fn has_no_records(&self, rows: impl Iterator<Item = usize>, col: usize) -> bool {
        let is_empty = |row: usize| self.sheet.content(Position { row, col }) == SourceCell::Empty;
        rows.take(GAP_ROWS_MAX).all(|row| self.totals.contains(&row) || is_empty(row))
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
        let shrinks = is_next(upper.first_row, lower.first_row) && upper.last_row == lower.last_row;
        // In their own column, two such ranges are those of a subtotal and a grand total.
        let is_running_sum = (grows || shrinks) && !(upper.first_col..=upper.last_col).contains(&col);
        upper.span(Axis::Col) == lower.span(Axis::Col) && (upper == lower || slides || is_running_sum)
    };
    upper.len() == lower.len() && upper != lower && upper.iter().zip(lower).all(is_moved)
}

fn calls_sum(formula: &str) -> bool {
    formula.match_indices('(').any(|(end, _)| {
        let name = formula[..end].rsplit(|character| !is_word_char(character)).next().unwrap_or_default();
        SUM_FUNCTIONS.iter().any(|function| function.eq_ignore_ascii_case(name))
    })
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

    fn formula(&self, at: Position) -> Option<&str> {
        if let Cell::Formula(stored) = self.cell_at(at.row, at.col)? { Some(stored) } else { None }
    }

    fn references(&self, at: Position) -> Vec<CellRange> {
        let Some(stored) = SourceSheet::formula(self, at) else { return Vec::new() };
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

    fn formula(&self, at: Position) -> Option<&str> {
        imported_cell(self, at)?.formula.as_deref()
    }

    fn references(&self, at: Position) -> Vec<CellRange> {
        self.formula(at).map(referenced_ranges).unwrap_or_default()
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
