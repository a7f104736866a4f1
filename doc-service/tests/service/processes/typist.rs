//! A typist that uses a service. It reconnects when its connection ends, and sends the words that are not
//! *saved* yet again.
//!
//! It starts with an empty document each time, and answers the service's step 1 only with its own unsaved
//! words. So it cannot repair the loss of a saved word.

use std::collections::VecDeque;
use std::sync::Arc;
use std::thread;

use rustidocs_document::TextDocument;
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::wait;
use rustidocs_runtime::time::{Duration, Instant, now_ms};
use shared::protocol::Message;

use super::oracle::{BETWEEN_WORDS, Oracle, place};
use crate::support::blocking::{Gone, Socket};

/// Time for which a typist listens before the next word may be due.
const LISTEN: Duration = Duration::from_millis(5);

/// A word that is not *saved* yet.
struct Unsaved {
    client: u64,
    /// Yjs clock of its client after the word.
    clock: u32,
    word: String,
    typed_at: Instant,
    update: Vec<u8>,
}

pub(crate) struct Typist {
    pub(crate) number: usize,
    pub(crate) document: usize,
    /// Addresses of the services, used in turn.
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

impl Typist {
    /// Types until it is stopped, then listens until it has every word. Returns its final text.
    pub(crate) fn run(mut self) -> String {
        let mut unsaved: VecDeque<Unsaved> = VecDeque::new();
        let (mut document, mut written, mut due) = (None::<OpenDocument>, 0, Instant::now());
        let (mut typing, mut deadline) = (true, Instant::now());
        loop {
            if typing && self.oracle.is_stopped() {
                typing = false;
                deadline = Instant::now() + wait::TIMEOUT;
                self.oracle.rest();
            }
            let Some(open) = &mut document else {
                document = self.open_document(&unsaved);
                if document.is_none() {
                    thread::sleep(LISTEN);
                }
                continue;
            };
            let mut alive = self.listen(open, &mut unsaved);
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

    /// Connects to the next service, asks for the document, and sends the unsaved words.
    fn open_document(&mut self, unsaved: &VecDeque<Unsaved>) -> Option<OpenDocument> {
        self.services.rotate_left(1);
        let server = &self.services[0];
        let mut socket = Socket::open(server, &super::name(self.document), LISTEN).ok()?;
        for edit in unsaved {
            socket.send(&Message::Update(&edit.update)).ok()?;
        }
        let client = self.rng.next_u64() >> 32;
        let text = TextDocument::new(client).expect("a document");
        Some(OpenDocument { socket, client, clock: 0, text, synced: false })
    }

    /// Inserts a word between others. Returns false if the service is gone.
    fn type_word(&mut self, open: &mut OpenDocument, word: String, unsaved: &mut VecDeque<Unsaved>) -> bool {
        let text = open.text.visible().to_string();
        let at = place(&text, self.rng.below(text.len() as u64 + 1) as usize);
        let update = open.text.splice(at, 0, &word, now_ms()).expect("a sound document").expect("an edit");
        open.clock += word.len() as u32;
        self.oracle.typed(self.document, &word);
        let sent = open.socket.send(&Message::Update(&update)).is_ok();
        let (client, clock, typed_at) = (open.client, open.clock, Instant::now());
        unsaved.push_back(Unsaved { client, clock, word, typed_at, update });
        sent
    }

    /// Reads messages until there is a pause. Returns false if the service is gone.
    fn listen(&mut self, open: &mut OpenDocument, unsaved: &mut VecDeque<Unsaved>) -> bool {
        loop {
            let frame = match open.socket.read() {
                Ok(Some(frame)) => frame,
                Ok(None) => return true,
                Err(Gone) => return false,
            };
            match Message::decode(&frame).expect("a message of the service") {
                Message::SyncStep2(update) => {
                    apply(&mut open.text, update);
                    open.synced = true;
                }
                Message::Update(update) => apply(&mut open.text, update),
                Message::Saved { vector, .. } => {
                    let is_saved = |edit: &Unsaved| vector.clock(edit.client) >= edit.clock;
                    while unsaved.front().is_some_and(is_saved) {
                        let edit = unsaved.pop_front().expect("the one that was looked at");
                        self.oracle.saved(self.document, edit.word, edit.typed_at);
                    }
                }
                _ => {}
            }
            // If many people type there is always a message, but words are due as well.
            if open.synced && !self.oracle.is_stopped() {
                return true;
            }
        }
    }
}

/// Applies an update that came from the service or the channel.
pub(crate) fn apply(text: &mut TextDocument, update: &[u8]) {
    let (_, applied) = text.apply(&[update]);
    assert!(applied.iter().all(Result::is_ok), "a bad update: {applied:?}");
}
