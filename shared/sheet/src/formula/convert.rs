//! Converts formulas from their typed form to their stored form, and back.

use shared::limits::{FORMULA_STORED_BYTES_MAX, SHEET_COLS_MAX, SHEET_ROWS_MAX};

use super::check::check;
use super::scan::{self, Piece};
use super::stored::{self, StoredCorner, StoredPart, StoredReference};
use super::{FormulaError, REF_ERROR, structured};
use crate::grid::address::{Corner, Part, Reference};
use crate::grid::anchor;
use crate::{Axis, CellRange, Dimension, Position, Sheet, Workbook};

/// Converts a formula that was typed into a sheet to its stored form. Unclosed parentheses are closed. A
/// reference to a missing sheet stays as it was typed.
///
/// # Errors
///
/// [`FormulaError::Beyond`] if a reference leads outside its sheet, [`FormulaError::TooLong`] if the stored
/// form is too long, and the errors of [`shift`].
pub fn store(typed: &str, workbook: &Workbook, sheet: &str) -> Result<String, FormulaError> {
    let open = check(typed)?;
    let mut out = String::with_capacity(typed.len() * 2);
    for piece in scan::scan(typed)? {
        match piece {
            Piece::Text(text) => out.push_str(text),
            Piece::Reference { sheet: name, target, typed } => {
                match sheet_of(workbook, name.as_deref(), sheet) {
                    Some(into) => {
                        let other = (**into.id() != *sheet).then_some(&**into.id());
                        store_reference(&mut out, other, into, &target, None).ok_or(FormulaError::Beyond)?;
                    }
                    None => out.push_str(typed),
                }
            }
        }
    }
    out.extend(std::iter::repeat_n(')', open));
    let out = structured::store(out, workbook, sheet);
    if out.len() > FORMULA_STORED_BYTES_MAX { Err(FormulaError::TooLong) } else { Ok(out) }
}

/// Converts a stored formula to the form that a sheet shows. References have the current addresses of their
/// cells, or `#REF!` if a cell is gone.
pub fn show(stored: &str, workbook: &Workbook, sheet: Option<&str>) -> String {
    show_with(stored, workbook, sheet, |out, sheet| push_sheet_name(out, sheet.name()))
}

/// Like [`show`], but `push_name` writes the names of sheets, including the `!` at the end.
pub fn show_with(
    stored: &str,
    workbook: &Workbook,
    sheet: Option<&str>,
    push_name: impl Fn(&mut String, &Sheet),
) -> String {
    let mut out = String::with_capacity(stored.len());
    let (mut has_heading, mut is_nameless) = (false, false);
    for piece in stored::pieces(stored) {
        if std::mem::take(&mut is_nameless)
            && matches!(piece, stored::Piece::Text(text) if text.starts_with(']'))
        {
            out.push_str(REF_ERROR);
        }
        match piece {
            // The heading replaces the name that the column had.
            stored::Piece::Text(text) if std::mem::take(&mut has_heading) => {
                out.push_str(&text[text.find(']').unwrap_or(0)..])
            }
            stored::Piece::Text(text) => out.push_str(text),
            stored::Piece::Broken => out.push_str(REF_ERROR),
            stored::Piece::Reference(reference) if out.ends_with('[') || out.ends_with("[@") => {
                let heading = reference.sheet.and_then(|id| workbook.sheet(id)).and_then(|into| {
                    let cell = CellRange::from(&shown(into, &reference)?);
                    structured::heading(into, Position { row: cell.first_row, col: cell.first_col })
                });
                has_heading = heading.is_some();
                out.push_str(&heading.unwrap_or_default());
                // Without any name, the brackets would mean the whole table.
                is_nameless = !has_heading;
            }
            stored::Piece::Reference(reference) => {
                let into = reference.sheet.or(sheet).and_then(|id| workbook.sheet(id));
                match into.and_then(|into| Some((into, shown(into, &reference)?))) {
                    Some((into, target)) => {
                        if reference.sheet.is_some() {
                            push_name(&mut out, into);
                        }
                        target.write(&mut out);
                    }
                    None => out.push_str(REF_ERROR),
                }
            }
        }
    }
    out
}

/// Returns the cells of a stored formula that is only a reference with its sheet, such as most names have.
/// `None` if it is something else, or if the cells are gone.
pub fn referred<'w>(stored: &str, workbook: &'w Workbook) -> Option<(&'w Sheet, CellRange)> {
    let pieces = stored::pieces(stored.strip_prefix('=').unwrap_or(stored));
    let [stored::Piece::Reference(reference)] = &pieces[..] else { return None };
    let sheet = workbook.sheet(reference.sheet?)?;
    Some((sheet, CellRange::from(&shown(sheet, reference)?)))
}

/// Returns a shown formula as it reads after it was copied this number of rows down and columns to the right.
/// Parts without `$` move.
///
/// # Errors
///
/// [`FormulaError`] if the formula is too long or nested too deeply, or has a stray closing bracket, an
/// unclosed quote or a reserved character.
pub fn shift(typed: &str, rows: isize, cols: isize) -> Result<String, FormulaError> {
    map_references(typed, |_, target| shifted(target, rows, cols))
}

/// Returns the formula of a file's name as a cell means it. It is written for A1, and its parts without `$`
/// go around the edges of the sheet: the last row means the one above.
///
/// # Errors
///
/// Those of [`shift`].
pub fn seen_from(typed: &str, cell: Position) -> Result<String, FormulaError> {
    let part = |part: Option<Part>, by: usize, max: usize| {
        part.map(
            |part| if part.absolute { part } else { Part { position: (part.position + by) % max, ..part } },
        )
    };
    let corner = |Corner { row, col }| Corner {
        row: part(row, cell.row, SHEET_ROWS_MAX),
        col: part(col, cell.col, SHEET_COLS_MAX),
    };
    map_references(typed, |_, target| {
        Some(Reference { first: corner(target.first), last: target.last.map(corner) })
    })
}

/// Adds `$` before every row and column of a shown formula.
///
/// # Errors
///
/// [`FormulaError`] if the formula is too long or nested too deeply, or has a stray closing bracket, an
/// unclosed quote or a reserved character.
pub fn absolute(typed: &str) -> Result<String, FormulaError> {
    let part = |part: Option<Part>| part.map(|part| Part { absolute: true, ..part });
    let corner = |corner: Corner| Corner { row: part(corner.row), col: part(corner.col) };
    map_references(typed, |_, target| {
        Some(Reference { first: corner(target.first), last: target.last.map(corner) })
    })
}

/// Returns a shown formula with other references. `map` gets the name of the sheet, if the reference has one.
/// For `None` the formula gets `#REF!`.
pub(crate) fn map_references(
    typed: &str,
    map: impl Fn(Option<&str>, &Reference) -> Option<Reference>,
) -> Result<String, FormulaError> {
    check(typed)?;
    let mut out = String::with_capacity(typed.len());
    for piece in scan::scan(typed)? {
        match piece {
            Piece::Text(text) => out.push_str(text),
            Piece::Reference { sheet, target, .. } => match map(sheet.as_deref(), &target) {
                Some(target) => {
                    if let Some(name) = sheet {
                        push_sheet_name(&mut out, &name);
                    }
                    target.write(&mut out);
                }
                None => out.push_str(REF_ERROR),
            },
        }
    }
    Ok(out)
}

fn sheet_of<'w>(workbook: &'w Workbook, name: Option<&str>, here: &str) -> Option<&'w Sheet> {
    name.map_or_else(|| workbook.sheet(here), |name| workbook.sheet_named(name))
}

/// Replaces references in a stored formula with the texts that `replace` returns. `None` if it replaces none,
/// or if the result would be too long.
pub(crate) fn replace_references(
    formula: &str,
    mut replace: impl FnMut(&StoredReference<'_>) -> Option<String>,
) -> Option<String> {
    let (mut out, mut changed) = (String::with_capacity(formula.len()), false);
    for piece in stored::pieces(formula) {
        match piece {
            stored::Piece::Text(text) => out.push_str(text),
            stored::Piece::Broken => out.push_str(REF_ERROR),
            stored::Piece::Reference(reference) => match replace(&reference) {
                Some(text) => {
                    out.push_str(&text);
                    changed = true;
                }
                None => reference.write(&mut out),
            },
        }
    }
    (changed && out.len() <= FORMULA_STORED_BYTES_MAX).then_some(out)
}

/// Writes the stored form of an address. A range of several rows gets the growth tag, if there is one.
/// Returns `None` if the address is outside the sheet.
pub(crate) fn store_reference(
    out: &mut String,
    sheet_id: Option<&str>,
    sheet: &Sheet,
    target: &Reference,
    tag: Option<&str>,
) -> Option<()> {
    let (first, last) = (target.first, target.last.unwrap_or(target.first));
    let anchors = |axis, ends: Option<(Part, Part)>, column: &str| match ends {
        Some((one, other)) => sheet.dimension(axis).anchors(one.position, other.position, column),
        None => Some(Default::default()),
    };
    let cols = anchors(Axis::Col, first.col.zip(last.col), "")?;
    let mut rows = anchors(Axis::Row, first.row.zip(last.row), &cols[0])?;
    if let Some(tag) = tag.filter(|_| rows[0] != rows[1]) {
        rows[1] = anchor::with_tag(&rows[1], tag).into();
    }
    let corner = |corner: Corner, end: usize| StoredCorner {
        row: corner.row.map(|part| StoredPart { id: &rows[end], absolute: part.absolute }),
        col: corner.col.map(|part| StoredPart { id: &cols[end], absolute: part.absolute }),
    };
    StoredReference {
        sheet: sheet_id,
        first: corner(first, 0),
        last: target.last.map(|last| corner(last, 1)),
    }
    .write(out);
    Some(())
}

/// Returns the current address of a stored reference.
pub(crate) fn shown(sheet: &Sheet, reference: &StoredReference<'_>) -> Option<Reference> {
    let (first, last) = (reference.first, reference.last.unwrap_or(reference.first));
    let (first_row, last_row) = span(sheet.rows(), first.row.zip(last.row), reference.column())?;
    let (first_col, last_col) = span(sheet.cols(), first.col.zip(last.col), "")?;
    Some(Reference {
        first: Corner { row: first_row, col: first_col },
        last: reference.last.map(|_| Corner { row: last_row, col: last_col }),
    })
}

/// Returns the ends of a range on one axis, the lower one first. Both are `None` for the whole axis.
fn span(
    lines: &Dimension,
    ends: Option<(StoredPart<'_>, StoredPart<'_>)>,
    column: &str,
) -> Option<(Option<Part>, Option<Part>)> {
    let Some((one, other)) = ends else { return Some((None, None)) };
    let [one_line, other_line] = lines.resolve(one.id, other.id, column)?;
    let part = |position, absolute| Some(Part { position, absolute });
    if one_line == other_line {
        let position = lines.position(one_line)?;
        return Some((part(position, one.absolute), part(position, other.absolute)));
    }
    let (first, last) = lines.span(one_line, other_line)?;
    let (one, other) = if lines.comes_before(other_line, one_line) { (other, one) } else { (one, other) };
    Some((part(first, one.absolute), part(last, other.absolute)))
}

pub(crate) fn shifted(target: &Reference, rows: isize, cols: isize) -> Option<Reference> {
    let part = |part: Option<Part>, by: isize, max: usize| match part {
        Some(part) if !part.absolute => {
            let position = part.position.checked_add_signed(by).filter(|position| *position < max)?;
            Some(Some(Part { position, ..part }))
        }
        part => Some(part),
    };
    let corner = |corner: Corner| {
        Some(Corner {
            row: part(corner.row, rows, SHEET_ROWS_MAX)?,
            col: part(corner.col, cols, SHEET_COLS_MAX)?,
        })
    };
    let last = match target.last {
        Some(last) => Some(corner(last)?),
        None => None,
    };
    Some(Reference { first: corner(target.first)?, last })
}

/// Writes the name of a sheet as it stands before an address: in quotes if it needs them, and with `!`.
pub fn push_sheet_name(out: &mut String, name: &str) {
    let plain = name.starts_with(|c: char| c.is_alphabetic() || c == '_')
        && name.chars().all(|c| c.is_alphanumeric() || c == '_')
        && Reference::read(name).is_none()
        && !name.eq_ignore_ascii_case("true")
        && !name.eq_ignore_ascii_case("false");
    if plain {
        out.push_str(name);
    } else {
        out.push('\'');
        out.push_str(&name.replace('\'', "''"));
        out.push('\'');
    }
    out.push('!');
}
