//! Makes the rows that were added to a list part of the table that another user has made of it, and gives
//! them the column formulas that another user has entered.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::Adjustments;
use super::late::{LateWrites, new_record_author};
use super::log::{Operation, OperationLog};
use crate::edit::{MODEL_ROWS, shared_key};
use crate::{Cell, CellRange, SheetTable, Workbook, formula};

/// Extends each new table over the late rows directly below it.
pub(super) fn include_new_rows(
    workbook: &mut Workbook,
    log: &OperationLog,
    late: &LateWrites<'_>,
    adjustments: &mut Adjustments,
) {
    for entry in late.missed_by_cells() {
        let Operation::DefineName { name, .. } = &entry.operation else { continue };
        let replacement = adjustments.replacement_names.get(&entry.id).map(String::as_str);
        let name = replacement.or(log.replacement_name(entry.id)).unwrap_or(name);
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

/// Copies each new column formula into the late rows of its table.
pub(super) fn fill_new_rows(workbook: &mut Workbook, late: &LateWrites<'_>, adjustments: &mut Adjustments) {
    for entry in late.missed_by_cells() {
        let Operation::FillColumn { cell, replaces_formula } = &entry.operation else { continue };
        let Some(sheet) = workbook.sheet(&entry.sheet) else { continue };
        let Some(at) = sheet.locate_stored(cell) else { continue };
        let mut tables = sheet.tables().iter().filter_map(SheetTable::data_range);
        let Some(data) = tables.find(|data| data.contains((at.row, at.col))) else { continue };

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
        let Some((model_row, model)) = workbook.column_formula(sheet, at.col, &models) else { continue };

        let copy = |row: usize| {
            let key = sheet.key_at(row, at.col)?;
            let is_replaced = |cell: &Cell| *replaces_formula && matches!(cell, Cell::Formula(_));
            if !sheet.cell(key).is_none_or(is_replaced) {
                return None;
            }
            let text = formula::shift(&model, row as isize - model_row as isize, 0).ok()?;
            let cell = workbook.formula_cell(sheet, key, &text).ok()?;
            Some((shared_key(sheet, key), sheet.with_relative_anchors(&cell, key).unwrap_or(cell)))
        };
        let copies = Vec::from_iter(new_rows.iter().filter_map(|(row, author)| Some((copy(*row)?, author))));
        for ((key, cell), author) in copies {
            adjustments.set_cell(workbook, (entry.sheet.clone(), key), Some(cell), author);
        }
    }
}
