//! The first proposal for a new chart: its cells, its kind, and which of them are names.

use shared::limits::CHART_CELLS_MAX;

use super::{ChartKind, DataLayout};
use crate::cell::Cell;
use crate::format::{NumberFormat, NumberKind};
use crate::{Area, Sheet};

/// Most rows and columns that are looked at to tell names from values.
const SAMPLE: usize = 100;

/// A proposal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Guess {
    pub(crate) area: Area,
    pub(crate) kind: ChartKind,
    pub(crate) layout: DataLayout,
}

/// Kind of content, as far as it matters.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Content {
    Nothing,
    Text,
    /// A date or time. It names a value more often than it is one.
    Moment,
    Number(f64),
    /// The result of a formula is taken for a number.
    Formula,
}

impl Guess {
    /// Returns the proposal for selected cells.
    pub(crate) fn of(sheet: &Sheet, selected: Area) -> Guess {
        let area = if selected.cells() == 1 { table_around(sheet, selected) } else { used(sheet, selected) };
        let content = |row, col| content(sheet, row, col);
        let (many_rows, many_cols) = (area.rows() > 1, area.cols() > 1);
        let first_row = (area.first_col + usize::from(many_cols)..=area.last_col).take(SAMPLE);
        let first_row: Vec<Content> = first_row.map(|col| content(area.first_row, col)).collect();
        let first_col = (area.first_row + usize::from(many_rows)..=area.last_row).take(SAMPLE);
        let first_col: Vec<Content> = first_col.map(|row| content(row, area.first_col)).collect();
        // An empty corner has names on both sides, even if these are years.
        let has_empty_corner =
            many_rows && many_cols && content(area.first_row, area.first_col) == Content::Nothing;
        let is_filled = |cells: &[Content]| cells.iter().all(|cell| *cell != Content::Nothing);
        let has_both = has_empty_corner && is_filled(&first_row) && is_filled(&first_col);
        let counts = many_cols && counts(&first_col);
        let mut layout = DataLayout {
            header_row: many_rows && (has_both || names(&first_row)),
            header_col: many_cols && (has_both || counts || names(&first_col)),
            series_in_rows: false,
        };
        let rows = area.rows() - usize::from(layout.header_row);
        let cols = area.cols() - usize::from(layout.header_col);
        layout.series_in_rows = cols > rows;
        let points = if layout.series_in_rows { &first_row } else { &first_col };
        let kind = if points.contains(&Content::Moment) || counts && !layout.series_in_rows {
            ChartKind::Line
        } else if !layout.header_col && cols == 2 && rows > 2 {
            // Two columns of numbers: each row is a point.
            layout.header_col = true;
            ChartKind::Scatter
        } else {
            ChartKind::Column
        };
        Guess { area, kind, layout }
    }
}

/// Returns true if cells name the others.
fn names(cells: &[Content]) -> bool {
    let is_name = |cell: &Content| matches!(cell, Content::Text | Content::Moment);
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
    let is_moment = || {
        let format = sheet.number_format(key).map(NumberFormat::parse);
        format.is_some_and(|format| format.number_kind() == NumberKind::Moment)
    };
    match sheet.cell(key) {
        None => Content::Nothing,
        Some(Cell::Text(_) | Cell::Bool(_)) => Content::Text,
        Some(_) if is_moment() => Content::Moment,
        Some(Cell::Number(number)) => Content::Number(*number),
        Some(Cell::Formula(_)) => Content::Formula,
    }
}

/// Returns the part of the selected cells that is not after the last content.
fn used(sheet: &Sheet, selected: Area) -> Area {
    let (rows, cols) = sheet.used();
    Area {
        last_row: selected.last_row.min(rows.saturating_sub(1)).max(selected.first_row),
        last_col: selected.last_col.min(cols.saturating_sub(1)).max(selected.first_col),
        ..selected
    }
}

/// Returns the table around a cell. Empty rows and columns surround it.
fn table_around(sheet: &Sheet, cell: Area) -> Area {
    let is_filled = |row, col| sheet.cell_at(row, col).is_some();
    let mut area = cell;
    loop {
        let before = area;
        let cols = |area: &Area| area.first_col.saturating_sub(1)..=area.last_col + 1;
        while area.first_row > 0 && cols(&area).any(|col| is_filled(area.first_row - 1, col)) {
            area.first_row -= 1;
        }
        while area.cells() < CHART_CELLS_MAX && cols(&area).any(|col| is_filled(area.last_row + 1, col)) {
            area.last_row += 1;
        }
        let rows = area.first_row..=area.last_row;
        while area.first_col > 0 && rows.clone().any(|row| is_filled(row, area.first_col - 1)) {
            area.first_col -= 1;
        }
        while area.cells() < CHART_CELLS_MAX && rows.clone().any(|row| is_filled(row, area.last_col + 1)) {
            area.last_col += 1;
        }
        if area == before {
            return trimmed(sheet, area);
        }
    }
}

/// Removes the first row and column if they are empty, as below and beside a selected empty cell.
fn trimmed(sheet: &Sheet, mut area: Area) -> Area {
    let is_filled = |row, col| sheet.cell_at(row, col).is_some();
    let cols = area.first_col..=area.last_col;
    if area.rows() > 1 && !cols.clone().any(|col| is_filled(area.first_row, col)) {
        area.first_row += 1;
    } else if area.rows() > 1 && !cols.clone().any(|col| is_filled(area.last_row, col)) {
        area.last_row -= 1;
    }
    let rows = area.first_row..=area.last_row;
    if area.cols() > 1 && !rows.clone().any(|row| is_filled(row, area.first_col)) {
        area.first_col += 1;
    } else if area.cols() > 1 && !rows.clone().any(|row| is_filled(row, area.last_col)) {
        area.last_col -= 1;
    }
    area
}
