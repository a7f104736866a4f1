//! Reads values, formulas and names from binary Excel files: xlsb, and pre-1997 xls.

use std::collections::BTreeMap;
use std::io::Cursor;

use calamine::{
    CellType, Data, DataRef, Range, Reader, SheetType, SheetVisible, Xls, XlsError, Xlsb, XlsbError,
};
use rustidocs_sheet::exchange::imported_workbook::{ImportedCell, ImportedSheet, ImportedWorkbook};
use rustidocs_sheet::{Locale, Position, Style};
use shared::limits::SHEETS_MAX;

use super::cached_values::mark_formula_lost;
use super::losses::{LossKind, Losses};
use super::package::corrupt_file_error;
use super::xlsx::scope::WorkbookScope;
use super::{FileError, xlsx};

type ReadResult = Result<(ImportedWorkbook, Losses), FileError>;

/// calamine's placeholder for a formula it cannot decode.
const UNDECODED: &str = "Unrecognised formula";

/// Opens an Excel 5 to 2003 file.
pub(super) fn open_xls(file: &[u8]) -> Result<Xls<Cursor<&[u8]>>, FileError> {
    // An encrypted xlsx is also a compound file, containing a stream with this name.
    let encrypted: Vec<u8> = "EncryptedPackage".encode_utf16().flat_map(u16::to_le_bytes).collect();
    Xls::new(Cursor::new(file)).map_err(|error| match error {
        XlsError::Password => FileError::Locked,
        _ if file.windows(encrypted.len()).any(|bytes| bytes == encrypted) => FileError::Locked,
        error => corrupt_file_error(error),
    })
}

/// Reads an Excel 5 or 95 file.
pub(super) fn read_xls(file: &[u8], locale: &Locale) -> ReadResult {
    let workbook = open_xls(file)?;
    let is_1904 = workbook.has_1904_epoch();
    read(workbook, is_1904, locale)
}

/// Reads a binary workbook from Excel 2007 or later.
pub(super) fn read_xlsb(file: &[u8], locale: &Locale) -> ReadResult {
    let refused =
        |error| if let XlsbError::Password = error { FileError::Locked } else { corrupt_file_error(error) };
    let workbook = Xlsb::new(Cursor::new(file)).map_err(refused)?;
    let is_1904 = workbook.has_1904_epoch();
    read(workbook, is_1904, locale)
}

fn read<'f, R>(mut workbook: R, is_1904: bool, locale: &Locale) -> ReadResult
where
    R: Reader<Cursor<&'f [u8]>, Error: std::fmt::Display>,
{
    let (mut book, mut losses) = (ImportedWorkbook::default(), Losses::default());
    losses.add(LossKind::AllButCells, 1);
    let known = workbook.sheets_metadata().to_vec();
    if known.len() > SHEETS_MAX {
        return Err(FileError::TooLarge(format!("it has more than {SHEETS_MAX} sheets")));
    }
    let mut scope = WorkbookScope::new(known.iter().map(|sheet| sheet.name.clone()).collect());
    // calamine does not report which sheet a name belongs to, so names with several definitions are unusable.
    let all = workbook.defined_names();
    let mut meanings: BTreeMap<&str, usize> = BTreeMap::new();
    all.iter().for_each(|(name, _)| *meanings.entry(name).or_default() += 1);
    // The built-in names for filters and print ranges consist of a single control character.
    meanings.retain(|name, _| name.starts_with(|first: char| !first.is_control()));
    let plain = all.iter().filter(|(name, _)| meanings.get(name.as_str()) == Some(&1));
    let (names, others) =
        scope.define(plain.map(|(name, stored)| (name.clone(), None, stored.clone())).collect());
    losses.add(LossKind::Names, others + meanings.values().filter(|count| **count > 1).sum::<usize>());
    book.names = names;
    let date = locale.date_format();
    let formats = [date.clone(), format!("{date} hh:mm"), "[hh]:mm:ss".to_owned()];
    book.styles = formats.map(|format| Style { number_format: Some(format), ..Style::default() }).into();
    for (place, sheet) in known.into_iter().enumerate().filter(|(_, sheet)| sheet.typ == SheetType::WorkSheet)
    {
        let values = workbook.worksheet_range(&sheet.name).map_err(corrupt_file_error)?;
        let (mut cells, mut styles, mut notes) = (BTreeMap::new(), Vec::new(), Vec::new());
        for (at, value) in used_cells(&values) {
            if let Data::DateTime(time) = value {
                let is_length = time.is_duration() || time.as_f64() < 1.0;
                styles.push((at, if is_length { 2 } else { usize::from(time.as_f64().fract() != 0.0) }));
            }
            cells.insert(at, constant_cell(at, value, is_1904));
        }
        // If any formula in an xlsb sheet fails to decode, calamine returns no formulas for that sheet.
        let formulas =
            workbook.worksheet_formula(&sheet.name).inspect_err(|_| losses.add(LossKind::SheetFormulas, 1));
        let formulas = formulas.unwrap_or_default();
        for (at, stored) in used_cells(&formulas) {
            let typed = scope
                .to_input_syntax(&with_function_names(stored), (Some(place), Some(at)))
                .filter(|_| !stored.starts_with(UNDECODED));
            if typed.is_none() {
                mark_formula_lost(at, "Its formula could not be read.", &mut notes, &mut losses);
            }
            let cell: &mut ImportedCell =
                cells.entry(at).or_insert_with(|| xlsx::cell(at, DataRef::Empty, None, false));
            cell.formula = typed;
        }
        let cells = cells.into_values().collect();
        let mut ours = ImportedSheet { name: sheet.name, cells, styles, notes, ..ImportedSheet::default() };
        ours.properties.hidden = sheet.visible != SheetVisible::Visible;
        book.sheets.push(ours);
    }
    Ok((book, losses))
}

/// Returns the non-empty cells of a range with their positions on the sheet.
pub(super) fn used_cells<T: CellType>(range: &Range<T>) -> impl Iterator<Item = (Position, &T)> {
    let (top, left) = range.start().map_or((0, 0), |(top, left)| (top as usize, left as usize));
    range.used_cells().map(move |(row, col, value)| (Position { row: top + row, col: left + col }, value))
}

/// Rewrites calls such as `User(SUMIFS,…)`, the encoding used for functions that are newer than the file
/// format.
fn with_function_names(formula: &str) -> String {
    let named = |code: &str| {
        let mut calls = code.split("User(");
        let start = calls.next().unwrap_or_default().to_owned();
        calls.fold(start, |out, call| {
            match call.split_once(',').filter(|(name, _)| !name.contains(['(', ')'])) {
                Some((name, rest)) if !out.ends_with(char::is_alphanumeric) => format!("{out}{name}({rest}"),
                _ => format!("{out}User({call}"),
            }
        })
    };
    // Every other part is a quoted string.
    let parts = formula
        .split('"')
        .enumerate()
        .map(|(at, part)| if at % 2 == 0 { named(part) } else { part.to_owned() });
    parts.collect::<Vec<_>>().join("\"")
}

/// Converts a cell's value. An error becomes a formula.
pub(super) fn constant_cell(at: Position, value: &Data, is_1904: bool) -> ImportedCell {
    let value = match value {
        Data::Int(number) => DataRef::Int(*number),
        Data::Float(number) => DataRef::Float(*number),
        Data::String(text) => DataRef::SharedString(text),
        Data::DateTimeIso(text) | Data::DurationIso(text) => DataRef::DateTimeIso(text.clone()),
        Data::Bool(value) => DataRef::Bool(*value),
        Data::DateTime(time) => DataRef::DateTime(*time),
        Data::Error(error) => DataRef::Error(error.clone()),
        Data::Empty => DataRef::Empty,
    };
    let cell = xlsx::cell(at, value, None, is_1904);
    ImportedCell { formula: cell.formula.map(|error| format!("={error}")), ..cell }
}
