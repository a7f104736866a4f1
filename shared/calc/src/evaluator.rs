//! Passes whole workbooks or individual edits to an engine, and returns the values that have changed.

use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use rustidocs_formula::{
    Address, Change, Content, Engine, Environment, Explanation, PivotCell, Settings, SheetSettings, Value,
};
use rustidocs_sheet::grid::splices::RowSplices;

use super::input::{CellInput, InputValue, WorkbookInput, engine_name};
use super::value::{CalcValue, LIMIT_ERROR};

/// The serial number of 1970-01-01.
const UNIX_EPOCH_DAYS: f64 = 25_569.0;

const SECONDS_PER_DAY: f64 = 86_400.0;

/// Input to one calculation.
#[derive(Debug, Clone, Default, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct CalcBatch {
    /// A workbook that replaces the current one.
    pub load: Option<Arc<WorkbookInput>>,
    /// Changes to the current workbook that precede the edits.
    pub layout: Option<LayoutChange>,
    /// Cell edits to apply last, each with its sheet index.
    pub edits: Vec<(usize, CellInput)>,
    /// Sheet, row and column of a formula to try in isolation; see [`Engine::try_formula`].
    pub alone: Option<(usize, usize, usize)>,
}

/// Changes to anything but the content of cells.
#[derive(Debug, Clone, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct LayoutChange {
    /// The inserted and deleted rows of each sheet.
    pub splices: Vec<RowSplices>,
    /// The new workbook, without its cells.
    pub settings: WorkbookInput,
}

/// Result of one calculation.
#[derive(Debug, Clone, Default, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct CalcOutcome {
    /// The computed values. The cells of an array follow its formula. [`CalcValue::Nothing`] clears a cell
    /// that an array no longer fills.
    pub values: Vec<ComputedCell>,
    /// True if only the formulas that depend on the edited cells were recalculated. All other formulas keep
    /// their values.
    pub is_partial: bool,
    /// True if the calculation was canceled. The next outcome includes the values that this one lacks.
    pub is_canceled: bool,
}

/// The value of a formula or spill cell.
#[derive(Debug, Clone, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct ComputedCell {
    /// Sheet index.
    pub sheet: usize,
    /// Zero-based row.
    pub row: usize,
    /// Zero-based column.
    pub col: usize,
    /// The cell's value.
    pub value: CalcValue,
    /// The reason for an error, or a hint.
    pub explanation: Option<Box<Explanation>>,
    /// The cell's place in a pivot table.
    pub pivot: Option<Box<PivotCell>>,
}

impl ComputedCell {
    /// Returns [`LIMIT_ERROR`] as the value of the cell at this sheet, row and column.
    pub(super) fn uncalculated((sheet, row, col): (usize, usize, usize)) -> ComputedCell {
        let value = CalcValue::Error(LIMIT_ERROR.to_owned());
        ComputedCell { sheet, row, col, value, explanation: Some(Box::new(Explanation::LIMIT)), pivot: None }
    }
}

/// Evaluates formulas on the calling thread, which must have a stack size of at least
/// [`STACK_BYTES`](super::STACK_BYTES).
#[derive(Default)]
pub struct Evaluator {
    /// The engine, or `None` until the first workbook is loaded.
    engine: Option<Engine>,
}

impl Evaluator {
    /// Applies a batch and recalculates the formulas that it affects.
    pub fn compute(&mut self, batch: CalcBatch) -> CalcOutcome {
        self.compute_unless(batch, || false)
    }

    /// Like [`Evaluator::compute`], but stops calculating when `should_cancel` returns true.
    pub(super) fn compute_unless(&mut self, batch: CalcBatch, should_cancel: fn() -> bool) -> CalcOutcome {
        let is_partial = batch.load.is_none();
        if let Some(workbook) = batch.load {
            self.load(&workbook);
        }
        let Some(engine) = &mut self.engine else { return CalcOutcome::default() };
        if let Some(layout) = &batch.layout {
            for (splices, sheet) in layout.splices.iter().zip(0..) {
                engine.splice_rows(sheet, splices);
            }
            engine.update_settings(settings(&layout.settings));
        }
        for (sheet, cell) in &batch.edits {
            engine.set(address(*sheet, cell.row, cell.col), content(&cell.input));
        }
        if let Some((sheet, row, col)) = batch.alone {
            engine.try_formula(address(sheet, row, col), current_environment());
            return CalcOutcome::default();
        }

        if engine.calculate_unless(current_environment(), should_cancel).is_err() {
            return CalcOutcome { values: Vec::new(), is_partial, is_canceled: true };
        }
        let changes = engine.take_changes().filter(|change| is_partial || *change.value != Value::Empty);
        let values = changes.map(|Change { at, value, explanation, pivot }| ComputedCell {
            sheet: at.sheet as usize,
            row: at.row as usize,
            col: at.col as usize,
            value: value.into(),
            explanation: explanation.map(Box::new),
            pivot: pivot.map(Box::new),
        });
        CalcOutcome { values: values.collect(), is_partial, is_canceled: false }
    }

    /// Replaces the workbook, without calculating it.
    pub fn load(&mut self, workbook: &WorkbookInput) {
        // The previous workbook may belong to another user, and its memory must not count toward this
        // workbook's limit.
        self.engine = None;
        let engine = self.engine.insert(Engine::new(settings(workbook)));
        for (input, sheet) in workbook.sheets.iter().zip(0..) {
            for (&(row, col), cell) in &input.cells {
                engine.set(Address { sheet, row, col }, content(cell));
            }
        }
    }

    /// Returns false if a cell's formula is malformed, or uses an unknown function or name.
    pub fn is_supported(&self, sheet: usize, row: usize, col: usize) -> bool {
        self.engine.as_ref().is_none_or(|engine| engine.is_supported(address(sheet, row, col)))
    }
}

impl From<&Value> for CalcValue {
    fn from(value: &Value) -> CalcValue {
        match value {
            Value::Empty => CalcValue::Nothing,
            Value::Number(number) => CalcValue::Number(*number),
            Value::Text(text) => CalcValue::Text(text.to_string()),
            Value::Bool(value) => CalcValue::Bool(*value),
            Value::Error(error) => CalcValue::Error(error.code().to_owned()),
        }
    }
}

fn settings(workbook: &WorkbookInput) -> Settings {
    let sheets = workbook.sheets.iter().enumerate().map(|(index, sheet)| SheetSettings {
        name: sheet.name.clone(),
        prefix: engine_name(index).into(),
        filtered_rows: sheet.skipped.filtered.clone(),
        hidden_rows: sheet.skipped.hidden.clone(),
    });

    Settings { sheets: sheets.collect(), names: workbook.names.clone(), iterates: workbook.iterates }
}

fn address(sheet: usize, row: usize, col: usize) -> Address {
    Address { sheet: sheet as u32, row: row as u32, col: col as u32 }
}

fn content(input: &InputValue) -> Content<'_> {
    match input {
        InputValue::Nothing => Content::Value(Value::Empty),
        InputValue::Number(number) => Content::Value((*number).into()),
        InputValue::Text(text) => Content::Value(Value::Text(text.clone())),
        InputValue::Bool(value) => Content::Value(Value::Bool(*value)),
        InputValue::Formula(formula) => Content::Formula(formula),
        // An empty formula is malformed.
        InputValue::Rejected => Content::Formula("="),
        InputValue::OverLimit => Content::Excluded(LIMIT_ERROR),
        InputValue::Excluded(formula) => Content::Excluded(formula),
    }
}

/// Returns the time in UTC, and a new seed.
fn current_environment() -> Environment {
    let seconds = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs() as f64;
    Environment { now: UNIX_EPOCH_DAYS + seconds / SECONDS_PER_DAY, seed: RandomState::new().hash_one(0_u8) }
}
