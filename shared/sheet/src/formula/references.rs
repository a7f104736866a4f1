//! References in a formula that is being typed: the cells that they mean, and their `$`.

use std::ops::Range;

use shared::limits::FORMULA_BYTES_MAX;

use super::convert::store_reference;
use super::scan::{Piece, scan_unfinished};
use crate::grid::address::{Corner, Part, Reference};
use crate::{CellRange, Sheet, SheetId, Workbook};

/// Number of colours for the references of a formula. With more references, the colours repeat.
pub const COLORS: usize = 6;

/// A reference in the text of a formula.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mark {
    /// Its place in the text, bytes.
    pub text: Range<usize>,
    /// Id of the sheet with its cells.
    pub sheet: SheetId,
    /// Its cells.
    pub range: CellRange,
    /// Number of its colour. References to the same cells have the same colour.
    pub color: usize,
}

/// Finds the references of a formula in the sheet `home`. The formula may be unfinished.
pub fn marks(typed: &str, workbook: &Workbook, home: &str) -> Vec<Mark> {
    if !typed.starts_with('=') || typed.len() > FORMULA_BYTES_MAX {
        return Vec::new();
    }
    let (mut marks, mut colors): (Vec<Mark>, usize) = (Vec::new(), 0);
    for (text, piece) in placed(typed) {
        let Piece::Reference { sheet, target, .. } = piece else { continue };
        let sheet = match sheet {
            Some(name) => workbook.sheet_named(&name),
            None => workbook.sheet(home),
        };
        let Some(sheet) = sheet.map(Sheet::id) else { continue };
        let range = CellRange::from(&target);
        let same = marks.iter().find(|mark| mark.range == range && mark.sheet == *sheet);
        let color = same.map_or(colors % COLORS, |mark| mark.color);
        colors += usize::from(same.is_none());
        marks.push(Mark { text, sheet: sheet.clone(), range, color });
    }
    marks
}

/// Changes the `$` of the reference around a byte of the text, as F4 does: `A1` becomes `$A$1`, then `A$1`,
/// `$A1` and `A1` again. Returns the new text, and the byte after the reference.
pub fn toggle_absolute(typed: &str, caret: usize) -> Option<(String, usize)> {
    if !typed.starts_with('=') {
        return None;
    }
    let is_there = |at: &Range<usize>| (at.start..=at.end).contains(&caret);
    let found = placed(typed).find_map(|(at, piece)| match piece {
        Piece::Reference { target, typed, .. } if is_there(&at) => Some((at, target, typed)),
        _ => None,
    });
    let (at, target, reference) = found?;
    let (col, row) = match (target.first.col, target.first.row) {
        (Some(col), Some(row)) => match (col.absolute, row.absolute) {
            (false, false) => (true, true),
            (true, true) => (false, true),
            (false, true) => (true, false),
            (true, false) => (false, false),
        },
        (one, other) => {
            let is_absolute = one.or(other).is_some_and(|part| part.absolute);
            (!is_absolute, !is_absolute)
        }
    };
    let part = |part: Option<Part>, absolute| part.map(|part| Part { absolute, ..part });
    let corner = |corner: Corner| Corner { row: part(corner.row, row), col: part(corner.col, col) };
    let name = reference.rfind('!').map_or(0, |sign| sign + 1);
    let mut out = typed[..at.start + name].to_owned();
    Reference { first: corner(target.first), last: target.last.map(corner) }.write(&mut out);
    let end = out.len();
    out.push_str(&typed[at.end..]);
    Some((out, end))
}

/// Returns true if a formula, given up to the caret, needs an operand next. That is the case after an
/// operator, an opening bracket or a separator, except inside a string.
pub fn expects_operand(formula: &str) -> bool {
    let in_string = formula.matches('"').count() % 2 == 1;
    formula.trim_start().starts_with('=')
        && !in_string
        && formula.trim_end().ends_with(|last| "=(,;+-*/^&<>:{−×÷".contains(last))
}

/// Returns the stored reference to a cell, to a range, or to whole rows or columns. `None` if they are beyond
/// the end of the sheet.
pub fn refer(sheet: &Sheet, range: CellRange, names_sheet: bool, absolute: bool) -> Option<String> {
    refer_with_tag(sheet, range, names_sheet, absolute, sheet.growth_tag(range).as_deref())
}

/// Like [`refer`], with an explicit growth tag.
pub(crate) fn refer_with_tag(
    sheet: &Sheet,
    range: CellRange,
    names_sheet: bool,
    absolute: bool,
    tag: Option<&str>,
) -> Option<String> {
    let whole_cols = range.rows() == sheet.rows().len();
    let whole_rows = !whole_cols && range.cols() == sheet.cols().len();
    let corner = |row, col| Corner {
        row: (!whole_cols).then_some(Part { position: row, absolute }),
        col: (!whole_rows).then_some(Part { position: col, absolute }),
    };
    let target = Reference {
        first: corner(range.first_row, range.first_col),
        last: (range.cells() > 1).then(|| corner(range.last_row, range.last_col)),
    };
    let mut out = String::new();
    store_reference(&mut out, names_sheet.then(|| &**sheet.id()), sheet, &target, tag)?;
    Some(out)
}

/// The pieces of a formula with their places in the text, bytes.
fn placed(typed: &str) -> impl Iterator<Item = (Range<usize>, Piece<'_>)> {
    let mut end = 0;
    scan_unfinished(typed).into_iter().map(move |piece| {
        let start = end;
        end += match &piece {
            Piece::Text(text) => text.len(),
            Piece::Reference { typed, .. } => typed.len(),
        };
        (start..end, piece)
    })
}
