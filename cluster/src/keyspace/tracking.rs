//! CLIENT TRACKING: the keys of a partition that clients may hold in caches of their own.
//!
//! A client is told once, at the next change of a key that it has read. It may always be told without a
//! change. So whenever the node cannot or will not remember a key, it tells the clients and forgets it. With
//! BCAST, a client is told of every change under its prefixes instead.
//!
//! As in Redis, keys are tracked by their names, whatever their database.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use shared::limits::TRACKED_READS_PER_PARTITION_MAX;
use shared::slot::Slot;

use super::database::Database;

/// Bytes of a key that count as one more read.
const BYTES_PER_READ: usize = 128;

/// The writer of a change that no client has made. The ids of clients begin at 1.
pub const NO_CLIENT: u64 = 0;

/// A client with a cache. Its methods are called under the lock of a partition, so they must not wait.
pub trait Tracker: Send + Sync {
    /// Tells the client to drop these keys, which are sorted. `None` means all keys.
    fn invalidate(&self, names: Option<&[&[u8]]>);

    /// Returns true if it does not want to hear of changes by the client with this id (NOLOOP).
    fn ignores(&self, writer: u64) -> bool;

    /// Returns true if a key has one of its prefixes (BCAST).
    fn covers(&self, name: &[u8]) -> bool;
}

/// All clients of a node that have a cache.
#[derive(Default)]
pub struct Trackers(Mutex<Vec<Weak<dyn Tracker>>>);

impl Trackers {
    /// Adds a client. It stays until it is dropped.
    pub fn add(&self, tracker: Weak<dyn Tracker>) {
        let mut all = self.0.lock();
        if all.len() == all.capacity() {
            all.retain(|tracker| tracker.strong_count() > 0);
        }
        all.push(tracker);
    }

    /// Tells every client to drop all keys.
    pub fn invalidate_all(&self) {
        self.0.lock().iter().filter_map(Weak::upgrade).for_each(|tracker| tracker.invalidate(None));
    }
}

/// Keys with the clients that have read them. Those that are gone stay until the key is dropped here.
type Readers = BTreeMap<Box<[u8]>, Vec<Weak<dyn Tracker>>>;

/// A client with BCAST.
struct Broadcast {
    tracker: Weak<dyn Tracker>,
    /// The keys that have changed under the present lock. One message has them all.
    names: BTreeSet<Box<[u8]>>,
}

/// The tracked keys of a partition.
#[derive(Default)]
pub struct Tracked {
    slots: BTreeMap<Slot, Readers>,
    size: TrackedSize,
    broadcasts: Vec<Broadcast>,
    /// True if [`Tracked::settle`] has work to do.
    unsettled: bool,
}

/// The size of a table of tracked keys.
#[derive(Debug, Clone, Copy, Default)]
pub struct TrackedSize {
    /// Number of keys.
    pub keys: usize,
    /// Number of pairs of a key and a client. A long key counts several times.
    pub reads: usize,
}

impl Tracked {
    /// Remembers that a client reads the key with this name.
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

    /// Adds a client with BCAST. It stays until it is dropped.
    pub fn broadcast_to(&mut self, tracker: Weak<dyn Tracker>) {
        self.broadcasts.push(Broadcast { tracker, names: BTreeSet::new() });
        self.unsettled = true;
    }

    /// Tells the clients that may hold a stored key that `writer` has changed it.
    #[inline]
    pub fn changed(&mut self, slot: Slot, key: &[u8], writer: u64) {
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
                // The client was not told, so it may still hold the key.
                self.track(slot, name, Arc::downgrade(&reader));
            } else {
                reader.invalidate(Some(&[name]));
            }
        }
    }

    /// Tells the clients to drop all keys that they have read in the slots for which `is_void` is true.
    pub fn invalidate_slots(&mut self, is_void: impl Fn(Slot) -> bool) {
        self.slots.retain(|slot, keys| {
            let is_void = is_void(*slot);
            if is_void {
                keys.iter().for_each(|(name, readers)| self.size.tell_and_remove(name, readers));
                self.unsettled = true;
            }
            !is_void
        });
    }

    /// Tells the clients to drop up to `count` keys that they have read.
    pub fn shrink_by(&mut self, count: usize) {
        let first = self.slots.values_mut().flat_map(|keys| std::iter::from_fn(move || keys.pop_first()));
        first.take(count).for_each(|(name, readers)| self.size.tell_and_remove(&name, &readers));
        self.unsettled = true;
    }

    /// Forgets all keys without telling. [`Trackers::invalidate_all`] must follow under the same lock.
    pub fn forget(&mut self) {
        self.slots.clear();
        self.broadcasts.iter_mut().for_each(|broadcast| broadcast.names.clear());
        (self.size, self.unsettled) = (TrackedSize::default(), true);
    }

    /// Returns the number of keys.
    pub fn keys(&self) -> usize {
        self.size.keys
    }

    /// Sends the broadcasts, before the lock is released. Returns the size if it may have changed.
    #[inline]
    pub(super) fn settle(&mut self) -> Option<TrackedSize> {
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

    fn tell_and_remove(&mut self, name: &[u8], readers: &[Weak<dyn Tracker>]) {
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
    fn a_full_table_forgets_no_key_without_telling() {
        let (mut tracked, told) = (Tracked::default(), Arc::new(AtomicUsize::new(0)));
        let keys = TRACKED_READS_PER_PARTITION_MAX + 10;
        for key in (0..keys).flat_map(|key| [key, key]) {
            tracked.track(Slot::of_key(b""), &key.to_be_bytes(), Arc::<AtomicUsize>::downgrade(&told));
        }
        assert_eq!((tracked.size.reads, told.load(Ordering::Relaxed)), (10, keys - 10));
    }
}
