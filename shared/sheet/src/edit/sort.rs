//! Sorts rows by adding an entry to the [sort log](crate::grid::sort_log).
//!
//! Range references and cells adjacent to the sorted range stay in place and are not rewritten. References
//! behave as in other spreadsheet apps:
//!
//! | reference | after the sort |
//! |---|---|
//! | from a sorted cell to its own row | its own row |
//! | from a sorted cell to another sorted row, without `$` | the row at the same distance |
//! | from a filled-down formula to the row above or below the range | the row at the same distance |
//! | from any other cell, or with `$` | the same address |

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::ops::Range;

use serde::{Serialize, Serializer};
use shared::limits::{SHEET_LINES_AT_ONCE_MAX, SHEET_ROWS_MAX, SORT_ENTRY_BYTES_MAX};
use yrs::Any;

use super::anchors::ReanchoredFormulas;
use super::cells::shared_key;
use super::relative::{depends_on_adjacent_rows, is_relative_to_other_rows};
use super::{Axis, CellRange, EditError, Position};
use crate::conflict::{StepKind, WriteKind};
use crate::formula::REF_ERROR;
use crate::formula::convert::{current_address, replace_references, store_reference};
use crate::formula::stored::references;
use crate::grid::address::Reference;
use crate::grid::anchor::{SLOT, row_offset};
use crate::grid::sort_log::{HOLD, LogEntry, SORT};
use crate::{Cell, CellInput, CellKey, Dimension, DimensionKey, Sheet, SheetDocument, SheetEdit};

/// Maximum number of formulas to repin in one transaction. A transaction visits its cells several times in
/// hash order, which is much faster while they fit in the CPU cache.
const REPINNED_AT_ONCE_MAX: usize = 1_024;

impl SheetDocument {
    /// Reorders the rows of a range. Each number in `order` is the current position of a row. Cells to the
    /// left and right of the range stay in place.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::Merged`] if the rows contain merged cells, [`EditError::TooLarge`] if there
    /// are too many rows, or [`EditError::Beyond`] if `order` does not list exactly the rows of the range.
    /// Also fails if the sheet does not exist or the document is corrupt.
    pub fn sort_rows(
        &mut self,
        sheet: &str,
        range: CellRange,
        order: &[usize],
    ) -> Result<SheetEdit, EditError> {
        if order.len() > SHEET_LINES_AT_ONCE_MAX {
            return Err(EditError::TooLarge);
        }
        let (here, rows) = (self.sheet(sheet)?, range.first_row..range.last_row + 1);
        let targets = invert_order(&rows, order).ok_or(EditError::Beyond)?;
        if order.iter().copied().eq(rows.clone()) {
            return Ok(self.begin());
        }
        if here.merges().any(|merged| merged.first_row < rows.end && rows.start <= merged.last_row) {
            return Err(EditError::Merged);
        }
        let slots: Option<Vec<_>> = rows.clone().map(|row| here.rows.slot_at(row)).collect();
        let slots = slots.ok_or(EditError::Beyond)?;
        let sources: Vec<_> = order.iter().map(|row| slots[row - rows.start]).collect();
        let pinned = used_columns_outside(here, range);
        let (reanchored, relative) = self.affected_formulas(here, range, &pinned);
        let planned = relative.into_iter().filter_map(|key| {
            let at = here.position(key)?;
            SortedFormula::plan(here, key, |target| {
                self.reference_after_sort(here, at, target, targets[at.0 - rows.start], &rows)
            })
        });
        let planned: Vec<_> = planned.collect();
        let sort = here.rows.sorts.sort_entry(&slots, &sources, &pinned);
        let (entries, attached) = (self.sort_log_writes(&here.rows, sort)?, self.attached_ranges(here));
        let totals = self.complete_totals(here, range);

        let mut edit = self.begin();
        self.add_step(if pinned.is_empty() { StepKind::Sort } else { StepKind::SortPart }, sheet, range);
        self.mark_moving(&mut edit, sheet, true)?;
        self.write_attributes(&mut edit, sheet, Axis::Row, entries)?;
        self.undo_stacks.lock().record_sort(sheet, if pinned.is_empty() { Vec::new() } else { slots });
        self.write_reanchored(&mut edit, reanchored)?;
        self.write_sorted_formulas(&mut edit, sheet, &planned)?;
        // A conditional format or image that lies within a single sorted row moves with that row.
        let is_sorted = |at: &CellRange| range.first_col <= at.first_col && at.last_col <= range.last_col;
        self.remap_attached_ranges(&mut edit, sheet, &attached, |at| {
            (at.rows() > 1 || !is_sorted(&at)).then_some(at)
        })?;
        self.mark_moving(&mut edit, sheet, false)?;
        self.keep_totals_complete(&mut edit, sheet, range, &totals)?;
        Ok(edit)
    }

    /// Removes rows from a list. If deleting entire rows would disturb cells beside the list or break a
    /// running balance, the remaining rows move up instead, leaving blank rows at the end.
    ///
    /// # Errors
    ///
    /// Same as [`Self::sort_rows`].
    pub fn remove_list_rows(
        &mut self,
        sheet: &str,
        list: CellRange,
        rows: &BTreeSet<usize>,
    ) -> Result<SheetEdit, EditError> {
        let here = self.sheet(sheet)?;
        let is_inside = |key| here.position(key).is_some_and(|at| list.contains(at));
        let is_chained =
            here.cells().any(|(key, it)| is_inside(key) && here.with_relative_anchors(it, key).is_some());
        if !is_chained && used_columns_outside(here, list).is_empty() {
            let keys = rows.iter().filter_map(|row| here.rows.at(*row)).collect();
            self.add_step(StepKind::RemoveDuplicates, sheet, list);
            return self.delete_by_keys(sheet, Axis::Row, keys);
        }
        self.add_step(StepKind::RemoveRecords, sheet, list);
        let mut order = Vec::from_iter(list.first_row..=list.last_row);
        order.sort_by_key(|row| rows.contains(row));
        let mut edit = self.sort_rows(sheet, list, &order)?;
        let end = CellRange { first_row: list.last_row + 1 - rows.len(), ..list };
        self.write_contents(&mut edit, sheet, end.positions().map(|at| (at, CellInput::Nothing)).collect())?;
        let followed =
            self.follow_remaining_rows(self.sheet(sheet)?, list, &Vec::from_iter(rows.iter().copied()));
        self.write_reanchored(&mut edit, followed)?;
        Ok(edit)
    }

    /// Adjusts references to single records as if the `removed` rows, in ascending order, had been deleted.
    fn follow_remaining_rows(&self, here: &Sheet, list: CellRange, removed: &[usize]) -> ReanchoredFormulas {
        self.reanchor_formulas(|stored, home| {
            let own = home.filter(|(sheet, _)| sheet.id() == here.id()).and_then(|it| here.position(it.1));
            replace_references(stored, |reference| {
                reference.sheet.map_or(own.is_some(), |id| *id == **here.id()).then_some(())?;
                let read = CellRange::from(&current_address(here, reference)?);
                // Filled-down formulas in and beside the list already read the right rows.
                let has_copy = |(row, col)| {
                    [row, row + 1]
                        .iter()
                        .any(|&row| self.workbook.is_filled_down(here, Position { row, col }))
                };
                let is_filled = reference.absolute_rows() == [false; 2]
                    && own.is_some_and(|at| {
                        list.contains(at) || at.0.abs_diff(read.first_row) <= 1 && has_copy(at)
                    });
                let is_record = read.rows() == 1 && list.bounding_union(&read) == list;
                (is_record && !is_filled && !reference.is_relative()).then_some(())?;
                let Err(above) = removed.binary_search(&read.first_row) else {
                    return Some(REF_ERROR.into());
                };
                let slot = here.rows.slot_at(read.first_row - above).filter(|_| above > 0)?;
                let anchor = format!("{SLOT}{}", here.rows.id(slot));
                Some(reference.with_rows(&anchor, &anchor).to_text())
            })
        })
    }

    /// Rewrites the formulas that depend on the row order, once the rows have moved.
    fn write_sorted_formulas(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        planned: &[SortedFormula],
    ) -> Result<(), EditError> {
        let mut rewritten = Vec::new();
        for formulas in planned.chunks(REPINNED_AT_ONCE_MAX) {
            let (here, mut repinned) = (self.sheet(sheet)?, Vec::new());
            for formula in formulas {
                if let Some((old, new)) = here.cell(formula.key).zip(formula.rewrite(here)) {
                    let list = if new.equals_unpinned(old) { &mut repinned } else { &mut rewritten };
                    list.push((shared_key(here, formula.key), Some(new)));
                }
            }
            self.write_as(WriteKind::Repin, |document| document.write_cells(edit, sheet, repinned))?;
        }
        self.rewrite_formulas(edit, sheet, rewritten)
    }

    /// Prevents concurrent sorts from putting other rows into slots that are being moved or deleted.
    pub(super) fn hold_slots(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        slots: Vec<DimensionKey>,
    ) -> Result<(), EditError> {
        if slots.is_empty() {
            return Ok(());
        }
        let rows = &self.sheet(sheet)?.rows;
        let entry = (self.log_key(0, HOLD), Some(encode(rows, rows.sorts.hold_entry(slots))?));
        self.without_undo(|document| document.write_attributes(edit, sheet, Axis::Row, vec![entry]))
    }

    /// Returns the attribute writes that add a sort to the log. A checkpoint is written first if one is due.
    pub(super) fn sort_log_writes(
        &self,
        rows: &Dimension,
        mut sort: LogEntry,
    ) -> Result<Vec<(String, Option<Any>)>, EditError> {
        let (checkpoint, mut writes) = (rows.sorts.checkpoint(), Vec::new());
        if !rows.sorts.is_within_budget(checkpoint.as_ref(), &sort) {
            return Err(EditError::TooLarge);
        }
        if let Some(checkpoint) = checkpoint {
            sort.time = checkpoint.time + 1;
            writes.extend(checkpoint.after.iter().map(|key| (key.clone(), None)));
            writes.push((self.log_key(1, SORT), Some(encode(rows, checkpoint)?)));
        }
        writes.push((self.log_key(0, SORT), Some(encode(rows, sort)?)));
        Ok(writes)
    }

    /// Returns a unique key for the `index`th entry of the next transaction.
    pub(super) fn log_key(&self, index: u64, suffix: &str) -> String {
        self.unique_id(index) + suffix
    }

    /// Adjusts a reference in the formula at `(row, col)` after a sort moves it to row `to`.
    fn reference_after_sort(
        &self,
        here: &Sheet,
        (row, col): (usize, usize),
        target: &Reference,
        to: usize,
        rows: &Range<usize>,
    ) -> Option<Reference> {
        let (within, copied) =
            (shift_with_row(target, row, to, rows), shift_with_row(target, row, to, &(0..SHEET_ROWS_MAX)));
        // The first cell of a running balance references the row above the list, but has the same filled-down
        // formula as the cells below it.
        let is_filled = |row| self.workbook.is_filled_down(here, Position { row, col });
        let read = CellRange::from(target);
        let is_adjacent = read.first_row <= row + 1 && row <= read.last_row + 1;
        if within != copied && is_adjacent && (is_filled(row) || is_filled(row + 1)) {
            copied
        } else {
            within
        }
    }

    /// Finds single-row references whose addresses must not change, and anchors them to their slots. Also
    /// returns the formulas in the sorted range that depend on row order, such as running totals.
    fn affected_formulas(
        &self,
        here: &Sheet,
        range: CellRange,
        pinned: &BTreeSet<String>,
    ) -> (ReanchoredFormulas, Vec<CellKey>) {
        let (rows, mut relative) = (range.first_row..range.last_row + 1, Vec::new());
        let reanchored = self.reanchor_formulas(|stored, home| {
            let own = home.filter(|(sheet, _)| sheet.id() == here.id()).map(|(_, key)| key);
            let sorted =
                own.and_then(|key| Some((key, here.position(key).filter(|at| range.contains(*at))?)));
            replace_references(stored, |reference| {
                reference.sheet.map_or(own.is_some(), |id| *id == **here.id()).then_some(())?;
                if reference.is_relative() {
                    // An endpoint in the formula's own row stays correct regardless of the row order.
                    let has_distance =
                        reference.rows()?.into_iter().filter_map(row_offset).any(|it| it != "0");
                    relative.extend(sorted.map(|(key, _)| key).filter(|_| has_distance));
                    return None;
                }
                let target = current_address(here, reference)?;
                let [one, other] = reference.rows_or_open_end()?;
                let row = target.first.row?.position;
                let follows_row =
                    one == other && !one.starts_with(SLOT) && !pinned.contains(reference.column());
                if let Some((key, at)) = sorted
                    && self.reference_after_sort(here, at, &target, at.0 + 1, &rows) != Some(target)
                {
                    let is_own_row = follows_row && row == at.0 && reference.absolute_rows() == [false; 2];
                    relative.extend((!is_own_row).then_some(key));
                    return None;
                }
                let slot = here.rows.slot_at(row).filter(|_| follows_row && rows.contains(&row))?;
                let anchor = format!("{SLOT}{}", here.rows.id(slot));
                Some(reference.with_rows(&anchor, &anchor).to_text())
            })
        });
        relative.sort_unstable();
        relative.dedup();
        (reanchored, relative)
    }
}

/// A formula in the sorted range whose references depend on the row order. Every row may contain such a
/// formula, so it is rewritten directly in stored form to avoid converting it to text and parsing it again.
struct SortedFormula {
    key: CellKey,
    /// The address that each reference to this sheet must have after the sort, or `None` for `#REF!`.
    targets: Vec<Option<Reference>>,
}

impl SortedFormula {
    /// Computes the new addresses. Must be called before the rows move.
    fn plan(here: &Sheet, key: CellKey, map: impl Fn(&Reference) -> Option<Reference>) -> Option<Self> {
        let Cell::Formula(stored) = here.cell(key)? else { return None };
        let own = references(stored).filter(|reference| reference.sheet.is_none());
        let targets = own.map(|reference| current_address(here, &reference).as_ref().and_then(&map));
        Some(SortedFormula { key, targets: targets.collect() })
    }

    /// Returns the formula to store once the rows have moved, or `None` if it is unchanged.
    fn rewrite(&self, here: &Sheet) -> Option<Cell> {
        let Cell::Formula(stored) = here.cell(self.key)? else { return None };
        let (row, mut targets) = (here.rows.position(self.key.row)?, self.targets.iter());
        let is_relative = !self.targets.contains(&None)
            && self.targets.iter().flatten().any(|target| {
                is_relative_to_other_rows(target, row) && depends_on_adjacent_rows(target, row)
            });
        let new = replace_references(stored, |reference| {
            reference.sheet.is_none().then_some(())?;
            let Some(target) = targets.next()? else { return Some(REF_ERROR.to_owned()) };
            let is_fixed = reference.is_tagged() || reference.absolute_rows() == [true; 2];
            if is_fixed && current_address(here, reference) == Some(*target) {
                return None;
            }
            if is_relative && is_relative_to_other_rows(target, row) {
                return here.relative_reference(reference, target, row, self.key);
            }
            let mut text = String::with_capacity(stored.len());
            store_reference(&mut text, None, here, target, None).map(|()| text)
        })?;
        (*new != **stored).then(|| Cell::Formula(new.into()))
    }
}

fn encode(rows: &Dimension, entry: LogEntry) -> Result<Any, EditError> {
    /// Serializes a row's id through a shared buffer, because an entry can list every row twice.
    struct RowId<'a>(DimensionKey, &'a Dimension, &'a RefCell<String>);

    impl Serialize for RowId<'_> {
        fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
            let RowId(row, rows, buffer) = self;
            let mut id = buffer.borrow_mut();
            id.clear();
            rows.write_id(*row, &mut id);
            serializer.serialize_str(&id)
        }
    }

    let buffer = RefCell::default();
    let json = serde_json::to_string(&entry.map(|row| RowId(row, rows, &buffer))).ok();
    json.filter(|json| json.len() <= SORT_ENTRY_BYTES_MAX).map(Any::from).ok_or(EditError::TooLarge)
}

/// Returns the new position of each row, or `None` if `order` is not a permutation of `rows`.
fn invert_order(rows: &Range<usize>, order: &[usize]) -> Option<Vec<usize>> {
    let mut targets = (order.len() == rows.len()).then(|| vec![None; order.len()])?;
    for (row, target) in order.iter().zip(rows.clone()) {
        *targets.get_mut(row.checked_sub(rows.start)?)? = Some(target);
    }
    targets.into_iter().collect()
}

/// Returns the ids of the columns that have content, formatting or notes to the left or right of a range.
fn used_columns_outside(here: &Sheet, range: CellRange) -> BTreeSet<String> {
    let (rows, cols) = (range.first_row..=range.last_row, range.first_col..=range.last_col);
    let is_beside = |key: &CellKey| {
        here.cols.position(key.col).is_some_and(|col| !cols.contains(&col))
            && here.rows.position(key.row).is_some_and(|row| rows.contains(&row))
    };
    let keys = here.cells.keys().chain(here.styles.keys()).chain(here.notes.keys().copied());
    let columns: BTreeSet<_> = keys.filter(is_beside).map(|key| key.col).collect();
    columns.into_iter().map(|col| here.cols.id(col).into_owned()).collect()
}

/// Adjusts a reference in a formula whose row is moved along with other rows. Returns `None` if the reference
/// would be out of bounds.
fn shift_with_row(target: &Reference, from: usize, to: usize, rows: &Range<usize>) -> Option<Reference> {
    if let (Some(first), Some(last)) = (target.first.row, target.last.and_then(|last| last.row)) {
        let is_all = first.position <= rows.start && rows.end <= last.position + 1;
        // A percent-of-total formula must still cover all rows. A running sum has only one `$`.
        if is_all && first.absolute == last.absolute {
            return Some(*target);
        }
    }
    target.try_map(|axis, part| {
        let is_sorted = axis == Axis::Row && rows.contains(&part.position);
        if is_sorted { part.shifted(axis, to as isize - from as isize) } else { Some(part) }
    })
}
