//! Operations on a sheet. Positions count from 0 and refer to the shown cells at the time of the edit. The
//! document stores ids.
//!
//! # Layout
//!
//! - `cells`: content of cells. `styles`: styles of cells. `inherited`: number formats of formulas.
//! - `formatting`: colours, borders, positions. `rules`: conditional formats. `merges`: merged cells.
//! - `dimensions`: rows and columns. `sheets`: sheets. `names`: names for formulas. `charts`: charts.
//! - `tables`: makes tables, and lets them grow.
//! - `outline`: groups of lines. `undo`: takes back an action.
//! - `attached`: what lies on cells and keeps its place when lines change their order.
//! - `sort`: sorts rows. `anchors`: re-anchors references and extends ranges.
//! - `reorder`: moves lines. `filters`: filters for everybody. `filling`: continues series.
//! - `replacing`: replaces a text in many cells. `notes`: notes on cells, and lists to choose from.
//! - `relative`: keeps running totals correct through concurrent sorts.
//! - `clipboard`: copies and pastes ranges, also from other programs. `moving`: pastes cut cells.
//! - `imported`: fills a new document with the content of a file.
//! - `restoring`: brings back a version. `reverting`: takes back the edits of one author.

mod anchors;
mod attached;
mod cells;
mod charts;
mod clipboard;
mod dimensions;
mod filling;
mod filters;
mod formatting;
mod imported;
mod inherited;
mod merges;
mod moving;
mod names;
mod notes;
mod outline;
mod relative;
mod reorder;
mod replacing;
mod restoring;
mod reverting;
mod rules;
mod sheets;
mod sort;
mod styles;
mod tables;
mod undo;

pub use clipboard::Clipboard;
pub(crate) use dimensions::base36;
pub use formatting::{Sides, StyleChange};
pub use imported::NotTaken;
pub(super) use inherited::TakenFormats;
pub use reverting::cell_origin;
use rustidocs_document::guard::Broken;
use shared::limits::{SHEET_COLS_MAX, SHEET_ROWS_MAX};

use super::SheetDocument;
use super::workbook::Sheet;
use crate::formula::FormulaError;
use crate::grid::dimension::Axis;
use crate::grid::range::{CellRange, Position};

/// Reasons why an edit is refused. Nothing was changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EditError {
    /// The sheet does not exist.
    #[error("there is no such sheet")]
    NoSheet,
    /// The chart does not exist.
    #[error("somebody deleted this chart")]
    NoChart,
    /// The conflict does not exist.
    #[error("this conflict has already been resolved")]
    NoConflict,
    /// The position is beyond the maximum size of a sheet.
    #[error("a sheet has at most {SHEET_ROWS_MAX} rows and {SHEET_COLS_MAX} columns")]
    Beyond,
    /// Others have moved the cells since the person chose them.
    #[error("the cells have moved meanwhile")]
    Moved,
    /// The last sheet cannot be deleted.
    #[error("the last one cannot be deleted")]
    Last,
    /// The name is empty or too long, or another sheet has it.
    #[error("a name is empty, too long or already taken")]
    Name,
    /// A text, style or range is too large.
    #[error("this is too large")]
    TooLarge,
    /// Merged cells would be torn apart.
    #[error("merged cells are in the way: unmerge them first")]
    Merged,
    /// Rows that a filter leaves out would be moved or replaced.
    #[error("rows that a filter hides are in the way: show all rows first")]
    Filtered,
    /// Copied formulas would read other cells than when they were copied.
    #[error("the copied formulas have moved or changed meanwhile: copy them again")]
    CopyAgain,
    /// The formula cannot be stored.
    #[error(transparent)]
    Formula(#[from] FormulaError),
    /// A value of a condition is missing, or a comparison has no number.
    #[error("the condition needs another value")]
    Condition,
    /// A range cannot become a table.
    #[error("a table needs a row of headings and a row below it, outside of other tables")]
    Table,
    /// The document broke.
    #[error(transparent)]
    Broken(#[from] Broken),
}

impl SheetDocument {
    pub(crate) fn sheet(&self, id: &str) -> Result<&Sheet, EditError> {
        self.workbook.sheet(id).ok_or(EditError::NoSheet)
    }
}

#[cfg(test)]
mod tests;
