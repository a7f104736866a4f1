//! Compares the values of imported formulas with those in the file.
//!
//! Programs differ in many rules: ranges in place of one value, names, rounding, rows that a filter hides. A
//! formula may give another value here without any error. The comparison finds these cells, whatever the
//! reason is.

use std::collections::HashMap;
use std::sync::Arc;

use rustidocs_calc::evaluator::Computed;
use rustidocs_calc::{Input, Value, WorkbookInput};
use rustidocs_sheet::imported_workbook::{ImportedCell, ImportedWorkbook};
use rustidocs_sheet::{Edit, Position, SheetDocument, Typed};
use shared::limits::{FILE_COMPARISON_SECONDS_MAX, FILE_NOTED_FORMULAS_MAX};

use super::export::compute;
use super::losses::{Losses, Lost};

/// Author of the notes.
const AUTHOR: &str = "Import";

/// Functions whose value depends on the time or on the computer. The comparison takes that of the file.
const CHANGING: [&str; 7] = ["TODAY(", "NOW(", "RAND(", "RANDBETWEEN(", "RANDARRAY(", "CELL(", "INFO("];

/// Part of a number by which programs may differ, because they round in other ways.
const TOLERANCE: f64 = 1e-9;

/// One second, days. Files may have times without its parts.
const SECOND: f64 = 1.0 / 86_400.0;

/// Computes a document that was made from `book`. Formulas with other values are counted, and the first ones
/// get a note.
pub(super) fn compare(
    book: &ImportedWorkbook,
    document: &mut SheetDocument,
    edit: &mut Edit,
    losses: &mut Losses,
) {
    if !book.has_values() {
        return;
    }
    let mut input = WorkbookInput::of(document.workbook());
    let mut theirs: HashMap<(usize, Position), (&Typed, usize)> = HashMap::new();
    for (place, (sheet, ours)) in book.sheets.iter().zip(&mut input.sheets).enumerate() {
        for ImportedCell { at, value, formula } in &sheet.cells {
            let Some(formula) = formula else { continue };
            theirs.insert((place, *at), (value, 1));
            let upper = formula.to_uppercase();
            if CHANGING.iter().any(|function| upper.contains(function)) {
                ours.cells.insert((at.row as u32, at.col as u32), constant(value));
            }
        }
        for range in &sheet.arrays {
            let first = (place, Position { row: range.first_row, col: range.first_col });
            theirs.entry(first).and_modify(|(_, cells)| *cells = range.cells());
        }
    }
    let Some(outcome) = compute(&Arc::new(input), FILE_COMPARISON_SECONDS_MAX) else {
        return losses.add(Lost::UncomparedValues, 1);
    };
    let key = |cell: &Computed| (cell.sheet, Position { row: cell.row, col: cell.col });
    // The cells that a formula fills come one after the other.
    for filled in outcome.values.chunk_by(|_, next| !theirs.contains_key(&key(next))) {
        let (place, at) = key(&filled[0]);
        let Some((value, cells)) = theirs.get(&(place, at)) else { continue };
        let words = match (filled.len() == *cells, shown(value)) {
            (_, Some(shown)) if !is_same(value, &filled[0].value) => format!("had the value {shown}"),
            (false, _) => format!("filled {cells} {}", if *cells == 1 { "cell" } else { "cells" }),
            _ => continue,
        };
        losses.add(Lost::Values, 1);
        let sheet = document.workbook().sheets().get(place).map(|sheet| sheet.id().clone());
        if let Some(sheet) = sheet.filter(|_| losses.count(Lost::Values) <= FILE_NOTED_FORMULAS_MAX) {
            let text = format!("In the file, this formula {words}.");
            let noted = document.write_note(&sheet, at, AUTHOR, &text);
            edit.updates.extend(noted.into_iter().flat_map(|noted| noted.updates));
        }
    }
}

fn constant(value: &Typed) -> Input {
    match value {
        Typed::Nothing => Input::Nothing,
        Typed::Number(number, _) => Input::Number(*number),
        Typed::Bool(value) => Input::Bool(*value),
        Typed::Text(text) | Typed::Formula(text) => Input::Text(text.as_str().into()),
    }
}

/// Returns a value for a note. `None` if the file has none.
fn shown(value: &Typed) -> Option<String> {
    match value {
        Typed::Nothing => None,
        Typed::Number(number, _) => Some(number.to_string()),
        Typed::Bool(value) => Some(value.to_string().to_uppercase()),
        Typed::Text(text) | Typed::Formula(text) => Some(format!("“{text:.100}”")),
    }
}

fn is_same(theirs: &Typed, ours: &Value) -> bool {
    match (theirs, ours) {
        (Typed::Number(theirs, date_time), Value::Number(ours)) => {
            let most = if date_time.is_some() { SECOND } else { TOLERANCE * theirs.abs().max(1.0) };
            (theirs - ours).abs() <= most
        }
        (Typed::Bool(theirs), Value::Bool(ours)) => theirs == ours,
        // LibreOffice has no logical values, only numbers that look like them.
        (Typed::Number(number, _), Value::Bool(value)) | (Typed::Bool(value), Value::Number(number)) => {
            *number == f64::from(*value)
        }
        (Typed::Text(theirs), Value::Text(ours)) => theirs.split_whitespace().eq(ours.split_whitespace()),
        // Programs have different errors for the same mistake. OpenDocument has an empty text for all.
        (Typed::Text(theirs), Value::Error(_)) => theirs.is_empty() || theirs.starts_with('#'),
        _ => false,
    }
}
