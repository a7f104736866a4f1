//! `/documents/{id}/comments`: threads and suggestions. Whoever may read a document may read them.

use axum::Json;
use axum::body::{Body, to_bytes};
use axum::extract::Query;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use rustidocs_editor::comments::{ChangedThread, CommentCommand, ThreadList};
use serde::Deserialize;
use shared::names::DocumentId;
use utoipa::IntoParams;

use super::DocumentPath;
use crate::api::http::HttpError;
use crate::auth::{Claims, Denied, Role};
use crate::replica::Replicas;
use crate::replica::calls::comments::Review;

/// Most bytes of a command. Its three texts fit, also if JSON escapes every character.
const COMMAND_BYTES_MAX: usize = 200_000;

/// Query of the list.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct Listing {
    /// The `revision` of an earlier answer. If no thread has changed since, the threads are left out.
    known: Option<String>,
    /// False leaves out the places, so the document is not loaded.
    places: Option<bool>,
    /// The name under which the sender comments, if their token has none.
    name: Option<String>,
}

/// Lists the threads of comments, with the current places of their words or cells.
#[utoipa::path(get, path = "/documents/{id}/comments", tag = "comments", operation_id = "list_comments",
    params(DocumentPath, Listing), responses((status = 200, description = "The threads.", body = ThreadList)))]
pub(crate) async fn list(
    replicas: &Replicas,
    claims: &Claims,
    id: &DocumentId,
    parts: &Parts,
) -> Result<Response, HttpError> {
    let review = Review { replicas, id, claims, role: replicas.service().auth.role(claims, id).await? };
    let Listing { known, places, name } = Query::try_from_uri(&parts.uri)?.0;
    let list = review.list(known.as_deref(), name.as_deref(), places.unwrap_or(true)).await?;
    Ok(Json(list).into_response())
}

/// Adds, answers, closes or deletes a comment or a suggestion.
#[utoipa::path(post, path = "/documents/{id}/comments", tag = "comments", operation_id = "change_comments",
    params(DocumentPath),
    request_body(content = CommentCommand, example = json!({"do": "add", "cell": "B2", "text": "Is this right?"})),
    responses((status = 200, description = "It is saved.", body = ChangedThread)))]
pub(crate) async fn change(
    replicas: &Replicas,
    claims: &Claims,
    id: &DocumentId,
    parts: &Parts,
    body: Body,
) -> Result<Response, HttpError> {
    let body = to_bytes(body, COMMAND_BYTES_MAX).await;
    // The right may end while the body comes.
    let role = replicas.service().auth.role(claims, id).await?;
    if role < Role::Comment {
        return Err(Denied::Role(Role::Comment).into());
    }
    if parts.uri.query().is_some_and(|query| !query.is_empty()) {
        return Err(HttpError::bad_request("this address takes no parameters"));
    }
    let too_long = format!("the body was cut off, or has more than {COMMAND_BYTES_MAX} bytes");
    let json = serde_json::from_slice(&body.map_err(|_| HttpError::too_large(too_long))?)
        .map_err(|error| HttpError::bad_request(format!("the body is not JSON: {error}")))?;
    Ok(Json(Review { replicas, id, claims, role }.change(&json).await?).into_response())
}
