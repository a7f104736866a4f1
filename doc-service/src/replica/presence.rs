//! A spreadsheet's collaborators: web clients on this service, plus desktop and other remote clients.
//!
//! Each web client has its own awareness state, so the desktop app displays web users the same way as other
//! collaborators.

use std::collections::BTreeMap;

use rustidocs_document::users::collaborator::Collaborator;
use rustidocs_document::users::colors::assign_distinct_colors;
use rustidocs_document::users::presence::{Presence, PresenceUser, SheetCursor};
use rustidocs_runtime::rng;
use shared::protocol::awareness::{self, Awareness, AwarenessEntry, RENEW_MS};
use shared::protocol::lib0::NUMBER_MAX;
use shared::protocol::state_vector::ClientId;

/// Awareness state of a user who has left.
const GONE: &str = "null";

/// Minimum interval between collaborator list updates, in milliseconds: a fixed delay plus a per-user delay.
/// The full list is sent to every web client, so the cost is quadratic.
const LIST_EVERY_MS: u64 = 50;
const LIST_EVERY_PER_PERSON_MS: u64 = 2;

/// A collaborator and their selection.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct UserPresence {
    pub(crate) person: Collaborator,
    pub(crate) cursor: Option<SheetCursor>,
}

/// The awareness state of one web client.
#[derive(Debug)]
struct LocalAwareness {
    clock: u64,
    state: UserPresence,
    /// Time of the last announcement. `None` if the current state was not announced.
    sent_ms: Option<u64>,
}

/// Everyone who has the document open.
#[derive(Debug, Default)]
pub(crate) struct Collaborators {
    own: BTreeMap<ClientId, LocalAwareness>,
    elsewhere: Awareness,
    /// Decoded remote states.
    decoded: Vec<(ClientId, UserPresence)>,
    gone: Vec<(ClientId, u64)>,
    changed: bool,
    /// The list shown in web clients: sorted by name, with a distinct color per user.
    listed: Vec<(ClientId, UserPresence)>,
    /// Earliest time at which the collaborator list can be sent again.
    lists_at_ms: u64,
}

impl Collaborators {
    /// Adds a web client. Returns its Yjs client id.
    pub(crate) fn join(&mut self, person: Collaborator) -> ClientId {
        let client = rng::random_u64() & NUMBER_MAX;
        self.own.insert(
            client,
            LocalAwareness { clock: 0, state: UserPresence { person, cursor: None }, sent_ms: None },
        );
        self.changed = true;
        client
    }

    /// Removes a web client.
    pub(crate) fn leave(&mut self, client: ClientId) {
        if let Some(own) = self.own.remove(&client) {
            self.gone.push((client, own.clock + 1));
            self.changed = true;
        }
    }

    /// Updates a web client's state.
    pub(crate) fn update(&mut self, client: ClientId, change: impl FnOnce(&mut UserPresence)) {
        let Some(own) = self.own.get_mut(&client) else { return };
        let before = own.state.clone();
        change(&mut own.state);
        if own.state != before {
            own.sent_ms = None;
            self.changed = true;
        }
    }

    /// Applies an awareness update from the room.
    pub(crate) fn receive(&mut self, update: &[u8], now_ms: u64) {
        let Ok(mut reports) = awareness::decode(update) else { return };
        reports.retain(|report| {
            let Some(own) = self.own.get_mut(&report.client) else { return true };
            // Peers have seen a higher clock, so resend the state with an even higher one.
            if report.clock > own.clock || report.clock == own.clock && report.is_leaving() {
                (own.clock, own.sent_ms) = (report.clock, None);
            }
            false
        });
        let changes = self.elsewhere.apply(&awareness::encode(&reports), None, now_ms);
        if changes.is_ok_and(|changes| !changes.is_empty()) {
            self.decode();
        }
    }

    /// Drops all remote users after a disconnect from the room. Local web clients must be announced again.
    pub(crate) fn on_room_disconnect(&mut self) {
        self.elsewhere = Awareness::new();
        self.decode();
        self.reannounce();
    }

    /// Announces all web clients again.
    pub(crate) fn reannounce(&mut self) {
        self.own.values_mut().for_each(|own| own.sent_ms = None);
    }

    /// Returns an awareness update for web clients whose state is new or due for renewal.
    pub(crate) fn announcement(&mut self, now_ms: u64) -> Option<Vec<u8>> {
        if !self.elsewhere.expire(None, now_ms).is_empty() {
            self.decode();
        }
        let mut announced: Vec<(ClientId, u64, String)> =
            self.gone.drain(..).map(|(client, clock)| (client, clock, GONE.to_owned())).collect();
        for (client, own) in &mut self.own {
            if own.sent_ms.is_some_and(|sent_ms| now_ms.saturating_sub(sent_ms) < RENEW_MS) {
                continue;
            }
            (own.clock, own.sent_ms) = ((own.clock + 1).min(NUMBER_MAX), Some(now_ms));
            announced.push((*client, own.clock, own.state.to_json()));
        }
        let reports: Vec<_> = announced
            .iter()
            .map(|&(client, clock, ref state)| AwarenessEntry { client, clock, state })
            .collect();
        (!reports.is_empty()).then(|| awareness::encode(&reports))
    }

    /// Rebuilds the collaborator list if it has changed and the minimum interval has elapsed. Returns true if
    /// the list was rebuilt.
    pub(crate) fn refresh_list(&mut self, now_ms: u64) -> bool {
        if !self.changed || now_ms < self.lists_at_ms {
            return false;
        }
        let own = self.own.iter().map(|(client, own)| (*client, own.state.clone()));
        self.listed = own.chain(self.decoded.iter().cloned()).collect();
        assign_distinct_colors(
            self.listed.iter_mut().map(|(client, present)| (*client, &mut present.person)).collect(),
        );
        self.listed.sort_by(|(a, one), (b, other)| (&one.person.name, a).cmp(&(&other.person.name, b)));
        self.lists_at_ms = now_ms + LIST_EVERY_MS + LIST_EVERY_PER_PERSON_MS * self.listed.len() as u64;
        self.changed = false;
        true
    }

    /// Returns all listed collaborators except the given web client.
    pub(crate) fn others(&self, client: ClientId) -> impl Iterator<Item = &UserPresence> {
        self.listed.iter().filter(move |(other, _)| *other != client).map(|(_, present)| present)
    }

    /// Returns the color assigned to a web client in the collaborator list.
    pub(crate) fn color(&self, client: ClientId) -> Option<&str> {
        let (_, present) = self.listed.iter().find(|(listed, _)| *listed == client)?;
        Some(&present.person.color)
    }

    fn decode(&mut self) {
        let decoded = self.elsewhere.states().filter_map(|(client, state)| {
            let Presence { user, sheet, .. } = Presence::from_json(state);
            let PresenceUser { name, color, id, device, .. } = user?;
            let person =
                Collaborator::new(&name, Some(&color)).with_identity(id.as_deref(), device.as_deref());
            Some((client, UserPresence { person, cursor: sheet }))
        });
        self.decoded = decoded.collect();
        self.changed = true;
    }
}

impl UserPresence {
    fn to_json(&self) -> String {
        let Collaborator { name, color, id, device } = self.person.clone();
        let user = Some(PresenceUser { name, color, color_light: String::new(), id, device });
        Presence { user, cursor: None, sheet: self.cursor.clone() }.to_json()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn names(people: &mut Collaborators, client: ClientId) -> Vec<String> {
        people.lists_at_ms = 0;
        people.refresh_list(0);
        people.others(client).map(|present| present.person.name.clone()).collect()
    }

    #[test]
    fn presence_is_shared_across_instances() {
        let (mut here, mut there) = (Collaborators::default(), Collaborators::default());
        let ana = here.join(Collaborator::new("Ana", None));
        let ben = here.join(Collaborator::new("Ben", None));
        let carla = there.join(Collaborator::new("Carla", None));
        let update = here.announcement(0).unwrap();
        assert_eq!(here.announcement(1), None);
        there.receive(&update, 1);
        here.receive(&update, 1);
        here.receive(&there.announcement(1).unwrap(), 2);
        assert_eq!(names(&mut here, ana), ["Ben", "Carla"]);
        assert_eq!(names(&mut here, ben), ["Ana", "Carla"]);
        assert_eq!(names(&mut there, carla), ["Ana", "Ben"]);
        here.leave(ben);
        there.receive(&here.announcement(3).unwrap(), 3);
        assert_eq!(names(&mut there, carla), ["Ana"]);
    }

    #[test]
    fn user_colors_are_distinct_and_consistent_across_instances() {
        let (mut here, mut there) = (Collaborators::default(), Collaborators::default());
        let green = |name| Collaborator::new(name, Some("#26a269"));
        let clients = [here.join(green("Ana")), here.join(green("Ben")), there.join(green("Carla"))];
        there.receive(&here.announcement(0).unwrap(), 0);
        here.receive(&there.announcement(0).unwrap(), 0);
        assert!(here.refresh_list(0) && there.refresh_list(0));
        let colors = |people: &Collaborators| clients.map(|client| people.color(client).unwrap().to_owned());
        assert_eq!(colors(&here), colors(&there));
        assert_eq!(BTreeSet::from(colors(&here)).len(), 3, "{:?}", colors(&here));
    }

    #[test]
    fn rapid_selection_changes_are_throttled() {
        let mut people = Collaborators::default();
        let clients: Vec<ClientId> =
            (0..100).map(|number| people.join(Collaborator::new(&format!("{number}"), None))).collect();
        let mut lists = 0;
        for ms in 0..1_000 {
            people.update(clients[0], |present| present.person.name = format!("{ms}"));
            lists += u64::from(people.refresh_list(ms));
        }
        assert_eq!(lists, 4, "expected one refresh every 250 ms");
        assert!(people.refresh_list(1_000), "the latest state should not be dropped");
        assert!(!people.refresh_list(2_000), "an unchanged list should not be refreshed");
    }

    #[test]
    fn presence_recovers_from_forged_disconnect() {
        let (mut here, mut there) = (Collaborators::default(), Collaborators::default());
        let ana = here.join(Collaborator::new("Ana", None));
        there.receive(&here.announcement(0).unwrap(), 0);
        let forged = awareness::encode(&[AwarenessEntry { client: ana, clock: 50, state: GONE }]);
        there.receive(&forged, 1);
        assert!(names(&mut there, 0).is_empty());
        here.receive(&forged, 1);
        there.receive(&here.announcement(2).unwrap(), 2);
        assert_eq!(names(&mut there, 0), ["Ana"]);
        assert!(here.announcement(RENEW_MS + 2).is_some(), "a state should be renewed before it expires");
    }
}
