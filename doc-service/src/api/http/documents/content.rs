//! `/documents/{id}/values/{range}`, `…/rows`, `…/edits` and `…/content`: programs read and write. The
//! requests for other parts of a document are handed on.
//!
//! The id in `/documents/{*id}` may have slashes, so the router cannot tell these addresses from it. They are
//! taken out before, and a slash in their id is `%2F`.

use std::sync::Arc;

use axum::Json;
use axum::body::to_bytes;
use axum::extract::{FromRequestParts, Query, Request, State};
use axum::http::header::{ACCEPT, ALLOW, CACHE_CONTROL, CONTENT_LENGTH, CONTENT_TYPE, ETAG, IF_MATCH};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use percent_encoding::percent_decode_str;
use rustidocs_files::Format;
use serde::Deserialize;
use serde_json::Value;
use shared::limits::{FILE_BYTES_MAX, HTTP_BODY_BYTES_MAX, PROGRAM_JSON_BYTES_MAX};
use shared::names::DocumentId;
use utoipa::IntoParams;

use super::DocumentPath;
use super::excerpts::{self, ChartPath};
use super::pictures::{self, PicturePath};
use super::upload::Binary;
use super::versions::{self, VersionPath};
use super::{comments, events, export};
use crate::api::http::{Caller, HttpError};
use crate::auth::{Claims, Role};
use crate::replica::Replicas;
use crate::replica::calls::call::{Idempotency, Read, Rendering, Task, Write};
use crate::replica::calls::shapes::{
    AnyCommand, CommandResult, CommandResults, NewRows, NewValues, RangeValues, Replaced,
};
use crate::replica::calls::{Answer, Call, Problem};

/// The part of a document that an address names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Resource<'a> {
    /// With the range, still percent-encoded.
    Values(&'a str),
    Rows,
    Edits,
    Content,
    Events,
    /// With the range.
    Excerpt(&'a str),
    Conflicts,
    Charts,
    /// With its id.
    Chart(&'a str),
    Comments,
    Pictures,
    /// With its name.
    Picture(&'a str),
    Versions,
    /// With the id of the version.
    Version(&'a str),
    Restore(&'a str),
    Changes(&'a str),
    Revert,
}

/// The range in an address.
#[derive(Debug, IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct RangePath {
    /// An address such as `B2`, `A1:C9` or `Prices!B:B`, a defined name, or the name of a sheet.
    #[param(example = "A1:C9")]
    pub(crate) range: String,
}

/// Query of a read of values.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct ReadValues {
    /// The form of the cells.
    #[serde(default, rename = "as")]
    #[param(inline)]
    rendering: Rendering,
    /// The way in which numbers and dates are shown, such as `de_DE`.
    #[param(example = "de_DE")]
    locale: Option<String>,
}

/// Query of a read of the content.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ReadContent {
    /// The format. Without it, the header `Accept` decides.
    #[serde(rename = "as")]
    format: Option<Format>,
    /// The name of the sheet, for CSV and TSV.
    pub(super) sheet: Option<String>,
    /// The locale of the live ranges in a text document. An unknown locale is ignored.
    #[param(example = "de_DE")]
    pub(super) locale: Option<String>,
}

/// Query of a write.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct Writing {
    /// The way in which numbers and dates are typed, such as `de_DE`.
    #[param(example = "de_DE")]
    locale: Option<String>,
}

/// Query of a write of the content.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct WriteContent {
    /// The name of the sheet, for CSV and TSV.
    sheet: Option<String>,
    /// The way in which the file writes numbers and dates, such as `de_DE`.
    #[param(example = "de_DE")]
    locale: Option<String>,
}

/// Headers that make a write safe.
#[derive(Debug, IntoParams)]
#[into_params(parameter_in = Header)]
pub(crate) struct Conditions<'h> {
    /// The `ETag` of an earlier answer. After any other edit, the request is refused with 412.
    #[param(rename = "If-Match", nullable = false)]
    if_match: Option<&'h str>,
    /// Any text. However often the request is sent with it, the write happens once.
    #[param(rename = "Idempotency-Key", nullable = false, min_length = 1, max_length = 255)]
    idempotency_key: Option<&'h str>,
}

/// A task, and the name of its locale.
type Asked = Result<(Task, Option<String>), HttpError>;

/// Answers the requests for these addresses, and lets all others pass.
pub async fn intercept(State(replicas): State<Arc<Replicas>>, request: Request, next: Next) -> Response {
    let uri = request.uri().clone();
    // This is a read of a document whose own name ends in such a way, as `notes/content` does.
    let has_format =
        uri.query().is_some_and(|query| query.split('&').any(|part| part.starts_with("format=")));
    match resource(uri.path()).filter(|_| !(has_format && request.method().is_safe())) {
        Some((_, resource)) if !resource.methods().split(", ").any(|it| it == request.method()) => {
            let refusal = HttpError::method_not_allowed(format!("this address takes {}", resource.methods()));
            ([(ALLOW, resource.methods())], refusal).into_response()
        }
        // Without this header, the router would name the methods of `/documents/{*id}`.
        Some((id, resource)) => {
            ([(ALLOW, resource.methods())], answer(&replicas, id, resource, request).await).into_response()
        }
        None => next.run(request).await,
    }
}

/// Returns true for the address of a whole file, which may take longer than other requests.
pub(crate) fn is_content(path: &str) -> bool {
    matches!(
        resource(path),
        Some((
            _,
            Resource::Content
                | Resource::Pictures
                | Resource::Version(_)
                | Resource::Restore(_)
                | Resource::Changes(_)
                | Resource::Revert
        ))
    )
}

fn resource(path: &str) -> Option<(&str, Resource<'_>)> {
    let (id, rest) = path.strip_prefix("/documents/")?.split_once('/')?;
    let resource = match rest {
        "rows" => Resource::Rows,
        "edits" => Resource::Edits,
        "content" => Resource::Content,
        "comments" => Resource::Comments,
        "events" => Resource::Events,
        _ if let Some(range) = rest.strip_prefix("excerpts/") => Resource::Excerpt(range),
        "conflicts" => Resource::Conflicts,
        "charts" => Resource::Charts,
        _ if let Some(chart) = rest.strip_prefix("charts/") => Resource::Chart(chart),
        "pictures" => Resource::Pictures,
        _ if let Some(name) = rest.strip_prefix("pictures/") => Resource::Picture(name),
        "versions" => Resource::Versions,
        "revert" => Resource::Revert,
        _ if let Some(version) = rest.strip_prefix("versions/") => match version.split_once('/') {
            Some((version, "restore")) => Resource::Restore(version),
            Some((version, "changes")) => Resource::Changes(version),
            Some(_) => return None,
            None => Resource::Version(version),
        },
        _ => Resource::Values(rest.strip_prefix("values/")?),
    };
    Some((id, resource))
}

impl Resource<'_> {
    fn methods(self) -> &'static str {
        match self {
            Resource::Values(_) | Resource::Content => "GET, HEAD, PUT",
            Resource::Rows
            | Resource::Edits
            | Resource::Pictures
            | Resource::Restore(_)
            | Resource::Revert => "POST",
            Resource::Events | Resource::Picture(_) | Resource::Version(_) | Resource::Changes(_) => "GET",
            Resource::Excerpt(_) | Resource::Conflicts | Resource::Charts | Resource::Chart(_) => "GET",
            Resource::Versions | Resource::Comments => "GET, POST",
        }
    }
}

impl<'h> Conditions<'h> {
    pub(crate) fn of(parts: &'h Parts) -> Result<Conditions<'h>, HttpError> {
        let (if_match, idempotency_key) =
            (text(&parts.headers, IF_MATCH.as_str())?, text(&parts.headers, "idempotency-key")?);
        Ok(Conditions { if_match, idempotency_key })
    }

    /// Adds them to the call of a request with this body.
    pub(crate) fn on(self, mut call: Call, parts: &Parts, body: &[u8]) -> Result<Call, Problem> {
        let address = parts.uri.path_and_query().map_or("", |address| address.as_str());
        let idempotency =
            self.idempotency_key.map(|key| Idempotency::new(key, &[address.as_bytes(), b"\n", body]));
        call.options.if_match = revisions(self.if_match);
        call.options.idempotency = idempotency.transpose()?;
        Ok(call)
    }
}

async fn answer(
    replicas: &Arc<Replicas>,
    id: &str,
    resource: Resource<'_>,
    request: Request,
) -> Result<Response, HttpError> {
    let (service, (mut parts, body)) = (replicas.service(), request.into_parts());
    let id = decoded(id).and_then(|id| id.parse::<DocumentId>().map_err(HttpError::bad_request));
    if resource == Resource::Events {
        return events::follow(replicas.clone(), id, parts).await;
    }
    let (Caller(claims), id) = (Caller::from_request_parts(&mut parts, service).await?, id?);
    let is_content = matches!(
        resource,
        Resource::Values(_)
            | Resource::Content
            | Resource::Picture(_)
            | Resource::Excerpt(_)
            | Resource::Conflicts
            | Resource::Charts
            | Resource::Chart(_)
    );
    match resource {
        Resource::Comments if parts.method.is_safe() => {
            return comments::list(replicas, &claims, &id, &parts).await;
        }
        Resource::Comments => return comments::change(replicas, &claims, &id, &parts, body).await,
        _ => {}
    }
    let role = if parts.method.is_safe() && is_content { Role::Read } else { Role::Write };
    service.auth.allow(&claims, &id, role).await?;
    let asked = excerpts::Asked { replicas, claims: &claims, id: &id, parts: &parts };
    match resource {
        Resource::Excerpt(range) => {
            return excerpts::cells(asked, RangePath { range: decoded(range)? }).await;
        }
        Resource::Content if role == Role::Read => return read_content(replicas, &claims, &id, &parts).await,
        Resource::Conflicts => return super::conflicts::list(asked).await,
        Resource::Charts => return excerpts::charts(asked).await,
        Resource::Chart(chart) => return excerpts::chart(asked, ChartPath { chart: decoded(chart)? }).await,
        Resource::Pictures => return pictures::add(service, &claims, &id, body).await,
        Resource::Picture(name) => return pictures::read(service, &id, PicturePath { name }).await,
        Resource::Versions if parts.method.is_safe() => {
            return versions::list(service, &claims, &id, &parts).await;
        }
        Resource::Versions => return versions::name(service, &claims, &id, &parts, body).await,
        Resource::Version(version) => {
            return versions::read(replicas, &claims, &id, VersionPath { version }, &parts).await;
        }
        Resource::Restore(version) => {
            return versions::restore(replicas, &claims, &id, VersionPath { version }, &parts).await;
        }
        Resource::Changes(version) => {
            return versions::changes(service, &claims, &id, VersionPath { version }, &parts).await;
        }
        Resource::Revert => return versions::revert(replicas, &claims, &id, &parts, body).await,
        _ => {}
    }
    let (mut sent, mut _place) = (bytes::Bytes::new(), None);
    let (task, locale) = if let (Role::Read, Resource::Values(range)) = (role, resource) {
        read_values(RangePath { range: decoded(range)? }, &parts)?
    } else {
        let bytes_max = if resource == Resource::Content { FILE_BYTES_MAX } else { PROGRAM_JSON_BYTES_MAX };
        let length = text(&parts.headers, CONTENT_LENGTH.as_str())?.and_then(|length| length.parse().ok());
        if length.is_none_or(|length: usize| length > HTTP_BODY_BYTES_MAX) {
            // Long bodies that wait for their turn could take all memory.
            _place = Some(service.files.take(claims.holder()).await);
        }
        let too_long =
            |_| HttpError::too_large(format!("the body was cut off, or has more than {bytes_max} bytes"));
        let body = to_bytes(body, bytes_max).await.map_err(too_long)?;
        // The right may have ended while the body came.
        service.auth.allow(&claims, &id, role).await?;
        sent = body.clone();
        match resource {
            Resource::Values(range) => write_values(RangePath { range: decoded(range)? }, &parts, &body)?,
            Resource::Rows => append_rows(&parts, &body)?,
            Resource::Edits => edit(&parts, &body)?,
            _ => write_content(&parts, body)?,
        }
    };
    let call = Conditions::of(&parts)?.on(Call::new(&claims, locale.as_deref(), task)?, &parts, &sent)?;
    Ok(response(replicas.call(&id, call).await?))
}

/// Reads cells.
#[utoipa::path(get, path = "/documents/{id}/values/{range}", tag = "content", params(DocumentPath, RangePath, ReadValues),
    responses((status = 200, description = "The cells.", body = RangeValues)))]
fn read_values(RangePath { range }: RangePath, parts: &Parts) -> Asked {
    let ReadValues { rendering, locale } = Query::try_from_uri(&parts.uri)?.0;
    Ok((Task::Read(Read::Values(range, rendering)), locale))
}

/// Reads the whole document.
#[utoipa::path(get, path = "/documents/{id}/content", tag = "content", params(DocumentPath, ReadContent),
    responses((status = 200, description = "The document.", content(
        (String = "text/plain"), (String = "text/markdown"), (String = "text/html"), (String = "text/csv"),
        (String = "text/tab-separated-values"), (Object = "application/json"), (Binary = "application/vnd.yjs.update"),
        (Binary = "application/zip"), (Binary = "application/vnd.openxmlformats-officedocument.wordprocessingml.document"),
        (Binary = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet")))))]
async fn read_content(
    replicas: &Replicas,
    claims: &Claims,
    id: &DocumentId,
    parts: &Parts,
) -> Result<Response, HttpError> {
    let (formats, ReadContent { sheet, locale, .. }) = content_wanted(parts)?;
    let call = Call::new(claims, None, Task::Read(Read::Content(formats, sheet)))?;
    let Answer { revision, body } = replicas.call(id, Conditions::of(parts)?.on(call, parts, &[])?).await?;
    Ok((etag(revision), export::respond(replicas, claims, id, body, locale.as_deref(), None).await?)
        .into_response())
}

/// Returns the acceptable formats, best first, and the query.
pub(crate) fn content_wanted(parts: &Parts) -> Result<(Vec<Format>, ReadContent), HttpError> {
    let query: ReadContent = Query::try_from_uri(&parts.uri)?.0;
    let accept = text(&parts.headers, ACCEPT.as_str())?.unwrap_or("*/*");
    Ok((query.format.map_or_else(|| accepted(accept), |one| vec![one]), query))
}

/// Writes cells, from the first cell of the range on.
#[utoipa::path(put, path = "/documents/{id}/values/{range}", tag = "content", params(DocumentPath, RangePath, Writing, Conditions),
    request_body = NewValues, responses((status = 200, description = "They are saved.", body = CommandResult)))]
fn write_values(RangePath { range }: RangePath, parts: &Parts, body: &[u8]) -> Asked {
    write_json(parts, body, |json| Write::Values(range, json))
}

/// Appends rows below the last row with content.
#[utoipa::path(post, path = "/documents/{id}/rows", tag = "content", params(DocumentPath, Writing, Conditions),
    request_body = NewRows, responses((status = 200, description = "They are saved.", body = CommandResult)))]
fn append_rows(parts: &Parts, body: &[u8]) -> Asked {
    write_json(parts, body, Write::Rows)
}

/// Carries out commands of the editor: all of them, or none.
#[utoipa::path(post, path = "/documents/{id}/edits", tag = "content", params(DocumentPath, Writing, Conditions),
    request_body(content = Vec<AnyCommand>, example = json!([{"do": "type", "at": "B2", "text": "=A2*2"}])),
    responses((status = 200, description = "The edit is saved.", body = CommandResults)))]
fn edit(parts: &Parts, body: &[u8]) -> Asked {
    write_json(parts, body, Write::Commands)
}

/// Replaces the content. A text is merged as a difference, and a Yjs update is applied.
#[utoipa::path(put, path = "/documents/{id}/content", tag = "content", params(DocumentPath, WriteContent, Conditions),
    request_body(content(
        (String = "text/plain"), (String = "text/markdown"), (String = "text/csv"), (String = "text/tab-separated-values"),
        (Binary = "application/vnd.yjs.update"),
        (Binary = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"))),
    responses((status = 200, description = "It is saved.", body = Replaced)))]
fn write_content(parts: &Parts, body: bytes::Bytes) -> Asked {
    let WriteContent { sheet, locale } = Query::try_from_uri(&parts.uri)?.0;
    Ok((Task::Write(Write::Content(content_type(&parts.headers)?, body, sheet)), locale))
}

/// `curl -d` calls every body a form, so JSON is read whatever its type. Pages of other origins are kept out
/// by `origin::guard`.
fn write_json(parts: &Parts, body: &[u8], write: impl FnOnce(Value) -> Write) -> Asked {
    let Writing { locale } = Query::try_from_uri(&parts.uri)?.0;
    let json = serde_json::from_slice(body)
        .map_err(|error| HttpError::bad_request(format!("the body is not JSON: {error}")))?;
    Ok((Task::Write(write(json)), locale))
}

/// Responds with the JSON result of a call.
pub(crate) fn response(answer: Answer) -> Response {
    (etag(answer.revision), [(CACHE_CONTROL, "no-store")], Json(answer.into_json())).into_response()
}

fn etag(revision: u64) -> [(HeaderName, String); 1] {
    [(ETAG, format!("\"{revision:016x}\""))]
}

/// Returns the formats that `Accept` takes, the best first (RFC 9110, 12.5.1).
fn accepted(accept: &str) -> Vec<Format> {
    let quality = |format: Format| {
        let ranges = accept.split(',').filter_map(|range| {
            let mut parts = range.split(';').map(str::trim);
            let name = parts.next()?.to_ascii_lowercase();
            let fits = name == "*/*"
                || format_named(&name) == Some(format)
                || name
                    .strip_suffix("/*")
                    .is_some_and(|kind| format.media_type().split('/').next() == Some(kind));
            let quality: f32 = parts.find_map(|part| part.strip_prefix("q=")?.parse().ok()).unwrap_or(1.0);
            fits.then_some((name.matches('*').count(), quality))
        });
        // The most exact range counts, and among equals a format that was named comes first.
        ranges.min_by_key(|(stars, _)| *stars).map(|(stars, quality)| (-(quality * 1e3) as i32, stars))
    };
    let mut formats: Vec<_> =
        Format::ALL.into_iter().filter_map(|format| Some((quality(format)?, format))).collect();
    formats.sort_by_key(|(rank, _)| *rank);
    formats.into_iter().filter(|((quality, _), _)| *quality < 0).map(|(_, format)| format).collect()
}

fn format_named(media_type: &str) -> Option<Format> {
    let known = Format::ALL.into_iter().find(|format| format.media_type() == media_type);
    known.or((media_type == "application/octet-stream").then_some(Format::Yjs))
}

fn content_type(headers: &HeaderMap) -> Result<Format, HttpError> {
    let header = text(headers, CONTENT_TYPE.as_str())?.unwrap_or_default().to_ascii_lowercase();
    let mut parts = header.split(';').map(str::trim);
    let format = parts.next().and_then(format_named);
    let is_utf8 =
        parts.filter_map(|part| part.strip_prefix("charset=")).all(|name| name.trim_matches('"') == "utf-8");
    format.filter(|_| is_utf8).ok_or_else(|| {
        let words = "name the format in Content-Type, such as text/markdown or text/csv, in UTF-8";
        Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "format", words).into()
    })
}

/// Returns the revisions that `If-Match` names. A tag that this service cannot have made matches nothing.
fn revisions(if_match: Option<&str>) -> Option<Vec<u64>> {
    // A proxy that compresses makes tags weak.
    let revision =
        |tag: &str| u64::from_str_radix(tag.trim().trim_start_matches("W/").trim_matches('"'), 16).ok();
    if_match.filter(|tags| tags.trim() != "*").map(|tags| tags.split(',').filter_map(revision).collect())
}

fn text<'h>(headers: &'h HeaderMap, name: &str) -> Result<Option<&'h str>, HttpError> {
    let value = headers.get(name).map(HeaderValue::to_str).transpose();
    value.map_err(|_| HttpError::bad_request(format!("the header {name} is not ASCII")))
}

fn decoded(segment: &str) -> Result<String, HttpError> {
    let text = percent_decode_str(segment).decode_utf8();
    Ok(text.map_err(|_| HttpError::bad_request("the address is not UTF-8"))?.into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_come_in_the_order_of_the_clients_wishes() {
        assert_eq!(accepted("*/*"), Format::ALL);
        assert_eq!(
            accepted("application/json, text/plain, */*")[..3],
            [Format::Text, Format::Json, Format::Csv]
        );
        assert_eq!(accepted("text/csv;q=0.5, Text/Markdown"), [Format::Markdown, Format::Csv]);
        assert_eq!(accepted("text/*, text/plain;q=0")[0], Format::Csv);
        assert_eq!(accepted("image/png"), []);
    }
}
