//! Row, column and cell references in commands.
//!
//! An id keeps referring to the same cell when a row is inserted above it. A position or address refers to
//! whichever cell is there when the command runs.

use rustidocs_sheet::action::DimensionRange;
use rustidocs_sheet::{Axis, CellKey, CellRange, EditError, Position, Selection, Sheet, Workbook};
use serde::{Deserialize, Serialize};
use shared::error_code::ErrorCode;
use ts_rs::TS;
use utoipa::ToSchema;

use crate::address::as_cells;
use crate::outcome::{CommandRejection, reject};

/// A row or a column.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(untagged, expecting = "expected a zero-based index, or a row or column id")]
pub enum Index {
    /// An id, or uppercase column letters.
    Id(String),
    /// A zero-based position.
    At(usize),
}

/// A column of a table.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(untagged, expecting = "expected a column's name or letters, such as \"Due\" or \"C\"")]
pub enum ColumnRef {
    /// The name in the header row, or uppercase column letters. Rejected if these are different columns of
    /// the table.
    NameOrLetters(String),
    /// A column by name only.
    Name {
        /// The name in the header row. Case is ignored.
        name: String,
    },
    /// A column by its place in the sheet only.
    Index {
        /// The column's letters, or its zero-based position.
        index: Index,
    },
}

/// A cell.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(untagged, expecting = "expected a cell, such as \"B7\" or [6, 1]")]
pub enum CellRef {
    /// Row and column.
    Indices([Index; 2]),
    /// An address, such as `B7` or `Prices!B7`.
    Address(String),
}

/// A range of cells.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(untagged, expecting = "expected a range, such as \"A1:B7\" or [[0, 0], [6, 1]]")]
pub enum RangeRef {
    /// Two opposite corners of the range. The first corner is the active cell.
    Corners([CellRef; 2]),
    /// An address, such as `A1:B7`, `Prices!C:C` or `2:5`, or the name of a range, table or sheet.
    Address(String),
}

/// The workbook and sheet that references are resolved against.
#[derive(Debug, Clone, Copy)]
pub struct SheetScope<'w> {
    /// The workbook.
    pub workbook: &'w Workbook,
    /// The sheet.
    pub sheet: &'w Sheet,
}

impl<'w> SheetScope<'w> {
    /// Finds a sheet by id or, failing that, by name. An empty string selects the first sheet. Names from API
    /// clients go through [`Command::resolve_names`](crate::Command::resolve_names) first.
    ///
    /// # Errors
    ///
    /// Returns [`EditError::NoSheet`] if no sheet matches.
    pub fn new(workbook: &'w Workbook, sheet: &str) -> Result<SheetScope<'w>, CommandRejection> {
        let found = match sheet {
            "" => workbook.sheets().first(),
            _ => workbook.sheet(sheet).or_else(|| workbook.sheet_by_name(sheet)),
        };
        Ok(SheetScope { workbook, sheet: found.ok_or(EditError::NoSheet)? })
    }

    /// Returns the current position of a row or column.
    ///
    /// # Errors
    ///
    /// Returns [`CommandRejection::Gone`] if the row or column was deleted, [`CommandRejection::NoCell`] if
    /// it never existed, or [`EditError::Beyond`] if the position is out of bounds.
    pub fn index(&self, axis: Axis, index: &Index) -> Result<usize, CommandRejection> {
        let lines = self.sheet.dimension(axis);
        match index {
            Index::At(position) if *position < lines.len() => Ok(*position),
            Index::At(_) => Err(EditError::Beyond.into()),
            Index::Id(id) => match lines.key_for_id(id) {
                Some(line) => lines.position(line).ok_or(CommandRejection::Gone),
                None if axis == Axis::Col => Index::column_letters(id).ok_or(CommandRejection::NoCell),
                None => Err(CommandRejection::NoCell),
            },
        }
    }

    /// Returns the current position of a cell.
    ///
    /// # Errors
    ///
    /// Returns [`CommandRejection::Gone`] if the cell was deleted, or [`CommandRejection::NoCell`] if the
    /// address is invalid.
    pub fn cell(&self, cell: &CellRef) -> Result<Position, CommandRejection> {
        match cell {
            CellRef::Indices([row, col]) => {
                Ok(Position { row: self.index(Axis::Row, row)?, col: self.index(Axis::Col, col)? })
            }
            CellRef::Address(address) => {
                if let Some(position) = Position::from_a1(address) {
                    return Ok(position);
                }
                let range = self.locate(address)?;
                if range.cell_count() > 1 {
                    return Err(reject(ErrorCode::NoCell, format!("{address:.80} is not a single cell")));
                }
                Ok(range.top_left())
            }
        }
    }

    /// Returns the current corners of a range.
    ///
    /// # Errors
    ///
    /// Returns [`CommandRejection::Gone`] if a corner was deleted, or [`CommandRejection::NoCell`] if the
    /// string does not refer to cells in this sheet.
    pub fn selection(&self, reference: &RangeRef) -> Result<Selection, CommandRejection> {
        match reference {
            RangeRef::Corners([active, extent]) => {
                Ok(Selection { active: self.cell(active)?, extent: self.cell(extent)? })
            }
            RangeRef::Address(address) => Ok(self.locate(address)?.into()),
        }
    }

    /// Resolves an address or a defined name, which must refer to this sheet.
    fn locate(&self, address: &str) -> Result<CellRange, CommandRejection> {
        let (sheet, range) = as_cells(self, address).ok_or(CommandRejection::NoCell)?;
        if sheet.id() != self.sheet.id() {
            let message = format!("{address:.80} is not on the command's sheet, {}", self.sheet.name());
            return Err(reject(ErrorCode::NoCell, message));
        }
        Ok(range)
    }

    /// Returns the key for a cell in a deleted row or column.
    pub(crate) fn deleted_cell(&self, cell: &CellRef) -> Option<CellKey> {
        let CellRef::Indices([Index::Id(row), Index::Id(col)]) = cell else { return None };
        let key =
            CellKey { row: self.sheet.rows().key_for_id(row)?, col: self.sheet.cols().key_for_id(col)? };
        self.sheet.position(key).is_none().then_some(key)
    }

    pub(crate) fn range(&self, reference: &RangeRef) -> Result<CellRange, CommandRejection> {
        Ok(self.selection(reference)?.range())
    }

    pub(crate) fn dimension_range(
        &self,
        reference: &RangeRef,
        axis: Axis,
    ) -> Result<DimensionRange, CommandRejection> {
        Ok(DimensionRange::from_selection(axis, &self.selection(reference)?))
    }
}

impl Index {
    /// Returns the position of the column with these uppercase letters.
    pub(crate) fn column_letters(text: &str) -> Option<usize> {
        if !text.bytes().all(|letter| letter.is_ascii_uppercase()) {
            return None;
        }
        Position::from_a1(&format!("{text}1")).map(|cell| cell.col)
    }
}

impl From<Index> for ColumnRef {
    fn from(index: Index) -> ColumnRef {
        ColumnRef::Index { index }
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

/// Converts a span of rows or columns to a range that covers the first cell of each row or column.
impl From<DimensionRange> for RangeRef {
    fn from(DimensionRange { axis, at, count }: DimensionRange) -> RangeRef {
        let [active, extent] = [at, at + count.saturating_sub(1)].map(|at| match axis {
            Axis::Row => Position { row: at, col: 0 },
            Axis::Col => Position { row: 0, col: at },
        });
        Selection { active, extent }.into()
    }
}
