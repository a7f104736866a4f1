//! Pages for a window without a document.

use gtk::prelude::*;
use relm4::{adw, gtk};

use super::narrow::wrapping;
use crate::i18n::tr;

/// The page of a window in which no document is open.
pub fn no_document() -> adw::StatusPage {
    let new_text = gtk::Button::builder()
        .label(tr("New Text"))
        .action_name("win.new-text")
        .css_classes(["pill", "suggested-action"])
        .build();
    let new_sheet = gtk::Button::builder()
        .label(tr("New Sheet"))
        .action_name("win.new-sheet")
        .css_classes(["pill"])
        .build();
    let buttons = wrapping([new_text, new_sheet]);
    buttons.set_halign(gtk::Align::Center);
    adw::StatusPage::builder()
        .icon_name("x-office-document-symbolic")
        .title(tr("Write Together"))
        .description(tr(
            "Choose a document, or begin a new one. Everybody who opens it sees your letters as you type.",
        ))
        .child(&buttons)
        .vexpand(true)
        .build()
}

/// The page that replaces a document which had to close. The caller sets its description to the reason.
pub fn closed() -> adw::StatusPage {
    adw::StatusPage::builder()
        .icon_name("dialog-warning-symbolic")
        .title(tr("This Document Was Closed"))
        .vexpand(true)
        .build()
}

/// The page that replaces a document for which there is neither a connection nor a local copy.
pub fn unavailable() -> adw::StatusPage {
    adw::StatusPage::builder()
        .icon_name("network-offline-symbolic")
        .title(tr("Document Unavailable"))
        .description(tr(
            "This document is not stored on this computer. It will open as soon as it can be downloaded.",
        ))
        .vexpand(true)
        .build()
}
