//! A simulated user that connects through a service. When disconnected, it reconnects and resends any words
//! that are not *saved* yet.
//!
//! The simulated user always starts with an empty document and replies to sync step 1 with only its own
//! unsaved words, so it cannot mask the loss of a saved word.

use std::collections::VecDeque;
use std::sync::Arc;
use std::thread;

use rustidocs_document::TextDocument;
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::wait;
use rustidocs_runtime::time::{Duration, Instant, now_ms};
use shared::protocol::Message;

use super::oracle::{BETWEEN_WORDS, Oracle, word_boundary};
use crate::support::blocking::{Disconnected, Socket};

/// How long a simulated user reads messages before checking whether it is time to type the next word.
const LISTEN: Duration = Duration::from_millis(5);

/// A word that is not *saved* yet.
struct UnsavedWord {
    client: u64,
    /// The client's Yjs clock after the word.
    clock: u32,
    word: String,
    typed_at: Instant,
    update: Vec<u8>,
}

pub(crate) struct ServiceTypist {
    pub(crate) number: usize,
    pub(crate) document: usize,
    /// Service addresses, used round-robin.
    pub(crate) services: Vec<String>,
    pub(crate) rng: Rng,
    pub(crate) oracle: Arc<Oracle>,
}

/// A connection and the text received on it.
struct OpenDocument {
    socket: Socket,
    client: u64,
    clock: u32,
    text: TextDocument,
    synced: bool,
}

impl ServiceTypist {
    /// Types until stopped, then keeps reading until all words have been received. Returns the final text.
    pub(crate) fn run(mut self) -> String {
        let mut unsaved: VecDeque<UnsavedWord> = VecDeque::new();
        let (mut document, mut written, mut due) = (None::<OpenDocument>, 0, Instant::now());
        let (mut typing, mut deadline) = (true, Instant::now());
        loop {
            if typing && self.oracle.is_stopped() {
                typing = false;
                deadline = Instant::now() + wait::TIMEOUT;
                self.oracle.record_typist_done();
            }
            let Some(open) = &mut document else {
                document = self.open_document(&unsaved);
                if document.is_none() {
                    thread::sleep(LISTEN);
                }
                continue;
            };
            let mut alive = self.drain_messages(open, &mut unsaved);
            while alive && typing && open.synced && due <= Instant::now() {
                due += BETWEEN_WORDS;
                let word = format!("<{}.{written}>", self.number);
                written += 1;
                alive = self.type_word(open, word, &mut unsaved);
            }
            if !typing {
                let text = open.text.visible().to_string();
                let complete = unsaved.is_empty() && self.oracle.is_complete(self.document, &text);
                if complete || Instant::now() > deadline {
                    return text;
                }
            }
            if !alive {
                document = None;
            }
        }
    }

    /// Connects to the next service, requests the document, and sends the unsaved words.
    fn open_document(&mut self, unsaved: &VecDeque<UnsavedWord>) -> Option<OpenDocument> {
        self.services.rotate_left(1);
        let server = &self.services[0];
        let mut socket = Socket::open(server, &super::document_name(self.document), LISTEN).ok()?;
        for edit in unsaved {
            socket.send(&Message::Update(&edit.update)).ok()?;
        }
        let client = self.rng.next_u64() >> 32;
        let text = TextDocument::new(client).expect("failed to create the document");
        Some(OpenDocument { socket, client, clock: 0, text, synced: false })
    }

    /// Inserts a word at a word boundary. Returns false if the service is down.
    fn type_word(
        &mut self,
        open: &mut OpenDocument,
        word: String,
        unsaved: &mut VecDeque<UnsavedWord>,
    ) -> bool {
        let text = open.text.visible().to_string();
        let at = word_boundary(&text, self.rng.below(text.len() as u64 + 1) as usize);
        let update = open
            .text
            .splice(at, 0, &word, now_ms())
            .expect("the document should be intact")
            .expect("the edit should produce an update");
        open.clock += word.len() as u32;
        self.oracle.record_typed(self.document, &word);
        let sent = open.socket.send(&Message::Update(&update)).is_ok();
        let (client, clock, typed_at) = (open.client, open.clock, Instant::now());
        unsaved.push_back(UnsavedWord { client, clock, word, typed_at, update });
        sent
    }

    /// Reads messages until no more arrive. Returns false if the service is down.
    fn drain_messages(&mut self, open: &mut OpenDocument, unsaved: &mut VecDeque<UnsavedWord>) -> bool {
        loop {
            let frame = match open.socket.read() {
                Ok(Some(frame)) => frame,
                Ok(None) => return true,
                Err(Disconnected) => return false,
            };
            match Message::decode(&frame).expect("the service sent an invalid message") {
                Message::SyncStep2(update) => {
                    apply(&mut open.text, update);
                    open.synced = true;
                }
                Message::Update(update) => apply(&mut open.text, update),
                Message::Saved { vector, .. } => {
                    let is_saved = |edit: &UnsavedWord| vector.clock(edit.client) >= edit.clock;
                    while unsaved.front().is_some_and(is_saved) {
                        let edit = unsaved.pop_front().expect("the queue should not be empty");
                        self.oracle.record_saved(self.document, edit.word, edit.typed_at);
                    }
                }
                _ => {}
            }
            // With many users typing, messages arrive continuously, so make sure that reading them does not
            // starve this user's typing.
            if open.synced && !self.oracle.is_stopped() {
                return true;
            }
        }
    }
}

/// Applies an update from the service or the channel.
pub(crate) fn apply(text: &mut TextDocument, update: &[u8]) {
    let (_, applied) = text.apply(&[update]);
    assert!(applied.iter().all(Result::is_ok), "invalid update: {applied:?}");
}
