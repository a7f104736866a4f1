//! Determines which stored values are part of the visible workbook (`docs/decisions/redaction.md`).
//!
//! Deleting a row, column or sheet only sets a flag, so that undo and conflict resolution can restore its
//! content. Hidden rows, columns and sheets are not deleted, because formulas can read them.

use rustidocs_document::UpdateValidationError;
use rustidocs_document::roots::CELL_WRITES;
use rustidocs_document::update::redact::{self, Redaction};

use super::read::ALL;
use crate::style::rules;
use crate::{Dimension, NAMES, NOTES, SHEETS, Sheet, VALIDATIONS, Workbook, chart, formula, key};

/// Withholds deleted content and conflicts from a complete spreadsheet document.
///
/// # Errors
///
/// Fails if the bytes are not a valid document.
pub fn redact(state: &[u8], redaction: Redaction) -> Result<Vec<u8>, UpdateValidationError> {
    let mut workbook = Workbook::from_state(state)?;
    redact::redact(state, redaction, &[NAMES, NOTES], |path| is_visible(&mut workbook, path) == Some(true))
}

fn is_visible(workbook: &mut Workbook, path: &[&str]) -> Option<bool> {
    Some(match *path {
        [CELL_WRITES, ..] => false,
        [NOTES, key] => {
            let (sheet, rest) = key.split_once('!')?;
            has_cell(workbook.sheet_mut(sheet)?, rest.split_once('/')?.0)
        }
        [VALIDATIONS, id] => formula::resolve_range(&workbook.validations.get(id)?.cells, workbook).is_some(),
        // These values determine which sheets exist.
        [SHEETS, _, key::DELETED | key::ORDER] => true,
        [SHEETS, id, ref path @ ..] => {
            let sheet = workbook.sheet_mut(id)?;
            match *path {
                [key::STYLES, key] if let Some(id) = key.strip_prefix(rules::KEY) => {
                    sheet.rules().iter().any(|rule| *rule.id == *id)
                }
                [key::CELLS | key::STYLES, key] => has_cell(sheet, key),
                // A filter condition contains values from its column.
                [key::COL_ATTRIBUTES, key] if let Some(id) = key.strip_suffix("/f") => {
                    has_line(sheet.cols(), id)
                }
                // A logged definition outlives its name.
                [key] if key.starts_with(crate::rebase::KEY) => false,
                [key] if let Some(key) = key.strip_prefix(chart::PREFIX) => {
                    sheet.chart(key.rsplit_once('/')?.0).is_some()
                }
                _ => true,
            }
        }
        _ => true,
    })
}

/// Returns true if the cell, row or column with this stored key has not been deleted.
fn has_cell(sheet: &mut Sheet, key: &str) -> bool {
    match key.split_once(':') {
        Some((ALL, col)) => col == ALL || has_line(sheet.cols(), col),
        Some((row, ALL)) => has_line(sheet.rows(), row),
        Some((row, col)) => {
            let cell = sheet.intern_cell(row, col);
            sheet.position(cell).is_some()
        }
        None => false,
    }
}

fn has_line(lines: &Dimension, id: &str) -> bool {
    lines.key_for_id(id).and_then(|line| lines.position(line)).is_some()
}

#[cfg(test)]
mod tests {
    use rustidocs_document::update::redact::{Placeholders, changes_since};

    use super::*;
    use crate::document::genesis::FIRST_SHEET;
    use crate::{Axis, Locale, Position, SheetDocument};

    fn redacted(document: &SheetDocument) -> Vec<u8> {
        redact(&document.document().snapshot().unwrap(), Redaction::Placeholder).unwrap()
    }

    fn first_cell(document: &SheetDocument) -> String {
        let sheet = &document.workbook().sheets()[0];
        document.workbook().input_text(sheet, sheet.key_at(0, 0).unwrap())
    }

    #[test]
    fn reader_notices_when_a_withheld_value_is_restored() {
        let mut owner = SheetDocument::new(1).unwrap();
        owner.enter_input(FIRST_SHEET, Position::default(), "secret").unwrap();
        owner.delete_dimension(FIRST_SHEET, Axis::Row, 0, 1).unwrap();
        let (first, mut placeholders) = (redacted(&owner), Placeholders::default());
        let mut reader = SheetDocument::load(2, &first).unwrap();
        placeholders.observe(&first);

        owner.enter_input(FIRST_SHEET, Position::default(), "public").unwrap();
        let second = redacted(&owner);
        let changes = changes_since(&first, &second).unwrap();
        reader.apply(&[&changes]);
        assert!(changes.len() < first.len() / 4 && !placeholders.observe(&changes));
        assert_eq!((first_cell(&reader), reader.conflicts(&Locale::default()).total), ("public".into(), 0));

        // A reader who becomes an editor sends its replica back.
        owner.apply(&[&reader.document().snapshot().unwrap()]);
        owner.undo().unwrap();
        owner.undo().unwrap();
        assert_eq!(first_cell(&owner), "secret");
        assert!(placeholders.observe(&changes_since(&second, &redacted(&owner)).unwrap()));
    }
}
