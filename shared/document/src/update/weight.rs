//! An update's weight: its estimated memory footprint in a [`Document`](crate::Document).
//!
//! Encoded size is a poor guide. A million characters take one megabyte if pasted at once, but three hundred
//! if each is its own block. With such a document plus its copy for saving, a service had 692 MB resident.

use super::content::ItemContent;
use super::parser::{BlockKind, Id, UpdateBlock};

/// Weight of a block excluding content: the merge engine's item plus the guard's record.
pub const BLOCK_BYTES: usize = 300;

/// Weight of a block created by a split. Its header has two ids and a length, at most 32 bytes.
const SPLIT_BYTES: usize = BLOCK_BYTES + 32 * BYTES_PER_BYTE;

/// Weight of a plain value in a block, excluding its text.
const VALUE_BYTES: usize = 48;

/// Weight per encoded byte: one copy in the document, plus three during a save.
const BYTES_PER_BYTE: usize = 4;

/// The weight of an update. All fields are in bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Weight {
    /// Weight of its own blocks. For a complete document, this is the document's weight.
    pub own: usize,
    /// Maximum weight of the blocks created when its insertions split existing ones.
    pub splits_by_insertions: usize,
    /// Likewise for its deletions.
    pub splits_by_deletions: usize,
}

impl Weight {
    /// Returns the maximum weight the update can add to a document.
    pub fn growth(&self) -> usize {
        self.own + self.splits_by_insertions + self.splits_by_deletions
    }

    pub(super) fn from_encoded_len(bytes: usize) -> Weight {
        Weight { own: bytes * BYTES_PER_BYTE, ..Weight::default() }
    }

    /// Adds a block with this many values. `previous` is the start of the same client's previous block.
    pub(super) fn add_block(&mut self, block: &UpdateBlock<'_>, values: usize, previous: Option<Id>) {
        self.own += BLOCK_BYTES + values * VALUE_BYTES;
        let BlockKind::Item { origin, right_origin, content, .. } = block.kind else { return };
        if matches!(content, ItemContent::Type(_) | ItemContent::Subdocument) {
            self.own += BLOCK_BYTES;
        }
        // Inserting after the author's last edit or before the start of a block causes no split.
        let is_last_edit = |id: Id| id.client == block.id.client && id.clock + 1 == block.id.clock;
        let splits = usize::from(origin.is_some_and(|origin| !is_last_edit(origin)))
            + usize::from(right_origin.is_some() && right_origin != previous);
        self.splits_by_insertions += splits * SPLIT_BYTES;
    }

    /// Adds a deleted range, which can start and end mid-block.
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
    fn single_character_blocks_weigh_far_more_than_pasted_text() {
        let [mut pasted, mut scattered] = [1, 2].map(|client| TextDocument::new(client).unwrap());
        pasted.splice(0, 0, &"x".repeat(1_000), 0).unwrap();
        (0..1_000).for_each(|_| drop(scattered.splice(0, 0, "x", 0).unwrap()));
        let [pasted, scattered] = [pasted, scattered].map(|text| text.document().snapshot().unwrap());
        assert!(weigh(&pasted).growth() < 5_000 && weigh(&scattered).own > 1_000 * BLOCK_BYTES);
        assert_eq!(Update::measure(&scattered).unwrap().1, [(2, 1_000)].into_iter().collect());
    }

    proptest! {
        #[test]
        fn growth_estimate_is_an_upper_bound(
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
