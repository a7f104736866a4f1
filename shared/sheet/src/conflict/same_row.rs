//! Separates the records that two users have entered in the same free row at the end of a list.

use std::collections::BTreeMap;

use yrs::Map;

use super::StepKind;
use super::records::{RecordKey, WriteTarget};
use crate::action::DimensionRange;
use crate::edit::shared_key;
use crate::{
    Axis, Cell, CellInput, CellRange, EditError, Position, Sheet, SheetDocument, SheetEdit, formula,
};

/// The maximum number of new records below a row that can still be separated.
const NEW_ROWS_MAX: usize = 100;

/// The cells that one user has entered in a row, by column.
type Entries = BTreeMap<usize, Cell>;

/// A row that mixes two users' records.
pub(super) struct SharedRow {
    cells: CellRange,
    /// The record that stays in the row.
    kept: Entries,
    /// The record whose value was lost, which moves to a new row.
    moved: Entries,
    /// The write records of the moved values.
    moved_records: Vec<RecordKey>,
}

impl SheetDocument {
    /// Returns the row of a lost value if it was a list's next free row, and only two users have written it.
    pub(super) fn shared_row(&self, lost: &RecordKey) -> Option<SharedRow> {
        let (sheet, key) = self.locate(&lost.sheet, &lost.target)?;
        let at = sheet.locate(key)?;
        let cells = list_row(sheet, at)?;

        let user = |record: &RecordKey| (record.batch.client, self.records.author(record.batch));
        let values = |key| {
            let records = self.records.for_target(&lost.sheet, &WriteTarget::Cell(shared_key(sheet, key)));
            records.filter_map(|(record, value)| Some((record, Cell::from_value(value)?)))
        };
        let (winner, _) = values(key).find(|(_, value)| Some(value) == sheet.cell(key))?;
        let since = winner.batch.time.min(lost.batch.time);
        if user(winner) == user(lost) || !self.was_last_row(sheet, cells, since) {
            return None;
        }

        let mut row =
            SharedRow { cells, kept: Entries::new(), moved: Entries::new(), moved_records: Vec::new() };
        for col in cells.first_col..=cells.last_col {
            let key = sheet.key_at(at.row, col)?;
            for (record, value) in values(key) {
                if user(record) == user(lost) {
                    row.moved.insert(col, value);
                    row.moved_records.push(record.clone());
                } else if user(record) == user(winner) {
                    row.kept.insert(col, value);
                }
            }
            let is_theirs = |cell| [&row.kept, &row.moved].iter().any(|it| it.get(&col) == Some(cell));
            if !sheet.cell(key).is_none_or(|cell| is_theirs(cell) || matches!(cell, Cell::Formula(_))) {
                return None;
            }
        }
        Some(row)
    }

    /// Returns true if a list has no records below a row, except for those written from this time on.
    fn was_last_row(&self, sheet: &Sheet, row: CellRange, since: u64) -> bool {
        let list = CellRange { first_row: 0, ..row };
        let is_new = |at: Position| {
            let target = sheet.key_at(at.row, at.col).map(|key| WriteTarget::Cell(shared_key(sheet, key)));
            target.is_some_and(|it| {
                self.records.for_target(sheet.id(), &it).any(|(it, _)| it.batch.time >= since)
            })
        };
        for below in (row.last_row + 1..).take(NEW_ROWS_MAX) {
            let cells = row.with_span(Axis::Row, (below, below)).positions();
            let filled = Vec::from_iter(cells.filter(|at| sheet.cell_at(at.row, at.col).is_some()));
            if filled.is_empty() || filled.iter().any(|at| self.workbook.is_total(sheet, *at, list)) {
                return true;
            }
            if !filled.into_iter().all(is_new) {
                return false;
            }
        }
        false
    }

    /// Moves the record with the lost value to a new row below its own, and resolves its conflicts.
    pub(super) fn keep_both(&mut self, lost: &RecordKey) -> Result<SheetEdit, EditError> {
        let SharedRow { cells, kept, moved, moved_records } =
            self.shared_row(lost).ok_or(EditError::NotSeparable)?;
        let sheet = &*lost.sheet;
        let here = self.sheet(sheet)?;
        let row = cells.first_row;
        let tables = here.tables().iter().cloned().chain(self.workbook.plain_lists(here).unwrap_or_default());
        let list = tables.filter_map(|list| list.data_range()).find(|list| list.overlaps(&cells));
        let model = list.map_or(cells, |list| CellRange { last_row: row, ..list });

        // A column formula belongs to both records, even if only one of the users has written it.
        let is_column_formula = |col| self.workbook.is_filled_down(here, Position { row, col });
        let remaining = moved.keys().filter(|col| kept.contains_key(col) || !is_column_formula(**col));
        let remaining = remaining.filter_map(|col| {
            let key = here.key_at(row, *col)?;
            (here.cell(key) != kept.get(col)).then(|| (shared_key(here, key), kept.get(col).cloned()))
        });
        let remaining: Vec<_> = remaining.collect();

        self.add_step(StepKind::Separate, sheet, cells);
        let mut edit = self.begin();
        let conflicts =
            Vec::from_iter(moved_records.iter().filter(|record| self.tracker.is_unresolved(record)));
        let resolved = self.records.resolved.clone();
        self.mutate(&mut edit, |txn, _| {
            for record in conflicts {
                resolved.insert(txn, record.to_string(), true);
            }
        })?;
        self.write_cells(&mut edit, sheet, remaining)?;

        let new_row = DimensionRange { axis: Axis::Row, at: row + 1, count: 1 };
        edit.extend(self.add_rows(sheet, new_row, Some(model), &[], Vec::new())?);
        let mut contents = Vec::new();
        for (col, cell) in moved {
            let input = match cell {
                Cell::Number(number) => CellInput::Number(number, None),
                Cell::Text(text) => CellInput::Text(text.to_string()),
                Cell::Bool(value) => CellInput::Bool(value),
                Cell::Formula(stored) => {
                    let text = formula::to_display(&stored, &self.workbook, Some(sheet));
                    CellInput::Formula(formula::shift(&text, 1, 0)?)
                }
            };
            contents.push((Position { row: row + 1, col }, input));
        }
        self.write_entries(&mut edit, sheet, contents)?;
        Ok(edit)
    }
}

/// Returns the cells of a list's row. A column belongs to the list if it has a value in this row or in the
/// row above. Returns `None` if there is no list above the row.
pub(super) fn list_row(sheet: &Sheet, at: Position) -> Option<CellRange> {
    let above = at.row.checked_sub(1)?;
    let is_field = |col: &usize| [above, at.row].into_iter().any(|row| sheet.cell_at(row, *col).is_some());
    let first_col = (0..at.col).rev().take_while(is_field).last().unwrap_or(at.col);
    let last_col = (at.col + 1..).take_while(is_field).last().unwrap_or(at.col);
    let cells = CellRange { first_col, last_col, ..CellRange::cell(at) };
    let table = sheet.tables().iter().find(|table| table.range.contains((at.row, at.col)));
    let cells = table.map_or(cells, |table| table.range.with_span(Axis::Row, (at.row, at.row)));
    (cells.first_col..=cells.last_col).any(|col| sheet.cell_at(above, col).is_some()).then_some(cells)
}
