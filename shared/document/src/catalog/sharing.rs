//! The owner of a document, and those members who have access to it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::people::Role;

/// The access to a document that has an owner. Administrators and links are not limited by it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Sharing {
    /// The id of the member who may share and delete it.
    pub owner: String,
    /// The role of everybody in its workspace, if they have one.
    pub workspace: Option<Role>,
    /// The roles of further members, by their ids.
    #[serde(default)]
    pub people: BTreeMap<String, Role>,
}

impl Sharing {
    /// Returns the role of a member, or of somebody else in the workspace.
    pub fn role_of(&self, member: Option<&str>) -> Option<Role> {
        match member {
            Some(id) if id == self.owner => Some(Role::Admin),
            _ => member.and_then(|id| self.people.get(id).copied()).max(self.workspace),
        }
    }

    /// Writes the field of the metadata.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }
}
