//! Statistics that a partition publishes when it is unlocked.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use parking_lot::Mutex;

use super::Partition;
use crate::keyspace::database::Database;
use crate::keyspace::database_sizes::{self, Size};
use crate::keyspace::tracking::TrackedSize;

/// Partition statistics as of the last unlock, readable without the lock.
#[derive(Default)]
pub struct PartitionStats {
    keys: AtomicUsize,
    memory: AtomicUsize,
    volatile: AtomicUsize,
    hits: AtomicU64,
    misses: AtomicU64,
    expired: AtomicU64,
    expired_fields: AtomicU64,
    /// The result of [`Partition::sieve_len`]. Updated on unlock, but only if the partition has a SIEVE
    /// queue.
    sieve: [AtomicUsize; 2],
    /// Sizes of all databases except the first. Updated together with `keys` and `volatile`.
    others: Mutex<Vec<(Database, Size)>>,
    /// The number of tracked keys and tracked reads (see [`TrackedSize`]).
    tracked: [AtomicUsize; 2],
}

impl PartitionStats {
    /// Publishes the statistics. Only the lock holder calls this, so plain stores suffice.
    #[inline]
    pub(in crate::keyspace) fn publish(&self, partition: &mut Partition) {
        if let Some(size) = partition.tracked.flush() {
            self.tracked[0].store(size.keys, Ordering::Relaxed);
            self.tracked[1].store(size.reads, Ordering::Relaxed);
        }
        let _others = partition.sizes.changed.then(|| {
            partition.sizes.changed = false;
            let mut others = self.others.lock();
            others.clone_from(&partition.sizes.others);
            others
        });
        self.keys.store(partition.keys, Ordering::Relaxed);
        self.memory.store(partition.memory, Ordering::Relaxed);
        self.volatile.store(partition.volatile, Ordering::Relaxed);
        self.hits.store(partition.hits, Ordering::Relaxed);
        self.misses.store(partition.misses, Ordering::Relaxed);
        self.expired.store(partition.expired, Ordering::Relaxed);
        if partition.expired_fields > 0 {
            self.expired_fields.store(partition.expired_fields, Ordering::Relaxed);
        }
        if partition.sieve.is_some() {
            self.publish_sieve(partition);
        }
    }

    pub(in crate::keyspace) fn publish_sieve(&self, partition: &Partition) {
        let (all, ahead) = partition.sieve_len();
        self.sieve[0].store(all, Ordering::Relaxed);
        self.sieve[1].store(ahead, Ordering::Relaxed);
    }

    /// Returns the length of the SIEVE queue and the number of items left to scan in the current pass.
    pub fn sieve_len(&self) -> (usize, usize) {
        (self.sieve[0].load(Ordering::Relaxed), self.sieve[1].load(Ordering::Relaxed))
    }

    /// Returns the number of keys.
    pub fn key_count(&self) -> usize {
        self.keys.load(Ordering::Relaxed)
    }

    /// Returns the number of keys with an expiry.
    pub fn volatile_key_count(&self) -> usize {
        self.volatile.load(Ordering::Relaxed)
    }

    /// Returns the size of the tracking table.
    pub fn tracking_table_size(&self) -> TrackedSize {
        TrackedSize {
            keys: self.tracked[0].load(Ordering::Relaxed),
            reads: self.tracked[1].load(Ordering::Relaxed),
        }
    }

    /// Returns the sizes of non-empty databases.
    pub fn database_sizes(&self) -> Vec<(Database, Size)> {
        let others = self.others.lock();
        let total = Size { keys: self.key_count(), volatile: self.volatile_key_count() };
        database_sizes::all(total, &others).collect()
    }

    /// Returns the number of lookup hits.
    pub fn hits(&self) -> u64 {
        self.hits.load(Ordering::Relaxed)
    }

    /// Returns the number of lookup misses.
    pub fn misses(&self) -> u64 {
        self.misses.load(Ordering::Relaxed)
    }

    /// Returns the number of expired keys removed.
    pub fn expired(&self) -> u64 {
        self.expired.load(Ordering::Relaxed)
    }

    /// Returns the number of expired hash fields removed.
    pub fn expired_fields(&self) -> u64 {
        self.expired_fields.load(Ordering::Relaxed)
    }

    /// Returns the total entry size in bytes.
    pub fn memory(&self) -> usize {
        self.memory.load(Ordering::Relaxed)
    }
}
