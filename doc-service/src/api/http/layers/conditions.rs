//! Ensures that no route ignores `If-Match`, `If-None-Match` or `Idempotency-Key` (RFC 9110, section 13), and
//! that every conditional write accepts a `base`.

use axum::body::Body;
use axum::extract::{Query, Request};
use axum::http::header::{ETAG, IF_MATCH, IF_NONE_MATCH};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, Uri};
use axum::middleware::Next;
use serde::Deserialize;
use shared::error_code::ErrorCode;
use utoipa::IntoParams;
use utoipa::openapi::path::{Parameter, ParameterIn};

use crate::api::http::{HttpError, HttpResult};
use crate::auth::Claims;
use crate::replica::calls::call::{Base, Idempotency};
use crate::replica::calls::revision::Revision;
use crate::replica::calls::{ApiCall, CommandEnvelope, Problem};

/// The parameters of conditional and idempotent writes.
#[derive(Debug)]
pub(crate) struct WriteConditions<'h> {
    headers: ConditionHeaders<'h>,
    base: Option<String>,
}

#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct BaseQuery {
    /// The revision that this write is based on, such as an `ETag`, with or without quotes. Edits made since
    /// then are kept, and the request fails if it conflicts with them.
    base: Option<String>,
}

/// A write's URL before `base` was removed from it. Routes reject the query parameters that they do not know.
#[derive(Debug, Clone)]
struct FullUri(Uri);

#[derive(Debug, IntoParams)]
#[into_params(parameter_in = Header)]
struct ConditionHeaders<'h> {
    /// A revision, such as the `ETag` of an earlier response. The request fails with 412 if the document has
    /// been edited since then.
    #[param(rename = "If-Match", nullable = false)]
    if_match: Option<&'h str>,
    /// An arbitrary string. Repeated requests with the same key are applied only once.
    #[param(rename = "Idempotency-Key", nullable = false, min_length = 1, max_length = 255)]
    idempotency_key: Option<&'h str>,
}

impl IntoParams for WriteConditions<'_> {
    fn into_params(_: impl Fn() -> Option<ParameterIn>) -> Vec<Parameter> {
        [BaseQuery::into_params(|| None), ConditionHeaders::into_params(|| None)].concat()
    }
}

impl<'h> WriteConditions<'h> {
    pub(crate) fn from_parts(parts: &'h Parts) -> HttpResult<WriteConditions<'h>> {
        let (if_match, idempotency_key) =
            (header_str(&parts.headers, IF_MATCH.as_str())?, header_str(&parts.headers, "idempotency-key")?);
        let BaseQuery { base } = Query::try_from_uri(full_uri(parts))?.0;
        Ok(WriteConditions { headers: ConditionHeaders { if_match, idempotency_key }, base })
    }

    /// Returns the call for an envelope. The parameters are another way to set its conditions.
    pub(crate) fn call_for(self, mut envelope: CommandEnvelope, claims: &Claims) -> Result<ApiCall, Problem> {
        let given_twice = |field: &str| {
            Problem::invalid(format!("set either `{field}` or its header, not both"))
                .with_pointer(&format!("/{field}"))
        };
        if let Some(base) = &self.base
            && envelope.base.replace(opaque_tag(base).to_owned()).is_some()
        {
            return Err(Problem::invalid("set `base` either in the body or in the URL, not both")
                .with_pointer("/base"));
        }
        if self.headers.if_match.is_some() && envelope.if_match.is_some() {
            return Err(given_twice("if_match"));
        }
        if let Some(key) = self.headers.idempotency_key
            && envelope.idempotency_key.replace(key.to_owned()).is_some()
        {
            return Err(given_twice("idempotency_key"));
        }

        let mut call = envelope.into_call(claims)?;
        if self.headers.if_match.is_some() {
            call.options.if_match = if_match_revisions(self.headers.if_match);
        }
        Ok(call)
    }

    /// Adds the base, the `If-Match` condition and the idempotency key to `call`. The request body is used
    /// to recognize retries.
    pub(crate) fn apply_to(self, mut call: ApiCall, parts: &Parts, body: &[u8]) -> Result<ApiCall, Problem> {
        let address = full_uri(parts).path_and_query().map_or("", |address| address.as_str());
        let idempotency = self.headers.idempotency_key.map(|key| {
            Idempotency::new(key, &[parts.method.as_str().as_bytes(), address.as_bytes(), b"\n", body])
        });
        call.options.if_match = if_match_revisions(self.headers.if_match);
        call.options.idempotency = idempotency.transpose()?;

        let invalid =
            || Problem::invalid("`base` must be a revision, such as the ETag of an earlier response");
        let base = self.base.map(|tag| parse_revision(&tag).ok_or_else(invalid)).transpose()?;
        call.options.base = base.map(Base::new);
        Ok(call)
    }
}

fn full_uri(parts: &Parts) -> &Uri {
    parts.extensions.get::<FullUri>().map_or(&parts.uri, |FullUri(uri)| uri)
}

/// Hides the `base` parameter from the route, and keeps it for [`WriteConditions`].
fn set_base_aside(request: &mut Request) {
    let Some(query) = request.uri().query() else { return };
    let others = Vec::from_iter(query.split('&').filter(|pair| !pair.starts_with("base=")));
    if let Ok(shortened) = format!("{}?{}", request.uri().path(), others.join("&")).parse() {
        let full = std::mem::replace(request.uri_mut(), shortened);
        request.extensions_mut().insert(FullUri(full));
    }
}

/// Evaluates the conditions of a read against its `ETag`, and rejects those that a write does not support.
pub(super) async fn enforce(mut request: Request, next: Next, is_conditional: bool) -> HttpResult {
    if !request.method().is_safe() {
        if is_conditional {
            set_base_aside(&mut request);
        }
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
