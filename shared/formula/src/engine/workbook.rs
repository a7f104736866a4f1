//! The engine's public methods.

use std::collections::{BTreeMap, BTreeSet};

use foldhash::{HashMap, HashSet};
use shared::limits::{SHEET_COLS_MAX, SHEET_ROWS_MAX};

use super::budget::Budget;
use super::graph::Graph;
use super::{Content, Engine, State};
use crate::eval::{Cache, Frame};
use crate::functions::{self, dates};
use crate::grid::{Address, Area, Grid};
use crate::ironcalc::Library;
use crate::settings::{Environment, Settings};
use crate::syntax::{Compiler, Expr};
use crate::value::Value;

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
        self.remove_formula(at);
        match content {
            Content::Value(value) => self.grid.set(at, value),
            Content::Formula(source) | Content::Excluded(source) => {
                let formula = self.compiler.compile(source, at);
                self.insert_formula(at, formula, matches!(content, Content::Excluded(_)));
            }
        }
    }

    /// Brings all values up to date.
    pub fn calculate(&mut self, environment: Environment) {
        self.begin(environment);
        for at in std::mem::take(&mut self.volatile) {
            self.invalidate(at);
        }
        self.reset_what_if_tables();

        if !self.needs_full_calculation && self.run_queue().is_err() {
            self.needs_full_calculation = true;
        }
        if self.needs_full_calculation || self.budget.may_fit_excluded() {
            self.invalidate_all();
        }
        self.settle();
        self.budget.record_peak();
        self.calculate_what_if_tables();
        self.fail_readers_of_unknown_arrays();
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
    pub fn take_changes(&mut self) -> impl Iterator<Item = (Address, &Value)> {
        let mut evaluated = std::mem::take(&mut self.evaluated);
        evaluated.retain(|at| {
            self.formulas.get_mut(at).is_some_and(|cell| std::mem::take(&mut cell.is_unreported))
        });
        evaluated.sort_unstable();
        let vacated = std::mem::take(&mut self.vacated);

        let engine = &*self;
        let vacated = vacated.into_iter().filter(move |area| engine.spill(area.first()) != Some(*area));
        let filled = evaluated.into_iter().flat_map(move |at| engine.spill(at).unwrap_or(at.into()).cells());
        let cleared = vacated.flat_map(Area::cells).map(|at| (at, &Value::Empty));
        cleared.chain(filled.map(move |at| (at, engine.value(at))))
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
