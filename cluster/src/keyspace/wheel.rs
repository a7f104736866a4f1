//! A hierarchical timing wheel for the deadlines of a partition's keys.
//!
//! It has six levels of 64 buckets. A bucket of level *l* spans 64^*l* ticks. A key is added to the bucket of
//! its deadline and moves down a level at most five times. It comes out within a tick of its deadline.
//!
//! If a key is removed or gets another deadline, its old entry stays. So the caller compares what comes out
//! with the key. [`Wheel::sweep`] removes the stale entries when most are stale.

/// Length of a tick, milliseconds. A key may come out this late.
pub const TICK_MS: u64 = 8;

const LEVELS: usize = 6;
const BUCKETS: u64 = 64;
const BUCKET_BITS: u32 = 6;

/// Stale entries that are tolerated before a sweep pays.
const STALE_MIN: usize = 1_024;

/// Bits of [`ExpiringKey::packed`] for the slot within the partition.
const SLOT_BITS: u32 = 6;

/// A key with a deadline, identified by its hash.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ExpiringKey {
    /// Hash of the key.
    pub hash: u64,
    /// Deadline and slot in one word, so that an entry takes 16 bytes.
    packed: u64,
}

impl ExpiringKey {
    /// Creates an entry. `slot_index` is the index of the slot in its partition (0 to 63).
    pub fn new(hash: u64, slot_index: usize, deadline_ms: u64) -> ExpiringKey {
        let deadline = deadline_ms.min(u64::MAX >> SLOT_BITS);
        ExpiringKey { hash, packed: deadline << SLOT_BITS | slot_index as u64 }
    }

    /// Returns the deadline, Unix milliseconds. Deadlines after the year 9 million are cut.
    pub fn deadline_ms(&self) -> u64 {
        self.packed >> SLOT_BITS
    }

    /// Returns the index of the slot in its partition.
    pub fn slot_index(&self) -> usize {
        (self.packed & ((1 << SLOT_BITS) - 1)) as usize
    }

    fn tick(&self) -> u64 {
        self.deadline_ms() / TICK_MS + 1
    }
}

/// The deadlines of a partition.
pub struct Wheel {
    /// The last tick that has passed.
    now: u64,
    levels: [Vec<Vec<ExpiringKey>>; LEVELS],
    len: usize,
}

impl Wheel {
    /// Creates an empty wheel that begins at this moment.
    pub fn new(now_ms: u64) -> Wheel {
        Wheel { now: now_ms / TICK_MS, levels: Default::default(), len: 0 }
    }

    /// Returns the number of entries, stale ones included.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns true if there are no entries.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Adds a key.
    pub fn insert(&mut self, key: ExpiringKey) {
        self.add_to_bucket(key, self.now + 1);
        self.len += 1;
    }

    /// Advances to a moment, and takes out the expired keys, about `limit` at most. Returns true if there may
    /// be more.
    pub fn advance(&mut self, now_ms: u64, limit: usize, out: &mut Vec<ExpiringKey>) -> bool {
        let target = now_ms / TICK_MS;
        while self.now < target {
            if self.len == 0 {
                self.now = target;
                return false;
            }
            if out.len() >= limit {
                return true;
            }
            self.now += 1;
            // Higher levels come first, because entries that move down may have to move down again.
            for level in (1..LEVELS).rev() {
                if self.now.trailing_zeros() >= BUCKET_BITS * level as u32 {
                    self.cascade(level);
                }
            }
            let bucket = (self.now % BUCKETS) as usize;
            if let Some(bucket) = self.levels[0].get_mut(bucket) {
                self.len -= bucket.len();
                out.append(bucket);
            }
        }
        false
    }

    /// Removes stale entries if most are stale. `volatile` is the number of keys with a deadline.
    pub fn sweep(&mut self, volatile: usize, live: impl Fn(&ExpiringKey) -> bool) {
        if self.len <= 2 * volatile + STALE_MIN {
            return;
        }
        for bucket in self.levels.iter_mut().flatten() {
            bucket.retain(&live);
            bucket.shrink_to(2 * bucket.len());
        }
        self.len = self.levels.iter().flatten().map(Vec::len).sum();
    }

    fn cascade(&mut self, level: usize) {
        let bucket = (self.now >> (BUCKET_BITS * level as u32)) % BUCKETS;
        let fallen = self.levels[level].get_mut(bucket as usize).map(std::mem::take).unwrap_or_default();
        fallen.into_iter().for_each(|key| self.add_to_bucket(key, self.now));
    }

    /// Adds a key to the bucket of its tick, but not before the bucket of `earliest`.
    fn add_to_bucket(&mut self, key: ExpiringKey, earliest: u64) {
        let tick = key.tick().max(earliest);
        let distance = tick - self.now;
        let level = (distance.max(1).ilog2() / BUCKET_BITS) as usize;
        // A deadline beyond the last level goes into its last bucket, and is placed again from there.
        let (level, tick) = match level {
            0..LEVELS => (level, tick),
            _ => (LEVELS - 1, self.now + (1 << (BUCKET_BITS * LEVELS as u32)) - 1),
        };
        let buckets = &mut self.levels[level];
        if buckets.is_empty() {
            buckets.resize_with(BUCKETS as usize, Vec::new);
        }
        buckets[((tick >> (BUCKET_BITS * level as u32)) % BUCKETS) as usize].push(key);
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_runtime::rng::Rng;
    use rustidocs_runtime::testing::cases;

    use super::*;

    #[test]
    fn every_key_comes_out_after_its_deadline_and_within_a_tick_of_being_looked_for() {
        let start = 1_700_000_000_123;
        // In each run, more time passes than a bucket of level 4 spans.
        for seed in 0..cases(2, 20) {
            let mut rng = Rng::from_seed(seed);
            let mut wheel = Wheel::new(start);
            let mut now = start;
            let mut waiting = Vec::new();
            for step in 0..400_u64 {
                for _ in 0..rng.below(4) {
                    let far = 1 << rng.below(30);
                    let ahead = rng.below(far);
                    let key = ExpiringKey::new(rng.next_u64(), (step % 64) as usize, now + ahead);
                    wheel.insert(key);
                    waiting.push(key);
                }
                let span = 1 << rng.below(24);
                now += rng.below(span);
                let mut out = Vec::new();
                assert!(!wheel.advance(now, usize::MAX, &mut out));
                for key in out {
                    assert!(key.deadline_ms() < now, "seed {seed}: too early");
                    let position = waiting.iter().position(|other| *other == key).unwrap();
                    waiting.swap_remove(position);
                }
                let late = waiting.iter().filter(|key| key.deadline_ms() + 2 * TICK_MS < now).count();
                assert_eq!((late, wheel.len()), (0, waiting.len()), "seed {seed}");
            }
        }
    }

    #[test]
    fn stale_entries_are_forgotten_when_they_are_most() {
        let mut wheel = Wheel::new(0);
        (0..10_000).for_each(|hash| wheel.insert(ExpiringKey::new(hash, 0, 1_000_000 + hash)));
        wheel.sweep(5_000, |_| false);
        assert_eq!(wheel.len(), 10_000);
        wheel.sweep(10, |key| key.hash < 10);
        assert_eq!(wheel.len(), 10);
    }

    #[test]
    fn a_limit_leaves_the_rest_for_the_next_time() {
        let mut wheel = Wheel::new(0);
        (0..1_000).for_each(|hash| wheel.insert(ExpiringKey::new(hash, 0, hash)));
        let mut out = Vec::new();
        assert!(wheel.advance(10_000, 100, &mut out));
        assert!(out.len() >= 100 && out.len() < 200);
        assert!(!wheel.advance(10_000, usize::MAX, &mut out));
        assert_eq!(out.len(), 1_000);
    }
}
