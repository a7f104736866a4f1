//! API writes to text documents.

use rustidocs_document::history::restore::restore_update;
use rustidocs_document::rich::{Placement, RichTextNode, RootChoice};
use rustidocs_document::text::{self, normalize_newlines};
use rustidocs_document::update::parser::Id;
use rustidocs_document::{READ_ONLY_CLIENT, TextDocument};
use rustidocs_editor::text::{apply_to_text, check_plain_text};
use rustidocs_files::Format;
use rustidocs_runtime::rng;
use serde_json::{Value, json};
use shared::error_code::ErrorCode;
use shared::protocol::StateVector;
use shared::protocol::state_vector::FIRST_RESERVED_CLIENT;

use super::schemas::{CommandResult, ReplaceResult};
use super::scratch::PendingEdit;
use super::{Problem, commands};
use crate::room::save::changes::{Hunk, hunks};
use crate::room::save::external_write;
use crate::room::save::three_way::{Merged, OnConflict, merge};

/// A scratch copy of a text document.
pub(super) struct ScratchText {
    pub(super) document: TextDocument,
}

impl ScratchText {
    pub(super) fn run(&mut self, commands: &[Value], pending: &mut PendingEdit) -> Result<Value, Problem> {
        commands::run_all(commands, pending, |command, pending| {
            let outcome = apply_to_text(&mut self.document, command)?;
            pending.add(outcome.updates)?;
            Ok(CommandResult { places: Some(outcome.places), ..CommandResult::default() })
        })
    }

    /// Applies the changes between `base`, which defaults to the current text, and `written`.
    pub(super) fn write(
        &mut self,
        written: &str,
        base: Option<&str>,
        pending: &mut PendingEdit,
    ) -> Result<Value, Problem> {
        check_plain_text(&self.document)?;
        let current = self.document.visible().to_string();
        let written = normalize_newlines(written);
        let Merged { text, hunks, conflicts } =
            merge(base.unwrap_or(&current), &current, &written, OnConflict::Reject);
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
        let content = match format {
            Format::Markdown => RichTextNode::from_markdown(text)?,
            Format::Html => RichTextNode::from_html(text)?,
            Format::Json => serde_json::from_str(text).map_err(Problem::invalid)?,
            _ => return Err(Problem::invalid("rich text must be Markdown, HTML or ProseMirror JSON")),
        };
        pending.add(Vec::from_iter(self.document.write_rich(target, Placement::All, &content)?))
    }

    fn apply(&mut self, text: &str, hunks: &[Hunk], pending: &mut PendingEdit) -> Result<(), Problem> {
        let update = external_write::update(&mut self.document, text, hunks);
        pending.add(vec![update.ok_or_else(|| Problem::corrupt("failed to edit the text"))?])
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
            self.apply(&text, &hunks(&current, &text), pending)?;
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
