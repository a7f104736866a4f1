//! Imports a workbook and prints the unsupported features and the formulas whose results differ from the
//! file's cached values.
//!
//! ```text
//! cargo run --release -p rustidocs-files --example survey -- FILE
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
    let (workbook, mut computed) = (document.workbook(), None);
    let all =
        CellRange::between(Position::default(), Position { row: Axis::Row.count(), col: Axis::Col.count() });
    for sheet in workbook.sheets() {
        for (at, note) in sheet.notes_in(all).into_iter().filter(|(_, note)| note.contains_key("Import")) {
            let computed = match &computed {
                Some(computed) => computed,
                None => computed.insert(calculate_values(workbook)?),
            };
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
