//! Reads the tables of a workbook, and their records.

use std::collections::{BTreeMap, BTreeSet};

use rustidocs_document::api::Page;
use rustidocs_editor::address::qualified;
use rustidocs_editor::pivot::PivotDescription;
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
use crate::store::export::WorkbookState;
use crate::store::paging::PageQuery;

type TableRecordPage = Page<TableRecord>;
type TableOutlinePage = Page<TableOutline>;

/// A page of records, from top to bottom.
#[derive(Debug, Serialize, ToSchema)]
pub struct RecordPage {
    #[serde(flatten)]
    page: TableRecordPage,
    /// The column names, from left to right.
    columns: Vec<String>,
    /// The number of matching records on all pages.
    total: usize,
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

/// A page of a workbook's tables and lists of plain cells, and the rest of its structure.
#[derive(Debug, Serialize, ToSchema)]
pub struct WorkbookOutline {
    /// The used range of each sheet, such as `Sheet1!A1:C9`.
    sheets: Vec<String>,
    /// The tables, and the lists of plain cells.
    #[serde(flatten)]
    page: TableOutlinePage,
    /// The defined names and their formulas.
    names: BTreeMap<String, String>,
    /// The pivot tables.
    pivot_tables: Vec<PivotDescription>,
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

/// Returns true if a table's name could also mean another list, on a sheet with the same name.
fn is_ambiguous(workbook: &Workbook, table: &str) -> bool {
    SheetScope::new(workbook, "").and_then(|scope| RecordList::named(&scope, table)).is_err()
}

/// Returns true if the outline depends on formula results, which determine the sizes of pivot tables.
pub(super) fn outline_needs_values(workbook: &Workbook) -> bool {
    workbook.sheets().iter().any(|sheet| !sheet.pivot_cells().is_empty())
}

pub(super) fn outline(state: &WorkbookState, page: &PageQuery) -> Result<WorkbookOutline, Problem> {
    let workbook = &state.workbook;
    let values = if outline_needs_values(workbook) { state.values()? } else { Default::default() };
    let pivot_tables = PivotDescription::all(workbook, &values);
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
            range: qualified(sheet, table.range),
            name: if table.name.is_empty() {
                qualified(sheet, CellRange::cell(Position { row, col }))
            } else if is_ambiguous(workbook, &table.name) {
                format!("={}", table.name)
            } else {
                table.name
            },
            columns: table.columns,
        }
    };
    let mut sheets = Vec::new();
    let mut tables = Vec::new();
    for sheet in workbook.sheets() {
        let used = values.used_extent(sheet);
        let [row, col] = [used.row, used.col].map(|count| count.saturating_sub(1));
        sheets.push(qualified(sheet, CellRange::between(Position::default(), Position { row, col })));
        let lists = workbook
            .plain_lists(sheet)
            .into_iter()
            .flatten()
            .filter(|list| sheet.has_header(list.range) && list.range.cell_count() > 1);
        tables.extend(sheet.tables().iter().cloned().chain(lists).map(|table| describe(sheet, table)));
    }
    let names = workbook.listed_names().filter(|(name, _)| workbook.table(name).is_none());
    Ok(WorkbookOutline {
        pivot_tables,
        sheets,
        page: page.select_in_order("tables", tables, |table| table.name.clone())?,
        names: names.map(|(name, formula)| (name.to_owned(), formula)).collect(),
    })
}

pub(super) fn list(state: &WorkbookState, table: &str, query: RecordQuery) -> Result<RecordPage, Problem> {
    let list = RecordList::named(&SheetScope::new(&state.workbook, "")?, table)?;
    let values = state.values()?;
    let mut rows = list.rows().collect::<Vec<_>>();
    if query.filter.len() > list.table.columns.len() {
        return Err(Problem::invalid("the filter has more columns than the table"));
    }
    for (column, wanted) in &query.filter {
        let index = list.index(&values, column)?;
        let mut accepted = BTreeSet::<usize>::new();
        for value in wanted.as_array().map_or(std::slice::from_ref(wanted), Vec::as_slice) {
            let matches =
                list.matches(&index, &CellValue::deserialize(value).map_err(Problem::invalid)?, false);
            if matches.first().is_some_and(|row| !accepted.contains(row)) {
                accepted.extend(matches);
            }
        }
        rows.retain(|row| accepted.contains(row));
    }
    let total = rows.len();
    let page = query.page.within(table).select_in_order("records", rows, |row| list.id(*row))?;
    let mut cells = CellReader::new(&state.workbook, &values, query.rendering);
    let mut records = Vec::new();
    for row in page.data {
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
    let page = Page { data: records, next_cursor: page.next_cursor };
    Ok(RecordPage { page, total, columns: list.table.columns })
}
