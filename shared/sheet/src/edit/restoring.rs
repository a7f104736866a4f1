//! Gives a document the content of an earlier version, as a new edit.
//!
//! Rows, columns and sheets keep their ids. So only entries that differ are written, and what others type
//! meanwhile lands in the right cells.

use std::collections::HashSet;

use rustidocs_document::guard::Broken;
use yrs::{Any, Array, Map, MapRef, Out, ReadTxn, TransactionMut};

use super::dimensions::{DELETED, attributes, order};
use super::{Axis, EditError};
use crate::document::read;
use crate::{Edit, SheetDocument, key};

const AXES: [Axis; 2] = [Axis::Row, Axis::Col];

impl SheetDocument {
    /// Makes the workbook like that of an earlier state of the same document. Nobody can undo it, but the
    /// version before it can be restored in turn.
    ///
    /// # Errors
    ///
    /// [`EditError::NoSheet`] if the earlier state has a sheet that this document never had.
    /// [`EditError::Broken`] if a document is broken.
    pub fn restore(&mut self, earlier: &SheetDocument) -> Result<Edit, EditError> {
        self.without_undo(|document| {
            let (mut edit, mut is_whole) = (document.begin(), true);
            let roots = |of: &SheetDocument| [&of.names, &of.notes, &of.validations].map(MapRef::clone);
            let pairs = roots(document).into_iter().zip(roots(earlier));
            let restored: Result<(), Broken> = earlier.document.read(|old| {
                document.change(&mut edit, |txn, sheets| {
                    pairs.for_each(|(map, before)| restore_values(txn, &map, old, &before));
                    is_whole = earlier.sheets.keys(old).all(|id| sheets.contains_key(txn, id));
                    for id in sheets.keys(txn).map(str::to_owned).collect::<Vec<_>>() {
                        restore_sheet(txn, sheets, old, &earlier.sheets, &id);
                    }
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
    let Some(sheet) = read::part(txn, sheets, id) else { return };
    let Some(before) = read::part(old, earlier, id) else {
        return put(txn, &sheet, key::DELETED, Any::Bool(true));
    };
    restore_values(txn, &sheet, old, &before);
    // A version before a sort has its first mark already.
    sheet.remove(txn, key::MOVING);
    for part in [key::ROW_ATTRIBUTES, key::COL_ATTRIBUTES, key::CELLS, key::STYLES, key::MERGES] {
        if let Some((map, before)) = read::part(txn, &sheet, part).zip(read::part(old, &before, part)) {
            restore_values(txn, &map, old, &before);
        }
    }
    for axis in AXES {
        let Some((array, before)) = order(txn, sheets, id, axis).zip(order(old, earlier, id, axis)) else {
            continue;
        };
        let (now, wanted) = (distinct(array.iter(txn)), distinct(before.iter(old)));
        let known: HashSet<&String> = wanted.iter().collect();
        // Numbered lines were implied then, behind all others. The others did not exist.
        let is_numbered =
            |id: &str| id.strip_prefix(axis.letter()).is_some_and(|it| it.parse::<u32>().is_ok());
        let (kept, added): (Vec<&String>, Vec<_>) =
            now.iter().partition(|id| known.contains(id) || is_numbered(id));
        let implied =
            (0..).map(|number| format!("{}{number}", axis.letter())).filter(|id| !known.contains(id));
        let order = wanted.iter().cloned().chain(implied).take(kept.len().max(wanted.len()));
        if !order.eq(kept.into_iter().cloned()) {
            array.remove_range(txn, 0, array.len(txn));
            array.insert_range(txn, 0, added.iter().copied().chain(&wanted).cloned());
        }
        if let Some(map) = read::part(txn, &sheet, attributes(axis)) {
            added.iter().for_each(|id| put(txn, &map, &format!("{id}/{DELETED}"), Any::Bool(true)));
        }
    }
}

/// Makes the plain values of a map like those of an earlier one.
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

/// Returns the ids in a shared array of lines. Of several entries for a line, the first one counts.
fn distinct(entries: impl Iterator<Item = Out>) -> Vec<String> {
    let mut seen = HashSet::new();
    let ids = entries.filter_map(|entry| if let Out::Any(Any::String(id)) = entry { Some(id) } else { None });
    ids.filter(|id| seen.insert(id.clone())).map(|id| id.to_string()).collect()
}
