//! A different colour for everybody in a document.
//!
//! Each person names a colour in their awareness state. The default colour depends on the name, so two
//! people may have the same one. No messages are needed to solve that. Windows and pages give out colours by
//! the same rule, so all that show the same people show the same colours.

use std::collections::{BTreeMap, BTreeSet};

use shared::protocol::state_vector::ClientId;

use super::person::{PALETTE, Person};

/// Gives each of these people a colour that nobody else has, while the palette has a free one. If several
/// people want one colour, the smallest client id keeps it. Windows of one person (same name and colour) keep
/// the same colour.
pub fn tell_apart(mut people: Vec<(ClientId, &mut Person)>) {
    people.sort_by_key(|(client, _)| *client);
    let said: BTreeSet<String> = people.iter().map(|(_, person)| person.color.clone()).collect();
    let mut given: BTreeMap<Person, String> = BTreeMap::new();
    let mut taken: BTreeSet<String> = BTreeSet::new();
    for (_, person) in people {
        let color = given.get(person).cloned().unwrap_or_else(|| color_for(person, &taken, &said));
        taken.insert(color.clone());
        given.insert(person.clone(), color.clone());
        person.color = color;
    }
}

/// The colour that the person wants, or the next free colour of the palette. Colours that nobody wants come
/// first, so that nobody else has to change.
fn color_for(person: &Person, taken: &BTreeSet<String>, said: &BTreeSet<String>) -> String {
    if !taken.contains(&person.color) {
        return person.color.clone();
    }
    let start = PALETTE.iter().position(|color| *color == person.color).unwrap_or(0);
    let from_here = || PALETTE.iter().cycle().skip(start).take(PALETTE.len());
    let free = |color: &&&str| !taken.contains(**color);
    let unsaid = from_here().filter(free).find(|color| !said.contains(**color));
    unsaid
        .or_else(|| from_here().find(free))
        .map_or_else(|| person.color.clone(), |color| (*color).to_owned())
}
