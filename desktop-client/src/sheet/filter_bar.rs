//! The bar below the grid that reports how many rows a filter shows.

use gtk::prelude::*;
use relm4::gtk;
use rustidocs_calc::view::filter::FilterView;

use crate::i18n::tr;
use crate::ui::adaptive::wrap_box;

/// The filter status bar, which is hidden when all rows are visible.
#[derive(Debug, Clone)]
pub struct FilterBar {
    root: gtk::Box,
    caption: gtk::Label,
    again: gtk::Button,
    all: gtk::Button,
}

impl FilterBar {
    /// Creates the bar, initially hidden.
    pub(super) fn new() -> FilterBar {
        let root = gtk::Box::builder().spacing(8).margin_start(12).margin_end(8).visible(false).build();
        let caption =
            gtk::Label::builder().css_classes(["numeric"]).hexpand(true).xalign(0.0).wrap(true).build();
        let button = |label: &str, hint: &str| {
            let button = gtk::Button::builder().label(label).tooltip_text(hint).use_underline(true).build();
            button.add_css_class("flat");
            button.set_focus_on_click(false);
            button
        };
        let again = button(tr("Re_apply"), tr("Reapply the filter to new and changed rows"));
        let all = button(tr("Show _all rows"), tr("Clear all filter conditions"));
        root.append(&caption);
        root.append(&wrap_box([again.clone(), all.clone()]));
        FilterBar { root, caption, again, all }
    }

    /// The widget.
    pub fn widget(&self) -> &gtk::Box {
        &self.root
    }

    /// Connects the `again` and `all` callbacks to the buttons that reapply the filter and show all rows.
    pub(super) fn connect(&self, again: impl Fn() + 'static, all: impl Fn() + 'static) {
        self.again.connect_clicked(move |_| again());
        self.all.connect_clicked(move |_| all());
    }

    /// Reports the state of the filter, or hides the bar if nothing is filtered.
    pub(super) fn show(&self, filter: Option<&FilterView>) {
        let filter = filter.filter(|it| !it.set.is_empty() || it.shown < it.all);
        self.root.set_visible(filter.is_some());
        let Some(&FilterView { shown, all, own, .. }) = filter else { return };
        let whose = if own { tr("filtered just for you") } else { tr("filtered for everyone") };
        self.caption.set_label(&tr!("{shown} of {all} rows, {whose}", shown, all, whose));
    }
}
