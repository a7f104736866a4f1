//! Waiting times between attempts.

use crate::rng::Rng;
use crate::time::Duration;

/// Waiting times that double up to a bound. Each is shortened by a random part of at most one half, so that
/// many clients do not return at the same moment.
#[derive(Debug, Clone)]
pub struct Backoff {
    next: Duration,
    min: Duration,
    max: Duration,
}

impl Backoff {
    /// Begins with the time `min`, and goes up to `max`.
    pub fn new(min: Duration, max: Duration) -> Backoff {
        Backoff { next: min, min, max }
    }

    /// The next waiting time.
    pub fn wait(&mut self, rng: &mut Rng) -> Duration {
        let whole = self.next.min(self.max);
        self.next = (whole * 2).min(self.max);
        let micros = u64::try_from(whole.as_micros()).unwrap_or(u64::MAX);
        Duration::from_micros(micros - rng.below(micros / 2 + 1))
    }

    /// Begins with the shortest time again, after a success.
    pub fn reset(&mut self) {
        self.next = self.min;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_double_up_to_the_bound_and_start_over() {
        let mut rng = Rng::from_seed(1);
        let mut backoff = Backoff::new(Duration::from_millis(10), Duration::from_millis(40));
        for whole in [10, 20, 40, 40] {
            let wait = backoff.wait(&mut rng);
            assert!(
                wait <= Duration::from_millis(whole) && wait >= Duration::from_millis(whole / 2),
                "{wait:?}"
            );
        }
        backoff.reset();
        assert!(backoff.wait(&mut rng) <= Duration::from_millis(10));
    }
}
