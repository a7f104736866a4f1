//! Passes whole workbooks or individual edits to an engine, and returns the values that have changed.

use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use rustidocs_formula::{Address, Content, Engine, Environment, ErrorKind, Settings, SheetSettings, Value};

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
    /// Cell edits to apply after any workbook has been loaded, each with its sheet index.
    pub edits: Vec<(usize, CellInput)>,
    /// Sheet, row and column of a formula to try in isolation; see [`Engine::try_formula`].
    pub alone: Option<(usize, usize, usize)>,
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
}

impl ComputedCell {
    /// Returns [`LIMIT_ERROR`] as the value of the cell at this sheet, row and column.
    pub(super) fn uncalculated((sheet, row, col): (usize, usize, usize)) -> ComputedCell {
        ComputedCell { sheet, row, col, value: CalcValue::Error(LIMIT_ERROR.to_owned()) }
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
        let is_partial = batch.load.is_none();
        if let Some(workbook) = batch.load {
            self.load(&workbook);
        }
        let Some(engine) = &mut self.engine else { return CalcOutcome::default() };
        for (sheet, cell) in &batch.edits {
            engine.set(address(*sheet, cell.row, cell.col), content(&cell.input));
        }
        if let Some((sheet, row, col)) = batch.alone {
            engine.try_formula(address(sheet, row, col), current_environment());
            return CalcOutcome::default();
        }

        engine.calculate(current_environment());
        let changes = engine.take_changes().filter(|(_, value)| is_partial || **value != Value::Empty);
        let values = changes.map(|(at, value)| ComputedCell {
            sheet: at.sheet as usize,
            row: at.row as usize,
            col: at.col as usize,
            value: value.into(),
        });
        CalcOutcome { values: values.collect(), is_partial }
    }

    /// Replaces the workbook, without calculating it.
    pub fn load(&mut self, workbook: &WorkbookInput) {
        // The previous workbook may belong to another user, and its memory must not count toward this
        // workbook's limit.
        self.engine = None;
        let sheets = workbook.sheets.iter().enumerate().map(|(index, sheet)| SheetSettings {
            name: sheet.name.clone(),
            prefix: engine_name(index).into(),
            filtered_rows: sheet.skipped.filtered.clone(),
            hidden_rows: sheet.skipped.hidden.clone(),
        });
        let settings =
            Settings { sheets: sheets.collect(), names: workbook.names.clone(), iterates: workbook.iterates };
        let engine = self.engine.insert(Engine::new(settings));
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
        InputValue::OverLimit => Content::Excluded(ErrorKind::Limit.code()),
        InputValue::Excluded(formula) => Content::Excluded(formula),
    }
}

/// Returns the time in UTC, and a new seed.
fn current_environment() -> Environment {
    let seconds = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs() as f64;
    Environment { now: UNIX_EPOCH_DAYS + seconds / SECONDS_PER_DAY, seed: RandomState::new().hash_one(0_u8) }
}
