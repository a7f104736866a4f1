//! Storage for the keys in a single hash slot.
//!
//! Most slots have few keys and use a single table. Beyond [`LEAF_ENTRIES_MAX`], a slot is split into leaves
//! by hash bits (extendible hashing). An insertion therefore never moves more than one leaf, however many
//! keys share a hash tag, and SCAN can iterate in hash order, which is stable across growth.

use shared::limits::SLOTS;

use super::cache_line_table::CacheLineTable;
use super::entry::KeyEntry;
use super::key_hasher::KeyHasher;

/// Maximum number of entries in a leaf before it splits. A full leaf occupies 192 buckets, which limits
/// the cost of a split.
const LEAF_ENTRIES_MAX: usize = 1_152;

/// Maximum split depth. At this depth, a leaf grows like an ordinary hash table instead of splitting (2^32
/// leaves would never fit in memory).
const DEPTH_MAX: u32 = 32;

/// Number of bits in a hash's scan position. Combined with the slot bits, this gives a 53-bit cursor, which
/// is exactly representable even in clients that store numbers as floats.
pub const ORDER_BITS: u32 = 39;
const _: () = assert!(SLOTS << ORDER_BITS == 1 << f64::MANTISSA_DIGITS);

/// Returns a hash's position in SCAN order ([`ORDER_BITS`] bits). Excludes the lowest 16 bits, which
/// select the bucket and must still vary within a leaf.
#[inline]
pub fn scan_order(hash: u64) -> u64 {
    hash >> (64 - ORDER_BITS)
}

/// An entry's position, valid until the table changes.
#[derive(Clone, Copy)]
pub struct EntryPosition {
    leaf: usize,
    index: usize,
}

/// A table of the keys in a single hash slot.
pub struct SlotTable(TableLayout);

enum TableLayout {
    One(CacheLineTable),
    Many(Box<Directory>),
}

struct Directory {
    /// The number of high bits (`depth`) of a scan position that are used to select a leaf.
    depth: u32,
    index: Vec<u32>,
    leaves: Vec<Leaf>,
    len: usize,
}

struct Leaf {
    depth: u32,
    table: CacheLineTable,
}

impl SlotTable {
    /// Returns the number of keys.
    #[inline]
    pub fn len(&self) -> usize {
        match &self.0 {
            TableLayout::One(table) => table.len(),
            TableLayout::Many(directory) => directory.len,
        }
    }

    /// Returns true if there are no entries.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the position of a key.
    #[inline]
    pub fn find(&self, hash: u64, key: &[u8]) -> Option<EntryPosition> {
        let (leaf, table) = self.leaf_for(hash);
        let index = table.find(hash, |entry| entry.key() == key)?;
        Some(EntryPosition { leaf, index })
    }

    /// Prefetches the bucket for a key with this hash.
    #[inline]
    pub fn prefetch_bucket(&self, hash: u64) {
        self.leaf_for(hash).1.prefetch_bucket(hash);
    }

    /// Prefetches the entry with this hash, if there is one. Returns true if it may be a cold value.
    #[inline]
    pub fn prefetch_entry(&self, hash: u64) -> bool {
        self.leaf_for(hash).1.prefetch_entry(hash)
    }

    /// Returns the table for keys with this hash.
    #[inline]
    fn leaf_for(&self, hash: u64) -> (usize, &CacheLineTable) {
        match &self.0 {
            TableLayout::One(table) => (0, table),
            TableLayout::Many(directory) => directory.leaf(hash),
        }
    }

    /// Returns the entry at a position.
    #[inline]
    pub fn at(&self, position: EntryPosition) -> Option<&KeyEntry> {
        self.leaf(position.leaf)?.get(position.index)
    }

    /// Mutably borrows the entry at a position.
    #[inline]
    pub fn at_mut(&mut self, position: EntryPosition) -> Option<&mut KeyEntry> {
        self.leaf_mut(position.leaf)?.get_mut(position.index)
    }

    /// Removes the entry at a position.
    pub fn remove(&mut self, position: EntryPosition) -> Option<KeyEntry> {
        let entry = self.leaf_mut(position.leaf)?.remove(position.index)?;
        if let TableLayout::Many(directory) = &mut self.0 {
            directory.len -= 1;
        }
        if self.is_empty() {
            *self = SlotTable::default();
        }
        Some(entry)
    }

    /// Inserts an entry whose key is not in the table.
    pub fn insert(&mut self, hash: u64, entry: KeyEntry, hasher: KeyHasher) {
        if let TableLayout::One(table) = &mut self.0 {
            if table.len() < LEAF_ENTRIES_MAX {
                table.insert(hash, entry);
                return;
            }
            let leaf = Leaf { depth: 0, table: std::mem::take(table) };
            let len = leaf.table.len();
            self.0 =
                TableLayout::Many(Box::new(Directory { depth: 0, index: vec![0], leaves: vec![leaf], len }));
        }
        if let TableLayout::Many(directory) = &mut self.0 {
            directory.insert(hash, entry, hasher);
        }
    }

    /// Returns all entries, in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = &KeyEntry> {
        (0..self.leaf_count()).filter_map(|leaf| self.leaf(leaf)).flat_map(CacheLineTable::iter)
    }

    /// Returns the entries whose values are in memory. Copies the others to `cold`, so the caller can read
    /// them after releasing the lock.
    pub fn iter_in_memory(&self, cold: &mut Vec<KeyEntry>) -> impl Iterator<Item = &KeyEntry> {
        self.iter().filter(|entry| entry.as_cold().inspect(|_| cold.push((*entry).clone())).is_none())
    }

    /// Returns the entries of the leaf that contains `from`, in scan order and starting at that position.
    /// Also returns the start position of the next leaf, or `None` if this is the last leaf.
    pub fn scan(&self, from: u64, hasher: KeyHasher) -> (Vec<(u64, &KeyEntry)>, Option<u64>) {
        let (table, next) = match &self.0 {
            TableLayout::One(table) => (table, None),
            TableLayout::Many(directory) => directory.leaf_at_scan_position(from),
        };
        let mut found: Vec<_> = table
            .iter()
            .map(|entry| (scan_order(hasher.hash(entry.key())), entry))
            .filter(|(o, _)| *o >= from)
            .collect();
        found.sort_unstable_by_key(|(order, _)| *order);
        (found, next)
    }

    /// Returns a random entry, or `None` if the table is empty.
    pub fn sample(&self, random: u64) -> Option<&KeyEntry> {
        if self.is_empty() {
            return None;
        }
        let leaves = self.leaf_count();
        let first = (random >> 40) as usize % leaves;
        let table = (0..leaves)
            .filter_map(|step| self.leaf((first + step) % leaves))
            .find(|table| !table.is_empty())?;
        table.sample(random as u32)
    }

    /// Returns the positions of keys with this hash. There is at most one, unless two 64-bit hashes collide.
    pub fn find_hash(&self, hash: u64, hasher: KeyHasher) -> impl Iterator<Item = EntryPosition> {
        let (leaf, table) = self.leaf_for(hash);
        let matching = table.find_all(hash, move |entry| hasher.hash(entry.key()) == hash);
        matching.map(move |index| EntryPosition { leaf, index })
    }

    /// Returns the size of the tables in bytes, excluding the entries' allocations.
    pub fn table_memory(&self) -> usize {
        let tables: usize =
            (0..self.leaf_count()).filter_map(|leaf| self.leaf(leaf)).map(CacheLineTable::memory).sum();
        match &self.0 {
            TableLayout::One(_) => tables,
            TableLayout::Many(directory) => {
                tables + directory.index.len() * 4 + directory.leaves.len() * size_of::<Leaf>()
            }
        }
    }

    fn leaf_count(&self) -> usize {
        match &self.0 {
            TableLayout::One(_) => 1,
            TableLayout::Many(directory) => directory.leaves.len(),
        }
    }

    #[inline]
    fn leaf(&self, leaf: usize) -> Option<&CacheLineTable> {
        match &self.0 {
            TableLayout::One(table) => Some(table),
            TableLayout::Many(directory) => directory.leaves.get(leaf).map(|leaf| &leaf.table),
        }
    }

    #[inline]
    fn leaf_mut(&mut self, leaf: usize) -> Option<&mut CacheLineTable> {
        match &mut self.0 {
            TableLayout::One(table) => Some(table),
            TableLayout::Many(directory) => directory.leaves.get_mut(leaf).map(|leaf| &mut leaf.table),
        }
    }
}

impl Default for SlotTable {
    fn default() -> SlotTable {
        SlotTable(TableLayout::One(CacheLineTable::default()))
    }
}

impl Directory {
    #[inline]
    fn leaf(&self, hash: u64) -> (usize, &CacheLineTable) {
        let leaf = self.index[top_bits(scan_order(hash), self.depth)] as usize;
        (leaf, &self.leaves[leaf].table)
    }

    fn leaf_at_scan_position(&self, from: u64) -> (&CacheLineTable, Option<u64>) {
        let leaf = &self.leaves[self.index[top_bits(from, self.depth)] as usize];
        let next = (top_bits(from, leaf.depth) as u64 + 1) << (ORDER_BITS - leaf.depth);
        (&leaf.table, (next >> ORDER_BITS == 0).then_some(next))
    }

    fn insert(&mut self, hash: u64, entry: KeyEntry, hasher: KeyHasher) {
        let mut leaf = self.leaf(hash).0;
        while self.leaves[leaf].table.len() >= LEAF_ENTRIES_MAX && self.leaves[leaf].depth < DEPTH_MAX {
            self.split(leaf, hash, hasher);
            leaf = self.leaf(hash).0;
        }
        self.leaves[leaf].table.insert(hash, entry);
        self.len += 1;
    }

    /// Splits a leaf on the next hash bit, moving entries with that bit set to a new leaf. `hash` can be any
    /// hash that maps to the leaf.
    fn split(&mut self, leaf: usize, hash: u64, hasher: KeyHasher) {
        let depth = self.leaves[leaf].depth;
        if depth == self.depth {
            self.index = self.index.iter().flat_map(|&leaf| [leaf, leaf]).collect();
            self.depth += 1;
        }
        let mut old = std::mem::take(&mut self.leaves[leaf].table);
        let mut halves =
            [CacheLineTable::with_capacity(old.len() / 2), CacheLineTable::with_capacity(old.len() / 2)];
        for entry in old.drain() {
            let hash = hasher.hash(entry.key());
            let half = &mut halves[top_bits(scan_order(hash), depth + 1) & 1];
            half.insert(hash, entry);
        }
        let [low, high] = halves;
        let new = self.leaves.len() as u32;
        self.leaves[leaf] = Leaf { depth: depth + 1, table: low };
        self.leaves.push(Leaf { depth: depth + 1, table: high });
        let per_half = 1 << (self.depth - depth - 1);
        let first = (top_bits(scan_order(hash), depth) << (self.depth - depth)) + per_half;
        self.index[first..first + per_half].fill(new);
    }
}

/// Returns the top `bits` bits of a scan position.
#[inline]
fn top_bits(order: u64, bits: u32) -> usize {
    (order >> (ORDER_BITS - bits)) as usize
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::keyspace::entry::NEVER;

    fn key(number: usize) -> Vec<u8> {
        format!("key:{number}").into_bytes()
    }

    fn filled_table(hasher: KeyHasher, count: usize) -> SlotTable {
        let mut table = SlotTable::default();
        for number in 0..count {
            let key = key(number);
            table.insert(hasher.hash(&key), KeyEntry::string(&key, b"v", NEVER, 0), hasher);
        }
        table
    }

    #[test]
    fn lookup_and_removal_work_across_table_splits() {
        let hasher = KeyHasher::new(1);
        for count in [1, LEAF_ENTRIES_MAX, LEAF_ENTRIES_MAX + 1, 20_000] {
            let mut table = filled_table(hasher, count);
            assert_eq!((table.len(), table.iter().count()), (count, count));
            for number in 0..count {
                let key = key(number);
                let hash = hasher.hash(&key);
                assert_eq!(table.find_hash(hash, hasher).count(), 1);
                let position = table.find(hash, &key).unwrap();
                assert_eq!(table.remove(position).unwrap().key(), key);
                assert!(table.find(hash, &key).is_none());
            }
            assert!(table.is_empty() && table.sample(9).is_none());
        }
    }

    #[test]
    fn scan_visits_every_existing_key_while_the_table_grows() {
        let hasher = KeyHasher::new(7);
        let mut table = filled_table(hasher, 1_000);
        let (mut from, mut met, mut more) = (0, BTreeSet::new(), 1_000);
        loop {
            let (found, next) = table.scan(from, hasher);
            let batch: Vec<_> =
                found.iter().take(10).map(|(order, entry)| (*order, entry.key().to_vec())).collect();
            let cut = found.len() > batch.len();
            met.extend(batch.iter().map(|(_, key)| key.clone()));
            from = match (cut, batch.last(), next) {
                (true, Some((order, _)), _) => order + 1,
                (_, _, Some(next)) => next,
                _ => break,
            };
            let grow = if more < 20_000 { 100 } else { 0 };
            for _ in 0..grow {
                let key = key(more);
                table.insert(hasher.hash(&key), KeyEntry::string(&key, b"v", NEVER, 0), hasher);
                more += 1;
            }
        }
        assert!(more >= 20_000, "the table grew during the scan");
        assert!((0..1_000).all(|number| met.contains(&key(number))));
    }
}
