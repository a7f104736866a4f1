//! API writes to text documents.

use rustidocs_document::history::restore::restore_update;
use rustidocs_document::text::{self, normalize_newlines};
use rustidocs_document::update::parser::Id;
use rustidocs_document::{Document, DocumentOptions, READ_ONLY_CLIENT, TextDocument, UpdateValidationError};
use rustidocs_editor::text::{apply_to_text, check_plain_text};
use rustidocs_runtime::rng;
use rustidocs_runtime::time::now_ms;
use serde_json::{Value, json};
use shared::protocol::StateVector;
use shared::protocol::state_vector::{ClientId, FIRST_RESERVED_CLIENT};

use super::read_marks::{ReadMark, ReadMarks};
use super::schemas::{CommandResult, CommandResults};
use super::scratch::PendingEdit;
use super::{Problem, commands};
use crate::room::save::changes::SnapshotDiff;
use crate::room::save::external_write;
use crate::room::save::merge::ExternalWrite;

/// A scratch copy of a text document. API writes preserve any text that users have typed since the client
/// read the document.
pub(super) struct ScratchText {
    pub(super) document: TextDocument,
    /// The versions of the text that API clients have read. The writer sets this before applying new text.
    pub(super) seen: ReadMarks,
    /// The version of the text that the last call exposed to its client. Consumed by the writer.
    pub(super) mark: Option<ReadMark>,
}

impl ScratchText {
    pub(super) fn load(
        options: DocumentOptions,
        client: ClientId,
        state: &[u8],
    ) -> Result<ScratchText, UpdateValidationError> {
        let document = TextDocument::from_document(Document::load(options, client, state)?)
            .map_err(|_| UpdateValidationError::Engine)?;
        Ok(ScratchText { document, seen: ReadMarks::default(), mark: None })
    }

    pub(super) fn run(&mut self, request: Value, pending: &mut PendingEdit) -> Result<Value, Problem> {
        let mut results = Vec::new();
        for (pointer, command) in commands::split_commands(request)? {
            results
                .push(self.run_command(&command, pending).map_err(|problem| problem.with_pointer(&pointer))?);
        }
        Ok(json!(CommandResults { results }))
    }

    fn run_command(&mut self, json: &Value, pending: &mut PendingEdit) -> Result<CommandResult, Problem> {
        pending.check_deadline()?;
        let command = commands::read(json)?;
        let outcome = apply_to_text(&mut self.document, command)?;
        pending.add(outcome.updates)?;
        Ok(CommandResult { places: Some(outcome.places), ..CommandResult::default() })
    }

    pub(super) fn replace(
        &mut self,
        bytes: &[u8],
        is_conditional: bool,
        pending: &mut PendingEdit,
    ) -> Result<(), Problem> {
        check_plain_text(&self.document)?;
        let written =
            std::str::from_utf8(bytes).map_err(|_| Problem::invalid("the text is not valid UTF-8"))?;
        let (current, now_ms) = (self.document.visible().to_string(), now_ms());
        // The merge requires an initial diff, even if no user has edited the text.
        let seen = std::mem::take(&mut self.seen);
        let typed = SnapshotDiff::from_typing(seen.text.as_deref().unwrap_or(&current), &current, now_ms);
        let is_edited = !typed.hunks.is_empty();
        let known: Vec<SnapshotDiff> = [typed].into_iter().chain(seen.changes).collect();
        let changes = if is_conditional { &[][..] } else { &known };
        let (text, hunks) = ExternalWrite {
            text: &normalize_newlines(written),
            current: &current,
            changes,
            is_edited,
            now_ms,
        }
        .merge();
        let update = external_write::update(&mut self.document, &text, &hunks);
        pending.add(vec![update.ok_or_else(|| Problem::corrupt("failed to edit the text"))?])?;
        let change = SnapshotDiff { at_ms: now_ms, is_set: true, bytes: text.len(), hunks };
        self.mark = Some(ReadMark { read: current, written: Some((text, change)) });
        Ok(())
    }

    /// Restores plain text by applying a minimal diff, so carets and other users' characters keep their
    /// positions. For all other content, returns an update that the caller must apply.
    pub(super) fn restore(
        &mut self,
        state: &[u8],
        pending: &mut PendingEdit,
    ) -> Result<Option<Vec<u8>>, Problem> {
        let earlier = TextDocument::load(READ_ONLY_CLIENT, state).map_err(Problem::corrupt)?;
        let is_plain = has_plain_content(&earlier)? && has_plain_content(&self.document)?;
        if is_plain {
            let (text, current) = (earlier.visible().to_string(), self.document.visible().to_string());
            let (text, hunks) =
                ExternalWrite { text: &text, current: &current, changes: &[], is_edited: false, now_ms: 0 }
                    .merge();
            let update = external_write::update(&mut self.document, &text, &hunks);
            pending.add(vec![update.ok_or_else(|| Problem::corrupt("failed to edit the text"))?])?;
        }
        let document = self.document.document();
        if !is_plain || document.non_text_block_count() + earlier.document().non_text_block_count() > 0 {
            let current = document.encode_since(&StateVector::new()).map_err(Problem::corrupt)?;
            let first = Id { client: rng::random_u64() % FIRST_RESERVED_CLIENT, clock: 0 };
            let update = restore_update(&current, state, first, is_plain.then_some(text::CONTENT))
                .map_err(Problem::corrupt)?;
            return Ok(Some(update));
        }
        Ok(None)
    }
}

/// Returns true if the `content` root contains only plain text, with no formatting and no `\r`.
fn has_plain_content(text: &TextDocument) -> Result<bool, Problem> {
    let contents = text::contents(text.document()).map_err(Problem::corrupt)?;
    let is_letters = contents.is_none_or(|contents| {
        contents
            .types()
            .get(text::CONTENT)
            .is_none_or(|content| content.as_str() == Some(&text.visible().to_string()))
    });
    Ok(is_letters && !text.visible().to_string().contains('\r'))
}
