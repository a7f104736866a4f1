//! The data: 16,384 slot tables inside 256 partitions, each partition behind one lock.
//!
//! # Layout
//!
//! - [`partition`]: the data behind one lock; [`locks`]: the locks of one command.
//! - [`slot_table`]: the keys of one slot; [`lines`]: a hash table made of cache lines.
//! - [`entry`]: one key with its value; [`dump`]: entries as bytes; [`digest`]: digests of them; [`clock`]:
//!   their access clocks; `compression`: long strings in less memory.
//! - [`database`]: numbered databases, as prefixes of keys; [`database_sizes`]: their numbers of keys;
//!   `whole_database`: changes of all their keys.
//! - [`globals`]: values that belong to no slot.
//! - [`prefetch`]: prefetches memory for look-ups.
//! - [`value`]: the types of values that are not strings.
//! - [`wheel`]: deadlines of keys; [`sieve`]: their order for eviction by SIEVE.
//! - `expiring_hashes`: hashes whose fields have deadlines.
//! - [`watch`]: keys that transactions watch; [`blocked`]: clients that wait for keys.
//! - [`tracking`]: keys that clients cache.

pub mod blocked;
pub mod clock;
mod compression;
pub mod database;
pub mod database_sizes;
pub mod digest;
pub mod dump;
pub mod entry;
mod expiring_hashes;
pub mod globals;
pub mod lines;
pub mod locks;
pub mod partition;
mod prefetch;
pub mod sieve;
pub mod slot_table;
pub mod tracking;
pub mod value;
pub mod watch;
pub mod wheel;
mod whole_database;

use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hasher};
use std::sync::atomic::{AtomicBool, Ordering};

use foldhash::quality::FixedState;
use parking_lot::{Mutex, MutexGuard, RwLock};
use shared::limits::PARTITIONS;
use shared::slot::Slot;

use self::database::Database;
use self::database_sizes::Size;
use self::tracking::{TrackedSize, Trackers};

pub use locks::{PartitionLocks, Partitions};
pub use partition::{Partition, PartitionStats, SlotKeys};

/// Hashes keys. Each keyspace has its own seed, so that clients cannot choose keys that collide.
#[derive(Clone, Copy)]
pub struct KeyHasher(u64);

impl KeyHasher {
    /// Creates the hasher with this seed.
    pub fn new(seed: u64) -> KeyHasher {
        KeyHasher(seed)
    }

    /// Returns the hash of a key.
    #[inline]
    pub fn hash(&self, key: &[u8]) -> u64 {
        let mut hasher = FixedState::with_seed(self.0).build_hasher();
        hasher.write(key);
        hasher.finish()
    }
}

/// A partition with its lock, and the statistics that are readable without it.
struct Cell {
    lock: Mutex<Partition>,
    stats: PartitionStats,
}

/// Number of keys, with short values, up to which look-ups mostly find everything in the processor's cache.
const NEAR_KEYS_MAX: usize = 8_192;

/// All keys of a node.
pub struct Keyspace {
    /// The values that belong to no slot.
    pub globals: globals::Globals,
    cells: Box<[Cell]>,
    /// Shared by those who lock several partitions in ascending order. A script takes it for itself.
    order: RwLock<()>,
    hasher: KeyHasher,
    large: AtomicBool,
    /// The clients that cache keys.
    pub trackers: Trackers,
    /// True after `DEBUG SET-ACTIVE-EXPIRE 0`: expired keys stay until a command meets them.
    pub expires_lazily: AtomicBool,
}

impl Keyspace {
    /// Creates an empty keyspace. `seed` is for its hashes. Deadlines are searched from `now_ms` on.
    pub fn new(seed: u64, now_ms: u64) -> Keyspace {
        let hasher = KeyHasher::new(seed);
        let cell =
            |_| Cell { lock: Mutex::new(Partition::new(hasher, now_ms)), stats: PartitionStats::default() };
        let cells = (0..PARTITIONS).map(cell).collect();
        Keyspace {
            globals: globals::Globals::default(),
            cells,
            order: RwLock::new(()),
            hasher,
            large: AtomicBool::new(true),
            trackers: Trackers::default(),
            expires_lazily: AtomicBool::new(false),
        }
    }

    /// Returns true if look-ups wait for memory, so that prefetching pays.
    #[inline]
    pub fn is_large(&self) -> bool {
        self.large.load(Ordering::Relaxed)
    }

    /// Updates [`Keyspace::is_large`]. Called periodically.
    pub fn update_size(&self) {
        self.large.store(self.len() > NEAR_KEYS_MAX, Ordering::Relaxed);
    }

    /// Locks the partition with this index (0 to 255). While a thread holds one, it may lock only higher
    /// ones.
    #[inline]
    pub fn lock(&self, partition: usize) -> Locked<'_> {
        let cell = &self.cells[partition];
        Locked { guard: cell.lock.lock(), stats: &cell.stats }
    }

    /// Builds or drops the queue of SIEVE in a partition. Returns true if it was built now.
    pub fn use_sieve(&self, partition: usize, is_used: bool) -> bool {
        let mut locked = self.lock(partition);
        let built = locked.use_sieve(is_used);
        locked.stats.publish_sieve(&locked);
        built
    }

    /// Returns the hasher of its keys.
    pub fn hasher(&self) -> KeyHasher {
        self.hasher
    }

    /// Returns the statistics of each partition, as the last holder of its lock left them.
    pub fn stats(&self) -> impl Iterator<Item = &PartitionStats> {
        self.cells.iter().map(|cell| &cell.stats)
    }

    /// Returns the number of keys. Expired keys count until they are removed.
    pub fn len(&self) -> usize {
        self.stats().map(PartitionStats::keys).sum()
    }

    /// True if there are no entries.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the size of all tables of tracked keys.
    pub fn tracked(&self) -> TrackedSize {
        let sizes = self.stats().map(PartitionStats::tracked);
        sizes.fold(TrackedSize::default(), |sum, size| TrackedSize {
            keys: sum.keys + size.keys,
            reads: sum.reads + size.reads,
        })
    }

    /// Returns the sizes of the databases that have keys. It takes no lock of a partition.
    pub fn database_sizes(&self) -> BTreeMap<Database, Size> {
        let mut sums = BTreeMap::<Database, Size>::new();
        for (database, size) in self.stats().flat_map(PartitionStats::database_sizes) {
            let sum = sums.entry(database).or_default();
            sum.keys += size.keys;
            sum.volatile += size.volatile;
        }
        sums
    }

    /// Returns the number of keys of a database in a slot, without those that are being sent to another node.
    pub fn count_in_slot(&self, slot: Slot, database: Database) -> usize {
        let partition = self.lock(slot.partition());
        match partition.len_of(database) {
            0 => 0,
            len if len == partition.len() => partition.count_in_slot(slot),
            _ => names_in_slot(&partition, slot, database).count(),
        }
    }

    /// Returns true if keys of a slot are being sent to another node.
    pub fn has_keys_in_transit(&self, slot: Slot) -> bool {
        self.lock(slot.partition()).in_transit.iter().any(|key| Slot::of_key(key) == slot)
    }

    /// Returns the names of up to `limit` keys of a database in a slot, without those that are being sent to
    /// another node.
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
pub struct Locked<'k> {
    guard: MutexGuard<'k, Partition>,
    stats: &'k PartitionStats,
}

impl Drop for Locked<'_> {
    #[inline]
    fn drop(&mut self) {
        self.stats.publish(&mut self.guard);
    }
}

impl std::ops::Deref for Locked<'_> {
    type Target = Partition;

    #[inline]
    fn deref(&self) -> &Partition {
        &self.guard
    }
}

impl std::ops::DerefMut for Locked<'_> {
    #[inline]
    fn deref_mut(&mut self) -> &mut Partition {
        &mut self.guard
    }
}
