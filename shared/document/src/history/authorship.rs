//! Tracks who made each insertion and deletion. An edit is attributed to the sender of the first update that
//! contains it, regardless of the edit's client id.

use std::collections::BTreeMap;

use shared::protocol::state_vector::FIRST_RESERVED_CLIENT;

use crate::update::parser::{BlockKind, Id};
use crate::update::{Update, UpdateLimits};

/// The source of an insertion or a deletion.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EditOrigin {
    /// The edit was made before the updates that are being examined.
    Earlier,
    /// Sent by the author with this index.
    By(usize),
    /// The edit was not found in any of the examined updates. This can happen when a value is overwritten by
    /// a concurrent write.
    Unknown,
}

/// The origin of every edit in a document.
#[derive(Debug, Default)]
pub struct Authorship {
    pub(super) inserted: Spans,
    pub(super) deleted: Spans,
    /// The turn of each insertion, stored wherever it differs from that of the preceding id.
    turns: BTreeMap<Id, usize>,
    /// The current turn and its author. A turn is a series of consecutive updates by one author.
    turn: Option<(usize, EditOrigin)>,
}

/// Non-overlapping runs of edits. Each run is keyed by the id of its first edit and stores its exclusive end
/// clock.
#[derive(Debug, Default)]
pub(super) struct Spans(BTreeMap<Id, (u32, EditOrigin)>);

impl Authorship {
    /// Records the next update with the origins of its insertions and deletions. The first is usually a
    /// complete document, marked [`EditOrigin::Earlier`]. Invalid updates were never applied and are skipped.
    pub fn add(&mut self, update: &[u8], inserted: EditOrigin, deleted: EditOrigin) {
        let Ok(update) = Update::parse(update, UpdateLimits::DOCUMENT) else { return };
        let turn = self.turn.map_or(0, |(turn, author)| turn + usize::from(author != inserted));
        self.turn = Some((turn, inserted));

        for block in update.blocks.iter().filter(|block| block.kind != BlockKind::Skip) {
            // These blocks have no author, because every client creates them on demand.
            let is_nobodys = block.id.client >= FIRST_RESERVED_CLIENT;
            let origin = if is_nobodys { EditOrigin::Earlier } else { inserted };
            let first_new = self.inserted.assign_missing_origin(block.id, block.end(), origin);
            if let Some(id) = first_new.filter(|id| self.turn_at(*id) != turn) {
                self.turns.insert(id, turn);
            }
        }
        for delete in &update.deletes {
            self.deleted.assign_missing_origin(delete.id, delete.end(), deleted);
        }
    }

    /// Returns a number that orders an insertion relative to those of other authors.
    pub(super) fn turn_at(&self, id: Id) -> usize {
        let found = self.turns.range(..=id).next_back().filter(|(first, _)| first.client == id.client);
        found.map_or(0, |(_, turn)| *turn)
    }
}

impl Spans {
    /// Returns an edit's origin, and the clock at which the run of edits with that origin ends.
    pub(super) fn origin_at(&self, id: Id) -> (EditOrigin, u32) {
        match self.0.range(..=id).next_back() {
            Some((first, (end, origin))) if first.client == id.client && id.clock < *end => (*origin, *end),
            _ => {
                let next = self.0.range(id..).next().filter(|(next, _)| next.client == id.client);
                (EditOrigin::Unknown, next.map_or(u32::MAX, |(next, _)| next.clock))
            }
        }
    }

    /// Assigns an origin to each of the given edits that does not already have one. Returns the first such
    /// edit.
    fn assign_missing_origin(&mut self, mut id: Id, end: u32, origin: EditOrigin) -> Option<Id> {
        let mut first_assigned = None;
        while id.clock < end && origin != EditOrigin::Unknown {
            let (known, until) = self.origin_at(id);
            if known == EditOrigin::Unknown {
                first_assigned.get_or_insert(id);
                match self.0.range_mut(..id).next_back() {
                    Some((first, span)) if first.client == id.client && *span == (id.clock, origin) => {
                        span.0 = until.min(end);
                    }
                    _ => _ = self.0.insert(id, (until.min(end), origin)),
                }
            }
            id.clock = until;
        }
        first_assigned
    }
}
