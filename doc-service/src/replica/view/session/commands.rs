//! Hands the commands of browsers to the editor, and tells them the outcome.

use bytes::Bytes;
use rustidocs_calc::view::paper::Page;
use rustidocs_document::people::Author;
use rustidocs_editor::outcome::ClipboardContent;
use rustidocs_editor::reference::Scope;
use rustidocs_editor::{Command, Notice, Operation, Outcome, RangeRef, TableOperation};
use rustidocs_sheet::Edit;
use rustidocs_sheet::document::changes::PARTIAL;
use shared::limits::{DOCUMENT_BYTES_MAX, LONG_MESSAGE_BYTES_MAX};
use shared::protocol::StateVector;

use super::super::request::RequestError;
use super::super::tables::KeptFilter;
use super::super::view_update::{Forms, ShownNotice};
use super::view_updates::pair;
use super::{SheetClientId, SheetSession};

/// Room in the document that an ordinary command needs at most, bytes.
const COMMAND_BYTES_MAX: usize = 8 * 1024 * 1024;

impl SheetSession {
    /// Carries out the command with the number `n`.
    pub(super) fn command(
        &mut self,
        from: SheetClientId,
        n: u64,
        command: Command,
    ) -> Result<(), RequestError> {
        if self.clients.get(&from).is_some_and(|client| client.user.may_write()) {
            self.check_room(&command.operation)?;
        }
        let Some(client) = self.clients.get_mut(&from) else { return Ok(()) };
        // The browser shows a typed text until it hears of the cell, also if nothing has changed.
        if let Operation::Type { at, .. } = &command.operation
            && *client.sheet == *command.sheet
            && let Ok(at) = Scope::new(self.document.workbook(), &command.sheet)?.cell(at)
        {
            client.touch(at);
        }
        let is_restoring = matches!(command.operation, Operation::Table(TableOperation::Restore(_)));
        let outcome =
            match rustidocs_editor::apply(&mut self.document, &self.values, &mut client.user, command) {
                // The person has not asked for it, and somebody may have deleted the table meanwhile.
                Err(_) if is_restoring => return Ok(()),
                outcome => outcome?,
            };
        let Outcome { edit, selection, notices, copied, pages, is_filtered_anew } = outcome;
        if let Some(selection) = selection {
            client.stale.select = Some([pair(selection.active), pair(selection.extent)]);
        }
        if let Some(ClipboardContent { text, html }) = copied {
            client.stale.copied = Some(Forms { n, text, html, pages: Vec::new() });
        }
        if let Some(pages) = pages {
            let pages = pages.iter().map(Page::svg).collect();
            client.stale.copied = Some(Forms { n, text: String::new(), html: String::new(), pages });
        }
        if is_filtered_anew {
            let own = KeptFilter::all(self.document.workbook(), &client.user.own_filters);
            client.stale.tables.own_filters = Some(own);
            client.stale.all();
        }
        for notice in notices {
            let (n, code, words) = match notice {
                Notice::Replaced { cells, hidden } => {
                    client.stale.replaced = Some([cells, hidden]);
                    continue;
                }
                Notice::Partial => (0, "partial", PARTIAL.to_owned()),
                Notice::Emptied(cells) => (0, "emptied", format!("{cells} cells were emptied")),
                Notice::Extended(total) => (0, "extended", total.name()),
                Notice::Unlisted => {
                    (n, "unlisted", "the text is not in the cell's list, but was entered".into())
                }
            };
            client.tell(ShownNotice { n, code, words });
        }
        let mut author = client.author.clone();
        author.name.get_or_insert_with(|| client.user.name.clone());
        self.publish(edit, &author);
        Ok(())
    }

    /// Refuses an operation for which the document may have no room.
    fn check_room(&mut self, operation: &Operation) -> Result<(), RequestError> {
        let bytes = match operation {
            Operation::Undo | Operation::Redo => return Ok(()),
            other if !other.is_edit() => return Ok(()),
            Operation::Paste { range: RangeRef::Corners([one, other]), text, .. } if one == other => {
                COMMAND_BYTES_MAX + 4 * text.len()
            }
            Operation::Paste { .. }
            | Operation::Fill { .. }
            | Operation::Replace { .. }
            | Operation::Table(TableOperation::Autofill { .. }) => LONG_MESSAGE_BYTES_MAX,
            _ => COMMAND_BYTES_MAX,
        };
        if self.bytes + bytes > DOCUMENT_BYTES_MAX {
            // Edits that were taken back or typed over count only until the document is encoded again.
            self.bytes = self.missing(&StateVector::new()).ok_or(RequestError::Full)?.len();
        }
        if self.bytes + bytes > DOCUMENT_BYTES_MAX { Err(RequestError::Full) } else { Ok(()) }
    }

    /// Queues the updates of an edit for the room, and shows its changes.
    fn publish(&mut self, edit: Edit, author: &Author) {
        self.made += edit.updates.len() as u64;
        self.bytes += edit.updates.iter().map(Vec::len).sum::<usize>();
        self.edits.extend(edit.updates.into_iter().map(|update| (Bytes::from(update), author.clone())));
        self.changed(&edit.changes);
    }
}
