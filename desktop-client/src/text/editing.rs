//! Applies Markdown editing rules to a view.

use std::cell::Cell;
use std::rc::{Rc, Weak};

use gtk::glib;
use gtk::prelude::*;
use relm4::{adw, gtk};
use rustidocs_markdown::{MarkdownEdit, Selection, insert_block};

use super::input::BufferBinding;
use super::view::DocumentView;
use crate::i18n::tr;
use crate::session::DocumentHandle;

/// A handle for editing a document. It does not keep the page alive, so handlers and long-running tasks can
/// hold it.
#[derive(Clone)]
pub(super) struct EditHandle {
    pub(super) view: glib::WeakRef<DocumentView>,
    pub(super) handle: DocumentHandle,
    pub(super) input: Weak<BufferBinding>,
    is_markdown: Rc<Cell<bool>>,
}

/// A position at which content will be inserted later. The position is updated as the text is edited.
pub(super) struct InsertionPoint(gtk::TextMark);

impl EditHandle {
    pub(super) fn new(
        view: &DocumentView,
        input: &Rc<BufferBinding>,
        is_markdown: &Rc<Cell<bool>>,
    ) -> EditHandle {
        let handle = input.handle.clone();
        let is_markdown = Rc::clone(is_markdown);
        EditHandle { view: view.downgrade(), handle, input: Rc::downgrade(input), is_markdown }
    }

    /// Returns the view if the user can currently edit Markdown in it.
    pub(super) fn editable_view(&self) -> Option<DocumentView> {
        self.view.upgrade().filter(|view| view.is_editable() && self.is_markdown.get())
    }

    /// Runs an editing rule on the text and selection, and applies the resulting edit. Returns false if the
    /// rule produces no edit.
    pub(super) fn apply(&self, rule: impl FnOnce(&str, Selection) -> Option<MarkdownEdit>) -> bool {
        let Some(view) = self.editable_view() else { return false };
        let Some(input) = self.input.upgrade() else { return false };

        let buffer = view.buffer();
        let text = input.text();
        let [anchor, head] = [buffer.selection_bound(), buffer.get_insert()]
            .map(|mark| text.scalar_to_byte(buffer.iter_at_mark(&mark).offset() as usize));
        let Some(edit) = rule(&text.to_string(), Selection { anchor, head }) else { return false };
        input.run_command(&edit.splices);

        let place = |at: usize| buffer.iter_at_offset(edit.text[..at].chars().count() as i32);
        buffer.select_range(&place(edit.selection.head), &place(edit.selection.anchor));
        view.scroll_mark_onscreen(&buffer.get_insert());
        true
    }

    /// Returns the end of the selection.
    pub(super) fn insertion_point(&self) -> Option<InsertionPoint> {
        let buffer = self.editable_view()?.buffer();
        let ends = [buffer.selection_bound(), buffer.get_insert()].map(|mark| buffer.iter_at_mark(&mark));
        Some(InsertionPoint(buffer.create_mark(None, &ends[0].max(ends[1]), true)))
    }

    /// Inserts a paragraph below an insertion point's line.
    pub(super) fn insert_block(&self, InsertionPoint(mark): &InsertionPoint, block: &str) {
        let Some(buffer) = mark.buffer() else { return };
        let Some(input) = self.input.upgrade() else { return };

        let at = input.text().scalar_to_byte(buffer.iter_at_mark(mark).offset() as usize);
        if !self.apply(|text, selection| insert_block(text, selection, at, block)) {
            self.show_toast(tr("Nothing was inserted because this document can’t be edited right now."));
        }
    }

    /// Shows a toast.
    pub(super) fn show_toast(&self, message: &str) -> Option<adw::Toast> {
        let toasts: adw::ToastOverlay =
            self.view.upgrade()?.ancestor(adw::ToastOverlay::static_type()).and_downcast()?;
        let toast = adw::Toast::new(&glib::markup_escape_text(message));
        // Use normal priority. High-priority toasts have crashed the app on libadwaita 1.2.
        toasts.add_toast(toast.clone());
        Some(toast)
    }
}

impl Drop for InsertionPoint {
    fn drop(&mut self) {
        if let Some(buffer) = self.0.buffer() {
            buffer.delete_mark(&self.0);
        }
    }
}
