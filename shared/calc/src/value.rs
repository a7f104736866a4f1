//! Cell values.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use foldhash::fast::FixedState;
use rustidocs_formula::{Explanation, PivotCell};
use rustidocs_sheet::exchange::plain::{self, NumberOrigin};
use rustidocs_sheet::grid::cell_map::CellMap;
use rustidocs_sheet::{Cell, CellKey, Locale, Sheet, SheetId, format};

/// The error for a formula that needs too much memory or time, or a value that is too long.
pub const LIMIT_ERROR: &str = "#LIMIT!";

/// The value of a formula or any other cell.
#[derive(Debug, Clone, PartialEq, serde::Serialize, serde::Deserialize)]
pub enum CalcValue {
    /// An empty cell.
    Nothing,
    /// A number.
    Number(f64),
    /// A string.
    Text(String),
    /// TRUE or FALSE.
    Bool(bool),
    /// `#DIV/0!`, `#NAME?`, `#VALUE!`, `#REF!`, `#CIRC!`, [`LIMIT_ERROR`]…
    Error(String),
}

impl CalcValue {
    /// Returns true for [`LIMIT_ERROR`]. Unlike other errors, it means that the real value is unknown, so it
    /// must never be skipped.
    pub fn is_uncalculated(&self) -> bool {
        matches!(self, CalcValue::Error(error) if error == LIMIT_ERROR)
    }

    /// Formats the value for display. Without a number format, numbers use their shortest form.
    pub fn format_for_display(&self, number_format: Option<&str>, locale: &Locale) -> String {
        match self {
            CalcValue::Number(number) => format::format_value(*number, number_format, locale),
            other => other.literal_text(),
        }
    }

    /// Returns the value in machine-readable form; see [`plain`].
    pub fn to_text(&self, number_format: Option<&str>, origin: NumberOrigin) -> String {
        match self {
            CalcValue::Number(number) => plain::text(*number, number_format, origin),
            other => other.literal_text(),
        }
    }

    /// Returns the value as JSON. Errors become strings.
    pub fn to_json(&self, number_format: Option<&str>) -> serde_json::Value {
        match self {
            CalcValue::Nothing => serde_json::Value::Null,
            CalcValue::Number(number) => plain::json(*number, number_format, NumberOrigin::Computed),
            CalcValue::Text(text) | CalcValue::Error(text) => text.clone().into(),
            CalcValue::Bool(value) => (*value).into(),
        }
    }

    fn literal_text(&self) -> String {
        match self {
            CalcValue::Nothing => String::new(),
            CalcValue::Number(number) => number.to_string(),
            CalcValue::Text(text) | CalcValue::Error(text) => text.clone(),
            CalcValue::Bool(true) => "TRUE".to_owned(),
            CalcValue::Bool(false) => "FALSE".to_owned(),
        }
    }
}

/// What a formula has put into a cell.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct FormulaResult {
    pub(super) value: CalcValue,
    pub(super) explanation: Option<Box<Explanation>>,
    pub(super) pivot: Option<Box<PivotCell>>,
}

/// All formula values in a workbook, keyed by cell so that they stay valid when cells move.
#[derive(Debug, Clone, Default)]
pub struct Values {
    pub(super) sheets: HashMap<SheetId, CellMap<FormulaResult>, FixedState>,
    /// The number of workbook loads and edits that are reflected in these values.
    pub(super) generation: u64,
    /// The results of conditional formatting formulas, for visible cells only.
    pub(super) rules: Arc<RuleValues>,
}

/// The results of rule formulas.
#[derive(Debug, Default, PartialEq)]
pub(super) struct RuleValues {
    /// The results other than FALSE, by sheet, rule id and cell.
    pub(super) sheets: BTreeMap<SheetId, BTreeMap<(Arc<str>, CellKey), CalcValue>>,
    /// True if a rule was skipped because it exceeded a limit, or depends on a cell that did.
    pub(super) is_incomplete: bool,
}

impl Values {
    /// Returns the value of a formula or spill cell, or `None` if not yet computed.
    pub fn formula_value(&self, sheet: &str, cell: CellKey) -> Option<&CalcValue> {
        Some(&self.result(sheet, cell)?.value)
    }

    pub(super) fn result(&self, sheet: &str, cell: CellKey) -> Option<&FormulaResult> {
        self.sheets.get(sheet)?.get(&cell)
    }

    /// Returns true if a cell shows [`LIMIT_ERROR`].
    pub fn is_uncalculated(&self, sheet: &Sheet, cell: CellKey) -> bool {
        self.formula_value(sheet.id(), cell).is_some_and(CalcValue::is_uncalculated)
            && matches!(sheet.cell(cell), Some(Cell::Formula(_)) | None)
    }

    /// Returns the cells of a sheet with computed values, in no particular order.
    pub fn cells(&self, sheet: &str) -> impl Iterator<Item = CellKey> {
        self.sheets.get(sheet).into_iter().flat_map(CellMap::keys)
    }

    /// Returns a sheet's cells whose computed values differ from `before`.
    pub fn changed_since(&self, before: &Values, sheet: &str) -> Vec<CellKey> {
        let none = CellMap::default();
        self.sheets.get(sheet).unwrap_or(&none).differences(before.sheets.get(sheet).unwrap_or(&none))
    }

    /// Returns true if the formatting of unchanged cells may have changed since `before`, because conditional
    /// formats depend on other cells.
    pub fn needs_restyle(&self, before: &Values, sheet: &Sheet) -> bool {
        sheet.has_cross_cell_rules() && !self.changed_since(before, sheet.id()).is_empty()
            || self.rules.sheets.get(sheet.id()) != before.rules.sheets.get(sheet.id())
    }

    /// Returns a cell's value. A formula not yet computed counts as empty.
    pub fn cell_value(&self, sheet: &Sheet, cell: CellKey) -> CalcValue {
        match sheet.cell(cell) {
            Some(Cell::Number(number)) => CalcValue::Number(*number),
            Some(Cell::Text(text)) => CalcValue::Text(text.to_string()),
            Some(Cell::Bool(value)) => CalcValue::Bool(*value),
            Some(Cell::Formula(_)) | None => {
                self.formula_value(sheet.id(), cell).cloned().unwrap_or(CalcValue::Nothing)
            }
        }
    }

    /// Returns a cell's number format: its own, that of its pivot table, or one that its formula inherits.
    pub fn number_format<'a>(&'a self, sheet: &'a Sheet, cell: CellKey) -> Option<Cow<'a, str>> {
        let of_pivot_table = || self.pivot_cell(sheet, cell)?.number_format.as_deref().map(Cow::Borrowed);
        sheet.effective_format(cell).or_else(of_pivot_table)
    }

    /// Returns a cell's displayed text, in its number format.
    pub fn display_text(&self, sheet: &Sheet, cell: CellKey) -> String {
        self.cell_value(sheet, cell)
            .format_for_display(self.number_format(sheet, cell).as_deref(), sheet.locale())
    }
}
