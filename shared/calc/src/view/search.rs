//! Searches cells by their displayed text.
//!
//! Hidden and filtered-out cells are counted but skipped, because a search selects the matching cell and the
//! next keystroke would edit it.

use std::collections::BTreeSet;

use rustidocs_sheet::data::search::SearchQuery;
use rustidocs_sheet::{Cell, CellKey, Position, Sheet, Workbook};

use crate::value::Values;

/// Search results, ordered by sheet and row. Sheets are identified by index.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Matches {
    cells: BTreeSet<(usize, Position)>,
    hidden: usize,
}

/// A single search result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Match {
    /// Sheet index.
    pub sheet: usize,
    /// The position of the matching cell.
    pub at: Position,
    /// One-based match number.
    pub number: usize,
    /// Total number of matches.
    pub count: usize,
}

impl Values {
    /// Returns the cells that match a query in sheet `here` or in all sheets.
    pub fn find(&self, workbook: &Workbook, here: &str, query: &SearchQuery) -> Matches {
        let matcher = query.matcher();
        if query.text.is_empty() {
            return Matches::default();
        }
        let is_searched = |(_, sheet): &(usize, &Sheet)| query.all_sheets || **sheet.id() == *here;
        let in_formula = |sheet: &Sheet, key: CellKey| {
            let is_formula = matches!(sheet.cell(key), Some(Cell::Formula(_)));
            query.formulas && is_formula && matcher.is_match(&workbook.input_text(sheet, key))
        };
        let mut hidden = 0;
        let found = workbook.sheets().iter().enumerate().filter(is_searched).flat_map(|(place, sheet)| {
            let shows =
                |key: &CellKey| matcher.is_match(&self.display_text(sheet, *key)) || in_formula(sheet, *key);
            let position = move |key: CellKey| Some((place, sheet.locate(key)?));
            let (seen, others): (Vec<CellKey>, Vec<CellKey>) =
                self.filled_cells(sheet).filter(shows).partition(|key| sheet.is_cell_visible(*key));
            hidden += others.into_iter().filter_map(position).count();
            seen.into_iter().filter_map(position).collect::<Vec<_>>()
        });
        let cells = found.collect();
        Matches { cells, hidden }
    }
}

impl Matches {
    /// Returns the number of additional matches hidden from the user.
    pub fn hidden_count(&self) -> usize {
        self.hidden
    }

    /// Returns the next or previous match, wrapping around. The search starts at `from`, a sheet index and
    /// position, and includes that cell if `here` is true.
    pub fn next(&self, from: (usize, Position), forward: bool, here: bool) -> Option<Match> {
        let cells = &self.cells;
        let after = || cells.range(from..).find(|at| here || **at != from).or_else(|| cells.first());
        let before = || cells.range(..from).next_back().or_else(|| cells.last());
        let found = *if forward { after() } else { before() }?;
        let number = cells.range(..found).count() + 1;
        Some(Match { sheet: found.0, at: found.1, number, count: cells.len() })
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_sheet::data::search::Replacement;
    use rustidocs_sheet::document::genesis::FIRST_SHEET;
    use rustidocs_sheet::grid::selection::Direction;
    use rustidocs_sheet::{Axis, Filter, Selection, SheetDocument};

    use super::*;

    #[test]
    fn search_proceeds_in_row_order_and_wraps_around() {
        let at = |name: &str| Position::from_a1(name).unwrap();
        let mut document = SheetDocument::new(7).unwrap();
        let cells = [("B1", "Oak table"), ("A3", "table"), ("C1", "TABLE"), ("A2", "chair"), ("D4", "12.5%")];
        document.enter_inputs(FIRST_SHEET, &cells.map(|(name, text)| (at(name), text))).unwrap();
        let (second, _) = document.add_sheet(None).unwrap();
        document.enter_input(&second, at("B2"), "=SUM(A1)").unwrap();
        let find = |text: &str, formulas, all_sheets| {
            let query = SearchQuery { text: text.into(), formulas, all_sheets, ..SearchQuery::default() };
            Values::default().find(document.workbook(), FIRST_SHEET, &query)
        };
        let matches = find("Table", false, false);
        let next = |from, forward, here| {
            let found = matches.next((0, at(from)), forward, here).unwrap();
            (found.at.name(), found.number, found.count)
        };
        assert_eq!(next("B1", true, true), ("B1".to_owned(), 1, 3));
        assert_eq!(next("B1", true, false), ("C1".to_owned(), 2, 3));
        assert_eq!(next("A3", true, false), ("B1".to_owned(), 1, 3));
        assert_eq!(next("B1", false, false), ("A3".to_owned(), 3, 3));
        let found = |text| find(text, false, false).next((0, at("A1")), true, true).map(|found| found.at);
        assert_eq!([found("12.5%"), found("0.125"), found("")], [Some(at("D4")), None, None]);
        let everywhere = find("sum(", true, true).next((0, at("A1")), true, true);
        assert_eq!(everywhere, Some(Match { sheet: 1, at: at("B2"), number: 1, count: 1 }));
        assert_eq!(find("sum(", false, true), Matches::default());
    }

    #[test]
    fn find_and_replace_skips_hidden_matches_but_counts_them() {
        let at = |name: &str| Position::from_a1(name).unwrap();
        let mut document = SheetDocument::new(7).unwrap();
        let cells = ["A1", "A2", "A3", "A4", "B5"].map(|name| (at(name), "oak"));
        document.enter_inputs(FIRST_SHEET, &cells).unwrap();
        document.hide_dimension(FIRST_SHEET, Axis::Row, 1, 1, true).unwrap();
        document.hide_dimension(FIRST_SHEET, Axis::Col, 1, 1, true).unwrap();
        let (header, col) = (0, 0);
        let filter = Filter { header, cols: (col, col), conditions: Default::default() };
        document.set_shared_filter(FIRST_SHEET, Some(&filter), &[2]).unwrap();
        let query = SearchQuery { text: "oak".into(), ..SearchQuery::default() };
        let matches = Values::default().find(document.workbook(), FIRST_SHEET, &query);
        let found = matches.next((0, at("A1")), true, false).unwrap();
        assert_eq!((found.at, found.count, matches.hidden_count()), (at("A4"), 2, 3));
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        let jumped = sheet.jump(Selection::cell(at("A1")), Direction::Down, false).active;
        assert_eq!(jumped, at("A4"), "Ctrl+arrow should also skip these cells");

        let replacement = Replacement { query, with: "ash".into(), only: None, cells_max: 9 };
        assert_eq!(document.workbook().hidden_match_count(FIRST_SHEET, &replacement), 3);
        document.replace(FIRST_SHEET, &replacement).unwrap();
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        let texts =
            cells.map(|(at, _)| Values::default().display_text(sheet, sheet.key_at(at.row, at.col).unwrap()));
        assert_eq!(texts, ["ash", "oak", "oak", "ash", "oak"]);
    }
}
