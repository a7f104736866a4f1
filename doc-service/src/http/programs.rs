//! `/documents/{id}/values/{range}`, `…/rows`, `…/edits` and `…/content`: programs read and write.
//!
//! The id in `/documents/{*id}` may have slashes, so the router cannot tell these addresses from it. They are
//! taken out before, and a slash in their id is `%2F`.

use std::sync::Arc;

use axum::Json;
use axum::body::to_bytes;
use axum::extract::{FromRequestParts, Query, Request, State};
use axum::http::header::{
    ACCEPT, ALLOW, CACHE_CONTROL, CONTENT_LENGTH, CONTENT_SECURITY_POLICY, CONTENT_TYPE, ETAG, IF_MATCH, VARY,
};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use percent_encoding::percent_decode_str;
use serde::Deserialize;
use serde_json::json;
use sha1::{Digest, Sha1};
use shared::limits::{
    FILE_BYTES_MAX, HTTP_BODY_BYTES_MAX, IDEMPOTENCY_KEY_BYTES_MAX, PROGRAM_JSON_BYTES_MAX,
};
use shared::names::DocumentId;

use super::files::NOT_KEPT;
use super::{Caller, HttpError};
use crate::auth::Role;
use crate::program::call::{self, Body, Format, Idempotency, NAMELESS, Read, Rendering, Task, Write};
use crate::program::{Answer, Call, Problem, Programs};

/// The part of a document that an address names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Resource<'a> {
    /// With the range, still percent-encoded.
    Values(&'a str),
    Rows,
    Edits,
    Content,
}

/// Query of a read of values.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct ReadValues {
    #[serde(default, rename = "as")]
    rendering: Rendering,
    locale: Option<String>,
}

/// Query of a read of the content.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct ReadContent {
    #[serde(rename = "as")]
    format: Option<Format>,
    sheet: Option<String>,
}

/// Query of a write. Only content takes a sheet here.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Writing {
    sheet: Option<String>,
    locale: Option<String>,
}

/// Answers the requests for these addresses, and lets all others pass.
pub async fn intercept(State(programs): State<Arc<Programs>>, request: Request, next: Next) -> Response {
    let uri = request.uri().clone();
    // These belong to a document whose own name ends in such a way, as `notes/content` does.
    let has_format =
        uri.query().is_some_and(|query| query.split('&').any(|part| part.starts_with("format=")));
    let is_other = has_format || [Method::PATCH, Method::DELETE].contains(request.method());
    match resource(uri.path()).filter(|_| !is_other) {
        Some((_, resource)) if !resource.methods().split(", ").any(|it| it == request.method()) => {
            let refusal = HttpError::method_not_allowed(format!("this address takes {}", resource.methods()));
            ([(ALLOW, resource.methods())], refusal).into_response()
        }
        // Without this header, the router would name the methods of `/documents/{*id}`.
        Some((id, resource)) => {
            ([(ALLOW, resource.methods())], answer(&programs, id, resource, request).await).into_response()
        }
        None => next.run(request).await,
    }
}

/// Returns true for the address of a whole file, which may take longer than other requests.
pub(super) fn is_content(path: &str) -> bool {
    matches!(resource(path), Some((_, Resource::Content)))
}

fn resource(path: &str) -> Option<(&str, Resource<'_>)> {
    let (id, rest) = path.strip_prefix("/documents/")?.split_once('/')?;
    let resource = match rest {
        "rows" => Resource::Rows,
        "edits" => Resource::Edits,
        "content" => Resource::Content,
        _ => Resource::Values(rest.strip_prefix("values/")?),
    };
    Some((id, resource))
}

impl Resource<'_> {
    fn methods(self) -> &'static str {
        match self {
            Resource::Values(_) | Resource::Content => "GET, HEAD, PUT",
            Resource::Rows | Resource::Edits => "POST",
        }
    }
}

async fn answer(
    programs: &Programs,
    id: &str,
    resource: Resource<'_>,
    request: Request,
) -> Result<Response, HttpError> {
    let (service, (mut parts, body)) = (programs.service(), request.into_parts());
    let Caller(claims) = Caller::from_request_parts(&mut parts, service).await?;
    let id: DocumentId = decoded(id)?.parse().map_err(HttpError::bad_request)?;
    let role = if parts.method.is_safe() { Role::Read } else { Role::Write };
    service.auth.allow(&claims, &id, role).await?;
    let (mut idempotency, mut _place) = (None, None);
    let (task, locale) = if role == Role::Read {
        read(resource, &parts)?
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
        idempotency = idempotency_of(&parts, &body)?;
        write(resource, &parts, body)?
    };
    let identity = claims.identity.as_ref();
    let call = Call {
        name: identity.and_then(|it| it.name.clone().or(it.id.clone())).unwrap_or(NAMELESS.to_owned()),
        holder: claims.holder(),
        locale: call::locale(locale.as_deref())?,
        if_match: if_match(&parts.headers)?,
        idempotency,
        task,
    };
    Ok(response(programs.call(&id, call).await?))
}

/// Returns a read, and the name of its locale.
fn read(resource: Resource<'_>, parts: &Parts) -> Result<(Task, Option<String>), HttpError> {
    if let Resource::Values(range) = resource {
        let ReadValues { rendering, locale } = Query::try_from_uri(&parts.uri)?.0;
        return Ok((Task::Read(Read::Values(decoded(range)?, rendering)), locale));
    }
    let ReadContent { format, sheet } = Query::try_from_uri(&parts.uri)?.0;
    let accept = text(&parts.headers, ACCEPT.as_str())?.unwrap_or("*/*");
    Ok((Task::Read(Read::Content(format.map_or_else(|| accepted(accept), |one| vec![one]), sheet)), None))
}

/// Returns a write, and the name of its locale.
fn write(
    resource: Resource<'_>,
    parts: &Parts,
    body: bytes::Bytes,
) -> Result<(Task, Option<String>), HttpError> {
    let Writing { sheet, locale } = Query::try_from_uri(&parts.uri)?.0;
    // `curl -d` calls every body a form, so JSON is read whatever its type. Pages of other origins are kept
    // out by `origin::guard`.
    let json = || {
        serde_json::from_slice(&body)
            .map_err(|error| HttpError::bad_request(format!("the body is not JSON: {error}")))
    };
    let write = match resource {
        Resource::Content => Write::Content(content_type(&parts.headers)?, body, sheet),
        _ if sheet.is_some() => {
            return Err(HttpError::bad_request("name the sheet in the range, or in the body"));
        }
        Resource::Values(range) => Write::Values(decoded(range)?, json()?),
        Resource::Rows => Write::Rows(json()?),
        Resource::Edits => Write::Commands(json()?),
    };
    Ok((Task::Write(write), locale))
}

fn response(Answer { revision, body }: Answer) -> Response {
    let mut response = match body {
        Body::Json(json) => Json(json).into_response(),
        Body::Content(format, bytes, losses) => {
            let charset = if format.media_type().starts_with("text/") { "; charset=utf-8" } else { "" };
            let headers = [(VARY, "accept"), (CONTENT_SECURITY_POLICY, "sandbox; default-src 'none'")];
            let mut response =
                ([(CONTENT_TYPE, format!("{}{charset}", format.media_type()))], headers, bytes)
                    .into_response();
            let not_kept = json!(losses).to_string().parse().ok().filter(|_| !losses.is_empty());
            not_kept.into_iter().for_each(|losses| _ = response.headers_mut().insert(NOT_KEPT, losses));
            response
        }
    };
    response.headers_mut().extend(format!("\"{revision:016x}\"").parse().ok().map(|tag| (ETAG, tag)));
    response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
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
fn if_match(headers: &HeaderMap) -> Result<Option<Vec<u64>>, HttpError> {
    // A proxy that compresses makes tags weak.
    let revision =
        |tag: &str| u64::from_str_radix(tag.trim().trim_start_matches("W/").trim_matches('"'), 16).ok();
    let tags = text(headers, IF_MATCH.as_str())?.filter(|tags| tags.trim() != "*");
    Ok(tags.map(|tags| tags.split(',').filter_map(revision).collect()))
}

fn idempotency_of(parts: &Parts, body: &[u8]) -> Result<Option<Idempotency>, HttpError> {
    let Some(key) = text(&parts.headers, "idempotency-key")? else { return Ok(None) };
    if !(1..=IDEMPOTENCY_KEY_BYTES_MAX).contains(&key.len()) {
        return Err(HttpError::bad_request(format!(
            "an Idempotency-Key has 1 to {IDEMPOTENCY_KEY_BYTES_MAX} bytes"
        )));
    }
    let address = parts.uri.path_and_query().map_or("", |address| address.as_str());
    let digest = Sha1::new().chain_update(address).chain_update("\n").chain_update(body).finalize();
    Ok(Some(Idempotency { key: key.to_owned(), digest: format!("{digest:x}") }))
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
