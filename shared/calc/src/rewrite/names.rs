//! Defined names. The engine only supports names that refer to cells or functions, so all other names are
//! expanded inline. Expansion also makes the cells they reference visible to the other rules and the
//! dependency graph.
//!
//! An aggregate in a name, such as `MATCH(0,$A$1:$A$720,-1)`, would then run once for every formula that uses
//! the name. It is moved to a cell of the metadata sheet instead. The engine evaluates such a cell only when
//! it is read, and at most once per calculation.

use std::sync::Arc;

use ironcalc_base::expressions::parser::Node;
use ironcalc_base::expressions::token::Error;
use ironcalc_base::expressions::types::CellReferenceRC;
use rustidocs_sheet::formula::functions::{FunctionTrait, ParameterKind, has_trait, parameter};

use super::children::for_each_child;
use super::shape::{ValueShape, parameter_name};
use super::template::template_variable_shape;
use super::{Rewriter, function_name};

/// Maximum number of nodes that name expansion can add to a formula. A chain of names that each reference the
/// next one twice would otherwise grow exponentially.
const PARTS_MAX: usize = 20_000;

/// Maximum depth of name expansion. The limit is needed because names can be recursive.
const DEPTH_MAX: usize = 128;

/// The one-based column of the metadata sheet that holds aggregates.
pub(crate) const AGGREGATES_COLUMN: i32 = 6;

impl Rewriter {
    /// Registers a name. Returns true if it is a function, which must be passed to the engine.
    pub(crate) fn define(&mut self, name: &str, formula: &str, cell: &CellReferenceRC) -> bool {
        let node = self.parser.parse(&format!("({formula})"), cell);
        let is_function = matches!(node, Node::LambdaDefKind { .. });
        self.names.insert(name.to_lowercase(), (!is_function).then_some(node));
        is_function
    }

    /// Returns true if a name is defined as a function.
    pub(crate) fn is_named_function(&self, name: &str) -> bool {
        matches!(self.names.get(&name.to_lowercase()), Some(None))
    }

    /// Returns a formula with its names expanded. If `caches` is true, their aggregates become references.
    pub(crate) fn with_names_resolved(&mut self, formula: &Arc<Node>, caches: bool) -> Arc<Node> {
        let mut resolved = formula.clone();
        if !self.names.is_empty() {
            self.resolve(Arc::make_mut(&mut resolved), &[], 0, &mut PARTS_MAX.clone(), caches);
        }
        resolved
    }

    /// Expands a formula's names in place.
    pub(super) fn resolve_names(&mut self, formula: &mut Node) {
        if !self.names.is_empty() {
            self.resolve(formula, &[], 0, &mut PARTS_MAX.clone(), false);
        }
    }

    fn resolve(&mut self, node: &mut Node, bound: &[String], depth: usize, left: &mut usize, caches: bool) {
        *left = left.saturating_sub(1);
        if let Node::NamedVariableKind { name, .. } = node {
            let name = name.to_lowercase();
            let Some(Some(named)) = self.names.get(&name).filter(|_| !bound.contains(&name)) else { return };
            let cached = self.cached_names.get(&name).filter(|_| caches);
            let fits = depth < DEPTH_MAX && *left > 0;
            *node = if fits { cached.unwrap_or(named).clone() } else { Node::ErrorKind(Error::NIMPL) };
            if fits && caches && cached.is_none() {
                self.cache_aggregates(node);
                self.cached_names.insert(name, node.clone());
            }
            return self.resolve(node, &[], depth + 1, left, caches);
        }
        let bound = [bound, &variables(node)].concat();
        for_each_child(node, &mut |child| self.resolve(child, &bound, depth + 1, left, caches));
    }

    /// Moves calls that reduce ranges to a number into cells. Other results stay inline, because functions
    /// treat text and empty values differently when they come from a cell.
    fn cache_aggregates(&mut self, node: &mut Node) {
        let name = function_name(node);
        let is_number =
            has_trait(&name, FunctionTrait::Number) || name.contains("COUNT") || name.ends_with("MATCH");
        if is_number && (0..2).any(|place| parameter(&name, place) == ParameterKind::Range) {
            let mut call = node.clone();
            self.resolve_names(&mut call);
            self.variables = ValueShape::Unsure;
            if is_same_everywhere(&mut call)
                && self.shape(&call) == ValueShape::One
                && let Ok(mut call) = self.rewrite_node(call)
                && self.is_supported(&mut call, &[])
            {
                self.aggregates.push(Arc::new(call));
                *node = self.metadata_cell(self.aggregates.len() as i32, AGGREGATES_COLUMN);
                return;
            }
        }
        if variables(node).is_empty() {
            for_each_child(node, &mut |child| self.cache_aggregates(child));
        }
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

/// Returns true if an expression has the same result in every cell.
fn is_same_everywhere(node: &mut Node) -> bool {
    let name = function_name(node);
    let mut is_same = match &*node {
        Node::ReferenceKind { absolute_row, absolute_column, .. } => *absolute_row && *absolute_column,
        Node::RangeKind { absolute_row1, absolute_row2, absolute_column1, absolute_column2, .. } => {
            *absolute_row1 && *absolute_row2 && *absolute_column1 && *absolute_column2
        }
        Node::FunctionKind { args, .. } => match &*name {
            "ROW" | "COLUMN" => !args.is_empty(),
            "OFFSET" => true,
            // The formatter responds to the calling cell.
            "TEXT" | "HYPERLINK" => false,
            _ => !has_trait(&name, FunctionTrait::Opaque) && !has_trait(&name, FunctionTrait::Random),
        },
        Node::ImplicitIntersection { .. }
        | Node::NamedVariableKind { .. }
        | Node::NamedFunctionKind { .. } => false,
        _ => true,
    };
    for_each_child(node, &mut |child| is_same = is_same && is_same_everywhere(child));
    is_same
}

/// Returns the lowercase names defined by a `LET` or `LAMBDA`.
fn variables(node: &Node) -> Vec<String> {
    match node {
        Node::LambdaDefKind { parameters, .. } => {
            parameters.iter().filter_map(parameter_name).map(|name| name.to_lowercase()).collect()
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
