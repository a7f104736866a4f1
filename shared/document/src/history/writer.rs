//! Encodes an update from new items, verbatim copies of existing content, and deletions.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use shared::protocol::lib0::write_byte_string;
use shared::protocol::state_vector::ClientId;

use super::{Trace, TraceSegment};
use crate::update::content::{HAS_KEY, HAS_ORIGIN, HAS_RIGHT_ORIGIN};
use crate::update::parser::{Id, Parent};
use crate::update::write_numbers;

/// Builds a single-client update.
#[derive(PartialEq)]
pub(crate) struct UpdateWriter {
    first: Id,
    next: Id,
    items: u64,
    bytes: Vec<u8>,
    deleted: BTreeMap<ClientId, BTreeSet<(u32, u32)>>,
}

/// A position in a list: a type's children, or the values of one of its keys.
#[derive(Clone, Copy)]
pub(crate) struct ListPosition<'a> {
    pub(crate) parent: Parent<'a>,
    pub(crate) key: Option<&'a str>,
    /// The edits on either side.
    pub(crate) between: (Option<Id>, Option<Id>),
}

impl UpdateWriter {
    pub(crate) fn new(first: Id) -> UpdateWriter {
        UpdateWriter { first, next: first, items: 0, bytes: Vec::new(), deleted: BTreeMap::new() }
    }

    pub(crate) fn delete(&mut self, piece: &TraceSegment) {
        self.delete_range(piece.id, piece.len);
    }

    pub(crate) fn delete_range(&mut self, first: Id, len: u32) {
        self.deleted.entry(first.client).or_default().insert((first.clock, len));
    }

    /// Copies each [`TraceSegment`] to the given position. For each nested list, `choose` selects what to
    /// copy.
    pub(crate) fn copy<'a>(
        &mut self,
        trace: &Trace<'_, 'a>,
        pieces: Vec<TraceSegment>,
        place: ListPosition<'a>,
        choose: impl Fn(&TraceSegment, Option<&'a str>) -> Vec<TraceSegment>,
    ) {
        // Types may be nested deeply, so this does not recurse.
        let mut lists = VecDeque::from([(pieces, place)]);
        while let Some((pieces, mut place)) = lists.pop_front() {
            for piece in pieces {
                let parent = Parent::Type(self.next);
                for key in piece.as_type().into_iter().flat_map(|of| trace.keys(of).map(Some).chain([None])) {
                    let start = ListPosition { parent, key, between: (None, None) };
                    lists.push_back((choose(&piece, key), start));
                }
                place.between.0 =
                    Some(self.write_item((piece.encoded.0, &piece.encoded.1), piece.len, place));
            }
        }
    }

    pub(crate) fn finish(self) -> Vec<u8> {
        let mut out = vec![u8::from(self.items > 0)];
        if self.items > 0 {
            write_numbers(&mut out, [self.items, self.first.client, self.first.clock.into()]);
            out.extend(self.bytes);
        }
        write_numbers(&mut out, [self.deleted.len() as u64]);
        for (client, ranges) in self.deleted {
            write_numbers(&mut out, [client, ranges.len() as u64]);
            write_numbers(&mut out, ranges.into_iter().flat_map(<[u32; 2]>::from).map(u64::from));
        }
        out
    }

    /// Writes one item of `len` edits. Returns the id of its last edit.
    pub(crate) fn write_item(
        &mut self,
        (kind, content): (u8, &[u8]),
        len: u32,
        ListPosition { parent, key, between: (left, right) }: ListPosition<'_>,
    ) -> Id {
        let out = &mut self.bytes;
        let flags =
            [(left.is_some(), HAS_ORIGIN), (right.is_some(), HAS_RIGHT_ORIGIN), (key.is_some(), HAS_KEY)];
        out.push(flags.iter().filter(|(is_set, _)| *is_set).fold(kind, |info, (_, flag)| info | flag));
        write_numbers(out, left.into_iter().chain(right).flat_map(|id| [id.client, id.clock.into()]));
        if left.is_none() && right.is_none() {
            match parent {
                Parent::Type(id) => write_numbers(out, [0, id.client, id.clock.into()]),
                Parent::Root(name) => {
                    write_numbers(out, [1]);
                    write_byte_string(out, name.as_bytes());
                }
                Parent::Neighbours => {}
            }
            key.iter().for_each(|key| write_byte_string(out, key.as_bytes()));
        }
        out.extend_from_slice(content);
        (self.items, self.next.clock) = (self.items + 1, self.next.clock.saturating_add(len));
        Id { clock: self.next.clock - 1, ..self.next }
    }
}
