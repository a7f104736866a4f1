//! Edits from a room's clients that depend on edits which the room does not have.
//!
//! They cannot be validated yet, so they are neither logged nor relayed, and never count as saved. They stay
//! in memory, even if their sender leaves, until their dependencies arrive or the room closes.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use bytes::Bytes;
use rustidocs_document::update::parser::Id;
use shared::limits::PENDING_UPDATES_MAX;
use shared::protocol::state_vector::ClientId;

use super::participants::ParticipantId;

/// Maximum total size of a room's held edits, in bytes.
pub const HELD_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Maximum number of dependencies that a room's held edits wait for. Each edit waits for at least one.
pub const HELD_DEPENDENCIES_MAX: usize = PENDING_UPDATES_MAX;

/// The client that sent an update, as it was at that time.
#[derive(Debug, Clone)]
pub struct Sender {
    /// The connection, which may have closed since.
    pub participant: ParticipantId,
    /// The author as JSON. May be empty.
    pub author: Bytes,
    /// True if the author uses a share link.
    pub is_guest: bool,
}

/// An update that is waiting for its dependencies.
#[derive(Debug)]
pub struct HeldEdit {
    /// One Yjs v1 update.
    pub update: Bytes,
    /// The edits that it waits for. It is retried once any of them arrives.
    pub missing: Vec<Id>,
    /// Its sender.
    pub sender: Sender,
    /// True if it must not be applied in parts.
    pub is_atomic: bool,
}

/// Result of holding an edit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HoldOutcome {
    /// The edit is held.
    Held,
    /// The same update was already held.
    Duplicate,
    /// A limit was reached, so the oldest edits were dropped, or this one if it exceeds a limit on its own.
    Overflow,
}

/// A room's held edits.
#[derive(Debug, Default)]
pub struct HeldEdits {
    /// The edits by sequence number, oldest first.
    edits: BTreeMap<u64, HeldEdit>,
    /// Each missing edit, with the sequence number of an edit that waits for it.
    dependencies: BTreeSet<(Id, u64)>,
    bytes: usize,
    last_number: u64,
}

impl HeldEdits {
    /// Holds an edit. The oldest edits are evicted first: their dependencies are the least likely to arrive.
    pub fn hold(&mut self, edit: HeldEdit) -> HoldOutcome {
        if self.contains(&edit) {
            return HoldOutcome::Duplicate;
        }
        if edit.update.len() > HELD_BYTES_MAX || edit.missing.len() > HELD_DEPENDENCIES_MAX {
            return HoldOutcome::Overflow;
        }

        self.last_number += 1;
        let number = self.last_number;
        self.bytes += edit.update.len();
        self.dependencies.extend(edit.missing.iter().map(|id| (*id, number)));
        self.edits.insert(number, edit);

        let mut outcome = HoldOutcome::Held;
        while (self.bytes > HELD_BYTES_MAX || self.dependencies.len() > HELD_DEPENDENCIES_MAX)
            && let Some((&oldest, _)) = self.edits.first_key_value()
        {
            self.remove(oldest);
            outcome = HoldOutcome::Overflow;
        }
        outcome
    }

    /// Removes and returns an edit for which a dependency has arrived. `known` returns the document's clock
    /// for a client. Clocks have no gaps, so only the first missing edit of each client is checked.
    pub fn take_ready(&mut self, known: impl Fn(ClientId) -> u32) -> Option<HeldEdit> {
        let mut after = Bound::Unbounded;
        loop {
            let &(id, number) = self.dependencies.range((after, Bound::Unbounded)).next()?;
            if id.clock < known(id.client) {
                return self.remove(number);
            }
            after = Bound::Excluded((Id { clock: u32::MAX, ..id }, u64::MAX));
        }
    }

    fn contains(&self, edit: &HeldEdit) -> bool {
        let Some(&first) = edit.missing.first() else { return false };
        let mut candidates = self.dependencies.range((first, 0)..=(first, u64::MAX));
        candidates.any(|(_, number)| self.edits.get(number).is_some_and(|held| held.update == edit.update))
    }

    fn remove(&mut self, number: u64) -> Option<HeldEdit> {
        let edit = self.edits.remove(&number)?;
        self.bytes -= edit.update.len();
        for id in &edit.missing {
            self.dependencies.remove(&(*id, number));
        }
        Some(edit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn edit(update: Vec<u8>, missing: &[(ClientId, u32)]) -> HeldEdit {
        HeldEdit {
            update: update.into(),
            missing: missing.iter().map(|&(client, clock)| Id { client, clock }).collect(),
            sender: Sender { participant: ParticipantId(1), author: Bytes::new(), is_guest: false },
            is_atomic: false,
        }
    }

    #[test]
    fn edit_is_held_once_and_released_by_any_of_its_dependencies() {
        let mut held = HeldEdits::default();
        assert_eq!(held.hold(edit(vec![1], &[(1, 5), (2, 3)])), HoldOutcome::Held);
        assert_eq!(held.hold(edit(vec![1], &[(1, 5), (2, 3)])), HoldOutcome::Duplicate);
        assert!(held.take_ready(|_| 3).is_none());
        assert_eq!(held.take_ready(|_| 4).unwrap().update, [1][..]);
        assert!(held.dependencies.is_empty() && held.bytes == 0);
    }

    #[test]
    fn oldest_edits_are_dropped_at_either_limit() {
        let mut held = HeldEdits::default();
        held.hold(edit(vec![1; HELD_BYTES_MAX], &[(1, 0)]));
        assert_eq!(held.hold(edit(vec![2], &[(1, 1)])), HoldOutcome::Overflow);
        assert_eq!(held.hold(edit(vec![3; HELD_BYTES_MAX + 1], &[(1, 0)])), HoldOutcome::Overflow);
        assert_eq!((held.edits.len(), held.bytes), (1, 1));

        let many: Vec<_> = (0..HELD_DEPENDENCIES_MAX as u64).map(|client| (client, 7)).collect();
        assert_eq!(held.hold(edit(vec![4], &many)), HoldOutcome::Overflow);
        assert_eq!(held.take_ready(|_| u32::MAX).unwrap().update, [4][..]);
        assert!(held.edits.is_empty());
    }
}
