//! The hashes of a partition that have fields with deadlines, ordered by the time at which they need a visit.
//!
//! Each such hash has exactly one item here, and remembers its time ([`Hash::scheduled`]). So nothing stale
//! stays behind, however often the deadlines change.

use std::collections::BTreeSet;

use shared::slot::Slot;

use super::KeyHasher;
use super::entry::{Entry, NEVER};
#[cfg(doc)]
use super::value::Hash;

/// Times in Unix milliseconds, each with the slot and the hash of a key.
#[derive(Default)]
pub(super) struct ExpiringHashes(BTreeSet<(u64, Slot, u64)>);

impl ExpiringHashes {
    /// Schedules an entry for its earliest field, if it has fields with deadlines. The time is at least
    /// `not_before`.
    #[inline]
    pub(super) fn schedule(&mut self, slot: Slot, entry: &mut Entry, hasher: KeyHasher, not_before: u64) {
        let Some((old, new)) = entry.as_hash_mut().and_then(|hash| hash.reschedule(not_before)) else {
            return;
        };
        let hash = hasher.hash(entry.key());
        self.0.remove(&(old, slot, hash));
        if new != NEVER {
            self.0.insert((new, slot, hash));
        }
    }

    /// Forgets an entry that leaves the partition.
    #[inline]
    pub(super) fn forget(&mut self, slot: Slot, entry: &Entry, hasher: KeyHasher) {
        if let Some(time) = entry.as_hash().map(|hash| hash.scheduled()).filter(|time| *time != NEVER) {
            self.0.remove(&(time, slot, hasher.hash(entry.key())));
        }
    }

    /// Takes out the first key whose time is before `now_ms`. The caller must schedule or remove it.
    pub(super) fn pop_due(&mut self, now_ms: u64) -> Option<(Slot, u64)> {
        self.0.first().filter(|(time, ..)| *time < now_ms)?;
        self.0.pop_first().map(|(_, slot, hash)| (slot, hash))
    }
}
