//! Awareness of a document, and the right of each connection to send states for Yjs clients.
//!
//! # Ownership of client ids
//!
//! An awareness update has no author. Whoever sends a higher clock for a client id replaces that client's
//! state, and the highest possible clock would silence the client for ever. Therefore a client id belongs to
//! the connection that announced it first, for as long as the connection lives. Updates from other
//! connections for this id are dropped silently, because an honest y-websocket client sends back all states
//! that it receives. An id that arrived on the channel belongs to the service or client that announced it
//! there. The id of a client that has left belongs to nobody.
//!
//! # Clients that reconnect
//!
//! A Yjs client that reconnects sends its state with its old clock, and a new client sends clock 0. Other
//! clients ignore both as old, so the client would be invisible until it renews its state after 15 s.
//! Therefore the room sends the client's own state back to it with the next clock. According to y-protocols,
//! the client then adopts that clock and sends its state with it. If the client has sent a newer state
//! meanwhile, that state has the same clock, and the client ignores the room's answer as old.
//!
//! After a change of network, a client reconnects while its old connection still seems to be alive. The first
//! update of the new connection then has the state of one client, and that client belongs to another
//! connection. In this case the room [checks](Announced::check_alive) once if the other connection is alive.
//! It checks only once, because a client that has no state of its own and only sends back what it receives
//! begins in the same way.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use serde::de::IgnoredAny;
use shared::limits::{AWARENESS_CLIENTS_MAX, CONNECTION_PRESENCES_MAX};
use shared::protocol::awareness::{self, Awareness, BadAwareness, Report};
use shared::protocol::lib0::NUMBER_MAX;
use shared::protocol::state_vector::ClientId;

use super::participants::ParticipantId;

/// Maximum step by which a connection may raise the clock of a client that belongs elsewhere. This keeps the
/// clock away from its last value.
const CLOCK_LEAP_MAX: u64 = 1 << 20;

/// Awareness state of a client that has left.
const GONE: &str = "null";

/// Awareness states of all clients, as this service knows them.
#[derive(Debug, Default)]
pub struct Presence {
    awareness: Awareness,
    /// The connection that owns each Yjs client id.
    owners: BTreeMap<ClientId, Owner>,
    /// The client that each connection named first, and alone. If the connection is honest and has a state,
    /// this is its own client. `None` after its one check of another connection.
    first_named: BTreeMap<ParticipantId, Option<ClientId>>,
    /// Parts of the service that announce many people.
    speak_for_many: BTreeSet<ParticipantId>,
}

#[derive(Debug)]
struct Owner {
    connection: ParticipantId,
    /// The last clock that it sent. It may not have come back on the channel yet.
    clock: u64,
}

/// Result of an awareness update from a connection.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Announced {
    /// The update to publish for everybody.
    pub publish: Option<Bytes>,
    /// An awareness update for the connection itself.
    pub answer: Option<Bytes>,
    /// The connection that this one may have replaced. The room checks if it is alive.
    pub check_alive: Option<ParticipantId>,
}

/// Decision about one client's state in an awareness update.
enum Decision {
    Published,
    /// Published, and also sent back with the next clock, because others may know the current clock already.
    Raised,
    /// The client has left with this clock, but the sender believes that it is still here.
    Gone(u64),
    /// Another connection owns the client id.
    CheckOwner(ParticipantId),
    /// Another service, or a client of the cluster, owns the client id. This is the highest clock that was
    /// sent for it.
    CheckElsewhere(u64),
    Dropped,
}

/// Returns true if a state is JSON and not too long. Clients with y-protocols do not check the states that
/// they receive.
pub fn is_sound(report: &Report<'_>) -> bool {
    !report.is_too_long() && serde_json::from_str::<IgnoredAny>(report.state).is_ok()
}

impl Presence {
    /// Handles the awareness update of a connection.
    pub fn announce(&mut self, from: ParticipantId, update: &Bytes) -> Announced {
        let Ok(reports) = awareness::decode(update) else { return Announced::default() };
        // An honest client sends its own state first. An update with several states is an echo.
        let named = match &reports[..] {
            [] => return Announced::default(),
            [report] => Some(report.client),
            _ => None,
        };
        let claims = named.is_some() && *self.first_named.entry(from).or_insert(named) == named;
        let (mut published, mut answer, mut check_alive, mut checks) = (Vec::new(), Vec::new(), None, false);
        for report in &reports {
            let gone = |clock| Report { client: report.client, clock, state: GONE };
            let decision = self.decide(from, report, claims);
            checks |= matches!(decision, Decision::CheckOwner(_) | Decision::CheckElsewhere(_));
            match decision {
                Decision::Published => published.push(report.clone()),
                Decision::Raised => {
                    published.push(report.clone());
                    answer.push(Report { clock: (report.clock + 1).min(NUMBER_MAX), ..report.clone() });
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
            |reports: &[Report<'_>]| (!reports.is_empty()).then(|| awareness::encode(reports).into());
        let publish = if published == reports { Some(update.clone()) } else { encoded(&published) };
        Announced { publish, answer: encoded(&answer), check_alive }
    }

    /// Lets a connection announce any number of clients.
    pub fn allow_many(&mut self, id: ParticipantId) {
        self.speak_for_many.insert(id);
    }

    /// Returns true if a connection may announce any number of clients.
    pub fn speaks_for_many(&self, id: ParticipantId) -> bool {
        self.speak_for_many.contains(&id)
    }

    /// Applies an awareness update from the channel, and returns the ids of its clients.
    ///
    /// # Errors
    ///
    /// [`BadAwareness`] if the update is malformed or names too many clients.
    pub fn received(&mut self, update: &[u8], now_ms: u64) -> Result<Vec<ClientId>, BadAwareness> {
        let mut reports = awareness::decode(update)?;
        let all = reports.len();
        reports.retain(is_sound);
        let clients = reports.iter().map(|report| report.client).collect();
        if reports.len() == all {
            self.awareness.apply(update, None, now_ms)?;
        } else {
            self.awareness.apply(&awareness::encode(&reports), None, now_ms)?;
        }
        Ok(clients)
    }

    /// Removes the Yjs clients of a connection that has left. Returns the awareness update that announces it.
    pub fn leave(&mut self, id: ParticipantId, now_ms: u64) -> Option<Bytes> {
        self.first_named.remove(&id);
        self.speak_for_many.remove(&id);
        let left = self.owners.extract_if(.., |_, owner| owner.connection == id);
        let gone: Vec<Report<'_>> =
            left.map(|(client, Owner { clock, .. })| Report { client, clock, state: GONE }).collect();
        if gone.is_empty() {
            return None;
        }
        let update = awareness::encode(&gone);
        // This cannot fail, as the update was encoded just above.
        let _ = self.awareness.apply(&update, None, now_ms);
        Some(update.into())
    }

    /// Removes clients that were silent for too long.
    pub fn forget_outdated(&mut self, now_ms: u64) {
        self.awareness.expire(None, now_ms);
    }

    /// Returns true if there is no client with a state.
    pub fn is_empty(&self) -> bool {
        self.awareness.states().next().is_none()
    }

    /// Returns the update with the states of all clients.
    pub fn everybody(&self) -> Vec<u8> {
        self.awareness.encode_all()
    }

    /// Returns the update with the states of these clients.
    pub fn of(&self, clients: &[ClientId]) -> Vec<u8> {
        self.awareness.encode(clients)
    }

    fn decide(&mut self, from: ParticipantId, report: &Report<'_>, claims: bool) -> Decision {
        let is_here = self.awareness.state(report.client).is_some();
        let is_news = self.awareness.is_news(report);
        let known = self.awareness.clock(report.client).unwrap_or(0);
        if let Some(owner) = self.owners.get_mut(&report.client) {
            if owner.connection != from {
                let checks = claims && !report.leaves();
                return if checks { Decision::CheckOwner(owner.connection) } else { Decision::Dropped };
            }
            owner.clock = owner.clock.max(report.clock);
            if report.leaves() {
                self.owners.remove(&report.client);
            }
            return if is_news { Decision::Published } else { Decision::Dropped };
        }
        if report.leaves() {
            return Decision::Dropped;
        }
        if is_here {
            // An update with an old clock is an echo, and its sender must not get the client id.
            let checks = claims && report.clock <= known + CLOCK_LEAP_MAX;
            return if checks {
                Decision::CheckElsewhere(known.max(report.clock))
            } else {
                Decision::Dropped
            };
        }
        // The client had left. Either it is back, or the sender has not heard that it left.
        if !(is_news || claims && report.clock == known) {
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
