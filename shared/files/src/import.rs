//! Makes a new document from a file.

use std::time::Instant;

use rustidocs_sheet::exchange::imported_workbook::ImportedWorkbook;
use rustidocs_sheet::{EditError, Locale, SheetDocument};
use serde::{Deserialize, Serialize};
use shared::limits::FILE_SECONDS_MAX;
use shared::protocol::state_vector::ClientId;

use super::comparison::{Comparison, Remedy, compare};
use super::losses::{Losses, Lost};
use super::package::{Package, damaged};
use super::text::{self, TextForm};
use super::{FileError, binary, ods, xls, xlsx};

/// First bytes of a zip file.
const ZIP: &[u8] = b"PK";

/// First bytes of a compound file: an old or encrypted document.
pub(super) const COMPOUND: &[u8] = &[0xd0, 0xcf, 0x11, 0xe0];

/// Wishes of the person who opens a file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Options {
    /// Country of the person, such as `de_DE`. It decides how dates without a format of their own look.
    pub locale: String,
    /// The form of a csv or tsv file. It is guessed if it is missing.
    pub text: Option<TextForm>,
}

/// A document that was made from a file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Imported {
    /// Updates of a new sheet document, in order.
    pub updates: Vec<Vec<u8>>,
    /// Parts that are not kept.
    pub losses: Losses,
}

/// Reads a file on this thread. A foreign file belongs to a process of its own: [`super::process::read`].
///
/// # Errors
///
/// [`FileError::Unknown`] if it is not a spreadsheet, [`FileError::Locked`] if it is encrypted,
/// [`FileError::Damaged`] if it cannot be parsed, [`FileError::TooLarge`] if it exceeds a limit.
pub fn import(file: &[u8], options: &Options, client: ClientId) -> Result<Imported, FileError> {
    let locale = Locale::named(&options.locale);
    let (kind, began) = (kind_of(file)?, Instant::now());
    let (mut book, mut losses) = match kind {
        Kind::Xlsx => xlsx::read(file, &locale)?,
        Kind::Xls => xls::read(file, &locale)?,
        Kind::OldXls => binary::read_xls(file, &locale)?,
        Kind::Xlsb => binary::read_xlsb(file, &locale)?,
        Kind::Ods => ods::read(file, &locale)?,
        Kind::Text => text::read(file, options.text.as_ref(), &locale)?,
    };
    if book.sheets.is_empty() {
        return Err(FileError::Damaged("it has no sheet".to_owned()));
    }
    let make = |book: &ImportedWorkbook| {
        let (mut comparison, document) =
            (Comparison::default(), SheetDocument::new(client).map_err(damaged)?);
        let made = document.import(book, |document, edit| comparison = compare(book, document, edit))?;
        Ok::<_, FileError>((made, comparison))
    };
    let (mut made, mut comparison) = make(&book)?;
    // Each try takes as long as the first one. A large file must still open in time.
    let has_time = || began.elapsed().as_secs() < FILE_SECONDS_MAX / 3;
    // In Excel, iteration is a setting of the program. Models that need it are often saved without it.
    if comparison.has_circle() && !book.sheets[0].properties.iterates && has_time() {
        book.sheets[0].properties.iterates = true;
        match make(&book)? {
            iterated if iterated.1.is_better_than(&comparison) => (made, comparison) = iterated,
            _ => book.sheets[0].properties.iterates = false,
        }
    }
    let remedies: &[Remedy] = match kind {
        Kind::OldXls | Kind::Xlsb => &[Remedy::Intersect, Remedy::KeepValues],
        Kind::Xlsx | Kind::Xls | Kind::Ods | Kind::Text => &[Remedy::Cut, Remedy::KeepForErrors],
    };
    for remedy in remedies {
        if has_time() && comparison.mend(&mut book, *remedy, &mut losses) {
            (made, comparison) = make(&book)?;
        }
    }
    let (updates, not_taken) = made;
    comparison.count(&mut losses);
    losses.add(Lost::Formulas, not_taken.formulas);
    losses.add(Lost::Names, not_taken.names);
    losses.add(Lost::Notes, not_taken.notes);
    losses.add(Lost::Charts, not_taken.charts);
    losses.add(Lost::ConditionalFormats, not_taken.rules);
    losses.add(Lost::InputRules, not_taken.lists);
    losses.add(Lost::Filters, not_taken.filters);
    Ok(Imported { updates, losses })
}

/// A kind of file that can be read.
#[derive(Clone, Copy)]
enum Kind {
    Xlsx,
    Xls,
    OldXls,
    Xlsb,
    Ods,
    Text,
}

/// Finds the kind of a file from its content, because names may lie.
fn kind_of(file: &[u8]) -> Result<Kind, FileError> {
    if file.starts_with(COMPOUND) {
        return Ok(if xls::is_biff8(file) { Kind::Xls } else { Kind::OldXls });
    }
    if file.starts_with(ZIP) {
        let package = Package::open(file)?;
        let kinds = [("content.xml", Kind::Ods), ("xl/workbook.bin", Kind::Xlsb), ("xl/", Kind::Xlsx)];
        return kinds
            .iter()
            .find(|(part, _)| package.has(part))
            .map(|(_, kind)| *kind)
            .ok_or(FileError::Unknown);
    }
    if is_binary(file) { Err(FileError::Unknown) } else { Ok(Kind::Text) }
}

/// Binary files have zeros soon. UTF-16 has them too, and begins with a mark.
pub(super) fn is_binary(file: &[u8]) -> bool {
    file.iter().take(1024).any(|byte| *byte == 0)
        && !file.starts_with(&[0xff, 0xfe])
        && !file.starts_with(&[0xfe, 0xff])
}

impl From<EditError> for FileError {
    fn from(error: EditError) -> FileError {
        match error {
            EditError::TooLarge | EditError::Beyond => {
                FileError::TooLarge("it has more than a document can hold".to_owned())
            }
            error => FileError::Damaged(error.to_string()),
        }
    }
}
