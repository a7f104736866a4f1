//! The find bar, shared by all document types. It is hidden until the user presses Ctrl+F.

use gtk::prelude::*;
use relm4::{adw, gtk};

use super::accessible::{flat_icon_button, with_accessible_name};
use super::widgets::hbox;
use crate::i18n::tr;

/// Find bar events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FindEvent {
    /// Searches for this text from the current position. An empty string clears the search.
    Query(String),
    /// Moves to the next match.
    Next,
    /// Moves to the previous match.
    Previous,
    /// The bar was closed. Focus returns to the page.
    Closed,
}

/// The find bar.
#[derive(Debug, Clone)]
pub struct FindBar {
    pub(crate) bar: gtk::SearchBar,
    entry: gtk::SearchEntry,
    pub(crate) found: gtk::Label,
    previous: gtk::Button,
    next: gtk::Button,
}

impl FindBar {
    /// Creates a find bar with the given placeholder text.
    pub fn new(placeholder: &str) -> FindBar {
        let entry: gtk::SearchEntry = with_accessible_name(placeholder);
        entry.set_placeholder_text(Some(placeholder));
        entry.set_hexpand(true);
        let found = gtk::Label::builder().css_classes(["dim-label", "numeric"]).build();
        let previous = flat_icon_button("go-up-symbolic", tr("Previous match"));
        let next = flat_icon_button("go-down-symbolic", tr("Next match"));
        let row = hbox(6, &[&entry, &found, &previous, &next]);
        let clamp = adw::Clamp::builder().maximum_size(520).child(&row).build();
        let bar = gtk::SearchBar::builder().child(&clamp).show_close_button(true).build();
        bar.connect_entry(&entry);
        FindBar { bar, entry, found, previous, next }
    }

    /// Calls `on_event` for every event. The bar owns `on_event`, so `on_event` must not keep a strong
    /// reference to the bar.
    pub fn connect_event(&self, on_event: impl Fn(FindEvent) + Clone + 'static) {
        let report = on_event.clone();
        self.entry.connect_search_changed(move |entry| report(FindEvent::Query(entry.text().into())));
        self.entry.connect_next_match(reporting(FindEvent::Next, on_event.clone()));
        self.entry.connect_activate(reporting(FindEvent::Next, on_event.clone()));
        self.entry.connect_previous_match(reporting(FindEvent::Previous, on_event.clone()));
        self.next.connect_clicked(reporting(FindEvent::Next, on_event.clone()));
        self.previous.connect_clicked(reporting(FindEvent::Previous, on_event.clone()));
        let report = on_event.clone();
        super::keys::intercept(&self.entry, move |key, modifiers| {
            let back = key == gtk::gdk::Key::Return && modifiers.contains(gtk::gdk::ModifierType::SHIFT_MASK);
            if back {
                report(FindEvent::Previous);
            }
            back
        });
        self.bar.connect_search_mode_enabled_notify(move |bar| {
            if !bar.is_search_mode() {
                on_event(FindEvent::Closed);
            }
        });
    }

    /// Opens the bar, optionally prefilled. Closing the bar clears its text.
    pub fn open(&self, query: Option<&str>) {
        self.bar.set_search_mode(true);
        if let Some(query) = query.filter(|query| !query.is_empty() && !query.contains('\n')) {
            self.entry.set_text(query);
        }
        self.entry.grab_focus();
        self.entry.select_region(0, -1);
    }
}

fn reporting<W>(event: FindEvent, report: impl Fn(FindEvent)) -> impl Fn(&W) {
    move |_| report(event.clone())
}
