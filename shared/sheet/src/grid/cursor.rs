//! Selections as awareness states have them: by the ids of sheet, rows and columns.

use rustidocs_document::people::presence::{CellPlace, SheetCursor};

use crate::{CellKey, Position, Selection, Sheet};

impl Sheet {
    /// Returns a selection for the others. `None` if a corner is outside the sheet.
    pub fn cursor(&self, selection: &Selection) -> Option<SheetCursor> {
        let place = |at: Position| {
            let CellKey { row, col } = self.key_at(at.row, at.col)?;
            Some(CellPlace { row: self.rows().id(row).to_string(), col: self.cols().id(col).to_string() })
        };
        let (anchor, focus) = (place(selection.active)?, place(selection.extent)?);
        Some(SheetCursor { sheet_id: self.id().to_string(), anchor, focus })
    }

    /// Returns the selection of another person. `None` if it is in another sheet, or if its cells are gone.
    pub fn selected(&self, cursor: &SheetCursor) -> Option<Selection> {
        if *cursor.sheet_id != **self.id() {
            return None;
        }
        let position = |place: &CellPlace| {
            let key = CellKey { row: self.rows().line(&place.row)?, col: self.cols().line(&place.col)? };
            let (row, col) = self.position(key)?;
            Some(Position { row, col })
        };
        Some(Selection { active: position(&cursor.anchor)?, extent: position(&cursor.focus)? })
    }
}
