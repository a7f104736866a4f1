//! A user who types and deletes words through Yjs, and reconnects like y-websocket.

use std::thread;

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::time::{Duration, Instant};
use shared::protocol::Message;
use yrs::updates::decoder::Decode;
use yrs::{Doc, GetString, ReadTxn, StateVector, Text, Transact, Update};

use super::document::{Document, LABELS};
use super::edit::Base;
use super::run::{POLL_INTERVAL, Phase, Run, pick};
use crate::support::blocking::{Disconnected, Socket};
use crate::support::ws::new_doc;

/// Number of typists in each document, one for each service.
pub(super) const TYPISTS: usize = 2;
/// Average delay between the edits of a typist, in milliseconds. With faults, all documents are edited at
/// once.
const BETWEEN_EDITS_MS: u64 = 200;
const BETWEEN_EDITS_WITH_FAULTS_MS: u64 = 900;
/// Number of words from which on a typist deletes one before typing another.
const WORDS_MAX: usize = 5;

/// A Yjs client.
pub(super) struct User {
    doc: Doc,
    socket: Option<Socket>,
    is_synced: bool,
}

impl User {
    pub(super) fn new() -> User {
        User { doc: new_doc(), socket: None, is_synced: false }
    }

    pub(super) fn text(&self) -> String {
        self.doc.get_or_insert_text("content").get_string(&self.doc.transact())
    }

    /// Replaces text at a UTF-16 offset. A user who is offline sends the edit with the next sync.
    pub(super) fn splice(&mut self, at: usize, deleted: &str, inserted: &str) {
        let content = self.doc.get_or_insert_text("content");
        let mut transaction = self.doc.transact_mut();
        content.remove_range(&mut transaction, at as u32, deleted.encode_utf16().count() as u32);
        content.insert(&mut transaction, at as u32, inserted);
        let update = transaction.encode_update_v1();

        if self.socket.as_mut().is_some_and(|socket| socket.send(&Message::Update(&update)).is_err()) {
            self.socket = None;
        }
    }

    /// Connects if necessary, and handles the next message if one arrives soon.
    pub(super) fn receive(&mut self, service: &str, document: &str) {
        if self.try_receive(service, document).is_err() {
            self.socket = None;
            thread::sleep(POLL_INTERVAL);
        }
    }

    fn try_receive(&mut self, service: &str, document: &str) -> Result<(), Disconnected> {
        let socket = match &mut self.socket {
            Some(socket) => socket,
            none => none.insert(Socket::open(service, document, POLL_INTERVAL)?),
        };
        let Some(frame) = socket.read()? else { return Ok(()) };

        match Message::decode(&frame).expect("the service sent an invalid message") {
            Message::SyncStep1(vector) => {
                let vector = StateVector::decode_v1(vector).unwrap();
                let update = self.doc.transact().encode_state_as_update_v1(&vector);
                socket.send(&Message::SyncStep2(&update))?;
            }
            message @ (Message::SyncStep2(update) | Message::Update(update)) => {
                self.doc.transact_mut().apply_update(Update::decode_v1(update).unwrap()).unwrap();
                self.is_synced |= matches!(message, Message::SyncStep2(_));
            }
            _ => {}
        }
        Ok(())
    }
}

pub(super) fn typist_name(number: usize) -> String {
    format!("typist {number}")
}

/// Types in front of the words that the API clients change, until the run is over.
pub(super) fn keep_typing(run: &Run, document: &Document, number: usize, mut rng: Rng) {
    let mut user = User::new();
    let mut words: Vec<String> = Vec::new();
    let mut typed = 0;
    let mut due = Instant::now();
    let mut has_finished = false;
    let between_edits_ms = if run.has_faults { BETWEEN_EDITS_WITH_FAULTS_MS } else { BETWEEN_EDITS_MS };

    while run.phase() != Phase::Over {
        user.receive(&run.services[number], &document.id);
        if has_finished {
            document.copies.lock().insert(typist_name(number), Base { text: user.text(), ..Base::default() });
            continue;
        }
        has_finished = user.is_synced && run.phase() == Phase::LastWords;
        if !has_finished && (!user.is_synced || Instant::now() < due) {
            continue;
        }
        due = Instant::now() + Duration::from_millis(rng.below(2 * between_edits_ms));

        let text = user.text();
        let utf16_offset = |needle: &str| text.find(needle).map(|bytes| text[..bytes].encode_utf16().count());
        if words.len() >= WORDS_MAX && !has_finished {
            let word = words.swap_remove(rng.below(words.len() as u64) as usize);
            let deleted = format!("{word} ");
            // If the word is lost, the oracle keeps expecting it.
            if let Some(at) = utf16_offset(&deleted) {
                document.oracle.lock().expect(&word, 0..=0);
                user.splice(at, &deleted, "");
            }
            continue;
        }

        // The emoji has a different length in bytes, in UTF-16 and in characters.
        let word = format!("t{number}n{typed}🙂");
        typed += 1;
        let label = format!("{} ", pick(&mut rng, &LABELS));
        if let Some(at) = utf16_offset(&label) {
            document.oracle.lock().record_sent(&word, "editor");
            document.oracle.lock().record_applied(&word);
            user.splice(at + label.len(), "", &format!("{word} "));
            words.push(word);
        }
    }
    run.count("typed words", &document.id, typed);
}
