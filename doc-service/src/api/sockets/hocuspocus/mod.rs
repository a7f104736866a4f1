//! Clients with HocuspocusProvider (`@hocuspocus/provider`), as in Tiptap. One WebSocket carries several
//! documents. Each has its own token, which comes in a message.
//!
//! # Layout
//!
//! - This file: the WebSocket. It hands each message to the task of its document.
//! - `document`: the task of one document. `message`: the frames.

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
use shared::limits::{
    DOCUMENT_ID_BYTES_MAX, LONG_MESSAGE_BYTES_MAX, PIECE_BYTES, SOCKET_DOCUMENTS_MAX, STATELESS_BURST_MAX,
    STATELESS_PER_SECOND_MAX, STRANGER_DOCUMENTS_MAX,
};
use shared::protocol::lib0::NUMBER_MAX;
use tokio::sync::{mpsc, oneshot};

use self::document::{Document, FromClient, ToSocket};
use super::connection::{Connection, Output, TICK_EVERY};
use super::incoming::Incoming;
use super::rate::Rate;
use super::socket::{broken, hang_up};
use crate::auth::Permissions;
use crate::runtime::metrics::Metrics;
use crate::runtime::outbox::CloseReason;
use crate::service::Service;

/// Longest key, bytes: the id of a document, and a session. Every frame to the client repeats it.
const KEY_BYTES_MAX: usize = DOCUMENT_ID_BYTES_MAX + 64;

/// One client, as far as it is read.
struct Client {
    service: Arc<Service>,
    incoming: Arc<Incoming>,
    to_socket: mpsc::Sender<ToSocket>,
    /// The tasks of its documents, by the keys of their frames. One that has ended stays here until the
    /// client closes the document too, or its place is needed.
    documents: BTreeMap<String, mpsc::Sender<FromClient>>,
    /// True if the client may have a provider whose key is not in `documents`, because there was no room.
    has_forgotten: bool,
}

/// Serves one client until it leaves or is closed.
pub async fn serve(socket: WebSocket, incoming: Arc<Incoming>, service: Arc<Service>) {
    let came_at = Instant::now();
    let (mut sink, mut stream) = socket.split();
    // Only one frame waits here. More wait in the outboxes of the documents, which have a bound.
    let (to_socket, frames) = mpsc::channel(1);
    let metrics = Arc::clone(&service.metrics);
    let mut client =
        Client { service, incoming, to_socket, documents: BTreeMap::new(), has_forgotten: false };
    let reason = tokio::select! {
        biased;
        reason = write(&metrics, frames, &mut sink) => reason,
        reason = client.read(&mut stream) => reason,
    };
    const CLOSED: &str = "a client with HocuspocusProvider was closed";
    match &reason {
        Some(reason) if client.incoming.is_stranger() => client.service.stranger_log.write(CLOSED, reason),
        Some(reason) => tracing::info!(code = reason.code(), %reason, "{CLOSED}"),
        None => {}
    }
    drop(client);
    if let Some(reason) = reason {
        hang_up(sink, stream, came_at, &reason).await;
    }
}

/// Writes until the client must be closed, for the returned reason, or is gone.
async fn write(
    metrics: &Metrics,
    mut frames: mpsc::Receiver<ToSocket>,
    sink: &mut SplitSink<WebSocket, Message>,
) -> Option<CloseReason> {
    loop {
        match frames.recv().await? {
            ToSocket::Frame(frame) => {
                if let Message::Binary(message) = &frame {
                    metrics.sent_bytes_total.inc_by(message.len() as u64);
                }
                sink.send(frame).await.ok()?;
            }
            ToSocket::Close(reason) => return Some(reason),
        }
    }
}

impl Client {
    /// Reads until the client must be closed, for the returned reason, or leaves.
    async fn read(&mut self, stream: &mut SplitStream<WebSocket>) -> Option<CloseReason> {
        let now = Instant::now();
        // It knows the time limits of a WebSocket.
        let mut connection = Connection::new(Permissions { write: false }, None, now);
        let mut rate = Rate::new(now);
        let mut ticks = self.service.beat.interval(TICK_EVERY);
        // Holds the last long frame until the next read has begun, as for a client of y-websocket.
        let mut _long_frame = Bytes::new();
        self.incoming.handled();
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
                    if let Err(reason) = self.take(&frame).await {
                        return Some(reason);
                    }
                    _long_frame = if frame.len() > PIECE_BYTES { frame } else { Bytes::new() };
                }
                Ok(Message::Text(_)) => return Some(CloseReason::NotBinary),
                Ok(Message::Ping(carried) | Message::Pong(carried)) => {
                    self.incoming.handled_control(carried.len());
                    continue;
                }
                Ok(Message::Close(_)) => return None,
                Err(error) => return broken(error, LONG_MESSAGE_BYTES_MAX),
            }
            self.incoming.handled();
            if let Some(time) = rate.take(Instant::now()) {
                sleep(time).await;
            }
        }
    }

    /// Checks the time limits.
    async fn tick(&self, connection: &mut Connection) -> Result<(), CloseReason> {
        let now = Instant::now();
        let is_used = self.documents.values().any(|document| !document.is_closed());
        // Without a document, the client has the time of a silent one.
        if self.incoming.has_sign_of_life() && is_used {
            connection.sign_of_life(now);
        }
        let mut outputs = Vec::new();
        connection.tick(now, &mut |output| outputs.push(output));
        for output in outputs {
            let frame = match output {
                // This is for no document, but it shows the provider that the service is there.
                Output::Send(message) => Message::Binary(message::frame("", &message)),
                Output::Ping => Message::Ping(Bytes::new()),
                Output::Close(reason) if is_used => return Err(reason),
                _ => return Err(CloseReason::BadAddress("no document is open on this connection".into())),
            };
            // Without a writer, the client is gone.
            let _ = self.to_socket.send(ToSocket::Frame(frame)).await;
        }
        Ok(())
    }

    /// Hands a message to the task of its document, and waits until it is handled.
    async fn take(&mut self, frame: &Bytes) -> Result<(), CloseReason> {
        let (key, message) =
            message::split(frame).map_err(|bad| CloseReason::Refused(format!("malformed message: {bad}")))?;
        if key.len() > KEY_BYTES_MAX {
            return Err(CloseReason::Refused("the name of a document is too long".into()));
        }
        if message.starts_with(message::CLOSED) {
            self.documents.remove(key);
        } else if let Some(document) = self.documents.get(key).filter(|document| !document.is_closed()) {
            let (handling, handled) = oneshot::channel();
            let _ = document.send((message, handling)).await;
            // The task sends nothing, and drops the sender.
            let _ = handled.await;
        } else if let Some(token) = message::token(&message) {
            self.open(key, token.to_owned()).await?;
        }
        Ok(())
    }

    async fn open(&mut self, key: &str, token: String) -> Result<(), CloseReason> {
        let (is_stranger, is_new) = (self.incoming.is_stranger(), !self.documents.contains_key(key));
        if is_new && is_stranger && self.documents.len() >= STRANGER_DOCUMENTS_MAX {
            return Err(CloseReason::Full("documents on one connection"));
        }
        if is_new && self.documents.len() >= SOCKET_DOCUMENTS_MAX {
            self.has_forgotten = true;
            self.documents.retain(|_, document| !document.is_closed());
            if self.documents.len() >= SOCKET_DOCUMENTS_MAX {
                let words = format!("one connection has at most {SOCKET_DOCUMENTS_MAX} documents: close one");
                document::refuse(&self.to_socket, key, &words).await;
                return Ok(());
            }
        }
        let (to_document, from_client) = mpsc::channel(1);
        self.documents.insert(key.to_owned(), to_document);
        // A provider sends no step 1 if it only shows another token, after the first was refused or has
        // ended. In doubt it gets the content without asking.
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
            stateless_rate: Rate::of(STATELESS_PER_SECOND_MAX, STATELESS_BURST_MAX, Instant::now()),
            has_expired: false,
        };
        task::spawn(document.serve(token));
        if is_stranger {
            // What follows the token may be more than a stranger may send.
            let _ = checked.await;
        }
        Ok(())
    }
}
