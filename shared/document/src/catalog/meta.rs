//! Metadata of a document: the hash `doc:{ID}:meta`.

use serde::{Deserialize, Serialize};
use shared::names::{DEFAULT_WORKSPACE, DocumentId};
use shared::resp::Value;
use utoipa::ToSchema;

use super::Sharing;
use crate::{DocumentOptions, Kind};

/// Version of the layout of documents. A service does not touch a document with a higher version.
pub const SCHEMA: u64 = 1;

/// The metadata of a document.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Meta {
    /// The document.
    #[serde(serialize_with = "write_id", deserialize_with = "read_id")]
    #[schema(value_type = String)]
    pub id: DocumentId,
    /// `text` or `sheet`.
    pub kind: Kind,
    /// Its title. A document without a title has its id here.
    pub title: String,
    /// The workspace that lists the document.
    pub workspace: String,
    /// Time of the creation, Unix milliseconds.
    pub created: u64,
    /// Time of the last snapshot, or of the creation, Unix milliseconds.
    pub modified: u64,
    /// Version of its layout, see [`SCHEMA`].
    pub schema: u64,
    /// True if deleted content stays in the document, for `Y.snapshot`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keep_deleted: bool,
    /// Its folder, such as `Projects/2026`. It is empty for a document in none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub folder: String,
    /// The name of the person who changed it last, if that is known.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub changed_by: String,
    /// Its owner, and those who have access. Without an owner, it is for its whole workspace.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sharing: Option<Sharing>,
    /// True if the cluster cannot read the document, because a file is damaged. Only its id is known then.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub damaged: bool,
}

/// A hash with only this field marks a deleted document, like one with the field `deleted`. A server with
/// full memory can add no field.
pub const LAST_FIELD: &str = "schema";

/// Result of reading the hash.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Found {
    /// The hash does not exist: nobody has created or saved the document.
    Nothing,
    /// The document was deleted a short time ago.
    Deleted,
    /// The document exists.
    Document(Meta),
}

fn read_id<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<DocumentId, D::Error> {
    String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
}

fn write_id<S: serde::Serializer>(id: &DocumentId, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(id.as_str())
}

impl Meta {
    /// Metadata of a document that nobody has created. A WebSocket client can open such a document.
    pub fn of_unknown(id: &DocumentId, now_ms: u64) -> Meta {
        Meta {
            id: id.clone(),
            kind: Kind::Text,
            title: id.to_string(),
            workspace: DEFAULT_WORKSPACE.to_owned(),
            created: now_ms,
            modified: now_ms,
            schema: SCHEMA,
            keep_deleted: false,
            folder: String::new(),
            changed_by: String::new(),
            sharing: None,
            damaged: false,
        }
    }

    /// The options with which the document is loaded.
    pub fn options(&self) -> DocumentOptions {
        DocumentOptions { kind: self.kind, keep_deleted: self.keep_deleted }
    }
}

impl Found {
    /// Reads the reply to `HGETALL`. A missing or invalid field gets the value of an unknown document.
    pub fn read(id: &DocumentId, answer: Value) -> Found {
        let fields = answer.into_pairs().unwrap_or_default();
        if fields.is_empty() {
            return Found::Nothing;
        }
        if matches!(&fields[..], [(name, _)] if name.as_str() == Some(LAST_FIELD)) {
            return Found::Deleted;
        }
        let mut meta = Meta { created: 0, modified: 0, ..Meta::of_unknown(id, 0) };
        for (name, value) in &fields {
            let (Some(name), Some(value)) = (name.as_str(), value.as_str()) else { continue };
            match name {
                "deleted" => return Found::Deleted,
                "kind" => meta.kind = value.parse().unwrap_or(meta.kind),
                "title" => meta.title = value.to_owned(),
                "workspace" => meta.workspace = value.to_owned(),
                "created" => meta.created = value.parse().unwrap_or(0),
                "modified" => meta.modified = value.parse().unwrap_or(0),
                "schema" => meta.schema = value.parse().unwrap_or(SCHEMA),
                "keep_deleted" => meta.keep_deleted = value == "1",
                "folder" => meta.folder = value.to_owned(),
                "changed_by" => meta.changed_by = value.to_owned(),
                // What cannot be read gives nobody a right.
                "sharing" => meta.sharing = Some(serde_json::from_str(value).unwrap_or_default()),
                _ => {}
            }
        }
        Found::Document(meta)
    }
}
