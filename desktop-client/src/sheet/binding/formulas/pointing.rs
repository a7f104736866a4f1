//! Point mode: picking cells for the formula being typed.
//!
//! If the formula needs an operand at the caret, a click, a drag or a navigation key inserts a reference.

use std::rc::Rc;

use gtk::gdk::{Key, ModifierType};
use gtk::prelude::*;
use relm4::gtk;
use rustidocs_sheet::formula;

use crate::sheet::binding::Binding;
use crate::sheet::cell_editor::{arrow, entry_has_focus};
use crate::sheet::grid::GridEvent;
use crate::sheet::selection::Selection;

/// The last reference inserted in point mode. Selecting another cell replaces this reference, unless the user
/// has typed something in the meantime.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct PointedReference {
    /// Start and end of the reference in the text, in characters.
    pub(crate) start: usize,
    pub(crate) end: usize,
    /// The full text, including the reference.
    pub(crate) text: String,
}

impl Binding {
    /// Inserts a reference to these cells into the formula being typed. Returns false if there is no formula
    /// or it does not expect an operand here.
    pub(crate) fn insert_reference(self: &Rc<Self>, at: Selection) -> bool {
        let Some((start, end)) = self.reference_span() else { return false };
        let Some(reference) = self.reference(at) else { return false };
        let text = &self.parts.text;
        text.delete_text(start as u16, Some((end - start) as u16));
        text.insert_text(start as u16, &reference);
        let end = start + reference.chars().count();
        self.focused_entry().set_position(end as i32);
        self.pointed.replace(Some(PointedReference { start, end, text: text.text().into() }));
        self.parts.grid.update(|model| model.pointed = Some(at));
        self.parts.grid.reveal(at.extent);
        true
    }

    /// Applies a navigation key to the last reference, or else starts one at the active cell. Returns false
    /// for any other key, or if the formula does not expect a reference.
    pub(crate) fn point_with_key(self: &Rc<Self>, key: Key, modifiers: ModifierType) -> bool {
        let span = self.reference_span().filter(|_| self.parts.editor.is_overwriting());
        let Some((start, end)) = span else { return false };
        let control = modifiers.contains(ModifierType::CONTROL_MASK);
        let extend = modifiers.contains(ModifierType::SHIFT_MASK);
        let grid = &self.parts.grid;
        let from = grid.read(|model| model.pointed.filter(|_| start < end).unwrap_or(model.selection));
        // Unless it is being extended, a range collapses to the cell at its moving end.
        let from = if extend { from } else { Selection::cell(from.extent) };

        let moved = match (key, arrow(key)) {
            (Key::Page_Up | Key::Page_Down, _) if control => {
                self.handle_grid_event(GridEvent::OtherSheet(if key == Key::Page_Up { -1 } else { 1 }));
                return true;
            }
            (Key::End, _) => Some(from.move_to_end(self.used_extent(), control, extend)),
            (_, Some(direction)) if control => self.edge_of_data(from, direction, extend),
            _ => grid.navigate(from, key, control, extend),
        };
        moved.is_some_and(|moved| self.insert_reference(moved))
    }

    /// Returns true if clicking a cell would insert a reference into the formula being typed.
    pub(crate) fn expects_reference(&self) -> bool {
        self.reference_span().is_some()
    }

    /// Clears the last reference and its outline in the grid.
    pub(crate) fn clear_last_reference(&self) {
        if self.pointed.take().is_some() {
            self.parts.grid.update(|model| model.pointed = None);
        }
    }

    /// Returns the character range that the next reference will replace, or `None` if the formula does not
    /// expect a reference at the caret.
    fn reference_span(&self) -> Option<(usize, usize)> {
        if !self.parts.editor.is_editing() {
            return None;
        }
        let text = self.parts.text.text().to_string();
        let caret = usize::try_from(self.focused_entry().position()).ok()?;
        match &*self.pointed.borrow() {
            Some(pointed) if pointed.end == caret && pointed.text == text => {
                Some((pointed.start, pointed.end))
            }
            _ => formula::references::expects_operand(&text.chars().take(caret).collect::<String>())
                .then_some((caret, caret)),
        }
    }

    /// Returns the entry widget that has the caret: either the cell editor or the formula bar.
    pub(crate) fn focused_entry(&self) -> &gtk::Entry {
        let bar = self.parts.bar.content();
        if entry_has_focus(bar) { bar } else { self.parts.editor.entry() }
    }

    /// Formats a reference to the given cells for use in the formula being edited.
    fn reference(&self, at: Selection) -> Option<String> {
        let home = self.target.borrow().as_ref().map(|(sheet, _)| sheet.clone())?;
        self.with_sheet(|workbook, sheet| {
            let stored = formula::reference_to(sheet, at.range(), **sheet.id() != *home, false)?;
            Some(formula::to_display(&stored, workbook, Some(&home)))
        })?
    }
}
