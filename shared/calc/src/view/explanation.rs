//! Explanations of errors and hints about formulas, as the apps show them.

use rustidocs_formula::Address;
use rustidocs_sheet::formula::convert::push_sheet_name;
use rustidocs_sheet::grid::address::cell_name;
use rustidocs_sheet::{Cell, CellKey, Sheet, Workbook};

use crate::value::{CalcValue, Values};

/// The reason why a cell shows an error, or a hint about its formula.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, ts_rs::TS)]
pub struct CellExplanation {
    /// The English message, which the apps translate. It may contain the placeholder `{function}`.
    pub message: &'static str,
    /// The name of the function that has failed, or an empty string.
    pub function: &'static str,
    /// The cell in which the error began, such as `B2` or `Prices!B2`, if that is another cell.
    pub origin: Option<String>,
}

impl Values {
    /// Returns the explanation for a cell's value, if it needs one.
    pub fn explanation(&self, workbook: &Workbook, sheet: &Sheet, cell: CellKey) -> Option<CellExplanation> {
        let explanation = self.result(sheet.id(), cell)?.explanation.as_ref()?;
        if !matches!(sheet.cell(cell), Some(Cell::Formula(_)) | None) {
            return None;
        }
        Some(CellExplanation {
            message: explanation.message(sheet.locale().decimal),
            function: explanation.function().unwrap_or_default(),
            origin: explanation.origin.and_then(|origin| address_from(sheet, origin, workbook)),
        })
    }

    /// Returns a cell's error with its explanation in English, or `None` if the cell shows no error.
    pub fn explained_error(&self, workbook: &Workbook, sheet: &Sheet, cell: CellKey) -> Option<String> {
        let CalcValue::Error(code) = self.formula_value(sheet.id(), cell)? else { return None };
        let CellExplanation { message, function, origin } = self.explanation(workbook, sheet, cell)?;
        let cause = message.replace("{function}", function);
        Some(match origin {
            Some(origin) => format!("{code} {cause}. The error began in {origin}"),
            None => format!("{code} {cause}"),
        })
    }
}

/// Returns a cell's address as a formula on `home` would write it.
fn address_from(home: &Sheet, at: Address, workbook: &Workbook) -> Option<String> {
    let sheet = workbook.sheets().get(at.sheet as usize)?;
    let mut prefix = String::new();
    if sheet.id() != home.id() {
        push_sheet_name(&mut prefix, sheet.name());
    }
    Some(prefix + &cell_name(at.row as usize, at.col as usize))
}
