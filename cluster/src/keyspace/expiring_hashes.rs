//! A partition's hashes with expiring fields, ordered by the time of their next expiry check.
//!
//! Each hash with expiring fields has exactly one item in the queue and stores its own scheduled time
//! ([`HashRef::scheduled_at`]), so stale items never accumulate, no matter how often expiries change.

use std::collections::BTreeSet;

use shared::slot::Slot;

use super::alarm::Alarm;
use super::entry::{KeyEntry, NEVER};
use super::key_hasher::KeyHasher;
use super::value::HashRef;

/// A queue of scheduled expiry checks. Each item has a due time in Unix milliseconds, a slot and a key hash.
#[derive(Default)]
pub(super) struct ExpiringHashes(BTreeSet<(u64, Slot, u64)>);

impl ExpiringHashes {
    /// Schedules a check for when the entry's first field expires, but no earlier than `not_before`. Applies
    /// only to entries with expiring fields.
    #[inline]
    pub(super) fn schedule(
        &mut self,
        slot: Slot,
        entry: &mut KeyEntry,
        hasher: KeyHasher,
        not_before: u64,
        alarm: &Alarm,
    ) {
        let Some((old, new)) = entry.reschedule_fields(not_before) else {
            return;
        };
        let hash = hasher.hash(entry.key());
        self.0.remove(&(old, slot, hash));
        if new != NEVER {
            self.0.insert((new, slot, hash));
            alarm.report(new);
        }
    }

    /// Unschedules an entry that is being removed from the partition.
    #[inline]
    pub(super) fn unschedule(&mut self, slot: Slot, entry: &KeyEntry, hasher: KeyHasher) {
        if let Some(time) = entry.as_hash().map(HashRef::scheduled_at).filter(|time| *time != NEVER) {
            self.0.remove(&(time, slot, hasher.hash(entry.key())));
        }
    }

    /// Returns the time of the first check, or [`NEVER`].
    pub(super) fn next_due_ms(&self) -> u64 {
        self.0.first().map_or(NEVER, |(time, ..)| *time)
    }

    /// Pops the first key due before `now_ms`. The caller must reschedule or remove it.
    pub(super) fn pop_due(&mut self, now_ms: u64) -> Option<(Slot, u64)> {
        self.0.first().filter(|(time, ..)| *time < now_ms)?;
        self.0.pop_first().map(|(_, slot, hash)| (slot, hash))
    }
}
