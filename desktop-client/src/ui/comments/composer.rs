//! The editor below the threads for writing a comment, suggestion or reply. Its text is kept until sent or
//! canceled.

use std::cell::RefCell;
use std::rc::Rc;

use gtk::prelude::*;
use gtk::{gdk, glib};
use relm4::gtk;
use rustidocs_editor::comments::{COMMENT_CHARS_MAX, CommentAction, CommentAnchor, Thread};
use shared::names::DocumentId;

use super::card::{button, column, popover, quotation, row, wrapping_label};
use super::{Intent, IntentHandler};
use crate::i18n::tr;
use crate::ui::accessible::{menu_button, named};

/// Field height, and the height at which the member list starts to scroll, in pixels.
const FIELD_HEIGHT: i32 = 64;
const MEMBERS_HEIGHT_MAX: i32 = 280;

/// The target of an unsent comment: a new thread, or a reply.
pub(super) enum Draft {
    New { anchor: CommentAnchor, suggests: bool },
    Reply(Thread),
}

pub(super) struct Composer {
    root: gtk::Box,
    quote: gtk::Label,
    suggesting: gtk::Box,
    suggestion: gtk::TextView,
    caption: gtk::Label,
    text: gtk::TextView,
    mention: gtk::MenuButton,
    draft: RefCell<Option<(DocumentId, Draft)>>,
}

impl Composer {
    pub(super) fn new(act: &IntentHandler) -> Composer {
        let (root, suggesting, buttons, quote) = (column(), column(), row(), quotation(""));
        root.add_css_class("comment-composer");
        root.set_visible(false);
        quote.add_css_class("comment-quote");
        suggesting.append(&wrapping_label(tr("Replace with"), &["caption-heading"]));
        let (suggestion, caption) =
            (field(tr("Replace with"), &suggesting), wrapping_label("", &["caption-heading"]));
        root.append(&quote);
        root.append(&suggesting);
        root.append(&caption);
        let (text, mention) = (field(tr("Your comment"), &root), menu_button(tr("Mention someone")));
        mention.set_child(Some(&gtk::Label::new(Some("@"))));
        mention.set_visible(false);
        let (cancel, send) =
            (button(tr("Cancel"), act, Intent::Cancel), button(tr("Send"), act, Intent::Submit));
        cancel.set_hexpand(true);
        cancel.set_halign(gtk::Align::End);
        send.add_css_class("suggested-action");
        send.set_tooltip_text(Some(tr("Send (Ctrl+Enter)")));
        buttons.append(&mention);
        buttons.append(&cancel);
        buttons.append(&send);
        root.append(&buttons);
        let (keys, act) = (gtk::EventControllerKey::new(), Rc::clone(act));
        keys.set_propagation_phase(gtk::PropagationPhase::Capture);
        keys.connect_key_pressed(move |_, key, _, held| {
            let sends = matches!(key, gdk::Key::Return | gdk::Key::KP_Enter)
                && held.contains(gdk::ModifierType::CONTROL_MASK);
            if sends {
                act(Intent::Submit);
            }
            if sends { glib::Propagation::Stop } else { glib::Propagation::Proceed }
        });
        root.add_controller(keys);
        Composer { root, quote, suggesting, suggestion, caption, text, mention, draft: RefCell::default() }
    }

    pub(super) fn widget(&self) -> &gtk::Box {
        &self.root
    }

    pub(super) fn begin(&self, document: DocumentId, draft: Draft) {
        let (quote, suggests, caption) = match &draft {
            Draft::New { anchor, suggests } => (anchor.quote(), *suggests, tr("Your comment")),
            Draft::Reply(thread) => (thread.anchor.quote(), false, tr("Your reply")),
        };
        let (quote, buffer) = (quote.replace('\0', "\u{FFFD}"), self.suggestion.buffer());
        self.quote.set_label(&quote.replace('\n', " "));
        self.quote.set_visible(!quote.is_empty());
        self.caption.set_label(caption);
        self.suggesting.set_visible(suggests);
        buffer.set_text(if suggests { &quote } else { "" });
        buffer.select_range(&buffer.end_iter(), &buffer.start_iter());
        self.root.set_visible(true);
        if suggests { &self.suggestion } else { &self.text }.grab_focus();
        self.draft.replace(Some((document, draft)));
    }

    /// Shows the draft only next to its own document.
    pub(super) fn show_for(&self, document: &DocumentId) {
        self.root.set_visible(self.draft.borrow().as_ref().is_some_and(|(own, _)| own == document));
    }

    pub(super) fn end(&self) {
        self.draft.take();
        self.text.buffer().set_text("");
        self.root.set_visible(false);
    }

    pub(super) fn is_too_long(&self) -> bool {
        [&self.text, &self.suggestion].iter().any(|it| it.buffer().char_count() as usize > COMMENT_CHARS_MAX)
    }

    /// Returns the command, or `None` while there is nothing to send.
    pub(super) fn action(&self) -> Option<CommentAction> {
        let (text, new) = (field_text(&self.text).trim().to_owned(), field_text(&self.suggestion));
        match &self.draft.borrow().as_ref()?.1 {
            Draft::New { anchor, suggests } => {
                let suggestion = Some(new).filter(|new| *suggests && new != anchor.quote());
                let (is_empty, anchor) = (text.is_empty() && suggestion.is_none(), Some(anchor.clone()));
                (!is_empty).then_some(CommentAction::Add { text, find: None, cell: None, anchor, suggestion })
            }
            Draft::Reply(thread) => {
                (!text.is_empty()).then(|| CommentAction::Reply { thread: thread.id.clone(), text })
            }
        }
    }

    pub(super) fn focused(&self) -> Option<&gtk::TextView> {
        [&self.text, &self.suggestion].into_iter().find(|field| field.is_focus())
    }

    /// Sets the names suggested for mentions.
    pub(super) fn set_mention_names(&self, names: Vec<String>) {
        self.mention.set_visible(!names.is_empty());
        let field = self.text.clone();
        self.mention.set_create_popup_func(move |mention| {
            let list = gtk::Box::new(gtk::Orientation::Vertical, 0);
            let entry = |name: &String| {
                let entry = gtk::Button::builder().label(name).css_classes(["flat"]).build();
                list.append(&entry);
                entry
            };
            let entries: Vec<_> = names.iter().map(entry).collect();
            let scroll = gtk::ScrolledWindow::builder()
                .child(&list)
                .hscrollbar_policy(gtk::PolicyType::Never)
                .propagate_natural_height(true)
                .max_content_height(MEMBERS_HEIGHT_MAX)
                .build();
            mention.set_popover(Some(&popover(&scroll, &entries)));
            for (entry, name) in entries.iter().zip(names.clone()) {
                let field = field.clone();
                entry.connect_clicked(move |_| {
                    let buffer = field.buffer();
                    let mut before = buffer.iter_at_mark(&buffer.get_insert());
                    let is_in_word = before.backward_char() && before.char().is_alphanumeric();
                    buffer.insert_at_cursor(&format!("{}@{name} ", if is_in_word { " " } else { "" }));
                    field.grab_focus();
                });
            }
        });
    }
}

/// Adds a multiline field to a box.
fn field(name: &str, parent: &gtk::Box) -> gtk::TextView {
    let field: gtk::TextView = named(name);
    field.set_wrap_mode(gtk::WrapMode::WordChar);
    field.set_accepts_tab(false);
    let scroll = gtk::ScrolledWindow::builder()
        .child(&field)
        .hscrollbar_policy(gtk::PolicyType::Never)
        .min_content_height(FIELD_HEIGHT)
        .css_classes(["comment-field"])
        .overflow(gtk::Overflow::Hidden)
        .build();
    parent.append(&scroll);
    field
}

fn field_text(field: &gtk::TextView) -> String {
    let (start, end) = field.buffer().bounds();
    start.text(&end).into()
}
