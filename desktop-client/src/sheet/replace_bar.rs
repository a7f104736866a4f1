//! The bar below the find bar: search options and replacement text.

use std::rc::Rc;

use gtk::prelude::*;
use relm4::{RelmWidgetExt, adw, gtk};
use rustidocs_sheet::data::search::SearchQuery;

use crate::i18n::tr;
use crate::ui::accessible::with_accessible_name;
use crate::ui::adaptive::wrap_box;
use crate::ui::weak;
use crate::ui::widgets::{hbox, vbox};

/// Replace bar events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ReplaceEvent {
    /// The search options changed. The query contains only the options, not the search text.
    Options(SearchQuery),
    /// Replaces the text in the active cell and moves to the next match.
    One(String),
    /// Replaces the text in all cells.
    All(String),
}

/// The replace bar, shown together with the find bar.
#[derive(Debug, Clone)]
pub struct ReplaceBar {
    root: gtk::Revealer,
    with: gtk::Entry,
    one: gtk::Button,
    all: gtk::Button,
    /// The checkboxes for matching case, matching the whole cell, searching formulas and searching all
    /// sheets.
    options: [gtk::CheckButton; 4],
}

impl ReplaceBar {
    /// Creates a bar that opens and closes with `find`.
    pub fn new(find: &gtk::SearchBar) -> ReplaceBar {
        let with: gtk::Entry = with_accessible_name(tr("Replace with"));
        with.set_placeholder_text(Some(tr("Replace with")));
        with.set_hexpand(true);
        let (one, all) = (gtk::Button::with_label(tr("Replace")), gtk::Button::with_label(tr("Replace all")));
        let options = [tr("Match case"), tr("Match entire cell"), tr("Include formulas"), tr("All sheets")]
            .map(gtk::CheckButton::with_label);
        let buttons = hbox(6, &[&one, &all]);
        buttons.set_homogeneous(true);
        let (first, second) =
            (wrap_box([with.clone().upcast::<gtk::Widget>(), buttons.upcast()]), wrap_box(options.clone()));
        let rows = vbox(4, &[&first, &second]);
        rows.set_margin_all(6);
        let clamp = adw::Clamp::builder().maximum_size(520).child(&rows).build();
        let root = gtk::Revealer::builder().child(&clamp).css_classes(["replace-bar"]).build();
        find.bind_property("search-mode-enabled", &root, "reveal-child").sync_create().build();
        ReplaceBar { root, with, one, all, options }
    }

    /// Hides the spreadsheet-only options.
    pub fn for_text(self) -> ReplaceBar {
        self.options.iter().skip(1).for_each(|option| option.set_visible(false));
        self
    }

    /// The widget.
    pub fn widget(&self) -> &gtk::Revealer {
        &self.root
    }

    /// Calls `on_event` for every event. `on_event` must not hold a reference to the bar.
    pub fn connect_event(&self, on_event: impl Fn(ReplaceEvent) + 'static) {
        let on_event = Rc::new(on_event);
        for (button, event) in
            [(&self.one, ReplaceEvent::One as fn(String) -> ReplaceEvent), (&self.all, ReplaceEvent::All)]
        {
            let on_event = on_event.clone();
            button.connect_clicked(weak::signal(&self.with, move |with| on_event(event(with.text().into()))));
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
                on_event(ReplaceEvent::Options(SearchQuery {
                    text,
                    match_case,
                    whole_cell,
                    formulas,
                    all_sheets,
                }));
            });
        }
    }
}
