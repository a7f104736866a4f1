//! `/documents/{id}/comments`: threads and suggestions, which viewers cannot read.

use axum::Json;
use axum::response::IntoResponse;
use rustidocs_editor::comments::{CommentCommand, ThreadList, ThreadUpdate};
use serde::Deserialize;
use utoipa::IntoParams;

use super::DocumentPath;
use super::request::{CommentReader, Commenter, DocumentRequest};
use crate::api::http::query::{Paged, Switch};
use crate::api::http::{HttpResult, RequestBody};
use crate::replica::calls::comments::CommentContext;
use crate::store::paging::PageQuery;

/// Maximum command size, in bytes. Large enough for a command's three strings even if every character is
/// JSON-escaped.
pub(crate) const COMMAND_BYTES_MAX: usize = 200_000;

/// Query parameters for listing threads.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ThreadsQuery {
    /// The `change_token` from an earlier response. If nothing has changed since then, the response has
    /// `unchanged` set, and no threads.
    known: Option<String>,
    /// Set to false to omit positions.
    #[param(value_type = Option<bool>)]
    places: Option<Switch>,
    /// The caller's display name for comments. Used if the token does not include a name.
    name: Option<String>,
    /// The `key` that a guest sends with commands. It determines `may_edit` and `may_delete`.
    key: Option<String>,
}

/// Lists comment threads, oldest first, with the current positions of their text or cells.
#[utoipa::path(get, path = "/documents/{id}/comments", tag = "comments", operation_id = "list_comments",
    params(DocumentPath, ThreadsQuery, PageQuery),
    responses((status = 200, description = "The comment threads.", body = ThreadList)))]
pub(crate) async fn list(CommentReader(request, query): CommentReader<Paged<ThreadsQuery>>) -> HttpResult {
    let review = comment_context(&request);
    let (page, ThreadsQuery { known, places, name, key }) = query.split();
    let with_places = places != Some(Switch::Off);
    let list = review.list(known.as_deref(), (name.as_deref(), key.as_deref()), with_places, page).await?;
    Ok(Json(list).into_response())
}

/// Adds, replies to, edits, resolves or deletes a comment or suggestion.
#[utoipa::path(post, path = "/documents/{id}/comments", tag = "comments", operation_id = "change_comments",
    params(DocumentPath),
    request_body(content = CommentCommand, example = json!({"do": "add", "cell": "B2", "text": "Is this right?"})),
    responses((status = 200, description = "Saved successfully.", body = ThreadUpdate)))]
pub(crate) async fn change(Commenter(mut request, _): Commenter, body: RequestBody) -> HttpResult {
    let command = request.receive(body).await?.parse_json()?;
    Ok(Json(comment_context(&request).change(&command).await?).into_response())
}

fn comment_context(request: &DocumentRequest) -> CommentContext<'_> {
    let DocumentRequest { replicas, claims, id, approval, .. } = request;
    CommentContext { replicas, id, claims, role: approval.role }
}
