//! API writes to text documents.

use rustidocs_document::history::restore::restoring;
use rustidocs_document::text::{self, with_lf};
use rustidocs_document::update::walk::Id;
use rustidocs_document::{BadUpdate, Document, DocumentOptions, READ_ONLY_CLIENT, TextDocument};
use rustidocs_editor::text::{apply_to_text, check_plain};
use rustidocs_runtime::rng;
use rustidocs_runtime::time::now_ms;
use serde_json::{Value, json};
use shared::protocol::StateVector;
use shared::protocol::state_vector::{ClientId, FIRST_RESERVED_CLIENT};

use super::read_marks::{ReadMark, ReadMarks};
use super::scratch::PendingEdit;
use super::shapes::{CommandResult, CommandResults};
use super::{Problem, commands};
use crate::room::save::changes::Change;
use crate::room::save::foreign;
use crate::room::save::merge::Written;

/// A text. What people have typed since a program read it stays when the program writes it.
pub(super) struct ScratchText {
    pub(super) document: TextDocument,
    /// The states in which programs have read it. The writer sets them before a new text comes.
    pub(super) seen: ReadMarks,
    /// What the last call has told its program. The writer takes it.
    pub(super) mark: Option<ReadMark>,
}

impl ScratchText {
    pub(super) fn load(
        options: DocumentOptions,
        client: ClientId,
        state: &[u8],
    ) -> Result<ScratchText, BadUpdate> {
        let document =
            TextDocument::of(Document::load(options, client, state)?).map_err(|_| BadUpdate::Engine)?;
        Ok(ScratchText { document, seen: ReadMarks::default(), mark: None })
    }

    pub(super) fn run(&mut self, request: Value, pending: &mut PendingEdit) -> Result<Value, Problem> {
        let mut results = Vec::new();
        for (pointer, command) in commands::list(request)? {
            results.push(self.command(&command, pending).map_err(|problem| problem.within(&pointer))?);
        }
        Ok(json!(CommandResults { results }))
    }

    fn command(&mut self, json: &Value, pending: &mut PendingEdit) -> Result<CommandResult, Problem> {
        pending.check_time()?;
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
        check_plain(&self.document)?;
        let written = std::str::from_utf8(bytes).map_err(|_| Problem::invalid("the text is not UTF-8"))?;
        let (current, now_ms) = (self.document.visible().to_string(), now_ms());
        // The merge needs a first change, also if nobody has typed.
        let seen = std::mem::take(&mut self.seen);
        let typed = Change::typed(seen.text.as_deref().unwrap_or(&current), &current, now_ms);
        let is_edited = !typed.hunks.is_empty();
        let known: Vec<Change> = [typed].into_iter().chain(seen.changes).collect();
        let changes = if is_conditional { &[][..] } else { &known };
        let (text, hunks) =
            Written { text: &with_lf(written), current: &current, changes, is_edited, now_ms }.merge();
        let update = foreign::update(&mut self.document, &text, &hunks);
        pending.add(vec![update.ok_or_else(|| Problem::damaged("the text cannot be changed"))?])?;
        let change = Change { at_ms: now_ms, is_set: true, bytes: text.len(), hunks };
        self.mark = Some(ReadMark { read: current, written: Some((text, change)) });
        Ok(())
    }

    /// A plain text is changed only where it differs, so that carets and the letters of others keep their
    /// places. Returns the update for all else, which is still to be applied.
    pub(super) fn restore(
        &mut self,
        state: &[u8],
        pending: &mut PendingEdit,
    ) -> Result<Option<Vec<u8>>, Problem> {
        let earlier = TextDocument::load(READ_ONLY_CLIENT, state).map_err(Problem::damaged)?;
        let is_plain = has_plain_content(&earlier)? && has_plain_content(&self.document)?;
        if is_plain {
            let (text, current) = (earlier.visible().to_string(), self.document.visible().to_string());
            let (text, hunks) =
                Written { text: &text, current: &current, changes: &[], is_edited: false, now_ms: 0 }.merge();
            let update = foreign::update(&mut self.document, &text, &hunks);
            pending.add(vec![update.ok_or_else(|| Problem::damaged("the text cannot be changed"))?])?;
        }
        let document = self.document.document();
        if !is_plain || document.others() + earlier.document().others() > 0 {
            let current = document.encode_since(&StateVector::new()).map_err(Problem::damaged)?;
            let first = Id { client: rng::random_u64() % FIRST_RESERVED_CLIENT, clock: 0 };
            let update = restoring(&current, state, first, is_plain.then_some(text::CONTENT))
                .map_err(Problem::damaged)?;
            return Ok(Some(update));
        }
        Ok(None)
    }
}

/// Returns true if the root `content` has only letters that typing could write: no formats, and no `\r`.
fn has_plain_content(text: &TextDocument) -> Result<bool, Problem> {
    let contents = text::contents(text.document()).map_err(Problem::damaged)?;
    let is_letters = contents.is_none_or(|contents| {
        contents
            .types()
            .get(text::CONTENT)
            .is_none_or(|content| content.as_str() == Some(&text.visible().to_string()))
    });
    Ok(is_letters && !text.visible().to_string().contains('\r'))
}
