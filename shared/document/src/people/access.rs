//! The right of a person to a document or to the list, as the service tells it: the answer of `GET /access`,
//! and the text of [`Message::Access`](shared::protocol::Message::Access).

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// The right of a person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct Access {
    /// What the person may do.
    pub role: Role,
    /// Name that others see, if the token gives one. Then nobody can choose it.
    #[serde(default)]
    pub name: Option<String>,
    /// End of the right, Unix seconds.
    #[serde(default)]
    pub expires: Option<u64>,
    /// True if the person may make links to the document.
    #[serde(default)]
    pub links: bool,
    /// The id of the person, if they are a member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub member: Option<String>,
    /// True if the service has members, and the person may see them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub team: bool,
}

/// What a person may do. Each role includes the ones before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Read documents, and see who is there.
    Read,
    /// Also comment on them, and suggest changes.
    Comment,
    /// Also edit, create and rename them, and accept or reject suggestions.
    Write,
    /// Also delete them, and make links.
    Admin,
}

/// A text that is no role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a role is read, comment, write or admin")]
pub struct BadRole;

impl Access {
    /// The right of everybody where nobody needs a token.
    pub fn of_everybody() -> Access {
        Access { role: Role::Admin, name: None, expires: None, links: false, member: None, team: false }
    }

    /// Reads the JSON text. Returns `None` if it is something else.
    pub fn from_json(text: &str) -> Option<Access> {
        serde_json::from_str(text).ok()
    }

    /// Writes the JSON text.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }
}

impl FromStr for Role {
    type Err = BadRole;

    fn from_str(text: &str) -> Result<Role, BadRole> {
        match text {
            "read" => Ok(Role::Read),
            "comment" => Ok(Role::Comment),
            "write" => Ok(Role::Write),
            "admin" => Ok(Role::Admin),
            _ => Err(BadRole),
        }
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Role::Read => "read",
            Role::Comment => "comment",
            Role::Write => "write",
            Role::Admin => "admin",
        })
    }
}
