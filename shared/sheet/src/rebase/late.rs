//! Finds the writes that were concurrent with logged operations.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use yrs::ReadTxn;

use super::Place;
use super::log::{Entry, Frontier, OperationLog};
use crate::conflict::{BatchId, StoredBatches};
use crate::{Cell, CellRange, Position, Sheet, Workbook};

/// For each late batch of writes and each late operation, the operations that it missed, oldest first.
#[derive(Debug, Default)]
pub(super) struct Missed(BTreeMap<BatchId, Vec<BatchId>>);

impl Missed {
    /// Examines all writes and operations in a document.
    pub(super) fn find(txn: &impl ReadTxn, log: &OperationLog) -> Missed {
        let mut missed = Missed::default();
        if log.is_empty() {
            return missed;
        }
        for entry in log.entries() {
            let others = log.unaware_of(entry.id).filter(|other| !entry.seen.includes(other.id));
            missed.set(entry.id, others.map(|other| other.id).collect());
        }
        missed.update(txn, log, StoredBatches::new(txn).ids());
        missed
    }

    /// Examines batches that have been added, changed or removed.
    pub(super) fn update(&mut self, txn: &impl ReadTxn, log: &OperationLog, batches: BTreeSet<BatchId>) {
        let stored = StoredBatches::new(txn);
        for batch in batches {
            let mut unaware = log.unaware_of(batch).peekable();
            // Earlier releases do not store a frontier, so nothing shows that their writes are late.
            let frontier = unaware.peek().and_then(|_| stored.frontier(batch));
            let Some(frontier) = frontier else {
                self.set(batch, Vec::new());
                continue;
            };
            let unseen = unaware.map(|entry| entry.id).filter(|id| !log.includes(&frontier, *id));
            self.set(batch, unseen.collect());
        }
    }

    fn set(&mut self, write: BatchId, operations: Vec<BatchId>) {
        crate::set_entry(&mut self.0, write, Some(operations).filter(|operations| !operations.is_empty()));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the operations that a batch has missed.
    pub(super) fn by(&self, batch: BatchId) -> &[BatchId] {
        self.0.get(&batch).map_or(&[], Vec::as_slice)
    }

    /// Returns the operations that any write has missed.
    pub(super) fn operations(&self) -> BTreeSet<BatchId> {
        self.0.values().flatten().copied().collect()
    }
}

/// A late write whose value is still in its cell.
#[derive(Debug, Clone)]
pub(super) struct LateWrite<'l> {
    /// The value, with the adjustments that have been made so far.
    pub(super) cell: Cell,
    pub(super) author: Arc<str>,
    pub(super) frontier: Frontier,
    /// The operations that the write missed, oldest first.
    pub(super) missed: Vec<&'l Entry>,
}

/// The cells on a sheet that were written without seeing an operation, with their authors.
pub(super) type LateCells = BTreeMap<Position, Arc<str>>;

/// Everything that has to be adjusted.
pub(super) struct LateWrites<'l> {
    pub(super) cells: BTreeMap<Place, LateWrite<'l>>,
    /// The late operations, each with the operations that it missed.
    pub(super) operations: Vec<(&'l Entry, Vec<&'l Entry>)>,
}

impl<'l> LateWrites<'l> {
    pub(super) fn read(
        txn: &impl ReadTxn,
        workbook: &Workbook,
        log: &'l OperationLog,
        missed: &Missed,
    ) -> LateWrites<'l> {
        let stored = StoredBatches::new(txn);
        let mut late = LateWrites { cells: BTreeMap::new(), operations: Vec::new() };
        for (id, missed) in &missed.0 {
            let missed: Vec<&Entry> = missed.iter().filter_map(|id| log.entry(*id)).collect();
            if let Some(entry) = log.entry(*id) {
                late.operations.push((entry, missed));
                continue;
            }

            let Some(batch) = stored.cell_writes(*id) else { continue };
            let Some(sheet) = workbook.sheet(&batch.sheet) else { continue };
            let frontier = stored.frontier(*id).unwrap_or_default();
            for (key, cell) in batch.cells {
                let current = sheet.key_for_stored(&key).and_then(|key| sheet.cell(key));
                if let Some(cell) = cell.filter(|cell| Some(cell) == current) {
                    let author = batch.author.clone();
                    let write =
                        LateWrite { cell, author, frontier: frontier.clone(), missed: missed.clone() };
                    late.cells.insert((batch.sheet.clone(), key), write);
                }
            }
        }
        late
    }

    /// Returns the operations that any late cell has missed, oldest first.
    pub(super) fn missed_by_cells(&self) -> Vec<&'l Entry> {
        let missed = self.cells.values().flat_map(|write| &write.missed);
        BTreeMap::from_iter(missed.map(|entry| (entry.id, *entry))).into_values().collect()
    }

    /// Returns the cells on a sheet whose values were written without seeing an operation, with the authors.
    pub(super) fn cells_that_missed(&self, operation: &Entry, sheet: &Sheet) -> LateCells {
        let late = self.cells.iter().filter(|((home, _), write)| {
            home == sheet.id() && write.missed.iter().any(|missed| missed.id == operation.id)
        });
        late.filter_map(|((_, key), write)| Some((sheet.locate_stored(key)?, write.author.clone()))).collect()
    }
}

/// Returns the author of a row that has content, all of it late.
pub(super) fn new_record_author(sheet: &Sheet, record: CellRange, late: &LateCells) -> Option<Arc<str>> {
    let filled = record.positions().filter(|at| sheet.cell_at(at.row, at.col).is_some());
    let authors: Option<Vec<&Arc<str>>> = filled.map(|at| late.get(&at)).collect();
    authors?.first().copied().cloned()
}
