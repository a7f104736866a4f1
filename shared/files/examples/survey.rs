//! Imports a workbook and prints the unsupported features and the formulas whose results differ from the
//! file's cached values. Also draws each chart, and prints whether that succeeded.
//!
//! ```text
//! cargo run --release -p rustidocs-files --example survey -- FILE [DIRECTORY_FOR_CHARTS]
//! ```

use std::error::Error;

use rustidocs_files::{ImportOptions, calculate_values, import::import};
use rustidocs_sheet::data::notes;
use rustidocs_sheet::grid::address::cell_name;
use rustidocs_sheet::{Axis, CellRange, Position, SheetDocument};

fn main() -> Result<(), Box<dyn Error>> {
    let file = std::fs::read(std::env::args().nth(1).ok_or("expected a file path")?)?;
    let imported = import(&file, &ImportOptions::default(), 1)?;
    println!("{}", serde_json::to_string(&imported.losses)?);
    let mut document = SheetDocument::new(2)?;
    document.apply(&imported.updates.iter().map(Vec::as_slice).collect::<Vec<_>>());
    let workbook = document.workbook();
    let computed = std::cell::LazyCell::new(|| calculate_values(workbook));
    let all =
        CellRange::between(Position::default(), Position { row: Axis::Row.count(), col: Axis::Col.count() });
    for sheet in workbook.sheets() {
        for (id, chart) in sheet.charts().filter(|(_, chart)| chart.kind.plots_data()) {
            let svg = computed
                .as_ref()
                .map_err(ToString::to_string)?
                .plot(workbook, sheet, chart)
                .and_then(|plot| plot.svg(false));
            println!("chart\t{}\t{:?}\t{:?}", sheet.name(), chart.title, svg.as_ref().map(drop));
            if let (Ok(svg), Some(directory)) = (svg, std::env::args().nth(2)) {
                std::fs::write(format!("{directory}/{id}.svg"), svg)?;
            }
        }
        for (at, note) in sheet.notes_in(all).into_iter().filter(|(_, note)| note.contains_key("Import")) {
            let computed = computed.as_ref().map_err(ToString::to_string)?;
            let key = sheet.key_at(at.row, at.col).ok_or("a note refers to a missing cell")?;
            let (cell, typed) = (cell_name(at.row, at.col), workbook.input_text(sheet, key));
            println!(
                "{}!{cell}\t{typed:?}\t{:?}\t{:?}",
                sheet.name(),
                computed.cell_value(sheet, key),
                notes::format_note(note)
            );
        }
    }
    Ok(())
}
