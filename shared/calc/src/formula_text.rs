//! `FORMULATEXT`. The engine only knows the rewritten formulas, so each call is replaced with a string.

use rustidocs_sheet::CellRange;
use rustidocs_sheet::formula::convert::push_sheet_name;
use rustidocs_sheet::formula::scan::{FormulaToken, scan};

use crate::input::{InputValue, WorkbookInput, engine_name, parse_sheet_index};

const CALL: &str = "FORMULATEXT(";

/// Returns true if a cell calls the function.
pub(super) fn is_used(input: &InputValue) -> bool {
    let is_call = |bytes: &[u8]| bytes.eq_ignore_ascii_case(CALL.as_bytes());
    matches!(input, InputValue::Formula(formula) if formula.as_bytes().windows(CALL.len()).any(is_call))
}

/// Returns a formula of this sheet with its calls replaced, or `None` if it has none.
pub(super) fn expand(input: &InputValue, own: usize, workbook: &WorkbookInput) -> Option<InputValue> {
    let InputValue::Formula(formula) = is_used(input).then_some(input)? else { return None };
    let mut out = String::new();
    for token in scan(formula).ok()? {
        let last = out.get(out.len().saturating_sub(CALL.len())..).unwrap_or_default();
        match token {
            _ if out.len() > shared::limits::CELL_TEXT_BYTES_MAX => return Some(InputValue::OverLimit),
            FormulaToken::Reference { sheet, target, .. } if last.eq_ignore_ascii_case(CALL) => {
                let sheet = workbook.sheets.get(sheet.map_or(Some(own), |name| parse_sheet_index(&name))?)?;
                let at = CellRange::from(&target).top_left();
                out.truncate(out.len() - CALL.len());
                out += &match sheet.cells.get(&(at.row as u32, at.col as u32)) {
                    Some(InputValue::Formula(text)) => {
                        format!("(\"{}\"", display(text, workbook).replace('"', "\"\""))
                    }
                    _ => "NA(".to_owned(),
                };
            }
            FormulaToken::Reference { typed: text, .. } | FormulaToken::Text(text) => out += text,
        }
    }
    Some(InputValue::formula(out))
}

/// Restores the sheet names in a formula.
fn display(formula: &str, workbook: &WorkbookInput) -> String {
    workbook.sheets.iter().enumerate().fold(formula.to_owned(), |formula, (index, sheet)| {
        let mut name = String::new();
        push_sheet_name(&mut name, &sheet.name);
        formula.replace(&(engine_name(index) + "!"), &name)
    })
}
