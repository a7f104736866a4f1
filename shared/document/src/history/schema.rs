//! Versions, diffs and the trash, as returned by the service. The desktop and web apps only render them.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::DocumentKind;
use crate::catalog::Sharing;
use crate::users::Author;

/// A version of a document.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Version {
    /// Version id.
    pub id: String,
    /// The time of the version's last edit, or the time it was named, in Unix milliseconds.
    pub time: u64,
    /// Why the version is listed.
    pub reason: VersionReason,
    /// User-assigned name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Authors of the edits since the previous version.
    pub authors: Vec<Author>,
}

/// A page of the version list.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct VersionList {
    /// The versions, newest first.
    pub versions: Vec<Version>,
    /// True if there are older versions.
    pub more: bool,
}

/// The reason a version was created.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum VersionReason {
    /// This is the first version in the history, such as an imported file.
    Start,
    /// The version was created after a pause in editing or a long period of continuous editing.
    Time,
    /// The next edit deleted, replaced or sorted a lot of content.
    BeforeDeletion,
    /// The next edit replaced all content.
    BeforeImport,
    /// The next edit restored a version or reverted a user's edits.
    BeforeRestore,
    /// A user named the version.
    Named,
}

/// The differences between a version and an earlier one, or the full content of a version annotated with its
/// authors.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Changes {
    /// The authors. Runs and cells refer to them by index.
    pub authors: Vec<Contributor>,
    /// The full text of a text document.
    pub runs: Vec<DiffRun>,
    /// The sheets of a workbook.
    pub sheets: Vec<SheetChanges>,
}

/// An author of changes. Unknown authors have only a color.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Contributor {
    /// The user, link or API client.
    pub author: Author,
    /// `#rrggbb`
    pub color: String,
}

/// A run of text, or a cell's content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DiffRun {
    /// The text.
    pub text: String,
    /// How the text changed.
    pub change: DiffKind,
    /// The author of the change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub author: Option<usize>,
}

/// How a run changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum DiffKind {
    /// Present in both versions.
    Kept,
    /// Only in the later version.
    Added,
    /// Only in the earlier version.
    Removed,
}

/// The changes to a sheet, laid out as a table. Deleted rows and columns appear in their original positions,
/// without labels.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SheetChanges {
    /// Sheet name.
    pub name: String,
    /// Column letters.
    pub columns: Vec<String>,
    /// The rows that have content in either version.
    pub rows: Vec<RowChanges>,
    /// Number of non-empty rows and columns that were omitted. Unchanged rows and columns are omitted first.
    pub omitted: usize,
}

/// A row in a sheet's changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RowChanges {
    /// Row number.
    pub name: String,
    /// One cell per column. A changed cell has its old content followed by its new content.
    pub cells: Vec<Vec<DiffRun>>,
}

/// Information about a trashed document, visible to anyone who had access to the document.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TrashStatus {
    /// Document title.
    pub title: String,
    /// True if the caller can restore the document.
    pub can_restore: bool,
}

/// A document in the trash.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TrashedDocument {
    /// Document id.
    pub id: String,
    /// `text` or `sheet`.
    pub kind: DocumentKind,
    /// Document title.
    pub title: String,
    /// The workspace that the document belonged to.
    pub workspace: String,
    /// The folder that contained the document.
    pub folder: String,
    /// Opaque hashes of its earlier folders and titles.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub former_paths: String,
    /// An opaque record of the imported file's line endings and byte order mark.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub line_endings: String,
    /// The document's owner and the users who had access to it.
    #[serde(default = "Sharing::open")]
    pub sharing: Sharing,
    /// The member whose budget the document used, if not the owner.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub charged_to: String,
    /// The ids of the shared folders that the document was in.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shared_folders: Vec<String>,
    /// Creation time, in Unix milliseconds.
    pub created: u64,
    /// Deletion time, in Unix milliseconds.
    pub deleted: u64,
    /// The user who deleted the document.
    pub by: Author,
    /// True if the document retains deleted content.
    pub keep_deleted: bool,
    /// The id of the document's last version.
    pub version: String,
}
