//! Lets the window start where the person left it: its size, the list, the last document and the caret.

use adw::prelude::*;
use relm4::adw;
use relm4::prelude::*;

use super::{App, Page};
use crate::session::memory::Last;
use crate::text::choices::{keep, recall};

/// Names under which the size of the window is kept.
const WIDTH: &str = "window-width";
const HEIGHT: &str = "window-height";
const MAXIMIZED: &str = "window-maximized";

/// Sides of a window, pixels. The narrowest width is that of the GNOME guidelines.
const WIDTH_MIN: i32 = 360;
const HEIGHT_MIN: i32 = 294;
const SIDE_MAX: i32 = 8_000;

/// Gives the window the size that the last one had.
pub(super) fn restore_size(root: &adw::ApplicationWindow) {
    root.set_height_request(HEIGHT_MIN);
    if let (Some::<i32>(width), Some::<i32>(height)) = (recall(WIDTH), recall(HEIGHT)) {
        root.set_default_size(width.clamp(WIDTH_MIN, SIDE_MAX), height.clamp(HEIGHT_MIN, SIDE_MAX));
    }
    root.set_maximized(recall(MAXIMIZED).unwrap_or(false));
}

/// Keeps the size for the next window.
pub(super) fn keep_size(root: &adw::ApplicationWindow) {
    keep(WIDTH, root.default_width());
    keep(HEIGHT, root.default_height());
    keep(MAXIMIZED, root.is_maximized());
}

impl App {
    /// Shows the list that is kept for the window's server, until that answers.
    pub(super) fn show_kept_list(&self) {
        if !self.memory.list().is_empty() {
            self.window.sidebar.show(self.memory.list().to_vec(), None);
            self.mark_offline_documents();
        }
    }

    /// Marks the listed documents that have a local copy.
    pub(super) fn mark_offline_documents(&self) {
        self.window.sidebar.mark_offline(|entry| self.memory.is_available_offline(entry));
    }

    /// Removes the list from the screen and from this computer.
    pub(super) fn forget_list(&mut self) {
        if !self.memory.list().is_empty() {
            self.memory.forget_list();
            self.window.sidebar.show(Vec::new(), None);
        }
    }

    /// Opens the last document, unless the person has chosen another one. This waits for the first attempt to
    /// read the list: the copy of a document that was deleted meanwhile would make it anew.
    pub(super) fn resume(&mut self, sender: &ComponentSender<App>) {
        let Some(Last { document, place }) = self.last.take() else { return };
        let entry = document.parse().ok().and_then(|id| self.window.sidebar.entry(&id));
        let Some(entry) = entry.filter(|_| self.open.is_none() && !self.is_creating) else { return };
        self.open(entry.id, entry.kind, false, sender);
        if let Some(open) = &mut self.open {
            open.place = place;
        }
        self.keep_last();
    }

    /// Keeps the open document, and the person's place in it.
    pub(super) fn keep_last(&self) {
        let Some(open) = &self.open else { return };
        let place = match &open.page {
            _ if !open.ready => open.place.clone(),
            Page::Text(page) => page.model().place(),
            Page::Sheet(page) => page.model().place(),
        };
        self.memory.keep_last(&Last { document: open.handle.document.to_string(), place });
    }
}
