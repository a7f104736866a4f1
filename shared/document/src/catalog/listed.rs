//! The document list that is returned to a specific user.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Meta;
use crate::users::AccessRole;

/// A document in the list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DocumentSummary {
    /// The document's metadata.
    #[serde(flatten)]
    pub meta: Meta,
    /// The user's role in the document.
    pub role: AccessRole,
    /// True if the user has starred it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub starred: bool,
    /// A snippet around a search match.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub excerpt: Option<String>,
}

/// The document at the other end of a link.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct LinkedDocument {
    /// The document's metadata.
    #[serde(flatten)]
    pub meta: Meta,
    /// A wiki link to it, such as `[[Plan]]`.
    pub markdown: String,
}

/// A subset of the documents that a user can read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum DocumentListView {
    /// All documents.
    #[default]
    All,
    /// Documents the user has opened, most recent first.
    Recent,
    /// Starred documents.
    Starred,
    /// Documents shared directly with the user by other members.
    Shared,
    /// Documents with an open comment thread that needs the user's attention.
    Comments,
    /// Documents in any folder named `Templates`.
    Templates,
}
