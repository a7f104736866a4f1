//! Presence: the local and remote awareness states.

use serde_json::{Map, Value, json};
use shared::protocol::Awareness;
use shared::protocol::state_vector::ClientId;

use super::collaborator::{Caret, Collaborator, Peer};
use super::limits::{CARET_WAIT, PEERS_MAX};

/// The awareness field for name and color, also used by other Yjs editors such as y-codemirror.
pub const USER: &str = "user";

/// The field for the caret in a text document.
pub const CURSOR: &str = "cursor";

/// The field for the cell selection in a spreadsheet.
pub const SHEET: &str = "sheet";

/// Presence in one document. Times are in milliseconds on a monotonic clock.
#[derive(Debug)]
pub struct RoomPresence {
    awareness: Awareness,
    own: ClientId,
    state: Map<String, Value>,
    dirty: bool,
    sent_ms: Option<u64>,
    changed: bool,
    /// True while the user is viewing another document.
    is_away: bool,
}

impl RoomPresence {
    /// Creates the presence state for this Yjs client id.
    pub fn new(own: ClientId, person: &Collaborator) -> RoomPresence {
        let mut state = Map::new();
        state.insert(USER.into(), json!(person));
        RoomPresence {
            awareness: Awareness::new(),
            own,
            state,
            dirty: true,
            sent_ms: None,
            changed: false,
            is_away: false,
        }
    }

    /// Sets a field of the local state, such as [`CURSOR`].
    pub fn set(&mut self, field: &str, value: Value) {
        if self.state.get(field) != Some(&value) {
            self.state.insert(field.to_owned(), value);
            self.dirty = true;
        }
    }

    /// Sets whether the local user is hidden from peers.
    pub fn set_hidden(&mut self, is_away: bool) {
        self.dirty |= std::mem::replace(&mut self.is_away, is_away) != is_away;
    }

    /// Applies a remote awareness update. Malformed updates are ignored.
    pub fn receive(&mut self, update: &[u8], now_ms: u64) {
        let Ok(changes) = self.awareness.apply(update, Some(self.own), now_ms) else { return };
        self.dirty |= changes.updated.contains(&self.own);
        self.changed |= !changes.is_empty();
    }

    /// Resends the local state when a peer requests all states.
    pub fn on_query(&mut self) {
        self.dirty = true;
    }

    /// Clears all peers when the connection is lost.
    pub fn on_disconnect(&mut self, now_ms: u64) {
        self.changed |= !self.peers().is_empty();
        // Keep only our own clock. A peer may return with an unchanged clock, and its state must not be
        // treated as stale.
        let own = self.awareness.encode(&[self.own]);
        self.awareness = Awareness::new();
        let _ = self.awareness.apply(&own, None, now_ms);
        self.dirty = true;
    }

    /// Removes peers that have timed out, and resends the local state when due.
    pub fn tick(&mut self, now_ms: u64) {
        self.changed |= !self.awareness.expire(Some(self.own), now_ms).is_empty();
        self.dirty |= self.awareness.needs_renewal(self.own, now_ms);
    }

    /// Time of the next [`RoomPresence::message`]. `None` if there is nothing to send.
    pub fn next_message_at_ms(&self) -> Option<u64> {
        let wait = u64::try_from(CARET_WAIT.as_millis()).unwrap_or(u64::MAX);
        self.dirty.then(|| self.sent_ms.map_or(0, |sent_ms| sent_ms.saturating_add(wait)))
    }

    /// The awareness message to send, if one is due. It carries only the latest caret.
    pub fn message(&mut self, now_ms: u64) -> Option<Vec<u8>> {
        self.next_message_at_ms().filter(|due| *due <= now_ms)?;
        self.dirty = false;
        self.sent_ms = Some(now_ms);
        if self.is_away {
            return Some(self.leave_message(now_ms));
        }
        let state = Value::Object(self.state.clone()).to_string();
        Some(self.awareness.set(self.own, Some(state), now_ms))
    }

    /// The message that tells peers to remove the local state.
    pub fn leave_message(&mut self, now_ms: u64) -> Vec<u8> {
        self.dirty = false;
        let message = self.awareness.set(self.own, None, now_ms);
        // Awareness entries without a state expire. Keep this one alive, because its clock is needed when the
        // user returns.
        self.awareness.set(self.own, Some("{}".to_owned()), now_ms);
        message
    }

    /// Returns the peer list if it has changed since the last call.
    pub fn take_peers(&mut self) -> Option<Vec<Peer>> {
        std::mem::take(&mut self.changed).then(|| self.peers())
    }

    /// The peers, sorted by name.
    pub fn peers(&self) -> Vec<Peer> {
        let others = self.awareness.states().filter(|(client, _)| *client != self.own);
        let mut peers: Vec<Peer> =
            others.take(PEERS_MAX).filter_map(|(client, state)| peer(client, state)).collect();
        peers.sort_by(|a, b| (&a.person.name, a.client).cmp(&(&b.person.name, b.client)));
        peers
    }
}

fn peer(client: ClientId, state: &str) -> Option<Peer> {
    let state: Value = serde_json::from_str(state).ok()?;
    let user = state.get(USER)?;
    let word = |name: &str| user.get(name).and_then(Value::as_str);
    let person = Collaborator::new(word("name").unwrap_or_default(), word("color"))
        .with_identity(word("id"), word("device"));
    let caret = state.get(CURSOR).and_then(|cursor| serde_json::from_value::<Caret>(cursor.clone()).ok());
    Some(Peer { client, person, caret, state })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ana() -> RoomPresence {
        RoomPresence::new(1, &Collaborator::new("Ana", None))
    }

    #[test]
    fn peers_share_presence_and_carets() {
        let (mut ana, mut ben) = (ana(), RoomPresence::new(2, &Collaborator::new("Ben", Some("#112233"))));
        ana.receive(&ben.message(0).unwrap(), 0);
        let peers = ana.take_peers().unwrap();
        assert_eq!((peers[0].person.name.as_str(), peers[0].person.color.as_str()), ("Ben", "#112233"));
        assert_eq!(ana.take_peers(), None);
        ben.set(CURSOR, json!({"anchor": 1, "head": 1}));
        assert_eq!(ben.message(10), None, "carets are throttled");
        ben.set(CURSOR, json!({"anchor": 2, "head": 2}));
        ana.receive(&ben.message(60).unwrap(), 60);
        assert_eq!(ana.take_peers().unwrap()[0].caret.as_ref().unwrap().head, json!(2));
        ana.receive(&ben.leave_message(70), 70);
        assert_eq!(ana.take_peers(), Some(Vec::new()));
    }

    #[test]
    fn inactive_peer_is_hidden_until_active_again() {
        let (mut ana, mut ben) = (ana(), RoomPresence::new(2, &Collaborator::new("Ben", None)));
        ana.receive(&ben.message(0).unwrap(), 0);
        ana.on_disconnect(1);
        assert_eq!(ana.peers(), []);
        ana.receive(&ben.awareness.encode_all(), 200);
        assert_eq!(ana.peers().len(), 1, "the previous clock is accepted");
        let mut other = RoomPresence::new(3, &Collaborator::new("Carla", None));
        other.receive(&ana.message(300).unwrap(), 300);
        ana.on_disconnect(400);
        ana.set(CURSOR, json!(1));
        other.receive(&ana.message(500).unwrap(), 500);
        assert_eq!(other.peers()[0].state[CURSOR], json!(1), "the local clock keeps advancing");
        ana.tick(31_000);
        assert_eq!(ana.peers(), []);
    }

    #[test]
    fn presence_is_hidden_while_a_user_is_in_another_document() {
        let (mut ana, mut ben) = (ana(), RoomPresence::new(2, &Collaborator::new("Ben", None)));
        for (is_away, now_ms) in [(false, 0), (true, 100), (false, 60_000)] {
            ana.tick(now_ms);
            ana.set_hidden(is_away);
            ben.receive(&ana.message(now_ms).unwrap(), now_ms);
            assert_eq!(ben.peers().is_empty(), is_away);
        }
    }

    #[test]
    fn nameless_or_malformed_state_is_ignored() {
        for state in ["1", "{}", "{\"user\"", "null", "{\"cursor\":{}}"] {
            assert_eq!(peer(3, state), None, "{state}");
        }
        let odd = peer(3, "{\"user\":{\"name\":7,\"color\":\"url(x)\"},\"cursor\":5}").unwrap();
        assert_eq!((odd.person.name.as_str(), odd.caret), ("Someone", None));
    }
}
