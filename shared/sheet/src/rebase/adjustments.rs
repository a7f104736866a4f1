//! The changes that a workbook shows before they are stored in the document.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rustidocs_document::roots::RESOLVED_CONFLICTS;
use shared::limits::LOGGED_CUT_CELLS_MAX;
use yrs::{Map, TransactionMut};

use super::Place;
use super::log::{Operation, OperationLog, Progress, progress_key};
use crate::conflict::{BatchId, SeenToken, conflict_id};
use crate::document::read;
use crate::document::undo_stacks::MapPath;
use crate::grid::anchor;
use crate::{Cell, CellKey, NAMES, SHEETS, SheetId, Workbook, WorkbookChange, key};

/// Map entries whose values in the workbook differ from the stored ones.
#[derive(Debug, Clone, Default)]
pub(crate) struct Adjustments {
    /// The content and author of each cell.
    cells: BTreeMap<Place, (Option<Cell>, Arc<str>)>,
    /// Stored formulas, by name.
    names: BTreeMap<String, String>,
    /// The sheets and keys of new growth marks.
    marks: Vec<(SheetId, String)>,
    /// The names that replace those in [`super::Operation::DefineName`], by operation.
    pub(super) replacement_names: BTreeMap<BatchId, String>,
    /// The ids of the conflicts that the adjustments resolve.
    dismissed: BTreeSet<String>,
    /// The operations that were missed, with their sheets.
    operations: Vec<(BatchId, SheetId)>,
    /// The changes that have not been reported yet.
    pub(super) changes: Vec<WorkbookChange>,
}

impl Adjustments {
    /// Returns true if a cell has been adjusted.
    pub(super) fn has_cell(&self, sheet: &SheetId, key: &Arc<str>) -> bool {
        self.cells.contains_key(&(sheet.clone(), key.clone()))
    }

    pub(super) fn set_cell(
        &mut self,
        workbook: &mut Workbook,
        (sheet, stored): Place,
        cell: Option<Cell>,
        author: &Arc<str>,
    ) {
        let Some(here) = workbook.sheet_mut(&sheet) else { return };
        let Some(key) = here.key_for_stored(&stored) else { return };
        match &cell {
            Some(cell) => here.cells.insert(key, cell.clone()),
            None => here.cells.remove(&key),
        };
        self.cells.insert((sheet, stored), (cell, author.clone()));
    }

    /// Resolves the conflict of a batch's write to a cell, if it has one.
    pub(super) fn dismiss_conflict(&mut self, (sheet, stored): &Place, batch: BatchId) {
        if self.dismissed.is_empty() {
            self.changes.push(WorkbookChange::Conflicts);
        }
        self.dismissed.insert(conflict_id(sheet, stored, batch));
    }

    pub(crate) fn dismisses_conflict(&self, id: &impl ToString) -> bool {
        !self.dismissed.is_empty() && self.dismissed.contains(&id.to_string())
    }

    /// Returns the operations that record the storing of these adjustments, each with its sheet.
    pub(super) fn settlements(&self) -> Vec<(SheetId, Operation)> {
        let mut cells: BTreeMap<&SheetId, BTreeSet<String>> = BTreeMap::new();
        for (sheet, stored) in self.cells.keys() {
            cells.entry(sheet).or_default().insert(stored.to_string());
        }
        // Names belong to no sheet, so any one can log them.
        let mut names = self.names.clone();
        if let Some((_, sheet)) = self.operations.first().filter(|_| !names.is_empty()) {
            cells.entry(sheet).or_default();
        }
        let settlements = cells.into_iter().map(|(sheet, cells)| {
            (sheet.clone(), Operation::Settle { cells, names: std::mem::take(&mut names) })
        });
        settlements.filter(|(_, operation)| operation.size() <= LOGGED_CUT_CELLS_MAX).collect()
    }

    pub(super) fn set_name(&mut self, workbook: &mut Workbook, name: &str, formula: String) {
        workbook.names.insert(name.to_owned(), formula.clone());
        workbook.refresh_tables();
        self.names.insert(name.to_owned(), formula);
    }

    /// Extends the ranges with this tag down to a row.
    pub(super) fn add_growth_mark(
        &mut self,
        workbook: &mut Workbook,
        sheet: &SheetId,
        tag: &str,
        row: usize,
    ) {
        let Some(here) = workbook.sheet_mut(sheet) else { return };
        let Some(slot) = here.rows.slot_at(row) else { return };
        let tagged = anchor::with_tag(&here.rows.id(slot), tag);
        here.rows.set_growth_mark(&tagged, Some(true));
        here.update_rule_ranges();
        self.marks.push((sheet.clone(), here.rows.growth_mark_key(slot, tag)));
        workbook.refresh_tables();
    }

    /// Sets the operations whose progress is stored along with the adjustments.
    pub(super) fn set_operations(&mut self, log: &OperationLog, operations: Vec<(BatchId, SheetId)>) {
        self.operations = operations;
        for (id, _) in &self.operations {
            if let Some(name) = log.replacement_name(*id) {
                self.replacement_names.entry(*id).or_insert_with(|| name.to_owned());
            }
        }
    }

    /// Refreshes what the workbook derives from the adjusted entries, and lists the changes.
    pub(super) fn finish(&mut self, workbook: &mut Workbook) {
        let mut changed: BTreeMap<&SheetId, BTreeSet<CellKey>> = BTreeMap::new();
        for (sheet, stored) in self.cells.keys() {
            let key = workbook.sheet(sheet).and_then(|sheet| sheet.key_for_stored(stored));
            changed.entry(sheet).or_default().extend(key);
        }
        for (id, keys) in changed {
            let Some(sheet) = workbook.sheet_mut(id) else { continue };
            let keys = Vec::from_iter(keys);
            if sheet.invalidate_caches(Some(&keys)) || sheet.has_cross_cell_rules() {
                self.changes.push(WorkbookChange::Styles(id.clone(), None));
            }
            if sheet.merges_cover_any(Some(&keys)) && sheet.update_visible_merges() {
                self.changes.push(WorkbookChange::Merges(id.clone()));
            }
            self.changes.push(WorkbookChange::Cells(id.clone(), keys));
        }

        // A moved value may have become a table's header.
        if workbook.refresh_table_headers() || !self.names.is_empty() {
            self.changes.push(WorkbookChange::Names);
        }
        self.changes.extend(self.marks.iter().map(|(sheet, _)| WorkbookChange::Dimension(sheet.clone())));
    }

    /// Returns the map and the key of each adjusted entry.
    pub(crate) fn entries(&self) -> impl Iterator<Item = (MapPath, &str)> {
        let in_sheet = |sheet: &SheetId, part: &str| vec![SHEETS.into(), sheet.clone(), part.into()];
        let cells = self.cells.keys().map(move |(sheet, stored)| (in_sheet(sheet, key::CELLS), &**stored));
        let marks =
            self.marks.iter().map(move |(sheet, mark)| (in_sheet(sheet, key::ROW_ATTRIBUTES), &**mark));
        let names = self.names.keys().map(|name| (vec![NAMES.into()], &**name));
        cells.chain(marks).chain(names)
    }

    /// Returns the authors of the adjusted cells.
    pub(super) fn authors(&self) -> BTreeSet<&str> {
        self.cells.values().map(|(_, author)| &**author).collect()
    }

    /// Stores the cells of one author, or of all authors.
    pub(crate) fn write_cells(&self, txn: &mut TransactionMut<'_>, only: Option<&str>) {
        for ((sheet, stored), (cell, author)) in &self.cells {
            let cells = read::map_at(txn, &[SHEETS, sheet, key::CELLS]);
            let Some(cells) = cells.filter(|_| only.is_none_or(|only| *only == **author)) else { continue };
            match cell {
                Some(cell) => drop(cells.insert(txn, stored.clone(), cell.to_shared())),
                None => drop(cells.remove(txn, stored)),
            }
        }
    }

    /// Stores everything but the cells, and records that the writes in `seen` have been adjusted.
    pub(crate) fn write_structure(&self, txn: &mut TransactionMut<'_>, seen: &SeenToken) {
        for (name, formula) in &self.names {
            read::map_at(txn, &[NAMES]).map(|names| names.insert(txn, name.as_str(), formula.as_str()));
        }
        for id in &self.dismissed {
            read::map_at(txn, &[RESOLVED_CONFLICTS]).map(|resolved| resolved.insert(txn, id.as_str(), true));
        }
        for (sheet, mark) in &self.marks {
            let attributes = read::map_at(txn, &[SHEETS, sheet, key::ROW_ATTRIBUTES]);
            attributes.map(|attributes| attributes.insert(txn, mark.as_str(), true));
        }
        for (id, sheet) in &self.operations {
            let progress = Progress { seen: seen.clone(), name: self.replacement_names.get(id).cloned() };
            if let Some(sheet) = read::map_at(txn, &[SHEETS, sheet])
                && let Ok(json) = serde_json::to_string(&progress)
            {
                sheet.insert(txn, progress_key(*id), json);
            }
        }
    }
}
