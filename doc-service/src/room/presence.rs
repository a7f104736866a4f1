//! Tracks a document's awareness states, and which connection is allowed to send states for each Yjs client.
//!
//! # Ownership of client ids
//!
//! Awareness updates do not identify their sender. Anyone can replace a client's state by sending a higher
//! clock value for its id, and sending the maximum value would block that client's updates permanently. A
//! client id is therefore owned by the first connection that announces it, until that connection closes.
//! Updates for the id from other connections are dropped silently, because even a well-behaved y-websocket
//! client echoes every state it receives. An id received from the channel is owned by the service or client
//! that announced it there. When a client leaves, its id is released.
//!
//! # Clients that reconnect
//!
//! A reconnecting Yjs client sends its state with its old clock value, and a new client sends clock 0. Peers
//! ignore both as stale, so the client would be invisible until it renews its state after 15 s. To avoid
//! this, the room echoes the client's state with the next clock value. As specified by y-protocols, the
//! client adopts that value and resends its state. If the client has already sent a newer state, its clock
//! has already reached that value, so it ignores the room's reply as stale.
//!
//! After a network change, a client reconnects while its old connection still appears to be alive. The first
//! update on the new connection then contains the state of a single client whose id is owned by another
//! connection. The room [checks](AwarenessOutcome::check_alive) whether the owning connection is alive. It
//! only checks once, because a client that has no state of its own and merely echoes other states sends the
//! same kind of first update.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use serde::de::IgnoredAny;
use shared::limits::{AWARENESS_CLIENTS_MAX, CONNECTION_PRESENCES_MAX};
use shared::protocol::awareness::{self, Awareness, AwarenessEntry, AwarenessError};
use shared::protocol::lib0::NUMBER_MAX;
use shared::protocol::state_vector::ClientId;

use super::participants::ParticipantId;

/// Maximum amount by which a connection can advance the clock of a client that it does not own. This prevents
/// the clock from being pushed to its maximum value.
const CLOCK_LEAP_MAX: u64 = 1 << 20;

/// Awareness state of a client that has left.
const GONE: &str = "null";

/// This service's view of all clients' awareness states.
#[derive(Debug, Default)]
pub struct RoomPresence {
    pub(super) awareness: Awareness,
    /// The connection that owns each Yjs client id.
    owners: BTreeMap<ClientId, Owner>,
    /// For each connection, the first client id that it announced in a single-client update. For a
    /// well-behaved connection with an awareness state, this is its own id. Set to `None` after the
    /// connection triggers a liveness check, since each connection can only trigger one.
    first_named: BTreeMap<ParticipantId, Option<ClientId>>,
    /// Internal participants that announce multiple users.
    speak_for_many: BTreeSet<ParticipantId>,
}

#[derive(Debug)]
struct Owner {
    connection: ParticipantId,
    /// The last clock that the owner sent, which the channel may not have echoed yet.
    clock: u64,
}

/// Result of an awareness update from a connection.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct AwarenessOutcome {
    /// The update to broadcast.
    pub publish: Option<Bytes>,
    /// An awareness update for the connection itself.
    pub answer: Option<Bytes>,
    /// The older connection that the sender may have replaced. The room checks whether it is still alive.
    pub check_alive: Option<ParticipantId>,
}

/// Decision about one client's state in an awareness update.
enum Decision {
    Published,
    /// The state is published and echoed with the next clock value, because peers may have already received
    /// the current value.
    Raised,
    /// The client left at this clock value, but the sender still reports it as present.
    Gone(u64),
    /// Another connection owns the client id.
    CheckOwner(ParticipantId),
    /// Another service or cluster client owns the client id. Contains the highest clock value sent for that
    /// id.
    CheckElsewhere(u64),
    Dropped,
}

/// Returns true if a state is JSON and within the size limit. y-protocols clients do not validate incoming
/// states.
pub fn is_valid_state(report: &AwarenessEntry<'_>) -> bool {
    !report.is_too_long() && serde_json::from_str::<IgnoredAny>(report.state).is_ok()
}

impl RoomPresence {
    /// Handles a connection's awareness update.
    pub fn announce(&mut self, from: ParticipantId, update: &Bytes) -> AwarenessOutcome {
        let Ok(reports) = awareness::decode(update) else { return AwarenessOutcome::default() };
        // A well-behaved client sends its own state first. An update with several states is an echo.
        let named = match &reports[..] {
            [] => return AwarenessOutcome::default(),
            [report] => Some(report.client),
            _ => None,
        };
        let claims = named.is_some() && *self.first_named.entry(from).or_insert(named) == named;
        let (mut published, mut answer, mut check_alive, mut checks) = (Vec::new(), Vec::new(), None, false);
        for report in &reports {
            let gone = |clock| AwarenessEntry { client: report.client, clock, state: GONE };
            let decision = self.decide(from, report, claims);
            checks |= matches!(decision, Decision::CheckOwner(_) | Decision::CheckElsewhere(_));
            match decision {
                Decision::Published => published.push(report.clone()),
                Decision::Raised => {
                    published.push(report.clone());
                    answer
                        .push(AwarenessEntry { clock: (report.clock + 1).min(NUMBER_MAX), ..report.clone() });
                }
                Decision::Gone(clock) => answer.push(gone(clock)),
                Decision::CheckOwner(owner) => check_alive = Some(owner),
                // If the client is alive, it receives this and sends its state again with a higher clock.
                Decision::CheckElsewhere(clock) => published.push(gone(clock)),
                Decision::Dropped => {}
            }
        }
        if checks {
            self.first_named.insert(from, None);
        }
        let encoded =
            |reports: &[AwarenessEntry<'_>]| (!reports.is_empty()).then(|| awareness::encode(reports).into());
        let publish = if published == reports { Some(update.clone()) } else { encoded(&published) };
        AwarenessOutcome { publish, answer: encoded(&answer), check_alive }
    }

    /// Returns true if an update only repeats one client's current state, with the next clock value.
    pub fn is_renewal(&self, update: &[u8]) -> bool {
        let Ok(reports) = awareness::decode(update) else { return false };
        let [report] = &reports[..] else { return false };
        self.awareness.state(report.client) == Some(report.state)
            && self.awareness.clock(report.client).is_some_and(|clock| clock + 1 == report.clock)
    }

    /// Lets a connection announce any number of clients.
    pub fn allow_multiple_clients(&mut self, id: ParticipantId) {
        self.speak_for_many.insert(id);
    }

    /// Returns true if a connection can announce any number of clients.
    pub fn allows_multiple_clients(&self, id: ParticipantId) -> bool {
        self.speak_for_many.contains(&id)
    }

    /// Applies an awareness update from the channel, and returns the ids of its clients.
    ///
    /// # Errors
    ///
    /// Returns [`AwarenessError`] if the update is malformed or names too many clients.
    pub fn apply_remote(&mut self, update: &[u8], now_ms: u64) -> Result<Vec<ClientId>, AwarenessError> {
        let mut reports = awareness::decode(update)?;
        let all = reports.len();
        reports.retain(is_valid_state);
        let clients = reports.iter().map(|report| report.client).collect();
        if reports.len() == all {
            self.awareness.apply(update, None, now_ms)?;
        } else {
            self.awareness.apply(&awareness::encode(&reports), None, now_ms)?;
        }
        Ok(clients)
    }

    /// Removes the Yjs clients that belong to a closed connection. Returns the awareness update that
    /// announces their removal.
    pub fn leave(&mut self, id: ParticipantId, now_ms: u64) -> Option<Bytes> {
        self.first_named.remove(&id);
        self.speak_for_many.remove(&id);
        let left = self.owners.extract_if(.., |_, owner| owner.connection == id);
        let gone: Vec<AwarenessEntry<'_>> =
            left.map(|(client, Owner { clock, .. })| AwarenessEntry { client, clock, state: GONE }).collect();
        if gone.is_empty() {
            return None;
        }
        let update = awareness::encode(&gone);
        // This cannot fail, as the update was encoded just above.
        let _ = self.awareness.apply(&update, None, now_ms);
        Some(update.into())
    }

    /// Returns true if no client has an awareness state.
    pub fn is_empty(&self) -> bool {
        self.awareness.states().next().is_none()
    }

    /// Returns the connection that sent the current states of all these clients, if there is one.
    pub fn common_sender(&self, clients: &[ClientId]) -> Option<ParticipantId> {
        let mut senders = clients.iter().map(|client| {
            self.awareness.state(*client)?;
            let owner = self.owners.get(client)?;
            (self.awareness.clock(*client)? <= owner.clock).then_some(owner.connection)
        });
        senders.next()?.filter(|first| senders.all(|sender| sender == Some(*first)))
    }

    fn decide(&mut self, from: ParticipantId, report: &AwarenessEntry<'_>, claims: bool) -> Decision {
        let is_here = self.awareness.state(report.client).is_some();
        let is_new = self.awareness.is_newer(report);
        let known = self.awareness.clock(report.client).unwrap_or(0);
        if let Some(owner) = self.owners.get_mut(&report.client) {
            if owner.connection != from {
                let checks = claims && !report.is_leaving();
                return if checks { Decision::CheckOwner(owner.connection) } else { Decision::Dropped };
            }
            owner.clock = owner.clock.max(report.clock);
            if report.is_leaving() {
                self.owners.remove(&report.client);
            }
            return if is_new { Decision::Published } else { Decision::Dropped };
        }
        if report.is_leaving() {
            return Decision::Dropped;
        }
        if is_here {
            // An update with an old clock is an echo, so its sender must not become the owner of the client
            // id.
            let checks = claims && report.clock <= known + CLOCK_LEAP_MAX;
            return if checks {
                Decision::CheckElsewhere(known.max(report.clock))
            } else {
                Decision::Dropped
            };
        }
        // The client had left. Either it has reconnected, or the sender has not been notified that it left.
        if !(is_new || claims && report.clock == known) {
            return Decision::Gone(known);
        }
        let own = self.owners.values().filter(|owner| owner.connection == from).count();
        let has_room = own < CONNECTION_PRESENCES_MAX || self.speak_for_many.contains(&from);
        if !has_room || self.owners.len() >= AWARENESS_CLIENTS_MAX {
            return Decision::Dropped;
        }
        self.owners.insert(report.client, Owner { connection: from, clock: report.clock });
        Decision::Raised
    }
}

#[cfg(test)]
#[path = "presence_tests.rs"]
mod tests;
