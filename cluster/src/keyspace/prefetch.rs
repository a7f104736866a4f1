//! Prefetches memory for lookups while the node does other work. Never blocks: locked partitions are skipped.

use shared::slot::Slot;

use super::Keyspace;

impl Keyspace {
    /// Prefetches the cache line that holds a key's bucket. Returns the arguments for
    /// [`Keyspace::prefetch_entry`].
    #[inline]
    pub fn prefetch_line(&self, key: &[u8]) -> (Slot, u64) {
        let (slot, hash) = (Slot::for_key(key), self.hasher.hash(key));
        if let Some(partition) = self.cells[slot.partition()].lock.try_lock() {
            partition.table(slot).prefetch_line(hash);
        }
        (slot, hash)
    }

    /// Prefetches the entry with this hash, if there is one.
    #[inline]
    pub fn prefetch_entry(&self, slot: Slot, hash: u64) {
        if let Some(partition) = self.cells[slot.partition()].lock.try_lock() {
            partition.table(slot).prefetch_entry(hash);
        }
    }
}
