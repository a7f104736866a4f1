//! The keyspace: 16,384 slot tables in 256 partitions, each with its own lock.
//!
//! # Layout
//!
//! - [`partition`]: the data behind one lock; [`locks`]: the locks held by a command.
//! - [`slot_table`]: the keys of one slot; [`cache_line_table`]: a hash table made of cache lines.
//! - `key_hasher`: the seeded hash function for keys.
//! - [`entry`]: a key and its value; [`dump`]: serialization; [`digest`]: entry digests; [`clock`]: access
//!   clocks; `compression`: compression of large strings; [`cold`]: large strings on disk.
//! - [`database`]: numbered databases as key prefixes; [`database_sizes`]: their key counts;
//!   `database_ops`: database-wide operations.
//! - [`globals`]: values not associated with any slot.
//! - [`prefetch`]: memory prefetching for lookups.
//! - [`value`]: non-string value types.
//! - [`wheel`]: key expiry; [`alarm`]: wakes the task that expires keys; [`sieve`]: SIEVE eviction order.
//! - `expiring_hashes`: hashes with expiring fields; `expiry_totals`: the average time to live.
//! - [`watch`]: keys watched by transactions; [`blocked`]: clients blocked on keys.
//! - [`tracking`]: keys cached by clients.
//! - [`undo`]: rollback of aborted scripts.
//! - [`rename_links`]: slots that depend on the logs of other slots.

pub mod alarm;
pub mod blocked;
pub mod cache_line_table;
pub mod clock;
pub mod cold;
mod compression;
pub mod database;
mod database_ops;
pub mod database_sizes;
pub mod digest;
pub mod dump;
pub mod entry;
mod expiring_hashes;
mod expiry_totals;
pub mod globals;
mod key_hasher;
pub mod locks;
pub mod partition;
mod prefetch;
pub mod rename_links;
pub mod sieve;
pub mod slot_table;
pub mod tracking;
pub mod undo;
pub mod value;
pub mod watch;
pub mod wheel;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard, RwLock};
use shared::limits::{LOCK_STALL_MS, PARTITIONS};
use shared::slot::Slot;

use self::alarm::Alarm;
use self::database::Database;
use self::database_sizes::Size;
use self::expiry_totals::ExpiryTotals;
use self::tracking::{TrackedSize, Trackers};

pub use key_hasher::KeyHasher;
pub use locks::{PartitionLocks, Partitions};
pub use partition::{Partition, PartitionStats, SlotKeys};

/// A partition, its lock, and its lock-free statistics.
struct Cell {
    lock: Mutex<Partition>,
    stats: PartitionStats,
    /// The totals that INFO uses while the partition is locked.
    last_expiry_totals: Mutex<ExpiryTotals>,
}

/// Maximum number of keys for which most lookups still hit the CPU cache, assuming short values.
const NEAR_KEYS_MAX: usize = 8_192;

/// All keys on a node.
pub struct Keyspace {
    /// Values not associated with any slot.
    pub globals: globals::Globals,
    /// Values that are kept on disk.
    pub cold: cold::ColdValues,
    /// Renames that were logged without their values.
    pub rename_links: rename_links::RenameLinks,
    cells: Box<[Cell]>,
    /// The lock that enforces lock ordering. Operations that lock several partitions in ascending order
    /// acquire it in shared mode, and scripts acquire it in exclusive mode.
    order: RwLock<()>,
    hasher: KeyHasher,
    large: AtomicBool,
    /// Number of threads that have been waiting for a partition lock for longer than [`LOCK_STALL_MS`].
    stalled: AtomicUsize,
    /// Clients that use client-side caching.
    pub trackers: Trackers,
    /// True after `DEBUG SET-ACTIVE-EXPIRE 0`: expired keys remain until accessed.
    pub expires_lazily: AtomicBool,
    /// Wakes the housekeeping tasks.
    pub alarm: Arc<Alarm>,
}

impl Keyspace {
    /// Creates an empty keyspace with hash seed `seed`. Expiry scanning starts at `now_ms`.
    pub fn new(seed: u64, now_ms: u64) -> Keyspace {
        let hasher = KeyHasher::new(seed);
        let alarm = Arc::new(Alarm::default());
        let cell = |_| Cell {
            lock: Mutex::new(Partition::new(hasher, now_ms, alarm.clone())),
            stats: PartitionStats::default(),
            last_expiry_totals: Mutex::default(),
        };
        let cells = (0..PARTITIONS).map(cell).collect();
        Keyspace {
            globals: globals::Globals::default(),
            cold: cold::ColdValues::default(),
            rename_links: rename_links::RenameLinks::default(),
            cells,
            order: RwLock::new(()),
            hasher,
            large: AtomicBool::new(true),
            stalled: AtomicUsize::new(0),
            trackers: Trackers::default(),
            expires_lazily: AtomicBool::new(false),
            alarm,
        }
    }

    /// Returns true if the keyspace is large enough that lookups miss the CPU cache and benefit from
    /// prefetching.
    #[inline]
    pub fn is_large(&self) -> bool {
        self.large.load(Ordering::Relaxed)
    }

    /// Updates [`Keyspace::is_large`]. Called periodically.
    pub fn update_size(&self) {
        self.large.store(self.len() > NEAR_KEYS_MAX, Ordering::Relaxed);
    }

    /// Locks the partition with this index (0 to 255). A thread that already holds a partition lock may only
    /// lock partitions with higher indices.
    #[inline]
    pub fn lock(&self, partition: usize) -> PartitionGuard<'_> {
        let cell = &self.cells[partition];
        match cell.lock.try_lock_for(Duration::from_millis(LOCK_STALL_MS)) {
            Some(guard) => PartitionGuard { guard, stats: &cell.stats },
            None => self.lock_stalled(partition),
        }
    }

    #[cold]
    fn lock_stalled(&self, partition: usize) -> PartitionGuard<'_> {
        self.stalled.fetch_add(1, Ordering::Relaxed);
        let guard = self.lock_in_background(partition);
        self.stalled.fetch_sub(1, Ordering::Relaxed);
        guard
    }

    /// Like [`Keyspace::lock`], for threads that can wait for a slow script without affecting the node.
    pub fn lock_in_background(&self, partition: usize) -> PartitionGuard<'_> {
        let cell = &self.cells[partition];
        PartitionGuard { guard: cell.lock.lock(), stats: &cell.stats }
    }

    /// Returns true if a thread has been waiting in [`Keyspace::lock`] for longer than [`LOCK_STALL_MS`].
    pub fn has_stalled_thread(&self) -> bool {
        self.stalled.load(Ordering::Relaxed) > 0
    }

    /// Builds or drops a partition's SIEVE queue. Returns true if a new queue was built.
    pub fn set_sieve_enabled(&self, partition: usize, is_used: bool) -> bool {
        let mut locked = self.lock(partition);
        let built = locked.set_sieve_enabled(is_used);
        locked.stats.publish_sieve(&locked);
        built
    }

    /// Returns the key hasher.
    pub fn hasher(&self) -> KeyHasher {
        self.hasher
    }

    /// Returns each partition's statistics as of its last unlock.
    pub fn stats(&self) -> impl Iterator<Item = &PartitionStats> {
        self.cells.iter().map(|cell| &cell.stats)
    }

    /// Returns the number of keys, including expired keys that have not been removed yet.
    pub fn len(&self) -> usize {
        self.stats().map(PartitionStats::key_count).sum()
    }

    /// Returns the total size of the entries in memory, in bytes.
    pub fn entry_bytes(&self) -> usize {
        self.stats().map(PartitionStats::memory).sum()
    }

    /// True if there are no entries.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the total size of the tracking tables.
    pub fn tracking_table_size(&self) -> TrackedSize {
        let sizes = self.stats().map(PartitionStats::tracking_table_size);
        sizes.fold(TrackedSize::default(), |sum, size| TrackedSize {
            keys: sum.keys + size.keys,
            reads: sum.reads + size.reads,
        })
    }

    /// Returns the sizes of non-empty databases without locking any partition.
    pub fn database_sizes(&self) -> BTreeMap<Database, Size> {
        let mut sums = BTreeMap::<Database, Size>::new();
        for (database, size) in self.stats().flat_map(PartitionStats::database_sizes) {
            let sum = sums.entry(database).or_default();
            sum.keys += size.keys;
            sum.volatile += size.volatile;
        }
        sums
    }

    /// Returns the number of keys in the given database and slot, excluding keys in transit.
    pub fn count_in_slot(&self, slot: Slot, database: Database) -> usize {
        let partition = self.lock(slot.partition());
        match partition.database_len(database) {
            0 => 0,
            len if len == partition.len() => partition.count_in_slot(slot),
            _ => names_in_slot(&partition, slot, database).count(),
        }
    }

    /// Returns true if a slot has keys in transit to another node.
    pub fn has_keys_in_transit(&self, slot: Slot) -> bool {
        self.lock(slot.partition()).in_transit.iter().any(|key| Slot::for_key(key) == slot)
    }

    /// Returns up to `limit` key names from the given database and slot, excluding keys in transit.
    pub fn keys_in_slot(&self, slot: Slot, database: Database, limit: usize) -> Vec<Box<[u8]>> {
        let partition = self.lock(slot.partition());
        names_in_slot(&partition, slot, database).take(limit).map(Box::from).collect()
    }
}

fn names_in_slot(partition: &Partition, slot: Slot, database: Database) -> impl Iterator<Item = &[u8]> {
    let stays = |key: &&[u8]| partition.in_transit.iter().all(|other| **other != **key);
    partition
        .table(slot)
        .iter()
        .map(|entry| entry.key())
        .filter(stays)
        .filter_map(move |key| database.name_of(key))
}

/// A locked partition. Unlocking publishes its statistics.
pub struct PartitionGuard<'k> {
    guard: MutexGuard<'k, Partition>,
    stats: &'k PartitionStats,
}

impl Drop for PartitionGuard<'_> {
    #[inline]
    fn drop(&mut self) {
        self.stats.publish(&mut self.guard);
    }
}

impl std::ops::Deref for PartitionGuard<'_> {
    type Target = Partition;

    #[inline]
    fn deref(&self) -> &Partition {
        &self.guard
    }
}

impl std::ops::DerefMut for PartitionGuard<'_> {
    #[inline]
    fn deref_mut(&mut self) -> &mut Partition {
        &mut self.guard
    }
}
