//! Restores an earlier version of a document, as a new edit.
//!
//! Rows, columns and sheets keep their ids. As a result, only the entries that differ need to be written, and
//! concurrent edits still apply to the correct cells.

use std::collections::HashSet;

use rustidocs_document::guard::EnginePanic;
use yrs::{Any, Array, Map, MapRef, Out, ReadTxn, TransactionMut};

use super::dimensions::{DELETED, order_array};
use super::{Axis, EditError};
use crate::document::read;
use crate::{SheetDocument, SheetEdit, key};

const AXES: [Axis; 2] = [Axis::Row, Axis::Col];

impl SheetDocument {
    /// Restores the workbook to an earlier state of the same document. This cannot be undone, but the user
    /// can go back by restoring the version that it replaced.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::NoSheet`] if the earlier state contains a sheet that never existed in this
    /// document, or [`EditError::Broken`] if either document is corrupt.
    pub fn restore(&mut self, earlier: &SheetDocument) -> Result<SheetEdit, EditError> {
        self.without_undo(|document| {
            let (mut edit, mut is_whole) = (document.begin(), true);
            let roots = |of: &SheetDocument| [&of.names, &of.notes, &of.validations].map(MapRef::clone);
            let pairs = roots(document).into_iter().zip(roots(earlier));
            let (adjustments, seen) = document.adjustments_for_restore(earlier);
            let restored: Result<(), EnginePanic> = earlier.document.read(|old| {
                document.mutate(&mut edit, |txn, sheets| {
                    pairs.for_each(|(map, before)| restore_values(txn, &map, old, &before));
                    is_whole = earlier.sheets.keys(old).all(|id| sheets.contains_key(txn, id));
                    for id in sheets.keys(txn).map(str::to_owned).collect::<Vec<_>>() {
                        restore_sheet(txn, sheets, old, &earlier.sheets, &id);
                    }
                    adjustments.write_structure(txn, &seen);
                    adjustments.write_cells(txn, None);
                })
            })?;
            restored?;
            if is_whole { Ok(edit) } else { Err(EditError::NoSheet) }
        })
    }
}

fn restore_sheet<T: ReadTxn>(
    txn: &mut TransactionMut<'_>,
    sheets: &MapRef,
    old: &T,
    earlier: &MapRef,
    id: &str,
) {
    let Some(sheet) = read::child_map(txn, sheets, id) else { return };
    let Some(before) = read::child_map(old, earlier, id) else {
        return put(txn, &sheet, key::DELETED, Any::Bool(true));
    };
    restore_values(txn, &sheet, old, &before);
    // The version saved just before a sort already contains the sort's start marker.
    sheet.remove(txn, key::MOVING);
    for part in key::MAPS {
        if let Some((map, before)) =
            read::child_map(txn, &sheet, part).zip(read::child_map(old, &before, part))
        {
            restore_values(txn, &map, old, &before);
        }
    }
    for axis in AXES {
        let Some((array, before)) =
            order_array(txn, sheets, id, axis).zip(order_array(old, earlier, id, axis))
        else {
            continue;
        };
        let (now, wanted) = (distinct_ids(array.iter(txn)), distinct_ids(before.iter(old)));
        let known: HashSet<&String> = wanted.iter().collect();
        // Rows and columns with numeric ids were implied in the earlier version, and came after all explicit
        // ones. Any other new ids did not exist yet.
        let is_numbered =
            |id: &str| id.strip_prefix(axis.id_prefix()).is_some_and(|it| it.parse::<u32>().is_ok());
        let (kept, added): (Vec<&String>, Vec<_>) =
            now.iter().partition(|id| known.contains(id) || is_numbered(id));
        let implied =
            (0..).map(|number| format!("{}{number}", axis.id_prefix())).filter(|id| !known.contains(id));
        let order = wanted.iter().cloned().chain(implied).take(kept.len().max(wanted.len()));
        if !order.eq(kept.into_iter().cloned()) {
            array.remove_range(txn, 0, array.len(txn));
            array.insert_range(txn, 0, added.iter().copied().chain(&wanted).cloned());
        }
        if let Some(map) = read::child_map(txn, &sheet, axis.attributes_key()) {
            added.iter().for_each(|id| put(txn, &map, &format!("{id}/{DELETED}"), Any::Bool(true)));
        }
    }
}

/// Restores a map's plain values from an earlier version.
fn restore_values<T: ReadTxn>(txn: &mut TransactionMut<'_>, map: &MapRef, old: &T, before: &MapRef) {
    let is_gone = |(key, value): &(&str, Out)| matches!(value, Out::Any(_)) && !before.contains_key(old, key);
    for key in map.iter(txn).filter(is_gone).map(|(key, _)| key.to_owned()).collect::<Vec<_>>() {
        map.remove(txn, &key);
    }
    for (key, value) in before.iter(old) {
        if let Out::Any(value) = value {
            put(txn, map, key, value);
        }
    }
}

fn put(txn: &mut TransactionMut<'_>, map: &MapRef, key: &str, value: Any) {
    if !matches!(map.get(txn, key), Some(Out::Any(known)) if known == value) {
        map.insert(txn, key, value);
    }
}

/// Returns the ids in a shared row or column array. For duplicates, the first entry wins.
fn distinct_ids(entries: impl Iterator<Item = Out>) -> Vec<String> {
    let mut seen = HashSet::new();
    let ids = entries.filter_map(read::shared_text);
    ids.filter(|id| seen.insert(id.clone())).map(|id| id.to_string()).collect()
}
