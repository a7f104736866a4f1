//! A WebSocket client that can send any bytes, and keeps a Yjs document of everything that it receives.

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
    /// Clock up to which its own edits have come back without a gap. `None` before the first one, if the
    /// document has older edits.
    heard_own: Option<u32>,
    /// Own edits that came back after a gap, as ranges of clocks. A service publishes over two connections,
    /// so the order may change.
    heard_ahead: BTreeMap<u32, u32>,
}

/// Code and reason of a closed connection.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Closed {
    pub(crate) code: u16,
    pub(crate) reason: String,
}

impl Ws {
    /// Connects, and sends nothing yet. `path` is the part after `/ws/`.
    pub(crate) async fn connect(address: &str, path: &str) -> Ws {
        Ws::with_doc(address, path, new_doc()).await
    }

    /// Connects with an existing document.
    pub(crate) async fn with_doc(address: &str, path: &str, doc: Doc) -> Ws {
        Ws::try_with_doc(address, path, doc).await.expect("the service takes a WebSocket")
    }

    /// Returns `None` if the service is not there.
    pub(crate) async fn try_with_doc(address: &str, path: &str, doc: Doc) -> Option<Ws> {
        let socket = TcpStream::connect(address).await.ok()?;
        let (socket, _) = client_async(format!("ws://{address}/ws/{path}"), socket).await.ok()?;
        let mut ws = Ws {
            socket,
            doc,
            saved: StateVector::new(),
            saved_edits: 0,
            heard_own: None,
            heard_ahead: BTreeMap::new(),
        };
        ws.heard_own = (ws.own().1 == 0).then_some(0);
        Some(ws)
    }

    /// Connects and syncs.
    pub(crate) async fn join(address: &str, path: &str) -> Ws {
        let mut ws = Ws::connect(address, path).await;
        ws.sync().await;
        ws
    }

    /// Sends step 1 and waits for step 2. Earlier messages are handled too.
    pub(crate) async fn sync(&mut self) {
        let vector = self.doc.transact().state_vector().encode_v1();
        self.send(&Message::SyncStep1(&vector).encode()).await;
        while !self.hear().await.expect("open").starts_with(&[0, 1]) {}
    }

    /// Returns the document, for use with another connection.
    pub(crate) fn into_doc(self) -> Doc {
        self.doc
    }

    /// Sends a message.
    pub(crate) async fn send(&mut self, message: &[u8]) {
        self.send_frame(Frame::Binary(message.to_vec().into())).await;
    }

    /// Sends any frame. If the connection is gone, nothing happens.
    pub(crate) async fn send_frame(&mut self, frame: Frame) {
        let _ = timeout(TIMEOUT, self.socket.send(frame)).await.expect("the service reads");
    }

    /// Types at the end and sends the edit. Returns its update.
    pub(crate) async fn type_in(&mut self, letters: &str) -> Vec<u8> {
        let update = typed(&self.doc, letters);
        self.send(&Message::Update(&update).encode()).await;
        update
    }

    /// Sends the whole document as one edit.
    pub(crate) async fn send_everything(&mut self) {
        let update = self.doc.transact().encode_state_as_update_v1(&yrs::StateVector::default());
        self.send(&Message::Update(&update).encode()).await;
    }

    /// Deletes the first letters and sends the edit.
    pub(crate) async fn delete_first(&mut self, letters: u32) {
        let update = {
            let content = self.doc.get_or_insert_text("content");
            let mut transaction = self.doc.transact_mut();
            content.remove_range(&mut transaction, 0, letters);
            transaction.encode_update_v1()
        };
        self.send(&Message::Update(&update).encode()).await;
    }

    /// Listens until its own edits have come back, which means that they are seen. Deletions have no clock
    /// and do not count.
    pub(crate) async fn seen(&mut self) {
        while self.heard_own.unwrap_or(0) < self.own().1 {
            if let Err(closed) = self.hear().await {
                panic!("{closed:?} while waiting for what it typed");
            }
        }
    }

    /// Returns the clock up to which it has a Yjs client's edits.
    pub(crate) fn clock(&self, client: u64) -> u32 {
        self.doc.transact().state_vector().get(&yrs::ClientID::new(client))
    }

    /// Returns its text.
    pub(crate) fn text(&self) -> String {
        let content = self.doc.get_or_insert_text("content");
        content.get_string(&self.doc.transact())
    }

    /// Returns its own client id and clock.
    pub(crate) fn own(&self) -> (u64, u32) {
        let client = self.doc.client_id();
        (client.get(), self.doc.transact().state_vector().get(&client))
    }

    /// Returns the next message, handled as by a Yjs client, or an error if the service closes the
    /// connection. The empty awareness update, which silent clients get regularly, is skipped, so that
    /// waiting for a message can time out.
    pub(crate) async fn hear(&mut self) -> Result<Vec<u8>, Closed> {
        let deadline = Instant::now() + TIMEOUT;
        let reassurance = Message::Awareness(&[0]).encode();
        loop {
            let frame = timeout_at(deadline, self.socket.next()).await.expect("the service says something");
            match frame {
                Some(Ok(Frame::Binary(bytes))) if bytes[..] == reassurance[..] => {}
                Some(Ok(Frame::Binary(bytes))) => {
                    self.handle(&bytes).await;
                    return Ok(bytes.to_vec());
                }
                Some(Ok(Frame::Close(Some(frame)))) => {
                    return Err(Closed { code: frame.code.into(), reason: frame.reason.to_string() });
                }
                Some(Ok(_)) => {}
                Some(Err(_)) | None => return Err(Closed { code: 1006, reason: String::new() }),
            }
        }
    }

    /// Listens until the text equals this one.
    pub(crate) async fn wait_text(&mut self, text: &str) {
        while self.text() != text {
            if let Err(closed) = self.hear().await {
                panic!("{closed:?} while waiting for {text:?}, has {:?}", self.text());
            }
        }
    }

    /// Listens until the edits of this client are saved up to this clock.
    pub(crate) async fn wait_saved(&mut self, client: u64, clock: u32) {
        while self.saved.clock(client) < clock {
            self.hear().await.expect("open");
        }
    }

    /// Listens until this moment. Panics if the service closes the connection.
    pub(crate) async fn hear_until(&mut self, moment: Instant) {
        loop {
            tokio::select! {
                biased;
                () = sleep_until(moment) => return,
                heard = self.hear() => drop(heard.expect("the connection stays")),
            }
        }
    }

    /// Listens until the service closes the connection.
    pub(crate) async fn wait_closed(&mut self) -> Closed {
        loop {
            if let Err(closed) = self.hear().await {
                return closed;
            }
        }
    }

    async fn handle(&mut self, bytes: &[u8]) {
        match Message::decode(bytes).expect("the service sends what is sound") {
            Message::SyncStep1(vector) => {
                let vector = yrs::StateVector::decode_v1(vector).unwrap();
                let update = self.doc.transact().encode_state_as_update_v1(&vector);
                self.send(&Message::SyncStep2(&update).encode()).await;
            }
            Message::SyncStep2(update) | Message::Update(update) => {
                let own = self.doc.client_id();
                let to = validate(update).unwrap().state_vector().clock(own.get());
                let update = Update::decode_v1(update).unwrap();
                self.hear_own(update.state_vector_lower().get(&own), to);
                self.doc.transact_mut().apply_update(update).unwrap();
            }
            Message::Saved { vector, edits } => (self.saved, self.saved_edits) = (vector, edits),
            _ => {}
        }
    }

    fn hear_own(&mut self, from: u32, to: u32) {
        if from < to {
            self.heard_ahead.insert(from, to);
        }
        while let Some(next) = self.heard_ahead.first_entry()
            && self.heard_own.is_none_or(|heard| *next.key() <= heard)
        {
            self.heard_own = self.heard_own.max(Some(next.remove()));
        }
    }
}

/// Makes a document with the options of a Yjs client.
pub(crate) fn new_doc() -> Doc {
    Doc::with_options(Options { offset_kind: OffsetKind::Utf16, ..Options::default() })
}

/// Types at the end of a document. Returns the update.
pub(crate) fn typed(doc: &Doc, letters: &str) -> Vec<u8> {
    let content = doc.get_or_insert_text("content");
    let mut transaction = doc.transact_mut();
    let end = content.len(&transaction);
    content.insert(&mut transaction, end, letters);
    transaction.encode_update_v1()
}
