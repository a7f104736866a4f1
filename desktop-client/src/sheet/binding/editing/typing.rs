//! Editing a single cell, in the grid or the formula bar.

use std::rc::Rc;

use gtk::prelude::*;
use relm4::gtk;
use rustidocs_editor::user::SelectedCells;
use rustidocs_editor::{CellRef, CommandRejection, Gesture, Index, Operation};
use rustidocs_sheet::{CellKey, EditError, SheetId};

use super::background::{NOT_DONE, OrderSnapshot};
use super::commands::rejection_message;
use crate::i18n::{msgid, tr};
use crate::sheet::binding::{Binding, BindingEvent};
use crate::sheet::cell_editor::CellEditOutcome;
use crate::sheet::selection::Position;

/// Maximum text size, in bytes, that is guaranteed to fit in an entry widget. GTK truncates at 65,535.
const ENTRY_BYTES_MAX: usize = 65_530;

/// The message shown when the user loses write permission while editing a cell.
pub(crate) const NO_PERMISSION: &str =
    msgid("You can’t edit this spreadsheet right now. Changes to this cell won’t be saved.");

/// The message shown when the cell being edited is deleted.
pub(crate) const DELETED: &str = msgid("Someone deleted this cell while you were editing.");

impl Binding {
    /// Starts editing the active cell. If `typed` is given, it replaces the cell's content. Otherwise the
    /// existing content is edited.
    pub(crate) fn begin_typing(self: &Rc<Self>, typed: Option<&str>) {
        if !self.editable.get() {
            return;
        }
        // Clicking the active cell takes focus from the formula bar, whose text must not be lost.
        self.end_typing();
        let active = self.parts.grid.read(|model| model.selection.active);
        let selected =
            self.with_sheet(|_, sheet| SelectedCells::from_selection(sheet, self.selected_cells()));
        self.parts.grid.activate_within(self.selected_cells(), active);
        self.hide_copy_outline();
        self.selected_before_typing.replace(selected.flatten());

        if typed.is_some() {
            self.offered.take();
        } else if !self.parts.bar.content().is_editable() {
            let message = tr("This text is too long to edit here. Typing will replace it.");
            return self.show_message(message);
        }
        self.parts.editor.begin(typed);
        self.show_formula();
    }

    /// Focuses the cell editor, or the grid if no cell is being edited.
    pub(in crate::sheet) fn focus_editor_or_grid(&self) {
        if self.parts.editor.is_editing() {
            self.focused_entry().grab_focus_without_selecting();
        } else {
            self.focus();
        }
    }

    /// Handles the outcome of an edit.
    pub(crate) fn handle_edit_outcome(self: &Rc<Self>, outcome: CellEditOutcome) {
        let home = self.target.borrow().clone();
        match outcome {
            CellEditOutcome::Cancel => {
                self.end_edit();
                self.return_to_edited_cell(home);
                self.update_formula_bar();
                self.focus();
            }
            CellEditOutcome::Arrow(way) => {
                if self.commit() {
                    self.return_to_edited_cell(home);
                    self.focus();
                    let moved = self.parts.grid.read(|model| {
                        model.merges.move_selection(model.selection, way, 1, false, model.size())
                    });
                    self.parts.grid.select(self.parts.grid.skip_hidden(moved, way, false));
                }
            }
            CellEditOutcome::CommitToSelection => self.commit_to_selection(home),
            CellEditOutcome::Commit(way) => {
                if self.commit() {
                    self.return_to_edited_cell(home);
                    self.focus();
                    if let Some(way) = way {
                        self.parts.grid.step(way);
                    }
                }
            }
        }
    }

    /// Enters the editor's text in all the cells that were selected when the edit began.
    fn commit_to_selection(self: &Rc<Self>, home: Option<(SheetId, CellKey)>) {
        let selected = self.selected_before_typing.borrow().clone();
        let selection = match selected {
            Some(cells) => {
                self.replica.borrow().workbook().sheet(&cells.sheet).and_then(|it| cells.positions(it))
            }
            // An edit in the formula bar leaves the selection as it is.
            None => home
                .as_ref()
                .filter(|(sheet, _)| *sheet == *self.shown.borrow())
                .map(|_| self.selected_cells()),
        };
        let Some(selection) = selection.filter(|selection| !selection.is_single() && self.editable.get())
        else {
            return self.handle_edit_outcome(CellEditOutcome::Commit(None));
        };

        self.update_references();
        let text = self.typed_text();
        self.end_edit();
        self.return_to_edited_cell(home);
        self.focus();
        let active = self.selection().active;
        if active == selection.active {
            self.parts.grid.select(selection);
        } else {
            self.parts.grid.activate_within(selection, active);
        }
        self.update_formula_bar();
        self.run(Gesture::TypeInto { range: selection.into(), text, cell: Some(active.into()) });
    }

    /// Ends the current edit, for example when the user clicks another cell.
    pub(crate) fn end_typing(self: &Rc<Self>) {
        if self.parts.editor.is_editing() && !self.commit() {
            // The text cannot be stored. The user has been told why, and the cell keeps its content.
            self.end_edit();
        }
    }

    fn end_edit(self: &Rc<Self>) {
        self.formula_layout.take();
        self.selected_before_typing.take();
        self.parts.editor.end();
        self.clear_last_reference();
        self.show_formula();
    }

    /// Returns to the edited cell if the user switched sheets.
    fn return_to_edited_cell(self: &Rc<Self>, home: Option<(SheetId, CellKey)>) {
        if let Some((sheet, cell)) = home.filter(|(sheet, _)| *sheet != *self.shown.borrow()) {
            self.switch_to_sheet(sheet, Some(cell));
        }
    }

    /// Ends the current edit and flushes all pending edits just before the page closes.
    pub(in crate::sheet) fn flush_before_close(self: &Rc<Self>) {
        self.end_typing();
        self.wait_until_idle();
        self.retry();
    }

    /// Commits the editor's text. Returns false on failure.
    fn commit(self: &Rc<Self>) -> bool {
        self.update_references();
        let typed = self.typed_text();
        // If the user changed nothing, concurrent remote changes to the cell are preserved.
        let is_changed = self.offered.borrow().as_deref() != Some(&typed);
        let Some((sheet, at, before)) = self.current_target() else {
            if !typed.is_empty() && is_changed {
                // If the row or column was deleted, the typed text is recorded as a conflict.
                self.defer_commit(typed);
            }
            self.end_edit();
            self.update_formula_bar();
            return true;
        };

        // Pending edits are not reflected in `before`.
        let is_new = is_changed && (typed != before || self.is_busy());
        if is_new && !self.editable.get() {
            // Keep the cell editor open so the user can copy the text.
            self.parts.bar.set_error(Some(tr(NO_PERMISSION)));
            self.show_message(tr(NO_PERMISSION));
            return false;
        }
        if is_new && self.is_busy() && typed.len() < ENTRY_BYTES_MAX {
            self.defer_commit(typed);
            return true;
        }

        if is_new {
            let seen = self.seen.borrow().clone();
            let edited = match typed.len() {
                ..ENTRY_BYTES_MAX => {
                    self.run_with_seen_token(&sheet, Operation::Type { cell: at.into(), text: typed }, seen)
                }
                _ => Err(EditError::TooLarge.into()),
            };
            match edited {
                Ok(outcome) => {
                    self.end_edit();
                    self.show_outcome(outcome);
                }
                Err(rejection) => {
                    self.parts.bar.set_error(Some(&rejection_message(&rejection)));
                    self.show_rejection(&rejection);
                    return false;
                }
            }
        }
        self.end_edit();
        self.update_formula_bar();
        true
    }

    /// Ends the edit and stores the text after the background job finishes.
    fn defer_commit(self: &Rc<Self>, typed: String) {
        let Some((sheet, key)) = self.target.borrow().clone() else { return };
        // Only formulas refer to cells by position.
        let places =
            if typed.trim_start().starts_with('=') { self.full_order_snapshot() } else { OrderSnapshot::ANY };
        let seen = self.seen.borrow().clone();
        self.end_edit();

        self.when_idle(OrderSnapshot::ANY, move |binding| {
            let at = binding.replica.borrow().workbook().sheet(&sheet).map(|sheet| {
                CellRef::Indices(
                    [sheet.rows().id(key.row), sheet.cols().id(key.col)].map(|id| Index::Id(id.into())),
                )
            });
            let edited = match at {
                _ if !binding.editable.get() => Err(tr(NOT_DONE).to_owned()),
                None => Err(tr(DELETED).to_owned()),
                Some(_) if !binding.is_order_unchanged(&places) => {
                    Err(rejection_message(&EditError::Moved.into()))
                }
                Some(at) => {
                    let operation = Operation::Type { cell: at, text: typed.clone() };
                    let result = binding.run_with_seen_token(&sheet, operation, seen);
                    if let Err(CommandRejection::Edit(EditError::Broken(_))) = &result {
                        (binding.report)(BindingEvent::Failed);
                    }
                    result.map_err(|error| rejection_message(&error))
                }
            };
            match edited {
                Ok(outcome) => binding.show_outcome(outcome),
                // The cell editor is already closed, so show the user the unsaved text along with the error.
                Err(why) => binding.show_message(tr!("{why} You typed: {typed}", why, typed)),
            }
        });
        self.update_formula_bar();
    }

    /// Returns the sheet, current position and raw input of the cell shown in the formula bar, or `None` if
    /// the cell was deleted.
    fn current_target(&self) -> Option<(SheetId, Position, String)> {
        let (id, key) = self.target.borrow().clone()?;
        let replica = self.replica.borrow();
        let workbook = replica.workbook();
        let sheet = workbook.sheet(&id)?;
        let (row, col) = sheet.position(key)?;
        Some((id, Position { row, col }, workbook.input_text(sheet, key)))
    }

    /// Shows the active cell in the formula bar, unless a cell is being edited.
    pub(crate) fn update_formula_bar(self: &Rc<Self>) {
        let active = self.parts.grid.read(|model| model.selection.active);
        self.parts.bar.set_name(&active.name());
        if self.parts.editor.is_editing() {
            return self.show_formula();
        }

        if let Some(document) = self.replica.borrow_mut().document() {
            self.seen.replace(Some(document.seen_token()));
        }
        let target: Option<(CellKey, String)> = self
            .with_sheet(|workbook, sheet| {
                let key = sheet.key_at(active.row, active.col)?;
                Some((key, workbook.input_text(sheet, key)))
            })
            .flatten();

        self.parts.bar.set_error(None);
        let text = target.as_ref().map_or("", |(_, text)| text);
        if self.parts.text.text() != text {
            self.parts.text.set_text(text);
        }
        self.parts.bar.content().set_editable(self.editable.get() && text.len() < ENTRY_BYTES_MAX);
        self.offered.replace(Some(self.parts.text.text().into()));
        self.target.replace(target.map(|(key, _)| (self.shown.borrow().clone(), key)));
    }
}
