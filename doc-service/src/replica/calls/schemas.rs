//! Request and response bodies for cells and commands, as described in `/openapi.json`.

use rustidocs_editor::Command;
use rustidocs_editor::text::TextCommand;
use rustidocs_editor::values::{CellValue, Rendering};
use rustidocs_files::Losses;
use serde::Serialize;
use serde_json::Value;
use utoipa::ToSchema;

/// Rows of values to write.
#[derive(Debug, ToSchema)]
#[schema(example = json!({"values": [["tea", 3, "=B1*2"]]}))]
pub struct WriteValuesRequest {
    /// The rows. Strings are parsed as if typed by a user, and `null` clears a cell.
    pub values: Vec<Vec<CellValue>>,
    /// Keep strings as text, even if they look like numbers or formulas.
    #[schema(required = false)]
    pub raw: bool,
    /// The form in which the values were read from these cells. Cells that still read the same are left
    /// unchanged.
    #[schema(rename = "as")]
    pub rendering: Option<Rendering>,
    /// Ignored, so that a response can be written back as it is.
    pub range: Option<String>,
}

/// A spreadsheet or text command.
#[derive(Debug, Serialize, ToSchema)]
#[serde(untagged)]
pub enum AnyCommand {
    /// A spreadsheet command.
    Sheet(Command),
    /// A text command.
    Text(TextCommand),
}

/// The values of a range.
#[derive(Debug, Serialize, ToSchema)]
pub struct RangeValues {
    /// The range address, including the sheet.
    pub range: String,
    /// The form of the values.
    #[serde(rename = "as")]
    pub rendering: Rendering,
    /// The rows of values.
    #[schema(value_type = Vec<Vec<CellValue>>)]
    pub values: Vec<Value>,
}

/// The outcome of one command.
#[serde_with::skip_serializing_none]
#[derive(Debug, Default, Serialize, ToSchema)]
pub struct CommandResult {
    /// The cells written, or the resulting selection.
    pub range: Option<String>,
    /// The ids of the records that were written or deleted, in the order of the request.
    pub ids: Option<Vec<String>>,
    /// The number of records that an upsert added.
    pub added: Option<usize>,
    /// The name of a new sheet.
    pub sheet: Option<String>,
    /// The id of a new chart.
    pub chart: Option<String>,
    /// The id of a new conditional format.
    pub rule: Option<String>,
    /// The first cell of a new pivot table.
    pub pivot_table: Option<String>,
    /// Number of text matches the command applied to, or of operations in a patch.
    pub places: Option<usize>,
    /// Number of duplicate rows that were removed.
    pub removed: Option<usize>,
    /// True if an entered value is not in its cell's dropdown list.
    pub unlisted: Option<bool>,
    /// Address of the first total whose range was extended to include the new values.
    pub extended: Option<String>,
    /// Number of cells cleared by a merge.
    pub emptied: Option<usize>,
    /// Number of cells in which text was replaced.
    pub replaced: Option<usize>,
    /// Number of hidden cells that also match.
    pub hidden: Option<usize>,
}

/// The outcome of a list of commands.
#[derive(Debug, ToSchema)]
pub struct CommandResults {
    /// One result per command.
    pub results: Vec<CommandResult>,
    /// The revision that the commands produced.
    pub revision: String,
}

/// The result of replacing the content.
#[serde_with::skip_serializing_none]
#[derive(Debug, Serialize, ToSchema)]
pub struct ReplaceResult {
    /// True if the text was merged with other edits. The response then has no `ETag`: read the text again.
    pub merged: Option<bool>,
    /// Spreadsheet content that could not be imported.
    pub not_kept: Option<Losses>,
}
