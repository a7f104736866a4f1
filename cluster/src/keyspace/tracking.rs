//! Tracks which of a partition's keys may be in client-side caches (CLIENT TRACKING).
//!
//! After a client reads a key, it is notified once, the next time that key changes. Spurious invalidations
//! are always allowed, so the node can stop tracking a key at any time by invalidating it. With BCAST, a
//! client is instead notified of every change to a key that matches one of its prefixes.
//!
//! As in Redis, keys are tracked by name, regardless of database.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use shared::limits::TRACKED_READS_PER_PARTITION_MAX;
use shared::slot::Slot;

use super::database::Database;

/// Number of key bytes that count as one extra tracked read when calculating the table's size.
const BYTES_PER_READ: usize = 128;

/// Writer ID for changes not made by a client. Client IDs start at 1.
pub const NO_CLIENT: u64 = 0;

/// A client that uses client-side caching. Its methods are called under a partition lock and must not block.
pub trait Tracker: Send + Sync {
    /// Sends an invalidation for these sorted keys. `None` means all keys.
    fn invalidate(&self, names: Option<&[&[u8]]>);

    /// Returns true if changes by the client with this ID should be ignored (NOLOOP).
    fn ignores(&self, writer: u64) -> bool;

    /// Returns true if a key matches one of the client's prefixes (BCAST).
    fn covers(&self, name: &[u8]) -> bool;
}

/// All clients on a node that use client-side caching.
#[derive(Default)]
pub struct Trackers(Mutex<Vec<Weak<dyn Tracker>>>);

impl Trackers {
    /// Registers a client, which stays registered until it is dropped.
    pub fn add(&self, tracker: Weak<dyn Tracker>) {
        let mut all = self.0.lock();
        if all.len() == all.capacity() {
            all.retain(|tracker| tracker.strong_count() > 0);
        }
        all.push(tracker);
    }

    /// Invalidates all keys for every client.
    pub fn invalidate_all(&self) {
        self.0.lock().iter().filter_map(Weak::upgrade).for_each(|tracker| tracker.invalidate(None));
    }
}

/// Keys and the clients that have read them. Disconnected clients remain until the key is untracked.
type Readers = BTreeMap<Box<[u8]>, Vec<Weak<dyn Tracker>>>;

/// A client in BCAST mode.
struct Broadcast {
    tracker: Weak<dyn Tracker>,
    /// Keys changed while the current lock is held. They are sent in a single invalidation message.
    names: BTreeSet<Box<[u8]>>,
}

/// A partition's tracked keys.
#[derive(Default)]
pub struct TrackingTable {
    slots: BTreeMap<Slot, Readers>,
    size: TrackedSize,
    broadcasts: Vec<Broadcast>,
    /// True if [`TrackingTable::flush`] has work to do.
    unsettled: bool,
}

/// The size of a tracking table.
#[derive(Debug, Clone, Copy, Default)]
pub struct TrackedSize {
    /// Number of keys.
    pub keys: usize,
    /// Number of key-client pairs. Long keys count more than once.
    pub reads: usize,
}

impl TrackingTable {
    /// Records that a client read this key.
    pub fn track(&mut self, slot: Slot, name: &[u8], tracker: Weak<dyn Tracker>) {
        let known = self.slots.get(&slot).and_then(|keys| keys.get(name));
        if known.is_some_and(|readers| readers.iter().any(|reader| reader.ptr_eq(&tracker))) {
            return;
        }
        if self.size.reads >= TRACKED_READS_PER_PARTITION_MAX {
            self.invalidate_slots(|_| true);
        }
        let readers = self.slots.entry(slot).or_default().entry(name.into()).or_default();
        self.size.keys += usize::from(readers.is_empty());
        self.size.reads += weight(name);
        self.unsettled = true;
        readers.push(tracker);
    }

    /// Registers a BCAST client, which stays registered until it is dropped.
    pub fn add_broadcast_client(&mut self, tracker: Weak<dyn Tracker>) {
        self.broadcasts.push(Broadcast { tracker, names: BTreeSet::new() });
        self.unsettled = true;
    }

    /// Sends invalidations to clients that may have cached a stored key, after `writer` has changed it.
    #[inline]
    pub fn notify_changed(&mut self, slot: Slot, key: &[u8], writer: u64) {
        if self.size.keys + self.broadcasts.len() > 0 {
            self.invalidate(slot, Database::split(key).1, writer);
        }
    }

    #[cold]
    fn invalidate(&mut self, slot: Slot, name: &[u8], writer: u64) {
        self.unsettled = true;
        let wants = |tracker: Arc<dyn Tracker>| tracker.covers(name) && !tracker.ignores(writer);
        for broadcast in &mut self.broadcasts {
            if broadcast.tracker.upgrade().is_some_and(wants) {
                broadcast.names.insert(name.into());
            }
        }
        let Some(readers) = self.slots.get_mut(&slot).and_then(|keys| keys.remove(name)) else { return };
        self.size.remove(name, &readers);
        for reader in readers.iter().filter_map(Weak::upgrade) {
            if reader.ignores(writer) {
                // The client was not notified, so it may still have the key cached.
                self.track(slot, name, Arc::downgrade(&reader));
            } else {
                reader.invalidate(Some(&[name]));
            }
        }
    }

    /// Invalidates all tracked keys in slots for which `is_void` is true.
    pub fn invalidate_slots(&mut self, is_void: impl Fn(Slot) -> bool) {
        self.slots.retain(|slot, keys| {
            let is_void = is_void(*slot);
            if is_void {
                keys.iter().for_each(|(name, readers)| self.size.invalidate_and_remove(name, readers));
                self.unsettled = true;
            }
            !is_void
        });
    }

    /// Invalidates up to `count` tracked keys.
    pub fn shrink_by(&mut self, count: usize) {
        let first = self.slots.values_mut().flat_map(|keys| std::iter::from_fn(move || keys.pop_first()));
        first.take(count).for_each(|(name, readers)| self.size.invalidate_and_remove(&name, &readers));
        self.unsettled = true;
    }

    /// Clears all keys without notifying clients. The caller must call [`Trackers::invalidate_all`] before
    /// releasing the lock.
    pub fn clear(&mut self) {
        self.slots.clear();
        self.broadcasts.iter_mut().for_each(|broadcast| broadcast.names.clear());
        (self.size, self.unsettled) = (TrackedSize::default(), true);
    }

    /// Returns the number of keys.
    pub fn key_count(&self) -> usize {
        self.size.keys
    }

    /// Sends pending broadcasts before the lock is released. Returns the table's size if the size may have
    /// changed.
    #[inline]
    pub(super) fn flush(&mut self) -> Option<TrackedSize> {
        self.unsettled.then(|| self.send_broadcasts())
    }

    #[cold]
    fn send_broadcasts(&mut self) -> TrackedSize {
        self.unsettled = false;
        self.broadcasts.retain_mut(|Broadcast { tracker, names }| {
            let (Some(tracker), names) = (tracker.upgrade(), std::mem::take(names)) else { return false };
            if !names.is_empty() {
                tracker.invalidate(Some(&names.iter().map(|name| &**name).collect::<Vec<_>>()));
            }
            true
        });
        self.size
    }
}

impl TrackedSize {
    fn remove(&mut self, name: &[u8], readers: &[Weak<dyn Tracker>]) {
        self.keys -= 1;
        self.reads -= readers.len() * weight(name);
    }

    fn invalidate_and_remove(&mut self, name: &[u8], readers: &[Weak<dyn Tracker>]) {
        readers.iter().filter_map(Weak::upgrade).for_each(|reader| reader.invalidate(Some(&[name])));
        self.remove(name, readers);
    }
}

fn weight(name: &[u8]) -> usize {
    1 + name.len() / BYTES_PER_READ
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    impl Tracker for AtomicUsize {
        fn invalidate(&self, _: Option<&[&[u8]]>) {
            self.fetch_add(1, Ordering::Relaxed);
        }

        fn ignores(&self, _: u64) -> bool {
            false
        }

        fn covers(&self, _: &[u8]) -> bool {
            false
        }
    }

    #[test]
    fn keys_evicted_from_a_full_tracking_table_are_invalidated() {
        let (mut tracked, reported) = (TrackingTable::default(), Arc::new(AtomicUsize::new(0)));
        let keys = TRACKED_READS_PER_PARTITION_MAX + 10;
        for key in (0..keys).flat_map(|key| [key, key]) {
            tracked.track(Slot::for_key(b""), &key.to_be_bytes(), Arc::<AtomicUsize>::downgrade(&reported));
        }
        assert_eq!((tracked.size.reads, reported.load(Ordering::Relaxed)), (10, keys - 10));
    }
}
