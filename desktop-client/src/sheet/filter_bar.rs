//! The bar below the grid that tells how many rows a filter shows.

use gtk::prelude::*;
use relm4::gtk;

use crate::i18n::tr;
use crate::ui::narrow::wrapping;

/// The bar. It is hidden while all rows are shown.
#[derive(Debug, Clone)]
pub struct FilterBar {
    root: gtk::Box,
    words: gtk::Label,
    again: gtk::Button,
    all: gtk::Button,
}

impl FilterBar {
    /// A hidden bar.
    pub fn new() -> FilterBar {
        let root = gtk::Box::builder().spacing(8).margin_start(12).margin_end(8).visible(false).build();
        let words =
            gtk::Label::builder().css_classes(["numeric"]).hexpand(true).xalign(0.0).wrap(true).build();
        let button = |label: &str, hint: &str| {
            let button = gtk::Button::builder().label(label).tooltip_text(hint).use_underline(true).build();
            button.add_css_class("flat");
            button.set_focus_on_click(false);
            button
        };
        let again = button(tr("Apply _Again"), tr("Rows that were added or changed since then count too"));
        let all = button(tr("Show _All Rows"), tr("Ends the conditions of the filter"));
        root.append(&words);
        root.append(&wrapping([again.clone(), all.clone()]));
        FilterBar { root, words, again, all }
    }

    /// The widget.
    pub fn widget(&self) -> &gtk::Box {
        &self.root
    }

    /// Calls `again` or `all` when their buttons are pressed.
    pub(super) fn connect(&self, again: impl Fn() + 'static, all: impl Fn() + 'static) {
        self.again.connect_clicked(move |_| again());
        self.all.connect_clicked(move |_| all());
    }

    /// Shows these words, or hides the bar.
    pub(super) fn show(&self, words: Option<&str>) {
        self.words.set_label(words.unwrap_or_default());
        self.root.set_visible(words.is_some());
    }
}

impl Default for FilterBar {
    fn default() -> FilterBar {
        FilterBar::new()
    }
}
