//! Adjusts writes to the operations that their authors had not seen (`docs/decisions/rebase.md`).
//!
//! Cutting cells, defining a name and filling a table column are logged. A write is *late* if neither it nor
//! a logged operation had seen the other. Every replica derives the same adjustments for the late writes and
//! shows them in its workbook. The next local edit *settles* them, by storing them before its own writes, so
//! no other editing code has to know about them.
//!
//! # Layout
//!
//! - `log`: the operations. `late`: finds the late writes. `adjustments`: the resulting changes.
//! - `cuts`, `names`, `tables` and `settlements`: the adjustments for each kind of operation.

mod adjustments;
mod cuts;
mod late;
mod log;
mod names;
mod settlements;
mod tables;

use std::collections::BTreeSet;
use std::sync::Arc;

use rustidocs_document::guard::EnginePanic;
use yrs::ReadTxn;

pub(crate) use self::adjustments::Adjustments;
use self::late::{LateWrites, Missed};
use self::log::OperationLog;
pub(crate) use self::log::{Frontier, KEY, Operation};
use crate::conflict::{BatchId, SeenToken, WriteKind};
use crate::document::undo_stacks::UndoEntry;
use crate::{EditError, SHEETS, SheetDocument, SheetEdit, SheetId, Workbook, WorkbookChange};

/// A cell's sheet and stored key.
type Place = (SheetId, Arc<str>);

/// A replica's operation log and the adjustments that its workbook shows.
#[derive(Debug, Default)]
pub(crate) struct Rebase {
    pub(crate) log: OperationLog,
    /// True if the log has been read since the late writes were last determined.
    is_log_new: bool,
    missed: Missed,
    /// The differences between the workbook and the stored document.
    pub(crate) adjustments: Adjustments,
    is_settling: bool,
}

impl Workbook {
    /// Applies the adjustments to a workbook that has just been read from the stored document.
    pub(crate) fn rebase(&mut self, txn: &impl ReadTxn) {
        let log = OperationLog::read(txn, self, &OperationLog::default());
        let missed = Missed::find(txn, &log);
        adjust(txn, self, &log, &missed);
    }
}

fn adjust(txn: &impl ReadTxn, workbook: &mut Workbook, log: &OperationLog, missed: &Missed) -> Adjustments {
    let mut adjustments = Adjustments::default();
    if missed.is_empty() {
        return adjustments;
    }

    let mut late = LateWrites::read(txn, workbook, log, missed);
    settlements::prefer_edits(txn, workbook, log, missed, &mut late, &mut adjustments);
    names::separate(workbook, log, &mut late, &mut adjustments);
    cuts::follow(txn, workbook, log, &mut late, &mut adjustments);
    tables::include_new_rows(workbook, log, &late, &mut adjustments);
    tables::fill_new_rows(workbook, log, &late, &mut adjustments);
    let operations =
        missed.operations().into_iter().filter_map(|id| Some((id, log.entry(id)?.sheet.clone())));
    adjustments.set_operations(log, operations.collect());
    adjustments.finish(workbook);
    adjustments
}

impl SheetDocument {
    /// Logs an operation. Call this after making the operation's own writes.
    pub(crate) fn log_operation(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        operation: Operation,
    ) -> Result<(), EditError> {
        self.settle(edit)?;
        let id = self.next_operation_id();
        let writes = self.rebase.log.append(sheet, id, self.seen_token(), operation);
        // Undo removes the new entry, but does not bring back the evicted ones.
        let (added, evicted): (Vec<_>, Vec<_>) = writes.into_iter().partition(|(_, json)| json.is_some());
        self.without_undo(|document| document.write_map(edit, &[SHEETS, sheet], evicted))?;
        self.write_map(edit, &[SHEETS, sheet], added)
    }

    /// Reads the log after a transaction that changed it.
    pub(crate) fn read_operation_log(&mut self) -> Result<(), EnginePanic> {
        let known = &self.rebase.log;
        self.rebase.log = self.document.read(|txn| OperationLog::read(txn, &self.workbook, known))?;
        self.rebase.is_log_new = true;
        for entry in self.rebase.log.entries() {
            self.records.advance_clock(entry.id);
        }
        Ok(())
    }

    /// Applies the adjustments to the workbook, which must match the stored document.
    pub(crate) fn update_adjustments(
        &mut self,
        changes: &mut Vec<WorkbookChange>,
    ) -> Result<(), EnginePanic> {
        if self.rebase.is_settling {
            return Ok(());
        }
        let batches: BTreeSet<BatchId> = self.records.take_changed_batches();
        let Rebase { log, is_log_new, missed, adjustments, .. } = &mut self.rebase;
        let is_log_new = std::mem::take(is_log_new);
        if log.is_empty() && !is_log_new {
            return Ok(());
        }

        self.document.read(|txn| {
            if is_log_new {
                *missed = Missed::find(txn, log);
            } else {
                missed.update(txn, log, batches);
            }
            *adjustments = adjust(txn, &mut self.workbook, log, missed);
        })?;
        changes.append(&mut adjustments.changes);
        // Views must refresh their `SeenToken`, even if only the log has changed.
        if is_log_new && changes.is_empty() {
            changes.push(WorkbookChange::Conflicts);
        }
        Ok(())
    }

    /// Returns the adjustments that an earlier version shows, and a token for all writes so far. A restore
    /// stores both, because no existing write may be adjusted to the operations that it brings back.
    pub(crate) fn adjustments_for_restore(&mut self, earlier: &SheetDocument) -> (Adjustments, SeenToken) {
        let Rebase { log, adjustments, .. } = &earlier.rebase;
        let mut adjustments = adjustments.clone();
        adjustments.set_operations(log, log.entries().map(|entry| (entry.id, entry.sheet.clone())).collect());
        for entry in log.entries() {
            self.records.advance_clock(entry.id);
        }
        (adjustments, self.seen_token())
    }

    /// Records that no existing write is late for the operations that a redo step is about to log again.
    pub(crate) fn prepare_to_repeat_operations(
        &mut self,
        edit: &mut SheetEdit,
        step: &UndoEntry,
    ) -> Result<(), EnginePanic> {
        let mut operations = Vec::new();
        for (path, writes) in &step.writes {
            let [_, sheet] = &path[..] else { continue };
            let restored = writes.iter().filter(|write| write.value.is_some());
            let ids = restored.filter_map(|write| BatchId::parse(write.key.strip_prefix(KEY)?));
            operations.extend(ids.map(|id| (id, sheet.clone())));
        }
        if operations.is_empty() {
            return Ok(());
        }

        let mut progress = Adjustments::default();
        progress.set_operations(&self.rebase.log, operations);
        let seen = self.seen_token();
        self.without_undo(|document| document.mutate(edit, |txn, _| progress.write_structure(txn, &seen)))
    }

    /// Stores the adjustments. This does not change the workbook, and cannot be undone.
    pub(crate) fn settle(&mut self, edit: &mut SheetEdit) -> Result<(), EnginePanic> {
        if self.rebase.missed.is_empty() || self.rebase.is_settling {
            return Ok(());
        }
        let adjustments = self.rebase.adjustments.clone();
        let seen = self.seen_token();
        let mut settled = SheetEdit::default();

        self.rebase.is_settling = true;
        let result = self.without_undo(|document| {
            document.write_as(WriteKind::Entry, |document| {
                document.mutate(&mut settled, |txn, _| adjustments.write_structure(txn, &seen))?;
                // The cells keep their authors.
                adjustments.authors().into_iter().try_for_each(|author| {
                    document.write_on_behalf_of(author, |document| {
                        document.mutate(&mut settled, |txn, _| adjustments.write_cells(txn, Some(author)))
                    })
                })?;
                adjustments.settlements().into_iter().try_for_each(|(sheet, operation)| {
                    document.log_operation(&mut settled, &sheet, operation).map_err(|_| EnginePanic)
                })
            })
        });
        self.rebase.is_settling = false;
        result?;

        // Undoing a late write now would put its old value in a place that it has left.
        for (path, key) in adjustments.entries() {
            self.undo_stacks.lock().mark_as_overwritten(&path, key);
        }
        self.update_adjustments(&mut edit.changes)?;
        settled.merge_updates(0)?;
        edit.updates.extend(settled.updates);
        edit.changes.extend(settled.changes.into_iter().find(|change| *change == WorkbookChange::Conflicts));
        Ok(())
    }
}
