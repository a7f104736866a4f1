//! Wraps an engine and its workbook. The evaluator accepts full workbooks or individual edits and returns
//! formula values, subject to a size limit.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use shared::limits::{CALCULATED_BYTES_MAX, CALCULATED_CELLS_MAX, CELL_TEXT_BYTES_MAX, SPILL_CELLS_MAX};

use super::EngineError;
use super::input::{CellInput, InputValue, WorkbookInput};
use super::ironcalc::IronCalc;
use super::uncalculated::ComputedReferences;
use super::value::{CalcValue, LIMIT_ERROR};

/// Input to one calculation.
#[derive(Debug, Clone, Default, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct CalcBatch {
    /// A workbook that replaces the current one.
    pub load: Option<Arc<WorkbookInput>>,
    /// Cell edits to apply after any workbook has been loaded, each with its sheet index.
    pub edits: Vec<(usize, CellInput)>,
    /// Sheet, row and column of a formula to try in isolation; see [`IronCalc::evaluate_in_isolation`].
    pub alone: Option<(usize, usize, usize)>,
}

/// Result of one calculation.
#[derive(Debug, Clone, Default, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct CalcOutcome {
    /// The computed values.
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
    engine: Option<IronCalc>,
    /// Positions of the formulas in each sheet.
    formulas: Vec<BTreeSet<(usize, usize)>>,
    /// Total bytes of strings returned since the last full calculation.
    bytes: usize,
}

impl Evaluator {
    /// Applies a batch and recalculates the formulas it may affect.
    ///
    /// # Errors
    ///
    /// Returns [`EngineError`] if the engine rejects the workbook or an edit, or if the total size of the
    /// values exceeds the limit.
    pub fn compute(&mut self, batch: CalcBatch) -> Result<CalcOutcome, EngineError> {
        let is_new = batch.load.is_some();
        if let Some(workbook) = batch.load {
            self.load(&workbook)?;
        }
        let Some(engine) = &mut self.engine else { return Ok(CalcOutcome::default()) };
        for (sheet, cell) in &batch.edits {
            let Some(formulas) = self.formulas.get_mut(*sheet) else { continue };
            if cell.input.is_formula() {
                formulas.insert((cell.row, cell.col));
            } else {
                formulas.remove(&(cell.row, cell.col));
            }
            engine.set(*sheet, cell)?;
        }
        if let Some((sheet, row, col)) = batch.alone {
            engine.evaluate_in_isolation(sheet, row, col);
            values(engine, std::iter::once((sheet, row, col)), &BTreeSet::new(), &mut self.bytes)?;
            return Ok(CalcOutcome::default());
        }
        if !is_new
            && let Some(dependents) = engine.evaluate_dependents(&batch.edits)
            && let Ok(values) = values(engine, dependents.into_iter(), &BTreeSet::new(), &mut self.bytes)
        {
            return Ok(CalcOutcome { values, is_partial: true });
        }
        super::what_if::evaluate(engine, self.formulas.iter().map(BTreeSet::len).sum());
        engine.evaluate();
        self.bytes = 0;

        let uncalculated = engine.uncalculated_formulas(ComputedReferences::Assume);
        let sheets = self.formulas.iter().enumerate();
        let all = sheets.flat_map(|(sheet, cells)| cells.iter().map(move |(row, col)| (sheet, *row, *col)));
        let values = values(engine, all, &uncalculated, &mut self.bytes)?;
        Ok(CalcOutcome { values, is_partial: false })
    }

    fn load(&mut self, workbook: &WorkbookInput) -> Result<(), EngineError> {
        // The previous workbook may belong to another user, and its memory must not count toward this
        // workbook's limit.
        self.engine = None;
        let mut engine = IronCalc::new()?;
        engine.load(workbook)?;
        let formulas = |cells: &BTreeMap<(u32, u32), InputValue>| {
            let formulas = cells.iter().filter(|(_, input)| input.is_formula());
            formulas.map(|((row, col), _)| (*row as usize, *col as usize)).collect()
        };
        self.formulas = workbook.sheets.iter().map(|sheet| formulas(&sheet.cells)).collect();
        self.engine = Some(engine);
        Ok(())
    }
}

/// Returns these formulas' values and adds their string lengths to `bytes`.
fn values(
    engine: &IronCalc,
    formulas: impl Iterator<Item = (usize, usize, usize)>,
    uncalculated: &BTreeSet<(usize, usize, usize)>,
    bytes: &mut usize,
) -> Result<Vec<ComputedCell>, EngineError> {
    let mut values = Vec::new();
    for (sheet, first_row, first_col) in formulas {
        if uncalculated.contains(&(sheet, first_row, first_col)) {
            values.push(ComputedCell::uncalculated((sheet, first_row, first_col)));
            continue;
        }
        let (rows, cols) = engine.extent(sheet, first_row, first_col);
        let cells = rows.saturating_mul(cols);
        let spills = cells <= SPILL_CELLS_MAX && values.len() + cells <= CALCULATED_CELLS_MAX;
        let (rows, cols) = if spills { (rows, cols) } else { (1, 1) };
        for row in first_row..first_row + rows {
            for col in first_col..first_col + cols {
                let value = limit_text_length(engine.value(sheet, row, col));
                *bytes += if let CalcValue::Text(text) = &value { text.len() } else { 0 };
                if *bytes > CALCULATED_BYTES_MAX {
                    return Err(EngineError("the formula results are too large".to_owned()));
                }
                values.push(ComputedCell { sheet, row, col, value });
            }
        }
    }
    Ok(values)
}

/// Replaces a string that is too long for a cell with an error.
fn limit_text_length(value: CalcValue) -> CalcValue {
    match value {
        CalcValue::Text(text) if text.len() > CELL_TEXT_BYTES_MAX => CalcValue::Error(LIMIT_ERROR.to_owned()),
        value => value,
    }
}
