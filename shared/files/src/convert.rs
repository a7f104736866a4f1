//! Converts between file formats.

use rustidocs_document::update::entries;
use rustidocs_sheet::Workbook;
use rustidocs_sheet::document::genesis::genesis;

use super::export::{ExportedFile, export};
use super::{FileError, Format, ImportOptions, ImportedSpreadsheet, Losses, calculate_values, process};

/// Client id of the intermediate document, which is never shared.
const CLIENT: u64 = 1;

/// Converts a file. Returns the new file, along with the features lost during export and during import.
///
/// # Errors
///
/// Returns any error from [`process::read`], [`calculate_values`] or [`export()`], or [`FileError::Damaged`]
/// if the imported document cannot be loaded.
pub fn convert(
    file: &[u8],
    options: &ImportOptions,
    format: Format,
    sheet: Option<&str>,
) -> Result<(ExportedFile, Losses), FileError> {
    let ImportedSpreadsheet { updates, losses } = process::read(file, options, CLIENT)?;
    let damaged = |error: &dyn std::error::Error| FileError::Damaged(error.to_string());
    let state = entries::join([&genesis()].into_iter().chain(&updates).map(Vec::as_slice))
        .map_err(|bad| damaged(&bad))?;
    let workbook = Workbook::from_state(&state).map_err(|bad| damaged(&bad))?;
    let exported = export(&workbook, &*calculate_values(&workbook)?, format, sheet)?;
    Ok((exported, losses))
}
