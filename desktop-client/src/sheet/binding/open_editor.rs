//! The state of the side panel. `data::panel` has its behavior.

use relm4::Controller;
use rustidocs_editor::CellRef;
use rustidocs_sheet::SheetId;

use crate::sheet::side_panel::chart_editor::ChartEditor;
use crate::sheet::side_panel::pivot_editor::PivotEditor;

/// The editor in the side panel, and the sheet with the object that it edits.
pub(super) struct OpenEditor {
    pub(super) sheet: SheetId,
    pub(super) subject: Subject,
}

/// The object that is being edited, and its editor.
pub(super) enum Subject {
    /// The pivot table whose formula is in this cell.
    PivotTable(CellRef, Controller<PivotEditor>),
    /// The chart with this id.
    Chart(String, Controller<ChartEditor>),
}
