//! The bar below the find bar: how to search, and what replaces the found text.

use std::rc::Rc;

use gtk::prelude::*;
use relm4::{adw, gtk};
use rustidocs_sheet::data::search::Query;

use crate::i18n::tr;
use crate::ui::named::named;
use crate::ui::narrow::wrapping;

/// Events of the bar.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ReplaceEvent {
    /// Searches in this way. The text of the query is empty.
    Options(Query),
    /// Replaces the text in the active cell, and goes on.
    One(String),
    /// Replaces the text in all cells.
    All(String),
}

/// The bar. It is open together with the find bar.
#[derive(Debug, Clone)]
pub struct ReplaceBar {
    root: gtk::Revealer,
    with: gtk::Entry,
    one: gtk::Button,
    all: gtk::Button,
    /// Match case, whole cell, formulas, all sheets.
    options: [gtk::CheckButton; 4],
}

impl ReplaceBar {
    /// A bar that opens and closes with this one.
    pub fn new(find: &gtk::SearchBar) -> ReplaceBar {
        let with: gtk::Entry = named(tr("Replace with"));
        with.set_placeholder_text(Some(tr("Replace with")));
        with.set_hexpand(true);
        let (one, all) = (gtk::Button::with_label(tr("Replace")), gtk::Button::with_label(tr("Replace All")));
        let options = [tr("Match case"), tr("Whole cell"), tr("Formulas too"), tr("All sheets")]
            .map(gtk::CheckButton::with_label);
        let buttons = gtk::Box::builder().spacing(6).homogeneous(true).build();
        buttons.append(&one);
        buttons.append(&all);
        let (first, second) =
            (wrapping([with.clone().upcast::<gtk::Widget>(), buttons.upcast()]), wrapping(options.clone()));
        let rows = gtk::Box::builder()
            .orientation(gtk::Orientation::Vertical)
            .spacing(4)
            .margin_start(6)
            .margin_end(6)
            .margin_top(6)
            .margin_bottom(6)
            .build();
        rows.append(&first);
        rows.append(&second);
        let clamp = adw::Clamp::builder().maximum_size(520).child(&rows).build();
        let root = gtk::Revealer::builder().child(&clamp).css_classes(["replace-bar"]).build();
        find.bind_property("search-mode-enabled", &root, "reveal-child").sync_create().build();
        ReplaceBar { root, with, one, all, options }
    }

    /// Hides the options that only a sheet has.
    pub fn for_text(self) -> ReplaceBar {
        self.options.iter().skip(1).for_each(|option| option.set_visible(false));
        self
    }

    /// The widget.
    pub fn widget(&self) -> &gtk::Revealer {
        &self.root
    }

    /// Calls `on_event` for every event. `on_event` must not hold the bar.
    pub fn connect_event(&self, on_event: impl Fn(ReplaceEvent) + 'static) {
        let on_event = Rc::new(on_event);
        for (button, event) in
            [(&self.one, ReplaceEvent::One as fn(String) -> ReplaceEvent), (&self.all, ReplaceEvent::All)]
        {
            let (with, on_event) = (self.with.downgrade(), on_event.clone());
            button.connect_clicked(move |_| {
                if let Some(with) = with.upgrade() {
                    on_event(event(with.text().into()));
                }
            });
        }
        let report = on_event.clone();
        self.with.connect_activate(move |with| report(ReplaceEvent::One(with.text().into())));
        let all = self.options.each_ref().map(|option| option.downgrade());
        for option in &self.options {
            let (all, on_event) = (all.clone(), on_event.clone());
            option.connect_toggled(move |_| {
                let [match_case, whole_cell, formulas, all_sheets] =
                    all.each_ref().map(|option| option.upgrade().is_some_and(|option| option.is_active()));
                let text = String::new();
                on_event(ReplaceEvent::Options(Query { text, match_case, whole_cell, formulas, all_sheets }));
            });
        }
    }
}
