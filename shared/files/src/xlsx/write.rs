//! Writes xlsx files.

use std::collections::{BTreeMap, HashMap};

use rust_xlsxwriter::utility::quote_sheet_name;
use rust_xlsxwriter::{DocProperties, ExcelDateTime, Format, Formula, Note, Worksheet, XlsxError};
use rustidocs_calc::{CalcValue, Values};
use rustidocs_sheet::action::DimensionRange;
use rustidocs_sheet::exchange::imported_workbook::{
    ImportedCell, ImportedDimension, ImportedSheet, ImportedWorkbook,
};
use rustidocs_sheet::formula::convert::push_sheet_name;
use rustidocs_sheet::formula::structured;
use rustidocs_sheet::{Axis, CellInput, CellRange, Position, Sheet, SheetId, Workbook};
use shared::limits::SHEET_CELLS_MAX;

use super::address::corners;
use super::excel_dialect::DefinedNames;
use super::pivot::PivotExport;
use super::rewrite::rewrite_parts;
use super::{
    DIGIT_PIXELS, POINT_PIXELS, THEIR_DIGIT_PIXELS, drawings, excel_dialect, filters, formula, rules,
    settings, styles, tables, validations,
};
use crate::FileError;
use crate::losses::{LossKind, Losses};
use crate::package::corrupt_file_error;

/// Maximum sheet name length in UTF-16 code units.
const NAME_UNITS_MAX: usize = 31;

/// Maximum cell text length in UTF-16 code units.
const TEXT_UNITS_MAX: usize = 32_767;

/// Maximum lengths of a note and its author's name, in UTF-16 code units.
const NOTE_UNITS_MAX: usize = 32_000;
const AUTHOR_UNITS_MAX: usize = 52;

/// Maximum row height in points, and maximum column width in pixels.
const POINTS_MAX: f64 = 409.0;
const WIDTH_PIXELS_MAX: f64 = 1_790.0;

/// The Deflate compression level. At the default level of 6, compression takes a fifth of the export time.
const COMPRESSION_LEVEL: u8 = 2;

/// A marker prepended to string formula results that look like numbers, so that `rust_xlsxwriter` does not
/// write them as numbers. The marker is stripped from the finished file.
const TEXT_MARK: &str = "\u{e0f5}\u{e0f6}";

/// Writes a document. `arrays` contains each sheet's spill ranges.
pub(crate) fn write(
    workbook: &Workbook,
    values: &Values,
    arrays: Vec<Vec<CellRange>>,
) -> Result<(Vec<u8>, Losses), FileError> {
    let mut losses = Losses::default();
    let names = sheet_names(workbook, &mut losses);
    let value = |sheet: &_, key| match values.cell_value(sheet, key) {
        CalcValue::Nothing => CellInput::Nothing,
        CalcValue::Number(number) => CellInput::Number(number, None),
        CalcValue::Text(text) | CalcValue::Error(text) => CellInput::Text(text),
        CalcValue::Bool(value) => CellInput::Bool(value),
    };
    let mut book = ImportedWorkbook::from_workbook(workbook, &names, value, |sheet| {
        values.cells(sheet.id()).filter(|key| sheet.cell(*key).is_none()).collect()
    });
    for (sheet, arrays) in book.sheets.iter_mut().zip(arrays) {
        sheet.arrays = arrays;
    }
    let mut pivots = PivotExport::prepare(&mut book, workbook, values, &mut losses);
    let formats: Vec<Format> = book.styles.iter().map(styles::write).collect();
    let mut ranges = formula::range_names(&book.names);
    ranges.extend(book.sheets.iter().flat_map(|sheet| &sheet.tables).map(|table| table.name.to_uppercase()));
    let definitions = book.names.iter().map(|(name, formula)| (name.to_uppercase(), formula.to_uppercase()));
    let defined = DefinedNames { formulas: definitions.collect(), ranges };
    let mut file = rust_xlsxwriter::Workbook::new();
    // Use the zip epoch instead of the current time, so that identical content produces identical files.
    let created = ExcelDateTime::from_ymd(1980, 1, 1).map_err(corrupt_file_error)?;
    file.set_properties(&DocProperties::new().set_creation_datetime(&created));
    file.set_zip_compression_level(COMPRESSION_LEVEL);
    let mut tables = Tables { workbook, names: &names, plain: Vec::new() };
    for (sheet, own) in book.sheets.iter().zip(workbook.sheets()) {
        losses.add(LossKind::Charts, own.charts().count() - sheet.charts.len());
        let out = file.add_worksheet();
        let printed = ["Print_Area", "Print_Titles"].map(|name| workbook.range_by_name_prefix(own, name));
        settings::write(out, sheet, &book.styles, printed, &mut losses).map_err(corrupt_file_error)?;
        if workbook.first_visible_sheet().is_some_and(|first| first.id() == own.id()) {
            out.set_hidden(false).set_active(true);
        }
        tables.plain.extend(tables::write(out, sheet));
    }
    losses.add(LossKind::Tables, tables.plain.len());
    let (mut has_marks, mut merged) = (false, 0);
    for (sheet, out) in book.sheets.iter().zip(file.worksheets_mut()) {
        let writer = Writer {
            sheet,
            formats: &formats,
            names: &defined,
            tables: &tables,
            losses: &mut losses,
            has_marks: &mut has_marks,
            merged: &mut merged,
        };
        writer.write(out).map_err(corrupt_file_error)?;
        drawings::write(out, sheet, &book, &mut losses);
    }
    let mut formulas = book.sheets.iter().flat_map(|it| &it.cells).filter_map(|it| it.formula.as_ref());
    let has_indirect = !book.names.is_empty() && formulas.any(|it| it.to_uppercase().contains("INDIRECT("));
    for (name, formula) in book
        .names
        .iter()
        .filter(|(name, _)| !name.starts_with("Print_Area") && !name.starts_with("Print_Titles"))
    {
        let Some(translated) = excel_dialect::translate_closed(formula, &defined) else {
            losses.add(LossKind::Names, 1);
            continue;
        };
        let formula = tables.to_file_syntax(&translated, None);
        let is_refused = !formula::is_exportable(&formula) || file.define_name(name, &formula).is_err();
        losses.add_if(LossKind::Names, is_refused);
        // Here, `INDIRECT("Jan!Total")` finds `Total_Jan`. Other apps need a sheet-scoped name.
        for sheet in book.sheets.iter().filter(|_| has_indirect && !is_refused).map(|it| &it.name) {
            let suffix = format!("_{}", sheet.replace(|c: char| !c.is_alphanumeric(), ""));
            let is_taken = |it: &str| {
                workbook.stored_names().any(|(other, _)| other.to_lowercase() == it.to_lowercase())
            };
            if let Some(local) =
                name.strip_suffix(&suffix).filter(|it| !is_taken(it) && workbook.table(it).is_none())
            {
                _ = file.define_name(format!("{}!{local}", quote_sheet_name(sheet)), &formula);
            }
        }
    }
    pivots.add_placeholders(file.worksheets_mut(), &mut losses);
    let bytes = pivots.finish(file.save_to_buffer().map_err(corrupt_file_error)?)?;
    let marks = ("xl/worksheets/", TEXT_MARK, "");
    let bytes = if has_marks { replace_in_parts(&bytes, marks)? } else { bytes };
    // `rust_xlsxwriter` has no setting for iterative calculation.
    let iteration = ("xl/workbook.xml", "<calcPr ", "<calcPr iterate=\"1\" ");
    Ok((if workbook.is_iteration_enabled() { replace_in_parts(&bytes, iteration)? } else { bytes }, losses))
}

/// The tables of the workbook being exported.
struct Tables<'b> {
    workbook: &'b Workbook,
    /// The exported sheet names.
    names: &'b BTreeMap<SheetId, String>,
    /// Names of tables exported as plain ranges.
    plain: Vec<String>,
}

impl Tables<'_> {
    /// Returns the formula of a cell in this row, with table references replaced by addresses.
    fn expand_table_references(&self, formula: &str, row: Option<usize>) -> String {
        let push_name = |out: &mut String, sheet: &Sheet| {
            push_sheet_name(out, self.names.get(sheet.id()).map_or("", String::as_str))
        };
        structured::expand_to_addresses(formula.to_owned(), self.workbook, row, push_name)
    }

    /// Like `with_addresses`, but converts table references to xlsx syntax.
    fn to_file_syntax(&self, formula: &str, row: Option<usize>) -> String {
        structured::replace(formula.to_owned(), |reference| {
            let is_there = |(_, table): &(&Sheet, &rustidocs_sheet::SheetTable)| {
                !self.plain.contains(&table.name) && reference.address(table, row).is_some()
            };
            let whole = reference.to_qualified_string(reference.table, true);
            Some(if self.workbook.table(reference.table).filter(is_there).is_some() {
                whole
            } else {
                self.expand_table_references(&whole, row)
            })
        })
    }
}

/// Returns unique sheet names within the length limit.
fn sheet_names(workbook: &Workbook, losses: &mut Losses) -> BTreeMap<SheetId, String> {
    let mut names: BTreeMap<SheetId, String> = BTreeMap::new();
    for sheet in workbook.sheets() {
        let is_taken = |name: &str| names.values().any(|other| other.to_lowercase() == name.to_lowercase());
        let cut = |units: usize| sanitize_name(sheet.name(), units);
        let mut name = cut(NAME_UNITS_MAX);
        let mut number = 2;
        while is_taken(&name) {
            let ending = format!(" ({number})");
            name = cut(NAME_UNITS_MAX - ending.len()) + &ending;
            number += 1;
        }
        losses.add_if(LossKind::SheetNames, name != sheet.name());
        names.insert(sheet.id().clone(), name);
    }
    names
}

/// Sanitizes and truncates a name for export. Other clients can write any name into the document.
fn sanitize_name(name: &str, units: usize) -> String {
    let name = name.replace(|c: char| c.is_control() || "[]*?:/\\".contains(c), " ");
    let name = truncate_utf16(&name, units).trim_matches(['\'', ' ']);
    if name.is_empty() { "Sheet".to_owned() } else { name.to_owned() }
}

/// Truncates a string to this many UTF-16 code units, which is how xlsx measures length.
fn truncate_utf16(text: &str, units: usize) -> &str {
    let mut end = 0;
    let end = text.char_indices().find(|(_, letter)| {
        end += letter.len_utf16();
        end > units
    });
    end.map_or(text, |(at, _)| &text[..at])
}

struct Writer<'b> {
    sheet: &'b ImportedSheet,
    formats: &'b [Format],
    names: &'b DefinedNames,
    tables: &'b Tables<'b>,
    losses: &'b mut Losses,
    has_marks: &'b mut bool,
    /// Number of merged cells in all sheets so far. Each takes memory, even if it is empty.
    merged: &'b mut usize,
}

impl Writer<'_> {
    fn write(mut self, out: &mut Worksheet) -> Result<(), XlsxError> {
        out.set_name(&self.sheet.name)?;
        // An empty string is a valid result.
        out.set_formula_result_default("");
        // The default xlsx column width is too narrow for a date or a large amount.
        if let Some(last) = self.sheet.cells.iter().map(|cell| cell.at.col).max() {
            let range = DimensionRange { axis: Axis::Col, at: 0, count: last + 1 };
            let size = Some(Axis::Col.default_size());
            self.write_dimensions(out, &ImportedDimension { range, size, hidden: false, style: None })?;
        }
        for lines in &self.sheet.lines {
            self.write_dimensions(out, lines)?;
        }
        self.write_groups(out)?;
        if self.sheet.frozen != Position::default() {
            out.set_freeze_panes(self.sheet.frozen.row as u32, self.sheet.frozen.col as u16)?;
        }
        self.write_notes(out)?;
        filters::write(out, self.sheet, self.losses);
        rules::write(out, &self.sheet.rules, self.losses);
        validations::write(out, &self.sheet.lists, self.losses);
        let styles =
            self.sheet.styles.iter().filter_map(|(at, style)| Some((*at, self.formats.get(*style)?)));
        let styles: BTreeMap<Position, &Format> = styles.collect();
        self.write_merges(out, &styles)?;
        let arrays: HashMap<Position, &CellRange> =
            self.sheet.arrays.iter().map(|range| (range.top_left(), range)).collect();
        // Writing an array formula overwrites the cells in its range, so write those cells afterward.
        let (formulas, others): (Vec<&ImportedCell>, Vec<&ImportedCell>) =
            self.sheet.cells.iter().partition(|cell| arrays.contains_key(&cell.at));
        for cell in formulas.into_iter().chain(others) {
            self.write_cell(out, cell, arrays.get(&cell.at).copied())?;
        }
        for (at, format) in styles {
            out.set_cell_format(at.row as u32, at.col as u16, format)?;
        }
        Ok(())
    }

    fn write_dimensions(&self, out: &mut Worksheet, lines: &ImportedDimension) -> Result<(), XlsxError> {
        let ImportedDimension { range, size, hidden, style } = lines;
        let format = style.and_then(|style| self.formats.get(style));
        if range.axis == Axis::Col {
            let (first, last) = (range.at as u16, (range.at + range.count - 1) as u16);
            if let Some(format) = format {
                out.set_column_range_format(first, last, format)?;
            }
            for col in (first..=last).filter(|_| *hidden || size.is_some()) {
                if let Some(size) = size {
                    let pixels = (size / DIGIT_PIXELS * THEIR_DIGIT_PIXELS).round().min(WIDTH_PIXELS_MAX);
                    out.set_column_width_pixels(col, pixels as u32)?;
                }
                if *hidden {
                    out.set_column_hidden(col)?;
                }
            }
            return Ok(());
        }
        for row in (range.at..range.at + range.count).map(|row| row as u32) {
            if let Some(size) = size {
                out.set_row_height(row, (size / POINT_PIXELS).min(POINTS_MAX))?;
            }
            if let Some(format) = format {
                out.set_row_format(row, format)?;
            }
            if *hidden {
                out.set_row_hidden(row)?;
            }
        }
        Ok(())
    }

    fn write_groups(&self, out: &mut Worksheet) -> Result<(), XlsxError> {
        for (DimensionRange { axis, at, count }, collapsed) in &self.sheet.groups {
            let last = at + count - 1;
            // xlsx stores the collapsed flag on the row or column that follows the group.
            let collapsed = *collapsed && last + 1 < axis.count();
            let (first_row, last_row, first_col, last_col) =
                (*at as u32, last as u32, *at as u16, last as u16);
            match (axis, collapsed) {
                (Axis::Row, false) => out.group_rows(first_row, last_row)?,
                (Axis::Row, true) => out.group_rows_collapsed(first_row, last_row)?,
                (Axis::Col, false) => out.group_columns(first_col, last_col)?,
                (Axis::Col, true) => out.group_columns_collapsed(first_col, last_col)?,
            };
        }
        Ok(())
    }

    fn write_notes(&mut self, out: &mut Worksheet) -> Result<(), XlsxError> {
        for note in &self.sheet.notes {
            let text = truncate_utf16(&note.text, NOTE_UNITS_MAX);
            self.losses.add_if(LossKind::LongTexts, text.len() < note.text.len());
            // The text already includes every author's name.
            let made = Note::new(text)
                .set_author(truncate_utf16(&note.author, AUTHOR_UNITS_MAX))
                .add_author_prefix(false);
            out.insert_note(note.at.row as u32, note.at.col as u16, &made)?;
        }
        Ok(())
    }

    fn write_merges(
        &mut self,
        out: &mut Worksheet,
        styles: &BTreeMap<Position, &Format>,
    ) -> Result<(), XlsxError> {
        let plain = Format::new();
        for range in &self.sheet.merges {
            let merged = self.merged.saturating_add(range.cell_count());
            if merged > SHEET_CELLS_MAX {
                self.losses.add(LossKind::Merges, 1);
                continue;
            }
            *self.merged = merged;
            let format = styles.get(&range.top_left()).copied().unwrap_or(&plain);
            let (first_row, first_col, last_row, last_col) = corners(*range);
            match out.merge_range(first_row, first_col, last_row, last_col, "", format) {
                Ok(_) => {}
                // Two users may have merged the same cells.
                Err(XlsxError::MergeRangeOverlaps(..)) => self.losses.add(LossKind::Merges, 1),
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    fn write_cell(
        &mut self,
        out: &mut Worksheet,
        cell: &ImportedCell,
        array: Option<&CellRange>,
    ) -> Result<(), XlsxError> {
        let (row, col) = (cell.at.row as u32, cell.at.col as u16);
        // Excel treats a file as needing repair if a header differs from its column name.
        let table = self.sheet.tables.iter().find(|table| {
            table.range.first_row == cell.at.row && table.range.contains((cell.at.row, cell.at.col))
        });
        if let Some(name) = table.and_then(|table| table.columns.get(cell.at.col - table.range.first_col)) {
            self.losses.add_if(LossKind::Formulas, cell.formula.is_some());
            return out.write_string(row, col, name).map(drop);
        }
        if let Some(typed) = &cell.formula {
            if let Some((text, is_array)) = self.file_formula(typed, cell.at.row, array.is_some()) {
                let result = self.formula_result(&cell.value);
                let formula = Formula::new(text).set_result(result);
                let (last_row, last_col) =
                    array.map_or((row, col), |range| (range.last_row as u32, range.last_col as u16));
                match is_array {
                    false => out.write_formula(row, col, formula)?,
                    true => out.write_dynamic_array_formula(row, col, last_row, last_col, formula)?,
                };
                return Ok(());
            }
            self.losses.add(LossKind::Formulas, 1);
        }
        match &cell.value {
            CellInput::Number(number, _) => out.write_number(row, col, *number)?,
            CellInput::Bool(value) => out.write_boolean(row, col, *value)?,
            CellInput::Text(text) | CellInput::Formula(text) => {
                let kept = truncate_utf16(text, TEXT_UNITS_MAX);
                self.losses.add_if(LossKind::LongTexts, kept.len() < text.len());
                out.write_string(row, col, kept)?
            }
            CellInput::Nothing => out,
        };
        Ok(())
    }

    /// Returns a cell's formula in file syntax, and whether it must be an array formula. Returns `None` if it
    /// cannot be written.
    fn file_formula(&self, typed: &str, row: usize, fills: bool) -> Option<(String, bool)> {
        let plain = self.tables.expand_table_references(typed, Some(row));
        let translated = excel_dialect::translate(&plain, self.names)?;
        let (text, is_array) =
            formula::to_file_syntax(&translated.text, &self.names.ranges, fills || translated.needs_array)?;

        // Table references are kept unless the formula had to be restructured.
        if plain != typed && text.replace("_xleta.", "").eq_ignore_ascii_case(&plain) {
            let structured = excel_dialect::translate(typed, self.names)?.text;
            return Some((self.tables.to_file_syntax(&structured, Some(row)), is_array));
        }
        Some((text, is_array))
    }

    /// Returns a formula's value in the form `rust_xlsxwriter` expects.
    fn formula_result(&mut self, value: &CellInput) -> String {
        match value {
            CellInput::Nothing => String::new(),
            CellInput::Number(number, _) => number.to_string(),
            CellInput::Bool(true) => "TRUE".to_owned(),
            CellInput::Bool(false) => "FALSE".to_owned(),
            CellInput::Text(text) | CellInput::Formula(text) => {
                let text = truncate_utf16(text, TEXT_UNITS_MAX);
                if text.parse::<f64>().is_err() && !matches!(text, "TRUE" | "FALSE") {
                    return text.to_owned();
                }
                *self.has_marks = true;
                format!("{TEXT_MARK}{text}")
            }
        }
    }
}

/// Replaces a string in every part of a finished file whose path starts with `parts`.
pub(crate) fn replace_in_parts(
    file: &[u8],
    (parts, old, new): (&str, &str, &str),
) -> Result<Vec<u8>, FileError> {
    rewrite_parts(file, parts, |_, xml| xml.replace(old, new))
}
