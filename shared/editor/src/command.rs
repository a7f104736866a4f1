//! All that a user can ask of the editor. As JSON, a command is one object, and `do` names its operation:
//! `{"do": "type", "sheet": "Prices", "at": "B7", "text": "=B6*2"}`.

use rustidocs_sheet::conflict::ConflictSide;
use rustidocs_sheet::data::search::Query;
use rustidocs_sheet::style::rules::Test;
use rustidocs_sheet::{Axis, ChartKind, DataLayout, SheetChange, Stacking, Style, StyleChange, Workbook};
use serde::{Deserialize, Serialize};
use ts_rs::TS;
use utoipa::ToSchema;

use crate::draft::Draft;
use crate::reference::{CellRef, RangeRef, Scope};
use crate::table_command::TableOperation;
use crate::values::CellValue;

/// One request to the editor.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
pub struct Command {
    /// Id or name of the sheet. Without it, the first sheet is meant.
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
    /// Types a text into a cell. It may become a number, a date or a formula.
    Type { at: CellRef, text: String },
    /// Enters rows of values, from the first cell of a range on. A range of several cells must have room for
    /// them. Texts are read as if they were typed, unless `raw` is true.
    SetValues {
        range: RangeRef,
        values: Vec<Vec<CellValue>>,
        #[serde(default)]
        raw: bool,
    },
    /// Adds such rows after the last row with content, from column A on.
    AppendRows {
        values: Vec<Vec<CellValue>>,
        #[serde(default)]
        raw: bool,
    },
    /// Empties cells.
    Clear { range: RangeRef },
    /// Turns bold letters on, or off if the active cell has them.
    Bold { range: RangeRef },
    /// The same for italic letters.
    Italic { range: RangeRef },
    /// The same for underlined letters.
    Underline { range: RangeRef },
    /// The same for letters that are struck through.
    Strike { range: RangeRef },
    /// Changes the style of cells, such as `{"fill": "#fbd3d3"}`.
    Format { range: RangeRef, change: StyleChange },
    /// Merges cells into one, which keeps the first content.
    Merge { range: RangeRef },
    /// Splits the merged cells that touch a range.
    Unmerge { range: RangeRef },
    /// Adds a conditional format. `values` are the limits of its test, as they are typed.
    AddRule { range: RangeRef, test: Test, values: Vec<String>, style: Box<Style> },
    /// Removes the conditional format with this id.
    RemoveRule { rule: String },
    /// Copies the first row or column of a range into its others.
    Fill { range: RangeRef, axis: Axis },
    /// Inserts as many rows or columns before a range as it has.
    Insert { range: RangeRef, axis: Axis },
    /// Deletes the rows or columns of a range.
    Delete { range: RangeRef, axis: Axis },
    /// Hides them.
    Hide { range: RangeRef, axis: Axis },
    /// Shows them again.
    Show { range: RangeRef, axis: Axis },
    /// Sets their height or width.
    Resize { range: RangeRef, axis: Axis, pixels: f64 },
    /// Writes the user's own part of the note on a cell. An empty text removes it.
    Note { at: CellRef, text: String },
    /// Deletes the notes of cells.
    DeleteNotes { range: RangeRef },
    /// Gives cells a drop-down list. `source` has words with commas, or a range as in `=A1:A9`, and is empty
    /// to remove the list. With `strict`, other content is refused.
    #[serde(rename = "choices")]
    Validate {
        range: RangeRef,
        source: String,
        #[serde(default)]
        strict: bool,
    },
    /// Gives a new name to a range.
    NameCells { range: RangeRef, name: String },
    /// Defines a name as a formula. An empty formula removes the name.
    DefineName { name: String, formula: String },
    /// Replaces a text in all visible cells, or only in the cell `at`.
    Replace {
        #[serde(flatten)]
        query: Query,
        with: String,
        #[ts(optional)]
        at: Option<CellRef>,
    },
    /// Adds a sheet after all others.
    AddSheet,
    /// Renames the sheet.
    RenameSheet { name: String },
    /// Deletes the sheet.
    DeleteSheet,
    /// Changes a setting of the sheet, such as `{"hidden": true}`.
    ChangeSheet { change: SheetChange },
    /// Makes a table of a range, or of the cells around a single one. Its first row has the headings.
    MakeTable { range: RangeRef },
    /// Freezes the rows above a cell and the columns before it, or the first row at A1. If any are frozen, it
    /// unfreezes all.
    FreezePanes { at: CellRef },
    /// Makes the pages of the sheet for a printer.
    Print,
    /// Inserts a chart of a range, or of the table around a single cell. `more` has further ranges that lie
    /// apart.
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
    /// Resolves the conflicts with these ids by keeping one of their sides.
    ResolveConflicts { conflicts: Vec<String>, keep: ConflictSide },
    /// Takes back the user's own last command.
    Undo,
    /// Repeats the command that undo took back last.
    Redo,
    /// Copies cells. With `cut`, they leave their place when they are pasted.
    Copy {
        range: RangeRef,
        #[serde(default)]
        cut: bool,
    },
    /// Pastes the user's copied cells if `text` is theirs, else the tables in `html`, else `text`.
    Paste {
        range: RangeRef,
        text: String,
        #[ts(optional)]
        html: Option<String>,
    },
    /// An operation on a table, or on whole rows and columns. `what` names it.
    Table(TableOperation),
}

/// Changes of a chart. Missing fields stay as they are.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[ts(optional_fields)]
pub struct ChartUpdate {
    /// Another kind.
    pub kind: Option<ChartKind>,
    /// Another title.
    pub title: Option<String>,
    /// Other cells to draw.
    pub range: Option<RangeRef>,
    /// Another meaning of the cells.
    pub layout: Option<DataLayout>,
    /// Another cell for the upper left corner.
    pub at: Option<CellRef>,
    /// Another width and height, pixels.
    pub size: Option<[u32; 2]>,
    /// Another way in which the series lie on each other.
    pub stacking: Option<Stacking>,
}

impl Operation {
    /// Returns the command that does this on the sheet with an id or a name.
    pub fn on(self, sheet: &str) -> Command {
        Command { sheet: sheet.to_owned(), operation: self }
    }

    /// Returns true if only writers may ask for it. Readers may copy, and have filters of their own.
    pub fn is_edit(&self) -> bool {
        match self {
            Operation::Copy { .. } | Operation::Print => false,
            Operation::Table(table) => !table.is_filter(),
            _ => true,
        }
    }

    /// Returns true if the outcome depends on the values of formulas. The caller waits for them first.
    pub fn needs_values(&self) -> bool {
        !self.is_edit() || matches!(self, Operation::Table(TableOperation::Sort { .. }))
    }

    /// Returns the formula in the operation, if it has one. Its addresses depend on where cells stand.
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
    /// Rewrites the addresses in the command's formula. The user wrote them with the cells standing as in
    /// `seen`, and others may have moved cells since.
    pub fn follow(&mut self, seen: &Workbook, now: &Workbook) {
        if let Ok(scope) = Scope::new(seen, &self.sheet)
            && let Some(formula) = self.operation.formula()
            && let Some(draft) = Draft::new(formula, &[], seen, scope.sheet.id())
            && let Some((text, _)) = draft.follow(now)
        {
            *formula = text;
        }
    }
}
