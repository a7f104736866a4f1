//! Operations on cell notes and data validation.

use rustidocs_document::users::collaborator::Collaborator;
use shared::limits::{NOTE_BYTES_MAX, NOTES_MAX, VALIDATION_BYTES_MAX, VALIDATIONS_MAX};
use yrs::Map;

use super::cells::shared_key;
use super::{CellRange, EditError, Position};
use crate::conflict::StepKind;
use crate::data::list_source;
use crate::data::notes;
use crate::data::validation::{DataValidation, ValidationSource};
use crate::{NOTES, SheetDocument, SheetEdit, VALIDATIONS, formula};

impl SheetDocument {
    /// Sets one user's part of a cell note. An empty string removes it.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::TooLarge`] if the text is too long or there are too many notes, or
    /// [`EditError::Beyond`] if the cell is outside the sheet. Also fails if the sheet does not exist or the
    /// document is corrupt.
    pub fn write_note(
        &mut self,
        sheet: &str,
        at: Position,
        author: &str,
        text: &str,
    ) -> Result<SheetEdit, EditError> {
        EditError::check_limit(text.len(), NOTE_BYTES_MAX)?;
        let here = self.sheet(sheet)?;
        let cell = here.key_at(at.row, at.col).ok_or(EditError::Beyond)?;
        let author = Collaborator::new(author, None).name;
        let text = text.trim();
        let before = here.note(cell).and_then(|note| note.get(&author)).map_or("", |text| &**text);
        if before == text {
            return Ok(SheetEdit::default());
        }
        // Notes beyond the limit would not be shown.
        if before.is_empty() && self.document.read(|txn| self.notes.len(txn))? as usize >= NOTES_MAX {
            return Err(EditError::TooLarge);
        }
        let key = notes::shared_key(sheet, &shared_key(here, cell), &author);
        self.edit_map(&[NOTES], [(key, (!text.is_empty()).then_some(text))])
    }

    /// Deletes the notes in a range, regardless of author.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::NoSheet`] if the sheet does not exist, or [`EditError::Broken`] if the
    /// document is corrupt.
    pub fn delete_notes(&mut self, sheet: &str, range: CellRange) -> Result<SheetEdit, EditError> {
        let here = self.sheet(sheet)?;
        let keys = here.notes_in(range).into_iter().flat_map(|(at, note)| {
            let cell = here.key_at(at.row, at.col).map(|cell| shared_key(here, cell)).unwrap_or_default();
            note.keys().map(move |author| notes::shared_key(sheet, &cell, author)).collect::<Vec<_>>()
        });
        let removed: Vec<_> = keys.map(|key| (key, None::<String>)).collect();
        self.edit_map(&[NOTES], removed)
    }

    /// Adds a drop-down list to a range. `source` is a comma-separated list or a range such as `=A1:A9`. An
    /// empty `source` removes the validation.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::Formula`] if `source` is an invalid formula, [`EditError::TooLarge`] if it is
    /// too long or there are too many lists, or [`EditError::Beyond`] if the range extends beyond the sheet
    /// or `INDIRECT` has a relative reference to another row and column. Also fails if the sheet does not
    /// exist or the document is corrupt.
    pub fn set_validation(
        &mut self,
        sheet: &str,
        range: CellRange,
        source: &str,
        strict: bool,
    ) -> Result<SheetEdit, EditError> {
        let here = self.sheet(sheet)?;
        let cells = formula::reference_to(here, range, true, false).ok_or(EditError::Beyond)?;
        let source = match source.trim().strip_prefix('=') {
            Some(_) => {
                let mut typed = source.trim().to_owned();
                if list_source::is_dependent(&typed) {
                    typed = list_source::widen_references(&typed, range).ok_or(EditError::Beyond)?;
                }
                let stored = formula::to_stored(&typed, &self.workbook, sheet)?;
                let stored = formula::stored::qualify_with_sheet(&stored, sheet);
                ValidationSource::Cells(self.workbook.with_table_tags(&stored, None).unwrap_or(stored))
            }
            None => ValidationSource::parse_items(source),
        };
        let items = source.cells().map(str::to_owned);
        let is_none = source == ValidationSource::Items(Vec::new());
        // Remove drop-down lists that the new one fully covers. Partially covered lists still apply to their
        // remaining cells.
        let known: Vec<(String, CellRange)> = self
            .workbook
            .validations
            .iter()
            .filter_map(|(id, known)| {
                let (other, place) = formula::resolve_range(&known.cells, &self.workbook)?;
                (**other.id() == *sheet && range.overlaps(&place)).then(|| (id.clone(), place))
            })
            .collect();
        let is_inside = |place: &CellRange| range.bounding_union(place) == range;
        let is_needed = !is_none || known.iter().any(|(_, place)| !is_inside(place));
        let order = self.workbook.validations.values().map(|known| known.order).max().unwrap_or(0);
        let json = DataValidation { cells, source, strict, order: order.saturating_add(1) }.to_json();
        if json.len() > VALIDATION_BYTES_MAX
            || is_needed && self.workbook.validations.len() >= VALIDATIONS_MAX
        {
            return Err(EditError::TooLarge);
        }
        let removed = known.into_iter().filter(|(_, place)| is_inside(place)).map(|(id, _)| (id, None));
        let added = is_needed.then(|| (self.unique_id(0), Some(json)));
        items.iter().for_each(|items| self.add_reference_steps(StepKind::DropDown, items, sheet));
        self.edit_map(&[VALIDATIONS], removed.chain(added))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Axis;
    use crate::document::genesis::FIRST_SHEET;

    fn at(name: &str) -> Position {
        Position::from_a1(name).unwrap()
    }

    fn note(document: &SheetDocument, name: &str) -> String {
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        let cell = sheet.key_at(at(name).row, at(name).col).unwrap();
        sheet.note(cell).map(notes::format_note).unwrap_or_default()
    }

    #[test]
    fn notes_keep_concurrent_edits_when_their_row_is_moved() {
        let (mut ana, mut ben) = (SheetDocument::new(7).unwrap(), SheetDocument::new(8).unwrap());
        let note_edit = ana.write_note(FIRST_SHEET, at("B2"), "Ana", "Who pays?").unwrap();
        let answered = ben.write_note(FIRST_SHEET, at("B2"), "Ben", " Me ").unwrap();
        ben.apply(&[&note_edit.updates[0]]);
        ana.apply(&[&answered.updates[0]]);
        ana.insert_dimension(FIRST_SHEET, Axis::Row, 0, 1).unwrap();
        assert_eq!([note(&ana, "B3"), note(&ana, "B2")], ["Ana: Who pays?\nBen: Me", ""]);
        assert_eq!(note(&ben, "B2"), "Ana: Who pays?\nBen: Me");
        ben.undo().unwrap();
        assert_eq!(note(&ben, "B2"), "Ana: Who pays?");
        ana.delete_notes(FIRST_SHEET, CellRange::between(at("A1"), at("C9"))).unwrap();
        assert_eq!(note(&ana, "B3"), "");
        ana.undo().unwrap();
        assert_eq!(note(&ana, "B3"), "Ana: Who pays?\nBen: Me");
        let long = "x".repeat(NOTE_BYTES_MAX + 1);
        assert_eq!(ana.write_note(FIRST_SHEET, at("B3"), "Ana", &long), Err(EditError::TooLarge));
    }
}
