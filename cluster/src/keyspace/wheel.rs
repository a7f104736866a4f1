//! A hierarchical timing wheel for key expiry in a partition.
//!
//! The wheel has six levels of 64 buckets; a level-*l* bucket spans 64^*l* ticks. A key is placed in the
//! bucket for its expiry time, cascades down at most five times, and fires within one tick of expiring.
//!
//! Removing a key or changing its expiry leaves the old entry in the wheel, so callers must check each fired
//! entry against the key. [`TimingWheel::sweep`] drops stale entries once they outnumber live entries.

/// Tick length in milliseconds, which is also the maximum delay before an expired key is reported.
pub const TICK_MS: u64 = 8;

const LEVELS: usize = 6;
const BUCKETS: u64 = 64;
const BUCKET_BITS: u32 = 6;

/// Number of stale entries the wheel can accumulate before it is swept.
const STALE_MIN: usize = 1_024;

/// Number of bits in [`ExpiringKey::packed`] that store the slot's index within the partition.
const SLOT_BITS: u32 = 6;

/// A key with an expiry, identified by its hash.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ExpiringKey {
    /// Hash of the key.
    pub hash: u64,
    /// Expiry and slot packed into one word to keep entries at 16 bytes.
    packed: u64,
}

impl ExpiringKey {
    /// Creates an entry. `slot_index` is the slot's index within its partition (0 to 63).
    pub fn new(hash: u64, slot_index: usize, deadline_ms: u64) -> ExpiringKey {
        let deadline = deadline_ms.min(u64::MAX >> SLOT_BITS);
        ExpiringKey { hash, packed: deadline << SLOT_BITS | slot_index as u64 }
    }

    /// Returns the expiry in Unix milliseconds, capped at about 9 million years after the epoch.
    pub fn expiry_ms(&self) -> u64 {
        self.packed >> SLOT_BITS
    }

    /// Returns the index of the slot in its partition.
    pub fn slot_index(&self) -> usize {
        (self.packed & ((1 << SLOT_BITS) - 1)) as usize
    }

    fn tick(&self) -> u64 {
        self.expiry_ms() / TICK_MS + 1
    }
}

/// A partition's expiry schedule.
pub struct TimingWheel {
    /// The last elapsed tick.
    now: u64,
    levels: [Vec<Vec<ExpiringKey>>; LEVELS],
    len: usize,
}

impl TimingWheel {
    /// Creates an empty wheel starting at `now_ms`.
    pub fn new(now_ms: u64) -> TimingWheel {
        TimingWheel { now: now_ms / TICK_MS, levels: Default::default(), len: 0 }
    }

    /// Adds a key.
    pub fn insert(&mut self, key: ExpiringKey) {
        self.add_to_bucket(key, self.now + 1);
        self.len += 1;
    }

    /// Advances to `now_ms` and drains up to roughly `limit` expired keys. Returns true if more may remain.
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
            // Process higher levels first, since cascaded entries may need to cascade again.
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

    /// Returns when the first bucket with keys fires or cascades, or `until_ms` if that is earlier.
    pub fn next_due_ms(&self, until_ms: u64) -> u64 {
        let mut due_ms = until_ms;
        for (level, buckets) in self.levels.iter().enumerate().filter(|(_, buckets)| !buckets.is_empty()) {
            let shift = BUCKET_BITS * level as u32;
            let start_ms = |bucket: u64| (bucket << shift) * TICK_MS;
            let upcoming = ((self.now >> shift) + 1..).take(BUCKETS as usize);
            let first = upcoming
                .take_while(|bucket| start_ms(*bucket) < due_ms)
                .find(|bucket| !buckets[(bucket % BUCKETS) as usize].is_empty());
            due_ms = first.map_or(due_ms, start_ms);
        }
        due_ms
    }

    /// Removes stale entries if they outnumber live entries. `volatile` is the number of keys with an expiry.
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

    /// Adds a key to the bucket for its tick, but no earlier than `earliest`.
    fn add_to_bucket(&mut self, key: ExpiringKey, earliest: u64) {
        let tick = key.tick().max(earliest);
        let distance = tick - self.now;
        let level = (distance.max(1).ilog2() / BUCKET_BITS) as usize;
        // An expiry beyond the top level goes in that level's last bucket and is rescheduled from there.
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
    use rustidocs_runtime::testing::test_seeds;

    use super::*;

    #[test]
    fn expired_keys_are_reported_within_one_tick() {
        let start = 1_700_000_000_123;
        // Each run covers more time than a level-4 bucket spans.
        for seed in test_seeds(2, 20) {
            let mut rng = Rng::from_seed(seed);
            let mut wheel = TimingWheel::new(start);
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
                    assert!(key.expiry_ms() < now, "seed {seed}: too early");
                    let position = waiting.iter().position(|other| *other == key).unwrap();
                    waiting.swap_remove(position);
                }
                let late = waiting.iter().filter(|key| key.expiry_ms() + 2 * TICK_MS < now).count();
                assert_eq!((late, wheel.len), (0, waiting.len()), "seed {seed}");
                let due_ms = wheel.next_due_ms(u64::MAX);
                assert!(due_ms > now, "seed {seed}");
                assert!(waiting.iter().all(|key| due_ms <= key.tick() * TICK_MS), "seed {seed}");
            }
        }
    }

    #[test]
    fn sweep_runs_only_when_most_entries_are_stale() {
        let mut wheel = TimingWheel::new(0);
        (0..10_000).for_each(|hash| wheel.insert(ExpiringKey::new(hash, 0, 1_000_000 + hash)));
        wheel.sweep(5_000, |_| false);
        assert_eq!(wheel.len, 10_000);
        wheel.sweep(10, |key| key.hash < 10);
        assert_eq!(wheel.len, 10);
    }

    #[test]
    fn keys_over_the_limit_are_deferred_to_the_next_call() {
        let mut wheel = TimingWheel::new(0);
        (0..1_000).for_each(|hash| wheel.insert(ExpiringKey::new(hash, 0, hash)));
        let mut out = Vec::new();
        assert!(wheel.advance(10_000, 100, &mut out));
        assert!(out.len() >= 100 && out.len() < 200);
        assert!(!wheel.advance(10_000, usize::MAX, &mut out));
        assert_eq!(out.len(), 1_000);
    }
}
