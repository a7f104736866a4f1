//! Awareness states queued for a client. Only each peer's latest state is kept.

use std::collections::BTreeMap;

use bytes::Bytes;
use shared::protocol::Message;
use shared::protocol::awareness::{self, AwarenessEntry};
use shared::protocol::state_vector::ClientId;

/// Pending awareness messages, coalesced into one.
#[derive(Debug, Default)]
pub(super) enum PendingAwareness {
    /// Nothing is pending.
    #[default]
    Nothing,
    /// A single message, shared with other recipients. A client that reads quickly enough never has more than
    /// one pending message.
    One(Bytes),
    /// Several messages, reduced to the latest state of each client. The states are slices of the original
    /// messages.
    Several(BTreeMap<ClientId, PendingAwarenessState>),
}

/// One client's latest state.
#[derive(Debug)]
pub(super) struct PendingAwarenessState {
    clock: u64,
    json: Bytes,
}

impl PendingAwareness {
    /// Merges a newer message into the pending states.
    pub(super) fn add(&mut self, message: &Bytes) {
        let mut states = match std::mem::take(self) {
            PendingAwareness::Nothing => {
                *self = PendingAwareness::One(message.clone());
                return;
            }
            PendingAwareness::One(first) => states(&first).collect(),
            PendingAwareness::Several(states) => states,
        };
        states.extend(self::states(message));
        *self = PendingAwareness::Several(states);
    }

    /// Takes the coalesced message, if any.
    pub(super) fn take(&mut self) -> Option<Bytes> {
        match std::mem::take(self) {
            PendingAwareness::Nothing => None,
            PendingAwareness::One(message) => Some(message),
            PendingAwareness::Several(states) => {
                let reports: Vec<AwarenessEntry<'_>> = states.iter().filter_map(report).collect();
                Some(Message::Awareness(&awareness::encode(&reports)).encode().into())
            }
        }
    }
}

fn report<'a>((client, state): (&ClientId, &'a PendingAwarenessState)) -> Option<AwarenessEntry<'a>> {
    let json = std::str::from_utf8(&state.json).ok()?;
    Some(AwarenessEntry { client: *client, clock: state.clock, state: json })
}

/// Returns the per-client states in an awareness message from this service.
fn states(message: &Bytes) -> impl Iterator<Item = (ClientId, PendingAwarenessState)> + '_ {
    let update = match Message::decode(message) {
        Ok(Message::Awareness(update)) => update,
        _ => &[0],
    };
    let reports = awareness::decode(update).unwrap_or_default();
    reports.into_iter().map(move |AwarenessEntry { client, clock, state }| {
        (client, PendingAwarenessState { clock, json: message.slice_ref(state.as_bytes()) })
    })
}
