//! Pointing at cells for a formula that is being typed.
//!
//! If the formula needs an operand at the caret, a click, a drag or an arrow key inserts a reference.

use std::rc::Rc;

use gtk::prelude::*;
use relm4::gtk;
use rustidocs_sheet::formula;

use crate::sheet::binding::Binding;
use crate::sheet::cell_editor::has_keyboard;
use crate::sheet::selection::{Direction, Selection};

/// The reference that was last made by pointing. The next one replaces it, unless the person has typed since
/// then.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Pointed {
    /// Start and end of the reference in the text, characters.
    pub(crate) start: usize,
    pub(crate) end: usize,
    /// The whole text, with the reference.
    pub(crate) text: String,
}

impl Binding {
    /// Puts a reference to these cells into the formula that is being typed. Returns false if there is no
    /// formula, or if it needs no operand here.
    pub(crate) fn point(self: &Rc<Self>, at: Selection) -> bool {
        let Some((start, end)) = self.awaited() else { return false };
        let Some(reference) = self.reference(at) else { return false };
        let text = &self.parts.text;
        text.delete_text(start as u16, Some((end - start) as u16));
        text.insert_text(start as u16, &reference);
        let end = start + reference.chars().count();
        self.typed_into().set_position(end as i32);
        self.pointed.replace(Some(Pointed { start, end, text: text.text().into() }));
        self.parts.grid.update(|model| model.pointed = Some(at));
        self.parts.grid.reveal(at.extent);
        true
    }

    /// Points at the next cell in this direction, from the last reference or from the edited cell. Returns
    /// false if the formula takes no reference.
    pub(crate) fn point_on(self: &Rc<Self>, way: Direction, extend: bool) -> bool {
        let from = self.parts.grid.read(|model| model.pointed.unwrap_or(model.selection));
        let size = self.parts.grid.read(|model| model.size());
        // A range shrinks to the cell at its moving end.
        let from = if extend { from } else { Selection::cell(from.extent) };
        self.point(from.moved(way, 1, extend, size))
    }

    /// Returns true if a click on a cell would insert a reference into the formula that is being typed.
    pub(crate) fn awaits_cells(&self) -> bool {
        self.awaited().is_some()
    }

    /// Forgets the last reference, and removes its frame in the grid.
    pub(crate) fn forget_pointed(&self) {
        if self.pointed.take().is_some() {
            self.parts.grid.update(|model| model.pointed = None);
        }
    }

    /// The part of the text that the next reference replaces, characters. `None` if the formula takes no
    /// reference here.
    fn awaited(&self) -> Option<(usize, usize)> {
        if !self.parts.editor.is_editing() {
            return None;
        }
        let text = self.parts.text.text().to_string();
        let caret = usize::try_from(self.typed_into().position()).ok()?;
        match &*self.pointed.borrow() {
            Some(pointed) if pointed.end == caret && pointed.text == text => {
                Some((pointed.start, pointed.end))
            }
            _ => formula::references::expects_operand(&text.chars().take(caret).collect::<String>())
                .then_some((caret, caret)),
        }
    }

    /// The entry with the caret: in the cell or in the formula bar.
    pub(crate) fn typed_into(&self) -> &gtk::Entry {
        let bar = self.parts.bar.content();
        if has_keyboard(bar) { bar } else { self.parts.editor.entry() }
    }

    /// The reference to these cells, as a formula of the edited cell writes it.
    fn reference(&self, at: Selection) -> Option<String> {
        let home = self.target.borrow().as_ref().map(|(sheet, _)| sheet.clone())?;
        self.with_sheet(|workbook, sheet| {
            let stored = formula::refer(sheet, at.range(), **sheet.id() != *home, false)?;
            Some(formula::show(&stored, workbook, Some(&home)))
        })?
    }
}
