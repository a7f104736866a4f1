//! A set of slots that is read on every request, and therefore has no lock.

use std::sync::atomic::{AtomicU64, Ordering};

use shared::limits::SLOTS;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

/// One atomic bit per slot. A change of several slots is not atomic as a whole.
#[derive(Debug)]
pub(crate) struct AtomicSlotSet([AtomicU64; SLOTS / 64]);

impl Default for AtomicSlotSet {
    fn default() -> AtomicSlotSet {
        AtomicSlotSet([const { AtomicU64::new(0) }; SLOTS / 64])
    }
}

impl AtomicSlotSet {
    #[inline]
    pub(crate) fn contains(&self, slot: Slot, order: Ordering) -> bool {
        self.0[slot.index() / 64].load(order) & (1 << (slot.index() % 64)) != 0
    }

    pub(crate) fn set(&self, slot: Slot, is_member: bool) {
        let (word, bit) = (&self.0[slot.index() / 64], 1 << (slot.index() % 64));
        if is_member {
            word.fetch_or(bit, Ordering::AcqRel)
        } else {
            word.fetch_and(!bit, Ordering::AcqRel)
        };
    }

    /// Removes all slots that are not in `slots`.
    pub(crate) fn retain(&self, slots: &SlotSet) {
        for (word, bytes) in self.0.iter().zip(slots.to_wire().as_chunks().0) {
            word.fetch_and(u64::from_le_bytes(*bytes), Ordering::AcqRel);
        }
    }

    pub(crate) fn replace(&self, slots: &SlotSet) {
        for (word, bytes) in self.0.iter().zip(slots.to_wire().as_chunks().0) {
            word.store(u64::from_le_bytes(*bytes), Ordering::Release);
        }
    }
}
