//! Reads a file.

use std::collections::BTreeSet;
use std::io::Cursor;

use calamine::{DataRef, Reader, SheetType, SheetVisible, Xlsx, XlsxError};
use rustidocs_sheet::imported_workbook::{ImportedCell, ImportedSheet, ImportedWorkbook};
use rustidocs_sheet::{Locale, Position, Style, Typed};
use shared::limits::{SHEET_CELLS_MAX, SHEETS_MAX};

use super::layout::{self, Layout};
use super::scope::Scope;
use super::shared_formulas::SharedFormulas;
use super::{charts, formula, lists, look, notes, rules};
use crate::losses::{Losses, Lost};
use crate::package::{Package, attribute, damaged};
use crate::{FileError, date_time};

/// Days between the first days of the two calendars that files use.
const DAYS_UNTIL_1904: f64 = 1_462.0;

/// Parts of a file that are not kept, by the beginnings of their paths.
const LOST_PARTS: [(&str, Lost); 3] = [
    ("xl/media/", Lost::Pictures),
    ("xl/pivotTables/pivotTable", Lost::PivotTables),
    ("xl/vbaProject", Lost::Macros),
];

/// Reads a file.
pub(crate) fn read(file: &[u8], locale: &Locale) -> Result<(ImportedWorkbook, Losses), FileError> {
    let mut package = Package::open(file)?;
    let mut losses = Losses::default();
    LOST_PARTS.iter().for_each(|(start, what)| losses.add(*what, package.count(start)));
    let (mut rich_texts, mut is_new) = (0, false);
    package.elements("xl/sharedStrings.xml", |element| {
        match element.local_name().as_ref() {
            "si" => is_new = true,
            "rPr" => rich_texts += usize::from(std::mem::take(&mut is_new)),
            _ => {}
        }
        Ok(())
    })?;
    losses.add(Lost::RichTexts, rich_texts);
    let (main, parts) = sheet_parts(&mut package)?;
    let mut workbook: Xlsx<_> = Xlsx::new(Cursor::new(file)).map_err(refused)?;
    let (mut book, mut fonts, mut all_arrays) = (ImportedWorkbook::default(), BTreeSet::new(), Vec::new());
    let known = workbook.sheets_metadata().to_vec();
    if known.len() > SHEETS_MAX {
        return Err(FileError::TooLarge(format!("it has more than {SHEETS_MAX} sheets")));
    }
    let mut scope = Scope::new(known.iter().map(|sheet| sheet.name.clone()).collect());
    for (place, (sheet, part)) in known.into_iter().zip(parts).enumerate() {
        if sheet.typ != SheetType::WorkSheet {
            continue;
        }
        losses.add(Lost::HiddenSheets, usize::from(sheet.visible != SheetVisible::Visible));
        let mut layout = layout::read(&mut package, &part, &mut losses)?;
        scope.read_tables(&mut package, place, &part)?;
        let notes = notes::read(&mut package, &part, &mut losses)?;
        let is_1904 = workbook.has_1904_epoch();
        let mut reader = workbook.worksheet_cells_reader(&sheet.name).map_err(refused)?;
        if book.styles.is_empty() {
            fonts = other_fonts(reader.styles());
            book.styles = reader.styles().iter().map(|style| look::read(style, locale)).collect();
        }
        let (mut cells, mut shared) = (Vec::new(), SharedFormulas::default());
        while let Some(found) = reader.next_cell_with_formula_metadata().map_err(refused)? {
            if cells.len() >= SHEET_CELLS_MAX {
                return Err(FileError::TooLarge("it has too many cells".to_owned()));
            }
            let at = Position { row: found.pos.0 as usize, col: found.pos.1 as usize };
            let cell = cell(at, found.value, found.formula.and_then(|it| shared.formula(at, it)), is_1904);
            if cell.value != Typed::Nothing || cell.formula.is_some() || shared.is_awaited(at) {
                cells.push(cell);
            }
        }
        losses.add(Lost::Formulas, shared.finish(&mut cells));
        let groups = layout.take_groups(&mut losses);
        let Layout { mut styles, mut lines, merges, frozen, has_rules, has_lists, arrays, .. } = layout;
        all_arrays.push((place, arrays));
        losses.add(Lost::Fonts, usize::from(styles.iter().any(|(_, style)| fonts.contains(style))));
        // Many programs write a style where nothing is special.
        let is_plain = |style: usize| book.styles.get(style).is_none_or(|style| *style == Style::default());
        lines.iter_mut().for_each(|lines| lines.style = lines.style.filter(|style| !is_plain(*style)));
        let has_line_styles = lines.iter().any(|lines| lines.style.is_some());
        styles.retain(|(_, style)| has_line_styles || !is_plain(*style));
        let name = sheet.name;
        let mut sheet = ImportedSheet {
            name,
            cells,
            styles,
            lines,
            groups,
            frozen,
            merges,
            notes,
            ..ImportedSheet::default()
        };
        if has_rules {
            sheet.rules = rules::read(&mut package, &part, &mut losses)?;
        }
        if has_lists {
            sheet.lists = lists::read(&mut package, &part, &mut losses)?;
        }
        sheet.charts = charts::read(&mut package, &part, &sheet, &mut losses)?;
        book.sheets.push(sheet);
    }
    let charts = book.sheets.iter().map(|sheet| sheet.charts.len()).sum();
    losses.add(Lost::Charts, package.count("xl/charts/chart").saturating_sub(charts));
    losses.add(Lost::Tables, scope.tables());
    let (names, others) = scope.define(Scope::read_names(&mut package, &main)?);
    losses.add(Lost::Names, others);
    let (has_values, ranges) = (book.has_values(), formula::names_of_ranges(&names));
    for (sheet, (place, arrays)) in book.sheets.iter_mut().zip(all_arrays) {
        let typed = |stored: &str, at| {
            let typed = scope.typed(stored, (Some(place), Some(at)))?;
            Some(if arrays.has(at) { typed } else { formula::intersected(&typed, &ranges) })
        };
        losses.add(Lost::Formulas, type_formulas(&mut sheet.cells, typed, has_values));
        (sheet.arrays, sheet.dynamic_arrays) =
            (arrays.spill(&mut sheet.cells, &mut losses), arrays.dynamic());
    }
    book.names = names;
    Ok((book, losses))
}

/// Returns the positions of the styles with another font, or another size of letters, than the first one.
fn other_fonts(styles: &[calamine::Style]) -> BTreeSet<usize> {
    let usual = styles.first().and_then(|style| style.font.as_ref());
    let is_other = |style: &calamine::Style| {
        let Some((font, usual)) = style.font.as_ref().zip(usual) else { return false };
        font.name.is_some() && font.name != usual.name || font.size.is_some() && font.size != usual.size
    };
    let others = styles.iter().enumerate().filter(|(_, style)| is_other(style));
    others.map(|(at, _)| at).collect()
}

/// Returns the path of the workbook, and those of the sheets in their order.
fn sheet_parts(package: &mut Package<'_>) -> Result<(String, Vec<String>), FileError> {
    let whole = package.relations("")?;
    let workbook = whole.into_iter().find(|relation| relation.kind == "officeDocument");
    let workbook = workbook.ok_or(FileError::Unknown)?.target;
    let relations = package.relations(&workbook)?;
    let mut parts = Vec::new();
    package.elements(&workbook, |element| {
        if element.local_name().as_ref() == "sheet" {
            let id = attribute(element, "id").unwrap_or_default();
            let part = relations.iter().find(|relation| relation.id == id);
            parts.push(part.map(|relation| relation.target.clone()).unwrap_or_default());
        }
        Ok(())
    })?;
    Ok((workbook, parts))
}

/// Makes a cell from what calamine has read. `has_1904_epoch` tells the calendar of the file.
pub(crate) fn cell(
    at: Position,
    value: DataRef<'_>,
    formula: Option<String>,
    has_1904_epoch: bool,
) -> ImportedCell {
    let shift = if has_1904_epoch { DAYS_UNTIL_1904 } else { 0.0 };
    // A constant error is a formula here.
    let formula = match (&value, formula) {
        (DataRef::Error(error), None) => Some(error.to_string()),
        (_, formula) => formula,
    };
    let value = match value {
        DataRef::Int(number) => Typed::Number(number as f64, None),
        DataRef::Float(number) if number.is_finite() => Typed::Number(number, None),
        DataRef::DateTime(date_time) => {
            // A time without a day is the same in both calendars. People multiply it, to get hours.
            let shift = if date_time.is_duration() || date_time.as_f64() < 1.0 { 0.0 } else { shift };
            Typed::Number(date_time.as_f64() + shift, None)
        }
        DataRef::String(text) => Typed::Text(text),
        DataRef::DateTimeIso(text) | DataRef::DurationIso(text) => date_time::read(text),
        DataRef::SharedString(text) => Typed::Text(text.to_owned()),
        DataRef::Bool(value) => Typed::Bool(value),
        DataRef::Error(error) => Typed::Text(error.to_string()),
        DataRef::Float(_) | DataRef::Empty => Typed::Nothing,
    };
    ImportedCell { at, value, formula }
}

/// Turns the formulas of a sheet into those that people type. Cells that refer to other files keep only their
/// values, if the file has values. Returns their number.
fn type_formulas(
    cells: &mut [ImportedCell],
    typed: impl Fn(&str, Position) -> Option<String>,
    has_values: bool,
) -> usize {
    let mut dropped = 0;
    for cell in cells {
        let Some(stored) = cell.formula.take() else { continue };
        cell.formula = match typed(&stored, cell.at) {
            None if has_values && cell.value != Typed::Nothing => {
                dropped += 1;
                None
            }
            // It shows an error.
            None => Some(format!("={stored}")),
            typed => typed,
        };
    }
    dropped
}

fn refused(error: XlsxError) -> FileError {
    match error {
        XlsxError::Password => FileError::Locked,
        error => damaged(error),
    }
}
