//! The cells that pivot tables fill: their extent, their formatting, and the parts that charts plot.

pub use rustidocs_formula::{PivotCell, PivotLine};
use rustidocs_formula::{Value, is_pivot_item};
use rustidocs_sheet::data::pivot::syntax::is_pivot_formula;
use rustidocs_sheet::style::Align;
use rustidocs_sheet::{Cell, CellKey, CellRange, Position, Sheet, Style};

use crate::value::{CalcValue, Values};

/// The fill of headings and grand totals.
const FILL: &str = "#e3eaf6";

/// The parts of a pivot table that a chart plots. Totals are left out.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PivotSeries {
    /// The labels of the items in the rows, as one range for each run of rows.
    pub labels: Vec<CellRange>,
    /// The cells that name each series, and the ranges with its values.
    pub series: Vec<(CellRange, Vec<CellRange>)>,
}

impl CalcValue {
    /// Returns true if an item in a pivot table's definition stands for this value.
    pub fn is_pivot_item(&self, item: &str) -> bool {
        let value = match self {
            CalcValue::Nothing => Value::Empty,
            CalcValue::Number(number) => Value::from(*number),
            CalcValue::Text(text) | CalcValue::Error(text) => Value::from(text.as_str()),
            CalcValue::Bool(value) => Value::from(*value),
        };
        is_pivot_item(item, &value)
    }
}

impl Values {
    /// Returns a cell's place in a pivot table.
    pub fn pivot_cell(&self, sheet: &Sheet, key: CellKey) -> Option<&PivotCell> {
        let cell = self.result(sheet.id(), key)?.pivot.as_deref()?;
        matches!(sheet.cell(key), Some(Cell::Formula(_)) | None).then_some(cell)
    }

    /// Returns the cells of the pivot table that a cell is part of. The first one has the formula, and is the
    /// only one if the pivot table is empty or shows an error.
    pub fn pivot_range(&self, sheet: &Sheet, at: Position) -> Option<CellRange> {
        let cell = self.pivot_cell(sheet, sheet.key_at(at.row, at.col)?);
        let [down, across] = cell.map_or([0, 0], |cell| cell.offset);
        let [rows, cols] = cell.map_or([1, 1], |cell| cell.size);
        let first = Position { row: at.row.checked_sub(down)?, col: at.col.checked_sub(across)? };
        let last = Position { row: first.row + rows - 1, col: first.col + cols - 1 };
        let formula = sheet.cell_at(first.row, first.col)?;
        matches!(formula, Cell::Formula(stored) if is_pivot_formula(stored))
            .then(|| CellRange::between(first, last))
    }

    /// Returns the formatting that a pivot table gives a cell.
    pub fn pivot_style(&self, sheet: &Sheet, key: CellKey) -> Option<Style> {
        let PivotCell { offset, row, col, number_format, .. } = self.pivot_cell(sheet, key)?;
        // If several rows have labels, the first one names the column fields instead of the columns.
        let is_only_header = || {
            let below = sheet.locate(key).and_then(|at| sheet.key_at(at.row + 1, at.col));
            below
                .and_then(|key| self.pivot_cell(sheet, key))
                .is_some_and(|cell| cell.row != PivotLine::Labels)
        };
        let heads_numbers =
            *row == PivotLine::Labels && *col != PivotLine::Labels && (offset[0] > 0 || is_only_header());
        Some(Style {
            align: heads_numbers.then_some(Align::Right),
            bold: *row != PivotLine::Item || matches!(col, PivotLine::Subtotal | PivotLine::GrandTotal),
            fill: matches!(row, PivotLine::Labels | PivotLine::GrandTotal).then(|| FILL.to_owned()),
            number_format: number_format.clone(),
            ..Style::default()
        })
    }

    /// Returns the series of a pivot table, if `cell` is exactly the cell with its formula.
    pub fn pivot_series(&self, sheet: &Sheet, cell: CellRange) -> Option<PivotSeries> {
        let all = self.pivot_range(sheet, cell.top_left())?;
        if CellRange::cell(all.top_left()) != cell {
            return None;
        }
        let place = |row: usize, col: usize| self.pivot_cell(sheet, sheet.key_at(row, col)?);
        let rows_for = |line: PivotLine| {
            let has_purpose = |row: &usize| place(*row, all.first_col).is_some_and(|cell| cell.row == line);
            Vec::from_iter((all.first_row..=all.last_row).filter(has_purpose))
        };
        let cols_for = |line: PivotLine| {
            let has_purpose = |col: &usize| place(all.first_row, *col).is_some_and(|cell| cell.col == line);
            Vec::from_iter((all.first_col..=all.last_col).filter(has_purpose))
        };
        let items = rows_for(PivotLine::Item);
        let item_cells = |first_col: usize, last_col: usize| {
            let runs = items.chunk_by(|row, next| row + 1 == *next);
            runs.map(|run| CellRange { first_row: run[0], last_row: run[run.len() - 1], first_col, last_col })
                .collect()
        };

        let Some(&last_row) = rows_for(PivotLine::Labels).last() else { return Some(PivotSeries::default()) };
        // The first of several header rows has only the names of the column fields.
        let first_row = last_row.min(all.first_row + 1);
        let series = cols_for(PivotLine::Item).into_iter().map(|col| {
            (CellRange { first_row, last_row, first_col: col, last_col: col }, item_cells(col, col))
        });
        let labels = cols_for(PivotLine::Labels).last().map(|last_col| item_cells(all.first_col, *last_col));
        Some(PivotSeries { labels: labels.unwrap_or_default(), series: series.collect() })
    }
}
