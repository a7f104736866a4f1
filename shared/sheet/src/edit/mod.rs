//! Sheet operations. Positions are zero-based and refer to the grid as displayed at the time of the edit. The
//! document stores ids.
//!
//! # Layout
//!
//! - `cells`: cell contents. `styles`: cell styles. `inherited_formats`: formula number formats.
//! - `inserted_styles`: the formatting of new rows and columns.
//! - `formatting`: colors, borders, alignment. `rules`: conditional formats. `merges`: merged cells.
//! - `dimensions`: rows and columns. `sheets`: sheets. `names`: defined names. `charts`: charts.
//! - `tables`: creates and expands tables. `duplicate`: duplicates a sheet.
//! - `outline`: row and column groups. `undo`: undoes an action.
//! - `attached`: keeps objects that are attached to cells in place during a reordering.
//! - `rule_formulas`: updates the ranges in the formulas of conditional formats.
//! - `sort`: sorts rows. `anchors`: re-anchors references. `growth`: extends the ranges that cover a list.
//! - `reorder`: moves rows and columns. `filters`: shared filters. `autofill`: autofill.
//! - `replace`: find and replace. `notes`: cell notes and drop-down lists.
//! - `relative`: keeps running totals correct when rows are sorted concurrently.
//! - `clipboard`: copy and paste, including from other apps. `cut_paste`: pastes cut cells.
//! - `import`: imports a file into a new document.
//! - `restore`: restores a version. `revert`: reverts one author's edits.

mod anchors;
mod attached;
mod autofill;
mod cells;
mod charts;
mod clipboard;
mod cut_paste;
mod dimensions;
mod duplicate;
mod filters;
mod formatting;
mod growth;
mod import;
mod inherited_formats;
mod inserted_styles;
mod merges;
mod names;
mod notes;
mod outline;
mod relative;
mod reorder;
mod replace;
mod restore;
mod revert;
mod rule_formulas;
mod rules;
mod sheets;
mod sort;
mod styles;
mod tables;
mod undo;

use std::sync::Arc;

pub(crate) use cells::shared_key;
pub use clipboard::{Clipboard, PasteMode};
pub(crate) use cut_paste::{ReturningCells, remap_moved_references};
pub(crate) use dimensions::base36;
pub use formatting::{BorderSides, StyleChange};
pub use import::SkippedItems;
pub(super) use inherited_formats::InheritedFormatCache;
pub use revert::cell_origin;
use rustidocs_document::guard::EnginePanic;
use shared::limits::{SHEET_COLS_MAX, SHEET_ROWS_MAX};
pub(crate) use tables::MODEL_ROWS;
use yrs::{Any, Map};

use super::workbook::Sheet;
use super::{SheetDocument, SheetEdit};
use crate::document::read;
use crate::formula::FormulaError;
use crate::grid::dimension::Axis;
use crate::grid::range::{CellRange, Position};

/// The reason an edit was rejected. Nothing was changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EditError {
    /// The sheet does not exist.
    #[error("the sheet does not exist")]
    NoSheet,
    /// The chart does not exist.
    #[error("someone deleted this chart")]
    NoChart,
    /// The conflict does not exist.
    #[error("this conflict has already been resolved")]
    NoConflict,
    /// The conflict is not between two records in one row.
    #[error("both values can be kept only if two users added a record in the same row")]
    NotSeparable,
    /// The position is beyond the maximum size of a sheet.
    #[error("a sheet can have up to {SHEET_ROWS_MAX} rows and {SHEET_COLS_MAX} columns")]
    Beyond,
    /// Another user moved the cells after they were selected.
    #[error("the cells have moved: try again")]
    Moved,
    /// The last sheet cannot be deleted.
    #[error("cannot delete or hide the only visible sheet")]
    Last,
    /// The name is empty, too long, or used by another sheet.
    #[error("the name is empty, too long, or already in use")]
    Name,
    /// A string, style or range is too large.
    #[error("this change is too large")]
    TooLarge,
    /// Merged cells would be split.
    #[error("the range contains merged cells: unmerge them first")]
    Merged,
    /// Filtered-out rows would be moved or replaced.
    #[error("the range includes rows hidden by a filter: show all rows first")]
    Filtered,
    /// Copied formulas would reference different cells than when they were copied.
    #[error("the formulas have moved or changed since you copied them: copy them again")]
    CopyAgain,
    /// The formula cannot be stored.
    #[error(transparent)]
    Formula(#[from] FormulaError),
    /// The condition requires a value, or the comparison requires a number, but none was given.
    #[error("invalid value for this condition")]
    Condition,
    /// The range cannot be converted to a table.
    #[error("a table needs a header row and at least one data row, and cannot overlap another table")]
    Table,
    /// The document is corrupt.
    #[error(transparent)]
    Broken(#[from] EnginePanic),
}

impl EditError {
    /// Checks a size or count against its limit.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::TooLarge`] if `size` exceeds `max`.
    pub fn check_limit(size: usize, max: usize) -> Result<(), EditError> {
        if size > max { Err(EditError::TooLarge) } else { Ok(()) }
    }
}

impl SheetDocument {
    pub(crate) fn sheet(&self, id: &str) -> Result<&Sheet, EditError> {
        self.workbook.sheet(id).ok_or(EditError::NoSheet)
    }

    /// Returns an id that no other edit uses. `index` distinguishes the ids of one transaction.
    fn unique_id(&self, index: u64) -> String {
        let client = self.document.client();
        format!("{}-{}", base36(client), base36(u64::from(self.document.clock(client)) + index))
    }

    /// Writes entries to the shared map at `path` in one transaction. `None` removes an entry.
    pub(crate) fn write_map(
        &mut self,
        edit: &mut SheetEdit,
        path: &[&str],
        entries: impl IntoIterator<Item = (impl AsRef<str> + Into<Arc<str>>, Option<impl Into<Any>>)>,
    ) -> Result<(), EditError> {
        let mut entries = entries.into_iter().peekable();
        if entries.peek().is_none() {
            return Ok(());
        }
        Ok(self.mutate(edit, |txn, _| {
            let Some(map) = read::map_at(txn, path) else { return };
            for (key, value) in entries {
                match value {
                    Some(value) => drop(map.insert(txn, key, value.into())),
                    None => drop(map.remove(txn, key.as_ref())),
                }
            }
        })?)
    }

    /// Like [`Self::write_map`], but as an edit of its own.
    fn edit_map(
        &mut self,
        path: &[&str],
        entries: impl IntoIterator<Item = (impl AsRef<str> + Into<Arc<str>>, Option<impl Into<Any>>)>,
    ) -> Result<SheetEdit, EditError> {
        let mut edit = self.begin();
        self.write_map(&mut edit, path, entries)?;
        Ok(edit)
    }
}

#[cfg(test)]
mod tests;
