//! A user's permissions on a document or the document list, as reported by the service in the `GET /access`
//! response and in [`Message::Access`](shared::protocol::Message::Access).

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::api::Timestamp;

/// A user's permissions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct Access {
    /// The user's role.
    pub role: AccessRole,
    /// Display name, if set by the token. The user cannot change it.
    #[serde(default)]
    pub name: Option<String>,
    /// The token's `sub` claim, which collaborators see as `user.id`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// When access expires.
    #[serde(default)]
    pub expires: Option<Timestamp>,
    /// True if the user can create links to the document.
    #[serde(default)]
    pub links: bool,
    /// The user's id, if they are a member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub member: Option<String>,
    /// True if the service has a member list and the user can view it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub team: bool,
    /// True if the user came through a share link. Apps mark the name in what such a user writes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub guest: bool,
}

/// A user's level of access. Each role includes the permissions of the roles listed before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum AccessRole {
    /// Can view documents and see who is online.
    Read,
    /// Can also comment and suggest changes.
    Comment,
    /// Can also edit, create and rename documents, and accept or reject suggestions.
    Write,
    /// Can also delete documents and create share links.
    Admin,
}

/// The string is not a valid role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the role must be read, comment, write or admin")]
pub struct ParseRoleError;

impl Access {
    /// Returns the permissions that all users have when authentication is disabled.
    pub fn without_auth() -> Access {
        Access {
            role: AccessRole::Admin,
            name: None,
            user: None,
            expires: None,
            links: false,
            member: None,
            team: false,
            guest: false,
        }
    }

    /// Parses JSON. Returns `None` if it is invalid.
    pub fn from_json(text: &str) -> Option<Access> {
        serde_json::from_str(text).ok()
    }

    /// Serializes to JSON.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }
}

impl FromStr for AccessRole {
    type Err = ParseRoleError;

    fn from_str(text: &str) -> Result<AccessRole, ParseRoleError> {
        match text {
            "read" => Ok(AccessRole::Read),
            "comment" => Ok(AccessRole::Comment),
            "write" => Ok(AccessRole::Write),
            "admin" => Ok(AccessRole::Admin),
            _ => Err(ParseRoleError),
        }
    }
}

impl fmt::Display for AccessRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            AccessRole::Read => "read",
            AccessRole::Comment => "comment",
            AccessRole::Write => "write",
            AccessRole::Admin => "admin",
        })
    }
}
