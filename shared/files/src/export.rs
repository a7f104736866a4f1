//! Makes a file from a document.

use std::sync::Arc;
use std::thread;

use rustidocs_calc::evaluator::{Batch, Computed, Evaluator, Outcome};
use rustidocs_calc::input::{Input, WorkbookInput};
use rustidocs_calc::process::EngineProcess;
use rustidocs_calc::view::export::{to_csv, to_json};
use rustidocs_calc::{Program, STACK_BYTES, Values};
use rustidocs_sheet::{CellRange, Position, Sheet, Workbook};
use shared::limits::CALCULATION_SECONDS_MAX;

use super::losses::{Losses, Lost};
use super::{FileError, Format, xlsx};

/// A file, and the parts of the document that it does not keep.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Exported {
    /// The bytes of the file.
    pub bytes: Vec<u8>,
    /// Parts that are not kept.
    pub losses: Losses,
}

/// Makes a file. `values` are those of all formulas. A csv or tsv file has one sheet: the one with the name
/// `sheet`, or the first one.
///
/// # Errors
///
/// [`FileError::WrongFormat`] for Yjs and the text formats. For csv and tsv, [`FileError::NoSheet`] if the
/// sheet does not exist, and [`FileError::TooLarge`] if its cells are too far apart. For xlsx, the writer may
/// refuse the workbook, or the spilled ranges cannot be computed ([`FileError::Limit`]).
pub fn export(
    workbook: &Workbook,
    values: &Values,
    format: Format,
    sheet: Option<&str>,
) -> Result<Exported, FileError> {
    let (bytes, losses) = match format {
        Format::Xlsx => xlsx::write(workbook, values, arrays(workbook, values)?)?,
        Format::Csv => csv(workbook, values, sheet, ',')?,
        Format::Tsv => csv(workbook, values, sheet, '\t')?,
        Format::Json | Format::Raw => (to_json(workbook, values).into_bytes(), Losses::default()),
        _ => return Err(FileError::WrongFormat),
    };
    Ok(Exported { bytes, losses })
}

fn csv(
    workbook: &Workbook,
    values: &Values,
    name: Option<&str>,
    separator: char,
) -> Result<(Vec<u8>, Losses), FileError> {
    let mut losses = Losses::default();
    let sheet = match name {
        Some(name) => workbook.sheet_named(name).ok_or_else(|| FileError::NoSheet(name.to_owned()))?,
        None => {
            losses.add(Lost::Sheets, workbook.sheets().len().saturating_sub(1));
            workbook.sheets().first().ok_or_else(|| FileError::NoSheet("1".to_owned()))?
        }
    };
    let csv =
        to_csv(sheet, values, separator).map_err(|why| FileError::TooLarge(format!("{why}: choose xlsx")))?;
    Ok((csv.into_bytes(), losses))
}

/// Returns the ranges of several cells that formulas fill, for each sheet. Only the engine knows them, so it
/// computes again if there are any.
fn arrays(workbook: &Workbook, values: &Values) -> Result<Vec<Vec<CellRange>>, FileError> {
    let spills = |sheet: &Sheet| values.cells(sheet.id()).any(|key| sheet.cell(key).is_none());
    let mut ranges: Vec<Vec<CellRange>> = vec![Vec::new(); workbook.sheets().len()];
    if !workbook.sheets().iter().any(spills) {
        return Ok(ranges);
    }
    let input = Arc::new(WorkbookInput::of(workbook));
    let outcome = compute(&input, CALCULATION_SECONDS_MAX).ok_or(FileError::Limit)?;
    for Computed { sheet, row, col, .. } in outcome.values {
        let Some((cells, ranges)) = input.sheets.get(sheet).zip(ranges.get_mut(sheet)) else { continue };
        // The cells of a range come one after the other. The first one has the formula.
        match ranges.last_mut() {
            Some(range) if !cells.cells.get(&(row as u32, col as u32)).is_some_and(Input::is_formula) => {
                (range.last_row, range.last_col) = (range.last_row.max(row), range.last_col.max(col));
            }
            _ => ranges.push(CellRange::cell(Position { row, col })),
        }
    }
    ranges.iter_mut().for_each(|ranges| ranges.retain(|range| range.cells() > 1));
    Ok(ranges)
}

/// Computes all formulas once, in at most so many seconds.
pub(super) fn compute(workbook: &Arc<WorkbookInput>, seconds: u64) -> Option<Outcome> {
    let batch = Batch { load: Some(workbook.clone()), ..Batch::default() };
    if let Some(program) = Program::own() {
        let program = Program { seconds, ..program };
        return EngineProcess::start(&program).ok()?.compute(&batch).ok();
    }
    let engine = thread::Builder::new().stack_size(STACK_BYTES);
    engine.spawn(move || Evaluator::default().compute(batch)).ok()?.join().ok()?.ok()
}
