//! The operators on values and on references.

use super::{Operand, Outcome, Scope};
use crate::engine::Engine;
use crate::grid::{Address, Area};
use crate::syntax::{Expr, Operator};
use crate::value::{Error, Value, number};

impl Engine {
    /// Applies an operator to dereferenced operands, element by element.
    pub(crate) fn apply_operator(&mut self, operator: Operator, left: &Operand, right: &Operand) -> Outcome {
        let element = |engine: &mut Engine, row, col| {
            engine.apply_to_values(operator, left.value_at(row, col), right.value_at(row, col))
        };
        if matches!(left, Operand::Array(_)) || matches!(right, Operand::Array(_)) {
            match self.apply_compactly(operator, left, right)? {
                Some(compact) => Ok(compact),
                None => self.build_array(left.shape().broadcast(right.shape()), element),
            }
        } else {
            element(self, 0, 0).map(Operand::Value)
        }
    }

    pub(super) fn apply_to_values(
        &mut self,
        operator: Operator,
        left: &Value,
        right: &Value,
    ) -> Outcome<Value> {
        if left.text_bytes() + right.text_bytes() > 0 {
            self.frame.charge(left.steps().max(right.steps()))?;
        }
        Ok(match operator {
            Operator::Add => number::add(self.number(left)?, self.number(right)?).into(),
            Operator::Subtract => number::add(self.number(left)?, -self.number(right)?).into(),
            Operator::Multiply => (self.number(left)? * self.number(right)?).into(),
            Operator::Divide => number::divide(self.number(left)?, self.number(right)?)?.into(),
            Operator::Power => number::power(self.number(left)?, self.number(right)?)?.into(),
            Operator::Compare(comparison) => comparison.apply(left, right)?.into(),
            Operator::Concatenate => {
                let parts = [left.to_text()?, right.to_text()?];
                self.frame.charge_text(parts[0].len() + parts[1].len())?;
                parts.concat().into()
            }
        })
    }

    pub(super) fn combine_areas(
        &mut self,
        [left, right]: &[Expr; 2],
        scope: &Scope,
        combine: fn(Area, Area) -> Option<Area>,
        error: Error,
    ) -> Outcome {
        let left = self.evaluate(left, scope)?.area()?;
        let right = self.evaluate(right, scope)?.area()?;
        Ok(Operand::Reference(combine(left, right).ok_or(error)?))
    }

    pub(super) fn union(&mut self, parts: &[Expr], scope: &Scope) -> Outcome {
        let mut areas = Vec::new();
        for part in parts {
            let part = self.evaluate(part, scope)?;
            self.frame.allocate_list::<Area>(part.areas()?.len())?;
            areas.extend_from_slice(part.areas()?);
        }
        Ok(Operand::Union(areas.into()))
    }

    /// Returns the cell of a range that is in the formula's row or column, or the first element of an array.
    pub(super) fn implicit_intersection(&mut self, child: &Expr, scope: &Scope) -> Outcome {
        let area = match self.evaluate(child, scope)? {
            Operand::Reference(area) if !area.is_cell() => area,
            other => return Ok(other.element(0, 0)),
        };
        let own = self.frame.own_cell();
        let cell = Address {
            sheet: area.sheet,
            row: if area.top == area.bottom { area.top } else { own.row },
            col: if area.left == area.right { area.left } else { own.col },
        };
        Ok(Operand::Reference(area.intersection(cell.into()).ok_or(Error::VALUE)?))
    }

    pub(super) fn spill_range(&mut self, child: &Expr, scope: &Scope) -> Outcome {
        let anchor = self.evaluate(child, scope)?.area()?;
        let is_blocked = self.read_cell(anchor.first())? == Value::Error(Error::SPILL);
        if is_blocked || !anchor.is_cell() || self.formula(anchor.first()).is_none() {
            return Err(Error::REFERENCE.into());
        }
        Ok(Operand::Reference(self.spill(anchor.first()).unwrap_or(anchor)))
    }
}
