//! Estimates how much memory an update uses once it is applied to a [`Document`](crate::Document).
//!
//! Encoded size is a poor predictor. A million characters take 1 MB if pasted at once, but 300 MB if each is
//! a separate block. In the latter case, a service holding the document and a copy for saving used 692 MB of
//! resident memory.

use super::content::ItemContent;
use super::parser::{BlockKind, Id, UpdateBlock};

/// Memory overhead per block, excluding content: the merge engine's item plus the guard's bookkeeping.
pub const BLOCK_BYTES: usize = 300;

/// Memory cost of a block created by a split. Its header holds two ids and a length, which take at most 32
/// bytes.
const SPLIT_BYTES: usize = BLOCK_BYTES + 32 * BYTES_PER_BYTE;

/// Memory cost of a plain value in a block, excluding its text.
const VALUE_BYTES: usize = 48;

/// Memory cost per encoded byte: one copy in the document, plus three during a save.
const BYTES_PER_BYTE: usize = 4;

/// The estimated memory usage of an update. All fields are in bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Weight {
    /// Memory used by the update's own blocks. For a complete document, this is the document's total memory
    /// usage.
    pub own: usize,
    /// Maximum additional memory used when the update's insertions split existing blocks.
    pub splits_by_insertions: usize,
    /// Maximum additional memory used when the update's deletions split existing blocks.
    pub splits_by_deletions: usize,
}

impl Weight {
    /// Returns an upper bound on how much the update can increase a document's memory usage.
    pub fn growth(&self) -> usize {
        self.own + self.splits_by_insertions + self.splits_by_deletions
    }

    pub(super) fn from_encoded_len(bytes: usize) -> Weight {
        Weight { own: bytes * BYTES_PER_BYTE, ..Weight::default() }
    }

    /// Adds the memory cost of a block that contains the given number of values. `previous` is the start of
    /// the same client's previous block.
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
    fn fragmented_text_uses_more_memory() {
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
