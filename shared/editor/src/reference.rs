//! The ways in which a command names rows, columns and cells.
//!
//! An id stays the same when somebody inserts a row above. A position or an address means the cell that is
//! there when the command is carried out.

use rustidocs_sheet::action::DimensionRange;
use rustidocs_sheet::{Axis, CellKey, CellRange, EditError, Position, Selection, Sheet, Workbook};
use serde::{Deserialize, Serialize};
use ts_rs::TS;
use utoipa::ToSchema;

use crate::outcome::Refusal;

/// A row or a column.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(untagged, expecting = "expected a position from 0, or the id of a row or column")]
pub enum Index {
    /// Its id, or the capital letters of a column.
    Id(String),
    /// Its position, from 0.
    At(usize),
}

/// A cell.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(untagged, expecting = "expected a cell, such as \"B7\" or [6, 1]")]
pub enum CellRef {
    /// Its row and its column.
    Indices([Index; 2]),
    /// Its address, such as `B7`.
    Address(String),
}

/// A range of cells.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(untagged, expecting = "expected a range, such as \"A1:B7\" or [[0, 0], [6, 1]]")]
pub enum RangeRef {
    /// Two opposite corners, the active one first.
    Corners([CellRef; 2]),
    /// Its address, such as `A1:B7`, `C:C` or `2:5`, or a defined name.
    Address(String),
}

/// One sheet of a workbook, in which references are looked up.
#[derive(Debug, Clone, Copy)]
pub struct Scope<'w> {
    /// The workbook.
    pub workbook: &'w Workbook,
    /// The sheet.
    pub sheet: &'w Sheet,
}

impl<'w> Scope<'w> {
    /// Finds a sheet by its id or its name. An empty text means the first sheet.
    ///
    /// # Errors
    ///
    /// [`EditError::NoSheet`] if there is none.
    pub fn new(workbook: &'w Workbook, sheet: &str) -> Result<Scope<'w>, Refusal> {
        let found = match sheet {
            "" => workbook.sheets().first(),
            _ => workbook.sheet(sheet).or_else(|| workbook.sheet_named(sheet)),
        };
        Ok(Scope { workbook, sheet: found.ok_or(EditError::NoSheet)? })
    }

    /// Returns the current position of a row or column.
    ///
    /// # Errors
    ///
    /// [`Refusal::Gone`] if it was deleted, or lies beyond the sheet.
    pub fn index(&self, axis: Axis, index: &Index) -> Result<usize, Refusal> {
        let lines = self.sheet.dimension(axis);
        let position = match index {
            Index::Id(id) => match lines.line(id) {
                Some(line) => lines.position(line),
                None if axis == Axis::Col && id.bytes().all(|letter| letter.is_ascii_uppercase()) => {
                    Position::named(&format!("{id}1")).map(|at| at.col)
                }
                None => None,
            },
            Index::At(position) => (*position < lines.len()).then_some(*position),
        };
        position.ok_or(Refusal::Gone)
    }

    /// Returns the current position of a cell.
    ///
    /// # Errors
    ///
    /// [`Refusal::Gone`] if it was deleted, and [`Refusal::NoCell`] for a text that is no address.
    pub fn cell(&self, cell: &CellRef) -> Result<Position, Refusal> {
        match cell {
            CellRef::Indices([row, col]) => {
                Ok(Position { row: self.index(Axis::Row, row)?, col: self.index(Axis::Col, col)? })
            }
            CellRef::Address(address) => Position::named(address).ok_or(Refusal::NoCell),
        }
    }

    /// Returns the current corners of a range.
    ///
    /// # Errors
    ///
    /// [`Refusal::Gone`] if a corner was deleted, and [`Refusal::NoCell`] for a text that names no cells of
    /// this sheet.
    pub fn selection(&self, reference: &RangeRef) -> Result<Selection, Refusal> {
        match reference {
            RangeRef::Corners([active, extent]) => {
                Ok(Selection { active: self.cell(active)?, extent: self.cell(extent)? })
            }
            RangeRef::Address(address) => {
                let place = self.workbook.place(address, self.sheet.id());
                let (_, range) =
                    place.filter(|(sheet, _)| sheet == self.sheet.id()).ok_or(Refusal::NoCell)?;
                Ok(range.into())
            }
        }
    }

    /// Returns the key of a cell whose row or column was deleted.
    pub(crate) fn deleted_cell(&self, cell: &CellRef) -> Option<CellKey> {
        let CellRef::Indices([Index::Id(row), Index::Id(col)]) = cell else { return None };
        let key = CellKey { row: self.sheet.rows().line(row)?, col: self.sheet.cols().line(col)? };
        self.sheet.position(key).is_none().then_some(key)
    }

    pub(crate) fn range(&self, reference: &RangeRef) -> Result<CellRange, Refusal> {
        Ok(self.selection(reference)?.range())
    }

    pub(crate) fn lines(&self, reference: &RangeRef, axis: Axis) -> Result<DimensionRange, Refusal> {
        Ok(DimensionRange::selected(axis, &self.selection(reference)?))
    }
}

impl From<usize> for Index {
    fn from(position: usize) -> Index {
        Index::At(position)
    }
}

impl From<Position> for CellRef {
    fn from(Position { row, col }: Position) -> CellRef {
        CellRef::Indices([row.into(), col.into()])
    }
}

impl From<Selection> for RangeRef {
    fn from(Selection { active, extent }: Selection) -> RangeRef {
        RangeRef::Corners([active.into(), extent.into()])
    }
}

impl From<CellRange> for RangeRef {
    fn from(range: CellRange) -> RangeRef {
        Selection::from(range).into()
    }
}

/// The first cell of each of these rows or columns.
impl From<DimensionRange> for RangeRef {
    fn from(DimensionRange { axis, at, count }: DimensionRange) -> RangeRef {
        let [active, extent] = [at, at + count.saturating_sub(1)].map(|at| match axis {
            Axis::Row => Position { row: at, col: 0 },
            Axis::Col => Position { row: 0, col: at },
        });
        Selection { active, extent }.into()
    }
}
