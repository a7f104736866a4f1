//! The rest of numbers that cancel out: 0.1+0.2-0.3 is 5.55E-17 in binary, but should be 0.
//!
//! A sum that is compared, multiplied or passed to a function is rewritten. If a sum is the whole formula, it
//! is only rewritten after a cell has shown a rest, because most sums have none.

use std::sync::Arc;

use ironcalc_base::expressions::parser::Node;
use ironcalc_base::types::{Cell, FormulaValue, SpillValue, Worksheet};
use rustidocs_sheet::formula::functions::{Trait, has};

use super::Rewriter;
use super::shape::{Kind, Shape, kind, name_of};

/// Largest possible rest. Greater values are not checked.
const REMAINDER_MAX: f64 = 1e-3;

/// Returns the formulas of a sheet with values that may be a rest, by their index in the engine.
pub(crate) fn leaving(sheet: &Worksheet) -> Vec<usize> {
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

/// Returns true if a rest of this sum could show in a result computed from it. This is impossible for whole
/// numbers.
pub(super) fn may_leave(node: &Node) -> bool {
    let whole = |node: &Node| matches!(node, Node::NumberKind(number) if number.fract() == 0.0);
    match node {
        Node::OpSumKind { left, right, .. } => {
            let short = |node: &Node| kind(node) == Kind::Short;
            let with_whole = whole(left) && !may_leave(right) || whole(right) && !may_leave(left);
            !(with_whole || short(left) && short(right))
        }
        Node::FunctionKind { .. } => name_of(node) == "SUM",
        _ => false,
    }
}

impl Rewriter {
    /// Rewrites a formula that is a sum. Returns false for all others.
    pub(crate) fn cut_whole(&mut self, formula: &mut Arc<Node>) -> bool {
        self.variables = Shape::Unsure;
        let cut = self.cut(formula);
        if let Some(cut) = cut {
            *formula = Arc::new(cut);
            return true;
        }
        false
    }

    /// Rewrites a part from which something else is computed.
    pub(super) fn exact(&mut self, node: Node) -> Node {
        if !may_leave(&node) || self.shape(&node) != Shape::One {
            return node;
        }
        self.cut(&node).unwrap_or(node)
    }

    /// Rewrites the arguments of a function that shows their rest.
    pub(super) fn exact_arguments(&mut self, name: &str, node: &mut Node) {
        if let Node::FunctionKind { args, .. } = node
            && has(name, Trait::ShowsRest)
        {
            for arg in args {
                let taken = std::mem::replace(arg, Node::EmptyArgKind);
                *arg = self.exact(taken);
            }
        }
    }

    /// Makes a sum that is 0 if it is tiny compared with its parts. Returns `None` for other functions.
    fn cut(&mut self, sum: &Node) -> Option<Node> {
        match sum {
            Node::OpSumKind { right, .. } => {
                let parts = [sum.clone(), (**right).clone()];
                Some(self.fill("IF(ABS(_a)*1E30<ABS(_b)*1E15,0,_a)", &parts))
            }
            Node::FunctionKind { args, .. } if !args.is_empty() => {
                let name = name_of(sum);
                if has(&name, Trait::Ratio) {
                    return Some(self.fill("ROUND(_a,13)", std::slice::from_ref(sum)));
                }
                if !has(&name, Trait::Sum) {
                    return None;
                }
                let args = args.clone();
                let added = match &*name {
                    "SUMIFS" | "AVERAGEIFS" => 0..1,
                    "SUBTOTAL" => 1..args.len(),
                    _ => 0..args.len(),
                };
                let cut = self.with_names(&args, |rewriter, args| {
                    let added = &args[added];
                    let [most, least] = ["MAX", "MIN"].map(|name| rewriter.same_function(name, added));
                    let parts = [rewriter.same_function(&name, args), most, least];
                    let cut = "IF(ABS(_a)>1E-3,_a,IF(ABS(_a)*1E30<(_b-_c)*1E16,0,_a))";
                    Ok(Some(rewriter.fill(cut, &parts)))
                });
                cut.ok().flatten()
            }
            _ => None,
        }
    }
}
