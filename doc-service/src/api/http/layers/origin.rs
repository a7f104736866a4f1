//! Rejects requests from disallowed origins, and adds CORS headers for allowed ones.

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
use shared::error_code::ErrorCode;

use crate::api::http::HttpError;
use crate::api::http::caller::identify;
use crate::auth::allowed_origins::{AllowedSender, RequestSource};
use crate::service::Service;

/// How long browsers cache a preflight response, in seconds.
const PREFLIGHT_KEPT_S: &str = "600";

/// Middleware for all routes.
pub async fn check_origin(State(service): State<Arc<Service>>, mut request: Request, next: Next) -> Response {
    let allowed_origins = &service.auth.allowed_origins;
    let headers = request.headers();
    let source = RequestSource {
        host: header_str(headers, &HOST),
        origin: header_str(headers, &ORIGIN),
        site: header_str(headers, &HeaderName::from_static("sec-fetch-site")),
        mode: header_str(headers, &HeaderName::from_static("sec-fetch-mode")),
        has_proxy: [FORWARDED, VIA].iter().any(|name| headers.contains_key(name))
            || ["x-forwarded-for", "x-real-ip"].iter().any(|name| headers.contains_key(*name)),
    };
    let sender = allowed_origins.check(source);
    identify(&mut request, sender == Ok(AllowedSender::Own));
    let headers = request.headers();
    let mut response = match sender {
        Err(stranger) => {
            service.stranger_log.write("rejected a request", &stranger);
            HttpError::new(ErrorCode::ForbiddenOrigin, stranger).into_response()
        }
        Ok(AllowedSender::Own) => next.run(request).await,
        Ok(AllowedSender::Allowed) => {
            let origin = headers.get(ORIGIN).cloned();
            let is_preflight =
                request.method() == Method::OPTIONS && headers.contains_key(ACCESS_CONTROL_REQUEST_METHOD);
            let mut response = if is_preflight { preflight() } else { next.run(request).await };
            response.headers_mut().extend(origin.map(|origin| (ACCESS_CONTROL_ALLOW_ORIGIN, origin)));
            response.headers_mut().insert(
                ACCESS_CONTROL_EXPOSE_HEADERS,
                HeaderValue::from_static("etag, x-not-kept, x-request-id"),
            );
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
            "authorization, content-type, if-match, if-none-match, idempotency-key, last-event-id, \
             mcp-protocol-version, mcp-method, mcp-name, x-request-id",
        ),
        (ACCESS_CONTROL_MAX_AGE, PREFLIGHT_KEPT_S),
    ];
    (StatusCode::NO_CONTENT, headers).into_response()
}

/// Returns a header's value. A value that is not valid text is replaced by a placeholder that matches no host
/// or origin.
fn header_str<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a str> {
    headers.get(name).map(|value| value.to_str().unwrap_or("?"))
}
