//! The weave of a merge: every character that either user has, in the order of the merged text.

use shared::protocol::StateVector;

use crate::DocumentKind;
use crate::guard::Lists;
use crate::roots::CONTENT;
use crate::update::Update;
use crate::update::content::ItemContent;
use crate::update::parser::{BlockKind, Id, Parent};

/// The indexes of the local user and of the other users.
pub(super) const MINE: usize = 0;
pub(super) const THEIRS: usize = 1;

/// The edits on both sides of a merge.
#[derive(Debug)]
pub(super) struct MergeSides {
    /// The insertions and deletions that the local user had before the merge.
    pub(super) known: StateVector,
    pub(super) deleted: IdSet,
    pub(super) my_insertions: IdSet,
    pub(super) my_deletions: IdSet,
    /// After a reconnect, this includes all earlier deletions.
    pub(super) their_deletions: IdSet,
}

/// A character of the weave.
#[derive(Debug, Clone, Copy)]
pub(super) struct Character {
    pub(super) id: Id,
    /// `None` if the character was deleted and then discarded.
    pub(super) value: Option<char>,
    /// True if both users had the character before their edits.
    pub(super) is_base: bool,
    /// Whether each side has the character after its edits.
    pub(super) is_in: [bool; 2],
}

impl Character {
    pub(super) fn is_unchanged(&self) -> bool {
        self.is_base && self.is_in == [true; 2]
    }

    pub(super) fn is_merged(&self) -> bool {
        !self.is_base || self.is_unchanged()
    }

    pub(super) fn is_inserted_by(&self, side: usize) -> bool {
        !self.is_base && self.is_in[side]
    }

    pub(super) fn is_deleted_by(&self, side: usize) -> bool {
        self.is_base && !self.is_in[side]
    }
}

/// Reads the weave from a merged document. Returns `None` unless the text is plain.
pub(super) fn read(state: &[u8], sides: &MergeSides) -> Option<Vec<Character>> {
    let lists = Lists::read(DocumentKind::Text, state).ok()?;
    let items = lists.items();
    let mut weave = Vec::new();
    for block in items.all(Parent::Root(CONTENT), None) {
        let mut id = block.id;
        let mut push = |value: Option<char>| {
            weave.extend(sides.classify(id, value, items.is_deleted(id)));
            id.clock += value.map_or(1, char::len_utf16) as u32;
        };
        match block.kind {
            BlockKind::Item { content: ItemContent::Text, .. } => {
                let text = Update::content(block, state).1.text().ok()?;
                text.chars().for_each(|character| push(Some(character)));
            }
            BlockKind::Item { content: ItemContent::Deleted, .. } => {
                let was_deleted = sides.deleted.covers(block.id, block.len);
                if !was_deleted || sides.my_deletions.overlaps(block.id, block.len) {
                    (0..block.len).for_each(|_| push(None));
                }
            }
            _ => return None,
        }
    }
    Some(weave)
}

impl MergeSides {
    /// Returns `None` for a character that is in no version.
    fn classify(&self, id: Id, value: Option<char>, is_deleted: bool) -> Option<Character> {
        let character = |is_base, is_in| Some(Character { id, value, is_base, is_in });
        if id.clock >= self.known.clock(id.client) {
            return if is_deleted { None } else { character(false, [false, true]) };
        }

        let is_mine = self.my_insertions.contains(id);
        let is_theirs = !is_deleted || !self.their_deletions.contains(id);
        if self.deleted.contains(id) {
            let was_base = self.my_deletions.contains(id) && !is_mine;
            return if was_base { character(true, [false, is_theirs]) } else { None };
        }
        // A user who has deleted a local insertion has seen it after all.
        if is_mine && !is_deleted {
            character(false, [true, false])
        } else {
            character(true, [true, !is_deleted])
        }
    }
}

/// A set of edits, as sorted ranges that do not touch.
#[derive(Debug, Default)]
pub(super) struct IdSet(Vec<(Id, u32)>);

impl IdSet {
    /// Each range is given by its first edit and its length.
    pub(super) fn new(ranges: impl IntoIterator<Item = (Id, u32)>) -> IdSet {
        let mut set = IdSet::default();
        set.extend(ranges);
        set
    }

    pub(super) fn extend(&mut self, ranges: impl IntoIterator<Item = (Id, u32)>) {
        self.0.extend(ranges.into_iter().map(|(id, len)| (id, id.clock.saturating_add(len))));
        self.0.sort();
        self.0.dedup_by(|(next, next_end), (kept, end)| {
            let is_joined = next.client == kept.client && next.clock <= *end;
            if is_joined {
                *end = (*end).max(*next_end);
            }
            is_joined
        });
    }

    pub(super) fn overlaps(&self, id: Id, len: u32) -> bool {
        self.first_ending_after(id).is_some_and(|(start, _)| start < id.clock.saturating_add(len))
    }

    fn covers(&self, id: Id, len: u32) -> bool {
        self.first_ending_after(id).is_some_and(|(start, end)| start <= id.clock && id.clock + len <= end)
    }

    fn contains(&self, id: Id) -> bool {
        self.covers(id, 1)
    }

    /// Returns the clocks of the client's first range that ends after an edit.
    fn first_ending_after(&self, id: Id) -> Option<(u32, u32)> {
        let index = self.0.partition_point(|(start, end)| (start.client, *end) <= (id.client, id.clock));
        let (start, end) = self.0.get(index)?;
        (start.client == id.client).then_some((start.clock, *end))
    }
}
