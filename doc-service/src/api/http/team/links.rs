//! `/links/{ID}`: list, create, update and revoke a document's share links.

use axum::Json;
use axum::http::StatusCode;
use rustidocs_document::DocumentKind;
use rustidocs_document::users::member::AuditAction;
use rustidocs_runtime::time::{Duration, timeout};
use rustidocs_sheet::{Sheet, Workbook};
use serde::{Deserialize, Serialize};
use shared::limits::DOCUMENT_LINKS_MAX;
use shared::names::DocumentId;
use utoipa::{IntoParams, ToSchema};

use super::members::check_name;
use crate::api::http::documents::DocumentPath;
use crate::api::http::{DocumentCaller, HttpError, HttpResult, JsonBody};
use crate::auth::authorizer::now_secs;
use crate::auth::claims::TokenScope;
use crate::auth::links::ShareLink;
use crate::auth::{AccessDenied, AccessRole, Claims, Identity, address, lifetime};
use crate::service::Service;
use crate::store::export::ExportError;

/// Timeout for searching a spreadsheet for hidden content.
const HIDDEN_CHECK_DEADLINE: Duration = Duration::from_secs(1);

/// Body of `POST /links/{ID}`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = NewLink)]
pub struct CreateLinkRequest {
    #[schema(value_type = AccessRole)]
    role: String,
    /// The display name, if the link is for a single user.
    name: Option<String>,
    /// Time until the link expires, such as `7d`.
    #[schema(example = "7d")]
    expires: Option<String>,
}

/// Body of `PATCH /links/{ID}`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = LinkChange)]
pub struct UpdateLinkRequest {
    #[schema(value_type = AccessRole)]
    role: String,
}

/// Query that identifies a link.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct LinkQuery {
    link: String,
}

/// The links to a document.
#[derive(Debug, Serialize, ToSchema)]
pub struct LinkList {
    links: Vec<ShareLink>,
    /// True for a spreadsheet with hidden sheets, rows or columns, which all its readers can access.
    has_hidden: bool,
}

/// A newly created link.
#[derive(Debug, Serialize, ToSchema)]
pub struct CreateLinkResponse {
    #[serde(flatten)]
    link: ShareLink,
    /// The document's URL path, including the token.
    address: String,
}

/// Lists the currently valid links. Their tokens are not stored, so they are not returned.
///
/// # Errors
///
/// Fails if permission is denied, or the cluster is unavailable.
#[utoipa::path(get, path = "/links/{id}", tag = "rights", operation_id = "list_links", params(DocumentPath),
    responses((status = 200, description = "The list of share links.", body = LinkList)))]
pub async fn list(DocumentCaller(service, claims, id, _): DocumentCaller) -> HttpResult<Json<LinkList>> {
    authorize(&service, &claims, &id).await?;
    let mut links = Vec::new();
    for link in service.auth.links.list(&id).await?.into_iter().filter(|link| !link.is_expired(now_secs())) {
        match service.auth.link_role(&id, &link.id).await {
            // The link's creator no longer has access.
            Err(AccessDenied::Token(_)) => _ = service.auth.links.remove(&id, &link.id).await?,
            // An administrator must see the links to confirm access to a quarantined document.
            Err(AccessDenied::Elsewhere) => links.push(link),
            role => links.push(ShareLink { role: role?, ..link }),
        }
    }
    let is_sheet = service.options(&id).await.is_ok_and(|it| it.kind == DocumentKind::Sheet);
    let hides = async {
        let permit = service.text_exports.acquire(claims.holder()).await?;
        let hides = service.export(&id, move |document| {
            let (_permit, workbook) = (permit, Workbook::from_state(&document.update));
            Ok(workbook.map_err(|_| ExportError::Damaged)?.sheets().iter().any(Sheet::hides_content))
        });
        hides.await
    };
    // If in doubt, warn.
    let has_hidden = is_sheet && !matches!(timeout(HIDDEN_CHECK_DEADLINE, hides).await, Ok(Ok(false)));
    Ok(Json(LinkList { links, has_hidden }))
}

/// Creates a link. Returns 201 with the link and its URL, which contains the token.
///
/// # Errors
///
/// Fails if permission is denied, a field is malformed, or the link cannot be signed or stored.
#[utoipa::path(post, path = "/links/{id}", tag = "rights", operation_id = "make_link", params(DocumentPath),
    request_body = CreateLinkRequest, responses((status = 201, description = "Created successfully.", body = CreateLinkResponse)))]
pub async fn make(
    DocumentCaller(service, claims, id, _): DocumentCaller,
    body: JsonBody<CreateLinkRequest>,
) -> HttpResult<(StatusCode, Json<CreateLinkResponse>)> {
    authorize(&service, &claims, &id).await?;
    let Json(CreateLinkRequest { role, name, expires }) = body?;
    let role: AccessRole = role.parse().map_err(HttpError::bad_request)?;
    name.as_deref().map_or(Ok(()), check_name)?;
    let created = now_secs();
    let expires =
        expires.map(|time| lifetime::parse_seconds(&time)).transpose().map_err(HttpError::bad_request)?;
    let expires = expires.map(|seconds| created + seconds);
    // The document must exist, because links are deleted with it.
    let title = service.info(&id).await?.title;
    let (link_id, by_member, sponsors, by_link, version) = Default::default();
    let link = ShareLink { id: link_id, role, name, created, expires, by_member, sponsors, by_link, version };
    let link = link.with_creator(&claims);
    let link = service.auth.links.add(&id, link).await.map_err(HttpError::unavailable)?;
    let link = link.ok_or_else(|| {
        HttpError::conflict(format!(
            "a document can have at most {DOCUMENT_LINKS_MAX} links: revoke some first"
        ))
    })?;
    if let Err(AccessDenied::Token(_)) = service.auth.link_role(&id, &link.id).await {
        return Err(HttpError::conflict(
            "cannot create the link: access has been reshared through too many links",
        ));
    }
    let detail = format!("{title}: {}", describe(&link));
    service.auth.audit.record(&claims, AuditAction::Shared, Some(&id), detail).await;
    let identity = Some(Identity { name: link.name.clone(), id: None });
    let (scope, link_id) = (TokenScope::Document(id.clone()), Some(link.id.clone()));
    let token = service.auth.sign(&Claims {
        scope,
        role,
        identity,
        expires: link.expires,
        link: link_id,
        ..Claims::unrestricted()
    });
    let token = token.ok_or_else(|| HttpError::unavailable("failed to sign the link"))?;
    Ok((StatusCode::CREATED, Json(CreateLinkResponse { link, address: address::path(Some(&id), &token) })))
}

/// Changes a share link's role. The change applies to everyone with the link, including users who are
/// currently connected.
///
/// # Errors
///
/// Fails if permission is denied, the link does not exist, or the cluster is unavailable.
#[utoipa::path(patch, path = "/links/{id}", tag = "rights", operation_id = "change_link", params(DocumentPath, LinkQuery),
    request_body = UpdateLinkRequest, responses((status = 200, description = "The role was updated.", body = ShareLink)))]
pub async fn change(
    DocumentCaller(service, claims, id, query): DocumentCaller<LinkQuery>,
    body: JsonBody<UpdateLinkRequest>,
) -> HttpResult<Json<ShareLink>> {
    authorize(&service, &claims, &id).await?;
    let (LinkQuery { link }, Json(UpdateLinkRequest { role })) = (query, body?);
    let role = role.parse().map_err(HttpError::bad_request)?;
    let changed = service.auth.change_link(&id, &link, role, &claims).await?.ok_or_else(link_not_found)?;
    service.auth.audit.record(&claims, AuditAction::Shared, Some(&id), describe(&changed)).await;
    Ok(Json(changed))
}

/// Revokes a link and returns 204. Everyone using it is disconnected.
///
/// # Errors
///
/// Fails if permission is denied, the link does not exist, or the cluster is unavailable.
#[utoipa::path(delete, path = "/links/{id}", tag = "rights", operation_id = "revoke_link", params(DocumentPath, LinkQuery),
    responses((status = 204, description = "The link was revoked.")))]
pub async fn revoke(
    DocumentCaller(service, claims, id, LinkQuery { link }): DocumentCaller<LinkQuery>,
) -> HttpResult<StatusCode> {
    authorize(&service, &claims, &id).await?;
    if !service.auth.revoke_link(&id, &link).await? {
        return Err(link_not_found());
    }
    service.auth.audit.record(&claims, AuditAction::RevokedLink, Some(&id), format!("link {link}")).await;
    Ok(StatusCode::NO_CONTENT)
}

fn describe(ShareLink { id, name, role, .. }: &ShareLink) -> String {
    format!("link {id}{} ({role})", name.as_ref().map(|name| format!(" for {name}")).unwrap_or_default())
}

/// Checks that the caller can manage the document's links, and that links are enabled.
async fn authorize(service: &Service, claims: &Claims, id: &DocumentId) -> HttpResult<()> {
    service.auth.require_role(claims, id, AccessRole::Admin).await?;
    if service.auth.supports_links() {
        Ok(())
    } else {
        Err(HttpError::conflict("share links require a secret: start the service with --secret-file"))
    }
}

fn link_not_found() -> HttpError {
    HttpError::not_found("link not found: it may have been revoked")
}
