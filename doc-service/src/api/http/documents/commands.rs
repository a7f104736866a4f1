//! `/documents/{id}/commands`: runs editor commands.

use axum::Json;
use axum::http::header::CACHE_CONTROL;
use axum::response::IntoResponse;

use super::DocumentPath;
use super::request::Editor;
use crate::api::http::layers::conditions::{WriteConditions, etag};
use crate::api::http::{HttpResult, RequestBody};
use crate::replica::calls::CommandEnvelope;
use crate::replica::calls::schemas::CommandResults;

/// Runs editor commands atomically.
#[utoipa::path(post, path = "/documents/{id}/commands", tag = "content", operation_id = "run_commands",
    params(DocumentPath, WriteConditions), request_body = CommandEnvelope,
    responses((status = 200, description = "The edit was saved.", body = CommandResults)))]
pub(crate) async fn run(Editor(mut request, _): Editor, body: RequestBody) -> HttpResult {
    let received = request.receive(body).await?;
    let envelope = CommandEnvelope::parse(received.parse_json()?)?;
    let mut call = WriteConditions::from_parts(&request.parts)?.call_for(envelope, &request.claims)?;
    call.options.origin = request.origin();

    let response = request.replicas.call(&request.id, call).await?;
    let etag = etag(response.revision);
    Ok((etag, [(CACHE_CONTROL, "no-store")], Json(response.into_message())).into_response())
}
