//! The dialog that shares a document: its address, or links with a right and an end, and the list of those
//! links. It has the words of the page in the browser (`doc-service/web/src/share`).

use std::cell::RefCell;
use std::rc::Rc;

use adw::prelude::*;
use gtk::glib;
use relm4::{adw, gtk};
use rustidocs_document::people::Role;

use super::named::{icon_button, named};
use crate::session::{DirectoryError, Link, LinkRequest, Links};

/// The rights that a link can give, with their words. The first one is chosen at first.
const ROLES: [(Role, &str); 3] =
    [(Role::Write, "can write"), (Role::Read, "can read"), (Role::Admin, "can write, share and delete")];

/// The times for which a link can be valid, with their words. The first one is chosen at first.
const ENDS: [(Option<&str>, &str); 4] = [
    (Some("7d"), "after a week"),
    (Some("30d"), "after 30 days"),
    (Some("1d"), "after a day"),
    (None, "never"),
];

/// Size of the window with the form and the first links, pixels.
const FORM_HEIGHT: i32 = 620;

/// Most characters of the name in a link.
const NAME_CHARS_MAX: i32 = 64;

/// The name of a link that is for nobody in particular.
const ANYBODY: &str = "Anybody";

/// What the person may do in the dialog.
pub enum Sharing {
    /// They may make links. The function sends requests about them; [`ShareDialog::show`] takes the answers.
    Links(Box<dyn Fn(LinkRequest)>),
    /// They can only pass on this address of the page. The sentence says who can open it.
    Address(String, &'static str),
}

/// An open dialog.
#[derive(Clone)]
pub struct ShareDialog {
    window: adw::Window,
    toasts: adw::ToastOverlay,
    page: adw::PreferencesPage,
    make: gtk::Button,
    made: adw::PreferencesGroup,
    address: adw::ActionRow,
    links: adw::PreferencesGroup,
    rows: Rc<RefCell<Vec<adw::ActionRow>>>,
    ask: Rc<dyn Fn(LinkRequest)>,
}

impl ShareDialog {
    /// Opens the dialog for a document with this title.
    pub fn open(parent: &adw::ApplicationWindow, title: &str, sharing: Sharing) -> ShareDialog {
        let (page, toasts) = (adw::PreferencesPage::new(), adw::ToastOverlay::new());
        let content = gtk::Box::new(gtk::Orientation::Vertical, 0);
        content.append(&adw::HeaderBar::new());
        content.append(&toasts);
        toasts.set_child(Some(&page));
        toasts.set_vexpand(true);
        let window = adw::Window::builder()
            .transient_for(parent)
            .modal(true)
            .title(format!("Share “{title}”"))
            .default_width(480)
            .content(&content)
            .build();
        let (address, made) = address_group(&toasts);
        let (hint, ask): (_, Rc<dyn Fn(LinkRequest)>) = match sharing {
            Sharing::Links(ask) => (None, ask.into()),
            Sharing::Address(page, hint) => {
                address.set_subtitle(&page);
                (Some(hint), Rc::new(|_| {}))
            }
        };
        let dialog = ShareDialog {
            window,
            toasts,
            page,
            make: gtk::Button::builder()
                .label("Make a Link")
                .halign(gtk::Align::Center)
                .margin_top(18)
                .css_classes(["pill", "suggested-action"])
                .build(),
            made,
            address,
            links: adw::PreferencesGroup::builder().title("Links").visible(false).build(),
            rows: Rc::default(),
            ask,
        };
        match hint {
            Some(hint) => {
                dialog.made.set_description(Some(hint));
                dialog.page.add(&dialog.made);
            }
            None => dialog.add_form(),
        }
        dialog.close_on_escape();
        dialog.window.present();
        dialog
    }

    /// True until the person closes the dialog.
    pub fn is_open(&self) -> bool {
        self.window.is_visible()
    }

    /// Shows the answer to a request.
    pub fn show(&self, answer: Result<Links, DirectoryError>) {
        self.make.set_sensitive(true);
        let links = match answer {
            Ok(links) => links,
            Err(error) => {
                let words = glib::markup_escape_text(&error.to_string());
                return self.toasts.add_toast(adw::Toast::new(&words));
            }
        };
        if let Some(address) = links.made {
            self.address.set_subtitle(&address);
            self.made.set_visible(true);
        }
        let rows = links.all.into_iter().map(|link| self.row(link)).collect();
        for row in self.rows.replace(rows) {
            self.links.remove(&row);
        }
        self.rows.borrow().iter().for_each(|row| self.links.add(row));
        self.links.set_visible(!self.rows.borrow().is_empty());
    }

    /// Adds everything for people who may make links, and asks for the list.
    fn add_form(&self) {
        self.window.set_default_height(FORM_HEIGHT);
        let role = choice("Whoever has the link", ROLES.iter().map(|(_, words)| *words));
        let end = choice("The link ends", ENDS.iter().map(|(_, words)| *words));
        let name = adw::EntryRow::builder().title("For one person (name)").build();
        if let Some(text) = name.delegate().and_downcast::<gtk::Text>() {
            text.set_max_length(NAME_CHARS_MAX);
        }
        let form = adw::PreferencesGroup::new();
        for row in
            [role.upcast_ref::<gtk::Widget>(), end.upcast_ref(), name.upcast_ref(), self.make.upcast_ref()]
        {
            form.add(row);
        }
        self.made.set_description(Some("Copy the link now. It is shown only once."));
        self.made.set_visible(false);
        for group in [&form, &self.made, &self.links] {
            self.page.add(group);
        }
        let ask = Rc::clone(&self.ask);
        self.make.connect_clicked(move |make| {
            // Until the answer comes, another click would make another link.
            make.set_sensitive(false);
            let name = name.text().trim().to_owned();
            ask(LinkRequest::Make {
                role: chosen(&role, &ROLES),
                expires: chosen(&end, &ENDS),
                name: Some(name).filter(|name| !name.is_empty()),
            });
        });
        (self.ask)(LinkRequest::List);
    }

    fn row(&self, link: Link) -> adw::ActionRow {
        let name = link.name.as_deref().unwrap_or(ANYBODY);
        let row = adw::ActionRow::builder()
            .use_markup(false)
            .title(name)
            .subtitle(format!("{} · {}", words(&ROLES, &link.role), until(link.expires)))
            .build();
        let revoke: gtk::Button = named(&format!("Revoke the link for {name}"));
        // A label of the button itself would replace its name.
        revoke.set_child(Some(&gtk::Label::new(Some("Revoke"))));
        revoke.set_valign(gtk::Align::Center);
        revoke.add_css_class("flat");
        let ask = Rc::clone(&self.ask);
        revoke.connect_clicked(move |revoke| {
            revoke.set_sensitive(false);
            ask(LinkRequest::Revoke(link.id.clone()));
        });
        row.add_suffix(&revoke);
        row
    }

    fn close_on_escape(&self) {
        let keys = gtk::ShortcutController::new();
        let close = gtk::NamedAction::new("window.close");
        keys.add_shortcut(gtk::Shortcut::new(gtk::ShortcutTrigger::parse_string("Escape"), Some(close)));
        self.window.add_controller(keys);
    }
}

/// A row with an address and a button that copies it.
fn address_group(toasts: &adw::ToastOverlay) -> (adw::ActionRow, adw::PreferencesGroup) {
    let address = adw::ActionRow::builder().use_markup(false).title("Address").subtitle_lines(1).build();
    let copy = icon_button("edit-copy-symbolic", "Copy");
    copy.set_valign(gtk::Align::Center);
    copy.add_css_class("flat");
    copy.connect_clicked(glib::clone!(
        #[weak]
        address,
        #[weak]
        toasts,
        move |copy| {
            copy.clipboard().set_text(&address.subtitle().unwrap_or_default());
            toasts.add_toast(adw::Toast::new("Copied"));
        }
    ));
    address.add_suffix(&copy);
    let group = adw::PreferencesGroup::new();
    group.add(&address);
    (address, group)
}

fn choice<'w>(title: &str, words: impl Iterator<Item = &'w str>) -> adw::ComboRow {
    let words = gtk::StringList::new(&words.collect::<Vec<_>>());
    adw::ComboRow::builder().title(title).model(&words).build()
}

fn chosen<T: Copy>(row: &adw::ComboRow, choices: &[(T, &str)]) -> T {
    let place = usize::try_from(row.selected()).unwrap_or(0);
    choices.get(place).unwrap_or(&choices[0]).0
}

fn words<T: PartialEq>(choices: &[(T, &'static str)], wanted: &T) -> &'static str {
    choices.iter().find(|(choice, _)| choice == wanted).map_or("", |(_, words)| words)
}

/// The end of a link in words, with the date as the person's country writes it.
fn until(expires: Option<u64>) -> String {
    let date = expires
        .and_then(|end| i64::try_from(end).ok())
        .and_then(|end| glib::DateTime::from_unix_local(end).and_then(|end| end.format("%x")).ok());
    date.map_or_else(|| "never ends".to_owned(), |date| format!("until {date}"))
}
