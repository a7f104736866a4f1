//! Find and replace across cells.

use shared::limits::{CELL_TEXT_BYTES_MAX, LONG_MESSAGE_BYTES_MAX};

use super::cells::interpret_for_format;
use super::{EditError, Position};
use crate::data::search::{Matcher, Replacement};
use crate::entry::CellInput;
use crate::grid::cell::Cell;
use crate::{CellKey, Sheet, SheetDocument, SheetEdit, SheetId, Workbook, formula};

impl SheetDocument {
    /// Replaces text in cells as if the user had retyped each cell. Cells are read when this is called, so
    /// other users' intervening edits are preserved. If any replacement fails, no cells are changed. Bulk
    /// replacement [skips](Workbook::hidden_match_count) cells hidden from the user.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::TooLarge`] if too many cells would change or their text becomes too long, or
    /// [`EditError::Formula`] if a formula becomes invalid. Also fails if the sheet does not exist or the
    /// document is corrupt.
    pub fn replace(&mut self, sheet: &str, replacement: &Replacement) -> Result<SheetEdit, EditError> {
        let Replacement { query, only, cells_max, .. } = replacement;
        let matcher = query.matcher();
        self.sheet(sheet)?;
        let is_searched = |other: &&Sheet| **other.id() == *sheet || query.all_sheets && only.is_none();
        let mut changed: Vec<(SheetId, Vec<(Position, CellInput)>)> = Vec::new();
        let (mut cells, mut bytes) = (0, 0);
        for here in self.workbook.sheets().iter().filter(is_searched) {
            let keys: Vec<CellKey> = match only {
                Some(at) => here.key_at(at.row, at.col).into_iter().collect(),
                None => here.cells().map(|(key, _)| key).filter(|key| here.is_cell_visible(*key)).collect(),
            };
            let mut typed = Vec::new();
            for key in keys {
                let Some((row, col)) = here.position(key) else { continue };
                let Some(text) = self.workbook.replaced_input(here, key, &matcher, replacement) else {
                    continue;
                };
                (cells, bytes) = (cells + 1, bytes + text.len());
                let is_long = text.len() > CELL_TEXT_BYTES_MAX || bytes > LONG_MESSAGE_BYTES_MAX / 2;
                if is_long || cells > *cells_max {
                    return Err(EditError::TooLarge);
                }
                // Parse each input on its own, so that other cells cannot affect how it is interpreted.
                let parsed = CellInput::parse(&text, self.workbook.input_context());
                let parsed = interpret_for_format(here.number_format(key), &text, parsed);
                if let CellInput::Formula(text) = &parsed {
                    formula::to_stored(text, &self.workbook, here.id())?;
                }
                typed.push((Position { row, col }, parsed));
            }
            typed.sort_by_key(|(at, _)| *at);
            changed.push((here.id().clone(), typed));
        }
        let mut edit = self.begin();
        for (id, typed) in changed.into_iter().filter(|(_, typed)| !typed.is_empty()) {
            self.enter_content(&mut edit, &id, typed)?;
        }
        Ok(edit)
    }
}

impl Workbook {
    /// Returns the number of cells that a replacement skips because they are hidden from the user.
    pub fn hidden_match_count(&self, sheet: &str, replacement: &Replacement) -> usize {
        let matcher = replacement.query.matcher();
        let is_searched = |other: &&Sheet| **other.id() == *sheet || replacement.query.all_sheets;
        let sheets = self.sheets().iter().filter(|_| replacement.only.is_none()).filter(is_searched);
        let hidden = sheets.flat_map(|here| {
            let hidden = here.cells().map(|(key, _)| key).filter(move |key| !here.is_cell_visible(*key));
            hidden.filter(move |key| here.position(*key).is_some()).map(move |key| (here, key))
        });
        hidden.filter(|(here, key)| self.replaced_input(here, *key, &matcher, replacement).is_some()).count()
    }

    /// The cell's new input text, or `None` if nothing is replaced.
    fn replaced_input(
        &self,
        here: &Sheet,
        key: CellKey,
        matcher: &Matcher<'_>,
        replacement: &Replacement,
    ) -> Option<String> {
        match here.cell(key)? {
            Cell::Formula(_) if !replacement.query.formulas => None,
            Cell::Text(text) => {
                let new = matcher.replace(text, &replacement.with)?;
                // A string such as `2024` is entered with an apostrophe and must stay a string.
                let is_marked = self.input_text(here, key).len() > text.len();
                Some(if is_marked { format!("'{new}") } else { new })
            }
            _ => matcher.replace(&self.input_text(here, key), &replacement.with),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data::search::SearchQuery;
    use crate::document::genesis::FIRST_SHEET;

    fn at(name: &str) -> Position {
        Position::from_a1(name).unwrap()
    }

    fn replacement(text: &str, with: &str, formulas: bool) -> Replacement {
        let query = SearchQuery { text: text.into(), formulas, all_sheets: true, ..SearchQuery::default() };
        Replacement { query, with: with.into(), only: None, cells_max: 10 }
    }

    fn inputs_at(document: &SheetDocument, sheet: &str, names: &[&str]) -> Vec<String> {
        let sheet = document.workbook().sheet(sheet).unwrap();
        let typed = |name: &&str| {
            document.workbook().input_text(sheet, sheet.key_at(at(name).row, at(name).col).unwrap())
        };
        names.iter().map(typed).collect()
    }

    #[test]
    fn replacing_across_sheets_is_a_single_undo_step() {
        let mut document = SheetDocument::new(7).unwrap();
        let (second, _) = document.add_sheet(None).unwrap();
        let cells = [("A1", "2024"), ("A2", "'2024"), ("A3", "in 2024"), ("A4", "=A1+2024")];
        document.enter_inputs(FIRST_SHEET, &cells.map(|(name, text)| (at(name), text))).unwrap();
        document.enter_input(&second, at("B2"), "2024").unwrap();
        let names = ["A1", "A2", "A3", "A4"];
        document.replace(FIRST_SHEET, &replacement("2024", "2025", false)).unwrap();
        assert_eq!(inputs_at(&document, FIRST_SHEET, &names), ["2025", "'2025", "in 2025", "=A1+2024"]);
        assert_eq!(inputs_at(&document, &second, &["B2"]), ["2025"]);
        document.undo().unwrap();
        assert_eq!(inputs_at(&document, FIRST_SHEET, &names), ["2024", "'2024", "in 2024", "=A1+2024"]);
        assert_eq!(inputs_at(&document, &second, &["B2"]), ["2024"]);
        document.replace(FIRST_SHEET, &replacement("a1", "A3", true)).unwrap();
        assert_eq!(inputs_at(&document, FIRST_SHEET, &["A4"]), ["=A3+2024"]);
    }

    #[test]
    fn replace_is_aborted_if_it_would_break_a_formula() {
        let mut document = SheetDocument::new(7).unwrap();
        document.enter_inputs(FIRST_SHEET, &[(at("A1"), "a)"), (at("A2"), "=SUM(B1)")]).unwrap();
        let refused = document.replace(FIRST_SHEET, &replacement(")", "))", true));
        assert!(matches!(refused, Err(EditError::Formula(_))), "{refused:?}");
        assert_eq!(inputs_at(&document, FIRST_SHEET, &["A1", "A2"]), ["a)", "=SUM(B1)"]);
        let many = Replacement { cells_max: 1, ..replacement("a", "b", true) };
        document.enter_input(FIRST_SHEET, at("A3"), "a").unwrap();
        assert_eq!(document.replace(FIRST_SHEET, &many), Err(EditError::TooLarge));
        let one = Replacement { only: Some(at("A3")), ..many };
        document.replace(FIRST_SHEET, &one).unwrap();
        assert_eq!(inputs_at(&document, FIRST_SHEET, &["A1", "A3"]), ["a)", "b"]);
    }
}
