//! Defined names. The engine only supports names that refer to cells or functions, so all other names are
//! expanded inline. Expansion also makes the cells they reference visible to the other rules and the
//! dependency graph.

use std::sync::Arc;

use ironcalc_base::expressions::parser::Node;
use ironcalc_base::expressions::token::Error;
use ironcalc_base::expressions::types::CellReferenceRC;

use super::children::for_each_child;
use super::shape::ValueShape;
use super::template::template_variable_shape;
use super::{Rewriter, function_name};

/// Maximum number of nodes that name expansion can add to a formula. A chain of names that each reference the
/// next one twice would otherwise grow exponentially.
const PARTS_MAX: usize = 20_000;

/// Maximum depth of name expansion. The limit is needed because names can be recursive.
const DEPTH_MAX: usize = 128;

impl Rewriter {
    /// Registers a name. Returns true if it is a function, which must be passed to the engine.
    pub(crate) fn define(&mut self, name: &str, formula: &str, cell: &CellReferenceRC) -> bool {
        let node = self.parser.parse(&format!("({formula})"), cell);
        let is_function = matches!(node, Node::LambdaDefKind { .. });
        self.names.insert(name.to_lowercase(), (!is_function).then_some(node));
        is_function
    }

    /// Returns a formula with its names expanded.
    pub(crate) fn with_names_resolved(&self, formula: &Arc<Node>) -> Arc<Node> {
        let mut resolved = formula.clone();
        if !self.names.is_empty() {
            self.resolve_names(Arc::make_mut(&mut resolved));
        }
        resolved
    }

    /// Expands a formula's names in place.
    pub(super) fn resolve_names(&self, formula: &mut Node) {
        if !self.names.is_empty() {
            self.resolve(formula, &[], 0, &mut PARTS_MAX.clone());
        }
    }

    fn resolve(&self, node: &mut Node, bound: &[String], depth: usize, left: &mut usize) {
        *left = left.saturating_sub(1);
        if let Node::NamedVariableKind { name, .. } = node {
            let name = name.to_lowercase();
            let Some(Some(named)) = self.names.get(&name).filter(|_| !bound.contains(&name)) else { return };
            *node =
                if depth < DEPTH_MAX && *left > 0 { named.clone() } else { Node::ErrorKind(Error::NIMPL) };
            return self.resolve(node, &[], depth + 1, left);
        }
        let bound = [bound, &variables(node)].concat();
        for_each_child(node, &mut |child| self.resolve(child, &bound, depth + 1, left));
    }

    /// Returns false if a rewritten formula uses a function, name or construct that the engine does not
    /// support.
    pub(crate) fn is_supported(&self, node: &mut Node, bound: &[String]) -> bool {
        let is_offset = function_name(node) == "OFFSET";
        let mut knows = match node {
            // The engine has no arrays of ranges.
            Node::FunctionKind { args, .. } if is_offset => {
                args.iter().skip(1).all(|arg| self.shape(arg) != ValueShape::Many)
            }
            Node::ParseErrorKind { .. } | Node::ErrorKind(Error::NIMPL) => false,
            Node::NamedVariableKind { name, .. } | Node::NamedFunctionKind { name, .. } => {
                let name = name.to_lowercase();
                template_variable_shape(&name).is_some()
                    || bound.contains(&name)
                    || self.names.contains_key(&name)
            }
            _ => true,
        };
        let bound = [bound, &variables(node)].concat();
        for_each_child(node, &mut |child| knows = knows && self.is_supported(child, &bound));
        knows
    }
}

/// Returns the lowercase names defined by a `LET` or `LAMBDA`.
fn variables(node: &Node) -> Vec<String> {
    match node {
        // The engine exposes parameter names only in debug output.
        Node::LambdaDefKind { parameters, .. } => {
            let name = |parameter| Some(format!("{parameter:?}").split('"').nth(1)?.to_lowercase());
            parameters.iter().filter_map(name).collect()
        }
        Node::FunctionKind { args, .. } if function_name(node) == "LET" => {
            let name = |pair: &[Node]| match pair {
                [Node::NamedVariableKind { name, .. }, _] => Some(name.to_lowercase()),
                _ => None,
            };
            args.chunks(2).filter_map(name).collect()
        }
        _ => Vec::new(),
    }
}
