//! Exports a document as text, CSV or JSON, or as a file for other spreadsheet programs.

use std::str::FromStr;
use std::sync::Arc;

use parking_lot::{Condvar, Mutex};
use rustidocs_calc::view::export::{to_json, workbook_to_csv};
use rustidocs_calc::{EvaluatorClient, Values};
use rustidocs_document::{Document, Kind, READ_ONLY_CLIENT, rich, text};
use rustidocs_files::export::Exported;
use rustidocs_files::{self as file, FileError};
use rustidocs_runtime::time::{Duration, timeout};
use rustidocs_sheet::{Cell, Workbook};
use serde_json::json;
use shared::limits::CALCULATIONS_MAX;

use crate::auth::{Place, Places};
use crate::store::catalog::CatalogError;

/// Time limit for the start of a calculation, and then again for its values. It is longer than a calculation
/// may take.
const COMPUTE_DEADLINE: Duration = Duration::from_secs(20);

/// Permits for the calculations that run at the same time.
static CALCULATIONS: Permits = Permits { taken: Mutex::new(0), given_back: Condvar::new() };

/// Most exports for clients at the same time. One calculation stays free for saving.
const TURNS_MAX: usize = CALCULATIONS_MAX - 1;

/// Most reads of plain text at the same time. Each has its document in memory.
const TEXT_TURNS_MAX: usize = 16;

/// Most exports that wait for their turn.
const WAITING_MAX: usize = 256;

/// Time limit for the wait.
const TURN_DEADLINE: Duration = Duration::from_secs(20);

/// Turns of exports for clients. An export may take a thread for a long time, and opening and saving need
/// these threads too.
#[derive(Debug)]
pub struct Turns {
    waiting: Places,
    turns: Places,
}

/// Formats of an export.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// Plain text of a text document ([`text::plain`]).
    Text,
    /// Values of a sheet.
    Csv,
    /// The whole document.
    Json,
}

/// Reasons why a document cannot be exported.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ExportError {
    /// This kind of document has no such format.
    #[error("{}s cannot be exported as {}", .0.as_str(), .1.as_str())]
    Format(Kind, Format),
    /// Only a sheet can be such a file.
    #[error("texts cannot be exported as {}", .0.as_str())]
    NoSheet(file::Format),
    /// The file cannot be made.
    #[error(transparent)]
    File(#[from] FileError),
    /// The document is damaged.
    #[error("the document is damaged")]
    Damaged,
    /// The values of the formulas were not computed in time.
    #[error("the values of the formulas were not computed in time")]
    NotComputed,
}

impl From<ExportError> for CatalogError {
    fn from(error: ExportError) -> CatalogError {
        match error {
            ExportError::Damaged | ExportError::NotComputed => CatalogError::Damaged(error.to_string()),
            ExportError::Format(..) | ExportError::NoSheet(_) | ExportError::File(_) => {
                CatalogError::Refused(error.to_string())
            }
        }
    }
}

/// The word names no format.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("a format is text, markdown, html, docx, csv, tsv, xlsx, json or info")]
pub struct UnknownFormat;

impl Format {
    /// Word for the format in a URL.
    pub fn as_str(self) -> &'static str {
        match self {
            Format::Text => "text",
            Format::Csv => "csv",
            Format::Json => "json",
        }
    }

    /// Media type of the format.
    pub fn content_type(self) -> &'static str {
        match self {
            Format::Text => "text/plain; charset=utf-8",
            Format::Csv => "text/csv; charset=utf-8",
            Format::Json => "application/json",
        }
    }
}

/// Checks that a kind of document has a format.
///
/// # Errors
///
/// [`ExportError::Format`] for a text as CSV, or a sheet as plain text.
pub fn check(kind: Kind, format: Format) -> Result<(), ExportError> {
    match (kind, format) {
        (_, Format::Json) | (Kind::Text, Format::Text) | (Kind::Sheet, Format::Csv) => Ok(()),
        _ => Err(ExportError::Format(kind, format)),
    }
}

impl FromStr for Format {
    type Err = UnknownFormat;

    fn from_str(word: &str) -> Result<Format, UnknownFormat> {
        match word {
            "text" => Ok(Format::Text),
            "csv" => Ok(Format::Csv),
            "json" => Ok(Format::Json),
            _ => Err(UnknownFormat),
        }
    }
}

/// Decodes a document from its update and exports it.
///
/// # Errors
///
/// [`ExportError::Damaged`] if the update cannot be loaded, and the errors of [`export`].
pub fn read(kind: Kind, update: &[u8], format: Format) -> Result<String, ExportError> {
    check(kind, format)?;
    if kind == Kind::Sheet {
        return export_workbook(&Workbook::of_state(update).map_err(|_| ExportError::Damaged)?, format);
    }
    export(&Document::load(kind, READ_ONLY_CLIENT, update).map_err(|_| ExportError::Damaged)?, format)
}

/// Checks that a kind of document can be such a file.
///
/// # Errors
///
/// [`ExportError::NoSheet`] if the document is a text.
pub fn check_file(kind: Kind, format: file::Format) -> Result<(), ExportError> {
    if kind == Kind::Sheet { Ok(()) } else { Err(ExportError::NoSheet(format)) }
}

/// Decodes a document from its update, and makes a file of it. See [`file::export`] for `sheet`.
///
/// # Errors
///
/// [`ExportError::NoSheet`] for a text, [`ExportError::Damaged`] if the update cannot be loaded,
/// [`ExportError::NotComputed`] if the formulas are not computed in time, [`ExportError::File`] if the file
/// cannot be made.
pub fn file(
    kind: Kind,
    update: &[u8],
    format: file::Format,
    sheet: Option<&str>,
) -> Result<Exported, ExportError> {
    check_file(kind, format)?;
    let workbook = Workbook::of_state(update).map_err(|_| ExportError::Damaged)?;
    Ok(file::export(&workbook, &*values(&workbook)?, format, sheet)?)
}

/// Exports a document.
///
/// # Errors
///
/// [`ExportError::Format`] if this kind of document does not have the format, [`ExportError::Damaged`] if it
/// cannot be read, [`ExportError::NotComputed`] if its formulas are not computed in time.
pub fn export(document: &Document, format: Format) -> Result<String, ExportError> {
    check(document.kind(), format)?;
    if document.kind() == Kind::Sheet {
        return export_workbook(&Workbook::read(document).map_err(|_| ExportError::Damaged)?, format);
    }
    if format == Format::Text {
        return letters(document);
    }
    match text::contents(document).map_err(|_| ExportError::Damaged)? {
        Some(contents) => {
            Ok(json!({ "kind": "text", "text": contents.text(), "types": contents.types() }).to_string())
        }
        None => Ok(json!({ "kind": "text", "text": letters(document)? }).to_string()),
    }
}

/// Decodes a text from its update, and returns its source. The rich text of another editor becomes Markdown.
///
/// # Errors
///
/// [`ExportError::Damaged`] if the update cannot be loaded.
pub fn markdown(update: &[u8]) -> Result<String, ExportError> {
    let document = Document::load(Kind::Text, READ_ONLY_CLIENT, update).map_err(|_| ExportError::Damaged)?;
    let rich =
        if document.others() > 0 { rich::read(&document).map_err(|_| ExportError::Damaged)? } else { None };
    rich.map_or_else(|| letters(&document), |rich| Ok(rich.to_markdown()))
}

/// Exports the values of a workbook as CSV.
///
/// # Errors
///
/// The values were not computed in time.
pub fn csv(workbook: &Workbook) -> Result<String, ExportError> {
    Ok(workbook_to_csv(workbook, &*values(workbook)?))
}

fn letters(document: &Document) -> Result<String, ExportError> {
    text::plain(document).map_err(|_| ExportError::Damaged)
}

fn export_workbook(workbook: &Workbook, format: Format) -> Result<String, ExportError> {
    if format == Format::Csv { csv(workbook) } else { Ok(to_json(workbook, &*values(workbook)?)) }
}

/// Computes the values of the formulas, in a separate process.
fn values(workbook: &Workbook) -> Result<Arc<Values>, ExportError> {
    let is_formula = |cell: &Cell| matches!(cell, Cell::Formula(_));
    if !workbook.sheets().iter().any(|sheet| sheet.cells().any(|(_, cell)| is_formula(cell))) {
        return Ok(Arc::default());
    }
    let _permit = CALCULATIONS.take(COMPUTE_DEADLINE).ok_or(ExportError::NotComputed)?;
    let mut evaluator = EvaluatorClient::spawn(|| {}).map_err(|_| ExportError::NotComputed)?;
    evaluator.load(workbook);
    evaluator.wait(COMPUTE_DEADLINE).ok_or(ExportError::NotComputed)
}

impl Turns {
    /// Makes the turns of work that may take long, such as the values of a sheet.
    pub fn for_long_work() -> Turns {
        Turns::new(TURNS_MAX, TURNS_MAX - 1)
    }

    /// Makes the turns of plain text, which is quick.
    pub fn for_text() -> Turns {
        Turns::new(TEXT_TURNS_MAX, TEXT_TURNS_MAX / 4)
    }

    fn new(all: usize, per_person: usize) -> Turns {
        Turns { waiting: Places::new(WAITING_MAX, WAITING_MAX / 2), turns: Places::new(all, per_person) }
    }

    /// Waits for a turn of this [holder](crate::auth::Claims::holder). It ends when the place is dropped.
    ///
    /// # Errors
    ///
    /// [`CatalogError::Busy`] if too many wait already, or the turn does not come in time.
    pub async fn take(&self, holder: Option<String>) -> Result<Place, CatalogError> {
        let _waiting = self.waiting.try_take(holder.clone()).ok_or(CatalogError::Busy)?;
        timeout(TURN_DEADLINE, self.turns.take(holder)).await.map_err(|_| CatalogError::Busy)
    }
}

/// Limits the number of calculations that run at the same time.
struct Permits {
    taken: Mutex<usize>,
    given_back: Condvar,
}

/// Permit for one calculation.
struct Permit(&'static Permits);

impl Permits {
    /// Waits for a permit, up to the given time.
    fn take(&'static self, at_most: Duration) -> Option<Permit> {
        let mut taken = self.taken.lock();
        let all_taken = |taken: &mut usize| *taken >= CALCULATIONS_MAX;
        if self.given_back.wait_while_for(&mut taken, all_taken, at_most).timed_out() {
            return None;
        }
        *taken += 1;
        Some(Permit(self))
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        *self.0.taken.lock() -= 1;
        self.0.given_back.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn exports_take_turns_and_too_many_are_refused() {
        let turns = Turns::for_long_work();
        let mut running = Vec::new();
        for _ in 0..TURNS_MAX {
            running.push(turns.take(None).await.unwrap());
        }
        let mut waiting: Vec<_> = (0..WAITING_MAX).map(|_| Box::pin(turns.take(None))).collect();
        assert!(waiting.iter_mut().all(|turn| turn.now_or_never().is_none()));
        assert!(matches!(turns.take(None).await, Err(CatalogError::Busy)));
        running.pop();
        assert!(waiting.remove(0).await.is_ok());
    }
}
