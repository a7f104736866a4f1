//! A WebSocket client that can send arbitrary bytes and applies everything it receives to a Yjs document.

use std::collections::BTreeMap;

use futures_util::{SinkExt, StreamExt};
use rustidocs_document::validate;
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::time::{Duration, Instant, sleep_until, timeout, timeout_at};
use shared::protocol::{Message, StateVector};
use tokio_tungstenite::tungstenite::Message as Frame;
use tokio_tungstenite::{WebSocketStream, client_async};
use yrs::updates::decoder::Decode;
use yrs::updates::encoder::Encode;
use yrs::{Doc, GetString, OffsetKind, Options, ReadTxn, Text, Transact, Update};

const TIMEOUT: Duration = Duration::from_secs(20);

/// A connected client.
pub(crate) struct Ws {
    socket: WebSocketStream<TcpStream>,
    doc: Doc,
    /// State vector of the last *saved* message.
    pub(crate) saved: StateVector,
    /// Number of saved edits in the last *saved* message.
    pub(crate) saved_edits: u64,
    /// The clock up to which this client's edits have been echoed without gaps. If the document has older
    /// edits, this is `None` until the first echo.
    echoed: Option<u32>,
    /// Clock ranges of this client's edits that were echoed after a gap. A service publishes over two
    /// connections, so edits can arrive out of order.
    echoed_ahead: BTreeMap<u32, u32>,
}

/// Close code and reason.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct SocketClosed {
    pub(crate) code: u16,
    pub(crate) reason: String,
}

impl Ws {
    /// Connects without sending anything. `path` is the part after `/ws/`.
    pub(crate) async fn connect(address: &str, path: &str) -> Ws {
        Ws::with_doc(address, path, new_doc()).await
    }

    /// Connects with an existing document.
    pub(crate) async fn with_doc(address: &str, path: &str, doc: Doc) -> Ws {
        Ws::try_with_doc(address, path, doc).await.expect("the service should accept the WebSocket")
    }

    /// Returns `None` if the service is down.
    pub(crate) async fn try_with_doc(address: &str, path: &str, doc: Doc) -> Option<Ws> {
        let socket = TcpStream::connect(address).await.ok()?;
        let separator = if path.contains('?') { '&' } else { '?' };
        let (socket, _) =
            client_async(format!("ws://{address}/ws/{path}{separator}echo=1"), socket).await.ok()?;
        let mut ws = Ws {
            socket,
            doc,
            saved: StateVector::new(),
            saved_edits: 0,
            echoed: None,
            echoed_ahead: BTreeMap::new(),
        };
        ws.echoed = (ws.own_clock().1 == 0).then_some(0);
        Some(ws)
    }

    /// Connects and syncs.
    pub(crate) async fn join(address: &str, path: &str) -> Ws {
        let mut ws = Ws::connect(address, path).await;
        ws.sync().await;
        ws
    }

    /// Sends sync step 1 and waits for sync step 2, handling any messages that arrive in between.
    pub(crate) async fn sync(&mut self) {
        let vector = self.doc.transact().state_vector().encode_v1();
        self.send(&Message::SyncStep1(&vector).encode()).await;
        while !self.receive().await.expect("open").starts_with(&[0, 1]) {}
    }

    /// Returns the document, for use with another connection.
    pub(crate) fn into_doc(self) -> Doc {
        self.doc
    }

    /// Sends a message.
    pub(crate) async fn send(&mut self, message: &[u8]) {
        self.send_frame(Frame::Binary(message.to_vec().into())).await;
    }

    /// Sends a raw frame. Does nothing if disconnected.
    pub(crate) async fn send_frame(&mut self, frame: Frame) {
        let _ = timeout(TIMEOUT, self.socket.send(frame)).await.expect("timed out sending to the service");
    }

    /// Appends text and sends the edit. Returns the update.
    pub(crate) async fn type_text(&mut self, letters: &str) -> Vec<u8> {
        let update = append_text(&self.doc, letters);
        self.send(&Message::Update(&update).encode()).await;
        update
    }

    /// Sends the whole document as one edit.
    pub(crate) async fn send_full_state(&mut self) {
        let update = self.doc.transact().encode_state_as_update_v1(&yrs::StateVector::default());
        self.send(&Message::Update(&update).encode()).await;
    }

    /// Deletes leading characters and sends the edit.
    pub(crate) async fn delete_prefix(&mut self, letters: u32) {
        self.splice(0, letters, "").await;
    }

    /// Replaces characters and sends the edit.
    pub(crate) async fn splice(&mut self, at: u32, deleted: u32, inserted: &str) {
        let update = {
            let content = self.doc.get_or_insert_text("content");
            let mut transaction = self.doc.transact_mut();
            content.remove_range(&mut transaction, at, deleted);
            content.insert(&mut transaction, at, inserted);
            transaction.encode_update_v1()
        };
        self.send(&Message::Update(&update).encode()).await;
    }

    /// Waits until this client's edits have been echoed (*seen*). Deletions have no clock and are ignored.
    pub(crate) async fn wait_for_echo(&mut self) {
        if let Err(closed) = self.try_wait_for_echo().await {
            panic!("{closed:?} while waiting for the edit to be echoed");
        }
    }

    /// Like [`Self::wait_for_echo`], but returns an error if the service closes the connection.
    pub(crate) async fn try_wait_for_echo(&mut self) -> Result<(), SocketClosed> {
        while self.echoed.unwrap_or(0) < self.own_clock().1 {
            self.receive().await?;
        }
        Ok(())
    }

    /// Returns the clock up to which a Yjs client's edits were received.
    pub(crate) fn clock(&self, client: u64) -> u32 {
        self.doc.transact().state_vector().get(&yrs::ClientID::new(client))
    }

    /// Returns the document's text.
    pub(crate) fn text(&self) -> String {
        let content = self.doc.get_or_insert_text("content");
        content.get_string(&self.doc.transact())
    }

    /// Returns this client's id and clock.
    pub(crate) fn own_clock(&self) -> (u64, u32) {
        let client = self.doc.client_id();
        (client.get(), self.doc.transact().state_vector().get(&client))
    }

    /// Handles the next message like a Yjs client and returns it, or an error if the service closes the
    /// connection. Skips the empty awareness updates periodically sent to idle clients, so that the wait can
    /// time out.
    pub(crate) async fn receive(&mut self) -> Result<Vec<u8>, SocketClosed> {
        let deadline = Instant::now() + TIMEOUT;
        let reassurance = Message::Awareness(&[0]).encode();
        loop {
            let frame =
                timeout_at(deadline, self.socket.next()).await.expect("timed out waiting for a message");
            match frame {
                Some(Ok(Frame::Binary(bytes))) if bytes[..] == reassurance[..] => {}
                Some(Ok(Frame::Binary(bytes))) => {
                    self.handle(&bytes).await;
                    return Ok(bytes.to_vec());
                }
                Some(Ok(Frame::Close(Some(frame)))) => {
                    return Err(SocketClosed { code: frame.code.into(), reason: frame.reason.to_string() });
                }
                Some(Ok(_)) => {}
                Some(Err(_)) | None => return Err(SocketClosed { code: 1006, reason: String::new() }),
            }
        }
    }

    /// Waits until the text equals `text`.
    pub(crate) async fn wait_for_text(&mut self, text: &str) {
        while self.text() != text {
            if let Err(closed) = self.receive().await {
                panic!("{closed:?} while waiting for {text:?}, has {:?}", self.text());
            }
        }
    }

    /// Waits until this client's edits are saved up to this clock.
    pub(crate) async fn wait_saved(&mut self, client: u64, clock: u32) {
        while self.saved.clock(client) < clock {
            self.receive().await.expect("open");
        }
    }

    /// Receives messages until the deadline. Panics if the service closes the connection.
    pub(crate) async fn receive_until(&mut self, moment: Instant) {
        loop {
            tokio::select! {
                biased;
                () = sleep_until(moment) => return,
                received = self.receive() => drop(received.expect("the connection should stay open")),
            }
        }
    }

    /// Waits until the service closes the connection.
    pub(crate) async fn wait_closed(&mut self) -> SocketClosed {
        loop {
            if let Err(closed) = self.receive().await {
                return closed;
            }
        }
    }

    async fn handle(&mut self, bytes: &[u8]) {
        match Message::decode(bytes).expect("the service sent an invalid message") {
            Message::SyncStep1(vector) => {
                let vector = yrs::StateVector::decode_v1(vector).unwrap();
                let update = self.doc.transact().encode_state_as_update_v1(&vector);
                self.send(&Message::SyncStep2(&update).encode()).await;
            }
            Message::SyncStep2(update) | Message::Update(update) => {
                let own = self.doc.client_id();
                let to = validate(update).unwrap().state_vector().clock(own.get());
                let update = Update::decode_v1(update).unwrap();
                self.record_echo(update.state_vector_lower().get(&own), to);
                self.doc.transact_mut().apply_update(update).unwrap();
            }
            Message::Saved { vector, edits } => (self.saved, self.saved_edits) = (vector, edits),
            _ => {}
        }
    }

    fn record_echo(&mut self, from: u32, to: u32) {
        if from < to {
            self.echoed_ahead.insert(from, to);
        }
        while let Some(next) = self.echoed_ahead.first_entry()
            && self.echoed.is_none_or(|received| *next.key() <= received)
        {
            self.echoed = self.echoed.max(Some(next.remove()));
        }
    }
}

/// Creates a document configured like a Yjs client's.
pub(crate) fn new_doc() -> Doc {
    Doc::with_options(Options { offset_kind: OffsetKind::Utf16, ..Options::default() })
}

/// Appends text to a document and returns the update.
pub(crate) fn append_text(doc: &Doc, letters: &str) -> Vec<u8> {
    let content = doc.get_or_insert_text("content");
    let mut transaction = doc.transact_mut();
    let end = content.len(&transaction);
    content.insert(&mut transaction, end, letters);
    transaction.encode_update_v1()
}
