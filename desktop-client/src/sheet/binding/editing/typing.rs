//! Edits of one cell, in the grid or in the formula bar.

use std::rc::Rc;

use gtk::prelude::*;
use relm4::gtk;
use rustidocs_editor::{CellRef, Index, Operation, Refusal};
use rustidocs_sheet::{CellKey, EditError, SheetId};

use super::background::{NOT_DONE, Places};
use super::commands::reason;
use crate::i18n::{msgid, tr};
use crate::sheet::binding::{Binding, BindingEvent};
use crate::sheet::cell_editor::Outcome;
use crate::sheet::selection::{Position, Selection};

/// Longest text in an entry that is certainly whole, bytes. GTK cuts off what does not fit into 65,535.
const ENTRY_BYTES_MAX: usize = 65_530;

/// Told to a person who loses the right to write while a cell is open.
pub(crate) const NO_RIGHT: &str =
    msgid("You may not change this sheet now. What you type in the open cell is not stored.");

/// Told to a person whose cell is gone.
pub(crate) const DELETED: &str = msgid("Somebody deleted this cell while you changed it.");

impl Binding {
    /// Begins to edit the active cell. `typed` replaces the cell's content. Without it the person edits the
    /// content.
    pub(crate) fn begin_typing(self: &Rc<Self>, typed: Option<&str>) {
        if !self.editable.get() {
            return;
        }
        // A click on the active cell takes the keyboard from the formula bar. Its text must not be lost.
        self.end_typing();
        self.parts.grid.select(Selection::cell(self.parts.grid.read(|model| model.selection.active)));
        if typed.is_some() {
            self.offered.take();
        } else if !self.parts.bar.content().is_editable() {
            let words = tr("This text is too long to be changed here. What you type replaces it.");
            return (self.report)(BindingEvent::Message(words.into()));
        }
        self.parts.editor.begin(typed);
        self.show_formula();
    }

    /// Gives the keyboard focus to the open cell, or else to the grid.
    pub(in crate::sheet) fn focus_typing(&self) {
        if self.parts.editor.is_editing() {
            self.typed_into().grab_focus_without_selecting();
        } else {
            self.focus();
        }
    }

    /// Acts on the outcome of an edit.
    pub(crate) fn typed(self: &Rc<Self>, outcome: Outcome) {
        let home = self.target.borrow().clone();
        match outcome {
            Outcome::Cancel => {
                self.end_edit();
                self.go_back(home);
                self.show_target();
                self.focus();
            }
            Outcome::Arrow { way, extend } => {
                if !self.point_on(way, extend) && self.commit() {
                    self.go_back(home);
                    self.focus();
                    let moved = self
                        .parts
                        .grid
                        .read(|model| model.merges.moved(model.selection, way, 1, false, model.size()));
                    self.parts.grid.select(self.parts.grid.visible_from(moved, way, false));
                }
            }
            Outcome::Commit(way) => {
                if self.commit() {
                    self.go_back(home);
                    self.focus();
                    if let Some(way) = way {
                        self.parts.grid.step(way);
                    }
                }
            }
        }
    }

    /// Ends an open edit, for example when the person clicks another cell.
    pub(crate) fn end_typing(self: &Rc<Self>) {
        if self.parts.editor.is_editing() && !self.commit() {
            // The text cannot be stored. The person got the reason, and the cell keeps its content.
            self.end_edit();
        }
    }

    fn end_edit(self: &Rc<Self>) {
        self.formula_layout.take();
        self.parts.editor.end();
        self.forget_pointed();
        self.show_formula();
    }

    /// Shows the edited cell again, if another sheet was shown meanwhile.
    fn go_back(self: &Rc<Self>, home: Option<(SheetId, CellKey)>) {
        if let Some((sheet, cell)) = home.filter(|(sheet, _)| *sheet != *self.shown.borrow()) {
            self.turn_to_sheet(sheet, Some(cell));
        }
    }

    /// Ends an open edit, and hands over all waiting edits. The page is about to go, so there is no later
    /// chance.
    pub(in crate::sheet) fn leave(self: &Rc<Self>) {
        self.end_typing();
        self.wait();
        self.retry();
    }

    /// Stores the text of the editor. Returns false if that is not possible.
    fn commit(self: &Rc<Self>) -> bool {
        self.follow_formula();
        let typed = self.parts.text.text().to_string();
        // If the person changed nothing, the changes that others made to the cell meanwhile stay.
        let is_changed = self.offered.borrow().as_deref() != Some(&typed);
        let Some((sheet, at, before)) = self.target_now() else {
            if !typed.is_empty() && is_changed {
                // In a deleted row or column, the text becomes a conflict.
                self.store_later(typed);
            }
            self.end_edit();
            self.show_target();
            return true;
        };
        // Edits that still wait are not in `before`.
        let is_new = is_changed && (typed != before || self.is_busy());
        if is_new && !self.editable.get() {
            // The cell stays open, so that the person can copy the text.
            self.parts.bar.set_refused(Some(tr(NO_RIGHT)));
            (self.report)(BindingEvent::Message(tr(NO_RIGHT).into()));
            return false;
        }
        if is_new && self.is_busy() && typed.len() < ENTRY_BYTES_MAX {
            self.store_later(typed);
            return true;
        }
        if is_new {
            let seen = self.seen.borrow().clone();
            let edited = match typed.len() {
                ..ENTRY_BYTES_MAX => {
                    self.run_as_seen(&sheet, Operation::Type { at: at.into(), text: typed }, seen)
                }
                _ => Err(EditError::TooLarge.into()),
            };
            match edited {
                Ok(outcome) => {
                    self.end_edit();
                    self.show_outcome(outcome);
                }
                Err(refusal) => {
                    self.parts.bar.set_refused(Some(&reason(&refusal)));
                    self.refuse(&refusal);
                    return false;
                }
            }
        }
        self.end_edit();
        self.show_target();
        true
    }

    /// Ends the edit, and stores its text when the document is back.
    fn store_later(self: &Rc<Self>, typed: String) {
        let Some((sheet, key)) = self.target.borrow().clone() else { return };
        // Only a formula names cells by their positions.
        let places = if typed.trim_start().starts_with('=') { self.all_places() } else { Places::ANY };
        let seen = self.seen.borrow().clone();
        self.end_edit();
        self.when_back(Places::ANY, move |binding| {
            let at = binding.replica.borrow().workbook().sheet(&sheet).map(|sheet| {
                CellRef::Indices(
                    [sheet.rows().id(key.row), sheet.cols().id(key.col)].map(|id| Index::Id(id.into())),
                )
            });
            let edited = match at {
                _ if !binding.editable.get() => Err(tr(NOT_DONE).to_owned()),
                None => Err(tr(DELETED).to_owned()),
                Some(_) if !binding.are_same(&places) => Err(reason(&EditError::Moved.into())),
                Some(at) => binding
                    .run_as_seen(&sheet, Operation::Type { at, text: typed.clone() }, seen)
                    .inspect_err(|error| {
                        if let Refusal::Edit(EditError::Broken(_)) = error {
                            (binding.report)(BindingEvent::Failed);
                        }
                    })
                    .map_err(|error| reason(&error)),
            };
            match edited {
                Ok(outcome) => binding.show_outcome(outcome),
                // The cell is closed, so the person gets the text back with the reason.
                Err(why) => {
                    (binding.report)(BindingEvent::Message(tr!("{why} You typed: {typed}", why, typed)))
                }
            }
        });
        self.show_target();
    }

    /// The cell in the formula bar: its sheet, its current position, and its content as typed. `None` if
    /// somebody deleted it.
    fn target_now(&self) -> Option<(SheetId, Position, String)> {
        let (id, key) = self.target.borrow().clone()?;
        let replica = self.replica.borrow();
        let workbook = replica.workbook();
        let sheet = workbook.sheet(&id)?;
        let (row, col) = sheet.position(key)?;
        Some((id, Position { row, col }, workbook.typed(sheet, key)))
    }

    /// Shows the active cell in the formula bar, unless a cell is being edited.
    pub(crate) fn show_target(self: &Rc<Self>) {
        let active = self.parts.grid.read(|model| model.selection.active);
        self.parts.bar.set_name(&active.name());
        if self.parts.editor.is_editing() {
            return self.show_formula();
        }
        if let Some(document) = self.replica.borrow_mut().document() {
            self.seen.replace(Some(document.seen()));
        }
        let target: Option<(CellKey, String)> = self
            .with_sheet(|workbook, sheet| {
                let key = sheet.key_at(active.row, active.col)?;
                Some((key, workbook.typed(sheet, key)))
            })
            .flatten();
        self.parts.bar.set_refused(None);
        let text = target.as_ref().map_or("", |(_, text)| text);
        if self.parts.text.text() != text {
            self.parts.text.set_text(text);
        }
        self.parts.bar.content().set_editable(self.editable.get() && text.len() < ENTRY_BYTES_MAX);
        self.offered.replace(Some(self.parts.text.text().into()));
        self.target.replace(target.map(|(key, _)| (self.shown.borrow().clone(), key)));
    }
}
