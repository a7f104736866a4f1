//! Groups of members (`docs/decisions/members.md`).
//!
//! Each member's record lists their groups, so a permission check reads nothing else. Sharing settings name a
//! group by its id, as they name a member.

use std::collections::BTreeSet;

use rustidocs_document::catalog::Sharing;
use rustidocs_document::catalog::search::normalize;
use rustidocs_document::catalog::sharing::APPLICATIONS;
use rustidocs_document::users::member::{Group, MemberState};
use rustidocs_runtime::rng::random_id;
use shared::error_code::ErrorCode;

use super::members::{Account, MemberError, Team};
use super::{AccessRole, Claims};

/// Prefix of a group's id, which is also its field in the members hash.
pub const PREFIX: &str = "group-";

/// Maximum number of groups in a team.
const GROUPS_MAX: usize = 200;

impl Claims {
    /// Returns the highest role that sharing settings grant to the caller, other than as the owner.
    pub fn granted_role(&self, sharing: &Sharing) -> Option<AccessRole> {
        let specific = match self.member() {
            Some(_) => self.named_role(sharing),
            None => sharing.people.get(APPLICATIONS).copied(),
        };
        specific.max(sharing.workspace)
    }

    /// Returns the highest role that sharing settings grant to the caller by name, or to one of their groups.
    pub fn named_role(&self, sharing: &Sharing) -> Option<AccessRole> {
        sharing.named_role(self.member()?, &self.groups)
    }
}

impl Account {
    /// Replaces the member's groups. Leaving one revokes the account's old version, so that a repair or a
    /// restore cannot bring the membership back.
    pub fn set_groups(&mut self, groups: BTreeSet<String>) {
        if !self.member.groups.is_subset(&groups) {
            self.version = random_id();
        }
        self.member.groups = groups;
    }
}

impl Team {
    /// Adds a group without members.
    ///
    /// # Errors
    ///
    /// Fails if the name is taken, or the team has too many groups.
    pub fn add_group(&mut self, name: &str, provider_group: Option<String>) -> Result<Group, MemberError> {
        if self.groups.len() >= GROUPS_MAX {
            return Err(conflict(format!("a team can have at most {GROUPS_MAX} groups")));
        }
        self.check_group_name(name, "")?;
        let group = Group { id: format!("{PREFIX}{}", random_id()), name: name.to_owned(), provider_group };
        self.groups.insert(group.id.clone(), group.clone());
        Ok(group)
    }

    /// Renames a group, and returns it with its old name.
    ///
    /// # Errors
    ///
    /// Fails if the group does not exist, or the name is taken.
    pub fn rename_group(&mut self, id: &str, name: &str) -> Result<Group, MemberError> {
        let old = self.groups.get(id).cloned().ok_or(MemberError::UnknownGroup)?;
        self.check_group_name(name, id)?;
        self.groups.insert(id.to_owned(), Group { name: name.to_owned(), ..old.clone() });
        Ok(old)
    }

    /// Adds a member to a group, or removes them. Returns the names of both, unless nothing has changed.
    ///
    /// # Errors
    ///
    /// Fails if either does not exist, or the group follows the identity provider.
    pub fn set_membership(
        &mut self,
        id: &str,
        member: &str,
        belongs: bool,
    ) -> Result<Option<(String, String)>, MemberError> {
        let group = self.groups.get(id).cloned().ok_or(MemberError::UnknownGroup)?;
        if group.provider_group.is_some() {
            return Err(conflict(format!("the identity provider decides who belongs to {}", group.name)));
        }
        let account = self.account(member)?;
        let mut groups = account.member.groups.clone();
        let has_changed = if belongs { groups.insert(group.id) } else { groups.remove(id) };
        account.set_groups(groups);
        Ok(has_changed.then(|| (group.name, account.member.name.clone())))
    }

    /// Makes a member belong to exactly those of the provider's groups that it has named.
    pub(super) fn follow_provider_groups(&mut self, member: &str, named: &[String]) {
        let Some(account) = self.accounts.get_mut(member) else { return };
        let belongs = |group: &&Group| match &group.provider_group {
            Some(name) => named.contains(name),
            None => account.member.groups.contains(&group.id),
        };
        let groups = self.groups.values().filter(belongs).map(|group| group.id.clone()).collect();
        account.set_groups(groups);
    }

    /// Ends the memberships of removed members and in deleted groups, and those that came from a link to the
    /// identity provider that no longer exists.
    pub(super) fn end_stale_memberships(&mut self) {
        for account in self.accounts.values_mut() {
            let is_current = |id: &&String| {
                let group = self.groups.get(*id).filter(|_| account.member.state != MemberState::Removed);
                group.is_some_and(|group| group.provider_group.is_none() || account.subject.is_some())
            };
            let groups = account.member.groups.iter().filter(is_current).cloned().collect();
            account.set_groups(groups);
        }
    }

    fn check_group_name(&self, name: &str, own_id: &str) -> Result<(), MemberError> {
        let wanted = normalize(name);
        match self.groups.values().find(|group| group.id != own_id && normalize(&group.name) == wanted) {
            Some(other) => Err(conflict(format!("another group is already named {}", other.name))),
            None => Ok(()),
        }
    }
}

fn conflict(message: String) -> MemberError {
    MemberError::Conflict(ErrorCode::Conflict, message)
}
