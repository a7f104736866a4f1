//! Placeholder pages shown when the window has no document to display.

use gtk::prelude::*;
use relm4::{adw, gtk};

use super::adaptive::wrap_box;
use crate::i18n::tr;

/// The page shown when no document is open.
pub fn no_document() -> adw::StatusPage {
    let button =
        |label, action| gtk::Button::builder().label(label).action_name(action).css_classes(["pill"]).build();
    let new_text = button(tr("New document"), "win.new-text");
    new_text.add_css_class("suggested-action");
    let buttons = wrap_box([new_text, button(tr("New spreadsheet"), "win.new-sheet")]);
    buttons.set_halign(gtk::Align::Center);
    page("x-office-document-symbolic", tr("Start collaborating"))
        .description(tr("Open a document or create a new one. Collaborators see your changes in real time."))
        .child(&buttons)
        .build()
}

/// The page shown when a document is forcibly closed. The caller sets its description to the reason.
pub fn closed() -> adw::StatusPage {
    page("dialog-warning-symbolic", tr("Document closed")).build()
}

/// The page shown when the app is offline and has no local copy of the document.
pub fn unavailable() -> adw::StatusPage {
    page("network-offline-symbolic", tr("Document unavailable"))
        .description(tr(
            "This document isn’t available offline. It will open as soon as it can be downloaded.",
        ))
        .build()
}

fn page(icon: &str, title: &str) -> adw::builders::StatusPageBuilder {
    adw::StatusPage::builder().icon_name(icon).title(title).vexpand(true)
}
