//! A WebSocket client for raw Yjs updates. Speaks the y-websocket protocol or the Hocuspocus protocol, which
//! prefixes each message with the document name.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::stream::{SplitSink, SplitStream};
use futures_util::{SinkExt, StreamExt};
use parking_lot::Mutex;
use rustidocs_runtime::net::TcpStream;
use shared::protocol::lib0::{write_byte_string, write_number};
use shared::protocol::{Message, StateVector};
use tokio_tungstenite::tungstenite;
use tokio_tungstenite::{WebSocketStream, client_async_with_config};

use super::replica::ClientReplica;

/// Hocuspocus message type that carries the client's token.
const AUTH: u64 = 2;
/// The client version sent in the [`AUTH`] message.
const HOCUSPOCUS: &[u8] = b"4.8.0";

/// The server's protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Protocol {
    YWebsocket,
    Hocuspocus,
}

/// A document on a server.
#[derive(Debug, Clone)]
pub(crate) struct TargetDocument {
    pub(crate) protocol: Protocol,
    /// HOST:PORT
    pub(crate) server: String,
    pub(crate) document: String,
    /// The access token, if the server requires one.
    pub(crate) token: Option<String>,
}

/// Sending half of a connection.
pub(crate) struct Sender {
    sink: SplitSink<WebSocketStream<TcpStream>, tungstenite::Message>,
    prefix: Vec<u8>,
    /// The client's own replica, since servers need not echo its edits.
    pub(crate) replica: Arc<Mutex<ClientReplica>>,
}

/// Receiving half of a connection.
pub(crate) struct Receiver {
    stream: SplitStream<WebSocketStream<TcpStream>>,
    prefix: Vec<u8>,
}

impl TargetDocument {
    /// Connects and requests the document. Returns the connection and the full document, as one or more
    /// updates.
    pub(crate) async fn open(&self) -> (Sender, Receiver, Vec<Bytes>) {
        let (mut sender, mut receiver) = self.dial().await;
        sender.send(&Message::SyncStep1(&StateVector::new().encode())).await;
        let mut document = Vec::new();
        let (mut is_complete, mut is_asked) = (false, false);
        while !(is_complete && is_asked) {
            let message = receiver.next().await.expect("the server should send the document");
            match Message::decode_unbounded(&message) {
                Ok(Message::SyncStep2(update)) => {
                    document.push(message.slice_ref(update));
                    is_complete = true;
                }
                Ok(Message::Update(update)) => document.push(message.slice_ref(update)),
                Ok(Message::SyncStep1(_)) => is_asked = true,
                _ => {}
            }
        }
        sender.send(&Message::SyncStep2(&[0, 0])).await;
        (sender, receiver, document)
    }

    /// Returns `count` documents, starting with this document. The others use its name as a prefix.
    pub(crate) fn series(&self, count: usize) -> Vec<TargetDocument> {
        let numbered =
            |number| TargetDocument { document: format!("{}-{number}", self.document), ..self.clone() };
        std::iter::once(self.clone()).chain((1..count).map(numbered)).collect()
    }

    async fn dial(&self) -> (Sender, Receiver) {
        let (server, document) = (&self.server, &self.document);
        let query = self.token.as_ref().map(|token| format!("?token={token}")).unwrap_or_default();
        let socket = TcpStream::connect(server).await.expect("the server should be listening");
        socket.set_nodelay(true).expect("nodelay");
        // tungstenite zeroes its read buffer before each read, and the default is 128 KiB.
        let config = tungstenite::protocol::WebSocketConfig::default().read_buffer_size(4_096);
        let (socket, _) =
            client_async_with_config(format!("ws://{server}/ws/{document}{query}"), socket, Some(config))
                .await
                .expect("the handshake failed");
        let (sink, stream) = socket.split();
        let (mut prefix, mut token) = (Vec::new(), Vec::new());
        if self.protocol == Protocol::Hocuspocus {
            write_byte_string(&mut prefix, document.as_bytes());
            write_number(&mut token, AUTH);
            write_number(&mut token, 0);
            write_byte_string(&mut token, b"");
            write_byte_string(&mut token, HOCUSPOCUS);
        }
        let mut sender = Sender { sink, prefix: prefix.clone(), replica: Arc::default() };
        if !token.is_empty() {
            sender.send_bytes(&token).await;
        }
        (sender, Receiver { stream, prefix })
    }
}

impl Sender {
    /// Sends one message.
    pub(crate) async fn send(&mut self, message: &Message<'_>) {
        self.send_bytes(&message.encode()).await;
    }

    /// Sends an edit.
    pub(crate) async fn edit(&mut self, update: &[u8]) {
        self.replica.lock().add_local(update);
        self.send(&Message::Update(update)).await;
    }

    async fn send_bytes(&mut self, message: &[u8]) {
        let message = tungstenite::Message::Binary([&self.prefix, message].concat().into());
        self.sink.send(message).await.expect("the server should accept messages");
    }
}

impl Receiver {
    /// Returns the next message.
    pub(crate) async fn next(&mut self) -> Option<Bytes> {
        loop {
            match self.stream.next().await? {
                Ok(tungstenite::Message::Binary(bytes)) => {
                    assert!(bytes.starts_with(&self.prefix), "received a message for another document");
                    return Some(bytes.slice(self.prefix.len()..));
                }
                Ok(tungstenite::Message::Close(frame)) => {
                    panic!("the server closed the connection: {frame:?}")
                }
                Ok(_) => {}
                Err(_) => return None,
            }
        }
    }

    /// Returns the next update, and skips other messages.
    pub(crate) async fn next_update(&mut self) -> Option<Bytes> {
        loop {
            let message = self.next().await?;
            if let Ok(Message::Update(update)) = Message::decode_unbounded(&message) {
                return Some(message.slice_ref(update));
            }
        }
    }
}
