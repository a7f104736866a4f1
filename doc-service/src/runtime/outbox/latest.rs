//! Awareness states that wait to be sent to a client. Only the latest state of each other client is kept.

use std::collections::BTreeMap;

use bytes::Bytes;
use shared::protocol::Message;
use shared::protocol::awareness::{self, Report};
use shared::protocol::state_vector::ClientId;

/// Waiting awareness messages, merged into one.
#[derive(Debug, Default)]
pub(super) enum Latest {
    /// Nothing waits.
    #[default]
    Nothing,
    /// One message, shared with other receivers. A client that reads fast enough never has more.
    One(Bytes),
    /// Several messages, as the latest state of each client. The states are slices of the messages.
    Several(BTreeMap<ClientId, State>),
}

/// Latest state of one client.
#[derive(Debug)]
pub(super) struct State {
    clock: u64,
    json: Bytes,
}

impl Latest {
    /// Adds a later message.
    pub(super) fn add(&mut self, message: &Bytes) {
        let mut states = match std::mem::take(self) {
            Latest::Nothing => {
                *self = Latest::One(message.clone());
                return;
            }
            Latest::One(first) => states(&first).collect(),
            Latest::Several(states) => states,
        };
        states.extend(self::states(message));
        *self = Latest::Several(states);
    }

    /// Takes the merged message, if anything waits.
    pub(super) fn take(&mut self) -> Option<Bytes> {
        match std::mem::take(self) {
            Latest::Nothing => None,
            Latest::One(message) => Some(message),
            Latest::Several(states) => {
                let reports: Vec<Report<'_>> = states.iter().filter_map(report).collect();
                Some(Message::Awareness(&awareness::encode(&reports)).encode().into())
            }
        }
    }
}

fn report<'a>((client, state): (&ClientId, &'a State)) -> Option<Report<'a>> {
    let json = std::str::from_utf8(&state.json).ok()?;
    Some(Report { client: *client, clock: state.clock, state: json })
}

/// Returns the states in an awareness message of this service, by client.
fn states(message: &Bytes) -> impl Iterator<Item = (ClientId, State)> + '_ {
    let update = match Message::decode(message) {
        Ok(Message::Awareness(update)) => update,
        _ => &[0],
    };
    let reports = awareness::decode(update).unwrap_or_default();
    reports.into_iter().map(move |Report { client, clock, state }| {
        (client, State { clock, json: message.slice_ref(state.as_bytes()) })
    })
}
