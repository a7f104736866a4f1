//! Ensures that no route ignores `If-Match`, `If-None-Match` or `Idempotency-Key` (RFC 9110, section 13).

use axum::body::Body;
use axum::extract::Request;
use axum::http::header::{ETAG, IF_MATCH, IF_NONE_MATCH};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use axum::middleware::Next;
use shared::error_code::ErrorCode;
use utoipa::IntoParams;

use crate::api::http::{HttpError, HttpResult};
use crate::auth::Claims;
use crate::replica::calls::call::Idempotency;
use crate::replica::calls::revision::Revision;
use crate::replica::calls::{ApiCall, CommandEnvelope, Problem};

/// Headers for conditional and idempotent writes.
#[derive(Debug, IntoParams)]
#[into_params(parameter_in = Header)]
pub(crate) struct WriteConditions<'h> {
    /// A revision, such as the `ETag` of an earlier response. The request fails with 412 if the document has
    /// been edited since then.
    #[param(rename = "If-Match", nullable = false)]
    if_match: Option<&'h str>,
    /// An arbitrary string. Repeated requests with the same key are applied only once.
    #[param(rename = "Idempotency-Key", nullable = false, min_length = 1, max_length = 255)]
    idempotency_key: Option<&'h str>,
}

impl<'h> WriteConditions<'h> {
    pub(crate) fn from_parts(parts: &'h Parts) -> HttpResult<WriteConditions<'h>> {
        let (if_match, idempotency_key) =
            (header_str(&parts.headers, IF_MATCH.as_str())?, header_str(&parts.headers, "idempotency-key")?);
        Ok(WriteConditions { if_match, idempotency_key })
    }

    /// Returns the call for an envelope. The headers are another way to set its conditions.
    pub(crate) fn call_for(self, mut envelope: CommandEnvelope, claims: &Claims) -> Result<ApiCall, Problem> {
        let given_twice = |field: &str| {
            Problem::invalid(format!("set either `{field}` or its header, not both"))
                .with_pointer(&format!("/{field}"))
        };
        if self.if_match.is_some() && envelope.if_match.is_some() {
            return Err(given_twice("if_match"));
        }
        if let Some(key) = self.idempotency_key
            && envelope.idempotency_key.replace(key.to_owned()).is_some()
        {
            return Err(given_twice("idempotency_key"));
        }

        let mut call = envelope.into_call(claims)?;
        if self.if_match.is_some() {
            call.options.if_match = if_match_revisions(self.if_match);
        }
        Ok(call)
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

/// Evaluates the conditions of a read against its `ETag`, and rejects those that a write does not support.
pub(super) async fn enforce(request: Request, next: Next, is_conditional: bool) -> HttpResult {
    if !request.method().is_safe() {
        let names = ["If-None-Match", "If-Match", "Idempotency-Key"];
        let rejected = if is_conditional { &names[..1] } else { &names };
        return match rejected.iter().find(|name| request.headers().contains_key(**name)) {
            Some(name) => Err(unsupported(name)),
            None => Ok(next.run(request).await),
        };
    }
    let [wanted, unwanted] = [IF_MATCH, IF_NONE_MATCH].map(|name| request.headers().get(name).cloned());
    let mut response = next.run(request).await;
    if !response.status().is_success() {
        return Ok(response);
    }
    let tag = response.headers().get(ETAG).and_then(|tag| tag.to_str().ok());
    let is_tag = |it: &str| Some(opaque_tag(it)) == tag.map(opaque_tag);
    let matches = |tags: HeaderValue| tags == "*" || tags.to_str().is_ok_and(|it| it.split(',').any(is_tag));
    if !wanted.is_none_or(matches) {
        return Err(if tag.is_some() {
            Problem::precondition_failed().into()
        } else {
            unsupported("If-Match")
        });
    }
    if unwanted.is_some_and(matches) {
        *response.status_mut() = StatusCode::NOT_MODIFIED;
        *response.body_mut() = Body::empty();
    }
    Ok(response)
}

fn unsupported(name: &str) -> HttpError {
    let message = format!("this endpoint does not support the {name} header, so nothing was changed");
    HttpError::new(ErrorCode::UnsupportedHeader, message)
}

/// Returns the `ETag` header for a revision.
pub(crate) fn etag(revision: u64) -> [(HeaderName, String); 1] {
    [(ETAG, format!("\"{}\"", Revision::State(revision)))]
}

/// Returns the revisions listed in `If-Match`. An ETag that is not in this service's format never matches.
fn if_match_revisions(if_match: Option<&str>) -> Option<Vec<Revision>> {
    if_match
        .filter(|tags| tags.trim() != "*")
        .map(|tags| tags.split(',').filter_map(parse_revision).collect())
}

/// Parses a revision, with or without the quotes of an ETag.
pub(crate) fn parse_revision(tag: &str) -> Option<Revision> {
    opaque_tag(tag).parse().ok()
}

/// Strips an ETag's quotes and weak prefix. Proxies that compress responses turn strong ETags into weak ones.
fn opaque_tag(tag: &str) -> &str {
    tag.trim().trim_start_matches("W/").trim_matches('"')
}

/// Returns a header's value, which must be ASCII.
pub(crate) fn header_str<'h>(headers: &'h HeaderMap, name: &str) -> HttpResult<Option<&'h str>> {
    let value = headers.get(name).map(HeaderValue::to_str).transpose();
    value.map_err(|_| HttpError::bad_request(format!("the {name} header must be ASCII")))
}
