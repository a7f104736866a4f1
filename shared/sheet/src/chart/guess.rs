//! The first proposal for a new chart: its cells, its kind, and which of them are names.

use shared::limits::CHART_CELLS_MAX;

use super::{ChartKind, DataLayout};
use crate::format::{NumberFormat, NumberKind};
use crate::grid::cell::Cell;
use crate::{CellRange, Sheet};

/// Most rows and columns that are looked at to tell names from values.
const SAMPLE: usize = 100;

/// A proposal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Guess {
    pub(crate) range: CellRange,
    pub(crate) kind: ChartKind,
    pub(crate) layout: DataLayout,
}

/// Kind of content, as far as it matters.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Content {
    Nothing,
    Text,
    /// A date or time. It names a value more often than it is one.
    DateTime,
    Number(f64),
    /// The result of a formula is taken for a number.
    Formula,
}

impl Guess {
    /// Returns the proposal for selected cells.
    pub(crate) fn of(sheet: &Sheet, selected: CellRange) -> Guess {
        let range = if selected.cells() == 1 { table_around(sheet, selected) } else { used(sheet, selected) };
        let content = |row, col| content(sheet, row, col);
        let (many_rows, many_cols) = (range.rows() > 1, range.cols() > 1);
        let first_row = (range.first_col + usize::from(many_cols)..=range.last_col).take(SAMPLE);
        let first_row: Vec<Content> = first_row.map(|col| content(range.first_row, col)).collect();
        let first_col = (range.first_row + usize::from(many_rows)..=range.last_row).take(SAMPLE);
        let first_col: Vec<Content> = first_col.map(|row| content(row, range.first_col)).collect();
        // An empty corner has names on both sides, even if these are years.
        let has_empty_corner =
            many_rows && many_cols && content(range.first_row, range.first_col) == Content::Nothing;
        let is_filled = |cells: &[Content]| cells.iter().all(|cell| *cell != Content::Nothing);
        let has_both = has_empty_corner && is_filled(&first_row) && is_filled(&first_col);
        let counts = many_cols && counts(&first_col);
        let mut layout = DataLayout {
            header_row: many_rows && (has_both || names(&first_row)),
            header_col: many_cols && (has_both || counts || names(&first_col)),
            series_in_rows: false,
        };
        let rows = range.rows() - usize::from(layout.header_row);
        let cols = range.cols() - usize::from(layout.header_col);
        layout.series_in_rows = cols > rows && !first_col.contains(&Content::DateTime);
        let points = if layout.series_in_rows { &first_row } else { &first_col };
        let kind = if points.contains(&Content::DateTime) || counts && !layout.series_in_rows {
            ChartKind::Line
        } else if !layout.header_col && cols == 2 && rows > 2 {
            // Two columns of numbers: each row is a point.
            layout.header_col = true;
            ChartKind::Scatter
        } else {
            ChartKind::Column
        };
        Guess { range, kind, layout }
    }
}

/// Returns true if cells name the others.
fn names(cells: &[Content]) -> bool {
    let is_name = |cell: &Content| matches!(cell, Content::Text | Content::DateTime);
    cells.iter().any(is_name) && cells.iter().all(|cell| is_name(cell) || *cell == Content::Nothing)
}

/// Returns true if cells count up, such as years do.
fn counts(cells: &[Content]) -> bool {
    let numbers: Option<Vec<f64>> = cells
        .iter()
        .map(|cell| if let Content::Number(number) = cell { Some(*number) } else { None })
        .collect();
    let Some(numbers) = numbers.filter(|numbers| numbers.len() > 2) else { return false };
    let step = numbers[1] - numbers[0];
    step > 0.0 && step.fract() == 0.0 && numbers.windows(2).all(|pair| pair[1] - pair[0] == step)
}

fn content(sheet: &Sheet, row: usize, col: usize) -> Content {
    let Some(key) = sheet.key_at(row, col) else { return Content::Nothing };
    let is_date_time = || {
        let format = sheet.number_format(key).map(NumberFormat::parse);
        format.is_some_and(|format| format.number_kind() == NumberKind::DateTime)
    };
    match sheet.cell(key) {
        None => Content::Nothing,
        Some(Cell::Text(_) | Cell::Bool(_)) => Content::Text,
        Some(_) if is_date_time() => Content::DateTime,
        Some(Cell::Number(number)) => Content::Number(*number),
        Some(Cell::Formula(_)) => Content::Formula,
    }
}

/// Returns the part of the selected cells that is not after the last content.
fn used(sheet: &Sheet, selected: CellRange) -> CellRange {
    let (rows, cols) = sheet.used();
    CellRange {
        last_row: selected.last_row.min(rows.saturating_sub(1)).max(selected.first_row),
        last_col: selected.last_col.min(cols.saturating_sub(1)).max(selected.first_col),
        ..selected
    }
}

/// Returns the table around a cell. Empty rows and columns surround it.
fn table_around(sheet: &Sheet, cell: CellRange) -> CellRange {
    let is_filled = |row, col| sheet.cell_at(row, col).is_some();
    let mut range = cell;
    loop {
        let before = range;
        let cols = |range: &CellRange| range.first_col.saturating_sub(1)..=range.last_col + 1;
        while range.first_row > 0 && cols(&range).any(|col| is_filled(range.first_row - 1, col)) {
            range.first_row -= 1;
        }
        while range.cells() < CHART_CELLS_MAX && cols(&range).any(|col| is_filled(range.last_row + 1, col)) {
            range.last_row += 1;
        }
        let rows = range.first_row..=range.last_row;
        while range.first_col > 0 && rows.clone().any(|row| is_filled(row, range.first_col - 1)) {
            range.first_col -= 1;
        }
        while range.cells() < CHART_CELLS_MAX && rows.clone().any(|row| is_filled(row, range.last_col + 1)) {
            range.last_col += 1;
        }
        if range == before {
            return trimmed(sheet, range);
        }
    }
}

/// Removes the first row and column if they are empty, as below and beside a selected empty cell.
fn trimmed(sheet: &Sheet, mut range: CellRange) -> CellRange {
    let is_filled = |row, col| sheet.cell_at(row, col).is_some();
    let cols = range.first_col..=range.last_col;
    if range.rows() > 1 && !cols.clone().any(|col| is_filled(range.first_row, col)) {
        range.first_row += 1;
    } else if range.rows() > 1 && !cols.clone().any(|col| is_filled(range.last_row, col)) {
        range.last_row -= 1;
    }
    let rows = range.first_row..=range.last_row;
    if range.cols() > 1 && !rows.clone().any(|row| is_filled(row, range.first_col)) {
        range.first_col += 1;
    } else if range.cols() > 1 && !rows.clone().any(|row| is_filled(row, range.last_col)) {
        range.last_col -= 1;
    }
    range
}
