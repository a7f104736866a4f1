//! Cells that keep the value of the file, because their formula cannot be computed. Each is counted among the
//! losses, and marked by a note.

use rustidocs_sheet::exchange::imported_workbook::{ImportedCell, ImportedNote};
use rustidocs_sheet::{Position, Typed};
use shared::limits::FILE_NOTED_VALUES_MAX;

use super::losses::{Losses, Lost};

/// Author of the notes that an import writes.
pub(super) const AUTHOR: &str = "Import";

/// The errors that a file may have as values.
const ERRORS: [&str; 6] = ["#DIV/0!", "#N/A", "#NAME?", "#NUM!", "#REF!", "#VALUE!"];

/// Replaces the formula of a cell by its value.
pub(super) fn keep(
    cell: &mut ImportedCell,
    formula: &str,
    notes: &mut Vec<ImportedNote>,
    losses: &mut Losses,
) {
    cell.formula = error_formula(&cell.value);
    let formula = formula.trim_start_matches('=');
    mark(cell.at, &format!("Its formula cannot be computed here: ={formula:.500}"), notes, losses);
}

/// Counts a cell, and gives it a note with a sentence that says why.
pub(super) fn mark(at: Position, why: &str, notes: &mut Vec<ImportedNote>, losses: &mut Losses) {
    if losses.count(Lost::Formulas) < FILE_NOTED_VALUES_MAX {
        notes.push(ImportedNote {
            at,
            author: AUTHOR.to_owned(),
            text: format!("This value is from the file. {why}"),
        });
    }
    losses.add(Lost::Formulas, 1);
}

/// Returns the formula for a value that is an error, because a cell here cannot hold one as a constant.
pub(super) fn error_formula(value: &Typed) -> Option<String> {
    match value {
        Typed::Text(text) if ERRORS.contains(&text.as_str()) => Some(format!("={text}")),
        _ => None,
    }
}
