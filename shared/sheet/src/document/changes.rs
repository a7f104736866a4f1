//! Changes of a transaction. The grid redraws them, and the engine computes them again.

use shared::messages::msgid;

use crate::grid::cell_map::CellKey;
use crate::grid::range::Position;
use crate::workbook::SheetId;

/// Words for [`Change::Reordered`].
pub const REORDERED: &str = msgid(
    "Two people sorted or moved the same rows or columns at the same time. Check that sums still have all their cells.",
);

/// Words for [`Change::Torn`]. `{cells}` stands for the names of the cells.
pub const TORN: &str =
    msgid("Somebody sorted or moved rows or columns at the same time. Check the ranges in {cells}.");

/// Words for [`Edit::is_partial`].
pub const PARTIAL: &str = msgid("Somebody else has worked on this since. That part stays as it is.");

/// One change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// Sheets were added, removed, renamed or moved. All data about any sheet may be outdated.
    Sheets,
    /// Rows or columns of a sheet were added, removed, moved or restyled.
    Dimension(SheetId),
    /// Two users moved the same lines concurrently, so ranges may have lost some of them. Or a sort that
    /// rewrote running totals overlapped with a concurrent change of the order.
    Reordered(SheetId),
    /// A user moved lines without knowing all edits, and ranges have other lines now. The
    /// text has the first cells and names with such a range: `B9, C9`.
    Torn(String),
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

    /// Returns the number of cells with new content.
    pub fn changed_cells(&self) -> usize {
        let cells = |change: &Change| if let Change::Cells(_, keys) = change { keys.len() } else { 0 };
        self.changes.iter().map(cells).sum()
    }
}
