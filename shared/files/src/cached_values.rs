//! Falls back to the file's cached value when a cell's formula cannot be calculated. Each affected cell is
//! included in the report of lost features and flagged with a note.

use rustidocs_sheet::exchange::imported_workbook::{ImportedCell, ImportedNote};
use rustidocs_sheet::{CellInput, Position};
use shared::limits::FILE_NOTED_VALUES_MAX;

use super::losses::{LossKind, Losses};

/// Author name for notes added during import.
pub(super) const AUTHOR: &str = "Import";

/// The error values a file can contain.
const ERRORS: [&str; 6] = ["#DIV/0!", "#N/A", "#NAME?", "#NUM!", "#REF!", "#VALUE!"];

/// Replaces a cell's formula with its cached value.
pub(super) fn replace_with_value(
    cell: &mut ImportedCell,
    formula: &str,
    notes: &mut Vec<ImportedNote>,
    losses: &mut Losses,
) {
    cell.formula = error_formula(&cell.value);
    let formula = formula.trim_start_matches('=');
    mark_formula_lost(cell.at, &format!("Its formula is not supported: ={formula:.500}"), notes, losses);
}

/// Records a cell's formula as lost and adds a note explaining why.
pub(super) fn mark_formula_lost(at: Position, why: &str, notes: &mut Vec<ImportedNote>, losses: &mut Losses) {
    if losses.count(LossKind::Formulas) < FILE_NOTED_VALUES_MAX {
        notes.push(ImportedNote {
            at,
            author: AUTHOR.to_owned(),
            text: format!("This value was imported from the file. {why}"),
        });
    }
    losses.add(LossKind::Formulas, 1);
}

/// Returns a formula that evaluates to the given error, since our cells cannot store errors as constants.
pub(super) fn error_formula(value: &CellInput) -> Option<String> {
    match value {
        CellInput::Text(text) if ERRORS.contains(&text.as_str()) => Some(format!("={text}")),
        _ => None,
    }
}
