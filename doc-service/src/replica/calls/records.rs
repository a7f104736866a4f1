//! Reads the tables of a workbook, and their records.

use std::collections::{BTreeMap, BTreeSet};

use rustidocs_editor::records::RecordList;
use rustidocs_editor::reference::SheetScope;
use rustidocs_editor::values::CellValue;
use rustidocs_sheet::{CellRange, Position, Sheet, SheetTable, Workbook};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use super::Problem;
use super::call::RecordQuery;
use super::reads::CellReader;
use super::workbook::name;
use crate::store::export::WorkbookState;

/// Default and maximum number of records per page.
const PAGE_RECORDS: usize = 100;
const PAGE_RECORDS_MAX: usize = 1_000;

/// A page of records, from top to bottom.
#[derive(Debug, Serialize, ToSchema)]
pub struct RecordPage {
    /// The column names, from left to right.
    columns: Vec<String>,
    records: Vec<TableRecord>,
    /// The number of matching records on all pages.
    total: usize,
    /// The `from` parameter for the next page, or `null` on the last page.
    next: Option<String>,
}

#[derive(Debug, Serialize, ToSchema)]
struct TableRecord {
    /// Stays the same when rows are sorted, inserted or deleted.
    id: String,
    /// The current row number, starting at 1.
    row: usize,
    #[schema(value_type = BTreeMap<String, CellValue>)]
    fields: BTreeMap<String, Value>,
}

/// The structure of a workbook.
#[derive(Debug, Serialize, ToSchema)]
pub struct WorkbookOutline {
    /// The used range of each sheet, such as `Sheet1!A1:C9`.
    sheets: Vec<String>,
    /// The tables, and the lists of plain cells.
    tables: Vec<TableOutline>,
    /// The defined names and their formulas.
    names: BTreeMap<String, String>,
}

#[derive(Debug, Serialize, ToSchema)]
struct TableOutline {
    /// The name to use in requests. For a list of plain cells, this is the address of its first cell.
    name: String,
    range: String,
    columns: Vec<String>,
    /// The columns whose formulas are filled in automatically.
    calculated: Vec<String>,
}

pub(super) fn outline(workbook: &Workbook) -> WorkbookOutline {
    let describe = |sheet: &Sheet, table: SheetTable| {
        let CellRange { first_row: row, first_col: col, .. } = table.range;
        let is_calculated = |col| {
            workbook.is_column_formula(
                sheet,
                &table,
                Position { row: table.data_range().map_or(row, |it| it.last_row), col },
            )
        };
        TableOutline {
            calculated: table
                .columns
                .iter()
                .zip(col..)
                .filter(|it| is_calculated(it.1))
                .map(|it| it.0.clone())
                .collect(),
            range: name(sheet, table.range),
            name: if table.name.is_empty() {
                name(sheet, CellRange::cell(Position { row, col }))
            } else {
                table.name
            },
            columns: table.columns,
        }
    };
    let (mut sheets, mut tables) = (Vec::new(), Vec::new());
    for sheet in workbook.sheets() {
        let [row, col] = <[usize; 2]>::from(sheet.used_extent()).map(|count| count.saturating_sub(1));
        sheets.push(name(sheet, CellRange::between(Position::default(), Position { row, col })));
        let lists = workbook
            .plain_lists(sheet)
            .into_iter()
            .flatten()
            .filter(|list| sheet.has_header(list.range) && list.range.cell_count() > 1);
        tables.extend(sheet.tables().iter().cloned().chain(lists).map(|table| describe(sheet, table)));
    }
    let names = workbook.names().filter(|(name, _)| workbook.table(name).is_none());
    WorkbookOutline {
        sheets,
        tables,
        names: names.map(|(name, formula)| (name.to_owned(), formula)).collect(),
    }
}

pub(super) fn list(state: &WorkbookState, table: &str, query: RecordQuery) -> Result<RecordPage, Problem> {
    let limit =
        Some(query.limit.unwrap_or(PAGE_RECORDS)).filter(|limit| (1..=PAGE_RECORDS_MAX).contains(limit));
    let limit =
        limit.ok_or_else(|| Problem::invalid(format!("the limit must be from 1 to {PAGE_RECORDS_MAX}")))?;
    let list = RecordList::named(&SheetScope::new(&state.workbook, "")?, table)?;
    let (values, mut rows) = (state.values()?, list.rows().collect::<Vec<_>>());
    if query.filter.len() > list.table.columns.len() {
        return Err(Problem::invalid("the filter has more columns than the table"));
    }
    for (column, wanted) in &query.filter {
        let (index, mut accepted) = (list.index(&values, column)?, BTreeSet::<usize>::new());
        for value in wanted.as_array().map_or(std::slice::from_ref(wanted), Vec::as_slice) {
            let matches =
                list.matches(&index, &CellValue::deserialize(value).map_err(Problem::invalid)?, false);
            if matches.first().is_some_and(|row| !accepted.contains(row)) {
                accepted.extend(matches);
            }
        }
        rows.retain(|row| accepted.contains(row));
    }
    let from = query.from.map_or(Ok(0), |id| list.row(&id))?;
    let page = &rows[rows.partition_point(|row| *row < from)..];
    let (mut cells, mut records) = (CellReader::new(&state.workbook, &values, query.rendering), Vec::new());
    for &row in page.iter().take(limit) {
        let columns = list.table.columns.iter().zip(list.table.range.first_col..);
        let fields = columns.map(|(name, col)| {
            cells.bytes += name.len();
            Ok((name.clone(), cells.read(list.sheet, row, col)?))
        });
        records.push(TableRecord {
            id: list.id(row),
            row: row + 1,
            fields: fields.collect::<Result<_, Problem>>()?,
        });
    }
    Ok(RecordPage {
        records,
        total: rows.len(),
        next: page.get(limit).map(|row| list.id(*row)),
        columns: list.table.columns,
    })
}
