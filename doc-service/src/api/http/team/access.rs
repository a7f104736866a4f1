//! `/access`: returns a client's permissions, so it can hide unavailable actions.

use axum::Json;
use rustidocs_document::users::Access;
use serde::Deserialize;
use shared::names::DocumentId;

use crate::api::http::{Caller, HttpError, HttpResult};

/// Query parameters.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct AccessQuery {
    /// The document id. Omit for the document list.
    document: Option<String>,
}

/// Returns the caller's access to a document or to the document list.
///
/// # Errors
///
/// Fails if the query is malformed, or the caller has no access.
#[utoipa::path(get, path = "/access", tag = "rights", params(AccessQuery),
    responses((status = 200, description = "The caller's permissions.", body = Access)))]
pub async fn access(Caller(service, claims, query): Caller<AccessQuery>) -> HttpResult<Json<Access>> {
    let auth = &service.auth;
    Ok(Json(match query.document {
        Some(id) => {
            let id: DocumentId = id.parse().map_err(HttpError::bad_request)?;
            auth.access(&claims, auth.role(&claims, &id).await?)
        }
        None => Access { links: false, ..auth.access(&claims, auth.document_list_role(&claims)?) },
    }))
}
