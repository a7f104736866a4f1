//! CLIENT TRACKING: the keys of a partition that clients may hold in caches of their own.
//!
//! A client is told once, at the next change of a key that it has read. It may always be told without a
//! change. So whenever the node cannot or will not remember a key, it tells the clients and forgets it.
//! As in Redis, keys are tracked by their names, whatever their database.

use std::collections::BTreeMap;
use std::sync::Weak;

use shared::limits::TRACKED_READS_PER_PARTITION_MAX;
use shared::slot::Slot;

use super::database::Database;

/// Bytes of a key that count as one more read.
const BYTES_PER_READ: usize = 128;

/// A client with a cache.
pub trait Tracker: Send + Sync {
    /// Tells the client to drop a key. It is called under the lock of the key, so it must not wait.
    fn invalidate(&self, key: &[u8]);
}

/// Keys with the clients that have read them. Those that are gone stay until the key is dropped here.
type Readers = BTreeMap<Box<[u8]>, Vec<Weak<dyn Tracker>>>;

/// The tracked keys of a partition.
#[derive(Default)]
pub struct Tracked {
    slots: BTreeMap<Slot, Readers>,
    /// The sum of [`weight`] over all keys and their clients.
    reads: usize,
}

impl Tracked {
    /// Remembers that a client reads a key.
    pub fn track(&mut self, slot: Slot, key: &[u8], tracker: Weak<dyn Tracker>) {
        let known = self.slots.get(&slot).and_then(|keys| keys.get(key));
        if known.is_some_and(|readers| readers.iter().any(|reader| reader.ptr_eq(&tracker))) {
            return;
        }
        if self.reads >= TRACKED_READS_PER_PARTITION_MAX {
            self.invalidate_slots(|_| true);
        }
        self.reads += weight(key);
        self.slots.entry(slot).or_default().entry(key.into()).or_default().push(tracker);
    }

    /// Tells the clients that have read a stored key that it has changed.
    #[inline]
    pub fn changed(&mut self, slot: Slot, key: &[u8]) {
        if self.reads > 0 {
            self.invalidate(slot, Database::split(key).1);
        }
    }

    #[cold]
    fn invalidate(&mut self, slot: Slot, key: &[u8]) {
        if let Some(readers) = self.slots.get_mut(&slot).and_then(|keys| keys.remove(key)) {
            self.reads -= tell(key, &readers);
        }
    }

    /// Tells the clients to drop all keys of the slots for which `is_void` is true.
    pub fn invalidate_slots(&mut self, is_void: impl Fn(Slot) -> bool) {
        self.slots.retain(|slot, keys| {
            let is_void = is_void(*slot);
            if is_void {
                self.reads -= keys.iter().map(|(key, readers)| tell(key, readers)).sum::<usize>();
            }
            !is_void
        });
    }
}

/// Tells the readers of a key. Returns their weight.
fn tell(key: &[u8], readers: &[Weak<dyn Tracker>]) -> usize {
    readers.iter().filter_map(Weak::upgrade).for_each(|reader| reader.invalidate(key));
    readers.len() * weight(key)
}

fn weight(key: &[u8]) -> usize {
    1 + key.len() / BYTES_PER_READ
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    impl Tracker for AtomicUsize {
        fn invalidate(&self, _: &[u8]) {
            self.fetch_add(1, Ordering::Relaxed);
        }
    }

    #[test]
    fn a_full_table_forgets_no_key_without_telling() {
        let (mut tracked, told) = (Tracked::default(), Arc::new(AtomicUsize::new(0)));
        let keys = TRACKED_READS_PER_PARTITION_MAX + 10;
        for key in (0..keys).flat_map(|key| [key, key]) {
            tracked.track(Slot::of_key(b""), &key.to_be_bytes(), Arc::<AtomicUsize>::downgrade(&told));
        }
        assert_eq!((tracked.reads, told.load(Ordering::Relaxed)), (10, keys - 10));
    }
}
