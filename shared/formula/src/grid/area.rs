//! Cell addresses and rectangles.

use std::ops::RangeInclusive;

use rustidocs_sheet::CellRange;
use shared::limits::{SHEET_COLS_MAX, SHEET_ROWS_MAX};

use crate::value::Shape;

/// A cell in a workbook. Addresses are ordered by sheet, and then in reading order.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize,
)]
pub struct Address {
    /// Zero-based sheet index.
    pub sheet: u32,
    /// Zero-based row.
    pub row: u32,
    /// Zero-based column.
    pub col: u32,
}

/// A rectangle of cells on one sheet. The bounds are zero-based and inclusive.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Area {
    pub(crate) sheet: u32,
    pub(crate) top: u32,
    pub(crate) left: u32,
    pub(crate) bottom: u32,
    pub(crate) right: u32,
}

impl From<Address> for Area {
    fn from(Address { sheet, row, col }: Address) -> Area {
        Area { sheet, top: row, left: col, bottom: row, right: col }
    }
}

impl Area {
    pub(crate) fn from_range(sheet: u32, range: CellRange) -> Area {
        Area {
            sheet,
            top: range.first_row as u32,
            left: range.first_col as u32,
            bottom: range.last_row as u32,
            right: range.last_col as u32,
        }
    }

    /// Returns the rectangle without its sheet.
    pub(crate) fn range(self) -> CellRange {
        CellRange {
            first_row: self.top as usize,
            first_col: self.left as usize,
            last_row: self.bottom as usize,
            last_col: self.right as usize,
        }
    }

    /// Returns the area between two rows and two columns in any order, or `None` if it leaves the sheet.
    pub(crate) fn between(sheet: u32, rows: [i64; 2], cols: [i64; 2]) -> Option<Area> {
        let bounds = |[one, other]: [i64; 2], count: usize| {
            let first = one.min(other);
            let last = one.max(other);
            (first >= 0 && last < count as i64).then_some((first as u32, last as u32))
        };
        let (top, bottom) = bounds(rows, SHEET_ROWS_MAX)?;
        let (left, right) = bounds(cols, SHEET_COLS_MAX)?;
        Some(Area { sheet, top, left, bottom, right })
    }

    /// Returns the area that starts at a cell. It is cut off at the edges of the sheet.
    pub(crate) fn starting_at(first: Address, shape: Shape) -> Area {
        let last = |first: u32, size: usize, count: usize| (first as usize + size).min(count) as u32 - 1;
        Area {
            bottom: last(first.row, shape.rows, SHEET_ROWS_MAX),
            right: last(first.col, shape.cols, SHEET_COLS_MAX),
            ..Area::from(first)
        }
    }

    pub(crate) fn shape(self) -> Shape {
        Shape::new((self.bottom - self.top) as usize + 1, (self.right - self.left) as usize + 1)
    }

    pub(crate) fn is_cell(self) -> bool {
        self.top == self.bottom && self.left == self.right
    }

    pub(crate) fn rows(self) -> RangeInclusive<u32> {
        self.top..=self.bottom
    }

    pub(crate) fn cols(self) -> RangeInclusive<u32> {
        self.left..=self.right
    }

    pub(crate) fn first(self) -> Address {
        self.cell(0, 0)
    }

    /// Returns the cell at an offset from the first one.
    pub(crate) fn cell(self, row: usize, col: usize) -> Address {
        Address { sheet: self.sheet, row: self.top + row as u32, col: self.left + col as u32 }
    }

    /// Returns all cells in reading order.
    pub(crate) fn cells(self) -> impl Iterator<Item = Address> {
        self.rows().flat_map(move |row| self.cols().map(move |col| Address { sheet: self.sheet, row, col }))
    }

    /// Returns the smallest area that contains both, or `None` if they are on different sheets.
    pub(crate) fn enclosing(self, other: Area) -> Option<Area> {
        (self.sheet == other.sheet).then(|| Area {
            sheet: self.sheet,
            top: self.top.min(other.top),
            left: self.left.min(other.left),
            bottom: self.bottom.max(other.bottom),
            right: self.right.max(other.right),
        })
    }

    pub(crate) fn intersection(self, other: Area) -> Option<Area> {
        let area = Area {
            sheet: self.sheet,
            top: self.top.max(other.top),
            left: self.left.max(other.left),
            bottom: self.bottom.min(other.bottom),
            right: self.right.min(other.right),
        };
        (self.sheet == other.sheet && area.top <= area.bottom && area.left <= area.right).then_some(area)
    }
}
