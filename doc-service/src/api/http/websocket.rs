//! `/ws/{ID}`: upgrades an HTTP request to a WebSocket that joins a room.
//!
//! Non-WebSocket requests are rejected with an HTTP error. WebSocket requests are instead rejected with a
//! close frame after the upgrade, because browsers hide the HTTP status and y-websocket would reconnect
//! forever.

use std::sync::Arc;

use axum::Extension;
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::extract::ws::{WebSocket, WebSocketUpgrade};
use axum::extract::{Request, State};
use axum::http::HeaderMap;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use rustidocs_runtime::task;
use serde::Deserialize;
use shared::limits::LONG_MESSAGE_BYTES_MAX;
use tracing::Instrument;

use super::caller::{PROTOCOL, bearer_token};
use super::documents::DocumentPath;
use super::query::Switch;
use super::{HttpError, HttpResult, PathParam, QueryParams};
use crate::api::sockets::heartbeat::HeartbeatMode;
use crate::api::sockets::hocuspocus;
use crate::api::sockets::incoming::InboundLimiter;
use crate::api::sockets::socket::{self, ProtocolExtensions, authorize};
use crate::runtime::log::{record_socket_document, socket_span};
use crate::service::Service;

/// Size of the read buffer, in bytes. Every connection has one, and tungstenite zeroes it before each read.
const READ_BUFFER_BYTES: usize = 512;

/// Number of bytes to collect before writing.
const WRITE_BUFFER_BYTES: usize = 16 * 1024;

/// Query parameters. Unknown ones are ignored, because Yjs providers and apps add their own.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct JoinQuery {
    /// `saved=1`: report which of the client's edits are saved.
    saved: Switch,
    /// `access=1`: report the client's access to the document, initially and on every change.
    access: Switch,
    /// `echo=1`: return the client's own edits once they have been published.
    echo: Switch,
    /// `pulse=1`: enables heartbeats.
    pulse: HeartbeatMode,
    /// The creation time of the document that the client has a copy of, in Unix milliseconds.
    copy_created: Option<u64>,
    /// The access token. Passed in the query because browsers cannot set headers on WebSocket requests.
    token: Option<String>,
}

/// Upgrades to a WebSocket that joins the document's room. As y-websocket clients expect, a room is opened
/// even if the document does not exist. In that case, a text document is created on the first save.
///
/// # Errors
///
/// Fails if the request is malformed or is not a WebSocket upgrade.
pub async fn upgrade(
    State(service): State<Arc<Service>>,
    Extension(incoming): Extension<Arc<InboundLimiter>>,
    path: PathParam<DocumentPath>,
    query: QueryParams<JoinQuery>,
    headers: HeaderMap,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> HttpResult {
    let asked = DocumentPath::parse(path).and_then(|id| Ok((id, query?.0)));
    let Ok(upgrade) = upgrade else {
        // For non-WebSocket requests, report an invalid document name first.
        asked?;
        return Err(HttpError::upgrade_required(
            "this endpoint requires a WebSocket connection from a y-websocket client",
        ));
    };
    // Keeping the headers would keep the HTTP read buffer allocated for as long as the socket is open.
    let token = bearer_token(&headers).map(str::to_owned);
    Ok(accept(upgrade, LONG_MESSAGE_BYTES_MAX, incoming, |socket, incoming| async move {
        let (id, query) = match asked {
            Ok(asked) => asked,
            Err(error) => return reject_socket(socket, &service, error).await,
        };
        record_socket_document(&id);
        let extensions = ProtocolExtensions {
            saved: query.saved == Switch::On,
            access: query.access == Switch::On,
            echo: query.echo == Switch::On,
            pulse: query.pulse,
        };
        let token = token.or(query.token);
        let admit = async {
            let authorization = authorize(&service, &incoming, token.as_deref(), id).await?;
            if let Some(created) = query.copy_created {
                socket::check_copy(&service, authorization.document(), created).await?;
            }
            Ok(authorization)
        };
        match Box::pin(admit).await {
            Ok(authorization) => socket::serve(socket, &incoming, service, authorization, extensions).await,
            Err(reason) => socket::reject(socket, &service, &reason).await,
        }
    }))
}

/// Upgrades a HocuspocusProvider request. Document names and tokens arrive in messages, so the query is
/// ignored.
///
/// # Errors
///
/// Fails if the request is not a WebSocket upgrade.
pub async fn hocuspocus(
    State(service): State<Arc<Service>>,
    Extension(incoming): Extension<Arc<InboundLimiter>>,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> HttpResult {
    let Ok(upgrade) = upgrade else {
        return Err(HttpError::upgrade_required("this endpoint requires a HocuspocusProvider client"));
    };
    Ok(accept(upgrade, LONG_MESSAGE_BYTES_MAX, incoming, |socket, incoming| {
        hocuspocus::serve(socket, incoming, service)
    }))
}

/// Handles WebSocket clients that reach an HTTP endpoint because their URL is missing `/ws` or a document
/// name.
pub async fn handle_misdirected_upgrade(
    service: State<Arc<Service>>,
    incoming: Extension<Arc<InboundLimiter>>,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
    request: Request,
    next: Next,
) -> Response {
    match upgrade {
        Ok(upgrade) => fallback(service, incoming, Ok(upgrade)).await.into_response(),
        Err(_) => next.run(request).await,
    }
}

/// Handles requests for unknown paths.
///
/// # Errors
///
/// Fails with 404 if the request is not a WebSocket upgrade.
pub async fn fallback(
    State(service): State<Arc<Service>>,
    Extension(incoming): Extension<Arc<InboundLimiter>>,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> HttpResult {
    let Ok(upgrade) = upgrade else {
        return Err(HttpError::not_found("endpoint not found"));
    };
    Ok(accept(upgrade, LONG_MESSAGE_BYTES_MAX, incoming, |socket, _| async move {
        let error = HttpError::not_found("invalid document URL: connect to /ws/NAME");
        reject_socket(socket, &service, error).await;
    }))
}

pub(super) async fn reject_socket(socket: WebSocket, service: &Service, error: HttpError) {
    socket::reject(socket, service, &error.into_close_reason()).await;
}

/// Upgrades a request and serves the WebSocket with the given message size limit. The limits for
/// unauthenticated connections apply until the client is [admitted](authorize).
pub(super) fn accept<F: Future<Output = ()> + Send + 'static>(
    upgrade: WebSocketUpgrade,
    bytes_max: usize,
    incoming: Arc<InboundLimiter>,
    serve: impl FnOnce(WebSocket, Arc<InboundLimiter>) -> F + Send + 'static,
) -> Response {
    // Axum spawns the socket's task itself.
    let machine = task::MachineHandle::current();
    let serve = move |socket| {
        let serving = async move {
            incoming.begin_websocket();
            tokio::select! {
                biased;
                () = serve(socket, Arc::clone(&incoming)) => {}
                () = incoming.evicted() => {}
            }
        };
        machine.run(serving.instrument(socket_span()))
    };
    upgrade
        .protocols([PROTOCOL])
        .read_buffer_size(READ_BUFFER_BYTES)
        .write_buffer_size(WRITE_BUFFER_BYTES)
        .max_message_size(bytes_max)
        .max_frame_size(bytes_max)
        .on_upgrade(serve)
}
