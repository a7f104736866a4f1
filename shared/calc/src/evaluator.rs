//! An engine together with its workbook. It takes whole workbooks and edits, and returns the values of the
//! formulas. The size of the result is limited.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use shared::limits::{CALCULATED_BYTES_MAX, CALCULATED_CELLS_MAX, CELL_TEXT_BYTES_MAX, SPILL_CELLS_MAX};

use super::input::{CellInput, Input, WorkbookInput};
use super::ironcalc::IronCalc;
use super::value::{LIMIT_ERROR, Value};
use super::{Engine, EngineFailed};

/// Input of one calculation.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Batch {
    /// A workbook that replaces the current one.
    pub load: Option<Arc<WorkbookInput>>,
    /// Cells that changed after that, each with the position of its sheet.
    pub edits: Vec<(usize, CellInput)>,
    /// The sheet, row and column of a formula that is only tried, see [`IronCalc::evaluate_alone`].
    pub alone: Option<(usize, usize, usize)>,
}

/// Result of one calculation.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Outcome {
    /// The computed values.
    pub values: Vec<Computed>,
    /// True if only the formulas that depend on the edits were computed. The others keep their values.
    pub is_partial: bool,
}

/// Value of one formula, or of a cell into which a formula spilled.
#[derive(Debug, Clone, PartialEq)]
pub struct Computed {
    /// Position of its sheet.
    pub sheet: usize,
    /// Row, from 0.
    pub row: usize,
    /// Column, from 0.
    pub col: usize,
    /// Value of the cell.
    pub value: Value,
}

/// Computes on the caller's thread, which needs a stack of [`STACK_BYTES`](super::STACK_BYTES).
#[derive(Default)]
pub struct Evaluator {
    /// `None` before the first workbook.
    engine: Option<IronCalc>,
    /// Positions of the formulas in each sheet.
    formulas: Vec<BTreeSet<(usize, usize)>>,
    /// Length of all texts that were returned since everything was computed, bytes.
    bytes: usize,
}

impl Evaluator {
    /// Applies a batch, and computes the formulas that may have another value.
    ///
    /// # Errors
    ///
    /// [`EngineFailed`] if the engine refuses the workbook or an edit, or the values are too long in total.
    pub fn compute(&mut self, batch: Batch) -> Result<Outcome, EngineFailed> {
        let is_new = batch.load.is_some();
        if let Some(workbook) = batch.load {
            self.load(&workbook)?;
        }
        let Some(engine) = &mut self.engine else { return Ok(Outcome::default()) };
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
            engine.evaluate_alone(sheet, row, col);
            values(engine, std::iter::once((sheet, row, col)), &mut self.bytes)?;
            return Ok(Outcome::default());
        }
        if !is_new
            && let Some(dependents) = engine.evaluate_dependents(&batch.edits)
            && let Ok(values) = values(engine, dependents.into_iter(), &mut self.bytes)
        {
            return Ok(Outcome { values, is_partial: true });
        }
        engine.evaluate();
        self.bytes = 0;
        let sheets = self.formulas.iter().enumerate();
        let all = sheets.flat_map(|(sheet, cells)| cells.iter().map(move |(row, col)| (sheet, *row, *col)));
        Ok(Outcome { values: values(engine, all, &mut self.bytes)?, is_partial: false })
    }

    fn load(&mut self, workbook: &WorkbookInput) -> Result<(), EngineFailed> {
        // The last workbook may be that of somebody else, whose memory must not count against this one.
        self.engine = None;
        let mut engine = IronCalc::new()?;
        engine.load(workbook)?;
        let formulas = |cells: &BTreeMap<(u32, u32), Input>| {
            let formulas = cells.iter().filter(|(_, input)| input.is_formula());
            formulas.map(|((row, col), _)| (*row as usize, *col as usize)).collect()
        };
        self.formulas = workbook.sheets.iter().map(|sheet| formulas(&sheet.cells)).collect();
        self.engine = Some(engine);
        Ok(())
    }
}

/// Returns the values of these formulas, and adds the length of their texts to `bytes`.
fn values(
    engine: &IronCalc,
    formulas: impl Iterator<Item = (usize, usize, usize)>,
    bytes: &mut usize,
) -> Result<Vec<Computed>, EngineFailed> {
    let mut values = Vec::new();
    for (sheet, first_row, first_col) in formulas {
        let (rows, cols) = engine.extent(sheet, first_row, first_col);
        let cells = rows.saturating_mul(cols);
        let spills = cells <= SPILL_CELLS_MAX && values.len() + cells <= CALCULATED_CELLS_MAX;
        let (rows, cols) = if spills { (rows, cols) } else { (1, 1) };
        for row in first_row..first_row + rows {
            for col in first_col..first_col + cols {
                let value = bounded(engine.value(sheet, row, col));
                *bytes += if let Value::Text(text) = &value { text.len() } else { 0 };
                if *bytes > CALCULATED_BYTES_MAX {
                    return Err(EngineFailed("the values of the formulas are too long".to_owned()));
                }
                values.push(Computed { sheet, row, col, value });
            }
        }
    }
    Ok(values)
}

/// Replaces a text that is too long for a cell by an error.
fn bounded(value: Value) -> Value {
    match value {
        Value::Text(text) if text.len() > CELL_TEXT_BYTES_MAX => Value::Error(LIMIT_ERROR.to_owned()),
        value => value,
    }
}
