//! History entries, diffs and the trash, as returned by the service. The desktop and web apps only render
//! them.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::DocumentKind;
use crate::api::{Timestamp, millis};
use crate::catalog::Sharing;
use crate::users::Author;

/// A revision that is listed in a document's history. The apps call it a version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct HistoryEntry {
    /// The revision.
    pub revision: String,
    /// The time of the last edit, or the time at which the revision was named.
    #[serde(with = "millis")]
    #[schema(value_type = Timestamp)]
    pub time: u64,
    /// Why the revision is listed.
    pub reason: HistoryReason,
    /// User-assigned name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Authors of the edits since the previous entry.
    pub authors: Vec<Author>,
}

/// The reason why a revision is listed in the history.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum HistoryReason {
    /// This is the first revision in the history, such as an imported file.
    Start,
    /// Editing paused, or had continued for a long time.
    Time,
    /// The next edit deleted, replaced or sorted a lot of content.
    BeforeDeletion,
    /// The next edit replaced all content.
    BeforeImport,
    /// The next edit restored a revision or reverted a user's edits.
    BeforeRestore,
    /// A user named the revision.
    Named,
}

/// The differences between a revision and an earlier one, or the full content of a revision annotated with
/// its authors.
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
    /// Present in both revisions.
    Kept,
    /// Only in the later revision.
    Added,
    /// Only in the earlier revision.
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
    /// The rows that have content in either revision.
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
    /// The id of the folder that contained the document. Empty if none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub folder_id: String,
    /// The path of that folder when the document was deleted.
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
    /// The folders from which the document inherited, if an earlier version deleted it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(ignore)]
    pub shared_folders: Vec<String>,
    /// Creation time.
    #[serde(with = "millis")]
    #[schema(value_type = Timestamp)]
    pub created: u64,
    /// Deletion time.
    #[serde(with = "millis")]
    #[schema(value_type = Timestamp)]
    pub deleted: u64,
    /// The user who deleted the document.
    pub by: Author,
    /// True if the document retains deleted content.
    pub keep_deleted: bool,
    /// The position of the last entry in the document's log. Stored, but never sent to clients.
    #[serde(default, skip_serializing)]
    #[schema(ignore)]
    pub version: String,
}
