//! The banner that tells the user that the connection was lost or the document cannot be edited in this app.
//! It is placed below the page so that it does not shift the content under the pointer when it appears.

use gtk::prelude::*;
use relm4::gtk;

use super::widgets::append_all;

/// A banner that slides in. libadwaita 1.2 has no such widget.
#[derive(Debug, Clone)]
pub struct Banner {
    pub(crate) revealer: gtk::Revealer,
    pub(crate) icon: gtk::Image,
    label: gtk::Label,
    pub(super) inner: gtk::Box,
}

impl Banner {
    /// Creates a hidden banner with this icon before its text.
    pub fn new(icon: &str) -> Banner {
        let icon = gtk::Image::from_icon_name(icon);
        let label = gtk::Label::builder().wrap(true).xalign(0.0).build();
        let row = gtk::Box::builder()
            .spacing(10)
            .halign(gtk::Align::Fill)
            .css_classes(["offline-banner"])
            .accessible_role(gtk::AccessibleRole::Alert)
            .build();
        let inner = gtk::Box::builder().spacing(10).halign(gtk::Align::Center).hexpand(true).build();
        append_all(&inner, &[&icon, &label]);
        row.append(&inner);
        let revealer = gtk::Revealer::builder()
            .transition_type(gtk::RevealerTransitionType::SlideUp)
            .child(&row)
            .build();
        revealer.set_visible(false);
        let text = label.clone();
        revealer.connect_child_revealed_notify(move |revealer| {
            if !revealer.is_child_revealed() && !revealer.reveals_child() {
                revealer.set_visible(false);
                text.set_label("");
            }
        });
        Banner { revealer, icon, label, inner }
    }

    /// Shows the given message, or hides the banner if there is no message.
    pub fn set_message(&self, text: Option<&str>) {
        if let Some(text) = text {
            self.label.set_label(text);
            self.revealer.set_visible(true);
        }
        self.revealer.set_reveal_child(text.is_some());
    }
}
