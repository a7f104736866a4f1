//! `/roots/{ID}`: lists and removes the data of a document that is not its text or its sheets.

use std::sync::Arc;

use axum::Json;
use axum::extract::rejection::{PathRejection, QueryRejection};
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use rustidocs_document::other_roots::{self, OtherRoots};
use rustidocs_document::{BadUpdate, Kind};
use rustidocs_runtime::client::document::DocumentClient;
use serde::Deserialize;
use shared::names::DocumentId;

use super::{DocumentPath, document_id};
use crate::api::http::{Caller, HttpError, NoQuery};
use crate::auth::{Claims, Role};
use crate::room::save::load::EncodedDocument;
use crate::room::save::whole::publish;
use crate::service::Service;
use crate::store::catalog::CatalogError;
use crate::store::export::ExportError;

/// Query of `DELETE /roots/{ID}`.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct Remove {
    /// Name of the only root to empty, as it is listed.
    name: Option<String>,
}

/// Lists the other roots of a document.
///
/// # Errors
///
/// The sender may not read the document, or it cannot be read now.
#[utoipa::path(get, path = "/roots/{id}", tag = "documents", operation_id = "list_roots", params(DocumentPath),
    responses((status = 200, description = "The roots.", body = OtherRoots)))]
pub async fn list(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    id: Result<Path<String>, PathRejection>,
    _: NoQuery,
) -> Result<Json<OtherRoots>, HttpError> {
    let id = document_id(id)?;
    service.auth.allow(&claims, &id, Role::Read).await?;
    Ok(Json(read(&service, &claims, &id, other_roots::list).await?))
}

/// Empties all other roots, or one. Returns 204 when that edit is saved.
///
/// # Errors
///
/// The sender is no administrator, no root has the name, or nothing would be left of another program's
/// document.
#[utoipa::path(delete, path = "/roots/{id}", tag = "documents", operation_id = "remove_roots",
    params(DocumentPath, Remove), responses((status = 204, description = "They are empty.")))]
pub async fn remove(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    id: Result<Path<String>, PathRejection>,
    query: Result<Query<Remove>, QueryRejection>,
) -> Result<StatusCode, HttpError> {
    let (id, Query(Remove { name })) = (document_id(id)?, query?);
    service.auth.allow(&claims, &id, Role::Admin).await?;
    let is_named = name.is_some();
    let plan = move |kind, document: &[u8]| {
        let may = is_named || other_roots::list(kind, document)?.has_own_content;
        Ok((may, other_roots::removal(kind, document, name.as_deref())?))
    };
    let (may, updates) = read(&service, &claims, &id, plan).await?;
    if is_named && updates.is_empty() {
        return Err(HttpError::not_found("no root with this name is listed"));
    }
    if !may && !updates.is_empty() {
        let words = "these roots are all that the document has; name the one to remove with ?name=";
        return Err(HttpError::bad_request(words));
    }
    publish(&DocumentClient::new(&service.client, &id), updates, claims.author().encode().into()).await?;
    // The opened document writes its state without the data.
    let _ = service.directory.hold(&id).await;
    Ok(StatusCode::NO_CONTENT)
}

/// Makes something of the bytes of the current document, when it is its turn.
async fn read<T: Send + 'static>(
    service: &Service,
    claims: &Claims,
    id: &DocumentId,
    make: impl FnOnce(Kind, &[u8]) -> Result<T, BadUpdate> + Send + 'static,
) -> Result<T, CatalogError> {
    let turn = service.turn(claims).await?;
    let make = move |document: EncodedDocument| {
        let _turn = turn;
        make(document.kind, &document.update).map_err(|_| ExportError::Damaged)
    };
    service.export(id, make).await
}
