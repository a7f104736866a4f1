//! The public commands. In JSON, a command is an object whose `do` field selects the operation:
//! `{"do": "type", "sheet": "Prices", "cell": "B7", "text": "=B6*2"}`.
//!
//! A command states a result, so it never toggles and never depends on a selection. A field has the same
//! meaning in every command (`docs/building/api-conventions.md`).

use rustidocs_sheet::chart::ChartOptions;
use rustidocs_sheet::conflict::ConflictSide;
use rustidocs_sheet::data::search::SearchQuery;
use rustidocs_sheet::style::rules::Test;
use rustidocs_sheet::{Axis, ChartKind, DataLayout, PasteMode, SheetChange, Stacking, Workbook};
use serde::{Deserialize, Serialize};
use ts_rs::TS;
use utoipa::ToSchema;

use crate::draft::Draft;
use crate::gesture::Gesture;
use crate::pivot::PivotSettings;
use crate::records::{self, RecordBatch};
use crate::reference::{CellRef, ColumnRef, RangeRef, SheetScope};
use crate::style::CellStyle;
use crate::table_command::{FilterBy, SortBy};
use crate::values::{CellValue, Rendering};

/// One request to the editor.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
pub struct Command {
    /// The name of the sheet. Defaults to the sheet that `range` or `cell` refers to, or else to the first
    /// sheet.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub sheet: String,
    /// The operation.
    #[serde(flatten)]
    pub operation: Operation,
}

/// An operation on a sheet.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(tag = "do", rename_all = "snake_case")]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum Operation {
    /// Enters text in a cell. It may be parsed as a number, date or formula.
    Type {
        // A web app from an earlier version, or its offline queue, can still send `at`.
        #[serde(alias = "at")]
        cell: CellRef,
        text: String,
    },
    /// Enters rows of values, starting at the first cell of a range. A multi-cell range must be large enough
    /// to hold them. Strings are parsed as if typed, unless `raw` is true. If the values were read from these
    /// cells, set `as` to the form in which they were read: cells that still read the same are left
    /// unchanged.
    SetValues {
        range: RangeRef,
        values: Vec<Vec<CellValue>>,
        #[serde(default)]
        raw: bool,
        #[serde(rename = "as")]
        #[ts(optional)]
        rendering: Option<Rendering>,
    },
    /// Appends rows of values to a list, above its totals. `table` is required if the sheet has several
    /// lists.
    AppendRows {
        values: Vec<Vec<CellValue>>,
        #[serde(default)]
        raw: bool,
        table: Option<String>,
    },
    /// Adds records. `table` is a table name, the name of a sheet with one list, or a cell in the list.
    AddRecords {
        table: String,
        #[serde(flatten)]
        batch: RecordBatch,
    },
    /// Updates records by id.
    UpdateRecords {
        table: String,
        #[serde(flatten)]
        batch: RecordBatch,
    },
    /// Updates the records that match in the `key` columns, and adds the others.
    UpsertRecords {
        table: String,
        #[serde(flatten)]
        batch: RecordBatch,
    },
    /// Deletes records by id.
    DeleteRecords { table: String, ids: Vec<String> },
    /// Clears cells.
    Clear { range: RangeRef },
    /// Sets cell formatting, for example `{"bold": true, "fill": "#fbd3d3"}`.
    Format { range: RangeRef, style: Box<CellStyle> },
    /// Merges cells, keeping the first value.
    Merge { range: RangeRef },
    /// Unmerges all merged cells that overlap a range.
    Unmerge { range: RangeRef },
    /// Adds a conditional format. `operands` are the values that `test` compares with, parsed as if typed.
    AddRule { range: RangeRef, test: Test, operands: Vec<String>, style: Box<CellStyle> },
    /// Removes the conditional format with this id.
    RemoveRule { rule: String },
    /// Extends the series in `from` across a range that includes it, or repeats its cells if `repeat` is
    /// true.
    Autofill {
        from: RangeRef,
        range: RangeRef,
        #[serde(default)]
        repeat: bool,
    },
    /// Inserts as many rows or columns as the range spans, immediately before the range.
    Insert { range: RangeRef, axis: Axis },
    /// Deletes the rows or columns of a range.
    Delete { range: RangeRef, axis: Axis },
    /// Hides rows or columns.
    Hide { range: RangeRef, axis: Axis },
    /// Unhides rows or columns.
    Show { range: RangeRef, axis: Axis },
    /// Sets row height or column width.
    Resize { range: RangeRef, axis: Axis, pixels: f64 },
    /// Moves the rows or columns of a range to just before those of the range `before`.
    Move { range: RangeRef, axis: Axis, before: RangeRef },
    /// Sets how many leading rows and columns are frozen. An omitted number is left unchanged.
    Freeze {
        #[ts(optional)]
        rows: Option<usize>,
        #[ts(optional)]
        cols: Option<usize>,
    },
    /// Adds a level of grouping to rows or columns.
    Group { range: RangeRef, axis: Axis },
    /// Removes the innermost level of grouping from rows or columns.
    Ungroup { range: RangeRef, axis: Axis },
    /// Collapses the group that contains these rows or columns.
    Collapse { range: RangeRef, axis: Axis },
    /// Expands the group that contains these rows or columns.
    Expand { range: RangeRef, axis: Axis },
    /// Sets the current user's entry in a cell's note. An empty string removes the entry.
    Note { cell: CellRef, text: String },
    /// Deletes the notes in a range.
    DeleteNotes { range: RangeRef },
    /// Adds a drop-down list to cells. `source` is a comma-separated list, a range such as `=A1:A9`, or empty
    /// to remove the list. With `strict`, other values are rejected.
    #[serde(rename = "choices")]
    Validate {
        range: RangeRef,
        source: String,
        #[serde(default)]
        strict: bool,
    },
    /// Defines a name as a formula. An empty formula removes the name.
    DefineName { name: String, formula: String },
    /// Replaces text in all visible cells, or only in `cell`.
    Replace {
        #[serde(flatten)]
        query: SearchQuery,
        with: String,
        #[ts(optional)]
        cell: Option<CellRef>,
    },
    /// Adds a sheet at the end. Without a `name`, an unused one is chosen.
    AddSheet {
        #[ts(optional)]
        name: Option<String>,
    },
    /// Inserts a copy of the sheet after it. Without a `name`, an unused one is chosen.
    DuplicateSheet {
        #[ts(optional)]
        name: Option<String>,
    },
    /// Moves the sheet to a zero-based position among all sheets, including hidden ones.
    MoveSheet { position: usize },
    /// Renames the sheet.
    RenameSheet { name: String },
    /// Deletes the sheet.
    DeleteSheet,
    /// Changes a sheet setting, for example `{"hidden": true}`.
    ChangeSheet { change: SheetChange },
    /// Creates a table from a range, or from the region around a single cell. The first row is the header.
    MakeTable { range: RangeRef },
    /// Sorts the table around a range, or only the range's rows if it has several. If `header` is true, the
    /// first row stays in place. If it is omitted, the header row is detected, and doubt is an error.
    Sort {
        range: RangeRef,
        by: Vec<SortBy>,
        #[ts(optional)]
        header: Option<bool>,
    },
    /// Removes the rows of a table that repeat an earlier row in `columns`, or in all columns by default.
    /// Case is ignored. Rows are kept if those columns are all blank or contain an error. `range` and
    /// `header` are as for sorting.
    RemoveDuplicates {
        range: RangeRef,
        #[serde(default)]
        columns: Vec<ColumnRef>,
        #[ts(optional)]
        header: Option<bool>,
    },
    /// Filters the table around a range for all users, replacing the sheet's filter. The first row is the
    /// header.
    SetFilter {
        range: RangeRef,
        #[serde(default)]
        by: Vec<FilterBy>,
    },
    /// Removes the sheet's filter.
    RemoveFilter,
    /// Inserts a chart for a range, or for the table around a single cell. `more` lists additional,
    /// non-adjacent ranges. Without a `kind`, one is chosen to suit the data.
    InsertChart {
        range: RangeRef,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[ts(as = "Option<_>", optional)]
        more: Vec<RangeRef>,
        #[ts(optional)]
        kind: Option<ChartKind>,
        #[ts(optional)]
        title: Option<String>,
    },
    /// Changes the chart with this id.
    ChangeChart {
        chart: String,
        #[serde(flatten)]
        change: ChartUpdate,
    },
    /// Deletes the chart with this id.
    DeleteChart { chart: String },
    /// Inserts a pivot table that summarizes a range, or the list around a single cell. The first row is the
    /// header. The pivot table starts in the empty `cell`, which can name another sheet, or else on a new
    /// sheet. To delete it, clear that cell.
    InsertPivotTable {
        range: RangeRef,
        #[ts(optional)]
        cell: Option<CellRef>,
        #[serde(flatten)]
        settings: PivotSettings,
    },
    /// Changes the pivot table that `cell` is part of. `source` is the address or name of other data, in
    /// which the fields are found by their names.
    ChangePivotTable {
        cell: CellRef,
        #[ts(optional)]
        source: Option<String>,
        #[serde(flatten)]
        settings: PivotSettings,
    },
    /// Resolves the conflicts with the given ids by keeping one of the conflicting versions.
    ResolveConflicts { conflicts: Vec<String>, keep: ConflictSide },
    /// Enters the tables in `html`, or else the tab-separated `text`. In the apps, the cells that the user
    /// last copied take precedence if they match `text`.
    Paste {
        range: RangeRef,
        text: String,
        #[ts(optional)]
        html: Option<String>,
        #[serde(default)]
        #[ts(as = "Option<_>", optional)]
        mode: PasteMode,
    },
    /// Repeats the formatting of the cells `from` across a range, without using the clipboard. `from_sheet`
    /// defaults to the command's sheet.
    PaintFormat {
        range: RangeRef,
        from: RangeRef,
        #[ts(optional)]
        from_sheet: Option<String>,
    },
    /// A command that only the apps can send.
    #[serde(skip)]
    Gesture(Gesture),
}

/// Changes to a chart. Omitted fields are left unchanged.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[ts(optional_fields)]
pub struct ChartUpdate {
    /// New chart type.
    pub kind: Option<ChartKind>,
    /// New title.
    pub title: Option<String>,
    /// New data range.
    pub range: Option<RangeRef>,
    /// New data layout.
    pub layout: Option<DataLayout>,
    /// New cell for the top-left corner.
    pub cell: Option<CellRef>,
    /// New width and height in pixels.
    pub size: Option<[u32; 2]>,
    /// New series stacking mode.
    pub stacking: Option<Stacking>,
    /// The axis settings, data labels and colors to change.
    pub options: Option<Box<ChartOptions>>,
}

impl Operation {
    /// Returns a command that runs this operation on the sheet with the given id or name.
    pub fn on_sheet(self, sheet: &str) -> Command {
        Command { sheet: sheet.to_owned(), operation: self }
    }

    /// Returns true if the operation requires write access. Read-only users can still copy cells and use
    /// personal filters.
    pub fn is_edit(&self) -> bool {
        match self {
            Operation::Gesture(Gesture::Copy { .. } | Gesture::Print) => false,
            Operation::Gesture(gesture) => !gesture.is_filter(),
            _ => true,
        }
    }

    /// Returns true if the outcome always depends on formula results, in which case the caller must wait for
    /// recalculation to finish.
    pub fn needs_values(&self) -> bool {
        match self {
            Operation::Sort { .. }
            | Operation::RemoveDuplicates { .. }
            | Operation::SetFilter { .. }
            | Operation::UpsertRecords { .. }
            | Operation::InsertPivotTable { .. }
            | Operation::ChangePivotTable { .. }
            | Operation::Gesture(Gesture::QuickSort { .. }) => true,
            Operation::SetValues { rendering, .. }
            | Operation::UpdateRecords { batch: RecordBatch { rendering, .. }, .. } => {
                rendering.is_some_and(Rendering::shows_results)
            }
            _ => !self.is_edit(),
        }
    }

    /// Returns the range that a public command applies to.
    pub(crate) fn range_mut(&mut self) -> Option<&mut RangeRef> {
        match self {
            Operation::SetValues { range, .. }
            | Operation::Clear { range }
            | Operation::Format { range, .. }
            | Operation::Merge { range }
            | Operation::Unmerge { range }
            | Operation::AddRule { range, .. }
            | Operation::Autofill { range, .. }
            | Operation::Insert { range, .. }
            | Operation::Delete { range, .. }
            | Operation::Hide { range, .. }
            | Operation::Show { range, .. }
            | Operation::Resize { range, .. }
            | Operation::Move { range, .. }
            | Operation::Group { range, .. }
            | Operation::Ungroup { range, .. }
            | Operation::Collapse { range, .. }
            | Operation::Expand { range, .. }
            | Operation::DeleteNotes { range }
            | Operation::Validate { range, .. }
            | Operation::MakeTable { range }
            | Operation::Sort { range, .. }
            | Operation::RemoveDuplicates { range, .. }
            | Operation::SetFilter { range, .. }
            | Operation::InsertChart { range, .. }
            | Operation::InsertPivotTable { range, .. }
            | Operation::Paste { range, .. }
            | Operation::PaintFormat { range, .. } => Some(range),
            Operation::ChangeChart { change, .. } => change.range.as_mut(),
            _ => None,
        }
    }

    /// Returns the cell that a public command applies to.
    pub(crate) fn cell(&self) -> Option<&CellRef> {
        match self {
            Operation::Type { cell, .. }
            | Operation::Note { cell, .. }
            | Operation::ChangePivotTable { cell, .. } => Some(cell),
            Operation::Replace { cell, .. } => cell.as_ref(),
            Operation::ChangeChart { change, .. } => change.cell.as_ref(),
            _ => None,
        }
    }

    /// Returns the operation's formula, if any. Its references depend on the cell layout.
    pub fn formula(&mut self) -> Option<&mut String> {
        match self {
            Operation::Type { text, .. }
            | Operation::Gesture(Gesture::TypeInto { text, .. })
            | Operation::DefineName { formula: text, .. }
            | Operation::Validate { source: text, .. } => text.starts_with('=').then_some(text),
            Operation::AddRule { test: Test::Formula, operands, .. } => {
                operands.first_mut().filter(|text| text.starts_with('='))
            }
            _ => None,
        }
    }
}

impl Command {
    /// Returns true if the outcome depends on formula results in this workbook. This covers more commands
    /// than [`Operation::needs_values`].
    pub fn needs_values_in(&self, workbook: &Workbook) -> bool {
        // A drop-down list may take its options from formulas.
        if self.operation.needs_values() || workbook.has_validations() {
            return true;
        }
        match (&self.operation, SheetScope::new(workbook, &self.sheet)) {
            // In the apps, a chart covers the results that the user currently sees.
            (Operation::InsertChart { .. }, _) => true,
            (Operation::UpdateRecords { table, batch }, Ok(scope)) => {
                batch.rendering.is_none() && records::updates_formula(&scope, table, batch)
            }
            _ => false,
        }
    }

    /// Adjusts the references in the command's formula. They were written against the cell layout in `seen`,
    /// and other users may have moved cells since then.
    pub fn rebase(&mut self, seen: &Workbook, now: &Workbook) {
        if let Ok(scope) = SheetScope::new(seen, &self.sheet)
            && let Some(formula) = self.operation.formula()
            && let Some(draft) = Draft::new(formula, &[], seen, scope.sheet.id())
            && let Some((text, _)) = draft.rebase(now)
        {
            *formula = text;
        }
    }
}
