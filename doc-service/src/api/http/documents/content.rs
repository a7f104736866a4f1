//! `/documents/{id}/content`: reads or replaces a whole document, in any of its formats.

use axum::body::Body;
use axum::http::header::{ACCEPT, CONTENT_TYPE};
use axum::http::{HeaderMap, Method};
use axum::response::IntoResponse;
use bytes::Bytes;
use futures_util::stream;
use rustidocs_document::rich::{Dialect, RichTextNode, RootChoice};
use rustidocs_files::Format;
use rustidocs_runtime::task;
use serde::Deserialize;
use shared::error_code::ErrorCode;
use utoipa::IntoParams;

use super::request::{DocumentRequest, Editor, Exporter};
use super::upload::Binary;
use super::{DocumentPath, export, response, yjs_update};
use crate::api::http::layers::conditions::{WriteConditions, etag, header_str};
use crate::api::http::{HttpError, HttpResult, RequestBody};
use crate::replica::calls::call::{ApiTask, ReadOp, Rendering, WriteOp};
use crate::replica::calls::schemas::ReplaceResult;
use crate::replica::calls::{ApiCall, CallResponse, reads};
use crate::store::export::ExportError;

/// Query parameters for reading content.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ReadContentQuery {
    /// The format. If omitted, the `Accept` header is used.
    #[serde(rename = "as")]
    format: Option<Format>,
    /// The sheet name, for CSV and TSV.
    pub(super) sheet: Option<String>,
    /// The Yjs root type to read, if the current document has several with rich text.
    pub(super) root: Option<String>,
    /// The locale of the live ranges in a text document. An unknown locale is ignored.
    #[param(example = "de_DE")]
    pub(super) locale: Option<String>,
}

/// Query parameters for writing content.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct WriteContentQuery {
    /// The format, for clients that cannot set `Content-Type`.
    #[serde(rename = "as")]
    format: Option<Format>,
    /// The Yjs root type, for rich text.
    root: Option<String>,
    /// The rich text editor. Required if the root is still empty.
    editor: Option<Dialect>,
    /// The sheet name, for CSV and TSV.
    sheet: Option<String>,
    /// Locale of the file's numbers and dates, such as `de_DE`.
    #[param(example = "de_DE")]
    locale: Option<String>,
}

/// Reads or exports the whole document.
#[utoipa::path(get, path = "/documents/{id}/content", tag = "content", operation_id = "read_content",
    params(DocumentPath, ReadContentQuery),
    responses((status = 200, description = "The document.", content(
        (String = "text/plain"), (String = "text/markdown"), (String = "text/html"), (String = "text/csv"),
        (String = "text/tab-separated-values"), (Object = "application/json"), (Binary = "application/vnd.yjs.update"),
        (Binary = "application/zip"), (Binary = "application/vnd.openxmlformats-officedocument.wordprocessingml.document"),
        (Binary = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet")))))]
pub(crate) async fn read(Exporter(request, query): Exporter<ReadContentQuery>) -> HttpResult {
    let formats = query.formats(&request.parts.headers)?;
    let ReadContentQuery { sheet, root, locale, .. } = query;

    let CallResponse { revision, body } = match root {
        Some(root) => request.read(ReadOp::Root(formats, root), None).await?,
        None => {
            let kind = request.service.options(&request.id).await?.kind;
            let format = reads::choose_format(kind, &formats, sheet.as_deref())?;
            if request.parts.method == Method::HEAD {
                // The length is unknown without loading the document. For an empty body, axum would report 0.
                let body = Body::from_stream(stream::empty::<Result<Bytes, !>>());
                return Ok(([(CONTENT_TYPE, format.content_type())], body).into_response());
            }
            download(&request, format, sheet).await?
        }
    };

    let file = export::respond(&request, body, locale.as_deref(), None).await?;
    Ok((etag(revision), file).into_response())
}

async fn download(
    request: &DocumentRequest,
    format: Format,
    sheet: Option<String>,
) -> HttpResult<CallResponse> {
    let DocumentRequest { replicas, claims, id, .. } = request;
    let downloaded = reads::download(&replicas.registry, claims, id, format, sheet).await;
    if downloaded.as_ref().err() == Some(&ExportError::NotComputed.into()) {
        // A replica keeps calculating after the request has ended, so that a retry can succeed.
        let call =
            ApiCall::new(claims, None, ApiTask::Read(ReadOp::Values("A1".into(), Rendering::Computed)))?;
        let replicas = replicas.clone();
        let id = id.clone();
        task::spawn(async move { replicas.call(&id, call).await });
    }
    Ok(downloaded?)
}

impl ReadContentQuery {
    /// Returns the acceptable formats in order of preference.
    pub(super) fn formats(&self, headers: &HeaderMap) -> HttpResult<Vec<Format>> {
        match self.format {
            Some(format) => Ok(vec![format]),
            None => Ok(accepted_formats(header_str(headers, ACCEPT.as_str())?.unwrap_or("*/*"))),
        }
    }
}

/// Replaces the document's content, merges text that names its `base`, or applies a Yjs update.
#[utoipa::path(put, path = "/documents/{id}/content", tag = "content", operation_id = "write_content",
    params(DocumentPath, WriteContentQuery, WriteConditions),
    request_body(content(
        (String = "text/plain"), (String = "text/markdown"), (String = "text/csv"), (String = "text/tab-separated-values"),
        (String = "text/html"), (RichTextNode = "application/json"),
        (Binary = "application/vnd.yjs.update"), (Binary = "application/octet-stream"),
        (Binary = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"))),
    responses((status = 200, description = "Saved successfully.", body = ReplaceResult)))]
pub(crate) async fn write(
    Editor(mut request, query): Editor<WriteContentQuery>,
    body: RequestBody,
) -> HttpResult {
    let received = request.receive(body).await?;
    let WriteContentQuery { format, root, editor, sheet, locale } = query;
    let write = match format.map_or_else(|| content_type(&request.parts.headers), Ok)? {
        format @ (Format::Text | Format::Markdown | Format::Html | Format::Json) if sheet.is_none() => {
            let text = std::str::from_utf8(&received.bytes)
                .map_err(|_| HttpError::bad_request("the text is not valid UTF-8"))?;
            WriteOp::Text { text: text.to_owned(), format, target: RootChoice { root, editor } }
        }
        _ if root.is_some() || editor.is_some() => {
            return Err(HttpError::bad_request("only rich text has a root"));
        }
        format => WriteOp::Content(format, received.bytes.clone(), sheet),
    };
    let is_yjs_update = matches!(write, WriteOp::Content(Format::Yjs, ..));
    let call = request.write_call(write, locale.as_deref(), &received.bytes)?;
    // Only a complete write can be conditional.
    let may_apply_in_part = is_yjs_update && call.options.if_match.is_none();
    match request.replicas.call(&request.id, call).await {
        Err(problem) if may_apply_in_part && problem.code == ErrorCode::MissingEdits => {
            Err(yjs_update::apply_incomplete(request, received.bytes.clone()).await)
        }
        result => Ok(response(result?)),
    }
}

/// Returns the formats allowed by `Accept`, best first (RFC 9110, 12.5.1).
fn accepted_formats(accept: &str) -> Vec<Format> {
    let quality = |format: Format| {
        let ranges = accept.split(',').filter_map(|range| {
            let mut parts = range.split(';').map(str::trim);
            let name = parts.next()?.to_ascii_lowercase();
            let fits = name == "*/*"
                || format_for_media_type(&name) == Some(format)
                || name
                    .strip_suffix("/*")
                    .is_some_and(|kind| format.media_type().split('/').next() == Some(kind));
            let quality: f32 = parts.find_map(|part| part.strip_prefix("q=")?.parse().ok()).unwrap_or(1.0);
            fits.then_some((name.matches('*').count(), quality))
        });
        // The most specific media range takes precedence. Ties go to explicitly named formats.
        ranges.min_by_key(|(stars, _)| *stars).map(|(stars, quality)| (-(quality * 1e3) as i32, stars))
    };
    let mut formats: Vec<_> =
        Format::ALL.into_iter().filter_map(|format| Some((quality(format)?, format))).collect();
    formats.sort_by_key(|(rank, _)| *rank);
    formats.into_iter().filter(|((quality, _), _)| *quality < 0).map(|(_, format)| format).collect()
}

fn format_for_media_type(media_type: &str) -> Option<Format> {
    let known = Format::ALL.into_iter().find(|format| format.media_type() == media_type);
    known.or((media_type == "application/octet-stream").then_some(Format::Yjs))
}

fn content_type(headers: &HeaderMap) -> HttpResult<Format> {
    let header = header_str(headers, CONTENT_TYPE.as_str())?.unwrap_or_default().to_ascii_lowercase();
    let mut parts = header.split(';').map(str::trim);
    let format = parts.next().and_then(format_for_media_type);
    let is_utf8 =
        parts.filter_map(|part| part.strip_prefix("charset=")).all(|name| name.trim_matches('"') == "utf-8");
    format.filter(|_| is_utf8).ok_or_else(|| {
        let message =
            "set Content-Type to a supported format, such as text/markdown or text/csv, encoded as UTF-8";
        HttpError::new(ErrorCode::UnsupportedFormat, message)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_are_ordered_by_client_preference() {
        assert_eq!(accepted_formats("*/*"), Format::ALL);
        assert_eq!(
            accepted_formats("application/json, text/plain, */*")[..3],
            [Format::Text, Format::Json, Format::Csv]
        );
        assert_eq!(accepted_formats("text/csv;q=0.5, Text/Markdown"), [Format::Markdown, Format::Csv]);
        assert_eq!(accepted_formats("text/*, text/plain;q=0")[0], Format::Csv);
        assert_eq!(accepted_formats("image/png"), []);
    }
}
