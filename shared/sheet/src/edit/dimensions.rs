//! Operations on rows and columns: insert, delete, restore, resize, freeze.

use std::collections::HashSet;

use rustidocs_document::guard::Broken;
use shared::limits::{FROZEN_LINES_MAX, SHEET_LINES_AT_ONCE_MAX};
use yrs::{Any, Array, ArrayRef, Map, MapRef, Out, ReadTxn, TransactionMut};

use super::{Axis, EditError};
use crate::data::validation::DataValidation;
use crate::document::{growth, read};
use crate::formula::stored::{self, StoredCorner, StoredReference};
use crate::grid::dimension::DimensionKey;
use crate::{Cell, Edit, SHEETS, SheetDocument, Table, key};

pub(super) const DELETED: &str = "d";
const HIDDEN: &str = "x";
const SIZE: &str = "h";
const FROZEN: &str = "z";

impl SheetDocument {
    /// Inserts empty lines. The first one is shown at position `at`. Does nothing if nobody would see a
    /// difference.
    ///
    /// # Errors
    ///
    /// [`EditError::Beyond`] if `at` is outside the sheet or content would be pushed out of it,
    /// [`EditError::TooLarge`] if `count` is too high. Also if the sheet does not exist or the document is
    /// broken.
    pub fn insert_dimension(
        &mut self,
        sheet: &str,
        axis: Axis,
        at: usize,
        count: usize,
    ) -> Result<Edit, EditError> {
        let lines = self.sheet(sheet)?.dimension(axis);
        let filled = self.filled(sheet, axis)?;
        if at >= lines.len() || (at < filled && filled + count > lines.len()) {
            return Err(EditError::Beyond);
        }
        if count > SHEET_LINES_AT_ONCE_MAX {
            return Err(EditError::TooLarge);
        }
        let end = filled.max(self.referred(sheet, axis));
        let before = lines.at(at).filter(|_| at < end);
        let mut edit = self.begin();
        match before {
            Some(_) if axis == Axis::Row && count > 0 => self.insert_rows(&mut edit, sheet, at, count)?,
            Some(before) => self.insert_before(&mut edit, sheet, axis, before, count)?,
            None => {}
        }
        Ok(edit)
    }

    pub(super) fn insert_before(
        &mut self,
        edit: &mut Edit,
        sheet: &str,
        axis: Axis,
        before: DimensionKey,
        count: usize,
    ) -> Result<(), EditError> {
        let before = self.sheet(sheet)?.dimension(axis).arrangement().rows.slot(before);
        self.settle(edit, sheet, axis, before)?;
        // Each id uses one clock of this client, so no other line gets the same id.
        let (client, clock) = (self.document.client(), self.document.clock(self.document.client()));
        let id = |n| format!("{}-{}", base36(client), base36(u64::from(clock) + n as u64));
        let lines = self.sheet(sheet)?.dimension(axis);
        let (entry, before) = (lines.entry(before), lines.id(before).into_owned());
        self.change(edit, |txn, sheets| {
            if let Some(order) = order(txn, sheets, sheet, axis) {
                let entry = entry.map(|entry| entry as u32).or_else(|| entry_of(txn, &order, &before));
                order.insert_range(txn, entry.unwrap_or_else(|| order.len(txn)), (0..count).map(id));
            }
        })?;
        let path = [SHEETS, sheet, attributes(axis)].map(Into::into).to_vec();
        self.undo_stacks.lock().added(path, (0..count).map(|n| format!("{}/{DELETED}", id(n)).into()));
        Ok(())
    }

    /// Deletes shown lines. If they are restored, their cells come back too.
    ///
    /// # Errors
    ///
    /// [`EditError::TooLarge`] if these are too many rows or columns for one edit. Also if the sheet does not
    /// exist or the document is broken.
    pub fn delete_dimension(
        &mut self,
        sheet: &str,
        axis: Axis,
        at: usize,
        count: usize,
    ) -> Result<Edit, EditError> {
        // Lines after the last used one need not be deleted.
        let end = self.filled(sheet, axis)?.max(self.referred(sheet, axis));
        let mut gone = self.shown(sheet, axis, at, at.saturating_add(count).min(end).saturating_sub(at))?;
        let lines = self.sheet(sheet)?.dimension(axis);
        gone.retain(|line| !lines.is_filtered(*line));
        let loses_totals = |table: &&Table| {
            axis == Axis::Row
                && table.has_totals
                && lines.at(table.range.last_row).is_some_and(|it| gone.contains(&it))
        };
        let tables: Vec<String> =
            self.sheet(sheet)?.tables.iter().filter(loses_totals).map(|it| it.name.clone()).collect();
        let slots = gone
            .iter()
            .filter(|_| axis == Axis::Row)
            .map(|row| lines.arrangement().rows.slot(*row))
            .collect();
        let mut writes: Vec<_> = gone
            .iter()
            .map(|line| (format!("{}/{DELETED}", lines.id(*line)), Some(Any::Bool(true))))
            .collect();
        let mut edit = self.begin();
        if axis == Axis::Row {
            writes.extend(self.edge_marks(&mut edit, sheet, &gone)?);
        }
        self.put_attributes(&mut edit, sheet, axis, writes)?;
        self.hold(&mut edit, sheet, slots)?;
        // Otherwise its last row would count as its totals.
        for name in tables {
            let Some((_, table)) = self.workbook.table(&name) else { continue };
            self.put_table(&mut edit, sheet, &Table { has_totals: false, ..table.clone() })?;
        }
        Ok(edit)
    }

    /// Restores deleted lines at their old positions.
    ///
    /// # Errors
    ///
    /// [`EditError::NoSheet`] if the sheet does not exist, [`EditError::Broken`] if the document is broken.
    pub fn undelete_dimension(
        &mut self,
        sheet: &str,
        axis: Axis,
        lines: &[DimensionKey],
    ) -> Result<Edit, EditError> {
        self.set_attribute(sheet, axis, lines, DELETED, None)
    }

    /// Hides shown lines, or shows hidden ones.
    ///
    /// # Errors
    ///
    /// [`EditError::TooLarge`] if too many rows or columns are to be hidden at once. Also if the sheet does
    /// not exist or the document is broken.
    pub fn hide_dimension(
        &mut self,
        sheet: &str,
        axis: Axis,
        at: usize,
        count: usize,
        hidden: bool,
    ) -> Result<Edit, EditError> {
        let lines = if hidden {
            self.shown(sheet, axis, at, count)?
        } else {
            let lines = self.sheet(sheet)?.dimension(axis);
            let among = |position| position >= at && position - at < count;
            let hidden = lines.with_attributes().into_iter().filter(|(at, said)| said.hidden && among(*at));
            hidden.filter_map(|(position, _)| lines.at(position)).collect()
        };
        let mut edit = self.set_attribute(sheet, axis, &lines, HIDDEN, hidden.then_some(Any::Bool(true)))?;
        if !hidden {
            self.expand_within(&mut edit, sheet, axis, at..at.saturating_add(count))?;
        }
        Ok(edit)
    }

    /// Sets the height or width of shown lines in pixels. `None` means the default.
    ///
    /// # Errors
    ///
    /// [`EditError::TooLarge`] if these are too many rows or columns for one edit. Also if the sheet does not
    /// exist or the document is broken.
    pub fn resize_dimension(
        &mut self,
        sheet: &str,
        axis: Axis,
        at: usize,
        count: usize,
        size: Option<f64>,
    ) -> Result<Edit, EditError> {
        let lines = self.shown(sheet, axis, at, count)?;
        self.set_attribute(sheet, axis, &lines, SIZE, size.map(Any::from))
    }

    /// Freezes the first lines, so that they stay in view. With 0, no line is frozen.
    ///
    /// # Errors
    ///
    /// [`EditError::TooLarge`] if `count` is more than [`FROZEN_LINES_MAX`]. Also if the sheet does not exist
    /// or the document is broken.
    pub fn freeze_dimension(&mut self, sheet: &str, axis: Axis, count: usize) -> Result<Edit, EditError> {
        if count > FROZEN_LINES_MAX {
            return Err(EditError::TooLarge);
        }
        let mut edit = self.begin();
        self.freeze_within(&mut edit, sheet, axis, count)?;
        Ok(edit)
    }

    pub(super) fn freeze_within(
        &mut self,
        edit: &mut Edit,
        sheet: &str,
        axis: Axis,
        count: usize,
    ) -> Result<(), EditError> {
        let lines = self.sheet(sheet)?.dimension(axis);
        let key = |line: DimensionKey| format!("{}/{FROZEN}", lines.id(line));
        let last = count.checked_sub(1).and_then(|last| lines.slot_at(last));
        let before = lines.frozen_ends().filter(|line| Some(*line) != last).map(|line| (key(line), None));
        let put = before.chain(last.map(|line| (key(line), Some(Any::Bool(true))))).collect();
        self.put_attributes(edit, sheet, axis, put)
    }

    /// Returns the position after the last line with content, styles or attributes.
    fn filled(&self, sheet: &str, axis: Axis) -> Result<usize, EditError> {
        let (rows, cols) = self.sheet(sheet)?.touched();
        Ok(if axis == Axis::Row { rows } else { cols })
    }

    /// Returns the position after the last line to which formulas refer. Ranges up to the end of the sheet do
    /// not count, because they never change.
    fn referred<'a>(&'a self, sheet: &str, axis: Axis) -> usize {
        let Some(lines) = self.workbook.sheet(sheet).map(|sheet| sheet.dimension(axis)) else { return 0 };
        let id = |corner: StoredCorner<'a>| Some(if axis == Axis::Row { corner.row } else { corner.col }?.id);
        let last = |reference: StoredReference<'a>| {
            let (one, other) = (id(reference.first)?, id(reference.last.unwrap_or(reference.first))?);
            let [one, other] = lines.resolve(one, other, reference.column())?;
            let (_, last) = lines.span(one, other)?;
            (last + 1 < lines.len()).then_some(last + 1)
        };
        let end = |formula: &'a str, of: Option<&str>| {
            let references = stored::pieces(formula).into_iter().filter_map(|piece| match piece {
                stored::Piece::Reference(reference) => Some(reference),
                _ => None,
            });
            let here = references.filter(|reference| reference.sheet.or(of) == Some(sheet));
            here.filter_map(last).max().unwrap_or(0)
        };
        let names = self.workbook.names.values().map(|formula| end(formula, None));
        let lists = self.workbook.validations.values().flat_map(DataValidation::formulas);
        let names = names.chain(lists.map(|formula| end(formula, None)));
        let cells = self.workbook.sheets().iter().flat_map(|sheet| {
            let of = Some(&**sheet.id());
            sheet.cells().filter_map(move |(_, cell)| match cell {
                Cell::Formula(formula) => Some((formula, of)),
                _ => None,
            })
        });
        names.chain(cells.map(|(formula, of)| end(formula, of))).max().unwrap_or(0)
    }

    /// Adds a line to the shared array, with all implied lines before it, so that others can be inserted
    /// before it.
    pub(super) fn settle(
        &mut self,
        edit: &mut Edit,
        sheet: &str,
        axis: Axis,
        line: DimensionKey,
    ) -> Result<(), EditError> {
        let lines = self.sheet(sheet)?.dimension(axis);
        if lines.entry(line).is_some() {
            return Ok(());
        }
        let id = lines.id(line).into_owned();
        let array = self.document.read(|txn| {
            let order = order(txn, &self.sheets, sheet, axis)?;
            if entry_of(txn, &order, &id).is_none() { read::id_of(&order) } else { None }
        })?;
        let Some(array) = array else { return Ok(()) };
        let known = self.document.clock(growth::client(array));
        for update in growth::updates(array, axis, known..line + 1) {
            // This fails only if another client has used that client id.
            self.document.apply_own(&update).map_err(|_| Broken)?;
            edit.changes.extend(self.follow()?);
            edit.updates.push(update);
        }
        Ok(())
    }

    pub(super) fn shown(
        &self,
        sheet: &str,
        axis: Axis,
        at: usize,
        count: usize,
    ) -> Result<Vec<DimensionKey>, EditError> {
        let lines = self.sheet(sheet)?.dimension(axis);
        let end = at.saturating_add(count).min(lines.len());
        if end.saturating_sub(at) > SHEET_LINES_AT_ONCE_MAX {
            return Err(EditError::TooLarge);
        }
        Ok((at..end).filter_map(|position| lines.at(position)).collect())
    }

    fn set_attribute(
        &mut self,
        sheet: &str,
        axis: Axis,
        lines: &[DimensionKey],
        name: &str,
        value: Option<Any>,
    ) -> Result<Edit, EditError> {
        let mut edit = self.begin();
        let here = self.sheet(sheet)?.dimension(axis);
        let put = lines.iter().map(|line| (format!("{}/{name}", here.id(*line)), value.clone())).collect();
        self.put_attributes(&mut edit, sheet, axis, put)?;
        Ok(edit)
    }

    /// Sets attributes of lines, or removes them. Each key is an id and the name of an attribute.
    pub(crate) fn put_attributes(
        &mut self,
        edit: &mut Edit,
        sheet: &str,
        axis: Axis,
        put: Vec<(String, Option<Any>)>,
    ) -> Result<(), EditError> {
        if put.is_empty() {
            return Ok(());
        }
        Ok(self.change(edit, |txn, sheets| {
            let Some(map) = read::part_of(txn, sheets, sheet, attributes(axis)) else { return };
            for (key, value) in put {
                match value {
                    Some(value) => drop(map.insert(txn, key, value)),
                    None => drop(map.remove(txn, &key)),
                }
            }
        })?)
    }
}

/// Inserts lines into the shared array before an existing one. If they were in the array already, they move.
pub(super) fn put_before(txn: &mut TransactionMut<'_>, order: &ArrayRef, before: &str, ids: Vec<String>) {
    // All entries of these ids are removed, including duplicates. Otherwise the first remaining one would be
    // their position.
    let entries = entries_with(txn, order, &ids);
    remove_entries(txn, order, &entries);
    let entry = entry_of(txn, order, before).unwrap_or_else(|| order.len(txn));
    order.insert_range(txn, entry, ids);
}

/// Returns the key of the attributes of an axis.
pub(super) fn attributes(axis: Axis) -> &'static str {
    if axis == Axis::Row { key::ROW_ATTRIBUTES } else { key::COL_ATTRIBUTES }
}

/// Returns the shared array of an axis.
pub(super) fn order<T: ReadTxn>(txn: &T, sheets: &MapRef, sheet: &str, axis: Axis) -> Option<ArrayRef> {
    let part = if axis == Axis::Row { key::ROWS } else { key::COLS };
    match read::part(txn, sheets, sheet)?.get(txn, part) {
        Some(Out::YArray(order)) => Some(order),
        _ => None,
    }
}

/// Marks the entries of the shared array that have one of these ids.
fn entries_with<T: ReadTxn>(txn: &T, order: &ArrayRef, ids: &[String]) -> Vec<bool> {
    let ids: HashSet<&str> = ids.iter().map(String::as_str).collect();
    let is_marked = |value: Out| matches!(value, Out::Any(Any::String(id)) if ids.contains(&*id));
    order.iter(txn).map(is_marked).collect()
}

/// Removes those entries of the shared array that are marked.
fn remove_entries(txn: &mut TransactionMut<'_>, order: &ArrayRef, marks: &[bool]) {
    let mut end = marks.len();
    for run in marks.chunk_by(|one, other| one == other).rev() {
        end -= run.len();
        if run[0] {
            order.remove_range(txn, end as u32, run.len() as u32);
        }
    }
}

/// Returns the position of the first entry with this id.
fn entry_of<T: ReadTxn>(txn: &T, order: &ArrayRef, id: &str) -> Option<u32> {
    let is = |value: Out| matches!(value, Out::Any(Any::String(text)) if *text == *id);
    order.iter(txn).position(is).map(|entry| entry as u32)
}

/// Writes a number in base 36. It is short, and has no characters with a meaning in stored formulas.
pub(crate) fn base36(mut number: u64) -> String {
    let mut digits = Vec::new();
    loop {
        digits.push(b"0123456789abcdefghijklmnopqrstuvwxyz"[(number % 36) as usize]);
        number /= 36;
        if number == 0 {
            return digits.iter().rev().map(|digit| char::from(*digit)).collect();
        }
    }
}
