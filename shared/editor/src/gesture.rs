//! Commands that only the desktop and web apps send.
//!
//! What a gesture does depends on the active cell, on what the user currently sees, or on the user's
//! clipboard, undo history or personal filter. The web app's view lags by a round trip
//! (`docs/decisions/one-editor.md`), so it cannot work out the result itself. Gestures are not part of the
//! public API: a [`Command`] never deserializes to one, except through [`Command::from_app`].

use rustidocs_sheet::Axis;
use serde::Deserialize;
use serde_json::Value;
use ts_rs::TS;

use crate::command::{Command, Operation};
use crate::reference::{CellRef, Index, RangeRef};
use crate::table_command::{StoredFilter, TypedCondition};

/// A key press, menu item or drag whose result only the editor can determine.
#[derive(Debug, Clone, PartialEq, Deserialize, TS)]
#[serde(tag = "do", rename_all = "snake_case")]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum Gesture {
    /// Undoes the user's last command.
    Undo,
    /// Redoes the last undone command.
    Redo,
    /// Copies cells. If `cut` is true, the cells are moved when they are pasted.
    Copy {
        range: RangeRef,
        #[serde(default)]
        cut: bool,
    },
    /// Lays out the sheet's pages for printing.
    Print,
    /// Toggles bold, based on whether the active cell is currently bold.
    Bold { range: RangeRef },
    /// Toggles italic.
    Italic { range: RangeRef },
    /// Toggles underline.
    Underline { range: RangeRef },
    /// Toggles strikethrough.
    Strike { range: RangeRef },
    /// Increases or decreases the indent of each cell by one step.
    Indent { range: RangeRef, increase: bool },
    /// Freezes the rows above a cell and the columns to its left. At A1, freezes the first row. If any rows
    /// or columns are already frozen, unfreezes them instead.
    FreezePanes { cell: CellRef },
    /// Fills a range with copies of its first row or column. A single row or column is filled from the one
    /// before it.
    Fill { range: RangeRef, axis: Axis },
    /// Enters the same input in every visible cell of a range. A formula is written for `cell`, or else for
    /// the range's first corner.
    TypeInto {
        range: RangeRef,
        text: String,
        #[ts(optional)]
        cell: Option<CellRef>,
    },
    /// Enters constants that the user has pasted or cleared while offline. Each cell is given by its ids, so
    /// rows that other users have added in between are left alone.
    EnterCells { cells: Vec<(CellRef, String)> },
    /// Enters totals for the numbers in a range, or for those next to it.
    AutoSum { range: RangeRef },
    /// Extends the series in `from` down to the end of the adjacent column.
    AutofillDown { from: RangeRef },
    /// Inserts as many rows or columns as the range spans, immediately after the range.
    InsertAfter { range: RangeRef, axis: Axis },
    /// Moves a range's rows or columns past the next visible one, or past the previous one if `back` is set.
    Step {
        range: RangeRef,
        axis: Axis,
        #[serde(default)]
        back: bool,
    },
    /// Autofits columns to their content. Font metrics are only available in the front end, so it supplies
    /// the pixel width of each column's longest text, or 0 for an empty column.
    Fit { widths: Vec<(Index, f64)> },
    /// Defines a name for a range, unless the name is taken.
    NameCells { range: RangeRef, name: String },
    /// Sorts the table around a range by the column that is closest to the active cell.
    QuickSort { range: RangeRef, descending: bool },
    /// Adds a personal filter to the table around a range, or removes the current filter.
    ToggleFilter { range: RangeRef },
    /// Sets or removes a column's condition in the current filter, for this user or for everyone.
    FilterColumn {
        col: Index,
        condition: Option<TypedCondition>,
        #[serde(default)]
        everybody: bool,
    },
    /// Reapplies the current filter to all rows, including new and changed ones.
    ReapplyFilter,
    /// Clears all conditions of the current filter.
    ShowAll,
    /// Restores the user's personal filter, for example after reconnecting.
    RestoreFilter(StoredFilter),
}

impl Gesture {
    /// Returns true if the gesture changes the filter that the user sees.
    pub(crate) fn is_filter(&self) -> bool {
        matches!(
            self,
            Gesture::ToggleFilter { .. }
                | Gesture::FilterColumn { .. }
                | Gesture::ReapplyFilter
                | Gesture::ShowAll
                | Gesture::RestoreFilter(_)
        )
    }
}

impl From<Gesture> for Operation {
    fn from(gesture: Gesture) -> Operation {
        Operation::Gesture(gesture)
    }
}

impl Command {
    /// Parses a message from one of the apps, which is either a public command or a gesture.
    ///
    /// # Errors
    ///
    /// Fails if the message is neither.
    pub fn from_app(message: &Value) -> Result<Command, serde_json::Error> {
        let Ok(gesture) = Gesture::deserialize(message) else {
            return Command::deserialize(message);
        };
        let sheet = message["sheet"].as_str().unwrap_or_default();
        Ok(Operation::from(gesture).on_sheet(sheet))
    }
}
