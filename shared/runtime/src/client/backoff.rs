//! Retry backoff.

use crate::rng::Rng;
use crate::time::Duration;

/// Capped exponential backoff. Each delay is randomly shortened by up to half, so that clients do not all
/// retry at once.
#[derive(Debug, Clone)]
pub struct Backoff {
    next: Duration,
    min: Duration,
    max: Duration,
}

impl Backoff {
    /// Creates a backoff that grows from `min` to `max`.
    pub fn new(min: Duration, max: Duration) -> Backoff {
        Backoff { next: min, min, max }
    }

    /// Returns the next delay.
    pub fn next_delay(&mut self, rng: &mut Rng) -> Duration {
        let whole = self.next.min(self.max);
        self.next = (whole * 2).min(self.max);
        let micros = u64::try_from(whole.as_micros()).unwrap_or(u64::MAX);
        Duration::from_micros(micros - rng.below(micros / 2 + 1))
    }

    /// Resets to the minimum delay after a success.
    pub fn reset(&mut self) {
        self.next = self.min;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_double_up_to_the_maximum_and_can_be_reset() {
        let mut rng = Rng::from_seed(1);
        let mut backoff = Backoff::new(Duration::from_millis(10), Duration::from_millis(40));
        for whole in [10, 20, 40, 40] {
            let wait = backoff.next_delay(&mut rng);
            assert!(
                wait <= Duration::from_millis(whole) && wait >= Duration::from_millis(whole / 2),
                "{wait:?}"
            );
        }
        backoff.reset();
        assert!(backoff.next_delay(&mut rng) <= Duration::from_millis(10));
    }
}
