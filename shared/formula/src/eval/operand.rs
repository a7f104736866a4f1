//! The results of expressions. A reference is not read until its values are needed.

use std::ops::Range;
use std::sync::Arc;

use super::{CacheKey, Outcome, Scope, catch};
use crate::engine::Engine;
use crate::grid::{Address, Area};
use crate::limits::TEXT_BYTES_PER_STEP;
use crate::syntax::{Lambda, Signature};
use crate::value::{Array, Error, Shape, Value};

/// Formulas share the values of ranges with at least this many cells.
const SHARED_CELLS_MIN: usize = 256;

/// The result of an expression.
#[derive(Clone)]
pub(crate) enum Operand {
    /// An omitted argument.
    Missing,
    Value(Value),
    Array(Arc<Array>),
    Reference(Area),
    /// Several ranges, as in `(A1:A3,C1:C3)`.
    Union(Arc<[Area]>),
    /// The result of `OFFSET` or `INDIRECT` for an array argument.
    References(Arc<OperandArray>),
    Closure(Arc<Closure>),
    Function(&'static Signature),
    /// A row or column of functions, as in `HSTACK(SUM,MAX)`.
    Functions(Arc<OperandArray>),
}

/// An array of references, functions or errors.
pub(crate) struct OperandArray {
    pub(crate) shape: Shape,
    pub(crate) elements: Vec<Operand>,
}

/// A `LAMBDA` and the variables around it.
pub(crate) struct Closure {
    pub(super) lambda: Arc<Lambda>,
    pub(super) scope: Scope,
}

impl Closure {
    /// The memory that is counted for a closure. This also limits how deeply closures can contain each other.
    pub(super) const BYTES: usize = 4096;
}

impl<T: Into<Value>> From<T> for Operand {
    fn from(value: T) -> Operand {
        Operand::Value(value.into())
    }
}

impl Operand {
    pub(crate) fn shape(&self) -> Shape {
        match self {
            Operand::Array(array) => array.shape,
            Operand::Reference(area) => area.shape(),
            Operand::References(references) => references.shape,
            _ => Shape::SINGLE,
        }
    }

    /// Returns the range, or an error if the operand is not a reference to one range.
    pub(crate) fn area(&self) -> Result<Area, Error> {
        match self {
            Operand::Reference(area) => Ok(*area),
            other => Err(other.error_or(Error::VALUE)),
        }
    }

    /// Returns the ranges, or an error if the operand is not a reference.
    pub(crate) fn areas(&self) -> Result<&[Area], Error> {
        match self {
            Operand::Reference(area) => Ok(std::slice::from_ref(area)),
            Operand::Union(areas) => Ok(areas),
            other => Err(other.error_or(Error::VALUE)),
        }
    }

    /// Returns the operand, unless it is an error value.
    pub(crate) fn checked(&self) -> Result<&Operand, Error> {
        match self {
            Operand::Value(Value::Error(error)) => Err(*error),
            other => Ok(other),
        }
    }

    pub(crate) fn error_or(&self, default: Error) -> Error {
        self.checked().err().unwrap_or(default)
    }

    /// Returns true if the operand is a function that can be called with this many arguments.
    pub(crate) fn accepts_arguments(&self, count: usize) -> bool {
        match self {
            Operand::Closure(closure) => {
                (closure.lambda.required_parameters..=closure.lambda.parameters).contains(&count)
            }
            Operand::Function(function) => function.arity.contains(&count),
            _ => false,
        }
    }

    /// Returns an element of a [dereferenced](Engine::dereference) operand, repeating a single row or column.
    pub(crate) fn value_at(&self, row: usize, col: usize) -> &Value {
        match self {
            Operand::Value(value) => value,
            Operand::Array(array) => array.broadcast(row, col),
            Operand::Missing => &Value::Empty,
            Operand::Function(_) => &Value::Error(Error::NAME),
            _ => &Value::Error(Error::VALUE),
        }
    }

    /// Like [`Operand::value_at`], but for any operand. An element of a range is a reference to the cell.
    pub(crate) fn element(&self, row: usize, col: usize) -> Operand {
        let Some((row, col)) = self.shape().broadcast_position(row, col) else {
            return Error::PADDING.into();
        };
        match self {
            Operand::Array(array) => array.get(row, col).clone().into(),
            Operand::Reference(area) => Operand::Reference(area.cell(row, col).into()),
            Operand::References(array) => array.elements[row * array.shape.cols + col].clone(),
            single => single.clone(),
        }
    }

    /// Returns an upper bound on the memory that the operand keeps alive.
    pub(super) fn bytes(&self) -> usize {
        match self {
            Operand::Value(value) => value.text_bytes(),
            Operand::Array(array) => array.bytes,
            Operand::Union(areas) => size_of_val(&areas[..]),
            Operand::References(array) => size_of_val(&array.elements[..]),
            Operand::Closure(_) | Operand::Functions(_) => usize::MAX,
            Operand::Missing | Operand::Reference(_) | Operand::Function(_) => 0,
        }
    }
}

impl Engine {
    pub(crate) fn read_cell(&mut self, at: Address) -> Outcome<Value> {
        self.read(at.into())?;
        Ok(self.grid.get(at).clone())
    }

    /// Replaces a reference with the value of its cell, or with an array.
    pub(crate) fn dereference(&mut self, operand: Operand) -> Outcome {
        match operand {
            Operand::Reference(area) if area.is_cell() => Ok(self.read_cell(area.first())?.into()),
            Operand::Reference(area) if area.shape().cells() < SHARED_CELLS_MIN => self.read_array(area),
            Operand::Reference(area) => self.cached(CacheKey::Values(area), |engine| engine.read_array(area)),
            Operand::References(_) => {
                self.build_array(operand.shape(), |engine, row, col| match operand.element(row, col) {
                    Operand::Reference(area) if !area.is_cell() => Err(Error::VALUE.into()),
                    cell => engine.first_value(&cell),
                })
            }
            other => Ok(other),
        }
    }

    fn read_array(&mut self, area: Area) -> Outcome {
        self.read(area)?;
        self.build_array(self.grid.shape(area), |engine, row, col| {
            Ok(engine.grid.get(area.cell(row, col)).clone())
        })
    }

    /// Returns the value of an operand's top-left element.
    pub(crate) fn first_value(&mut self, operand: &Operand) -> Outcome<Value> {
        match operand {
            Operand::Reference(area) => self.read_cell(area.first()),
            Operand::References(_) => self.first_value(&operand.element(0, 0)),
            other => Ok(other.value_at(0, 0).clone()),
        }
    }

    /// Returns an operand's values, and counts the work of visiting each stored one.
    pub(crate) fn array(&mut self, operand: &Operand) -> Outcome<Arc<Array>> {
        self.array_with_cost(operand, Array::steps)
    }

    /// Like [`Engine::array`], for a caller that does not visit each stored value.
    pub(crate) fn array_with_cost(
        &mut self,
        operand: &Operand,
        steps: fn(&Array) -> usize,
    ) -> Outcome<Arc<Array>> {
        let array = match self.dereference(operand.clone())? {
            Operand::Array(array) => array,
            single => Arc::new(Array::single(single.value_at(0, 0).clone())),
        };
        self.frame.charge(steps(&array))?;
        Ok(array)
    }

    /// Returns an array for each range in a union, and counts the work of visiting their [runs](Array::runs).
    pub(crate) fn arrays(&mut self, operand: &Operand) -> Outcome<Vec<Arc<Array>>> {
        match operand {
            Operand::Union(areas) => {
                areas.iter().map(|area| self.array(&Operand::Reference(*area))).collect()
            }
            other => Ok(vec![self.array_with_cost(other, Array::run_steps)?]),
        }
    }

    /// Returns some rows and columns of an operand. Part of a range is again a reference.
    pub(crate) fn part(&mut self, operand: &Operand, rows: Range<usize>, cols: Range<usize>) -> Outcome {
        let whole = operand.shape();
        if rows.end > whole.rows || cols.end > whole.cols {
            return Err(Error::REFERENCE.into());
        }
        let stored_rows = whole.stored_rows.saturating_sub(rows.start).max(1).min(rows.len());
        let shape = Shape { rows: rows.len(), cols: cols.len(), stored_rows };
        match operand {
            _ if shape.cells() == 0 => Err(Error::CALC.into()),
            _ if shape.has_size_of(whole) => Ok(operand.clone()),
            Operand::Reference(area) => {
                Ok(Operand::Reference(Area::starting_at(area.cell(rows.start, cols.start), shape)))
            }
            _ => self.build_array(shape, |engine, row, col| {
                engine.first_value(&operand.element(rows.start + row, cols.start + col))
            }),
        }
    }

    /// Builds an array within the budget, by calling `element` for each stored row and column. An ordinary
    /// error becomes that element's value. An array without elements is `#CALC!`.
    pub(crate) fn build_array(
        &mut self,
        shape: Shape,
        mut element: impl FnMut(&mut Engine, usize, usize) -> Outcome<Value>,
    ) -> Outcome {
        if shape.cells() == 0 {
            return Err(Error::CALC.into());
        }
        self.frame.allocate_list::<Value>(shape.stored_cells())?;
        let mut elements = Vec::with_capacity(shape.stored_cells());
        for row in 0..shape.stored_rows {
            for col in 0..shape.cols {
                let held_bytes = self.frame.held_bytes;
                let value = catch(element(self, row, col))?;
                self.frame.held_bytes = held_bytes;
                if let Value::Text(text) = &value {
                    self.frame.allocate(text.len())?;
                    self.frame.charge(1 + text.len() / TEXT_BYTES_PER_STEP)?;
                }
                elements.push(value);
            }
        }
        Ok(Operand::Array(Arc::new(Array::new(shape, elements))))
    }
}
