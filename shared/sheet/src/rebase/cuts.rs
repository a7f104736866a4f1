//! Makes late values and references follow the cells that another user has cut and pasted.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use yrs::ReadTxn;

use super::late::{LateCells, LateWrite, LateWrites, new_record_author};
use super::log::{Entry, Operation, OperationLog};
use super::{Adjustments, Place};
use crate::conflict::{BatchId, StoredBatches};
use crate::edit::{remap_moved_references, shared_key};
use crate::formula::convert::current_address;
use crate::formula::stored::references;
use crate::grid::address::{AddressPart, Corner, Reference};
use crate::grid::range::bounding_range;
use crate::{Cell, CellRange, Position, Sheet, SheetId, Workbook};

/// A logged cut, resolved to the current positions of its cells.
struct Cut<'l> {
    entry: &'l Entry,
    to: SheetId,
    /// The new stored key of each cell, by its old one.
    keys: BTreeMap<String, String>,
    /// The stored keys of the cells that were pasted into.
    destinations: BTreeSet<String>,
    /// The destinations that received a value.
    filled: BTreeSet<&'l str>,
    positions: BTreeMap<Position, Position>,
    /// The smallest ranges that contain the source and the destination.
    bounds: Option<(CellRange, CellRange)>,
}

pub(super) fn follow(
    txn: &impl ReadTxn,
    workbook: &mut Workbook,
    log: &OperationLog,
    late: &mut LateWrites<'_>,
    adjustments: &mut Adjustments,
) {
    let by_operations = late.operations.iter().flat_map(|(_, missed)| missed).copied();
    let missed = late.missed_by_cells().into_iter().chain(by_operations);
    let missed = BTreeMap::from_iter(missed.map(|entry| (entry.id, entry)));
    let cuts: BTreeMap<BatchId, Cut<'_>> = missed
        .into_iter()
        .filter_map(|(id, entry)| Some((id, Cut::resolve(entry, workbook, late)?)))
        .collect();
    if cuts.is_empty() {
        return;
    }
    let cuts_among =
        |missed: &[&Entry]| Vec::from_iter(missed.iter().filter_map(|entry| cuts.get(&entry.id)));

    let mut later_writes = BTreeMap::new();
    for (place, write) in late.cells.clone() {
        let missed = cuts_among(&write.missed);
        // A value stays where it was entered if following would replace another user's newer value.
        let destination = destination(&place, &missed).filter(|(to, last)| {
            let writes = later_writes.entry(last.entry.id).or_insert_with(|| last.later_writes(txn, log));
            workbook.sheet(&to.0).is_some_and(|sheet| sheet.locate_stored(&to.1).is_some())
                && !adjustments.has_cell(&to.0, &to.1)
                && writes.get(&to.1).into_iter().flatten().all(|it| it.as_ref() == Some(&write.author))
        });
        // A total that has grown over a new row would leave its list behind.
        let is_total_of_new_rows = |last: &Cut<'_>| {
            matches!(&write.cell, Cell::Formula(stored) if references(stored).any(|it| it.is_tagged()))
                && !last.has_its_shape()
        };
        // Two cuts that followed each other could overwrite each other's values.
        let is_pasted = cuts.values().any(|cut| cut.to == place.0 && cut.filled.contains(&*place.1));
        let destination =
            destination.filter(|(_, last)| !is_pasted && !is_total_of_new_rows(last)).map(|(to, _)| to);

        let cell = follow_references(workbook, &place, &write.cell, &missed, destination.is_some());
        if let Some(to) = destination {
            late.cells.remove(&place);
            adjustments.set_cell(workbook, place, None, &write.author);
            adjustments.set_cell(workbook, to.clone(), Some(cell.clone()), &write.author);
            late.cells.insert(to, LateWrite { cell, ..write });
        } else if cell != write.cell {
            adjustments.set_cell(workbook, place, Some(cell), &write.author);
        }
    }

    for (entry, missed) in &late.operations {
        let names = match &entry.operation {
            Operation::DefineName { name, formula } => {
                vec![(adjustments.replacement_names.get(&entry.id).unwrap_or(name).clone(), formula)]
            }
            Operation::Settle { names, .. } => {
                names.iter().map(|(name, formula)| (name.clone(), formula)).collect()
            }
            Operation::Cut { .. } | Operation::FillColumn { .. } => continue,
        };
        for (name, formula) in names {
            let remap =
                |stored: String, cut: &&Cut<'_>| cut.remap(workbook, &stored, None, false).unwrap_or(stored);
            let moved = cuts_among(missed).iter().fold(formula.clone(), remap);
            if moved != *formula && workbook.names.get(&name) == Some(formula) {
                adjustments.set_name(workbook, &name, moved);
            }
        }
    }
}

/// Returns the place to which these cuts move a cell, and the last cut that moves it.
fn destination<'c, 'l>(start: &Place, cuts: &[&'c Cut<'l>]) -> Option<(Place, &'c Cut<'l>)> {
    let mut moved: Option<(Place, &Cut<'_>)> = None;
    for cut in cuts {
        let (sheet, key) = moved.as_ref().map_or(start, |(place, _)| place);
        // Two values were written to this cell. That is an ordinary conflict, or a deliberate overwrite.
        if *sheet == cut.to && cut.filled.contains(&**key) {
            return None;
        }
        if let Some(new) = cut.keys.get(&**key).filter(|_| *sheet == cut.entry.sheet) {
            moved = Some(((cut.to.clone(), new.as_str().into()), cut));
        }
    }
    moved
}

/// Returns a late value with its references pointing at the moved cells. `is_moved` is true if the value
/// itself follows the cuts.
fn follow_references(
    workbook: &Workbook,
    start: &Place,
    cell: &Cell,
    cuts: &[&Cut<'_>],
    is_moved: bool,
) -> Cell {
    let Cell::Formula(stored) = cell else { return cell.clone() };
    let mut stored = stored.to_string();
    let mut place = start.clone();
    for cut in cuts {
        let new_key = cut.keys.get(&*place.1).filter(|_| is_moved && place.0 == cut.entry.sheet);
        stored = cut.remap(workbook, &stored, Some(&place.0), new_key.is_some()).unwrap_or(stored);
        if let Some(key) = new_key {
            place = (cut.to.clone(), key.as_str().into());
        }
    }
    Cell::Formula(stored.into())
}

impl<'l> Cut<'l> {
    /// Returns `None` for other operations, and if either sheet has been deleted.
    fn resolve(entry: &'l Entry, workbook: &Workbook, late: &LateWrites<'_>) -> Option<Cut<'l>> {
        let Operation::Cut { to, cells, blank } = &entry.operation else { return None };
        let from = workbook.sheet(&entry.sheet)?;
        let to = workbook.sheet(to)?;
        let locate = |(old, new): (&String, &String)| from.locate_stored(old).zip(to.locate_stored(new));
        let positions: BTreeMap<Position, Position> = cells.iter().filter_map(locate).collect();
        let mut cut = Cut {
            entry,
            to: to.id().clone(),
            keys: cells.clone(),
            destinations: cells.values().cloned().collect(),
            filled: cells.values().filter(|key| !blank.contains(*key)).map(String::as_str).collect(),
            bounds: bounding_range(positions.keys().copied())
                .zip(bounding_range(positions.values().copied())),
            positions,
        };
        if from.id() == to.id() && cut.positions.iter().all(|(old, new)| old.row == new.row) {
            cut.include_new_rows(from, &late.cells_that_missed(entry, from));
        }
        Some(cut)
    }

    /// Extends a sideways cut to the late records that were inserted between its rows.
    fn include_new_rows(&mut self, sheet: &Sheet, late: &LateCells) {
        let Some((source, _)) = self.bounds else { return };
        let columns: BTreeMap<usize, usize> =
            self.positions.iter().map(|(old, new)| (old.col, new.col)).collect();
        let known: BTreeSet<usize> = self.positions.keys().map(|at| at.row).collect();
        let inside = late.keys().filter(|at| source.contains((at.row, at.col)) && !known.contains(&at.row));
        for row in BTreeSet::from_iter(inside.map(|at| at.row)) {
            if new_record_author(sheet, CellRange { first_row: row, last_row: row, ..source }, late).is_none()
            {
                continue;
            }
            for (old, new) in &columns {
                let Some(keys) = sheet.key_at(row, *old).zip(sheet.key_at(row, *new)) else { continue };
                let [from, to] = [keys.0, keys.1].map(|key| shared_key(sheet, key).to_string());
                self.destinations.insert(to.clone());
                self.keys.insert(from, to);
                self.positions.insert(Position { row, col: *old }, Position { row, col: *new });
            }
        }
    }

    /// Returns false if rows or columns have been inserted or deleted in only the source or the destination.
    fn has_its_shape(&self) -> bool {
        self.bounds.is_some_and(|(old, new)| (old.rows(), old.cols()) == (new.rows(), new.cols()))
    }

    /// Returns the authors of the writes to the destination sheet that the cut had not seen, by stored key.
    /// The author is `None` if the write had not seen the cut either.
    fn later_writes(
        &self,
        txn: &impl ReadTxn,
        log: &OperationLog,
    ) -> BTreeMap<Arc<str>, Vec<Option<Arc<str>>>> {
        let stored = StoredBatches::new(txn);
        let mut writes: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for id in stored.ids().into_iter().filter(|id| !self.entry.seen.includes(*id)) {
            let Some(batch) = stored.cell_writes(id).filter(|batch| batch.sheet == self.to) else { continue };
            let has_seen_cut = stored.frontier(id).is_none_or(|it| log.includes(&it, self.entry.id));
            for (key, _) in batch.cells.into_iter().filter(|(key, _)| self.destinations.contains(&**key)) {
                writes.entry(key).or_default().push(has_seen_cut.then(|| batch.author.clone()));
            }
        }
        writes
    }

    /// See [`remap_moved_references`].
    fn remap(&self, workbook: &Workbook, stored: &str, home: Option<&str>, is_moved: bool) -> Option<String> {
        let from: &Sheet = workbook.sheet(&self.entry.sheet)?;
        let to = workbook.sheet(&self.to)?;
        remap_moved_references(stored, [from, to], home, is_moved, |reference| {
            self.moved_reference(&current_address(from, reference)?)
        })
    }

    /// Returns a reference's new address if all the cells it refers to were moved.
    fn moved_reference(&self, old: &Reference) -> Option<Reference> {
        let range = CellRange::from(old);
        let new = match self.bounds {
            // The rows may have been sorted since, so their first and last cells can be anywhere.
            Some((source, destination)) if range == source => destination,
            _ => {
                let last = Position { row: range.last_row, col: range.last_col };
                CellRange::between(*self.positions.get(&range.top_left())?, *self.positions.get(&last)?)
            }
        };
        let corner = |old: Corner, row: usize, col: usize| {
            let row = AddressPart { position: row, ..old.row? };
            let col = AddressPart { position: col, ..old.col? };
            Some(Corner { row: Some(row), col: Some(col) })
        };
        let last = match old.last {
            Some(last) => Some(corner(last, new.last_row, new.last_col)?),
            None => None,
        };
        Some(Reference { first: corner(old.first, new.first_row, new.first_col)?, last })
    }
}
