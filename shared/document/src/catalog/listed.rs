//! The list of documents, as the service tells it to one person.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Meta;
use crate::people::Role;

/// A document in the list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Listed {
    /// Its metadata.
    #[serde(flatten)]
    pub meta: Meta,
    /// The role of the person in it.
    pub role: Role,
    /// True if the person has given it a star.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub starred: bool,
    /// Some words of it around one that was searched.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub excerpt: Option<String>,
}

/// A part of the documents that a person may read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum View {
    /// All of them.
    #[default]
    All,
    /// Those that they have opened, the last one first.
    Recent,
    /// Those with their star.
    Starred,
    /// Those that other members have shared with them by name.
    Shared,
    /// Those with an open thread of comments that waits for them.
    Comments,
}
