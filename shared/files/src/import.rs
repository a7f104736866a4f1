//! Imports a file as a new document.

use std::time::Instant;

use rustidocs_calc::ImportedValues;
use rustidocs_sheet::exchange::imported_workbook::ImportedWorkbook;
use rustidocs_sheet::{EditError, Locale, SheetDocument};
use serde::{Deserialize, Serialize};
use shared::limits::FILE_SECONDS_MAX;
use shared::protocol::state_vector::ClientId;

use super::comparison::{Comparison, RepairStrategy, compare};
use super::losses::{LossKind, Losses};
use super::package::{Package, corrupt_file_error};
use super::text::{self, CsvDialect};
use super::{FileError, binary, ods, xls, xlsx};

/// Zip file signature.
const ZIP: &[u8] = b"PK";

/// Compound file signature, used by legacy and encrypted documents.
pub(super) const COMPOUND: &[u8] = &[0xd0, 0xcf, 0x11, 0xe0];

/// Import options chosen by the user.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportOptions {
    /// The user's locale, such as `de_DE`. Determines how dates with no explicit format are displayed.
    pub locale: String,
    /// The csv or tsv dialect. Detected if omitted.
    pub text: Option<CsvDialect>,
}

/// A document imported from a file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ImportedSpreadsheet {
    /// The updates that build the new spreadsheet, in order.
    pub updates: Vec<Vec<u8>>,
    /// Features that were not preserved.
    pub losses: Losses,
}

/// Reads a file on the current thread. For untrusted files, use [`super::process::read`], which runs in a
/// separate process.
///
/// # Errors
///
/// Returns [`FileError::Unknown`] if the file is not a spreadsheet, [`FileError::Locked`] if it is encrypted,
/// [`FileError::Damaged`] if it cannot be parsed, or [`FileError::TooLarge`] if it exceeds a limit.
pub fn import(
    file: &[u8],
    options: &ImportOptions,
    client: ClientId,
) -> Result<ImportedSpreadsheet, FileError> {
    let (imported, values) = import_with_values(file, options, client)?;
    values.remember();
    Ok(imported)
}

/// Like [`import`], but returns the formula values so that they can be sent to another process.
pub(super) fn import_with_values(
    file: &[u8],
    options: &ImportOptions,
    client: ClientId,
) -> Result<(ImportedSpreadsheet, ImportedValues), FileError> {
    let locale = Locale::from_name(&options.locale);
    let (kind, began) = (detect_kind(file)?, Instant::now());
    let (mut book, mut losses) = match kind {
        FileKind::Xlsx => xlsx::read(file, &locale)?,
        FileKind::Xls => xls::read(file, &locale)?,
        FileKind::OldXls => binary::read_xls(file, &locale)?,
        FileKind::Xlsb => binary::read_xlsb(file, &locale)?,
        FileKind::Ods => ods::read(file, &locale)?,
        FileKind::Text => text::read(file, options.text.as_ref(), &locale)?,
    };
    if book.sheets.is_empty() {
        return Err(FileError::Damaged("it has no sheets".to_owned()));
    }
    let make = |book: &ImportedWorkbook| {
        let (mut comparison, document) =
            (Comparison::default(), SheetDocument::new(client).map_err(corrupt_file_error)?);
        let made = document.import(book, |document, edit| comparison = compare(book, document, edit))?;
        Ok::<_, FileError>((made, comparison))
    };
    let (mut made, mut comparison) = make(&book)?;
    // Each retry takes as long as the first attempt, so limit retries to keep large files from timing out.
    let has_time = || began.elapsed().as_secs() < FILE_SECONDS_MAX / 3;
    // In Excel, iterative calculation is an application setting, so workbooks that need it are often saved
    // with it disabled.
    if comparison.has_cycle() && !book.sheets[0].properties.iterates && has_time() {
        book.sheets[0].properties.iterates = true;
        match make(&book)? {
            iterated if iterated.1.is_better_than(&comparison) => (made, comparison) = iterated,
            _ => book.sheets[0].properties.iterates = false,
        }
    }
    let remedies: &[RepairStrategy] = match kind {
        FileKind::OldXls | FileKind::Xlsb => &[RepairStrategy::Intersect, RepairStrategy::KeepValues],
        FileKind::Xlsx | FileKind::Xls | FileKind::Ods | FileKind::Text => {
            &[RepairStrategy::Cut, RepairStrategy::KeepForErrors]
        }
    };
    for remedy in remedies {
        if has_time() && comparison.repair(&mut book, *remedy, &mut losses) {
            (made, comparison) = make(&book)?;
        }
    }
    let (updates, not_taken) = made;
    comparison.record_losses(&mut losses);
    losses.add(LossKind::Formulas, not_taken.formulas);
    losses.add(LossKind::Names, not_taken.names);
    losses.add(LossKind::Notes, not_taken.notes);
    losses.add(LossKind::Charts, not_taken.charts);
    losses.add(LossKind::ConditionalFormats, not_taken.rules);
    losses.add(LossKind::InputRules, not_taken.lists);
    losses.add(LossKind::Filters, not_taken.filters);
    Ok((ImportedSpreadsheet { updates, losses }, comparison.values))
}

/// A supported file type.
#[derive(Clone, Copy)]
enum FileKind {
    Xlsx,
    Xls,
    OldXls,
    Xlsb,
    Ods,
    Text,
}

/// Detects the file type from its content, since file names are unreliable.
fn detect_kind(file: &[u8]) -> Result<FileKind, FileError> {
    if file.starts_with(COMPOUND) {
        return Ok(if xls::is_biff8(file) { FileKind::Xls } else { FileKind::OldXls });
    }
    if file.starts_with(ZIP) {
        let package = Package::open(file)?;
        let kinds =
            [("content.xml", FileKind::Ods), ("xl/workbook.bin", FileKind::Xlsb), ("xl/", FileKind::Xlsx)];
        return kinds
            .iter()
            .find(|(part, _)| package.contains(part))
            .map(|(_, kind)| *kind)
            .ok_or(FileError::Unknown);
    }
    if is_binary(file) { Err(FileError::Unknown) } else { Ok(FileKind::Text) }
}

/// Detects binary files by looking for NUL bytes near the start. UTF-16 text also contains NUL bytes, but is
/// recognized by its BOM.
pub(super) fn is_binary(file: &[u8]) -> bool {
    file.iter().take(1024).any(|byte| *byte == 0)
        && !file.starts_with(&[0xff, 0xfe])
        && !file.starts_with(&[0xfe, 0xff])
}

impl From<EditError> for FileError {
    fn from(error: EditError) -> FileError {
        match error {
            EditError::TooLarge | EditError::Beyond => {
                FileError::TooLarge("it exceeds the document size limit".to_owned())
            }
            error => FileError::Damaged(error.to_string()),
        }
    }
}
