//! Editor commands. In JSON, a command is an object whose `do` field selects the operation: `{"do": "type",
//! "sheet": "Prices", "at": "B7", "text": "=B6*2"}`.

use rustidocs_sheet::chart::ChartOptions;
use rustidocs_sheet::conflict::ConflictSide;
use rustidocs_sheet::data::search::SearchQuery;
use rustidocs_sheet::style::rules::Test;
use rustidocs_sheet::{
    Axis, ChartKind, DataLayout, PasteMode, SheetChange, Stacking, Style, StyleChange, Workbook,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;
use utoipa::ToSchema;

use crate::draft::Draft;
use crate::records::RecordBatch;
use crate::reference::{CellRef, RangeRef, SheetScope};
use crate::table_command::TableOperation;
use crate::values::CellValue;

/// One request to the editor.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
pub struct Command {
    /// Sheet id or name. Defaults to the first sheet.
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
    Type { at: CellRef, text: String },
    /// Enters rows of values, starting at the first cell of a range. A multi-cell range must be large enough
    /// to hold them. Strings are parsed as if typed, unless `raw` is true.
    SetValues {
        range: RangeRef,
        values: Vec<Vec<CellValue>>,
        #[serde(default)]
        raw: bool,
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
    /// Toggles bold, based on whether the active cell is currently bold.
    Bold { range: RangeRef },
    /// Toggles italic.
    Italic { range: RangeRef },
    /// Toggles underline.
    Underline { range: RangeRef },
    /// Toggles strikethrough.
    Strike { range: RangeRef },
    /// Changes cell formatting, for example `{"fill": "#fbd3d3"}`.
    Format { range: RangeRef, change: StyleChange },
    /// Merges cells, keeping the first value.
    Merge { range: RangeRef },
    /// Unmerges all merged cells that overlap a range.
    Unmerge { range: RangeRef },
    /// Adds a conditional format. `values` contains the thresholds for the condition, as the user typed them.
    AddRule { range: RangeRef, test: Test, values: Vec<String>, style: Box<Style> },
    /// Removes the conditional format with this id.
    RemoveRule { rule: String },
    /// Fills a range with copies of its first row or column.
    Fill { range: RangeRef, axis: Axis },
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
    /// Sets the current user's entry in a cell's note. An empty string removes the entry.
    Note { at: CellRef, text: String },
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
    /// Defines a new name for a range.
    NameCells { range: RangeRef, name: String },
    /// Defines a name as a formula. An empty formula removes the name.
    DefineName { name: String, formula: String },
    /// Replaces text in all visible cells, or only in the cell `at`.
    Replace {
        #[serde(flatten)]
        query: SearchQuery,
        with: String,
        #[ts(optional)]
        at: Option<CellRef>,
    },
    /// Adds a sheet at the end.
    AddSheet,
    /// Inserts a copy of the sheet after it.
    DuplicateSheet,
    /// Moves the sheet to a zero-based position among all sheets, including hidden ones.
    MoveSheet { to: usize },
    /// Renames the sheet.
    RenameSheet { name: String },
    /// Deletes the sheet.
    DeleteSheet,
    /// Changes a sheet setting, for example `{"hidden": true}`.
    ChangeSheet { change: SheetChange },
    /// Creates a table from a range, or from the region around a single cell. The first row is the header.
    MakeTable { range: RangeRef },
    /// Freezes the rows above a cell and the columns to its left. At A1, freezes the first row. If any rows
    /// or columns are already frozen, unfreezes them instead.
    FreezePanes { at: CellRef },
    /// Lays out the sheet's pages for printing.
    Print,
    /// Inserts a chart for a range, or for the table around a single cell. `more` lists additional,
    /// non-adjacent ranges.
    InsertChart {
        range: RangeRef,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[ts(as = "Option<_>", optional)]
        more: Vec<RangeRef>,
    },
    /// Changes the chart with this id.
    ChangeChart {
        chart: String,
        #[serde(flatten)]
        change: ChartUpdate,
    },
    /// Deletes the chart with this id.
    DeleteChart { chart: String },
    /// Resolves the conflicts with the given ids by keeping one of the conflicting versions.
    ResolveConflicts { conflicts: Vec<String>, keep: ConflictSide },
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
    /// Pastes into the sheet. Uses the cells the user last copied if they match `text`, and otherwise falls
    /// back to the tables in `html`, then to `text`.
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
    /// An operation on a table or on entire rows and columns, selected by `what`.
    Table(TableOperation),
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
    pub at: Option<CellRef>,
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
            Operation::Copy { .. } | Operation::Print => false,
            Operation::Table(table) => !table.is_filter(),
            _ => true,
        }
    }

    /// Returns true if the outcome depends on formula results, in which case the caller must wait for
    /// recalculation to finish.
    pub fn needs_values(&self) -> bool {
        use TableOperation::{RemoveDuplicates, Sort};
        !self.is_edit()
            || matches!(
                self,
                Operation::Table(Sort { .. } | RemoveDuplicates { .. }) | Operation::UpsertRecords { .. }
            )
    }

    /// Returns the operation's formula, if any. Its references depend on the cell layout.
    pub fn formula(&mut self) -> Option<&mut String> {
        match self {
            Operation::Type { text, .. }
            | Operation::DefineName { formula: text, .. }
            | Operation::Validate { source: text, .. } => text.starts_with('=').then_some(text),
            Operation::AddRule { test: Test::Formula, values, .. } => {
                values.first_mut().filter(|text| text.starts_with('='))
            }
            _ => None,
        }
    }
}

impl Command {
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
