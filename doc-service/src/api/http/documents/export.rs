//! Builds whole-document responses. Also serves `GET /documents/{ID}?format=`, which returns the same bytes
//! as `/content?as=`.

use std::convert::Infallible;
use std::sync::Arc;

use axum::http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, ETAG, VARY};
use axum::http::request::Parts;
use axum::http::{HeaderName, Method};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use bytes::Bytes;
use futures_util::stream;
use rustidocs_document::update::redact::Redaction;
use rustidocs_document::users::member::AuditAction;
use rustidocs_files::prose::{EmbedContent, Excerpt, TextExport, TextFile};
use rustidocs_files::{Format, Losses};
use rustidocs_markdown::Embed;
use rustidocs_runtime::task;
use rustidocs_sheet::Locale;
use serde::Deserialize;
use serde_json::json;
use utoipa::IntoParams;

use super::text_files::run_with_permit;
use super::upload::Binary;
use super::{DocumentPath, DocumentRequest};
use crate::api::http::operations::help::substitute_urls;
use crate::api::http::{DocumentCaller, HttpError, HttpResult};
use crate::auth::{AccessRole, Claims};
use crate::replica::Replicas;
use crate::replica::calls::call::{ApiTask, Body, ReadOp, Rendering};
use crate::replica::calls::comments::CommentContext;
use crate::replica::calls::{ApiCall, reads};
use crate::store::export::ExportError;
use crate::store::redaction::without_deleted;

/// Header listing the content lost in the export, as JSON: `{"formulas": 2}`.
pub(crate) const NOT_KEPT: &str = "x-not-kept";

/// Query parameters for `GET /documents/{ID}`.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct DownloadQuery {
    /// Any format that `/content` supports (default: `raw`), or `info` for the metadata.
    #[param(pattern = "^(text|markdown|bundle|html|docx|csv|tsv|xlsx|json|raw|yjs|info)$")]
    format: Option<String>,
    /// The sheet name, for CSV and TSV.
    sheet: Option<String>,
    /// The locale of the live ranges in a text document. An unknown locale is ignored.
    #[param(example = "de_DE")]
    locale: Option<String>,
}

/// Downloads the current document, or returns its metadata.
///
/// # Errors
///
/// Fails if permission is denied, or the document does not exist, does not support the format, or is
/// temporarily unavailable.
#[utoipa::path(get, path = "/documents/{id}", tag = "documents", operation_id = "read_document",
    params(DocumentPath, DownloadQuery), responses((status = 200, description = "The document.", content(
        (String = "text/plain"), (Object = "application/json"), (String = "text/csv"),
        (String = "text/tab-separated-values"), (String = "text/markdown"), (String = "text/html"),
        (Binary = "application/zip"), (Binary = "application/vnd.yjs.update"),
        (Binary = "application/vnd.openxmlformats-officedocument.wordprocessingml.document"),
        (Binary = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet")))))]
pub async fn read(
    Extension(replicas): Extension<Arc<Replicas>>,
    DocumentCaller(service, claims, id, query): DocumentCaller<DownloadQuery>,
    parts: Parts,
) -> HttpResult {
    let (service, DownloadQuery { format, sheet, locale }) = (&*service, query);
    let name = format.as_deref().unwrap_or(Format::Raw.name());
    let format = Format::from_name(name);
    if sheet.is_some() && !format.is_some_and(Format::is_single_sheet) {
        return Err(HttpError::bad_request("a sheet name can only be specified for csv and tsv"));
    }
    service.auth.require_role(&claims, &id, AccessRole::Read).await?;
    if name == "info" {
        return Ok(Json(service.info(&id).await?).into_response());
    }
    let unknown = || format!("unknown format: use {} or info", Format::ALL.map(Format::name).join(", "));
    let format = format.ok_or_else(|| HttpError::bad_request(unknown()))?;
    reads::choose_format(service.options(&id).await?.kind, &[format], None)
        .map_err(HttpError::bad_request)?;
    if parts.method == Method::HEAD {
        // The length is unknown without loading the document. For an empty body, axum would report 0.
        let body = axum::body::Body::from_stream(stream::empty::<Result<Bytes, Infallible>>());
        return Ok(([(CONTENT_TYPE, format.content_type())], body).into_response());
    }
    let downloaded = reads::download(&replicas.registry, &claims, &id, format, sheet).await;
    if downloaded.as_ref().err() == Some(&ExportError::NotComputed.into()) {
        // A replica keeps calculating after the request has ended, so that a retry can succeed.
        let call =
            ApiCall::new(&claims, None, ApiTask::Read(ReadOp::Values("A1".into(), Rendering::Computed)))?;
        let (replicas, id) = (replicas.clone(), id.clone());
        task::spawn(async move { replicas.call(&id, call).await });
    }
    let (body, revision) = downloaded?;
    let asked = DocumentRequest { replicas: &replicas, service, claims: &claims, id: &id, parts: &parts };
    let file = respond(asked, body, locale.as_deref(), None).await?;
    Ok((revision.map(etag), file).into_response())
}

pub(super) fn etag(revision: u64) -> [(HeaderName, String); 1] {
    [(ETAG, format!("\"{revision:016x}\""))]
}

/// Sends a document or one of its versions as an exported file, and records the export in the audit log.
pub(super) async fn respond(
    asked: DocumentRequest<'_>,
    body: Body,
    locale: Option<&str>,
    version: Option<&str>,
) -> HttpResult {
    let DocumentRequest { service, claims, id, .. } = asked;
    let (format, response) = match body {
        Body::Json(json) => return Ok(Json(json).into_response()),
        Body::Content(format @ Format::Yjs, _, losses)
            if service.auth.role(claims, id).await? < AccessRole::Write =>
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
            let file = render(asked, format, source, locale, version.is_none()).await?;
            (format, file_response(file.content_type, file.bytes, &file.losses))
        }
    };
    let detail = version.map_or(format.name().to_owned(), |version| format!("version {version}"));
    service.auth.audit.record(claims, AuditAction::Exported, Some(id), detail).await;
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
    asked: DocumentRequest<'_>,
    format: Format,
    source: String,
    locale: Option<&str>,
    is_current: bool,
) -> HttpResult<TextFile> {
    let DocumentRequest { replicas, service, claims, id, parts } = asked;
    let locale = locale.filter(|name| Locale::try_from_name(name).is_some());
    let meta = service.info(id).await?;
    // Concurrent exports with all their images could exhaust memory.
    let _place = service.files.acquire(claims.holder()).await;
    let mut text = TextExport::new(&meta.title, source);
    text.line_endings.clone_from(&meta.line_endings);
    if format == Format::Docx && is_current {
        let comments = CommentContext { replicas, id, claims, role: service.auth.role(claims, id).await? };
        text.threads = comments.list(None, (None, None), true).await?.threads.unwrap_or_default();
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
    let id = id.parse().ok()?;
    replicas.service().auth.require_role(claims, &id, AccessRole::Read).await.ok()?;
    let Body::Json(answer) = replicas.call(&id, call).await.ok()?.body else { return None };
    serde_json::from_value(answer).ok()
}
