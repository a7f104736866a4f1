//! Storage for large hashes, sets and sorted sets: a vector of records, indexed by key with a hash table.
//!
//! Records stay in insertion order, except that a removal swaps the last record into the vacated position.
//! This has three advantages:
//!
//! - The order does not depend on hash bits, so it is the same on every node.
//! - A random element can be selected simply by generating a random index.
//! - A back-to-front scan visits every record that exists for the entire duration of the scan, regardless of
//!   insertions and removals. Records only move toward the front, which the scan has not reached yet.
//!
//! The table stores 32 bits of each hash, so it can grow without reading records.

use super::heap::vec_allocation_size;
use foldhash::fast::RandomState;
use hashbrown::HashTable;
use std::hash::{BuildHasher, Hasher};

/// Minimum capacity, in records, at which the collection is considered for shrinking.
const SHRINK_MIN: usize = 64;

/// A keyed element of a [`DenseTable`].
pub trait Record {
    /// Returns the key, which is unique in its collection.
    fn key(&self) -> &[u8];

    /// Returns the record's heap usage in bytes.
    fn heap_bytes(&self) -> usize;
}

impl Record for Box<[u8]> {
    fn key(&self) -> &[u8] {
        self
    }

    fn heap_bytes(&self) -> usize {
        super::heap::allocation_size(self.len())
    }
}

/// A vector of records, indexed by key.
#[derive(Debug, Clone)]
pub struct DenseTable<R> {
    records: Vec<R>,
    index: HashTable<IndexEntry>,
    hasher: RandomState,
    /// Sum of all [`Record::heap_bytes`].
    heap_bytes: usize,
}

#[derive(Debug, Clone, Copy)]
struct IndexEntry {
    hash: u32,
    at: u32,
}

impl<R: Record> DenseTable<R> {
    /// Creates an empty collection with room for `capacity` records.
    pub fn with_capacity(capacity: usize) -> DenseTable<R> {
        DenseTable {
            records: Vec::with_capacity(capacity),
            index: HashTable::with_capacity(capacity),
            hasher: RandomState::default(),
            heap_bytes: 0,
        }
    }

    /// Returns the number of records.
    pub(crate) fn len(&self) -> usize {
        self.records.len()
    }

    /// Returns the combined size of the vector, table and records in bytes.
    pub fn memory_bytes(&self) -> usize {
        vec_allocation_size::<R>(self.records.capacity()) + self.index.allocation_size() + self.heap_bytes
    }

    /// Returns the position of the record with this key.
    pub fn find(&self, key: &[u8]) -> Option<usize> {
        let hash = self.hash(key);
        let records = &self.records;
        let same = |entry: &IndexEntry| {
            entry.hash == hash && records.get(entry.at as usize).is_some_and(|r| r.key() == key)
        };
        self.index.find(widen_hash(hash), same).map(|entry| entry.at as usize)
    }

    /// Returns the record with this key.
    pub fn get(&self, key: &[u8]) -> Option<&R> {
        self.find(key).and_then(|at| self.records.get(at))
    }

    /// Returns the record at a position.
    pub fn at(&self, at: usize) -> Option<&R> {
        self.records.get(at)
    }

    /// Returns all records in order.
    pub fn as_slice(&self) -> &[R] {
        &self.records
    }

    /// Appends a record. Its key must not already be present.
    ///
    /// There can be at most 2³² records. The caller checks `limits::COLLECTION_ENTRIES_MAX`.
    pub fn push(&mut self, record: R) {
        let hash = self.hash(record.key());
        let Ok(at) = u32::try_from(self.records.len()) else { return };
        self.heap_bytes += record.heap_bytes();
        self.records.push(record);
        self.index.insert_unique(widen_hash(hash), IndexEntry { hash, at }, |entry| widen_hash(entry.hash));
    }

    /// Replaces the existing record that has the same key, and returns the old record.
    pub fn replace(&mut self, at: usize, record: R) -> Option<R> {
        let old = self.records.get_mut(at)?;
        self.heap_bytes = self.heap_bytes + record.heap_bytes() - old.heap_bytes();
        Some(std::mem::replace(old, record))
    }

    /// Modifies a record in place. Its key and `heap_bytes` must not change.
    pub fn modify(&mut self, at: usize, change: impl FnOnce(&mut R)) {
        if let Some(record) = self.records.get_mut(at) {
            change(record);
        }
    }

    /// Removes the record with this key and returns its position, which the last record takes.
    pub fn remove(&mut self, key: &[u8]) -> Option<usize> {
        let hash = self.hash(key);
        let records = &self.records;
        let same = |entry: &IndexEntry| {
            entry.hash == hash && records.get(entry.at as usize).is_some_and(|r| r.key() == key)
        };
        let (found, _) = self.index.find_entry(widen_hash(hash), same).ok()?.remove();
        let at = found.at as usize;
        let last = (self.records.len() - 1) as u32;
        if found.at != last {
            let moved = self.hash(self.records.last()?.key());
            if let Some(of_last) = self.index.find_mut(widen_hash(moved), |other| other.at == last) {
                of_last.at = found.at;
            }
        }
        let record = self.records.swap_remove(at);
        self.heap_bytes -= record.heap_bytes();
        self.shrink();
        Some(at)
    }

    /// Calls `visit` for up to `count` records, from `cursor` toward the front. Cursor 0 starts a scan.
    /// Returns the next cursor, or 0 when done.
    pub fn scan(&self, cursor: u64, count: usize, mut visit: impl FnMut(&R)) -> u64 {
        let len = self.records.len();
        let end = if cursor == 0 { len } else { usize::try_from(cursor).unwrap_or(len).min(len) };
        let begin = end.saturating_sub(count.max(1));
        self.records[begin..end].iter().rev().for_each(&mut visit);
        begin as u64
    }

    fn shrink(&mut self) {
        let (len, capacity) = (self.records.len(), self.records.capacity());
        if capacity >= SHRINK_MIN && len < capacity / 4 {
            self.records.shrink_to(len * 2);
            self.index.shrink_to(len * 2, |entry| widen_hash(entry.hash));
        }
    }

    fn hash(&self, key: &[u8]) -> u32 {
        let mut hasher = self.hasher.build_hasher();
        hasher.write(key);
        let hash = hasher.finish();
        (hash ^ (hash >> 32)) as u32
    }
}

/// Widens a stored hash to 64 bits. This is necessary because the table derives the bucket from the low bits
/// and the tag from the high bits.
const fn widen_hash(hash: u32) -> u64 {
    (hash as u64) << 32 | hash as u64
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    fn boxed(number: u16) -> Box<[u8]> {
        number.to_string().into_bytes().into()
    }

    proptest! {
        #[test]
        fn behaves_like_reference_set(steps in proptest::collection::vec((any::<bool>(), 0u16..200), 0..600)) {
            let mut dense = DenseTable::with_capacity(0);
            let mut model = BTreeSet::new();
            for (add, number) in steps {
                let key = boxed(number);
                if add {
                    if dense.find(&key).is_none() {
                        dense.push(key.clone());
                    }
                    model.insert(number);
                } else {
                    prop_assert_eq!(dense.remove(&key).is_some(), model.remove(&number));
                }
                prop_assert_eq!(dense.len(), model.len());
                prop_assert_eq!(dense.find(&key).is_some(), model.contains(&number));
            }
            for (at, record) in dense.as_slice().iter().enumerate() {
                prop_assert_eq!(dense.find(record), Some(at));
            }
            let heap: usize = dense.as_slice().iter().map(Record::heap_bytes).sum();
            prop_assert_eq!(dense.heap_bytes, heap);
        }

        #[test]
        fn scan_visits_every_record_that_is_not_removed(
            count in 1usize..20,
            changes in proptest::collection::vec((any::<bool>(), 0u16..300), 0..200),
        ) {
            let mut dense = DenseTable::with_capacity(0);
            (0..300).for_each(|number| dense.push(boxed(number)));
            let mut changes = changes.into_iter();
            let (mut seen, mut cursor) = (BTreeSet::new(), 0);
            let mut touched = BTreeSet::new();
            loop {
                cursor = dense.scan(cursor, count, |record| { seen.insert(record.clone()); });
                if cursor == 0 {
                    break;
                }
                for (add, number) in changes.by_ref().take(7) {
                    touched.insert(boxed(number));
                    if add && dense.find(&boxed(number)).is_none() {
                        dense.push(boxed(number));
                    } else if !add {
                        dense.remove(&boxed(number));
                    }
                }
            }
            for number in 0..300 {
                prop_assert!(touched.contains(&boxed(number)) || seen.contains(&boxed(number)), "{} missed", number);
            }
        }
    }

    #[test]
    fn releases_memory_when_most_records_are_removed() {
        let mut dense = DenseTable::with_capacity(0);
        (0..10_000).for_each(|number| dense.push(boxed(number)));
        let full = dense.memory_bytes();
        (0..9_990).for_each(|number| assert!(dense.remove(&boxed(number)).is_some()));
        assert!(dense.memory_bytes() < full / 20, "{} of {full}", dense.memory_bytes());
    }
}
