//! Ensures that no route ignores `If-Match`, `If-None-Match` or `Idempotency-Key` (RFC 9110, section 13).

use axum::body::Body;
use axum::extract::Request;
use axum::http::header::{ETAG, IF_MATCH, IF_NONE_MATCH};
use axum::http::{HeaderValue, StatusCode};
use axum::middleware::Next;

use super::documents::content::{opaque_tag, supports_write_conditions};
use super::{HttpError, HttpResult};
use crate::replica::calls::Problem;

/// Evaluates the conditions of a read against its `ETag`, and rejects those that a write does not support.
pub(super) async fn enforce(request: Request, next: Next) -> HttpResult {
    if !request.method().is_safe() {
        let names = ["If-None-Match", "If-Match", "Idempotency-Key"];
        let rejected = if supports_write_conditions(request.uri().path()) { &names[..1] } else { &names };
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
    Problem::new(StatusCode::BAD_REQUEST, "unsupported_header", message).into()
}
