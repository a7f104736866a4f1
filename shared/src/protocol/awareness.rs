//! Awareness (y-protocols `awareness.js`). Each client has a clock and a small JSON state, such as a name and
//! a caret. The state with the highest clock wins. A client is removed when its state is set to `null`, or
//! after 30 s of inactivity.
//!
//! Awareness is not part of the document and is never saved. [`AWARENESS_CLIENTS_MAX`] and
//! [`AWARENESS_BYTES_MAX`] limit its size.

use std::collections::BTreeMap;

use super::lib0::{Lib0Error, Lib0Reader, NUMBER_MAX, write_byte_string, write_number};
use super::state_vector::ClientId;
use crate::limits::{AWARENESS_BYTES_MAX, AWARENESS_CLIENTS_MAX, AWARENESS_STATE_BYTES_MAX};

/// Inactivity timeout for a client, in milliseconds (y-protocols `outdatedTimeout`).
pub const OUTDATED_MS: u64 = 30_000;

/// Idle time before a client resends its state, in milliseconds. Half the timeout, as in y-protocols.
pub const RENEW_MS: u64 = OUTDATED_MS / 2;

/// The state that represents a removed client on the wire.
const NULL: &str = "null";

/// A peer's view of all client states for one document.
#[derive(Debug, Clone, Default)]
pub struct Awareness {
    clients: BTreeMap<ClientId, ClientState>,
}

#[derive(Debug, Clone)]
struct ClientState {
    clock: u64,
    /// The state as JSON, or `None` once the client has left. The client's clock is retained so that a stale
    /// message cannot add the client back.
    state: Option<String>,
    last_seen_ms: u64,
}

/// Changes caused by an awareness update or a timeout.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AwarenessChanges {
    /// New clients.
    pub added: Vec<ClientId>,
    /// Clients whose state changed, excluding renewals.
    pub updated: Vec<ClientId>,
    /// Clients that have left.
    pub removed: Vec<ClientId>,
}

/// The reason an awareness update was rejected. None of it was applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum AwarenessError {
    /// The bytes are not valid lib0 encoding.
    #[error("malformed awareness update: {0}")]
    Encoding(#[from] Lib0Error),
    /// The update exceeds the per-document client limit.
    #[error("an awareness update can contain at most {AWARENESS_CLIENTS_MAX} clients")]
    TooManyClients,
    /// The update has trailing bytes.
    #[error("{0} trailing bytes after the awareness update")]
    Trailing(usize),
}

/// One client's entry in an awareness update.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AwarenessEntry<'a> {
    /// The client.
    pub client: ClientId,
    /// The client's clock.
    pub clock: u64,
    /// The client's state as JSON, or `null` if the client is leaving.
    pub state: &'a str,
}

impl AwarenessEntry<'_> {
    /// Returns true if the client is leaving.
    pub fn is_leaving(&self) -> bool {
        self.state == NULL
    }

    /// Returns true if the state exceeds [`AWARENESS_STATE_BYTES_MAX`]. An oversized state is ignored, but
    /// the rest of the update is still applied.
    pub fn is_too_long(&self) -> bool {
        self.state.len() > AWARENESS_STATE_BYTES_MAX
    }
}

impl AwarenessChanges {
    /// Returns true if nothing changed.
    pub fn is_empty(&self) -> bool {
        self.added.is_empty() && self.updated.is_empty() && self.removed.is_empty()
    }
}

impl Awareness {
    /// An empty map.
    pub fn new() -> Awareness {
        Awareness::default()
    }

    /// Applies a peer's update received at `now_ms`. Oversized states are ignored. `own` is the local client,
    /// if any. Peers cannot change the local client's state; an attempt bumps the local clock instead. If
    /// `own` appears in `updated`, the caller should resend its state. (In y-protocols, a peer can replace
    /// the state but not remove it.)
    ///
    /// # Errors
    ///
    /// Same as [`decode`]. On error, nothing is applied.
    pub fn apply(
        &mut self,
        update: &[u8],
        own: Option<ClientId>,
        now_ms: u64,
    ) -> Result<AwarenessChanges, AwarenessError> {
        let mut changes = AwarenessChanges::default();
        for report in decode(update)? {
            self.apply_entry(&report, own, now_ms, &mut changes);
        }
        Ok(changes)
    }

    /// Sets the local client's JSON state. Pass `None` when the client leaves. Returns the update to send.
    pub fn set(&mut self, own: ClientId, state: Option<String>, now_ms: u64) -> Vec<u8> {
        // Start at 1: y-protocols gives unknown clients clock 0, so a state with that clock would not be new.
        let clock = self.clients.get(&own).map_or(1, |entry| next_clock(entry.clock));
        self.clients.insert(own, ClientState { clock, state, last_seen_ms: now_ms });
        self.encode(&[own])
    }

    /// Returns true if the local client should resend its state to avoid timing out.
    pub fn needs_renewal(&self, own: ClientId, now_ms: u64) -> bool {
        self.clients.get(&own).is_some_and(|entry| {
            entry.state.is_some() && now_ms.saturating_sub(entry.last_seen_ms) >= RENEW_MS
        })
    }

    /// Removes clients that have been inactive for [`OUTDATED_MS`], except for the local client (`own`). Also
    /// purges the entries of clients that left long ago.
    pub fn expire(&mut self, own: Option<ClientId>, now_ms: u64) -> AwarenessChanges {
        let silent = |entry: &ClientState| now_ms.saturating_sub(entry.last_seen_ms) >= OUTDATED_MS;
        let mut removed = Vec::new();
        for (client, entry) in &mut self.clients {
            if Some(*client) != own && entry.state.is_some() && silent(entry) {
                (entry.state, entry.last_seen_ms) = (None, now_ms);
                removed.push(*client);
            }
        }
        self.clients.retain(|_, entry| entry.state.is_some() || !silent(entry));
        AwarenessChanges { removed, ..AwarenessChanges::default() }
    }

    /// An active client's JSON state.
    pub fn state(&self, client: ClientId) -> Option<&str> {
        self.clients.get(&client)?.state.as_deref()
    }

    /// Returns a client's last known clock, even if the client has left.
    pub fn clock(&self, client: ClientId) -> Option<u64> {
        self.clients.get(&client).map(|entry| entry.clock)
    }

    /// All active clients and their JSON states, ordered by client id.
    pub fn states(&self) -> impl Iterator<Item = (ClientId, &str)> {
        self.clients.iter().filter_map(|(client, entry)| Some((*client, entry.state.as_deref()?)))
    }

    /// Encodes an update for these clients, including any that have left.
    pub fn encode(&self, clients: &[ClientId]) -> Vec<u8> {
        let entry = |&client: &ClientId| {
            let known = self.clients.get(&client)?;
            Some(AwarenessEntry { client, clock: known.clock, state: known.state.as_deref().unwrap_or(NULL) })
        };
        encode(&Vec::from_iter(clients.iter().filter_map(entry)))
    }

    /// Encodes an update for all active clients.
    pub fn encode_all(&self) -> Vec<u8> {
        self.encode(&Vec::from_iter(self.states().map(|(client, _)| client)))
    }

    /// Returns true if the entry is newer than its client's known state.
    pub fn is_newer(&self, report: &AwarenessEntry<'_>) -> bool {
        self.clients.get(&report.client).is_none_or(|entry| {
            let removes = entry.clock == report.clock && report.is_leaving() && entry.state.is_some();
            entry.clock < report.clock || removes
        })
    }

    fn apply_entry(
        &mut self,
        report: &AwarenessEntry<'_>,
        own: Option<ClientId>,
        now_ms: u64,
        changes: &mut AwarenessChanges,
    ) {
        if report.is_too_long() || !self.is_newer(report) {
            return;
        }
        let AwarenessEntry { client, clock, state } = *report;
        if Some(client) == own
            && let Some(entry) = self.clients.get_mut(&client)
            && entry.state.is_some()
        {
            entry.clock = next_clock(clock);
            changes.updated.push(client);
            return;
        }
        if !self.has_capacity(client, state) {
            return;
        }
        let known = self.clients.get(&client);
        let is_here = known.is_some_and(|entry| entry.state.is_some());
        let state = (!report.is_leaving()).then(|| state.to_owned());
        match (is_here, &state) {
            (false, Some(_)) => changes.added.push(client),
            (true, None) => changes.removed.push(client),
            (true, Some(new)) if known.and_then(|entry| entry.state.as_ref()) != Some(new) => {
                changes.updated.push(client);
            }
            _ => {}
        }
        self.clients.insert(client, ClientState { clock, state, last_seen_ms: now_ms });
    }

    /// Returns true if there is room to store a state. Small states are subject only to the limit on the
    /// number of clients. Large states must also fit within a shared size budget.
    fn has_capacity(&self, client: ClientId, state: &str) -> bool {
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
/// Returns [`AwarenessError`] if the update is malformed, has trailing bytes, or lists more than
/// [`AWARENESS_CLIENTS_MAX`] clients.
pub fn decode(update: &[u8]) -> Result<Vec<AwarenessEntry<'_>>, AwarenessError> {
    let mut reader = Lib0Reader::new(update);
    let count = reader.count(3)?;
    if count > AWARENESS_CLIENTS_MAX {
        return Err(AwarenessError::TooManyClients);
    }
    let mut reports = Vec::with_capacity(count);
    for _ in 0..count {
        let (client, clock, state) = (reader.number()?, reader.number()?, reader.text()?);
        reports.push(AwarenessEntry { client, clock, state });
    }
    match reader.remaining() {
        0 => Ok(reports),
        bytes => Err(AwarenessError::Trailing(bytes)),
    }
}

/// Encodes an awareness update with these entries.
pub fn encode(reports: &[AwarenessEntry<'_>]) -> Vec<u8> {
    let mut out = Vec::new();
    write_number(&mut out, reports.len() as u64);
    for AwarenessEntry { client, clock, state } in reports {
        write_number(&mut out, *client);
        write_number(&mut out, *clock);
        write_byte_string(&mut out, state.as_bytes());
    }
    out
}

/// Returns the next clock value. Saturates at the maximum, because peers cannot decode a higher value.
fn next_clock(clock: u64) -> u64 {
    (clock + 1).min(NUMBER_MAX)
}

#[cfg(test)]
#[path = "awareness_tests.rs"]
mod tests;
