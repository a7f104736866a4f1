//! `/documents/{id}/links`: list, create, update and revoke a document's share links.

use std::iter::successors;

use axum::Json;
use axum::extract::Path;
use axum::http::StatusCode;
use rustidocs_document::DocumentKind;
use rustidocs_document::api::{Page, Timestamp};
use rustidocs_document::users::member::LinkRules;
use rustidocs_runtime::time::{Duration, timeout};
use rustidocs_sheet::{Sheet, Workbook};
use serde::{Deserialize, Serialize};
use shared::error_code::ErrorCode;
use shared::limits::{DOCUMENT_LINKS_MAX, LINK_CHAIN_MAX};
use shared::names::DocumentId;
use utoipa::{IntoParams, ToSchema};

use super::all_links::rules;
use super::members::check_name;
use crate::api::http::documents::DocumentPath;
use crate::api::http::documents::request::{DocumentRequest, LinkCreator, LinkRevoker, Manager};
use crate::api::http::patch;
use crate::api::http::query::Paged;
use crate::api::http::{HttpError, HttpResult, PathParam, RequestBody};
use crate::auth::claims::TokenScope;
use crate::auth::lifetime::now_secs;
use crate::auth::link_policy::{LINK_ROLE_MAX, LinkPolicy};
use crate::auth::links::ShareLink;
use crate::auth::{AccessDenied, AccessRole, Claims, Identity, address, lifetime};
use crate::service::Service;
use crate::store::export::{ExportError, readable_snapshot_from_state};
use crate::store::paging::PageQuery;

/// Timeout for searching a document for hidden content.
const HIDDEN_CHECK_DEADLINE: Duration = Duration::from_secs(1);

/// Body of `POST /documents/{id}/links`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = NewLink)]
pub struct CreateLinkRequest {
    #[schema(value_type = AccessRole)]
    role: String,
    /// The display name, if the link is for a single user.
    name: Option<String>,
    /// Time until the link expires, such as `7d`. Defaults to the longest time that the team allows.
    #[schema(example = "7d")]
    expires_in: Option<String>,
}

/// Body of `PATCH /documents/{id}/links/{link}`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = LinkChange)]
pub struct UpdateLinkRequest {
    #[schema(value_type = AccessRole)]
    role: String,
}

/// The link path parameter.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub struct LinkPath {
    /// The link id.
    link: String,
}

/// A share link.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ShareLink)]
pub struct LinkResponse {
    /// The link id.
    pub(super) id: String,
    /// The role that the link grants.
    role: AccessRole,
    /// The display name, if the link is for a single user.
    name: Option<String>,
    /// When the link was created.
    created: Timestamp,
    /// When the link expires, or `null` if it does not.
    expires: Option<Timestamp>,
    /// The member who created the link. The link never grants more access than that member has.
    #[serde(skip_serializing_if = "Option::is_none")]
    by_member: Option<String>,
    /// The link that was used to create this one. A link never grants more access than its parent.
    #[serde(skip_serializing_if = "Option::is_none")]
    by_link: Option<String>,
}

impl From<ShareLink> for LinkResponse {
    fn from(link: ShareLink) -> LinkResponse {
        LinkResponse {
            id: link.id,
            role: link.role,
            name: link.name,
            created: Timestamp::from_seconds(link.created),
            expires: link.expires.map(Timestamp::from_seconds),
            by_member: link.by_member,
            by_link: link.by_link,
        }
    }
}

type ShareLinkPage = Page<LinkResponse>;

/// A page of the links to a document, oldest first.
#[derive(Debug, Serialize, ToSchema)]
pub struct LinkList {
    #[serde(flatten)]
    page: ShareLinkPage,
    #[serde(flatten)]
    warnings: SharingWarnings,
    /// The team's rules for links.
    policy: LinkRules,
}

/// The ways in which a document's readers see more or less than a user who shares it may expect.
#[derive(Debug, Serialize, ToSchema)]
pub struct SharingWarnings {
    /// True if the document has hidden text, sheets, rows or columns, which all its readers can access.
    has_hidden: bool,
    /// True if the document embeds ranges or charts, which only the readers of their spreadsheets can see.
    has_embeds: bool,
}

/// A newly created link.
#[derive(Debug, Serialize, ToSchema)]
pub struct CreateLinkResponse {
    #[serde(flatten)]
    link: LinkResponse,
    /// The document's URL path, including the token.
    address: String,
}

/// Lists the valid links, and those of suspended members. Their tokens are not stored, so they are not
/// returned.
///
/// # Errors
///
/// Fails if permission is denied, or the cluster is unavailable.
#[utoipa::path(get, path = "/documents/{id}/links", tag = "sharing", operation_id = "list_links",
    params(DocumentPath, PageQuery),
    responses((status = 200, description = "The list of share links.", body = LinkList)))]
pub async fn list(Manager(request, query): Manager<Paged>) -> HttpResult<Json<LinkList>> {
    require_links(&request.service)?;
    let DocumentRequest { service, claims, id, .. } = request;
    let policy = service.auth.members.link_policy().await?;
    let links = usable_links(&service, &id, &policy).await?;
    let page = query.page().within(id.as_str());
    let page = page.select_by_key("links", links, |link| (link.created, link.id.clone()))?;

    let check = async {
        let permit = service.text_exports.acquire(claims.holder()).await?;
        let warnings = service.export(&id, move |document| {
            let _permit = permit;
            find_warnings(document.kind, &document.update)
        });
        warnings.await
    };
    // If in doubt, warn about hidden content.
    let warnings = timeout(HIDDEN_CHECK_DEADLINE, check).await.ok().and_then(Result::ok);
    let warnings = warnings.unwrap_or(SharingWarnings { has_hidden: true, has_embeds: false });
    Ok(Json(LinkList { page: page.map(LinkResponse::from), warnings, policy: rules(&policy) }))
}

fn find_warnings(kind: DocumentKind, state: &[u8]) -> Result<SharingWarnings, ExportError> {
    if kind == DocumentKind::Text {
        let text = readable_snapshot_from_state(kind, state)?;
        return Ok(SharingWarnings {
            has_hidden: rustidocs_markdown::has_comments(&text),
            has_embeds: rustidocs_markdown::has_spreadsheet_embeds(&text),
        });
    }
    let workbook = Workbook::from_state(state).map_err(|_| ExportError::Damaged)?;
    Ok(SharingWarnings { has_hidden: workbook.sheets().iter().any(Sheet::hides_content), has_embeds: false })
}

/// Returns the links that work, or that may work again, with their effective role and expiry. Removes those
/// whose creator has lost access.
pub(super) async fn usable_links(
    service: &Service,
    id: &DocumentId,
    policy: &LinkPolicy,
) -> HttpResult<Vec<ShareLink>> {
    let stored = service.auth.links.list(id).await?;
    let mut links = Vec::new();
    for link in stored.iter().map(|link| policy.apply(link.clone())).filter(|it| !it.is_expired(now_secs())) {
        match service.auth.link_role(id, &link.id).await {
            // The link will work again if its creator is reinstated, so it can still be revoked.
            Err(AccessDenied::Token(_)) if has_suspended_creator(service, &stored, &link).await? => {
                links.push(link);
            }
            // The link's creator no longer has access.
            Err(AccessDenied::Token(_)) => _ = service.auth.links.remove(id, &link.id).await?,
            // The link will work again once the document is out of quarantine, or links are allowed.
            Err(AccessDenied::OutOfScope) => links.push(link),
            role => links.push(ShareLink { role: role?, ..link }),
        }
    }
    Ok(links)
}

/// Parses the role for a link.
fn parse_role(text: &str) -> HttpResult<AccessRole> {
    let role = text.parse().ok().filter(|role| *role <= LINK_ROLE_MAX);
    role.ok_or_else(|| HttpError::bad_request("the role of a link must be read, comment or write"))
}

/// Returns the lifetime of a new link in seconds, or `None` if it never expires.
fn allowed_lifetime(policy: &LinkPolicy, wanted: Option<&str>) -> HttpResult<Option<u64>> {
    if policy.is_forbidden {
        return Err(HttpError::new(ErrorCode::Forbidden, "an administrator has turned off share links"));
    }
    let wanted = wanted.map(lifetime::parse_seconds).transpose().map_err(HttpError::bad_request)?;
    match policy.max_days {
        Some(days) if wanted > policy.lifetime_max() => Err(HttpError::bad_request(format!(
            "an administrator has limited the lifetime of share links to {days}d"
        ))),
        _ => Ok(wanted.or(policy.lifetime_max())),
    }
}

/// Returns true if a link, or one of the links that it was derived from, was created by a member who is
/// suspended, by an administrator or until they sign in at the identity provider again.
async fn has_suspended_creator(service: &Service, links: &[ShareLink], link: &ShareLink) -> HttpResult<bool> {
    let parent = |link: &&ShareLink| links.iter().find(|parent| link.by_link.as_ref() == Some(&parent.id));
    let creator = successors(Some(link), parent).take(LINK_CHAIN_MAX).find_map(|link| link.by_member.clone());
    let Some(creator) = creator else { return Ok(false) };
    let mut team = service.auth.members.team().await?;
    Ok(team.account(&creator).is_ok_and(|account| account.member.suspended || account.provider.is_rejected))
}

/// Creates a link. Returns 201 with the link and its URL, which contains the token.
///
/// # Errors
///
/// Fails if permission is denied, a field is malformed, or the link cannot be signed or stored.
#[utoipa::path(post, path = "/documents/{id}/links", tag = "sharing", operation_id = "create_link", params(DocumentPath),
    request_body = CreateLinkRequest, responses((status = 201, description = "Created successfully.", body = CreateLinkResponse)))]
pub async fn create(
    LinkCreator(mut request, _): LinkCreator,
    body: RequestBody,
) -> HttpResult<(StatusCode, Json<CreateLinkResponse>)> {
    require_links(&request.service)?;
    let CreateLinkRequest { role, name, expires_in } = request.receive_json(body).await?;
    let DocumentRequest { service, claims, id, approval, .. } = request;
    let role = parse_role(&role)?;
    name.as_deref().map_or(Ok(()), check_name)?;
    let created = now_secs();
    let policy = service.auth.members.link_policy().await?;
    let expires = allowed_lifetime(&policy, expires_in.as_deref())?.map(|seconds| created + seconds);
    // The document must exist, because links are deleted with it.
    let title = service.info(&id).await?.title;
    let (link_id, by_member, sponsors, by_link, version) = Default::default();
    let link = ShareLink { id: link_id, role, name, created, expires, by_member, sponsors, by_link, version };
    let link = link.with_creator(&claims);
    let link = service.auth.links.add(&id, link).await?;
    let link = link.ok_or_else(|| {
        let message = format!("a document can have at most {DOCUMENT_LINKS_MAX} links: revoke some first");
        HttpError::new(ErrorCode::TooManyLinks { limit: DOCUMENT_LINKS_MAX }, message)
    })?;
    let detail = format!("{title}: {}", describe(&link));
    approval.done(detail).await;
    let identity = Some(Identity { name: link.name.clone(), id: None });
    let scope = TokenScope::Document((*id).clone());
    let link_id = Some(link.id.clone());
    let token = service.auth.sign(&Claims {
        scope,
        role,
        identity,
        expires: link.expires,
        link: link_id,
        ..Claims::unrestricted()
    });
    let token = token.ok_or_else(|| HttpError::unavailable("failed to sign the link"))?;
    Ok((
        StatusCode::CREATED,
        Json(CreateLinkResponse { link: link.into(), address: address::path(Some(&id), &token) }),
    ))
}

/// Changes a share link's role. The change applies to everyone with the link, including users who are
/// currently connected.
///
/// # Errors
///
/// Fails if permission is denied, the link does not exist, or the cluster is unavailable.
#[utoipa::path(patch, path = "/documents/{id}/links/{link}", tag = "sharing", operation_id = "update_link",
    params(DocumentPath, LinkPath),
    request_body = UpdateLinkRequest, responses((status = 200, description = "The role was updated.", body = LinkResponse)))]
pub async fn change(
    LinkCreator(mut request, _): LinkCreator,
    path: PathParam<LinkPath>,
    body: RequestBody,
) -> HttpResult<Json<LinkResponse>> {
    require_links(&request.service)?;
    let Path(LinkPath { link }) = path?;
    let body = request.receive_json(body).await?;
    let DocumentRequest { service, claims, id, approval, .. } = request;
    let current = LinkResponse::from(service.auth.links.find(&id, &link).await?.ok_or_else(link_not_found)?);
    let UpdateLinkRequest { role } = patch::parse(body, &current, &["role"], &["address"])?;
    let role = parse_role(&role)?;
    let changed = service.auth.change_link(&id, &link, role, &claims).await?.ok_or_else(link_not_found)?;
    approval.done(describe(&changed)).await;
    Ok(Json(changed.into()))
}

/// Revokes a link and returns 204. Everyone using it is disconnected.
///
/// # Errors
///
/// Fails if permission is denied, the link does not exist, or the cluster is unavailable.
#[utoipa::path(delete, path = "/documents/{id}/links/{link}", tag = "sharing", operation_id = "revoke_link",
    params(DocumentPath, LinkPath),
    responses((status = 204, description = "The link was revoked.")))]
pub async fn revoke(
    LinkRevoker(request, _): LinkRevoker,
    path: PathParam<LinkPath>,
) -> HttpResult<StatusCode> {
    require_links(&request.service)?;
    let Path(LinkPath { link }) = path?;
    let DocumentRequest { service, id, approval, .. } = request;
    if !service.auth.revoke_link(&id, &link).await? {
        return Err(link_not_found());
    }
    approval.done(format!("link {link}")).await;
    Ok(StatusCode::NO_CONTENT)
}

fn describe(ShareLink { id, name, role, .. }: &ShareLink) -> String {
    format!("link {id}{} ({role})", name.as_ref().map(|name| format!(" for {name}")).unwrap_or_default())
}

/// Checks that share links are enabled.
fn require_links(service: &Service) -> HttpResult<()> {
    if service.auth.supports_links() {
        Ok(())
    } else {
        Err(HttpError::new(
            ErrorCode::NotConfigured,
            "share links require a secret: start the service with --secret-file",
        ))
    }
}

fn link_not_found() -> HttpError {
    HttpError::new(ErrorCode::NoShareLink, "link not found: it may have been revoked")
}
