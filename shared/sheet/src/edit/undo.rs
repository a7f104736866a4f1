//! Undo and redo. Each reverts a single action and never discards another user's work:
//!
//! - A cell, style or other entry that another user has since overwritten is left unchanged.
//! - A new row, column or sheet is kept if another user has written to it.
//! - A sort or move is undone completely or not at all. It is not undone if another user has overwritten one
//!   of its entries, or has sorted or moved along the same axis of the same sheet.
//! - When a cut is undone, other users' references to the pasted cells follow them back.
//!
//! The user is notified if any part could not be undone ([`SheetEdit::is_partial`]).

use std::collections::BTreeSet;
use std::hash::BuildHasher;
use std::sync::Arc;

use rustidocs_document::guard::EnginePanic;
use rustidocs_document::roots::RESOLVED_CONFLICTS;
use rustidocs_document::undo::{Direction, ListUndoEntry, Undo};
use yrs::{ArrayRef, Map, Out, TransactionMut};

use super::cells::shared_key;
use super::dimensions::{DELETED, order_array};
use super::{Axis, EditError, ReturningCells};
use crate::conflict::{StepKind, WriteKind};
use crate::document::read;
use crate::document::undo_stacks::{Reordering, UndoEntry};
use crate::grid::anchor::MARK;
use crate::grid::move_log::Move;
use crate::{CellKey, DimensionKey, Sheet, SheetDocument, SheetEdit, SheetId, Workbook, key};

impl SheetDocument {
    /// Undoes the author's most recent edit.
    ///
    /// # Errors
    ///
    /// Fails with [`EnginePanic`] if the document is already corrupt or becomes corrupt during this change.
    pub fn undo(&mut self) -> Result<SheetEdit, EnginePanic> {
        self.write_as(WriteKind::Undo, |document| document.undo_or_redo(Direction::Undo))
    }

    /// Redoes the last undone edit.
    ///
    /// # Errors
    ///
    /// Fails with [`EnginePanic`] if the document is already corrupt or becomes corrupt during this change.
    pub fn redo(&mut self) -> Result<SheetEdit, EnginePanic> {
        self.undo_or_redo(Direction::Redo)
    }

    /// Reorders the shared row or column array and returns the inverse step.
    pub(super) fn reorder(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        axis: Axis,
        change: impl FnOnce(&mut TransactionMut<'_>, &ArrayRef),
    ) -> Result<Option<ListUndoEntry>, EditError> {
        let Some(array) = self.document.read(|txn| order_array(txn, &self.sheets, sheet, axis))? else {
            return Ok(None);
        };
        let mut undo = Undo::new(&self.document, &array, None);
        self.mutate(edit, |txn, _| change(txn, &array)).inspect_err(|_| undo.leak())?;
        Ok(undo.next(Direction::Undo))
    }

    /// Marks the start or end of a sort or move. A large sort or move spans several updates, and the version
    /// history must not offer an intermediate state.
    pub(super) fn mark_moving(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        is_moving: bool,
    ) -> Result<(), EnginePanic> {
        self.without_undo(|document| {
            document.mutate(edit, |txn, sheets| {
                if let Some(sheet) = read::child_map(txn, sheets, sheet) {
                    sheet.insert(txn, key::MOVING, is_moving);
                }
            })
        })
    }

    fn undo_or_redo(&mut self, direction: Direction) -> Result<SheetEdit, EnginePanic> {
        // Settling determines which entries the step can still restore.
        let mut edit = SheetEdit::default();
        self.settle(&mut edit)?;
        let Some((mut step, is_whole)) = self.undo_stacks.lock().pop(direction) else { return Ok(edit) };
        let len = step.len();
        self.skip_unsafe_deletions(&mut step, direction);
        edit.is_partial = !is_whole || step.len() < len;
        let is_gone = |left: &Reordering| self.workbook.sheet(&left.sheet).is_none();
        edit.is_partial |= step.reordering.as_ref().is_some_and(is_gone);
        edit.is_partial |= step.sort.as_ref().is_some_and(|(sheet, slots)| self.is_any_deleted(sheet, slots));
        if step.moves && edit.is_partial {
            return Ok(edit);
        }
        self.add_reverted_steps(&step.steps);
        self.prepare_to_repeat_operations(&mut edit, &step)?;
        let held = self.slots_to_hold(&step);
        for (sheet, slots) in held.iter().filter(|_| step.adds) {
            let Some(rows) = self.workbook.sheet(sheet).map(Sheet::rows) else { continue };
            let positions = slots.iter().filter_map(|slot| rows.position(rows.arrangement().rows.row(*slot)));
            if let Some(span) = positions.clone().min().zip(positions.max()) {
                self.add_line_step(StepKind::Undo, sheet, Axis::Row, span);
            }
        }
        self.without_undo(|document| match (step.reordering.take(), step.cut.take()) {
            (Some(reordering), _) => document.restore_order(&mut edit, &mut step, reordering),
            (None, Some(cut)) => document.return_cells(&mut edit, &mut step, cut),
            (None, None) => document.swap_entries(&mut edit, &mut step),
        })?;
        if !step.writes.keys().any(|path| *path[0] == *RESOLVED_CONFLICTS) {
            self.resolve_conflicts_after_undo(&mut edit)?;
        }
        let moves = step.moves;
        self.undo_stacks.lock().push_inverse(direction, step);
        for (sheet, slots) in held {
            if let Err(EditError::Broken(broken)) = self.hold_slots(&mut edit, &sheet, slots) {
                return Err(broken);
            }
        }
        if !moves {
            self.add_steps_for_changes(StepKind::Undo, &edit.changes);
        }
        Ok(edit)
    }

    /// Returns true if the sheet has been deleted, or if any of the slots contains a deleted row. Undoing a
    /// sort would move the deleted row to another slot, which would hide that slot's cells outside the sorted
    /// range.
    fn is_any_deleted(&self, sheet: &str, slots: &[DimensionKey]) -> bool {
        self.workbook.sheet(sheet).map(Sheet::rows).is_none_or(|rows| {
            slots.iter().any(|slot| rows.position(rows.arrangement().rows.row(*slot)).is_none())
        })
    }

    /// Returns the slots of the rows that a step moves or deletes.
    fn slots_to_hold(&self, step: &UndoEntry) -> Vec<(SheetId, Vec<DimensionKey>)> {
        let deleted = step.writes.iter().filter_map(|(path, writes)| {
            let [_, sheet, part] = &path[..] else { return None };
            let rows = self.workbook.sheet(sheet).filter(|_| **part == *key::ROW_ATTRIBUTES)?.rows();
            let keys =
                writes.iter().filter(|write| write.value.is_some()).filter_map(|it| it.key.rsplit_once('/'));
            let lines = keys.filter(|(_, name)| *name == DELETED).filter_map(|(id, _)| rows.key_for_id(id));
            Some((sheet.clone(), lines.map(|line| rows.arrangement().rows.slot(line)).collect()))
        });
        let moved = step.reordering.as_ref().filter(|it| it.axis == Axis::Row);
        deleted.chain(moved.map(|it| (it.sheet.clone(), it.moved.slots.iter().copied().collect()))).collect()
    }

    /// Prevents an undo step from deleting the last sheet, or any new sheet, row or column that has content.
    /// The author's later steps have already been undone, so any remaining content belongs to another user.
    fn skip_unsafe_deletions(&self, step: &mut UndoEntry, direction: Direction) {
        let removes_new = step.adds && direction == Direction::Undo;
        // The content of the new rows may have been written by this same step.
        let cells = step
            .writes
            .iter()
            .filter(|(path, _)| removes_new && path.last().is_some_and(|it| **it == *key::CELLS));
        let own: BTreeSet<Arc<str>> =
            cells.flat_map(|(_, writes)| writes).map(|write| write.key.clone()).collect();
        for (path, writes) in &mut step.writes {
            let Some(sheet) = path.get(1).and_then(|id| self.workbook.sheet(id)) else { continue };
            let is_edited = || content_checksum(&self.workbook, sheet) != step.checksum;
            match path.get(2) {
                None if self.workbook.sheets().len() == 1 || removes_new && is_edited() => {
                    writes.retain(|write| *write.key != *key::DELETED || write.value.is_none());
                }
                Some(part)
                    if removes_new && [key::ROW_ATTRIBUTES, key::COL_ATTRIBUTES].contains(&&**part) =>
                {
                    let axis = if **part == *key::ROW_ATTRIBUTES { Axis::Row } else { Axis::Col };
                    let used = used_dimension_keys(sheet, axis, &own);
                    let line = |key: &str| sheet.dimension(axis).key_for_id(key.rsplit_once('/')?.0);
                    let len = writes.len();
                    writes.retain(|write| line(&write.key).is_none_or(|line| !used.contains(&line)));
                    if writes.len() < len {
                        // A row that is not deleted must also stay in the ranges that include it.
                        writes.retain(|write| !write.key.ends_with(MARK));
                    }
                }
                _ => {}
            }
        }
    }

    /// Applies a reordering step and turns it into its inverse.
    fn restore_order(
        &mut self,
        edit: &mut SheetEdit,
        step: &mut UndoEntry,
        left: Reordering,
    ) -> Result<(), EnginePanic> {
        let Reordering { sheet, axis, moved, key, step: back } = left;
        let array = self.document.read(|txn| order_array(txn, &self.sheets, &sheet, axis))?;
        let Some(array) = array else { return Ok(()) };
        self.mark_moving(edit, &sheet, true)?;
        let mut undo = Undo::new(&self.document, &array, Some(back));
        let update = undo.apply_step(Direction::Undo, &mut self.document)?;
        let back = undo.next(Direction::Redo);
        drop(undo);
        edit.updates.extend(update);
        self.swap_entries(edit, step)?;
        let moved = Move { from: moved.to, to: moved.from, is_undone: !moved.is_undone, ..moved };
        let log = |document: &mut Self| document.log_move(edit, (&sheet, axis), &key, moved.clone());
        // Undo and redo do not re-anchor ranges that other users have written in the meantime, so they must
        // not mark those ranges as up to date.
        self.write_as(WriteKind::Undo, log).map_err(|_| EnginePanic)?;
        self.mark_moving(edit, &sheet, false)?;
        step.reordering = back.map(|step| Reordering { sheet, axis, moved, key, step });
        Ok(())
    }

    /// Applies the step of a cut and paste, and turns it into its inverse. The formulas that other users have
    /// written in the meantime follow the cells.
    fn return_cells(
        &mut self,
        edit: &mut SheetEdit,
        step: &mut UndoEntry,
        cut: ReturningCells,
    ) -> Result<(), EnginePanic> {
        let (followers, inverse) = self.follow_returning_cells(cut, step);
        self.swap_entries(edit, step)?;
        step.cut = inverse;
        match self.write_followers(edit, followers) {
            Err(EditError::Broken(broken)) => Err(broken),
            _ => Ok(()),
        }
    }

    /// Swaps the values stored in an undo step with the current values in the document.
    fn swap_entries(&mut self, edit: &mut SheetEdit, step: &mut UndoEntry) -> Result<(), EnginePanic> {
        self.mutate(edit, |txn, _| {
            for (path, writes) in &mut step.writes {
                let Some(map) = read::map_at(txn, path) else { continue };
                for write in writes {
                    let replaced = match write.value.take() {
                        None => map.remove(txn, &write.key),
                        Some(value) => {
                            let replaced = map.get(txn, &write.key);
                            map.insert(txn, write.key.clone(), value);
                            replaced
                        }
                    };
                    write.value = if let Some(Out::Any(value)) = replaced { Some(value) } else { None };
                }
            }
        })
    }
}

/// Returns a number that changes when a user edits the sheet. It is 0 for a blank sheet.
pub(super) fn content_checksum(workbook: &Workbook, sheet: &Sheet) -> u64 {
    let ((rows, cols), hasher) = (sheet.touched_extent(), foldhash::quality::FixedState::default());
    let counts = rows + cols + sheet.charts().count() + sheet.rules().len() + sheet.notes.len();
    let cell = |key| Some(hasher.hash_one((sheet.position(key)?, workbook.input_text(sheet, key))));
    sheet.cells.keys().filter_map(cell).fold(counts as u64, u64::wrapping_add)
}

/// Returns the rows or columns with visible content or notes, ignoring the cells with the given stored keys.
pub(super) fn used_dimension_keys(
    sheet: &Sheet,
    axis: Axis,
    ignored: &BTreeSet<Arc<str>>,
) -> BTreeSet<DimensionKey> {
    let cells =
        sheet.cells.keys().filter(|key| ignored.is_empty() || !ignored.contains(&shared_key(sheet, *key)));
    let cells = cells.chain(sheet.notes.keys().copied());
    let line = |key: CellKey| if axis == Axis::Row { key.row } else { key.col };
    cells.filter(|key| sheet.position(*key).is_some()).map(line).collect()
}
