//! The bridge between the GTK buffer and the document replica.
//!
//! A local edit is applied to the replica inside the buffer's signal handler, before GTK changes the buffer,
//! so no other edit can invalidate a position before it is used. Remote edits are applied to the buffer as
//! insertions and deletions, never as a full replacement.

use std::cell::{Cell, RefCell};
use std::ops::Range;
use std::rc::Rc;

use bytes::Bytes;
use gtk::prelude::*;
use relm4::gtk;
use rustidocs_document::TextDocument;
use rustidocs_document::guard::EnginePanic;
use rustidocs_document::text::VisibleText;
use rustidocs_markdown::{Splice, fit_to_table, keep_caret_in_cell};
use shared::limits::DOCUMENT_BYTES_MAX;
use sourceview5::Buffer;

use super::passage::{Passage, RestartPoint};
use crate::session::DocumentHandle;
use crate::session::collaborator::Caret;
use crate::session::outgoing::OutgoingEdits;
use crate::session::replica::{TextReplica, UndoOutcome, ViewChange};
use crate::ui::weak;

/// A buffer and its replica, which always have the same text.
pub(super) struct BufferBinding {
    buffer: Buffer,
    replica: RefCell<TextReplica>,
    /// The document handle, for making requests.
    pub(super) handle: DocumentHandle,
    pub(super) outgoing: OutgoingEdits,
    restart: RestartPoint,
    edited: Box<dyn Fn()>,
    /// True while the view hides the `|` delimiters in tables. In this mode, typing must not break the table
    /// structure.
    pub(super) shows_grids: Cell<bool>,
    /// True while remote changes are being applied, so that the resulting buffer signals are not treated as
    /// local edits.
    applying: Cell<bool>,
    /// True while an input method is composing at the caret.
    composing: Cell<bool>,
    /// True if an edit could not be applied to the replica. The page must then close.
    failed: Cell<bool>,
    /// True after text was rejected because the document would be too large.
    too_long: Cell<bool>,
    /// True if a change from the replica deleted a `|` delimiter, which may have removed a table cell.
    lost_pipe: Cell<bool>,
}

/// Maximum text size in bytes. The rest of the document size limit is reserved for edit metadata.
const TEXT_BYTES_MAX: usize = DOCUMENT_BYTES_MAX / 8 * 7;

impl BufferBinding {
    /// Binds an empty buffer to a document replica. `edited` is called after each local edit.
    pub(super) fn bind(
        buffer: &Buffer,
        replica: TextReplica,
        handle: DocumentHandle,
        edited: impl Fn() + 'static,
    ) -> Rc<BufferBinding> {
        let input = Rc::new(BufferBinding {
            buffer: buffer.clone(),
            replica: RefCell::new(replica),
            outgoing: OutgoingEdits::new(handle.clone()),
            handle,
            restart: RestartPoint::default(),
            edited: Box::new(edited),
            shows_grids: Cell::new(false),
            applying: Cell::new(false),
            composing: Cell::new(false),
            failed: Cell::new(false),
            too_long: Cell::new(false),
            lost_pipe: Cell::new(false),
        });
        let weak = Rc::downgrade(&input);
        buffer.connect_insert_text(move |buffer, at, text| {
            _ = weak.upgrade().map(|it| it.insert(buffer, at, text))
        });
        let delete = weak::handler(&input, |input, (start, end)| input.delete(start, end));
        buffer.connect_delete_range(move |_, start, end| delete((start.offset(), end.offset())));
        input
    }

    /// The visible text. Cloning is cheap.
    pub(super) fn text(&self) -> VisibleText {
        self.replica.borrow().text().clone()
    }

    /// Returns the [`Passage`] around the given character range.
    pub(super) fn passage(&self, chars: &Range<i32>) -> Passage {
        self.restart.passage(self.replica.borrow().text(), chars)
    }

    /// Returns true if the text cannot be edited in this app. See [`TextReplica::is_read_only`].
    pub(super) fn is_read_only(&self) -> bool {
        self.replica.borrow().is_read_only()
    }

    /// Reads the document, unless it is stored in another editor's format.
    pub(super) fn read<T>(&self, read: impl FnOnce(&TextDocument) -> Option<T>) -> Option<T> {
        read(self.replica.borrow().document()?)
    }

    /// Returns true if the page must close.
    pub(super) fn has_failed(&self) -> bool {
        self.failed.get()
    }

    /// Returns true if text was rejected as too long, and resets the flag.
    pub(super) fn take_too_long_flag(&self) -> bool {
        self.too_long.take()
    }

    /// Makes and publishes an edit that leaves the text unchanged. See [`TextReplica::annotate`].
    pub(super) fn annotate(
        &self,
        edit: impl FnOnce(&mut TextDocument) -> Result<Option<Vec<u8>>, EnginePanic>,
    ) {
        let update = self.replica.borrow_mut().annotate(edit).transpose();
        update.into_iter().for_each(|update| self.submit(update.map(Some)));
    }

    /// Returns true while the buffer is being changed by something other than the user's input.
    pub(super) fn is_applying(&self) -> bool {
        self.applying.get()
    }

    /// Records that an input method started or stopped composing.
    pub(super) fn set_composing(&self, composing: bool) {
        self.composing.set(composing);
    }

    /// Returns true while an input method is composing text and consuming keystrokes.
    pub(super) fn is_composing(&self) -> bool {
        self.composing.get()
    }

    /// Replaces character ranges in sequence, as one undo step.
    pub(super) fn replace_ranges<'a>(&self, splices: impl IntoIterator<Item = (Range<i32>, &'a str)>) {
        self.close_undo_group();
        for (chars, text) in splices {
            let [mut start, mut end] = [chars.start, chars.end].map(|at| self.buffer.iter_at_offset(at));
            self.buffer.delete(&mut start, &mut end);
            self.buffer.insert(&mut start, text);
        }
        self.close_undo_group();
    }

    /// Applies a command's changes as one undo step and one update, so that peers never see a partially
    /// applied command.
    pub(super) fn run_command(&self, splices: &[Splice]) {
        if self.text().len_bytes() + splices.iter().map(|it| it.text.len()).sum::<usize>() > TEXT_BYTES_MAX {
            self.too_long.set(true);
        } else if !splices.is_empty() {
            self.close_undo_group();
            let update = self.replica.borrow_mut().splice_all(splices);
            self.applying.set(true);
            self.replace_ranges(
                splices.iter().map(|it| (offset(it.chars.start)..offset(it.chars.end), &it.text[..])),
            );
            self.applying.set(false);
            self.submit(update);
        }
        (self.edited)();
    }

    /// Repairs Markdown markup broken by a merge, and publishes the repair.
    pub(super) fn repair(&self, is_reconnect: bool) {
        let repaired = self.replica.borrow_mut().repair(is_reconnect);
        let Ok(UndoOutcome { changes, update }) = repaired else { return self.failed.set(true) };
        self.show(&changes);
        update.into_iter().for_each(|update| self.outgoing.push(update));
    }

    /// Keeps the selection in its table cell if `receive` moves or deletes cells.
    pub(super) fn preserve_cell_selection(&self, receive: impl FnOnce()) {
        let selection = |text: &VisibleText| self.selection().map(|at| text.scalar_to_byte(at));
        let before = self.text();
        let from = selection(&before);
        self.lost_pipe.set(false);
        receive();
        if self.lost_pipe.get() && !self.has_failed() {
            let text = self.text();
            let (old, new, to) = (before.to_string(), text.to_string(), selection(&text));
            let place = |at| self.buffer.iter_at_offset(offset(text.byte_to_scalar(at)));
            if let [Some(head), Some(anchor)] =
                [0, 1].map(|end| keep_caret_in_cell(&old, from[end], &new, to[end]))
            {
                self.buffer.select_range(&place(head), &place(anchor));
            }
        }
    }

    /// Applies and displays remote updates.
    pub(super) fn receive(&self, updates: &[Bytes]) {
        let applied = self.replica.borrow_mut().apply(updates);
        match applied {
            Ok(changes) => self.show(&changes),
            Err(error) => {
                tracing::error!(%error, "failed to apply updates to the editor");
                self.failed.set(true);
            }
        }
    }

    /// Undoes the latest local edits.
    pub(super) fn undo(&self) {
        let undone = self.replica.borrow_mut().undo();
        self.show_undo_outcome(undone);
    }

    /// Redoes the edits that were undone.
    pub(super) fn redo(&self) {
        let undone = self.replica.borrow_mut().redo();
        self.show_undo_outcome(undone);
    }

    /// Returns whether undo and redo are available.
    pub(super) fn undo_state(&self) -> (bool, bool) {
        let replica = self.replica.borrow();
        (replica.can_undo(), replica.can_redo())
    }

    /// Ends the current undo group, so that later edits are undone separately.
    pub(super) fn close_undo_group(&self) {
        self.replica.borrow_mut().close_undo_group();
    }

    /// The local selection, to send to peers.
    pub(super) fn caret(&self) -> Option<Caret> {
        let [head, anchor] = self.selection();
        self.replica.borrow().encode_selection(anchor, head)
    }

    /// The head and the anchor of the selection, as character offsets.
    fn selection(&self) -> [usize; 2] {
        let marks = [self.buffer.get_insert(), self.buffer.selection_bound()];
        marks.map(|mark| position(self.buffer.iter_at_mark(&mark).offset()))
    }

    /// Resolves a local or remote caret to its anchor and head offsets in the buffer.
    pub(super) fn locate(&self, caret: &Caret) -> Option<(i32, i32)> {
        let (anchor, head) = self.replica.borrow().resolve_selection(caret)?;
        Some((offset(anchor), offset(head)))
    }

    fn insert(&self, buffer: &Buffer, at: &mut gtk::TextIter, text: &str) {
        self.restart.invalidate(position(at.offset()));
        if self.applying.get() || text.is_empty() {
            return;
        }
        if self.replica.borrow().text().len_bytes() + text.len() > TEXT_BYTES_MAX {
            buffer.stop_signal_emission_by_name("insert-text");
            self.too_long.set(true);
            return (self.edited)();
        }
        if let Some(adapted) = self.normalize_insertion(at, text) {
            buffer.stop_signal_emission_by_name("insert-text");
            return buffer.insert(at, &adapted);
        }
        let update = self.replica.borrow_mut().splice(position(at.offset()), 0, text);
        self.submit(update);
        (self.edited)();
    }

    /// Returns a normalized version of the inserted text, if it needs normalizing.
    fn normalize_insertion(&self, at: &gtk::TextIter, text: &str) -> Option<String> {
        if text.contains(['\r', '\u{2029}']) {
            // Documents always use LF, but pasted text may have other line endings.
            return Some(text.replace("\r\n", "\n").replace(['\r', '\u{2029}'], "\n"));
        }
        let mut line = self.buffer.iter_at_offset((at.offset() - 1).max(0));
        line.set_line_offset(0);
        let passage = (self.shows_grids.get() && line.char() == '|')
            .then(|| self.passage(&(line.offset()..at.offset())))?;
        fit_to_table(&passage.source, passage.to_byte_offset(at.offset()), text)
    }

    fn delete(&self, start: i32, end: i32) {
        self.restart.invalidate(position(start));
        if self.applying.get() || start == end {
            return;
        }
        let (start, end) = (start.min(end), start.max(end));
        let update = self.replica.borrow_mut().splice(position(start), position(end - start), "");
        self.submit(update);
        (self.edited)();
    }

    fn submit(&self, update: Result<Option<Bytes>, EnginePanic>) {
        let Ok(Some(update)) = update else { return self.failed.set(true) };
        self.outgoing.push(update);
    }

    fn show_undo_outcome(&self, undone: Result<UndoOutcome, EnginePanic>) {
        let Ok(undone) = undone else { return self.failed.set(true) };
        let Some(update) = undone.update else { return };
        self.show(&undone.changes);
        if let Some(last) = undone.changes.last() {
            let at = match last {
                ViewChange::Insert { at, text } => at + text.chars().count(),
                ViewChange::Delete { at, .. } => *at,
            };
            self.buffer.place_cursor(&self.buffer.iter_at_offset(offset(at)));
        }
        self.submit(Ok(Some(update)));
    }

    fn show(&self, changes: &[ViewChange]) {
        if changes.is_empty() {
            return;
        }
        let mut kept = self.selection();
        self.applying.set(true);
        for change in changes {
            match change {
                ViewChange::Insert { at, text } => {
                    self.buffer
                        .insert(&mut self.buffer.iter_at_offset(offset(*at)), &sanitize_for_display(text));
                }
                ViewChange::Delete { at, chars } => {
                    let mut start = self.buffer.iter_at_offset(offset(*at));
                    let mut end = self.buffer.iter_at_offset(offset(at + chars));
                    self.lost_pipe.update(|lost| lost || start.slice(&end).contains('|'));
                    self.buffer.delete(&mut start, &mut end);
                }
            }
            kept = kept.map(|caret| change.map(caret));
        }
        self.applying.set(false);
        // GTK moves the caret past text inserted at its position. Keep the caret before the text instead, so
        // that words typed by two users at the same position are not interleaved. Skip this during input
        // method composition, which moving the caret would interrupt.
        if self.selection() != kept && !self.composing.get() {
            let [insert, bound] = kept.map(|at| self.buffer.iter_at_offset(offset(at)));
            self.buffer.select_range(&insert, &bound);
        }
    }
}

/// Replaces each character that is not allowed in a GTK buffer with a single placeholder character.
fn sanitize_for_display(text: &str) -> String {
    text.replace(['\0', '\u{FFFC}'], "\u{FFFD}")
}

fn position(offset: i32) -> usize {
    usize::try_from(offset).unwrap_or(0)
}

fn offset(position: usize) -> i32 {
    i32::try_from(position).unwrap_or(i32::MAX)
}

#[cfg(test)]
#[path = "input_test.rs"]
mod tests;
