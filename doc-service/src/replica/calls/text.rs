//! API writes to text documents.

use rustidocs_document::history::restore::restore_update;
use rustidocs_document::rich::{Placement, RichFormat, RichTextNode, RootChoice};
use rustidocs_document::text::{self, normalize_newlines};
use rustidocs_document::update::parser::Id;
use rustidocs_document::{ApplyOutcome, READ_ONLY_CLIENT, TextDocument, UpdateValidationError};
use rustidocs_editor::text::{apply_to_text, check_plain_text};
use rustidocs_files::Format;
use rustidocs_runtime::rng;
use serde_json::{Value, json};
use shared::error_code::ErrorCode;
use shared::protocol::StateVector;
use shared::protocol::state_vector::FIRST_RESERVED_CLIENT;

use super::call::Base;
use super::rebase::{Alignment, Offsets, TextChange, TextChanges, ViewedEdit};
use super::schemas::{CommandResult, ReplaceResult};
use super::scratch::PendingEdit;
use super::{Problem, commands};
use crate::room::save::changes::{self, Hunk};
use crate::room::save::three_way::{Merged, edits, merge};

/// A scratch copy of a text document.
pub(super) struct ScratchText {
    pub(super) document: TextDocument,
    /// The changes made by other users and by commands, through which offsets are mapped.
    pub(super) changes: TextChanges,
}

impl ScratchText {
    pub(super) fn new(document: TextDocument) -> ScratchText {
        ScratchText { document, changes: TextChanges::default() }
    }

    /// Applies a remote update.
    pub(super) fn receive(&mut self, update: &[u8]) -> Option<Result<ApplyOutcome, UpdateValidationError>> {
        let before = self.revision();
        let old = self.document.text_without_embeds();
        let had_embeds = old.len() != self.document.visible().len();
        let (mut delta, mut results) = self.document.apply(&[update]);

        // The delta counts embeds, but the offsets of API clients do not.
        let new = self.document.text_without_embeds();
        if had_embeds || new.len() != self.document.visible().len() {
            delta = text::delta::diff(&old, &new.to_string());
        }
        if let (Ok(before), Ok(after)) = (before, self.revision()) {
            self.changes.record(TextChange { before, after, alignment: Alignment::from_delta(&delta) });
        }
        results.pop()
    }

    /// Runs commands. `base` is their base revision, unless that is the current one.
    pub(super) fn run(
        &mut self,
        commands: &[Value],
        base: Option<&Base>,
        view: Option<&ViewedEdit>,
        pending: &mut PendingEdit,
    ) -> Result<Value, Problem> {
        let before = self.revision()?;
        let mut offsets = self.offsets(base, view, before)?;
        let mut change = Some(Alignment::unchanged());
        let results = commands::run_all(commands, pending, |mut command, pending| {
            offsets.map(&mut command, &self.document)?;
            let outcome = apply_to_text(&mut self.document, command)?;
            pending.add(outcome.updates)?;
            match outcome.splices {
                Some(splices) => {
                    offsets.record(&splices)?;
                    change = change.take().map(|earlier| earlier.then(&Alignment::from_splices(&splices)));
                }
                // Only edits to plain text can be compared with the edits made since the base.
                None if base.is_some() => return Err(Problem::precondition_failed()),
                None => change = None,
            }
            Ok(CommandResult { places: Some(outcome.places), ..CommandResult::default() })
        })?;

        let after = self.revision()?;
        if let Some(alignment) = change {
            self.changes.record(TextChange { before, after, alignment });
        }
        if let Some(view) = view {
            view.record(after, offsets.common_prefix());
        }
        Ok(results)
    }

    fn offsets(
        &mut self,
        base: Option<&Base>,
        view: Option<&ViewedEdit>,
        now: u64,
    ) -> Result<Offsets, Problem> {
        if let Some(base) = base {
            let alignment = base.hash().and_then(|base| self.changes.between(base, now));
            return alignment.map(Offsets::from_base).ok_or_else(Problem::unknown_base);
        }
        let Some(seen) = view.and_then(ViewedEdit::before) else { return Ok(Offsets::within(usize::MAX)) };
        let unchanged = self.changes.between(seen.revision, now).map_or(0, |since| since.common_prefix());
        Ok(Offsets::within(unchanged.min(seen.common_prefix)))
    }

    fn revision(&self) -> Result<u64, Problem> {
        self.document.document().revision().map_err(Problem::corrupt)
    }

    /// Applies the changes between `base`, which defaults to the current text, and `written`.
    pub(super) fn write(
        &mut self,
        written: &str,
        base: Option<&str>,
        pending: &mut PendingEdit,
    ) -> Result<Value, Problem> {
        check_plain_text(&self.document)?;
        let current = self.document.text_without_embeds().to_string();
        let written = normalize_newlines(written);
        let Merged { text, hunks, conflicts } = merge(base.unwrap_or(&current), &current, &written);
        if !conflicts.is_empty() {
            let message = "someone else has changed the same text since you read it: read it again and retry";
            return Err(Problem { conflicts, ..Problem::new(ErrorCode::EditConflict, message) });
        }
        self.apply(&text, &hunks, pending)?;
        Ok(json!(ReplaceResult { merged: (text != written).then_some(true), not_kept: None }))
    }

    /// Returns true if a whole text in this format replaces rich text.
    pub(super) fn is_rich(&self, format: Format, target: &RootChoice) -> bool {
        matches!(format, Format::Html | Format::Json)
            || *target != RootChoice::default()
            || format == Format::Markdown && check_plain_text(&self.document).is_err()
    }

    pub(super) fn write_rich(
        &mut self,
        text: &str,
        format: Format,
        target: &RootChoice,
        pending: &mut PendingEdit,
    ) -> Result<(), Problem> {
        let (content, format) = match format {
            Format::Markdown => (RichTextNode::from_markdown(text)?, RichFormat::Markdown),
            Format::Html => (RichTextNode::from_html(text)?, RichFormat::Html),
            Format::Json => (serde_json::from_str(text).map_err(Problem::invalid)?, RichFormat::Json),
            _ => return Err(Problem::invalid("rich text must be Markdown, HTML or ProseMirror JSON")),
        };
        pending.add(Vec::from_iter(self.document.write_rich(target, Placement::All, &content, format)?))
    }

    fn apply(&mut self, text: &str, hunks: &[Hunk], pending: &mut PendingEdit) -> Result<(), Problem> {
        pending.add(Vec::from_iter(changes::apply(&mut self.document, text, hunks)?))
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
            let text = earlier.visible().to_string();
            let current = self.document.visible().to_string();
            self.apply(&text, &edits(&current, &text), pending)?;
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
