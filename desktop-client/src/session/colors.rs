//! A different colour for everybody in the document, see [`rustidocs_document::people::colors`].

use rustidocs_document::people::colors;
use shared::protocol::state_vector::ClientId;

use super::person::{Peer, Person};

/// Gives each of these people, and the person at this window, a colour of their own. Returns the person at
/// this window.
pub fn tell_apart(client: ClientId, own: &Person, peers: &mut [Peer]) -> Person {
    let mut own = own.clone();
    let others = peers.iter_mut().map(|peer| (peer.client, &mut peer.person));
    colors::tell_apart(others.chain([(client, &mut own)]).collect());
    own
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use proptest::prelude::*;
    use serde_json::Value;

    use super::*;
    use crate::session::person::PALETTE;

    fn peer(client: ClientId, name: &str, color: &str) -> Peer {
        Peer { client, person: Person::new(name, Some(color)), caret: None, state: Value::Null }
    }

    #[test]
    fn avatars_match_the_shared_cases() {
        let cases = include_str!("../../../shared/document/src/people/avatars.tsv");
        for line in cases.lines().filter(|line| !line.starts_with('#')) {
            let (users, expected) = line.split_once('\t').unwrap();
            let user = |(client, user): (ClientId, &str)| match user.split_once('=') {
                Some((name, color)) => peer(client, name, PALETTE[color.parse::<usize>().unwrap()]),
                None => peer(client, user, ""),
            };
            let mut peers: Vec<Peer> = (0..).zip(users.split(", ")).map(user).collect();
            let (own, others) = peers.split_first_mut().unwrap();
            own.person = tell_apart(own.client, &own.person, others);
            let avatar = |Peer { person, .. }: &Peer| {
                let color = PALETTE.iter().position(|color| *color == person.color).unwrap();
                format!("{}={color}", person.initials())
            };
            assert_eq!(peers.iter().map(avatar).collect::<Vec<_>>().join(", "), expected, "{line}");
        }
    }

    proptest! {
        /// Every window shows the same colours, and no colour appears twice while the palette lasts.
        #[test]
        fn everybody_sees_everybody_in_the_same_colours(said in prop::collection::vec((any::<u64>(), 0..PALETTE.len()), 1..12)) {
            let people: Vec<Peer> = said.iter().enumerate()
                .map(|(n, (client, color))| peer(*client, &format!("person {n}"), PALETTE[*color])).collect();
            let mut seen: Vec<BTreeMap<String, String>> = Vec::new();
            for me in 0..people.len() {
                let mut others = people.clone();
                let own = others.remove(me);
                let own = tell_apart(own.client, &own.person, &mut others);
                let all = others.into_iter().map(|peer| peer.person).chain([own]);
                seen.push(all.map(|person| (person.name, person.color)).collect());
            }
            prop_assume!(said.iter().map(|(client, _)| client).collect::<BTreeSet<_>>().len() == said.len());
            for other in &seen[1..] {
                prop_assert_eq!(other, &seen[0]);
            }
            let colors: BTreeSet<&String> = seen[0].values().collect();
            prop_assert_eq!(colors.len(), people.len().min(PALETTE.len()));
        }
    }
}
