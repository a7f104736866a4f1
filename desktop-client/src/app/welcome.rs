//! The welcome screen, shown until the app has a server to connect to.

use adw::prelude::*;
use relm4::prelude::*;
use relm4::{Sender, adw, gtk};

use super::{App, AppMsg};
use crate::i18n::tr;
use crate::session::DirectoryError;
use crate::session::url::PageAddress;
use crate::ui::accessible::named;

/// The command that starts a server.
const HOST_COMMAND: &str = "rustidocs-server --data docs --listen 0.0.0.0:8080";

/// Maximum width of the form, in pixels.
const FORM_WIDTH_MAX: i32 = 480;

/// The welcome screen.
pub(super) struct Welcome {
    root: gtk::Box,
    field: gtk::Entry,
    status: gtk::Label,
    /// The link being tried. It is not saved until its server responds.
    link: Option<PageAddress>,
}

impl App {
    /// Shows the welcome screen if the user has never chosen or used a server.
    pub(super) fn welcome_new_user(&mut self, sender: &ComponentSender<App>) {
        let is_new = self.start.defaults.logins.is_empty() && self.memory.list().is_empty();
        if is_new && !self.start.flags.has_destination() {
            let welcome = self.welcome.insert(Welcome::new(sender.input_sender().clone()));
            self.window.show_welcome(Some(welcome.root.upcast_ref()));
            welcome.field.grab_focus();
        }
    }

    /// Checks that a link's server responds, without using up an invitation.
    pub(super) fn try_server(&mut self, link: PageAddress, sender: &ComponentSender<App>) {
        let Some(welcome) = &mut self.welcome else { return };
        let server = PageAddress { server: link.server.clone(), document: None, token: None };
        welcome.link = Some(link);
        show_status(&welcome.status, tr("Connecting…"), "dim-label");
        self.sign_in(server, false, sender);
    }

    /// Handles the outcome of a document list request: leaves the welcome screen, or explains the failure.
    pub(super) fn update_welcome(&mut self, error: Option<&DirectoryError>, sender: &ComponentSender<App>) {
        let Some(welcome) = &self.welcome else { return };
        let message = match (error, &welcome.link) {
            (None, _) | (Some(DirectoryError::Barred(_)), Some(PageAddress { token: Some(_), .. })) => {
                if let Some(link) = self.welcome.take().and_then(|welcome| welcome.link) {
                    sender.input(AppMsg::SignIn(link, true));
                }
                return self.window.show_welcome(None);
            }
            // The user did not ask for the default server.
            (_, None) => return,
            (Some(DirectoryError::Barred(_)), _) => {
                tr("This server is private. Ask its administrator for an invitation link.").to_owned()
            }
            (Some(DirectoryError::Unreachable), _) => {
                let server = self.server.host_and_port();
                tr!("Can’t connect to {server}. Check the address and your connection.", server)
            }
            (Some(error), _) => error.to_string(),
        };
        show_status(&welcome.status, &message, "error");
    }
}

impl Welcome {
    fn new(to: Sender<AppMsg>) -> Welcome {
        let prompt = tr("Server address or invitation link");
        let field: gtk::Entry = named(prompt);
        field.set_placeholder_text(Some("https://docs.example.com"));
        field.set_input_purpose(gtk::InputPurpose::Url);
        field.set_hexpand(true);
        let connect = gtk::Button::builder().label(tr("Connect")).css_classes(["suggested-action"]).build();
        let status = label("", "error");
        let (input, problem) = (field.buffer(), status.clone());
        let submit = move || match PageAddress::from_input(&input.text()) {
            Some(link) => to.emit(AppMsg::Connect(link)),
            None => show_status(&problem, tr("Enter an address such as docs.example.com."), "error"),
        };
        let on_enter = submit.clone();
        field.connect_activate(move |_| on_enter());
        connect.connect_clicked(move |_| submit());
        let row = gtk::Box::builder().spacing(8).build();
        row.append(&field);
        row.append(&connect);

        let form = gtk::Box::new(gtk::Orientation::Vertical, 8);
        form.append(&label(prompt, "heading"));
        form.append(&row);
        form.append(&status);
        form.append(&hosting_card());
        let page = adw::StatusPage::builder()
            .icon_name("x-office-document-symbolic")
            .title(tr("Welcome to RustiDocs"))
            .description(tr("A real-time collaborative editor for documents and spreadsheets."))
            .child(&adw::Clamp::builder().maximum_size(FORM_WIDTH_MAX).child(&form).build())
            .vexpand(true)
            .build();
        let root = gtk::Box::new(gtk::Orientation::Vertical, 0);
        root.append(&adw::HeaderBar::builder().css_classes(["flat"]).build());
        root.append(&page);
        Welcome { root, field, status, link: None }
    }
}

fn hosting_card() -> gtk::Box {
    let card = gtk::Box::new(gtk::Orientation::Vertical, 8);
    card.set_css_classes(&["card", "hosting-card"]);
    card.append(&label(tr("Host your own server"), "heading"));
    card.append(&label(tr("Run this command in a terminal, then paste the link that it prints."), "body"));
    let command = label(HOST_COMMAND, "monospace");
    command.set_selectable(true);
    card.append(&command);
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
