//! The users who have a document open, according to the awareness states of their editors.

use std::collections::BTreeMap;

use rustidocs_document::users::collaborator::Collaborator;
use rustidocs_document::users::presence::Presence;
use shared::protocol::awareness::{Awareness, AwarenessChanges};
use shared::protocol::state_vector::ClientId;

use super::event::{EventPayload, User};

/// The users of one document. A user with several tabs or windows counts once.
#[derive(Debug, Default)]
pub(crate) struct Users {
    awareness: Awareness,
    /// The clients whose state names a user.
    clients: BTreeMap<ClientId, Collaborator>,
}

impl Users {
    /// Applies an awareness update. Returns the resulting `join` and `leave` events.
    pub(crate) fn receive(&mut self, update: &[u8], now_ms: u64) -> Vec<EventPayload> {
        let changes = self.awareness.apply(update, None, now_ms).unwrap_or_default();
        self.follow(changes)
    }

    /// Removes the clients that have been silent for too long. Returns the resulting `leave` events.
    pub(crate) fn expire(&mut self, now_ms: u64) -> Vec<EventPayload> {
        let changes = self.awareness.expire(None, now_ms);
        self.follow(changes)
    }

    /// Returns the users, sorted by name.
    pub(crate) fn list(&self) -> Vec<User> {
        let by_key = BTreeMap::from_iter(self.clients.values().map(|person| (person.key(), person)));
        let mut users = Vec::from_iter(by_key.into_values().map(User::from));
        users.sort();
        users
    }

    fn follow(&mut self, changes: AwarenessChanges) -> Vec<EventPayload> {
        let mut events = Vec::new();
        for client in [changes.added, changes.updated, changes.removed].concat() {
            let new = self.awareness.state(client).and_then(collaborator);
            let old = self.clients.remove(&client);
            if old.as_ref().map(Collaborator::key) != new.as_ref().map(Collaborator::key) {
                let left = old.as_ref().filter(|person| !self.contains(person));
                events.extend(left.map(|person| EventPayload::Leave { user: person.into() }));
                let joined = new.as_ref().filter(|person| !self.contains(person));
                events.extend(joined.map(|person| EventPayload::Join { user: person.into() }));
            }
            self.clients.extend(new.map(|person| (client, person)));
        }
        events
    }

    fn contains(&self, person: &Collaborator) -> bool {
        let key = person.key();
        self.clients.values().any(|other| other.key() == key)
    }
}

fn collaborator(state: &str) -> Option<Collaborator> {
    let user = Presence::from_json(state).user?;
    let person = Collaborator::new(&user.name, Some(&user.color));
    Some(person.with_identity(user.id.as_deref(), user.device.as_deref()))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use shared::protocol::awareness::{self, AwarenessEntry, OUTDATED_MS};

    use super::*;

    fn summary(events: Vec<EventPayload>) -> Value {
        events.iter().map(|event| json!([json!(event)["type"], json!(event)["user"]["name"]])).collect()
    }

    #[test]
    fn user_joins_with_the_first_tab_and_leaves_with_the_last() {
        let mut users = Users::default();
        let mut receive = |client, clock, state| {
            summary(users.receive(&awareness::encode(&[AwarenessEntry { client, clock, state }]), 0))
        };
        let ana = r##"{"user":{"name":"Ana","color":"#26a269","id":"ana"}}"##;
        let ben = r##"{"user":{"name":"Ben","color":"#26a269"}}"##;
        assert_eq!(receive(1, 1, ana), json!([["join", "Ana"]]));
        assert_eq!(receive(2, 1, ana), json!([]));
        assert_eq!(receive(3, 1, "{}"), json!([]));
        assert_eq!(receive(3, 2, ben), json!([["join", "Ben"]]));
        assert_eq!(receive(1, 2, "null"), json!([]));
        assert_eq!(receive(2, 2, "null"), json!([["leave", "Ana"]]));
        assert_eq!(json!(users.list()), json!([{ "name": "Ben", "color": "#26a269" }]));
        assert_eq!(summary(users.expire(OUTDATED_MS)), json!([["leave", "Ben"]]));
    }
}
