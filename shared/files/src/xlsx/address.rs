//! Areas as files have them.

use rustidocs_sheet::address::Corner;
use rustidocs_sheet::formula::scan::{Piece, scan};
use rustidocs_sheet::{Area, Axis, Position};

/// Reads areas with spaces between them, such as `$A$1:$B$2 D4 F:F`.
pub(super) fn areas(text: &str) -> Vec<Area> {
    let position = |corner: Corner, whole: Position| Position {
        row: corner.row.map_or(whole.row, |row| row.position),
        col: corner.col.map_or(whole.col, |col| col.position),
    };
    let end = Position { row: Axis::Row.lines() - 1, col: Axis::Col.lines() - 1 };
    let area = |text| {
        let [Piece::Reference { target, .. }] = scan(text).ok()?[..] else { return None };
        let last = position(target.last.unwrap_or(target.first), end);
        Some(Area::between(position(target.first, Position::default()), last))
    };
    text.split_whitespace().filter_map(area).collect()
}

/// Returns the first row and column, and the last ones, as `rust_xlsxwriter` takes them.
pub(super) fn corners(area: Area) -> (u32, u16, u32, u16) {
    (area.first_row as u32, area.first_col as u16, area.last_row as u32, area.last_col as u16)
}
