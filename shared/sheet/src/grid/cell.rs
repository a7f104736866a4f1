//! Content of a cell.

use std::sync::Arc;

use yrs::{Any, Out};

use crate::entry::{InputContext, Typed, again};
use crate::format::{NumberFormat, NumberKind};
use crate::locale::Locale;

/// Content of a cell.
#[derive(Debug, Clone, PartialEq)]
pub enum Cell {
    /// A finite number. With a number format for dates or times, it is a date or a time.
    Number(f64),
    /// A text.
    Text(Arc<str>),
    /// TRUE or FALSE.
    Bool(bool),
    /// A formula in its stored form, with ids; see [`crate::formula`].
    Formula(Arc<str>),
}

impl Cell {
    /// Returns the text that must be typed into a cell of this format to get the content again. For formulas
    /// see [`crate::Workbook::typed`].
    pub(crate) fn typed(&self, format: Option<&str>, locale: &Locale) -> String {
        match self {
            Cell::Number(number) => again(*number, format, locale),
            Cell::Bool(true) => "TRUE".to_owned(),
            Cell::Bool(false) => "FALSE".to_owned(),
            Cell::Formula(formula) => formula.to_string(),
            Cell::Text(text) if keeps_text(format) => text.to_string(),
            // With a year, texts like `14 Feb` count as dates too, and so get an apostrophe.
            Cell::Text(text) => match Typed::parse(text, &InputContext { locale: *locale, year: Some(2000) })
            {
                Typed::Text(same) if *same == **text => same,
                _ => format!("'{text}"),
            },
        }
    }

    /// Reads a value of the shared map. A value that no cell can hold counts as an empty cell.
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

/// Returns true if a cell of this format keeps typed input as a text.
pub(crate) fn keeps_text(format: Option<&str>) -> bool {
    format.is_some_and(|format| NumberFormat::parse(format).number_kind() == NumberKind::Text)
}
