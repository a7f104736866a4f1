//! Finds the cells referenced by a formula that is being edited, and toggles its `$` markers.

use std::ops::Range;

use shared::limits::FORMULA_BYTES_MAX;

use super::convert::store_reference;
use super::scan::{FormulaToken, scan_incomplete};
use crate::grid::address::{AddressPart, Corner, Reference};
use crate::{CellRange, Sheet, SheetId, Workbook};

/// Number of colors used to highlight references. Colors are reused if there are more references than colors.
pub const COLORS: usize = 6;

/// A highlighted reference in formula text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReferenceHighlight {
    /// Byte range in the text.
    pub text: Range<usize>,
    /// Id of the referenced sheet.
    pub sheet: SheetId,
    /// The referenced cells.
    pub range: CellRange,
    /// Color index. References to the same cells share a color.
    pub color: usize,
}

/// Finds the references in a formula, which may be incomplete. `home` is the sheet that contains the formula.
pub fn reference_highlights(typed: &str, workbook: &Workbook, home: &str) -> Vec<ReferenceHighlight> {
    if !typed.starts_with('=') || typed.len() > FORMULA_BYTES_MAX {
        return Vec::new();
    }
    let (mut marks, mut colors): (Vec<ReferenceHighlight>, usize) = (Vec::new(), 0);
    for (text, piece) in tokens_with_spans(typed) {
        let FormulaToken::Reference { sheet, target, .. } = piece else { continue };
        let Some(sheet) = workbook.resolve_sheet(sheet.as_deref(), home).map(Sheet::id) else { continue };
        let range = CellRange::from(&target);
        let same = marks.iter().find(|mark| mark.range == range && mark.sheet == *sheet);
        let color = same.map_or(colors % COLORS, |mark| mark.color);
        colors += usize::from(same.is_none());
        marks.push(ReferenceHighlight { text, sheet: sheet.clone(), range, color });
    }
    marks
}

/// Cycles the `$` markers of the reference at a byte offset, as F4 does: `A1`, `$A$1`, `A$1`, `$A1`, then
/// `A1` again. Returns the new text and the offset after the reference.
pub fn toggle_absolute(typed: &str, caret: usize) -> Option<(String, usize)> {
    if !typed.starts_with('=') {
        return None;
    }
    let is_there = |at: &Range<usize>| (at.start..=at.end).contains(&caret);
    let found = tokens_with_spans(typed).find_map(|(at, piece)| match piece {
        FormulaToken::Reference { target, typed, .. } if is_there(&at) => Some((at, target, typed)),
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
    let part = |part: Option<AddressPart>, absolute| part.map(|part| AddressPart { absolute, ..part });
    let corner = |corner: Corner| Corner { row: part(corner.row, row), col: part(corner.col, col) };
    let name = reference.rfind('!').map_or(0, |sign| sign + 1);
    let mut out = typed[..at.start + name].to_owned();
    Reference { first: corner(target.first), last: target.last.map(corner) }.write(&mut out);
    let end = out.len();
    out.push_str(&typed[at.end..]);
    Some((out, end))
}

/// Returns true if an operand is expected at the caret, which is the case after an operator, opening bracket
/// or separator that is not inside a string.
pub fn expects_operand(formula: &str) -> bool {
    let in_string = formula.matches('"').count() % 2 == 1;
    formula.trim_start().starts_with('=')
        && !in_string
        && formula.trim_end().ends_with(|last| "=(,;+-*/^&<>:{−×÷".contains(last))
}

/// Returns the stored reference to a cell, a range, or entire rows or columns. `None` if out of bounds.
pub fn reference_to(sheet: &Sheet, range: CellRange, names_sheet: bool, absolute: bool) -> Option<String> {
    tagged_reference_to(sheet, range, names_sheet, absolute, sheet.growth_tag(range).as_deref())
}

/// Like [`reference_to`], with an explicit growth tag.
pub(crate) fn tagged_reference_to(
    sheet: &Sheet,
    range: CellRange,
    names_sheet: bool,
    absolute: bool,
    tag: Option<&str>,
) -> Option<String> {
    let whole_cols = range.rows() == sheet.rows().len();
    let whole_rows = !whole_cols && range.cols() == sheet.cols().len();
    let corner = |row, col| Corner {
        row: (!whole_cols).then_some(AddressPart { position: row, absolute }),
        col: (!whole_rows).then_some(AddressPart { position: col, absolute }),
    };
    let target = Reference {
        first: corner(range.first_row, range.first_col),
        last: (range.cell_count() > 1).then(|| corner(range.last_row, range.last_col)),
    };
    let mut out = String::new();
    store_reference(&mut out, names_sheet.then(|| &**sheet.id()), sheet, &target, tag)?;
    Some(out)
}

/// A formula's tokens with their byte ranges.
fn tokens_with_spans(typed: &str) -> impl Iterator<Item = (Range<usize>, FormulaToken<'_>)> {
    let mut end = 0;
    scan_incomplete(typed).into_iter().map(move |piece| {
        let start = end;
        end += match &piece {
            FormulaToken::Text(text) => text.len(),
            FormulaToken::Reference { typed, .. } => typed.len(),
        };
        (start..end, piece)
    })
}
