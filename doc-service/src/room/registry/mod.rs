//! The documents open in this service. Finds or opens a document's room.
//!
//! # Layout
//!
//! - `written_keys`: learns which document keys were written. `write_checks`: applies what Redis clients
//!   wrote to them.
//! - `orphans`: opens documents whose saved edits have not been announced.

mod orphans;
mod write_checks;
mod written_keys;

use std::sync::Arc;

use bytes::Bytes;
use dashmap::DashMap;
use dashmap::mapref::entry::Entry;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, timeout};
use shared::limits::{ROOM_INBOX_MESSAGES_MAX, ROOMS_MAX};
use shared::names::DocumentId;
use tokio::sync::{mpsc, oneshot};
use tracing::Instrument;

use crate::auth::AuthorizedDocument;
use crate::auth::quota::QuotaPermit;
use crate::room::chunked_edit::ChunkedEdit;
use crate::room::save::load::EncodedDocument;
use crate::room::size::{Admission, Growth};
use crate::room::{self, Context, ParticipantId, RoomMessage, RoomQuery, RoomRequest};
use crate::runtime::log::room_span;
use crate::runtime::outbox::{CloseReason, Outbox};

/// Timeout for opening a document for a waiting client.
const OPEN_DEADLINE: Duration = Duration::from_secs(20);

/// Time allowed for the rooms' final save on shutdown.
const STOP_DEADLINE: Duration = Duration::from_secs(10);

/// Maximum number of attempts to deliver a request to a room. If the room closes between lookup and delivery,
/// the document is reopened.
const TRIES: usize = 5;

type RoomInbox = mpsc::Sender<RoomMessage>;

/// The open documents.
#[derive(Debug)]
pub struct RoomRegistry {
    rooms: DashMap<DocumentId, RoomInbox>,
    context: Arc<Context>,
}

/// A client's membership in a room.
#[derive(Debug)]
pub struct Membership {
    id: ParticipantId,
    room: RoomInbox,
}

impl Membership {
    /// Sends a request to the room, and waits while the room is busy. Returns false if the room has closed.
    pub async fn request(&self, request: RoomRequest) -> bool {
        self.room.send(RoomMessage::Request(self.id, request)).await.is_ok()
    }

    /// Queries the room and waits for the reply. Returns the processing time, or `None` if the room has
    /// closed.
    pub async fn query(&self, question: RoomQuery) -> Option<Duration> {
        ask(&self.room, |reply| RoomMessage::Ask(self.id, question, reply)).await
    }

    /// Sends a large edit or sync reply in chunks, waiting for the room to process each one so that they do
    /// not pile up in memory. Returns false if the room has closed.
    ///
    /// # Errors
    ///
    /// Returns the reason to disconnect the client if the update is invalid.
    pub async fn send_in_chunks(&self, update: Bytes, is_answer: bool) -> Result<bool, CloseReason> {
        let chunks = task::spawn_blocking(move || ChunkedEdit::split(update, is_answer)).await;
        for chunk in chunks.map_err(|panicked| CloseReason::Rejected(panicked.to_string()))?? {
            if !self.request(chunk).await || ask(&self.room, RoomMessage::Reached).await.is_none() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Leaves the room. The permit is released once another client is using the document, or when the
    /// document closes.
    pub async fn leave(&self, permit: Option<QuotaPermit>) {
        // If the room has already closed, there is nothing to leave.
        let _ = self.room.send(RoomMessage::Leave(self.id, permit)).await;
    }
}

impl RoomRegistry {
    /// Creates an empty registry.
    pub fn new(context: Context) -> RoomRegistry {
        RoomRegistry { rooms: DashMap::new(), context: Arc::new(context) }
    }

    /// Returns the state that all rooms share.
    pub fn context(&self) -> &Context {
        &self.context
    }

    /// Adds a client to a document's room, opening it if necessary.
    ///
    /// # Errors
    ///
    /// Returns [`CloseReason::Full`] if the room has too many clients, or any error from [`Self::keep_open`].
    pub async fn join(
        self: &Arc<Self>,
        id: &AuthorizedDocument,
        outbox: Outbox,
        wants_saved: bool,
    ) -> Result<Membership, CloseReason> {
        let join = |reply| RoomMessage::Join { outbox: outbox.clone(), wants_saved, reply };
        let (joined, room) = self.call(id, join).await?;
        joined.map(|id| Membership { id, room })
    }

    /// Opens a document if necessary, and keeps it open. Returns the number of its WebSocket clients.
    ///
    /// # Errors
    ///
    /// Returns a [`CloseReason`] if the room limit is reached or the document does not open in time
    /// ([`CloseReason::ClusterUnavailable`]).
    pub async fn keep_open(self: &Arc<Self>, id: &DocumentId) -> Result<usize, CloseReason> {
        Ok(self.call(id, RoomMessage::Hold).await?.0)
    }

    /// Returns true if the document is open in this service.
    pub fn is_open(&self, id: &DocumentId) -> bool {
        self.rooms.contains_key(id)
    }

    /// Returns the document's current content, if the document is open in this service.
    pub async fn read(&self, id: &DocumentId) -> Option<EncodedDocument> {
        self.call_if_open(id, RoomMessage::Read).await
    }

    /// Returns the revision of a document, if it is open.
    pub async fn revision(&self, id: &DocumentId) -> Option<u64> {
        self.call_if_open(id, RoomMessage::Revision).await?
    }

    /// Makes an open document relay all logged edits to its clients. Returns `None` if that fails.
    pub async fn catch_up(&self, id: &DocumentId) -> Option<()> {
        self.call_if_open(id, RoomMessage::CatchUp).await
    }

    /// Waits briefly until an open document's clients have read most of their messages.
    pub async fn wait_for_readers(&self, id: &DocumentId) {
        self.call_if_open(id, RoomMessage::Reached).await;
    }

    /// Checks whether consecutive edits fit in an open document. Returns `None` if it has closed.
    pub async fn admit(&self, id: &DocumentId, edits: Vec<Option<Growth>>) -> Option<Admission> {
        self.call_if_open(id, |reply| RoomMessage::Admit(edits.clone(), reply)).await
    }

    /// Returns the number of WebSocket clients connected to a document on this service, if the document is
    /// open. Also keeps the document open.
    pub async fn client_count(&self, id: &DocumentId) -> Option<usize> {
        self.call_if_open(id, RoomMessage::Hold).await
    }

    /// Closes a deleted document's room, if any, without saving.
    pub async fn close_deleted(&self, id: &DocumentId) {
        let room = self.rooms.get(id).map(|room| room.clone());
        if let Some(room) = room {
            let _ = room.send(RoomMessage::Deleted).await;
        }
    }

    /// Closes a document's room, if any. Its clients reconnect to a new one.
    pub async fn reload(&self, id: &DocumentId) {
        let room = self.rooms.get(id).map(|room| room.clone());
        if let Some(room) = room
            && room.send(RoomMessage::Reload).await.is_ok()
        {
            let _ = timeout(OPEN_DEADLINE, room.closed()).await;
        }
    }

    /// Saves and closes every room.
    pub async fn stop(&self) {
        let rooms: Vec<_> = self.rooms.iter().map(|room| room.clone()).collect();
        let stops = rooms.iter().map(|room| ask(room, RoomMessage::Stop));
        if timeout(STOP_DEADLINE, futures_util::future::join_all(stops)).await.is_err() {
            tracing::warn!("timed out before all snapshots were written");
        }
    }

    /// Removes a closing room. The next request reopens the document.
    fn unregister(&self, id: &DocumentId, room: &RoomInbox) {
        self.rooms.remove_if(id, |_, known| known.same_channel(room));
    }

    async fn call<T>(
        self: &Arc<Self>,
        id: &DocumentId,
        question: impl Fn(oneshot::Sender<T>) -> RoomMessage,
    ) -> Result<(T, RoomInbox), CloseReason> {
        for _ in 0..TRIES {
            let room = self.room(id)?;
            match timeout(OPEN_DEADLINE, ask(&room, &question)).await {
                Ok(Some(answer)) => return Ok((answer, room)),
                Ok(None) => self.unregister(id, &room),
                Err(_) => break,
            }
        }
        Err(CloseReason::ClusterUnavailable("failed to open the document".into()))
    }

    async fn call_if_open<T>(
        &self,
        id: &DocumentId,
        question: impl Fn(oneshot::Sender<T>) -> RoomMessage,
    ) -> Option<T> {
        let room = self.rooms.get(id).map(|room| room.clone())?;
        let (reply, answer) = oneshot::channel();
        room.send(question(reply)).await.ok()?;
        timeout(OPEN_DEADLINE, answer).await.ok()?.ok()
    }

    fn room(self: &Arc<Self>, id: &DocumentId) -> Result<RoomInbox, CloseReason> {
        let is_full = self.rooms.len() >= ROOMS_MAX;
        match self.rooms.entry(id.clone()) {
            Entry::Occupied(room) => Ok(room.get().clone()),
            Entry::Vacant(_) if is_full => Err(CloseReason::Full("open documents")),
            Entry::Vacant(vacant) => {
                let (room, inbox) = mpsc::channel(ROOM_INBOX_MESSAGES_MAX);
                vacant.insert(room.clone());
                let forget = {
                    let (directory, id, room) = (self.clone(), id.clone(), room.clone());
                    move || directory.unregister(&id, &room)
                };
                let running = room::run(self.context.clone(), id.clone(), inbox, forget);
                task::spawn(running.instrument(room_span(id)));
                Ok(room)
            }
        }
    }
}

/// Sends a message to a room and waits for the reply. Returns `None` if the room closes first.
async fn ask<T>(room: &RoomInbox, message: impl FnOnce(oneshot::Sender<T>) -> RoomMessage) -> Option<T> {
    let (reply, answer) = oneshot::channel();
    room.send(message(reply)).await.ok()?;
    answer.await.ok()
}
