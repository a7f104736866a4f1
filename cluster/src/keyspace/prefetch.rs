//! Prefetches memory for lookups while the node does other work. Never blocks: locked partitions are skipped.

use shared::slot::Slot;

use super::Keyspace;

impl Keyspace {
    /// Prefetches the buckets of the keys with these slots and hashes, and then their entries. Returns a bit
    /// for each key, which is set if the key does not appear to have a cold value.
    #[inline]
    pub fn prefetch<const N: usize>(&self, keys: [Option<(Slot, u64)>; N]) -> u32 {
        // Take all locks first. An atomic operation between two cache misses prevents them from overlapping.
        let locked = keys.map(|key| self.cells[key?.0.partition()].lock.try_lock().zip(key));
        for (partition, (slot, hash)) in locked.iter().flatten() {
            partition.table(*slot).prefetch_bucket(*hash);
        }
        let mut not_cold = 0;
        for (index, key) in locked.iter().enumerate() {
            if let Some((partition, (slot, hash))) = key {
                not_cold |= u32::from(!partition.table(*slot).prefetch_entry(*hash)) << index;
            }
        }
        not_cold
    }
}
