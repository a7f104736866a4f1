//! Limits the messages of one client. This token bucket returns a time to wait, so a burst does not close the
//! connection.

use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::{CLIENT_MESSAGES_BURST_MAX, CLIENT_MESSAGES_PER_SECOND_MAX};

/// Number of messages that the client may send now. It grows with time.
#[derive(Debug)]
pub struct Rate {
    per_second: f64,
    burst: f64,
    tokens: f64,
    filled_at: Instant,
}

impl Rate {
    /// Makes a full bucket for a client of the y-websocket protocol.
    pub fn new(now: Instant) -> Rate {
        Rate::of(CLIENT_MESSAGES_PER_SECOND_MAX, CLIENT_MESSAGES_BURST_MAX, now)
    }

    /// Makes a full bucket with other limits.
    pub fn of(per_second: u32, burst: u32, now: Instant) -> Rate {
        let (per_second, burst) = (f64::from(per_second), f64::from(burst));
        Rate { per_second, burst, tokens: burst, filled_at: now }
    }

    /// Takes the token for one message. If the bucket is empty, returns the time to wait before the next
    /// read.
    pub fn take(&mut self, now: Instant) -> Option<Duration> {
        let since = now.saturating_duration_since(self.filled_at).as_secs_f64();
        self.filled_at = now;
        self.tokens = (self.tokens + since * self.per_second).min(self.burst) - 1.0;
        (self.tokens < 0.0).then(|| Duration::from_secs_f64(-self.tokens / self.per_second))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_passes_and_a_flood_waits_at_the_named_rate() {
        let start = Instant::now();
        let mut rate = Rate::new(start);
        assert!((0..CLIENT_MESSAGES_BURST_MAX).all(|_| rate.take(start).is_none()));
        let mut now = start;
        for _ in 0..CLIENT_MESSAGES_PER_SECOND_MAX {
            now += rate.take(now).unwrap();
        }
        let took = (now - start).as_secs_f64();
        assert!((0.99..1.01).contains(&took), "{took}");
    }
}
