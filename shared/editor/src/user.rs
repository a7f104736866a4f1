//! The person or program that gives commands.

use rustidocs_calc::view::clipboard::Copied;
use rustidocs_document::people::Role;
use rustidocs_sheet::conflict::Seen;
use rustidocs_sheet::{AuthorId, CellKey, InputContext, OwnFilters, Position, Selection, Sheet, SheetId};

use crate::bounds::Bounds;

/// All that the editor knows about a user. None of it is part of the document.
#[derive(Debug, Clone)]
pub struct User {
    /// Owner of an undo stack. Users of one replica must have different ones.
    pub id: AuthorId,
    /// The name under which notes and values are written.
    pub name: String,
    /// What the user had seen when they began the command. `None` for the current document.
    pub seen: Option<Seen>,
    /// Readers can only copy, and filter for themselves.
    pub role: Role,
    /// The way in which the user writes numbers and dates.
    pub context: InputContext,
    /// Limits of one command.
    pub bounds: Bounds,
    /// The selected cells. The editor moves the selection out of rows that it hides.
    pub selected: Option<SelectedCells>,
    /// The user's own filters. The others see all rows.
    pub own_filters: OwnFilters,
    /// The cells that the user copied last.
    pub clipboard: Option<Copied>,
}

/// A selection by the ids of its cells, so that it stays on them when others insert rows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SelectedCells {
    /// Their sheet.
    pub sheet: SheetId,
    /// The active cell.
    pub active: CellKey,
    /// The opposite corner.
    pub extent: CellKey,
}

impl User {
    /// Makes a user who may edit, and has the process alone.
    pub fn writer(name: &str) -> User {
        User {
            id: AuthorId::default(),
            name: name.to_owned(),
            seen: None,
            role: Role::Write,
            context: InputContext::default(),
            bounds: Bounds::Alone,
            selected: None,
            own_filters: OwnFilters::new(),
            clipboard: None,
        }
    }

    /// Returns true if the user may change the document.
    pub fn may_write(&self) -> bool {
        self.role >= Role::Write
    }
}

impl SelectedCells {
    /// Returns the cells of a selection. `None` if a corner lies beyond the sheet.
    pub fn of(sheet: &Sheet, selection: Selection) -> Option<SelectedCells> {
        let key = |at: Position| sheet.key_at(at.row, at.col);
        Some(SelectedCells {
            sheet: sheet.id().clone(),
            active: key(selection.active)?,
            extent: key(selection.extent)?,
        })
    }

    /// Returns their current positions. `None` if somebody deleted a corner.
    pub fn positions(&self, sheet: &Sheet) -> Option<Selection> {
        let at = |key| sheet.position(key).map(|(row, col)| Position { row, col });
        Some(Selection { active: at(self.active)?, extent: at(self.extent)? })
    }
}
