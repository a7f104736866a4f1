//! The authors of insertions and deletions. An edit belongs to the sender of the first update that has it,
//! whatever client id it names.

use std::collections::BTreeMap;

use shared::protocol::state_vector::FIRST_RESERVED_CLIENT;

use crate::update::walk::{BlockKind, Id};
use crate::update::{Bounds, Update};

/// The source of an insertion or a deletion.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    /// It happened before the updates that are looked at.
    Earlier,
    /// The author with this number has sent it.
    By(usize),
    /// It is in none of these updates. For example, it lost against another value that was set at the same
    /// time.
    Unknown,
}

/// The origins of the edits of one document.
#[derive(Debug, Default)]
pub struct Authorship {
    pub(super) inserted: Spans,
    pub(super) deleted: Spans,
}

/// Runs of edits by their first ids, each with the clock after it. They do not overlap.
#[derive(Debug, Default)]
pub(super) struct Spans(BTreeMap<Id, (u32, Origin)>);

impl Authorship {
    /// Records the next update, with the origins of its insertions and its deletions. The first one is
    /// usually a whole document, which is [`Origin::Earlier`]. An update that is not valid was never applied,
    /// and is left out.
    pub fn add(&mut self, update: &[u8], inserted: Origin, deleted: Origin) {
        let Ok(update) = Update::walk(update, Bounds::DOCUMENT) else { return };
        for block in update.blocks.iter().filter(|block| block.kind != BlockKind::Skip) {
            // Every client makes these by itself when it needs them.
            let is_nobodys = block.id.client >= FIRST_RESERVED_CLIENT;
            self.inserted.claim(block.id, block.end(), if is_nobodys { Origin::Earlier } else { inserted });
        }
        update.deletes.iter().for_each(|delete| self.deleted.claim(delete.id, delete.end(), deleted));
    }
}

impl Spans {
    /// Returns the origin of an edit, and the clock up to which the following ones have it too.
    pub(super) fn at(&self, id: Id) -> (Origin, u32) {
        match self.0.range(..=id).next_back() {
            Some((first, (end, origin))) if first.client == id.client && id.clock < *end => (*origin, *end),
            _ => {
                let next = self.0.range(id..).next().filter(|(next, _)| next.client == id.client);
                (Origin::Unknown, next.map_or(u32::MAX, |(next, _)| next.clock))
            }
        }
    }

    /// Gives an origin to those of these edits that have none.
    fn claim(&mut self, mut id: Id, end: u32, origin: Origin) {
        while id.clock < end && origin != Origin::Unknown {
            let (known, until) = self.at(id);
            if known == Origin::Unknown {
                match self.0.range_mut(..id).next_back() {
                    Some((first, span)) if first.client == id.client && *span == (id.clock, origin) => {
                        span.0 = until.min(end);
                    }
                    _ => _ = self.0.insert(id, (until.min(end), origin)),
                }
            }
            id.clock = until;
        }
    }
}
