//! A room represents one open document and sits between its page and its connection. It is a pure state
//! machine that does no I/O and never reads the clock.
//!
//! The page submits its edits to the room, which assigns them sequence numbers, sends them over the
//! connection, and retains them until they are *saved*. Remote edits reach the page only after being applied
//! to the room's own copy of the document, which rejects malicious updates. Times are in milliseconds on a
//! monotonic clock.
//!
//! # Layout
//!
//! - [`message`]: messages between a room and its connection.
//! - [`driver`]: network I/O, file I/O and timers for the room.
//! - `other_roots`: Yjs root types other than the text or sheets.

use std::collections::VecDeque;

use bytes::Bytes;
use rustidocs_document::text::conflicts::MergeWatcher;
use rustidocs_document::update::redact::Placeholders;
use rustidocs_document::update::{UpdateChunks, UpdateLimits};
use rustidocs_document::users::{Access, AccessRole};
use rustidocs_document::{
    ApplyOutcome, Document, DocumentKind, DocumentOptions, UpdateValidationError, validate,
};
use shared::protocol::StateVector;
use shared::protocol::state_vector::ClientId;

use super::collaborator::Collaborator;
use super::limits::{PENDING_BYTES_MAX, PENDING_MERGE_BYTES_MAX};
use super::pending::{LocalEdit, PendingEdits};
use super::presence::RoomPresence;
use super::saving::SaveTracker;
use super::status::{ConnectionStatus, DocumentStatus, Outage};

pub mod driver;
pub mod message;
mod other_roots;

pub use message::{RoomInboundMessage, RoomOutboundMessage};

/// Maximum number of replies queued for the connection. Further peer requests are dropped.
const ANSWERS_MAX: usize = 4;

/// The state machine of one document.
#[derive(Debug)]
pub struct Room {
    document: Document,
    pending: PendingEdits,
    /// Finds the conflicts between a text document's pending edits and remote ones.
    merges: MergeWatcher,
    /// The local user's name.
    author: String,
    presence: RoomPresence,
    saving: SaveTracker,
    connection: ConnectionStatus,
    access: Access,
    /// Why the last connection attempt was rejected.
    last_error: Option<String>,
    connected: Option<ActiveConnection>,
    /// The outage that the last health check reported.
    outage: Option<Outage>,
    /// True if the server rejects the pending edits.
    refused: bool,
    kept: bool,
    foreign: Vec<Bytes>,
    other_roots: other_roots::OtherRootsTracker,
    ready: bool,
    /// The values that the service withheld while the user had read-only access.
    placeholders: Placeholders,
    /// True if the document lacks a withheld value that the user now needs.
    is_stale: bool,
}

/// State of the current connection.
#[derive(Debug, Default)]
struct ActiveConnection {
    asked: bool,
    /// True if the server has already requested the updates that it is missing.
    questioned: bool,
    /// Sequence number of the last pending edit sent.
    sent: u64,
    synced: bool,
    answers: VecDeque<Bytes>,
}

/// Why the room rejected an edit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum EditRejection {
    /// There are too many unsaved edits.
    #[error("too many unsaved changes")]
    Full,
    /// The document rejected the page's update, which indicates a bug.
    #[error("a local edit was rejected: {0}")]
    Bad(#[from] UpdateValidationError),
}

impl Room {
    /// Creates a room for a document with no local copy yet. `client` is the page's Yjs client id, and
    /// `observer` is the id for the room's copy.
    pub fn new(kind: DocumentKind, client: ClientId, observer: ClientId, person: &Collaborator) -> Room {
        Room {
            document: Document::new(document_options(kind), observer),
            merges: MergeWatcher::default(),
            author: person.name.clone(),
            pending: PendingEdits::default(),
            presence: RoomPresence::new(client, person),
            saving: SaveTracker::default(),
            connection: ConnectionStatus::Connecting,
            access: Access::without_auth(),
            last_error: None,
            connected: None,
            outage: None,
            refused: false,
            kept: true,
            foreign: Vec::new(),
            other_roots: other_roots::OtherRootsTracker::default(),
            ready: false,
            placeholders: Placeholders::default(),
            is_stale: false,
        }
    }

    /// Restores the document's local copy and the edits from previous runs, which are already in `pending`.
    pub fn restore(&mut self, copy: Option<&[u8]>, left: &[LocalEdit]) {
        // A full document may exceed the message size limit.
        if let Some(copy) = copy
            && let Ok(document) =
                Document::load(document_options(self.document.kind()), self.document.client(), copy)
        {
            self.document = document;
            self.ready = true;
            self.track_placeholders(copy);
            self.foreign.push(Bytes::copy_from_slice(copy));
        }

        for edit in left {
            if self.document.apply(&edit.update).is_ok() {
                self.foreign.push(edit.update.clone());
            }
        }
    }

    /// Merges a local copy that was downloaded while the room was disconnected.
    pub fn merge_local_copy(&mut self, copy: &[u8]) {
        self.track_placeholders(copy);
        self.watch_merge(copy);
        match self.document.merge_snapshot(copy) {
            Ok(missed) => self.foreign.extend(missed.map(Bytes::from)),
            Err(error) => tracing::warn!(%error, "failed to merge the local copy"),
        }
    }

    /// Applies an edit from the page and returns the edits to write to the journal. A large edit, such as a
    /// big paste, is split into smaller edits.
    ///
    /// # Errors
    ///
    /// Returns [`EditRejection::Full`] if there are too many unsaved edits, or [`EditRejection::Bad`] if the
    /// document rejects the update.
    pub fn apply_local_edit(&mut self, update: Bytes, now_ms: u64) -> Result<Vec<LocalEdit>, EditRejection> {
        if self.pending.bytes() >= PENDING_BYTES_MAX {
            return Err(EditRejection::Full);
        }

        let mut edits = Vec::with_capacity(1);
        for piece in UpdateChunks::new(update, UpdateLimits::DOCUMENT, PENDING_MERGE_BYTES_MAX)? {
            self.document.apply(&piece)?;
            edits.push(self.pending.push(piece).clone());
        }

        self.saving.record_edit(now_ms);
        self.other_roots.mark_changed();
        self.merges.reset();
        Ok(edits)
    }

    /// Stores the conflicts that the latest remote updates have caused, and returns the edit to write to the
    /// journal. The page receives it as if it were a remote edit.
    pub fn store_conflicts(&mut self, now_ms: u64) -> Option<LocalEdit> {
        let stored = self.merges.store_conflicts(&mut self.document, &self.author);
        if self.pending.is_empty() {
            self.merges.reset();
        }
        let update =
            stored.inspect_err(|error| tracing::warn!(%error, "failed to store conflicts")).ok()??;
        let update = Bytes::from(update);
        self.foreign.push(update.clone());
        self.saving.record_edit(now_ms);
        Some(self.pending.push(update).clone())
    }

    /// Discards deleted text, unless a conflict with a pending edit may need it.
    pub fn discard_deleted(&mut self) {
        if self.document.kind() == DocumentKind::Text
            && self.pending.is_empty()
            && let Err(error) = self.document.discard_deleted()
        {
            tracing::warn!(%error, "failed to discard deleted text");
        }
    }

    /// Sets the user's access level for the document. Unsaved edits are not sent unless the user has write
    /// permission.
    pub fn set_access(&mut self, access: Access) {
        self.access = access;
        self.is_stale |= self.can_write() && !self.placeholders.is_empty();
        if !self.can_write()
            && let Some(connected) = &mut self.connected
        {
            connected.answers.clear();
        }
    }

    /// Starts using a new connection, resending all unsaved edits in a few messages.
    pub fn on_connect(&mut self, access: Access) {
        self.pending.merge();
        self.presence.on_query();
        self.last_error = None;
        self.connected = Some(ActiveConnection::default());
        self.set_access(access);
    }

    /// Records that the server denied the user access. `why` is a full sentence.
    pub fn on_access_denied(&mut self, why: String) {
        self.last_error = Some(why);
        self.set_access(Access { role: AccessRole::Read, links: false, ..self.access.clone() });
    }

    /// Records a message explaining why the connection failed. `None` means the server is unavailable.
    pub fn set_connection_error(&mut self, why: Option<String>) {
        // If access was denied, keep that status while the server is unavailable.
        if why.is_some() || self.can_write() {
            self.last_error = why;
        }
    }

    /// Records that the connection was lost or could not be established.
    pub fn on_disconnect(&mut self, now_ms: u64) {
        self.connected = None;
        self.connection = ConnectionStatus::Offline;
        self.presence.on_disconnect(now_ms);
    }

    /// Handles a message from the connection. Returns the sequence number of the last saved edit if that
    /// number increased.
    pub fn on_message(&mut self, message: RoomInboundMessage, now_ms: u64) -> Option<u64> {
        match message {
            RoomInboundMessage::Update(update) => self.apply_remote_update(update),
            RoomInboundMessage::Synced => {
                if let Some(connected) = &mut self.connected {
                    connected.synced = true;
                    self.connection = ConnectionStatus::Online;
                    self.ready = true;
                    self.saving.record_ack(!self.pending.is_empty(), now_ms);
                }
            }
            RoomInboundMessage::Asked(known) => self.reply_to_sync(&known),
            RoomInboundMessage::Presence(update) => self.presence.receive(&update, now_ms),
            RoomInboundMessage::PresenceAsked => self.presence.on_query(),
            RoomInboundMessage::Access(access) => self.set_access(access),
            RoomInboundMessage::AccessDenied(why) => self.on_access_denied(why),
            // The driver closes the room or notifies the user.
            RoomInboundMessage::Deleted => {}
            RoomInboundMessage::Rejected(_) => self.refused = !self.pending.is_empty(),
            RoomInboundMessage::Saved(number) => {
                self.refused = false;
                let saved = self.pending.mark_saved_through(number);
                if saved {
                    self.outage = None;
                    self.saving.record_ack(!self.pending.is_empty(), now_ms);
                }
                return saved.then_some(number);
            }
        }
        None
    }

    /// Runs periodic work: removes timed-out peers and resends the local awareness state.
    pub fn tick(&mut self, now_ms: u64) {
        #[cfg(feature = "sim")]
        {
            rustidocs_runtime::sim::report_gauge("unsaved bytes", self.pending.bytes());
            rustidocs_runtime::sim::report_gauge("remote edits queued for the UI", self.foreign.len());
        }
        self.presence.tick(now_ms);
    }

    /// When the next outgoing message is due: 0 for immediately, `None` if there is nothing to send.
    pub fn next_message_at_ms(&self) -> Option<u64> {
        let connected = self.connected.as_ref()?;
        let has_edit = self.can_write() && self.pending.edits_after(connected.sent).next().is_some();
        if !connected.asked || !connected.answers.is_empty() || has_edit {
            return Some(0);
        }
        self.presence.next_message_at_ms()
    }

    /// The next outgoing message.
    pub fn next_message(&mut self, now_ms: u64) -> Option<RoomOutboundMessage> {
        let may_write = self.can_write();
        let connected = self.connected.as_mut()?;
        if !connected.asked {
            connected.asked = true;
            return Some(RoomOutboundMessage::Ask(self.document.state_vector()));
        }
        if let Some(message) = self.presence.message(now_ms) {
            return Some(RoomOutboundMessage::Presence(message.into()));
        }
        if let Some(answer) = connected.answers.pop_front() {
            return Some(RoomOutboundMessage::Answer(answer));
        }

        if !may_write {
            return None;
        }
        let edit = self.pending.edits_after(connected.sent).next()?;
        connected.sent = edit.last;
        Some(RoomOutboundMessage::Update { number: edit.last, update: edit.update.clone() })
    }

    /// Returns the final message to send when the page closes. It instructs peers to remove the page's
    /// awareness state.
    pub fn leave_message(&mut self, now_ms: u64) -> RoomOutboundMessage {
        RoomOutboundMessage::Presence(self.presence.leave_message(now_ms).into())
    }

    /// Takes the remote updates that have arrived for the page since the last call.
    pub fn take_remote_updates(&mut self) -> Vec<Bytes> {
        std::mem::take(&mut self.foreign)
    }

    /// Returns the edits that clear the document's extra Yjs root types, to be passed to
    /// [`Room::apply_local_edit`]. The page receives them as if they were remote edits.
    pub fn remove_other_roots(&mut self) -> Vec<Bytes> {
        let updates = other_roots::removal_updates(&self.document).into_iter().flatten();
        let updates: Vec<Bytes> = updates.map(Bytes::from).collect();
        self.foreign.extend_from_slice(&updates);
        updates
    }

    /// Returns true if the user can edit the document.
    pub fn can_write(&self) -> bool {
        self.access.role >= AccessRole::Write
    }

    /// The connection and save status.
    pub fn status(&self, now_ms: u64) -> DocumentStatus {
        DocumentStatus {
            connection: self.connection,
            unsaved: self.pending.edit_count(),
            progress: self.saving.progress(!self.pending.is_empty(), now_ms),
            outage: self.outage,
            refused: self.refused,
            kept: self.kept,
            is_unavailable: !self.ready && self.connection == ConnectionStatus::Offline,
            access: self.access.clone(),
            last_error: self.last_error.clone(),
        }
    }

    /// Returns the time at which [`Room::status`] will next change, assuming no other event occurs.
    pub fn next_status_change_ms(&self, now_ms: u64) -> Option<u64> {
        self.saving.next_change_ms(!self.pending.is_empty(), now_ms)
    }

    /// The full document state, for the local copy; `None` if it is incomplete or corrupt.
    pub fn state(&self) -> Option<Vec<u8>> {
        if !self.ready || self.is_stale {
            return None;
        }
        self.document.snapshot().ok()
    }

    fn track_placeholders(&mut self, update: &[u8]) {
        self.is_stale |= self.document.kind() == DocumentKind::Sheet && self.placeholders.observe(update);
    }

    fn watch_merge(&mut self, update: &[u8]) {
        if self.document.kind() == DocumentKind::Text && self.can_write() {
            let unsaved = self.pending.iter().map(|edit| &edit.update[..]);
            let is_live = self.connected.as_ref().is_some_and(|connected| connected.synced);
            self.merges.observe(&self.document, update, unsaved, is_live);
        }
    }

    fn apply_remote_update(&mut self, update: Bytes) {
        // Every resync repeats the log's pending entries, whose dependencies may never arrive.
        if self.document.pending_updates().any(|pending| pending == update) {
            return;
        }
        self.track_placeholders(&update);
        self.watch_merge(&update);
        self.other_roots.mark_changed();
        match self.document.apply(&update) {
            Ok(ApplyOutcome::New | ApplyOutcome::Cleaned(_) | ApplyOutcome::Known) => {
                self.foreign.push(update)
            }
            Ok(ApplyOutcome::Waits) => {
                // The update depends on one we do not have, so request everything missing again.
                self.foreign.push(update);
                if let Some(connected) = &mut self.connected {
                    connected.asked = false;
                }
            }
            Err(error) => tracing::warn!(%error, "rejected a remote update"),
        }
    }

    /// Replies to a sync request from a peer whose state vector is `known`.
    fn reply_to_sync(&mut self, known: &StateVector) {
        // A sync reply always includes all of the document's deletions, and the service rejects edits from
        // viewers.
        if !self.can_write() {
            return;
        }
        let Some(connected) = &mut self.connected else { return };

        // The server's first request comes on connect, when the pending edits are already in flight. It sends
        // another if an update could not be applied.
        let is_first = !std::mem::replace(&mut connected.questioned, true);
        if is_first && !self.peer_is_missing_saved_edits(known) {
            return;
        }
        // The peer assumes that a reply is complete, which is not the case while the room's document has
        // updates with missing dependencies. The peer will repeat its request.
        if !is_first && self.document.pending_updates().next().is_some() {
            return;
        }

        let Ok(answer) = self.document.encode_since(known) else { return };
        if let Some(connected) = &mut self.connected
            && connected.answers.len() < ANSWERS_MAX
        {
            connected.answers.push_back(answer.into());
        }
    }

    fn peer_is_missing_saved_edits(&self, known: &StateVector) -> bool {
        let facts: Vec<_> = self.pending.iter().filter_map(|edit| validate(&edit.update).ok()).collect();
        self.document.state_vector().iter().any(|(client, clock)| {
            let from = known.clock(client);
            let ranges = facts.iter().flat_map(|facts| &facts.clocks);
            from < clock && !ranges.clone().any(|range| range.client == client && range.start <= from)
        })
    }
}

/// A conflict in a text document offers versions that include deleted text, even after a restart.
fn document_options(kind: DocumentKind) -> DocumentOptions {
    DocumentOptions { kind, keep_deleted: kind == DocumentKind::Text }
}

#[cfg(test)]
#[path = "room_test.rs"]
mod tests;
