//! Dropdown lists for cells, and validation of typed input.

use std::collections::HashSet;

use rustidocs_sheet::data::validation::{DataValidation, ValidationSource};
use rustidocs_sheet::exchange::plain::NumberOrigin;
use rustidocs_sheet::format::NumberFormat;
use rustidocs_sheet::{Cell, CellInput, CellKey, CellRange, Position, Sheet, Workbook, formula};

use crate::value::{CalcValue, Values};

/// Maximum number of source cells for a dropdown list. If there are more, any input is accepted.
const READ_CELLS_MAX: usize = 20_000;

/// A cell's dropdown list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DropdownList {
    /// The list items, without duplicates.
    pub items: Vec<DropdownItem>,
    /// True if other input is rejected.
    pub strict: bool,
    /// The list's source, as typed.
    pub source: String,
}

/// A dropdown item.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DropdownItem {
    /// The displayed text.
    pub shown: String,
    /// The text that a user would type to enter this value.
    pub typed: String,
}

/// The result of validating input.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ValidationResult {
    /// The input is in the list, or there is no list.
    Listed,
    /// The input is not in the list, but is accepted.
    Unlisted,
    /// The input is rejected.
    Rejected,
}

impl Values {
    /// Returns a cell's dropdown list, if any.
    pub fn dropdown(&self, workbook: &Workbook, sheet: &str, at: Position) -> Option<DropdownList> {
        let choices = workbook.validation_at(sheet, at)?;
        let source = workbook.validation_input(sheet, choices);
        Some(DropdownList {
            items: self.dropdown_items(workbook, choices, (sheet, at))?,
            strict: choices.strict,
            source,
        })
    }

    /// Validates cell input. Formulas and empty input are always valid.
    pub fn validate(&self, workbook: &Workbook, sheet: &str, at: Position, typed: &str) -> ValidationResult {
        let read = |text: &str| match CellInput::parse(text, workbook.input_context()) {
            // Compare numerically, so that 1,200.00 matches 1200.
            CellInput::Number(number, _) => CellInput::Number(number, None),
            other => other,
        };
        let typed = read(typed.trim());
        if matches!(typed, CellInput::Nothing | CellInput::Formula(_)) {
            return ValidationResult::Listed;
        }
        match self.dropdown(workbook, sheet, at) {
            Some(offer) if !offer.items.iter().any(|word| read(&word.typed) == typed) => {
                if offer.strict {
                    ValidationResult::Rejected
                } else {
                    ValidationResult::Unlisted
                }
            }
            _ => ValidationResult::Listed,
        }
    }

    /// Returns the items of a dropdown list, or `None` if its source has no cells or too many.
    fn dropdown_items(
        &self,
        workbook: &Workbook,
        choices: &DataValidation,
        cell: (&str, Position),
    ) -> Option<Vec<DropdownItem>> {
        let stored = match &choices.source {
            ValidationSource::Items(items) => {
                let word = |word: &String| DropdownItem { shown: word.clone(), typed: word.clone() };
                return Some(items.iter().map(word).collect());
            }
            ValidationSource::Cells(stored) => stored,
        };
        let read = |sheet: &Sheet, range| {
            let values = self.source_cells(sheet, range)?.into_iter().map(|key| self.cell_value(sheet, key));
            let filled = values.filter(|value| *value != CalcValue::Nothing);
            Some(filled.map(|value| value.format_for_display(None, sheet.locale())).collect())
        };
        let (sheet, range) =
            workbook.list_source(&formula::to_display(stored, workbook, None), cell, &read).ok()?;
        let mut seen = HashSet::new();
        let word = |key: CellKey| {
            let typed = match (sheet.cell(key), self.cell_value(sheet, key)) {
                (_, CalcValue::Nothing) => return None,
                // The apostrophe keeps text such as 1/2 from becoming a date.
                (Some(Cell::Formula(_)) | None, CalcValue::Text(text)) => format!("'{text}"),
                (Some(Cell::Formula(_)) | None, value) => {
                    match self.number_format(sheet, key).filter(|code| NumberFormat::is_date_time(code)) {
                        Some(code) => value.to_text(Some(&code), NumberOrigin::Computed),
                        None => value.format_for_display(None, sheet.locale()),
                    }
                }
                _ => workbook.input_text(sheet, key),
            };
            Some(DropdownItem { shown: self.display_text(sheet, key), typed })
        };
        let keys = self.source_cells(sheet, range)?.into_iter();
        let items = keys.filter_map(word).filter(|word| !word.shown.is_empty());
        Some(items.filter(|word| seen.insert(word.shown.clone())).collect())
    }

    /// Returns the cells of a range, or `None` if there are too many.
    fn source_cells(&self, sheet: &Sheet, mut range: CellRange) -> Option<Vec<CellKey>> {
        if range.cell_count() > READ_CELLS_MAX {
            // Read whole columns only up to the last used cell.
            range = range.clipped_to(self.used_extent(sheet));
        }
        let keys = range.positions().filter_map(|at| sheet.key_at(at.row, at.col));
        (range.cell_count() <= READ_CELLS_MAX).then(|| keys.collect())
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_sheet::{Axis, CellRange, SheetDocument};

    use super::*;

    fn at(name: &str) -> Position {
        Position::from_a1(name).unwrap()
    }

    fn range(one: &str, other: &str) -> CellRange {
        CellRange::between(at(one), at(other))
    }

    #[test]
    fn validation_is_updated_when_its_source_range_moves() {
        let mut document = SheetDocument::new(7).unwrap();
        let values = Values::default();
        let fit = |document: &SheetDocument, name: &str, typed: &str| {
            values.validate(document.workbook(), "s0", at(name), typed)
        };
        document.enter_inputs("s0", &[(at("D1"), "1,200"), (at("D2"), "oak"), (at("D3"), "oak")]).unwrap();
        document.set_validation("s0", range("A1", "A9"), "=D1:D3", true).unwrap();
        document.set_validation("s0", range("B1", "B9"), "yes, no", false).unwrap();
        document.insert_dimension("s0", Axis::Row, 0, 1).unwrap();
        let offer = values.dropdown(document.workbook(), "s0", at("A2")).unwrap();
        let items: Vec<_> = offer.items.iter().map(|word| (&*word.shown, &*word.typed)).collect();
        assert_eq!((&items[..], &*offer.source), (&[("1,200", "1200"), ("oak", "oak")][..], "=Sheet1!D2:D4"));
        assert_eq!(
            ["1200", "oak", "", "=1+1"].map(|typed| fit(&document, "A2", typed)),
            [ValidationResult::Listed; 4]
        );
        assert_eq!(fit(&document, "A10", "Oak"), ValidationResult::Rejected);
        assert_eq!(
            [fit(&document, "B2", "no"), fit(&document, "B2", "maybe")],
            [ValidationResult::Listed, ValidationResult::Unlisted]
        );
        assert_eq!(
            fit(&document, "A1", "all"),
            ValidationResult::Listed,
            "the inserted row should have no dropdown list"
        );
    }

    #[test]
    fn replacing_a_dropdown_list_can_be_undone() {
        let mut document = SheetDocument::new(7).unwrap();
        let items = |document: &SheetDocument, name: &str| {
            let offer = Values::default().dropdown(document.workbook(), "s0", at(name));
            let items = offer.map(|offer| offer.items).unwrap_or_default().into_iter();
            items.map(|word| word.shown).collect::<Vec<_>>().join(" ")
        };
        document.set_validation("s0", range("A1", "A9"), "a, b", true).unwrap();
        document.set_validation("s0", range("A2", "A3"), "c", true).unwrap();
        document.set_validation("s0", range("A3", "A3"), "", true).unwrap();
        assert_eq!(["A1", "A2", "A3"].map(|name| items(&document, name)), ["a b", "c", ""]);
        document.set_validation("s0", range("A1", "B9"), "", true).unwrap();
        assert_eq!(["A1", "A2", "A3"].map(|name| items(&document, name)), ["", "", ""]);
        document.undo().unwrap();
        assert_eq!(["A1", "A2", "A3"].map(|name| items(&document, name)), ["a b", "c", ""]);
    }
}
