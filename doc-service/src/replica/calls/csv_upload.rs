//! Compares an uploaded CSV or TSV file with the sheet that it replaces.
//!
//! These files have no types, so parsing a field that the client has not changed could alter the cell: the
//! text `007` would become a number. It could even alter other cells, because the text `1,5` suggests that
//! `1.234` means 1234. Such fields are therefore not parsed at all.

use std::collections::HashMap;

use rustidocs_calc::Values;
use rustidocs_calc::view::export::csv_field;
use rustidocs_editor::reference::SheetScope;
use rustidocs_editor::values::{CellValue, Rendering};
use rustidocs_files::text::{self, CsvDialect};
use rustidocs_files::{Format, Losses};
use rustidocs_sheet::exchange::csv::push_field;
use rustidocs_sheet::{Cell, Locale, Position};
use serde::Deserialize;

use super::Problem;

/// An uploaded file, split into the fields that differ from the sheet's export and those that do not.
pub(super) struct CsvUpload {
    /// The file with only its changed fields, in UTF-8.
    pub(super) changed: String,
    /// The dialect of `changed`.
    pub(super) dialect: CsvDialect,
    /// The current value of each cell whose field is unchanged, as [`Rendering::Formulas`] reads it.
    pub(super) unchanged: HashMap<(usize, usize), CellValue>,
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

        let mut changed = String::new();
        let mut unchanged = HashMap::new();
        let mut extent = (0, 0);
        let mut written = Position::default();
        for (at, field) in text::fields(&content, separator).map_err(Problem::invalid)? {
            extent = (at.row + 1, extent.1.max(at.col + 1));
            if let Some(value) = unchanged_value(scope, values, at, &field) {
                unchanged.insert((at.row, at.col), value);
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
        Ok(CsvUpload { changed, dialect, unchanged, extent, losses })
    }
}

/// Returns a cell's value if it is not a formula, and is exported as `field`.
fn unchanged_value(scope: &SheetScope<'_>, values: &Values, at: Position, field: &str) -> Option<CellValue> {
    let key = scope.sheet.key_at(at.row, at.col)?;
    if matches!(scope.sheet.cell(key)?, Cell::Formula(_)) || csv_field(scope.sheet, values, key) != field {
        return None;
    }
    CellValue::deserialize(Rendering::Formulas.read(scope, values, key)).ok()
}
