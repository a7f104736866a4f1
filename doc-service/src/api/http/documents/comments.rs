//! `/documents/{id}/comments`: threads and suggestions, visible to anyone who can read the document.

use axum::Json;
use axum::body::{Body, to_bytes};
use axum::extract::Query;
use axum::response::IntoResponse;
use rustidocs_editor::comments::{CommentCommand, ThreadList, ThreadUpdate};
use serde::Deserialize;
use utoipa::IntoParams;

use super::{DocumentPath, DocumentRequest};
use crate::api::http::{HttpError, HttpResult};
use crate::auth::{AccessDenied, AccessRole};
use crate::replica::calls::comments::CommentContext;

/// Maximum command size, in bytes. Large enough for a command's three strings even if every character is
/// JSON-escaped.
const COMMAND_BYTES_MAX: usize = 200_000;

/// Query parameters for listing threads.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct ThreadsQuery {
    /// The `revision` from an earlier response. The threads are omitted from the response if nothing has
    /// changed since then.
    known: Option<String>,
    /// Set to false to omit positions.
    places: Option<bool>,
    /// The caller's display name for comments. Used if the token does not include a name.
    name: Option<String>,
    /// The `key` that a guest sends with commands. It determines `may_edit` and `may_delete`.
    key: Option<String>,
}

/// Lists comment threads, with the current positions of their text or cells.
#[utoipa::path(get, path = "/documents/{id}/comments", tag = "comments", operation_id = "list_comments",
    params(DocumentPath, ThreadsQuery),
    responses((status = 200, description = "The comment threads.", body = ThreadList)))]
pub(crate) async fn list(asked: DocumentRequest<'_>) -> HttpResult {
    let DocumentRequest { replicas, service, claims, id, parts } = asked;
    let review = CommentContext { replicas, id, claims, role: service.auth.role(claims, id).await? };
    let ThreadsQuery { known, places, name, key } = Query::try_from_uri(&parts.uri)?.0;
    let list =
        review.list(known.as_deref(), (name.as_deref(), key.as_deref()), places.unwrap_or(true)).await?;
    Ok(Json(list).into_response())
}

/// Adds, replies to, edits, resolves or deletes a comment or suggestion.
#[utoipa::path(post, path = "/documents/{id}/comments", tag = "comments", operation_id = "change_comments",
    params(DocumentPath),
    request_body(content = CommentCommand, example = json!({"do": "add", "cell": "B2", "text": "Is this right?"})),
    responses((status = 200, description = "Saved successfully.", body = ThreadUpdate)))]
pub(crate) async fn change(asked: DocumentRequest<'_>, body: Body) -> HttpResult {
    let DocumentRequest { replicas, service, claims, id, parts } = asked;
    let body = to_bytes(body, COMMAND_BYTES_MAX).await;
    // Access may be revoked while the body is uploading.
    let role = service.auth.role(claims, id).await?;
    if role < AccessRole::Comment {
        return Err(AccessDenied::Role(AccessRole::Comment).into());
    }
    if parts.uri.query().is_some_and(|query| !query.is_empty()) {
        return Err(HttpError::bad_request("this endpoint takes no parameters"));
    }
    let too_long = format!("the request body is truncated or exceeds {COMMAND_BYTES_MAX} bytes");
    let json = serde_json::from_slice(&body.map_err(|_| HttpError::too_large(too_long))?)
        .map_err(|error| HttpError::bad_request(format!("the request body is not valid JSON: {error}")))?;
    Ok(Json(CommentContext { replicas, id, claims, role }.change(&json).await?).into_response())
}
