//! Cell positions and ranges.

use super::dimension::Axis;
use crate::grid::address::{self, AddressPart, Reference};

/// A cell's position in the grid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Default)]
pub struct Position {
    /// Zero-based row.
    pub row: usize,
    /// Zero-based column.
    pub col: usize,
}

/// An inclusive rectangle of cells.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct CellRange {
    /// First row, zero-based.
    pub first_row: usize,
    /// First column, zero-based.
    pub first_col: usize,
    /// Last row.
    pub last_row: usize,
    /// Last column.
    pub last_col: usize,
}

impl Position {
    /// Parses an address such as `B12`. Returns `None` if it is not a valid cell address.
    pub fn from_a1(name: &str) -> Option<Position> {
        address::parse_cell(name).map(|(row, col)| Position { row, col })
    }

    /// The address of the cell.
    pub fn name(self) -> String {
        address::cell_name(self.row, self.col)
    }
}

/// Converts a reference to a range. Whole-row and whole-column references extend to the edges of the sheet.
impl From<&Reference> for CellRange {
    fn from(reference: &Reference) -> CellRange {
        let (first, last) = (reference.first, reference.last.unwrap_or(reference.first));
        let span = |one: Option<AddressPart>, other: Option<AddressPart>, axis: Axis| match (one, other) {
            (Some(one), Some(other)) => (one.position, other.position),
            (Some(one), None) => (one.position, axis.count() - 1),
            (None, _) => (0, axis.count() - 1),
        };
        let (one_row, other_row) = span(first.row, last.row, Axis::Row);
        let (one_col, other_col) = span(first.col, last.col, Axis::Col);
        let (one, other) =
            (Position { row: one_row, col: one_col }, Position { row: other_row, col: other_col });
        CellRange::between(one, other)
    }
}

impl CellRange {
    /// Returns the rectangle between two cells.
    pub fn between(one: Position, other: Position) -> CellRange {
        CellRange {
            first_row: one.row.min(other.row),
            first_col: one.col.min(other.col),
            last_row: one.row.max(other.row),
            last_col: one.col.max(other.col),
        }
    }

    /// Returns a single-cell range.
    pub fn cell(at: Position) -> CellRange {
        CellRange::between(at, at)
    }

    /// Returns the first cell.
    pub fn top_left(&self) -> Position {
        Position { row: self.first_row, col: self.first_col }
    }

    /// Removes the rows and columns from `end` onward, except for the first row and the first column.
    pub fn clipped_to(self, end: Position) -> CellRange {
        let last_row = self.last_row.min(end.row.saturating_sub(1)).max(self.first_row);
        let last_col = self.last_col.min(end.col.saturating_sub(1)).max(self.first_col);
        CellRange { last_row, last_col, ..self }
    }

    /// Like [`Self::clipped_to`], but only along an axis on which the range reaches the end of the sheet.
    pub fn trimmed_to(self, used: Position) -> CellRange {
        let row = if self.last_row + 1 == Axis::Row.count() { used.row } else { usize::MAX };
        let col = if self.last_col + 1 == Axis::Col.count() { used.col } else { usize::MAX };
        self.clipped_to(Position { row, col })
    }

    /// Returns the address of the range, such as `A1:C5`, or `B7` for a single cell.
    pub fn name(&self) -> String {
        let first = address::cell_name(self.first_row, self.first_col);
        if self.cell_count() == 1 {
            first
        } else {
            format!("{first}:{}", address::cell_name(self.last_row, self.last_col))
        }
    }

    /// Returns the first and last positions of the range along an axis.
    pub(crate) fn span(self, axis: Axis) -> (usize, usize) {
        if axis == Axis::Row { (self.first_row, self.last_row) } else { (self.first_col, self.last_col) }
    }

    /// Returns the number of rows or columns.
    pub(crate) fn len(self, axis: Axis) -> usize {
        if axis == Axis::Row { self.rows() } else { self.cols() }
    }

    /// Replaces the first and last positions of the range along an axis.
    pub(crate) fn with_span(self, axis: Axis, (first, last): (usize, usize)) -> CellRange {
        match axis {
            Axis::Row => CellRange { first_row: first, last_row: last, ..self },
            Axis::Col => CellRange { first_col: first, last_col: last, ..self },
        }
    }

    /// Returns the number of rows.
    pub fn rows(&self) -> usize {
        self.last_row - self.first_row + 1
    }

    /// Returns the number of columns.
    pub fn cols(&self) -> usize {
        self.last_col - self.first_col + 1
    }

    /// Returns the number of cells.
    pub fn cell_count(&self) -> usize {
        self.rows().saturating_mul(self.cols())
    }

    /// Returns true if the range contains a cell.
    pub fn contains(&self, (row, col): (usize, usize)) -> bool {
        (self.first_row..=self.last_row).contains(&row) && (self.first_col..=self.last_col).contains(&col)
    }

    /// Returns true if the ranges overlap.
    pub fn overlaps(&self, other: &CellRange) -> bool {
        self.first_row <= other.last_row
            && other.first_row <= self.last_row
            && self.first_col <= other.last_col
            && other.first_col <= self.last_col
    }

    /// Returns the smallest range that contains both ranges.
    pub fn bounding_union(&self, other: &CellRange) -> CellRange {
        CellRange {
            first_row: self.first_row.min(other.first_row),
            first_col: self.first_col.min(other.first_col),
            last_row: self.last_row.max(other.last_row),
            last_col: self.last_col.max(other.last_col),
        }
    }

    /// Returns the positions of all cells in the range, row by row.
    pub fn positions(self) -> impl Iterator<Item = Position> {
        (self.first_row..=self.last_row)
            .flat_map(move |row| (self.first_col..=self.last_col).map(move |col| Position { row, col }))
    }

    /// Subtracts another range from this one, returning up to four ranges.
    pub fn subtract(&self, other: &CellRange) -> Vec<CellRange> {
        if !self.overlaps(other) {
            return vec![*self];
        }
        let (first_row, last_row) = (self.first_row.max(other.first_row), self.last_row.min(other.last_row));
        let beside = CellRange { first_row, last_row, ..*self };
        let parts = [
            (self.first_row < first_row).then(|| CellRange { last_row: first_row - 1, ..*self }),
            (self.first_col < other.first_col).then(|| CellRange { last_col: other.first_col - 1, ..beside }),
            (other.last_col < self.last_col).then(|| CellRange { first_col: other.last_col + 1, ..beside }),
            (last_row < self.last_row).then(|| CellRange { first_row: last_row + 1, ..*self }),
        ];
        parts.into_iter().flatten().collect()
    }
}

/// Returns the smallest range that contains these cells.
pub(crate) fn bounding_range(cells: impl IntoIterator<Item = Position>) -> Option<CellRange> {
    cells.into_iter().map(CellRange::cell).reduce(|one, other| one.bounding_union(&other))
}
