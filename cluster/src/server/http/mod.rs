//! The HTTP port (`http-port`): keys, health and metrics for applications without a Redis client.
//!
//! Key requests run as commands through a [`LocalClient`](super::local_client::LocalClient), so no key logic
//! is duplicated here. Routing is a plain `match` on top of hyper, because keys are bytes and axum's
//! extractors require UTF-8.
//!
//! # Layout
//!
//! - [`routes`]: paths and methods. [`access`]: passwords, protected mode, and cross-site requests.
//! - [`exchange`]: a request, its parameters and errors. [`keys`]: reads and writes, with ETags.
//! - [`invalidations`]: deletion by pattern. [`metrics`]: `/metrics`. `profiles`: `/debug/pprof/`.

mod access;
mod exchange;
mod invalidations;
mod keys;
mod metrics;
#[cfg(feature = "profiling")]
mod profiles;
mod routes;

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use hyper::body::Incoming;
use hyper::header::{CACHE_CONTROL, HeaderValue, X_CONTENT_TYPE_OPTIONS};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use rustidocs_runtime::net::DetachedStream;
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::limits::{
    HTTP_HEAD_BYTES_MAX, NODE_HTTP_CONNECTIONS_MAX, NODE_HTTP_HEAD_MS_MAX, NODE_HTTP_REQUEST_MS_MAX,
};
use tokio::sync::Notify;

use self::exchange::{HttpError, RequestContext, Response};
use crate::acl::user::DEFAULT;
use crate::node::Node;
use crate::node::stats::Counter;

const REQUEST_TIMEOUT: Duration = Duration::from_millis(NODE_HTTP_REQUEST_MS_MAX);

/// A guard that includes a connection in the open connection count until it is dropped.
struct ConnectionGuard<'n>(&'n Node);

impl Drop for ConnectionGuard<'_> {
    fn drop(&mut self) {
        self.0.stats.http.connections.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Serves a connection until it closes.
pub(super) async fn serve(node: Arc<Node>, stream: DetachedStream, peer: SocketAddr, local: SocketAddr) {
    let others = node.stats.http.connections.fetch_add(1, Ordering::Relaxed);
    let _counted = ConnectionGuard(&node);
    if others >= NODE_HTTP_CONNECTIONS_MAX {
        node.stats.increment(Counter::RejectedConnections, 1);
        return tracing::debug!(%peer, "closing an HTTP connection: connection limit reached");
    }
    let stream = match stream.attach() {
        Ok(stream) => stream,
        Err(error) => return tracing::warn!(%error, "cannot register a connection"),
    };
    let requested = Arc::new(Notify::new());
    let service = service_fn(|request| {
        requested.notify_one();
        respond(Arc::clone(&node), request, peer, local)
    });
    let served = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(Duration::from_millis(NODE_HTTP_HEAD_MS_MAX))
        .max_buf_size(HTTP_HEAD_BYTES_MAX)
        .serve_connection(TokioIo::new(stream), service);
    // hyper has no timeout for a client that does not read its response.
    let stalled = async { while time::timeout(2 * REQUEST_TIMEOUT, requested.notified()).await.is_ok() {} };
    tokio::select! {
        biased;
        ended = served => tracing::trace!(?ended, "HTTP connection closed"),
        () = stalled => tracing::debug!(%peer, "closing an HTTP client that is not reading its response"),
    }
}

async fn respond(
    node: Arc<Node>,
    request: Request<Incoming>,
    peer: SocketAddr,
    local: SocketAddr,
) -> Result<Response, !> {
    let began = Instant::now();
    let (head, body) = request.into_parts();
    let shown = access::authenticated_user(&node, &head.headers, peer);
    let (has_password, user) = (shown.is_some(), shown.unwrap_or_else(|| DEFAULT.to_vec()));
    let exchange = RequestContext { node: Arc::clone(&node), head, peer, local, user, has_password };
    let late = |_| {
        Err(HttpError::new(StatusCode::GATEWAY_TIMEOUT, "The outcome is unknown: the request timed out."))
    };
    let answered = time::timeout(REQUEST_TIMEOUT, routes::handle(&exchange, body)).await.unwrap_or_else(late);
    let mut response = answered.unwrap_or_else(HttpError::into_response);
    let headers = response.headers_mut();
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("private, no-cache"));
    // Browsers must not run a stored value as a script or embed it in another site.
    headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert("cross-origin-resource-policy", HeaderValue::from_static("same-origin"));
    *node.stats.http.responses.lock().entry(response.status().as_u16()).or_default() += 1;
    node.stats.http.durations.observe(1, began.elapsed());
    Ok(response)
}
