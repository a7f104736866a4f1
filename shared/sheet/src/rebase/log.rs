//! The log of the operations that concurrent writes must follow.
//!
//! An entry is stored as JSON in its sheet's map, under `op/<id>`. Undoing the operation removes it. The key
//! `op/<id>/done` records which concurrent writes have already been adjusted.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use shared::limits::{LOGGED_CUT_CELLS_MAX, OPERATION_LOG_ENTRIES_MAX};
use yrs::{Map, ReadTxn};

use crate::conflict::{BatchId, SeenToken};
use crate::document::read;
use crate::{SHEETS, SheetId, Workbook};

/// The prefix of the log's keys.
pub(crate) const KEY: &str = "op/";

/// The suffix of the key of an entry's [`Progress`].
const PROGRESS: &str = "/done";

/// An edit that changes the meaning of writes that were made without seeing it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum Operation {
    /// Cells were cut and pasted. `cells` maps their old stored keys to the new ones on the sheet `to`.
    /// `blank` lists the new keys of the cells that were empty.
    Cut { to: String, cells: BTreeMap<String, String>, blank: BTreeSet<String> },
    /// A new name or table was defined, with this stored formula.
    DefineName { name: String, formula: String },
    /// A table column was filled with one formula. `cell` is the stored key of one of its cells.
    FillColumn { cell: String, replaces_formula: bool },
    /// Adjustments were stored in the cells with these stored keys, and in these names.
    Settle { cells: BTreeSet<String>, names: BTreeMap<String, String> },
}

/// The stored form of a log entry.
#[derive(Serialize, Deserialize)]
struct StoredEntry {
    seen: SeenToken,
    operation: Operation,
}

/// A logged operation.
#[derive(Debug)]
pub(super) struct Entry {
    /// Operations and write batches share one Lamport clock.
    pub(super) id: BatchId,
    pub(super) sheet: SheetId,
    /// The writes and operations that came before this one, including its own writes.
    pub(super) seen: SeenToken,
    pub(super) operation: Operation,
}

/// The stored result of adjusting concurrent writes to an operation.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Progress {
    /// The writes that need no further adjustment.
    pub(super) seen: SeenToken,
    /// The name that replaces the one in [`Operation::DefineName`], because another user took that one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) name: Option<String>,
}

/// The latest operations that a writer had seen. It implies all operations that those had seen, so it rarely
/// has more than one id.
#[derive(Debug, Clone, Default)]
pub(crate) struct Frontier(Vec<BatchId>);

/// The operations of all sheets.
#[derive(Debug, Default)]
pub(crate) struct OperationLog {
    entries: BTreeMap<BatchId, Arc<Entry>>,
    progress: BTreeMap<BatchId, (SheetId, Progress)>,
}

impl OperationLog {
    /// Reads the log. Entries never change, so those in `known` are not parsed again.
    pub(super) fn read(txn: &impl ReadTxn, workbook: &Workbook, known: &OperationLog) -> OperationLog {
        let mut log = OperationLog::default();
        for sheet in workbook.sheets() {
            let Some(map) = read::map_at(txn, &[SHEETS, sheet.id()]) else { continue };
            let keys = map.keys(txn).filter_map(|key| Some((key, key.strip_prefix(KEY)?)));
            let mut entries = BTreeMap::new();
            for (key, rest) in keys {
                let json = || read::text(map.get(txn, key)).unwrap_or_default();
                if let Some(id) = rest.strip_suffix(PROGRESS).and_then(BatchId::parse) {
                    let progress = serde_json::from_str(&json()).ok();
                    log.progress.extend(progress.map(|progress| (id, (sheet.id().clone(), progress))));
                } else if let Some(id) = BatchId::parse(rest) {
                    entries.insert(id, key);
                }
            }

            // Concurrent edits can grow the log beyond its normal size.
            for (id, key) in entries.into_iter().rev().take(4 * OPERATION_LOG_ENTRIES_MAX) {
                let parse = || {
                    let StoredEntry { seen, operation } =
                        serde_json::from_str(&read::text(map.get(txn, key))?).ok()?;
                    Some(Arc::new(Entry { id, sheet: sheet.id().clone(), seen, operation }))
                };
                let entry = known.entries.get(&id).filter(|entry| entry.sheet == *sheet.id()).cloned();
                log.entries.extend(entry.or_else(parse).map(|entry| (id, entry)));
            }
        }
        log
    }

    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Returns the entries, oldest first.
    pub(super) fn entries(&self) -> impl DoubleEndedIterator<Item = &Entry> {
        self.entries.values().map(|entry| &**entry)
    }

    pub(super) fn entry(&self, id: BatchId) -> Option<&Entry> {
        self.entries.get(&id).map(|entry| &**entry)
    }

    /// Returns the name that an operation's definition has been given instead of its own.
    pub(super) fn replacement_name(&self, id: BatchId) -> Option<&str> {
        self.progress.get(&id)?.1.name.as_deref()
    }

    /// Returns true if an adjustment was recently stored in a cell.
    pub(crate) fn has_settled(&self, sheet: &str, key: &str) -> bool {
        self.entries().any(|entry| entry.operation.has_settled(key) && *entry.sheet == *sheet)
    }

    /// Returns the frontier of a user who has seen the operations for which `has_seen` returns true.
    pub(crate) fn frontier(&self, has_seen: impl Fn(BatchId) -> bool) -> Frontier {
        let mut frontier = Frontier::default();
        for entry in self.entries().rev().filter(|entry| has_seen(entry.id)) {
            if !self.includes(&frontier, entry.id) {
                frontier.0.push(entry.id);
            }
        }
        frontier
    }

    /// Returns true if a writer had seen an operation. In case of doubt it had, so its writes are left alone.
    pub(super) fn includes(&self, frontier: &Frontier, operation: BatchId) -> bool {
        frontier.0.iter().any(|latest| {
            *latest == operation
                || latest.time > operation.time
                    && self.entry(*latest).is_none_or(|latest| latest.seen.includes(operation))
        })
    }

    /// Returns the operations that had not seen a write, and to which it has not been adjusted.
    pub(super) fn unaware_of(&self, write: BatchId) -> impl Iterator<Item = &Entry> {
        self.entries().filter(move |entry| {
            let is_adjusted = || self.progress.get(&entry.id).is_some_and(|(_, it)| it.seen.includes(write));
            entry.id != write && !entry.seen.includes(write) && !is_adjusted()
        })
    }

    /// Returns the writes to a sheet's map that add an entry and evict the oldest ones.
    pub(super) fn append(
        &self,
        sheet: &str,
        id: BatchId,
        seen: SeenToken,
        operation: Operation,
    ) -> Vec<(String, Option<String>)> {
        let mut cells = operation.size();
        let mut kept = Vec::new();
        let mut writes = Vec::new();
        for entry in self.entries().rev().filter(|entry| *entry.sheet == *sheet) {
            let entry_cells = entry.operation.size();
            if kept.len() + 1 < OPERATION_LOG_ENTRIES_MAX && cells + entry_cells <= LOGGED_CUT_CELLS_MAX {
                cells += entry_cells;
                kept.push(entry.id);
            } else {
                writes.push((format!("{KEY}{}", entry.id), None));
            }
        }

        let obsolete = self.progress.iter().filter(|(id, (home, _))| **home == *sheet && !kept.contains(id));
        writes.extend(obsolete.map(|(id, _)| (progress_key(*id), None)));
        writes.push((format!("{KEY}{id}"), serde_json::to_string(&StoredEntry { seen, operation }).ok()));
        writes
    }
}

impl Operation {
    /// Returns the number of cells that the entry lists.
    pub(super) fn size(&self) -> usize {
        match self {
            Operation::Cut { cells, .. } => cells.len(),
            Operation::Settle { cells, .. } => cells.len(),
            Operation::DefineName { .. } | Operation::FillColumn { .. } => 0,
        }
    }

    /// Returns true if the operation stored an adjustment in this cell.
    pub(super) fn has_settled(&self, key: &str) -> bool {
        matches!(self, Operation::Settle { cells, .. } if cells.contains(key))
    }
}

impl Frontier {
    pub(crate) fn parse(text: &str) -> Frontier {
        Frontier(text.split(' ').take(OPERATION_LOG_ENTRIES_MAX).filter_map(BatchId::parse).collect())
    }

    pub(crate) fn encode(&self) -> String {
        Vec::from_iter(self.0.iter().map(BatchId::to_string)).join(" ")
    }
}

/// Returns the key of an entry's [`Progress`] in its sheet's map.
pub(super) fn progress_key(id: BatchId) -> String {
    format!("{KEY}{id}{PROGRESS}")
}
