//! The status bar: the save status and a short document summary.

use std::cell::RefCell;
use std::rc::Rc;

use gtk::prelude::*;
use relm4::gtk;

use super::widgets::append_all;
use crate::i18n::trn;
use crate::session::status::{DocumentStatus, Severity};

/// The status bar.
#[derive(Debug, Clone)]
pub struct StatusBar {
    pub(crate) root: gtk::Box,
    icon: gtk::Image,
    saved: gtk::Label,
    summary: gtk::Label,
    /// The displayed status and the number of pending comments.
    shown: Rc<RefCell<(DocumentStatus, usize)>>,
}

impl StatusBar {
    /// Creates an empty status bar.
    #[expect(clippy::new_without_default, reason = "`Default` should not create widgets")]
    pub fn new() -> StatusBar {
        let icon = gtk::Image::builder().pixel_size(14).build();
        let saved = gtk::Label::builder().xalign(0.0).wrap(true).build();
        let summary = gtk::Label::builder()
            .css_classes(["dim-label", "numeric"])
            .hexpand(true)
            .halign(gtk::Align::End)
            .ellipsize(gtk::pango::EllipsizeMode::End)
            .build();
        let root = gtk::Box::builder().spacing(6).css_classes(["status-bar", "toolbar"]).build();
        append_all(&root, &[&icon, &saved, &summary]);
        StatusBar { root, icon, saved, summary, shown: Rc::default() }
    }

    /// Shows the connection and save status.
    pub fn show(&self, status: &DocumentStatus) {
        self.shown.borrow_mut().0 = status.clone();
        self.draw();
    }

    /// Sets the number of the user's comments that the service has not saved yet.
    pub fn set_pending_comments(&self, unsent: usize) {
        self.shown.borrow_mut().1 = unsent;
        self.draw();
    }

    fn draw(&self) {
        let (status, count) = &*self.shown.borrow();
        let (label, severity) = match status.severity() {
            Severity::Calm if *count > 0 => {
                (trn!("{count} comment not sent", "{count} comments not sent", *count, count), Severity::Busy)
            }
            severity => (status.label(), severity),
        };
        if self.saved.label() != label {
            self.saved.set_label(&label);
        }
        let (icon, class) = match severity {
            Severity::Calm => ("emblem-ok-symbolic", "dim-label"),
            Severity::Busy => ("emblem-synchronizing-symbolic", "dim-label"),
            Severity::Concern => ("network-offline-symbolic", "concern"),
        };
        self.icon.set_icon_name(Some(icon));
        self.icon.set_css_classes(&[class]);
        self.saved.set_css_classes(&[class]);
    }

    /// Shows a short document summary.
    pub fn set_summary(&self, summary: &str) {
        self.summary.set_label(summary);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::session::status::ConnectionStatus;
    use crate::ui::testing::run_on_display;

    #[test]
    fn pending_comment_counts_as_unsaved() {
        run_on_display(|| {
            let bar = StatusBar::new();
            bar.show(&DocumentStatus { connection: ConnectionStatus::Online, ..DocumentStatus::default() });
            bar.set_pending_comments(2);
            assert_eq!(bar.saved.label(), "2 comments not sent");
            bar.set_pending_comments(0);
            assert_eq!(bar.saved.label(), "All changes saved");
        });
    }
}
