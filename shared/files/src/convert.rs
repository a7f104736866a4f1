//! Makes a file from another one.

use std::time::Duration;

use rustidocs_calc::{EvaluatorClient, Values};
use rustidocs_sheet::{SheetDocument, Workbook};
use shared::limits::VALUES_WAIT_SECONDS_MAX;

use super::export::{Exported, export};
use super::{FileError, Format, Imported, Losses, Options, process};

/// Client id of the document between both files. Nobody else gets this document.
const CLIENT: u64 = 1;

/// Converts a file. Returns the new one with its losses, and those of reading the old one.
///
/// # Errors
///
/// The errors of [`process::read`], [`values`] and [`export()`]. [`FileError::Damaged`] if the imported
/// document cannot be loaded.
pub fn convert(
    file: &[u8],
    options: &Options,
    format: Format,
    sheet: Option<&str>,
) -> Result<(Exported, Losses), FileError> {
    let Imported { updates, losses } = process::read(file, options, CLIENT)?;
    let damaged = |error: &dyn std::error::Error| FileError::Damaged(error.to_string());
    let mut document = SheetDocument::new(CLIENT + 1).map_err(|bad| damaged(&bad))?;
    let updates: Vec<&[u8]> = updates.iter().map(Vec::as_slice).collect();
    for applied in document.apply(&updates).1 {
        applied.map_err(|bad| damaged(&bad))?;
    }
    let exported = export(document.workbook(), &*values(document.workbook())?, format, sheet)?;
    Ok((exported, losses))
}

/// Computes all formulas, and waits for their values.
///
/// # Errors
///
/// [`FileError::Limit`] if the evaluator cannot start, or the values do not come in time.
pub fn values(workbook: &Workbook) -> Result<std::sync::Arc<Values>, FileError> {
    let mut evaluator = EvaluatorClient::spawn(|| {}).map_err(|_| FileError::Limit)?;
    evaluator.load(workbook);
    evaluator.wait(Duration::from_secs(VALUES_WAIT_SECONDS_MAX)).ok_or(FileError::Limit)
}
