//! Backoff between connection attempts.

use rustidocs_runtime::client::backoff;
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::time::Duration;

use super::limits::LINK_HELD_MIN;

/// The initial delay.
const FIRST: Duration = Duration::from_millis(250);

/// The maximum reconnect delay. A banner is shown while the app waits to reconnect.
const LONGEST: Duration = Duration::from_secs(5);

/// Exponential backoff with jitter, so clients do not all reconnect to a restarted service at the same time.
#[derive(Debug)]
pub struct Backoff {
    delays: backoff::Backoff,
    rng: Rng,
}

impl Backoff {
    /// Creates a backoff that starts at the initial delay.
    pub fn new(rng: Rng) -> Backoff {
        Backoff { delays: backoff::Backoff::new(FIRST, LONGEST), rng }
    }

    /// Returns the next delay: a random value between half the current limit and the full limit. The limit
    /// doubles up to the maximum delay.
    pub fn next_delay(&mut self) -> Duration {
        self.delays.next_delay(&mut self.rng)
    }

    /// Records that a connection closed after being open for `time`. If it was open for at least
    /// [`LINK_HELD_MIN`], resets the backoff and returns true.
    pub fn reset_if_stable(&mut self, time: Duration) -> bool {
        let held = time >= LINK_HELD_MIN;
        if held {
            self.delays.reset();
        }
        held
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_double_up_to_the_maximum_and_include_jitter() {
        let mut backoff = Backoff::new(Rng::from_seed(1));
        let waits: Vec<Duration> = (0..12).map(|_| backoff.next_delay()).collect();
        for (attempt, wait) in waits.iter().enumerate() {
            let bound = FIRST.saturating_mul(1 << attempt.min(16)).min(LONGEST);
            assert!(*wait >= bound / 2 && *wait <= bound, "attempt {attempt}: {wait:?}");
        }
        let mut other = Backoff::new(Rng::from_seed(2));
        assert_ne!(waits, (0..12).map(|_| other.next_delay()).collect::<Vec<_>>());
        assert!(!backoff.reset_if_stable(LINK_HELD_MIN - Duration::from_millis(1)));
        assert!(backoff.next_delay() >= LONGEST / 2, "an immediate rejection does not reset the backoff");
        assert!(backoff.reset_if_stable(LINK_HELD_MIN));
        assert!(backoff.next_delay() <= FIRST);
    }
}
