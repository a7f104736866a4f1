//! A document's owner and the members with access to it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::users::AccessRole;

/// Access settings for a document that has an owner. These settings do not apply to administrators or share
/// links.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Sharing {
    /// The id of the member who can share and delete the document.
    pub owner: String,
    /// The role granted to everyone in the workspace, if any.
    pub workspace: Option<AccessRole>,
    /// Other members' roles, by member id.
    #[serde(default)]
    pub people: BTreeMap<String, AccessRole>,
}

impl Sharing {
    /// Returns the role of a member, or of anyone else in the workspace.
    pub fn role_of(&self, member: Option<&str>) -> Option<AccessRole> {
        match member {
            Some(id) if id == self.owner => Some(AccessRole::Admin),
            _ => member.and_then(|id| self.people.get(id).copied()).max(self.workspace),
        }
    }

    /// Returns true if anyone has a lower role than with the `old` settings.
    pub fn is_stricter_than(&self, old: &Sharing) -> bool {
        let members = old.people.keys().chain([&old.owner]).filter(|id| !id.is_empty());
        members.map(|id| Some(id.as_str())).chain([None]).any(|id| self.role_of(id) < old.role_of(id))
    }

    /// Serializes the settings as JSON for storage in the document's metadata.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }
}
