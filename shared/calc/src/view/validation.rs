//! The words from which people choose the content of a cell, and the check of what they type instead.

use std::borrow::Cow;
use std::collections::HashSet;

use rustidocs_sheet::data::validation::{DataValidation, Source};
use rustidocs_sheet::exchange::plain::Origin;
use rustidocs_sheet::format::{NumberFormat, NumberKind};
use rustidocs_sheet::{Cell, CellKey, Position, Typed, Workbook, formula};

use crate::value::{Value, Values};

/// Most cells that are read for a list. With more, the cell takes everything.
const READ_CELLS_MAX: usize = 20_000;

/// The list of a cell.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Offer {
    /// Its words, without repetition.
    pub words: Vec<Word>,
    /// True if other content is refused.
    pub strict: bool,
    /// The list as people type it.
    pub source: String,
}

/// A word in a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Word {
    /// The word as a cell shows it.
    pub shown: String,
    /// The text that must be typed to get the same content.
    pub typed: String,
}

/// The result of a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fit {
    /// The text is in the list, or there is none.
    Listed,
    /// The text is not in the list, but the cell takes it.
    Unlisted,
    /// The cell does not take the text.
    Refused,
}

impl Values {
    /// Returns the list from which people choose in a cell, if it has one.
    pub fn offer(&self, workbook: &Workbook, sheet: &str, at: Position) -> Option<Offer> {
        let choices = workbook.validation_at(sheet, at)?;
        let source = workbook.typed_validation(sheet, choices);
        Some(Offer { words: self.listed(workbook, choices)?, strict: choices.strict, source })
    }

    /// Checks a text that was typed into a cell. Formulas and empty texts always fit.
    pub fn fit(&self, workbook: &Workbook, sheet: &str, at: Position, typed: &str) -> Fit {
        let read = |text: &str| match Typed::parse(text, workbook.input_context()) {
            // 1,200.00 is 1200.
            Typed::Number(number, _) => Typed::Number(number, None),
            other => other,
        };
        let typed = read(typed.trim());
        if matches!(typed, Typed::Nothing | Typed::Formula(_)) {
            return Fit::Listed;
        }
        match self.offer(workbook, sheet, at) {
            Some(offer) if !offer.words.iter().any(|word| read(&word.typed) == typed) => {
                if offer.strict {
                    Fit::Refused
                } else {
                    Fit::Unlisted
                }
            }
            _ => Fit::Listed,
        }
    }

    /// The words of a list. `None` if its cells are gone, or if there are too many.
    fn listed(&self, workbook: &Workbook, choices: &DataValidation) -> Option<Vec<Word>> {
        let stored = match &choices.source {
            Source::Words(words) => {
                let word = |word: &String| Word { shown: word.clone(), typed: word.clone() };
                return Some(words.iter().map(word).collect());
            }
            Source::Cells(stored) => stored,
        };
        let named = stored.strip_prefix('=').and_then(|name| workbook.place(name, ""));
        let (sheet, mut range) = match formula::referred(stored, workbook) {
            Some((sheet, range)) => (sheet, range),
            None => named.and_then(|(sheet, range)| Some((workbook.sheet(&sheet)?, range)))?,
        };
        if range.cells() > READ_CELLS_MAX {
            // Whole columns are read up to the last content.
            let used = self.used(sheet);
            range.last_row = range.last_row.min(used.row.saturating_sub(1).max(range.first_row));
            range.last_col = range.last_col.min(used.col.saturating_sub(1).max(range.first_col));
        }
        if range.cells() > READ_CELLS_MAX {
            return None;
        }
        let mut seen = HashSet::new();
        let word = |key: CellKey| {
            let typed = match (sheet.cell(key), self.of(sheet, key)) {
                (_, Value::Nothing) => return None,
                // The apostrophe keeps a text such as 1/2 from becoming a date.
                (Some(Cell::Formula(_)) | None, Value::Text(text)) => format!("'{text}"),
                (Some(Cell::Formula(_)) | None, value) => {
                    let is_date_time =
                        |code: &Cow<'_, str>| NumberFormat::parse(code).number_kind() == NumberKind::DateTime;
                    match sheet.shown_format(key).filter(is_date_time) {
                        Some(code) => value.to_text(Some(&code), Origin::Computed),
                        None => value.show(None, sheet.locale()),
                    }
                }
                _ => workbook.typed(sheet, key),
            };
            Some(Word { shown: self.shown(sheet, key), typed })
        };
        let keys = range.positions().filter_map(|at| sheet.key_at(at.row, at.col));
        let words = keys.filter_map(word).filter(|word| !word.shown.is_empty());
        Some(words.filter(|word| seen.insert(word.shown.clone())).collect())
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_sheet::{Axis, CellRange, SheetDocument};

    use super::*;

    fn at(name: &str) -> Position {
        Position::named(name).unwrap()
    }

    fn range(one: &str, other: &str) -> CellRange {
        CellRange::between(at(one), at(other))
    }

    #[test]
    fn a_cell_takes_what_its_list_has_wherever_the_list_moves() {
        let mut document = SheetDocument::new(7).unwrap();
        let values = Values::default();
        let fit = |document: &SheetDocument, name: &str, typed: &str| {
            values.fit(document.workbook(), "s0", at(name), typed)
        };
        document.type_all("s0", &[(at("D1"), "1,200"), (at("D2"), "oak"), (at("D3"), "oak")]).unwrap();
        document.set_validation("s0", range("A1", "A9"), "=D1:D3", true).unwrap();
        document.set_validation("s0", range("B1", "B9"), "yes, no", false).unwrap();
        document.insert_dimension("s0", Axis::Row, 0, 1).unwrap();
        let offer = values.offer(document.workbook(), "s0", at("A2")).unwrap();
        let words: Vec<_> = offer.words.iter().map(|word| (&*word.shown, &*word.typed)).collect();
        assert_eq!((&words[..], &*offer.source), (&[("1,200", "1200"), ("oak", "oak")][..], "=Sheet1!D2:D4"));
        assert_eq!(["1200", "oak", "", "=1+1"].map(|typed| fit(&document, "A2", typed)), [Fit::Listed; 4]);
        assert_eq!(fit(&document, "A10", "Oak"), Fit::Refused);
        assert_eq!([fit(&document, "B2", "no"), fit(&document, "B2", "maybe")], [Fit::Listed, Fit::Unlisted]);
        assert_eq!(fit(&document, "A1", "all"), Fit::Listed, "the inserted row has no list");
    }

    #[test]
    fn the_latest_list_counts_and_undo_brings_the_other_one_back() {
        let mut document = SheetDocument::new(7).unwrap();
        let words = |document: &SheetDocument, name: &str| {
            let offer = Values::default().offer(document.workbook(), "s0", at(name));
            let words = offer.map(|offer| offer.words).unwrap_or_default().into_iter();
            words.map(|word| word.shown).collect::<Vec<_>>().join(" ")
        };
        document.set_validation("s0", range("A1", "A9"), "a, b", true).unwrap();
        document.set_validation("s0", range("A2", "A3"), "c", true).unwrap();
        document.set_validation("s0", range("A3", "A3"), "", true).unwrap();
        assert_eq!(["A1", "A2", "A3"].map(|name| words(&document, name)), ["a b", "c", ""]);
        document.set_validation("s0", range("A1", "B9"), "", true).unwrap();
        assert_eq!(["A1", "A2", "A3"].map(|name| words(&document, name)), ["", "", ""]);
        document.undo().unwrap();
        assert_eq!(["A1", "A2", "A3"].map(|name| words(&document, name)), ["a b", "c", ""]);
    }
}
