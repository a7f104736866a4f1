//! The user or API client that issues commands.

use rustidocs_calc::view::clipboard::ClipboardCells;
use rustidocs_document::users::AccessRole;
use rustidocs_sheet::conflict::SeenToken;
use rustidocs_sheet::{
    AuthorId, CellKey, InputContext, PersonalFilters, Position, Selection, Sheet, SheetId, Workbook,
};

use crate::CommandLimits;
use crate::table_command::{SavedFilter, StoredFilter};

/// Per-user editor state. None of it is part of the document.
#[derive(Debug, Clone)]
pub struct EditorUser {
    /// Identifies the user's undo stack. Must be unique among a replica's users.
    pub id: AuthorId,
    /// The name that notes and values are attributed to.
    pub name: String,
    /// The document state on which the user based the command, or `None` for the current state.
    pub seen: Option<SeenToken>,
    /// The user's role. Read-only users can only copy cells and use personal filters.
    pub role: AccessRole,
    /// The user's number and date input conventions.
    pub context: InputContext,
    /// Per-command limits.
    pub bounds: CommandLimits,
    /// The selected cells. If the editor hides the selected rows, it moves the selection to a visible row.
    pub selected: Option<SelectedCells>,
    /// The user's personal filters. Other users see all rows.
    pub own_filters: PersonalFilters,
    /// The most recently copied cells.
    pub clipboard: Option<ClipboardCells>,
}

/// A selection stored as cell ids, so it stays on the same cells when other users insert rows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SelectedCells {
    /// The containing sheet.
    pub sheet: SheetId,
    /// The active cell.
    pub active: CellKey,
    /// The opposite corner.
    pub extent: CellKey,
}

impl EditorUser {
    /// Creates a user with write access and single-user limits.
    pub fn writer(name: &str) -> EditorUser {
        EditorUser {
            id: AuthorId::default(),
            name: name.to_owned(),
            seen: None,
            role: AccessRole::Write,
            context: InputContext::default(),
            bounds: CommandLimits::Alone,
            selected: None,
            own_filters: PersonalFilters::new(),
            clipboard: None,
        }
    }

    /// Returns the user's personal filters in a form that a later session can restore.
    pub fn saved_filters(&self, workbook: &Workbook) -> Vec<SavedFilter> {
        let save = |sheet: &Sheet| {
            let filter = StoredFilter::from_filter(sheet, &self.own_filters.get(sheet.id())?.filter);
            Some(SavedFilter { sheet: sheet.id().to_string(), filter })
        };
        workbook.sheets().iter().filter_map(save).collect()
    }

    /// Returns true if the user can edit the document.
    pub fn can_write(&self) -> bool {
        self.role >= AccessRole::Write
    }
}

impl SelectedCells {
    /// Converts a selection to cell ids. Returns `None` if a corner is outside the sheet.
    pub fn from_selection(sheet: &Sheet, selection: Selection) -> Option<SelectedCells> {
        let key = |at: Position| sheet.key_at(at.row, at.col);
        Some(SelectedCells {
            sheet: sheet.id().clone(),
            active: key(selection.active)?,
            extent: key(selection.extent)?,
        })
    }

    /// Returns the current positions, or `None` if a corner was deleted.
    pub fn positions(&self, sheet: &Sheet) -> Option<Selection> {
        let at = |key| sheet.position(key).map(|(row, col)| Position { row, col });
        Some(Selection { active: at(self.active)?, extent: at(self.extent)? })
    }
}
