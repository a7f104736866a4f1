//! `/stars/{ID}`, `/recent/{ID}` and `/copies/{ID}`: what helps a person to find and reuse documents.

use std::sync::Arc;

use axum::Json;
use axum::extract::rejection::{JsonRejection, PathRejection};
use axum::extract::{Path, State};
use axum::http::StatusCode;
use rustidocs_catalog::notifications::Topic;
use rustidocs_document::Kind;
use rustidocs_document::people::member::Action;
use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::task;
use serde::Deserialize;
use utoipa::ToSchema;

use super::{DocumentPath, document_id};
use crate::api::http::{Caller, HttpError, NoQuery};
use crate::auth::{Claims, Role};
use crate::replica::calls::versions;
use crate::room::save::load::EncodedDocument;
use crate::service::Service;
use crate::store::catalog::{Catalog, Meta, NewDocument};
use crate::store::export;
use crate::store::search::marks::Mark;

type Id = Result<Path<String>, PathRejection>;

/// Body of `POST /copies/{ID}`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewCopy {
    /// The title of the copy; if missing, that of the document.
    title: Option<String>,
}

/// Gives a document the sender's star.
///
/// # Errors
///
/// The sender has no list of documents, or may not read this one.
#[utoipa::path(put, path = "/stars/{id}", tag = "documents", params(DocumentPath),
    responses((status = 204, description = "It has the star.")))]
pub async fn star(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
    id: Id,
) -> Result<StatusCode, HttpError> {
    mark(&service, &claims, id, Mark::Star, true).await
}

/// Takes the sender's star from a document.
///
/// # Errors
///
/// The sender has no list of documents, or may not read this one.
#[utoipa::path(delete, path = "/stars/{id}", tag = "documents", params(DocumentPath),
    responses((status = 204, description = "It has no star.")))]
pub async fn unstar(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
    id: Id,
) -> Result<StatusCode, HttpError> {
    mark(&service, &claims, id, Mark::Star, false).await
}

/// Records that the sender has opened a document.
///
/// # Errors
///
/// The sender has no list of documents, or may not read this one.
#[utoipa::path(put, path = "/recent/{id}", tag = "documents", params(DocumentPath),
    responses((status = 204, description = "It is the first of the recent documents.")))]
pub async fn opened(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
    id: Id,
) -> Result<StatusCode, HttpError> {
    mark(&service, &claims, id, Mark::Opened, true).await
}

/// Makes a new document with the content of another. It has none of its versions, links and people.
///
/// # Errors
///
/// The sender may not read the document or create one, the title is not valid, or it cannot be loaded now.
#[utoipa::path(post, path = "/copies/{id}", tag = "documents", params(DocumentPath), request_body = NewCopy,
    responses((status = 201, description = "The copy is saved.", body = Meta)))]
pub async fn copy(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
    id: Id,
    body: Result<Json<NewCopy>, JsonRejection>,
) -> Result<(StatusCode, Json<Meta>), HttpError> {
    let id = document_id(id)?;
    service.auth.allow(&claims, &id, Role::Read).await?;
    let (original, Json(new)) = (service.info(&id).await?, body?);
    let Meta { kind, title, workspace, folder, keep_deleted, .. } = original.clone();
    let workspace = service.auth.may_create(&claims, None, Some(workspace)).await?;
    let (kind, title) = (kind.as_str().to_owned(), new.title.or(Some(title)));
    let new = NewDocument { kind, id: None, title, workspace, folder: Some(folder), keep_deleted };
    let meta = Meta { sharing: service.auth.first_sharing(&claims).await?, ..Catalog::describe(new)? };
    let with_source = |content: EncodedDocument| {
        let source = match content.kind {
            Kind::Text => export::readable_state(Kind::Text, &content.update),
            Kind::Sheet => Ok(String::new()),
        };
        Ok((source.unwrap_or_default(), content))
    };
    let (turn, (source, content)) = (service.turn(&claims).await?, service.export(&id, with_source).await?);
    if let Some(history) = &service.history {
        history.copy_pictures(&original, &meta, &source).await?;
    }
    service.auth.audit.record(&claims, Action::Exported, Some(&id), format!("copy {}", meta.id)).await;
    // A client that does not wait gets a whole document too.
    let made = task::spawn(async move {
        let _turn = turn;
        versions::create(&service, &meta, content, LogId::START).await.map(|()| meta)
    });
    Ok((StatusCode::CREATED, Json(made.await.map_err(HttpError::unavailable)??)))
}

async fn mark(
    service: &Service,
    claims: &Claims,
    id: Id,
    mark: Mark,
    is_set: bool,
) -> Result<StatusCode, HttpError> {
    let id = document_id(id)?;
    service.auth.role_in_list(claims)?;
    service.auth.allow(claims, &id, Role::Read).await?;
    mark.set(&service.client, claims, &id, is_set).await?;
    if mark == Mark::Star
        && let Ok(meta) = service.catalog.info(&id).await
    {
        Topic::List(&meta.workspace).publish(&service.client);
    }
    Ok(StatusCode::NO_CONTENT)
}
