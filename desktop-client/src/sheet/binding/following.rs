//! Keeps the references of a formula that is being typed right while others insert, delete and rename.

use gtk::prelude::*;
use relm4::gtk;
use rustidocs_editor::Draft;
use rustidocs_sheet::CellKey;

use super::Binding;
use crate::sheet::selection::{Position, Selection};

/// A formula that is being typed, with the ids of its cells.
pub(super) struct Unfinished {
    /// Its marks are the caret, and start and end of the reference that was last made by pointing.
    draft: Draft,
    /// The corners of the cells of that reference.
    pointed: Option<[CellKey; 2]>,
}

impl Binding {
    /// The formula that is being typed. `None` if there is none.
    pub(super) fn formula_so_far(&self) -> Option<Unfinished> {
        let text = self.parts.text.text();
        if !self.parts.editor.is_editing() {
            return None;
        }
        let (home, _) = self.target.borrow().clone()?;
        let caret = usize::try_from(self.typed_into().position()).ok()?;
        let pointed = self.pointed.borrow().as_ref().map(|pointed| (pointed.start, pointed.end));
        let (start, end) = pointed.unwrap_or((caret, caret));
        let frame = self.parts.grid.read(|model| model.pointed);
        let corners = frame.and_then(|frame| {
            let key = |at: Position| self.with_sheet(|_, sheet| sheet.key_at(at.row, at.col)).flatten();
            Some([key(frame.active)?, key(frame.extent)?])
        });
        let draft = Draft::new(&text, &[caret, start, end], self.replica.borrow().workbook(), &home)?;
        Some(Unfinished { draft, pointed: corners })
    }

    /// Writes the formula again if its cells have other addresses now.
    pub(super) fn follow_cells(&self, formula: &Unfinished) {
        let Some((text, marks)) = formula.draft.follow(self.replica.borrow().workbook()) else { return };
        let [caret, start, end] = marks[..] else { return };
        let is_unchanged = self.offered.borrow().as_deref() == Some(&*self.parts.text.text());
        if is_unchanged {
            self.offered.replace(Some(text.clone()));
        }
        let entry = self.typed_into();
        self.parts.text.set_text(&text);
        entry.set_position(caret as i32);
        if let Some(pointed) = &mut *self.pointed.borrow_mut() {
            (pointed.start, pointed.end, pointed.text) = (start, end, text);
        }
        let corners = formula.pointed.and_then(|corners| {
            let at = |key| {
                let (row, col) = self.with_sheet(|_, sheet| sheet.position(key)).flatten()?;
                Some(Position { row, col })
            };
            Some(Selection { active: at(corners[0])?, extent: at(corners[1])? })
        });
        if corners.is_some() {
            self.parts.grid.update(|model| model.pointed = corners);
        }
    }
}
