//! `/folders`: creates, lists, moves, shares and deletes folders.

use axum::Json;
use axum::extract::Path;
use axum::http::StatusCode;
use rustidocs_document::api::Page;
use rustidocs_document::catalog::Folder;
use rustidocs_document::catalog::folders::TEAM_ROOT;
use rustidocs_document::catalog::sharing::{AccessPreview, EffectiveAccess};
use serde::Deserialize;
use shared::names::DEFAULT_WORKSPACE;
use utoipa::{IntoParams, ToSchema};

use super::effective_access::{self, member_roles};
use super::sharing::{self, PlannedChange, SharingChange};
use crate::api::http::query::Paged;
use crate::api::http::{Caller, HttpError, HttpResult, JsonBody, PathParam};
use crate::auth::authorizer::ListScope;
use crate::auth::folders::{FolderError, FolderTree, Place};
use crate::auth::members::Team;
use crate::auth::{AccessDenied, Action, Claims, Resource};
use crate::service::Event;
use crate::store::catalog::{CatalogError, Sharing, validate_workspace};
use crate::store::paging::PageQuery;

type FolderPage = Page<Folder>;

/// The folder path parameter.
#[derive(Debug, IntoParams)]
#[into_params(parameter_in = Path)]
pub struct FolderPath {
    /// The folder id.
    pub id: String,
}

/// Query parameters for `GET /folders`.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct FolderListQuery {
    /// The workspace, if not the default one.
    workspace: Option<String>,
}

/// Body of `POST /folders`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewFolder {
    /// The name, without slashes.
    #[schema(example = "Projects")]
    name: String,
    /// The id of the parent folder, `team` for a team folder, or `private` for one of the caller's own. The
    /// default is `private`.
    #[schema(example = "private")]
    parent_id: Option<String>,
    /// The workspace, if not the default one.
    workspace: Option<String>,
}

/// Body of `PATCH /folders/{id}`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct FolderChange {
    /// The new name.
    name: Option<String>,
    /// The id of the new parent folder, `team` for the team's top level, or `private` for the caller's.
    parent_id: Option<String>,
}

/// Lists the folders that the caller has access to, sorted by path.
///
/// # Errors
///
/// Fails if the caller has no access to the document list, or the cluster is unavailable.
#[utoipa::path(get, path = "/folders", tag = "documents", operation_id = "list_folders",
    params(FolderListQuery, PageQuery),
    responses((status = 200, description = "The list of folders.", body = FolderPage)))]
pub async fn list(
    Caller(service, claims, query): Caller<Paged<FolderListQuery>>,
) -> HttpResult<Json<FolderPage>> {
    let (page, FolderListQuery { workspace }) = query.split();
    let ListScope::Workspace(workspace) = service.auth.list_scope(&claims, workspace).await? else {
        return Err(AccessDenied::OutOfScope.into());
    };
    let folders = service.auth.folders.tree().await?.visible(&claims, &validate_workspace(workspace)?);
    Ok(Json(page.select_by_key("folders", folders, |folder| (folder.path.clone(), folder.id.clone()))?))
}

/// Returns a folder.
///
/// # Errors
///
/// Fails if the folder does not exist, or the caller has no access to it.
#[utoipa::path(get, path = "/folders/{id}", tag = "documents", operation_id = "read_folder", params(FolderPath),
    responses((status = 200, description = "The folder.", body = Folder)))]
pub async fn read(Caller(service, claims, _): Caller, id: PathParam) -> HttpResult<Json<Folder>> {
    let Path(id) = id?;
    service.auth.authorize(&claims, Action::ReadMetadata, Resource::Folder(&id)).await?;
    describe(&*service.auth.folders.tree().await?, &claims, &id)
}

/// Creates a folder. The creator of a team folder becomes its manager.
///
/// # Errors
///
/// Fails if the name is invalid, the caller cannot add to the parent, or they have too many folders.
#[utoipa::path(post, path = "/folders", tag = "documents", operation_id = "create_folder", request_body = NewFolder,
    responses((status = 201, description = "The folder was created.", body = Folder)))]
pub async fn create(
    Caller(service, claims, _): Caller,
    body: JsonBody<NewFolder>,
) -> HttpResult<(StatusCode, Json<Folder>)> {
    service.auth.authorize_create(&claims, None, None).await?;
    let NewFolder { name, parent_id, workspace } = body?.0;
    let workspace = validate_workspace(service.auth.authorize_create(&claims, None, workspace).await?)?;
    let parent = Place::from_request(&claims, &workspace, &parent_id.unwrap_or_default());
    if let Some(id) = parent.folder_id() {
        service.auth.authorize(&claims, Action::Edit, Resource::Folder(id)).await?;
    }

    let ownerless = service.catalog.ownerless_sharing(&workspace);
    let create = |tree: &mut FolderTree| tree.create(&claims, &name, parent.clone(), &ownerless);
    let (id, tree) = service.auth.folders.update(create).await.map_err(CatalogError::from)?;
    service.announce_folders(&tree, &parent);
    Ok((StatusCode::CREATED, describe(&tree, &claims, &id)?))
}

/// Renames a folder, or moves it with everything in it. A move that changes who has access requires the
/// `admin` role, and only the owner can move it to a place with another owner.
///
/// # Errors
///
/// Fails if permission is denied, the name is invalid, or the folder would contain itself.
#[utoipa::path(patch, path = "/folders/{id}", tag = "documents", operation_id = "update_folder",
    params(FolderPath), request_body = FolderChange,
    responses((status = 200, description = "The folder was updated.", body = Folder)))]
pub async fn update(
    Caller(service, claims, _): Caller,
    id: PathParam,
    body: JsonBody<FolderChange>,
) -> HttpResult<Json<Folder>> {
    let Path(id) = id?;
    let is_moving = body.as_ref().is_ok_and(|body| body.parent_id.is_some());
    let action = if is_moving { Action::Move } else { Action::RenameFolder };
    let approval = service.auth.authorize(&claims, action, Resource::Folder(&id)).await?;
    let FolderChange { name, parent_id } = body?.0;
    if name.is_none() && parent_id.is_none() {
        return Err(HttpError::bad_request("the request body must include a name or a parent_id"));
    }
    let change = |tree: &mut FolderTree| {
        let old_path = tree.path(&id);
        if let Some(name) = &name {
            tree.rename(&claims, &id, name)?;
        }
        if let Some(parent) = &parent_id {
            move_folder(tree, &claims, &id, parent)?;
        }
        Ok(old_path)
    };
    let changed = service.change_folder_access(change).await;
    let (old_path, tree) = service.audit_denial(&claims, None, changed).await?;
    service.announce_folders(&tree, &Place::Folder(id.clone()));
    approval.done(format!("{old_path}/ → {}/", tree.path(&id))).await;
    let folder = tree.describe(&id, tree.role(&claims, &id).unwrap_or(approval.role));
    Ok(Json(folder.ok_or(AccessDenied::OutOfScope)?))
}

/// Deletes an empty folder. It returns if one of its documents is restored from the trash.
///
/// # Errors
///
/// Fails if permission is denied, or the folder contains documents or folders.
#[utoipa::path(delete, path = "/folders/{id}", tag = "documents", operation_id = "delete_folder",
    params(FolderPath), responses((status = 204, description = "The folder was deleted.")))]
pub async fn delete(Caller(service, claims, _): Caller, id: PathParam) -> HttpResult<StatusCode> {
    let Path(id) = id?;
    let approval = service.auth.authorize(&claims, Action::DeleteFolder, Resource::Folder(&id)).await?;
    let path = service.delete_folder(&claims, &id).await?;
    approval.done(format!("{path}/")).await;
    Ok(StatusCode::NO_CONTENT)
}

/// Returns who has access to a folder, and where it comes from.
///
/// # Errors
///
/// Fails if the caller is not a member with access, or an administrator.
#[utoipa::path(get, path = "/folders/{id}/sharing", tag = "sharing", operation_id = "read_folder_sharing",
    params(FolderPath),
    responses((status = 200, description = "The access to the folder.", body = EffectiveAccess)))]
pub async fn read_sharing(
    Caller(service, claims, _): Caller,
    id: PathParam,
) -> HttpResult<Json<EffectiveAccess>> {
    let Path(id) = id?;
    service
        .auth
        .authorize(&claims, effective_access::action_for_reading(&claims), Resource::Folder(&id))
        .await?;
    service.auth.authorize(&claims, Action::ViewTeam, Resource::Team).await?;
    let team = service.auth.members.team().await?;
    let tree = service.auth.folders.tree().await?;
    let (sharing, restricted) = own_settings(&tree, &id)?;

    let mut inheritance = tree.inheritance(&Place::Folder(id.clone()));
    inheritance.folders.retain(|(source, _)| *source != id);
    Ok(Json(EffectiveAccess {
        sharing,
        restricted,
        inherited: effective_access::inherited_grants(&team, &tree, &inheritance),
        members: member_roles(&team, |member| tree.role(member, &id)),
    }))
}

/// Changes some of a folder's grants. They apply to its documents and subfolders, except restricted ones.
/// Anyone who loses access is disconnected.
///
/// # Errors
///
/// Fails if permission is denied, or the request names a user who is not a member.
#[utoipa::path(patch, path = "/folders/{id}/sharing", tag = "sharing", operation_id = "update_folder_sharing",
    params(FolderPath), request_body = SharingChange,
    responses((status = 204, description = "The sharing settings were updated.")))]
pub async fn update_sharing(
    Caller(service, claims, _): Caller,
    id: PathParam,
    body: JsonBody<SharingChange>,
) -> HttpResult<StatusCode> {
    let Path(id) = id?;
    let approval = service.auth.authorize(&claims, Action::Share, Resource::Folder(&id)).await?;
    service.auth.authorize(&claims, Action::ViewTeam, Resource::Team).await?;
    let change = body?.0;
    let team = service.auth.members.team().await?;
    let (old, tree) = service.change_folder_access(|tree| share(tree, &claims, &team, &id, &change)).await?;
    service.announce_folders(&tree, &Place::Folder(id.clone()));

    let (new, is_restricted) = own_settings(&tree, &id)?;
    let path = tree.path(&id);
    let title = if is_restricted { format!("{path}/ (restricted)") } else { format!("{path}/") };
    approval.done(sharing::describe(&team, &title, &new)).await;
    let event = Event {
        claims: &claims,
        guest_name: None,
        document: None,
        folder: Some(&id),
        title: &path,
        text: "",
    };
    sharing::notify_new_members(&service, &team, event, &old, &new).await;
    Ok(StatusCode::NO_CONTENT)
}

/// Returns the members who would gain access to a folder or a subfolder through a move or a change of its
/// sharing settings. Nothing is changed.
///
/// # Errors
///
/// Fails if the change itself would fail.
#[utoipa::path(post, path = "/folders/{id}/sharing/previews", tag = "sharing",
    operation_id = "preview_folder_sharing", params(FolderPath), request_body = PlannedChange,
    responses((status = 200, description = "The effect of the change.", body = AccessPreview)))]
pub async fn preview(
    Caller(service, claims, _): Caller,
    id: PathParam,
    body: JsonBody<PlannedChange>,
) -> HttpResult<Json<AccessPreview>> {
    let Path(id) = id?;
    let is_sharing = body.as_ref().is_ok_and(|body| matches!(body.0, PlannedChange::Sharing(_)));
    let action = if is_sharing { Action::Share } else { Action::Move };
    service.auth.authorize(&claims, action, Resource::Folder(&id)).await?;
    let team = effective_access::team_for_preview(&service, &claims).await?;
    let old = service.auth.folders.tree().await?;
    let mut new = FolderTree::clone(&old);
    match body?.0 {
        PlannedChange::MoveTo(parent) => move_folder(&mut new, &claims, &id, &parent)?,
        PlannedChange::Sharing(change) => _ = share(&mut new, &claims, &team, &id, &change)?,
    }
    let affected = old.with_restricted_descendants(&id);
    let gains = member_roles(&team, |member| {
        let raised = |id: &&str| new.role(member, id).filter(|role| Some(*role) > old.role(member, id));
        affected.iter().filter_map(raised).max()
    });
    let place = Place::Folder(id.clone());
    Ok(Json(AccessPreview { gains, changes_owner: old.root(&place) != new.root(&place) }))
}

fn move_folder(tree: &mut FolderTree, claims: &Claims, id: &str, parent: &str) -> Result<(), CatalogError> {
    let folder = Place::Folder(id.to_owned());
    let place = match Place::from_request(claims, &tree.workspace(&folder), parent) {
        // Callers without a root of their own move a folder to the top level of its owner.
        Place::Team(_) if claims.member().is_none() && parent != TEAM_ROOT => tree.root(&folder),
        place => place,
    };
    Ok(tree.move_folder(claims, id, place)?)
}

/// Applies a change to a folder's settings, and returns the old ones.
fn share(
    tree: &mut FolderTree,
    claims: &Claims,
    team: &Team,
    id: &str,
    change: &SharingChange,
) -> Result<Sharing, CatalogError> {
    let (old, was_restricted) = own_settings(tree, id)?;
    if tree.workspace(&Place::Folder(id.to_owned())) != DEFAULT_WORKSPACE {
        return Err(CatalogError::rejected(
            "only folders in the default workspace can be shared with members",
        ));
    }
    let new = change.apply(old.clone());
    let keeps_owner = new.owner == old.owner;
    let new = sharing::validate(team, &old, new, keeps_owner)?;
    sharing::check_new_owner(team, &old, &new)?;
    tree.share(claims, id, new, change.restricted.unwrap_or(was_restricted))?;
    Ok(old)
}

/// Returns a folder's owner and its own grants, and whether it is restricted.
fn own_settings(tree: &FolderTree, id: &str) -> Result<(Sharing, bool), CatalogError> {
    let folder = tree.get(id).ok_or_else(FolderError::no_access)?;
    let owner = tree.root(&folder.parent).member().unwrap_or_default().to_owned();
    Ok((Sharing { owner, ..folder.grants.clone() }, folder.is_restricted))
}

fn describe(tree: &FolderTree, claims: &Claims, id: &str) -> HttpResult<Json<Folder>> {
    let folder = tree.role(claims, id).and_then(|role| tree.describe(id, role));
    Ok(Json(folder.ok_or(AccessDenied::OutOfScope)?))
}
