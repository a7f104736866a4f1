//! The welcome screen, shown until the app has a server to connect to.

use adw::prelude::*;
use relm4::{adw, gtk};

use crate::i18n::tr;
use crate::session::DirectoryError;
use crate::session::url::PageAddress;
use crate::ui::accessible::with_accessible_name;
use crate::ui::widgets::{hbox, vbox};

/// The command that starts a server.
const HOST_COMMAND: &str = "rustidocs-server --data docs --listen 0.0.0.0:8080";

/// Maximum width of the form, in pixels.
const FORM_WIDTH_MAX: i32 = 480;

/// The welcome screen.
pub(super) struct WelcomePage {
    pub(super) root: gtk::Box,
    field: gtk::Entry,
    status: gtk::Label,
    /// The link for the current connection attempt. It is only saved once the server responds.
    pub(super) link: Option<PageAddress>,
}

impl WelcomePage {
    /// Calls `on_connect` with the link that the user enters.
    pub(super) fn new(on_connect: impl Fn(PageAddress) + Clone + 'static) -> WelcomePage {
        let prompt = tr("Server address or invitation link");
        let field: gtk::Entry = with_accessible_name(prompt);
        field.set_placeholder_text(Some("https://docs.example.com"));
        field.set_input_purpose(gtk::InputPurpose::Url);
        field.set_hexpand(true);
        let connect = gtk::Button::builder().label(tr("Connect")).css_classes(["suggested-action"]).build();
        let status = label("", "error");
        let (input, problem) = (field.buffer(), status.clone());
        let submit = move || match PageAddress::from_input(&input.text()) {
            Some(link) => on_connect(link),
            None => show_status(&problem, tr("Enter an address such as docs.example.com."), "error"),
        };
        let on_enter = submit.clone();
        field.connect_activate(move |_| on_enter());
        connect.connect_clicked(move |_| submit());
        let row = hbox(8, &[&field, &connect]);

        let form = vbox(8, &[&label(prompt, "heading"), &row, &status, &hosting_card()]);
        let page = adw::StatusPage::builder()
            .icon_name("x-office-document-symbolic")
            .title(tr("Welcome to RustiDocs"))
            .description(tr("A real-time collaborative editor for documents and spreadsheets."))
            .child(&adw::Clamp::builder().maximum_size(FORM_WIDTH_MAX).child(&form).build())
            .vexpand(true)
            .build();
        let root = vbox(0, &[&adw::HeaderBar::builder().css_classes(["flat"]).build(), &page]);
        WelcomePage { root, field, status, link: None }
    }

    pub(super) fn focus(&self) {
        self.field.grab_focus();
    }

    pub(super) fn show_connecting(&mut self, link: PageAddress) {
        self.link = Some(link);
        show_status(&self.status, tr("Connecting…"), "dim-label");
    }

    /// Explains why connecting to a server failed.
    pub(super) fn show_error(&self, error: &DirectoryError, server: &str) {
        let message = match error {
            DirectoryError::AccessDenied(_) => {
                tr("This server is private. Ask its administrator for an invitation link.").to_owned()
            }
            DirectoryError::Unreachable => {
                tr!("Can’t connect to {server}. Check the address and your connection.", server)
            }
            _ => error.to_string(),
        };
        show_status(&self.status, &message, "error");
    }
}

fn hosting_card() -> gtk::Box {
    let hint = label(tr("Run this command in a terminal, then paste the link that it prints."), "body");
    let command = label(HOST_COMMAND, "monospace");
    command.set_selectable(true);
    let card = vbox(8, &[&label(tr("Host your own server"), "heading"), &hint, &command]);
    card.set_css_classes(&["card", "hosting-card"]);
    card
}

fn label(text: &str, style: &str) -> gtk::Label {
    gtk::Label::builder()
        .label(text)
        .css_classes([style])
        .xalign(0.0)
        .wrap(true)
        .wrap_mode(gtk::pango::WrapMode::WordChar)
        .build()
}

fn show_status(status: &gtk::Label, message: &str, style: &str) {
    status.set_label(message);
    status.set_css_classes(&[style]);
}
