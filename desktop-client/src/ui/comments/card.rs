//! A thread's card, and the panel's small helper widgets.

use std::rc::Rc;

use gtk::prelude::*;
use gtk::{glib, pango};
use relm4::gtk;
use rustidocs_document::users::{AccessRole, Author};
use rustidocs_editor::comments::{
    Comment, CommentAction, CommentAnchor, CommentLocation, Thread, ThreadState,
};

use super::{Intent, IntentHandler};
use crate::i18n::tr;
use crate::session::comments::PendingCommand;
use crate::ui::accessible::{menu_button, named};
use crate::ui::panel::{format_date_time, name_of};

/// The data shown on a thread's card.
#[derive(Debug, PartialEq)]
pub(super) struct Card {
    pub(super) thread: Thread,
    /// Its location, with text offsets zeroed because they change on every keystroke.
    place: Option<CommentLocation>,
    /// True if it has an unsaved command.
    is_waiting: bool,
    role: AccessRole,
}

impl Card {
    /// Also returns its position in the text.
    pub(super) fn new(
        thread: Thread,
        place: Option<CommentLocation>,
        is_waiting: bool,
        role: AccessRole,
    ) -> (usize, Card) {
        let (at, place) = match place {
            Some(CommentLocation::Text { at, changed, .. }) => {
                (at, Some(CommentLocation::Text { at: 0, length: 0, changed }))
            }
            other => (usize::MAX, other),
        };
        (at, Card { thread, place, is_waiting, role })
    }

    pub(super) fn widget(&self, act: &IntentHandler) -> gtk::Box {
        let (card, thread) = (column(), &self.thread);
        card.set_css_classes(&["card", "comment-card"]);
        let quote = match &self.place {
            Some(CommentLocation::Cell { cell }) => format!("{cell}  {}", thread.anchor.quote()),
            _ => thread.anchor.quote().to_owned(),
        };
        let reveal: gtk::Button = named(&tr!("Go to {words}", words = quote.replace(char::is_control, " ")));
        reveal.set_child(Some(&quotation(&quote)));
        reveal.set_css_classes(&["flat", "comment-quote"]);
        connect_intent(&reveal, act, Intent::Reveal(thread.id.clone()));
        card.append(&reveal);
        match thread.suggestion.as_deref() {
            Some("") => card.append(&wrapping_label(tr("Delete this text"), &["comment-suggestion"])),
            Some(new) => {
                card.append(&wrapping_label(&tr!("Replace with: {new}", new), &["comment-suggestion"]))
            }
            None => {}
        }
        thread.comments.iter().for_each(|comment| card.append(&self.comment(comment, act)));
        let waiting = self.is_waiting.then(|| tr("Not sent yet").to_owned());
        for state in self.state().into_iter().chain(waiting) {
            card.append(&wrapping_label(&state, &["caption-heading", "dim-label"]));
        }
        if self.role >= AccessRole::Comment {
            card.append(&self.buttons(act));
        }
        card
    }

    fn comment(&self, comment: &Comment, act: &IntentHandler) -> gtk::Box {
        let (whole, head) = (gtk::Box::new(gtk::Orientation::Vertical, 0), row());
        let name = wrapping_label(&display_name(&comment.author), &["heading"]);
        name.set_hexpand(true);
        head.append(&name);
        if comment.time > 0 {
            let time = wrapping_label(&format_date_time(comment.time), &["caption", "dim-label"]);
            time.set_wrap(false);
            head.append(&time);
        }
        if comment.may_delete {
            let delete =
                CommentAction::Delete { thread: self.thread.id.clone(), comment: comment.id.clone() };
            let (more, act) = (menu_button(tr("Comment options")), Rc::clone(act));
            more.set_icon_name("view-more-symbolic");
            more.add_css_class("flat");
            let label = if comment.id == self.thread.id { tr("Delete thread") } else { tr("Delete comment") };
            more.set_create_popup_func(move |more| {
                let entry = button(label, &act, Intent::Do(delete.clone()));
                entry.add_css_class("flat");
                more.set_popover(Some(&popover(&entry, [&entry])));
            });
            head.append(&more);
        }
        whole.append(&head);
        if !comment.text.is_empty() {
            let text = wrapping_label(&comment.text, &[]);
            text.set_selectable(true);
            whole.append(&text);
        }
        if !comment.mentions.is_empty() {
            let names = comment.mentions.iter().map(name_of).collect::<Vec<_>>().join(", ");
            whole.append(&wrapping_label(&tr!("Mentions {names}", names), &["caption", "accent"]));
        }
        whole
    }

    fn state(&self) -> Option<String> {
        let name = self.thread.closed_by.as_ref().map(display_name).unwrap_or_default();
        Some(match (self.thread.state, &self.place, &self.thread.anchor) {
            (ThreadState::Resolved, ..) => tr!("Resolved by {name}", name),
            (ThreadState::Accepted, ..) => tr!("Accepted by {name}", name),
            (ThreadState::Rejected, ..) => tr!("Rejected by {name}", name),
            (_, None, CommentAnchor::Cell(_)) => tr("This cell was deleted.").to_owned(),
            (_, None, _) => tr("The original text was deleted.").to_owned(),
            (_, Some(CommentLocation::Text { changed: true, .. }), _) => {
                tr("The original text has changed.").to_owned()
            }
            _ => return None,
        })
    }

    fn buttons(&self, act: &IntentHandler) -> gtk::Box {
        let (buttons, thread) = (row(), || self.thread.id.clone());
        buttons.append(&button(tr("Reply"), act, Intent::Reply(thread())));
        let add = |label, action| buttons.append(&button(label, act, Intent::Do(action)));
        match (self.thread.state, self.thread.suggestion.is_some()) {
            (ThreadState::Accepted, _) => {}
            (_, true) if self.role < AccessRole::Write => {}
            (ThreadState::Open, false) => add(tr("Resolve"), CommentAction::Resolve { thread: thread() }),
            (ThreadState::Open, true) => {
                if matches!(self.place, Some(CommentLocation::Text { changed: false, .. })) {
                    add(tr("Accept"), CommentAction::Accept { thread: thread() });
                }
                add(tr("Reject"), CommentAction::Reject { thread: thread() });
            }
            _ => add(tr("Reopen"), CommentAction::Reopen { thread: thread() }),
        }
        buttons
    }
}

/// Builds the card for a command the service rejected, with everything the user wrote.
pub(super) fn rejected_card(unsent: &PendingCommand, act: &IntentHandler) -> gtk::Box {
    let (card, buttons, action) = (column(), row(), &unsent.command.action);
    card.set_css_classes(&["card", "comment-card"]);
    let why = unsent.refusal.as_deref().unwrap_or_default();
    card.append(&wrapping_label(&tr!("Couldn’t save your comment. {why}", why), &["error"]));
    let suggestion =
        if let CommentAction::Add { suggestion, .. } = action { suggestion.as_deref() } else { None };
    for text in suggestion.into_iter().chain(action.text()) {
        let text = wrapping_label(text, &[]);
        text.set_selectable(true);
        card.append(&text);
    }
    buttons.append(&button(tr("Try again"), act, Intent::Retry(unsent.id().to_owned())));
    buttons.append(&button(tr("Discard"), act, Intent::Discard(unsent.id().to_owned())));
    card.append(&buttons);
    card
}

/// Guests choose their own names, which may match a member's.
fn display_name(author: &Author) -> String {
    match (&author.link, &author.name) {
        (Some(_), Some(name)) => tr!("{name} (guest)", name),
        _ => name_of(author).to_owned(),
    }
}

/// Creates a popover that closes when any of these buttons is pressed.
pub(super) fn popover<'b>(
    content: &impl IsA<gtk::Widget>,
    buttons: impl IntoIterator<Item = &'b gtk::Button>,
) -> gtk::Popover {
    let popover = gtk::Popover::builder().child(content).build();
    for button in buttons {
        button.connect_clicked(glib::clone!(
            #[weak]
            popover,
            move |_| popover.popdown()
        ));
    }
    popover
}

/// Creates a label with the start of a quotation.
pub(super) fn quotation(text: &str) -> gtk::Label {
    let label = wrapping_label(&text.replace('\n', " "), &[]);
    label.set_lines(2);
    label.set_ellipsize(pango::EllipsizeMode::End);
    label
}

/// Creates a label that wraps and never widens the panel.
pub(super) fn wrapping_label(text: &str, classes: &[&str]) -> gtk::Label {
    let label =
        gtk::Label::builder().wrap(true).wrap_mode(pango::WrapMode::WordChar).max_width_chars(20).build();
    // GTK does not accept null bytes.
    label.set_label(&text.replace('\0', "\u{FFFD}"));
    label.set_xalign(0.0);
    label.set_css_classes(classes);
    label
}

pub(super) fn button(label: &str, act: &IntentHandler, intent: Intent) -> gtk::Button {
    let button = gtk::Button::builder().label(label).focus_on_click(false).build();
    connect_intent(&button, act, intent);
    button
}

fn connect_intent(button: &gtk::Button, act: &IntentHandler, intent: Intent) {
    let act = Rc::clone(act);
    button.connect_clicked(move |_| act(intent.clone()));
}

pub(super) fn column() -> gtk::Box {
    gtk::Box::new(gtk::Orientation::Vertical, 8)
}

pub(super) fn row() -> gtk::Box {
    gtk::Box::new(gtk::Orientation::Horizontal, 6)
}
