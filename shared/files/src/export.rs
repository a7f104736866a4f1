//! Exports a document to a file.

use std::sync::Arc;
use std::thread;

use rustidocs_calc::evaluator::{CalcBatch, CalcOutcome, ComputedCell, Evaluator};
use rustidocs_calc::input::{InputValue, WorkbookInput};
use rustidocs_calc::process::EngineProcess;
use rustidocs_calc::view::export::{to_csv, to_json};
use rustidocs_calc::{Program, STACK_BYTES, Values};
use rustidocs_sheet::{CellRange, Position, Sheet, Workbook};
use shared::limits::CALCULATION_SECONDS_MAX;

use super::losses::{LossKind, Losses};
use super::{FileError, Format, xlsx};

/// An exported file, along with a list of the document features that were lost during export.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExportedFile {
    /// The file contents.
    pub bytes: Vec<u8>,
    /// Features that were not preserved.
    pub losses: Losses,
}

/// Exports a file. `values` contains all formula results. For csv and tsv, only the sheet specified by
/// `sheet` is exported, defaulting to the first sheet.
///
/// # Errors
///
/// Returns [`FileError::WrongFormat`] for Yjs and the text formats. For csv and tsv, returns
/// [`FileError::NoSheet`] if the sheet does not exist, or [`FileError::TooLarge`] if it is too sparse. For
/// xlsx, fails if the writer rejects the workbook or the spill ranges cannot be computed
/// ([`FileError::Limit`]).
pub fn export(
    workbook: &Workbook,
    values: &Values,
    format: Format,
    sheet: Option<&str>,
) -> Result<ExportedFile, FileError> {
    let (bytes, losses) = match format {
        Format::Xlsx => xlsx::write(workbook, values, spill_ranges(workbook, values)?)?,
        Format::Csv => export_csv(workbook, values, sheet, ',')?,
        Format::Tsv => export_csv(workbook, values, sheet, '\t')?,
        Format::Json | Format::Raw => (to_json(workbook, values).into_bytes(), Losses::default()),
        _ => return Err(FileError::WrongFormat),
    };
    Ok(ExportedFile { bytes, losses })
}

fn export_csv(
    workbook: &Workbook,
    values: &Values,
    name: Option<&str>,
    separator: char,
) -> Result<(Vec<u8>, Losses), FileError> {
    let mut losses = Losses::default();
    let sheet = match name {
        Some(name) => workbook.sheet_by_name(name).ok_or_else(|| FileError::NoSheet(name.to_owned()))?,
        None => {
            losses.add(LossKind::Sheets, workbook.sheets().len().saturating_sub(1));
            workbook.sheets().first().ok_or_else(|| FileError::NoSheet("1".to_owned()))?
        }
    };
    let csv = to_csv(sheet, values, separator)
        .map_err(|why| FileError::TooLarge(format!("{why}: use xlsx instead")))?;
    Ok((csv.into_bytes(), losses))
}

/// Returns each sheet's multi-cell spill ranges. These are only available from the calculation engine, so a
/// workbook that contains spilled values is recalculated.
fn spill_ranges(workbook: &Workbook, values: &Values) -> Result<Vec<Vec<CellRange>>, FileError> {
    let spills = |sheet: &Sheet| values.cells(sheet.id()).any(|key| sheet.cell(key).is_none());
    let mut ranges: Vec<Vec<CellRange>> = vec![Vec::new(); workbook.sheets().len()];
    if !workbook.sheets().iter().any(spills) {
        return Ok(ranges);
    }
    let input = Arc::new(WorkbookInput::from_workbook(workbook));
    let outcome = compute(&input, CALCULATION_SECONDS_MAX).ok_or(FileError::Limit)?;
    for ComputedCell { sheet, row, col, .. } in outcome.values {
        let Some((cells, ranges)) = input.sheets.get(sheet).zip(ranges.get_mut(sheet)) else { continue };
        // The cells of a spill range are listed consecutively, starting with the cell that holds the formula.
        match ranges.last_mut() {
            Some(range)
                if !cells.cells.get(&(row as u32, col as u32)).is_some_and(InputValue::is_formula) =>
            {
                (range.last_row, range.last_col) = (range.last_row.max(row), range.last_col.max(col));
            }
            _ => ranges.push(CellRange::cell(Position { row, col })),
        }
    }
    ranges.iter_mut().for_each(|ranges| ranges.retain(|range| range.cell_count() > 1));
    Ok(ranges)
}

/// Calculates all formulas once, with a timeout in seconds.
pub(super) fn compute(workbook: &Arc<WorkbookInput>, seconds: u64) -> Option<CalcOutcome> {
    let batch = CalcBatch { load: Some(workbook.clone()), ..CalcBatch::default() };
    if let Some(program) = Program::current() {
        let program = Program { seconds, ..program };
        return EngineProcess::start(&program).ok()?.compute(&batch).ok();
    }
    let engine = thread::Builder::new().stack_size(STACK_BYTES);
    engine.spawn(move || Evaluator::default().compute(batch)).ok()?.join().ok()
}
