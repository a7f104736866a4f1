//! Updates the selection and the formula being edited so that they still refer to the same cells after remote
//! insertions, deletions, moves and renames.

use std::rc::Rc;

use gtk::prelude::*;
use relm4::gtk;
use rustidocs_editor::Draft;
use rustidocs_sheet::{Axis, CellKey, DimensionKey, SheetId, Workbook};

use crate::sheet::binding::{Binding, BindingEvent};
use crate::sheet::selection::{Position, Selection};

/// A formula that is being typed, with the ids of the cells it references.
struct FormulaDraft {
    /// The formula text, with markers for the caret and for the start and end of the last reference inserted
    /// in point mode.
    draft: Draft,
    /// The corners of the range last selected in point mode.
    pointed: Option<[CellKey; 2]>,
}

/// The selection, with the ids of its first and last row and column.
pub(crate) struct AnchoredSelection {
    sheet: SheetId,
    selection: Selection,
    /// The ids of the rows at both ends of the selection, or `None` if all rows are selected.
    rows: Option<[DimensionKey; 2]>,
    cols: Option<[DimensionKey; 2]>,
}

impl Binding {
    /// Captures the selection before remote updates are applied.
    pub(crate) fn anchor_selection(&self) -> Option<AnchoredSelection> {
        let selection = self.parts.grid.read(|model| model.selection);
        let Selection { active, extent } = selection;
        self.with_sheet(|_, sheet| {
            let ids = |axis: Axis, one: usize, other: usize| {
                let all = sheet.dimension(axis);
                (one.abs_diff(other) + 1 < all.len()).then_some([all.at(one)?, all.at(other)?])
            };
            let (rows, cols) =
                (ids(Axis::Row, active.row, extent.row), ids(Axis::Col, active.col, extent.col));
            AnchoredSelection { sheet: sheet.id().clone(), selection, rows, cols }
        })
    }

    /// Returns the new position of the selected cells if they have moved. The selection moves with them, so
    /// that the next keystroke edits the intended cell.
    pub(crate) fn moved_selection(&self, before: &AnchoredSelection) -> Option<Selection> {
        let Selection { active, extent } = before.selection;
        let moved = self.with_sheet(|_, sheet| {
            let places = |axis: Axis, ids: Option<[DimensionKey; 2]>| {
                let [one, other] = ids?.map(|id| sheet.dimension(axis).position(id));
                one.zip(other)
            };
            let rows = places(Axis::Row, before.rows).unwrap_or((active.row, extent.row));
            let cols = places(Axis::Col, before.cols).unwrap_or((active.col, extent.col));
            Selection {
                active: Position { row: rows.0, col: cols.0 },
                extent: Position { row: rows.1, col: cols.1 },
            }
        });
        // The user may have selected other cells during a slow job.
        let is_same = before.sheet == *self.shown.borrow()
            && self.parts.grid.read(|model| model.selection) == before.selection;
        moved.filter(|moved| is_same && *moved != before.selection)
    }

    /// Moves the selection without scrolling or ending the current edit.
    pub(crate) fn move_selection(self: &Rc<Self>, to: Selection) {
        self.parts.grid.update(|model| model.selection = to);
        self.update_formula_bar();
        self.update_toolbar();
        self.update_accessible_description();
        self.publish_selection();
        (self.report)(BindingEvent::Changed);
    }

    /// Records the sheet layout that the formula being edited refers to. Called before the workbook changes.
    pub(crate) fn capture_formula_layout(&self) {
        if self.parts.editor.is_editing() && self.parts.text.text().starts_with('=') {
            self.formula_layout.borrow_mut().get_or_insert_with(|| self.replica.borrow().workbook().clone());
        }
    }

    /// Updates the references in the formula being edited, unless the user is in the middle of typing a
    /// reference.
    pub(crate) fn update_references_if_idle(&self) {
        let is_typing = |layout: &Workbook| {
            let (text, caret) =
                (self.parts.text.text(), usize::try_from(self.focused_entry().position()).unwrap_or(0));
            self.pointed.borrow().as_ref().is_none_or(|pointed| pointed.text != text.as_str())
                && self
                    .target
                    .borrow()
                    .as_ref()
                    .is_some_and(|(home, _)| Draft::is_in_reference(&text, caret, layout, home))
        };
        if !self.formula_layout.borrow().as_ref().is_some_and(is_typing) {
            self.update_references();
        }
    }

    /// Updates the references in the formula being edited to the cells' current addresses.
    pub(crate) fn update_references(&self) {
        if let Some(formula) =
            self.formula_layout.take().and_then(|layout| self.parse_formula_with_layout(&layout))
        {
            self.rewrite_moved_references(&formula);
        }
    }

    /// Parses the formula being edited, resolving addresses against `layout`.
    fn parse_formula_with_layout(&self, layout: &Workbook) -> Option<FormulaDraft> {
        let text = self.parts.text.text();
        let (home, _) = self.target.borrow().clone()?;
        let caret = usize::try_from(self.focused_entry().position()).ok()?;
        let pointed = self.pointed.borrow().as_ref().map(|pointed| (pointed.start, pointed.end));
        let (start, end) = pointed.unwrap_or((caret, caret));
        let frame = self.parts.grid.read(|model| model.pointed);
        let corners = frame.and_then(|frame| {
            let key = |at: Position| layout.sheet(&self.shown.borrow())?.key_at(at.row, at.col);
            Some([key(frame.active)?, key(frame.extent)?])
        });
        let draft = Draft::new(&text, &[caret, start, end], layout, &home)?;
        Some(FormulaDraft { draft, pointed: corners })
    }

    /// Rewrites the formula if its cells' addresses have changed.
    fn rewrite_moved_references(&self, formula: &FormulaDraft) {
        let Some((text, marks)) = formula.draft.rebase(self.replica.borrow().workbook()) else { return };
        let [caret, start, end] = marks[..] else { return };
        let is_unchanged = self.offered.borrow().as_deref() == Some(&*self.parts.text.text());
        if is_unchanged {
            self.offered.replace(Some(text.clone()));
        }
        let entry = self.focused_entry();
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
