//! Awareness (y-protocols `awareness.js`): for each client, a clock and a small JSON state, such as a name
//! and a caret. The state with the highest clock wins. The state `null` removes a client, and so do 30 s of
//! silence.
//!
//! Awareness is not a part of the document, and is never saved. [`AWARENESS_CLIENTS_MAX`] and
//! [`AWARENESS_BYTES_MAX`] limit its size.

use std::collections::BTreeMap;

use super::lib0::{BadEncoding, NUMBER_MAX, Reader, write_byte_string, write_number};
use super::state_vector::ClientId;
use crate::limits::{AWARENESS_BYTES_MAX, AWARENESS_CLIENTS_MAX, AWARENESS_STATE_BYTES_MAX};

/// Time of silence after which a client counts as gone, milliseconds (y-protocols `outdatedTimeout`).
pub const OUTDATED_MS: u64 = 30_000;

/// Time of silence after which a client repeats its own state, milliseconds. As in y-protocols, it is half of
/// the timeout.
pub const RENEW_MS: u64 = OUTDATED_MS / 2;

/// The state of a removed client in a message.
const NULL: &str = "null";

/// The states of all clients of one document that a peer knows.
#[derive(Debug, Clone, Default)]
pub struct Awareness {
    clients: BTreeMap<ClientId, Entry>,
}

#[derive(Debug, Clone)]
struct Entry {
    clock: u64,
    /// JSON. `None` for a client that has left: its clock is kept, so that an old message does not bring it
    /// back.
    state: Option<String>,
    last_seen_ms: u64,
}

/// Changes by an awareness update or a timeout.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Changes {
    /// New clients.
    pub added: Vec<ClientId>,
    /// Clients with a new state. A repeated state does not count.
    pub updated: Vec<ClientId>,
    /// Clients that have left.
    pub removed: Vec<ClientId>,
}

/// The reason why an awareness update is refused. No part of it was applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum BadAwareness {
    /// The bytes are not valid lib0 encoding.
    #[error("malformed awareness update: {0}")]
    Encoding(#[from] BadEncoding),
    /// The update has more clients than a document may have.
    #[error("an awareness update can name at most {AWARENESS_CLIENTS_MAX} clients")]
    TooManyClients,
    /// There are more bytes after the end of the update.
    #[error("{0} bytes follow after the awareness update")]
    Trailing(usize),
}

/// The part of an awareness update that is about one client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Report<'a> {
    /// The client.
    pub client: ClientId,
    /// Its clock.
    pub clock: u64,
    /// JSON, or `null` for a client that leaves.
    pub state: &'a str,
}

impl Report<'_> {
    /// Returns true if the client leaves.
    pub fn leaves(&self) -> bool {
        self.state == NULL
    }

    /// Returns true if the state is longer than [`AWARENESS_STATE_BYTES_MAX`]. Such a state is ignored, but
    /// not the rest of its update.
    pub fn is_too_long(&self) -> bool {
        self.state.len() > AWARENESS_STATE_BYTES_MAX
    }
}

impl Changes {
    /// Returns true if nothing changed.
    pub fn is_empty(&self) -> bool {
        self.added.is_empty() && self.updated.is_empty() && self.removed.is_empty()
    }

    /// All clients in these changes, for [`Awareness::encode`].
    pub fn clients(&self) -> Vec<ClientId> {
        [&self.added[..], &self.updated, &self.removed].concat()
    }
}

impl Awareness {
    /// An empty map.
    pub fn new() -> Awareness {
        Awareness::default()
    }

    /// Applies an update of a peer that came at `now_ms`. States that are too long are ignored. `own` is the
    /// local client, if there is one. A peer cannot change its state: the local client raises its clock
    /// instead. If it is in `updated`, send its state again. (In y-protocols, a peer cannot remove the state,
    /// but can replace it.)
    ///
    /// # Errors
    ///
    /// The same as for [`decode`]. Nothing is applied then.
    pub fn apply(
        &mut self,
        update: &[u8],
        own: Option<ClientId>,
        now_ms: u64,
    ) -> Result<Changes, BadAwareness> {
        let mut changes = Changes::default();
        for report in decode(update)? {
            self.apply_report(&report, own, now_ms, &mut changes);
        }
        Ok(changes)
    }

    /// Sets the state (JSON) of the local client, or `None` when it leaves. Returns the update to send.
    pub fn set(&mut self, own: ClientId, state: Option<String>, now_ms: u64) -> Vec<u8> {
        // Not 0: for y-protocols, an unknown client has the clock 0, so a state with this clock would not be
        // new.
        let clock = self.clients.get(&own).map_or(1, |entry| next(entry.clock));
        self.clients.insert(own, Entry { clock, state, last_seen_ms: now_ms });
        self.encode(&[own])
    }

    /// Returns true if the local client should repeat its state, so that it does not count as gone.
    pub fn needs_renewal(&self, own: ClientId, now_ms: u64) -> bool {
        self.clients.get(&own).is_some_and(|entry| {
            entry.state.is_some() && now_ms.saturating_sub(entry.last_seen_ms) >= RENEW_MS
        })
    }

    /// Repeats the state with a higher clock. Returns the update to send.
    pub fn renew(&mut self, own: ClientId, now_ms: u64) -> Vec<u8> {
        let state = self.state(own).map(str::to_owned);
        self.set(own, state, now_ms)
    }

    /// Removes all clients except `own` that were silent for [`OUTDATED_MS`]. Forgets those that left long
    /// ago.
    pub fn expire(&mut self, own: Option<ClientId>, now_ms: u64) -> Changes {
        let silent = |entry: &Entry| now_ms.saturating_sub(entry.last_seen_ms) >= OUTDATED_MS;
        let gone = |(client, entry): (&ClientId, &Entry)| {
            (Some(*client) != own && entry.state.is_some() && silent(entry)).then_some(*client)
        };
        let removed: Vec<ClientId> = self.clients.iter().filter_map(gone).collect();
        for client in &removed {
            if let Some(entry) = self.clients.get_mut(client) {
                entry.state = None;
                entry.last_seen_ms = now_ms;
            }
        }
        self.clients.retain(|_, entry| entry.state.is_some() || !silent(entry));
        Changes { removed, ..Changes::default() }
    }

    /// The state of a present client, JSON.
    pub fn state(&self, client: ClientId) -> Option<&str> {
        self.clients.get(&client)?.state.as_deref()
    }

    /// The last known clock of a client, present or not.
    pub fn clock(&self, client: ClientId) -> Option<u64> {
        self.clients.get(&client).map(|entry| entry.clock)
    }

    /// All present clients with their JSON states, in the order of client ids.
    pub fn states(&self) -> impl Iterator<Item = (ClientId, &str)> {
        self.clients.iter().filter_map(|(client, entry)| Some((*client, entry.state.as_deref()?)))
    }

    /// Encodes an update about these clients, including those that have left.
    pub fn encode(&self, clients: &[ClientId]) -> Vec<u8> {
        let known: Vec<_> =
            clients.iter().filter_map(|client| Some((*client, self.clients.get(client)?))).collect();
        encode_entries(&known)
    }

    /// Encodes an update about all present clients.
    pub fn encode_all(&self) -> Vec<u8> {
        let here: Vec<_> = self
            .clients
            .iter()
            .filter(|(_, entry)| entry.state.is_some())
            .map(|(client, entry)| (*client, entry))
            .collect();
        encode_entries(&here)
    }

    /// Returns true if the report is newer than the known state of its client.
    pub fn is_news(&self, report: &Report<'_>) -> bool {
        self.clients.get(&report.client).is_none_or(|entry| {
            let removes = entry.clock == report.clock && report.leaves() && entry.state.is_some();
            entry.clock < report.clock || removes
        })
    }

    fn apply_report(
        &mut self,
        report: &Report<'_>,
        own: Option<ClientId>,
        now_ms: u64,
        changes: &mut Changes,
    ) {
        if report.is_too_long() || !self.is_news(report) {
            return;
        }
        let Report { client, clock, state } = *report;
        if Some(client) == own
            && let Some(entry) = self.clients.get_mut(&client)
            && entry.state.is_some()
        {
            entry.clock = next(clock);
            changes.updated.push(client);
            return;
        }
        if !self.has_room(client, state) {
            return;
        }
        let known = self.clients.get(&client);
        let is_here = known.is_some_and(|entry| entry.state.is_some());
        let state = (!report.leaves()).then(|| state.to_owned());
        match (is_here, &state) {
            (false, Some(_)) => changes.added.push(client),
            (true, None) => changes.removed.push(client),
            (true, Some(new)) if known.and_then(|entry| entry.state.as_ref()) != Some(new) => {
                changes.updated.push(client);
            }
            _ => {}
        }
        self.clients.insert(client, Entry { clock, state, last_seen_ms: now_ms });
    }

    /// Returns true if there is room for a state. A small state needs only a place for its client. Large
    /// states must also stay within a common bound.
    fn has_room(&self, client: ClientId, state: &str) -> bool {
        let is_large = |state: &str| state.len() > AWARENESS_BYTES_MAX / AWARENESS_CLIENTS_MAX / 2;
        if is_large(state) {
            let others = self.clients.iter().filter(|(other, _)| **other != client);
            let large = others.filter_map(|(_, entry)| entry.state.as_ref()).filter(|state| is_large(state));
            if large.map(String::len).sum::<usize>() + state.len() > AWARENESS_BYTES_MAX {
                return false;
            }
        }
        self.clients.contains_key(&client) || self.clients.len() < AWARENESS_CLIENTS_MAX
    }
}

/// Decodes an awareness update without applying it.
///
/// # Errors
///
/// [`BadAwareness`] if the update is malformed, has bytes after its end, or names more than
/// [`AWARENESS_CLIENTS_MAX`] clients.
pub fn decode(update: &[u8]) -> Result<Vec<Report<'_>>, BadAwareness> {
    let mut reader = Reader::new(update);
    let count = reader.count(3)?;
    if count > AWARENESS_CLIENTS_MAX {
        return Err(BadAwareness::TooManyClients);
    }
    let mut reports = Vec::with_capacity(count);
    for _ in 0..count {
        let (client, clock, state) = (reader.number()?, reader.number()?, reader.text()?);
        reports.push(Report { client, clock, state });
    }
    match reader.remaining() {
        0 => Ok(reports),
        bytes => Err(BadAwareness::Trailing(bytes)),
    }
}

/// Encodes an awareness update with these reports.
pub fn encode(reports: &[Report<'_>]) -> Vec<u8> {
    let mut out = Vec::new();
    write_number(&mut out, reports.len() as u64);
    for Report { client, clock, state } in reports {
        write_number(&mut out, *client);
        write_number(&mut out, *clock);
        write_byte_string(&mut out, state.as_bytes());
    }
    out
}

fn encode_entries(entries: &[(ClientId, &Entry)]) -> Vec<u8> {
    let reports: Vec<Report<'_>> = entries
        .iter()
        .map(|(client, entry)| Report {
            client: *client,
            clock: entry.clock,
            state: entry.state.as_deref().unwrap_or(NULL),
        })
        .collect();
    encode(&reports)
}

/// The next clock. The highest clock stays the same, because nobody could read a higher one.
fn next(clock: u64) -> u64 {
    (clock + 1).min(NUMBER_MAX)
}

#[cfg(test)]
#[path = "awareness_tests.rs"]
mod tests;
