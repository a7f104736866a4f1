//! A workbook's cells, and the order in which they are calculated.
//!
//! An edit marks the formulas that read the cell as dirty, and then their readers. A calculation evaluates
//! each dirty formula, and on the way any dirty formula that it reads.
//!
//! All replicas must show the same values, whichever edits they have seen one by one. A few outcomes depend
//! on the order of evaluation, such as which of two overlapping arrays spills. While a workbook has one of
//! them, every calculation starts from scratch.
//!
//! # Layout
//!
//! - `workbook`: the public methods.
//! - `graph`: the formulas that have read each range.
//! - `schedule`: marks formulas as dirty, and runs them.
//! - `spill`: stores arrays in cells.
//! - `budget`: excludes formulas when the workbook is too expensive.
//! - `iteration`: solves circular references. `what_if`: data tables.
//! - `layout`: follows inserted, deleted and hidden rows. `explanation`: the causes of errors.

mod budget;
mod explanation;
mod graph;
mod iteration;
mod layout;
mod schedule;
mod spill;
mod what_if;
mod workbook;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use foldhash::{HashMap, HashSet};
use regex::Regex;

use crate::eval::{Cache, Frame};
use crate::grid::{Address, Area, Grid};
use crate::ironcalc::Library;
use crate::settings::{Environment, Settings};
use crate::syntax::{Compiler, Expr, Formula};
use crate::value::{Error, PivotLayout, Value};
use budget::{Budget, Usage};
pub use explanation::Explanation;
use graph::Graph;
pub use workbook::{Canceled, Change};

/// The content of a cell.
#[derive(Debug, Clone)]
pub enum Content<'a> {
    /// A constant, or nothing.
    Value(Value),
    /// A formula in A1 notation.
    Formula(&'a str),
    /// A formula that shows `#LIMIT!` without being evaluated.
    Excluded(&'a str),
}

/// A workbook and its values. The calling thread needs a stack of [`STACK_BYTES`](crate::STACK_BYTES).
pub struct Engine {
    pub(crate) settings: Settings,
    pub(crate) environment: Environment,
    /// The current year, which completes dates such as `"12/31"`.
    pub(crate) year: Option<i32>,
    pub(crate) compiler: Compiler,
    pub(crate) grid: Grid,
    pub(crate) library: Library,
    /// Recently used regular expressions, by their text and by whether they ignore case.
    pub(crate) regexes: HashMap<(Arc<str>, bool), Arc<Regex>>,
    pub(crate) cache: Cache,
    /// The state of the formula that is being evaluated.
    pub(crate) frame: Frame,
    /// The value of each cell in a what-if table.
    pub(crate) what_if: BTreeMap<Address, Value>,
    formulas: HashMap<Address, FormulaCell>,
    /// The cells that each array occupies, by the address of its formula.
    spills: HashMap<Address, Area>,
    graph: Graph,
    budget: Budget,
    /// The dirty formulas. Some may have been calculated or removed since they were added.
    queue: Vec<Address>,
    /// The formulas whose evaluation has just been interrupted, innermost first.
    unfinished: Vec<Address>,
    /// The formulas that every calculation evaluates again.
    volatile: BTreeSet<Address>,
    /// The formulas that show `#LIMIT!` and might have spilled.
    unknown_arrays: BTreeSet<Address>,
    /// The formulas that depend on a cell that they would spill into.
    circular_arrays: BTreeSet<Address>,
    /// The number of evaluations so far.
    evaluations: u64,
    /// True if the values depend on the order in which the formulas were evaluated.
    needs_full_calculation: bool,
    /// True while a circular reference reads the previous value instead of failing.
    is_iterating: bool,
    /// The caller's condition for ending the running calculation early.
    should_cancel: Box<dyn FnMut() -> bool + Send>,
    /// True once that condition has been met.
    is_canceled: bool,
    /// The formulas that were evaluated since the changes were last taken.
    evaluated: Vec<Address>,
    /// The areas from which arrays were removed since then.
    vacated: HashSet<Area>,
}

struct FormulaCell {
    formula: Arc<Formula>,
    state: State,
    /// The number of the latest evaluation. Dependencies from earlier ones are ignored.
    evaluation: u64,
    usage: Usage,
    /// True for [`Content::Excluded`].
    is_excluded: bool,
    /// True if the cell is listed in [`Engine::evaluated`].
    is_unreported: bool,
    /// The structure of the spilled result, if it is a pivot table.
    pivot: Option<Arc<PivotLayout>>,
}

#[derive(Clone, Copy, PartialEq)]
enum State {
    Dirty,
    Running,
    /// Still running, but an array has since spilled into a cell that it read.
    Outdated,
    Clean,
}

impl Engine {
    pub(crate) fn formula(&self, at: Address) -> Option<&Formula> {
        self.formulas.get(&at).map(|cell| &*cell.formula)
    }

    /// Calls `visitor` for each part of a cell's formula, and of the defined names that it uses.
    fn visit_formula(&self, at: Address, mut visitor: impl FnMut(&Expr)) {
        let mut unvisited = Vec::from_iter(self.formula(at));
        let mut seen_names = HashSet::default();
        while let Some(formula) = unvisited.pop() {
            formula.expr.visit(&mut |expr| match expr {
                Expr::Name(name) if seen_names.insert(*name) => {
                    unvisited.push(self.compiler.definition(*name))
                }
                _ => visitor(expr),
            });
        }
    }

    fn state(&self, at: Address) -> Option<State> {
        self.formulas.get(&at).map(|cell| cell.state)
    }

    /// Prepares a cell for new content, and returns the formula that it had.
    fn remove_formula(&mut self, at: Address) -> Option<FormulaCell> {
        self.invalidate(at);
        let cell = self.formulas.remove(&at)?;
        let column = self.grid.column_mut(at);
        column.formulas.remove(&at.row);
        column.pending.remove(&at.row);
        column.subtotals.remove(&at.row);
        self.what_if.remove(&at);
        Some(cell)
    }

    fn insert_formula(&mut self, at: Address, formula: Arc<Formula>, is_excluded: bool) {
        // A formula's cell is never empty, so that no array spills into it.
        self.grid.set(at, Error::NOT_AVAILABLE.into());
        let column = self.grid.column_mut(at);
        column.formulas.insert(at.row);
        column.pending.insert(at.row);
        if formula.is_subtotal {
            column.subtotals.insert(at.row);
        }
        if matches!(formula.expr, Expr::WhatIf(_)) {
            self.what_if.insert(at, Error::LIMIT.into());
        }
        self.queue.push(at);
        let cell = FormulaCell {
            formula,
            state: State::Dirty,
            evaluation: 0,
            usage: Usage::default(),
            is_excluded,
            is_unreported: false,
            pivot: None,
        };
        self.formulas.insert(at, cell);
    }
}
