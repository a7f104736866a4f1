//! Support for HocuspocusProvider (`@hocuspocus/provider`) clients, such as Tiptap. A single WebSocket can
//! carry several documents, and the client sends a separate token message for each document.
//!
//! # Layout
//!
//! - This file: the WebSocket, which routes each message to its document's task.
//! - `document`: the per-document task. `message`: the frames.

mod document;
mod message;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use axum::extract::ws::{Message, WebSocket};
use bytes::Bytes;
use futures_util::stream::{SplitSink, SplitStream};
use futures_util::{SinkExt, StreamExt};
use rustidocs_runtime::time::{Instant, sleep};
use rustidocs_runtime::{rng, task};
use shared::error_code::ErrorCode;
use shared::limits::{
    DOCUMENT_ID_BYTES_MAX, LONG_MESSAGE_BYTES_MAX, PIECE_BYTES, SOCKET_DOCUMENTS_MAX, STATELESS_BURST_MAX,
    STATELESS_PER_SECOND_MAX, STRANGER_DOCUMENTS_MAX,
};
use shared::protocol::lib0::NUMBER_MAX;
use tokio::sync::{mpsc, oneshot};
use tracing::Instrument;

use self::document::{ClientMessage, Document, SocketMessage};
use super::connection::{ConnectionState, Output, TICK_EVERY};
use super::incoming::InboundLimiter;
use super::socket::{close_gracefully, read_error_reason};
use crate::auth::Permissions;
use crate::runtime::log::socket_span;
use crate::runtime::metrics::Metrics;
use crate::runtime::outbox::CloseReason;
use crate::runtime::rate::RateLimiter;
use crate::service::Service;

/// Maximum key size in bytes. A key consists of a document id and a session id, and is included in every
/// frame sent to the client.
const KEY_BYTES_MAX: usize = DOCUMENT_ID_BYTES_MAX + 64;

/// The read half of a client connection.
struct Client {
    service: Arc<Service>,
    incoming: Arc<InboundLimiter>,
    to_socket: mpsc::Sender<SocketMessage>,
    /// Document tasks, indexed by frame key. A finished task remains in the map until the client also closes
    /// the document or the slot is needed.
    documents: BTreeMap<String, mpsc::Sender<ClientMessage>>,
    /// True if an entry was evicted from `documents` to free up space, so the client may have a provider that
    /// is no longer tracked.
    has_forgotten: bool,
}

/// Serves one client until it disconnects or the service closes the connection.
pub async fn serve(socket: WebSocket, incoming: Arc<InboundLimiter>, service: Arc<Service>) {
    let came_at = Instant::now();
    let (mut sink, mut stream) = socket.split();
    // Only one batch is queued here. The rest stay in the documents' bounded outboxes.
    let (to_socket, frames) = mpsc::channel(1);
    let metrics = Arc::clone(&service.metrics);
    let mut client =
        Client { service, incoming, to_socket, documents: BTreeMap::new(), has_forgotten: false };
    let reason = tokio::select! {
        biased;
        reason = write(&metrics, frames, &mut sink) => reason,
        reason = client.read(&mut stream) => reason,
    };
    const CLOSED: &str = "disconnected a Hocuspocus client";
    match &reason {
        Some(reason) if client.incoming.is_unauthenticated() => {
            client.service.stranger_log.write(CLOSED, reason)
        }
        Some(reason) => tracing::info!(code = reason.code(), %reason, "{CLOSED}"),
        None => {}
    }
    drop(client);
    if let Some(reason) = reason {
        close_gracefully(sink, stream, came_at, &reason).await;
    }
}

/// Writes until the client disconnects or the connection must be closed. In the latter case, returns the
/// reason.
async fn write(
    metrics: &Metrics,
    mut frames: mpsc::Receiver<SocketMessage>,
    sink: &mut SplitSink<WebSocket, Message>,
) -> Option<CloseReason> {
    loop {
        match frames.recv().await? {
            SocketMessage::Frames(frames) => {
                for frame in frames {
                    if let Message::Binary(message) = &frame {
                        metrics.sent_bytes_total.inc_by(message.len() as u64);
                    }
                    sink.feed(frame).await.ok()?;
                }
                sink.flush().await.ok()?;
            }
            SocketMessage::Close(reason) => return Some(reason),
        }
    }
}

impl Client {
    /// Reads until the client disconnects or the connection must be closed. In the latter case, returns the
    /// reason.
    async fn read(&mut self, stream: &mut SplitStream<WebSocket>) -> Option<CloseReason> {
        let now = Instant::now();
        // Tracks the WebSocket timeouts.
        let mut connection = ConnectionState::new(Permissions { write: false }, None, now);
        let mut rate = RateLimiter::new(now);
        let mut ticks = self.service.beat.interval(TICK_EVERY);
        // Holds the last large frame until the next read starts, as for y-websocket clients.
        let mut _long_frame = Bytes::new();
        self.incoming.mark_handled();
        loop {
            let frame = tokio::select! {
                biased;
                frame = stream.next() => frame?,
                _ = ticks.tick() => {
                    _long_frame = Bytes::new();
                    if let Err(reason) = self.tick(&mut connection).await {
                        return Some(reason);
                    }
                    continue;
                }
            };
            match frame {
                Ok(Message::Binary(frame)) => {
                    self.service.metrics.received_bytes_total.inc_by(frame.len() as u64);
                    if let Err(reason) = self.dispatch(&frame).await {
                        return Some(reason);
                    }
                    _long_frame = if frame.len() > PIECE_BYTES { frame } else { Bytes::new() };
                }
                Ok(Message::Text(_)) => return Some(CloseReason::NotBinary),
                Ok(Message::Ping(carried) | Message::Pong(carried)) => {
                    self.incoming.mark_control_handled(carried.len());
                    continue;
                }
                Ok(Message::Close(_)) => return None,
                Err(error) => return read_error_reason(error, LONG_MESSAGE_BYTES_MAX),
            }
            self.incoming.mark_handled();
            if let Some(time) = rate.take(Instant::now()) {
                sleep(time).await;
            }
        }
    }

    /// Checks timeouts.
    async fn tick(&self, connection: &mut ConnectionState) -> Result<(), CloseReason> {
        let now = Instant::now();
        let is_used = self.documents.values().any(|document| !document.is_closed());
        // A client without a document counts as idle.
        if self.incoming.has_activity() && is_used {
            connection.record_activity(now);
        }
        let mut outputs = Vec::new();
        connection.tick(now, &mut |output| outputs.push(output));
        for output in outputs {
            let frame = match output {
                // Not addressed to any document, but signals to the provider that the service is alive.
                Output::Send(message) => Message::Binary(message::frame("", &message)),
                Output::Ping => Message::Ping(Bytes::new()),
                Output::Close(reason) if is_used => return Err(reason),
                _ => {
                    return Err(CloseReason::BadAddress(
                        ErrorCode::Invalid,
                        "no document is open on this connection".into(),
                    ));
                }
            };
            // If the writer task has exited, the client has disconnected.
            let _ = self.to_socket.send(SocketMessage::Frames(vec![frame])).await;
        }
        Ok(())
    }

    /// Routes a message to its document's task and waits until it is handled.
    async fn dispatch(&mut self, frame: &Bytes) -> Result<(), CloseReason> {
        let (key, message) = message::split(frame)
            .map_err(|bad| CloseReason::Rejected(format!("malformed message: {bad}")))?;
        if key.len() > KEY_BYTES_MAX {
            return Err(CloseReason::Rejected("the document name is too long".into()));
        }
        if message.starts_with(message::CLOSED) {
            self.documents.remove(key);
        } else if let Some(document) = self.documents.get(key).filter(|document| !document.is_closed()) {
            let (handling, handled) = oneshot::channel();
            let _ = document.send((message, handling)).await;
            // The task signals completion by dropping the sender.
            let _ = handled.await;
        } else if let Some(token) = message::token(&message) {
            self.open(key, token.to_owned()).await?;
        }
        Ok(())
    }

    async fn open(&mut self, key: &str, token: String) -> Result<(), CloseReason> {
        let is_stranger = self.incoming.is_unauthenticated();
        let is_new = !self.documents.contains_key(key);
        if is_new && is_stranger && self.documents.len() >= STRANGER_DOCUMENTS_MAX {
            return Err(CloseReason::Full("documents on one connection"));
        }
        if is_new && self.documents.len() >= SOCKET_DOCUMENTS_MAX {
            self.has_forgotten = true;
            self.documents.retain(|_, document| !document.is_closed());
            if self.documents.len() >= SOCKET_DOCUMENTS_MAX {
                let message = format!(
                    "a connection can have at most {SOCKET_DOCUMENTS_MAX} documents open: close one first"
                );
                document::reject(&self.to_socket, key, &message).await;
                return Ok(());
            }
        }
        let (to_document, from_client) = mpsc::channel(1);
        self.documents.insert(key.to_owned(), to_document);
        // A provider does not send sync step 1 when it is only replacing a rejected or expired token. If that
        // may be the case, send the content without waiting for a request.
        let is_syncing = is_new && !self.has_forgotten;
        let (checking, checked) = oneshot::channel();
        let document = Document {
            service: Arc::clone(&self.service),
            incoming: Arc::clone(&self.incoming),
            key: key.to_owned(),
            from_client,
            to_socket: self.to_socket.clone(),
            waiting: VecDeque::new(),
            is_syncing,
            sent: 0,
            uncounted: Arc::default(),
            checking: Some(checking),
            sender: rng::random_u64() & NUMBER_MAX,
            stateless_rate: RateLimiter::with_limits(
                STATELESS_PER_SECOND_MAX,
                STATELESS_BURST_MAX,
                Instant::now(),
            ),
            has_expired: false,
        };
        task::spawn(document.serve(token).instrument(socket_span()));
        if is_stranger {
            // Wait for the token check, because the data that follows may exceed the byte limit for
            // unauthenticated clients.
            let _ = checked.await;
        }
        Ok(())
    }
}
