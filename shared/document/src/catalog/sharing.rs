//! The owner of a document or a folder, and the members with access to it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::users::AccessRole;

/// The key in [`Sharing::people`] that stands for the workspace tokens that applications sign.
pub const APPLICATIONS: &str = "applications";

/// Access settings for a document or a folder. They do not apply to share links. The default grants no
/// access.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Sharing {
    /// The id of the member who owns the document, or empty if the team does. A document in a folder has that
    /// folder's owner.
    pub owner: String,
    /// The role granted to everyone in the workspace, if any.
    pub workspace: Option<AccessRole>,
    /// The roles of other members and of groups, by id. `applications` stands for workspace tokens.
    #[serde(default)]
    pub people: BTreeMap<String, AccessRole>,
}

/// Everyone who has access to a document or a folder, and why. Share links are listed separately.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct EffectiveAccess {
    /// The owner, and the roles that were granted on the document or folder itself.
    pub sharing: Sharing,
    /// True for a folder that does not inherit access from its parent.
    pub restricted: bool,
    /// The roles that come from folders, nearest first, and from the team.
    pub inherited: Vec<InheritedGrant>,
    /// The resulting role of every member who has access.
    pub members: Vec<MemberAccess>,
}

/// A role that a document or a folder inherits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct InheritedGrant {
    /// The kind of user who has the role.
    pub grantee: GranteeKind,
    /// The name of the member or the group. Otherwise empty.
    pub name: String,
    /// The role.
    pub role: AccessRole,
    /// The path of the folder that grants it. `null` for administrators, who manage what the team owns.
    pub folder: Option<String>,
}

/// The kinds of users that can be granted a role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum GranteeKind {
    /// One member.
    Member,
    /// The members of a group.
    Group,
    /// All members.
    Everyone,
    /// All administrators.
    Administrators,
    /// Applications with a token for the workspace.
    Applications,
}

/// A member's role for a document or a folder.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MemberAccess {
    /// The member id.
    pub id: String,
    /// The member's name.
    pub name: String,
    /// The role.
    pub role: AccessRole,
}

/// The effect that a move or a change of sharing settings would have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessPreview {
    /// The members who would get access or a higher role, with their new role.
    pub gains: Vec<MemberAccess>,
    /// True if the document or folder would have another owner.
    pub changes_owner: bool,
}

impl Sharing {
    /// Returns settings that let everyone in the workspace edit.
    pub fn open() -> Sharing {
        Sharing { workspace: Some(AccessRole::Write), ..Sharing::default() }
    }

    /// Returns settings that let applications edit, but no members.
    pub fn for_applications() -> Sharing {
        Sharing { people: BTreeMap::from([(APPLICATIONS.into(), AccessRole::Write)]), ..Sharing::default() }
    }

    /// Returns true if these are the first settings of a document that no member created.
    pub fn is_ownerless_default(&self) -> bool {
        *self == Sharing::open() || *self == Sharing::for_applications()
    }

    /// Grants a role to a member or a group, unless they already have a higher one.
    pub fn grant(&mut self, id: &str, role: AccessRole) {
        if id != self.owner {
            let granted = self.people.entry(id.to_owned()).or_insert(role);
            *granted = role.max(*granted);
        }
    }

    /// Adds the grants of other settings, apart from their owner.
    pub fn merge(&mut self, other: &Sharing) {
        self.workspace = self.workspace.max(other.workspace);
        for (id, role) in &other.people {
            self.grant(id, *role);
        }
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
