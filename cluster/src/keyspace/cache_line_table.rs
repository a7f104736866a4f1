//! A hash table whose buckets are cache lines.
//!
//! With a million keys, every lookup misses the CPU cache, so its cost depends on the number of misses. Each
//! cache line stores three entries and two bytes of each entry's hash. A lookup therefore reads one cache
//! line, and reads the entry only if the hash matches. By comparison, hashbrown stores hashes separately and
//! reads an extra cache line. See docs/internals/benchmarks.md for GET results with a million keys at
//! pipeline depth 64.
//!
//! If an entry's cache line is full, the entry overflows into the next one. Each cache line counts its
//! overflowed entries in `passed`, so lookups can stop early and removal needs no tombstones.

use prefetch_index::prefetch_index;

use super::entry::KeyEntry;

/// Number of entries per cache line.
const LANES: usize = 3;

/// Maximum load factor, in sixths. At this load, most keys stay in the bucket they hash to.
const FULL_SIXTHS: usize = 5;

/// A single 64-byte cache line.
#[repr(align(64))]
struct Line {
    /// A nonzero tag taken from the top bits of each entry's hash, or zero for a vacant entry.
    tags: [u16; LANES],
    /// Number of entries that overflowed from this line to the next.
    passed: u32,
    /// The entries. An entry is vacant if its tag is zero.
    entries: [KeyEntry; LANES],
}

/// A hash table of entries.
#[derive(Default)]
pub struct CacheLineTable {
    /// The buckets. The bucket count is always zero or a power of two.
    lines: Box<[Line]>,
    len: usize,
}

#[inline]
fn tag(hash: u64) -> u16 {
    ((hash >> 48) as u16).max(1)
}

impl CacheLineTable {
    /// Creates a table with the given capacity.
    pub fn with_capacity(entries: usize) -> CacheLineTable {
        let count = match entries {
            0 => 0,
            _ => (entries * 6).div_ceil(FULL_SIXTHS * LANES).next_power_of_two(),
        };
        CacheLineTable::with_lines(count)
    }

    fn with_lines(count: usize) -> CacheLineTable {
        let empty =
            |_| Line { tags: [0; LANES], passed: 0, entries: std::array::from_fn(|_| KeyEntry::vacant()) };
        CacheLineTable { lines: (0..count).map(empty).collect(), len: 0 }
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

    /// Returns the total number of entry positions in the table, whether occupied or vacant.
    pub fn position_count(&self) -> usize {
        self.lines.len() * LANES
    }

    /// Returns the positions of entries whose tag matches this hash. May include false positives.
    #[inline]
    pub fn matching(&self, hash: u64) -> impl Iterator<Item = usize> {
        let (tag, mask) = (tag(hash), self.lines.len().wrapping_sub(1));
        let mut next = (!self.lines.is_empty()).then_some(hash as usize & mask);
        // Visit each line at most once, so that a bad count cannot cause an infinite loop.
        let mut left = self.lines.len();
        std::iter::from_fn(move || {
            let at = next?;
            let line = &self.lines[at];
            left -= 1;
            next = (line.passed > 0 && left > 0).then_some((at + 1) & mask);
            Some((at, line))
        })
        .flat_map(move |(at, line)| {
            (0..LANES).filter(move |&lane| line.tags[lane] == tag).map(move |lane| at * LANES + lane)
        })
    }

    /// Returns the position of the entry that has this hash and satisfies the predicate `is_it`.
    #[inline]
    pub fn find(&self, hash: u64, mut is_it: impl FnMut(&KeyEntry) -> bool) -> Option<usize> {
        if self.lines.is_empty() {
            return None;
        }
        let (tag, mask) = (tag(hash), self.lines.len() - 1);
        let mut at = hash as usize & mask;
        for _ in 0..self.lines.len() {
            let line = &self.lines[at];
            for lane in 0..LANES {
                if line.tags[lane] == tag && is_it(&line.entries[lane]) {
                    return Some(at * LANES + lane);
                }
            }
            if line.passed == 0 {
                return None;
            }
            at = (at + 1) & mask;
        }
        None
    }

    /// Prefetches the cache line for an entry with this hash.
    #[inline]
    pub fn prefetch_line(&self, hash: u64) {
        if !self.lines.is_empty() {
            prefetch_index(&self.lines, hash as usize & (self.lines.len() - 1));
        }
    }

    /// Prefetches the entry with this hash, if there is one. Returns true if it may be a cold value.
    #[inline]
    pub fn prefetch_entry(&self, hash: u64) -> bool {
        let entry = self.find(hash, |_| true).and_then(|position| self.get(position));
        matches!(entry.inspect(|entry| entry.prefetch()), Some(KeyEntry::Object(_)))
    }

    /// Returns the entry at a position.
    #[inline]
    pub fn get(&self, position: usize) -> Option<&KeyEntry> {
        let (line, lane) = (self.lines.get(position / LANES)?, position % LANES);
        (line.tags[lane] != 0).then_some(&line.entries[lane])
    }

    /// Mutably borrows the entry at a position. Its key must not change.
    #[inline]
    pub fn get_mut(&mut self, position: usize) -> Option<&mut KeyEntry> {
        let (line, lane) = (self.lines.get_mut(position / LANES)?, position % LANES);
        (line.tags[lane] != 0).then_some(&mut line.entries[lane])
    }

    /// Inserts an entry whose key is not yet in the table. `hash_of` computes an entry's hash.
    pub fn insert(&mut self, hash: u64, entry: KeyEntry, hash_of: impl Fn(&KeyEntry) -> u64) {
        if (self.len + 1) * 6 > self.position_count() * FULL_SIXTHS {
            self.grow(&hash_of);
        }
        self.put(hash, entry);
    }

    /// Removes the entry at the given position. `hash_of` computes an entry's hash.
    pub fn remove(&mut self, position: usize, hash_of: impl Fn(&KeyEntry) -> u64) -> Option<KeyEntry> {
        let hash = hash_of(self.get(position)?);
        let (stands, mask) = (position / LANES, self.lines.len() - 1);
        let mut at = hash as usize & mask;
        while at != stands {
            self.lines[at].passed -= 1;
            at = (at + 1) & mask;
        }
        let line = &mut self.lines[stands];
        line.tags[position % LANES] = 0;
        self.len -= 1;
        Some(std::mem::replace(&mut line.entries[position % LANES], KeyEntry::vacant()))
    }

    /// Returns all entries, in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = &KeyEntry> {
        (0..self.position_count()).filter_map(|position| self.get(position))
    }

    /// Removes all entries and returns them.
    pub fn drain(&mut self) -> impl Iterator<Item = KeyEntry> + use<> {
        self.len = 0;
        std::mem::take(&mut self.lines).into_iter().flat_map(|line| {
            line.tags.into_iter().zip(line.entries).filter(|(tag, _)| *tag != 0).map(|(_, entry)| entry)
        })
    }

    /// Returns the total size of the buckets in bytes.
    pub fn memory(&self) -> usize {
        self.lines.len() * size_of::<Line>()
    }

    fn grow(&mut self, hash_of: &impl Fn(&KeyEntry) -> u64) {
        // Rehashing reads every key. Prefetching them together costs one memory stall instead of many.
        self.iter().for_each(KeyEntry::prefetch);
        let mut larger = CacheLineTable::with_lines((self.lines.len() * 2).max(1));
        for entry in self.drain() {
            larger.put(hash_of(&entry), entry);
        }
        *self = larger;
    }

    /// Inserts an entry. The table must have room.
    fn put(&mut self, hash: u64, entry: KeyEntry) {
        let mask = self.lines.len() - 1;
        let mut at = hash as usize & mask;
        loop {
            let line = &mut self.lines[at];
            if let Some(lane) = line.tags.iter().position(|&tag| tag == 0) {
                line.tags[lane] = tag(hash);
                line.entries[lane] = entry;
                self.len += 1;
                return;
            }
            line.passed += 1;
            at = (at + 1) & mask;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use proptest::prelude::*;

    use super::*;
    use crate::keyspace::entry::NEVER;

    #[test]
    fn bucket_is_the_size_of_a_cache_line() {
        assert_eq!((size_of::<Line>(), align_of::<Line>()), (64, 64));
    }

    /// A weak hash function that causes frequent bucket overflows and tag collisions.
    fn hash_of(entry: &KeyEntry) -> u64 {
        let key = u64::from(entry.key()[0]);
        ((key % 3) << 48) | (key % 5)
    }

    proptest! {
        #[test]
        fn behaves_like_reference_map(steps in prop::collection::vec((any::<bool>(), 0..60u8), 0..400)) {
            let (mut lines, mut map) = (CacheLineTable::default(), HashMap::new());
            for (number, (put, key)) in steps.into_iter().enumerate() {
                let value = number.to_string();
                let entry = KeyEntry::string(&[key], value.as_bytes(), NEVER, 0);
                let hash = hash_of(&entry);
                let found = lines.find(hash, |entry| entry.key() == [key]);
                prop_assert_eq!(found.is_some(), map.contains_key(&key));
                prop_assert!(found.is_none_or(|position| lines.matching(hash).any(|at| at == position)));
                match (put, found) {
                    (true, None) => {
                        lines.insert(hash, entry, hash_of);
                        map.insert(key, value);
                    }
                    (false, Some(position)) => {
                        let removed = lines.remove(position, hash_of).unwrap();
                        let value = map.remove(&key).unwrap();
                        prop_assert_eq!(removed.as_string(), Some(value.as_bytes().into()));
                    }
                    _ => {}
                }
            }
            prop_assert_eq!(lines.len(), map.len());
            prop_assert_eq!(lines.iter().count(), map.len());
            let keys: Vec<u8> = lines.iter().map(|entry| entry.key()[0]).collect();
            for key in keys {
                let position = lines.find(hash_of(&KeyEntry::string(&[key], b"", NEVER, 0)), |entry| entry.key() == [key]).unwrap();
                lines.remove(position, hash_of).unwrap();
            }
            prop_assert!(lines.lines.iter().all(|line| line.passed == 0), "nothing is left behind");
        }
    }
}
