//! Selections in the form stored in awareness state, which refers to sheets, rows and columns by id.

use rustidocs_document::users::presence::{CursorCell, SheetCursor};

use crate::{CellKey, Position, Selection, Sheet};

impl Sheet {
    /// Converts a selection to a cursor that can be sent to other users. Returns `None` if a corner is
    /// outside the sheet.
    pub fn cursor(&self, selection: &Selection) -> Option<SheetCursor> {
        let place = |at: Position| {
            let CellKey { row, col } = self.key_at(at.row, at.col)?;
            Some(CursorCell { row: self.rows().id(row).to_string(), col: self.cols().id(col).to_string() })
        };
        let (anchor, focus) = (place(selection.active)?, place(selection.extent)?);
        Some(SheetCursor { sheet_id: self.id().to_string(), anchor, focus })
    }

    /// Resolves a collaborator's selection. Returns `None` if it is on another sheet or its cells were
    /// deleted.
    pub fn resolve_cursor(&self, cursor: &SheetCursor) -> Option<Selection> {
        if *cursor.sheet_id != **self.id() {
            return None;
        }
        let position = |CursorCell { row, col }: &CursorCell| {
            self.locate(CellKey { row: self.rows.key_for_id(row)?, col: self.cols.key_for_id(col)? })
        };
        Some(Selection { active: position(&cursor.anchor)?, extent: position(&cursor.focus)? })
    }
}
