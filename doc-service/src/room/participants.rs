//! The WebSocket clients of one open document.

use std::collections::BTreeMap;

use bytes::Bytes;
use rustidocs_runtime::time::{Duration, Instant};
use shared::protocol::message::split_author;
use shared::protocol::{Message, StateVector};

use super::authorship::Authorship;
use crate::runtime::outbox::{CloseReason, Extras, Outbox};

/// Interval at which a client is asked for the edits that its own edits build on. They may have arrived in
/// another way meanwhile.
const ASK_EVERY: Duration = Duration::from_secs(1);

/// Time that a client has to show that it is alive when another connection claims its identity.
const ALIVE_ANSWER_MAX: Duration = Duration::from_secs(1);

/// Id of a connection within its room. It is never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ParticipantId(pub u64);

/// A client, and the room's state about it.
#[derive(Debug)]
pub struct Participant {
    outbox: Outbox,
    /// The author of its edits.
    pub authorship: Authorship,
    /// True if it asked for *saved* messages (`?saved=1`).
    pub wants_saved: bool,
    /// State vector of its saved edits.
    pub saved: StateVector,
    /// Number of edits that it has sent, as it counts them: sync updates, without its answer to step 1.
    pub sent_edits: u64,
    /// Number of its saved edits.
    pub saved_edits: u64,
    /// Set if it sent an edit that builds on an unknown one.
    pub gap: Option<Gap>,
    /// Weight of the rest of a paste that it has begun to send, bytes.
    pub weight_behind: usize,
    /// True if it was told that it may only read, after an answer with an edit.
    pub is_told: bool,
    alive_check: Option<AliveCheck>,
}

/// A check if a client is alive. It was pinged because another connection claims its identity.
#[derive(Debug)]
struct AliveCheck {
    since: Instant,
    /// Number of bytes received from it at that time.
    received: u64,
    claim: Claim,
}

/// An awareness update that a connection sent for another connection's client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Claim {
    /// The connection that sent it.
    pub by: ParticipantId,
    /// The awareness update.
    pub update: Bytes,
}

/// A gap in the edits of a client: it sent an edit that builds on an unknown one. The room does not apply
/// such an edit. The client's next answer to step 1 brings it again, together with the missing ones.
#[derive(Debug, Clone)]
pub struct Gap {
    /// Number of edits that it had sent before the gap. No more may be reported as saved until the gap is
    /// closed.
    pub edits_before: u64,
    /// State vector of the edits that were not applied. Only an answer that brings all of them closes the
    /// gap.
    pub untaken: StateVector,
    /// Time of the last request for the missing edits.
    pub asked_at: Instant,
}

impl Participant {
    /// Returns the number of its edits that were applied before any gap.
    pub fn taken_edits(&self) -> u64 {
        self.gap.as_ref().map_or(self.sent_edits, |gap| gap.edits_before)
    }
}

/// All clients of a room, in order of arrival. Messages to everybody are sent in this order.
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
        let (saved, sent_edits, saved_edits, gap) = Default::default();
        let (weight_behind, is_told, alive_check) = Default::default();
        let participant = Participant {
            outbox,
            authorship: Authorship::default(),
            wants_saved,
            saved,
            sent_edits,
            saved_edits,
            gap,
            weight_behind,
            is_told,
            alive_check,
        };
        self.members.insert(id, participant);
        id
    }

    /// Removes a client, and returns it if it was still there.
    pub fn leave(&mut self, id: ParticipantId) -> Option<Participant> {
        self.members.remove(&id)
    }

    /// Returns a client, if it is still there.
    pub fn of(&mut self, id: ParticipantId) -> Option<&mut Participant> {
        self.members.get_mut(&id)
    }

    /// Returns the weight of the rests of pastes from all clients except this one, bytes.
    pub fn weight_behind_others(&self, id: ParticipantId) -> usize {
        self.members.iter().filter(|(other, _)| **other != id).map(|(_, other)| other.weight_behind).sum()
    }

    /// Returns the clients with a gap that must be asked again now, and records that they were asked.
    pub fn ask_again(&mut self, now: Instant) -> Vec<ParticipantId> {
        let mut asked = Vec::new();
        for (id, participant) in &mut self.members {
            let due = |gap: &&mut Gap| now.saturating_duration_since(gap.asked_at) >= ASK_EVERY;
            if let Some(gap) = participant.gap.as_mut().filter(due) {
                gap.asked_at = now;
                asked.push(*id);
            }
        }
        asked
    }

    /// Pings a client because of this claim.
    pub fn check_alive(&mut self, id: ParticipantId, claim: Claim, now: Instant) {
        let Some(participant) = self.members.get_mut(&id) else { return };
        match &mut participant.alive_check {
            // Only the latest claim counts.
            Some(alive_check) => alive_check.claim = claim,
            None => {
                let received = participant.outbox.received();
                participant.alive_check = Some(AliveCheck { since: now, received, claim });
                participant.outbox.ping();
            }
        }
    }

    /// Returns the clients that did not answer in time, with the claims against them.
    pub fn silent(&mut self, now: Instant) -> Vec<(ParticipantId, Claim)> {
        let mut silent = Vec::new();
        for (id, participant) in &mut self.members {
            let received = participant.outbox.received();
            let is_over = |alive_check: &mut AliveCheck| {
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

    /// Returns true if a client has a gap, or must show that it is alive.
    pub fn are_awaited(&self) -> bool {
        self.members
            .values()
            .any(|participant| participant.gap.is_some() || participant.alive_check.is_some())
    }

    /// Returns the length of the longest outbox, bytes.
    pub fn bytes_most(&self) -> usize {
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

    /// Queues messages for everybody. A client whose outbox is full closes its own connection and then
    /// leaves. Only those who asked for them get the authors behind edits.
    pub fn send_all(&self, messages: &[Bytes]) {
        if messages.is_empty() {
            return;
        }
        let plain: Vec<Bytes> = messages.iter().map(|it| it.slice(..split_author(it).0.len())).collect();
        for participant in self.members.values() {
            #[cfg(feature = "sim")]
            if rustidocs_runtime::sim::is_planted("fan-out-dropped")
                && rustidocs_runtime::rng::random_u64().is_multiple_of(1_000)
                && rustidocs_runtime::sim::strikes("fan-out-dropped")
            {
                continue;
            }
            let takes_authors = participant.outbox.extras() == Extras::Authors;
            participant.outbox.push(if takes_authors { messages } else { &plain });
        }
    }

    /// Queues stateless messages for the clients that take them.
    pub fn send_stateless(&self, messages: &[Bytes]) {
        if messages.is_empty() {
            return;
        }
        for participant in self.members.values().filter(|it| it.outbox.extras() == Extras::Stateless) {
            participant.outbox.push(messages);
        }
    }

    /// Sends an awareness update to everybody.
    pub fn show_all(&self, update: &Bytes) {
        let message = Bytes::from(Message::Awareness(update).encode());
        for participant in self.members.values() {
            participant.outbox.show(&message);
        }
    }

    /// Queues messages for one client, if it is still there.
    pub fn send(&self, id: ParticipantId, messages: &[Bytes]) {
        if let Some(participant) = self.members.get(&id) {
            participant.outbox.push(messages);
        }
    }

    /// Returns true if a client has left or is being closed.
    pub fn is_closed(&self, id: ParticipantId) -> bool {
        self.members.get(&id).is_none_or(|participant| participant.outbox.is_closed())
    }

    /// Closes the connection of one client.
    pub fn close(&self, id: ParticipantId, reason: CloseReason) {
        if let Some(participant) = self.members.get(&id) {
            participant.outbox.close(reason);
        }
    }

    /// Closes the connections of all clients.
    pub fn close_all(&self, reason: &CloseReason) {
        for participant in self.members.values() {
            participant.outbox.close(reason.clone());
        }
    }
}
