//! Edit authorship. The service attaches the author to each edit, in the log and on the channel.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::collaborator::with_guest_mark;

/// The user or API client that sent an edit. None of the fields are taken from the edit itself.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
pub struct Author {
    /// The token's `sub` claim.
    pub id: Option<String>,
    /// The id of the link that was used.
    pub link: Option<String>,
    /// The display name from the token, falling back to the name that the user entered.
    pub name: Option<String>,
}

impl Author {
    /// Parses the JSON attached to an edit. Returns `None` if it is missing or invalid.
    pub fn decode(bytes: &[u8]) -> Option<Author> {
        serde_json::from_slice(bytes).ok().filter(|author| *author != Author::default())
    }

    /// Returns true if both authors refer to the same user or link. Names are only compared as a fallback.
    pub fn is_same_as(&self, other: &Author) -> bool {
        (&self.id, &self.link) == (&other.id, &other.link)
            && (self.id.is_some() || self.link.is_some() || self.name == other.name)
    }

    /// Returns the name under which others see this author, who calls themselves `own_name`. The name from
    /// the token takes precedence, and a guest's name is marked.
    pub fn shown_name(&self, own_name: &str) -> String {
        let name = self.name.as_deref().unwrap_or(own_name);
        if self.link.is_some() { with_guest_mark(name) } else { name.to_owned() }
    }

    /// Serializes to JSON. Returns an empty buffer if nothing is known about the author.
    pub fn encode(&self) -> Vec<u8> {
        if *self == Author::default() { Vec::new() } else { serde_json::to_vec(self).unwrap_or_default() }
    }
}
