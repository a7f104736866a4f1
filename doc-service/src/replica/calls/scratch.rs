//! The copy of a document that API writes are applied to. Nothing here does I/O, but a write can be slow.

use axum::http::StatusCode;
use bytes::Bytes;
use rustidocs_document::people::presence::SheetCursor;
use rustidocs_document::update::{Bounds, Pieces, Update};
use rustidocs_document::{Applied, BadUpdate, Document, DocumentOptions, Kind};
use rustidocs_editor::User;
use rustidocs_files::Format;
use rustidocs_runtime::rng;
use rustidocs_runtime::time::{Duration, Instant};
use serde_json::{Value, json};
use shared::limits::{LONG_MESSAGE_BYTES_MAX, PIECE_BYTES};
use shared::protocol::lib0::NUMBER_MAX;

use super::call::Write;
use super::text::ScratchText;
use super::workbook::ScratchWorkbook;
use super::{Problem, anchors};

/// Time after which no further command of a request begins.
const COMMANDS_DEADLINE: Duration = Duration::from_secs(5);

/// A scratch copy of either kind.
pub(super) enum Scratch {
    Text(Box<ScratchText>),
    Workbook(Box<ScratchWorkbook>),
}

/// What a write has made so far.
pub(super) struct PendingEdit {
    updates: Vec<Vec<u8>>,
    bytes: usize,
    begun_at: Instant,
    /// The cells that were written last, for people to see.
    pub(super) cursor: Option<SheetCursor>,
}

impl Scratch {
    pub(super) fn load(options: DocumentOptions, state: &[u8]) -> Result<Scratch, BadUpdate> {
        // It must be random, as two replicas must never have the same one.
        let client = rng::random_u64() & NUMBER_MAX;
        match options.kind {
            Kind::Text => ScratchText::load(options, client, state).map(|text| Scratch::Text(text.into())),
            Kind::Sheet => ScratchWorkbook::load(client, state).map(|sheet| Scratch::Workbook(sheet.into())),
        }
    }

    pub(super) fn document(&self) -> &Document {
        match self {
            Scratch::Text(text) => text.document.document(),
            Scratch::Workbook(workbook) => workbook.document.document(),
        }
    }

    pub(super) fn revision(&mut self) -> Result<u64, Problem> {
        self.document().revision().map_err(Problem::damaged)
    }

    /// Applies an update that was made elsewhere.
    pub(super) fn receive(&mut self, update: &[u8]) -> Result<Applied, BadUpdate> {
        let applied = match self {
            Scratch::Text(text) => text.document.apply(&[update]).1.pop(),
            Scratch::Workbook(workbook) => workbook.receive(&[update]).pop(),
        };
        applied.unwrap_or(Err(BadUpdate::Engine))
    }

    /// Applies an update that a program has sent, now or earlier. It must fit to the document as it is.
    pub(super) fn take(&mut self, update: &[u8]) -> Result<Vec<u8>, Problem> {
        let refused = |bad| Problem::invalid(format!("the Yjs update is refused: {bad}"));
        for piece in
            Pieces::of(Bytes::copy_from_slice(update), Bounds::LONG_MESSAGE, PIECE_BYTES).map_err(refused)?
        {
            match self.receive(&piece).map_err(refused)? {
                Applied::New | Applied::Known => {}
                Applied::Cleaned(_) => {
                    return Err(Problem::invalid("the Yjs update has edits that fit nowhere"));
                }
                Applied::Waits => {
                    let message = "the update builds on edits that the document does not have";
                    return Err(Problem::new(StatusCode::CONFLICT, "missing_edits", message));
                }
            }
        }
        Ok(update.to_vec())
    }

    pub(super) fn text(&mut self) -> Option<&mut ScratchText> {
        if let Scratch::Text(text) = self { Some(text) } else { None }
    }

    /// Makes the document like an earlier state, by a new edit.
    fn restore(&mut self, state: &[u8], pending: &mut PendingEdit) -> Result<(), Problem> {
        // A backup may have edits that the document has lost.
        if !self.document().state_vector().covers(&Update::measure(state).map_err(Problem::damaged)?.1) {
            pending.add(vec![self.take(state)?])?;
        }
        match self {
            Scratch::Workbook(workbook) => workbook.restore(state, pending),
            Scratch::Text(text) => {
                text.restore(state, pending)?.map_or(Ok(()), |rest| pending.add(vec![self.take(&rest)?]))
            }
        }
    }

    /// Makes the edit of a write. `is_conditional` is true if the program has seen the current revision.
    /// After an error, a part of the edit may be in the replica.
    pub(super) fn write(
        &mut self,
        mut user: User,
        write: Write,
        is_conditional: bool,
    ) -> Result<(Value, PendingEdit), Problem> {
        let mut pending =
            PendingEdit { updates: Vec::new(), bytes: 0, begun_at: Instant::now(), cursor: None };
        if let Scratch::Workbook(workbook) = self {
            workbook.document.set_writer(&user.name, None);
        }
        let answer = match (write, &mut *self) {
            (Write::Content(format, _, Some(_)), _) if !format.is_single_sheet() => {
                return Err(Problem::invalid("only CSV and TSV take the name of a sheet"));
            }
            (Write::Content(Format::Yjs, update, _) | Write::Revert(update), _) => {
                pending.add(vec![self.take(&update)?])?;
                json!({})
            }
            (Write::Content(Format::Text | Format::Markdown, bytes, _), Scratch::Text(text)) => {
                text.replace(&bytes, is_conditional, &mut pending)?;
                json!({})
            }
            (
                Write::Content(format @ (Format::Csv | Format::Tsv | Format::Xlsx), file, sheet),
                Scratch::Workbook(workbook),
            ) => workbook.replace(user, format, &file, sheet.as_deref().unwrap_or_default(), &mut pending)?,
            (Write::Content(..), _) => {
                let message =
                    "a text is replaced by text/plain or text/markdown, and a sheet by CSV, TSV or xlsx";
                return Err(Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "format", message));
            }
            (Write::Restore(state), _) => self.restore(&state, &mut pending).map(|()| json!({}))?,
            (Write::Suggestion(anchor, words), Scratch::Text(text)) => {
                pending.add(anchors::replace(&mut text.document, &anchor, words)?)?;
                json!({})
            }
            (Write::Suggestion(..), _) => return Err(Problem::invalid("only texts take suggestions")),
            (Write::Commands(commands), Scratch::Text(text)) => text.run(commands, &mut pending)?,
            (Write::Commands(commands), Scratch::Workbook(workbook)) => {
                workbook.run(&mut user, commands, &mut pending)?
            }
            (Write::Values(range, body), Scratch::Workbook(workbook)) => {
                workbook.enter(&mut user, Some(&range), body, &mut pending)?
            }
            (Write::Rows(body), Scratch::Workbook(workbook)) => {
                workbook.enter(&mut user, None, body, &mut pending)?
            }
            (Write::Values(..) | Write::Rows(_), Scratch::Text(_)) => return Err(no_cells()),
        };
        Ok((answer, pending))
    }
}

impl PendingEdit {
    /// Adds updates, unless the edit gets too long for the room.
    pub(super) fn add(&mut self, updates: Vec<Vec<u8>>) -> Result<(), Problem> {
        self.bytes += updates.iter().map(Vec::len).sum::<usize>();
        self.updates.extend(updates);
        let too_long = || Problem::too_large(format!("an edit has at most {LONG_MESSAGE_BYTES_MAX} bytes"));
        (self.bytes <= LONG_MESSAGE_BYTES_MAX).then_some(()).ok_or_else(too_long)
    }

    /// Refuses a further command if the request has taken too long.
    pub(super) fn check_time(&self) -> Result<(), Problem> {
        let too_slow = || Problem::too_large("the commands take too long: send fewer at a time");
        (self.begun_at.elapsed() < COMMANDS_DEADLINE).then_some(()).ok_or_else(too_slow)
    }

    /// Returns all updates as one, so that nobody sees a part of them.
    pub(super) fn update(&mut self) -> Result<Bytes, Problem> {
        match self.updates.len() {
            1 => Ok(self.updates.remove(0).into()),
            _ => yrs::merge_updates_v1(&self.updates).map(Bytes::from).map_err(Problem::damaged),
        }
    }
}

pub(super) fn no_cells() -> Problem {
    Problem::new(StatusCode::CONFLICT, "not_a_sheet", "this document is a text, and has no cells")
}
