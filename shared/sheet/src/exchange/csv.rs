//! Sheets as CSV (RFC 4180 with LF). This is the form that `redis-cli GET` prints, and that other programs
//! read and write.
//!
//! Spreadsheet programs compute a field that begins like a formula, also in quotes. So such a text gets an
//! apostrophe in front ([`escaped`]), which our own import takes away again ([`unescaped`]).

use shared::limits::SHEET_CELLS_MAX;

use crate::CellKey;
use crate::workbook::Sheet;

/// The cells are too far apart: nearly all of the CSV would be commas and empty lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("its cells are too far apart for csv")]
pub struct TooSparse;

/// Signs with which a formula begins in Excel or LibreOffice.
const FORMULA_SIGNS: [char; 4] = ['=', '+', '-', '@'];

/// Signs at which programs split a line, whatever the separator of the file is.
const USUAL_SEPARATORS: [char; 3] = [',', ';', '\t'];

/// Returns a text as a field that no program computes.
pub fn escaped(text: String) -> String {
    // Apostrophes of the text itself must come back too.
    if looks_like_formula(text.trim_start_matches('\'')) { format!("'{text}") } else { text }
}

/// Returns the text of a field: the reverse of [`escaped`]. Other apostrophes belong to the text.
pub fn unescaped(field: &str) -> &str {
    field.strip_prefix('\'').filter(|text| looks_like_formula(text.trim_start_matches('\''))).unwrap_or(field)
}

fn looks_like_formula(text: &str) -> bool {
    // Programs may drop these while they read.
    let is_unseen = |c: char| c.is_whitespace() || c.is_control() || c == '\u{feff}';
    text.trim_start_matches(is_unseen).strip_prefix(FORMULA_SIGNS).is_some_and(|rest| !rest.is_empty())
}

/// Writes one sheet as CSV. `value` returns the text of the cell at a row and column. It is called for cells
/// with content, and for the cells in `filled`, into which formulas spilled.
///
/// There is one line per row up to the last row with content. All lines have the same number of fields,
/// unless the cells are far apart.
///
/// `room` is the number of bytes that are left for commas and line ends. All sheets of a document share it.
/// It begins with [`CSV_SEPARATOR_BYTES_MAX`](shared::limits::CSV_SEPARATOR_BYTES_MAX).
///
/// # Errors
///
/// [`TooSparse`] if the cells are so far apart that the commas and line ends exceed their limit.
pub fn write(
    sheet: &Sheet,
    filled: &[CellKey],
    separator: char,
    room: &mut usize,
    value: impl Fn(usize, usize) -> String,
) -> Result<String, TooSparse> {
    let cells = || sheet.cells.keys().chain(filled.iter().copied());
    let (rows, cols) = sheet.reach(cells());
    // The loop visits only existing cells, because a rectangle around two distant cells may have billions.
    let mut cells: Vec<(usize, usize)> = cells().filter_map(|key| sheet.position(key)).collect();
    cells.sort_unstable();
    cells.dedup();
    let is_full = rows.saturating_mul(cols) <= 4 * SHEET_CELLS_MAX;
    let commas = match is_full {
        true => rows * cols.saturating_sub(1),
        false => cells.chunk_by(|one, other| one.0 == other.0).map(|row| row[row.len() - 1].1).sum(),
    };
    // A line without commas has two quotes.
    *room = room.checked_sub(commas + 3 * rows).ok_or(TooSparse)?;
    let cols = if is_full { cols } else { 0 };
    let mut out = String::new();
    let mut cells = cells.into_iter().peekable();
    for row in 0..rows {
        let start = out.len();
        let mut fields = 0;
        while let Some((_, col)) = cells.next_if(|(at, _)| *at == row) {
            push_separators(&mut out, &mut fields, col, separator);
            push_field(&mut out, &value(row, col), separator);
        }
        push_separators(&mut out, &mut fields, cols.saturating_sub(1), separator);
        if out.len() == start {
            // An empty line would not be a record.
            out.push_str("\"\"");
        }
        out.push('\n');
    }
    Ok(out)
}

fn push_separators(out: &mut String, fields: &mut usize, until: usize, separator: char) {
    while *fields < until {
        out.push(separator);
        *fields += 1;
    }
}

/// Writes a field, in quotes if necessary.
pub fn push_field(out: &mut String, field: &str, separator: char) {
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
