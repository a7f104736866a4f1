//! Cell selection and navigation.

use std::ops::RangeInclusive;

use crate::Sheet;
pub use crate::{CellRange, Position};

/// A rectangular selection of cells. The active cell is at one of its corners.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Selection {
    /// The cell that receives input.
    pub active: Position,
    /// The opposite corner.
    pub extent: Position,
}

/// The direction in which the selection moves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Deserialize, ts_rs::TS)]
#[serde(rename = "ArrowDirection", rename_all = "lowercase")]
pub enum Direction {
    /// Toward the first row.
    Up,
    /// Toward the last row.
    Down,
    /// Toward the first column.
    Left,
    /// Toward the last column.
    Right,
}

/// Selects the whole range and makes its first cell active.
impl From<CellRange> for Selection {
    fn from(range: CellRange) -> Selection {
        Selection { active: range.top_left(), extent: Position { row: range.last_row, col: range.last_col } }
    }
}

impl Selection {
    /// A single-cell selection.
    pub fn cell(at: Position) -> Selection {
        Selection { active: at, extent: at }
    }

    /// The selected rows.
    pub fn rows(&self) -> RangeInclusive<usize> {
        self.active.row.min(self.extent.row)..=self.active.row.max(self.extent.row)
    }

    /// The selected columns.
    pub fn cols(&self) -> RangeInclusive<usize> {
        self.active.col.min(self.extent.col)..=self.active.col.max(self.extent.col)
    }

    /// The top-left corner.
    pub fn top_left(&self) -> Position {
        Position { row: *self.rows().start(), col: *self.cols().start() }
    }

    /// All selected cells.
    pub fn range(&self) -> CellRange {
        CellRange::between(self.active, self.extent)
    }

    /// Returns true if only one cell is selected.
    pub fn is_single(&self) -> bool {
        self.active == self.extent
    }

    /// Returns true if this cell is selected.
    pub fn contains(&self, at: Position) -> bool {
        self.rows().contains(&at.row) && self.cols().contains(&at.col)
    }

    /// Returns the new selection after a key press. If `extend` is true (Shift is held down), the corner
    /// opposite the active cell moves. `size` is the number of rows and columns.
    pub fn move_by(self, direction: Direction, distance: usize, extend: bool, size: Position) -> Selection {
        let from = self.moving_corner(extend);
        let to = (0..distance)
            .try_fold(from, |at, _| next(at, direction, size))
            .unwrap_or_else(|| end(from, direction, size));
        self.move_to(to, extend)
    }

    /// Returns the selection after Ctrl+Arrow jumps to the edge of a data block. `filled` takes the starting
    /// cell and returns the non-empty positions in its column (or in its row, for a horizontal move), in
    /// sorted order.
    pub fn jump_to_edge(
        self,
        direction: Direction,
        extend: bool,
        size: Position,
        filled: impl FnOnce(Position) -> Vec<usize>,
    ) -> Selection {
        let from = self.moving_corner(extend);
        let filled = filled(from);
        let to = match direction {
            Direction::Up => Position { row: edge_before(from.row, &filled), ..from },
            Direction::Left => Position { col: edge_before(from.col, &filled), ..from },
            Direction::Down => Position { row: edge_after(from.row, size.row, &filled), ..from },
            Direction::Right => Position { col: edge_after(from.col, size.col, &filled), ..from },
        };
        self.move_to(to, extend)
    }

    /// Moves to the last used column, and optionally to the last used row. `used` is the number of rows and
    /// columns up to the last filled cell.
    pub fn move_to_end(self, used: Position, last_row: bool, extend: bool) -> Selection {
        let row = if last_row { used.row.saturating_sub(1) } else { self.moving_corner(extend).row };
        self.move_to(Position { row, col: used.col.saturating_sub(1) }, extend)
    }

    fn moving_corner(self, extend: bool) -> Position {
        if extend { self.extent } else { self.active }
    }

    fn move_to(self, to: Position, extend: bool) -> Selection {
        if extend { Selection { extent: to, ..self } } else { Selection::cell(to) }
    }

    /// Clamps both corners to a sheet of this size.
    pub fn clamped(self, size: Position) -> Selection {
        let clamp = |at: Position| Position {
            row: at.row.min(size.row.saturating_sub(1)),
            col: at.col.min(size.col.saturating_sub(1)),
        };
        Selection { active: clamp(self.active), extent: clamp(self.extent) }
    }
}

impl Sheet {
    /// Returns the selection after Ctrl+Arrow jumps to the edge of a data block. Rows and columns hidden from
    /// the user are ignored.
    pub fn jump(&self, selection: Selection, direction: Direction, extend: bool) -> Selection {
        let down = matches!(direction, Direction::Up | Direction::Down);
        let lines = if down { self.rows() } else { self.cols() };
        let hidden: Vec<usize> =
            lines.sizes().filter(|(_, size)| *size == 0.0).map(|(position, _)| position).collect();
        // Compute the jump using indexes among the visible rows or columns.
        let number = |position: usize| position - hidden.partition_point(|line| *line < position);
        let before: Vec<usize> = hidden.iter().enumerate().map(|(n, line)| line - n).collect();
        let position = |number: usize| number + before.partition_point(|line| *line <= number);
        let map = |at: Position, map: &dyn Fn(usize) -> usize| match down {
            true => Position { row: map(at.row), ..at },
            false => Position { col: map(at.col), ..at },
        };
        let size = map(Position { row: self.rows().len(), col: self.cols().len() }, &number);
        let from = Selection::cell(map(selection.moving_corner(extend), &number)).clamped(size);
        let jumped = from.jump_to_edge(direction, false, size, |from| {
            let places = self.cells().filter(|(key, _)| self.is_cell_visible(*key));
            let places = places.filter_map(|(key, _)| self.position(key));
            let in_line = places.filter(|(row, col)| if down { *col == from.col } else { *row == from.row });
            let mut filled: Vec<usize> =
                in_line.map(|(row, col)| number(if down { row } else { col })).collect();
            filled.sort_unstable();
            filled
        });
        selection.move_to(map(jumped.active, &position), extend)
    }
}

/// Returns the end of the data block if both `from` and the next position are in it. Otherwise returns the
/// next non-empty position, or the last of the `count` positions.
fn edge_after(from: usize, count: usize, filled: &[usize]) -> usize {
    let ahead = &filled[filled.partition_point(|line| *line <= from)..];
    let inside = filled.binary_search(&from).is_ok() && ahead.first() == Some(&(from + 1));
    let in_block = ahead.iter().zip(from + 1..).take_while(|(line, next)| *line == next).count();
    if inside { from + in_block } else { ahead.first().copied().unwrap_or(count.saturating_sub(1).max(from)) }
}

/// Like [`edge_after`], but in the other direction.
fn edge_before(from: usize, filled: &[usize]) -> usize {
    let behind = &filled[..filled.partition_point(|line| *line < from)];
    let inside = filled.binary_search(&from).is_ok() && behind.last().is_some_and(|line| line + 1 == from);
    let in_block = behind.iter().rev().zip((0..from).rev()).take_while(|(line, next)| *line == next).count();
    if inside { from - in_block } else { behind.last().copied().unwrap_or(0) }
}

fn next(at: Position, direction: Direction, size: Position) -> Option<Position> {
    let Position { row, col } = at;
    match direction {
        Direction::Up => row.checked_sub(1).map(|row| Position { row, col }),
        Direction::Left => col.checked_sub(1).map(|col| Position { row, col }),
        Direction::Down => (row + 1 < size.row).then_some(Position { row: row + 1, col }),
        Direction::Right => (col + 1 < size.col).then_some(Position { row, col: col + 1 }),
    }
}

fn end(from: Position, direction: Direction, size: Position) -> Position {
    match direction {
        Direction::Up => Position { row: 0, ..from },
        Direction::Left => Position { col: 0, ..from },
        Direction::Down => Position { row: size.row.saturating_sub(1), ..from },
        Direction::Right => Position { col: size.col.saturating_sub(1), ..from },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SIZE: Position = Position { row: 100, col: 26 };

    fn at(row: usize, col: usize) -> Position {
        Position { row, col }
    }

    /// A sheet in which B3:B6 and B10 are filled.
    fn filled(from: Position, direction: Direction) -> Vec<usize> {
        let rows = [2, 3, 4, 5, 9];
        match direction {
            Direction::Up | Direction::Down if from.col == 1 => rows.to_vec(),
            Direction::Left | Direction::Right if rows.contains(&from.row) => vec![1],
            _ => Vec::new(),
        }
    }

    fn edge(from: Position, direction: Direction) -> Position {
        Selection::cell(from).jump_to_edge(direction, false, SIZE, |from| filled(from, direction)).active
    }

    #[test]
    fn ctrl_arrow_jumps_to_the_edge_of_the_data_region() {
        assert_eq!(edge(at(2, 1), Direction::Down), at(5, 1));
        assert_eq!(edge(at(5, 1), Direction::Down), at(9, 1));
        assert_eq!(edge(at(9, 1), Direction::Down), at(99, 1));
        assert_eq!(edge(at(0, 1), Direction::Down), at(2, 1));
        assert_eq!(edge(at(99, 1), Direction::Down), at(99, 1));
        assert_eq!(edge(at(4, 25), Direction::Left), at(4, 1));
        assert_eq!(edge(at(4, 1), Direction::Up), at(2, 1));
        assert_eq!(edge(at(9, 1), Direction::Up), at(5, 1));
        assert_eq!(edge(at(2, 1), Direction::Up), at(0, 1));
        assert_eq!(edge(at(4, 1), Direction::Right), at(4, 25));
    }

    #[test]
    fn shift_extends_selection_without_moving_active_cell() {
        let selection = Selection::cell(at(3, 3)).move_by(Direction::Up, 2, true, SIZE);
        assert_eq!((selection.active, selection.rows(), selection.cols()), (at(3, 3), 1..=3, 3..=3));
        assert!(selection.contains(at(2, 3)) && !selection.contains(at(2, 2)));
        assert_eq!(selection.top_left(), at(1, 3));
    }

    #[test]
    fn navigation_stays_within_the_sheet() {
        let corner = Selection::cell(at(0, 0));
        for direction in [Direction::Up, Direction::Left] {
            assert_eq!(corner.move_by(direction, 5, false, SIZE), corner);
        }
        assert_eq!(corner.move_by(Direction::Down, 1_000, false, SIZE).active, at(99, 0));
        assert_eq!(Selection::cell(at(500, 500)).clamped(SIZE).active, at(99, 25));
    }
}
