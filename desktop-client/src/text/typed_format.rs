//! Applies [`fix_typed_format`] from the time a format is turned on or off at the caret until the caret moves
//! away.

use std::cell::Cell;
use std::rc::Rc;

use gtk::glib;
use gtk::prelude::*;
use relm4::gtk;
use rustidocs_markdown::fix_typed_format;

use super::editing::EditHandle;

/// Maximum number of typed characters for which every keystroke is checked. Only the first characters can
/// invalidate a delimiter, and each check copies the document.
const CHECKED_CHARS_MAX: i32 = 32;

/// The text that the user has typed since the latest format command.
pub(super) struct TypedFormat {
    buffer: gtk::TextBuffer,
    editing: EditHandle,
    /// The start and end of the typed text.
    marks: [gtk::TextMark; 2],
    is_active: Cell<bool>,
}

impl TypedFormat {
    pub(super) fn bind(buffer: &gtk::TextBuffer, editing: &EditHandle) -> Rc<TypedFormat> {
        let typed = Rc::new(TypedFormat {
            buffer: buffer.clone(),
            editing: editing.clone(),
            marks: [true, false].map(|is_start| buffer.create_mark(None, &buffer.start_iter(), is_start)),
            is_active: Cell::new(false),
        });
        let weak = Rc::downgrade(&typed);
        // The buffer must not be edited from its own signals. The priority runs the fix before the next key.
        let schedule = move |is_typing| {
            if let Some(typed) = weak.upgrade().filter(|typed| typed.is_active.get()) {
                glib::idle_add_local_full(glib::Priority::HIGH, move || {
                    typed.fix(is_typing);
                    glib::ControlFlow::Break
                });
            }
        };
        let on_move = schedule.clone();
        buffer.connect_end_user_action(move |_| schedule(true));
        buffer.connect_mark_set(move |buffer, _, mark| {
            if *mark == buffer.get_insert() {
                on_move(false);
            }
        });
        typed
    }

    /// Starts tracking at the caret, after a format command.
    pub(super) fn start(&self) {
        let caret = self.buffer.iter_at_mark(&self.buffer.get_insert());
        self.marks.iter().for_each(|mark| self.buffer.move_mark(mark, &caret));
        self.is_active.set(!self.buffer.has_selection());
    }

    fn fix(&self, is_typing: bool) {
        let [start, end] = self.marks.each_ref().map(|mark| self.buffer.iter_at_mark(mark).offset());
        let has_left = self.buffer.cursor_position() != end || self.buffer.has_selection();
        if self.is_active.get() && (has_left || is_typing && end - start <= CHECKED_CHARS_MAX) {
            self.is_active.set(!has_left);
            self.editing.apply(|text, selection| {
                let byte = |at| text.char_indices().nth(at as usize).map_or(text.len(), |(byte, _)| byte);
                fix_typed_format(text, selection, byte(start)..byte(end))
            });
        }
    }
}
