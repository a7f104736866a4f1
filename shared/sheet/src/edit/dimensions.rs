//! Operations on rows and columns: insert, delete, restore, resize, freeze.

use std::collections::HashSet;

use rustidocs_document::guard::EnginePanic;
use shared::limits::{FROZEN_LINES_MAX, SHEET_LINES_AT_ONCE_MAX};
use yrs::{Any, Array, ArrayRef, Map, MapRef, Out, ReadTxn, TransactionMut};

use super::{Axis, EditError};
use crate::action::DimensionRange;
use crate::conflict::StepKind;
use crate::data::validation::DataValidation;
use crate::document::{growth, read};
use crate::formula::stored::{self, StoredCorner, StoredReference};
use crate::grid::dimension::DimensionKey;
use crate::{SHEETS, SheetDocument, SheetEdit, SheetTable};

pub(super) const DELETED: &str = "d";
const HIDDEN: &str = "x";
const SIZE: &str = "h";
const FROZEN: &str = "z";

impl SheetDocument {
    /// Inserts empty rows or columns, starting at position `at`. They inherit a neighbor's formatting. Does
    /// nothing if there would be no visible effect.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::Beyond`] if `at` is out of bounds or content would be pushed off the sheet, or
    /// [`EditError::TooLarge`] if `count` is too large. Also fails if the sheet does not exist or the
    /// document is corrupt.
    pub fn insert_dimension(
        &mut self,
        sheet: &str,
        axis: Axis,
        at: usize,
        count: usize,
    ) -> Result<SheetEdit, EditError> {
        let lines = self.sheet(sheet)?.dimension(axis);
        let filled = self.used_axis_len(sheet, axis)?;
        if at >= lines.len() || (at < filled && filled + count > lines.len()) {
            return Err(EditError::Beyond);
        }
        EditError::check_limit(count, SHEET_LINES_AT_ONCE_MAX)?;
        let before = lines.at(at).filter(|_| at < filled || at < self.referenced_axis_len(sheet, axis));
        let mut edit = self.begin();
        match before {
            Some(_) if axis == Axis::Row && count > 0 => self.insert_rows(&mut edit, sheet, at, count)?,
            Some(before) => self.insert_before(&mut edit, sheet, axis, before, count)?,
            None => return Ok(edit),
        }
        self.inherit_styles(&mut edit, sheet, DimensionRange { axis, at, count })?;
        Ok(edit)
    }

    pub(super) fn insert_before(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        axis: Axis,
        before: DimensionKey,
        count: usize,
    ) -> Result<(), EditError> {
        let before = self.sheet(sheet)?.dimension(axis).arrangement().rows.slot(before);
        self.materialize(edit, sheet, axis, before)?;
        // Each id is unique because it consumes one of this client's clock values.
        let (client, clock) = (self.document.client(), self.document.clock(self.document.client()));
        let id = |n| format!("{}-{}", base36(client), base36(u64::from(clock) + n as u64));
        let lines = self.sheet(sheet)?.dimension(axis);
        let (entry, before) = (lines.array_index(before), lines.id(before).into_owned());
        self.mutate(edit, |txn, sheets| {
            if let Some(order) = order_array(txn, sheets, sheet, axis) {
                let entry = entry.map(|entry| entry as u32).or_else(|| entry_index(txn, &order, &before));
                order.insert_range(txn, entry.unwrap_or_else(|| order.len(txn)), (0..count).map(id));
            }
        })?;
        let path = [SHEETS, sheet, axis.attributes_key()].map(Into::into).to_vec();
        self.undo_stacks
            .lock()
            .record_addition(path, (0..count).map(|n| format!("{}/{DELETED}", id(n)).into()));
        Ok(())
    }

    /// Deletes rows or columns by position. Restoring them also restores their cells.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::TooLarge`] if there are too many rows or columns for one edit. Also fails if
    /// the sheet does not exist or the document is corrupt.
    pub fn delete_dimension(
        &mut self,
        sheet: &str,
        axis: Axis,
        at: usize,
        count: usize,
    ) -> Result<SheetEdit, EditError> {
        // Nothing past the used range needs deleting.
        let mut end = self.used_axis_len(sheet, axis)?;
        if at.saturating_add(count) > end {
            end = end.max(self.referenced_axis_len(sheet, axis));
        }
        let mut gone =
            self.keys_in_range(sheet, axis, at, at.saturating_add(count).min(end).saturating_sub(at))?;
        let lines = self.sheet(sheet)?.dimension(axis);
        gone.retain(|line| !lines.is_filtered(*line));
        self.delete_by_keys(sheet, axis, gone)
    }

    /// Deletes rows or columns, even those that a filter hides. The keys must be in display order.
    ///
    /// # Errors
    ///
    /// Fails if the sheet does not exist or the document is corrupt.
    pub fn delete_by_keys(
        &mut self,
        sheet: &str,
        axis: Axis,
        gone: Vec<DimensionKey>,
    ) -> Result<SheetEdit, EditError> {
        let position = |line: Option<&DimensionKey>| self.sheet(sheet).ok()?.dimension(axis).position(*line?);
        if let Some(span) = position(gone.first()).zip(position(gone.last())) {
            self.add_line_step(StepKind::Delete, sheet, axis, span);
        }
        let lines = self.sheet(sheet)?.dimension(axis);
        let loses_totals = |table: &&SheetTable| {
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
            writes.extend(self.growth_marks_for_deletion(&mut edit, sheet, &gone)?);
        }
        self.write_attributes(&mut edit, sheet, axis, writes)?;
        self.hold_slots(&mut edit, sheet, slots)?;
        // Otherwise the table's last row would become its total row.
        for name in tables {
            let Some((_, table)) = self.workbook.table(&name) else { continue };
            self.write_table(&mut edit, sheet, &SheetTable { has_totals: false, ..table.clone() })?;
        }
        Ok(edit)
    }

    /// Restores deleted rows or columns to their old positions, as another user's undo would.
    #[cfg(test)]
    pub(crate) fn undelete_dimension(
        &mut self,
        sheet: &str,
        axis: Axis,
        lines: &[DimensionKey],
    ) -> Result<SheetEdit, EditError> {
        self.set_attribute(sheet, axis, lines, DELETED, None)
    }

    /// Hides or unhides rows or columns.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::TooLarge`] if there are too many rows or columns to hide in one edit. Also
    /// fails if the sheet does not exist or the document is corrupt.
    pub fn hide_dimension(
        &mut self,
        sheet: &str,
        axis: Axis,
        at: usize,
        count: usize,
        hidden: bool,
    ) -> Result<SheetEdit, EditError> {
        let lines = if hidden {
            self.keys_in_range(sheet, axis, at, count)?
        } else {
            let lines = self.sheet(sheet)?.dimension(axis);
            let among = |position| position >= at && position - at < count;
            let hidden = lines
                .iter_attributes()
                .into_iter()
                .filter(|(at, properties)| properties.hidden && among(*at));
            hidden.filter_map(|(position, _)| lines.at(position)).collect()
        };
        let mut edit = self.set_attribute(sheet, axis, &lines, HIDDEN, hidden.then_some(Any::Bool(true)))?;
        if !hidden {
            // Also expand the groups that overlap the range.
            let end = at.saturating_add(count);
            self.collapse_where(&mut edit, sheet, axis, false, |group| group.start < end && at < group.end)?;
        }
        Ok(edit)
    }

    /// Sets the row height or column width in pixels. `None` restores the default.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::TooLarge`] if there are too many rows or columns for one edit. Also fails if
    /// the sheet does not exist or the document is corrupt.
    pub fn resize_dimension(
        &mut self,
        sheet: &str,
        axis: Axis,
        at: usize,
        count: usize,
        size: Option<f64>,
    ) -> Result<SheetEdit, EditError> {
        let lines = self.keys_in_range(sheet, axis, at, count)?;
        self.set_attribute(sheet, axis, &lines, SIZE, size.map(Any::from))
    }

    /// Freezes the given number of leading rows or columns so that they stay in view. Pass 0 to unfreeze
    /// them.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::TooLarge`] if `count` is more than [`FROZEN_LINES_MAX`]. Also fails if the
    /// sheet does not exist or the document is corrupt.
    pub fn freeze_dimension(
        &mut self,
        sheet: &str,
        axis: Axis,
        count: usize,
    ) -> Result<SheetEdit, EditError> {
        EditError::check_limit(count, FROZEN_LINES_MAX)?;
        let mut edit = self.begin();
        self.freeze_in_edit(&mut edit, sheet, axis, count)?;
        Ok(edit)
    }

    pub(super) fn freeze_in_edit(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        axis: Axis,
        count: usize,
    ) -> Result<(), EditError> {
        let lines = self.sheet(sheet)?.dimension(axis);
        let key = |line: DimensionKey| format!("{}/{FROZEN}", lines.id(line));
        let last = count.checked_sub(1).and_then(|last| lines.slot_at(last));
        let before = lines.frozen_end_keys().filter(|line| Some(*line) != last).map(|line| (key(line), None));
        let put = before.chain(last.map(|line| (key(line), Some(Any::Bool(true))))).collect();
        self.write_attributes(edit, sheet, axis, put)
    }

    /// Returns the position after the last row or column with content, styles or attributes.
    fn used_axis_len(&self, sheet: &str, axis: Axis) -> Result<usize, EditError> {
        let (rows, cols) = self.sheet(sheet)?.touched_extent();
        Ok(if axis == Axis::Row { rows } else { cols })
    }

    /// Returns the position after the last row or column that formulas reference. Ranges that reach the end
    /// of the sheet never change and are ignored.
    fn referenced_axis_len<'a>(&'a self, sheet: &str, axis: Axis) -> usize {
        let Some(lines) = self.workbook.sheet(sheet).map(|sheet| sheet.dimension(axis)) else { return 0 };
        let id = |corner: StoredCorner<'a>| Some(if axis == Axis::Row { corner.row } else { corner.col }?.id);
        let last = |reference: StoredReference<'a>| {
            let one = id(reference.first)?;
            let other = reference.last.and_then(id).unwrap_or(one);
            let [one, other] = lines.resolve(one, other, reference.column())?;
            let (_, last) = lines.span(one, other)?;
            (last + 1 < lines.len()).then_some(last + 1)
        };
        let end = |formula: &'a str, of: Option<&str>| {
            let here = stored::references(formula).filter(|reference| reference.sheet.or(of) == Some(sheet));
            here.filter_map(last).max().unwrap_or(0)
        };
        let names = self.workbook.names.values().map(|formula| end(formula, None));
        let lists = self.workbook.validations.values().flat_map(DataValidation::formulas);
        let names = names.chain(lists.map(|formula| end(formula, None)));
        let cells = self.workbook.sheets().iter().flat_map(|sheet| {
            let of = Some(&**sheet.id());
            sheet.formulas().map(move |(_, formula)| (formula, of))
        });
        names.chain(cells.map(|(formula, of)| end(formula, of))).max().unwrap_or(0)
    }

    /// Adds an implied row or column to the shared array, along with all preceding implied entries, so that
    /// new rows or columns can be inserted before it.
    pub(super) fn materialize(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        axis: Axis,
        line: DimensionKey,
    ) -> Result<(), EditError> {
        let lines = self.sheet(sheet)?.dimension(axis);
        if lines.array_index(line).is_some() {
            return Ok(());
        }
        let id = lines.id(line).into_owned();
        let array = self.document.read(|txn| {
            let order = order_array(txn, &self.sheets, sheet, axis)?;
            if entry_index(txn, &order, &id).is_none() { read::shared_type_id(&order) } else { None }
        })?;
        let Some(array) = array else { return Ok(()) };
        let known = self.document.clock(growth::client_id_for(array));
        for update in growth::updates(array, axis, known..line + 1) {
            // This fails only if another client has used that client id.
            self.document.apply_local(&update).map_err(|_| EnginePanic)?;
            edit.changes.extend(self.sync_after_transaction()?);
            edit.updates.push(update);
        }
        Ok(())
    }

    pub(super) fn keys_in_range(
        &self,
        sheet: &str,
        axis: Axis,
        at: usize,
        count: usize,
    ) -> Result<Vec<DimensionKey>, EditError> {
        let lines = self.sheet(sheet)?.dimension(axis);
        let end = at.saturating_add(count).min(lines.len());
        EditError::check_limit(end.saturating_sub(at), SHEET_LINES_AT_ONCE_MAX)?;
        Ok((at..end).filter_map(|position| lines.at(position)).collect())
    }

    fn set_attribute(
        &mut self,
        sheet: &str,
        axis: Axis,
        lines: &[DimensionKey],
        name: &str,
        value: Option<Any>,
    ) -> Result<SheetEdit, EditError> {
        let mut edit = self.begin();
        let here = self.sheet(sheet)?.dimension(axis);
        let put = lines.iter().map(|line| (format!("{}/{name}", here.id(*line)), value.clone())).collect();
        self.write_attributes(&mut edit, sheet, axis, put)?;
        Ok(edit)
    }

    /// Sets or removes row or column attributes. Each key is an id plus an attribute name.
    pub(crate) fn write_attributes(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        axis: Axis,
        put: Vec<(String, Option<Any>)>,
    ) -> Result<(), EditError> {
        self.write_map(edit, &[SHEETS, sheet, axis.attributes_key()], put)
    }
}

/// Inserts ids into the shared array in front of an existing entry. Any ids that are already in the array are
/// moved.
pub(super) fn insert_ids_before(
    txn: &mut TransactionMut<'_>,
    order: &ArrayRef,
    before: &str,
    ids: Vec<String>,
) {
    // Remove every entry for these ids, including duplicates. Otherwise the first remaining duplicate would
    // determine the position.
    let entries = matching_entries(txn, order, &ids);
    remove_entries(txn, order, &entries);
    let entry = entry_index(txn, order, before).unwrap_or_else(|| order.len(txn));
    order.insert_range(txn, entry, ids);
}

/// Returns the shared array of an axis.
pub(super) fn order_array<T: ReadTxn>(txn: &T, sheets: &MapRef, sheet: &str, axis: Axis) -> Option<ArrayRef> {
    match read::child_map(txn, sheets, sheet)?.get(txn, axis.order_key()) {
        Some(Out::YArray(order)) => Some(order),
        _ => None,
    }
}

/// Flags the shared array entries that have one of these ids.
fn matching_entries<T: ReadTxn>(txn: &T, order: &ArrayRef, ids: &[String]) -> Vec<bool> {
    let ids: HashSet<&str> = ids.iter().map(String::as_str).collect();
    let is_marked = |value: Out| matches!(value, Out::Any(Any::String(id)) if ids.contains(&*id));
    order.iter(txn).map(is_marked).collect()
}

/// Removes the flagged entries from the shared array.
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
fn entry_index<T: ReadTxn>(txn: &T, order: &ArrayRef, id: &str) -> Option<u32> {
    let is = |value: Out| matches!(value, Out::Any(Any::String(text)) if *text == *id);
    order.iter(txn).position(is).map(|entry| entry as u32)
}

/// Formats a number in base 36, which is compact and has no characters that are special in stored formulas.
pub(crate) fn base36(mut number: u64) -> String {
    let mut digits = String::new();
    loop {
        digits.insert(0, char::from(b"0123456789abcdefghijklmnopqrstuvwxyz"[(number % 36) as usize]));
        number /= 36;
        if number == 0 {
            return digits;
        }
    }
}
