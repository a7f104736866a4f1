//! Compares an uploaded CSV or TSV file with the sheet that it replaces.
//!
//! These files have no types, so parsing a field that the client has not changed could alter the cell: the
//! text `007` would become a number. It could even alter other cells, because the text `1,5` suggests that
//! `1.234` means 1234. Such fields are therefore not parsed at all. Neither are codes, which can only be
//! recognized in the whole file, nor fields whose cells are formatted as text.

use std::collections::{HashMap, HashSet};

use rustidocs_calc::Values;
use rustidocs_calc::view::export::csv_field;
use rustidocs_editor::reference::SheetScope;
use rustidocs_editor::values::{CellValue, Rendering};
use rustidocs_files::text::{self, CodeColumns, CsvDialect};
use rustidocs_files::{Format, Losses};
use rustidocs_sheet::exchange::csv::{push_field, unescape_formula};
use rustidocs_sheet::{Cell, Locale, Position, Sheet, Workbook, is_text_format};
use serde::Deserialize;

use super::Problem;

/// An uploaded file, split into the fields that need to be parsed and those that do not.
pub(super) struct CsvUpload {
    /// The file with only the changed fields that need to be parsed, in UTF-8.
    pub(super) changed: String,
    /// The dialect of `changed`.
    pub(super) dialect: CsvDialect,
    /// The value for each of the other fields, in the form of [`Rendering::Formulas`].
    pub(super) verbatim: HashMap<(usize, usize), CellValue>,
    /// The number of rows and columns in the file.
    pub(super) extent: (usize, usize),
    /// The characters that could not be decoded.
    pub(super) losses: Losses,
}

impl CsvUpload {
    /// Compares a file with a sheet. A formula's result never counts as unchanged: the formula could have
    /// another result once the file's other values are entered.
    pub(super) fn new(
        format: Format,
        file: &[u8],
        locale: &Locale,
        scope: &SheetScope<'_>,
        values: &Values,
    ) -> Result<CsvUpload, Problem> {
        let mut dialect = text::guess_dialect(file, locale);
        if format == Format::Tsv {
            dialect.separator = '\t';
        }
        let separator = dialect.separator;
        let (content, losses) = text::decode(file, &dialect);

        let fields = text::fields(&content, separator).map_err(Problem::invalid)?;
        let codes = CodeColumns::find(&fields);

        let mut verbatim = HashMap::new();
        let mut numeric_columns = HashSet::new();
        for (at, field) in &fields {
            let Some(value) = unchanged_value(scope, values, *at, field) else { continue };
            if matches!(value, CellValue::Number(_)) {
                numeric_columns.insert(at.col);
            }
            verbatim.insert((at.row, at.col), value);
        }

        let mut changed = String::new();
        let mut extent = (0, 0);
        let mut written = Position::default();
        for (at, field) in fields {
            extent = (at.row + 1, extent.1.max(at.col + 1));
            if verbatim.contains_key(&(at.row, at.col)) {
                continue;
            }
            if has_text_format(scope.sheet, at) {
                verbatim.insert((at.row, at.col), CellValue::Text(unescape_formula(&field).to_owned()));
                continue;
            }
            // If a sheet stores its codes as numbers, new ones must match. But `1.10` would lose a digit.
            let joins_numbers = numeric_columns.contains(&at.col) && field.parse::<u64>().is_ok();
            if codes.is_code(at.col, &field) && !joins_numbers {
                verbatim.insert((at.row, at.col), CellValue::Text(format!("'{}", unescape_formula(&field))));
                continue;
            }
            if at.row > written.row {
                changed.extend(std::iter::repeat_n('\n', at.row - written.row));
                written.col = 0;
            }
            changed.extend(std::iter::repeat_n(separator, at.col - written.col));
            push_field(&mut changed, &field, separator);
            written = at;
        }

        let decimal = if *locale == Locale::default() {
            text::detect_decimal(&changed, separator, locale)
        } else {
            locale.decimal
        };
        let dialect = CsvDialect { encoding: "UTF-8".to_owned(), separator, decimal };
        Ok(CsvUpload { changed, dialect, verbatim, extent, losses })
    }
}

/// Returns what to type to copy a cell of the parsed file into a cell that is not formatted as text.
pub(super) fn parsed_input(workbook: &Workbook, sheet: &Sheet, at: Position) -> CellValue {
    let input = sheet.key_at(at.row, at.col).map(|key| workbook.input_text(sheet, key)).unwrap_or_default();
    // The format is not copied, so without an apostrophe this text could become a number or a formula.
    let is_text = matches!(sheet.cell_at(at.row, at.col), Some(Cell::Text(_)));
    CellValue::Text(if is_text && has_text_format(sheet, at) { format!("'{input}") } else { input })
}

fn has_text_format(sheet: &Sheet, at: Position) -> bool {
    is_text_format(sheet.key_at(at.row, at.col).and_then(|key| sheet.number_format(key)))
}

/// Returns a cell's value if it is not a formula, and is exported as `field`.
fn unchanged_value(scope: &SheetScope<'_>, values: &Values, at: Position, field: &str) -> Option<CellValue> {
    let key = scope.sheet.key_at(at.row, at.col)?;
    if matches!(scope.sheet.cell(key)?, Cell::Formula(_)) || csv_field(scope.sheet, values, key) != field {
        return None;
    }
    CellValue::deserialize(Rendering::Formulas.read(scope, values, key)).ok()
}
