//! Corrects floating-point cancellation errors. For example, 0.1+0.2-0.3 evaluates to 5.55E-17 in binary
//! floating point, but should be 0.
//!
//! A sum that is compared, multiplied or passed to a function is always rewritten. A top-level sum is
//! rewritten only after it has produced a rounding error in some cell, because most sums never do.

use std::sync::Arc;

use ironcalc_base::expressions::parser::Node;
use ironcalc_base::types::{Cell, FormulaValue, SpillValue, Worksheet};
use rustidocs_sheet::formula::functions::{FunctionTrait, has_trait};

use super::Rewriter;
use super::shape::{StaticType, ValueShape, function_name, static_type};

/// Upper bound for a cancellation error. Larger values are not checked.
const REMAINDER_MAX: f64 = 1e-3;

/// Returns the engine indexes of the formulas on a sheet whose values may be cancellation errors.
pub(crate) fn formulas_with_cancellation_error(sheet: &Worksheet) -> Vec<usize> {
    let formula_at = |(row, col): (i32, i32)| sheet.cell(row, col).and_then(|cell| cell.get_formula());
    let cells = sheet.sheet_data.cells().filter_map(|(_, _, cell)| {
        let (value, formula) = match &*cell {
            Cell::CellFormula { v: FormulaValue::Number(value), f, .. }
            | Cell::ArrayFormula { v: FormulaValue::Number(value), f, .. } => (*value, Some(*f)),
            Cell::SpillCell { v: SpillValue::Number(value), a, .. } => (*value, formula_at(*a)),
            _ => return None,
        };
        (value != 0.0 && value.abs() < REMAINDER_MAX).then_some(formula?)
    });
    let mut formulas: Vec<usize> = cells.filter_map(|formula| usize::try_from(formula).ok()).collect();
    formulas.sort_unstable();
    formulas.dedup();
    formulas
}

/// Returns true if a rounding error in this sum could affect a result computed from it. This cannot happen
/// with integers.
pub(super) fn may_propagate_rounding_error(node: &Node) -> bool {
    let whole = |node: &Node| matches!(node, Node::NumberKind(number) if number.fract() == 0.0);
    match node {
        Node::OpSumKind { left, right, .. } => {
            let short = |node: &Node| static_type(node) == StaticType::Short;
            let with_whole = whole(left) && !may_propagate_rounding_error(right)
                || whole(right) && !may_propagate_rounding_error(left);
            !(with_whole || short(left) && short(right))
        }
        Node::FunctionKind { .. } => function_name(node) == "SUM",
        _ => false,
    }
}

impl Rewriter {
    /// Rewrites a top-level sum. Returns false for any other formula.
    pub(crate) fn snap_top_level_sum(&mut self, formula: &mut Arc<Node>) -> bool {
        self.variables = ValueShape::Unsure;
        let Some(cut) = self.snap_to_zero(formula) else { return false };
        *formula = Arc::new(cut);
        true
    }

    /// Rewrites a node used as an operand.
    pub(super) fn snap_operand(&mut self, node: Node) -> Node {
        if !may_propagate_rounding_error(&node) || self.shape(&node) != ValueShape::One {
            return node;
        }
        self.snap_to_zero(&node).unwrap_or(node)
    }

    /// Rewrites the arguments of a function that is sensitive to cancellation errors.
    pub(super) fn snap_arguments(&mut self, name: &str, node: &mut Node) {
        if let Node::FunctionKind { args, .. } = node
            && has_trait(name, FunctionTrait::ShowsRest)
        {
            for arg in args {
                let taken = std::mem::replace(arg, Node::EmptyArgKind);
                *arg = self.snap_operand(taken);
            }
        }
    }

    /// Builds a sum that snaps to 0 if it is tiny relative to its terms. Returns `None` for other functions.
    fn snap_to_zero(&mut self, sum: &Node) -> Option<Node> {
        match sum {
            Node::OpSumKind { right, .. } => {
                let parts = [sum.clone(), (**right).clone()];
                Some(self.fill("IF(ABS(_a)*1E30<ABS(_b)*1E15,0,_a)", &parts))
            }
            Node::FunctionKind { args, .. } if !args.is_empty() => {
                let name = function_name(sum);
                if has_trait(&name, FunctionTrait::Ratio) {
                    return Some(self.fill("ROUND(_a,13)", std::slice::from_ref(sum)));
                }
                if !has_trait(&name, FunctionTrait::Sum) {
                    return None;
                }
                let args = args.clone();
                let added = match &*name {
                    "SUMIFS" | "AVERAGEIFS" => 0..1,
                    "SUBTOTAL" => 1..args.len(),
                    _ => 0..args.len(),
                };
                self.with_bindings(&args, |rewriter, args| {
                    let added = &args[added];
                    let [most, least] = ["MAX", "MIN"].map(|name| rewriter.build_call(name, added));
                    let parts = [rewriter.build_call(&name, args), most, least];
                    let cut = "IF(ABS(_a)>1E-3,_a,IF(ABS(_a)*1E30<(_b-_c)*1E16,0,_a))";
                    Some(rewriter.fill(cut, &parts))
                })
            }
            _ => None,
        }
    }
}
