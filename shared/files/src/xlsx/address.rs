//! Range addresses in xlsx files.

use rustidocs_sheet::formula::scan::{FormulaToken, scan};
use rustidocs_sheet::grid::address::Corner;
use rustidocs_sheet::{Axis, CellRange, Position};

/// Parses space-separated ranges, such as `$A$1:$B$2 D4 F:F`.
pub(super) fn parse_ranges(text: &str) -> Vec<CellRange> {
    let position = |corner: Corner, whole: Position| Position {
        row: corner.row.map_or(whole.row, |row| row.position),
        col: corner.col.map_or(whole.col, |col| col.position),
    };
    let end = Position { row: Axis::Row.count() - 1, col: Axis::Col.count() - 1 };
    let range = |text| {
        let [FormulaToken::Reference { target, .. }] = scan(text).ok()?[..] else { return None };
        let last = position(target.last.unwrap_or(target.first), end);
        Some(CellRange::between(position(target.first, Position::default()), last))
    };
    text.split_whitespace().filter_map(range).collect()
}

/// Returns the first row, first column, last row and last column, as `rust_xlsxwriter` expects.
pub(super) fn corners(range: CellRange) -> (u32, u16, u32, u16) {
    (range.first_row as u32, range.first_col as u16, range.last_row as u32, range.last_col as u16)
}
