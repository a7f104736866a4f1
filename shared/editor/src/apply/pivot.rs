//! The commands for pivot tables. Each one enters a formula in one cell.

use std::mem::discriminant;

use rustidocs_calc::Values;
use rustidocs_sheet::action::{DimensionRange, SheetAction};
use rustidocs_sheet::data::pivot::source::{open_ended, total_rows};
use rustidocs_sheet::{Axis, CellRange, Position, Selection, Sheet, SheetId};
use shared::error_code::ErrorCode;

use super::{CommandResult, Execution, with_new_sheet};
use crate::address::{Location, as_cells, as_sheet};
use crate::outcome::{CommandOutcome, CommandRejection, reject};
use crate::pivot::{self, PivotSettings, PivotSource};
use crate::reference::{CellRef, RangeRef, SheetScope};

/// The first columns of a new sheet are this many pixels wide, which fits a heading such as `Sum of Amount`.
const COLUMN_PIXELS: f64 = 140.0;
const WIDENED_COLS: usize = 12;

impl Execution<'_> {
    pub(super) fn insert_pivot_table(
        &mut self,
        range: &RangeRef,
        cell: Option<&CellRef>,
        settings: PivotSettings,
    ) -> CommandResult {
        let scope = self.scope()?;
        let target =
            cell.map(|cell| empty_cell(scope, cell).map_err(|error| error.at("/cell"))).transpose()?;
        let list = source_range(scope, self.values, scope.selection(range)?, target.as_ref())?;
        let formula = PivotSource::new(scope.workbook, self.values, (scope.sheet, list)).formula(settings)?;

        if let Some((sheet, at)) = target {
            let edit = self.document.apply_action(&sheet, &SheetAction::Type(at, formula))?;
            return Ok(CommandOutcome { edit, new_pivot_table: Some((sheet, at)), ..Default::default() });
        }
        let (at, cols) =
            (Position::default(), DimensionRange { axis: Axis::Col, at: 0, count: WIDENED_COLS });
        let actions = [SheetAction::Resize(cols, COLUMN_PIXELS), SheetAction::Type(at, formula)];
        let (sheet, edit) = self.document.add_sheet_with(&actions)?;
        Ok(CommandOutcome { new_pivot_table: Some((sheet.clone(), at)), ..with_new_sheet(sheet, edit) })
    }

    pub(super) fn change_pivot_table(
        &mut self,
        cell: &CellRef,
        source: Option<&str>,
        settings: PivotSettings,
    ) -> CommandResult {
        let scope = self.scope()?;
        let missing = || reject(ErrorCode::NoCell, "the cell is not part of a pivot table").at("/cell");
        let (filled, placed) = pivot::find(scope, self.values, scope.cell(cell)?).ok_or_else(missing)?;
        let mut old_source = PivotSource::of(scope.workbook, self.values, &placed);
        let old = old_source.as_mut().map(|source| source.describe(&placed.table)).unwrap_or_default();

        let mut source = match source {
            Some(address) => {
                let home = old_source.map_or(scope.sheet, |source| source.sheet);
                let (sheet, range) = named_source(SheetScope { sheet: home, ..scope }, address)
                    .ok_or_else(|| CommandRejection::NoCell.at("/source"))?;
                let own_cell = (self.sheet.clone(), filled.top_left());
                let range =
                    source_range(SheetScope { sheet, ..scope }, self.values, range.into(), Some(&own_cell))?;
                PivotSource::new(scope.workbook, self.values, (sheet, range))
            }
            None => old_source.ok_or(CommandRejection::NoTable)?,
        };
        let formula = source.formula(settings.or(old))?;
        self.perform(&SheetAction::Type(filled.top_left(), formula))
    }
}

/// Resolves the cell for a new pivot table, which can be on any sheet.
fn empty_cell(scope: SheetScope<'_>, cell: &CellRef) -> Result<(SheetId, Position), CommandRejection> {
    let (sheet, at) = match cell {
        CellRef::Address(address) => {
            let (sheet, range) = as_cells(&scope, address).ok_or(CommandRejection::NoCell)?;
            (sheet, range.top_left())
        }
        CellRef::Indices(_) => (scope.sheet, scope.cell(cell)?),
    };
    let is_in_table = sheet.tables().iter().any(|table| table.range.contains((at.row, at.col)));
    if sheet.cell_at(at.row, at.col).is_some() || is_in_table {
        return Err(reject(
            ErrorCode::Invalid,
            "a pivot table must start in an empty cell outside any table",
        ));
    }
    Ok((sheet.id().clone(), at))
}

/// Resolves an address or a name. A table includes its header, and a sheet stands for the list in its corner.
fn named_source<'w>(scope: SheetScope<'w>, address: &str) -> Option<Location<'w>> {
    let first_cell = |(sheet, at)| (sheet, CellRange::cell(at));
    let table = scope.workbook.table(address.trim().trim_start_matches('='));
    table
        .map(|(sheet, table)| first_cell((sheet, table.range.top_left())))
        .or_else(|| as_cells(&scope, address))
        .or_else(|| Some(first_cell((as_sheet(scope.workbook, address)?, Position::default()))))
}

/// Returns the cells that a pivot table in `target` summarizes for a selection, starting with their header.
///
/// Several selected rows are taken as they are. Otherwise, the source is the whole list. If that is not a
/// table and has nothing but totals below it, the source is open-ended, so that it gains new rows.
fn source_range(
    scope: SheetScope<'_>,
    values: &Values,
    selection: Selection,
    target: Option<&(SheetId, Position)>,
) -> Result<CellRange, CommandRejection> {
    let sheet = scope.sheet;
    let selected = selection.range();
    let own_cell = target.filter(|(id, _)| id == sheet.id()).map(|(_, at)| *at);
    let includes_target = |range: CellRange| own_cell.is_some_and(|at| range.contains((at.row, at.col)));
    let table =
        sheet.tables().iter().find(|table| table.range.contains((selected.first_row, selected.first_col)));

    let range = match table {
        _ if selected.rows() > 1 && selected.rows() < sheet.rows().len() => selected,
        Some(table) => {
            CellRange { last_row: table.range.last_row - usize::from(table.has_totals), ..table.range }
        }
        None => {
            let region = values.region(sheet, &selection).ok_or(CommandRejection::NoTable)?.range;
            let mut list = extend_over_blank_rows(sheet, values, region);
            if selected.cols() > 1 && selected.cols() < sheet.cols().len() {
                list = CellRange { first_col: selected.first_col, last_col: selected.last_col, ..list };
            }
            let filled = sheet.cells().map(|(key, _)| key).chain(values.cells(sheet.id()));
            open_ended(sheet, list, filled.filter_map(|key| sheet.locate(key)).chain(own_cell))
                .unwrap_or(list)
        }
    };
    if includes_target(range) {
        return Err(reject(ErrorCode::Invalid, "a pivot table cannot be inside its own data"));
    }
    Ok(range)
}

/// Extends a list over single blank rows, as long as more records follow. A record has the same types of
/// values as the last one before it, which tells it from a note or the header of another list.
fn extend_over_blank_rows(sheet: &Sheet, values: &Values, mut list: CellRange) -> CellRange {
    let cols = list.first_col..=list.last_col;
    let types = |row: usize| {
        let value = |col| Some(discriminant(&values.cell_value(sheet, sheet.key_at(row, col)?)));
        Vec::from_iter(cols.clone().map(value))
    };
    let is_filled = |row: &usize| cols.clone().any(|col| sheet.cell_at(*row, col).is_some());
    let totals = total_rows(sheet, CellRange { last_row: Axis::Row.count() - 1, ..list });
    let is_record = |row: &usize| !totals.contains(row);
    loop {
        let next = list.last_row + 2;
        let Some(last_row) = (next..).take_while(is_filled).last() else { return list };
        // This could be a label and its value.
        let is_pair = last_row == next && list.cols() <= 2;
        let Some(first) = (next..=last_row).find(is_record) else { return list };
        let is_alike = match (list.first_row + 1..=list.last_row).rfind(is_record) {
            Some(last_record) => types(first) == types(last_record),
            // So far there is only a header. A single cell below it is a note.
            None => cols.clone().filter(|col| sheet.cell_at(first, *col).is_some()).count() > 1,
        };
        if is_pair || !is_alike || types(first) == types(list.first_row) {
            return list;
        }
        list.last_row = last_row;
    }
}
