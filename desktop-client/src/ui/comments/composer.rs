//! The inline editor for writing a comment, suggestion or reply, or for editing a comment. The draft is kept
//! until the user sends or discards it.

use std::cell::Cell;
use std::rc::{Rc, Weak};

use gtk::prelude::*;
use gtk::{gdk, glib};
use relm4::gtk;
use rustidocs_editor::comments::{COMMENT_CHARS_MAX, Comment, CommentAction, Thread};

use super::card::{button, column, row, wrapping_label};
use super::mentions::{Names, name_list};
use super::{Intent, IntentHandler};
use crate::i18n::tr;
use crate::ui::accessible::with_accessible_name;
use crate::ui::widgets::append_all;

pub(super) struct Composer {
    /// A snapshot of the thread from when the user started writing. A new thread has no comments.
    pub(super) thread: Thread,
    edited: Option<Comment>,
    pub(super) root: gtk::Box,
    suggestion: Option<gtk::TextView>,
    text: gtk::TextView,
    hint: gtk::Label,
    buttons: gtk::Box,
    confirm: gtk::Button,
}

impl Composer {
    /// Creates a composer that adds a comment to `thread`, or edits an existing comment if `edited` is given.
    pub(super) fn new(
        thread: Thread,
        edited: Option<Comment>,
        names: Names,
        act: &IntentHandler,
    ) -> Rc<Self> {
        let (root, buttons, is_new) = (column(), row(), thread.comments.is_empty());
        let (name, hint, label) = match &edited {
            Some(_) => (tr("Your comment"), "", tr("Save")),
            None if is_new => (tr("Your comment"), tr("Comment or mention with @"), tr("Send")),
            None => (tr("Your reply"), tr("Reply or mention with @"), tr("Reply")),
        };
        let suggestion =
            thread.suggestion.as_ref().filter(|_| is_new).map(|it| field(tr("Replace with"), it));
        if let Some(suggestion) = &suggestion {
            root.append(&wrapping_label(tr("Replace with"), &["caption-heading"]));
            root.append(suggestion);
        }
        let text = field(name, edited.as_ref().map_or("", |it| &it.text));
        let hint = wrapping_label(hint, &["dim-label", "comment-hint"]);
        hint.set_wrap(false);
        hint.set_can_target(false);
        let overlay = gtk::Overlay::builder().child(&text).build();
        overlay.add_overlay(&hint);
        append_all(&root, &[&overlay, &name_list(&text, names), &buttons]);
        let composer = Rc::new_cyclic(|this: &Weak<Composer>| {
            let confirm = button(label, act, Intent::Submit(this.clone()));
            confirm.add_css_class("suggested-action");
            confirm.set_tooltip_text(Some(tr("Send (Ctrl+Enter)")));
            buttons.set_halign(gtk::Align::End);
            buttons.append(&button(tr("Cancel"), act, Intent::Cancel(this.clone())));
            buttons.append(&confirm);
            add_shortcuts(&root, this.clone(), Rc::clone(act));
            Composer { thread, edited, root, suggestion, text, hint, buttons, confirm }
        });
        for field in composer.fields() {
            let (this, act) = (Rc::downgrade(&composer), Rc::clone(act));
            field.connect_has_focus_notify(move |field| _ = field.has_focus().then(|| act(Intent::Redraw)));
            field.buffer().connect_changed(move |_| _ = this.upgrade().inspect(|this| this.update()));
        }
        composer.update();
        composer
    }

    /// The id of the comment being edited.
    pub(super) fn edited_comment_id(&self) -> Option<&String> {
        self.edited.as_ref().map(|it| &it.id)
    }

    /// Returns false if this is an empty reply box that does not have focus.
    pub(super) fn is_in_use(&self) -> bool {
        !self.is_reply() || self.action().is_some() || self.focused().is_some()
    }

    pub(super) fn focus(&self) {
        self.suggestion.as_ref().inspect(|field| field.emit_select_all(true));
        self.suggestion.as_ref().unwrap_or(&self.text).grab_focus();
    }

    pub(super) fn focused(&self) -> Option<&gtk::TextView> {
        self.fields().find(|field| field.is_focus())
    }

    pub(super) fn is_too_long(&self) -> bool {
        self.fields().any(|it| it.buffer().char_count() as usize > COMMENT_CHARS_MAX)
    }

    /// Returns the command to send, or `None` if there is nothing to send yet.
    pub(super) fn action(&self) -> Option<CommentAction> {
        let (thread, anchor) = (self.thread.id.clone(), &self.thread.anchor);
        let text = field_text(&self.text).trim().to_owned();
        let suggestion = self.suggestion.as_ref().map(field_text).filter(|new| new != anchor.quote());
        Some(match &self.edited {
            _ if text.is_empty() && suggestion.is_none() => return None,
            Some(old) if old.text == text => return None,
            Some(old) => CommentAction::Edit { thread, comment: old.id.clone(), text },
            None if self.is_reply() => CommentAction::Reply { thread, text },
            None => {
                CommentAction::Add { text, find: None, cell: None, anchor: Some(anchor.clone()), suggestion }
            }
        })
    }

    fn is_reply(&self) -> bool {
        self.edited.is_none() && !self.thread.comments.is_empty()
    }

    fn fields(&self) -> impl Iterator<Item = &gtk::TextView> {
        self.suggestion.iter().chain([&self.text])
    }

    fn update(&self) {
        let has_text = self.action().is_some();
        self.hint.set_visible(self.text.buffer().char_count() == 0);
        self.confirm.set_sensitive(has_text);
        self.buttons.set_visible(has_text || !self.is_reply());
    }
}

/// Sets up the keyboard shortcuts: Ctrl+Enter to send and Escape to cancel. Escape is ignored if canceling
/// would discard text.
fn add_shortcuts(widget: &impl IsA<gtk::Widget>, composer: Weak<Composer>, act: IntentHandler) {
    crate::ui::keys::intercept(widget, move |key, held| {
        match key {
            gdk::Key::Return | gdk::Key::KP_Enter if held.contains(gdk::ModifierType::CONTROL_MASK) => {
                act(Intent::Submit(composer.clone()));
            }
            gdk::Key::Escape if composer.upgrade().is_some_and(|it| it.action().is_none()) => {
                act(Intent::Cancel(composer.clone()));
            }
            _ => return false,
        }
        true
    });
}

/// Creates a multiline field that grows with its text.
fn field(name: &str, text: &str) -> gtk::TextView {
    let field: gtk::TextView = with_accessible_name(name);
    field.set_wrap_mode(gtk::WrapMode::WordChar);
    field.set_accepts_tab(false);
    field.add_css_class("comment-field");
    field.buffer().set_text(&text.replace('\0', "\u{FFFD}"));
    // GTK wraps the text during allocation, when it ignores resize requests.
    if let Some(adjustment) = field.vadjustment() {
        let (field, height) = (field.downgrade(), Cell::new(0));
        adjustment.connect_changed(move |it| {
            if height.replace(it.upper() as i32) == it.upper() as i32 {
                return;
            }
            let field = field.clone();
            glib::idle_add_local_once(move || _ = field.upgrade().inspect(WidgetExt::queue_resize));
        });
    }
    field
}

fn field_text(field: &gtk::TextView) -> String {
    let (start, end) = field.buffer().bounds();
    start.text(&end).into()
}
