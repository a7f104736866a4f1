//! Exports sheets with computed values as CSV and JSON for other programs. Numbers have all their digits, and
//! dates follow ISO 8601.

use rustidocs_sheet::exchange::csv::TooSparse;
use rustidocs_sheet::exchange::plain::Origin;
use rustidocs_sheet::exchange::{csv, json};
use rustidocs_sheet::{Cell, CellKey, Sheet, Workbook};
use shared::limits::CSV_SEPARATOR_BYTES_MAX;

use crate::value::{Value, Values};

/// Returns one sheet as CSV, with the values of its cells and this sign between them.
///
/// # Errors
///
/// [`TooSparse`] if the cells are so far apart that the commas and line ends exceed their limit.
pub fn to_csv(sheet: &Sheet, values: &Values, separator: char) -> Result<String, TooSparse> {
    write_csv(sheet, values, separator, &mut { CSV_SEPARATOR_BYTES_MAX })
}

fn write_csv(sheet: &Sheet, values: &Values, separator: char, room: &mut usize) -> Result<String, TooSparse> {
    let value = |key: CellKey| {
        let origin =
            if let Some(Cell::Number(_)) = sheet.cell(key) { Origin::Given } else { Origin::Computed };
        match values.of(sheet, key) {
            Value::Text(text) => csv::escaped(text),
            other => other.to_text(sheet.shown_format(key).as_deref(), origin),
        }
    };
    let filled: Vec<CellKey> = values.cells(sheet.id()).collect();
    csv::write(sheet, &filled, separator, room, |row, col| {
        sheet.key_at(row, col).map_or_else(String::new, value)
    })
}

/// Returns all sheets as CSV. This is the readable snapshot of a document. A single sheet is plain CSV. Of
/// several sheets, each has a line with its name before it, and an empty line between them.
///
/// Sheets whose cells are too far apart are left out. A line says so in their place.
pub fn workbook_to_csv(workbook: &Workbook, values: &Values) -> String {
    let mut room = CSV_SEPARATOR_BYTES_MAX;
    let mut csv = |sheet: &Sheet| {
        write_csv(sheet, values, ',', &mut room)
            .unwrap_or_else(|why| format!("# This sheet is left out: {why}\n"))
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
        let value = values.of_formula(sheet.id(), key);
        value.map(|value| value.to_json(sheet.shown_format(key).as_deref())).unwrap_or_default()
    };
    json::write(workbook, |sheet| values.cells(sheet.id()).collect(), value)
}
