//! CSV serialization for sheets (RFC 4180 with LF line endings). Used for `redis-cli GET` output and for
//! exchanging data with other apps.
//!
//! Spreadsheet apps evaluate any field that looks like the start of a formula, even if it is quoted. Such
//! text is prefixed with an apostrophe ([`escape_formula`]), which our importer strips
//! ([`unescape_formula`]).

use shared::limits::SHEET_CELLS_MAX;

use crate::CellKey;
use crate::workbook::Sheet;

/// The error returned when a sheet is so sparse that its CSV would consist almost entirely of commas and
/// empty lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the data spans too many rows and columns for CSV")]
pub struct SparseSheetError;

/// Characters that start a formula in Excel or LibreOffice.
const FORMULA_SIGNS: [char; 4] = ['=', '+', '-', '@'];

/// Characters that other apps treat as field separators, regardless of the file's delimiter.
const USUAL_SEPARATORS: [char; 3] = [',', ';', '\t'];

/// Escapes text so that no app evaluates it as a formula.
pub fn escape_formula(text: String) -> String {
    // Apostrophes that are part of the text must round-trip too.
    if looks_like_formula(text.trim_start_matches('\'')) { format!("'{text}") } else { text }
}

/// Reverses [`escape_formula`]. Any other apostrophes are part of the text.
pub fn unescape_formula(field: &str) -> &str {
    field.strip_prefix('\'').filter(|text| looks_like_formula(text.trim_start_matches('\''))).unwrap_or(field)
}

fn looks_like_formula(text: &str) -> bool {
    // Other apps may strip these characters on import.
    let is_unseen = |c: char| c.is_whitespace() || c.is_control() || c == '\u{feff}';
    text.trim_start_matches(is_unseen).strip_prefix(FORMULA_SIGNS).is_some_and(|rest| !rest.is_empty())
}

/// Writes one sheet as CSV. `value` returns the text at a row and column. It is called for non-empty cells
/// and for the spilled cells in `filled`.
///
/// Writes one line per row, up to the last non-empty row. All lines have the same number of fields unless the
/// sheet is sparse.
///
/// `room` is the remaining byte budget for commas and newlines, which is shared by all sheets in a document.
/// Its initial value is [`CSV_SEPARATOR_BYTES_MAX`](shared::limits::CSV_SEPARATOR_BYTES_MAX).
///
/// # Errors
///
/// Fails with [`SparseSheetError`] if the cells are so far apart that commas and newlines exceed the budget.
pub fn write(
    sheet: &Sheet,
    filled: &[CellKey],
    separator: char,
    room: &mut usize,
    value: impl Fn(usize, usize) -> String,
) -> Result<String, SparseSheetError> {
    // Visit only existing cells: the bounding box of two distant cells can contain billions.
    let keys = sheet.cells.keys().chain(filled.iter().copied());
    let mut cells: Vec<(usize, usize)> = keys.filter_map(|key| sheet.position(key)).collect();
    cells.sort_unstable_by_key(|&(row, col)| (row as u64) << 32 | col as u64);
    cells.dedup();
    let (rows, cols) = cells.iter().fold((0, 0), |(_, cols), (row, col)| (row + 1, cols.max(col + 1)));
    let is_full = rows.saturating_mul(cols) <= 4 * SHEET_CELLS_MAX;
    let commas = match is_full {
        true => rows * cols.saturating_sub(1),
        false => cells.chunk_by(|one, other| one.0 == other.0).map(|row| row[row.len() - 1].1).sum(),
    };
    // Allow for the two quote characters written on an otherwise empty line.
    *room = room.checked_sub(commas + 3 * rows).ok_or(SparseSheetError)?;
    let cols = if is_full { cols } else { 0 };
    let mut out = String::new();
    let mut cells = cells.into_iter().peekable();
    for row in 0..rows {
        let start = out.len();
        let mut fields = 0;
        while let Some((_, col)) = cells.next_if(|(at, _)| *at == row) {
            out.extend((fields..col).map(|_| separator));
            fields = col;
            push_field(&mut out, &value(row, col), separator);
        }
        out.extend((fields + 1..cols).map(|_| separator));
        if out.len() == start {
            // An empty line would not be parsed as a record.
            out.push_str("\"\"");
        }
        out.push('\n');
    }
    Ok(out)
}

/// Writes a field, quoting it if necessary.
pub fn push_field(out: &mut String, field: &str, separator: char) {
    if field.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return out.push_str(field);
    }
    let hides_formula = field.split(USUAL_SEPARATORS).skip(1).any(looks_like_formula);
    let has_spaces = field.starts_with(' ') || field.ends_with(' ');
    if field.contains([separator, '"', '\n', '\r']) || has_spaces || hides_formula {
        out.push('"');
        out.push_str(&field.replace('"', "\"\""));
        out.push('"');
    } else {
        out.push_str(field);
    }
}
