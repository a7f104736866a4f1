//! Reads OpenDocument spreadsheets as written by LibreOffice (ODF 1.2). calamine reads the values and
//! formulas, `styles` reads the styles, `names` reads the defined names, and `layout` reads everything else.
//! `content` reports what is not imported.

use std::collections::{BTreeMap, HashMap};
use std::io::Cursor;

use calamine::{Ods, OdsError, Reader, SheetVisible};
use rustidocs_sheet::exchange::imported_workbook::{ImportedCell, ImportedSheet, ImportedWorkbook};
use rustidocs_sheet::{CellInput, Locale, Position, Style};
use shared::limits::FILE_BYTES_MAX;

use super::FileError;
use super::cached_values::replace_with_value;
use super::losses::{LossKind, Losses};
use super::package::{Package, corrupt_file_error};
use super::xlsx::formula::{add_implicit_intersection, range_names};
use super::xlsx::scope::WorkbookScope;
use crate::binary::{constant_cell, used_cells};

mod content;
mod layout;
mod names;
mod styles;
#[cfg(test)]
mod tests;

/// Builds a file that calamine reads correctly. It requires the `mimetype` part, which is optional.
fn repackage(package: &mut Package<'_>) -> Result<Vec<u8>, FileError> {
    const MANIFEST: &str = "META-INF/manifest.xml";
    let manifest = package.bytes(MANIFEST, FILE_BYTES_MAX)?.unwrap_or_default();
    let parts = [
        ("mimetype", &b"application/vnd.oasis.opendocument.spreadsheet"[..]),
        (MANIFEST, &manifest),
        ("content.xml", &content::clean(package)?),
    ];
    crate::prose::zip(parts.map(|(path, bytes)| (path.to_owned(), bytes)))
}

/// Reads a file.
pub(super) fn read(file: &[u8], locale: &Locale) -> Result<(ImportedWorkbook, Losses), FileError> {
    // Opening the package checks its unpacked size.
    let mut package = Package::open(file)?;
    let (mut book, mut losses) = (ImportedWorkbook::default(), Losses::default());
    losses.add(LossKind::Pictures, package.count("Pictures/"));
    losses.add(
        LossKind::Charts,
        package.paths("Object ").iter().filter(|path| path.ends_with("/content.xml")).count(),
    );
    let needs_cleaning = content::count_losses(&mut package, &mut losses)?;
    let mut layouts = layout::read(&mut package, locale, &mut book.styles, &mut losses)?;
    let file = if package.contains("mimetype") && !needs_cleaning { file } else { &repackage(&mut package)? };
    let mut workbook: Ods<_> = Ods::new(Cursor::new(file)).map_err(to_file_error)?;
    let mut scope = WorkbookScope::new(workbook.sheet_names());
    let (names, others) = scope.define(names::read(&mut package, &mut losses)?);
    let ranges = range_names(&names);
    book.names = names;
    losses.add(LossKind::Names, others);
    for (sheet, number) in workbook.sheets_metadata().to_vec().into_iter().zip(0..) {
        let values = workbook.worksheet_range(&sheet.name).map_err(to_file_error)?;
        let formulas = workbook.worksheet_formula(&sheet.name).map_err(to_file_error)?;
        let mut cells: BTreeMap<Position, ImportedCell> = BTreeMap::new();
        let (mut layout, arrays) = layouts.remove(&sheet.name).unwrap_or_default();
        layout.properties.hidden = sheet.visible != SheetVisible::Visible;
        let own: HashMap<Position, usize> = layout.styles.iter().copied().collect();
        for (at, value) in used_cells(&values) {
            let ImportedCell { value, formula, .. } = constant_cell(at, value, false);
            let style = own.get(&at).and_then(|style| book.styles.get(*style));
            if let (CellInput::Number(_, Some(format)), None) =
                (&value, style.and_then(|style| style.number_format.as_ref()))
            {
                let format = format.replace("yyyy-mm-dd", &locale.date_format());
                let style = Style { number_format: Some(format), ..style.cloned().unwrap_or_default() };
                let known = book.styles.iter().position(|known| *known == style);
                layout.styles.push((at, known.unwrap_or(book.styles.len())));
                book.styles.extend(known.is_none().then_some(style));
            }
            cells.insert(at, ImportedCell { at, value, formula });
        }
        for (at, formula) in used_cells(&formulas) {
            let cell =
                cells.entry(at).or_insert(ImportedCell { at, value: CellInput::Nothing, formula: None });
            let plain = convert_formula(formula)
                .and_then(|typed| scope.to_input_syntax(&typed, (Some(number), Some(at))));
            cell.formula = plain.map(|plain| {
                if arrays.contains(at) { plain } else { add_implicit_intersection(&plain, &ranges) }
            });
            if cell.formula.is_none() {
                replace_with_value(cell, formula.trim_start_matches("of:"), &mut layout.notes, &mut losses);
            }
        }
        let mut sheet = ImportedSheet { name: sheet.name, cells: cells.into_values().collect(), ..layout };
        arrays.clear_spill_ranges(&mut sheet, &mut losses);
        book.sheets.push(sheet);
    }
    losses.add_if(LossKind::SheetRanges, scope.has_sheet_ranges.get());
    Ok((book, losses))
}

/// Converts a formula such as `of:=SUM([.A1:.B2];1)`. Returns `None` if it refers to another file.
fn convert_formula(formula: &str) -> Option<String> {
    let (_, mut rest) = formula.split_once('=')?;
    let mut out = String::from("=");
    let (mut is_quoted, mut braces) = (false, 0);
    while let Some(c) = rest.chars().next() {
        // Nonstandard functions have a vendor prefix.
        if let Some(after) = rest.strip_prefix("COM.MICROSOFT.").filter(|_| !is_quoted) {
            rest = after;
            continue;
        }
        rest = &rest[c.len_utf8()..];
        match c {
            '"' => is_quoted = !is_quoted,
            '[' if !is_quoted => {
                let end = rest.find(']')?;
                out.push_str(&convert_reference(&rest[..end])?);
                rest = &rest[end + 1..];
                continue;
            }
            '{' if !is_quoted => braces += 1,
            '}' if !is_quoted => braces -= 1,
            _ => {}
        }
        out.push(match c {
            // In an array constant, `;` separates columns and `|` separates rows.
            ';' if !is_quoted => ',',
            '|' if !is_quoted && braces > 0 => ';',
            c => c,
        });
    }
    Some(out)
}

/// Converts a reference such as `.A1`, `$Sheet2.A1:.B2` or `'It''s'.A1`.
fn convert_reference(text: &str) -> Option<String> {
    fn split(corner: &str) -> Option<(&str, &str)> {
        let (sheet, cell) = corner
            .rsplit_once('.')
            .filter(|(sheet, _)| !sheet.contains("'#") && !sheet.ends_with("#REF!"))?;
        Some((sheet.trim_start_matches('$').trim_matches('\''), cell))
    }
    if text.starts_with('#') {
        return Some("#REF!".to_owned());
    }
    let (sheets, cells) = match split_corners(text).into_iter().map(split).collect::<Option<Vec<_>>>()?[..] {
        [(sheet, cell)] => (sheet.to_owned(), cell.to_owned()),
        [(sheet, first), (other, last)] if other.is_empty() || other == sheet => {
            (sheet.to_owned(), format!("{first}:{last}"))
        }
        [(sheet, first), (other, last)] if !sheet.is_empty() => {
            (format!("{sheet}:{other}"), format!("{first}:{last}"))
        }
        _ => return None,
    };
    Some(if sheets.is_empty() { cells } else { format!("'{sheets}'!{cells}") })
}

/// Splits a range reference at the colon, ignoring any colons inside quotes.
fn split_corners(text: &str) -> Vec<&str> {
    let mut is_quoted = false;
    text.split(|c| {
        is_quoted ^= c == '\'';
        c == ':' && !is_quoted
    })
    .collect()
}

fn to_file_error(error: OdsError) -> FileError {
    if let OdsError::Password = error { FileError::Locked } else { corrupt_file_error(error) }
}
