//! The owner of a document or a folder, and the members with access to it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::users::AccessRole;

/// Access settings for a document or a folder. They do not apply to administrators or share links. The
/// default grants no access.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Sharing {
    /// The id of the member who can share and delete the document. Empty if no member created it.
    pub owner: String,
    /// The role granted to everyone in the workspace, if any.
    pub workspace: Option<AccessRole>,
    /// The roles of other members and of groups, by id.
    #[serde(default)]
    pub people: BTreeMap<String, AccessRole>,
}

/// A folder whose documents and subfolders inherit its sharing settings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SharedFolder {
    /// The folder id, which stays the same when the folder is renamed.
    pub id: String,
    /// The path, such as `Projects/2026`.
    pub path: String,
    /// The folder's own settings, without those of its parents.
    pub sharing: Sharing,
    /// The requesting user's role in the folder.
    pub role: AccessRole,
}

/// Trims the segments of a folder path, and drops empty ones.
pub fn normalize_folder(path: &str) -> String {
    path.split('/').map(str::trim).filter(|part| !part.is_empty()).collect::<Vec<_>>().join("/")
}

/// Returns true if `path` is this folder or one of its subfolders.
pub fn is_in_folder(path: &str, folder: &str) -> bool {
    path.strip_prefix(folder).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

impl Sharing {
    /// Returns the settings of a document that no member created: everyone in the workspace can edit it.
    pub fn open() -> Sharing {
        Sharing { workspace: Some(AccessRole::Write), ..Sharing::default() }
    }

    /// The owner's member id, if there is an owner.
    pub fn owner(&self) -> Option<&str> {
        Some(self.owner.as_str()).filter(|id| !id.is_empty())
    }

    /// Makes another member the owner. The old owner keeps no role.
    pub fn transfer_to(&mut self, owner: &str) {
        self.people.remove(owner);
        self.owner = owner.to_owned();
    }

    /// Returns the role of a member apart from their groups, or of anyone else in the workspace.
    pub fn role_of(&self, member: Option<&str>) -> Option<AccessRole> {
        match member {
            Some(id) if id == self.owner => Some(AccessRole::Admin),
            _ => member.and_then(|id| self.people.get(id).copied()).max(self.workspace),
        }
    }

    /// Returns the highest role that a member is granted by name, or through one of their `groups`.
    pub fn named_role(&self, member: &str, groups: &BTreeSet<String>) -> Option<AccessRole> {
        let ids = groups.iter().map(String::as_str).chain([member]);
        ids.filter_map(|id| self.people.get(id).copied()).max()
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
