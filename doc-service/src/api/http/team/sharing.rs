//! `/documents/{id}/sharing` and `/quarantine`: which members can access a document.

use std::collections::BTreeMap;

use axum::Json;
use axum::http::StatusCode;
use rustidocs_document::catalog::sharing::{APPLICATIONS, AccessPreview, EffectiveAccess};
use rustidocs_document::users::member::InboxKind;
use serde::Deserialize;
use shared::error_code::ErrorCode;
use shared::limits::DOCUMENT_PEOPLE_MAX;
use shared::names::{DEFAULT_WORKSPACE, DocumentId};
use utoipa::ToSchema;

use super::effective_access::{self, member_roles};
use crate::api::http::documents::DocumentPath;
use crate::api::http::documents::request::Manager;
use crate::api::http::{Caller, DocumentCaller, HttpError, HttpResult, JsonBody};
use crate::auth::authorizer::role_for_listed_document;
use crate::auth::folders::{FolderTree, Place};
use crate::auth::members::Team;
use crate::auth::{AccessDenied, AccessRole, Action, Claims, Resource, groups};
use crate::service::{Event, Service};
use crate::store::catalog::{CatalogError, Meta, Sharing};

/// Maximum attempts to change a document's sharing settings. An attempt fails if another change comes first.
const SHARE_TRIES: usize = 32;

/// Changes to sharing settings. Grants that are not mentioned stay as they are.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SharingChange {
    /// The new owner's member id. The previous owner becomes a manager. The document or folder leaves its
    /// folder, which belongs to the previous owner.
    owner: Option<String>,
    /// The role for everyone in the workspace, or `null` for no access.
    #[serde(default, with = "serde_with::rust::double_option")]
    #[schema(value_type = Option<AccessRole>)]
    workspace: Option<Option<AccessRole>>,
    /// Roles by the id of a member or a group. `null` removes a role.
    #[serde(default)]
    people: BTreeMap<String, Grant>,
    /// Only for a folder: true if it must not inherit access from its parent. Its owner keeps access.
    pub(super) restricted: Option<bool>,
}

/// Body of a request for an [`AccessPreview`]: a move, or a change of sharing settings.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "snake_case")]
pub enum PlannedChange {
    /// A move to the folder with this id, to `private` for the caller's top level, or to `team` for the
    /// team's.
    MoveTo(String),
    /// A change of sharing settings.
    Sharing(SharingChange),
}

/// A member's role, or `null` for none.
#[derive(Debug, Deserialize, ToSchema)]
pub struct Grant(Option<AccessRole>);

impl SharingChange {
    /// Applies the changes to the owner and the grants.
    pub(super) fn apply(&self, mut sharing: Sharing) -> Sharing {
        if let Some(owner) = &self.owner {
            let previous = sharing.owner().map(str::to_owned);
            sharing.people.extend(previous.map(|id| (id, AccessRole::Admin)));
            sharing.transfer_to(owner);
        }
        sharing.workspace = self.workspace.unwrap_or(sharing.workspace);
        for (id, Grant(role)) in &self.people {
            match role {
                Some(role) => sharing.people.insert(id.clone(), *role),
                None => sharing.people.remove(id),
            };
        }
        sharing
    }

    fn check_for_document(&self) -> HttpResult<()> {
        match self.restricted {
            Some(_) => Err(HttpError::bad_request("only a folder can be restricted")),
            None => Ok(()),
        }
    }
}

/// Returns who has access to a document, and where it comes from.
///
/// # Errors
///
/// Fails if the caller is not a member with access, or an administrator.
#[utoipa::path(get, path = "/documents/{id}/sharing", tag = "sharing", operation_id = "read_sharing",
    params(DocumentPath),
    responses((status = 200, description = "The access to the document.", body = EffectiveAccess)))]
pub async fn read(
    DocumentCaller(service, claims, id, _): DocumentCaller,
) -> HttpResult<Json<EffectiveAccess>> {
    let resource = Resource::Document(&id);
    service.auth.authorize(&claims, effective_access::action_for_reading(&claims), resource).await?;
    service.auth.authorize(&claims, Action::ViewTeam, Resource::Team).await?;
    let team = service.auth.members.team().await?;
    let tree = service.auth.folders.tree().await?;
    let meta = tree.locate(service.info(&id).await?);
    Ok(Json(EffectiveAccess {
        restricted: false,
        inherited: effective_access::inherited_grants(&team, &tree, &tree.inherited_by(&meta)),
        members: member_roles(&team, |member| role_for_listed_document(member, &meta, &tree)),
        sharing: meta.sharing,
    }))
}

/// Returns the members who would gain access to a document through a move or a change of its sharing
/// settings. Nothing is changed.
///
/// # Errors
///
/// Fails if the change itself would fail.
#[utoipa::path(post, path = "/documents/{id}/sharing/previews", tag = "sharing", operation_id = "preview_sharing",
    params(DocumentPath), request_body = PlannedChange,
    responses((status = 200, description = "The effect of the change.", body = AccessPreview)))]
pub async fn preview(
    DocumentCaller(service, claims, id, _): DocumentCaller,
    body: JsonBody<PlannedChange>,
) -> HttpResult<Json<AccessPreview>> {
    let is_sharing = body.as_ref().is_ok_and(|body| matches!(body.0, PlannedChange::Sharing(_)));
    let action = if is_sharing { Action::Share } else { Action::Move };
    let role = service.auth.authorize(&claims, action, Resource::Document(&id)).await?.role;
    let team = effective_access::team_for_preview(&service, &claims).await?;
    let tree = service.auth.folders.tree().await?;
    let old = tree.locate(service.info(&id).await?);
    let new = match body?.0 {
        PlannedChange::MoveTo(folder) if folder == old.folder_id => old.clone(),
        PlannedChange::MoveTo(folder) => {
            let place = Place::from_request(&claims, &old.workspace, &folder);
            let ownerless = service.catalog.ownerless_sharing(&old.workspace);
            tree.move_document(&claims, role, &old, &place, &ownerless).map_err(CatalogError::from)?
        }
        PlannedChange::Sharing(change) => {
            change.check_for_document()?;
            with_sharing(&claims, &team, &tree, &old, change.apply(old.sharing.clone()))?
        }
    };
    let gains = member_roles(&team, |member| {
        let [before, after] = [&old, &new].map(|meta| role_for_listed_document(member, meta, &tree));
        after.filter(|_| after > before)
    });
    Ok(Json(AccessPreview { gains, changes_owner: old.sharing.owner != new.sharing.owner }))
}

/// Sets a document's owner and which members can access it. Anyone who loses access is disconnected. This
/// also releases the document from quarantine.
///
/// # Errors
///
/// Fails if the caller does not have permission to share the document, or the request names a user who is not
/// a member.
#[utoipa::path(put, path = "/documents/{id}/sharing", tag = "sharing", operation_id = "share_document",
    params(DocumentPath), request_body = Sharing,
    responses((status = 200, description = "The sharing settings were updated.", body = Meta)))]
pub async fn share(Manager(request, _): Manager, body: JsonBody<Sharing>) -> HttpResult<Json<Meta>> {
    let sharing = body?.0;
    share_document(&request.service, &request.claims, &request.id, |_| sharing.clone()).await.map(Json)
}

/// Changes some of a document's grants. Unlike `PUT`, this cannot undo a change that someone else has made to
/// another grant. This also releases the document from quarantine.
///
/// # Errors
///
/// Fails if the caller does not have permission to share the document, or the request names a user who is not
/// a member.
#[utoipa::path(patch, path = "/documents/{id}/sharing", tag = "sharing", operation_id = "update_sharing",
    params(DocumentPath), request_body = SharingChange,
    responses((status = 200, description = "The sharing settings were updated.", body = Meta)))]
pub async fn update(Manager(request, _): Manager, body: JsonBody<SharingChange>) -> HttpResult<Json<Meta>> {
    let change = body?.0;
    change.check_for_document()?;
    let apply = |sharing| change.apply(sharing);
    share_document(&request.service, &request.claims, &request.id, apply).await.map(Json)
}

/// Replaces a document's sharing settings with the result of `change`, if the caller can share it at the
/// moment when they are stored.
pub(super) async fn share_document(
    service: &Service,
    claims: &Claims,
    id: &DocumentId,
    change: impl Fn(Sharing) -> Sharing,
) -> HttpResult<Meta> {
    for _ in 0..SHARE_TRIES {
        // The settings are read before the role is checked, and only replaced if they are still the same.
        let old = service.info(id).await?;
        let approval = service.auth.authorize(claims, Action::Share, Resource::Document(id)).await?;
        service.auth.authorize(claims, Action::ViewTeam, Resource::Team).await?;
        let team = service.auth.members.team().await?;
        let tree = service.auth.folders.tree().await?;
        // The folders may have changed since the check, and the decision must hold for these.
        let role = role_for_listed_document(claims, &old, &tree);
        if !Action::Share.is_allowed_for(role) && !claims.is_global_admin() {
            if service.info(id).await?.sharing_version != old.sharing_version {
                continue;
            }
            return Err(AccessDenied::OutOfScope.into());
        }
        let located = tree.locate(old.clone());
        let new = match with_sharing(claims, &team, &tree, &located, change(located.sharing.clone())) {
            // Settings that have just been revoked appear empty.
            Err(_) if service.info(id).await?.sharing_version != old.sharing_version => continue,
            checked => checked?,
        };
        let new = match service.set_access(&old, new, claims).await {
            Err(CatalogError::AccessChanged) => continue,
            stored => stored?,
        };

        let detail = describe(&team, &new.title, &new.sharing);
        approval.done(detail).await;
        let event =
            Event { claims, guest_name: None, document: Some(id), folder: None, title: &new.title, text: "" };
        notify_new_members(service, &team, event, &located.sharing, &new.sharing).await;
        return Ok(new);
    }
    Err(CatalogError::AccessChanged.into())
}

/// Checks a document's new sharing settings, and returns its metadata with them.
fn with_sharing(
    claims: &Claims,
    team: &Team,
    tree: &FolderTree,
    old: &Meta,
    sharing: Sharing,
) -> HttpResult<Meta> {
    if old.workspace != DEFAULT_WORKSPACE {
        return Err(HttpError::conflict(
            "only documents in the default workspace can be shared with members",
        ));
    }
    let has_new_owner = old.sharing.owner != sharing.owner;
    let is_owner = Action::Share.is_allowed_for(tree.inherited_by(old).granted_role(claims))
        && old.sharing.owner().is_none_or(|owner| claims.member() == Some(owner));
    if has_new_owner && !is_owner && !claims.is_global_admin() {
        return Err(AccessDenied::OutOfScope.into());
    }
    let sharing = validate(team, &old.sharing, sharing, !has_new_owner)?;
    check_new_owner(team, &old.sharing, &sharing)?;
    // A member must not be able to spend another's budget by giving them a document.
    let charged_to = match (has_new_owner, claims.member() == Some(&old.sharing.owner)) {
        (true, _) if claims.is_global_admin() => None,
        (false, true) if old.folder_id.is_empty() => None,
        _ => old.budget_holder().filter(|holder| *holder != sharing.owner),
    };
    let charged_to = charged_to.unwrap_or_default().to_owned();
    let mut new = Meta { sharing, charged_to, quarantined: false, ..old.clone() };
    if has_new_owner && !old.folder_id.is_empty() {
        new.former_paths = old.paths_after_move();
        new.folder_id.clear();
        new.folder.clear();
    }
    Ok(new)
}

/// Releases all documents in the default workspace from quarantine, with the permissions that they have now.
///
/// # Errors
///
/// Fails if the caller is not a global administrator, or the cluster is unavailable.
#[utoipa::path(delete, path = "/quarantine", tag = "sharing", operation_id = "release_quarantine",
    responses((status = 204, description = "No document is quarantined any more.")))]
pub async fn release_all(Caller(service, claims, _): Caller) -> HttpResult<StatusCode> {
    let approval = service.auth.authorize(&claims, Action::ReleaseQuarantine, Resource::Service).await?;
    service.release_quarantine().await?;
    approval.done("all quarantined documents").await;
    Ok(StatusCode::NO_CONTENT)
}

/// Checks that all members and groups exist. Drops the owner's redundant role, and those of deleted groups.
pub(super) fn validate(
    team: &Team,
    old: &Sharing,
    mut sharing: Sharing,
    keeps_owner: bool,
) -> Result<Sharing, CatalogError> {
    sharing.people.remove(&sharing.owner);
    let is_deleted = |id: &String| id.starts_with(groups::PREFIX) && !team.groups.contains_key(id);
    sharing.people.retain(|id, _| !(is_deleted(id) && old.people.contains_key(id)));
    if sharing.people.len() > DOCUMENT_PEOPLE_MAX {
        return Err(CatalogError::rejected(format!(
            "a document or folder can be shared with at most {DOCUMENT_PEOPLE_MAX} people"
        )));
    }
    let owner = Some(&sharing.owner).filter(|owner| !(keeps_owner && owner.is_empty()));
    let people = sharing.people.keys().filter(|id| !team.groups.contains_key(*id) && *id != APPLICATIONS);
    if let Some(id) = owner.into_iter().chain(people).find(|id| !team.accounts.contains_key(*id)) {
        return Err(CatalogError::rejected(format!("member or group {id:?} not found")));
    }
    Ok(sharing)
}

/// Checks that a new owner will be able to manage the document or folder.
pub(super) fn check_new_owner(team: &Team, old: &Sharing, new: &Sharing) -> Result<(), CatalogError> {
    let is_editor = team.accounts.get(&new.owner).is_some_and(|it| it.member.role >= AccessRole::Write);
    if is_editor || old.owner == new.owner {
        return Ok(());
    }
    Err(CatalogError::Rejected(
        ErrorCode::InvalidOwner,
        "only an editor or an administrator can be the owner".into(),
    ))
}

/// Describes sharing settings for the audit log.
pub(super) fn describe(team: &Team, title: &str, sharing: &Sharing) -> String {
    let name = |id: &String| team.accounts.get(id).map_or("the team", |account| account.member.name.as_str());
    let mut detail = format!("{title}: {} (owner)", name(&sharing.owner));
    detail.extend(sharing.workspace.map(|role| format!(", all members ({role})")));
    for (id, role) in &sharing.people {
        detail += &match team.groups.get(id) {
            Some(group) => format!(", group {} ({role})", group.name),
            None if id == APPLICATIONS => format!(", applications ({role})"),
            None => format!(", {} ({role})", name(id)),
        };
    }
    detail
}

/// Notifies the members whom the new settings name, directly or by group, and who have gained a higher role.
pub(super) async fn notify_new_members(
    service: &Service,
    team: &Team,
    event: Event<'_>,
    old: &Sharing,
    new: &Sharing,
) {
    let mut recipients = Vec::new();
    for member in team.accounts.values().map(|account| &account.member) {
        let named = |sharing: &Sharing| sharing.named_role(&member.id, &member.groups);
        let role = |sharing: &Sharing| sharing.role_of(Some(&member.id)).max(named(sharing));
        if (named(new).is_some() || new.owner == member.id) && role(new) > role(old) {
            recipients.push((member, InboxKind::Share, role(new)));
        }
    }
    service.notify(event, recipients).await;
}
