//! Sorts rows by cell value: numbers, text, booleans, errors. Empty cells come last in both directions, as in
//! LibreOffice. The sort is stable.

use std::cmp::Ordering;

use icu_collator::options::{CollatorOptions, Strength};
use icu_collator::{Collator, CollatorBorrowed};
use rustidocs_sheet::{CellRange, Locale, Sheet};

use crate::value::{CalcValue, Values};

/// A column to sort by.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SortKey {
    /// Column index.
    pub col: usize,
    /// True if the greatest value comes first.
    pub descending: bool,
}

/// Value ordering. Text uses case-insensitive collation for the user's language.
pub(super) struct ValueOrder(Option<CollatorBorrowed<'static>>);

impl ValueOrder {
    pub(super) fn for_locale(locale: &Locale) -> ValueOrder {
        let mut options = CollatorOptions::default();
        options.strength = Some(Strength::Secondary);
        let language = icu_locale_core::Locale::try_from_str(&locale.collation_tag());
        let language = language.unwrap_or(icu_locale_core::Locale::UNKNOWN);
        ValueOrder(Collator::try_new((&language).into(), options).ok())
    }

    pub(super) fn compare(&self, one: &CalcValue, other: &CalcValue) -> Ordering {
        let text = |one: &str, other: &str| match &self.0 {
            Some(alphabet) => alphabet.compare(one, other),
            None => one.to_lowercase().cmp(&other.to_lowercase()),
        };
        match (one, other) {
            (CalcValue::Number(one), CalcValue::Number(other)) => (one + 0.0).total_cmp(&(other + 0.0)),
            (CalcValue::Text(one), CalcValue::Text(other)) => text(one, other),
            (CalcValue::Bool(one), CalcValue::Bool(other)) => one.cmp(other),
            (CalcValue::Error(one), CalcValue::Error(other)) => one.cmp(other),
            _ => rank(one).cmp(&rank(other)),
        }
    }
}

fn rank(value: &CalcValue) -> u8 {
    match value {
        CalcValue::Number(_) => 0,
        CalcValue::Text(_) => 1,
        CalcValue::Bool(_) => 2,
        CalcValue::Error(_) => 3,
        CalcValue::Nothing => 4,
    }
}

impl Values {
    /// Returns a range's row indexes in sorted order. The first key is the primary one.
    pub fn sorted_rows(&self, sheet: &Sheet, range: CellRange, keys: &[SortKey]) -> Vec<usize> {
        let order = ValueOrder::for_locale(sheet.locale());
        let value = |row, key: &SortKey| {
            sheet.key_at(row, key.col).map_or(CalcValue::Nothing, |cell| self.cell_value(sheet, cell))
        };
        let mut rows = Vec::from_iter(range.first_row..=range.last_row);
        let compare = |key: &SortKey, one: &CalcValue, other: &CalcValue| {
            let ordering = order.compare(one, other);
            let is_empty = *one == CalcValue::Nothing || *other == CalcValue::Nothing;
            if key.descending && !is_empty { ordering.reverse() } else { ordering }
        };
        // Each pass is stable, so sorting by the primary key last preserves the order of the other keys.
        for key in keys.iter().rev() {
            let mut values: Vec<_> = rows.iter().map(|row| (*row, value(*row, key))).collect();
            values.sort_by(|(_, one), (_, other)| compare(key, one, other));
            rows = values.into_iter().map(|(row, _)| row).collect();
        }
        rows
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_sheet::document::genesis::FIRST_SHEET;
    use rustidocs_sheet::{Axis, InputContext, Position, Selection, SheetDocument};

    use super::*;

    fn at(name: &str) -> Position {
        Position::from_a1(name).unwrap()
    }

    fn input_text(document: &SheetDocument, cells: &str) -> String {
        let (workbook, sheet) = (document.workbook(), document.workbook().sheet(FIRST_SHEET).unwrap());
        let text = |name| {
            let Position { row, col } = at(name);
            workbook.input_text(sheet, sheet.key_at(row, col).unwrap())
        };
        cells.split(' ').map(text).collect::<Vec<_>>().join(" ")
    }

    /// Creates two replicas of a sheet with these rows, one for Ana and one for Ben.
    fn two_replicas(rows: &[&str]) -> [SheetDocument; 2] {
        let mut ana = SheetDocument::new(1).unwrap();
        ana.paste_text(FIRST_SHEET, CellRange::cell(at("A1")), &rows.join("\n")).unwrap();
        let ben = SheetDocument::load(2, &ana.document().encode_since(&Default::default()).unwrap()).unwrap();
        [ana, ben]
    }

    /// Sorts the table that contains a cell by the given columns.
    fn sort(document: &mut SheetDocument, cell: &str, cols: &[(usize, bool)]) {
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        let region = Values::default().region(sheet, &Selection::cell(at(cell))).unwrap();
        let keys: Vec<SortKey> =
            cols.iter().map(|(col, descending)| SortKey { col: *col, descending: *descending }).collect();
        let data = region.data().unwrap();
        let order = Values::default().sorted_rows(sheet, data, &keys);
        document.sort_rows(FIRST_SHEET, data, &order).unwrap();
    }

    fn exchange_updates([ana, ben]: &mut [SheetDocument; 2]) {
        let delta = ana.document().encode_since(&ben.document().state_vector()).unwrap();
        let others = ben.document().encode_since(&ana.document().state_vector()).unwrap();
        assert!(ben.apply(&[&delta]).1.iter().chain(&ana.apply(&[&others]).1).all(Result::is_ok));
    }

    #[test]
    fn sort_order_matches_libreoffice_and_user_collation() {
        let mut document = SheetDocument::new(1).unwrap();
        let typed_in = ["TRUE", "zebra", "", "10", "Ärger", "apple", "9", "Öl", "Apple", "#x"];
        for (row, text) in typed_in.iter().enumerate() {
            document.enter_input(FIRST_SHEET, Position { row, col: 0 }, text).unwrap();
        }
        let range = CellRange::between(at("A1"), at("A10"));
        let mut sorted = |country: &str, descending| {
            document.set_input_context(InputContext { locale: Locale::from_name(country), year: None });
            let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
            let rows = Values::default().sorted_rows(sheet, range, &[SortKey { col: 0, descending }]);
            rows.into_iter().map(|row| typed_in[row]).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(sorted("de_DE", false), "9 10 #x apple Apple Ärger Öl zebra TRUE ");
        assert_eq!(sorted("sv_SE", false), "9 10 #x apple Apple zebra Ärger Öl TRUE ");
        assert_eq!(sorted("de_DE", true), "TRUE zebra Öl Ärger apple Apple #x 10 9 ");
    }

    #[test]
    fn sort_preserves_headers_and_formulas() {
        let [mut document, _] = two_replicas(&[
            "Name\tPrice\tTimes\tSum\tTotal so far",
            "tea\t3\t1\t\t",
            "milk\t2\t2\t\t",
            "bread\t5\t1\t\t",
        ]);
        let type_all = |document: &mut SheetDocument, cells: &[(&str, &str)]| {
            let cells: Vec<_> = cells.iter().map(|(name, text)| (at(name), *text)).collect();
            document.enter_inputs(FIRST_SHEET, &cells).unwrap();
        };
        type_all(
            &mut document,
            &[
                ("D2", "=B2*C2"),
                ("D3", "=B3*C3"),
                ("D4", "=B4*C4/SUM(B2:B4)"),
                ("E2", "=SUM(D$2:D2)"),
                ("E3", "=SUM(D$2:D3)"),
                ("E4", "=SUM(D$2:D4)"),
                // Beside the table, and below it.
                ("G2", "first"),
                ("H3", "=B3"),
                ("B6", "=SUM(B2:B4)"),
                ("C6", "=A2"),
            ],
        );
        sort(&mut document, "B3", &[(2, false), (1, true)]);
        assert_eq!(input_text(&document, "A1 A2 A3 A4"), "Name bread tea milk");
        assert_eq!(input_text(&document, "D2 D3 D4"), "=B2*C2/SUM(B2:B4) =B3*C3 =B4*C4");
        assert_eq!(input_text(&document, "E2 E3 E4"), "=SUM(D$2:D2) =SUM(D$2:D3) =SUM(D$2:D4)");
        assert_eq!(input_text(&document, "G2 H3 B6 C6"), "first =B3 =SUM(B2:B4) =A2");
        document.undo().unwrap();
        assert_eq!(
            input_text(&document, "A2 A3 A4 D4 G2 B6"),
            "tea milk bread =B4*C4/SUM(B2:B4) first =SUM(B2:B4)"
        );
    }

    #[test]
    fn edit_applies_to_the_correct_row_after_a_concurrent_sort() {
        let mut both = two_replicas(&["Name\tAge", "Cem\t30", "Ana\t20", "Ben\t25"]);
        sort(&mut both[0], "A1", &[(0, false)]);
        both[1].enter_input(FIRST_SHEET, at("B2"), "31").unwrap();
        both[1].insert_dimension(FIRST_SHEET, Axis::Row, 2, 1).unwrap();
        both[1].enter_input(FIRST_SHEET, at("A3"), "Dan").unwrap();
        exchange_updates(&mut both);
        for document in &both {
            assert_eq!(input_text(document, "A1 A2 A3 A4 A5 B5"), "Name Ana Dan Ben Cem 31");
        }
        sort(&mut both[0], "A1", &[(0, true)]);
        sort(&mut both[1], "A1", &[(1, false)]);
        exchange_updates(&mut both);
        assert_eq!(input_text(&both[0], "A2 A3 A4 A5"), input_text(&both[1], "A2 A3 A4 A5"));
        assert_eq!(
            input_text(&both[0], "A2 A3 A4 A5"),
            "Ana Ben Cem Dan",
            "one of the two sort orders should win"
        );
    }

    #[test]
    fn cell_references_follow_a_moved_row() {
        let [mut document, _] = two_replicas(&["1\t=A1", "2\t=SUM(A1:A3)", "3", "4", "5"]);
        for (cell, formula) in [("B1", "=A1"), ("B2", "=SUM(A1:A3)")] {
            document.enter_input(FIRST_SHEET, at(cell), formula).unwrap();
        }
        // Move the row within the range, and then out of it.
        document.move_dimension(FIRST_SHEET, Axis::Row, 0, 1, 2).unwrap();
        assert_eq!(input_text(&document, "A1 A2 A3 B1 B2"), "2 1 3 =SUM(A1:A3) =A2");
        document.move_dimension(FIRST_SHEET, Axis::Row, 2, 1, 5).unwrap();
        assert_eq!(input_text(&document, "A3 A4 A5 B1 B2"), "4 5 3 =SUM(A1:A2) =A2");
    }
}
