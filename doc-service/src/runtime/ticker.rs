//! A common beat for timers that need not be exact.
//!
//! To wake up costs more than most of the work that follows, and requests that go out together share their
//! system calls and their round trips. So timers of many documents and connections ring at the same moments.

use rustidocs_runtime::time::{Duration, Instant, Interval, MissedTickBehavior, interval};

/// Number of beats in the period of a timer. With fewer, the work of a beat would hold up keystrokes.
const BEATS_PER_PERIOD: u32 = 12;

/// The origin from which the beats of a service are counted.
#[derive(Debug, Clone, Copy)]
pub struct Beat(pub Instant);

impl Beat {
    /// Returns the last beat that is at most `period` after `now`.
    pub fn before(self, now: Instant, period: Duration) -> Instant {
        let (due, step) = (now + period, (period / BEATS_PER_PERIOD).as_nanos().max(1));
        let late = due.saturating_duration_since(self.0).as_nanos() % step;
        due - Duration::from_nanos(u64::try_from(late).unwrap_or_default())
    }

    /// Makes a timer that rings on the beat, once in each period.
    pub fn interval(self, period: Duration) -> Interval {
        let mut ticks = interval(period);
        ticks.reset_at(self.before(Instant::now(), period));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        ticks
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timers_that_start_at_about_the_same_time_ring_together_and_never_late() {
        let origin = Instant::now();
        let due =
            |ms| Beat(origin).before(origin + Duration::from_millis(ms), Duration::from_secs(3)) - origin;
        assert_eq!([0, 249, 250, 251].map(|ms| due(ms).as_millis()), [3_000, 3_000, 3_250, 3_250]);
    }
}
