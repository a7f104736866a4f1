//! Changes of a transaction. The grid redraws them, and the engine computes them again.

use rustidocs_document::guard::Broken;
use shared::limits::PIECE_BYTES;
use shared::messages::msgid;

use crate::grid::cell_map::CellKey;
use crate::grid::range::Position;
use crate::workbook::SheetId;

/// Words for [`Edit::is_partial`].
pub const PARTIAL: &str = msgid("Somebody else has worked on this since. That part stays as it is.");

/// One change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// Sheets were added, removed, renamed or moved. All data about any sheet may be outdated.
    Sheets,
    /// Rows or columns of a sheet were added, removed, moved or restyled.
    Dimension(SheetId),
    /// These cells have new content.
    Cells(SheetId, Vec<CellKey>),
    /// These cells have a new style. `None` means any cell of the sheet.
    Styles(SheetId, Option<Vec<CellKey>>),
    /// Cells of a sheet were merged or unmerged.
    Merges(SheetId),
    /// Charts of a sheet changed.
    Charts(SheetId),
    /// Names for formulas changed.
    Names,
    /// Notes or validations of cells changed.
    Notes,
    /// The list of conflicts may have changed.
    Conflicts,
}

impl Change {
    /// Returns true if positions of cells may have changed, so that an engine must load the workbook again.
    pub fn moves_cells(&self) -> bool {
        matches!(self, Change::Sheets | Change::Dimension(_) | Change::Names)
    }
}

/// Result of a local edit.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Edit {
    /// Updates to publish, in order. There are none if nothing changed.
    pub updates: Vec<Vec<u8>>,
    /// Changes for the grid and the engine.
    pub changes: Vec<Change>,
    /// True if undo or redo has left something as it is, because others have worked on it since.
    pub is_partial: bool,
    /// The totals whose ranges were extended to include new values.
    pub extended_totals: Vec<Position>,
}

impl Edit {
    /// Adds a later edit.
    pub fn extend(&mut self, later: Edit) {
        self.updates.extend(later.updates);
        self.changes.extend(later.changes);
        self.extended_totals.extend(later.extended_totals);
        self.is_partial |= later.is_partial;
    }

    /// Merges the updates from the index `first` on, so that peers apply them together, unless they are
    /// large.
    ///
    /// # Errors
    ///
    /// [`Broken`] if an update is malformed.
    pub fn merge_updates(&mut self, first: usize) -> Result<(), Broken> {
        let updates = &self.updates[first..];
        if updates.len() > 1 && updates.iter().map(Vec::len).sum::<usize>() <= PIECE_BYTES {
            let merged = yrs::merge_updates_v1(updates).map_err(|_| Broken)?;
            self.updates.splice(first.., [merged]);
        }
        Ok(())
    }

    /// Returns the number of cells with new content.
    pub fn changed_cells(&self) -> usize {
        let cells = |change: &Change| if let Change::Cells(_, keys) = change { keys.len() } else { 0 };
        self.changes.iter().map(cells).sum()
    }
}
