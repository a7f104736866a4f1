//! Formula-based conditional formats. For each rule, an extra sheet is added to the engine, with a copy of
//! the formula in every cell that the rule covers.

use std::sync::Arc;

use rustidocs_sheet::formula::stored::qualify_with_sheet;
use rustidocs_sheet::style::rules::{RuleFormula, StoredRule};
use rustidocs_sheet::{Sheet, SheetId, Workbook, formula};
use shared::limits::RULE_FORMULAS_MAX;

use super::input::{InputValue, SheetInput, to_engine_syntax};
use super::subtotals::SkippedRows;

/// All rule formulas, each with its sheet and rule ids.
pub(super) type RuleFormulas = Vec<(SheetId, Arc<str>, RuleFormula)>;

/// Returns all rule formulas. If they have changed, the engine must reload the workbook.
pub(super) fn collect(workbook: &Workbook) -> RuleFormulas {
    let mut found = Vec::new();
    for sheet in workbook.sheets() {
        let named = |rule: &StoredRule| Some((sheet.id().clone(), rule.id.clone(), rule.formula(sheet)?));
        found.extend(sheet.rules().iter().filter_map(named));
    }
    found
}

/// Returns the id under which a rule's values are stored.
pub(super) fn id(sheet: &str, rule: &str) -> String {
    format!("{sheet}/if/{rule}")
}

/// Returns the extra sheets.
pub(super) fn sheets(workbook: &Workbook) -> Vec<SheetInput> {
    let mut room = RULE_FORMULAS_MAX;
    let sheet =
        |(sheet, rule, RuleFormula { stored, cells, is_number }): (SheetId, Arc<str>, RuleFormula)| {
            let here: &Sheet = workbook.sheet(&sheet)?;
            room = room.checked_sub(cells.cell_count())?;
            // The function reduces an array to one value, since it must not spill.
            let first =
                to_engine_syntax(&qualify_with_sheet(&stored, &sheet), workbook, None, Some(cells.first_row));
            let first =
                format!("={}({})", if is_number { "MAX" } else { "AND" }, first.trim_start_matches('='));
            let copies = cells.positions().map(|at| {
                let copy = formula::shift(
                    &first,
                    (at.row - cells.first_row) as isize,
                    (at.col - cells.first_col) as isize,
                );
                ((at.row as u32, at.col as u32), copy.map_or(InputValue::Refused, InputValue::formula))
            });
            Some(SheetInput {
                id: id(&sheet, &rule).into(),
                name: "".into(),
                cells: copies.collect(),
                skipped: SkippedRows::default(),
                rows: here.rows().order().clone(),
                cols: here.cols().order().clone(),
            })
        };
    collect(workbook).into_iter().filter_map(sheet).collect()
}
