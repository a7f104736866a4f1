//! The weight of an update: an estimate of the memory that it takes in a
//! [`Document`](crate::Document).
//!
//! Bytes alone say little. A million letters take a megabyte if they were pasted at once, and three hundred
//! if each is a block of its own. With such a text and its copy for a save, a service had 692 MB resident.

use super::content::Content;
use super::walk::{Block, BlockKind, Id};

/// Weight of a block without its content: the item of the merge engine, and the guard's record of it.
pub const BLOCK_BYTES: usize = 300;

/// Weight of a block that arises by a split. Its header has two ids and a length, at most 32 bytes.
const SPLIT_BYTES: usize = BLOCK_BYTES + 32 * BYTES_PER_BYTE;

/// Weight of a plain value in a block, without its letters.
const VALUE_BYTES: usize = 48;

/// Weight of a byte of the encoding. It is in the document, and a save makes three copies of it.
const BYTES_PER_BYTE: usize = 4;

/// The weight of an update. All fields are bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Weight {
    /// Weight of its own blocks. For a whole document, this is the weight of the document.
    pub own: usize,
    /// Highest weight of the blocks that arise when its insertions split those of a document.
    pub splits_by_insertions: usize,
    /// The same for its deletions.
    pub splits_by_deletions: usize,
}

impl Weight {
    /// Returns the most by which a document becomes heavier through the update.
    pub fn growth(&self) -> usize {
        self.own + self.splits_by_insertions + self.splits_by_deletions
    }

    pub(super) fn of_bytes(bytes: usize) -> Weight {
        Weight { own: bytes * BYTES_PER_BYTE, ..Weight::default() }
    }

    /// Adds a block with this many values. `previous` is the start of its client's block before it.
    pub(super) fn add_block(&mut self, block: &Block<'_>, values: usize, previous: Option<Id>) {
        self.own += BLOCK_BYTES + values * VALUE_BYTES;
        let BlockKind::Item { origin, right_origin, content, .. } = block.kind else { return };
        if matches!(content, Content::Type(_) | Content::Subdocument) {
            self.own += BLOCK_BYTES;
        }
        // Nothing is split behind the author's last edit, or before the start of a block.
        let is_last_edit = |id: Id| id.client == block.id.client && id.clock + 1 == block.id.clock;
        let splits = usize::from(origin.is_some_and(|origin| !is_last_edit(origin)))
            + usize::from(right_origin.is_some() && right_origin != previous);
        self.splits_by_insertions += splits * SPLIT_BYTES;
    }

    /// Adds a range of deleted edits. It may begin and end inside a block.
    pub(super) fn add_deletion(&mut self) {
        self.splits_by_deletions += 2 * SPLIT_BYTES;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::Update;
    use super::*;
    use crate::TextDocument;

    fn weigh(update: &[u8]) -> Weight {
        Update::measure(update).unwrap().0
    }

    #[test]
    fn letters_that_are_blocks_of_their_own_weigh_far_more_than_pasted_ones() {
        let [mut pasted, mut scattered] = [1, 2].map(|client| TextDocument::new(client).unwrap());
        pasted.splice(0, 0, &"x".repeat(1_000), 0).unwrap();
        (0..1_000).for_each(|_| drop(scattered.splice(0, 0, "x", 0).unwrap()));
        let [pasted, scattered] = [pasted, scattered].map(|text| text.document().snapshot().unwrap());
        assert!(weigh(&pasted).growth() < 5_000 && weigh(&scattered).own > 1_000 * BLOCK_BYTES);
        assert_eq!(Update::measure(&scattered).unwrap().1, [(2, 1_000)].into_iter().collect());
    }

    proptest! {
        #[test]
        fn no_edit_makes_a_document_heavier_than_its_growth(
            splices in proptest::collection::vec((0..40_usize, 0..4_usize, "[ab]{0,6}"), 1..30),
        ) {
            let mut text = TextDocument::new(1 << 52).unwrap();
            let mut before = weigh(&text.document().snapshot().unwrap()).own;
            for (at, deleted, inserted) in splices {
                let Some(update) = text.splice(at, deleted, &inserted, 0).unwrap() else { continue };
                let after = weigh(&text.document().snapshot().unwrap()).own;
                prop_assert!(after <= before + weigh(&update).growth());
                before = after;
            }
        }
    }
}
