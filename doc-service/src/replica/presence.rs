//! The people in a sheet: those in browsers here, and those in windows and elsewhere.
//!
//! Each browser has an awareness state of its own. So a window shows a person in a browser like any other.

use std::collections::BTreeMap;

use rustidocs_document::people::colors::tell_apart;
use rustidocs_document::people::person::Person;
use rustidocs_document::people::presence::{Presence, SheetCursor, User};
use rustidocs_runtime::rng;
use shared::protocol::awareness::{self, Awareness, RENEW_MS, Report};
use shared::protocol::lib0::NUMBER_MAX;
use shared::protocol::state_vector::ClientId;

/// Awareness state of a person who has left.
const GONE: &str = "null";

/// Shortest time between two lists of the people, milliseconds: a fixed part, and one for each person. Every
/// browser gets a list of all people, so the work grows with the square of their number.
const LIST_EVERY_MS: u64 = 50;
const LIST_EVERY_PER_PERSON_MS: u64 = 2;

/// A person and their selection.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Present {
    pub(crate) person: Person,
    pub(crate) cursor: Option<SheetCursor>,
}

/// The awareness state of one browser.
#[derive(Debug)]
struct Own {
    clock: u64,
    state: Present,
    /// Time of the last announcement. `None` if the current state was not announced.
    said_ms: Option<u64>,
}

/// Everybody who has the document open.
#[derive(Debug, Default)]
pub(crate) struct People {
    own: BTreeMap<ClientId, Own>,
    elsewhere: Awareness,
    /// The states of the others, decoded.
    decoded: Vec<(ClientId, Present)>,
    gone: Vec<(ClientId, u64)>,
    changed: bool,
    /// The list that the browsers show: sorted by name, and everybody with a colour of their own.
    listed: Vec<(ClientId, Present)>,
    /// Earliest time of the next list.
    lists_at_ms: u64,
}

impl People {
    /// Adds a browser. Returns its Yjs client id.
    pub(crate) fn join(&mut self, person: Person) -> ClientId {
        let client = rng::random_u64() & NUMBER_MAX;
        self.own.insert(client, Own { clock: 0, state: Present { person, cursor: None }, said_ms: None });
        self.changed = true;
        client
    }

    /// Removes a browser.
    pub(crate) fn leave(&mut self, client: ClientId) {
        if let Some(own) = self.own.remove(&client) {
            self.gone.push((client, own.clock + 1));
            self.changed = true;
        }
    }

    /// Changes the state of a browser.
    pub(crate) fn update(&mut self, client: ClientId, change: impl FnOnce(&mut Present)) {
        let Some(own) = self.own.get_mut(&client) else { return };
        let before = own.state.clone();
        change(&mut own.state);
        if own.state != before {
            own.said_ms = None;
            self.changed = true;
        }
    }

    /// Applies an awareness update of the room.
    pub(crate) fn receive(&mut self, update: &[u8], now_ms: u64) {
        let Ok(mut reports) = awareness::decode(update) else { return };
        reports.retain(|report| {
            let Some(own) = self.own.get_mut(&report.client) else { return true };
            // The others know a higher clock, so the state must be sent again with a still higher one.
            if report.clock > own.clock || report.clock == own.clock && report.leaves() {
                (own.clock, own.said_ms) = (report.clock, None);
            }
            false
        });
        let changes = self.elsewhere.apply(&awareness::encode(&reports), None, now_ms);
        if changes.is_ok_and(|changes| !changes.is_empty()) {
            self.decode();
        }
    }

    /// Forgets all people elsewhere, because the room is gone. The others must hear of the browsers again.
    pub(crate) fn lost(&mut self) {
        self.elsewhere = Awareness::new();
        self.decode();
        self.say_again();
    }

    /// Announces all browsers again.
    pub(crate) fn say_again(&mut self) {
        self.own.values_mut().for_each(|own| own.said_ms = None);
    }

    /// Returns the awareness update about browsers whose state is new, or was not repeated for a while.
    pub(crate) fn announcement(&mut self, now_ms: u64) -> Option<Vec<u8>> {
        if !self.elsewhere.expire(None, now_ms).is_empty() {
            self.decode();
        }
        let mut said: Vec<(ClientId, u64, String)> =
            self.gone.drain(..).map(|(client, clock)| (client, clock, GONE.to_owned())).collect();
        for (client, own) in &mut self.own {
            if own.said_ms.is_some_and(|said| now_ms.saturating_sub(said) < RENEW_MS) {
                continue;
            }
            (own.clock, own.said_ms) = ((own.clock + 1).min(NUMBER_MAX), Some(now_ms));
            said.push((*client, own.clock, own.state.to_json()));
        }
        let reports: Vec<Report<'_>> = said
            .iter()
            .map(|(client, clock, state)| Report { client: *client, clock: *clock, state: &state[..] })
            .collect();
        (!reports.is_empty()).then(|| awareness::encode(&reports))
    }

    /// Makes a new list of the people, if they have changed and if it is time. Returns true if there is one.
    pub(crate) fn list(&mut self, now_ms: u64) -> bool {
        if !self.changed || now_ms < self.lists_at_ms {
            return false;
        }
        let own = self.own.iter().map(|(client, own)| (*client, own.state.clone()));
        self.listed = own.chain(self.decoded.iter().cloned()).collect();
        tell_apart(self.listed.iter_mut().map(|(client, present)| (*client, &mut present.person)).collect());
        self.listed.sort_by(|(a, one), (b, other)| (&one.person.name, a).cmp(&(&other.person.name, b)));
        self.lists_at_ms = now_ms + LIST_EVERY_MS + LIST_EVERY_PER_PERSON_MS * self.listed.len() as u64;
        self.changed = false;
        true
    }

    /// Returns everybody in the list except one browser.
    pub(crate) fn others(&self, client: ClientId) -> impl Iterator<Item = &Present> {
        self.listed.iter().filter(move |(other, _)| *other != client).map(|(_, present)| present)
    }

    /// Returns the colour of a browser in the list.
    pub(crate) fn color(&self, client: ClientId) -> Option<&str> {
        let (_, present) = self.listed.iter().find(|(listed, _)| *listed == client)?;
        Some(&present.person.color)
    }

    fn decode(&mut self) {
        let decoded = self.elsewhere.states().filter_map(|(client, state)| {
            let Presence { user, sheet, .. } = Presence::from_json(state);
            let User { name, color, .. } = user?;
            Some((client, Present { person: Person::new(&name, Some(&color)), cursor: sheet }))
        });
        self.decoded = decoded.collect();
        self.changed = true;
    }
}

impl Present {
    fn to_json(&self) -> String {
        let Person { name, color } = self.person.clone();
        let user = Some(User { name, color, color_light: String::new() });
        Presence { user, cursor: None, sheet: self.cursor.clone() }.to_json()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn names(people: &mut People, client: ClientId) -> Vec<String> {
        people.lists_at_ms = 0;
        people.list(0);
        people.others(client).map(|present| present.person.name.clone()).collect()
    }

    #[test]
    fn people_in_two_services_see_each_other_and_not_themselves() {
        let (mut here, mut there) = (People::default(), People::default());
        let ana = here.join(Person::new("Ana", None));
        let ben = here.join(Person::new("Ben", None));
        let carla = there.join(Person::new("Carla", None));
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
    fn everybody_has_a_colour_of_their_own_and_the_same_one_in_every_service() {
        let (mut here, mut there) = (People::default(), People::default());
        let green = |name| Person::new(name, Some("#26a269"));
        let clients = [here.join(green("Ana")), here.join(green("Ben")), there.join(green("Carla"))];
        there.receive(&here.announcement(0).unwrap(), 0);
        here.receive(&there.announcement(0).unwrap(), 0);
        assert!(here.list(0) && there.list(0));
        let colors = |people: &People| clients.map(|client| people.color(client).unwrap().to_owned());
        assert_eq!(colors(&here), colors(&there));
        assert_eq!(BTreeSet::from(colors(&here)).len(), 3, "{:?}", colors(&here));
    }

    #[test]
    fn a_selection_that_moves_all_the_time_makes_a_list_now_and_then() {
        let mut people = People::default();
        let clients: Vec<ClientId> =
            (0..100).map(|number| people.join(Person::new(&format!("{number}"), None))).collect();
        let mut lists = 0;
        for ms in 0..1_000 {
            people.update(clients[0], |present| present.person.name = format!("{ms}"));
            lists += u64::from(people.list(ms));
        }
        assert_eq!(lists, 4, "one each 250 ms");
        assert!(people.list(1_000), "the latest state is not forgotten");
        assert!(!people.list(2_000), "nothing has changed");
    }

    #[test]
    fn who_is_said_to_be_gone_but_is_here_says_so() {
        let (mut here, mut there) = (People::default(), People::default());
        let ana = here.join(Person::new("Ana", None));
        there.receive(&here.announcement(0).unwrap(), 0);
        let forged = awareness::encode(&[Report { client: ana, clock: 50, state: GONE }]);
        there.receive(&forged, 1);
        assert!(names(&mut there, 0).is_empty());
        here.receive(&forged, 1);
        there.receive(&here.announcement(2).unwrap(), 2);
        assert_eq!(names(&mut there, 0), ["Ana"]);
        assert!(here.announcement(RENEW_MS + 2).is_some(), "a state is repeated before it is outdated");
    }
}
