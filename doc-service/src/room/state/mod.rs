//! State machine of one open document. Requests and channel messages go in; messages for clients and
//! publications come out. It has no socket, no task and no clock.
//!
//! An edit of a client is applied at once, so that a hostile edit is refused before it reaches others. Then
//! it is published. When it comes back on the channel, it is *seen*, and the room relays it to all clients,
//! including its author. Edits from elsewhere are applied and relayed when they arrive on the channel. All
//! edits are merged, so receiving or reading one twice changes nothing.
//!
//! An edit can be checked only after the edits that it builds on are known. Therefore the room relays no edit
//! that still waits for others. It does not apply such an edit from a client, but asks the client for the
//! missing ones. An edit that waits on the channel or in the log is relayed as soon as it can be applied.
//!
//! # Layout
//!
//! - `edits`: the edits of the room's own clients.

mod edits;

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use rustidocs_document::guard::Broken;
use rustidocs_document::{Applied, BadUpdate, ClockRange, Document, Kind, READ_ONLY_CLIENT, validate};
use rustidocs_runtime::client::document::LogEntry;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::{ROOM_CLIENTS_MAX, STATELESS_BYTES_MAX};
use shared::protocol::message::{split_author, with_author};
use shared::protocol::state_vector::ClientId;
use shared::protocol::{Message, StateVector};

use super::authorship::Authorship;
use super::in_flight::{InFlightEdits, PublicationNumber};
use super::participants::{Claim, ParticipantId, Participants};
use super::presence::{Announced, Presence};
use super::request::{NOTHING, Question, Request, Stateless};
use super::size::DocumentSize;
use super::unlogged::Unlogged;
use crate::room::save::load::Size;
use crate::runtime::metrics::Metrics;
use crate::runtime::outbox::{CloseReason, Outbox};

/// Time between two ticks while the room waits for a client.
pub(super) const TICK: Duration = Duration::from_millis(100);

/// Time between two ticks while only time limits of half a minute run.
const SLOW_TICK: Duration = Duration::from_secs(5);

/// Work for the driver of a room, in order.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Effects {
    /// Updates to publish in the log and on the channel.
    pub publish: Vec<Publication>,
    /// Awareness updates to publish on the channel only.
    pub presence: Vec<Bytes>,
    /// Stateless messages to publish on the channel only.
    pub stateless: Vec<Stateless>,
    /// True if messages were missed, so that the log must be read.
    pub read_log: bool,
    /// True if the document is broken, so that it must be loaded again.
    pub broken: bool,
}

/// An edit to publish.
#[derive(Debug, PartialEq, Eq)]
pub struct Publication {
    /// The update.
    pub update: Bytes,
    /// Its author as JSON, or nothing.
    pub author: Bytes,
}

/// One open document with its clients.
#[derive(Debug)]
pub struct Room {
    document: Document,
    participants: Participants,
    presence: Presence,
    in_flight: InFlightEdits,
    metrics: Arc<Metrics>,
    opened_at: Instant,
    /// The stored document, until it is loaded. `document` is empty meanwhile.
    stored: Option<StoredDocument>,
    size: DocumentSize,
    unlogged: Unlogged,
    changed: bool,
    /// True if the document lacks updates for which it had no room.
    overflowed: bool,
    /// True if a client may have a gap, or must show that it is alive.
    awaits_client: bool,
}

#[derive(Debug)]
struct StoredDocument {
    /// The answer to a client that has nothing. All of them share these bytes.
    step_2: Bytes,
    /// The update in it.
    update: Bytes,
    known: StateVector,
}

impl Room {
    /// Makes a room for this document.
    pub fn new(document: Document, size: DocumentSize, metrics: Arc<Metrics>, now: Instant) -> Room {
        Room {
            document,
            participants: Participants::default(),
            presence: Presence::default(),
            in_flight: InFlightEdits::default(),
            metrics,
            opened_at: now,
            stored: None,
            size,
            unlogged: Unlogged::default(),
            changed: false,
            overflowed: false,
            awaits_client: false,
        }
    }

    /// Makes a room for a document that is not loaded. Until it is [given](Room::give) the document, it only
    /// handles awareness, and clients that ask for everything.
    pub fn stored(
        kind: Kind,
        update: &[u8],
        known: StateVector,
        size: DocumentSize,
        metrics: Arc<Metrics>,
        now: Instant,
    ) -> Room {
        let step_2 = encoded(&Message::SyncStep2(update));
        let update = step_2.slice(step_2.len() - update.len()..);
        let stored = Some(StoredDocument { step_2, update, known });
        Room { stored, ..Room::new(Document::new(kind, READ_ONLY_CLIENT), size, metrics, now) }
    }

    /// Returns the stored document, unless it is loaded.
    pub fn stored_update(&self) -> Option<Bytes> {
        self.stored.as_ref().map(|stored| stored.update.clone())
    }

    /// Takes the document, for another thread. The room is useless until it is [given](Room::give) back.
    pub fn lend(&mut self) -> Document {
        let empty = Document::new(self.document.kind(), READ_ONLY_CLIENT);
        std::mem::replace(&mut self.document, empty)
    }

    /// Gives the room its document, after it was loaded or lent.
    pub fn give(&mut self, document: Document) {
        (self.document, self.stored) = (document, None);
    }

    /// Returns the whole document as one update.
    ///
    /// # Errors
    ///
    /// The document is broken.
    pub fn encode(&self) -> Result<Bytes, Broken> {
        self.stored_update()
            .map_or_else(|| self.document.encode_since(&StateVector::new()).map(Bytes::from), Ok)
    }

    /// Adds a client. The room sends it a step 1, so that the client answers with everything that the room
    /// lacks. It also sends the awareness states of the others.
    ///
    /// # Errors
    ///
    /// [`CloseReason::Full`] if the room has [`ROOM_CLIENTS_MAX`] clients already.
    pub fn join(&mut self, outbox: Outbox, wants_saved: bool) -> Result<ParticipantId, CloseReason> {
        if self.participants.len() >= ROOM_CLIENTS_MAX {
            return Err(CloseReason::Full("clients of this document"));
        }
        let id = self.participants.join(outbox, wants_saved);
        self.participants.send(id, &[self.step_1()]);
        if !self.presence.is_empty() {
            self.participants.send(id, &[encoded(&Message::Awareness(&self.presence.everybody()))]);
        }
        Ok(id)
    }

    /// Removes a client, and with it the Yjs clients that it announced.
    pub fn leave(&mut self, id: ParticipantId, now: Instant, out: &mut Effects) {
        if self.participants.leave(id).is_some() {
            out.presence.extend(self.presence.leave(id, self.ms(now)));
        }
    }

    /// Handles a request of a client.
    pub fn request(&mut self, from: ParticipantId, request: Request, now: Instant, out: &mut Effects) {
        // Requests that were sent after a refused one may still arrive.
        if self.participants.is_closed(from) {
            return;
        }
        match request {
            Request::Edit(edit) => self.edit(from, edit, now, out),
            Request::Offline(edit) => self.offline(from, edit, now, out),
            Request::Resync => self.participants.send(from, &[self.step_1()]),
            Request::Stateless(stateless) => out.stateless.push(stateless),
            Request::SpeakForMany => self.presence.allow_many(from),
            Request::Author(author) => {
                if let Some(participant) = self.participants.of(from) {
                    participant.authorship = Authorship::new(*author);
                }
            }
            Request::Presence(update) => self.announce(from, update, now, out),
        }
    }

    /// Answers a question of a client.
    pub fn answer(&mut self, from: ParticipantId, question: Question, now: Instant, out: &mut Effects) {
        if self.participants.is_closed(from) {
            return;
        }
        match question {
            Question::Missing(_) if let Some(stored) = &self.stored => {
                self.participants.send(from, std::slice::from_ref(&stored.step_2));
            }
            Question::Missing(known) => match self.document.encode_since(&known) {
                Ok(update) => self.participants.send(from, &[encoded(&Message::SyncStep2(&update))]),
                Err(_) => out.broken = true,
            },
            Question::Echo(update) => self.echo(from, &update, now),
            Question::WhoIsHere => {
                let everybody = self.presence.everybody();
                self.participants.send(from, &[encoded(&Message::Awareness(&everybody))]);
            }
        }
    }

    /// Handles messages from the channel, in order.
    pub fn received(&mut self, messages: &[Bytes], now: Instant, out: &mut Effects) {
        let mut relay = Vec::with_capacity(messages.len());
        let mut stateless = Vec::new();
        let mut changed_clients = BTreeSet::new();
        for payload in messages {
            match Message::decode(payload) {
                Ok(Message::Update(update)) => match self.received_update(payload, update, now, out) {
                    Relay::Unchanged => relay.push(payload.clone()),
                    Relay::Instead(other) => relay.push(with_author(&other, split_author(payload).1).into()),
                    Relay::Nothing => {}
                },
                Ok(Message::SyncStep2(update)) => match self.received_update(payload, update, now, out) {
                    Relay::Unchanged => relay.push(encoded(&Message::Update(update))),
                    Relay::Instead(instead) => relay.push(encoded(&Message::Update(&instead))),
                    Relay::Nothing => {}
                },
                Ok(Message::Awareness(update)) => match self.presence.received(update, self.ms(now)) {
                    Ok(clients) => changed_clients.extend(clients),
                    Err(_) => _ = self.metrics.bad_messages_total.inc(),
                },
                Ok(Message::Stateless { payload: text, .. }) if text.len() <= STATELESS_BYTES_MAX => {
                    stateless.push(payload.clone());
                }
                Ok(Message::QueryAwareness) => out.presence.push(self.presence.everybody().into()),
                Ok(
                    Message::SyncStep1(_)
                    | Message::PermissionDenied(_)
                    | Message::Saved { .. }
                    | Message::Access(_),
                ) => {}
                Ok(Message::Stateless { .. }) | Err(_) => _ = self.metrics.bad_messages_total.inc(),
            }
        }
        self.participants.send_all(&relay);
        self.participants.send_stateless(&stateless);
        if !changed_clients.is_empty() {
            // If one batch has several caret positions of a client, only the last one is relayed.
            let clients: Vec<ClientId> = changed_clients.into_iter().collect();
            self.participants.show_all(&self.presence.of(&clients).into());
        }
    }

    /// Applies entries of the log, in order. New ones were missed on the channel. The room's own edits may
    /// have been missed there too.
    pub fn read(&mut self, entries: &[LogEntry], now: Instant, out: &mut Effects) {
        let mut relay = Vec::new();
        for LogEntry { update, author, .. } in entries {
            self.unlogged.found(update);
            if self.in_flight.seen(update, now).is_some() {
                // The edit will not come back any more. If it does, it is old.
                relay.push(with_author(update, author).into());
                continue;
            }
            match self.document.apply_for_news(update) {
                Ok((_, Some(news))) => {
                    relay.push(with_author(&news, author).into());
                    self.took(&news);
                }
                Ok((_, None)) => {}
                Err(BadUpdate::NoRoom) => self.overflowed = true,
                Err(bad) => self.bad(&bad, out),
            }
        }
        self.participants.send_all(&relay);
    }

    /// Merges the state that another service has saved. New edits in it were missed on the channel.
    pub fn read_state(&mut self, state: &[u8], out: &mut Effects) {
        self.unlogged.forget_all();
        match self.document.merge_snapshot(state) {
            Ok(Some(news)) => {
                self.participants.send_all(&[encoded(&Message::Update(&news))]);
                self.took(&news);
            }
            Ok(None) => {}
            Err(bad) => self.bad(&bad, out),
        }
    }

    /// Tells the authors that everything up to this publication is saved.
    pub fn saved(&mut self, publication: PublicationNumber, now: Instant) {
        let mut told = BTreeSet::new();
        for unsaved in self.in_flight.saved(publication) {
            self.metrics.saved.observe(now.saturating_duration_since(unsaved.at));
            if let Some(author) = self.participants.of(unsaved.author) {
                author.saved.merge(&unsaved.saves);
                author.saved_edits = author.saved_edits.max(unsaved.edits);
                told.insert(unsaved.author);
            }
        }
        for id in told {
            let Some(author) = self.participants.of(id) else { continue };
            let message = Message::Saved { vector: author.saved.clone(), edits: author.saved_edits };
            let message = encoded(&message);
            self.participants.send(id, &[message]);
        }
    }

    /// Removes silent clients, stops waiting for lost edits, and asks again for missing ones.
    pub fn tick(&mut self, now: Instant, out: &mut Effects) {
        let ms = self.ms(now);
        self.presence.forget_outdated(ms);
        let lost = self.in_flight.take_lost(now);
        self.participants
            .send_all(&lost.iter().map(|update| encoded(&Message::Update(update))).collect::<Vec<_>>());
        for id in self.participants.ask_again(now) {
            self.participants.send(id, &[self.step_1()]);
        }
        for (id, Claim { by, update }) in self.participants.silent(now) {
            // The client may be alive, but busy with a long document on a slow line. Therefore it stays
            // connected, and only loses its awareness state.
            out.presence.extend(self.presence.leave(id, ms));
            self.announce(by, update, now, out);
        }
        self.awaits_client = self.participants.are_awaited();
    }

    /// Returns the longest time until the next [`Room::tick`], or `None` if no time limit runs.
    pub fn tick_within(&self) -> Option<Duration> {
        if self.awaits_client || self.overflowed {
            return Some(TICK);
        }
        (self.in_flight.has_unseen() || !self.presence.is_empty()).then_some(SLOW_TICK)
    }

    /// Reports the sizes of all queues, so that the simulation can check their limits.
    #[cfg(feature = "sim")]
    pub(super) fn report_sizes(&self) {
        use rustidocs_runtime::sim::holds;
        let (unseen, unsaved) = self.in_flight.held();
        holds("edits not seen", unseen);
        holds("edits not saved", unsaved);
        holds("clients of a room", self.participants.len());
        holds("bytes to a client", self.participants.bytes_most());
        holds("edits that wait for others", self.document.waiting().count());
        holds("edits since the last save", self.unlogged.held());
    }

    /// Replaces the document by one that was loaded again. Clients get the edits that
    /// they lack, and are asked for those that it lacks.
    pub fn replace(&mut self, document: Document, out: &mut Effects) {
        let relayed = self.in_flight.relayed(&self.document.state_vector());
        match document.encode_since(&relayed) {
            Ok(news) => {
                self.document = document;
                self.overflowed = false;
                self.unlogged.forget_all();
                self.in_flight.reloaded();
                self.participants.send_all(&[encoded(&Message::Update(&news)), self.step_1()]);
            }
            Err(_) => out.broken = true,
        }
    }

    /// Returns true if the document has changed since the last call.
    pub fn take_changed(&mut self) -> bool {
        std::mem::take(&mut self.changed)
    }

    /// Returns true if the document lacks edits that state and log have, until it is replaced.
    pub fn is_overflowed(&self) -> bool {
        self.overflowed
    }

    /// Returns the size of the document.
    pub fn size(&self) -> &DocumentSize {
        &self.size
    }

    /// Returns the size of the document, to record a measurement.
    pub fn size_mut(&mut self) -> &mut DocumentSize {
        &mut self.size
    }

    /// Returns the heard edits that the log may lack.
    pub fn unlogged(&mut self) -> &mut Unlogged {
        &mut self.unlogged
    }

    /// Returns the document.
    pub fn document(&self) -> &Document {
        &self.document
    }

    /// Returns the clients.
    pub fn participants(&self) -> &Participants {
        &self.participants
    }

    /// Returns the published edits that are not yet seen or saved.
    pub fn in_flight(&self) -> &InFlightEdits {
        &self.in_flight
    }

    fn announce(&mut self, from: ParticipantId, update: Bytes, now: Instant, out: &mut Effects) {
        if self.participants.is_closed(from) {
            return;
        }
        let Announced { publish, answer, check_alive } = self.presence.announce(from, &update);
        if let Some((own, participant)) = publish.as_ref().zip(self.participants.of(from))
            && !self.presence.speaks_for_many(from)
        {
            participant.authorship.announce(own);
        }
        out.presence.extend(publish);
        if let Some(answer) = answer {
            self.participants.send(from, &[encoded(&Message::Awareness(&answer))]);
        }
        if let Some(owner) = check_alive {
            self.participants.check_alive(owner, Claim { by: from, update }, now);
            self.awaits_client = true;
        }
    }

    /// Applies an update from the channel, and decides what is relayed. `update` is a slice of `payload`.
    fn received_update(&mut self, payload: &Bytes, update: &[u8], now: Instant, out: &mut Effects) -> Relay {
        let unchanged = if update == NOTHING { Relay::Nothing } else { Relay::Unchanged };
        if let Some(took) = self.in_flight.seen(update, now) {
            self.metrics.seen.observe(took);
            return unchanged;
        }
        // Clients have the document's edits, or get them when they come back. If an update repeats known
        // edits, perhaps with other content, only its new part is relayed. Otherwise clients could keep
        // another version than the document, if two different edits have the same id.
        let may_repeat = self.may_repeat(update);
        let applied = if may_repeat || self.document.waiting().next().is_some() {
            self.document.apply_for_news(update)
        } else {
            self.document.apply(update).map(|applied| (applied, None))
        };
        let (applied, news) = match applied {
            Ok(applied) => applied,
            Err(BadUpdate::NoRoom) => {
                // Too many updates wait already. The log has this one, and the room is loaded from there.
                self.overflowed = true;
                return Relay::Nothing;
            }
            Err(bad) => {
                self.bad(&bad, out);
                return Relay::Nothing;
            }
        };
        self.metrics.edits_heard_total.inc();
        let (taken, relay) = match (applied, news) {
            (Applied::Waits, _) => {
                out.read_log = true;
                (payload.slice_ref(update), Relay::Nothing)
            }
            // The log has other bytes, so the next save writes the state. A later reader of the log could
            // decide differently about the removed part.
            (Applied::Cleaned(cleaned), news) => {
                (Bytes::copy_from_slice(&cleaned), Relay::Instead(news.unwrap_or(cleaned)))
            }
            (Applied::New | Applied::Known, None) if may_repeat => return Relay::Nothing,
            (Applied::New | Applied::Known, news) => {
                (payload.slice_ref(update), news.map_or(unchanged, Relay::Instead))
            }
        };
        self.took(&taken);
        self.unlogged.heard(taken);
        relay
    }

    /// Returns true if some edits of an update are known already, or if it has only deletions, which may be.
    fn may_repeat(&self, update: &[u8]) -> bool {
        let is_known = |range: &ClockRange| range.start < self.document.clock(range.client);
        validate(update).is_ok_and(|facts| facts.clocks.is_empty() || facts.clocks.iter().any(is_known))
    }

    fn bad(&mut self, bad: &BadUpdate, out: &mut Effects) {
        tracing::debug!(%bad, "an update on the channel or in the log is not applied");
        self.metrics.bad_messages_total.inc();
        out.broken |= self.document.is_broken();
    }

    /// Records an update that the document applied and that must be saved.
    fn took(&mut self, update: &[u8]) {
        self.size.add(Size::of_entry(update));
        self.changed = true;
    }

    fn step_1(&self) -> Bytes {
        let known = self.stored.as_ref().map(|stored| stored.known.encode());
        encoded(&Message::SyncStep1(&known.unwrap_or_else(|| self.document.state_vector().encode())))
    }

    fn ms(&self, now: Instant) -> u64 {
        u64::try_from(now.saturating_duration_since(self.opened_at).as_millis()).unwrap_or(u64::MAX)
    }
}

/// Decision about relaying an update from the channel.
enum Relay {
    /// The payload as it came.
    Unchanged,
    /// This update instead. Clients without the same checks would build another document from the original,
    /// or other updates waited for it.
    Instead(Vec<u8>),
    /// Nothing.
    Nothing,
}

fn encoded(message: &Message<'_>) -> Bytes {
    message.encode().into()
}

#[cfg(test)]
mod tests;
