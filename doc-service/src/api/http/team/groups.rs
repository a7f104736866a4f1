//! `/groups`: named sets of members, with which documents and folders can be shared.

use axum::Json;
use axum::extract::Path;
use axum::http::StatusCode;
use rustidocs_catalog::notifications::ChangeTopic;
use rustidocs_document::api::Page;
use rustidocs_document::users::member::Group;
use serde::Deserialize;
use shared::error_code::ErrorCode;
use shared::names::DEFAULT_WORKSPACE;
use utoipa::{IntoParams, ToSchema};

use super::members::check_name;
use crate::api::http::query::Paged;
use crate::api::http::{Caller, HttpError, HttpResult, JsonBody, PathParam};
use crate::auth::members::{MemberError, Team};
use crate::auth::{Action, Approval, Claims, Resource};
use crate::runtime::announce::PermissionChange;
use crate::service::Service;
use crate::store::paging::PageQuery;

/// Maximum length of a group's name at the identity provider, in bytes.
const PROVIDER_GROUP_BYTES_MAX: usize = 256;

type GroupPage = Page<Group>;

/// The group path parameter.
#[derive(Debug, IntoParams)]
#[into_params(parameter_in = Path)]
pub struct GroupPath {
    /// The group id.
    pub id: String,
}

/// Body of `POST /groups`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewGroup {
    #[schema(example = "Finance")]
    name: String,
    /// A value of the identity provider's `groups` claim. If present, the provider decides who belongs to the
    /// group.
    provider_group: Option<String>,
}

/// Body of `PATCH /groups/{id}`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct GroupChange {
    #[schema(example = "Accounting")]
    name: String,
}

/// Lists the groups, sorted by name. Each member lists the `groups` that they belong to.
///
/// # Errors
///
/// Fails if the caller is neither a member nor an administrator.
#[utoipa::path(get, path = "/groups", tag = "team", operation_id = "list_groups", params(PageQuery),
    responses((status = 200, description = "The list of groups.", body = GroupPage)))]
pub async fn list(Caller(service, claims, query): Caller<Paged>) -> HttpResult<Json<GroupPage>> {
    service.auth.authorize(&claims, Action::ViewTeam, Resource::Team).await?;
    let groups = service.auth.members.team().await?.groups.into_values().collect();
    let key = |group: &Group| (group.name.to_lowercase(), group.id.clone());
    Ok(Json(query.page().select_by_key("groups", groups, key)?))
}

/// Creates a group.
///
/// # Errors
///
/// Fails if the caller is not an administrator, a field is malformed, or the name is in use.
#[utoipa::path(post, path = "/groups", tag = "team", operation_id = "create_group", request_body = NewGroup,
    responses((status = 201, description = "The group was created.", body = Group)))]
pub async fn create(
    Caller(service, claims, _): Caller,
    body: JsonBody<NewGroup>,
) -> HttpResult<(StatusCode, Json<Group>)> {
    let approval = service.auth.authorize(&claims, Action::ChangeGroup, Resource::Team).await?;
    let NewGroup { name, provider_group } = body?.0;
    check_name(&name)?;
    if let Some(provider_group) = &provider_group {
        check_provider_group(&service, provider_group)?;
    }
    let add = |team: &mut Team| {
        if provider_group.is_some() {
            team.check_all_accounts();
        }
        team.add_group(name.trim(), provider_group.clone())
    };
    let group = service.auth.members.update(add).await?;
    let origin = provider_group.map(|name| format!(" from {name}")).unwrap_or_default();
    announce(&service, &approval, format!("{} (created{origin})", group.name)).await;
    Ok((StatusCode::CREATED, Json(group)))
}

/// Renames a group.
///
/// # Errors
///
/// Fails if the caller is not an administrator, the group does not exist, or the name is in use.
#[utoipa::path(patch, path = "/groups/{id}", tag = "team", operation_id = "rename_group", params(GroupPath),
    request_body = GroupChange,
    responses((status = 200, description = "The group was renamed.", body = Group)))]
pub async fn rename(
    Caller(service, claims, _): Caller,
    id: PathParam,
    body: JsonBody<GroupChange>,
) -> HttpResult<Json<Group>> {
    let approval = service.auth.authorize(&claims, Action::ChangeGroup, Resource::Team).await?;
    let Path(id) = id?;
    let name = body?.name.trim().to_owned();
    check_name(&name)?;
    let old = service.auth.members.update(|team| team.rename_group(&id, &name)).await?;
    approval.done(format!("{} → {name}", old.name)).await;
    Ok(Json(Group { name, ..old }))
}

/// Deletes a group. Its members lose the access that they had through it.
///
/// # Errors
///
/// Fails if the caller is not an administrator, or the group does not exist.
#[utoipa::path(delete, path = "/groups/{id}", tag = "team", operation_id = "delete_group", params(GroupPath),
    responses((status = 204, description = "The group was deleted.")))]
pub async fn delete(Caller(service, claims, _): Caller, id: PathParam) -> HttpResult<StatusCode> {
    let approval = service.auth.authorize(&claims, Action::ChangeGroup, Resource::Team).await?;
    let Path(id) = id?;
    let group =
        service.auth.members.update(|team| team.groups.remove(&id).ok_or(MemberError::UnknownGroup)).await?;
    announce(&service, &approval, format!("{} (deleted)", group.name)).await;
    Ok(StatusCode::NO_CONTENT)
}

/// Adds a member to a group.
///
/// # Errors
///
/// Fails if the caller is not an administrator, either does not exist, or the group follows the identity
/// provider.
#[utoipa::path(put, path = "/groups/{id}/members/{member}", tag = "team", operation_id = "add_group_member",
    params(GroupPath, ("member" = String, Path, description = "The member id.")),
    responses((status = 204, description = "The member belongs to the group.")))]
pub async fn add_member(
    Caller(service, claims, _): Caller,
    path: PathParam<(String, String)>,
) -> HttpResult<StatusCode> {
    set_membership(&service, &claims, path, true).await
}

/// Removes a member from a group, and closes the documents that they can no longer open.
///
/// # Errors
///
/// Fails if the caller is not an administrator, either does not exist, or the group follows the identity
/// provider.
#[utoipa::path(delete, path = "/groups/{id}/members/{member}", tag = "team", operation_id = "remove_group_member",
    params(GroupPath, ("member" = String, Path, description = "The member id.")),
    responses((status = 204, description = "The member does not belong to the group.")))]
pub async fn remove_member(
    Caller(service, claims, _): Caller,
    path: PathParam<(String, String)>,
) -> HttpResult<StatusCode> {
    set_membership(&service, &claims, path, false).await
}

async fn set_membership(
    service: &Service,
    claims: &Claims,
    path: PathParam<(String, String)>,
    belongs: bool,
) -> HttpResult<StatusCode> {
    let approval = service.auth.authorize(claims, Action::ChangeGroup, Resource::Team).await?;
    let Path((id, member)) = path?;
    let changed = service.auth.members.update(|team| team.set_membership(&id, &member, belongs)).await?;
    let change = if belongs { "added" } else { "removed" };
    match changed {
        Some((group, member)) => announce(service, &approval, format!("{group} ({change} {member})")).await,
        // An earlier attempt may have failed before it reached the open connections.
        None => service.auth.broadcast_permission_change(PermissionChange::All).await,
    }
    Ok(StatusCode::NO_CONTENT)
}

fn check_provider_group(service: &Service, name: &str) -> HttpResult<()> {
    if service.oidc.is_none() {
        let message = "a group can only follow an identity provider if single sign-on is set up";
        return Err(HttpError::new(ErrorCode::Conflict, message));
    }
    if name.is_empty() || name.len() > PROVIDER_GROUP_BYTES_MAX || name.contains(char::is_control) {
        let message =
            format!("the provider's group must be a single line of 1 to {PROVIDER_GROUP_BYTES_MAX} bytes");
        return Err(HttpError::bad_request(message));
    }
    Ok(())
}

/// Records a change, and updates open connections and document lists.
async fn announce(service: &Service, approval: &Approval, detail: String) {
    service.auth.broadcast_permission_change(PermissionChange::All).await;
    ChangeTopic::List(DEFAULT_WORKSPACE).publish(&service.client);
    approval.done(detail).await;
}
