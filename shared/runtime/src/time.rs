//! Clocks, timers and deadlines.

use std::time::{SystemTime, UNIX_EPOCH};

pub use std::time::Duration;
pub use tokio::time::{
    Instant, Interval, MissedTickBehavior, Sleep, interval, sleep, sleep_until, timeout, timeout_at,
};

/// Wall-clock time in Unix milliseconds. Use it for expiry and stream ids, never for measuring durations.
pub fn now_ms() -> u64 {
    now_us() / 1_000
}

/// Wall-clock time in Unix microseconds, according to the [trusted clock](crate::clock).
pub fn now_us() -> u64 {
    crate::clock::trusted_us()
}

/// The system clock in Unix microseconds, even if it is wrong. Use it only to compare clocks.
pub fn system_us() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_micros()).unwrap_or(u64::MAX)
}

/// Returns the time since boot. Unlike [`Instant`], this includes time spent suspended. Use it for timing
/// that involves other machines, which keep running while this machine is suspended.
pub fn uptime() -> Duration {
    let now = rustix::time::clock_gettime(rustix::time::ClockId::Boottime);
    let seconds = u64::try_from(now.tv_sec).unwrap_or_default();
    Duration::new(seconds, u32::try_from(now.tv_nsec).unwrap_or_default())
}

/// Returns a deadline for libraries that read the system clock directly. It uses the real clock, even in a
/// simulation.
pub fn real_deadline(after: Duration) -> std::time::Instant {
    std::time::Instant::now() + after
}
