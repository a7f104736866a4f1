//! Describes who has access to a document or a folder. The members' roles come from the same functions as the
//! permission check, so they cannot differ from it.

use rustidocs_document::catalog::sharing::{APPLICATIONS, GranteeKind, InheritedGrant, MemberAccess};
use rustidocs_document::users::member::MemberState;

use crate::api::http::HttpResult;
use crate::auth::folders::{FolderTree, Inheritance};
use crate::auth::members::Team;
use crate::auth::{AccessRole, Action, Claims, Resource};
use crate::service::Service;

/// Returns the action that a caller needs to see who has access. Administrators can see it for anything that
/// they can share.
pub(super) fn action_for_reading(claims: &Claims) -> Action {
    if claims.is_global_admin() { Action::Share } else { Action::ReadMetadata }
}

/// Returns the members whom a preview can name. A service without sign-in has none.
pub(super) async fn team_for_preview(service: &Service, claims: &Claims) -> HttpResult<Team> {
    if !service.auth.supports_links() {
        return Ok(Team::default());
    }
    service.auth.authorize(claims, Action::ViewTeam, Resource::Team).await?;
    Ok(service.auth.members.team().await?)
}

/// Returns the members for whom `role` returns a role, sorted by name.
pub(super) fn member_roles(team: &Team, role: impl Fn(&Claims) -> Option<AccessRole>) -> Vec<MemberAccess> {
    let members = team.accounts.values().map(|account| &account.member).filter(|member| member.has_access());
    let mut found = Vec::from_iter(members.filter_map(|member| {
        let role = role(&Claims::unrestricted().with_member(member))?;
        Some(MemberAccess { id: member.id.clone(), name: member.name.clone(), role })
    }));
    found.sort_by(|a, b| a.name.cmp(&b.name));
    found
}

/// Lists the grants that something inherits, without those of removed members and deleted groups.
pub(super) fn inherited_grants(
    team: &Team,
    tree: &FolderTree,
    inheritance: &Inheritance<'_>,
) -> Vec<InheritedGrant> {
    let mut grants = Vec::new();
    for (id, folder) in &inheritance.folders {
        let named = folder.grants.people.iter().filter_map(|(id, role)| Some((grantee(team, id)?, *role)));
        let everyone = folder.grants.workspace.map(|role| ((GranteeKind::Everyone, ""), role));
        for ((grantee, name), role) in named.chain(everyone) {
            grants.push(InheritedGrant { grantee, name: name.to_owned(), role, folder: Some(tree.path(id)) });
        }
    }
    if inheritance.includes_administrators {
        let grantee = GranteeKind::Administrators;
        grants.push(InheritedGrant { grantee, name: String::new(), role: AccessRole::Admin, folder: None });
    }
    grants
}

fn grantee<'t>(team: &'t Team, id: &str) -> Option<(GranteeKind, &'t str)> {
    if id == APPLICATIONS {
        return Some((GranteeKind::Applications, ""));
    }
    if let Some(group) = team.groups.get(id) {
        return Some((GranteeKind::Group, &group.name));
    }
    let member = &team.accounts.get(id)?.member;
    (member.state != MemberState::Removed).then_some((GranteeKind::Member, &member.name))
}
