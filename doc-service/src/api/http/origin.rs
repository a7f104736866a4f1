//! Refuses requests of pages that may not use the service, and writes CORS headers for those that may.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::header::{
    ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN,
    ACCESS_CONTROL_EXPOSE_HEADERS, ACCESS_CONTROL_MAX_AGE, ACCESS_CONTROL_REQUEST_METHOD, FORWARDED, HOST,
    ORIGIN, VARY, VIA,
};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

use super::HttpError;
use super::caller::identify;
use crate::auth::allowed_origins::{Sender, Source};
use crate::service::Service;

/// Time for which a browser remembers the answer to a preflight request, seconds.
const PREFLIGHT_KEPT_S: &str = "600";

/// Stands before all routes.
pub async fn guard(State(service): State<Arc<Service>>, mut request: Request, next: Next) -> Response {
    let allowed_origins = &service.auth.allowed_origins;
    let headers = request.headers();
    let source = Source {
        host: text(headers, &HOST),
        origin: text(headers, &ORIGIN),
        site: text(headers, &HeaderName::from_static("sec-fetch-site")),
        mode: text(headers, &HeaderName::from_static("sec-fetch-mode")),
        has_proxy: [FORWARDED, VIA].iter().any(|name| headers.contains_key(name))
            || ["x-forwarded-for", "x-real-ip"].iter().any(|name| headers.contains_key(*name)),
    };
    let sender = allowed_origins.check(source);
    identify(&mut request, sender == Ok(Sender::Own));
    let headers = request.headers();
    let mut response = match sender {
        Err(stranger) => {
            service.stranger_log.write("a request was refused", &stranger);
            HttpError::forbidden(stranger).into_response()
        }
        Ok(Sender::Own) => next.run(request).await,
        Ok(Sender::Allowed) => {
            let origin = headers.get(ORIGIN).cloned();
            let is_preflight =
                request.method() == Method::OPTIONS && headers.contains_key(ACCESS_CONTROL_REQUEST_METHOD);
            let mut response = if is_preflight { preflight() } else { next.run(request).await };
            response.headers_mut().extend(origin.map(|origin| (ACCESS_CONTROL_ALLOW_ORIGIN, origin)));
            response
                .headers_mut()
                .insert(ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static("etag, x-not-kept"));
            response
        }
    };
    if !allowed_origins.origins.is_empty() {
        response.headers_mut().append(VARY, HeaderValue::from_static("origin"));
    }
    response
}

fn preflight() -> Response {
    let headers = [
        (ACCESS_CONTROL_ALLOW_METHODS, "GET, POST, PUT, PATCH, DELETE"),
        (
            ACCESS_CONTROL_ALLOW_HEADERS,
            "authorization, content-type, if-match, idempotency-key, last-event-id",
        ),
        (ACCESS_CONTROL_MAX_AGE, PREFLIGHT_KEPT_S),
    ];
    (StatusCode::NO_CONTENT, headers).into_response()
}

/// The value of a header. A value that is no text is a name that nobody has.
fn text<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a str> {
    headers.get(name).map(|value| value.to_str().unwrap_or("?"))
}
