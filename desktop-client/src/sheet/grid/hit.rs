//! Hit testing: determines which part of the grid is at a given point.

use rustidocs_sheet as sheet;

use super::model::{HEADER_HEIGHT, Model};
use crate::sheet::axis::Axis;
use crate::sheet::selection::Position;

/// Maximum distance from a border at which a drag starts a resize, in pixels.
const BORDER_GRIP: f64 = 4.0;

/// A part of the grid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GridPart {
    /// A cell.
    Cell(Position),
    /// A column header.
    Column(usize),
    /// A row header.
    Row(usize),
    /// The right border of a column's header.
    ColumnBorder(usize),
    /// The bottom border of a row's header.
    RowBorder(usize),
    /// The corner between the headers.
    Corner,
}

/// Returns the part of the grid at a position in the widget, or `None` if the sheet has no rows or columns.
/// `scroll` is the scroll position in pixels.
pub(super) fn part_at(model: &Model, x: f64, y: f64, scroll: (f64, f64)) -> Option<GridPart> {
    let header = model.header_width();
    let (inside_x, inside_y) = model.to_sheet_coords(x, y, scroll);
    match (x < header, y < HEADER_HEIGHT) {
        (true, true) => Some(GridPart::Corner),
        (false, true) => {
            let border = border_at(&model.cols, inside_x);
            let border = border.map(|col| model.visible_border(sheet::Axis::Col, col, scroll.0));
            border.map(GridPart::ColumnBorder).or_else(|| model.cols.index_at(inside_x).map(GridPart::Column))
        }
        (true, false) => {
            let border = border_at(&model.rows, inside_y);
            let border = border.map(|row| model.visible_border(sheet::Axis::Row, row, scroll.1));
            border.map(GridPart::RowBorder).or_else(|| model.rows.index_at(inside_y).map(GridPart::Row))
        }
        (false, false) => {
            let (row, col) = (model.rows.index_at(inside_y)?, model.cols.index_at(inside_x)?);
            Some(GridPart::Cell(Position { row, col }))
        }
    }
}

fn border_at(lines: &Axis, pixels: f64) -> Option<usize> {
    let line = lines.index_at(pixels)?;
    if lines.offset(line + 1) - pixels <= BORDER_GRIP {
        Some(line)
    } else if pixels - lines.offset(line) < BORDER_GRIP {
        line.checked_sub(1)
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::super::model::ROW_HEIGHT;
    use super::*;
    use crate::sheet::axis::Axis;

    #[test]
    fn hit_test_matches_drawn_positions() {
        let model =
            Model { rows: Axis::new(9, ROW_HEIGHT, []), cols: Axis::new(5, 100.0, []), ..Model::default() };
        let header = model.header_width();
        let part = |x: f64, y: f64| part_at(&model, x, y, (0.0, 0.0));
        assert_eq!(part(1.0, 1.0), Some(GridPart::Corner));
        assert_eq!(part(header + 50.0, 1.0), Some(GridPart::Column(0)));
        assert_eq!(part(header + 98.0, 1.0), Some(GridPart::ColumnBorder(0)));
        assert_eq!(part(header + 102.0, 1.0), Some(GridPart::ColumnBorder(0)));
        assert_eq!(part(1.0, HEADER_HEIGHT + 10.0), Some(GridPart::Row(0)));
        assert_eq!(
            part(header + 150.0, HEADER_HEIGHT + ROW_HEIGHT + 1.0),
            Some(GridPart::Cell(Position { row: 1, col: 1 }))
        );
        let scrolled = part_at(&model, header + 50.0, HEADER_HEIGHT + 1.0, (100.0, ROW_HEIGHT));
        assert_eq!(scrolled, Some(GridPart::Cell(Position { row: 1, col: 1 })));
    }
}
