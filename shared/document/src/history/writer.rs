//! Writes an update with copies of pieces, and with deletions. The bytes of their content stay as they are.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use shared::protocol::lib0::{write_byte_string, write_number};
use shared::protocol::state_vector::ClientId;

use super::{Piece, Trace};
use crate::update::content::{HAS_KEY, HAS_ORIGIN, HAS_RIGHT_ORIGIN};
use crate::update::walk::{Id, Parent};

/// An update of one client.
#[derive(PartialEq)]
pub(super) struct Writer {
    first: Id,
    next: Id,
    items: u64,
    bytes: Vec<u8>,
    deleted: BTreeMap<ClientId, BTreeSet<(u32, u32)>>,
}

/// A place in a list: the children of a type, or the values of one of its keys.
#[derive(Clone, Copy)]
pub(super) struct Place<'a> {
    pub(super) parent: Parent<'a>,
    pub(super) key: Option<&'a str>,
    /// The edits on both sides of it.
    pub(super) between: (Option<Id>, Option<Id>),
}

impl Writer {
    pub(super) fn new(first: Id) -> Writer {
        Writer { first, next: first, items: 0, bytes: Vec::new(), deleted: BTreeMap::new() }
    }

    pub(super) fn delete(&mut self, piece: &Piece) {
        self.deleted.entry(piece.id.client).or_default().insert((piece.id.clock, piece.len));
    }

    /// Copies pieces to a place. Of each list that is nested in them, it copies what `choose` returns.
    pub(super) fn copy<'a>(
        &mut self,
        trace: &Trace<'_, 'a>,
        pieces: Vec<Piece>,
        place: Place<'a>,
        choose: impl Fn(&Piece, Option<&'a str>) -> Vec<Piece>,
    ) {
        // Types may be nested deeply, so this does not recurse.
        let mut lists = VecDeque::from([(pieces, place)]);
        while let Some((pieces, mut place)) = lists.pop_front() {
            for piece in pieces {
                let parent = Parent::Type(self.next);
                for key in piece.as_type().into_iter().flat_map(|of| trace.keys(of).map(Some).chain([None])) {
                    lists.push_back((choose(&piece, key), Place { parent, key, between: (None, None) }));
                }
                place.between.0 = Some(self.item(&piece, place));
            }
        }
    }

    pub(super) fn finish(self) -> Vec<u8> {
        let mut out = vec![u8::from(self.items > 0)];
        if self.items > 0 {
            numbers(&mut out, [self.items, self.first.client, self.first.clock.into()]);
            out.extend(self.bytes);
        }
        numbers(&mut out, [self.deleted.len() as u64]);
        for (client, ranges) in self.deleted {
            numbers(&mut out, [client, ranges.len() as u64]);
            numbers(&mut out, ranges.into_iter().flat_map(<[u32; 2]>::from).map(u64::from));
        }
        out
    }

    /// Writes one item. Returns the id of its last edit.
    fn item(&mut self, piece: &Piece, Place { parent, key, between: (left, right) }: Place<'_>) -> Id {
        let ((kind, content), out) = (&piece.encoded, &mut self.bytes);
        let flags =
            [(left.is_some(), HAS_ORIGIN), (right.is_some(), HAS_RIGHT_ORIGIN), (key.is_some(), HAS_KEY)];
        out.push(flags.iter().filter(|(is_set, _)| *is_set).fold(*kind, |info, (_, flag)| info | flag));
        numbers(out, left.into_iter().chain(right).flat_map(|id| [id.client, id.clock.into()]));
        if left.is_none() && right.is_none() {
            match parent {
                Parent::Type(id) => numbers(out, [0, id.client, id.clock.into()]),
                Parent::Root(name) => {
                    numbers(out, [1]);
                    write_byte_string(out, name.as_bytes());
                }
                Parent::Neighbours => {}
            }
            key.iter().for_each(|key| write_byte_string(out, key.as_bytes()));
        }
        out.extend_from_slice(content);
        (self.items, self.next.clock) = (self.items + 1, self.next.clock.saturating_add(piece.len));
        Id { clock: self.next.clock - 1, ..self.next }
    }
}

fn numbers(out: &mut Vec<u8>, numbers: impl IntoIterator<Item = u64>) {
    numbers.into_iter().for_each(|number| write_number(out, number));
}
