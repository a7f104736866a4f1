//! Suggests the data range, kind and headers of a new chart.

use shared::limits::CHART_CELLS_MAX;

use super::{ChartKind, DataLayout};
use crate::format::NumberFormat;
use crate::grid::cell::Cell;
use crate::{CellRange, Position, Sheet};

/// Maximum number of rows and columns sampled to detect headers.
const SAMPLE: usize = 100;

/// Suggested chart settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ChartSuggestion {
    pub(crate) range: CellRange,
    pub(crate) kind: ChartKind,
    pub(crate) layout: DataLayout,
}

/// Coarse classification of a cell's content.
#[derive(Debug, Clone, Copy, PartialEq)]
enum ContentKind {
    Nothing,
    Text,
    /// A date or time. In charts, these are usually labels rather than values.
    DateTime,
    Number(f64),
    /// A formula, whose result is assumed to be a number.
    Formula,
}

impl ChartSuggestion {
    /// Suggests a chart for the selected cells.
    pub(crate) fn for_selection(sheet: &Sheet, selected: CellRange) -> ChartSuggestion {
        let range = if selected.cell_count() == 1 {
            surrounding_table(sheet, selected)
        } else {
            used_range(sheet, selected)
        };
        let content = |row, col| content_kind(sheet, row, col);
        let (many_rows, many_cols) = (range.rows() > 1, range.cols() > 1);
        let first_row = (range.first_col + usize::from(many_cols)..=range.last_col).take(SAMPLE);
        let first_row: Vec<ContentKind> = first_row.map(|col| content(range.first_row, col)).collect();
        let first_col = (range.first_row + usize::from(many_rows)..=range.last_row).take(SAMPLE);
        let first_col: Vec<ContentKind> = first_col.map(|row| content(row, range.first_col)).collect();
        // An empty top-left cell implies both a header row and a header column, even if the headers are
        // years.
        let has_empty_corner =
            many_rows && many_cols && content(range.first_row, range.first_col) == ContentKind::Nothing;
        let is_filled = |cells: &[ContentKind]| cells.iter().all(|cell| *cell != ContentKind::Nothing);
        let has_both = has_empty_corner && is_filled(&first_row) && is_filled(&first_col);
        let counts = many_cols && are_sequential(&first_col);
        let mut layout = DataLayout {
            header_row: many_rows && (has_both || looks_like_labels(&first_row)),
            header_col: many_cols && (has_both || counts || looks_like_labels(&first_col)),
            series_in_rows: false,
        };
        let rows = range.rows() - usize::from(layout.header_row);
        let cols = range.cols() - usize::from(layout.header_col);
        layout.series_in_rows = cols > rows && !first_col.contains(&ContentKind::DateTime);
        let points = if layout.series_in_rows { &first_row } else { &first_col };
        let kind = if points.contains(&ContentKind::DateTime) || counts && !layout.series_in_rows {
            ChartKind::Line
        } else if !layout.header_col && cols == 2 && rows > 2 {
            // Two columns of numbers: each row is a point.
            layout.header_col = true;
            ChartKind::Scatter
        } else {
            ChartKind::Column
        };
        ChartSuggestion { range, kind, layout }
    }
}

/// Returns true if the cells look like labels.
fn looks_like_labels(cells: &[ContentKind]) -> bool {
    let is_name = |cell: &ContentKind| matches!(cell, ContentKind::Text | ContentKind::DateTime);
    cells.iter().any(is_name) && cells.iter().all(|cell| is_name(cell) || *cell == ContentKind::Nothing)
}

/// Returns true if the cells form an ascending sequence, such as years.
fn are_sequential(cells: &[ContentKind]) -> bool {
    let numbers: Option<Vec<f64>> = cells
        .iter()
        .map(|cell| if let ContentKind::Number(number) = cell { Some(*number) } else { None })
        .collect();
    let Some(numbers) = numbers.filter(|numbers| numbers.len() > 2) else { return false };
    let step = numbers[1] - numbers[0];
    step > 0.0 && step.fract() == 0.0 && numbers.windows(2).all(|pair| pair[1] - pair[0] == step)
}

fn content_kind(sheet: &Sheet, row: usize, col: usize) -> ContentKind {
    let Some(key) = sheet.key_at(row, col) else { return ContentKind::Nothing };
    match sheet.cell(key) {
        None => ContentKind::Nothing,
        Some(Cell::Text(_) | Cell::Bool(_)) => ContentKind::Text,
        Some(_) if sheet.number_format(key).is_some_and(NumberFormat::is_date_time) => ContentKind::DateTime,
        Some(Cell::Number(number)) => ContentKind::Number(*number),
        Some(Cell::Formula(_)) => ContentKind::Formula,
    }
}

/// Trims trailing empty rows and columns from the selection.
fn used_range(sheet: &Sheet, selected: CellRange) -> CellRange {
    let (row, col) = sheet.used_extent();
    selected.clipped_to(Position { row, col })
}

/// Returns the table around a cell, bounded by empty rows and columns.
fn surrounding_table(sheet: &Sheet, cell: CellRange) -> CellRange {
    let is_filled = |row, col| sheet.cell_at(row, col).is_some();
    let mut range = cell;
    loop {
        let before = range;
        let cols = |range: &CellRange| range.first_col.saturating_sub(1)..=range.last_col + 1;
        while range.first_row > 0 && cols(&range).any(|col| is_filled(range.first_row - 1, col)) {
            range.first_row -= 1;
        }
        while range.cell_count() < CHART_CELLS_MAX
            && cols(&range).any(|col| is_filled(range.last_row + 1, col))
        {
            range.last_row += 1;
        }
        let rows = range.first_row..=range.last_row;
        while range.first_col > 0 && rows.clone().any(|row| is_filled(row, range.first_col - 1)) {
            range.first_col -= 1;
        }
        while range.cell_count() < CHART_CELLS_MAX
            && rows.clone().any(|row| is_filled(row, range.last_col + 1))
        {
            range.last_col += 1;
        }
        if range == before {
            return trim_start(sheet, range);
        }
    }
}

/// Drops the first row and column if they are empty. This happens when the selected cell is empty and the
/// table is below or next to it.
fn trim_start(sheet: &Sheet, mut range: CellRange) -> CellRange {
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
