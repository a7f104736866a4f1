//! Columns whose elements are not stored one by one.
//!
//! Each copy of `=MAX(IF(A$2:A$50000=A2,B$2:B$50000))` has two arrays as long as the list, although only a
//! few rows matter. In these forms, it takes time for those rows only.

use std::sync::Arc;

use super::{Array, Comparison, Value};

/// A description of a column.
#[derive(Debug)]
pub(crate) enum Compact {
    Sparse(Sparse),
    /// The results of comparing each element of a column with a value. Neither has an error.
    Compared {
        column: Arc<Array>,
        comparison: Comparison,
        operand: Value,
    },
}

/// A column in which all rows have the same value, with some exceptions.
#[derive(Debug)]
pub(crate) struct Sparse {
    pub(crate) usual: Value,
    /// The exceptions, in ascending order.
    pub(crate) rows: Arc<[u32]>,
    /// A value for each exception, or one value for all of them.
    pub(crate) values: Vec<Value>,
}

impl Compact {
    pub(super) fn get(&self, row: usize) -> &Value {
        match self {
            Compact::Sparse(sparse) => {
                sparse.rows.binary_search(&(row as u32)).map_or(&sparse.usual, |index| sparse.value(index))
            }
            Compact::Compared { column, comparison, operand } => {
                let holds = comparison.apply(column.get(row, 0), operand) == Ok(true);
                if holds { &Value::Bool(true) } else { &Value::Bool(false) }
            }
        }
    }

    /// Returns the size of all strings in a column with this many stored rows, or an upper bound.
    pub(super) fn text_bytes(&self, rows: usize) -> usize {
        let Compact::Sparse(sparse) = self else { return 0 };
        let exceptions = match &sparse.values[..] {
            [value] => value.text_bytes() * sparse.rows.len(),
            values => values.iter().map(Value::text_bytes).sum(),
        };
        exceptions + sparse.usual.text_bytes() * rows
    }
}

impl Sparse {
    /// Returns true if all rows but the exceptions are 0 or FALSE.
    pub(crate) fn is_mostly_zero(&self) -> bool {
        matches!(self.usual, Value::Bool(false) | Value::Number(0.0))
    }

    /// Returns the values of a column with this many rows from the top, each with its number of repetitions.
    pub(super) fn runs(&self, rows: usize) -> impl Iterator<Item = (&Value, usize)> {
        let gap_before =
            |index: usize, row: usize| row - self.rows[..index].last().map_or(0, |above| *above as usize + 1);
        let last = (&self.usual, gap_before(self.rows.len(), rows));
        let runs = self.rows.iter().enumerate().flat_map(move |(index, row)| {
            [(&self.usual, gap_before(index, *row as usize)), (self.value(index), 1)]
        });
        runs.chain([last]).filter(|(_, times)| *times > 0)
    }

    fn value(&self, index: usize) -> &Value {
        &self.values[index.min(self.values.len() - 1)]
    }
}
