//! HTTP routing.

use std::sync::Arc;

use hyper::StatusCode;
use hyper::body::Incoming;
use hyper::header::ALLOW;
use percent_encoding::percent_decode_str;
use rustidocs_runtime::task;

use super::access::{self, RequiredCredential};
use super::exchange::{HttpError, RequestContext, Result, TEXT, response};
#[cfg(feature = "profiling")]
use super::profiles::handle as profile;
use super::{invalidations, keys, metrics};
use crate::node::Node;

const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// Handles a request. The body is read only after authentication.
pub(super) async fn handle(exchange: &RequestContext, body: Incoming) -> Result {
    let (path, method) = (exchange.head.uri.path(), exchange.head.method.as_str());
    let needs = match path {
        "/livez" | "/healthz" => RequiredCredential::Nothing,
        "/metrics" => RequiredCredential::MetricsToken,
        _ => RequiredCredential::Password,
    };
    access::check(exchange, needs)?;
    if let Some(key) = path.strip_prefix("/keys/") {
        return handle_key(exchange, &percent_decode_str(key).collect::<Vec<u8>>(), body).await;
    }
    if let Some(id) = path.strip_prefix("/invalidations/") {
        return match method {
            "GET" | "HEAD" => invalidations::status(exchange, id).await,
            "DELETE" => invalidations::cancel(exchange, id).await,
            _ => Err(method_not_allowed("GET, HEAD, DELETE")),
        };
    }
    if let Some(name) = path.strip_prefix("/debug/pprof/") {
        access::check_command(exchange, "debug")?;
        return if method == "GET" { profile(exchange, name).await } else { Err(method_not_allowed("GET")) };
    }
    // An image on a web page triggers a GET request that may have no header identifying its origin. Only a
    // password distinguishes that request from one sent by an API client.
    let may_write = method == "POST" || method == "GET" && exchange.has_password;
    match (path, method) {
        ("/livez", "GET" | "HEAD") => Ok(response(StatusCode::OK, TEXT, "ok\n")),
        ("/healthz", "GET" | "HEAD") => health(&exchange.node),
        ("/metrics", "GET" | "HEAD") => scrape(&exchange.node).await,
        ("/get", "GET" | "HEAD") => {
            let query = exchange.query(&["key", "consistency"])?;
            keys::get(exchange, &query, query.required("key")?).await
        }
        ("/invalidations", "POST") => invalidations::start(exchange).await,
        ("/set", _) if may_write => set(exchange, body).await,
        ("/join", _) if may_write => join(exchange).await,
        ("/livez" | "/healthz" | "/metrics" | "/get", _) => Err(method_not_allowed("GET, HEAD")),
        ("/set" | "/join" | "/invalidations", _) => Err(method_not_allowed("POST")),
        _ => Err(HttpError::new(StatusCode::NOT_FOUND, "Path not found. Use /keys/KEY to access keys.")),
    }
}

fn method_not_allowed(methods: &'static str) -> HttpError {
    HttpError::new(StatusCode::METHOD_NOT_ALLOWED, format!("This endpoint only supports {methods}."))
        .with_header(ALLOW, methods)
}

/// `/keys/{key}`
async fn handle_key(exchange: &RequestContext, key: &[u8], body: Incoming) -> Result {
    match exchange.head.method.as_str() {
        "GET" | "HEAD" => keys::get(exchange, &exchange.query(&["consistency"])?, key).await,
        "PUT" => {
            let query = exchange.query(&["ttl", "consistency"])?;
            keys::put(exchange, &query, key, &keys::read_value(exchange, body).await?).await
        }
        "DELETE" => keys::delete(exchange, &exchange.query(&["consistency"])?, key).await,
        _ => Err(method_not_allowed("GET, HEAD, PUT, DELETE")),
    }
}

/// `/set?key=…&value=…`. The value can also be sent as the body.
async fn set(exchange: &RequestContext, body: Incoming) -> Result {
    let query = exchange.query(&["key", "value", "ttl", "consistency"])?;
    let (key, body) = (query.required("key")?, keys::read_value(exchange, body).await?);
    match (query.get("value"), body.is_empty()) {
        (Some(value), true) => keys::put(exchange, &query, key, value).await,
        (None, false) => keys::put(exchange, &query, key, &body).await,
        _ => Err(HttpError::bad_request(
            "Send the value either in the 'value' parameter or in the request body.",
        )),
    }
}

/// `/join?addr=host:port`: CLUSTER MEET.
async fn join(exchange: &RequestContext) -> Result {
    let query = exchange.query(&["addr"])?;
    let address = String::from_utf8_lossy(query.required("addr")?);
    let (host, port) =
        address.rsplit_once(':').ok_or_else(|| HttpError::bad_request("The address must be IP:PORT."))?;
    let host = host.trim_matches(['[', ']']);
    exchange.run(&query, &[b"CLUSTER", b"MEET", host.as_bytes(), port.as_bytes()]).await?;
    Ok(response(StatusCode::ACCEPTED, TEXT, "Handshake started. Run CLUSTER NODES to check the result.\n"))
}

/// Handles `/healthz`. This endpoint requires no authentication, so it does not reveal any details.
fn health(node: &Node) -> Result {
    let reason = match () {
        () if node.replication.is_partial() => "The node is still syncing.",
        () if node.log.check().is_err() => "The log cannot be written.",
        () if node.log.is_damaged() => "A log file is damaged.",
        () if !node.view.is_up() => "The cluster is down.",
        () => return Ok(response(StatusCode::OK, TEXT, "ok\n")),
    };
    Err(HttpError::new(StatusCode::SERVICE_UNAVAILABLE, reason))
}

/// `/metrics`
async fn scrape(node: &Arc<Node>) -> Result {
    let node = Arc::clone(node);
    // Querying free space may block on the disk.
    match task::spawn_blocking(move || metrics::render(node)).await {
        Ok(Ok(text)) => Ok(response(StatusCode::OK, OPEN_METRICS, text)),
        _ => Err(HttpError::new(StatusCode::INTERNAL_SERVER_ERROR, "The metrics could not be collected.")),
    }
}

#[cfg(not(feature = "profiling"))]
async fn profile(_: &RequestContext, _: &str) -> Result {
    Err(HttpError::new(StatusCode::NOT_IMPLEMENTED, "This node was built without the 'profiling' feature."))
}
