//! Keeps an engine up to date with one workbook, and collects its values.
//!
//! The engine can crash at any time, because a formula can exceed the resource limits (see
//! [`process`](super::process)). The calculator then finds the offending formula and sets its value to
//! `#LIMIT!`. If no single formula is responsible, all formulas show this error.

use std::cell::OnceCell;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use rustidocs_sheet::Workbook;
use shared::limits::{CALCULATION_SECONDS_MAX, FORMULAS_OVER_LIMIT_MAX};

use super::imported_values::{ImportedValues, Lookup, SpareEngine};
use super::limits::{self, CellCoords, ExcludedFormulas};
use super::mirror::Mirror;
use super::pool::{EngineExited, RunningEngine};
use super::process::{Interruptions, Program};
use super::queue::Edits;
use crate::evaluator::{CalcBatch, CalcOutcome, ComputedCell};
use crate::input::{CellInput, WorkbookInput};
use crate::value::{CalcValue, FormulaResult, Values};

static FULL_CALCULATIONS: AtomicU64 = AtomicU64::new(0);

/// Returns how many times evaluators in this process have sent a whole workbook to an engine.
pub fn full_calculation_count() -> u64 {
    FULL_CALCULATIONS.load(Ordering::Relaxed)
}

/// The result of [`Calculator::calculate`].
pub(super) enum Calculation {
    Changed(Values),
    Unchanged,
    /// The engine has the changes, but has stopped in favor of newer ones.
    Superseded,
}

/// One workbook's engine and values.
pub(super) struct Calculator {
    engine: RunningEngine,
    mirror: Mirror,
    /// The mirror as the input for a new engine. It is large, so it is kept only during one calculation.
    input: OnceCell<Arc<WorkbookInput>>,
    over_limit: ExcludedFormulas,
    /// The values that the engine has reported.
    values: Values,
    /// True if they have changed since they were last returned.
    has_new_values: bool,
    /// Set while the values are those of an import, and `engine` does not have the workbook.
    spare_engine: Option<SpareEngine>,
}

impl Calculator {
    pub(super) fn new(program: Option<Program>) -> Calculator {
        Calculator {
            engine: RunningEngine::new(program),
            mirror: Mirror::default(),
            input: OnceCell::new(),
            over_limit: ExcludedFormulas::default(),
            values: Values::default(),
            has_new_values: false,
            spare_engine: None,
        }
    }

    pub(super) fn has_formulas(&self) -> bool {
        self.mirror.has_formulas()
    }

    /// Returns true if the next calculation has to load an engine, or to take over that of an import.
    pub(super) fn is_cold(&self) -> bool {
        self.spare_engine.is_some()
    }

    /// Frees the copy of a workbook without formulas. The next calculation needs a whole workbook.
    pub(super) fn forget_workbook(&mut self) {
        self.mirror = Mirror::default();
    }

    /// Switches to a newer copy of the workbook if there is one, applies edits, and calculates.
    pub(super) fn calculate(
        &mut self,
        workbook: Option<Workbook>,
        edits: Edits,
        interruptions: Interruptions<'_>,
    ) -> Calculation {
        let changes = self.record_changes(workbook, edits);
        if let Some(engine) = self.spare_engine.take().and_then(SpareEngine::take) {
            self.engine = engine;
        }
        let outcome = match changes {
            _ if !self.has_formulas() => {
                self.engine.unload();
                Ok(CalcOutcome::default())
            }
            Some(changes) => self.evaluate_within_limits(Some(changes), interruptions),
            None => self.evaluate_new_workbook(interruptions),
        };
        let outcome = outcome.unwrap_or_else(|EngineExited| {
            self.engine.unload();
            let values = self.input().formulas().map(ComputedCell::uncalculated).collect();
            CalcOutcome { values, ..CalcOutcome::default() }
        });
        self.input.take();

        if !outcome.is_partial {
            self.values = Values::default();
            self.has_new_values = true;
        }
        for ComputedCell { sheet, row, col, value, explanation, pivot } in outcome.values {
            let result = (value != CalcValue::Nothing).then_some(FormulaResult { value, explanation, pivot });
            self.store((sheet, row, col), result);
        }
        if outcome.is_canceled {
            Calculation::Superseded
        } else if std::mem::take(&mut self.has_new_values) {
            Calculation::Changed(self.values.clone())
        } else {
            Calculation::Unchanged
        }
    }

    /// Updates the mirror. Returns what the engine needs to follow, or `None` if it must start over.
    fn record_changes(&mut self, workbook: Option<Workbook>, edits: Edits) -> Option<CalcBatch> {
        let mut changes = Some(CalcBatch::default());
        if let Some(workbook) = workbook {
            let can_follow = self.has_formulas() && self.over_limit.is_empty();
            changes = if can_follow { self.mirror.changes_to(&workbook, &mut self.values) } else { None };
            self.mirror = Mirror::new(workbook);
            self.has_new_values = true;
        }

        for ((id, row, col), input) in edits {
            let sheets = self.mirror.workbook.sheets();
            let Some(sheet) = sheets.iter().position(|sheet| *sheet.id() == id) else { continue };
            let cell = CellInput { row, col, input };
            self.mirror.edit(sheet, cell.clone());
            changes.take_if(|_| self.over_limit.depends_on((sheet, row, col)));
            if let Some(changes) = &mut changes {
                changes.edits.push((sheet, cell));
            }
        }

        let Some(changes) = changes else {
            self.over_limit = ExcludedFormulas::default();
            return None;
        };
        // The engine reports nothing for a constant.
        for (sheet, cell) in changes.edits.iter().filter(|(_, cell)| !cell.input.is_formula()) {
            self.store((*sheet, cell.row, cell.col), None);
        }
        Some(changes)
    }

    fn store(&mut self, (sheet, row, col): CellCoords, result: Option<FormulaResult>) {
        let Some(sheet) = self.mirror.workbook.sheets().get(sheet) else { return };
        let Some(key) = sheet.key_at(row, col) else { return };
        if self.values.result(sheet.id(), key) == result.as_ref() {
            return;
        }
        self.has_new_values = true;
        let results = self.values.sheets.entry(sheet.id().clone()).or_default();
        match result {
            Some(result) => results.insert(key, result),
            None => results.remove(&key),
        }
    }

    fn input(&self) -> Arc<WorkbookInput> {
        self.input.get_or_init(|| Arc::new(self.mirror.input())).clone()
    }

    /// Evaluates a workbook that the engine has not loaded, unless an import has just done so.
    fn evaluate_new_workbook(
        &mut self,
        interruptions: Interruptions<'_>,
    ) -> Result<CalcOutcome, EngineExited> {
        match ImportedValues::find(&self.input()) {
            Lookup::NotImported => self.evaluate_within_limits(None, interruptions),
            Lookup::Calculated(outcome, spare) => {
                self.engine.unload();
                self.spare_engine = Some(spare);
                Ok(outcome)
            }
            Lookup::Uncalculated(imported) => {
                let outcome = self.evaluate_within_limits(None, interruptions)?;
                if !outcome.is_canceled {
                    // Another calculator would not know which formulas were withheld from the engine.
                    let engine = self.over_limit.is_empty().then_some(&mut self.engine);
                    self.spare_engine = imported.complete(&outcome, engine);
                }
                Ok(outcome)
            }
        }
    }

    /// Evaluates the workbook, excluding formulas that crash the engine.
    fn evaluate_within_limits(
        &mut self,
        changes: Option<CalcBatch>,
        interruptions: Interruptions<'_>,
    ) -> Result<CalcOutcome, EngineExited> {
        let mut outcome = self.request_values(changes, None, interruptions);
        for _ in 0..FORMULAS_OVER_LIMIT_MAX {
            if outcome.is_ok() {
                break;
            }
            let found = self.find_costly_formula(interruptions).ok_or(EngineExited)?;
            self.over_limit.add(&self.input(), found);
            outcome = self.request_values(None, None, interruptions);
        }
        outcome
    }

    /// Evaluates formulas one by one, for a limited time, to find the one to exclude.
    fn find_costly_formula(&mut self, interruptions: Interruptions<'_>) -> Option<CellCoords> {
        let began = Instant::now();
        let is_first_search = self.over_limit.is_empty();
        let input = self.input();
        let order = limits::dependency_order(&input, input.formulas());

        let goes_on = |_: &_| {
            began.elapsed().as_secs() < 2 * CALCULATION_SECONDS_MAX && !interruptions.canceller.is_cancelled()
        };
        let trials = order.into_iter().enumerate().take_while(goes_on).map(|(number, at)| {
            let started = Instant::now();
            let outcome = self.request_values((number > 0).then(CalcBatch::default), Some(at), interruptions);
            (at, outcome.ok().map(|_| started.elapsed()))
        });
        limits::culprit(trials, is_first_search)
    }

    /// Requests values from the engine. If it already has the workbook, only the changes are sent.
    fn request_values(
        &mut self,
        changes: Option<CalcBatch>,
        alone: Option<CellCoords>,
        interruptions: Interruptions<'_>,
    ) -> Result<CalcOutcome, EngineExited> {
        self.engine.compute(interruptions, |has_workbook| {
            let batch = changes.filter(|_| has_workbook).unwrap_or_else(|| {
                FULL_CALCULATIONS.fetch_add(1, Ordering::Relaxed);
                let input = self.input.get_or_init(|| Arc::new(self.mirror.input()));
                CalcBatch { load: Some(self.over_limit.exclude_from(input)), ..CalcBatch::default() }
            });
            CalcBatch { alone, ..batch }
        })
    }
}
