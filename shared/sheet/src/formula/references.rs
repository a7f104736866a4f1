//! References in a formula that is being typed: the cells that they mean, and their `$`.

use std::ops::Range;

use shared::limits::FORMULA_BYTES_MAX;

use super::scan::{Piece, scan_unfinished};
use super::stored::{StoredCorner, StoredPart, StoredReference};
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

/// Returns the stored reference to a cell, to a range, or to whole rows or columns. `None` if they are beyond
/// the end of the sheet.
pub fn refer(sheet: &Sheet, range: CellRange, names_sheet: bool, absolute: bool) -> Option<String> {
    let whole_cols = range.rows() == sheet.rows().len();
    let whole_rows = !whole_cols && range.cols() == sheet.cols().len();
    let ids = |row: usize, col: usize| {
        let key = sheet.key_at(row, col)?;
        Some((sheet.rows().id(key.row), sheet.cols().id(key.col)))
    };
    let (first, last) = (ids(range.first_row, range.first_col)?, ids(range.last_row, range.last_col)?);
    let corner = |row, col| StoredCorner {
        row: (!whole_cols).then_some(StoredPart { id: row, absolute }),
        col: (!whole_rows).then_some(StoredPart { id: col, absolute }),
    };
    let reference = StoredReference {
        sheet: names_sheet.then(|| &**sheet.id()),
        first: corner(&first.0, &first.1),
        last: (range.cells() > 1).then(|| corner(&last.0, &last.1)),
    };
    let mut out = String::new();
    reference.write(&mut out);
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SheetDocument;

    #[test]
    fn equal_references_have_one_colour_and_texts_have_none() {
        let mut document = SheetDocument::new(7).unwrap();
        document.add_sheet(Some("Old prices")).unwrap();
        let typed = "=SUM(A1:b2)+'Old prices'!C3*$A$1:B2+D:D&\"A1 and C3";
        let found = marks(typed, document.workbook(), "s0");
        let read = found.iter().map(|mark| (&typed[mark.text.clone()], mark.color, &*mark.sheet == "s0"));
        let wanted =
            [("A1:b2", 0, true), ("'Old prices'!C3", 1, false), ("$A$1:B2", 0, true), ("D:D", 2, true)];
        assert_eq!(read.collect::<Vec<_>>(), wanted);
        assert_eq!(found[3].range.rows(), shared::limits::SHEET_ROWS_MAX);
        assert_eq!(marks("A1", document.workbook(), "s0"), []);
    }

    #[test]
    fn f4_goes_through_all_ways_to_write_a_reference() {
        let mut text = "=2*Sheet1!a1+B2".to_owned();
        let mut seen = Vec::new();
        for _ in 0..4 {
            let (next, end) = toggle_absolute(&text, 12).unwrap();
            assert!(next[..end].ends_with('1') && next.ends_with("+B2"), "{next} {end}");
            seen.push(next[10..end].to_owned());
            text = next;
        }
        assert_eq!(seen, ["$A$1", "A$1", "$A1", "A1"]);
        assert_eq!(toggle_absolute("=A:B", 4), Some(("=$A:$B".into(), 6)));
        assert_eq!((toggle_absolute("=1+2", 2), toggle_absolute("A1", 1)), (None, None));
    }
}
