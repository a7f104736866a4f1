//! A hash table whose buckets are pairs of cache lines.
//!
//! With a million keys, every lookup misses the CPU cache, so its cost depends on the number of consecutive
//! misses. Each bucket stores seven entries and a tag of two bytes from each entry's hash. A lookup loads
//! both cache lines at once, and reads an entry only if its tag matches.
//!
//! The tag also selects the bucket. The table can therefore be resized without reading any key, which is
//! cheap enough to do in small steps, so little memory is unused. The price is that tags match by accident
//! more often as the table grows. It is meant for a few thousand entries at most.
//!
//! If an entry's bucket is full, the entry overflows into the next one. Each bucket has a small Bloom filter
//! of the entries that overflowed, so most lookups of missing keys stop early. Removal moves overflowed
//! entries back, so a table does not get slower as its keys are replaced.

use prefetch_index::prefetch_index;

use super::entry::KeyEntry;
use super::value::heap::allocation_size;

/// Number of entries per bucket.
const LANES: usize = 7;

/// Number of positions reserved for each bucket. A power of two makes positions cheap to decode.
const POSITIONS_PER_BUCKET: usize = LANES.next_power_of_two();

/// Maximum average number of entries per bucket. At this load, most keys stay in the bucket they hash to.
const LOAD_MAX: usize = 6;
const _: () = assert!(LOAD_MAX < LANES, "searches must reach a bucket that is not full");

/// The tag of a vacant lane.
const VACANT: u16 = 0;

/// Two adjacent cache lines.
#[repr(C, align(128))]
struct Bucket {
    /// The tag of each entry, or [`VACANT`].
    tags: [u16; LANES],
    /// The [`filter_bit`] of every entry that overflowed from this bucket to the next. Bits of removed
    /// entries may remain. Always zero unless the bucket is full.
    overflowed: u16,
    entries: [KeyEntry; LANES],
}

impl Bucket {
    fn new() -> Bucket {
        Bucket { tags: [VACANT; LANES], overflowed: 0, entries: std::array::from_fn(|_| KeyEntry::vacant()) }
    }

    /// Returns the lanes that have this tag. All tags are compared first, which avoids mispredicted branches.
    #[inline]
    fn lanes_with(&self, tag: u16) -> impl Iterator<Item = usize> + use<> {
        let mut matches = 0_u32;
        for (lane, &stored) in self.tags.iter().enumerate() {
            matches |= u32::from(stored == tag) << lane;
        }
        std::iter::from_fn(move || {
            if matches == 0 {
                return None;
            }
            let lane = matches.trailing_zeros() as usize;
            matches &= matches - 1;
            Some(lane)
        })
    }

    fn iter(&self) -> impl Iterator<Item = &KeyEntry> {
        self.tags.iter().zip(&self.entries).filter(|(tag, _)| **tag != VACANT).map(|(_, entry)| entry)
    }

    /// Vacates a lane, and returns its tag and entry.
    fn take(&mut self, lane: usize) -> (u16, KeyEntry) {
        let tag = std::mem::replace(&mut self.tags[lane], VACANT);
        (tag, std::mem::replace(&mut self.entries[lane], KeyEntry::vacant()))
    }

    /// Returns the entries with their tags.
    fn into_entries(self) -> impl Iterator<Item = (u16, KeyEntry)> {
        self.tags.into_iter().zip(self.entries).filter(|(tag, _)| *tag != VACANT)
    }

    #[inline]
    fn prefetch(&self) {
        prefetch_index(&self.entries, 0);
        prefetch_index(&self.entries, LANES - 1);
    }
}

/// A hash table of entries.
#[derive(Default)]
pub struct CacheLineTable {
    buckets: Box<[Bucket]>,
    len: usize,
}

#[inline]
fn tag(hash: u64) -> u16 {
    (hash as u16).max(VACANT + 1)
}

#[inline]
fn filter_bit(tag: u16) -> u16 {
    1 << (u32::from(tag) % u16::BITS)
}

impl CacheLineTable {
    /// Creates a table with at least the given capacity. It uses all the memory that the allocator reserves.
    pub fn with_capacity(entries: usize) -> CacheLineTable {
        let needed = entries.div_ceil(LOAD_MAX);
        // Growing by one bucket at a time would leave many partly used pages in the allocator.
        let needed = if needed > 1 { needed.next_multiple_of(2) } else { needed };
        let count = allocation_size(needed * size_of::<Bucket>()) / size_of::<Bucket>();
        CacheLineTable { buckets: (0..count).map(|_| Bucket::new()).collect(), len: 0 }
    }

    /// Returns the number of entries.
    #[inline]
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns true if there are no entries.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the position of the entry that has this hash and satisfies the predicate `is_it`.
    #[inline]
    pub fn find(&self, hash: u64, mut is_it: impl FnMut(&KeyEntry) -> bool) -> Option<usize> {
        let tag = tag(hash);
        let mut at = self.home(tag);
        loop {
            let bucket = self.buckets.get(at)?;
            bucket.prefetch();
            for lane in bucket.lanes_with(tag) {
                if is_it(&bucket.entries[lane]) {
                    return Some(at * POSITIONS_PER_BUCKET + lane);
                }
            }
            if bucket.overflowed & filter_bit(tag) == 0 {
                return None;
            }
            at = self.next(at);
        }
    }

    /// Like [`CacheLineTable::find`], but returns the positions of all such entries.
    pub fn find_all(&self, hash: u64, is_it: impl Fn(&KeyEntry) -> bool) -> impl Iterator<Item = usize> {
        let tag = tag(hash);
        let first = (!self.buckets.is_empty()).then(|| self.home(tag));
        let next =
            move |&at: &usize| (self.buckets[at].overflowed & filter_bit(tag) != 0).then(|| self.next(at));
        std::iter::successors(first, next)
            .flat_map(move |at| {
                self.buckets[at].lanes_with(tag).map(move |lane| at * POSITIONS_PER_BUCKET + lane)
            })
            .filter(move |&position| self.get(position).is_some_and(&is_it))
    }

    /// Prefetches the bucket for an entry with this hash.
    #[inline]
    pub fn prefetch_bucket(&self, hash: u64) {
        let home = self.home(tag(hash));
        if let Some(bucket) = self.buckets.get(home) {
            bucket.prefetch();
            // In a table this full, lookups often continue in the next bucket.
            prefetch_index(&self.buckets, self.next(home));
        }
    }

    /// Prefetches the entry with this hash, if there is one. Returns true if it may be a cold value.
    #[inline]
    pub fn prefetch_entry(&self, hash: u64) -> bool {
        let mut may_be_cold = false;
        self.find(hash, |entry| {
            entry.prefetch();
            may_be_cold = entry.as_object().is_some();
            true
        });
        may_be_cold
    }

    /// Returns the entry at a position.
    #[inline]
    pub fn get(&self, position: usize) -> Option<&KeyEntry> {
        let bucket = self.buckets.get(position / POSITIONS_PER_BUCKET)?;
        let lane = position % POSITIONS_PER_BUCKET;
        (*bucket.tags.get(lane)? != VACANT).then(|| &bucket.entries[lane])
    }

    /// Mutably borrows the entry at a position. Its key must not change.
    #[inline]
    pub fn get_mut(&mut self, position: usize) -> Option<&mut KeyEntry> {
        let bucket = self.buckets.get_mut(position / POSITIONS_PER_BUCKET)?;
        let lane = position % POSITIONS_PER_BUCKET;
        (*bucket.tags.get(lane)? != VACANT).then(|| &mut bucket.entries[lane])
    }

    /// Returns a random entry, or `None` if the table is empty.
    pub fn sample(&self, random: u32) -> Option<&KeyEntry> {
        let (before, after) = self.buckets.split_at(self.home(random as u16));
        let bucket = after.iter().chain(before).find(|bucket| bucket.iter().next().is_some())?;
        bucket.iter().nth((random >> u16::BITS) as usize % bucket.iter().count())
    }

    /// Inserts an entry whose key is not yet in the table.
    pub fn insert(&mut self, hash: u64, entry: KeyEntry) {
        if self.len == self.buckets.len() * LOAD_MAX {
            self.grow();
        }
        self.put(tag(hash), entry);
        self.len += 1;
    }

    /// Removes the entry at the given position. Other entries may move.
    pub fn remove(&mut self, position: usize) -> Option<KeyEntry> {
        self.get(position)?;
        let mut at = position / POSITIONS_PER_BUCKET;
        let (_, removed) = self.buckets[at].take(position % POSITIONS_PER_BUCKET);
        self.len -= 1;

        while let Some((from, lane)) = self.find_overflowed(at) {
            let (tag, entry) = self.buckets[from].take(lane);
            self.put(tag, entry);
            at = from;
        }
        self.buckets[at].overflowed = 0;
        Some(removed)
    }

    /// Returns all entries, in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = &KeyEntry> {
        self.buckets.iter().flat_map(Bucket::iter)
    }

    /// Removes all entries and returns them.
    pub fn drain(&mut self) -> impl Iterator<Item = KeyEntry> + use<> {
        std::mem::take(self).buckets.into_iter().flat_map(Bucket::into_entries).map(|(_, entry)| entry)
    }

    /// Returns the total size of the buckets in bytes.
    pub fn memory(&self) -> usize {
        size_of_val(&*self.buckets)
    }

    /// Returns the index of the bucket in which the search for a tag starts.
    #[inline]
    fn home(&self, tag: u16) -> usize {
        (usize::from(tag) * self.buckets.len()) >> u16::BITS
    }

    /// Returns the index of the bucket that this one overflows into.
    #[inline]
    fn next(&self, at: usize) -> usize {
        if at + 1 == self.buckets.len() { 0 } else { at + 1 }
    }

    /// Returns the number of steps from one bucket forward to another.
    fn distance(&self, from: usize, to: usize) -> usize {
        if from <= to { to - from } else { to + self.buckets.len() - from }
    }

    /// Returns the bucket and lane of an entry that overflowed from or through the bucket `start`.
    fn find_overflowed(&self, start: usize) -> Option<(usize, usize)> {
        let mut at = start;
        while self.buckets[at].overflowed != 0 {
            at = self.next(at);
            let has_passed =
                |&tag: &u16| tag != VACANT && self.distance(self.home(tag), at) >= self.distance(start, at);
            if let Some(lane) = self.buckets[at].tags.iter().position(has_passed) {
                return Some((at, lane));
            }
        }
        None
    }

    /// Grows the table by the smallest step.
    fn grow(&mut self) {
        let old = std::mem::replace(self, CacheLineTable::with_capacity(self.len + 1));
        self.len = old.len;
        for bucket in old.buckets {
            for (tag, entry) in bucket.into_entries() {
                self.put(tag, entry);
            }
        }
    }

    /// Stores an entry in the first bucket that has room. Does not update `len`.
    #[inline]
    fn put(&mut self, tag: u16, entry: KeyEntry) {
        let mut at = self.home(tag);
        loop {
            let bucket = &mut self.buckets[at];
            if let Some(lane) = bucket.lanes_with(VACANT).next() {
                bucket.tags[lane] = tag;
                bucket.entries[lane] = entry;
                return;
            }
            bucket.overflowed |= filter_bit(tag);
            at = self.next(at);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeSet, HashMap};

    use proptest::prelude::*;

    use super::*;
    use crate::keyspace::entry::NEVER;

    #[test]
    fn bucket_is_the_size_of_two_cache_lines() {
        assert_eq!(size_of::<Bucket>(), 128);
    }

    /// A weak hash function that causes tag collisions, and overflows that wrap around the end of the table.
    fn weak_hash(key: u8) -> u64 {
        [0, 9, 20_000, 45_001, 65_002, 65_535][usize::from(key) % 6]
    }

    fn entry(key: u8) -> KeyEntry {
        KeyEntry::string(&[key], b"", NEVER, 0)
    }

    fn position_of(table: &CacheLineTable, key: u8) -> Option<usize> {
        table.find(weak_hash(key), |entry| entry.key() == [key])
    }

    proptest! {
        #[test]
        fn behaves_like_reference_map(steps in prop::collection::vec((any::<bool>(), 0..120u8), 0..400)) {
            let mut table = CacheLineTable::default();
            let mut map = HashMap::new();
            for (number, (put, key)) in steps.into_iter().enumerate() {
                let found = position_of(&table, key);
                prop_assert_eq!(found.is_some(), map.contains_key(&key));
                let all: Vec<_> = table.find_all(weak_hash(key), |entry| entry.key() == [key]).collect();
                prop_assert_eq!(all, Vec::from_iter(found));
                match (put, found) {
                    (true, None) => {
                        let value = number.to_string();
                        table.insert(weak_hash(key), KeyEntry::string(&[key], value.as_bytes(), NEVER, 0));
                        map.insert(key, value);
                    }
                    (false, Some(position)) => {
                        let removed = table.remove(position).unwrap();
                        let value = map.remove(&key).unwrap();
                        prop_assert_eq!(removed.as_string(), Some(value.as_bytes().into()));
                    }
                    _ => {}
                }
                for bucket in &table.buckets {
                    prop_assert!(bucket.overflowed == 0 || bucket.iter().count() == LANES);
                }
            }
            prop_assert_eq!(table.len(), map.len());
            prop_assert_eq!(table.iter().count(), map.len());
            for key in map.into_keys() {
                table.remove(position_of(&table, key).unwrap()).unwrap();
            }
            prop_assert!(table.buckets.iter().all(|bucket| bucket.overflowed == 0), "nothing is left behind");
        }
    }

    #[test]
    fn every_entry_can_be_sampled() {
        let mut table = CacheLineTable::default();
        assert!(table.sample(7).is_none());
        for key in 0..40 {
            table.insert(weak_hash(key), entry(key));
        }
        let samples = (0..2_000_u32).map(|number| table.sample(number.wrapping_mul(0x9E37_79B9)).unwrap());
        assert_eq!(samples.map(KeyEntry::key).collect::<BTreeSet<_>>().len(), 40);
    }
}
