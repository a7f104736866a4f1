//! The state machine for an open document. It consumes requests and channel messages, and produces client
//! messages and publications. It does not own a socket, task or clock.
//!
//! A client's edit is applied before it is published, so a malicious edit is rejected before it reaches other
//! clients. Once the edit is echoed on the channel, it counts as *seen*, and the room relays it to the
//! other clients. Remote edits are applied and relayed as they arrive on the channel. All
//! edits are merged, so duplicates are harmless.
//!
//! An edit can only be validated once its dependencies are available, so the room never relays an edit with
//! missing dependencies. It is relayed as soon as it can be applied, and does not delay the edits that
//! arrived with it.
//!
//! # Layout
//!
//! - `edits`: edits from the room's own clients.
//! - `dependencies`: updates with missing dependencies.
//! - `log`: edits from the stored log and state.

mod dependencies;
mod edits;
mod log;

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use rustidocs_document::guard::EnginePanic;
use rustidocs_document::{
    ApplyOutcome, ClockRange, Document, DocumentKind, READ_ONLY_CLIENT, UpdateValidationError, validate,
};
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::{ROOM_CLIENTS_MAX, STATELESS_BYTES_MAX};
use shared::protocol::message::{encode_with_author, split_author};
use shared::protocol::state_vector::ClientId;
use shared::protocol::{Message, StateVector};

use super::authorship::Authorship;
use super::held::HeldEdits;
use super::in_flight::{InFlightEdits, PublicationNumber};
use super::participants::{Broadcast, Claim, ParticipantId, Participants};
use super::presence::{AwarenessOutcome, RoomPresence};
use super::request::{NOTHING, RoomQuery, RoomRequest, StatelessMessage};
use super::size::DocumentSize;
use super::unlogged::UnloggedUpdates;
use crate::room::save::load::Size;
use crate::room::writes::COMBINED_EDITS;
use crate::runtime::metrics::Metrics;
use crate::runtime::outbox::{CloseReason, Outbox};

/// Tick interval while the room is waiting for a client.
pub(super) const TICK: Duration = Duration::from_millis(100);

/// Tick interval while only 30-second timeouts are pending.
const SLOW_TICK: Duration = Duration::from_secs(5);

/// Minimum interval between searches for expired awareness states.
const EXPIRY_PAUSE: Duration = Duration::from_secs(1);

/// Actions that the room's driver must perform, in order.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Effects {
    /// Updates to publish in the log and on the channel.
    pub publish: Vec<Publication>,
    /// Awareness updates to publish on the channel only.
    pub presence: Vec<Bytes>,
    /// Awareness updates that only repeat a state, and can be published later.
    pub renewals: Vec<Bytes>,
    /// Stateless messages to publish on the channel only.
    pub stateless: Vec<StatelessMessage>,
    /// True if messages were missed, so the log must be read.
    pub read_log: bool,
    /// True if the document is corrupt and must be reloaded.
    pub broken: bool,
}

/// An edit to publish.
#[derive(Debug, PartialEq, Eq)]
pub struct Publication {
    /// The update.
    pub update: Bytes,
    /// The author as JSON. May be empty.
    pub author: Bytes,
}

/// An open document and its connected clients.
#[derive(Debug)]
pub struct Room {
    pub(super) document: Document,
    pub(super) participants: Participants,
    presence: RoomPresence,
    pub(super) in_flight: InFlightEdits,
    metrics: Arc<Metrics>,
    opened_at: Instant,
    presence_expired_at: Instant,
    /// The stored document. `document` is empty until this is loaded.
    stored: Option<StoredDocument>,
    pub(super) size: DocumentSize,
    /// The received edits that may be missing from the log.
    pub(super) unlogged: UnloggedUpdates,
    /// True if the log may have entries that were rejected or changed when they were applied.
    pub(super) has_irregular_log: bool,
    changed: bool,
    /// True if updates were dropped because too many were pending.
    pub(super) overflowed: bool,
    /// True if the room may be waiting for a client to send missing edits or respond to a liveness check.
    awaits_client: bool,
    held: HeldEdits,
    /// True if more held edits may be ready than one step could release.
    is_releasing: bool,
    /// True if a save has read the log since held edits were last released.
    has_read_log: bool,
    /// The document's pending updates that come from API writes, which are never applied in part.
    pending_writes: BTreeSet<Bytes>,
    /// The document's state vector before the last reload, which may have lost edits.
    before_reload: StateVector,
}

#[derive(Debug)]
struct StoredDocument {
    /// The sync step 2 reply for clients whose document is empty. The buffer is shared between those clients.
    step_2: Bytes,
    /// The update contained in `step_2`.
    update: Bytes,
    known: StateVector,
}

impl Room {
    /// Creates a room for this document.
    pub fn new(document: Document, size: DocumentSize, metrics: Arc<Metrics>, now: Instant) -> Room {
        Room {
            document,
            participants: Participants::default(),
            presence: RoomPresence::default(),
            in_flight: InFlightEdits::default(),
            metrics,
            opened_at: now,
            presence_expired_at: now,
            stored: None,
            size,
            unlogged: UnloggedUpdates::default(),
            has_irregular_log: false,
            changed: false,
            overflowed: false,
            awaits_client: false,
            held: HeldEdits::default(),
            is_releasing: false,
            has_read_log: false,
            pending_writes: BTreeSet::new(),
            before_reload: StateVector::new(),
        }
    }

    /// Creates a room for a document that has not been loaded yet. Until the document is
    /// [set](Room::set_document), the room only handles awareness updates and full sync requests.
    pub fn from_stored(
        kind: DocumentKind,
        update: &[u8],
        known: StateVector,
        size: DocumentSize,
        metrics: Arc<Metrics>,
        now: Instant,
    ) -> Room {
        let step_2 = encode_message(&Message::SyncStep2(update));
        let update = step_2.slice(step_2.len() - update.len()..);
        let stored = Some(StoredDocument { step_2, update, known });
        Room { stored, ..Room::new(Document::new(kind, READ_ONLY_CLIENT), size, metrics, now) }
    }

    /// Returns the stored document if it has not been loaded yet.
    pub fn stored_update(&self) -> Option<Bytes> {
        self.stored.as_ref().map(|stored| stored.update.clone())
    }

    /// Takes the document for use on another thread. The room is unusable until it is
    /// [returned](Room::set_document).
    pub fn take_document(&mut self) -> Document {
        let empty = Document::new(self.document.kind(), READ_ONLY_CLIENT);
        std::mem::replace(&mut self.document, empty)
    }

    /// Sets the document after it was loaded or taken.
    pub fn set_document(&mut self, document: Document) {
        self.document = document;
        self.stored = None;
    }

    /// Returns the whole document as one update.
    ///
    /// # Errors
    ///
    /// Fails if the document is corrupt.
    pub fn encode(&self) -> Result<Bytes, EnginePanic> {
        self.stored_update()
            .map_or_else(|| self.document.encode_since(&StateVector::new()).map(Bytes::from), Ok)
    }

    /// Adds a client and sends it a sync step 1 and the other clients' awareness states. The client replies
    /// with any edits that the room is missing.
    ///
    /// # Errors
    ///
    /// Returns [`CloseReason::Full`] if the room has [`ROOM_CLIENTS_MAX`] clients already.
    pub fn join(&mut self, outbox: Outbox, wants_saved: bool) -> Result<ParticipantId, CloseReason> {
        if self.participants.len() >= ROOM_CLIENTS_MAX {
            return Err(CloseReason::Full("clients connected to this document"));
        }
        let id = self.participants.join(outbox, wants_saved);
        self.participants.send(id, &[self.sync_step_1()]);
        if !self.presence.is_empty() {
            self.participants
                .send(id, &[encode_message(&Message::Awareness(&self.presence.awareness.encode_all()))]);
        }
        Ok(id)
    }

    /// Removes a client and the Yjs clients it announced.
    pub fn leave(&mut self, id: ParticipantId, now: Instant, out: &mut Effects) {
        if self.participants.leave(id).is_some() {
            out.presence.extend(self.presence.leave(id, self.elapsed_ms(now)));
        }
    }

    /// Handles a client request.
    pub fn request(&mut self, from: ParticipantId, request: RoomRequest, now: Instant, out: &mut Effects) {
        // Requests sent after a rejected one may still arrive.
        if self.participants.is_closed(from) {
            return;
        }
        match request {
            RoomRequest::Edit(edit) => self.edit(from, edit, now, out),
            RoomRequest::Offline(edit) => self.apply_offline_edits(from, edit, now, out),
            RoomRequest::Resync => self.participants.send(from, &[self.sync_step_1()]),
            RoomRequest::SyncStatus { message, can_write } => {
                self.on_sync_status(from, message, can_write, now, out);
            }
            RoomRequest::Stateless(stateless) => out.stateless.push(stateless),
            RoomRequest::SpeakForMany => self.presence.allow_multiple_clients(from),
            RoomRequest::Author(author) => {
                if let Some(participant) = self.participants.get_mut(from) {
                    participant.authorship = Authorship::new(*author);
                }
            }
            RoomRequest::Presence(update) => self.announce(from, update, now, out),
        }
    }

    /// Answers a client query.
    pub fn handle_query(
        &mut self,
        from: ParticipantId,
        question: RoomQuery,
        now: Instant,
        out: &mut Effects,
    ) {
        if self.participants.is_closed(from) {
            return;
        }
        match question {
            RoomQuery::Missing(_) if let Some(stored) = &self.stored => {
                self.participants.send(from, std::slice::from_ref(&stored.step_2));
            }
            RoomQuery::Missing(known) => match self.document.encode_since(&known) {
                Ok(update) => self.participants.send(from, &[encode_message(&Message::SyncStep2(&update))]),
                Err(_) => out.broken = true,
            },
            RoomQuery::Echo(update) => self.discard_read_only_sync(from, &update, now),
            RoomQuery::WhoIsHere => {
                let everybody = self.presence.awareness.encode_all();
                self.participants.send(from, &[encode_message(&Message::Awareness(&everybody))]);
            }
        }
    }

    /// Handles messages from the channel, in order.
    pub fn on_channel_messages(&mut self, messages: &[Bytes], now: Instant, out: &mut Effects) {
        let mut relay = Vec::with_capacity(messages.len());
        let mut stateless = Vec::new();
        let mut changed_clients = BTreeSet::new();
        for payload in messages {
            match Message::decode(payload) {
                Ok(ref message @ (Message::Update(update) | Message::SyncStep2(update))) => {
                    let own = self.in_flight.mark_seen(update);
                    let pending = self.document.pending_count();
                    let outcome = match own {
                        Some(edit) => {
                            self.metrics.seen.observe(now.saturating_duration_since(edit.at));
                            if update != NOTHING {
                                self.unlogged.record_received(payload.slice_ref(update));
                            }
                            Relay::Unchanged
                        }
                        None => self.on_remote_update(payload, update, out),
                    };
                    let message = match outcome {
                        Relay::Nothing => continue,
                        Relay::Unchanged if update == NOTHING => continue,
                        Relay::Unchanged if matches!(message, Message::Update(_)) => payload.clone(),
                        Relay::Unchanged => encode_message(&Message::Update(update)),
                        Relay::Instead(delta) => self.encode_delta(&delta, split_author(payload).1, pending),
                    };
                    relay.push(Broadcast { message, sender: own.and_then(|edit| edit.sender) });
                }
                Ok(Message::Awareness(update)) => {
                    match self.presence.apply_remote(update, self.elapsed_ms(now)) {
                        Ok(clients) => changed_clients.extend(clients),
                        Err(_) => _ = self.metrics.bad_messages_total.inc(),
                    }
                }
                Ok(Message::Stateless { payload: text, .. }) if text.len() <= STATELESS_BYTES_MAX => {
                    stateless.push(payload.clone());
                }
                Ok(Message::QueryAwareness) => out.presence.push(self.presence.awareness.encode_all().into()),
                Ok(
                    Message::SyncStep1(_)
                    | Message::PermissionDenied(_)
                    | Message::Saved { .. }
                    | Message::Access(_),
                ) => {}
                Ok(Message::Stateless { .. }) | Err(_) => _ = self.metrics.bad_messages_total.inc(),
            }
        }

        // Relay only each client's last caret position in a batch.
        let clients: Vec<ClientId> = changed_clients.into_iter().collect();
        let awareness = (!clients.is_empty()).then(|| Broadcast {
            message: encode_message(&Message::Awareness(&self.presence.awareness.encode(&clients))),
            sender: self.presence.common_sender(&clients),
        });
        self.participants.broadcast(&relay, awareness.as_ref());
        self.participants.send_stateless(&stateless);
    }

    /// Notifies authors that everything up to this publication is saved.
    pub fn confirm_saved(&mut self, publication: PublicationNumber, now: Instant) {
        let mut reported = BTreeSet::new();
        for unsaved in self.in_flight.mark_saved(publication) {
            self.metrics.saved.observe(now.saturating_duration_since(unsaved.at));
            if let Some(author) = self.participants.get_mut(unsaved.author) {
                author.saved.merge(&unsaved.saves);
                author.saved_edits = author.saved_edits.max(unsaved.edits);
                reported.insert(unsaved.author);
            }
        }
        for id in reported {
            let Some(author) = self.participants.get_mut(id) else { continue };
            let edits = author.saved_edits;
            let message = match &mut author.sync_status {
                Some(statuses) => statuses.take_confirmed(edits),
                None => Some(encode_message(&Message::Saved { vector: author.saved.clone(), edits })),
            };
            if let Some(message) = message {
                self.participants.send(id, &[message]);
            }
        }
    }

    /// Forgets the awareness states that were not renewed. Clients expire them on their own, so this needs no
    /// timer. The driver calls it before it handles an event.
    pub fn expire_presence(&mut self, now: Instant) {
        if now >= self.presence_expired_at + EXPIRY_PAUSE {
            self.presence_expired_at = now;
            self.presence.awareness.expire(None, self.elapsed_ms(now));
        }
    }

    /// Removes unresponsive clients, stops waiting for lost edits, and re-requests missing ones.
    pub fn tick(&mut self, now: Instant, out: &mut Effects) {
        let ms = self.elapsed_ms(now);
        let lost = self.in_flight.take_lost(now);
        let messages: Vec<Bytes> =
            lost.iter().map(|update| encode_message(&Message::Update(update))).collect();
        self.participants.send_all(&messages);

        for id in self.participants.take_due_gap_retries(now) {
            self.participants.send(id, &[self.sync_step_1()]);
        }
        for (id, Claim { by, update }) in self.participants.take_unresponsive(now) {
            // The client may be alive but busy with a large document on a slow connection, so it stays
            // connected and only loses its awareness state.
            out.presence.extend(self.presence.leave(id, ms));
            self.announce(by, update, now, out);
        }
        self.awaits_client = self.participants.has_pending_replies();
    }

    /// Returns the maximum delay until the next [`Room::tick`], or `None` if no timeout is pending.
    pub fn max_tick_delay(&self) -> Option<Duration> {
        if self.awaits_client || self.overflowed || self.is_releasing {
            return Some(TICK);
        }
        self.in_flight.has_unseen().then_some(SLOW_TICK)
    }

    /// Reports the sizes of all queues, so that the simulation can check their limits.
    #[cfg(feature = "sim")]
    pub(super) fn report_sizes(&self) {
        use rustidocs_runtime::sim::report_gauge;
        let (unseen, unsaved) = self.in_flight.pending_counts();
        report_gauge("unseen edits", unseen);
        report_gauge("unsaved edits", unsaved);
        report_gauge("clients per room", self.participants.len());
        report_gauge("bytes queued for a client", self.participants.max_outbox_bytes());
        report_gauge("edits with missing dependencies", self.document.pending_count());
        report_gauge("edits since the last save", self.unlogged.count());
    }

    /// Replaces the document with a reloaded one, and syncs with clients in both directions.
    pub fn replace(&mut self, document: Document, out: &mut Effects) {
        let relayed = self.in_flight.relayed_state_vector(&self.document.state_vector());
        match document.encode_since(&relayed) {
            Ok(delta) => {
                self.before_reload = self.document.state_vector();
                self.document = document;
                self.overflowed = false;
                self.unlogged.clear();
                self.in_flight.clear_unseen();
                let missed = encode_with_author(&delta, COMBINED_EDITS).into();
                self.participants.send_all(&[missed, self.sync_step_1()]);
            }
            Err(_) => out.broken = true,
        }
    }

    /// Returns true if the document has changed since the last call.
    pub fn take_changed(&mut self) -> bool {
        std::mem::take(&mut self.changed)
    }

    fn announce(&mut self, from: ParticipantId, update: Bytes, now: Instant, out: &mut Effects) {
        if self.participants.is_closed(from) {
            return;
        }
        let AwarenessOutcome { publish, answer, check_alive } = self.presence.announce(from, &update);
        if let Some((own, participant)) = publish.as_ref().zip(self.participants.get_mut(from))
            && !self.presence.allows_multiple_clients(from)
        {
            participant.authorship.update_from_awareness(own);
        }
        match publish {
            Some(update) if self.presence.is_renewal(&update) => out.renewals.push(update),
            other => out.presence.extend(other),
        }
        if let Some(answer) = answer {
            self.participants.send(from, &[encode_message(&Message::Awareness(&answer))]);
        }
        if let Some(owner) = check_alive {
            self.participants.check_alive(owner, Claim { by: from, update }, now);
            self.awaits_client = true;
        }
    }

    /// Applies an update from the channel, and decides what is relayed. `update` is a slice of `payload`.
    fn on_remote_update(&mut self, payload: &Bytes, update: &[u8], out: &mut Effects) -> Relay {
        // Clients either already have the document's edits or will receive them when they are echoed. If an
        // update repeats known edits, possibly with different content, relay only its new part. Otherwise,
        // clients could diverge from the document when two different edits share an id.
        let may_repeat = self.may_contain_duplicates(update);
        let applied = if may_repeat || self.document.pending_updates().next().is_some() {
            self.document.apply_with_delta(update)
        } else {
            self.document.apply(update).map(|applied| (applied, None))
        };
        let (applied, delta) = match applied {
            Ok(applied) => applied,
            Err(UpdateValidationError::NoRoom) => {
                // Too many updates are pending. This update is also in the log, so the room recovers it by
                // reloading.
                self.overflowed = true;
                return Relay::Nothing;
            }
            Err(bad) => {
                self.on_bad_update(&bad, out);
                return Relay::Nothing;
            }
        };

        self.metrics.edits_heard_total.inc();
        let (taken, relay) = match (applied, delta) {
            (ApplyOutcome::Waits, _) => {
                // The update may be rejected or changed once its dependencies arrive.
                self.has_irregular_log = true;
                self.record_pending(update, split_author(payload).1);
                out.read_log = true;
                (payload.slice_ref(update), Relay::Nothing)
            }
            // The applied update differs from the logged one, so the next save must write the state.
            // Otherwise, a later reader of the log could handle the removed part differently.
            (ApplyOutcome::Cleaned(cleaned), delta) => {
                self.has_irregular_log = true;
                (Bytes::copy_from_slice(&cleaned), Relay::Instead(delta.unwrap_or(cleaned)))
            }
            (ApplyOutcome::New | ApplyOutcome::Known, None) if may_repeat => return Relay::Nothing,
            (ApplyOutcome::New | ApplyOutcome::Known, delta) => {
                (payload.slice_ref(update), delta.map_or(Relay::Unchanged, Relay::Instead))
            }
        };
        self.record_applied(&taken);
        self.unlogged.record_received(taken);
        relay
    }

    /// Encodes the changes that an update has just made. If it has released pending updates, the changes
    /// include those, and must not be attributed to its author.
    fn encode_delta(&self, delta: &[u8], author: &[u8], pending_before: usize) -> Bytes {
        let source = if self.document.pending_count() < pending_before { COMBINED_EDITS } else { author };
        encode_with_author(delta, source).into()
    }

    /// Returns true if an update may repeat earlier changes: it either contains edits that were already
    /// applied, or consists only of deletions.
    fn may_contain_duplicates(&self, update: &[u8]) -> bool {
        let is_known = |range: &ClockRange| range.start < self.document.clock(range.client);
        validate(update).is_ok_and(|facts| facts.clocks.is_empty() || facts.clocks.iter().any(is_known))
    }

    fn on_bad_update(&mut self, bad: &UpdateValidationError, out: &mut Effects) {
        tracing::debug!(%bad, "skipped an update from the channel or log");
        self.metrics.bad_messages_total.inc();
        self.has_irregular_log = true;
        out.broken |= self.document.is_broken();
    }

    /// Records an applied update that must be saved.
    fn record_applied(&mut self, update: &[u8]) {
        self.size.add(Size::from_entry(update));
        self.changed = true;
    }

    fn sync_step_1(&self) -> Bytes {
        let known = self.stored.as_ref().map(|stored| stored.known.encode());
        encode_message(&Message::SyncStep1(&known.unwrap_or_else(|| self.document.state_vector().encode())))
    }

    fn elapsed_ms(&self, now: Instant) -> u64 {
        u64::try_from(now.saturating_duration_since(self.opened_at).as_millis()).unwrap_or(u64::MAX)
    }
}

/// How to relay an update from the channel.
enum Relay {
    /// Relay the original payload unchanged.
    Unchanged,
    /// Relay this update instead of the original. This is needed if the original would cause clients that do
    /// not perform the same checks to diverge, or if it unblocked other pending updates.
    Instead(Vec<u8>),
    /// Do not relay the update.
    Nothing,
}

fn encode_message(message: &Message<'_>) -> Bytes {
    message.encode().into()
}

#[cfg(test)]
mod relay_tests;
#[cfg(test)]
mod tests;
