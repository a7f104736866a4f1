//! The document events that webhooks receive.

use rustidocs_document::DocumentKind;
use rustidocs_document::catalog::Meta;
use rustidocs_document::users::Author;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A document event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
pub enum EventType {
    /// The document was created or first saved.
    #[serde(rename = "document.created")]
    Created,
    /// The content or title changed.
    #[serde(rename = "document.changed")]
    Changed,
    /// The document was deleted.
    #[serde(rename = "document.deleted")]
    Deleted,
    /// A comment, reply or suggestion was added.
    #[serde(rename = "comment.created")]
    CommentCreated,
    /// A comment was edited or deleted, or a thread was resolved, reopened, accepted or rejected.
    #[serde(rename = "comment.changed")]
    CommentChanged,
}

/// The `data` field of a webhook payload.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subject {
    pub(crate) id: String,
    kind: DocumentKind,
    pub(crate) workspace: String,
    pub(crate) author: Option<Author>,
    /// The details of a comment event.
    pub comment: Option<serde_json::Value>,
}

impl Subject {
    /// Describes a document, and the user who acted on it.
    pub fn new(meta: &Meta, author: Option<Author>) -> Subject {
        let (workspace, author) = (meta.workspace.clone(), author.filter(|it| *it != Author::default()));
        Subject { id: meta.id.to_string(), kind: meta.kind, workspace, author, comment: None }
    }
}
