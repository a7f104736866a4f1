//! Per-client rate limiting with a token bucket. A client that exceeds the limit is throttled rather than
//! disconnected.

use std::collections::HashMap;

use parking_lot::Mutex;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::{CLIENT_MESSAGES_BURST_MAX, CLIENT_MESSAGES_PER_SECOND_MAX};

/// Number of buckets above which [`KeyedRateLimiter`] removes the full ones.
const BUCKETS_SWEPT_FROM: usize = 10_000;

/// One token bucket per key.
#[derive(Debug, Default)]
pub struct KeyedRateLimiter(Mutex<HashMap<String, RateLimiter>>);

impl KeyedRateLimiter {
    /// Consumes a token and returns the time to wait for it. Returns `None`, and consumes nothing, if that
    /// would exceed `wait_max`.
    pub fn take(&self, key: &str, per_second: f64, burst: f64, wait_max: Duration) -> Option<Duration> {
        let (now, mut buckets) = (Instant::now(), self.0.lock());
        if buckets.len() >= BUCKETS_SWEPT_FROM && !buckets.contains_key(key) {
            buckets.retain(|_, it| it.tokens + (now - it.filled_at).as_secs_f64() * it.per_second < it.burst);
        }
        let full = RateLimiter { per_second, burst, tokens: burst, filled_at: now };
        let bucket = buckets.entry(key.to_owned()).or_insert(full);
        (bucket.per_second, bucket.burst) = (per_second, burst);
        let wait = Some(bucket.take(now).unwrap_or_default()).filter(|wait| *wait <= wait_max);
        bucket.tokens += f64::from(wait.is_none());
        wait
    }
}

/// A token bucket that tracks how many messages the client can currently send. It refills over time.
#[derive(Debug)]
pub struct RateLimiter {
    per_second: f64,
    burst: f64,
    tokens: f64,
    filled_at: Instant,
}

impl RateLimiter {
    /// Creates a full bucket for a y-websocket client.
    pub fn new(now: Instant) -> RateLimiter {
        RateLimiter::with_limits(CLIENT_MESSAGES_PER_SECOND_MAX, CLIENT_MESSAGES_BURST_MAX, now)
    }

    /// Creates a full bucket with custom limits.
    pub fn with_limits(per_second: u32, burst: u32, now: Instant) -> RateLimiter {
        let (per_second, burst) = (f64::from(per_second), f64::from(burst));
        RateLimiter { per_second, burst, tokens: burst, filled_at: now }
    }

    /// Consumes one token for a message. If the bucket is empty, returns the time to wait before the next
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
    fn rate_limiter_allows_bursts_but_throttles_floods() {
        let start = Instant::now();
        let mut rate = RateLimiter::new(start);
        assert!((0..CLIENT_MESSAGES_BURST_MAX).all(|_| rate.take(start).is_none()));
        let mut now = start;
        for _ in 0..CLIENT_MESSAGES_PER_SECOND_MAX {
            now += rate.take(now).unwrap();
        }
        let took = (now - start).as_secs_f64();
        assert!((0.99..1.01).contains(&took), "{took}");
    }
}
