//! Values of cells.

use std::collections::HashMap;

use foldhash::fast::FixedState;
use rustidocs_sheet::exchange::plain::{self, Origin};
use rustidocs_sheet::grid::cell_map::CellMap;
use rustidocs_sheet::{Cell, CellKey, Locale, Sheet, SheetId, format};

use super::rule_formulas;

/// Error of a formula that needs too much memory or time, and of a value that is too long.
pub const LIMIT_ERROR: &str = "#LIMIT!";

/// Value of a formula or another cell.
#[derive(Debug, Clone, PartialEq)]
pub enum Value {
    /// An empty cell.
    Nothing,
    /// A number.
    Number(f64),
    /// A text.
    Text(String),
    /// TRUE or FALSE.
    Bool(bool),
    /// `#DIV/0!`, `#NAME?`, `#VALUE!`, `#REF!`, `#CIRC!`, [`LIMIT_ERROR`]…
    Error(String),
}

impl Value {
    /// Returns the value as a cell shows it. Without a number format, a number is as short as possible.
    pub fn show(&self, number_format: Option<&str>, locale: &Locale) -> String {
        match self {
            Value::Number(number) => format::show(*number, number_format, locale),
            other => other.word(),
        }
    }

    /// Returns the value for other programs, see [`plain`].
    pub fn to_text(&self, number_format: Option<&str>, origin: Origin) -> String {
        match self {
            Value::Number(number) => plain::text(*number, number_format, origin),
            other => other.word(),
        }
    }

    /// Returns the value as JSON. An error becomes its text.
    pub fn to_json(&self, number_format: Option<&str>) -> serde_json::Value {
        match self {
            Value::Nothing => serde_json::Value::Null,
            Value::Number(number) => plain::json(*number, number_format, Origin::Computed),
            Value::Text(text) | Value::Error(text) => text.clone().into(),
            Value::Bool(value) => (*value).into(),
        }
    }

    fn word(&self) -> String {
        match self {
            Value::Nothing => String::new(),
            Value::Number(number) => number.to_string(),
            Value::Text(text) | Value::Error(text) => text.clone(),
            Value::Bool(true) => "TRUE".to_owned(),
            Value::Bool(false) => "FALSE".to_owned(),
        }
    }
}

/// Values of all formulas of a workbook. They are stored by cell, so they stay valid if cells move.
#[derive(Debug, Clone, Default)]
pub struct Values {
    pub(super) sheets: HashMap<SheetId, CellMap<Value>, FixedState>,
    /// Number of workbooks and edits that these values include.
    pub(super) generation: u64,
}

impl Values {
    /// Returns the value of a formula, or of a cell into which a formula spilled. Returns `None` if it is not
    /// computed yet.
    pub fn of_formula(&self, sheet: &str, cell: CellKey) -> Option<&Value> {
        self.sheets.get(sheet)?.get(&cell)
    }

    /// Returns the cells of a sheet with computed values, in no particular order.
    pub fn cells(&self, sheet: &str) -> impl Iterator<Item = CellKey> {
        self.sheets.get(sheet).into_iter().flat_map(CellMap::keys)
    }

    /// Returns the cells of a sheet whose computed values are not as they were in `before`.
    pub fn changed_since(&self, before: &Values, sheet: &str) -> Vec<CellKey> {
        let none = CellMap::default();
        self.sheets.get(sheet).unwrap_or(&none).differences(before.sheets.get(sheet).unwrap_or(&none))
    }

    /// Returns true if cells of a sheet may look different than with the values `before`, although their own
    /// values are the same. Conditional formats depend on other cells.
    pub fn restyles(&self, before: &Values, sheet: &Sheet) -> bool {
        let is_changed = |id: &str| !self.changed_since(before, id).is_empty();
        sheet.compares_cells() && is_changed(sheet.id())
            || sheet.rules().iter().any(|rule| is_changed(&rule_formulas::id(sheet.id(), &rule.id)))
    }

    /// Returns the value of a cell. A formula that is not computed yet counts as empty.
    pub fn of(&self, sheet: &Sheet, cell: CellKey) -> Value {
        match sheet.cell(cell) {
            Some(Cell::Number(number)) => Value::Number(*number),
            Some(Cell::Text(text)) => Value::Text(text.to_string()),
            Some(Cell::Bool(value)) => Value::Bool(*value),
            Some(Cell::Formula(_)) | None => {
                self.of_formula(sheet.id(), cell).cloned().unwrap_or(Value::Nothing)
            }
        }
    }

    /// Returns the text that a cell shows, in its number format.
    pub fn shown(&self, sheet: &Sheet, cell: CellKey) -> String {
        self.of(sheet, cell).show(sheet.shown_format(cell).as_deref(), sheet.locale())
    }
}
