//! The table around selected cells. Before they sort or filter, spreadsheets find it by its content: it ends
//! at empty rows and columns.

use std::collections::HashMap;

use foldhash::fast::FixedState;
use rustidocs_sheet::{CellRange, Position, Selection, Sheet};

use crate::value::{Value, Values};

/// Most rows that are read to find out if the first one is a header.
const ROWS_READ_MAX: usize = 100;

/// A table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Region {
    /// Its cells.
    pub range: CellRange,
    /// True if its first row has the names of the columns.
    pub header: bool,
}

impl Region {
    /// Returns the rows below the header. `None` if there are none.
    pub fn data(&self) -> Option<CellRange> {
        let first_row = self.range.first_row + usize::from(self.header);
        (first_row <= self.range.last_row).then_some(CellRange { first_row, ..self.range })
    }
}

/// Filled positions of one axis, by their positions on the other one. All lists are sorted.
type Filled = HashMap<usize, Vec<usize>, FixedState>;

impl Values {
    /// Returns the table of the selected cells. If several rows are selected, and not whole columns, it has
    /// only these rows. Frozen rows above it are no part of it, except for the last one, which is its header.
    /// The header of a filter is always a header. Returns `None` if all cells are empty.
    pub fn region(&self, sheet: &Sheet, selection: &Selection) -> Option<Region> {
        let (mut by_row, mut by_col) = (Filled::default(), Filled::default());
        for (row, col) in self.filled(sheet).filter_map(|key| sheet.position(key)) {
            by_row.entry(row).or_default().push(col);
            by_col.entry(col).or_default().push(row);
        }
        by_row.values_mut().chain(by_col.values_mut()).for_each(|places| places.sort_unstable());
        let any = |lines: &Filled, line: Option<usize>, first: usize, last: usize| {
            let places = line.and_then(|line| lines.get(&line));
            let next = places.and_then(|places| places.get(places.partition_point(|at| *at < first)));
            next.is_some_and(|next| *next <= last)
        };

        let selected = selection.range();
        let (rows, cols) = (sheet.rows().len(), sheet.cols().len());
        let is_whole = (selected.rows() == rows, selected.cols() == cols);
        let mut range = match is_whole {
            (false, false) => selected,
            // Of a whole column or row, the first filled cell counts.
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
        let frozen = sheet.rows().frozen();
        let below_frozen = frozen > range.first_row && frozen <= range.last_row;
        if below_frozen {
            range.first_row = frozen - 1;
        }
        let filter = sheet.filter().and_then(|(filter, _)| filter.place(sheet));
        let filter = filter.filter(|(row, cols)| range.contains((*row, *cols.start())));
        if let Some((row, _)) = &filter {
            range.first_row = *row;
        }
        let is_table =
            sheet.tables().iter().any(|it| it.range.first_row == range.first_row && it.range.touches(&range));
        let header = below_frozen || is_table || filter.is_some() || self.has_header(sheet, range);
        Some(Region { range, header })
    }

    /// Guesses if the first row of a table has the names of the columns: all of it are texts, and there are
    /// other values below, or only the first row is bold.
    fn has_header(&self, sheet: &Sheet, range: CellRange) -> bool {
        let cell = |row: usize, col: usize| sheet.key_at(row, col);
        let value = |row, col| cell(row, col).map_or(Value::Nothing, |key| self.of(sheet, key));
        let cols = || (range.first_col..=range.last_col).take(ROWS_READ_MAX);
        let is_text = |col: usize| matches!(value(range.first_row, col), Value::Text(_));
        let is_name = |col: usize| is_text(col) || value(range.first_row, col) == Value::Nothing;
        if range.rows() < 2 || !cols().all(is_name) || !cols().any(is_text) {
            return false;
        }
        let is_bold = |row| {
            let style = |col| cell(row, col).and_then(|key| sheet.style(key));
            cols().filter(|col| is_text(*col)).all(|col| style(col).is_some_and(|style| style.bold))
        };
        let is_other = |value: Value| !matches!(value, Value::Text(_) | Value::Nothing);
        let mut below = (range.first_row + 1..=range.last_row).take(ROWS_READ_MAX);
        is_bold(range.first_row) && !is_bold(range.first_row + 1)
            || below.any(|row| cols().any(|col| is_text(col) && is_other(value(row, col))))
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_sheet::document::genesis::FIRST_SHEET;
    use rustidocs_sheet::{Action, Filter, SheetDocument};

    use super::*;

    #[test]
    fn a_table_is_found_from_the_cells_around_it_and_keeps_the_header_of_its_filter() {
        let at = |name: &str| Position::named(name).unwrap();
        let mut document = SheetDocument::new(1).unwrap();
        let names = "Name\tTown\nAna\tRome\nBen\tOslo";
        document.paste_text(FIRST_SHEET, CellRange::cell(at("B3")), names).unwrap();
        let region = |document: &SheetDocument, cell| {
            let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
            Values::default().region(sheet, &Selection::cell(at(cell)))
        };
        let table = CellRange::between(at("B3"), at("C5"));
        // No cell tells that the first row has names.
        for cell in ["B3", "C5", "B2"] {
            assert_eq!(region(&document, cell), Some(Region { range: table, header: false }), "{cell}");
        }
        assert_eq!(region(&document, "H4"), None, "other cells in the same row are no table around it");
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        let col = |at| sheet.cols().at(at).unwrap();
        let header = sheet.rows().at(2).unwrap();
        let filter = Filter { header, cols: (col(1), col(2)), conditions: Default::default() };
        document.act(FIRST_SHEET, &Action::Filter(Some(filter), Vec::new())).unwrap();
        assert_eq!(region(&document, "B4"), Some(Region { range: table, header: true }));
    }
}
