//! The scratch copy of a document, to which API writes are applied. This module performs no I/O, but a write
//! can still be slow.

use bytes::Bytes;
use rustidocs_document::text::TextDocument;
use rustidocs_document::update::{Update, UpdateChunks, UpdateLimits};
use rustidocs_document::users::presence::SheetCursor;
use rustidocs_document::{ApplyOutcome, Document, DocumentKind, DocumentOptions, UpdateValidationError};
use rustidocs_editor::EditorUser;
use rustidocs_files::Format;
use rustidocs_runtime::rng;
use rustidocs_runtime::time::{Duration, Instant};
use serde_json::{Value, json};
use shared::error_code::ErrorCode;
use shared::limits::{LONG_MESSAGE_BYTES_MAX, PIECE_BYTES};
use shared::protocol::lib0::NUMBER_MAX;

use super::call::{Base, WriteOp};
use super::rebase::ViewedEdit;
use super::text::ScratchText;
use super::workbook::ScratchWorkbook;
use super::{Problem, anchors, commands};

/// Time limit for running a request's commands. No further commands are started after it expires.
const COMMANDS_DEADLINE: Duration = Duration::from_secs(5);

/// A scratch copy of a text document or a workbook.
pub(super) enum Scratch {
    Text(Box<ScratchText>),
    Workbook(Box<ScratchWorkbook>),
}

/// The updates a write has produced so far.
pub(super) struct PendingEdit {
    updates: Vec<Vec<u8>>,
    bytes: usize,
    begun_at: Instant,
    /// The most recently written cells, shown to collaborators.
    pub(super) cursor: Option<SheetCursor>,
}

impl Scratch {
    pub(super) fn load(options: DocumentOptions, state: &[u8]) -> Result<Scratch, UpdateValidationError> {
        // Random, because two replicas must never share a client id.
        let client = rng::random_u64() & NUMBER_MAX;
        match options.kind {
            DocumentKind::Text => {
                let document = TextDocument::from_document(Document::load(options, client, state)?)?;
                Ok(Scratch::Text(ScratchText::new(document).into()))
            }
            DocumentKind::Sheet => {
                ScratchWorkbook::load(client, state).map(|sheet| Scratch::Workbook(sheet.into()))
            }
        }
    }

    pub(super) fn document(&self) -> &Document {
        match self {
            Scratch::Text(text) => text.document.document(),
            Scratch::Workbook(workbook) => workbook.document.document(),
        }
    }

    pub(super) fn revision(&mut self) -> Result<u64, Problem> {
        self.document().revision().map_err(Problem::corrupt)
    }

    /// Returns true if a failed write may have left a part of its edit behind.
    pub(super) fn has_changed_since(&mut self, revision: u64) -> bool {
        self.revision() != Ok(revision) || self.document().pending_updates().next().is_some()
    }

    /// Applies a remote update.
    pub(super) fn receive(&mut self, update: &[u8]) -> Result<ApplyOutcome, UpdateValidationError> {
        let applied = match self {
            Scratch::Text(text) => text.receive(update),
            Scratch::Workbook(workbook) => workbook.receive(&[update]).pop(),
        };
        applied.unwrap_or(Err(UpdateValidationError::Engine))
    }

    /// Applies an update from an API request. The update must apply cleanly to the current document.
    fn apply_client_update(&mut self, update: &[u8]) -> Result<Vec<u8>, Problem> {
        let refused = |bad| Problem::invalid(format!("the Yjs update was rejected: {bad}"));
        for piece in
            UpdateChunks::new(Bytes::copy_from_slice(update), UpdateLimits::LONG_MESSAGE, PIECE_BYTES)
                .map_err(refused)?
        {
            match self.receive(&piece).map_err(refused)? {
                ApplyOutcome::New | ApplyOutcome::Known => {}
                ApplyOutcome::Cleaned(_) => {
                    return Err(Problem::invalid("the Yjs update contains edits with invalid positions"));
                }
                ApplyOutcome::Waits => {
                    let message = "the update depends on edits that are missing from the document";
                    return Err(Problem::new(ErrorCode::MissingEdits, message));
                }
            }
        }
        Ok(update.to_vec())
    }

    pub(super) fn text(&mut self) -> Option<&mut ScratchText> {
        if let Scratch::Text(text) = self { Some(text) } else { None }
    }

    /// Restores an earlier state as a new edit.
    fn restore(&mut self, state: &[u8], pending: &mut PendingEdit) -> Result<(), Problem> {
        // A backup may contain edits that are missing from the current document.
        if !self.document().state_vector().covers(&Update::measure(state).map_err(Problem::corrupt)?.1) {
            pending.add(vec![self.apply_client_update(state)?])?;
        }
        match self {
            Scratch::Workbook(workbook) => workbook.restore(state, pending),
            Scratch::Text(text) => text
                .restore(state, pending)?
                .map_or(Ok(()), |rest| pending.add(vec![self.apply_client_update(&rest)?])),
        }
    }

    /// Applies a write. `base` is its base revision, unless that is the current one. On error, the edit may
    /// be partially applied.
    pub(super) fn write(
        &mut self,
        mut user: EditorUser,
        write: WriteOp,
        base: Option<&Base>,
        view: Option<&ViewedEdit>,
    ) -> Result<(Value, PendingEdit), Problem> {
        let mut pending =
            PendingEdit { updates: Vec::new(), bytes: 0, begun_at: Instant::now(), cursor: None };
        if let Scratch::Workbook(workbook) = self {
            workbook.document.set_writer(&user.name, None);
            // API clients cannot undo an earlier request, so its undo history would only use memory.
            workbook.document.remove_author(user.id);
        }
        let answer = match (write, &mut *self) {
            (WriteOp::Content(format, _, Some(_)), _) if !format.is_single_sheet() => {
                return Err(Problem::invalid("a sheet name can only be specified for CSV and TSV"));
            }
            (WriteOp::Content(Format::Yjs, update, _) | WriteOp::Revert(Some(update)), _) => {
                pending.add(vec![self.apply_client_update(&update)?])?;
                json!({})
            }
            (WriteOp::Revert(None), _) => return Err(Problem::invalid("a revert needs an author")),
            (WriteOp::Text { text, format, target, .. }, Scratch::Text(scratch))
                if scratch.is_rich(format, &target) =>
            {
                // Rich text is not merged.
                if let Some(base) = base {
                    base.text()?;
                    return Err(Problem::precondition_failed());
                }
                scratch.write_rich(&text, format, &target, &mut pending)?;
                json!({})
            }
            (WriteOp::Text { text, .. }, Scratch::Text(scratch)) => {
                scratch.write(&text, base.map(Base::text).transpose()?, &mut pending)?
            }
            (WriteOp::Commands(commands), Scratch::Text(text)) => {
                text.run(&commands, base, view, &mut pending)?
            }
            (WriteOp::Commands(commands), Scratch::Workbook(workbook)) => workbook
                .with_base(base, |workbook, base| workbook.run(&mut user, &commands, base, &mut pending))?,
            (WriteOp::Values(range, body), Scratch::Workbook(workbook)) => workbook
                .with_base(base, |workbook, base| {
                    workbook.enter_values(&mut user, &range, body, base, &mut pending)
                })?,
            (WriteOp::Command(command), Scratch::Workbook(workbook)) => {
                workbook.with_base(base, |workbook, base| {
                    Ok(json!(workbook.run_command(
                        &mut user,
                        commands::read(&command)?,
                        base,
                        &mut pending
                    )?))
                })?
            }
            (WriteOp::Values(..) | WriteOp::Command(_), Scratch::Text(_)) => return Err(no_cells_error()),
            // No other write can be merged with the edits made since its base.
            _ if base.is_some() => return Err(Problem::precondition_failed()),
            (
                WriteOp::Content(format @ (Format::Csv | Format::Tsv | Format::Xlsx), file, sheet),
                Scratch::Workbook(workbook),
            ) => workbook.replace(user, format, &file, sheet.as_deref().unwrap_or_default(), &mut pending)?,
            (WriteOp::Content(..) | WriteOp::Text { .. }, _) => {
                let message = "a text document can only be replaced with text, Markdown, HTML or JSON, and a \
                    spreadsheet with CSV, TSV or xlsx";
                return Err(Problem::new(ErrorCode::UnsupportedFormat, message));
            }
            (WriteOp::Restore(state), _) => self.restore(&state, &mut pending).map(|()| json!({}))?,
            (WriteOp::Suggestion(anchor, quote), Scratch::Text(text)) => {
                pending.add(anchors::replace(&mut text.document, &anchor, quote)?)?;
                json!({})
            }
            (WriteOp::Suggestion(..), _) => {
                return Err(Problem::invalid("suggestions are only available in text documents"));
            }
        };
        Ok((answer, pending))
    }
}

impl PendingEdit {
    /// Adds updates, unless the edit would be too large for the room.
    pub(super) fn add(&mut self, updates: Vec<Vec<u8>>) -> Result<(), Problem> {
        self.bytes += updates.iter().map(Vec::len).sum::<usize>();
        self.updates.extend(updates);
        if self.bytes > LONG_MESSAGE_BYTES_MAX {
            let message = format!("the edit exceeds the limit of {LONG_MESSAGE_BYTES_MAX} bytes");
            return Err(Problem::too_large(message));
        }
        Ok(())
    }

    /// Rejects further commands once the request has taken too long.
    pub(super) fn check_deadline(&self) -> Result<(), Problem> {
        if self.begun_at.elapsed() >= COMMANDS_DEADLINE {
            return Err(Problem::too_large("the commands took too long: send fewer at a time"));
        }
        Ok(())
    }

    /// Merges all updates into a single update so that they are applied atomically.
    pub(super) fn update(&mut self) -> Result<Bytes, Problem> {
        match self.updates.len() {
            1 => Ok(self.updates.remove(0).into()),
            _ => yrs::merge_updates_v1(&self.updates).map(Bytes::from).map_err(Problem::corrupt),
        }
    }
}

/// Returns the state of a new document after one write.
///
/// # Errors
///
/// Fails if the write is rejected.
pub fn initial_state(options: DocumentOptions, write: WriteOp) -> Result<Bytes, Problem> {
    let mut scratch = Scratch::load(options, &[0, 0]).map_err(Problem::corrupt)?;
    scratch.write(EditorUser::writer(""), write, None, None)?;
    Ok(scratch.document().encode_since(&Default::default()).map_err(Problem::corrupt)?.into())
}

pub(super) fn no_cells_error() -> Problem {
    Problem::new(ErrorCode::NotASheet, "text documents have no cells")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn undo_history_does_not_accumulate_across_requests() {
        let command = |number: u32| json!({ "do": "set_values", "range": "A1", "values": [[number]] });
        let writes: [&dyn Fn(u32) -> WriteOp; 4] = [
            &|number| WriteOp::Commands(vec![command(number)]),
            &|number| WriteOp::Command(command(number)),
            &|number| WriteOp::Values("A1".into(), json!({ "values": [[number]] })),
            &|number| WriteOp::Content(Format::Csv, number.to_string().into(), None),
        ];
        for (position, write) in writes.into_iter().enumerate() {
            let state = initial_state(DocumentKind::Sheet.into(), write(0)).unwrap();
            let mut scratch = Scratch::load(DocumentKind::Sheet.into(), &state).unwrap();
            for number in 1..=3 {
                scratch.write(EditorUser::writer("Script"), write(number), None, None).unwrap();
            }
            let Scratch::Workbook(workbook) = &mut scratch else { unreachable!() };
            workbook.document.undo().unwrap();
            assert!(!workbook.document.can_undo(), "write {position}");
        }
    }
}
