//! `/access` and `/documents/{id}/access`: a client's permissions, so it can hide unavailable actions.

use axum::Json;
use rustidocs_document::users::Access;

use crate::api::http::documents::DocumentPath;
use crate::api::http::documents::request::MetadataReader;
use crate::api::http::{Caller, HttpResult};

/// Returns the caller's access to the document list.
///
/// # Errors
///
/// Fails if the caller has no access.
#[utoipa::path(get, path = "/access", tag = "sharing", operation_id = "read_access",
    responses((status = 200, description = "The caller's permissions.", body = Access)))]
pub async fn to_workspace(Caller(service, claims, _): Caller) -> HttpResult<Json<Access>> {
    let role = service.auth.document_list_role(&claims)?;
    Ok(Json(Access { links: false, ..service.auth.access(&claims, role) }))
}

/// Returns the caller's access to a document.
#[utoipa::path(get, path = "/documents/{id}/access", tag = "sharing", operation_id = "read_document_access",
    params(DocumentPath), responses((status = 200, description = "The caller's permissions.", body = Access)))]
pub async fn to_document(MetadataReader(request, _): MetadataReader) -> Json<Access> {
    Json(request.service.auth.access(&request.claims, request.approval.role))
}
