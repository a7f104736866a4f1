//! The things that an action can do to a range.

use serde::{Deserialize, Serialize};
use ts_rs::TS;
use utoipa::ToSchema;

/// What a user did to some cells.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, TS, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ActionKind {
    /// Cut and pasted them.
    Cut,
    /// Sorted them.
    Sort,
    /// Removed duplicates or other records from a list.
    RemoveRecords,
    /// Moved rows or columns.
    Move,
    /// Inserted rows or columns.
    Insert,
    /// Deleted rows or columns.
    Delete,
    /// Merged or unmerged them.
    Merge,
    /// Formatted them.
    Format,
    /// Changed their notes.
    Note,
    /// Cleared them.
    Clear,
    /// Entered or copied formulas or names that fill them or refer to them.
    Formula,
    /// Changed their charts, conditional formats or drop-down lists.
    ChartOrRule,
    /// Made them a table, or changed its columns or its header.
    Table,
    /// Renamed their sheet.
    Rename,
    /// Undid or redid an action.
    Undo,
    /// Entered values.
    Edit,
}

/// One effect of an action, in as much detail as the rules need. The names are part of the stored format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum StepKind {
    /// The source and the destination of a cut.
    Cut,
    Paste,
    /// A cut that includes cells of a table.
    CutTable,
    Sort,
    /// A sort next to other cells, which stay in place.
    SortPart,
    /// Removing duplicates by deleting their rows.
    RemoveDuplicates,
    /// Removing records by clearing their cells, because their rows have other content.
    RemoveRecords,
    Move,
    /// A move within a list. It is stored as a sort, which leaves new rows in place.
    MoveRecords,
    Insert,
    Delete,
    Merge,
    Format,
    Note,
    Clear,
    /// Formulas in several rows.
    Fill,
    /// A write to several cells that had content, or a change to the formulas of all records.
    Overwrite,
    /// Rewriting the source of a fill to an equivalent form.
    Reanchor,
    /// A reference that follows a concurrent cut, and one that does not.
    Reference,
    FixedReference,
    /// Adding and removing a chart or a conditional format.
    Attach,
    Detach,
    /// A drop-down list's cells, or its source.
    DropDown,
    /// An automatic change to the range of a chart, a conditional format or a drop-down list.
    Retarget,
    Table,
    /// Moving, deleting or overwriting a table's header. It covers the table.
    Header,
    /// Renaming a sheet.
    Rename,
    /// Creating a name or a table, and using one in a conditional format. These steps have a name.
    DefineName,
    UseName,
    /// Changing an existing name, and the text or the data of a chart. These steps name what they change.
    Redefine,
    ChangeChart,
    /// A write to so many cells that it has no write records.
    BulkWrite,
    /// The first value in the free row below a list.
    NewRecord,
    /// Extending ranges to a record above the first. It covers the list and its totals.
    FirstRecord,
    /// Separating two records that were entered in the same row.
    Separate,
    /// Restoring the cells of an earlier step.
    Undo,
}

impl From<StepKind> for ActionKind {
    fn from(kind: StepKind) -> ActionKind {
        match kind {
            StepKind::Cut | StepKind::Paste | StepKind::CutTable => ActionKind::Cut,
            StepKind::Sort | StepKind::SortPart => ActionKind::Sort,
            StepKind::RemoveDuplicates | StepKind::RemoveRecords => ActionKind::RemoveRecords,
            StepKind::Move | StepKind::MoveRecords => ActionKind::Move,
            StepKind::Insert => ActionKind::Insert,
            StepKind::Delete => ActionKind::Delete,
            StepKind::Merge => ActionKind::Merge,
            StepKind::Format => ActionKind::Format,
            StepKind::Note => ActionKind::Note,
            StepKind::Clear => ActionKind::Clear,
            StepKind::Fill
            | StepKind::Reanchor
            | StepKind::Reference
            | StepKind::FixedReference
            | StepKind::DefineName
            | StepKind::Redefine => ActionKind::Formula,
            StepKind::Attach
            | StepKind::Detach
            | StepKind::DropDown
            | StepKind::Retarget
            | StepKind::UseName
            | StepKind::ChangeChart => ActionKind::ChartOrRule,
            StepKind::Table | StepKind::Header => ActionKind::Table,
            StepKind::Rename => ActionKind::Rename,
            StepKind::Undo => ActionKind::Undo,
            StepKind::Overwrite
            | StepKind::BulkWrite
            | StepKind::NewRecord
            | StepKind::FirstRecord
            | StepKind::Separate => ActionKind::Edit,
        }
    }
}
