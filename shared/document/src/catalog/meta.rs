//! Document metadata: the `doc:{ID}:meta` hash.

use serde::{Deserialize, Serialize};
use shared::names::{DEFAULT_WORKSPACE, DocumentId, QUARANTINED_FIELD};
use shared::resp::Value;
use utoipa::ToSchema;

use super::Sharing;
use crate::api::{Timestamp, millis};
use crate::{DocumentKind, DocumentOptions};

/// The document schema version. A service never touches a document with a newer version.
pub const SCHEMA: u64 = 1;

/// A document's metadata.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Meta {
    /// The document id.
    #[serde(with = "serde_with::As::<serde_with::DisplayFromStr>")]
    #[schema(value_type = String)]
    pub id: DocumentId,
    /// `text` or `sheet`.
    pub kind: DocumentKind,
    /// The title. Defaults to the id.
    pub title: String,
    /// The workspace that the document belongs to.
    pub workspace: String,
    /// Creation time.
    #[serde(with = "millis")]
    #[schema(value_type = Timestamp)]
    pub created: u64,
    /// Time of the last change to the content, or of creation.
    #[serde(with = "millis")]
    #[schema(value_type = Timestamp)]
    pub modified: u64,
    /// Schema version; see [`SCHEMA`].
    pub schema: u64,
    /// True if deleted content is retained, for `Y.snapshot`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keep_deleted: bool,
    /// The id of the folder that contains the document. Empty if none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub folder_id: String,
    /// The path of that folder, such as `Projects/2026`.
    // Only earlier versions stored it, and no `folder_id`. It is now looked up for each response.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub folder: String,
    /// Opaque hashes of the document's earlier folders and titles, which keep links to it working.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub former_paths: String,
    /// An opaque record of the imported file's line endings and byte order mark.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub line_endings: String,
    /// Name of the last user to edit the document, if known.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub changed_by: String,
    /// The owner and access list.
    #[serde(default = "Sharing::open")]
    #[schema(required = true)]
    pub sharing: Sharing,
    /// The member whose budget the document uses, because they added it to a folder that is not theirs, or
    /// gave it away. Empty if it uses the owner's.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub charged_to: String,
    /// The folders from which the document inherited in earlier versions. Empty once it has been migrated.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(ignore)]
    pub shared_folders: Vec<String>,
    /// True if a repair may have lost changes to the permissions. Members and share links have no access
    /// until an administrator confirms the sharing settings.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub quarantined: bool,
    /// True if the document was created by its first edit. It may then be a client's copy of a document whose
    /// metadata was lost, so `created` does not identify it.
    #[serde(skip)]
    pub is_implicit: bool,
    /// The approximate size of the content and images, in bytes.
    #[serde(skip)]
    pub stored_bytes: u64,
    /// A random number that changes whenever a user loses access. It identifies settings that a repair or a
    /// restore has rolled back.
    #[serde(default, skip_serializing)]
    #[schema(ignore)]
    pub sharing_version: u64,
    /// True if a corrupt file prevents the cluster from reading the document. In that case, only the id is
    /// available.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub damaged: bool,
}

/// A hash that contains only this field marks a deleted document. This is an alternative to the `deleted`
/// field, which cannot be added when the server is out of memory.
pub const LAST_FIELD: &str = "schema";

/// Result of reading the hash.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::large_enum_variant, reason = "nearly every lookup finds a document")]
pub enum MetaLookup {
    /// The hash does not exist: the document was never created or saved.
    Nothing,
    /// The document was recently deleted.
    Deleted,
    /// The document exists.
    Document(Meta),
}

impl Meta {
    /// Default metadata for a document that was never created. WebSocket clients can open such documents.
    pub fn default_for(id: &DocumentId, now_ms: u64) -> Meta {
        Meta {
            id: id.clone(),
            kind: DocumentKind::Text,
            title: id.to_string(),
            workspace: DEFAULT_WORKSPACE.to_owned(),
            created: now_ms,
            modified: now_ms,
            schema: SCHEMA,
            keep_deleted: false,
            folder_id: String::new(),
            folder: String::new(),
            former_paths: String::new(),
            line_endings: String::new(),
            changed_by: String::new(),
            sharing: Sharing::open(),
            charged_to: String::new(),
            shared_folders: Vec::new(),
            quarantined: false,
            is_implicit: false,
            stored_bytes: 0,
            sharing_version: 0,
            damaged: false,
        }
    }

    /// The member whose budget the document uses, if any.
    pub fn budget_holder(&self) -> Option<&str> {
        if self.charged_to.is_empty() { self.sharing.owner() } else { Some(&self.charged_to) }
    }

    /// The folder path that an earlier version stored, if the document has not been migrated yet.
    pub fn legacy_folder(&self) -> &str {
        if self.folder_id.is_empty() { &self.folder } else { "" }
    }

    /// Returns true if this document has taken the id of another one, which was created at `created`. A copy
    /// of that one must not be merged into it.
    pub fn replaces(&self, created: u64) -> bool {
        // Damaged metadata can lack the time.
        !self.is_implicit && self.created != 0 && self.created != created
    }

    /// The options for loading the document.
    pub fn options(&self) -> DocumentOptions {
        DocumentOptions { kind: self.kind, keep_deleted: self.keep_deleted }
    }
}

impl MetaLookup {
    /// Parses an `HGETALL` reply. Missing or invalid fields get their defaults, and missing sharing settings
    /// grant no access.
    pub fn read(id: &DocumentId, answer: Value) -> MetaLookup {
        let fields = answer.into_pairs().unwrap_or_default();
        if fields.is_empty() {
            return MetaLookup::Nothing;
        }
        let has = |field: &str| fields.iter().any(|(name, _)| name.as_str() == Some(field));
        if has(LAST_FIELD) && fields.len() == 1 + usize::from(has(QUARANTINED_FIELD)) {
            return MetaLookup::Deleted;
        }
        let mut meta = Meta::default_for(id, 0);
        // Earlier versions stored neither field for a document that was open to the workspace. Services add
        // both on upgrade, but those versions may still be running.
        if !has("created") || has("sharing_version") {
            meta.sharing = Sharing::default();
        }
        for (name, value) in &fields {
            let (Some(name), Some(value)) = (name.as_str(), value.as_str()) else { continue };
            match name {
                "deleted" => return MetaLookup::Deleted,
                "kind" => meta.kind = value.parse().unwrap_or(meta.kind),
                "title" => meta.title = value.to_owned(),
                "workspace" => meta.workspace = value.to_owned(),
                "created" => meta.created = value.parse().unwrap_or(0),
                "modified" => meta.modified = value.parse().unwrap_or(0),
                "schema" => meta.schema = value.parse().unwrap_or(SCHEMA),
                "keep_deleted" => meta.keep_deleted = value == "1",
                "implicit" => meta.is_implicit = value == "1",
                "folder_id" => meta.folder_id = value.to_owned(),
                "folder" => meta.folder = value.to_owned(),
                "former_paths" => meta.former_paths = value.to_owned(),
                "line_endings" => meta.line_endings = value.to_owned(),
                "changed_by" => meta.changed_by = value.to_owned(),
                // An unparsable value grants no access.
                "sharing" => meta.sharing = serde_json::from_str(value).unwrap_or_default(),
                "charged_to" => meta.charged_to = value.to_owned(),
                "shared_folders" => meta.shared_folders = value.split_whitespace().map(From::from).collect(),
                QUARANTINED_FIELD => meta.quarantined = value == "1",
                "bytes" | "snapshot_bytes" | "image_bytes" => {
                    meta.stored_bytes = meta.stored_bytes.saturating_add(value.parse().unwrap_or(0));
                }
                "sharing_version" => meta.sharing_version = value.parse().unwrap_or(0),
                _ => {}
            }
        }
        MetaLookup::Document(meta)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sharing_of(fields: &[&'static str]) -> Sharing {
        let hash = Value::Array(fields.iter().map(|it| Value::Bulk((*it).into())).collect());
        match MetaLookup::read(&"plan".parse().unwrap(), hash) {
            MetaLookup::Document(meta) => meta.sharing,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn only_a_document_that_was_created_on_purpose_replaces_another() {
        let meta = Meta::default_for(&"plan".parse().unwrap(), 2);
        assert!(meta.replaces(1) && !meta.replaces(2));
        assert!(!Meta { is_implicit: true, ..meta.clone() }.replaces(1));
        assert!(!Meta { created: 0, ..meta }.replaces(1));
    }

    #[test]
    fn only_complete_records_of_earlier_versions_are_open_without_sharing_settings() {
        assert_eq!(sharing_of(&["created", "1"]), Sharing::open());
        assert_eq!(sharing_of(&["modified", "1"]), Sharing::default());
        assert_eq!(sharing_of(&["created", "1", "sharing_version", "0"]), Sharing::default());
        assert_eq!(sharing_of(&["created", "1", "sharing", "{"]), Sharing::default());
    }
}
