//! Runs commands that an API client wrote for an earlier state of a workbook, its *base*.
//!
//! Addresses follow the rows and columns that were inserted, deleted or sorted since. A command is rejected
//! if its cells cannot be followed, or if it would overwrite or delete a cell that has changed since.

use std::collections::HashMap;

use rustidocs_sheet::formula::references::reference_highlights;
use rustidocs_sheet::{Axis, Cell, CellKey, CellRange, EditError, Position, Sheet, SheetId, Workbook};
use shared::error_code::ErrorCode;
use shared::limits::SHEET_CELLS_MAX;

use crate::address::qualified;
use crate::command::{Command, Operation};
use crate::draft::Draft;
use crate::outcome::{CommandRejection, reject};
use crate::reference::SheetScope;
use crate::values::CellValue;

/// Maximum number of cells that are compared with the ranges in one command's formulas.
const COMPARED_CELLS_MAX: usize = 32 * SHEET_CELLS_MAX;

/// The differences between a request's base and the workbook before its first command.
#[derive(Debug)]
pub struct WorkbookBase<'w> {
    base: &'w Workbook,
    /// The current layout, if it differs from that of the base.
    new_layout: Option<u64>,
    changed: Vec<ChangedCell>,
    /// For each sheet whose cells have changed their order, the old and the new position of every cell.
    reordered: HashMap<SheetId, Vec<(Position, Position)>>,
}

#[derive(Debug)]
struct ChangedCell {
    sheet: SheetId,
    /// The key in the current workbook.
    key: CellKey,
    content: Option<Cell>,
    address: CellRange,
}

impl<'w> WorkbookBase<'w> {
    /// Compares a base with the current workbook. This reads every cell.
    pub fn new(base: &'w Workbook, now: &Workbook) -> WorkbookBase<'w> {
        let new_layout = Some(now.layout_id()).filter(|layout| *layout != base.layout_id());
        let mut changed = Vec::new();
        let mut reordered = HashMap::new();
        for sheet in now.sheets() {
            let old_sheet = base.sheet(sheet.id());
            let follow = |from: &Sheet, to: &Sheet, at| match new_layout {
                Some(_) => follow_cell(from, to, at),
                None => Some(at),
            };
            let mut add = |at: Position| {
                let Some(key) = sheet.key_at(at.row, at.col) else { return };
                let content = sheet.cell(key).cloned();
                changed.push(ChangedCell {
                    sheet: sheet.id().clone(),
                    key,
                    content,
                    address: CellRange::cell(at),
                });
            };

            for (at, cell) in placed_cells(sheet) {
                let old = old_sheet.and_then(|old| cell_at(old, follow(sheet, old, at)?));
                if old != Some(cell) {
                    add(at);
                }
            }
            let Some(old_sheet) = old_sheet else { continue };
            let places =
                placed_cells(old_sheet).filter_map(|(at, _)| Some((at, follow(old_sheet, sheet, at)?)));
            let mut places = Vec::from_iter(places);
            for (_, at) in &places {
                if cell_at(sheet, *at).is_none() {
                    add(*at);
                }
            }
            if new_layout.is_some() && is_reordered(&mut places) {
                reordered.insert(sheet.id().clone(), places);
            }
        }
        WorkbookBase { base, new_layout, changed, reordered }
    }

    /// Returns the workbook to which the client's addresses refer.
    pub fn addressed<'a>(&'a self, now: &'a Workbook) -> &'a Workbook {
        if self.new_layout.is_some() { self.base } else { now }
    }

    /// Like [`Command::resolve_names`], but also makes the command refer to the current places of its cells.
    ///
    /// # Errors
    ///
    /// Fails if a name is invalid, or the cells were deleted or cannot be followed.
    pub fn resolve(&self, command: Command, now: &Workbook) -> Result<Command, CommandRejection> {
        let mut command = command.resolve_names(self.addressed(now))?;
        let Some(layout) = self.new_layout else { return Ok(command) };
        // An earlier command of the request has moved cells too, so the client's layout is unknown.
        if layout != now.layout_id() {
            return Err(moved());
        }

        let old = SheetScope::new(self.base, &command.sheet)?;
        let new = SheetScope::new(now, &command.sheet)?;
        let written = formulas(&mut command.operation);
        command.rebase(self.base, now);
        follow_operation(&mut command.operation, &old, &new)?;
        self.check_ranges(&written, &formulas(&mut command.operation), now, old.sheet.id())?;
        Ok(command)
    }

    /// Checks that the ranges in formulas still contain the same cells. A range stays in place when cells are
    /// sorted into or out of it.
    fn check_ranges(
        &self,
        written: &[String],
        rebased: &[String],
        now: &Workbook,
        home: &SheetId,
    ) -> Result<(), CommandRejection> {
        if self.reordered.is_empty() {
            return Ok(());
        }
        let mut compared = 0;
        for (written, rebased) in written.iter().zip(rebased) {
            let old_references = reference_highlights(written, self.base, home);
            let new_references = reference_highlights(rebased, now, home);
            if old_references.len() != new_references.len() {
                return Err(CommandRejection::Gone);
            }

            for (old, new) in old_references.iter().zip(&new_references) {
                let Some(places) = self.reordered.get(&old.sheet).filter(|_| old.range.cell_count() > 1)
                else {
                    continue;
                };
                let crosses_edge = |(from, to): &(Position, Position)| {
                    old.range.contains((from.row, from.col)) != new.range.contains((to.row, to.col))
                };
                compared += places.len();
                if compared > COMPARED_CELLS_MAX || places.iter().any(crosses_edge) {
                    return Err(moved());
                }
            }
        }
        Ok(())
    }

    /// Checks the workbook after a command.
    ///
    /// # Errors
    ///
    /// Fails if the command has overwritten or deleted a cell that had changed since the base.
    pub fn check(&self, now: &Workbook) -> Result<(), CommandRejection> {
        for ChangedCell { sheet, key, content, address } in &self.changed {
            let sheet = now.sheet(sheet);
            let remaining = sheet.and_then(|sheet| sheet.position(*key).and(sheet.cell(*key)));
            if remaining != content.as_ref() {
                let address = sheet.map_or_else(|| address.name(), |sheet| qualified(sheet, *address));
                let message =
                    format!("{address} has changed since the base revision: read it again and retry");
                return Err(reject(ErrorCode::EditConflict, message));
            }
        }
        Ok(())
    }
}

/// Returns true if any two of these cells, given by their old and new positions, have changed places.
fn is_reordered(places: &mut [(Position, Position)]) -> bool {
    let coordinates: [fn(&Position) -> usize; 2] = [|at| at.row, |at| at.col];
    coordinates.into_iter().any(|coordinate| {
        places.sort_unstable_by_key(|(old, new)| (coordinate(old), coordinate(new)));
        !places.is_sorted_by_key(|(_, new)| coordinate(new))
    })
}

/// Returns the formulas that an operation writes.
fn formulas(operation: &mut Operation) -> Vec<String> {
    let Operation::SetValues { values, raw: false, .. } = operation else {
        return Vec::from_iter(operation.formula().cloned());
    };
    let formula = |value: &CellValue| match value {
        CellValue::Text(text) if text.starts_with('=') => Some(text.clone()),
        _ => None,
    };
    values.iter().flatten().filter_map(formula).collect()
}

fn follow_operation(
    operation: &mut Operation,
    old: &SheetScope<'_>,
    new: &SheetScope<'_>,
) -> Result<(), CommandRejection> {
    let is_formula = |value: &CellValue| matches!(value, CellValue::Text(text) if text.starts_with('='));
    let is_address = |table: &str| {
        let first = table.split(':').next().unwrap_or(table).trim_start_matches('=');
        old.workbook.sheet_by_name(table).is_none()
            && (table.contains(['!', '$', ':']) || Position::from_a1(first).is_some())
    };

    match operation {
        Operation::Type { cell, .. } | Operation::Note { cell, .. } => {
            *cell = follow_range(old.sheet, new.sheet, CellRange::cell(old.cell(cell)?))?.top_left().into();
        }
        Operation::SetValues { range, values, raw, .. } => {
            let given = old.range(range)?;
            let cols = values.iter().map(Vec::len).max().unwrap_or(0);
            let filled = range_at(given.top_left(), values.len(), cols);
            let first = follow_range(old.sheet, new.sheet, filled)?.top_left();
            *range = range_at(first, given.rows(), given.cols()).into();

            for value in values.iter_mut().flatten().filter(|_| !*raw) {
                if let CellValue::Text(text) = value
                    && let Some(draft) = Draft::new(text, &[], old.workbook, old.sheet.id())
                    && let Some((rebased, _)) = draft.rebase(new.workbook)
                {
                    *text = rebased;
                }
            }
        }
        Operation::Clear { range }
        | Operation::Format { range, .. }
        | Operation::Merge { range }
        | Operation::Unmerge { range }
        | Operation::AddRule { range, .. }
        | Operation::Insert { range, .. }
        | Operation::Delete { range, .. }
        | Operation::Hide { range, .. }
        | Operation::Show { range, .. }
        | Operation::Resize { range, .. }
        | Operation::Group { range, .. }
        | Operation::Ungroup { range, .. }
        | Operation::Collapse { range, .. }
        | Operation::Expand { range, .. }
        | Operation::DeleteNotes { range }
        | Operation::Validate { range, .. }
        | Operation::MakeTable { range } => {
            *range = follow_range(old.sheet, new.sheet, old.range(range)?)?.into();
        }

        // Records have ids, so only the addresses in these commands are in doubt.
        Operation::AppendRows { values, table, .. }
            if !table.as_deref().is_some_and(is_address) && !values.iter().flatten().any(is_formula) => {}
        Operation::AddRecords { table, batch }
        | Operation::UpdateRecords { table, batch }
        | Operation::UpsertRecords { table, batch }
            if !is_address(table)
                && !batch.records.iter().flat_map(|record| record.fields.values()).any(is_formula) => {}
        Operation::DeleteRecords { table, .. } if !is_address(table) => {}

        Operation::Replace { cell: None, .. }
        | Operation::RemoveRule { .. }
        | Operation::DefineName { .. }
        | Operation::AddSheet { .. }
        | Operation::DuplicateSheet { .. }
        | Operation::RenameSheet { .. }
        | Operation::DeleteSheet
        | Operation::RemoveFilter
        | Operation::DeleteChart { .. }
        | Operation::ResolveConflicts { .. } => {}
        _ => return Err(moved()),
    }
    Ok(())
}

/// Returns the current place of a range whose cells are still together, and in the same order. A range that
/// extends to the end of the sheet still does.
fn follow_range(old: &Sheet, new: &Sheet, range: CellRange) -> Result<CellRange, CommandRejection> {
    let is_open = |axis: Axis, last: usize| last + 1 == axis.count();
    let is_whole = |axis: Axis, first: usize, last: usize| first == 0 && is_open(axis, last);
    let has_all_rows = is_whole(Axis::Row, range.first_row, range.last_row);
    let has_all_cols = is_whole(Axis::Col, range.first_col, range.last_col);
    let follow = |at: Position| {
        let row = || follow_line(old, new, Axis::Row, at.row).ok_or(CommandRejection::Gone);
        let col = || follow_line(old, new, Axis::Col, at.col).ok_or(CommandRejection::Gone);
        match (has_all_rows, has_all_cols) {
            (true, true) => Ok(at),
            (true, false) => Ok(Position { col: col()?, ..at }),
            (false, true) => Ok(Position { row: row()?, ..at }),
            (false, false) => {
                follow_cell(old, new, at).ok_or_else(|| row().and(col()).err().unwrap_or_else(moved))
            }
        }
    };

    let rows = if is_open(Axis::Row, range.last_row) { 1 } else { range.rows() };
    let cols = if is_open(Axis::Col, range.last_col) { 1 } else { range.cols() };
    if rows.saturating_mul(cols) > SHEET_CELLS_MAX {
        return Err(moved());
    }
    let first = follow(range.top_left())?;
    let mut followed = range_at(first, rows, cols);
    for (before, after) in range_at(range.top_left(), rows, cols).positions().zip(followed.positions()) {
        if follow(before)? != after {
            return Err(moved());
        }
    }

    if is_open(Axis::Row, range.last_row) {
        followed.last_row = range.last_row;
    }
    if is_open(Axis::Col, range.last_col) {
        followed.last_col = range.last_col;
    }
    Ok(followed)
}

/// Finds a cell in another state of its sheet.
fn follow_cell(from: &Sheet, to: &Sheet, at: Position) -> Option<Position> {
    let stored = from.stored_row(from.key_at(at.row, at.col)?);
    let col = follow_line(from, to, Axis::Col, at.col)?;
    let stored_row = to.rows().key_for_id(&stored).and_then(|row| to.rows().position(row));
    // A cell moves with its row, unless it is beside a sorted range.
    let rows = [follow_line(from, to, Axis::Row, at.row), stored_row, Some(at.row)];
    let is_same = |row: &usize| to.key_at(*row, col).is_some_and(|key| to.stored_row(key) == stored);
    rows.into_iter().flatten().find(is_same).map(|row| Position { row, col })
}

/// Finds a row or column in another state of its sheet. The states assign different keys to the same id.
fn follow_line(from: &Sheet, to: &Sheet, axis: Axis, position: usize) -> Option<usize> {
    let old = from.dimension(axis);
    let new = to.dimension(axis);
    new.position(new.key_for_id(&old.id(old.at(position)?))?)
}

/// Returns a range of at least one cell, cut off at the end of the sheet.
fn range_at(first: Position, rows: usize, cols: usize) -> CellRange {
    let last = |axis: Axis, first: usize, count: usize| (first + count.max(1)).min(axis.count()) - 1;
    CellRange::between(
        first,
        Position { row: last(Axis::Row, first.row, rows), col: last(Axis::Col, first.col, cols) },
    )
}

fn placed_cells(sheet: &Sheet) -> impl Iterator<Item = (Position, &Cell)> {
    sheet.cells().filter_map(|(key, cell)| Some((sheet.locate(key)?, cell)))
}

fn cell_at(sheet: &Sheet, at: Position) -> Option<&Cell> {
    sheet.cell_at(at.row, at.col)
}

fn moved() -> CommandRejection {
    EditError::Moved.into()
}
