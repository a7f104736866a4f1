//! Cell contents.

use std::sync::Arc;

use yrs::{Any, Out};

use crate::entry::{CellInput, InputContext, to_input_text};
use crate::format::{NumberFormat, NumberKind};
use crate::locale::Locale;

/// The content of a cell.
#[derive(Debug, Clone, PartialEq)]
pub enum Cell {
    /// A finite number. With a date or time format, it represents a date or time.
    Number(f64),
    /// Text.
    Text(Arc<str>),
    /// TRUE or FALSE.
    Bool(bool),
    /// A formula in its stored form, with ids; see [`crate::formula`].
    Formula(Arc<str>),
}

impl Cell {
    /// Returns the text that a user would type to enter this content in a cell with the given format. For
    /// formulas, see [`crate::Workbook::input_text`].
    pub(crate) fn input_text(&self, format: Option<&str>, locale: &Locale) -> String {
        match self {
            Cell::Number(number) => to_input_text(*number, format, locale),
            Cell::Bool(true) => "TRUE".to_owned(),
            Cell::Bool(false) => "FALSE".to_owned(),
            Cell::Formula(formula) => formula.to_string(),
            Cell::Text(text) if is_text_format(format) => text.to_string(),
            // When the context has a year, strings like `14 Feb` also parse as dates, so they are prefixed
            // with an apostrophe.
            Cell::Text(text) => {
                match CellInput::parse(text, &InputContext { locale: *locale, year: Some(2000) }) {
                    CellInput::Text(same) if *same == **text => same,
                    _ => format!("'{text}"),
                }
            }
        }
    }

    /// Reads a shared map value. Unsupported values are treated as empty.
    pub(crate) fn from_shared(value: &Out) -> Option<Cell> {
        if let Out::Any(value) = value { Cell::from_value(value) } else { None }
    }

    pub(crate) fn from_value(value: &Any) -> Option<Cell> {
        match value {
            Any::Number(yrs::Number::Float(number)) => number.is_finite().then_some(Cell::Number(*number)),
            Any::Number(yrs::Number::Int(number)) => Some(Cell::Number(*number as f64)),
            Any::String(text) => Some(Cell::Text(text.clone())),
            Any::Bool(value) => Some(Cell::Bool(*value)),
            Any::Map(map) => match map.get("f") {
                Some(Any::String(formula)) => Some(Cell::Formula(formula.clone())),
                _ => None,
            },
            _ => None,
        }
    }

    pub(crate) fn to_shared(&self) -> Any {
        match self {
            Cell::Number(number) if number.fract() == 0.0 && number.abs() < f64::from(1 << 30) => {
                Any::from(*number as i64)
            }
            Cell::Number(number) => Any::from(*number),
            Cell::Text(text) => Any::String(text.clone()),
            Cell::Bool(value) => Any::from(*value),
            Cell::Formula(formula) => {
                Any::Map(Arc::new([("f".to_owned(), Any::String(formula.clone()))].into()))
            }
        }
    }
}

/// Returns true if this number format treats all input as text.
pub fn is_text_format(format: Option<&str>) -> bool {
    format.is_some_and(|format| NumberFormat::parse(format).number_kind() == NumberKind::Text)
}
