//! Works around ironcalc bugs by replacing affected formulas with equivalents that it evaluates correctly.
//!
//! The document keeps the formula as typed. Only the engine's copy is rewritten, once for all cells that
//! share it. A formula that cannot be rewritten is rejected, and its cell shows an error. A rule can be
//! removed once ironcalc fixes the bug. `cases/` has a formula for each rule.
//!
//! # Layout
//!
//! - [`rules`]: single-template rules.
//! - [`arrays`]: scalar functions applied to arrays, and sums over arrays.
//! - [`comparisons`]: `=`, `<` and similar operators, and `SORT`.
//! - [`criteria`]: `COUNTIF` and similar functions.
//! - [`lookups`]: list lookups. [`whole_columns`]: `A:A`. [`names`]: defined names.
//! - [`references`]: computed range endpoints, and `@`.
//! - [`texts`]: number-to-text conversion: `&`, `TEXT`.
//! - [`line_breaks`]: wildcards in text with several lines.
//! - [`cancellation`]: floating-point errors in sums whose terms cancel out.
//! - [`shape`]: properties of formula nodes. Function properties are in one table; see
//!   [`rustidocs_sheet::formula::functions`].
//! - [`groups`]: parentheses that the engine drops.
//! - [`template`], [`children`]: build and traverse formulas.

use std::collections::HashMap;
use std::sync::Arc;

use ironcalc_base::expressions::parser::stringify::to_english_string;
use ironcalc_base::expressions::parser::{Node, Parser, new_parser_english};
use ironcalc_base::expressions::token::Error;
use ironcalc_base::expressions::types::CellReferenceRC;
use rustidocs_sheet::formula::functions::{ParameterKind, parameter};

use self::arrays::is_text;
use self::cancellation::may_propagate_rounding_error;
use self::shape::{ValueShape, is_cheap, shape};
use self::template::Templates;
use super::input::{ABOUT_SHEETS, ANSWERS, WorkbookInput};

mod arrays;
mod cancellation;
mod children;
mod comparisons;
mod criteria;
mod groups;
pub(crate) mod line_breaks;
mod lookups;
mod names;
mod references;
mod rules;
mod shape;
mod template;
mod texts;
mod whole_columns;

pub(super) use self::cancellation::formulas_with_cancellation_error;
pub(super) use self::children::for_each_child;
pub(super) use self::groups::has_droppable_parentheses;
pub(super) use self::names::AGGREGATES_COLUMN;
pub(super) use self::shape::{function_name, may_return_array};
use crate::dependency_graph::Address;

/// Rewrites parsed formulas.
pub(super) struct Rewriter {
    templates: Templates,
    /// Parses formulas that have not been loaded into the engine yet.
    parser: Parser<'static>,
    /// Shape of the variables in scope, such as LAMBDA parameters.
    variables: ValueShape,
    /// Index of the engine sheet that holds the other sheets' used row counts and names.
    about_sheets: u32,
    /// Index of the engine sheet that holds formatter responses.
    answers: u32,
    /// Number of user-visible sheets.
    sheets: usize,
    /// Indexes of sheets with filtered-out rows.
    filtered: Vec<u32>,
    /// True if a formula needs hidden row information.
    pub(super) reads_hidden_rows: bool,
    /// The height threshold for each sheet. Taller ranges are assumed to be mostly empty. The threshold is
    /// based on the sheet's contents at load time.
    tall: Vec<i32>,
    /// True if a formula reads the used row counts.
    pub(super) reads_used_rows: bool,
    /// Each defined name's parsed formula, keyed by lowercase name. `None` for a function.
    names: HashMap<String, Option<Node>>,
    /// The names used so far, with their aggregates replaced by references to the metadata sheet.
    cached_names: HashMap<String, Node>,
    /// The rewritten formulas of those cells, by row.
    pub(super) aggregates: Vec<Arc<Node>>,
}

/// The engine would evaluate a formula incorrectly, and there is no known workaround.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Unsupported;

type RewriteResult = Result<Node, Unsupported>;

impl Rewriter {
    /// Creates a rewriter for a workbook. `sheets` lists all engine sheet names.
    pub(super) fn new(sheets: Vec<String>, workbook: &WorkbookInput) -> Rewriter {
        let place = |name: &str| sheets.iter().position(|sheet| sheet == name).unwrap_or_default() as u32;
        let filtered =
            workbook.sheets.iter().zip(0..).filter(|(sheet, _)| !sheet.skipped.filtered.is_empty());
        Rewriter {
            about_sheets: place(ABOUT_SHEETS),
            answers: place(ANSWERS),
            sheets: workbook.sheets.iter().filter(|sheet| !sheet.name.is_empty()).count(),
            filtered: filtered.map(|(_, place)| place).collect(),
            tall: workbook.sheets.iter().map(whole_columns::trim_threshold).collect(),
            templates: Templates::new(),
            parser: new_parser_english(sheets, Vec::new(), HashMap::new()),
            variables: ValueShape::Unsure,
            reads_hidden_rows: false,
            reads_used_rows: false,
            names: HashMap::new(),
            cached_names: HashMap::new(),
            aggregates: Vec::new(),
        }
    }

    /// Replaces a formula with an equivalent if the engine would evaluate it incorrectly. Returns true if the
    /// formula may return multiple values, regardless of how the engine classifies it.
    pub(super) fn rewrite(&mut self, formula: &mut Arc<Node>) -> bool {
        if is_simple_formula(formula) {
            return false;
        }
        self.variables = ValueShape::Unsure;
        let rewritten = self.rewrite_node((**formula).clone()).unwrap_or(Node::ErrorKind(Error::NIMPL));
        let shape = self.shape(&rewritten);
        if rewritten == **formula && self.names.is_empty() {
            return shape == ValueShape::Many;
        }
        *formula = Arc::new(rewritten);
        shape != ValueShape::One
    }

    /// Rewrites the definition of a named function, given as text.
    pub(super) fn rewrite_function(&mut self, formula: &str, cell: &CellReferenceRC) -> String {
        let mut function = self.parser.parse(formula, cell);
        self.resolve_names(&mut function);
        self.variables = ValueShape::Unsure;
        let mut rewritten = self.rewrite_node(function).unwrap_or(Node::ErrorKind(Error::NIMPL));
        self.preserve_parentheses(&mut rewritten);
        to_english_string(&rewritten, cell)
    }

    fn rewrite_node(&mut self, mut node: Node) -> RewriteResult {
        let name = function_name(&node);
        // LibreOffice writes `TRUE()`. The rules look for the constant.
        for_each_child(&mut node, &mut |child| {
            if let (truth @ ("TRUE" | "FALSE"), Node::FunctionKind { args, .. }) =
                (&*function_name(child), &*child)
                && args.is_empty()
            {
                *child = Node::BooleanKind(truth == "TRUE");
            }
        });
        if let Node::FunctionKind { args, .. } = &node
            && let Some(whole) = self.rewrite_before_args(&name, args)?
        {
            return self.rewrite_node(whole);
        }
        if let Node::FunctionKind { args, .. } | Node::NamedFunctionKind { args, .. } = &node
            && let Some(cut) = self.trim_to_used_rows(&name, args)
        {
            return self.rewrite_node(cut);
        }
        self.rewrite_reference_children(&name, &mut node)?;
        let outside = self.variables;
        let (mut refused, mut place) = (false, 0);
        let is_arithmetic =
            matches!(node, Node::OpSumKind { .. } | Node::OpProductKind { .. } | Node::UnaryKind { .. });
        for_each_child(&mut node, &mut |child| {
            if let Node::LambdaDefKind { .. } = child {
                self.variables = lambda_argument_shape(&name, outside);
            }
            let taken = std::mem::replace(child, Node::EmptyArgKind);
            let takes_date = name == "VALUE" || parameter(&name, place) == ParameterKind::Date;
            let may_be_date = match taken {
                Node::ReferenceKind { .. } => takes_date,
                _ => {
                    (takes_date || is_arithmetic) && is_text(&taken) && self.shape(&taken) == ValueShape::One
                }
            };
            place += 1;
            match self
                .rewrite_node(taken)
                .and_then(|part| if may_be_date { self.rewrite_number_or_date(&part) } else { Ok(part) })
            {
                Ok(part) => *child = part,
                Err(Unsupported) => refused = true,
            }
            self.variables = outside;
        });
        if refused {
            return Err(Unsupported);
        }
        self.snap_arguments(&name, &mut node);
        match node {
            Node::CompareKind { kind, left, right } => {
                let parts = [self.snap_operand(*left), self.snap_operand(*right)];
                Ok(self.rewrite_comparison(&kind, &parts))
            }
            Node::OpProductKind { kind, left, right } => {
                let (left, right) = (self.snap_operand(*left), self.snap_operand(*right));
                Ok(Node::OpProductKind { kind, left: Box::new(left), right: Box::new(right) })
            }
            Node::OpConcatenateKind { left, right } => Ok(Node::OpConcatenateKind {
                left: Box::new(self.as_text(*left)),
                right: Box::new(self.as_text(*right)),
            }),
            Node::FunctionKind { .. } | Node::NamedFunctionKind { .. } => self.rewrite_call(&name, node),
            Node::OpRangeKind { left, right } => Ok(self.range_between(&[*left, *right])),
            Node::ImplicitIntersection { .. } => Ok(self.rewrite_implicit_intersection(node)),
            node => Ok(node),
        }
    }

    /// Returns a reference to a cell on the metadata sheet. Row and column are one-based.
    fn metadata_cell(&self, row: i32, column: i32) -> Node {
        absolute_reference(Some(ABOUT_SHEETS.to_owned()), (self.about_sheets, row, column))
    }

    fn shape(&self, node: &Node) -> ValueShape {
        shape(node, self.variables)
    }

    /// Performs a rewrite that may use the given nodes more than once. Nodes that are expensive to evaluate
    /// are bound to variables.
    fn with_bindings(
        &mut self,
        parts: &[Node],
        rewrite: impl FnOnce(&mut Rewriter, &[Node]) -> Option<Node>,
    ) -> Option<Node> {
        let mut cheap = parts.to_vec();
        let mut names = Vec::new();
        for part in cheap.iter_mut().filter(|part| !is_cheap(part)) {
            let name = self.templates.fresh_variable_for(part, self.variables);
            names.extend([name.clone(), std::mem::replace(part, name)]);
        }
        let rewritten = rewrite(self, &cheap)?;
        if names.is_empty() {
            return Some(rewritten);
        }
        names.push(rewritten);
        Some(self.build_call("LET", &names))
    }

    fn fill(&mut self, template: &str, parts: &[Node]) -> Node {
        self.templates.fill(template, parts, self.variables)
    }
}

/// Returns the shape of the values that a function passes to its LAMBDA.
fn lambda_argument_shape(function: &str, outside: ValueShape) -> ValueShape {
    match (function, outside) {
        ("MAP" | "REDUCE" | "SCAN" | "MAKEARRAY", ValueShape::One | ValueShape::Unsure) => ValueShape::One,
        _ => ValueShape::Unsure,
    }
}

/// Returns true if a formula contains only numbers, single-cell references, and the simplest functions. The
/// engine evaluates such formulas correctly.
fn is_simple_formula(node: &Node) -> bool {
    match node {
        Node::NumberKind(_) | Node::BooleanKind(_) | Node::ReferenceKind { .. } => true,
        Node::OpSumKind { left, right, .. } => is_simple_formula(left) && is_simple_formula(right),
        Node::OpProductKind { left, right, .. } => {
            is_simple_formula(left)
                && is_simple_formula(right)
                && !may_propagate_rounding_error(left)
                && !may_propagate_rounding_error(right)
        }
        Node::UnaryKind { right, .. } => is_simple_formula(right),
        _ => false,
    }
}

/// Returns an absolute reference to a cell.
pub(super) fn absolute_reference(sheet_name: Option<String>, (sheet_index, row, column): Address) -> Node {
    Node::ReferenceKind { sheet_name, sheet_index, absolute_row: true, absolute_column: true, row, column }
}
