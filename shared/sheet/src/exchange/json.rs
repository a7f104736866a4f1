//! JSON export of a workbook: the sheets in order, with non-empty cells keyed by address.

use std::collections::BTreeMap;

use serde::Serialize;

use super::plain::{self, NumberOrigin};
use crate::grid::address::cell_name;
use crate::grid::cell::Cell;
use crate::grid::cell_map::CellKey;
use crate::workbook::{Sheet, Workbook};

#[derive(Serialize)]
struct JsonWorkbook<'a> {
    sheets: Vec<JsonSheet<'a>>,
}

#[derive(Serialize)]
struct JsonSheet<'a> {
    id: &'a str,
    name: &'a str,
    rows: usize,
    cols: usize,
    #[serde(serialize_with = "serialize_by_address")]
    cells: BTreeMap<(usize, usize), JsonCell>,
}

#[derive(Serialize)]
struct JsonCell {
    value: serde_json::Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    formula: Option<String>,
}

/// Returns the workbook as JSON:
/// `{"sheets":[{"id","name","rows","cols","cells":{"A1":{"value","formula"}}}]}`.
/// Only formula cells have a `formula` field. `rows` and `cols`
/// are the row and column counts up to the last used cell. Dates and times are written as strings; see
/// [`plain`].
///
/// `filled` returns the cells of a sheet that have computed values, and `value` returns the computed value of
/// a cell.
pub fn write(
    workbook: &Workbook,
    filled: impl Fn(&Sheet) -> Vec<CellKey>,
    value: impl Fn(&Sheet, CellKey) -> serde_json::Value,
) -> String {
    let sheets = workbook.sheets().iter();
    let sheets = sheets.map(|sheet| sheet_json(workbook, sheet, &filled(sheet), |key| value(sheet, key)));
    let sheets = sheets.collect();
    serde_json::to_string(&JsonWorkbook { sheets }).unwrap_or_default()
}

fn sheet_json<'a>(
    workbook: &'a Workbook,
    sheet: &'a Sheet,
    filled: &[CellKey],
    value: impl Fn(CellKey) -> serde_json::Value,
) -> JsonSheet<'a> {
    let cells = sheet.cells().filter_map(|(key, cell)| {
        let (row, col) = sheet.position(key)?;
        let (value, formula) = match cell {
            Cell::Number(number) => {
                (plain::json(*number, sheet.number_format(key), NumberOrigin::Given), None)
            }
            Cell::Text(text) => (text.to_string().into(), None),
            Cell::Bool(value) => ((*value).into(), None),
            Cell::Formula(_) => (value(key), Some(workbook.input_text(sheet, key))),
        };
        Some(((row, col), JsonCell { value, formula }))
    });
    let beside = filled.iter().filter(|key| sheet.cell(**key).is_none());
    let beside = beside
        .filter_map(|key| Some((sheet.position(*key)?, JsonCell { value: value(*key), formula: None })));
    let (rows, cols) = sheet.extent_of(sheet.cells.keys().chain(filled.iter().copied()));
    JsonSheet { id: sheet.id(), name: sheet.name(), rows, cols, cells: beside.chain(cells).collect() }
}

fn serialize_by_address<S: serde::Serializer>(
    cells: &BTreeMap<(usize, usize), JsonCell>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.collect_map(cells.iter().map(|((row, col), cell)| (cell_name(*row, *col), cell)))
}
