//! Makes a new document from a file.

use rustidocs_sheet::{EditError, Locale, SheetDocument};
use serde::{Deserialize, Serialize};
use shared::protocol::state_vector::ClientId;

use super::comparison::compare;
use super::losses::{Losses, Lost};
use super::text::{self, TextForm};
use super::{FileError, Format, ods, package, xlsx};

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
/// [`FileError::Unknown`] if it is not a spreadsheet, [`FileError::Locked`] if it is encrypted or in the old
/// Excel format, [`FileError::Damaged`] if it cannot be parsed, [`FileError::TooLarge`] if it exceeds a
/// limit.
pub fn import(file: &[u8], options: &Options, client: ClientId) -> Result<Imported, FileError> {
    let locale = Locale::named(&options.locale);
    let (book, mut losses) = match format_of(file)? {
        Format::Xlsx => xlsx::read(file, &locale)?,
        Format::Ods => ods::read(file, &locale)?,
        Format::Csv | Format::Tsv => text::read(file, options.text.as_ref(), &locale)?,
    };
    if book.sheets.is_empty() {
        return Err(FileError::Damaged("it has no sheet".to_owned()));
    }
    let document = SheetDocument::new(client).map_err(|bad| FileError::Damaged(bad.to_string()))?;
    let (updates, not_taken) =
        document.import(&book, |document, edit| compare(&book, document, edit, &mut losses))?;
    losses.add(Lost::Formulas, not_taken.formulas);
    losses.add(Lost::Names, not_taken.names);
    losses.add(Lost::Notes, not_taken.notes);
    losses.add(Lost::Charts, not_taken.charts);
    losses.add(Lost::ConditionalFormats, not_taken.rules);
    losses.add(Lost::InputRules, not_taken.lists);
    Ok(Imported { updates, losses })
}

/// Finds the format of a file from its content, because names may lie.
fn format_of(file: &[u8]) -> Result<Format, FileError> {
    if file.starts_with(COMPOUND) {
        return Err(FileError::Locked);
    }
    if file.starts_with(ZIP) {
        let package = package::Package::open(file)?;
        return match (package.has("xl/"), package.has("content.xml")) {
            (_, true) => Ok(Format::Ods),
            (true, false) => Ok(Format::Xlsx),
            (false, false) => Err(FileError::Unknown),
        };
    }
    if is_binary(file) { Err(FileError::Unknown) } else { Ok(Format::Csv) }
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
