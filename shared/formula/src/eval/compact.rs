//! The operations whose results are [compact](Compact) columns.
//!
//! The form of a result depends only on the operands, and never on what other formulas have done before.

use std::sync::Arc;

use super::{Operand, Outcome, catch};
use crate::engine::Engine;
use crate::grid::INDEXED_ROWS_MIN;
use crate::syntax::Operator;
use crate::value::{Array, Compact, Comparison, Contents, Key, Shape, Sparse, Value};

impl Engine {
    /// Applies an operator without visiting each row. Returns `None` if that is not possible.
    pub(super) fn apply_compactly(
        &mut self,
        operator: Operator,
        left: &Operand,
        right: &Operand,
    ) -> Outcome<Option<Operand>> {
        match (left, operator, right) {
            (Operand::Array(array), _, Operand::Value(other)) if let Some(sparse) = array.sparse() => self
                .map_sparse(array.shape, sparse, |engine, value| {
                    engine.apply_to_values(operator, value, other)
                }),
            (Operand::Value(other), _, Operand::Array(array)) if let Some(sparse) = array.sparse() => self
                .map_sparse(array.shape, sparse, |engine, value| {
                    engine.apply_to_values(operator, other, value)
                }),
            (Operand::Array(column), Operator::Compare(comparison), Operand::Value(value)) => {
                self.compare_column(column, comparison, value)
            }
            (Operand::Value(value), Operator::Compare(comparison), Operand::Array(column)) => {
                self.compare_column(column, comparison.reversed(), value)
            }
            (Operand::Array(left), Operator::Multiply, Operand::Array(right)) => {
                self.multiply_sparse([left, right])
            }
            _ => Ok(None),
        }
    }

    /// Builds a column with the same exceptions as `model`, by calling `element` for each of their rows.
    pub(crate) fn build_sparse(
        &mut self,
        shape: Shape,
        model: &Sparse,
        usual: Value,
        mut element: impl FnMut(&mut Engine, usize) -> Outcome<Value>,
    ) -> Outcome {
        self.frame.charge(2 * model.rows.len())?;
        let values =
            model.rows.iter().map(|row| catch(element(self, *row as usize))).collect::<Outcome<_>>()?;
        self.compact_array(shape, Compact::Sparse(Sparse { usual, rows: model.rows.clone(), values }))
    }

    fn compare_column(
        &mut self,
        column: &Arc<Array>,
        comparison: Comparison,
        operand: &Value,
    ) -> Outcome<Option<Operand>> {
        let shape = column.shape;
        let is_long_column = shape.cols == 1 && shape.stored_rows >= INDEXED_ROWS_MIN && !column.is_compact();
        if !is_long_column || operand.is_error() || column.contents() == Contents::Errors {
            return Ok(None);
        }

        // An index does not know that an empty cell equals 0, nor that a stored row can stand for many.
        let equals = |value: &Value| Comparison::Equal.apply(value, operand) == Ok(true);
        let is_repeated = shape.stored_rows < shape.rows && equals(column.get(shape.rows - 1, 0));
        let is_equality = matches!(comparison, Comparison::Equal | Comparison::NotEqual);
        let compact = if is_equality && !equals(&Value::Empty) && !is_repeated {
            self.frame.charge(column.search_steps() + operand.steps())?;
            let if_equal = comparison == Comparison::Equal;
            let rows = column.rows_starting_with(&Key::new(operand));
            Compact::Sparse(Sparse { usual: (!if_equal).into(), rows, values: vec![if_equal.into()] })
        } else if operand.text_bytes() == 0 {
            Compact::Compared { column: column.clone(), comparison, operand: operand.clone() }
        } else {
            return Ok(None);
        };
        self.compact_array(shape, compact).map(Some)
    }

    fn map_sparse(
        &mut self,
        shape: Shape,
        sparse: &Sparse,
        map: impl Fn(&mut Engine, &Value) -> Outcome<Value>,
    ) -> Outcome<Option<Operand>> {
        self.frame.charge(sparse.values.len())?;
        let usual = catch(map(self, &sparse.usual))?;
        let mut values = Vec::with_capacity(sparse.values.len());
        for value in &sparse.values {
            let mapped = catch(map(self, value))?;
            self.frame.allocate(mapped.text_bytes())?;
            values.push(mapped);
        }
        self.compact_array(shape, Compact::Sparse(Sparse { usual, rows: sparse.rows.clone(), values }))
            .map(Some)
    }

    fn multiply_sparse(&mut self, factors: [&Array; 2]) -> Outcome<Option<Operand>> {
        let Some((shape, sparse)) = Array::sparsest_factor(factors) else { return Ok(None) };
        if !factors
            .iter()
            .all(|array| array.shape.has_size_of(shape) && array.contents() == Contents::Numbers)
        {
            return Ok(None);
        }
        let [left, right] = factors;
        let product = |engine: &mut Engine, row| {
            engine.apply_to_values(Operator::Multiply, left.get(row, 0), right.get(row, 0))
        };
        self.build_sparse(shape, sparse, 0.0.into(), product).map(Some)
    }

    fn compact_array(&mut self, shape: Shape, compact: Compact) -> Outcome {
        let array = Array::compact(shape, compact);
        self.frame.allocate(array.bytes)?;
        Ok(Operand::Array(Arc::new(array)))
    }
}
