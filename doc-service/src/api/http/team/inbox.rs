//! `/inbox` and `/documents/{id}/access-requests`: a member's notifications, and requests for access.

use std::cmp::Reverse;

use axum::Json;
use axum::extract::Path;
use axum::http::StatusCode;
use rustidocs_catalog::notifications::ChangeTopic;
use rustidocs_document::api::Page;
use rustidocs_document::users::Author;
use rustidocs_document::users::member::{InboxItem, InboxKind};
use serde::Deserialize;
use shared::error_code::ErrorCode;
use shared::names::DEFAULT_WORKSPACE;
use utoipa::ToSchema;

use super::sharing::share_document;
use crate::api::http::documents::DocumentPath;
use crate::api::http::query::Paged;
use crate::api::http::{Caller, DocumentCaller, HttpError, HttpResult, JsonBody, PathParam};
use crate::auth::authorizer::role_for_listed_document;
use crate::auth::lifetime::now_secs;
use crate::auth::{AccessDenied, AccessRole, Action, Claims, Resource};
use crate::service::Event;
use crate::store::catalog::{MetaLookup, Sharing};
use crate::store::inbox::Inbox;
use crate::store::paging::PageQuery;

/// Advance notice before a member's last session expires, in seconds.
const SESSION_WARNING_S: u64 = 14 * 24 * 3_600;

type InboxItemPage = Page<InboxItem>;

/// Body of `POST /documents/{id}/access-requests`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AccessRequest {
    /// `read`, `comment` or `write`.
    role: AccessRole,
}

/// Lists the caller's mentions, replies, shares and access requests, newest first.
///
/// # Errors
///
/// Fails if the caller is not a member.
#[utoipa::path(get, path = "/inbox", tag = "team", operation_id = "list_inbox", params(PageQuery),
    responses((status = 200, description = "The notifications.", body = InboxItemPage)))]
pub async fn list(Caller(service, claims, query): Caller<Paged>) -> HttpResult<Json<InboxItemPage>> {
    let (member, soon) = (member(&claims)?, now_secs() + SESSION_WARNING_S);
    let mut items = Inbox::of(&service.client, member).items().await?;
    if let Some(end) = claims.expires.filter(|end| *end < soon) {
        let account = service.auth.members.team().await?.account(member)?.clone();
        let has_later = account.passes.values().any(|it| it.is_session() && it.expires >= Some(soon));
        if !has_later && !service.can_sign_in(&account) {
            let (id, by, title, document, role) =
                ("session".into(), Author::default(), String::new(), None, None);
            let kind = InboxKind::SessionEnding;
            items.push(InboxItem { id, time: end * 1_000, kind, by, title, document, folder: None, role });
        }
    }
    Ok(Json(query.page().select_by_key("inbox", items, |item| (Reverse(item.time), item.id.clone()))?))
}

/// Removes a notification. Succeeds if it has already been removed.
///
/// # Errors
///
/// Fails if the caller is not a member.
#[utoipa::path(delete, path = "/inbox/{item}", tag = "team", operation_id = "dismiss_inbox_item",
    params(("item" = String, Path, description = "The item id.")),
    responses((status = 204, description = "The item was removed.")))]
pub async fn dismiss(Caller(service, claims, _): Caller, item: PathParam) -> HttpResult<StatusCode> {
    Inbox::of(&service.client, member(&claims)?).remove(&item?).await?;
    ChangeTopic::List(DEFAULT_WORKSPACE).publish(&service.client);
    Ok(StatusCode::NO_CONTENT)
}

/// Grants an access request in the caller's inbox, and removes it.
///
/// # Errors
///
/// Fails if there is no such request, or the caller can no longer share the document.
#[utoipa::path(post, path = "/inbox/{item}/grant", tag = "team", operation_id = "grant_access_request",
    params(("item" = String, Path, description = "The item id.")),
    responses((status = 204, description = "The member has access.")))]
pub async fn grant(Caller(service, claims, _): Caller, item: PathParam) -> HttpResult<StatusCode> {
    let (Path(item), inbox) = (item?, Inbox::of(&service.client, member(&claims)?));
    let request =
        inbox.items().await?.into_iter().find(|it| it.id == item && it.kind == InboxKind::AccessRequest);
    let Some(InboxItem {
        by: Author { id: Some(user), .. }, document: Some(id), role: Some(role), time, ..
    }) = request
    else {
        return Err(HttpError::new(ErrorCode::NoAccessRequest, "access request not found"));
    };
    let id = id.parse().map_err(HttpError::bad_request)?;
    service.auth.authorize(&claims, Action::Share, Resource::Document(&id)).await?;
    let meta = service.info(&id).await?;
    if meta.created > time || meta.quarantined {
        return Err(HttpError::conflict("the document has changed since the request: share it directly"));
    }
    let add = |mut sharing: Sharing| {
        sharing.grant(&user, role);
        sharing
    };
    share_document(&service, &claims, &id, add).await?;
    inbox.remove(&item).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Asks a document's owner for access, or the administrators if the owner cannot grant it. The response is
/// the same if the document does not exist.
///
/// # Errors
///
/// Fails if the caller is not a member.
#[utoipa::path(post, path = "/documents/{id}/access-requests", tag = "sharing", operation_id = "request_access",
    params(DocumentPath), request_body = AccessRequest,
    responses((status = 204, description = "The request was sent if the document exists.")))]
pub async fn request_access(
    DocumentCaller(service, claims, id, _): DocumentCaller,
    body: JsonBody<AccessRequest>,
) -> HttpResult<StatusCode> {
    member(&claims)?;
    let approval = service.auth.authorize(&claims, Action::RequestAccess, Resource::Team).await?;
    let role = Some(body?.role.min(claims.role).min(AccessRole::Write));
    let team = service.auth.members.team().await?;
    let folders = service.auth.folders.tree().await?;
    if let MetaLookup::Document(meta) = service.catalog.find(&id).await?
        && let meta = folders.locate(service.auth.revocations.restrict(meta))
        && meta.workspace == DEFAULT_WORKSPACE
        && role_for_listed_document(&claims, &meta, &folders) < role
    {
        let mut recipients = Vec::new();
        for member in team.accounts.values().map(|it| &it.member).filter(|it| it.has_access()) {
            let own = role_for_listed_document(&Claims::unrestricted().with_member(member), &meta, &folders);
            recipients.extend(
                (Action::Share.is_allowed_for(own) || member.role == AccessRole::Admin).then_some((
                    member,
                    InboxKind::AccessRequest,
                    role,
                )),
            );
        }
        let owner = recipients.iter().find(|(member, ..)| member.id == meta.sharing.owner).copied();
        let event = Event {
            claims: &claims,
            guest_name: None,
            document: Some(&id),
            folder: None,
            title: &meta.title,
            text: "",
        };
        service.notify(event, owner.map_or(recipients, |owner| vec![owner])).await;
        approval.concerning(Some(&id)).done(&meta.title).await;
    }
    Ok(StatusCode::NO_CONTENT)
}

fn member(claims: &Claims) -> Result<&str, AccessDenied> {
    claims.signed_in_member().ok_or(AccessDenied::OutOfScope)
}
