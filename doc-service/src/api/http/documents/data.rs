//! `/documents/{id}/data`: the maps and arrays of a Yjs application, as JSON.

use axum::Json;
use axum::http::StatusCode;
use axum::http::header::CACHE_CONTROL;
use axum::response::IntoResponse;
use serde_json::{Value, json};

use super::DocumentPath;
use super::request::{Editor, Reader};
use crate::api::http::layers::conditions::{WriteConditions, etag};
use crate::api::http::{HttpResult, RequestBody};
use crate::replica::calls::call::{ReadOp, WriteOp};

/// Reads the root types that are maps or arrays, by name.
#[utoipa::path(get, path = "/documents/{id}/data", tag = "content", operation_id = "read_data",
    params(DocumentPath), responses((status = 200, description = "The maps and arrays.", body = Object)))]
pub(crate) async fn read(Reader(request, _): Reader) -> HttpResult {
    let data = request.read(ReadOp::Data, None).await?;
    Ok((etag(data.revision), [(CACHE_CONTROL, "no-store")], Json(data.into_json())).into_response())
}

/// Changes maps and arrays with a JSON Patch (RFC 6902).
#[utoipa::path(patch, path = "/documents/{id}/data", tag = "content", operation_id = "patch_data",
    params(DocumentPath, WriteConditions),
    request_body(content = Vec<std::collections::BTreeMap<String, Value>>, content_type = "application/json-patch+json"),
    responses((status = 204, description = "The edit was saved.")))]
pub(crate) async fn patch(Editor(mut request, _): Editor, body: RequestBody) -> HttpResult {
    let received = request.receive(body).await?;
    let patch: Vec<Value> = received.parse_json()?;
    let write = WriteOp::Commands(vec![json!({ "do": "patch", "patch": patch })]);
    let written = request.write(write, None, &received.bytes).await;
    let written = written.map_err(|error| error.relative_to("/commands/0/patch"))?;
    Ok((StatusCode::NO_CONTENT, etag(written.revision)).into_response())
}
