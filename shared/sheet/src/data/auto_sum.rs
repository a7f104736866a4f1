//! AutoSum, which chooses the cells to add up from the selection and its surroundings, as Excel does.

use super::totals::referenced_ranges;
use crate::format::NumberFormat;
use crate::{Axis, Cell, CellRange, Position, Sheet, Workbook, formula};

/// Maximum number of empty cells between a total and the numbers that it adds up.
const GAP_MAX: usize = 100;

/// Maximum number of subtotals that a grand total lists. Excel allows 255 arguments.
const SUBTOTALS_MAX: usize = 255;

/// A sheet, and a copy of it in which the results of formulas are constants.
struct Surroundings<'a> {
    workbook: &'a Workbook,
    sheet: &'a Sheet,
    shown: &'a Sheet,
}

impl Workbook {
    /// Returns the formulas that AutoSum enters for a selection, with their cells. `shown` is a copy of the
    /// sheet in which the results of formulas are constants.
    ///
    /// - One cell, or several empty ones: each adds up the numbers above it, or else those to its left.
    /// - A selection with numbers: the totals go into its last row and its last column if those are empty.
    ///   Otherwise they go below the selection, or to the right of a single row, but never replace a value.
    pub fn auto_sum(&self, sheet: &Sheet, shown: &Sheet, selection: CellRange) -> Vec<(Position, String)> {
        let cells = Surroundings { workbook: self, sheet, shown };
        let (rows, cols) = shown.used_extent();
        let last_row = selection.last_row.min(rows.max(selection.first_row));
        let last_col = selection.last_col.min(cols.max(selection.first_col));
        let range = CellRange { last_row, last_col, ..selection };
        if selection.cell_count() > 1 && !cells.is_empty(range) {
            return cells.totals_of(range);
        }

        let line = if range.rows() > range.cols() { Axis::Col } else { Axis::Row };
        let (first, _) = range.span(line);
        let total = |at: Position| {
            let row_total =
                cells.sum_before(at, Axis::Col).filter(|total| cells.repeats_cell_above(at, total));
            row_total.or_else(|| cells.sum_before(at, line)).or_else(|| cells.sum_before(at, line.other()))
        };
        range.with_span(line, (first, first)).positions().filter_map(|at| Some((at, total(at)?))).collect()
    }
}

impl Surroundings<'_> {
    fn is_empty(&self, range: CellRange) -> bool {
        range.positions().all(|at| self.shown.cell_at(at.row, at.col).is_none())
    }

    /// An error counts as a number, because leaving it out would hide that the total is unknown.
    fn is_number(&self, at: Position) -> bool {
        let format = self.sheet.key_at(at.row, at.col).and_then(|key| self.sheet.number_format(key));
        let is_date =
            format.is_some_and(|code| NumberFormat::is_date_time(code) && code.contains(['d', 'y']));
        matches!(self.shown.cell_at(at.row, at.col), Some(Cell::Number(_) | Cell::Formula(_))) && !is_date
    }

    /// Returns true if the cell above has the same formula for its own row.
    fn repeats_cell_above(&self, at: Position, formula: &str) -> bool {
        let above = at
            .row
            .checked_sub(1)
            .and_then(|row| self.workbook.formula_at(self.sheet, Position { row, ..at }));
        above.is_some() && above == formula::shift(formula, -1, 0).ok()
    }

    /// Returns true if a cell adds up cells above it (`Axis::Row`) or to its left.
    fn is_total(&self, at: Position, axis: Axis) -> bool {
        match axis {
            Axis::Row => {
                self.workbook.is_total(self.sheet, at, CellRange { first_row: 0, ..CellRange::cell(at) })
            }
            Axis::Col => self.workbook.formula_at(self.sheet, at).is_some_and(|formula| {
                let is_left = |read: &CellRange| read.cols() > 1 && read.last_col < at.col;
                referenced_ranges(&formula)
                    .iter()
                    .any(|read| is_left(read) && read.span(Axis::Row) == (at.row, at.row))
            }),
        }
    }

    /// Returns the formula that adds up one row or column of cells. It counts each subtotal instead of the
    /// cells before it. Returns `None` if there are too many subtotals.
    fn sum(&self, cells: CellRange, axis: Axis) -> Option<String> {
        let subtotals: Vec<Position> = cells.positions().filter(|at| self.is_total(*at, axis)).collect();
        let (first, last) = cells.span(axis);
        let start = subtotals.last().map_or(first, |at| CellRange::cell(*at).span(axis).0 + 1);
        let mut arguments: Vec<String> = subtotals.iter().map(|at| at.name()).collect();
        let rest = cells.with_span(axis, (start, last));
        if start <= last && (arguments.is_empty() || !self.is_empty(rest)) {
            // `B2:B2` grows with its list, but `B2` does not.
            let end = Position { row: rest.last_row, col: rest.last_col };
            arguments.push(format!("{}:{}", rest.top_left().name(), end.name()));
        }
        (arguments.len() <= SUBTOTALS_MAX).then(|| format!("=SUM({})", arguments.join(",")))
    }

    /// Returns the formula that adds up the numbers above a cell (`Axis::Row`) or to its left.
    fn sum_before(&self, total: Position, axis: Axis) -> Option<String> {
        let (own, _) = CellRange::cell(total).span(axis);
        let span = |first, last| CellRange::cell(total).with_span(axis, (first, last));
        let cell = |line| span(line, line).top_left();
        let last = (0..own).rev().take(GAP_MAX).find(|line| !self.is_empty(span(*line, *line)))?;
        if !self.is_number(cell(last)) {
            return None;
        }

        let is_total = |line: &usize| self.is_total(cell(*line), axis);
        if is_total(&last) {
            return self.sum(span(0, last), axis);
        }
        let numbers = (0..=last).rev().take_while(|line| self.is_number(cell(*line)) && !is_total(line));
        self.sum(span(numbers.last()?, own - 1), axis)
    }

    /// Returns the totals of a selection that has content.
    fn totals_of(&self, range: CellRange) -> Vec<(Position, String)> {
        let has_free_end = |axis: Axis| {
            let (first, last) = range.span(axis);
            first < last && self.is_empty(range.with_span(axis, (last, last)))
        };
        let mut axes: Vec<Axis> =
            [Axis::Row, Axis::Col].into_iter().filter(|axis| has_free_end(*axis)).collect();
        let mut range = range;
        if axes.is_empty() {
            let axis = if range.rows() == 1 { Axis::Col } else { Axis::Row };
            let (first, last) = range.span(axis);
            range = range.with_span(axis, (first, last + 1));
            axes.push(axis);
        }

        let mut totals = Vec::new();
        for axis in axes.iter().copied() {
            let (first, last) = range.span(axis);
            for at in range.with_span(axis, (last, last)).positions() {
                let summed = CellRange::cell(at).with_span(axis, (first, last - 1));
                let is_grand_total = axes.len() == 2 && (at.row, at.col) == (range.last_row, range.last_col);
                let has_numbers = summed.positions().any(|at| self.is_number(at));
                if (has_numbers || is_grand_total && axis == Axis::Row) && self.is_empty(CellRange::cell(at))
                {
                    totals.extend(self.sum(summed, axis).map(|formula| (at, formula)));
                }
            }
        }
        totals
    }
}
