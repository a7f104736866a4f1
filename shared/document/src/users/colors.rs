//! Assigns a distinct color to each collaborator in a document.
//!
//! Each user requests a color in their awareness state. The default is derived from the user's name, so two
//! users may request the same color. Collisions are resolved without extra messages: the desktop and web apps
//! use the same algorithm, so clients with the same set of users assign the same colors.

use std::collections::{BTreeMap, BTreeSet};

use shared::protocol::state_vector::ClientId;

use super::collaborator::{Collaborator, PALETTE};

/// Gives each collaborator a unique color until the palette runs out. If several request the same color, the
/// lowest client id wins. Sessions of the same user (see [`Collaborator::key`]) share a color.
pub fn assign_distinct_colors(mut people: Vec<(ClientId, &mut Collaborator)>) {
    people.sort_by_key(|(client, _)| *client);
    let claimed: BTreeSet<String> = people.iter().map(|(_, person)| person.color.clone()).collect();
    let mut given: BTreeMap<String, String> = BTreeMap::new();
    let mut taken: BTreeSet<String> = BTreeSet::new();
    for (_, person) in people {
        let color = given.get(&person.key()).cloned().unwrap_or_else(|| color_for(person, &taken, &claimed));
        taken.insert(color.clone());
        given.insert(person.key(), color.clone());
        person.color = color;
    }
}

/// Returns the requested color, or the next free color in the palette. Prefers colors that no one has
/// requested, so that other users' colors do not change.
fn color_for(person: &Collaborator, taken: &BTreeSet<String>, claimed: &BTreeSet<String>) -> String {
    if !taken.contains(&person.color) {
        return person.color.clone();
    }
    let start = PALETTE.iter().position(|color| *color == person.color).unwrap_or(0);
    let from_here = || PALETTE.iter().cycle().skip(start).take(PALETTE.len());
    let free = |color: &&&str| !taken.contains(**color);
    let unclaimed = from_here().filter(free).find(|color| !claimed.contains(**color));
    unclaimed
        .or_else(|| from_here().find(free))
        .map_or_else(|| person.color.clone(), |color| (*color).to_owned())
}
