//! Clocks, sleeping, deadlines.

use std::time::{SystemTime, UNIX_EPOCH};

pub use std::time::Duration;
pub use tokio::time::{
    Instant, Interval, MissedTickBehavior, Sleep, interval, sleep, sleep_until, timeout, timeout_at,
};

/// The wall clock, Unix milliseconds. Use it for expiry and stream ids, but never to measure a duration.
pub fn now_ms() -> u64 {
    now_us() / 1_000
}

/// The wall clock, Unix microseconds.
pub fn now_us() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_micros()).unwrap_or(u64::MAX)
}

/// Time since the machine was started, including the time in suspension. An [`Instant`] does not include
/// that. Use it where other machines go on meanwhile.
pub fn uptime() -> Duration {
    let now = rustix::time::clock_gettime(rustix::time::ClockId::Boottime);
    let seconds = u64::try_from(now.tv_sec).unwrap_or_default();
    Duration::new(seconds, u32::try_from(now.tv_nsec).unwrap_or_default())
}

/// A deadline for libraries that read the system clock themselves. It is in real time, even in a simulation.
pub fn real_deadline(after: Duration) -> std::time::Instant {
    std::time::Instant::now() + after
}
