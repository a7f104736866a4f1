//! Builds the response that contains a whole document, or one of its revisions.

use axum::Json;
use axum::http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, VARY};
use axum::response::{IntoResponse, Response};
use rustidocs_document::update::redact::Redaction;
use rustidocs_files::prose::{EmbedContent, Excerpt, TextExport, TextFile};
use rustidocs_files::{Format, Losses};
use rustidocs_markdown::Embed;
use rustidocs_sheet::Locale;
use serde_json::json;

use super::request::DocumentRequest;
use super::text_files::run_with_permit;
use crate::api::http::operations::help::substitute_urls;
use crate::api::http::{HttpError, HttpResult};
use crate::auth::{Action, Claims, Resource};
use crate::replica::Replicas;
use crate::replica::calls::ApiCall;
use crate::replica::calls::call::{ApiTask, Body, ReadOp};
use crate::replica::calls::comments::CommentContext;
use crate::store::redaction::without_deleted;

/// Header listing the content lost in the export, as JSON: `{"formulas": 2}`.
pub(crate) const NOT_KEPT: &str = "x-not-kept";

/// Sends a document or one of its versions as an exported file, and records the export in the audit log.
pub(super) async fn respond(
    request: &DocumentRequest,
    body: Body,
    locale: Option<&str>,
    version: Option<&str>,
) -> HttpResult {
    let DocumentRequest { service, claims, id, .. } = request;
    let approval = service.auth.authorize(claims, Action::Export, Resource::Document(id)).await?;
    let (format, response) = match body {
        Body::Json(json) => (Format::Json, Json(json).into_response()),
        Body::Content(format @ Format::Yjs, _, losses)
            if !Action::ReadHistory.is_allowed_for(approval.role) =>
        {
            // A replica retains deleted text for undo, so the state is read from the room.
            let permit = service.acquire_work_permit(claims).await?;
            let state = service.export(id, move |document| {
                let _permit = permit;
                without_deleted(document.kind, document.update, Redaction::Placeholder)
            });
            (format, file_response(format.content_type(), state.await?.into(), &losses))
        }
        Body::Content(format, bytes, losses) => {
            (format, file_response(format.content_type(), bytes, &losses))
        }
        Body::Unrendered(format, source) => {
            let file = render(request, format, source, locale, version.is_none()).await?;
            (format, file_response(file.content_type, file.bytes, &file.losses))
        }
    };
    let detail = version.map_or(format.name().to_owned(), |version| format!("version {version}"));
    approval.done(detail).await;
    Ok(response)
}

fn file_response(content_type: &'static str, bytes: Vec<u8>, losses: &Losses) -> Response {
    let policy = "sandbox; default-src 'none'; img-src data:; style-src 'unsafe-inline'";
    let headers = [
        (CONTENT_TYPE, content_type),
        (CONTENT_SECURITY_POLICY, policy),
        (VARY, "accept"),
        (CACHE_CONTROL, "no-store"),
    ];
    let not_kept = (!losses.is_empty()).then(|| [(NOT_KEPT, json!(losses).to_string())]);
    (headers, not_kept, bytes).into_response()
}

/// Exports Markdown to a file, including its images and any live ranges that the caller has permission to
/// read.
async fn render(
    request: &DocumentRequest,
    format: Format,
    source: String,
    locale: Option<&str>,
    is_current: bool,
) -> HttpResult<TextFile> {
    let DocumentRequest { replicas, service, claims, id, parts, .. } = request;
    let locale = locale.filter(|name| Locale::try_from_name(name).is_some());
    let meta = service.info(id).await?;
    // Concurrent exports with all their images could exhaust memory.
    let _place = service.files.acquire(claims.holder()).await;
    let mut text = TextExport::new(&meta.title, source);
    text.line_endings.clone_from(&meta.line_endings);
    if format == Format::Docx && is_current {
        let role = service.auth.role(claims, id).await?;
        if Action::ReadComments.is_allowed_for(role) {
            text.threads = CommentContext { replicas, id, claims, role }.all_threads().await?;
        }
    }
    text.url = Some(substitute_urls("{HTTP}", &parts.headers, service.is_encrypted) + &id.web_app_path());
    let embeds;
    (embeds, text) = run_with_permit(service, claims, move || Ok((text.needed_for(format), text))).await?;
    for embed in embeds {
        let content = match (&embed, &service.history) {
            (Embed::Picture(name), Some(history)) => {
                history.image(&meta, name).await?.map(|bytes| EmbedContent::Picture(bytes.into()))
            }
            (Embed::Range { document, range }, _) => {
                let call = ApiCall::new(claims, locale, ApiTask::Read(ReadOp::Excerpt(range.clone())))?;
                cells(replicas, claims, document, call).await.map(EmbedContent::Cells)
            }
            _ => None,
        };
        content.map(|content| text.add(&embed, content)).transpose().map_err(HttpError::bad_request)?;
    }
    run_with_permit(service, claims, move || text.export(format).map_err(HttpError::bad_request)).await
}

/// Reads a range. A missing spreadsheet is indistinguishable from one that the caller cannot read.
async fn cells(replicas: &Replicas, claims: &Claims, id: &str, call: ApiCall) -> Option<Excerpt> {
    let auth = &replicas.service().auth;
    let (id, _) = auth.authorize_document(claims, Action::Embed, id.parse().ok()?).await.ok()?;
    let Body::Json(answer) = replicas.call(&id, call).await.ok()?.body else { return None };
    serde_json::from_value(answer).ok()
}
