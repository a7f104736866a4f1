//! Lets an edit win over an adjustment that another user has stored concurrently.
//!
//! If two users store the same adjustment and one of them then changes the cell, Yjs may keep the other
//! user's write, although that user never meant to touch the cell.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use yrs::ReadTxn;

use super::Adjustments;
use super::late::{LateWrite, LateWrites, Missed};
use super::log::{Entry, Frontier, Operation, OperationLog};
use crate::conflict::{BatchId, StoredBatches};
use crate::{Cell, Workbook};

/// A write to a settled cell.
struct Write {
    batch: BatchId,
    cell: Option<Cell>,
    author: Arc<str>,
    frontier: Frontier,
}

pub(super) fn prefer_edits<'l>(
    txn: &impl ReadTxn,
    workbook: &mut Workbook,
    log: &'l OperationLog,
    missed: &Missed,
    late: &mut LateWrites<'l>,
    adjustments: &mut Adjustments,
) {
    let settlements: Vec<&Entry> = missed
        .operations()
        .into_iter()
        .filter_map(|id| log.entry(id))
        .filter(|it| is_settlement(it))
        .collect();
    for sheet in BTreeSet::from_iter(settlements.iter().map(|entry| &entry.sheet)) {
        let here = || settlements.iter().copied().filter(|entry| entry.sheet == *sheet);
        for (key, writes) in writes_to_settled_cells(txn, sheet, &Vec::from_iter(here())) {
            let rivals: Vec<&Entry> = here().filter(|entry| entry.operation.has_settled(&key)).collect();
            let has_seen = |write: &Write, entry: &Entry| log.includes(&write.frontier, entry.id);
            let edits = writes.iter().filter(|write| rivals.iter().any(|entry| has_seen(write, entry)));
            // As in any other cell, a value wins over a clear, and two values are a conflict.
            let (values, clears): (Vec<&Write>, Vec<&Write>) = edits.partition(|write| write.cell.is_some());
            let Some(edit) = values.first().or(clears.first()).copied().filter(|_| values.len() < 2) else {
                continue;
            };
            if missed.by(edit.batch).is_empty() {
                continue;
            }
            let (seen, unseen): (Vec<&Entry>, Vec<&Entry>) = rivals.iter().partition(|it| has_seen(edit, it));
            let is_duplicate = |write: &&Write| {
                unseen.iter().any(|it| it.id.client == write.batch.client && it.seen.includes(write.batch))
                    && !seen.iter().any(|it| it.seen.includes(write.batch))
            };
            let duplicates: Vec<&Write> = writes.iter().filter(is_duplicate).collect();
            let current =
                workbook.sheet(sheet).and_then(|sheet| sheet.cell(sheet.key_for_stored(&key)?)).cloned();
            let mut known = duplicates.iter().chain(&clears).copied().chain([edit]);
            if !known.any(|write| write.cell == current) {
                continue;
            }

            let place = (sheet.clone(), key.clone());
            for write in duplicates.into_iter().chain([edit]) {
                adjustments.dismiss_conflict(&place, write.batch);
            }
            late.cells.remove(&place);
            if let Some(cell) = edit.cell.clone() {
                let missed = missed.by(edit.batch).iter().filter_map(|id| log.entry(*id)).collect();
                let write =
                    LateWrite { cell, author: edit.author.clone(), frontier: edit.frontier.clone(), missed };
                late.cells.insert(place.clone(), write);
            }
            if edit.cell != current {
                adjustments.set_cell(workbook, place, edit.cell.clone(), &edit.author);
            }
        }
    }
}

fn is_settlement(entry: &Entry) -> bool {
    matches!(entry.operation, Operation::Settle { .. })
}

/// Returns the writes to the cells of these settlements that some of them had not seen, by stored key.
fn writes_to_settled_cells(
    txn: &impl ReadTxn,
    sheet: &str,
    settlements: &[&Entry],
) -> BTreeMap<Arc<str>, Vec<Write>> {
    let stored = StoredBatches::new(txn);
    let mut writes: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for batch in stored.ids().into_iter().filter(|id| settlements.iter().any(|it| !it.seen.includes(*id))) {
        let Some(written) = stored.cell_writes(batch).filter(|written| *written.sheet == *sheet) else {
            continue;
        };
        let frontier = stored.frontier(batch).unwrap_or_default();
        for (key, cell) in written.cells {
            if settlements.iter().any(|entry| entry.operation.has_settled(&key)) {
                let write = Write { batch, cell, author: written.author.clone(), frontier: frontier.clone() };
                writes.entry(key).or_default().push(write);
            }
        }
    }
    writes
}
