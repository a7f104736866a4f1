//! One thread, and the small widgets that the panel is made of.

use std::rc::Rc;

use gtk::prelude::*;
use gtk::{glib, pango};
use relm4::gtk;
use rustidocs_document::people::{Author, Role};
use rustidocs_editor::comments::{Comment, CommentAction, CommentAnchor, CommentPlace, Thread, ThreadState};

use super::{Act, Intent};
use crate::i18n::tr;
use crate::session::comments::Unsent;
use crate::ui::named::{menu_button, named};
use crate::ui::panel::{at_minute, name_of};

/// All that the widgets of a thread show.
#[derive(Debug, PartialEq)]
pub(super) struct Card {
    pub(super) thread: Thread,
    /// Its place, with the numbers of a text set to 0. They change with every key.
    place: Option<CommentPlace>,
    /// True if a command for it is not saved yet.
    is_waiting: bool,
    role: Role,
}

impl Card {
    /// Returns its position in the text too.
    pub(super) fn new(
        thread: Thread,
        place: Option<CommentPlace>,
        is_waiting: bool,
        role: Role,
    ) -> (usize, Card) {
        let (at, place) = match place {
            Some(CommentPlace::Text { at, changed, .. }) => {
                (at, Some(CommentPlace::Text { at: 0, length: 0, changed }))
            }
            other => (usize::MAX, other),
        };
        (at, Card { thread, place, is_waiting, role })
    }

    pub(super) fn widget(&self, act: &Act) -> gtk::Box {
        let (card, thread) = (column(), &self.thread);
        card.set_css_classes(&["card", "comment-card"]);
        let quote = match &self.place {
            Some(CommentPlace::Cell { cell }) => format!("{cell}  {}", thread.anchor.quote()),
            _ => thread.anchor.quote().to_owned(),
        };
        let reveal: gtk::Button = named(&tr!("Go to {words}", words = quote.replace(char::is_control, " ")));
        reveal.set_child(Some(&quotation(&quote)));
        reveal.set_css_classes(&["flat", "comment-quote"]);
        clicked(&reveal, act, Intent::Reveal(thread.id.clone()));
        card.append(&reveal);
        match thread.suggestion.as_deref() {
            Some("") => card.append(&words(tr("Delete these words"), &["comment-suggestion"])),
            Some(new) => card.append(&words(&tr!("Replace with: {new}", new), &["comment-suggestion"])),
            None => {}
        }
        thread.comments.iter().for_each(|comment| card.append(&self.comment(comment, act)));
        let waiting = self.is_waiting.then(|| tr("Not sent yet").to_owned());
        for state in self.state().into_iter().chain(waiting) {
            card.append(&words(&state, &["caption-heading", "dim-label"]));
        }
        if self.role >= Role::Comment {
            card.append(&self.buttons(act));
        }
        card
    }

    fn comment(&self, comment: &Comment, act: &Act) -> gtk::Box {
        let (whole, head) = (gtk::Box::new(gtk::Orientation::Vertical, 0), row());
        let name = words(&shown_name(&comment.author), &["heading"]);
        name.set_hexpand(true);
        head.append(&name);
        if comment.time > 0 {
            let time = words(&at_minute(comment.time), &["caption", "dim-label"]);
            time.set_wrap(false);
            head.append(&time);
        }
        if comment.may_delete {
            let delete =
                CommentAction::Delete { thread: self.thread.id.clone(), comment: comment.id.clone() };
            let (more, act) = (menu_button(tr("More about this comment")), Rc::clone(act));
            more.set_icon_name("view-more-symbolic");
            more.add_css_class("flat");
            let label =
                if comment.id == self.thread.id { tr("Delete the Thread") } else { tr("Delete the Comment") };
            more.set_create_popup_func(move |more| {
                let entry = button(label, &act, Intent::Do(delete.clone()));
                entry.add_css_class("flat");
                more.set_popover(Some(&popover(&entry, [&entry])));
            });
            head.append(&more);
        }
        whole.append(&head);
        if !comment.text.is_empty() {
            let text = words(&comment.text, &[]);
            text.set_selectable(true);
            whole.append(&text);
        }
        if !comment.mentions.is_empty() {
            let names = comment.mentions.iter().map(name_of).collect::<Vec<_>>().join(", ");
            whole.append(&words(&tr!("For {names}", names), &["caption", "accent"]));
        }
        whole
    }

    fn state(&self) -> Option<String> {
        let name = self.thread.closed_by.as_ref().map(shown_name).unwrap_or_default();
        Some(match (self.thread.state, &self.place, &self.thread.anchor) {
            (ThreadState::Resolved, ..) => tr!("Resolved by {name}", name),
            (ThreadState::Accepted, ..) => tr!("Accepted by {name}", name),
            (ThreadState::Rejected, ..) => tr!("Rejected by {name}", name),
            (_, None, CommentAnchor::Cell(_)) => tr("This cell is gone.").to_owned(),
            (_, None, _) => tr("These words are gone.").to_owned(),
            (_, Some(CommentPlace::Text { changed: true, .. }), _) => {
                tr("These words have changed.").to_owned()
            }
            _ => return None,
        })
    }

    fn buttons(&self, act: &Act) -> gtk::Box {
        let (buttons, thread) = (row(), || self.thread.id.clone());
        buttons.append(&button(tr("Reply"), act, Intent::Reply(thread())));
        let add = |label, action| buttons.append(&button(label, act, Intent::Do(action)));
        match (self.thread.state, self.thread.suggestion.is_some()) {
            (ThreadState::Accepted, _) => {}
            (_, true) if self.role < Role::Write => {}
            (ThreadState::Open, false) => add(tr("Resolve"), CommentAction::Resolve { thread: thread() }),
            (ThreadState::Open, true) => {
                if matches!(self.place, Some(CommentPlace::Text { changed: false, .. })) {
                    add(tr("Accept"), CommentAction::Accept { thread: thread() });
                }
                add(tr("Reject"), CommentAction::Reject { thread: thread() });
            }
            _ => add(tr("Reopen"), CommentAction::Reopen { thread: thread() }),
        }
        buttons
    }
}

/// Makes the card of a command that the service has refused. It has all that the person wrote.
pub(super) fn refused(unsent: &Unsent, act: &Act) -> gtk::Box {
    let (card, buttons, action) = (column(), row(), &unsent.command.action);
    card.set_css_classes(&["card", "comment-card"]);
    let why = unsent.refusal.as_deref().unwrap_or_default();
    card.append(&words(&tr!("A comment was not saved. {why}", why), &["error"]));
    let suggestion =
        if let CommentAction::Add { suggestion, .. } = action { suggestion.as_deref() } else { None };
    for text in suggestion.into_iter().chain(action.text()) {
        let text = words(text, &[]);
        text.set_selectable(true);
        card.append(&text);
    }
    buttons.append(&button(tr("Try Again"), act, Intent::Retry(unsent.id().to_owned())));
    buttons.append(&button(tr("Discard"), act, Intent::Discard(unsent.id().to_owned())));
    card.append(&buttons);
    card
}

/// A guest chooses their own name, which may be that of a member.
fn shown_name(author: &Author) -> String {
    match (&author.link, &author.name) {
        (Some(_), Some(name)) => tr!("{name} (guest)", name),
        _ => name_of(author).to_owned(),
    }
}

/// Makes a popover that closes when one of these buttons in it is pressed.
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

/// Makes a label with the beginning of a quotation.
pub(super) fn quotation(text: &str) -> gtk::Label {
    let label = words(&text.replace('\n', " "), &[]);
    label.set_lines(2);
    label.set_ellipsize(pango::EllipsizeMode::End);
    label
}

/// Makes a label that wraps, and never widens the panel.
pub(super) fn words(text: &str, classes: &[&str]) -> gtk::Label {
    let label =
        gtk::Label::builder().wrap(true).wrap_mode(pango::WrapMode::WordChar).max_width_chars(20).build();
    // GTK takes no null byte.
    label.set_label(&text.replace('\0', "\u{FFFD}"));
    label.set_xalign(0.0);
    label.set_css_classes(classes);
    label
}

pub(super) fn button(label: &str, act: &Act, intent: Intent) -> gtk::Button {
    let button = gtk::Button::builder().label(label).focus_on_click(false).build();
    clicked(&button, act, intent);
    button
}

fn clicked(button: &gtk::Button, act: &Act, intent: Intent) {
    let act = Rc::clone(act);
    button.connect_clicked(move |_| act(intent.clone()));
}

pub(super) fn column() -> gtk::Box {
    gtk::Box::new(gtk::Orientation::Vertical, 8)
}

pub(super) fn row() -> gtk::Box {
    gtk::Box::new(gtk::Orientation::Horizontal, 6)
}
