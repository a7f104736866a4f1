//! Values, and the rules that all functions and operators share.

mod array;
mod coercion;
mod comparison;
pub(crate) mod number;
mod pattern;
mod summary;

use std::sync::Arc;

pub(crate) use array::{Array, Shape};
pub(crate) use coercion::{parse_date_time, parse_number};
pub(crate) use comparison::{Comparison, Key, compare, fold_case, fold_char};
pub(crate) use pattern::Pattern;
pub(crate) use summary::{Summary, Total};

use crate::limits::TEXT_BYTES_PER_STEP;

/// The value of a cell or an array element.
#[derive(Debug, Clone, Default, PartialEq)]
pub enum Value {
    /// An empty cell.
    #[default]
    Empty,
    /// A finite number.
    Number(f64),
    /// A string.
    Text(Arc<str>),
    /// TRUE or FALSE.
    Bool(bool),
    /// An error value.
    Error(ErrorKind),
}

/// An error value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ErrorKind {
    /// `#NULL!`: two ranges do not intersect.
    Null,
    /// `#DIV/0!`
    DivisionByZero,
    /// `#VALUE!`: an argument has the wrong type or shape.
    Value,
    /// `#REF!`: a cell does not exist.
    Reference,
    /// `#NAME?`: a function or name is unknown.
    Name,
    /// `#NUM!`: a number is out of range.
    Number,
    /// `#N/A`: a value was not found.
    NotAvailable,
    /// `#SPILL!`: the cells that an array needs are not empty.
    Spill,
    /// `#CALC!`: the result is an empty array, a nested array or a function.
    Calc,
    /// `#ERROR!`: the formula is malformed.
    Syntax,
    /// `#N/IMPL!`: the function does not support these arguments.
    Unsupported,
    /// `#CIRC!`: the formula depends on a circular reference. Functions cannot catch this error.
    Circular,
    /// `#LIMIT!`: the formula depends on one that exceeded the budget. Functions cannot catch this error.
    Limit,
}

impl ErrorKind {
    const ALL: [ErrorKind; 13] = [
        ErrorKind::Null,
        ErrorKind::DivisionByZero,
        ErrorKind::Value,
        ErrorKind::Reference,
        ErrorKind::Name,
        ErrorKind::Number,
        ErrorKind::NotAvailable,
        ErrorKind::Spill,
        ErrorKind::Calc,
        ErrorKind::Syntax,
        ErrorKind::Unsupported,
        ErrorKind::Circular,
        ErrorKind::Limit,
    ];

    /// Returns the text that a cell shows.
    pub fn code(self) -> &'static str {
        match self {
            ErrorKind::Null => "#NULL!",
            ErrorKind::DivisionByZero => "#DIV/0!",
            ErrorKind::Value => "#VALUE!",
            ErrorKind::Reference => "#REF!",
            ErrorKind::Name => "#NAME?",
            ErrorKind::Number => "#NUM!",
            ErrorKind::NotAvailable => "#N/A",
            ErrorKind::Spill => "#SPILL!",
            ErrorKind::Calc => "#CALC!",
            ErrorKind::Syntax => "#ERROR!",
            ErrorKind::Unsupported => "#N/IMPL!",
            ErrorKind::Circular => "#CIRC!",
            ErrorKind::Limit => "#LIMIT!",
        }
    }

    pub(crate) fn from_code(code: &str) -> Option<ErrorKind> {
        ErrorKind::ALL.into_iter().find(|error| error.code().eq_ignore_ascii_case(code))
    }

    /// Returns true if the real value is unknown, so that no result may be derived from it.
    pub(crate) fn is_fatal(self) -> bool {
        matches!(self, ErrorKind::Circular | ErrorKind::Limit)
    }
}

impl Value {
    pub(crate) fn is_empty(&self) -> bool {
        matches!(self, Value::Empty)
    }

    /// Returns true for an empty cell or an empty string.
    pub(crate) fn is_blank(&self) -> bool {
        self.is_empty() || matches!(self, Value::Text(text) if text.is_empty())
    }

    pub(crate) fn is_error(&self) -> bool {
        matches!(self, Value::Error(_))
    }

    pub(crate) fn has_type_of(&self, other: &Value) -> bool {
        std::mem::discriminant(self) == std::mem::discriminant(other)
    }

    /// Returns the value, unless it is an error.
    pub(crate) fn checked(&self) -> Result<&Value, ErrorKind> {
        match self {
            Value::Error(error) => Err(*error),
            value => Ok(value),
        }
    }

    /// Returns the number, without converting other types.
    pub(crate) fn as_number(&self) -> Option<f64> {
        match self {
            Value::Number(number) => Some(*number),
            _ => None,
        }
    }

    pub(crate) fn text_bytes(&self) -> usize {
        match self {
            Value::Text(text) => text.len(),
            _ => 0,
        }
    }

    /// Returns the steps for processing the value once.
    pub(crate) fn steps(&self) -> usize {
        1 + self.text_bytes() / TEXT_BYTES_PER_STEP
    }
}

impl From<f64> for Value {
    fn from(number: f64) -> Value {
        // Adding 0 turns -0 into 0.
        if number.is_finite() { Value::Number(number + 0.0) } else { Value::Error(ErrorKind::Number) }
    }
}

impl From<usize> for Value {
    fn from(count: usize) -> Value {
        Value::Number(count as f64)
    }
}

impl From<bool> for Value {
    fn from(value: bool) -> Value {
        Value::Bool(value)
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Value {
        Value::Text(text.into())
    }
}

impl From<String> for Value {
    fn from(text: String) -> Value {
        Value::Text(text.into())
    }
}

impl From<ErrorKind> for Value {
    fn from(error: ErrorKind) -> Value {
        Value::Error(error)
    }
}
