//! `/links/{ID}`: list, make, change and revoke the links to a document.

use std::sync::Arc;

use axum::Json;
use axum::extract::rejection::{JsonRejection, PathRejection, QueryRejection};
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use rustidocs_document::people::member::Action;
use serde::{Deserialize, Serialize};
use shared::limits::{DOCUMENT_LINKS_MAX, PERSON_BYTES_MAX};
use shared::names::DocumentId;
use utoipa::{IntoParams, ToSchema};

use crate::api::http::documents::{DocumentPath, document_id};
use crate::api::http::{Caller, HttpError, NoQuery};
use crate::auth::claims::{Scope, is_person};
use crate::auth::gate::now_s;
use crate::auth::links::Link;
use crate::auth::{Claims, Denied, Identity, Role, address, lifetime};
use crate::service::Service;

/// Body of `POST /links/{ID}`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = NewLink)]
pub struct Make {
    #[schema(value_type = Role)]
    role: String,
    /// The name that others see, if the link is for one person.
    name: Option<String>,
    /// Time until it ends, such as `7d`.
    #[schema(example = "7d")]
    expires: Option<String>,
}

/// Body of `PATCH /links/{ID}`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = LinkChange)]
pub struct Change {
    #[schema(value_type = Role)]
    role: String,
}

/// Query that names a link.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct Which {
    link: String,
}

/// The links to a document.
#[derive(Debug, Serialize, ToSchema)]
pub struct LinkList {
    links: Vec<Link>,
}

/// A link that was just made.
#[derive(Debug, Serialize, ToSchema)]
pub struct MadeLink {
    #[serde(flatten)]
    link: Link,
    /// The path of the document's page, with the token.
    address: String,
}

type Id = Result<Path<String>, PathRejection>;

/// Returns the links that are valid now. It does not return their tokens, which nobody keeps.
///
/// # Errors
///
/// The sender lacks the right, or the cluster does not answer.
#[utoipa::path(get, path = "/links/{id}", tag = "rights", operation_id = "list_links", params(DocumentPath),
    responses((status = 200, description = "The links.", body = LinkList)))]
pub async fn list(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
    id: Id,
) -> Result<Json<LinkList>, HttpError> {
    let id = allowed(&service, &claims, id).await?;
    let mut links = Vec::new();
    for link in service.auth.links.list(&id, now_s()).await? {
        match service.auth.role_of_link(&id, &link.id).await {
            // The right of its maker has ended.
            Err(Denied::Token(_)) => _ = service.auth.links.remove(&id, &link.id).await?,
            role => links.push(Link { role: role?, ..link }),
        }
    }
    Ok(Json(LinkList { links }))
}

/// Makes a link. Returns 201 with the link and its address, which has the token.
///
/// # Errors
///
/// The sender lacks the right, a field is malformed, or the link cannot be signed or stored.
#[utoipa::path(post, path = "/links/{id}", tag = "rights", operation_id = "make_link", params(DocumentPath),
    request_body = Make, responses((status = 201, description = "It is made.", body = MadeLink)))]
pub async fn make(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
    id: Id,
    body: Result<Json<Make>, JsonRejection>,
) -> Result<(StatusCode, Json<MadeLink>), HttpError> {
    let id = allowed(&service, &claims, id).await?;
    let Json(Make { role, name, expires }) = body?;
    let role: Role = role.parse().map_err(HttpError::bad_request)?;
    if name.as_ref().is_some_and(|name| !is_person(name)) {
        return Err(HttpError::bad_request(format!("a name is one line of 1 to {PERSON_BYTES_MAX} bytes")));
    }
    let created = now_s();
    let expires = expires.map(|time| lifetime::seconds(&time)).transpose().map_err(HttpError::bad_request)?;
    let expires = expires.map(|seconds| created + seconds);
    // The document must exist, because its links end with it.
    let title = service.info(&id).await?.title;
    let link = Link { id: String::new(), role, name, created, expires, by_member: None, by_link: None }
        .made_by(&claims);
    let link = service.auth.links.add(&id, link).await.map_err(HttpError::unavailable)?;
    let link = link.ok_or_else(|| {
        HttpError::conflict(format!("a document has at most {DOCUMENT_LINKS_MAX} links: revoke some"))
    })?;
    if let Err(Denied::Token(_)) = service.auth.role_of_link(&id, &link.id).await {
        return Err(HttpError::conflict(
            "this link would open nothing: too many links were made one with another",
        ));
    }
    service
        .auth
        .audit
        .record(&claims, Action::Shared, Some(&id), format!("{title}: {}", describe(&link)))
        .await;
    let identity = Some(Identity { name: link.name.clone(), id: None });
    let (scope, link_id) = (Scope::Document(id.clone()), Some(link.id.clone()));
    let token = service.auth.sign(&Claims {
        scope,
        role,
        identity,
        expires: link.expires,
        link: link_id,
        ..Claims::of_everybody()
    });
    let token = token.ok_or_else(|| HttpError::unavailable("the link cannot be signed"))?;
    Ok((StatusCode::CREATED, Json(MadeLink { link, address: address::path(Some(&id), &token) })))
}

/// Gives everybody who has a link another role, also those who are connected.
///
/// # Errors
///
/// The sender lacks the right, the link is unknown, or the cluster does not answer.
#[utoipa::path(patch, path = "/links/{id}", tag = "rights", operation_id = "change_link", params(DocumentPath, Which),
    request_body = Change, responses((status = 200, description = "It has the role.", body = Link)))]
pub async fn change(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    id: Id,
    which: Result<Query<Which>, QueryRejection>,
    body: Result<Json<Change>, JsonRejection>,
) -> Result<Json<Link>, HttpError> {
    let id = allowed(&service, &claims, id).await?;
    let (Query(Which { link }), Json(Change { role })) = (which?, body?);
    let role = role.parse().map_err(HttpError::bad_request)?;
    let changed = service.auth.change_link(&id, &link, role, &claims).await?.ok_or_else(no_link)?;
    service.auth.audit.record(&claims, Action::Shared, Some(&id), describe(&changed)).await;
    Ok(Json(changed))
}

/// Revokes a link and returns 204. Everybody who is connected by it is closed.
///
/// # Errors
///
/// The sender lacks the right, the link is unknown, or the cluster does not answer.
#[utoipa::path(delete, path = "/links/{id}", tag = "rights", operation_id = "revoke_link", params(DocumentPath, Which),
    responses((status = 204, description = "It is revoked.")))]
pub async fn revoke(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    id: Id,
    which: Result<Query<Which>, QueryRejection>,
) -> Result<StatusCode, HttpError> {
    let id = allowed(&service, &claims, id).await?;
    let Query(Which { link }) = which?;
    if !service.auth.revoke_link(&id, &link).await? {
        return Err(no_link());
    }
    service.auth.audit.record(&claims, Action::RevokedLink, Some(&id), format!("link {link}")).await;
    service.revoked(&link).await;
    Ok(StatusCode::NO_CONTENT)
}

fn describe(Link { id, name, role, .. }: &Link) -> String {
    format!("link {id}{} ({role})", name.as_ref().map(|name| format!(" for {name}")).unwrap_or_default())
}

/// Checks that the sender may manage the links of a document, and that there can be any.
async fn allowed(service: &Service, claims: &Claims, id: Id) -> Result<DocumentId, HttpError> {
    let id = document_id(id)?;
    service.auth.allow(claims, &id, Role::Admin).await?;
    if service.auth.has_links() {
        Ok(id)
    } else {
        Err(HttpError::conflict("there are no links without a secret: start the service with --secret-file"))
    }
}

fn no_link() -> HttpError {
    HttpError::not_found("there is no such link: it may be revoked already")
}
