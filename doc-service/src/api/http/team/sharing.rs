//! `/documents/{id}/sharing`, `/folders` and `/quarantine`: which members can access documents and folders.

use std::collections::BTreeMap;

use axum::Json;
use axum::http::StatusCode;
use rustidocs_document::api::Page;
use rustidocs_document::catalog::SharedFolder;
use rustidocs_document::users::member::{AuditAction, InboxKind};
use serde::Deserialize;
use shared::error_code::ErrorCode;
use shared::limits::DOCUMENT_PEOPLE_MAX;
use shared::names::{DEFAULT_WORKSPACE, DocumentId};
use utoipa::{IntoParams, ToSchema};

use crate::api::http::documents::DocumentPath;
use crate::api::http::documents::request::Manager;
use crate::api::http::query::Paged;
use crate::api::http::{Caller, GlobalAdmin, HttpError, HttpResult, JsonBody, PathParam};
use crate::auth::authorizer::ListScope;
use crate::auth::members::Team;
use crate::auth::{AccessDenied, AccessRole, Action, Claims, Resource, groups};
use crate::service::{Event, Service};
use crate::store::catalog::{CatalogError, Meta, Sharing, normalize_folder};
use crate::store::paging::PageQuery;

/// Maximum attempts to change a document's sharing settings. An attempt fails if another change comes first.
const SHARE_TRIES: usize = 32;

/// The folder path parameter.
#[derive(Debug, IntoParams)]
#[into_params(parameter_in = Path)]
pub struct FolderPath {
    /// The folder, such as `Projects/2026`. Encode slashes as `%2F`.
    #[param(example = "Projects")]
    pub path: String,
}

type SharedFolderPage = Page<SharedFolder>;

/// Body of `PATCH /folders/{PATH}`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct FolderChange {
    /// The new path.
    #[schema(example = "Archive/Projects")]
    path: String,
}

/// Changes to sharing settings. Grants that are not mentioned stay as they are.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SharingChange {
    /// The new owner's member id. The previous owner becomes a manager.
    owner: Option<String>,
    /// The role for everyone in the workspace, or `null` for no access.
    #[serde(default, with = "serde_with::rust::double_option")]
    #[schema(value_type = Option<AccessRole>)]
    workspace: Option<Option<AccessRole>>,
    /// Roles by the id of a member or a group. `null` removes a role.
    #[serde(default)]
    people: BTreeMap<String, Grant>,
}

/// A member's role, or `null` for none.
#[derive(Debug, Deserialize, ToSchema)]
pub struct Grant(Option<AccessRole>);

impl SharingChange {
    /// Applies the changes. `default_owner` becomes the owner if there is none.
    fn apply(&self, mut sharing: Sharing, default_owner: Option<&str>) -> Sharing {
        if let Some(owner) = self.owner.as_deref().or(default_owner.filter(|_| sharing.owner.is_empty())) {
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
/// another grant. An administrator becomes the owner of a document that has none. This also releases the
/// document from quarantine.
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
    let default_owner = request.claims.member().filter(|_| request.claims.is_global_admin());
    let apply = |sharing| change.apply(sharing, default_owner);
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
        service.auth.authorize(claims, Action::Share, Resource::Document(id)).await?;
        service.auth.authorize(claims, Action::ViewTeam, Resource::Team).await?;
        let team = service.auth.members.team().await?;
        let new = match with_sharing(claims, &team, &old, change(old.sharing.clone())) {
            // Settings that have just been revoked appear empty.
            Err(_) if service.info(id).await?.sharing_version != old.sharing_version => continue,
            checked => checked?,
        };
        let new = match service.set_access(&old, new).await {
            Err(CatalogError::AccessChanged) => continue,
            stored => stored?,
        };

        let detail = describe(&team, &new.title, &new.sharing);
        service.auth.audit.record(claims, AuditAction::Shared, Some(id), detail).await;
        let event = Event { claims, guest_name: None, document: Some(id), title: &new.title, text: "" };
        notify_new_members(service, &team, event, &old.sharing, &new.sharing).await;
        return Ok(new);
    }
    Err(CatalogError::AccessChanged.into())
}

/// Checks a document's new sharing settings, and returns its metadata with them.
fn with_sharing(claims: &Claims, team: &Team, old: &Meta, sharing: Sharing) -> HttpResult<Meta> {
    if old.workspace != DEFAULT_WORKSPACE {
        return Err(HttpError::conflict(
            "only documents in the default workspace can be shared with members",
        ));
    }
    let has_new_owner = old.sharing.owner != sharing.owner;
    if has_new_owner && claims.member() != Some(&old.sharing.owner) && !claims.is_global_admin() {
        return Err(AccessDenied::OutOfScope.into());
    }
    let sharing = validate(team, &old.sharing, sharing, !has_new_owner)?;
    check_new_owner(team, &old.sharing, &sharing)?;
    // A member must not be able to spend another's budget by giving them a document.
    let charged_to = match (has_new_owner, claims.member() == Some(&old.sharing.owner)) {
        (true, _) if claims.is_global_admin() => None,
        (false, true) => None,
        _ => old.budget_holder().filter(|holder| *holder != sharing.owner),
    };
    let charged_to = charged_to.unwrap_or_default().to_owned();
    Ok(Meta { sharing, charged_to, quarantined: false, ..old.clone() })
}

/// Releases all documents in the default workspace from quarantine, with the permissions that they have now.
///
/// # Errors
///
/// Fails if the caller is not a global administrator, or the cluster is unavailable.
#[utoipa::path(delete, path = "/quarantine", tag = "sharing", operation_id = "release_quarantine",
    responses((status = 204, description = "No document is quarantined any more.")))]
pub async fn release_all(GlobalAdmin(service, claims, _): GlobalAdmin) -> HttpResult<StatusCode> {
    service.release_quarantine().await?;
    service.auth.audit.record(&claims, AuditAction::Shared, None, "all quarantined documents").await;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists the shared folders that the caller has access to. Other folders only exist as the `folder` of
/// documents.
///
/// # Errors
///
/// Fails if the caller has no access to the document list, or the cluster is unavailable.
#[utoipa::path(get, path = "/folders", tag = "sharing", operation_id = "list_folders", params(PageQuery),
    responses((status = 200, description = "The list of shared folders.", body = SharedFolderPage)))]
pub async fn list_folders(
    Caller(service, claims, query): Caller<Paged>,
) -> HttpResult<Json<SharedFolderPage>> {
    require_default_workspace(&service, &claims).await?;
    if claims.token.as_ref().is_some_and(|token| !token.documents.is_empty()) {
        return Err(AccessDenied::OutOfScope.into());
    }
    let all = service.auth.members.team().await?.folders;
    let visible = all.0.iter().filter_map(|(id, folder)| {
        let (role, path) = (all.role(&claims, &folder.path)?, folder.path.clone());
        Some(SharedFolder { id: id.clone(), path, sharing: folder.sharing.clone(), role })
    });
    let key = |folder: &SharedFolder| (folder.path.clone(), folder.id.clone());
    Ok(Json(query.page().select_by_key("folders", visible.collect(), key)?))
}

/// Shares a folder. Its documents and subfolders inherit these settings in addition to their own.
///
/// # Errors
///
/// Fails if permission is denied, other members use the folder's name, or the request names a user who is not
/// a member.
#[utoipa::path(put, path = "/folders/{path}", tag = "sharing", operation_id = "share_folder",
    params(FolderPath), request_body = Sharing,
    responses((status = 204, description = "The sharing settings were updated.")))]
pub async fn share_folder(
    Caller(service, claims, _): Caller,
    path: PathParam,
    body: JsonBody<Sharing>,
) -> HttpResult<StatusCode> {
    service.auth.authorize(&claims, Action::ViewTeam, Resource::Team).await?;
    let path = authorize_folder(&service, &claims, path).await?;
    let sharing = body?.0;
    change_folder_sharing(&service, &claims, &path, |_| sharing.clone()).await
}

/// Changes some of a folder's grants. If the folder is not shared yet, the caller becomes its owner.
///
/// # Errors
///
/// Fails if permission is denied, other members use the folder's name, or the request names a user who is not
/// a member.
#[utoipa::path(patch, path = "/folders/{path}/sharing", tag = "sharing", operation_id = "update_folder_sharing",
    params(FolderPath), request_body = SharingChange,
    responses((status = 204, description = "The sharing settings were updated.")))]
pub async fn update_folder(
    Caller(service, claims, _): Caller,
    path: PathParam,
    body: JsonBody<SharingChange>,
) -> HttpResult<StatusCode> {
    service.auth.authorize(&claims, Action::ViewTeam, Resource::Team).await?;
    let path = authorize_folder(&service, &claims, path).await?;
    let change = body?.0;
    change_folder_sharing(&service, &claims, &path, |sharing| change.apply(sharing, claims.member())).await
}

async fn change_folder_sharing(
    service: &Service,
    claims: &Claims,
    path: &str,
    change: impl Fn(Sharing) -> Sharing,
) -> HttpResult<StatusCode> {
    let team = service.auth.members.team().await?;
    let checked_change = |old: Sharing| {
        let new = validate(&team, &old, change(old.clone()), false)?;
        check_new_owner(&team, &old, &new).map(|()| new)
    };
    let (old, new) = service.share_folder(claims, path, checked_change).await?;
    let detail = describe(&team, &format!("{path}/"), &new);
    service.auth.audit.record(claims, AuditAction::Shared, None, detail).await;
    let event = Event { claims, guest_name: None, document: None, title: path, text: "" };
    notify_new_members(service, &team, event, &old, &new).await;
    Ok(StatusCode::NO_CONTENT)
}

/// Renames a folder or moves it into another one, with the documents in it that the caller can edit.
///
/// # Errors
///
/// Fails if permission is denied, or another shared folder has the new name.
#[utoipa::path(patch, path = "/folders/{path}", tag = "documents", operation_id = "rename_folder",
    params(FolderPath), request_body = FolderChange,
    responses((status = 204, description = "The folder was renamed.")))]
pub async fn rename_folder(
    Caller(service, claims, _): Caller,
    path: PathParam,
    body: JsonBody<FolderChange>,
) -> HttpResult<StatusCode> {
    let (from, to) = (authorize_folder(&service, &claims, path).await?, folder_name(&body?.path)?);
    if from != to {
        service.rename_folder(&claims, &from, &to).await?;
        service.auth.audit.record(&claims, AuditAction::Moved, None, format!("{from}/ → {to}/")).await;
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Stops sharing a folder. Its documents stay in it, with their own permissions.
///
/// # Errors
///
/// Fails if the caller cannot manage the folder.
#[utoipa::path(delete, path = "/folders/{path}", tag = "sharing", operation_id = "unshare_folder",
    params(FolderPath),
    responses((status = 204, description = "The folder is no longer shared.")))]
pub async fn unshare_folder(Caller(service, claims, _): Caller, path: PathParam) -> HttpResult<StatusCode> {
    service.auth.authorize(&claims, Action::ViewTeam, Resource::Team).await?;
    let path = authorize_folder(&service, &claims, path).await?;
    service.unshare_folder(&claims, &path).await?;
    service.auth.audit.record(&claims, AuditAction::Shared, None, format!("{path}/: nobody")).await;
    Ok(StatusCode::NO_CONTENT)
}

async fn require_default_workspace(service: &Service, claims: &Claims) -> HttpResult<()> {
    match service.auth.list_scope(claims, Some(DEFAULT_WORKSPACE.to_owned())).await? {
        ListScope::Workspace(_) => Ok(()),
        ListScope::Document(_) => Err(AccessDenied::OutOfScope.into()),
    }
}

/// Checks that the caller can change folders at all, and returns the path.
async fn authorize_folder(service: &Service, claims: &Claims, path: PathParam) -> HttpResult<String> {
    service.auth.authorize_create(claims, None, Some(DEFAULT_WORKSPACE.to_owned())).await?;
    folder_name(&path?)
}

fn folder_name(path: &str) -> HttpResult<String> {
    let name = Some(normalize_folder(path)?).filter(|name| !name.is_empty());
    name.ok_or_else(|| HttpError::bad_request("the folder name cannot be empty"))
}

/// Checks that all members and groups exist. Drops the owner's redundant role, and those of deleted groups.
fn validate(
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
    let people = sharing.people.keys().filter(|id| !team.groups.contains_key(*id));
    if let Some(id) = owner.into_iter().chain(people).find(|id| !team.accounts.contains_key(*id)) {
        return Err(CatalogError::rejected(format!("member or group {id:?} not found")));
    }
    Ok(sharing)
}

/// Checks that a new owner will be able to manage the document or folder.
fn check_new_owner(team: &Team, old: &Sharing, new: &Sharing) -> Result<(), CatalogError> {
    let is_editor = team.accounts.get(&new.owner).is_some_and(|it| it.member.role >= AccessRole::Write);
    if is_editor || old.owner == new.owner {
        return Ok(());
    }
    Err(CatalogError::Conflict(
        ErrorCode::InvalidOwner,
        "only an editor or an administrator can be the owner".into(),
    ))
}

/// Describes sharing settings for the audit log.
fn describe(team: &Team, title: &str, sharing: &Sharing) -> String {
    let name = |id: &String| team.accounts.get(id).map_or("nobody", |account| account.member.name.as_str());
    let mut detail = format!("{title}: {} (owner)", name(&sharing.owner));
    detail.extend(sharing.workspace.map(|role| format!(", all members ({role})")));
    for (id, role) in &sharing.people {
        detail += &match team.groups.get(id) {
            Some(group) => format!(", group {} ({role})", group.name),
            None => format!(", {} ({role})", name(id)),
        };
    }
    detail
}

/// Notifies the members whom the new settings name, directly or by group, and who have gained a higher role.
async fn notify_new_members(service: &Service, team: &Team, event: Event<'_>, old: &Sharing, new: &Sharing) {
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
