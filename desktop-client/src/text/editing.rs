//! Applies the edits of Markdown's rules to a view.

use std::cell::Cell;
use std::rc::{Rc, Weak};

use gtk::glib;
use gtk::prelude::*;
use relm4::{adw, gtk};
use rustidocs_markdown::{Edit, Selection, insert_block};

use super::input::Input;
use super::view::DocumentView;
use crate::i18n::tr;
use crate::session::DocumentHandle;

/// The way to edit a text. It does not keep the page alive, so handlers and long work may hold it.
#[derive(Clone)]
pub(super) struct Editing {
    pub(super) view: glib::WeakRef<DocumentView>,
    pub(super) handle: DocumentHandle,
    input: Weak<Input>,
    is_markdown: Rc<Cell<bool>>,
}

/// A place that moves with its letters while something for it is on its way.
pub(super) struct Place(gtk::TextMark);

impl Editing {
    pub(super) fn new(view: &DocumentView, input: &Rc<Input>, is_markdown: &Rc<Cell<bool>>) -> Editing {
        let (handle, is_markdown) = (input.handle.clone(), Rc::clone(is_markdown));
        Editing { view: view.downgrade(), handle, input: Rc::downgrade(input), is_markdown }
    }

    /// Returns the view while the person may write Markdown in it.
    pub(super) fn open_view(&self) -> Option<DocumentView> {
        self.view.upgrade().filter(|view| view.is_editable() && self.is_markdown.get())
    }

    /// Applies the edit that a rule makes of the text and the selection. Returns false if there is none.
    pub(super) fn apply(&self, rule: impl FnOnce(&str, Selection) -> Option<Edit>) -> bool {
        let Some((view, input)) = self.open_view().zip(self.input.upgrade()) else { return false };
        let (buffer, text) = (view.buffer(), input.text());
        let [anchor, head] = [buffer.selection_bound(), buffer.get_insert()]
            .map(|mark| text.byte_of(buffer.iter_at_mark(&mark).offset() as usize));
        let Some(edit) = rule(&text.to_string(), Selection { anchor, head }) else { return false };
        input.run_command(&edit.splices);
        let place = |at: usize| buffer.iter_at_offset(edit.text[..at].chars().count() as i32);
        buffer.select_range(&place(edit.selection.head), &place(edit.selection.anchor));
        view.scroll_mark_onscreen(&buffer.get_insert());
        true
    }

    /// Returns the end of the selection.
    pub(super) fn place(&self) -> Option<Place> {
        let buffer = self.open_view()?.buffer();
        let ends = [buffer.selection_bound(), buffer.get_insert()].map(|mark| buffer.iter_at_mark(&mark));
        Some(Place(buffer.create_mark(None, &ends[0].max(ends[1]), true)))
    }

    /// Inserts a paragraph below the line of a place.
    pub(super) fn insert_block(&self, Place(mark): &Place, block: &str) {
        let Some((buffer, input)) = mark.buffer().zip(self.input.upgrade()) else { return };
        let at = input.text().byte_of(buffer.iter_at_mark(mark).offset() as usize);
        if !self.apply(|text, selection| insert_block(text, selection, at, block)) {
            self.tell(tr("This text cannot be edited now. Nothing was inserted."));
        }
    }

    /// Shows words to the person for a while.
    pub(super) fn tell(&self, words: &str) -> Option<adw::Toast> {
        let toasts: adw::ToastOverlay =
            self.view.upgrade()?.ancestor(adw::ToastOverlay::static_type()).and_downcast()?;
        let toast = adw::Toast::new(&glib::markup_escape_text(words));
        // It waits for its turn. A higher priority has ended the program in libadwaita 1.2.
        toasts.add_toast(toast.clone());
        Some(toast)
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.0.buffer().iter().for_each(|buffer| buffer.delete_mark(&self.0));
    }
}
