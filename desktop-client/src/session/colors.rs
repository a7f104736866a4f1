//! A distinct color for each user in the document; see [`rustidocs_document::users::colors`].

use rustidocs_document::users::colors;
use shared::protocol::state_vector::ClientId;

use super::collaborator::{Collaborator, Peer};

/// Assigns distinct colors to these peers and the local user. Returns the local user.
pub fn assign_colors(client: ClientId, own: &Collaborator, peers: &mut [Peer]) -> Collaborator {
    let mut own = own.clone();
    let others = peers.iter_mut().map(|peer| (peer.client, &mut peer.person));
    colors::assign_distinct_colors(others.chain([(client, &mut own)]).collect());
    own
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use proptest::prelude::*;
    use serde_json::Value;

    use super::*;
    use crate::session::collaborator::PALETTE;

    fn peer(client: ClientId, name: &str, color: &str) -> Peer {
        Peer { client, person: Collaborator::new(name, Some(color)), caret: None, state: Value::Null }
    }

    #[test]
    fn avatars_match_shared_fixtures() {
        let cases = include_str!("../../../shared/document/src/users/avatars.tsv");
        for line in cases.lines().filter(|line| !line.starts_with('#')) {
            let (users, expected) = line.split_once('\t').unwrap();
            let user = |(client, user): (ClientId, &str)| {
                let field = |index| user.split('=').nth(index).filter(|field| !field.is_empty());
                let color = field(1).map_or("", |color| PALETTE[color.parse::<usize>().unwrap()]);
                let peer = peer(client, field(0).unwrap(), color);
                Peer { person: peer.person.with_identity(field(2), field(3)), ..peer }
            };
            let mut peers: Vec<Peer> = (0..).zip(users.split(", ")).map(user).collect();
            let (own, others) = peers.split_first_mut().unwrap();
            own.person = assign_colors(own.client, &own.person, others);
            let avatar = |Peer { person, .. }: &Peer| {
                let color = PALETTE.iter().position(|color| *color == person.color).unwrap();
                format!("{}={color}", person.initials())
            };
            assert_eq!(peers.iter().map(avatar).collect::<Vec<_>>().join(", "), expected, "{line}");
        }
    }

    proptest! {
        /// Checks that all clients assign the same color to each user, and that no color is reused until the
        /// palette is exhausted.
        #[test]
        fn user_colors_are_consistent_across_clients(announced in prop::collection::vec((any::<u64>(), 0..PALETTE.len()), 1..12)) {
            let people: Vec<Peer> = announced.iter().enumerate()
                .map(|(n, (client, color))| peer(*client, &format!("person {n}"), PALETTE[*color])).collect();
            let mut seen: Vec<BTreeMap<String, String>> = Vec::new();
            for me in 0..people.len() {
                let mut others = people.clone();
                let own = others.remove(me);
                let own = assign_colors(own.client, &own.person, &mut others);
                let all = others.into_iter().map(|peer| peer.person).chain([own]);
                seen.push(all.map(|person| (person.name, person.color)).collect());
            }
            prop_assume!(announced.iter().map(|(client, _)| client).collect::<BTreeSet<_>>().len() == announced.len());
            for other in &seen[1..] {
                prop_assert_eq!(other, &seen[0]);
            }
            let colors: BTreeSet<&String> = seen[0].values().collect();
            prop_assert_eq!(colors.len(), people.len().min(PALETTE.len()));
        }
    }
}
