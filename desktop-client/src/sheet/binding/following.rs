//! Keeps the references of a formula that is being typed right while others insert, delete and rename.

use gtk::prelude::*;
use relm4::gtk;
use rustidocs_sheet::{CellKey, SheetId, Workbook, formula};

use super::Binding;
use crate::sheet::selection::{Position, Selection};

/// A formula that is being typed, with the ids of its cells.
pub(super) struct Unfinished {
    home: SheetId,
    /// The text of the formula before cells moved.
    shown: String,
    whole: Beginning,
    /// The text before three positions: the caret, and start and end of the reference that was last made by
    /// pointing.
    before: [Option<Beginning>; 3],
    /// The corners of the cells of that reference.
    pointed: Option<[CellKey; 2]>,
}

/// The first part of a formula, in stored form.
struct Beginning {
    stored: String,
    /// Number of brackets that the stored form closes, but the person has not closed yet.
    open: usize,
    /// A text in quotes without its end.
    quote: String,
}

impl Beginning {
    fn of(text: &str, workbook: &Workbook, home: &str) -> Option<Beginning> {
        let is_quoted = text.matches('"').count() % 2 == 1;
        let (whole, quote) = text.split_at(text.rfind('"').filter(|_| is_quoted).unwrap_or(text.len()));
        let (stored, open) = (formula::store(whole, workbook, home).ok()?, formula::check(whole).ok()?);
        Some(Beginning { stored, open, quote: quote.to_owned() })
    }

    fn show(&self, workbook: &Workbook, home: &str) -> String {
        let mut text = formula::show(&self.stored, workbook, Some(home));
        text.truncate(text.len().saturating_sub(self.open));
        text + &self.quote
    }
}

impl Binding {
    /// The formula that is being typed. `None` if there is none.
    pub(super) fn formula_so_far(&self) -> Option<Unfinished> {
        let text = self.parts.text.text();
        if !self.parts.editor.is_editing() || !text.starts_with('=') {
            return None;
        }
        let (home, _) = self.target.borrow().clone()?;
        let caret = usize::try_from(self.typed_into().position()).ok()?;
        let pointed = self.pointed.borrow().as_ref().map(|pointed| (pointed.start, pointed.end));
        let places = [Some(caret), pointed.map(|(start, _)| start), pointed.map(|(_, end)| end)];
        let frame = self.parts.grid.read(|model| model.pointed);
        let corners = frame.and_then(|frame| {
            let key = |at: Position| self.with_sheet(|_, sheet| sheet.key_at(at.row, at.col)).flatten();
            Some([key(frame.active)?, key(frame.extent)?])
        });
        let replica = self.replica.borrow();
        let beginning = |text: &str| Beginning::of(text, replica.workbook(), &home);
        let whole = beginning(&text)?;
        let before = places.map(|place| beginning(&text.chars().take(place?).collect::<String>()));
        let shown = whole.show(replica.workbook(), &home);
        Some(Unfinished { home, shown, whole, before, pointed: corners })
    }

    /// Writes the formula again if its cells have other addresses now.
    pub(super) fn follow_cells(&self, formula: &Unfinished) {
        let replica = self.replica.borrow();
        let (workbook, home) = (replica.workbook(), &formula.home);
        let text = formula.whole.show(workbook, home);
        if text == formula.shown || workbook.sheet(home).is_none() {
            return;
        }
        let length = text.chars().count();
        let places = formula.before.each_ref().map(|before| {
            before.as_ref().map_or(length, |before| before.show(workbook, home).chars().count().min(length))
        });
        drop(replica);
        let is_unchanged = self.offered.borrow().as_deref() == Some(&*self.parts.text.text());
        if is_unchanged {
            self.offered.replace(Some(text.clone()));
        }
        let entry = self.typed_into();
        self.parts.text.set_text(&text);
        let [caret, start, end] = places;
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
