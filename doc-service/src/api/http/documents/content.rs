//! `/documents/{id}/values/{range}`, `…/rows`, `…/edits` and `…/content`: endpoints that API clients use to
//! read and write content. Requests for other subresources are forwarded to their own handlers.
//!
//! The id in `/documents/{*id}` may contain slashes, so the router cannot tell these paths apart from a
//! document id. They are therefore intercepted before routing, and slashes in their document id must be
//! encoded as `%2F`.

use std::sync::Arc;

use axum::Json;
use axum::body::to_bytes;
use axum::extract::{FromRequestParts, Query, Request, State};
use axum::http::header::{ACCEPT, ALLOW, CACHE_CONTROL, CONTENT_LENGTH, CONTENT_TYPE, IF_MATCH};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use percent_encoding::percent_decode_str;
use rustidocs_document::rich::{Dialect, RichTextNode, RootChoice};
use rustidocs_files::Format;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use shared::limits::{FILE_BYTES_MAX, HTTP_BODY_BYTES_MAX, PROGRAM_JSON_BYTES_MAX};
use shared::names::DocumentId;
use utoipa::IntoParams;

use super::excerpts::{self, ChartPath};
use super::export::etag;
use super::images::{self, ImagePath};
use super::upload::Binary;
use super::versions::{self, VersionPath};
use super::{DocumentPath, DocumentRequest, comments, events, export, records};
use crate::api::http::{Caller, HttpError, HttpResult};
use crate::auth::AccessRole;
use crate::replica::Replicas;
use crate::replica::calls::call::{ApiTask, Idempotency, ReadOp, Rendering, WriteOp};
use crate::replica::calls::schemas::{
    AnyCommand, AppendRowsRequest, CommandResult, CommandResults, RangeValues, ReplaceResult,
    WriteValuesRequest,
};
use crate::replica::calls::{ApiCall, CallResponse, Problem, commands};

/// Each subresource's path, its methods, and the role that is required to read it. `*` is a parameter.
const RESOURCES: [(&str, &str, AccessRole); 20] = [
    ("values/*", "GET, HEAD, PUT", AccessRole::Read),
    ("content", "GET, HEAD, PUT", AccessRole::Read),
    ("rows", "POST", AccessRole::Write),
    ("edits", "POST", AccessRole::Write),
    ("tables", "GET", AccessRole::Read),
    ("tables/*/records", "GET, POST, PUT, PATCH, DELETE", AccessRole::Read),
    ("comments", "GET, POST", AccessRole::Read),
    ("references", "GET", AccessRole::Read),
    ("events", "GET", AccessRole::Read),
    ("excerpts/*", "GET", AccessRole::Read),
    ("conflicts", "GET", AccessRole::Write),
    ("charts", "GET", AccessRole::Read),
    ("charts/*", "GET", AccessRole::Read),
    ("pictures", "POST", AccessRole::Write),
    ("pictures/*", "GET, DELETE", AccessRole::Read),
    ("versions", "GET, POST", AccessRole::Write),
    ("versions/*", "GET", AccessRole::Write),
    ("versions/*/restore", "POST", AccessRole::Write),
    ("versions/*/changes", "GET", AccessRole::Write),
    ("revert", "POST", AccessRole::Write),
];

/// A row of [`RESOURCES`], with the percent-encoded document id and parameter from the path.
#[derive(Clone, Copy)]
struct Resource<'a> {
    pattern: &'static str,
    methods: &'static str,
    read_role: AccessRole,
    id: &'a str,
    parameter: &'a str,
}

/// The range path parameter.
#[derive(Debug, IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct RangePath {
    /// An address such as `B2`, `A1:C9` or `Prices!B:B`, a defined name, or a sheet name.
    #[param(example = "A1:C9")]
    pub(crate) range: String,
}

/// Query parameters for reading values.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct ReadValuesQuery {
    /// How to render the cells.
    #[serde(default, rename = "as")]
    #[param(inline)]
    rendering: Rendering,
    /// Locale for formatting numbers and dates, such as `de_DE`.
    #[param(example = "de_DE")]
    locale: Option<String>,
}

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

/// Query parameters for writes.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct WriteQuery {
    /// Locale for parsing numbers and dates, such as `de_DE`.
    #[param(example = "de_DE")]
    locale: Option<String>,
}

/// Query parameters for writing content.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct WriteContentQuery {
    /// The `ETag` of the text that this write is based on, with or without quotes. Edits made since then are
    /// kept, and the request fails with 409 if it conflicts with them. Without a base, the text is replaced.
    base: Option<String>,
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

/// Headers for conditional and idempotent writes.
#[derive(Debug, IntoParams)]
#[into_params(parameter_in = Header)]
pub(crate) struct WriteConditions<'h> {
    /// The `ETag` from an earlier response. The request fails with 412 if the document has been edited since
    /// then.
    #[param(rename = "If-Match", nullable = false)]
    if_match: Option<&'h str>,
    /// An arbitrary string. Repeated requests with the same key are applied only once.
    #[param(rename = "Idempotency-Key", nullable = false, min_length = 1, max_length = 255)]
    idempotency_key: Option<&'h str>,
}

/// The task parsed from a request, with the name of the requested locale.
pub(super) type ParsedTask = Result<(ApiTask, Option<String>), HttpError>;

/// Handles requests for document subresources and passes all other requests through.
pub async fn intercept(State(replicas): State<Arc<Replicas>>, request: Request, next: Next) -> Response {
    let uri = request.uri().clone();
    // With `format=`, the request reads a document whose id happens to end in a subresource name, such as
    // `notes/content`.
    let has_format =
        uri.query().is_some_and(|query| query.split('&').any(|part| part.starts_with("format=")));
    match resource(uri.path()).filter(|_| !(has_format && request.method().is_safe())) {
        Some(Resource { methods, .. }) if !methods.split(", ").any(|it| it == request.method()) => {
            let refusal = HttpError::method_not_allowed(format!("this endpoint accepts {methods}"));
            ([(ALLOW, methods)], refusal).into_response()
        }
        // Without this header, the router would list the methods of `/documents/{*id}`.
        Some(found) => ([(ALLOW, found.methods)], dispatch(&replicas, found, request).await).into_response(),
        None => next.run(request).await,
    }
}

/// Returns true for paths that transfer a whole file, which may take longer than other requests.
pub(crate) fn is_file_transfer_path(path: &str) -> bool {
    let is_slow = |it: &str| matches!(it, "content" | "pictures" | "revert") || it.starts_with("versions/");
    resource(path).is_some_and(|it| is_slow(it.pattern))
}

/// Returns true if writes to this path accept [`WriteConditions`].
pub(crate) fn supports_write_conditions(path: &str) -> bool {
    let writes = ["values/*", "tables/*/records", "rows", "edits", "content", "versions/*/restore", "revert"];
    resource(path).is_some_and(|it| writes.contains(&it.pattern))
}

fn resource(path: &str) -> Option<Resource<'_>> {
    let (id, rest) = path.strip_prefix("/documents/")?.split_once('/')?;
    RESOURCES.into_iter().find_map(|(pattern, methods, read_role)| {
        let (start, end) = pattern.split_once('*').or((pattern == rest).then_some((rest, "")))?;
        let parameter = rest.strip_prefix(start)?.strip_suffix(end)?;
        let is_valid = start != "versions/" || !parameter.contains('/');
        is_valid.then_some(Resource { pattern, methods, read_role, id, parameter })
    })
}

impl<'h> WriteConditions<'h> {
    pub(crate) fn from_parts(parts: &'h Parts) -> HttpResult<WriteConditions<'h>> {
        let (if_match, idempotency_key) =
            (header_str(&parts.headers, IF_MATCH.as_str())?, header_str(&parts.headers, "idempotency-key")?);
        Ok(WriteConditions { if_match, idempotency_key })
    }

    /// Adds the `If-Match` condition and the idempotency key to `call`. The request body is used to recognize
    /// retries.
    pub(crate) fn apply_to(self, mut call: ApiCall, parts: &Parts, body: &[u8]) -> Result<ApiCall, Problem> {
        let address = parts.uri.path_and_query().map_or("", |address| address.as_str());
        let idempotency = self.idempotency_key.map(|key| {
            Idempotency::new(key, &[parts.method.as_str().as_bytes(), address.as_bytes(), b"\n", body])
        });
        call.options.if_match = if_match_revisions(self.if_match);
        call.options.idempotency = idempotency.transpose()?;
        Ok(call)
    }
}

async fn dispatch(replicas: &Arc<Replicas>, resource: Resource<'_>, request: Request) -> HttpResult {
    let (service, (mut parts, body)) = (replicas.service(), request.into_parts());
    let (Resource { pattern, id, .. }, is_read) = (resource, parts.method.is_safe());
    let id = decode_segment(id).and_then(|id| id.parse::<DocumentId>().map_err(HttpError::bad_request));
    if pattern == "events" {
        return events::follow(replicas.clone(), id, parts).await;
    }
    let (Caller(_, claims, IgnoredAny), id) = (Caller::from_request_parts(&mut parts, service).await?, id?);
    let asked = DocumentRequest { replicas, service, claims: &claims, id: &id, parts: &parts };
    if pattern == "comments" {
        return if is_read { comments::list(asked).await } else { comments::change(asked, body).await };
    }
    let role = if is_read { resource.read_role } else { AccessRole::Write };
    service.auth.require_role(&claims, &id, role).await?;
    if is_read {
        service.auth.audit.record_opening(&claims, &id, "API").await;
    }
    let (name, version) = (decode_segment(resource.parameter)?, VersionPath { version: resource.parameter });
    match pattern {
        "excerpts/*" => return excerpts::cells(asked, RangePath { range: name }).await,
        "content" if is_read => return read_content(asked).await,
        "conflicts" => return super::conflicts::list(asked).await,
        "references" => return super::references::list(asked).await,
        "charts" => return excerpts::charts(asked).await,
        "charts/*" => return excerpts::chart(asked, ChartPath { chart: name }).await,
        "pictures" => return images::add(asked, body).await,
        "pictures/*" if is_read => return images::read(asked, ImagePath { name: &name }).await,
        "pictures/*" => return images::delete(asked, ImagePath { name: &name }).await,
        "versions" if is_read => return versions::list(asked).await,
        "versions" => return versions::name(asked, body).await,
        "versions/*" => return versions::read(asked, version).await,
        "versions/*/restore" => return versions::restore(asked, version).await,
        "versions/*/changes" => return versions::changes(asked, version).await,
        "revert" => return versions::revert(asked, body).await,
        _ => {}
    }
    let (mut sent, mut _place) = (bytes::Bytes::new(), None);
    if role == AccessRole::Write {
        let bytes_max = if pattern == "content" { FILE_BYTES_MAX } else { PROGRAM_JSON_BYTES_MAX };
        let length =
            header_str(&parts.headers, CONTENT_LENGTH.as_str())?.and_then(|length| length.parse().ok());
        if length.is_none_or(|length: usize| length > HTTP_BODY_BYTES_MAX) {
            // Large queued bodies could exhaust memory.
            _place = Some(service.files.acquire(claims.holder()).await);
        }
        let too_long =
            |_| HttpError::too_large(format!("the request body is truncated or exceeds {bytes_max} bytes"));
        sent = to_bytes(body, bytes_max).await.map_err(too_long)?;
        // Access may have been revoked during the upload.
        service.auth.require_role(&claims, &id, role).await?;
    }
    let (task, locale) = match pattern {
        "values/*" if is_read => read_values(RangePath { range: name }, &parts)?,
        "values/*" => write_values(RangePath { range: name }, &parts, &sent)?,
        "tables" => records::list_tables(&parts)?,
        "tables/*/records" => records::parse(name, &parts, &sent)?,
        "rows" => append_rows(&parts, &sent)?,
        "edits" => edit(&parts, &sent)?,
        _ => write_content(&parts, sent.clone())?,
    };
    let conditions = WriteConditions::from_parts(&parts)?;
    let call = conditions.apply_to(ApiCall::new(&claims, locale.as_deref(), task)?, &parts, &sent)?;
    Ok(response(replicas.call(&id, call).await?))
}

/// Reads cells.
#[utoipa::path(get, path = "/documents/{id}/values/{range}", tag = "content", params(DocumentPath, RangePath, ReadValuesQuery),
    responses((status = 200, description = "The cell values.", body = RangeValues)))]
fn read_values(RangePath { range }: RangePath, parts: &Parts) -> ParsedTask {
    let ReadValuesQuery { rendering, locale } = Query::try_from_uri(&parts.uri)?.0;
    Ok((ApiTask::Read(ReadOp::Values(range, rendering)), locale))
}

/// Reads the whole document.
#[utoipa::path(get, path = "/documents/{id}/content", tag = "content", params(DocumentPath, ReadContentQuery),
    responses((status = 200, description = "The document.", content(
        (String = "text/plain"), (String = "text/markdown"), (String = "text/html"), (String = "text/csv"),
        (String = "text/tab-separated-values"), (Object = "application/json"), (Binary = "application/vnd.yjs.update"),
        (Binary = "application/zip"), (Binary = "application/vnd.openxmlformats-officedocument.wordprocessingml.document"),
        (Binary = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet")))))]
async fn read_content(asked: DocumentRequest<'_>) -> HttpResult {
    let DocumentRequest { replicas, claims, id, parts, .. } = asked;
    let (formats, ReadContentQuery { sheet, root, locale, .. }) = negotiate_content(parts)?;
    let read =
        if let Some(root) = root { ReadOp::Root(formats, root) } else { ReadOp::Content(formats, sheet) };
    let call = ApiCall::new(claims, None, ApiTask::Read(read))?;
    let CallResponse { revision, body } =
        replicas.call(id, WriteConditions::from_parts(parts)?.apply_to(call, parts, &[])?).await?;
    Ok((etag(revision), export::respond(asked, body, locale.as_deref(), None).await?).into_response())
}

/// Returns the acceptable formats in order of preference, along with the parsed query.
pub(crate) fn negotiate_content(parts: &Parts) -> HttpResult<(Vec<Format>, ReadContentQuery)> {
    let query: ReadContentQuery = Query::try_from_uri(&parts.uri)?.0;
    let accept = header_str(&parts.headers, ACCEPT.as_str())?.unwrap_or("*/*");
    Ok((query.format.map_or_else(|| accepted_formats(accept), |one| vec![one]), query))
}

/// Writes cells, starting at the first cell of the range.
#[utoipa::path(put, path = "/documents/{id}/values/{range}", tag = "content", params(DocumentPath, RangePath, WriteQuery, WriteConditions),
    request_body = WriteValuesRequest,
    responses((status = 200, description = "The changes were saved.", body = CommandResult)))]
fn write_values(RangePath { range }: RangePath, parts: &Parts, body: &[u8]) -> ParsedTask {
    write_json(parts, body, |json| Ok(WriteOp::Values(range, json)))
}

/// Appends rows to a list, above its totals, and returns their ids.
#[utoipa::path(post, path = "/documents/{id}/rows", tag = "content", params(DocumentPath, WriteQuery, WriteConditions),
    request_body = AppendRowsRequest,
    responses((status = 200, description = "The changes were saved.", body = CommandResult)))]
fn append_rows(parts: &Parts, body: &[u8]) -> ParsedTask {
    write_command(parts, body, json!({ "do": "append_rows" }))
}

/// Runs editor commands atomically.
#[utoipa::path(post, path = "/documents/{id}/edits", tag = "content", params(DocumentPath, WriteQuery, WriteConditions),
    request_body(content = Vec<AnyCommand>, example = json!([{"do": "type", "at": "B2", "text": "=A2*2"}])),
    responses((status = 200, description = "The edit was saved.", body = CommandResults)))]
fn edit(parts: &Parts, body: &[u8]) -> ParsedTask {
    write_json(parts, body, |json| Ok(WriteOp::Commands(json)))
}

/// Replaces the document's content, merges text that names its `base`, or applies a Yjs update.
#[utoipa::path(put, path = "/documents/{id}/content", tag = "content", params(DocumentPath, WriteContentQuery, WriteConditions),
    request_body(content(
        (String = "text/plain"), (String = "text/markdown"), (String = "text/csv"), (String = "text/tab-separated-values"),
        (String = "text/html"), (RichTextNode = "application/json"),
        (Binary = "application/vnd.yjs.update"), (Binary = "application/octet-stream"),
        (Binary = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"))),
    responses((status = 200, description = "Saved successfully.", body = ReplaceResult)))]
fn write_content(parts: &Parts, body: bytes::Bytes) -> ParsedTask {
    let WriteContentQuery { base, format, root, editor, sheet, locale } = Query::try_from_uri(&parts.uri)?.0;
    let invalid = || HttpError::bad_request("the base must be the ETag of an earlier response");
    let base = base.map(|tag| parse_revision(&tag).ok_or_else(invalid)).transpose()?;
    let write = match format.map_or_else(|| content_type(&parts.headers), Ok)? {
        format @ (Format::Text | Format::Markdown | Format::Html | Format::Json) if sheet.is_none() => {
            let text = std::str::from_utf8(&body)
                .map_err(|_| HttpError::bad_request("the text is not valid UTF-8"))?;
            WriteOp::Text { text: text.to_owned(), base, format, target: RootChoice { root, editor } }
        }
        _ if root.is_some() || editor.is_some() => {
            return Err(HttpError::bad_request("only rich text has a root"));
        }
        _ if base.is_some() => return Err(HttpError::bad_request("only text can have a base: use If-Match")),
        format => WriteOp::Content(format, body, sheet),
    };
    Ok((ApiTask::Write(write), locale))
}

/// Completes a spreadsheet command with the fields in the body.
pub(super) fn write_command(parts: &Parts, body: &[u8], command: Value) -> ParsedTask {
    write_json(parts, body, |fields| commands::complete(command, fields).map(WriteOp::Command))
}

/// Parses the body as JSON regardless of its content type, because `curl -d` labels every body as form data.
/// `origin::check_origin` blocks cross-origin requests.
fn write_json(
    parts: &Parts,
    body: &[u8],
    write: impl FnOnce(Value) -> Result<WriteOp, Problem>,
) -> ParsedTask {
    let WriteQuery { locale } = Query::try_from_uri(&parts.uri)?.0;
    let json = serde_json::from_slice(body)
        .map_err(|error| HttpError::bad_request(format!("the request body is not valid JSON: {error}")))?;
    Ok((ApiTask::Write(write(json)?), locale))
}

/// Responds with the JSON result of a call.
pub(crate) fn response(answer: CallResponse) -> Response {
    let (revision, json) = (answer.revision, answer.into_json());
    // The client has not seen a merged text, so it must not use that revision as a base (RFC 9110, 9.3.4).
    let etag = (json["merged"] != true).then(|| etag(revision));
    (etag, [(CACHE_CONTROL, "no-store")], Json(json)).into_response()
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
        let words =
            "set Content-Type to a supported format, such as text/markdown or text/csv, encoded as UTF-8";
        Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "format", words).into()
    })
}

/// Returns the revisions listed in `If-Match`. An ETag that is not in this service's format never matches.
fn if_match_revisions(if_match: Option<&str>) -> Option<Vec<u64>> {
    if_match
        .filter(|tags| tags.trim() != "*")
        .map(|tags| tags.split(',').filter_map(parse_revision).collect())
}

fn parse_revision(tag: &str) -> Option<u64> {
    u64::from_str_radix(opaque_tag(tag), 16).ok()
}

/// Strips an ETag's quotes and weak prefix. Proxies that compress responses turn strong ETags into weak ones.
pub(crate) fn opaque_tag(tag: &str) -> &str {
    tag.trim().trim_start_matches("W/").trim_matches('"')
}

fn header_str<'h>(headers: &'h HeaderMap, name: &str) -> HttpResult<Option<&'h str>> {
    let value = headers.get(name).map(HeaderValue::to_str).transpose();
    value.map_err(|_| HttpError::bad_request(format!("the {name} header must be ASCII")))
}

fn decode_segment(segment: &str) -> HttpResult<String> {
    let text = percent_decode_str(segment).decode_utf8();
    Ok(text.map_err(|_| HttpError::bad_request("the URL is not valid UTF-8"))?.into_owned())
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
