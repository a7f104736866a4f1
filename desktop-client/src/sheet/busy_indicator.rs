//! A busy indicator that is shown over the grid while a document is loading or a slow job is running. Without
//! it, a sheet that has not loaded yet would look empty. A smaller indicator reports slow calculations.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use gtk::prelude::*;
use relm4::gtk;
use rustidocs_calc::CalcStatus;

use crate::i18n::tr;
use crate::ui::weak;

/// Delay before the indicator appears. Most jobs finish sooner.
pub const NOTICE_AFTER: Duration = Duration::from_millis(300);

/// The busy indicator.
pub struct BusyIndicator {
    widget: gtk::Box,
    spinner: gtk::Spinner,
    caption: gtk::Label,
    opened: Cell<bool>,
}

impl BusyIndicator {
    /// Creates the indicator for a document that is still loading.
    pub fn opening() -> BusyIndicator {
        let (spinner, caption) = (gtk::Spinner::new(), gtk::Label::new(Some(tr("Opening…"))));
        let widget = gtk::Box::builder()
            .spacing(12)
            .halign(gtk::Align::Center)
            .valign(gtk::Align::Center)
            .css_classes(["osd", "toolbar"])
            .can_target(false)
            .visible(false)
            .build();
        widget.append(&spinner);
        widget.append(&caption);
        BusyIndicator { widget, spinner, caption, opened: Cell::new(false) }
    }

    /// Overlays the indicator on a widget.
    pub fn overlay_on(&self, child: &impl IsA<gtk::Widget>) -> gtk::Overlay {
        let overlay = gtk::Overlay::builder().child(child).build();
        overlay.add_overlay(&self.widget);
        overlay
    }

    /// Records that the document is now displayed.
    pub fn mark_loaded(&self) {
        self.opened.set(true);
        self.caption.set_label(tr("Working…"));
        self.update(false);
    }

    /// Shows the indicator if work is still pending.
    pub fn update(&self, is_busy: bool) {
        let is_shown = is_busy || !self.opened.get();
        self.spinner.set_spinning(is_shown);
        self.widget.set_visible(is_shown);
    }
}

/// Shows the calculation state in a corner of the grid, so that the user can keep working.
pub(super) struct CalculationIndicator {
    pub(super) label: gtk::Label,
    /// Exists while a calculation is running. Dropping it cancels the delayed notice.
    running: Cell<Option<Rc<gtk::Label>>>,
}

impl CalculationIndicator {
    pub(super) fn new() -> CalculationIndicator {
        let label = gtk::Label::builder().css_classes(["osd", "toolbar"]).can_target(false).visible(false);
        let label = label.halign(gtk::Align::End).valign(gtk::Align::End).margin_end(24).margin_bottom(24);
        CalculationIndicator { label: label.wrap(true).build(), running: Cell::new(None) }
    }

    pub(super) fn show(&self, status: CalcStatus) {
        let running = self.running.take();
        if status != CalcStatus::Running {
            self.label.set_visible(status == CalcStatus::FormatsSkipped);
            return self.label.set_label(tr("Some conditional formats are too slow to show"));
        }
        self.running.set(running.or_else(|| {
            let label = Rc::new(self.label.clone());
            let show = weak::callback(&label, |label| {
                label.set_label(tr("Calculating…"));
                label.set_visible(true);
            });
            gtk::glib::timeout_add_local_once(NOTICE_AFTER, show);
            Some(label)
        }));
    }
}
