//! Versions, their changes, and the trash, as the service tells them. Window and page only draw these.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Kind;
use crate::catalog::Sharing;
use crate::people::Author;

/// A version of a document.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Version {
    /// Its id.
    pub id: String,
    /// Time of its last edit, or of its naming, Unix milliseconds.
    pub time: u64,
    /// The reason why it is listed.
    pub reason: Reason,
    /// The name that somebody gave it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Those who have edited since the version before it.
    pub authors: Vec<Author>,
}

/// A part of the list of versions.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct VersionList {
    /// The versions, the newest first.
    pub versions: Vec<Version>,
    /// True if there are older ones.
    pub more: bool,
}

/// The reason why a position is a version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    /// The history begins here, for example with an imported file.
    Start,
    /// People made a pause, or have typed for a long time.
    Time,
    /// The next edit has deleted, replaced or sorted much.
    BeforeDeletion,
    /// The next edit has replaced the whole content.
    BeforeImport,
    /// The next edit has restored a version, or has taken back somebody's edits.
    BeforeRestore,
    /// Somebody gave it a name.
    Named,
}

/// A version with its differences from an earlier one, or with the authors of all its content.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Changes {
    /// The authors. Runs and cells name them by their places in this list.
    pub authors: Vec<Contributor>,
    /// The whole text of a text.
    pub runs: Vec<Run>,
    /// The sheets of a workbook.
    pub sheets: Vec<SheetChanges>,
}

/// An author of changes. One who is not known has only a colour.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Contributor {
    /// The person, link or program.
    pub author: Author,
    /// `#rrggbb`
    pub color: String,
}

/// A piece of a text, or the content of a cell.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Run {
    /// Its letters.
    pub text: String,
    /// What has happened to them.
    pub change: Change,
    /// The author of that change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub author: Option<usize>,
}

/// What has happened to a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Change {
    /// It is in both versions.
    Kept,
    /// It is only in the later one.
    Added,
    /// It is only in the earlier one.
    Removed,
}

/// A sheet as a table. Rows and columns that were deleted are in their places, and have no name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SheetChanges {
    /// The name of the sheet.
    pub name: String,
    /// The letters of the columns.
    pub columns: Vec<String>,
    /// The rows that have or had content.
    pub rows: Vec<RowChanges>,
    /// Number of further rows and columns with content. Those with changes are the last to be left out.
    pub omitted: usize,
}

/// A row of such a table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RowChanges {
    /// Its number.
    pub name: String,
    /// A cell for each column. A changed one has its old content, and then its new one.
    pub cells: Vec<Vec<Run>>,
}

/// A document in the trash.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Trashed {
    /// Its id.
    pub id: String,
    /// `text` or `sheet`.
    pub kind: Kind,
    /// Its title.
    pub title: String,
    /// The workspace that listed it.
    pub workspace: String,
    /// The folder that it was in.
    pub folder: String,
    /// Its owner, and those who had access.
    pub sharing: Option<Sharing>,
    /// Time of its creation, Unix milliseconds.
    pub created: u64,
    /// Time of its deletion, Unix milliseconds.
    pub deleted: u64,
    /// The person who deleted it.
    pub by: Author,
    /// True if deleted content stays in it.
    pub keep_deleted: bool,
    /// The id of its last version.
    pub version: String,
}
