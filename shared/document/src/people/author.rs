//! The author of an edit. The service writes it beside the edit, into the log and on the channel.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The person or program that sent an edit. Nothing here is taken from the edit itself.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
pub struct Author {
    /// The `sub` of the token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// The id of the link that was used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub link: Option<String>,
    /// The name in the token. If it has none, the name that the person chose.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

impl Author {
    /// Reads the JSON beside an edit. Returns `None` if there is none, or it is something else.
    pub fn decode(bytes: &[u8]) -> Option<Author> {
        serde_json::from_slice(bytes).ok().filter(|author| *author != Author::default())
    }

    /// Returns true if both stand for the same person, or for the same link. A name counts only without
    /// these.
    pub fn is(&self, other: &Author) -> bool {
        (&self.id, &self.link) == (&other.id, &other.link)
            && (self.id.is_some() || self.link.is_some() || self.name == other.name)
    }

    /// Writes the JSON. An author of whom nothing is known has no bytes.
    pub fn encode(&self) -> Vec<u8> {
        if *self == Author::default() { Vec::new() } else { serde_json::to_vec(self).unwrap_or_default() }
    }
}
