//! Exports sheets with computed values as CSV and JSON. Numbers have full precision, and dates use ISO 8601.

use rustidocs_sheet::exchange::csv::SparseSheetError;
use rustidocs_sheet::exchange::plain::NumberOrigin;
use rustidocs_sheet::exchange::{csv, json, plain};
use rustidocs_sheet::{Cell, CellKey, Sheet, Workbook};
use shared::limits::CSV_SEPARATOR_BYTES_MAX;

use crate::value::{CalcValue, Values};

/// Returns a sheet's values as CSV, using the given separator.
///
/// # Errors
///
/// Returns [`SparseSheetError`] if the sheet is so sparse that the output would contain too many commas and
/// newlines.
pub fn to_csv(sheet: &Sheet, values: &Values, separator: char) -> Result<String, SparseSheetError> {
    write_csv(sheet, values, separator, &mut { CSV_SEPARATOR_BYTES_MAX })
}

fn write_csv(
    sheet: &Sheet,
    values: &Values,
    separator: char,
    room: &mut usize,
) -> Result<String, SparseSheetError> {
    let filled: Vec<CellKey> = values.cells(sheet.id()).collect();
    csv::write(sheet, &filled, separator, room, |row, col| {
        sheet.key_at(row, col).map_or_else(String::new, |key| csv_field(sheet, values, key))
    })
}

/// Returns a cell as it is exported to CSV, before quoting.
pub fn csv_field(sheet: &Sheet, values: &Values, key: CellKey) -> String {
    match sheet.cell(key) {
        Some(Cell::Number(number)) => plain::text(*number, sheet.number_format(key), NumberOrigin::Given),
        Some(Cell::Text(text)) => csv::escape_formula(String::from(&**text)),
        _ => match values.cell_value(sheet, key) {
            CalcValue::Text(text) => csv::escape_formula(text),
            other => other.to_text(values.number_format(sheet, key).as_deref(), NumberOrigin::Computed),
        },
    }
}

/// Exports all sheets as CSV for the document's readable snapshot. A single sheet is written as plain CSV. If
/// there are several sheets, each starts with a line containing its name, and the sheets are separated by
/// blank lines.
///
/// A sheet that is too sparse is replaced with a one-line notice.
pub fn workbook_to_csv(workbook: &Workbook, values: &Values) -> String {
    let mut room = CSV_SEPARATOR_BYTES_MAX;
    let mut csv = |sheet: &Sheet| {
        write_csv(sheet, values, ',', &mut room)
            .unwrap_or_else(|why| format!("# This sheet was skipped: {why}\n"))
    };
    match workbook.sheets() {
        [sheet] => csv(sheet),
        sheets => {
            let named = sheets.iter().map(|sheet| {
                let mut heading = String::new();
                csv::push_field(&mut heading, &format!("# {}", sheet.name()), ',');
                format!("{heading}\n{}", csv(sheet))
            });
            named.collect::<Vec<_>>().join("\n")
        }
    }
}

/// Returns all sheets as JSON, see [`json::write`].
pub fn to_json(workbook: &Workbook, values: &Values) -> String {
    let value = |sheet: &Sheet, key: CellKey| {
        let value = values.formula_value(sheet.id(), key);
        value.map(|value| value.to_json(values.number_format(sheet, key).as_deref())).unwrap_or_default()
    };
    json::write(workbook, |sheet| values.cells(sheet.id()).collect(), value)
}
