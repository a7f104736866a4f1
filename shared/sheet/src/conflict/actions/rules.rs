//! Decides which concurrent actions conflict. The pairs that are not listed here merge as their users meant.
//! `shared/editor/tests/pairs` checks that.

use std::collections::BTreeSet;

use super::StepKind::*;
use super::log::FIELDS_MAX;
use super::{ActionKind, Step};
use crate::conflict::records::CellWrite;
use crate::conflict::{BatchId, WriteTarget};
use crate::edit::shared_key;
use crate::formula::convert::current_address;
use crate::formula::stored::references;
use crate::{Axis, Cell, CellRange, Position, Sheet, SheetDocument, SheetId};

/// The place at which two actions conflict.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Overlap {
    pub(super) sheet: SheetId,
    pub(super) at: Position,
    pub(super) kinds: [ActionKind; 2],
}

/// Returns true if two steps on the same cells conflict. Each pair is listed once, in either order.
fn conflict_on_same_cells(one: &Step, other: &Step) -> bool {
    match (one.kind, other.kind) {
        // An undo must not take back another user's name.
        (Rename, other) => other == Rename && one.is_reverted,
        (_, Rename) => false,
        // Otherwise, only the record's values matter.
        (NewRecord, other) => other == Move,
        (_, NewRecord) => false,
        // An undo restores stored entries, without regard to what others have built on them.
        (_, Reference) if one.is_reverted => matches!(one.kind, Paste | Move | MoveRecords),
        (Undo, Reference) => false,
        (kind, _) if one.is_reverted || kind == Undo => true,
        // Concurrent values and references follow a cut, but a new or changed chart does not.
        (Cut, Attach | Retarget) => true,
        (Cut | Paste, Reference | Fill | Attach | Detach | Retarget | Insert | Overwrite) => false,
        (Cut | Paste | RemoveRecords | Separate, _) => true,
        // A move takes along what belongs to single cells, but it changes the ends of ranges.
        (Move | MoveRecords, other) => !matches!(other, Format | Note | Clear | Overwrite | Reanchor),
        // The header decides which cells are data, and what formulas call them.
        (Header, other) => !matches!(other, Format | Note),
        // The other user has changed which records are duplicates.
        (RemoveDuplicates, Overwrite | Clear) => true,
        (CutTable, Insert) | (FixedReference, Retarget | Sort | SortPart) => true,
        // Only the ranges that existed have grown.
        (FirstRecord, Reference | FixedReference | Attach | DropDown) => true,
        (Sort | SortPart, Sort | SortPart) => true,
        (Merge, Merge | Sort | SortPart | Delete | Overwrite | Fill | RemoveDuplicates) => true,
        (Retarget, Detach | DropDown) => true,
        (Clear, Overwrite) | (BulkWrite, BulkWrite) => true,
        // A cell has a single style.
        (Format, Format) => true,
        _ => false,
    }
}

/// Returns true if two steps on different cells of the same rows conflict.
fn conflict_in_same_rows(one: &Step, other: &Step) -> bool {
    match (one.kind, other.kind) {
        // A sort moves entire rows, and then holds the neighboring columns in place.
        (SortPart | RemoveRecords, SortPart | RemoveRecords | Cut | Paste) => true,
        (Sort | SortPart, Merge | FixedReference) => true,
        (RemoveDuplicates | RemoveRecords, Format | Note) => true,
        (Cut, Fill) => one.is_reverted,
        _ => false,
    }
}

/// Returns true if a step inserts rows or columns that a cut cannot take along. It can if they run through
/// both its source and its destination, and the destination had no data with ranges of its own.
fn disrupts_cut(insertion: &Step, action: &[Step]) -> bool {
    let axis = if insertion.cols.is_none() { Axis::Row } else { Axis::Col };
    let side =
        |kind| action.iter().find(|step| step.kind == kind).map(|step| (&step.sheet, step.slots(axis)));
    insertion.kind == Insert && (side(Cut) != side(Paste) || side(Overwrite).is_some())
}

impl Step {
    fn shown_kind(&self) -> ActionKind {
        if self.is_reverted { ActionKind::Undo } else { self.kind.into() }
    }

    fn overlaps_along(&self, other: &Step, sheet: &Sheet, axis: Axis) -> bool {
        let lines = sheet.dimension(axis);
        let Some((one, other)) = self.ends(sheet, axis).zip(other.ends(sheet, axis)) else { return true };
        !lines.comes_before(one[1], other[0]) && !lines.comes_before(other[1], one[0])
    }

    /// Returns true if the step deletes rows from above a sorted range, which it is known to overlap.
    fn deletes_header_of(&self, sort: &Step, sheet: &Sheet) -> bool {
        let ends = self.ends(sheet, Axis::Row).zip(sort.ends(sheet, Axis::Row));
        self.kind == Delete
            && ends.is_some_and(|(deleted, sorted)| sheet.rows.comes_before(deleted[0], sorted[0]))
    }

    /// Returns true if a sort has held one end of the step's columns in place, but not the other.
    fn is_split_by_sort(&self, sheet: &Sheet) -> bool {
        self.range(sheet)
            .is_some_and(|it| sheet.is_beside_sorts(it.first_col) != sheet.is_beside_sorts(it.last_col))
    }

    /// Returns true if a cell is in a new record directly below the step's range.
    fn is_followed_by(&self, sheet: &Sheet, range: CellRange, at: Position) -> bool {
        let slot = || sheet.rows.slot_at(at.row).map(|slot| sheet.rows.id(slot));
        (range.rows() > 1 || self.is_reverted)
            && at.row == range.last_row + 1
            && slot().as_deref() != self.next_row.as_deref()
            && sheet.is_in_list(range, at.col)
    }

    /// Returns true if a cell is in a row that was inserted above the step's range, or in a column that was
    /// inserted after it. A list grows in these directions too.
    fn borders_inserted_cell(&self, sheet: &Sheet, range: CellRange, at: Position) -> bool {
        let is_above = range.rows() > 1
            && (range.first_row.saturating_sub(FIELDS_MAX)..range.first_row).contains(&at.row)
            && (at.row..range.first_row).all(|row| sheet.rows.is_inserted(row))
            && sheet.is_in_list(range, at.col)
            && matches!(sheet.cell_at(at.row, at.col), Some(Cell::Number(_) | Cell::Formula(_)));
        let is_after = range.cols() > 1
            && (range.rows() == 1 || (range.first_row..=range.last_row).contains(&at.row))
            && (range.last_col + 1..=range.last_col + FIELDS_MAX).contains(&at.col)
            && (range.last_col + 1..=at.col).all(|col| sheet.cols.is_inserted(col));
        matches!(self.kind, Reference | FixedReference | Attach | DropDown) && (is_above || is_after)
    }

    /// Returns true if the step would have included a record that was added at the end of its range.
    fn misses_new_record(&self) -> bool {
        matches!(self.kind, Cut | Fill | Reference | FixedReference | Attach | DropDown)
            || self.is_reverted && matches!(self.kind, Retarget | Paste)
    }
}

impl SheetDocument {
    pub(super) fn clash_of_actions(&self, steps: &[Step], others: &[Step]) -> Option<Overlap> {
        let mut pairs = steps.iter().flat_map(|one| others.iter().map(move |other| (one, other)));
        pairs.find_map(|(one, other)| {
            if one.name.is_some() || other.name.is_some() {
                return self.clash_of_names(one, other);
            }
            let sheet = self.workbook.sheet(&one.sheet).filter(|_| one.sheet == other.sheet)?;
            // Two moves can separate each other's ends, which hides that they overlapped.
            let are_moves = [one, other].iter().all(|step| matches!(step.kind, Move | MoveRecords));
            let [rows, cols] =
                [Axis::Row, Axis::Col].map(|axis| are_moves || one.overlaps_along(other, sheet, axis));
            // `action` is all the steps of the one that `one` belongs to.
            let conflicts = |one: &Step, action: &[Step], other: &Step| {
                let is_listed =
                    if cols { conflict_on_same_cells(one, other) } else { conflict_in_same_rows(one, other) };
                is_listed
                    || cols && matches!(one.kind, Cut | Paste) && disrupts_cut(other, action)
                    || matches!(other.kind, Sort | SortPart) && one.deletes_header_of(other, sheet)
                    || other.kind == SortPart && self.hides_imported_cell(sheet, one)
                    || cols && self.has_lost_growth(sheet, one, other)
                    || (one.kind, other.kind) == (Format, SortPart) && one.is_split_by_sort(sheet)
            };
            if !rows || !conflicts(one, steps, other) && !conflicts(other, others, one) {
                return None;
            }
            let corners = [one, other].map(|step| step.range(sheet).map(|range| range.top_left()));
            let at = corners
                .into_iter()
                .flatten()
                .reduce(|one, other| Position { row: one.row.max(other.row), col: one.col.max(other.col) });
            let kinds = [one.shown_kind(), other.shown_kind()];
            Some(Overlap { sheet: sheet.id().clone(), at: at.unwrap_or_default(), kinds })
        })
    }

    /// Returns true if two users have extended a chart, a conditional format or a drop-down list to their own
    /// records, and it has kept the shorter range.
    fn has_lost_growth(&self, sheet: &Sheet, one: &Step, other: &Step) -> bool {
        if (one.kind, other.kind) != (Retarget, Retarget) {
            return false;
        }
        let Some((shorter, longer)) = one.range(sheet).zip(other.range(sheet)) else { return false };
        shorter.last_row < longer.last_row
            && self
                .attached_ranges(sheet)
                .ranges()
                .any(|it| it.last_row == shorter.last_row && it.overlaps(&shorter))
    }

    /// If two users choose the same name, formulas in cells follow their own definition. Rules do not. If
    /// both change the same thing, only one of the changes remains.
    fn clash_of_names(&self, one: &Step, other: &Step) -> Option<Overlap> {
        let shown = match (one.kind, other.kind) {
            (UseName, DefineName) | (Redefine, Redefine) | (ChangeChart, ChangeChart) => one,
            (DefineName, UseName) => other,
            _ => return None,
        };
        let sheet = self.workbook.sheet(&shown.sheet).filter(|_| one.name == other.name)?;
        let kinds = [one.shown_kind(), other.shown_kind()];
        Some(Overlap { sheet: sheet.id().clone(), at: shown.range(sheet)?.top_left(), kinds })
    }

    /// Returns true if a step has deleted a row, and with it a cell next to a sorted range that has no write
    /// record to report that.
    fn hides_imported_cell(&self, sheet: &Sheet, step: &Step) -> bool {
        let rows = step.ends(sheet, Axis::Row).filter(|_| step.kind == Delete).into_iter().flatten();
        let mut cells = rows
            .flat_map(|row| self.displaced_cells(sheet.id(), &WriteTarget::Row(sheet.rows.id(row).into())));
        cells.any(|key| {
            sheet.key_for_stored(&key).is_some_and(|key| sheet.cells.contains_key(&key))
                && self.records.for_target(sheet.id(), &WriteTarget::Cell(key.into())).next().is_none()
        })
    }

    /// Returns true if two users each have a value of their own in a row, and none of its values was lost.
    /// A lost value is a conflict already.
    fn mixes_records(&self, sheet: &Sheet, row: CellRange) -> bool {
        let mut authors = BTreeSet::new();
        for key in row.positions().filter_map(|at| sheet.key_at(at.row, at.col)) {
            let records = self.records.for_target(sheet.id(), &WriteTarget::Cell(shared_key(sheet, key)));
            let entries =
                records.filter_map(|(record, value)| Some((record.batch, Cell::from_value(value)?)));
            match &Vec::from_iter(entries)[..] {
                [(_, Cell::Formula(_))] => {}
                [(batch, _)] => _ = authors.insert(self.records.author(*batch)),
                entries if entries.iter().any(|(_, value)| Some(value) != sheet.cell(key)) => return false,
                _ => {}
            }
        }
        authors.len() > 1
    }

    pub(super) fn clash_with_writes(&self, steps: &[Step], batch: BatchId) -> Option<Overlap> {
        let (id, writes) = self.records.cell_writes(batch)?;
        let sheet = self.workbook.sheet(id)?;
        let writes =
            Vec::from_iter(writes.filter_map(|write| Some((sheet.locate_stored(write.key)?, write))));
        let owner = self.actions.owner(batch).and_then(|id| self.actions.get(id));
        let own_kind =
            owner.and_then(|action| action.steps.first()).map_or(ActionKind::Edit, Step::shown_kind);

        steps.iter().find_map(|step| {
            if (step.kind == RemoveRecords || matches!(step.kind, Merge | Paste) && step.is_reverted)
                && let Some((at, _)) = writes.iter().find(|(at, _)| self.refers_to(sheet, *at, step))
            {
                return Some(Overlap { sheet: id.clone(), at: *at, kinds: [step.shown_kind(), own_kind] });
            }
            if *step.sheet != **id || step.name.is_some() {
                return None;
            }
            let range = step.range(sheet)?;
            let conflicts_with_undo = |at: Position, write: &CellWrite<'_>| match step.kind {
                // A record that is restored below an existing table does not join it.
                Table => write.has_value && step.is_followed_by(sheet, range, at),
                Reanchor => range.contains((at.row, at.col)),
                _ => false,
            };
            let (at, _) = writes.iter().find(|(at, write)| {
                self.conflicts_with_write(sheet, step, range, *at, write)
                    || own_kind == ActionKind::Undo && conflicts_with_undo(*at, write)
                    || step.misses_new_record() && self.pushes_total_down(sheet, range, *at, &writes)
            })?;
            // Each user's record conflicts with the other's, which is one thing to check.
            let at = if step.kind == NewRecord { range.top_left() } else { *at };
            Some(Overlap { sheet: id.clone(), at, kinds: [step.shown_kind(), own_kind] })
        })
    }

    /// Returns true if some writes have put a record directly below a range, and the list's total below that.
    /// The record is new, although its row is not.
    fn pushes_total_down(
        &self,
        sheet: &Sheet,
        range: CellRange,
        at: Position,
        writes: &[(Position, CellWrite<'_>)],
    ) -> bool {
        if at.row != range.last_row + 1 || !sheet.is_in_list(range, at.col) {
            return false;
        }
        let column = CellRange { first_col: at.col, last_col: at.col, ..range };
        let is_total = |cell: Position| self.workbook.is_total(sheet, cell, column);
        let is_new_total = |(cell, write): &(Position, CellWrite<'_>)| {
            cell.col == at.col && cell.row > at.row && !write.is_rewrite && is_total(*cell)
        };
        sheet.cell_at(at.row, at.col).is_some() && !is_total(at) && writes.iter().any(is_new_total)
    }

    /// Returns true if a cell has a formula that refers to any of a step's cells.
    fn refers_to(&self, home: &Sheet, at: Position, step: &Step) -> bool {
        let Some(Cell::Formula(stored)) = home.cell_at(at.row, at.col) else { return false };
        let Some(sheet) = self.workbook.sheet(&step.sheet) else { return false };
        let Some(range) = step.range(sheet) else { return false };
        references(stored)
            .filter(|reference| reference.sheet.unwrap_or(home.id()) == step.sheet)
            .filter_map(|reference| current_address(sheet, &reference))
            .any(|address| CellRange::from(&address).overlaps(&range))
    }

    fn conflicts_with_write(
        &self,
        sheet: &Sheet,
        step: &Step,
        range: CellRange,
        at: Position,
        write: &CellWrite<'_>,
    ) -> bool {
        let is_filled = sheet.cell_at(at.row, at.col).is_some();
        let is_entry = write.has_value && !write.is_rewrite && is_filled;
        if range.contains((at.row, at.col)) {
            // Another user's automatic rewrite may have replaced the step's own change to the cell.
            let is_rewritten = write.is_rewrite && is_filled;
            return match step.kind {
                Cut => step.is_reverted || !write.has_value || is_filled,
                Paste => {
                    let is_inserted = sheet.rows.is_inserted(at.row) || sheet.cols.is_inserted(at.col);
                    // A total can end up among the cells that it adds up.
                    let is_misplaced = is_inserted || self.refers_to(sheet, at, step);
                    step.is_reverted || is_rewritten || is_entry && is_misplaced
                }
                RemoveRecords | Separate => true,
                BulkWrite => write.has_value && !write.is_rewrite,
                Header => is_entry && matches!(sheet.cell_at(at.row, at.col), Some(Cell::Formula(_))),
                NewRecord => is_entry && !step.is_reverted && self.mixes_records(sheet, range),
                Merge => is_rewritten || is_entry && at != range.top_left(),
                Clear | Undo | Reanchor | FirstRecord => is_rewritten,
                Insert => is_entry && !step.is_reverted && sheet.has_blank_table_row(range, at),
                _ => false,
            };
        }
        if is_entry && step.borders_inserted_cell(sheet, range, at) {
            return true;
        }
        let is_in_rows = (range.first_row..=range.last_row).contains(&at.row);
        match step.kind {
            SortPart | RemoveRecords if is_in_rows => !sheet.is_beside_sorts(at.col),
            RemoveRecords | RemoveDuplicates => {
                is_entry && at.row == range.last_row + 1 && sheet.is_in_list(range, at.col)
            }
            // The new table has grown over a row that was no new record, such as its total.
            Table if at.row == range.last_row + 1 && !step.is_followed_by(sheet, range, at) => {
                is_entry
                    && sheet.tables.iter().any(|it| it.range.overlaps(&range) && it.range.last_row >= at.row)
            }
            Table => is_entry && is_in_rows && at.col == range.last_col + 1,
            // A new record has copied the old formulas.
            Overwrite => {
                matches!(sheet.cell_at(at.row, at.col), Some(Cell::Formula(_)))
                    && is_entry
                    && (range.first_col..=range.last_col).contains(&at.col)
                    && step.is_followed_by(sheet, range, at)
            }
            // The record has made a table grow over its total.
            Reference if at.row == range.last_row + 1 && sheet.refers_to_itself(at.row, range.first_col) => {
                is_filled
            }
            // In a table, these grow by themselves.
            Reference | Attach | DropDown if sheet.grows_with_table(range, at.row) => false,
            // A table gives its new records the column's formula.
            Fill if sheet
                .cell_at(at.row, range.first_col)
                .is_some_and(|it| matches!(it, Cell::Formula(_))) =>
            {
                false
            }
            _ => {
                let is_total = || self.workbook.is_total(sheet, at, range);
                step.misses_new_record() && is_entry && step.is_followed_by(sheet, range, at) && !is_total()
            }
        }
    }
}

impl Sheet {
    /// Returns true if a column is one of a range's, or connected to them by cells in its first or last row.
    pub(super) fn is_in_list(&self, range: CellRange, col: usize) -> bool {
        let between = if col < range.first_col { col..range.first_col } else { range.last_col + 1..col + 1 };
        let rows = [range.first_row.saturating_sub(1), range.first_row, range.last_row];
        between.len() <= FIELDS_MAX
            && between.into_iter().all(|col| rows.iter().any(|row| self.cell_at(*row, col).is_some()))
    }

    /// Returns true if a range covers a table's column, with or without the new records up to a row.
    fn grows_with_table(&self, range: CellRange, row: usize) -> bool {
        let grown = CellRange { last_row: row.max(range.last_row), ..range };
        [range, grown].into_iter().any(|range| self.growth_tag(range).is_some())
    }

    /// Returns true if a cell has a formula that refers to that cell.
    fn refers_to_itself(&self, row: usize, col: usize) -> bool {
        let Some(Cell::Formula(stored)) = self.cell_at(row, col) else { return false };
        references(stored)
            .filter(|reference| reference.sheet.is_none())
            .filter_map(|reference| current_address(self, &reference))
            .any(|address| CellRange::from(&address).contains((row, col)))
    }

    /// Returns true if a sort has left a column in place.
    fn is_beside_sorts(&self, col: usize) -> bool {
        self.cols.at(col).is_some_and(|col| self.rows.arrangement().columns.contains_key(&*self.cols.id(col)))
    }

    /// Returns true if a table has grown over a blank row to reach a new record. That row lacks formulas.
    fn has_blank_table_row(&self, rows: CellRange, record: Position) -> bool {
        let table = self.tables.iter().map(|it| it.range).find(|it| it.contains((record.row, record.col)));
        let cells = |row: usize| {
            table
                .into_iter()
                .flat_map(move |it| (it.first_col..=it.last_col).map(move |col| self.cell_at(row, col)))
        };
        cells(record.row).any(|cell| matches!(cell, Some(Cell::Formula(_))))
            && (rows.first_row..record.row)
                .rev()
                .take(FIELDS_MAX)
                .any(|row| cells(row).all(|cell| cell.is_none()))
    }
}
