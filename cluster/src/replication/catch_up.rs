//! A full range sync that sends only the slots that differ. Used when the range's log does not go back far
//! enough.
//!
//! The replica first sends a digest of each slot in the range. It is not yet applying records for this range,
//! so each slot stays unchanged until the primary sends it. The primary compares one slot at a time: while
//! holding the slot lock, it computes its own digest and reads the log's end offset (`cut`). If the digests
//! match, both nodes reflect the log up to that offset, and writes continue. It does not matter where the
//! replica's data came from: its log may have been written by a different primary, or an earlier sync may
//! have been interrupted.

use persistence::Store;
use rustidocs_runtime::task::yield_now;
use shared::slot::Slot;

use super::digests::{BYTES_MAX, DigestChunk, KEYS_MAX, sum};
use super::frame::{RangeDigests, SlotDigest};
use crate::keyspace::Keyspace;
use crate::keyspace::entry::KeyEntry;

/// Tracks how much data has been hashed since the last yield.
#[derive(Debug, Default)]
pub(super) struct ScanBudget {
    keys: usize,
    bytes: usize,
}

impl ScanBudget {
    fn spend(&mut self, keys: usize, bytes: usize) {
        self.keys += keys;
        self.bytes += bytes;
    }

    /// Returns true if it is time to yield, in which case the count is reset.
    pub(super) fn should_yield(&mut self) -> bool {
        let spent = self.keys >= KEYS_MAX || self.bytes >= BYTES_MAX;
        if spent {
            *self = ScanBudget::default();
        }
        spent
    }
}

/// Computes digests for this replica's slots in a range. Large slots can be hashed in chunks because nothing
/// modifies them concurrently.
pub(super) async fn range_digests(keyspace: &Keyspace, range: usize) -> RangeDigests {
    let (mut slots, mut budget) = (Vec::new(), ScanBudget::default());
    for slot in Slot::in_range(range) {
        let (mut slot_digest, mut from) = (SlotDigest::default(), Some(0));
        while let Some(place) = from {
            let portion = DigestChunk::compute(&keyspace.lock(slot.partition()), slot, place);
            slot_digest.held = portion.held as u64;
            slot_digest.digest = slot_digest.digest.wrapping_add(portion.digest);
            budget.spend(portion.keys, portion.bytes);
            from = portion.next;
            if budget.should_yield() {
                yield_now().await;
            }
        }
        if let Some(globals) = keyspace.globals.digest(slot) {
            slot_digest.held += 1;
            slot_digest.digest = slot_digest.digest.wrapping_add(globals);
        }
        if slot_digest.held > 0 {
            slots.push((slot, slot_digest));
        }
    }
    RangeDigests { range, slots }
}

/// Compares a slot with the replica's digest. If they match, returns the end offset of the range's log. The
/// lock is held for no longer than it would take to dump the slot.
pub(super) fn end_offset_if_digest_matches(
    keyspace: &Keyspace,
    store: &Store,
    slot: Slot,
    theirs: SlotDigest,
    budget: &mut ScanBudget,
) -> Option<u64> {
    let partition = keyspace.lock(slot.partition());
    let table = partition.table(slot);
    #[cfg(feature = "sim")]
    if rustidocs_runtime::sim::trigger_bug("slots-taken-for-equal") {
        return Some(store.cutoff_offset(slot));
    }
    let _globals = keyspace.globals.lock_for_slot(slot);
    let globals = keyspace.globals.digest(slot);
    if table.len() as u64 + u64::from(globals.is_some()) != theirs.held {
        return None;
    }
    budget.spend(table.len(), table.iter().map(KeyEntry::memory).sum());
    (sum(table.iter()).wrapping_add(globals.unwrap_or(0)) == theirs.digest).then(|| store.cutoff_offset(slot))
}
