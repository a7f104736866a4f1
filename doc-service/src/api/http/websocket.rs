//! `/ws/{ID}`: upgrades an HTTP request to a WebSocket that joins a room.
//!
//! A refusal is an HTTP error if the client asked for no WebSocket. Otherwise it is a close frame after the
//! upgrade, because a browser shows no HTTP status and y-websocket would reconnect for ever.

use std::sync::Arc;

use axum::Extension;
use axum::extract::rejection::{PathRejection, QueryRejection};
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::extract::ws::{WebSocket, WebSocketUpgrade};
use axum::extract::{Path, Query, Request, State};
use axum::http::HeaderMap;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use rustidocs_runtime::task;
use serde::Deserialize;
use shared::limits::LONG_MESSAGE_BYTES_MAX;
use shared::names::DocumentId;

use super::caller::{PROTOCOL, bearer};
use super::query::Switch;
use super::{HttpError, NoQuery};
use crate::api::sockets::hocuspocus;
use crate::api::sockets::incoming::Incoming;
use crate::api::sockets::pulse::Pulse;
use crate::api::sockets::socket::{self, Wishes, enter};
use crate::runtime::outbox::CloseReason;
use crate::service::Service;

/// Size of the read buffer and of the write buffer, bytes. They are small, because every connection has both.
const BUFFER_BYTES: usize = 16 * 1024;

/// Query of the address.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JoinQuery {
    /// `saved=1`: the client wants to know which of its edits are saved.
    #[serde(default)]
    saved: Switch,
    /// `access=1`: the client wants to know its right to the document, now and whenever it changes.
    #[serde(default)]
    access: Switch,
    /// `pulse=1`: the client wants signs of life.
    #[serde(default)]
    pulse: Switch,
    /// The token, as a browser cannot send headers with a WebSocket.
    token: Option<String>,
}

/// Upgrades to a WebSocket that joins the room of the document. A missing document also gets a room, because
/// a y-websocket client expects one. Its first save makes it a text document.
///
/// # Errors
///
/// The request is malformed, or is no upgrade to a WebSocket.
pub async fn upgrade(
    State(service): State<Arc<Service>>,
    Extension(incoming): Extension<Arc<Incoming>>,
    id: Result<Path<String>, PathRejection>,
    query: Result<Query<JoinQuery>, QueryRejection>,
    headers: HeaderMap,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> Result<Response, HttpError> {
    let asked = document(id).and_then(|id| Ok((id, query?.0)));
    let Ok(upgrade) = upgrade else {
        // Without a WebSocket, an error in the document's name is reported first.
        asked?;
        return Err(HttpError::upgrade_required(
            "a document is opened here by a WebSocket, with y-websocket",
        ));
    };
    Ok(accept(upgrade, LONG_MESSAGE_BYTES_MAX, incoming, |socket, incoming| async move {
        let (id, query) = match asked {
            Ok(asked) => asked,
            Err(error) => return turn_away(socket, &service, error).await,
        };
        let wishes = Wishes {
            saved: query.saved == Switch::On,
            access: query.access == Switch::On,
            pulse: Pulse::of(query.pulse == Switch::On),
        };
        match enter(&service, &incoming, bearer(&headers).or(query.token.as_deref()), id).await {
            Ok(authorization) => socket::serve(socket, &incoming, service, authorization, wishes).await,
            Err(reason) => socket::turn_away(socket, &service, &reason).await,
        }
    }))
}

/// Upgrades a request of HocuspocusProvider. Its documents and their tokens come in messages.
///
/// # Errors
///
/// The request is malformed, or is no upgrade to a WebSocket.
pub async fn hocuspocus(
    State(service): State<Arc<Service>>,
    Extension(incoming): Extension<Arc<Incoming>>,
    query: Result<NoQuery, HttpError>,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> Result<Response, HttpError> {
    let Ok(upgrade) = upgrade else {
        return Err(HttpError::upgrade_required("this address is for HocuspocusProvider"));
    };
    Ok(accept(upgrade, LONG_MESSAGE_BYTES_MAX, incoming, |socket, incoming| async move {
        match query {
            Ok(_) => hocuspocus::serve(socket, incoming, service).await,
            Err(error) => turn_away(socket, &service, error).await,
        }
    }))
}

/// Answers WebSocket clients at the addresses of HTTP requests: their address lacks `/ws`, or names no
/// document.
pub async fn elsewhere(
    service: State<Arc<Service>>,
    incoming: Extension<Arc<Incoming>>,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
    request: Request,
    next: Next,
) -> Response {
    match upgrade {
        Ok(upgrade) => nowhere(service, incoming, Ok(upgrade)).await.into_response(),
        Err(_) => next.run(request).await,
    }
}

/// Answers requests to unknown addresses.
///
/// # Errors
///
/// The request is no upgrade to a WebSocket: 404.
pub async fn nowhere(
    State(service): State<Arc<Service>>,
    Extension(incoming): Extension<Arc<Incoming>>,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> Result<Response, HttpError> {
    let Ok(upgrade) = upgrade else {
        return Err(HttpError::not_found("there is nothing at this address"));
    };
    Ok(accept(upgrade, LONG_MESSAGE_BYTES_MAX, incoming, |socket, _| async move {
        let error = HttpError::not_found("there is no document at this address: they are at /ws/NAME");
        turn_away(socket, &service, error).await;
    }))
}

pub(super) async fn turn_away(socket: WebSocket, service: &Service, error: HttpError) {
    socket::turn_away(socket, service, &CloseReason::BadAddress(error.into_words())).await;
}

pub(super) fn document(id: Result<Path<String>, PathRejection>) -> Result<DocumentId, HttpError> {
    id?.parse().map_err(HttpError::bad_request)
}

/// Upgrades a request, and serves the WebSocket. Its messages have at most this length. The client has the
/// budget of a stranger until it has [entered](enter).
pub(super) fn accept<F: Future<Output = ()> + Send + 'static>(
    upgrade: WebSocketUpgrade,
    bytes_max: usize,
    incoming: Arc<Incoming>,
    serve: impl FnOnce(WebSocket, Arc<Incoming>) -> F + Send + 'static,
) -> Response {
    // Axum starts the task of the socket itself.
    let machine = task::Machine::current();
    let serve = move |socket| {
        machine.run(async move {
            incoming.begin_messages();
            tokio::select! {
                biased;
                () = serve(socket, Arc::clone(&incoming)) => {}
                () = incoming.evicted() => {}
            }
        })
    };
    upgrade
        .protocols([PROTOCOL])
        .read_buffer_size(BUFFER_BYTES)
        .write_buffer_size(BUFFER_BYTES)
        .max_message_size(bytes_max)
        .max_frame_size(bytes_max)
        .on_upgrade(serve)
}
