//! Local edits that are not *saved* yet.

use std::collections::VecDeque;

use bytes::Bytes;

use super::limits::{PENDING_ENTRIES_MAX, PENDING_MERGE_BYTES_MAX};

/// One local edit, or several merged into one update.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LocalEdit {
    /// Sequence number of the first edit in the update. Numbering starts at 1.
    pub first: u64,
    /// Sequence number of the last edit in the update.
    pub last: u64,
    /// One Yjs v1 update.
    pub update: Bytes,
}

/// The queue of edits that are not *saved* yet, oldest first.
///
/// The number of entries is bounded, because the many small edits that accumulate while offline are merged
/// into a few larger ones. The total size is bounded too, because the room rejects new edits once it reaches
/// [`super::limits::PENDING_BYTES_MAX`].
#[derive(Debug, Default)]
pub struct PendingEdits {
    edits: VecDeque<LocalEdit>,
    last: u64,
    bytes: usize,
}

impl PendingEdits {
    /// Adds an edit and assigns it a sequence number.
    pub fn push(&mut self, update: Bytes) -> &LocalEdit {
        if self.edits.len() >= PENDING_ENTRIES_MAX {
            self.merge();
        }
        self.last += 1;
        self.bytes += update.len();
        self.edits.push_back(LocalEdit { first: self.last, last: self.last, update });
        &self.edits[self.edits.len() - 1]
    }

    /// Removes all edits up to the given sequence number. A merged entry is only removed as a whole. Returns
    /// true if any edits were removed.
    pub fn mark_saved_through(&mut self, number: u64) -> bool {
        let before = self.edits.len();
        while let Some(edit) = self.edits.front().filter(|edit| edit.last <= number) {
            self.bytes -= edit.update.len();
            self.edits.pop_front();
        }
        self.edits.len() != before
    }

    /// The edits, oldest first.
    pub fn iter(&self) -> impl Iterator<Item = &LocalEdit> {
        self.edits.iter()
    }

    /// Returns the edits after the given sequence number.
    pub fn edits_after(&self, number: u64) -> impl Iterator<Item = &LocalEdit> {
        let start = self.edits.partition_point(|edit| edit.last <= number);
        self.edits.range(start..)
    }

    /// The number of unsaved edits, counting merged edits individually.
    pub fn edit_count(&self) -> u64 {
        self.edits.iter().map(|edit| edit.last - edit.first + 1).sum()
    }

    /// Total size of all updates, in bytes.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns true if everything is saved.
    pub fn is_empty(&self) -> bool {
        self.edits.is_empty()
    }

    /// Merges adjacent edits into updates of at most [`PENDING_MERGE_BYTES_MAX`] bytes. Updates that cannot
    /// be merged are left unchanged.
    pub fn merge(&mut self) {
        let mut merged: VecDeque<LocalEdit> = VecDeque::new();
        let mut group: Vec<LocalEdit> = Vec::new();
        let mut group_bytes = 0;
        for edit in std::mem::take(&mut self.edits) {
            if !group.is_empty() && group_bytes + edit.update.len() > PENDING_MERGE_BYTES_MAX {
                merge_group(&mut group, &mut merged);
                group_bytes = 0;
            }
            group_bytes += edit.update.len();
            group.push(edit);
        }
        merge_group(&mut group, &mut merged);
        self.bytes = merged.iter().map(|edit| edit.update.len()).sum();
        self.edits = merged;
    }
}

fn merge_group(group: &mut Vec<LocalEdit>, merged: &mut VecDeque<LocalEdit>) {
    let (Some(first), Some(last)) = (group.first(), group.last()) else { return };
    let (first, last) = (first.first, last.last);
    match yrs::merge_updates_v1(group.iter().map(|edit| &edit.update[..])) {
        Ok(update) if group.len() > 1 => {
            merged.push_back(LocalEdit { first, last, update: update.into() });
            group.clear();
        }
        _ => merged.extend(group.drain(..)),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use yrs::updates::decoder::Decode;
    use yrs::{Doc, GetString, ReadTxn, StateVector, Text, Transact, Update};

    use super::*;

    /// The updates produced by typing `n` characters.
    fn typing_updates(n: usize) -> Vec<Bytes> {
        let doc = Doc::with_client_id(7);
        let text = doc.get_or_insert_text("content");
        (0..n)
            .map(|i| {
                let mut txn = doc.transact_mut();
                text.insert(&mut txn, (i / 2) as u32, "x");
                txn.encode_update_v1().into()
            })
            .collect()
    }

    fn text_of<'a>(updates: impl Iterator<Item = &'a Bytes>) -> String {
        let doc = Doc::new();
        let text = doc.get_or_insert_text("content");
        let mut txn = doc.transact_mut();
        for update in updates {
            txn.apply_update(Update::decode_v1(update).unwrap()).unwrap();
        }
        assert!(!txn.state_vector().eq(&StateVector::default()) || text.len(&txn) == 0);
        text.get_string(&txn)
    }

    #[test]
    fn merging_preserves_edits_and_sequence_numbers() {
        let updates = typing_updates(500);
        let mut pending = PendingEdits::default();
        updates.iter().for_each(|update| {
            pending.push(update.clone());
        });
        let before = text_of(pending.iter().map(|edit| &edit.update));
        pending.merge();
        assert_eq!(pending.iter().count(), 1);
        assert_eq!(pending.edit_count(), 500);
        assert_eq!(text_of(pending.iter().map(|edit| &edit.update)), before);
        assert!(!pending.mark_saved_through(499), "a partly acknowledged edit is not saved");
        assert!(pending.mark_saved_through(500));
        assert!(pending.is_empty() && pending.bytes() == 0);
    }

    #[test]
    fn entry_count_is_bounded() {
        let updates = typing_updates(2);
        let mut pending = PendingEdits::default();
        for _ in 0..3 * PENDING_ENTRIES_MAX {
            pending.push(updates[0].clone());
        }
        assert!(pending.iter().count() <= PENDING_ENTRIES_MAX);
        assert_eq!(pending.edit_count(), 3 * PENDING_ENTRIES_MAX as u64);
    }

    proptest! {
        /// Checks the queue against a simple list of sequence numbers. The queue must contain exactly the
        /// edits that follow the last *saved* edit, in order.
        #[test]
        fn only_saved_edits_are_trimmed(steps in prop::collection::vec(prop_oneof![Just(None), (0u64..60).prop_map(Some)], 0..80)) {
            let update = typing_updates(1).remove(0);
            let mut pending = PendingEdits::default();
            let mut model: Vec<u64> = Vec::new();
            for step in steps {
                match step {
                    None => model.push(pending.push(update.clone()).last),
                    Some(through) => {
                        pending.mark_saved_through(through);
                        model.retain(|&number| number > through);
                    }
                }
                prop_assert_eq!(pending.iter().map(|edit| edit.first).collect::<Vec<_>>(), model.clone());
                prop_assert_eq!(pending.edit_count(), model.len() as u64);
                prop_assert_eq!(pending.bytes(), model.len() * update.len());
                prop_assert_eq!(pending.edits_after(20).map(|edit| edit.last).collect::<Vec<_>>(),
                    model.iter().copied().filter(|&n| n > 20).collect::<Vec<_>>());
            }
        }
    }
}
