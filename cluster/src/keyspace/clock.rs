//! A key's 24-bit access clock. LRU stores the last access time in seconds; LFU stores a time in minutes and
//! a logarithmic counter.

use rustidocs_runtime::rng::Rng;

/// Bit mask for the clock.
const MASK: u32 = 0x00FF_FFFF;

/// Initial counter value (Redis's `LFU_INIT_VAL`). Nonzero so that new keys are not evicted first.
const LFU_START: u32 = 5;

/// Returns the LRU clock for a timestamp.
#[inline]
pub fn lru(now_ms: u64) -> u32 {
    (now_ms / 1_000) as u32 & MASK
}

/// Returns the LRU clock of a key idle for `idle_s` seconds, clamped to the clock's range.
pub fn lru_from_idle_time(idle_s: u64, now_ms: u64) -> u32 {
    lru(now_ms).wrapping_sub(idle_s.min(u64::from(MASK)) as u32) & MASK
}

/// Returns the number of seconds since an LRU clock was set. The clock's range is 194 days.
pub fn idle_s(clock: u32, now_ms: u64) -> u32 {
    lru(now_ms).wrapping_sub(clock) & MASK
}

/// LFU settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lfu {
    /// `lfu-log-factor`: with a higher factor the counter grows more slowly.
    pub log_factor: u32,
    /// `lfu-decay-time`: minutes between counter decrements; 0 means never.
    pub decay_min: u32,
}

impl Lfu {
    /// Returns the access counter (0 to 255) stored in a clock, adjusted for decay since the last access.
    pub fn frequency(&self, clock: u32, now_ms: u64) -> u32 {
        let elapsed = minutes(now_ms).wrapping_sub(clock >> 8) & 0xFFFF;
        let fallen = elapsed.checked_div(self.decay_min).unwrap_or(0);
        (clock & 0xFF).saturating_sub(fallen)
    }

    /// Returns the updated clock after a key is accessed. The higher the counter, the less likely it is to be
    /// incremented.
    pub fn after_access(&self, clock: u32, now_ms: u64, rng: &mut Rng) -> u32 {
        let counter = self.frequency(clock, now_ms);
        let above = u64::from(counter.saturating_sub(LFU_START));
        let grows = counter < 0xFF && rng.below(above * u64::from(self.log_factor) + 1) == 0;
        minutes(now_ms) << 8 | (counter + u32::from(grows))
    }

    /// Returns the clock of a new key.
    pub fn initial_clock(&self, now_ms: u64) -> u32 {
        self.with_frequency(LFU_START as u8, now_ms)
    }

    /// Returns an access clock with the given frequency counter.
    pub fn with_frequency(&self, frequency: u8, now_ms: u64) -> u32 {
        minutes(now_ms) << 8 | u32::from(frequency)
    }
}

fn minutes(now_ms: u64) -> u32 {
    (now_ms / 60_000) as u32 & 0xFFFF
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lfu_counter_increases_on_access_and_decays_over_time() {
        let lfu = Lfu { log_factor: 10, decay_min: 1 };
        let mut rng = Rng::from_seed(1);
        let now = 1_700_000_000_000;
        let used = |times: usize, rng: &mut Rng| {
            (0..times).fold(lfu.initial_clock(now), |clock, _| lfu.after_access(clock, now, rng))
        };
        let (few, many) = (used(100, &mut rng), used(100_000, &mut rng));
        let frequency = |clock, now| lfu.frequency(clock, now);
        assert!(
            frequency(few, now) > 5
                && frequency(many, now) > 100
                && frequency(few, now) < frequency(many, now)
        );
        assert_eq!(frequency(many, now + 7 * 60_000), frequency(many, now) - 7);
        assert_eq!(frequency(few, now + 3_600_000), 0);
    }

    #[test]
    fn idle_time_survives_clock_wraparound() {
        let wrap_ms = (u64::from(MASK) + 1) * 1_000;
        assert_eq!(idle_s(lru(wrap_ms - 2_000), wrap_ms + 3_000), 5);
    }
}
