//! Detects the table around a selection, for sorting and filtering. As in other spreadsheets, a table is
//! bounded by empty rows and columns.

use std::collections::HashMap;

use foldhash::fast::FixedState;
use rustidocs_sheet::{Cell, CellRange, Position, Selection, Sheet};

use crate::value::{CalcValue, Values};

/// Maximum number of rows scanned to detect a header.
const ROWS_READ_MAX: usize = 100;

/// A table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Region {
    /// The table's cell range.
    pub range: CellRange,
    /// True if the first row contains column names.
    pub header: bool,
}

impl Region {
    /// Returns the rows below the header. `None` if there are none.
    pub fn data(&self) -> Option<CellRange> {
        let first_row = self.range.first_row + usize::from(self.header);
        (first_row <= self.range.last_row).then_some(CellRange { first_row, ..self.range })
    }
}

/// The positions of the non-empty cells in each row or column. All lists are sorted.
type FilledPositions = HashMap<usize, Vec<usize>, FixedState>;

impl Values {
    /// Returns a copy of a sheet in which spilled cells and the results of formulas are constants. Whatever
    /// looks for the edges of the data must use it, or it would stop at the first cell of an array.
    pub fn as_constants(&self, sheet: &Sheet) -> Sheet {
        let constants = self.cells(sheet.id()).filter_map(|key| {
            let cell = match self.cell_value(sheet, key) {
                CalcValue::Nothing => return None,
                CalcValue::Number(number) => Cell::Number(number),
                CalcValue::Bool(value) => Cell::Bool(value),
                CalcValue::Text(text) => Cell::Text(text.into()),
                CalcValue::Error(code) => Cell::Formula(format!("={code}").into()),
            };
            Some((key, cell))
        });
        sheet.with_cells(constants)
    }

    /// Returns the table around the selection. If several rows are selected, but not whole columns, the table
    /// is limited to those rows. Frozen rows above the table are excluded, except for the last one, which
    /// becomes the header. A filter's header row is always treated as a header. Returns `None` if all cells
    /// are empty.
    pub fn region(&self, sheet: &Sheet, selection: &Selection) -> Option<Region> {
        let (mut by_row, mut by_col) = (FilledPositions::default(), FilledPositions::default());
        for (row, col) in self.filled_cells(sheet).filter_map(|key| sheet.position(key)) {
            by_row.entry(row).or_default().push(col);
            by_col.entry(col).or_default().push(row);
        }
        by_row.values_mut().chain(by_col.values_mut()).for_each(|places| places.sort_unstable());
        let any = |lines: &FilledPositions, line: Option<usize>, first: usize, last: usize| {
            let places = line.and_then(|line| lines.get(&line));
            let next = places.and_then(|places| places.get(places.partition_point(|at| *at < first)));
            next.is_some_and(|next| *next <= last)
        };

        let selected = selection.range();
        let (rows, cols) = (sheet.rows().len(), sheet.cols().len());
        let is_whole = (selected.rows() == rows, selected.cols() == cols);
        let mut range = match is_whole {
            (false, false) => selected,
            // For a whole column or row, use its first filled cell.
            (true, false) => {
                let row = *by_col.get(&selection.active.col)?.first()?;
                CellRange { first_row: row, last_row: row, ..selected }
            }
            (false, true) => {
                let col = *by_row.get(&selection.active.row)?.first()?;
                CellRange { first_col: col, last_col: col, ..selected }
            }
            (true, true) => {
                let row = *by_row.keys().min()?;
                CellRange::cell(Position { row, col: *by_row.get(&row)?.first()? })
            }
        };
        loop {
            let before = range;
            let around = |range: CellRange| (range.first_row.saturating_sub(1), range.last_row + 1);
            let beside = |range: CellRange| (range.first_col.saturating_sub(1), range.last_col + 1);
            while any(&by_row, Some(range.last_row + 1), beside(range).0, beside(range).1) {
                range.last_row += 1;
            }
            while any(&by_row, range.first_row.checked_sub(1), beside(range).0, beside(range).1) {
                range.first_row -= 1;
            }
            while any(&by_col, Some(range.last_col + 1), around(range).0, around(range).1) {
                range.last_col += 1;
            }
            while any(&by_col, range.first_col.checked_sub(1), around(range).0, around(range).1) {
                range.first_col -= 1;
            }
            if range == before {
                break;
            }
        }
        if selected.rows() > 1 && !is_whole.0 {
            (range.first_row, range.last_row) = (selected.first_row, selected.last_row.min(range.last_row));
        }
        // If the empty cell above a table is selected, the table begins below it.
        let CellRange { first_row, first_col, last_row, last_col } = range;
        let has_content = |row: &usize| any(&by_row, Some(*row), first_col, last_col);
        range.first_row = (first_row..=last_row).find(has_content)?;
        let frozen = sheet.rows().frozen_count();
        let below_frozen = frozen > range.first_row && frozen <= range.last_row;
        if below_frozen {
            range.first_row = frozen - 1;
        }
        let filter = sheet.filter().and_then(|(filter, _)| filter.bounds(sheet));
        let filter = filter.filter(|(row, cols)| range.contains((*row, *cols.start())));
        if let Some((row, _)) = &filter {
            range.first_row = *row;
        }
        let is_table = sheet
            .tables()
            .iter()
            .any(|it| it.range.first_row == range.first_row && it.range.overlaps(&range));
        let header = below_frozen || is_table || filter.is_some() || self.has_header(sheet, range);
        Some(Region { range, header })
    }

    /// Guesses whether a table's first row is a header. The row must contain only text, and must either have
    /// non-text values below it or be the only bold row.
    fn has_header(&self, sheet: &Sheet, range: CellRange) -> bool {
        let cell = |row: usize, col: usize| sheet.key_at(row, col);
        let value = |row, col| cell(row, col).map_or(CalcValue::Nothing, |key| self.cell_value(sheet, key));
        let cols = || (range.first_col..=range.last_col).take(ROWS_READ_MAX);
        let is_text = |col: usize| matches!(value(range.first_row, col), CalcValue::Text(_));
        let is_name = |col: usize| is_text(col) || value(range.first_row, col) == CalcValue::Nothing;
        if range.rows() < 2 || !cols().all(is_name) || !cols().any(is_text) {
            return false;
        }
        let is_bold = |row| {
            let style = |col| cell(row, col).and_then(|key| sheet.style(key));
            cols().filter(|col| is_text(*col)).all(|col| style(col).is_some_and(|style| style.bold))
        };
        let is_other = |value: CalcValue| !matches!(value, CalcValue::Text(_) | CalcValue::Nothing);
        let mut below = (range.first_row + 1..=range.last_row).take(ROWS_READ_MAX);
        is_bold(range.first_row) && !is_bold(range.first_row + 1)
            || below.any(|row| cols().any(|col| is_text(col) && is_other(value(row, col))))
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_sheet::document::genesis::FIRST_SHEET;
    use rustidocs_sheet::{Filter, SheetAction, SheetDocument};

    use super::*;

    #[test]
    fn detects_the_table_around_a_cell_and_preserves_the_filter_header() {
        let at = |name: &str| Position::from_a1(name).unwrap();
        let mut document = SheetDocument::new(1).unwrap();
        let names = "Name\tTown\nAna\tRome\nBen\tOslo";
        document.paste_text(FIRST_SHEET, CellRange::cell(at("B3")), names).unwrap();
        let region = |document: &SheetDocument, cell| {
            let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
            Values::default().region(sheet, &Selection::cell(at(cell)))
        };
        let table = CellRange::between(at("B3"), at("C5"));
        // Nothing in the cells marks the first row as a header.
        for cell in ["B3", "C5", "B2"] {
            assert_eq!(region(&document, cell), Some(Region { range: table, header: false }), "{cell}");
        }
        assert_eq!(region(&document, "H4"), None, "distant cells in the same row should not form a region");
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        let col = |at| sheet.cols().at(at).unwrap();
        let header = sheet.rows().at(2).unwrap();
        let filter = Filter { header, cols: (col(1), col(2)), conditions: Default::default() };
        document.apply_action(FIRST_SHEET, &SheetAction::Filter(Some(filter), Vec::new())).unwrap();
        assert_eq!(region(&document, "B4"), Some(Region { range: table, header: true }));
    }
}
