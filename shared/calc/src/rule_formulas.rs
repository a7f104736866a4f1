//! Conditional formats by formula. The engine gets a further sheet for each such rule, with a copy of its
//! formula at the position of each of its cells.

use std::sync::Arc;

use rustidocs_sheet::formula::stored::with_sheet;
use rustidocs_sheet::style::rules::{RuleFormula, StoredRule};
use rustidocs_sheet::{Sheet, SheetId, Workbook, formula};
use shared::limits::RULE_FORMULAS_MAX;

use super::input::{Input, SheetInput, show};
use super::subtotals::Skipped;

/// The formulas of all rules, each with the ids of its sheet and of its rule.
pub(super) type RuleFormulas = Vec<(SheetId, Arc<str>, RuleFormula)>;

/// Returns the formulas of all rules. If they are others than before, the engine needs the workbook again.
pub(super) fn of(workbook: &Workbook) -> RuleFormulas {
    let mut found = Vec::new();
    for sheet in workbook.sheets() {
        let named = |rule: &StoredRule| Some((sheet.id().clone(), rule.id.clone(), rule.formula(sheet)?));
        found.extend(sheet.rules().iter().filter_map(named));
    }
    found
}

/// Returns the id under which the values of a rule are kept.
pub(super) fn id(sheet: &str, rule: &str) -> String {
    format!("{sheet}/if/{rule}")
}

/// Returns the further sheets.
pub(super) fn sheets(workbook: &Workbook) -> Vec<SheetInput> {
    let mut room = RULE_FORMULAS_MAX;
    let sheet =
        |(sheet, rule, RuleFormula { stored, cells, is_number }): (SheetId, Arc<str>, RuleFormula)| {
            let here: &Sheet = workbook.sheet(&sheet)?;
            room = room.checked_sub(cells.cells())?;
            // The function makes one value of an array, which must not spill.
            let first = show(&with_sheet(&stored, &sheet), workbook, None, Some(cells.first_row));
            let first =
                format!("={}({})", if is_number { "MAX" } else { "AND" }, first.trim_start_matches('='));
            let copies = cells.positions().map(|at| {
                let copy = formula::shift(
                    &first,
                    (at.row - cells.first_row) as isize,
                    (at.col - cells.first_col) as isize,
                );
                ((at.row as u32, at.col as u32), copy.map_or(Input::Refused, Input::formula))
            });
            Some(SheetInput {
                id: id(&sheet, &rule).into(),
                name: "".into(),
                cells: copies.collect(),
                skipped: Skipped::default(),
                rows: here.rows().order().clone(),
                cols: here.cols().order().clone(),
            })
        };
    of(workbook).into_iter().filter_map(sheet).collect()
}
