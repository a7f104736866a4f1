//! Links to other workbooks (ECMA-376 part 1, 18.14). A file caches the cells that it reads from them. Each
//! cached sheet becomes a hidden sheet, so formulas such as `[1]Prices!B2*A1` keep working.

use rustidocs_sheet::exchange::imported_workbook::{ImportedCell, ImportedSheet};
use rustidocs_sheet::{CellInput, Position};

use super::scope::WorkbookScope;
use crate::cached_values::error_formula;
use crate::package::{Package, number};

/// Marks the names of these sheets, as in `Prices (link 1)`.
pub(crate) const MARK: &str = " (link ";

/// Maximum number of cached cells that are imported per file.
const CELLS_MAX: usize = 200_000;

/// Reads the link parts, in order, and registers their sheets. Sheets without usable values are skipped.
pub(super) fn read(
    package: &mut Package<'_>,
    parts: &[String],
    scope: &mut WorkbookScope,
) -> Vec<ImportedSheet> {
    let (mut sheets, mut count) = (Vec::new(), 0);
    for (part, link) in parts.iter().zip(1..) {
        let (mut cached, mut current) = (Vec::<(String, Vec<ImportedCell>)>::new(), None::<usize>);
        let read = package.visit_trees_within(
            part,
            "sheetData",
            &["sheetName", "definedName", "cell"],
            |it| match it.name() {
                "sheetName" => cached.push((it.attribute("val").unwrap_or_default(), Vec::new())),
                "definedName" if it.attribute("sheetId").is_some() => {}
                "definedName" => {
                    let [name, cells] = ["name", "refersTo"].map(|key| it.attribute(key).unwrap_or_default());
                    scope.add_linked_name(link, &name, &cells);
                }
                "sheetData" => current = number(&it.start, "sheetId"),
                _ => {
                    count += 1;
                    let text = it.joined_text("v");
                    let value = match it.attribute("t").as_deref() {
                        Some("b") => CellInput::Bool(text == "1"),
                        Some("n") | None => number_or_text(text),
                        _ => CellInput::Text(text),
                    };
                    let at = it
                        .attribute("r")
                        .and_then(|name| Position::from_a1(&name))
                        .filter(|_| count <= CELLS_MAX);
                    if let Some((at, (_, cells))) = at.zip(current.and_then(|index| cached.get_mut(index))) {
                        cells.push(ImportedCell { at, formula: error_formula(&value), value });
                    }
                }
            },
        );
        cached.retain(|(_, cells)| read.is_ok() && count <= CELLS_MAX && !cells.is_empty());
        for (name, cells) in cached {
            let sheet = ImportedSheet { cells, ..scope.hidden_sheet(&format!("{name:.20}{MARK}{link})")) };
            scope.add_link(&format!("[{link}]{name}"), &sheet.name);
            sheets.push(sheet);
        }
    }
    sheets
}

/// Parses a cached value.
pub(super) fn number_or_text(text: String) -> CellInput {
    match text.parse::<f64>() {
        Ok(number) if number.is_finite() => CellInput::Number(number, None),
        _ if text.is_empty() => CellInput::Nothing,
        _ => CellInput::Text(text),
    }
}
