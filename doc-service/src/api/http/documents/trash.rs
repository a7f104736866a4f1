//! `/trash`: list, restore and delete for ever. Only those who could have deleted a document see it there.

use std::sync::Arc;

use axum::Json;
use axum::extract::rejection::PathRejection;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use rustidocs_document::history::shapes::Trashed;
use rustidocs_document::people::member::Action;
use rustidocs_runtime::task;
use serde::Serialize;
use shared::names::DocumentId;
use utoipa::ToSchema;

use super::{DocumentPath, document_id};
use crate::api::http::{Caller, HttpError, NoQuery};
use crate::auth::Claims;
use crate::replica::calls::versions::{history, undelete};
use crate::service::Service;
use crate::store::catalog::Meta;
use crate::store::history::trash::meta_of;

/// The documents in the trash.
#[derive(Debug, Serialize, ToSchema)]
pub struct TrashList {
    /// The last deleted first.
    documents: Vec<Trashed>,
}

/// Lists the deleted documents that the sender may restore.
///
/// # Errors
///
/// The service has no object store, or it does not answer.
#[utoipa::path(get, path = "/trash", tag = "versions", operation_id = "list_trash",
    responses((status = 200, description = "The documents.", body = TrashList)))]
pub async fn list(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
) -> Result<Json<TrashList>, HttpError> {
    let _turn = service.turn(&claims).await?;
    Ok(Json(TrashList { documents: find(&service, &claims, None).await? }))
}

/// Brings back the last deleted document with this id. Its links stay revoked.
///
/// # Errors
///
/// The sender sees no such document in the trash, its id is in use, or the object store does not answer.
#[utoipa::path(post, path = "/trash/{id}/restore", tag = "versions", operation_id = "restore_document",
    params(DocumentPath), responses((status = 200, description = "It is saved.", body = Meta)))]
pub async fn restore(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
    id: Result<Path<String>, PathRejection>,
) -> Result<Json<Meta>, HttpError> {
    let trashed = last(&service, &claims, &document_id(id)?).await?;
    // A client that does not wait must not leave it half done.
    let restored = task::spawn(async move {
        let meta = undelete(&service, &claims, &trashed).await?;
        service.auth.audit.record(&claims, Action::Restored, Some(&meta.id), &meta.title).await;
        Ok::<_, HttpError>(meta)
    });
    Ok(Json(restored.await.map_err(HttpError::unavailable)??))
}

/// Deletes the last deleted document with this id for ever, with all its versions.
///
/// # Errors
///
/// The sender sees no such document in the trash, or the object store does not answer.
#[utoipa::path(delete, path = "/trash/{id}", tag = "versions", operation_id = "delete_for_ever",
    params(DocumentPath), responses((status = 204, description = "It is gone.")))]
pub async fn purge(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
    id: Result<Path<String>, PathRejection>,
) -> Result<StatusCode, HttpError> {
    let (id, history) = (document_id(id)?, history(&service)?);
    let trashed = last(&service, &claims, &id).await?;
    history.remove_from_trash(&trashed).await?;
    service.auth.audit.record(&claims, Action::DeletedForever, Some(&id), "").await;
    // After a failure, the next sweep does it.
    task::spawn(async move { service.history.as_ref()?.erase().await.ok() });
    Ok(StatusCode::NO_CONTENT)
}

async fn find(
    service: &Service,
    claims: &Claims,
    id: Option<&DocumentId>,
) -> Result<Vec<Trashed>, HttpError> {
    let may = |it: &Trashed| meta_of(it, 0).is_ok_and(|meta| service.auth.may_restore(claims, &meta));
    Ok(history(service)?.trash(id, may).await?)
}

async fn last(service: &Service, claims: &Claims, id: &DocumentId) -> Result<Trashed, HttpError> {
    let found = find(service, claims, Some(id)).await?.into_iter().next();
    found.ok_or_else(|| HttpError::not_found("there is no such document in your trash"))
}
