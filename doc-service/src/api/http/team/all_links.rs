//! `/links` and `/link-policy`: an administrator's view of all share links, and the rules for them.

use std::collections::BTreeSet;

use axum::Json;
use futures_util::future::try_join_all;
use rustidocs_document::api::Page;
use rustidocs_document::catalog::MetaLookup;
use rustidocs_document::users::member::LinkRules;
use serde::Serialize;
use shared::names::DocumentId;
use utoipa::ToSchema;

use super::links::{LinkResponse, usable_links};
use crate::api::http::query::Paged;
use crate::api::http::{Caller, HttpError, HttpResult, JsonBody};
use crate::auth::link_policy::LinkPolicy;
use crate::auth::members::Team;
use crate::auth::{Action, Resource};
use crate::runtime::announce::PermissionChange;
use crate::service::Service;
use crate::store::paging::PageQuery;

/// Number of documents whose links are read concurrently.
const BATCH_DOCUMENTS: usize = 64;

/// The highest limit on the lifetime of links, in days.
const DAYS_MAX: u32 = 3_650;

/// A share link, with its document.
#[derive(Debug, Serialize, ToSchema)]
pub struct DocumentLink {
    #[serde(flatten)]
    link: LinkResponse,
    /// The document id.
    document: String,
    /// The document's title.
    title: String,
}

type DocumentLinkPage = Page<DocumentLink>;

/// Lists the share links of all documents, sorted by document.
///
/// # Errors
///
/// Fails if the caller is not an administrator, or the cluster is unavailable.
#[utoipa::path(get, path = "/links", tag = "sharing", operation_id = "list_all_links", params(PageQuery),
    responses((status = 200, description = "The list of share links.", body = DocumentLinkPage)))]
pub async fn list(Caller(service, claims, query): Caller<Paged>) -> HttpResult<Json<DocumentLinkPage>> {
    service.auth.authorize(&claims, Action::ManageTeam, Resource::Team).await?;
    let policy = service.auth.members.link_policy().await?;
    let keys = service.client.scan("doc:{*}:links").await?;
    let id =
        |key: &[u8]| str::from_utf8(key).ok()?.strip_prefix("doc:{")?.strip_suffix("}:links")?.parse().ok();
    let ids = Vec::from_iter(keys.iter().filter_map(|key| id(key)).collect::<BTreeSet<DocumentId>>());

    let mut links = Vec::new();
    for batch in ids.chunks(BATCH_DOCUMENTS) {
        let reads = Vec::from_iter(batch.iter().map(|id| links_of(&service, id, &policy)));
        links.extend(try_join_all(reads).await?.into_iter().flatten());
    }
    let key = |it: &DocumentLink| (it.title.to_lowercase(), it.document.clone(), it.link.id.clone());
    Ok(Json(query.page().select_by_key("all links", links, key)?))
}

async fn links_of(service: &Service, id: &DocumentId, policy: &LinkPolicy) -> HttpResult<Vec<DocumentLink>> {
    let MetaLookup::Document(meta) = service.catalog.find(id).await? else { return Ok(Vec::new()) };
    let links = usable_links(service, id, policy).await?.into_iter();
    Ok(links
        .map(|link| DocumentLink { link: link.into(), document: id.to_string(), title: meta.title.clone() })
        .collect())
}

/// Returns the rules for share links.
///
/// # Errors
///
/// Fails if the caller is neither a member nor an administrator.
#[utoipa::path(get, path = "/link-policy", tag = "sharing", operation_id = "read_link_policy",
    responses((status = 200, description = "The rules.", body = LinkRules)))]
pub async fn read_policy(Caller(service, claims, _): Caller) -> HttpResult<Json<LinkRules>> {
    service.auth.authorize(&claims, Action::ViewTeam, Resource::Team).await?;
    Ok(Json(rules(&service.auth.members.link_policy().await?)))
}

/// Forbids share links, or limits their lifetime. This also applies to existing links, and disconnects the
/// guests who lose access.
///
/// # Errors
///
/// Fails if the caller is not an administrator, or the limit is out of range.
#[utoipa::path(put, path = "/link-policy", tag = "sharing", operation_id = "write_link_policy",
    request_body = LinkRules, responses((status = 200, description = "The rules were updated.", body = LinkRules)))]
pub async fn write_policy(
    Caller(service, claims, _): Caller,
    body: JsonBody<LinkRules>,
) -> HttpResult<Json<LinkRules>> {
    let approval = service.auth.authorize(&claims, Action::ChangeLinkPolicy, Resource::Team).await?;
    let new = body?.0;
    if new.max_days.is_some_and(|days| !(1..=DAYS_MAX).contains(&days)) {
        return Err(HttpError::bad_request(format!("`max_days` must be between 1 and {DAYS_MAX}, or null")));
    }
    let set = |team: &mut Team| {
        team.link_policy.set(!new.allowed, new.max_days);
        Ok(())
    };
    service.auth.members.update(set).await?;
    service.auth.broadcast_permission_change(PermissionChange::All).await;
    let detail = match (new.allowed, new.max_days) {
        (false, _) => "not allowed".to_owned(),
        (true, None) => "allowed, without a time limit".to_owned(),
        (true, Some(1)) => "allowed for 1 day".to_owned(),
        (true, Some(days)) => format!("allowed for {days} days"),
    };
    approval.done(detail).await;
    Ok(Json(new))
}

pub(super) fn rules(policy: &LinkPolicy) -> LinkRules {
    LinkRules { allowed: !policy.is_forbidden, max_days: policy.max_days }
}
