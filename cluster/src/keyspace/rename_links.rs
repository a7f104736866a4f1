//! The state behind renames that are logged as a link between two slots instead of a copy of the value. See
//! [`crate::log::renames`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use shared::slot::Slot;

use super::entry::KeyEntry;

/// Identifies the two log records of one rename.
pub type LinkId = u64;

/// Minimum memory usage of a linked value, in bytes. Logging a smaller one takes well under a millisecond.
pub const LINKED_BYTES_MIN: usize = 256 * 1024;

/// Maximum total size of the values that depend on links, unless there is only one. Materializing copies them
/// all at once, and replay keeps them in memory even if they have been replaced since.
const LINKED_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Tracks which slots depend on the logs of other slots.
#[derive(Default)]
pub struct RenameLinks {
    state: Mutex<State>,
    /// True once replay has postponed a slot. Until then, it does not need the lock.
    has_postponed: AtomicBool,
}

#[derive(Default)]
struct State {
    /// The slots that cannot be recovered from their own records, with the bytes that they have received.
    targets: BTreeMap<Slot, usize>,
    /// The slots whose records the targets may need.
    sources: BTreeSet<Slot>,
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
    /// Registers a new link between two locked slots, for a value of this size. Returns false if links are
    /// suspended, or if too much data depends on them already.
    pub fn try_link(&self, source: Slot, target: Slot, bytes: usize) -> bool {
        let mut state = self.state.lock();
        // A value that is renamed again counts only once.
        let passed_on = state.targets.get(&source).map_or(0, |received| bytes.min(*received));
        let others = state.targets.values().sum::<usize>() - passed_on;
        let is_full = others >= LINKED_BYTES_MIN && others + bytes > LINKED_BYTES_MAX;
        if state.suspensions > 0 || is_full {
            return false;
        }

        state.targets.entry(source).and_modify(|received| *received -= passed_on);
        *state.targets.entry(target).or_default() += bytes;
        state.sources.insert(source);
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
        self.state.lock().targets.keys().copied().collect()
    }

    /// Returns these slots and all others that are needed to replay them, in ascending order.
    pub fn with_dependencies(&self, slots: &[Slot]) -> Vec<Slot> {
        let state = self.state.lock();
        let mut needed = BTreeSet::from_iter(slots);
        if slots.iter().any(|slot| state.targets.contains_key(slot)) {
            needed.extend(&state.sources);
        }
        needed.into_iter().copied().collect()
    }

    /// Records that the log has a complete copy of every target. Links must be suspended.
    pub fn mark_all_materialized(&self) {
        let mut state = self.state.lock();
        state.targets.clear();
        state.sources.clear();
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
    pub fn send(&self, link: LinkId, slot: Slot, entry: Option<KeyEntry>) {
        let mut state = self.state.lock();
        state.sources.insert(slot);
        state.has_new_links = true;
        state.in_transit.extend(entry.map(|entry| (link, entry)));
    }

    /// Replays the second half of a link. If the value has not been sent yet, returns `None` and postpones
    /// the slot's `effects`, which must start with this link's record.
    pub fn receive(&self, link: LinkId, slot: Slot, effects: &[u8]) -> Option<KeyEntry> {
        let mut state = self.state.lock();
        state.has_new_links = true;
        let entry = state.in_transit.remove(&link);
        *state.targets.entry(slot).or_default() += entry.as_ref().map_or(0, KeyEntry::memory);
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn linked_data_is_limited_until_it_is_materialized() {
        let links = RenameLinks::default();
        let [draft, live] = [b"a", b"b"].map(|key| Slot::for_key(key));
        let accepted = (0..10).filter(|_| links.try_link(draft, live, LINKED_BYTES_MAX / 4));
        assert_eq!(accepted.count(), 4);
        links.mark_all_materialized();
        assert!(links.try_link(draft, live, LINKED_BYTES_MAX / 4));
    }

    #[test]
    fn single_value_of_any_size_can_be_renamed_repeatedly() {
        let links = RenameLinks::default();
        let [one, other] = [b"a", b"b"].map(|key| Slot::for_key(key));
        for (source, target) in [(one, other), (other, one), (one, other)] {
            assert!(links.try_link(source, target, 2 * LINKED_BYTES_MAX));
        }
    }
}
