//! Texts for programs.

use std::collections::VecDeque;

use rustidocs_document::text::{self, with_lf};
use rustidocs_document::{BadUpdate, Document, DocumentOptions, TextDocument, rich};
use rustidocs_editor::text::{apply_to_text, check_plain};
use serde_json::{Value, json};
use shared::protocol::state_vector::ClientId;
use shared::rt::time::now_ms;

use super::call::Format;
use super::replica::Made;
use super::shapes::{CommandResult, CommandResults};
use super::{Problem, commands};
use crate::catalog::CatalogError;
use crate::export;
use crate::save::changes::Change;
use crate::save::foreign;
use crate::save::merge::Written;

/// Most changes between texts that programs have read, and most bytes in them.
const CHANGES_MAX: usize = 64;
const CHANGES_BYTES_MAX: usize = 1024 * 1024;

/// A text, with the states in which programs have read it. A new text is merged as the difference from the
/// one that it is most like. So what people have typed since the program read the text stays.
pub(super) struct TextReplica {
    pub(super) document: TextDocument,
    /// The text that a program has read or written last.
    seen: Option<String>,
    /// The changes that lead back from there, the newest first.
    changes: VecDeque<Change>,
}

impl TextReplica {
    pub(super) fn load(
        options: DocumentOptions,
        client: ClientId,
        state: &[u8],
    ) -> Result<TextReplica, BadUpdate> {
        let document =
            TextDocument::of(Document::load(options, client, state)?).map_err(|_| BadUpdate::Engine)?;
        Ok(TextReplica { document, seen: None, changes: VecDeque::new() })
    }

    /// Returns the document in a format, or `None` if it does not have that one.
    pub(super) fn export(&mut self, format: Format) -> Result<Option<String>, Problem> {
        let document = self.document.document();
        let may_be_rich =
            document.others() > 0 && matches!(format, Format::Markdown | Format::Html | Format::Json);
        let rich = if may_be_rich { rich::read(document).map_err(Problem::damaged)? } else { None };
        let exported = match (format, rich) {
            (Format::Markdown, Some(rich)) => rich.to_markdown(),
            (Format::Html, Some(rich)) => rich.to_html(),
            (Format::Json, Some(rich)) => serde_json::to_string(&rich).map_err(Problem::damaged)?,
            (Format::Text | Format::Markdown, _) => text::plain(document).map_err(Problem::damaged)?,
            (Format::Json, None) => {
                export::export(document, export::Format::Json).map_err(CatalogError::from)?
            }
            _ => return Ok(None),
        };
        self.see();
        Ok(Some(exported))
    }

    pub(super) fn run(&mut self, request: Value, made: &mut Made) -> Result<Value, Problem> {
        let mut results = Vec::new();
        for (pointer, command) in commands::list(request)? {
            results.push(self.command(&command, made).map_err(|problem| problem.within(&pointer))?);
        }
        Ok(json!(CommandResults { results }))
    }

    fn command(&mut self, json: &Value, made: &mut Made) -> Result<CommandResult, Problem> {
        made.check_time()?;
        let command = commands::read(json)?;
        let outcome = apply_to_text(&mut self.document, command)?;
        made.add(outcome.updates)?;
        Ok(CommandResult { places: Some(outcome.places), ..CommandResult::default() })
    }

    pub(super) fn replace(
        &mut self,
        bytes: &[u8],
        is_conditional: bool,
        made: &mut Made,
    ) -> Result<(), Problem> {
        check_plain(&self.document)?;
        let written = std::str::from_utf8(bytes).map_err(|_| Problem::invalid("the text is not UTF-8"))?;
        let (current, now_ms) = (self.document.visible().to_string(), now_ms());
        // The merge needs a first change, also if nobody has typed.
        let typed = Change::typed(self.seen.as_deref().unwrap_or(&current), &current, now_ms);
        let is_edited = !typed.hunks.is_empty();
        let known: Vec<Change> = [typed].into_iter().chain(self.changes.iter().cloned()).collect();
        let changes = if is_conditional { &[][..] } else { &known };
        let (text, hunks) =
            Written { text: &with_lf(written), current: &current, changes, is_edited, now_ms }.merge();
        self.see();
        let update = foreign::update(&mut self.document, &text, &hunks);
        made.add(vec![update.ok_or_else(|| Problem::damaged("the text cannot be changed"))?])?;
        self.remember(Change { at_ms: now_ms, is_set: true, bytes: text.len(), hunks });
        self.seen = Some(text);
        Ok(())
    }

    /// Records that a program has the current text.
    fn see(&mut self) {
        let current = self.document.visible().to_string();
        if let Some(before) = self.seen.take() {
            self.remember(Change::typed(&before, &current, now_ms()));
        }
        self.seen = Some(current);
    }

    fn remember(&mut self, change: Change) {
        if !change.hunks.is_empty() {
            self.changes.push_front(change);
        }
        let mut bytes = 0;
        let fits = |change: &&Change| {
            bytes += change.hunks.iter().map(|hunk| size_of_val(hunk) + hunk.deleted.len()).sum::<usize>();
            bytes <= CHANGES_BYTES_MAX
        };
        self.changes.truncate(self.changes.iter().take(CHANGES_MAX).take_while(fits).count());
    }
}
