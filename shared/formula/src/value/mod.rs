//! Values, and the rules that all functions and operators share.

mod array;
mod cause;
mod coercion;
mod compact;
mod comparison;
mod error;
pub(crate) mod number;
mod pattern;
mod pivot;
mod summary;

use std::sync::Arc;

pub(crate) use array::{Array, Contents, Shape};
pub(crate) use cause::{Cause, FunctionId};
pub(crate) use coercion::{parse_date_time, parse_number};
pub(crate) use compact::{Compact, Sparse};
pub(crate) use comparison::{Comparison, Key, compare, fold_case, fold_char};
pub use error::Error;
pub(crate) use error::{ErrorKind, Origin};
pub(crate) use pattern::Pattern;
pub(crate) use pivot::{AxisLayout, FieldLayout, PivotLayout};
pub use pivot::{PivotCell, PivotLine};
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
    Error(Error),
}

const _: () = assert!(size_of::<Value>() <= 24, "columns store values inline");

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
    pub(crate) fn checked(&self) -> Result<&Value, Error> {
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
        if number.is_finite() { Value::Number(number + 0.0) } else { Value::Error(Error::NUMBER) }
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

impl From<Error> for Value {
    fn from(error: Error) -> Value {
        Value::Error(error)
    }
}
