//! Gives each request an id and a span, and records its outcome in the log and in the metrics.
//!
//! A request is described by its route, such as `/api/v1/documents/{id}`, and never by its URL or headers,
//! which can contain tokens.

use std::sync::Arc;

use axum::Router;
use axum::extract::{MatchedPath, Request, State};
use axum::http::{HeaderName, HeaderValue};
use axum::middleware::{Next, from_fn_with_state, map_request};
use axum::response::Response;
use rustidocs_runtime::rng::random_id;
use rustidocs_runtime::time::Instant;
use tower_http::request_id::{MakeRequestId, PropagateRequestIdLayer, RequestId, SetRequestIdLayer};
use tower_http::trace::TraceLayer;
use tracing::Span;

use crate::runtime::metrics::Metrics;

const REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");

/// Maximum length of a request id that a client or proxy provides.
const REQUEST_ID_BYTES_MAX: usize = 64;

/// The route name for requests that match no route.
const UNMATCHED: &str = "unmatched";

/// Wraps all routes of a router, including its fallback.
pub fn add_layers(router: Router, metrics: Arc<Metrics>) -> Router {
    // `record` writes the only log line.
    let trace = TraceLayer::new_for_http()
        .make_span_with(request_span)
        .on_request(())
        .on_response(())
        .on_eos(())
        .on_failure(());
    let set_id = SetRequestIdLayer::new(REQUEST_ID, RandomRequestId);
    let return_id = PropagateRequestIdLayer::new(REQUEST_ID);

    router
        .layer(from_fn_with_state(metrics, record))
        .layer((set_id, return_id, trace))
        .layer(map_request(discard_invalid_id))
}

/// Generates ids with the runtime's random numbers, which the simulation can replay.
#[derive(Clone)]
struct RandomRequestId;

impl MakeRequestId for RandomRequestId {
    fn make_request_id<B>(&mut self, _: &Request<B>) -> Option<RequestId> {
        HeaderValue::try_from(random_id()).ok().map(RequestId::new)
    }
}

/// Removes a client's request id if it could flood the log or imitate other fields in it.
async fn discard_invalid_id(mut request: Request) -> Request {
    let is_valid = |id: &HeaderValue| {
        (1..=REQUEST_ID_BYTES_MAX).contains(&id.len())
            && id.as_bytes().iter().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(byte))
    };
    if !request.headers().get(REQUEST_ID).is_some_and(is_valid) {
        request.headers_mut().remove(REQUEST_ID);
    }
    request
}

/// Creates a request's span. Its level is `warn`, so that a server error is logged with the id even if
/// informational messages are turned off.
fn request_span(request: &Request) -> Span {
    let id = request.headers().get(REQUEST_ID).and_then(|id| id.to_str().ok()).unwrap_or_default();
    tracing::warn_span!("request", %id, method = %request.method(), route = %route_name(request))
}

async fn record(State(metrics): State<Arc<Metrics>>, request: Request, next: Next) -> Response {
    let route = route_name(&request).to_owned();
    let started_at = Instant::now();
    let response = next.run(request).await;

    let duration = started_at.elapsed();
    let status = response.status().as_u16();
    metrics.http.observe(route, status, duration);
    if response.status().is_server_error() {
        tracing::warn!(status, ?duration, "request failed");
    } else {
        tracing::debug!(status, ?duration, "request completed");
    }
    response
}

fn route_name(request: &Request) -> &str {
    request.extensions().get::<MatchedPath>().map_or(UNMATCHED, MatchedPath::as_str)
}
