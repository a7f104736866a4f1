//! The cell editor. The in-cell entry and the formula bar share one buffer.

use std::cell::Cell;
use std::rc::Rc;

use relm4::gtk;
use relm4::gtk::gdk::{Key, ModifierType};
use relm4::gtk::prelude::*;

use super::selection::Direction;
use crate::i18n::tr;
use crate::ui::accessible::with_accessible_name;
use crate::ui::keys;

/// Result of an edit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CellEditOutcome {
    /// Stores the text as the cell's new content and moves the selection in the given direction, if any.
    Commit(Option<Direction>),
    /// Stores the text in every selected cell.
    CommitToSelection,
    /// An arrow key was pressed while overwriting a cell. Commits the text and moves to the adjacent cell.
    Arrow(Direction),
    /// Cancels the edit, leaving the cell unchanged.
    Cancel,
}

/// The editor's mode, which determines what the arrow keys do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mode {
    /// No cell is being edited.
    Idle,
    /// The user typed over the cell. Arrow keys commit the text and move the selection.
    Replace,
    /// The edit began with F2, a double click, or in the formula bar. Arrow keys move the caret.
    Change,
}

/// The text entry shown over the active cell, together with its editing state.
#[derive(Clone)]
pub struct CellEditor {
    /// A box as tall as the row, with the entry centered in it.
    root: gtk::Box,
    entry: gtk::Entry,
    mode: Rc<Cell<Mode>>,
}

impl CellEditor {
    /// Creates an editor that shares its text with `bar`, the formula bar's entry widget.
    pub fn new(text: &gtk::EntryBuffer, bar: &gtk::Entry) -> CellEditor {
        let entry: gtk::Entry = with_accessible_name(tr("Edit cell"));
        entry.set_buffer(text);
        entry.set_has_frame(false);
        entry.set_hexpand(true);
        entry.set_valign(gtk::Align::Center);
        let root = gtk::Box::builder().visible(false).css_classes(["cell-editor"]).build();
        root.append(&entry);
        let editor = CellEditor { root, entry, mode: Rc::new(Cell::new(Mode::Idle)) };
        let mode = editor.mode.clone();
        let focus = gtk::EventControllerFocus::new();
        focus.connect_enter(move |_| {
            if mode.get() == Mode::Idle {
                mode.set(Mode::Change);
            }
        });
        bar.add_controller(focus);
        editor
    }

    /// The widget, which overlays the grid.
    pub fn widget(&self) -> &gtk::Box {
        &self.root
    }

    /// Returns the in-cell entry widget.
    pub fn entry(&self) -> &gtk::Entry {
        &self.entry
    }

    /// Returns true while a cell is being edited.
    pub fn is_editing(&self) -> bool {
        self.mode.get() != Mode::Idle
    }

    /// Returns true if navigation keys act on the grid instead of moving the caret.
    pub fn is_overwriting(&self) -> bool {
        self.mode.get() == Mode::Replace
    }

    /// Starts an in-cell edit. If `typed` is given, it replaces the cell's content. Otherwise the existing
    /// content is edited.
    pub fn begin(&self, typed: Option<&str>) {
        match typed {
            Some(typed) => {
                self.mode.set(Mode::Replace);
                self.entry.set_text(typed);
            }
            None => self.mode.set(Mode::Change),
        }
        self.root.set_visible(true);
        self.entry.grab_focus_without_selecting();
        self.entry.set_position(-1);
    }

    /// Toggles the arrow key mode, as when the user presses F2 while editing a cell. In one mode, the arrow
    /// keys move the caret. In the other, they select references or commit the edit.
    pub fn toggle_arrow_mode(&self) {
        self.mode.set(if self.mode.get() == Mode::Replace { Mode::Change } else { Mode::Replace });
    }

    /// Hides the in-cell entry while another sheet is shown. The edit continues in the formula bar.
    pub fn hide(&self, bar: &gtk::Entry) {
        let caret = self.entry.position();
        if entry_has_focus(&self.entry) {
            bar.grab_focus_without_selecting();
            bar.set_position(caret);
        }
        self.root.set_visible(false);
    }

    /// Ends the edit. The caller has already acted on its outcome.
    pub fn end(&self) {
        self.mode.set(Mode::Idle);
        self.root.set_visible(false);
    }

    /// Calls `on_event` when the user ends an edit in the cell or formula bar. Each key is first passed to
    /// `take`, which returns true if it handled the key.
    pub fn connect_outcome(
        &self,
        bar: &gtk::Entry,
        take: impl Fn(Key, ModifierType) -> bool + 'static,
        on_event: impl Fn(CellEditOutcome) + 'static,
    ) {
        let (take, on_event) = (Rc::new(take), Rc::new(on_event));
        for entry in [&self.entry, bar] {
            let (take, on_event, mode) = (take.clone(), on_event.clone(), self.mode.clone());
            keys::intercept(entry, move |key, modifiers| {
                mode.get() != Mode::Idle && take(key, modifiers)
                    || outcome(mode.get(), key, modifiers).map(&*on_event).is_some()
            });
        }
    }
}

/// Returns true if this entry has the keyboard focus.
pub(super) fn entry_has_focus(entry: &gtk::Entry) -> bool {
    entry.root().and_then(|root| root.focus()).is_some_and(|focus| focus.is_ancestor(entry))
}

/// Returns the edit outcome for a key press, or `None` for ordinary text editing keys.
fn outcome(mode: Mode, key: Key, modifiers: ModifierType) -> Option<CellEditOutcome> {
    let shift = modifiers.contains(ModifierType::SHIFT_MASK);
    let way = match key {
        _ if mode == Mode::Idle => return None,
        Key::Escape => return Some(CellEditOutcome::Cancel),
        Key::Return | Key::KP_Enter if modifiers.contains(ModifierType::CONTROL_MASK) => {
            return Some(CellEditOutcome::CommitToSelection);
        }
        Key::Return | Key::KP_Enter if shift => Direction::Up,
        Key::Return | Key::KP_Enter => Direction::Down,
        Key::ISO_Left_Tab => Direction::Left,
        Key::Tab => Direction::Right,
        _ if mode == Mode::Replace => return arrow(key).map(CellEditOutcome::Arrow),
        _ => return None,
    };
    Some(CellEditOutcome::Commit(Some(way)))
}

/// Returns the direction of an arrow key.
pub(super) fn arrow(key: Key) -> Option<Direction> {
    match key {
        Key::Up | Key::KP_Up => Some(Direction::Up),
        Key::Down | Key::KP_Down => Some(Direction::Down),
        Key::Left | Key::KP_Left => Some(Direction::Left),
        Key::Right | Key::KP_Right => Some(Direction::Right),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arrow_keys_commit_the_edit_only_in_overwrite_mode() {
        let none = ModifierType::empty();
        let left = CellEditOutcome::Arrow(Direction::Left);
        assert_eq!(outcome(Mode::Replace, Key::Left, none), Some(left));
        assert_eq!(outcome(Mode::Replace, Key::a, none), None);
        assert_eq!(outcome(Mode::Change, Key::Left, none), None);
        assert_eq!(
            outcome(Mode::Change, Key::Return, none),
            Some(CellEditOutcome::Commit(Some(Direction::Down)))
        );
        assert_eq!(
            outcome(Mode::Change, Key::Return, ModifierType::SHIFT_MASK),
            Some(CellEditOutcome::Commit(Some(Direction::Up)))
        );
        assert_eq!(outcome(Mode::Replace, Key::Escape, none), Some(CellEditOutcome::Cancel));
        assert_eq!(outcome(Mode::Idle, Key::Escape, none), None);
    }
}
