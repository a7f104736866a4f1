//! A local replica's connection to its document's room. It speaks the same protocol as a WebSocket client.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use rustidocs_document::update::Update;
use rustidocs_document::users::Author;
use rustidocs_document::{Document, UpdateValidationError, validate};
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, sleep, timeout};
use shared::limits::{PIECE_BYTES, SHEET_OUTGOING_MAX};
use shared::names::DocumentId;
use shared::protocol::message::split_author;
use shared::protocol::{Message, StateVector};
use tokio::sync::mpsc;

use crate::auth::AuthorizedDocument;
use crate::room::registry::Membership;
use crate::room::save::load::Size;
use crate::room::size::NO_MEMORY;
use crate::room::{RoomQuery, RoomRequest, ValidatedEdit};
use crate::runtime::outbox::{CloseReason, Extras, Outbox, OutboxFrame, WriterAction};
use crate::service::Service;
use crate::store::memory::Reservation;

/// Timeout for receiving the document from its room.
const ROOM_DEADLINE: Duration = Duration::from_secs(20);

/// Pause before rejoining the room.
const REJOIN_PAUSE: Duration = Duration::from_secs(1);

/// A message to the room.
#[derive(Debug)]
pub(super) enum Outgoing {
    /// An edit and its author. Included in the room's edit count.
    Edit(Bytes, Author),
    /// A sync reply with the edits that the room is missing. It has no author, since the edits may come from
    /// several users.
    Answer(Bytes),
    /// A query. Subsequent messages are queued until the reply arrives.
    Question(RoomQuery),
    /// Any other request.
    Request(RoomRequest),
}

/// A room membership, valid while the room is open.
#[derive(Debug)]
pub(super) struct RoomConnection {
    outbox: Outbox,
    /// The number of pongs received. The room uses it to check that the replica is still alive.
    received: Arc<AtomicU64>,
    to_room: mpsc::Sender<Outgoing>,
}

/// A message from the room.
#[derive(Debug, Clone)]
pub(super) enum RoomEvent {
    /// An edit with its encoded author, which is empty if unknown.
    Edit {
        update: Bytes,
        author: Bytes,
    },
    /// The edits that the replica was missing when it joined.
    Missed(Bytes),
    /// A request from the room for the edits that are not covered by this state vector.
    SyncRequest(StateVector),
    Awareness(Bytes),
    AwarenessQuery,
    /// The number of edits from this connection that have been saved.
    Saved(u64),
}

/// A freshly loaded copy of a document.
pub(super) struct LoadedDocument<T> {
    pub(super) document: T,
    pub(super) connection: RoomConnection,
    pub(super) memory: ReplicaMemory,
    /// The other messages that have arrived so far.
    pub(super) events: Vec<RoomEvent>,
}

/// The memory reserved for one in-memory copy of a document.
pub(super) struct ReplicaMemory {
    reservation: Reservation,
    /// Estimated memory usage at the last measurement, in bytes.
    measured: usize,
    /// Upper bound on the memory added by edits since the last measurement, in bytes.
    added: usize,
}

/// Joins the room and decodes its document on another thread.
pub(super) async fn load<T: Send + 'static>(
    service: &Service,
    id: &DocumentId,
    decode: impl FnOnce(&[u8]) -> Result<T, UpdateValidationError> + Send + 'static,
) -> Result<LoadedDocument<T>, CloseReason> {
    let connection = RoomConnection::join(service, id, StateVector::new()).await?;
    let late = |_| CloseReason::ClusterUnavailable("timed out waiting for the document".into());
    let (state, events) = timeout(ROOM_DEADLINE, connection.initial_state()).await.map_err(late)??;
    let mut reservation = service.memory.reserve();
    let decoding = task::spawn_blocking(move || {
        let measured = estimate_weight(&state);
        if !reservation.try_resize(measured) {
            return Err(NO_MEMORY);
        }
        let document = decode(&state).map_err(|error| CloseReason::Damaged(error.to_string()))?;
        Ok((document, ReplicaMemory { reservation, measured, added: 0 }))
    });
    let (document, memory) = decoding.await.map_err(|error| CloseReason::Damaged(error.to_string()))??;
    Ok(LoadedDocument { document, connection, memory, events })
}

/// Rejoins the room after a delay. `known` identifies the edits that the replica already has.
pub(super) async fn rejoin(
    service: &Service,
    id: &DocumentId,
    known: StateVector,
) -> Result<RoomConnection, CloseReason> {
    sleep(REJOIN_PAUSE).await;
    RoomConnection::join(service, id, known).await
}

fn estimate_weight(state: &[u8]) -> usize {
    Update::measure(state).map_or(0, |(weight, _)| weight.own)
}

impl ReplicaMemory {
    pub(super) fn weight(&self) -> usize {
        (self.measured + self.added).min(self.reservation.memory().load_limit())
    }

    /// Accounts for an update that was applied.
    pub(super) fn grow(&mut self, update: &[u8]) {
        self.added += Size::from_entry(update).weight;
        self.reservation.resize(self.weight());
    }

    /// Returns true if the memory estimate may be far too high. This can happen because edits often replace
    /// existing content.
    pub(super) fn is_outdated(&self) -> bool {
        self.added > self.measured / 4
    }

    /// Measures the document again if the estimate is outdated.
    pub(super) fn refresh(&mut self, document: &Document) {
        if self.is_outdated()
            && let Ok(state) = document.encode_since(&StateVector::new())
        {
            (self.measured, self.added) = (estimate_weight(&state).max(document.min_weight()), 0);
            self.reservation.resize(self.weight());
        }
    }
}

impl RoomConnection {
    /// Joins the room and requests all edits not covered by `known`.
    async fn join(
        service: &Service,
        id: &DocumentId,
        known: StateVector,
    ) -> Result<RoomConnection, CloseReason> {
        let received = Arc::new(AtomicU64::new(0));
        let outbox = Outbox::with_extras(Extras::Authors, received.clone());
        // A replica serves all users, each of whom is authorized when they use it.
        let id = AuthorizedDocument::for_cluster_client(id.clone());
        let member = service.directory.join(&id, outbox.clone(), true).await?;
        let (to_room, requests) = mpsc::channel(SHEET_OUTGOING_MAX);
        task::spawn(forward_to_room(member, requests, outbox.clone()));
        let connection = RoomConnection { outbox, received, to_room };
        let first =
            [Outgoing::Request(RoomRequest::SpeakForMany), Outgoing::Question(RoomQuery::Missing(known))];
        for outgoing in first {
            // A new queue cannot be full.
            let _ = connection.to_room.try_send(outgoing);
        }
        Ok(connection)
    }

    /// Waits for messages from the room. Cancel safe.
    pub(super) async fn receive(&self) -> Result<Vec<RoomEvent>, CloseReason> {
        match self.outbox.wait().await {
            WriterAction::Frames(frames) => {
                Ok(frames.into_iter().filter_map(|frame| self.decode(frame)).collect())
            }
            WriterAction::Close(reason) => Err(reason),
        }
    }

    fn decode(&self, frame: OutboxFrame) -> Option<RoomEvent> {
        let OutboxFrame::Message(payload) = frame else {
            self.received.fetch_add(1, Ordering::Relaxed);
            return None;
        };
        let (message, author) = split_author(&payload);
        let message = Message::decode_unbounded(message)
            .inspect_err(|error| tracing::warn!(%error, "received an invalid message from the room"));
        Some(match message.ok()? {
            Message::Update(update) => {
                RoomEvent::Edit { update: payload.slice_ref(update), author: payload.slice_ref(author) }
            }
            Message::SyncStep2(update) => RoomEvent::Missed(payload.slice_ref(update)),
            Message::SyncStep1(known) => RoomEvent::SyncRequest(StateVector::decode(known).ok()?),
            Message::Awareness(update) => RoomEvent::Awareness(payload.slice_ref(update)),
            Message::QueryAwareness => RoomEvent::AwarenessQuery,
            Message::Saved { edits, .. } => RoomEvent::Saved(edits),
            // Permissions are checked on each client's own connection.
            Message::PermissionDenied(_) | Message::Access(_) | Message::Stateless { .. } => return None,
        })
    }

    /// Waits for the whole document. Returns it with the other messages that have arrived.
    async fn initial_state(&self) -> Result<(Bytes, Vec<RoomEvent>), CloseReason> {
        let mut others = Vec::new();
        loop {
            let mut events = self.receive().await?.into_iter();
            while let Some(event) = events.next() {
                match event {
                    RoomEvent::Missed(state) => {
                        return Ok((state, others.into_iter().chain(events).collect()));
                    }
                    // The replica is still empty, so it has no edits to send to the room.
                    RoomEvent::SyncRequest(_) => {}
                    other => others.push(other),
                }
            }
        }
    }

    /// Sends a message once the room's queue has capacity. If the room has closed,
    /// [`RoomConnection::receive`] reports it.
    pub(super) async fn push(&self, outgoing: Outgoing) {
        let _ = self.to_room.send(outgoing).await;
    }

    /// Waits until a message can be sent. Never completes if the room has closed: [`RoomConnection::receive`]
    /// reports that.
    pub(super) async fn ready(&self) {
        if self.to_room.reserve().await.is_err() {
            std::future::pending::<()>().await;
        }
    }

    /// Sends messages, in order, until the queue to the room is full.
    pub(super) fn send(&self, outgoing: &mut VecDeque<Outgoing>) {
        while let Ok(permit) = self.to_room.try_reserve()
            && let Some(next) = outgoing.pop_front()
        {
            permit.send(next);
        }
    }
}

/// Forwards messages to the room, which may be busy, until the replica drops its connection.
async fn forward_to_room(member: Membership, mut requests: mpsc::Receiver<Outgoing>, outbox: Outbox) {
    let mut current = Author::default();
    let close = |reason: CloseReason| {
        outbox.close(reason);
        false
    };
    while let Some(outgoing) = requests.recv().await {
        let author = match &outgoing {
            Outgoing::Edit(_, author) => Some(author.clone()),
            Outgoing::Answer(_) => Some(Author::default()),
            Outgoing::Question(_) | Outgoing::Request(_) => None,
        };
        if let Some(author) = author.filter(|author| *author != current) {
            member.request(RoomRequest::Author(author.clone().into())).await;
            current = author;
        }
        let is_there = match outgoing {
            Outgoing::Question(question) => member.query(question).await.is_some(),
            Outgoing::Request(request) => member.request(request).await,
            Outgoing::Edit(update, _) => edit(&member, update, false).await.unwrap_or_else(close),
            Outgoing::Answer(update) => edit(&member, update, true).await.unwrap_or_else(close),
        };
        if !is_there {
            // The room's final message is in the outbox.
            break;
        }
    }
    member.leave(None).await;
}

async fn edit(member: &Membership, update: Bytes, is_answer: bool) -> Result<bool, CloseReason> {
    if update.len() > PIECE_BYTES {
        return member.send_in_chunks(update, is_answer).await;
    }
    let facts = validate(&update).map_err(|bad| CloseReason::Rejected(bad.to_string()))?;
    let edit = ValidatedEdit { saves: facts.state_vector(), update, weight_behind: 0 };
    Ok(member.request(if is_answer { RoomRequest::Offline(edit) } else { RoomRequest::Edit(edit) }).await)
}
