//! Updates that depend on unknown edits. They are buffered as bytes and no part of them is applied, not even
//! deletions, so an edit is never deleted before it arrives.
//!
//! This is rare with well-behaved clients, because the channel and the log preserve edit order. If a burst
//! does arrive out of order, each update requires only one lookup of its missing edit rather than a scan of
//! all pending updates.

use std::collections::BTreeMap;
use std::ops::Bound;

use shared::limits::{PENDING_BYTES_MAX, PENDING_UPDATES_MAX};

use crate::update::parser::Id;

#[derive(Debug, Default)]
pub(super) struct PendingUpdates {
    /// Pending updates, keyed by missing edit.
    waiting: BTreeMap<Id, Vec<Vec<u8>>>,
    updates: usize,
    bytes: usize,
}

impl PendingUpdates {
    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(super) fn len(&self) -> usize {
        self.updates
    }

    /// Buffers an update until its missing edit arrives. Returns false if the buffer is full, in which case
    /// the update is dropped and its author must resync.
    pub(super) fn push(&mut self, missing: Id, update: &[u8]) -> bool {
        if self.waiting.get(&missing).is_some_and(|same| same.iter().any(|waiting| waiting == update)) {
            return true;
        }
        let room = self.updates < PENDING_UPDATES_MAX && self.bytes + update.len() <= PENDING_BYTES_MAX;
        room && self.force_push(missing, update)
    }

    /// Buffers an update regardless of the limit.
    pub(super) fn force_push(&mut self, missing: Id, update: &[u8]) -> bool {
        let same = self.waiting.entry(missing).or_default();
        if !same.iter().take(PENDING_UPDATES_MAX).any(|waiting| waiting == update) {
            self.updates += 1;
            self.bytes += update.len();
            same.push(update.to_vec());
        }
        true
    }

    /// Removes and returns an update whose missing edit has arrived. The edits received from a client have no
    /// gaps, so only the first missing edit of each client needs to be checked.
    pub(super) fn take_ready(&mut self, is_known: impl Fn(Id) -> bool) -> Option<Vec<u8>> {
        let mut after = Bound::Unbounded;
        let ready = loop {
            let (&id, _) = self.waiting.range((after, Bound::Unbounded)).next()?;
            if is_known(id) {
                break id;
            }
            after = Bound::Excluded(Id { clock: u32::MAX, ..id });
        };
        let same = self.waiting.get_mut(&ready)?;
        let update = same.pop()?;
        if same.is_empty() {
            self.waiting.remove(&ready);
        }
        self.updates -= 1;
        self.bytes -= update.len();
        Some(update)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &[u8]> {
        self.waiting.values().flatten().map(|update| &update[..])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(client: u64, clock: u32) -> Id {
        Id { client, clock }
    }

    #[test]
    fn ready_update_is_not_blocked_by_earlier_pending_updates() {
        let mut pending = PendingUpdates::default();
        for (client, clock) in [(1, 5), (2, 9), (2, 3), (2, 3), (3, u32::MAX)] {
            assert!(pending.push(id(client, clock), &[client as u8, clock as u8]));
        }
        assert_eq!((pending.len(), pending.iter().count()), (4, 4), "duplicates should be stored only once");
        let known = |id: Id| id.client == 2 && id.clock < 5;
        assert_eq!(pending.take_ready(known), Some(vec![2, 3]));
        assert_eq!(pending.take_ready(known), None);
        let mut rest = 0;
        while pending.take_ready(|_| true).is_some() {
            rest += 1;
        }
        assert!(rest == 3 && pending.is_empty() && pending.bytes == 0 && pending.updates == 0);
    }

    #[test]
    fn rejects_updates_beyond_capacity() {
        let mut pending = PendingUpdates::default();
        for clock in 0..PENDING_UPDATES_MAX as u32 {
            assert!(pending.push(id(1, clock), &clock.to_le_bytes()));
        }
        assert!(!pending.push(id(1, u32::MAX), b"one more"));
        assert!(
            pending.push(id(1, 0), &0u32.to_le_bytes()),
            "an update that is already pending should be accepted"
        );
    }
}
