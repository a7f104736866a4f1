//! Restores the window layout, document list, last open document and caret position so that the user can
//! continue where they left off.

use adw::prelude::*;
use relm4::adw;
use relm4::prelude::*;

use super::App;
use crate::session::startup_cache::LastDocument;
use crate::text::preferences::{load, store};

/// Keys under which the window layout is stored.
const WIDTH: &str = "window-width";
const HEIGHT: &str = "window-height";
const MAXIMIZED: &str = "window-maximized";
const SIDEBAR: &str = "show-sidebar";

/// Window dimensions in pixels. The minimum width follows the GNOME guidelines.
const WIDTH_MIN: i32 = 360;
const HEIGHT_MIN: i32 = 294;
const SIDE_MAX: i32 = 8_000;

/// Restores the previous window size and sidebar.
pub(super) fn restore_layout(root: &adw::ApplicationWindow, sidebar: &adw::Flap) {
    sidebar.set_reveal_flap(load(SIDEBAR).unwrap_or(true));
    root.set_height_request(HEIGHT_MIN);
    if let (Some::<i32>(width), Some::<i32>(height)) = (load(WIDTH), load(HEIGHT)) {
        root.set_default_size(width.clamp(WIDTH_MIN, SIDE_MAX), height.clamp(HEIGHT_MIN, SIDE_MAX));
    }
    root.set_maximized(load(MAXIMIZED).unwrap_or(false));
}

/// Saves the window size and sidebar for the next launch.
pub(super) fn save_layout(root: &adw::ApplicationWindow, sidebar: &adw::Flap) {
    // A narrow window hides its sidebar automatically.
    if !sidebar.is_folded() {
        store(SIDEBAR, sidebar.reveals_flap());
    }
    store(WIDTH, root.default_width());
    store(HEIGHT, root.default_height());
    store(MAXIMIZED, root.is_maximized());
}

impl App {
    /// Shows the cached document list until the server responds.
    pub(super) fn show_cached_list(&self) {
        if !self.memory.list().is_empty() {
            self.window.sidebar.show(self.memory.list().to_vec(), None);
            self.mark_offline_documents();
        }
    }

    /// Marks the listed documents that have a local copy.
    pub(super) fn mark_offline_documents(&self) {
        self.window.sidebar.mark_available_offline(|entry| self.memory.is_available_offline(entry));
    }

    /// Clears the list from the screen and from the local cache.
    pub(super) fn clear_list(&mut self) {
        if !self.memory.list().is_empty() {
            self.close_unlisted_pages(&[]);
            self.memory.clear_list();
            self.window.sidebar.show(Vec::new(), None);
        }
    }

    /// Reopens the last document unless the user has already opened a different one. This waits for the first
    /// attempt to fetch the document list, because opening the local copy of a deleted document would
    /// recreate it.
    pub(super) fn resume(&mut self, sender: &ComponentSender<App>) {
        let Some(LastDocument { document, place }) = self.last.take() else { return };
        let entry = document.parse().ok().and_then(|id| self.window.sidebar.entry(&id));
        let Some(entry) = entry.filter(|_| self.open.is_none() && !self.is_creating) else { return };
        self.open(entry.id, entry.kind, false, sender);
        if let Some(open) = &mut self.open {
            open.place = place;
        }
        self.save_last_document();
    }

    /// Saves which document is open and the user's position in it.
    pub(super) fn save_last_document(&self) {
        let Some(open) = &self.open else { return };
        let place = open.position();
        self.memory.save_last_document(&LastDocument { document: open.handle.document.to_string(), place });
    }
}
