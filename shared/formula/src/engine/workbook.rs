//! The engine's public methods.

use std::collections::{BTreeMap, BTreeSet};

use foldhash::{HashMap, HashSet};
use shared::limits::{SHEET_COLS_MAX, SHEET_ROWS_MAX};

use super::budget::Budget;
use super::graph::Graph;
use super::{Content, Engine, Explanation, State};
use crate::eval::{Cache, Frame};
use crate::functions::{self, dates};
use crate::grid::{Address, Area, Grid};
use crate::ironcalc::Library;
use crate::settings::{Environment, Settings};
use crate::syntax::{Compiler, Expr};
use crate::value::{PivotCell, Value};

/// A cell whose calculated value may have changed.
#[derive(Debug, Clone)]
pub struct Change<'a> {
    /// The cell.
    pub at: Address,
    /// The new value, which is empty if an array no longer fills the cell.
    pub value: &'a Value,
    /// The reason for an error, or a hint.
    pub explanation: Option<Explanation>,
    /// The cell's place in a pivot table.
    pub pivot: Option<PivotCell>,
}

/// A calculation that ended early. The values are not reliable until another one finishes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Canceled;

impl Engine {
    /// Creates a workbook with empty sheets.
    pub fn new(settings: Settings) -> Engine {
        Engine {
            compiler: Compiler::new(&settings, functions::find),
            grid: Grid::new(settings.sheets.len()),
            settings,
            environment: Environment::default(),
            year: None,
            library: Library::default(),
            regexes: HashMap::default(),
            cache: Cache::default(),
            frame: Frame::default(),
            what_if: BTreeMap::new(),
            formulas: HashMap::default(),
            spills: HashMap::default(),
            graph: Graph::default(),
            budget: Budget::default(),
            queue: Vec::new(),
            volatile: BTreeSet::new(),
            unknown_arrays: BTreeSet::new(),
            unfinished: Vec::new(),
            circular_arrays: BTreeSet::new(),
            evaluations: 0,
            needs_full_calculation: true,
            is_iterating: false,
            should_cancel: Box::new(|| false),
            is_canceled: false,
            evaluated: Vec::new(),
            vacated: HashSet::default(),
        }
    }

    /// Replaces a cell's content. Does nothing if the cell is outside the workbook.
    pub fn set(&mut self, at: Address, content: Content<'_>) {
        if at.sheet as usize >= self.settings.sheets.len()
            || at.row as usize >= SHEET_ROWS_MAX
            || at.col as usize >= SHEET_COLS_MAX
        {
            return;
        }
        match content {
            Content::Value(value) => {
                self.remove_formula(at);
                self.grid.set(at, value);
            }
            Content::Formula(source) | Content::Excluded(source) => {
                let formula = self.compiler.compile(source, at);
                let is_excluded = matches!(content, Content::Excluded(_));
                let old = self.formulas.get(&at);
                if !old.is_some_and(|old| old.formula.id == formula.id && old.is_excluded == is_excluded) {
                    self.remove_formula(at);
                    self.insert_formula(at, formula, is_excluded);
                }
            }
        }
    }

    /// Like [`Engine::calculate`], but calls `should_cancel` very often, and stops when it returns true.
    ///
    /// # Errors
    ///
    /// Fails if the calculation was canceled. The next one continues with the remaining formulas.
    pub fn calculate_unless(
        &mut self,
        environment: Environment,
        should_cancel: impl FnMut() -> bool + Send + 'static,
    ) -> Result<(), Canceled> {
        self.should_cancel = Box::new(should_cancel);
        self.calculate(environment);
        self.should_cancel = Box::new(|| false);
        if !std::mem::take(&mut self.is_canceled) {
            return Ok(());
        }
        self.cache.clear();
        Err(Canceled)
    }

    /// Brings all values up to date.
    pub fn calculate(&mut self, environment: Environment) {
        self.begin(environment);
        for at in std::mem::take(&mut self.volatile) {
            self.invalidate(at);
        }
        self.reset_what_if_tables();

        if !self.needs_full_calculation && self.run_queue().is_err() {
            if self.is_canceled {
                return;
            }
            self.needs_full_calculation = true;
        }
        if self.needs_full_calculation || self.budget.may_fit_excluded() {
            self.invalidate_all();
            if self.run_queue().is_err() && self.is_canceled {
                return;
            }
        }

        self.settle();
        self.budget.record_peak();
        self.calculate_what_if_tables();
        self.fail_readers_of_unknown_arrays();
        // These steps cannot be resumed.
        self.needs_full_calculation |= self.is_canceled;

        self.graph.remove_outdated(|reader| {
            self.formulas.get(&reader.at).is_some_and(|cell| cell.evaluation == reader.evaluation)
        });
        self.cache.clear();
    }

    /// Evaluates only one formula and those that it reads. This serves to find a formula that ends the
    /// process. The values are not reliable until [`Engine::calculate`] is called.
    pub fn try_formula(&mut self, at: Address, environment: Environment) {
        self.begin(environment);
        self.needs_full_calculation = true;
        if self.state(at) == Some(State::Dirty) && self.run_formula(at).is_err() {
            self.exclude_most_expensive_formula();
        }
    }

    /// Returns a cell's value as of the last calculation.
    pub fn value(&self, at: Address) -> &Value {
        self.grid.get(at)
    }

    /// Returns the calculated values that may have changed since the last call.
    ///
    /// The cells that arrays have vacated come first, as [`Value::Empty`]. Then come the evaluated formulas
    /// in order, each followed by the cells that it spills into. A later entry replaces an earlier one.
    pub fn take_changes(&mut self) -> impl Iterator<Item = Change<'_>> {
        let mut evaluated = std::mem::take(&mut self.evaluated);
        evaluated.retain(|at| {
            self.formulas.get_mut(at).is_some_and(|cell| std::mem::take(&mut cell.is_unreported))
        });
        evaluated.sort_unstable();
        let vacated = std::mem::take(&mut self.vacated);

        let engine = &*self;
        let vacated = vacated.into_iter().filter(move |area| engine.spill(area.first()) != Some(*area));
        let cleared = vacated.flat_map(Area::cells).map(|at| Change {
            at,
            value: &Value::Empty,
            explanation: None,
            pivot: None,
        });
        let filled = evaluated.into_iter().flat_map(move |first| {
            let formula = engine.formula(first);
            let layout = engine.pivot_layout(first);
            engine.result_area(first).cells().map(move |at| {
                let value = engine.value(at);
                let row = (at.row - first.row) as usize;
                let pivot = layout.map(|layout| layout.cell(row, (at.col - first.col) as usize));
                Change { at, value, explanation: Explanation::of(value, at, formula), pivot }
            })
        });
        cleared.chain(filled)
    }

    /// Returns false if a cell's formula is malformed, or uses an unknown function or name.
    pub fn is_supported(&self, at: Address) -> bool {
        let mut is_supported = true;
        self.visit_formula(at, |expr| is_supported &= !matches!(expr, Expr::Invalid(_)));
        is_supported
    }

    fn begin(&mut self, environment: Environment) {
        self.environment = environment;
        self.year = dates::year_of(environment.now);
        self.budget.begin();
    }
}
