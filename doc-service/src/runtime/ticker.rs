//! A shared tick for timers that do not need to be precise.
//!
//! A wakeup usually costs more than the work it triggers, and batched requests share system calls and round
//! trips. Connection timers are therefore aligned to fire together.

use rustidocs_runtime::time::{Duration, Instant, Interval, MissedTickBehavior, interval};

/// Number of ticks per timer period. Using fewer ticks would concentrate so much work in each tick that
/// keystrokes would be delayed.
const BEATS_PER_PERIOD: u32 = 12;

/// The instant from which a service's ticks are counted.
#[derive(Debug, Clone, Copy)]
pub struct TickOrigin(pub Instant);

impl TickOrigin {
    /// Returns the last tick that is at most `period` after `now`.
    fn aligned_deadline(self, now: Instant, period: Duration) -> Instant {
        self.round_down(now + period, period)
    }

    /// Returns the last tick of timers with this period that is not after `due`.
    pub fn round_down(self, due: Instant, period: Duration) -> Instant {
        let step = (period / BEATS_PER_PERIOD).as_nanos().max(1);
        let late = due.saturating_duration_since(self.0).as_nanos() % step;
        due - Duration::from_nanos(u64::try_from(late).unwrap_or_default())
    }

    /// Creates a tick-aligned timer that fires once per period.
    pub fn interval(self, period: Duration) -> Interval {
        let mut ticks = interval(period);
        ticks.reset_at(self.aligned_deadline(Instant::now(), period));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        ticks
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timers_with_similar_deadlines_are_coalesced() {
        let origin = Instant::now();
        let due = |ms| {
            TickOrigin(origin).aligned_deadline(origin + Duration::from_millis(ms), Duration::from_secs(3))
                - origin
        };
        assert_eq!([0, 249, 250, 251].map(|ms| due(ms).as_millis()), [3_000, 3_000, 3_250, 3_250]);
    }
}
