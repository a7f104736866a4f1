//! The bodies of requests and answers about cells and commands, as `/openapi.json` describes them.

use rustidocs_editor::Command;
use rustidocs_editor::text::TextCommand;
use rustidocs_editor::values::CellValue;
use rustidocs_files::Losses;
use serde::Serialize;
use serde_json::Value;
use utoipa::ToSchema;

/// Rows of values to write.
#[derive(Debug, ToSchema)]
#[schema(example = json!({"values": [["tea", 3, "=B1*2"]]}))]
pub struct NewValues {
    /// The rows. A text is read as if a person typed it, and `null` empties a cell.
    pub values: Vec<Vec<CellValue>>,
    /// True if texts stay texts, also if they look like numbers or formulas.
    #[schema(required = false)]
    pub raw: bool,
}

/// Rows of values to append.
#[derive(Debug, ToSchema)]
#[schema(example = json!({"values": [["cake", 4.5]]}))]
pub struct NewRows {
    /// The rows. A text is read as if a person typed it.
    pub values: Vec<Vec<CellValue>>,
    /// True if texts stay texts, also if they look like numbers or formulas.
    #[schema(required = false)]
    pub raw: bool,
    /// The name of the sheet. Without it, the first one is meant.
    #[schema(required = false)]
    pub sheet: String,
}

/// A command for a sheet or for a text.
#[derive(Debug, Serialize, ToSchema)]
#[serde(untagged)]
pub enum AnyCommand {
    /// For a sheet.
    Sheet(Command),
    /// For a text.
    Text(TextCommand),
}

/// The values of a range.
#[derive(Debug, Serialize, ToSchema)]
pub struct RangeValues {
    /// The address of the cells, with their sheet.
    pub range: String,
    /// Their rows.
    #[schema(value_type = Vec<Vec<CellValue>>)]
    pub values: Vec<Value>,
}

/// The outcome of one command.
#[derive(Debug, Default, Serialize, ToSchema)]
pub struct CommandResult {
    /// The cells that were written, or are selected afterwards.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub range: Option<String>,
    /// The name of a new sheet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sheet: Option<String>,
    /// The copied cells.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// Number of places in a text that the command meant.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub places: Option<usize>,
    /// True if undo has left a part as it is, because others have worked on it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partial: Option<bool>,
    /// True if a value was entered that is not in the list of its cell.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unlisted: Option<bool>,
    /// Address of the first total whose range was extended to include the new values.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub extended: Option<String>,
    /// Number of cells that a merge has emptied.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub emptied: Option<usize>,
    /// Number of cells in which a text was replaced.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replaced: Option<usize>,
    /// Number of hidden cells that have the text too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hidden: Option<usize>,
}

/// The outcome of a list of commands.
#[derive(Debug, Serialize, ToSchema)]
pub struct CommandResults {
    /// One for each command.
    pub results: Vec<CommandResult>,
}

/// The outcome of a new content.
#[derive(Debug, Serialize, ToSchema)]
pub struct Replaced {
    /// The parts of a spreadsheet file that the document does not keep.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub not_kept: Option<Losses>,
}
