//! The WebSocket clients of one open document.

use std::collections::BTreeMap;

use bytes::Bytes;
use rustidocs_runtime::time::{Duration, Instant};
use shared::protocol::StateVector;
use shared::protocol::message::split_author;
use shared::protocol::state_vector::ClientId;

use super::authorship::Authorship;
use super::sync_status::SyncStatusQueue;
use crate::runtime::outbox::{CloseReason, Extras, Outbox};

/// Interval between requests for the missing dependencies of a client's edits. The dependencies may arrive
/// from another source in the meantime.
const ASK_EVERY: Duration = Duration::from_secs(1);

/// Liveness check timeout when another connection claims a client's identity.
const ALIVE_ANSWER_MAX: Duration = Duration::from_secs(1);

/// Maximum number of clients that a room writes to directly. Beyond that, writing would hold up the room for
/// several milliseconds, so the clients' tasks do it in parallel.
const DIRECT_CLIENTS_MAX: usize = 256;

/// A connection's id within its room. Never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ParticipantId(pub u64);

/// The room's state for one client.
#[derive(Debug, Default)]
pub struct Participant {
    outbox: Outbox,
    /// The author of the client's edits.
    pub authorship: Authorship,
    /// True if the client requested *saved* messages (`?saved=1`).
    pub wants_saved: bool,
    /// State vector of the client's saved edits.
    pub saved: StateVector,
    /// Number of edits that the client has sent, counted the same way as on the client: all sync updates
    /// except the reply to sync step 1.
    pub sent_edits: u64,
    /// Number of the client's edits that have been saved.
    pub saved_edits: u64,
    /// Set once a client with write access has sent a sync status. Echoes then replace its *saved* messages.
    pub sync_status: Option<SyncStatusQueue>,
    /// Set if the client sent an edit with a missing dependency.
    pub gap: Option<ClockGap>,
    /// Estimated memory usage, in bytes, of the chunks that have yet to arrive for a large paste.
    pub weight_behind: usize,
    /// True if the client sent an edit in a sync reply and has already been notified that it has read-only
    /// access.
    pub is_notified: bool,
    alive_check: Option<LivenessCheck>,
}

/// A liveness check. The client was pinged because another connection claims its identity.
#[derive(Debug)]
struct LivenessCheck {
    since: Instant,
    /// Number of bytes received from the client when the ping was sent.
    received: u64,
    claim: Claim,
}

/// An awareness update for a client id that is owned by a different connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Claim {
    /// The connection that sent the update.
    pub by: ParticipantId,
    /// The awareness update.
    pub update: Bytes,
}

/// A gap in a client's edits: an edit has a missing dependency, so the room [holds](super::held) it. The
/// dependency arrives with the client's next reply to sync step 1, or from another source.
#[derive(Debug, Clone)]
pub struct ClockGap {
    /// Number of edits sent before the gap. Later edits cannot be reported as saved until the gap is closed.
    pub edits_before: u64,
    /// The clocks that the document must reach for the held edits to be applied.
    pub required: StateVector,
    /// True if a held edit was dropped. Clocks do not reveal a lost deletion, so only a reply closes the gap.
    pub needs_reply: bool,
    /// Time of the last request for the missing edits.
    pub asked_at: Instant,
}

impl ClockGap {
    /// Returns true if the document has reached the required clocks. `known` returns its clock for a client.
    pub fn is_filled(&self, known: impl Fn(ClientId) -> u32) -> bool {
        self.required.iter().all(|(client, clock)| known(client) >= clock)
    }
}

impl Participant {
    /// Returns the number of the client's edits that were applied, up to the gap if there is one.
    pub fn applied_edits(&self) -> u64 {
        self.gap.as_ref().map_or(self.sent_edits, |gap| gap.edits_before)
    }
}

/// A message for all of a room's clients.
#[derive(Debug)]
pub struct Broadcast {
    /// The encoded message. An edit may be followed by its author.
    pub message: Bytes,
    /// The client that already has it, and only receives it on request.
    pub sender: Option<ParticipantId>,
}

/// A room's clients in join order, which is also the broadcast order.
#[derive(Debug, Default)]
pub struct Participants {
    members: BTreeMap<ParticipantId, Participant>,
    joined: u64,
}

impl Participants {
    /// Adds a client.
    pub fn join(&mut self, outbox: Outbox, wants_saved: bool) -> ParticipantId {
        self.joined += 1;
        let id = ParticipantId(self.joined);
        self.members.insert(id, Participant { outbox, wants_saved, ..Participant::default() });
        id
    }

    /// Removes a client, returning it if present.
    pub fn leave(&mut self, id: ParticipantId) -> Option<Participant> {
        self.members.remove(&id)
    }

    /// Returns a client, if present.
    pub fn get_mut(&mut self, id: ParticipantId) -> Option<&mut Participant> {
        self.members.get_mut(&id)
    }

    /// Returns the estimated memory usage of the chunks remaining in all other clients' pastes, in bytes.
    pub fn others_pending_weight(&self, id: ParticipantId) -> usize {
        self.members.iter().filter(|(other, _)| **other != id).map(|(_, other)| other.weight_behind).sum()
    }

    /// Returns the clients whose missing edits should be requested again, and records the attempt.
    pub fn take_due_gap_retries(&mut self, now: Instant) -> Vec<ParticipantId> {
        let mut asked = Vec::new();
        for (id, participant) in &mut self.members {
            let due = |gap: &&mut ClockGap| now.saturating_duration_since(gap.asked_at) >= ASK_EVERY;
            if let Some(gap) = participant.gap.as_mut().filter(due) {
                gap.asked_at = now;
                asked.push(*id);
            }
        }
        asked
    }

    /// Keeps all current gaps open until their clients have replied to sync step 1.
    pub fn require_replies(&mut self) {
        for gap in self.members.values_mut().filter_map(|participant| participant.gap.as_mut()) {
            gap.needs_reply = true;
        }
    }

    /// Removes the gaps that the document has filled, and returns each one's client and clocks. `known`
    /// returns the document's clock for a Yjs client.
    pub fn take_closed_gaps(&mut self, known: impl Fn(ClientId) -> u32) -> Vec<(ParticipantId, StateVector)> {
        let mut closed = Vec::new();
        for (id, participant) in &mut self.members {
            if let Some(gap) = participant.gap.take_if(|gap| !gap.needs_reply && gap.is_filled(&known)) {
                closed.push((*id, gap.required));
            }
        }
        closed
    }

    /// Pings a client to check that it is alive, because another connection has claimed its identity.
    pub fn check_alive(&mut self, id: ParticipantId, claim: Claim, now: Instant) {
        let Some(participant) = self.members.get_mut(&id) else { return };
        match &mut participant.alive_check {
            // Only the latest claim is valid.
            Some(alive_check) => alive_check.claim = claim,
            None => {
                let received = participant.outbox.bytes_received();
                participant.alive_check = Some(LivenessCheck { since: now, received, claim });
                participant.outbox.ping();
            }
        }
    }

    /// Returns the clients that did not respond in time, each with the [`Claim`] that triggered its liveness
    /// check.
    pub fn take_unresponsive(&mut self, now: Instant) -> Vec<(ParticipantId, Claim)> {
        let mut silent = Vec::new();
        for (id, participant) in &mut self.members {
            let received = participant.outbox.bytes_received();
            let is_over = |alive_check: &mut LivenessCheck| {
                received != alive_check.received
                    || now.saturating_duration_since(alive_check.since) >= ALIVE_ANSWER_MAX
            };
            let over = participant.alive_check.take_if(is_over);
            silent.extend(
                over.filter(|alive_check| received == alive_check.received)
                    .map(|alive_check| (*id, alive_check.claim)),
            );
        }
        silent
    }

    /// Returns true if any client has a gap or a pending liveness check.
    pub fn has_pending_replies(&self) -> bool {
        self.members
            .values()
            .any(|participant| participant.gap.is_some() || participant.alive_check.is_some())
    }

    /// Returns the size of the largest outbox, in bytes.
    pub fn max_outbox_bytes(&self) -> usize {
        self.members.values().map(|participant| participant.outbox.bytes()).max().unwrap_or(0)
    }

    /// Returns the number of clients.
    pub fn len(&self) -> usize {
        self.members.len()
    }

    /// Returns true if there are no clients.
    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Sends messages to all clients.
    pub fn send_all(&self, messages: &[Bytes]) {
        let edits = messages.iter().map(|message| Broadcast { message: message.clone(), sender: None });
        self.broadcast(&Vec::from_iter(edits), None);
    }

    /// Sends edits and an awareness message in one write per client. A client whose outbox is full is
    /// disconnected and leaves the room. Authors are only sent to clients that requested them.
    pub fn broadcast(&self, edits: &[Broadcast], awareness: Option<&Broadcast>) {
        if edits.is_empty() && awareness.is_none() {
            return;
        }
        let plain_bytes: Vec<usize> = edits.iter().map(|it| split_author(&it.message).0.len()).collect();
        let mut messages = Vec::with_capacity(edits.len() + 1);
        for (id, Participant { outbox, .. }) in &self.members {
            #[cfg(feature = "sim")]
            if rustidocs_runtime::sim::is_bug_injected("fan-out-dropped")
                && rustidocs_runtime::rng::random_u64().is_multiple_of(1_000)
                && rustidocs_runtime::sim::trigger_bug("fan-out-dropped")
            {
                continue;
            }
            let takes_authors = outbox.extras() == Extras::Authors;
            let is_wanted =
                |it: &Broadcast| it.sender != Some(*id) || takes_authors || outbox.extras() == Extras::Echo;
            messages.clear();
            for (edit, plain) in edits.iter().zip(&plain_bytes).filter(|(edit, _)| is_wanted(edit)) {
                messages.push(edit.message.slice(..if takes_authors { edit.message.len() } else { *plain }));
            }
            let edit_count = messages.len();
            messages.extend(awareness.filter(|it| is_wanted(it)).map(|it| it.message.clone()));
            if !(messages.is_empty() || self.len() <= DIRECT_CLIENTS_MAX && outbox.try_send(&messages)) {
                let (edits, awareness) = messages.split_at(edit_count);
                if !edits.is_empty() {
                    outbox.push(edits);
                }
                awareness.iter().for_each(|message| outbox.push_awareness(message));
            }
        }
    }

    /// Queues stateless messages for the clients that accept them.
    pub fn send_stateless(&self, messages: &[Bytes]) {
        if messages.is_empty() {
            return;
        }
        for participant in self.members.values().filter(|it| it.outbox.extras() == Extras::Stateless) {
            participant.outbox.push(messages);
        }
    }

    /// Sends messages to one client, if present.
    pub fn send(&self, id: ParticipantId, messages: &[Bytes]) {
        if let Some(participant) = self.members.get(&id)
            && !participant.outbox.try_send(messages)
        {
            participant.outbox.push(messages);
        }
    }

    /// Returns true if a client has left or is being closed.
    pub fn is_closed(&self, id: ParticipantId) -> bool {
        self.members.get(&id).is_none_or(|participant| participant.outbox.is_closed())
    }

    /// Disconnects one client.
    pub fn close(&self, id: ParticipantId, reason: CloseReason) {
        if let Some(participant) = self.members.get(&id) {
            participant.outbox.close(reason);
        }
    }

    /// Disconnects all clients.
    pub fn close_all(&self, reason: &CloseReason) {
        for participant in self.members.values() {
            participant.outbox.close(reason.clone());
        }
    }
}
