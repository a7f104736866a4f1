//! The line at the bottom: the state of saving, and a few words about the document.

use std::cell::RefCell;
use std::rc::Rc;

use gtk::prelude::*;
use relm4::gtk;

use crate::i18n::trn;
use crate::session::status::{Severity, Status};

/// The status bar.
#[derive(Debug, Clone)]
pub struct StatusBar {
    root: gtk::Box,
    icon: gtk::Image,
    saved: gtk::Label,
    summary: gtk::Label,
    /// The state that is shown, and the number of comments that wait.
    shown: Rc<RefCell<(Status, usize)>>,
}

impl StatusBar {
    /// An empty status bar.
    #[expect(clippy::new_without_default, reason = "making widgets is no default")]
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
        root.append(&icon);
        root.append(&saved);
        root.append(&summary);
        StatusBar { root, icon, saved, summary, shown: Rc::default() }
    }

    /// The widget.
    pub fn widget(&self) -> &gtk::Box {
        &self.root
    }

    /// Shows the state of the connection and of saving.
    pub fn show(&self, status: &Status) {
        self.shown.borrow_mut().0 = status.clone();
        self.draw();
    }

    /// Takes the number of the person's comments that the service has not saved.
    pub fn count_comments(&self, unsent: usize) {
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

    /// Shows a few words about the document.
    pub fn summarize(&self, summary: &str) {
        self.summary.set_label(summary);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::session::status::Connection;
    use crate::ui::testing::on_display;

    #[test]
    fn nothing_is_called_saved_while_a_comment_waits() {
        on_display(|| {
            let bar = StatusBar::new();
            bar.show(&Status { connection: Connection::Online, ..Status::default() });
            bar.count_comments(2);
            assert_eq!(bar.saved.label(), "2 comments not sent");
            bar.count_comments(0);
            assert_eq!(bar.saved.label(), "All changes saved");
        });
    }
}
