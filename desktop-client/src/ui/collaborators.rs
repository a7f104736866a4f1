//! Shows who has the document open. The header displays colored avatars with initials, and a popover lists
//! all names.

use std::cell::RefCell;
use std::collections::BTreeSet;

use gtk::gdk;
use gtk::prelude::*;
use relm4::{RelmRemoveAllExt, RelmWidgetExt, gtk};

use super::accessible::with_accessible_name;
use super::contrast::text_color_on;
use super::weak;
use super::widgets::{hbox, vbox};
use crate::i18n::tr;
use crate::session::Collaborator;
use crate::session::collaborator::Peer;

/// Maximum number of avatars in the header. The rest are shown as a count.
const DISCS_MAX: usize = 4;

/// The header avatars and the popover.
#[derive(Debug)]
pub struct Collaborators {
    pub(crate) button: gtk::MenuButton,
    discs: gtk::Box,
    list: gtk::ListBox,
    shown: RefCell<Vec<Collaborator>>,
}

impl Collaborators {
    /// Creates an empty, hidden widget.
    #[expect(clippy::new_without_default, reason = "`Default` should not create widgets")]
    pub fn new() -> Collaborators {
        let discs = gtk::Box::builder().spacing(2).valign(gtk::Align::Center).build();
        let list: gtk::ListBox = with_accessible_name(tr("People in this document"));
        list.set_selection_mode(gtk::SelectionMode::None);
        list.add_css_class("people");
        let rename = gtk::Button::builder().label(tr("Change name…")).action_name("win.your-name").build();
        let content = vbox(6, &[&list, &rename]);
        let popover = gtk::Popover::builder().child(&content).build();
        rename.connect_clicked(weak::signal(&popover, PopoverExt::popdown));
        let button = gtk::MenuButton::builder()
            .child(&discs)
            .popover(&popover)
            .css_classes(["flat", "people-button"])
            .focus_on_click(false)
            .visible(false)
            .build();
        Collaborators { button, discs, list, shown: RefCell::default() }
    }

    /// Hides the widget when no document is open.
    pub fn hide(&self) {
        self.button.set_visible(false);
        self.shown.borrow_mut().clear();
    }

    /// Shows these peers and the local user. A user with several windows appears once.
    pub fn show(&self, own: &Collaborator, peers: &[Peer]) {
        let mut seen = BTreeSet::from([own.key()]);
        let people: Vec<&Collaborator> =
            peers.iter().map(|peer| &peer.person).filter(|person| seen.insert(person.key())).collect();
        let everybody: Vec<Collaborator> = people.iter().copied().chain([own]).cloned().collect();
        self.button.set_visible(true);
        if *self.shown.borrow() == everybody {
            return;
        }
        self.discs.remove_all();
        self.list.remove_all();
        self.list.append(&row(own, &tr!("{name} (you)", name = own.name)));
        for person in &people {
            self.list.append(&row(person, &person.name));
        }
        for person in everybody.iter().take(DISCS_MAX) {
            self.discs.append(&avatar(person));
        }
        if everybody.len() > DISCS_MAX {
            let rest = gtk::Label::new(Some(&format!("+{}", everybody.len() - DISCS_MAX)));
            rest.set_margin_start(4);
            self.discs.append(&rest);
        }
        self.button.set_tooltip_text(Some(&presence_summary(&people)));
        *self.shown.borrow_mut() = everybody;
    }
}

/// A sentence such as `Ben and Carla are here`.
fn presence_summary(people: &[&Collaborator]) -> String {
    let names: Vec<&str> = people.iter().map(|person| person.name.as_str()).collect();
    match names.as_slice() {
        [] => tr("No one else is here").to_owned(),
        [one] => tr!("{one} is here", one),
        [first @ .., last] => tr!("{first} and {last} are here", last, first = first.join(", ")),
    }
}

fn avatar(person: &Collaborator) -> gtk::Label {
    let disc = gtk::Label::builder().label(person.initials()).css_classes(["person"]).build();
    let color = gdk::RGBA::parse(&person.color).unwrap_or(gdk::RGBA::BLACK);
    disc.inline_css(&format!("background-color: {color}; color: {};", text_color_on(&color)));
    disc.set_tooltip_text(Some(&person.name));
    disc
}

fn row(person: &Collaborator, label: &str) -> gtk::ListBoxRow {
    let content = hbox(10, &[&avatar(person), &gtk::Label::builder().label(label).xalign(0.0).build()]);
    let row: gtk::ListBoxRow = with_accessible_name(label);
    row.set_child(Some(&content));
    row.set_activatable(false);
    row
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_list_of_names() {
        let people = ["Ana", "Ben", "Carla"].map(|name| Collaborator::new(name, None));
        let people: Vec<&Collaborator> = people.iter().collect();
        assert_eq!(presence_summary(&people[..0]), "No one else is here");
        assert_eq!(presence_summary(&people[..1]), "Ana is here");
        assert_eq!(presence_summary(&people), "Ana, Ben and Carla are here");
    }
}
