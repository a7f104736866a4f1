//! The state behind renames that are logged as a link between two slots instead of a copy of the value. See
//! [`crate::log::renames`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use shared::slot::Slot;

use super::entry::KeyEntry;

/// Identifies the two log records of one rename.
pub type LinkId = u64;

/// Tracks which slots depend on the logs of other slots.
#[derive(Default)]
pub struct RenameLinks {
    state: Mutex<State>,
    /// True once replay has postponed a slot. Until then, it does not need the lock.
    has_postponed: AtomicBool,
}

#[derive(Default)]
struct State {
    /// The slots that cannot be recovered from their own records.
    targets: BTreeSet<Slot>,
    /// Number of [`LinkSuspension`]s.
    suspensions: usize,
    /// True if links were logged or replayed since the last call to [`RenameLinks::take_has_new_links`].
    has_new_links: bool,
    /// During replay, the values that have left their old key but not yet reached their new one.
    in_transit: BTreeMap<LinkId, KeyEntry>,
    /// During replay, the slots that are waiting for a value.
    postponed: BTreeMap<Slot, Postponed>,
}

struct Postponed {
    link: LinkId,
    /// The slot's records, starting with the one that needs the value.
    effects: Vec<u8>,
}

/// Prevents new links until it is dropped.
#[must_use = "links are allowed again when this is dropped"]
pub struct LinkSuspension<'l>(&'l RenameLinks);

impl Drop for LinkSuspension<'_> {
    fn drop(&mut self) {
        self.0.state.lock().suspensions -= 1;
    }
}

impl RenameLinks {
    /// Registers a new link to a slot, whose lock must be held. Returns false if links are suspended.
    pub fn try_link(&self, target: Slot) -> bool {
        let mut state = self.state.lock();
        if state.suspensions > 0 {
            return false;
        }
        state.targets.insert(target);
        state.has_new_links = true;
        true
    }

    /// Prevents new links.
    pub fn suspend(&self) -> LinkSuspension<'_> {
        self.state.lock().suspensions += 1;
        LinkSuspension(self)
    }

    /// Returns the slots that cannot be recovered from their own records, in ascending order.
    pub fn targets(&self) -> Vec<Slot> {
        self.state.lock().targets.iter().copied().collect()
    }

    /// Records that the log has a complete copy of a slot, which supersedes its earlier records.
    pub fn mark_materialized(&self, slot: Slot) {
        let mut state = self.state.lock();
        state.targets.remove(&slot);
        state.postponed.remove(&slot);
    }

    /// Returns true if links were logged or replayed since the last call.
    pub fn take_has_new_links(&self) -> bool {
        std::mem::take(&mut self.state.lock().has_new_links)
    }

    /// Replays the first half of a link. `entry` is the removed value, if the key existed.
    pub fn send(&self, link: LinkId, entry: Option<KeyEntry>) {
        let mut state = self.state.lock();
        state.has_new_links = true;
        state.in_transit.extend(entry.map(|entry| (link, entry)));
    }

    /// Replays the second half of a link. If the value has not been sent yet, returns `None` and postpones
    /// the slot's `effects`, which must start with this link's record.
    pub fn receive(&self, link: LinkId, slot: Slot, effects: &[u8]) -> Option<KeyEntry> {
        let mut state = self.state.lock();
        state.has_new_links = true;
        state.targets.insert(slot);
        let entry = state.in_transit.remove(&link);
        if entry.is_none() {
            state.postponed.insert(slot, Postponed { link, effects: effects.to_vec() });
            self.has_postponed.store(true, Ordering::Relaxed);
        }
        entry
    }

    /// Queues an effect if its slot is waiting for a value. Returns true if it did.
    #[inline]
    pub fn postpone_if_waiting(&self, slot: Slot, effect: &[u8]) -> bool {
        // A slot's effects are all replayed by one thread.
        if !self.has_postponed.load(Ordering::Relaxed) {
            return false;
        }
        let mut state = self.state.lock();
        state.postponed.get_mut(&slot).map(|postponed| postponed.effects.extend_from_slice(effect)).is_some()
    }

    /// Takes the postponed effects of a slot whose value has been sent in the meantime.
    pub fn take_resumable(&self) -> Option<(Slot, Vec<u8>)> {
        let mut state = self.state.lock();
        let (&slot, _) = state.postponed.iter().find(|(_, it)| state.in_transit.contains_key(&it.link))?;
        state.postponed.remove(&slot).map(|postponed| (slot, postponed.effects))
    }

    /// Ends a replay. Returns the slots that never received a value, and discards their postponed effects.
    pub fn end_replay(&self) -> Vec<Slot> {
        let mut state = self.state.lock();
        state.in_transit.clear();
        std::mem::take(&mut state.postponed).into_keys().collect()
    }
}
