//! A thread's card, and the panel's small helper widgets.

use std::rc::Rc;

use gtk::prelude::*;
use gtk::{gio, pango};
use relm4::{RelmWidgetExt, gtk};
use rustidocs_document::users::AccessRole;
use rustidocs_editor::comments::{
    Comment, CommentAction, CommentAnchor, CommentLocation, Thread, ThreadState,
};

use super::composer::Composer;
use super::{Intent, IntentHandler};
use crate::i18n::tr;
use crate::session::comments::PendingCommand;
use crate::ui::accessible::{menu_button, with_accessible_name};
use crate::ui::panel::{author_label, format_date_time};

/// The data shown on a thread's card.
pub(super) struct Card {
    pub(super) thread: Thread,
    pub(super) place: Option<CommentLocation>,
    /// True if the thread has a command that has not been saved yet.
    pub(super) is_waiting: bool,
    pub(super) is_active: bool,
    pub(super) role: AccessRole,
    pub(super) composers: Vec<Rc<Composer>>,
}

/// A card's widgets. Updates replace only the parts that changed, so focus and selection are preserved.
pub(super) struct CardView {
    pub(super) id: String,
    pub(super) root: gtk::Box,
    parts: Vec<(Part, gtk::Widget)>,
}

/// A row of a card.
#[derive(PartialEq)]
enum Part {
    Actions {
        quote: Option<String>,
        buttons: Vec<(&'static str, CommentAction)>,
    },
    Byline(Comment),
    /// Only the active card's text is selectable, because a selectable label consumes clicks.
    Text {
        text: String,
        is_selectable: bool,
    },
    Note {
        text: String,
        classes: &'static [&'static str],
    },
    Composer(gtk::Box),
}

impl CardView {
    pub(super) fn new(id: &str, act: &IntentHandler) -> CardView {
        let (root, click) = (gtk::Box::new(gtk::Orientation::Vertical, 6), gtk::GestureClick::new());
        let (act, intent) = (Rc::clone(act), Intent::Activate(id.to_owned()));
        click.connect_released(move |_, _, _, _| act(intent.clone()));
        root.add_controller(click);
        root.set_css_classes(&["card", "comment-card"]);
        CardView { id: id.to_owned(), root, parts: Vec::new() }
    }

    pub(super) fn update(&mut self, card: &Card, act: &IntentHandler) {
        let mut old = std::mem::take(&mut self.parts);
        for part in card.parts() {
            let known = old.iter().position(|it| it.0 == part).map(|at| old.remove(at).1);
            let widget = known.unwrap_or_else(|| part.widget(&self.id, act));
            widget.insert_after(&self.root, self.parts.last().map(|it| &it.1));
            self.parts.push((part, widget));
        }
        old.iter().for_each(|(_, widget)| self.root.remove(widget));
        self.root.set_class_active("current", card.is_active);
    }

    /// Removes the card and detaches its [`Composer`] widgets so that another card can reuse them.
    pub(super) fn remove(self) {
        self.root.unparent();
        self.parts.iter().for_each(|(_, widget)| self.root.remove(widget));
    }
}

impl Part {
    fn widget(&self, thread: &str, act: &IntentHandler) -> gtk::Widget {
        match self {
            Part::Actions { quote, buttons } => {
                let row = row();
                quote.iter().for_each(|quote| row.append(&quote_button(thread, quote, act)));
                for (label, action) in buttons {
                    let button = button(label, act, Intent::Do(action.clone()));
                    button.set_valign(gtk::Align::Center);
                    button.set_has_frame(quote.is_none());
                    row.append(&button);
                }
                row.upcast()
            }
            Part::Byline(comment) => byline(thread, comment, act).upcast(),
            Part::Text { text, is_selectable } => {
                let label = wrapping_label(text, &[]);
                label.set_selectable(*is_selectable);
                label.set_visible(!text.is_empty());
                label.upcast()
            }
            Part::Note { text, classes } => wrapping_label(text, classes).upcast(),
            Part::Composer(widget) => widget.clone().upcast(),
        }
    }
}

impl Card {
    /// Returns the thread's offset in the text. Threads without a text location sort last.
    pub(super) fn position(&self) -> usize {
        if let Some(CommentLocation::Text { at, .. }) = self.place { at } else { usize::MAX }
    }

    pub(super) fn has_draft(&self) -> bool {
        self.composers.iter().any(|it| it.is_in_use())
    }

    fn parts(&self) -> Vec<Part> {
        let (thread, mut composers, mut decisions) =
            (&self.thread, self.composers.clone(), self.available_actions());
        let quote = Some(match &self.place {
            Some(CommentLocation::Cell { cell }) => format!("{cell}  {}", thread.anchor.quote()),
            _ => thread.anchor.quote().to_owned(),
        });
        let buttons = if thread.suggestion.is_none() { std::mem::take(&mut decisions) } else { Vec::new() };
        let mut parts = vec![Part::Actions { quote, buttons }];
        if let Some(new) = thread.suggestion.as_deref().filter(|_| !thread.comments.is_empty()) {
            let text =
                if new.is_empty() { tr("Delete this text").into() } else { tr!("Replace with: {new}", new) };
            parts.push(Part::Note { text, classes: &["comment-suggestion"] });
        }
        for comment in &thread.comments {
            parts.push(Part::Byline(comment.clone()));
            parts.push(match composers.iter().position(|it| it.edited_comment_id() == Some(&comment.id)) {
                Some(at) => Part::Composer(composers.remove(at).root.clone()),
                None => Part::Text { text: comment.text.clone(), is_selectable: self.is_active },
            });
            if !comment.mentions.is_empty() {
                let names = comment.mentions.iter().map(author_label).collect::<Vec<_>>().join(", ");
                parts.push(Part::Note {
                    text: tr!("Mentions {names}", names),
                    classes: &["caption", "accent"],
                });
            }
        }
        let states = self.state().into_iter().chain(self.is_waiting.then(|| tr("Not sent yet").to_owned()));
        parts.extend(states.map(|text| Part::Note { text, classes: &["caption-heading", "dim-label"] }));
        if !decisions.is_empty() {
            parts.push(Part::Actions { quote: None, buttons: decisions });
        }
        parts.extend(composers.iter().map(|it| Part::Composer(it.root.clone())));
        parts
    }

    fn state(&self) -> Option<String> {
        let name = self.thread.closed_by.as_ref().map(author_label).unwrap_or_default();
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

    fn available_actions(&self) -> Vec<(&'static str, CommentAction)> {
        let (mut buttons, thread) = (Vec::new(), || self.thread.id.clone());
        let mut add = |label, action| buttons.push((label, action));
        match (self.thread.state, self.thread.suggestion.is_some()) {
            _ if self.role < AccessRole::Comment || self.thread.comments.is_empty() => {}
            (ThreadState::Accepted, _) => {}
            (_, true) if self.role < AccessRole::Write => {}
            (ThreadState::Open, false) => add(tr("Resolve"), CommentAction::Resolve { thread: thread() }),
            (ThreadState::Open, true) => {
                if matches!(self.place, Some(CommentLocation::Text { changed: false, .. })) {
                    let (anchor, suggestion) =
                        (Some(self.thread.anchor.clone()), self.thread.suggestion.clone());
                    add(tr("Accept"), CommentAction::Accept { thread: thread(), anchor, suggestion });
                }
                add(tr("Reject"), CommentAction::Reject { thread: thread() });
            }
            _ => add(tr("Reopen"), CommentAction::Reopen { thread: thread() }),
        }
        buttons
    }
}

/// Builds the card for a command that the service rejected. The card includes all the text that the user
/// entered.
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

/// Creates the row with a comment's author, time and menu.
fn byline(thread: &str, comment: &Comment, act: &IntentHandler) -> gtk::Box {
    let (head, author) = (row(), gtk::Box::new(gtk::Orientation::Vertical, 0));
    head.add_css_class("comment-byline");
    author.set_hexpand(true);
    author.append(&wrapping_label(&author_label(&comment.author), &["heading"]));
    let time = (comment.time > 0).then(|| format_date_time(comment.time));
    let when =
        [time.as_deref(), comment.edited.then(|| tr("Edited")), comment.imported.then(|| tr("Imported"))];
    let when: Vec<&str> = when.into_iter().flatten().collect();
    author.append(&wrapping_label(&when.join(" · "), &["caption", "dim-label"]));
    head.append(&author);
    let mut items = Vec::new();
    if comment.may_edit {
        items.push((tr("Edit"), Intent::Edit { thread: thread.to_owned(), comment: comment.clone() }));
    }
    if comment.may_delete {
        let label = if comment.id == thread { tr("Delete thread") } else { tr("Delete comment") };
        let delete = CommentAction::Delete { thread: thread.to_owned(), comment: comment.id.clone() };
        items.push((label, Intent::Do(delete)));
    }
    if !items.is_empty() {
        head.append(&options_button(items, act));
    }
    head
}

fn options_button(items: Vec<(&'static str, Intent)>, act: &IntentHandler) -> gtk::MenuButton {
    let (more, menu) = (menu_button(tr("Comment options")), gio::Menu::new());
    let actions = gio::SimpleActionGroup::new();
    for (index, (label, intent)) in items.into_iter().enumerate() {
        let (action, act) = (gio::SimpleAction::new(&format!("item{index}"), None), Rc::clone(act));
        action.connect_activate(move |_, _| act(intent.clone()));
        actions.add_action(&action);
        menu.append(Some(label), Some(&format!("comment.item{index}")));
    }
    more.insert_action_group("comment", Some(&actions));
    more.set_create_popup_func(move |more| more.set_menu_model(Some(&menu)));
    more.set_icon_name("view-more-symbolic");
    more.set_valign(gtk::Align::Center);
    more.add_css_class("flat");
    more
}

/// Creates a button that shows the beginning of the quoted text and navigates to that text when clicked.
fn quote_button(thread: &str, quote: &str, act: &IntentHandler) -> gtk::Button {
    let text = quote.replace(char::is_control, " ");
    let label = wrapping_label(&text, &[]);
    label.set_lines(2);
    label.set_ellipsize(pango::EllipsizeMode::End);
    let button: gtk::Button = with_accessible_name(&tr!("Go to {text}", text));
    button.set_child(Some(&label));
    button.set_hexpand(true);
    button.set_css_classes(&["flat", "comment-quote"]);
    connect_intent(&button, act, Intent::Reveal(thread.to_owned()));
    button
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

pub(super) fn connect_intent(button: &gtk::Button, act: &IntentHandler, intent: Intent) {
    let act = Rc::clone(act);
    button.connect_clicked(move |_| act(intent.clone()));
}

pub(super) fn column() -> gtk::Box {
    gtk::Box::new(gtk::Orientation::Vertical, 8)
}

pub(super) fn row() -> gtk::Box {
    gtk::Box::new(gtk::Orientation::Horizontal, 6)
}
