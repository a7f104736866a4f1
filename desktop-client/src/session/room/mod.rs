//! One open document between its page and its connection. A room is a state machine without sockets, files
//! and clocks.
//!
//! The page hands its edits to the room. The room numbers them, keeps them until they are *saved*, and sends
//! them to the connection. Edits of others are first applied to the room's own copy of the document, which
//! refuses hostile updates. Only then does the page get them. Times are milliseconds of one clock that never
//! goes back.
//!
//! # Layout
//!
//! - [`message`]: messages between a room and its connection.
//! - [`driver`]: the room's sockets, files and clocks.
//! - `other_roots`: data beside the text or the sheets.

use std::collections::VecDeque;

use bytes::Bytes;
use rustidocs_document::other_roots::OtherRoots;
use rustidocs_document::people::{Access, Role};
use rustidocs_document::update::{Bounds, Pieces};
use rustidocs_document::{Applied, BadUpdate, Document, Kind, validate};
use serde_json::Value;
use shared::protocol::StateVector;
use shared::protocol::state_vector::ClientId;

use super::limits::{PENDING_BYTES_MAX, PENDING_MERGE_BYTES_MAX};
use super::notice::sentence;
use super::pending::{Edit, Pending};
use super::person::{Peer, Person};
use super::presence::Presence;
use super::saving::Saving;
use super::status::{Connection, Status};

pub mod driver;
pub mod message;
mod other_roots;

pub use message::{FromServer, ToServer};

/// Most answers that wait for the connection. Further questions of peers are dropped.
const ANSWERS_MAX: usize = 4;

/// The state machine of one document.
#[derive(Debug)]
pub struct Room {
    document: Document,
    pending: Pending,
    presence: Presence,
    saving: Saving,
    connection: Connection,
    access: Access,
    /// The reason why the last attempt to connect was refused.
    trouble: Option<String>,
    connected: Option<Connected>,
    /// True if the server refuses the pending edits.
    refused: bool,
    kept: bool,
    foreign: Vec<Bytes>,
    other_roots: other_roots::Watch,
    ready: bool,
}

/// State of the current connection.
#[derive(Debug, Default)]
struct Connected {
    asked: bool,
    /// True if the server has already asked for what it lacks.
    questioned: bool,
    /// Number of the last pending edit that was sent.
    sent: u64,
    synced: bool,
    answers: VecDeque<Bytes>,
}

/// Reasons why the room refuses an edit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum EditRefused {
    /// Too many edits are not saved yet.
    #[error("too much is unsaved")]
    Full,
    /// The document refuses the update of the page. This is a defect of this program.
    #[error("an edit of this window is refused: {0}")]
    Bad(#[from] BadUpdate),
}

impl Room {
    /// A room for a document that has no local copy yet. `client` is the Yjs client id of the page,
    /// `observer` that of the room's copy.
    pub fn new(kind: Kind, client: ClientId, observer: ClientId, person: &Person) -> Room {
        Room {
            document: Document::new(kind, observer),
            pending: Pending::default(),
            presence: Presence::new(client, person),
            saving: Saving::default(),
            connection: Connection::Connecting,
            access: Access::of_everybody(),
            trouble: None,
            connected: None,
            refused: false,
            kept: true,
            foreign: Vec::new(),
            other_roots: other_roots::Watch::default(),
            ready: false,
        }
    }

    /// Adds what this computer kept: the copy of the document, and the edits of earlier windows. These edits
    /// are in `pending` already.
    pub fn restore(&mut self, copy: Option<&[u8]>, left: &[Edit]) {
        // A whole document may be longer than a message.
        if let Some(copy) = copy
            && let Ok(document) = Document::load(self.document.kind(), self.document.client(), copy)
        {
            self.document = document;
            self.ready = true;
            self.foreign.push(Bytes::copy_from_slice(copy));
        }
        for edit in left {
            if self.document.apply(&edit.update).is_ok() {
                self.foreign.push(edit.update.clone());
            }
        }
    }

    /// The edits that are not saved.
    pub fn pending(&self) -> &Pending {
        &self.pending
    }

    /// The same queue, for changes by the driver.
    pub fn pending_mut(&mut self) -> &mut Pending {
        &mut self.pending
    }

    /// Takes an edit of the page. Returns the edits for the journal. A long edit, such as a big paste,
    /// becomes several.
    ///
    /// # Errors
    ///
    /// [`EditRefused::Full`] if too much is unsaved, [`EditRefused::Bad`] if the document refuses the update.
    pub fn edited(&mut self, update: Bytes, now_ms: u64) -> Result<Vec<Edit>, EditRefused> {
        if self.is_full() {
            return Err(EditRefused::Full);
        }
        let mut edits = Vec::with_capacity(1);
        for piece in Pieces::of(update, Bounds::DOCUMENT, PENDING_MERGE_BYTES_MAX)? {
            self.document.apply(&piece)?;
            edits.push(self.pending.push(piece).clone());
        }
        self.saving.edited(now_ms);
        self.other_roots.edited();
        Ok(edits)
    }

    /// Returns true if too many edits are not saved yet. Then the room takes no more.
    pub fn is_full(&self) -> bool {
        self.pending.bytes() >= PENDING_BYTES_MAX
    }

    /// Sets a field of the window's awareness state, such as the caret.
    pub fn presence_set(&mut self, field: &str, value: Value) {
        self.presence.set(field, value);
    }

    /// Records if a file on this computer has the unsaved edits.
    pub fn set_kept(&mut self, kept: bool) {
        self.kept = kept;
    }

    /// Takes the person's right to the document. Without the right to write, unsaved edits stay here.
    pub fn set_access(&mut self, access: Access) {
        self.access = access;
        if !self.may_write()
            && let Some(connected) = &mut self.connected
        {
            connected.answers.clear();
        }
    }

    /// Begins to use a new connection. All unsaved edits are sent again on it, in a few messages.
    pub fn link_up(&mut self, access: Access) {
        self.pending.merge();
        self.presence.asked();
        self.trouble = None;
        self.connected = Some(Connected::default());
        self.set_access(access);
    }

    /// Records that the server does not let the person in. `why` is a sentence.
    pub fn barred(&mut self, why: String) {
        self.trouble = Some(why);
        self.set_access(Access { role: Role::Read, links: false, ..self.access.clone() });
    }

    /// Records the reason why there is no connection, as a sentence. `None` means that the server is away.
    pub fn set_trouble(&mut self, why: Option<String>) {
        // Who has no right has none while the server is away, too.
        if why.is_some() || self.may_write() {
            self.trouble = why;
        }
    }

    /// Records that the connection is gone, or could not be made.
    pub fn link_down(&mut self, now_ms: u64) {
        self.connected = None;
        self.connection = Connection::Offline;
        self.presence.lost(now_ms);
    }

    /// Takes a message of the connection. Returns the number up to which edits are saved, if that is new.
    pub fn received(&mut self, message: FromServer, now_ms: u64) -> Option<u64> {
        match message {
            FromServer::Update(update) => self.foreign_update(update),
            FromServer::Synced => {
                if let Some(connected) = &mut self.connected {
                    connected.synced = true;
                    self.connection = Connection::Online;
                    self.ready = true;
                    self.saving.answered(!self.pending.is_empty(), now_ms);
                }
            }
            FromServer::Asked(known) => self.answer(&known),
            FromServer::Presence(update) => self.presence.receive(&update, now_ms),
            FromServer::PresenceAsked => self.presence.asked(),
            FromServer::Access(access) => self.set_access(access),
            FromServer::Barred(why) => self.barred(sentence(&why)),
            // The driver closes the room, or tells the person.
            FromServer::Deleted => {}
            FromServer::Refused(_) => self.refused = !self.pending.is_empty(),
            FromServer::Saved(number) => {
                self.refused = false;
                let news = self.pending.saved_through(number);
                if news {
                    self.saving.answered(!self.pending.is_empty(), now_ms);
                }
                return news.then_some(number);
            }
        }
        None
    }

    /// Runs periodic work: removes peers that were silent for too long, and repeats the window's awareness
    /// state.
    pub fn tick(&mut self, now_ms: u64) {
        #[cfg(feature = "sim")]
        {
            rustidocs_runtime::sim::holds("bytes not saved", self.pending.bytes());
            rustidocs_runtime::sim::holds("edits for the page", self.foreign.len());
        }
        self.presence.tick(now_ms);
    }

    /// Time of the next message to the connection: 0 means at once, `None` means that there is nothing to
    /// send.
    pub fn next_message_at_ms(&self) -> Option<u64> {
        let connected = self.connected.as_ref()?;
        let has_edit = self.may_write() && self.pending.after(connected.sent).next().is_some();
        if !connected.asked || !connected.answers.is_empty() || has_edit {
            return Some(0);
        }
        self.presence.due_ms()
    }

    /// The next message to the connection.
    pub fn next_message(&mut self, now_ms: u64) -> Option<ToServer> {
        let may_write = self.may_write();
        let connected = self.connected.as_mut()?;
        if !connected.asked {
            connected.asked = true;
            return Some(ToServer::Ask(self.document.state_vector()));
        }
        if let Some(message) = self.presence.message(now_ms) {
            return Some(ToServer::Presence(message.into()));
        }
        if let Some(answer) = connected.answers.pop_front() {
            return Some(ToServer::Answer(answer));
        }
        let edit = self.pending.after(connected.sent).next().filter(|_| may_write)?;
        connected.sent = edit.last;
        Some(ToServer::Update { number: edit.last, update: edit.update.clone() })
    }

    /// The last message of a page that closes. It removes the window's awareness state for the others.
    pub fn farewell(&mut self, now_ms: u64) -> ToServer {
        ToServer::Presence(self.presence.farewell(now_ms).into())
    }

    /// Takes the updates for the page since the last call.
    pub fn take_foreign(&mut self) -> Vec<Bytes> {
        std::mem::take(&mut self.foreign)
    }

    /// Returns the list of the document's other roots, if it may have changed since the last call.
    pub fn take_other_roots(&mut self, now_ms: u64) -> Option<OtherRoots> {
        self.other_roots.take(&self.document, now_ms)
    }

    /// Returns the edits that empty the document's other roots, for [`Room::edited`]. The page gets them like
    /// edits of others.
    pub fn remove_other_roots(&mut self) -> Vec<Bytes> {
        let updates = other_roots::removal(&self.document).into_iter().flatten();
        let updates: Vec<Bytes> = updates.map(Bytes::from).collect();
        self.foreign.extend_from_slice(&updates);
        updates
    }

    /// The other windows, if anything about them changed since the last call.
    pub fn take_peers(&mut self) -> Option<Vec<Peer>> {
        self.presence.take_peers()
    }

    /// Returns true if the server refuses the pending edits. Then it does not help to connect again soon.
    pub fn is_refused(&self) -> bool {
        self.refused
    }

    /// Returns true if the person may edit the document.
    pub fn may_write(&self) -> bool {
        self.access.role >= Role::Write
    }

    /// Returns true if there is something to show.
    pub fn is_ready(&self) -> bool {
        self.ready
    }

    /// The state of connection and saving.
    pub fn status(&self, now_ms: u64) -> Status {
        Status {
            connection: self.connection,
            unsaved: self.pending.changes(),
            progress: self.saving.progress(!self.pending.is_empty(), now_ms),
            refused: self.refused,
            kept: self.kept,
            is_unavailable: !self.ready && self.connection == Connection::Offline,
            access: self.access.clone(),
            trouble: self.trouble.clone(),
        }
    }

    /// The next time at which [`Room::status`] changes without another event.
    pub fn status_at_ms(&self, now_ms: u64) -> Option<u64> {
        self.saving.changes_at_ms(!self.pending.is_empty(), now_ms)
    }

    /// The whole document, for the copy on this computer; `None` if it is incomplete or broken.
    pub fn state(&self) -> Option<Vec<u8>> {
        self.ready.then(|| self.document.snapshot().ok())?
    }

    fn foreign_update(&mut self, update: Bytes) {
        self.other_roots.edited();
        match self.document.apply(&update) {
            Ok(Applied::New | Applied::Cleaned(_) | Applied::Known) => self.foreign.push(update),
            Ok(Applied::Waits) => {
                // The update builds on one that is missing here. So the room asks again for everything that
                // it lacks.
                self.foreign.push(update);
                if let Some(connected) = &mut self.connected {
                    connected.asked = false;
                }
            }
            Err(error) => tracing::warn!(%error, "an update of somebody else was refused"),
        }
    }

    /// Answers a peer that has everything in `known`.
    fn answer(&mut self, known: &StateVector) {
        // An answer repeats all deletions of the document. From a reader, the service takes no edit.
        if !self.may_write() {
            return;
        }
        let Some(connected) = &mut self.connected else { return };
        // The server asks for the first time when the connection begins. Then the pending edits are on their
        // way already. It asks again if an update did not fit and was not taken.
        let is_first = !std::mem::replace(&mut connected.questioned, true);
        if is_first && !self.lacks_more_than_pending(known) {
            return;
        }
        // The peer takes an answer as complete. That would be wrong while this copy itself has updates that
        // wait for others. The peer will ask again.
        if !is_first && self.document.waiting().next().is_some() {
            return;
        }
        let Ok(answer) = self.document.encode_since(known) else { return };
        if let Some(connected) =
            self.connected.as_mut().filter(|connected| connected.answers.len() < ANSWERS_MAX)
        {
            connected.answers.push_back(answer.into());
        }
    }

    fn lacks_more_than_pending(&self, known: &StateVector) -> bool {
        let facts: Vec<_> = self.pending.iter().filter_map(|edit| validate(&edit.update).ok()).collect();
        self.document.state_vector().iter().any(|(client, clock)| {
            let from = known.clock(client);
            let ranges = facts.iter().flat_map(|facts| &facts.clocks);
            from < clock && !ranges.clone().any(|range| range.client == client && range.start <= from)
        })
    }
}

#[cfg(test)]
#[path = "room_test.rs"]
mod tests;
