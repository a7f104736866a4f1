//! Full sync of a range that only sends the slots that differ. It is used when the log of the range does not
//! reach back far enough.
//!
//! The replica first sends a digest of each slot of the range. It does not change a slot until the slot
//! comes, because it takes no records of this range yet. The primary compares one slot at a time: under the
//! lock of the slot, it computes its own digest and reads the end of the log (the cut). If both digests are
//! equal, both sides hold what the log did before the cut, and writes go on. It does not matter how the
//! replica got its data: its log may have another author, or an earlier sync may have been interrupted.

use persistence::Store;
use rustidocs_runtime::task::yield_now;
use shared::slot::Slot;

use super::digests::{BYTES_MAX, KEYS_MAX, Portion, sum};
use super::frame::{RangeDigests, SlotDigest};
use crate::keyspace::Keyspace;
use crate::keyspace::entry::Entry;

/// The amount of data that was digested since other tasks last ran.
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

    /// True if other tasks should run now. The count then begins again.
    pub(super) fn is_spent(&mut self) -> bool {
        let spent = self.keys >= KEYS_MAX || self.bytes >= BYTES_MAX;
        if spent {
            *self = ScanBudget::default();
        }
        spent
    }
}

/// Digests of all slots that this replica holds of a range. Large slots are digested in portions, because
/// nothing changes them meanwhile.
pub(super) async fn range_digests(keyspace: &Keyspace, range: usize) -> RangeDigests {
    let (mut slots, mut budget) = (Vec::new(), ScanBudget::default());
    for slot in Slot::of_range(range) {
        let (mut slot_digest, mut from) = (SlotDigest::default(), Some(0));
        while let Some(place) = from {
            let portion = Portion::of(&keyspace.lock(slot.partition()), slot, place);
            slot_digest.held = portion.held as u64;
            slot_digest.digest = slot_digest.digest.wrapping_add(portion.digest);
            budget.spend(portion.keys, portion.bytes);
            from = portion.next;
            if budget.is_spent() {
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

/// Compares a slot with the replica's digest. If they are equal, returns the end of the log of the slot's
/// range. The lock is held no longer than for a dump.
pub(super) fn same(
    keyspace: &Keyspace,
    store: &Store,
    slot: Slot,
    theirs: SlotDigest,
    budget: &mut ScanBudget,
) -> Option<u64> {
    let partition = keyspace.lock(slot.partition());
    let table = partition.table(slot);
    #[cfg(feature = "sim")]
    if rustidocs_runtime::sim::strikes("slots-taken-for-equal") {
        return Some(store.cut(slot));
    }
    let _globals = keyspace.globals.lock_with(slot);
    let globals = keyspace.globals.digest(slot);
    if table.len() as u64 + u64::from(globals.is_some()) != theirs.held {
        return None;
    }
    budget.spend(table.len(), table.iter().map(Entry::memory).sum());
    (sum(table.iter()).wrapping_add(globals.unwrap_or(0)) == theirs.digest).then(|| store.cut(slot))
}
