//! Makes the rows that were added to a list part of the table that another user has made of it, and gives
//! them the column formulas that another user has entered.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use super::Adjustments;
use super::late::{LateWrites, new_record_author};
use super::log::{Entry, Operation, OperationLog};
use crate::edit::{MODEL_ROWS, shared_key};
use crate::{Cell, CellRange, SheetId, SheetTable, Workbook, formula};

/// Extends each new table over the late rows directly below it.
pub(super) fn include_new_rows(
    workbook: &mut Workbook,
    log: &OperationLog,
    late: &LateWrites<'_>,
    adjustments: &mut Adjustments,
) {
    for entry in late.missed_by_cells() {
        let Some(name) = defined_name(log, entry, adjustments) else { continue };
        let Some((sheet, table)) = workbook.table(name).filter(|(_, table)| !table.has_totals) else {
            continue;
        };

        let cells = late.cells_that_missed(entry, sheet);
        let is_new_record = |row: &usize| {
            let record = CellRange { first_row: *row, last_row: *row, ..table.range };
            new_record_author(sheet, record, &cells).is_some()
                && !sheet.tables().iter().any(|other| other.range.overlaps(&record))
                && !record.positions().any(|at| workbook.is_total(sheet, at, table.range))
        };
        if let Some(last_row) = (table.range.last_row + 1..).take_while(is_new_record).last() {
            let id = sheet.id().clone();
            let tag = sheet.table_tag(table);
            adjustments.add_growth_mark(workbook, &id, &tag, last_row);
        }
    }
}

/// Copies each new column formula, and the formulas of each new table, into the table's late rows.
pub(super) fn fill_new_rows(
    workbook: &mut Workbook,
    log: &OperationLog,
    late: &LateWrites<'_>,
    adjustments: &mut Adjustments,
) {
    for entry in late.missed_by_cells() {
        let Some(target) = columns_to_fill(workbook, log, entry, adjustments) else { continue };
        let Some(sheet) = workbook.sheet(&target.sheet) else { continue };
        let data = target.data;

        let cells = late.cells_that_missed(entry, sheet);
        let late_rows = cells.keys().filter(|at| data.contains((at.row, at.col))).map(|at| at.row);
        let new_rows: BTreeMap<usize, Arc<str>> = late_rows
            .filter_map(|row| {
                let record = CellRange { first_row: row, last_row: row, ..data };
                Some((row, new_record_author(sheet, record, &cells)?))
            })
            .collect();
        let old_rows = (data.first_row..=data.last_row).rev().filter(|row| !new_rows.contains_key(row));
        let models: Vec<usize> = old_rows.take(MODEL_ROWS).collect();

        let mut copies = Vec::new();
        for col in target.cols {
            let Some((model_row, model)) = workbook.column_formula(sheet, col, &models) else { continue };
            let copy = |row: usize| {
                let key = sheet.key_at(row, col)?;
                let is_replaced = |cell: &Cell| target.replaces_formulas && matches!(cell, Cell::Formula(_));
                if !sheet.cell(key).is_none_or(is_replaced) {
                    return None;
                }
                let text = formula::shift(&model, row as isize - model_row as isize, 0).ok()?;
                let cell = workbook.formula_cell(sheet, key, &text).ok()?;
                Some((shared_key(sheet, key), sheet.with_relative_anchors(&cell, key).unwrap_or(cell)))
            };
            copies.extend(new_rows.iter().filter_map(|(row, author)| Some((copy(*row)?, author))));
        }
        for ((key, cell), author) in copies {
            adjustments.set_cell(workbook, (target.sheet.clone(), key), Some(cell), author);
        }
    }
}

/// The columns of a table whose formulas the late rows lack.
struct ColumnsToFill {
    sheet: SheetId,
    /// All records of the table.
    data: CellRange,
    cols: RangeInclusive<usize>,
    /// True if the late rows have copied an earlier formula.
    replaces_formulas: bool,
}

fn columns_to_fill(
    workbook: &Workbook,
    log: &OperationLog,
    entry: &Entry,
    adjustments: &Adjustments,
) -> Option<ColumnsToFill> {
    if let Operation::FillColumn { cell, replaces_formula } = &entry.operation {
        let sheet = workbook.sheet(&entry.sheet)?;
        let at = sheet.locate_stored(cell)?;
        let mut tables = sheet.tables().iter().filter_map(SheetTable::data_range);
        return Some(ColumnsToFill {
            sheet: entry.sheet.clone(),
            data: tables.find(|data| data.contains((at.row, at.col)))?,
            cols: at.col..=at.col,
            replaces_formulas: *replaces_formula,
        });
    }
    let (sheet, table) = workbook.table(defined_name(log, entry, adjustments)?)?;
    let data = table.data_range()?;
    let cols = data.first_col..=data.last_col;
    Some(ColumnsToFill { sheet: sheet.id().clone(), data, cols, replaces_formulas: false })
}

/// Returns the name that an operation has defined, or its replacement if another user chose it too.
fn defined_name<'a>(
    log: &'a OperationLog,
    entry: &'a Entry,
    adjustments: &'a Adjustments,
) -> Option<&'a str> {
    let Operation::DefineName { name, .. } = &entry.operation else { return None };
    let replacement = adjustments.replacement_names.get(&entry.id).map(String::as_str);
    Some(replacement.or(log.replacement_name(entry.id)).unwrap_or(name))
}
