//! Passes web client commands to the editor and reports the results.

use bytes::Bytes;
use rustidocs_calc::view::print::PrintedPage;
use rustidocs_document::users::Author;
use rustidocs_document::users::collaborator::without_guest_mark;
use rustidocs_editor::outcome::ClipboardContent;
use rustidocs_editor::reference::SheetScope;
use rustidocs_editor::{Command, CommandNotice, CommandOutcome, Gesture, Operation, RangeRef};
use rustidocs_sheet::SheetEdit;
use rustidocs_sheet::document::changes::PARTIAL;
use shared::limits::{DOCUMENT_BYTES_MAX, LONG_MESSAGE_BYTES_MAX};
use shared::protocol::StateVector;

use super::super::request::RequestError;
use super::super::view_update::{ClipboardFormats, NoticeView};
use super::view_updates::pair;
use super::{SheetClientId, SheetSession};

/// Maximum number of bytes that an ordinary command can add to a document.
const COMMAND_BYTES_MAX: usize = 8 * 1024 * 1024;

impl SheetSession {
    /// Executes command number `n`.
    pub(super) fn command(
        &mut self,
        from: SheetClientId,
        n: u64,
        layout_id: Option<u64>,
        mut command: Command,
    ) -> Result<(), RequestError> {
        if let Some(seen) = layout_id {
            self.layouts.rebase(&mut command, seen, self.document.workbook())?;
        }
        if self.clients.get(&from).is_some_and(|client| client.user.can_write()) {
            self.check_capacity(&command.operation)?;
        }

        let Some(client) = self.clients.get_mut(&from) else { return Ok(()) };
        // The web client shows the typed text until it receives a cell update, so send one even if nothing
        // changed.
        if let Operation::Type { cell, .. } = &command.operation
            && *client.sheet == *command.sheet
            && let Ok(at) = SheetScope::new(self.document.workbook(), &command.sheet)?.cell(cell)
        {
            client.invalidate_cell(at);
        }

        client.stale.view |= matches!(command.operation, Operation::Gesture(Gesture::EnterCells { .. }));

        let is_restoring = matches!(command.operation, Operation::Gesture(Gesture::RestoreFilter(_)));
        let outcome =
            match rustidocs_editor::apply(&mut self.document, &self.values, &mut client.user, command) {
                // Ignore errors from an automatic restore: the user did not request it, and the table may
                // have been deleted in the meantime.
                Err(_) if is_restoring => return Ok(()),
                outcome => outcome?,
            };

        let CommandOutcome { edit, selection, notices, copied, pages, is_filtered_anew, .. } = outcome;
        if let Some(selection) = selection {
            client.stale.select = Some([pair(selection.active), pair(selection.extent)]);
        }
        if let Some(ClipboardContent { text, html }) = copied {
            client.stale.copied = Some(ClipboardFormats { n, text, html, pages: Vec::new() });
        }
        if let Some(pages) = pages {
            let pages = pages.iter().map(PrintedPage::svg).collect();
            client.stale.copied =
                Some(ClipboardFormats { n, text: String::new(), html: String::new(), pages });
        }
        if is_filtered_anew {
            client.stale.tables.own_filters = Some(client.user.saved_filters(self.document.workbook()));
            client.stale.invalidate_all();
        }

        for notice in notices {
            let (n, code, message) = match notice {
                CommandNotice::Replaced { cells, hidden } => {
                    client.stale.replaced = Some([cells, hidden]);
                    continue;
                }
                CommandNotice::Partial => (0, "partial", PARTIAL.to_owned()),
                CommandNotice::Emptied(cells) => (0, "emptied", format!("{cells} cells were cleared")),
                CommandNotice::Removed(rows) => (n, "removed", rows.to_string()),
                CommandNotice::Extended(total) => (n, "extended", total.name()),
                CommandNotice::Unlisted => {
                    (n, "unlisted", "the value was entered, but is not in the cell's dropdown list".into())
                }
            };
            client.notify(NoticeView { n, code, message });
        }

        let mut author = client.author.clone();
        author.name.get_or_insert_with(|| without_guest_mark(&client.user.name).to_owned());
        self.publish(edit, &author);
        Ok(())
    }

    /// Rejects an operation that might exceed the document size limit.
    fn check_capacity(&mut self, operation: &Operation) -> Result<(), RequestError> {
        let bytes = match operation {
            Operation::Gesture(Gesture::Undo | Gesture::Redo) => return Ok(()),
            other if !other.is_edit() => return Ok(()),
            Operation::Paste { range: RangeRef::Corners([one, other]), text, .. } if one == other => {
                COMMAND_BYTES_MAX + 4 * text.len()
            }
            Operation::Paste { .. }
            | Operation::DuplicateSheet { .. }
            | Operation::PaintFormat { .. }
            | Operation::Autofill { .. }
            | Operation::Replace { .. }
            | Operation::Gesture(
                Gesture::Fill { .. }
                | Gesture::AutofillDown { .. }
                | Gesture::TypeInto { .. }
                | Gesture::EnterCells { .. }
                | Gesture::AutoSum { .. },
            ) => LONG_MESSAGE_BYTES_MAX,
            _ => COMMAND_BYTES_MAX,
        };

        if self.bytes + bytes > DOCUMENT_BYTES_MAX {
            // Undone or overwritten edits only count toward the size until the document is re-encoded.
            self.bytes = self.encode_missing_edits(&StateVector::new()).ok_or(RequestError::Full)?.len();
        }
        if self.bytes + bytes > DOCUMENT_BYTES_MAX { Err(RequestError::Full) } else { Ok(()) }
    }

    /// Queues an edit's updates for the room, and displays its changes.
    fn publish(&mut self, edit: SheetEdit, author: &Author) {
        self.made += edit.updates.len() as u64;
        self.bytes += edit.updates.iter().map(Vec::len).sum::<usize>();
        self.edits.extend(edit.updates.into_iter().map(|update| (Bytes::from(update), author.clone())));
        self.on_changes(&edit.changes);
    }
}
