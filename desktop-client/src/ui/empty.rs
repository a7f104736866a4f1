//! Placeholder pages shown when the window has no document to display.

use gtk::prelude::*;
use relm4::{adw, gtk};

use super::adaptive::wrap_box;
use crate::i18n::tr;

/// The page shown when no document is open.
pub fn no_document() -> adw::StatusPage {
    let new_text = gtk::Button::builder()
        .label(tr("New document"))
        .action_name("win.new-text")
        .css_classes(["pill", "suggested-action"])
        .build();
    let new_sheet = gtk::Button::builder()
        .label(tr("New spreadsheet"))
        .action_name("win.new-sheet")
        .css_classes(["pill"])
        .build();
    let buttons = wrap_box([new_text, new_sheet]);
    buttons.set_halign(gtk::Align::Center);
    adw::StatusPage::builder()
        .icon_name("x-office-document-symbolic")
        .title(tr("Start collaborating"))
        .description(tr("Open a document or create a new one. Collaborators see your changes in real time."))
        .child(&buttons)
        .vexpand(true)
        .build()
}

/// The page shown when a document is forcibly closed. The caller sets its description to the reason.
pub fn closed() -> adw::StatusPage {
    adw::StatusPage::builder()
        .icon_name("dialog-warning-symbolic")
        .title(tr("Document closed"))
        .vexpand(true)
        .build()
}

/// The page shown when the app is offline and has no local copy of the document.
pub fn unavailable() -> adw::StatusPage {
    adw::StatusPage::builder()
        .icon_name("network-offline-symbolic")
        .title(tr("Document unavailable"))
        .description(tr(
            "This document isn’t available offline. It will open as soon as it can be downloaded.",
        ))
        .vexpand(true)
        .build()
}
