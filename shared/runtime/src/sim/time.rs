//! A simulated machine's clocks. The wall clock can be set, but [`Instant`] cannot.

use super::sim::SimHost;

pub use std::time::Duration;
pub use tokio::time::{
    Instant, Interval, MissedTickBehavior, Sleep, interval, sleep, sleep_until, timeout, timeout_at,
};

/// Wall-clock time in Unix milliseconds. Use it for expiry and stream ids, never for measuring durations.
pub fn now_ms() -> u64 {
    now_us() / 1_000
}

/// Wall-clock time in Unix microseconds.
pub fn now_us() -> u64 {
    let now = turmoil::since_epoch().unwrap_or_default().as_micros();
    let ahead_us = SimHost::current().map_or(0, |host| host.clock_offset_ms()) * 1_000;
    u64::try_from(now).unwrap_or(u64::MAX).saturating_add_signed(ahead_us)
}

/// The system clock in Unix microseconds. A simulated machine always trusts it.
pub fn system_us() -> u64 {
    now_us()
}

/// Time since the machine was started.
pub fn uptime() -> Duration {
    turmoil::sim_elapsed().unwrap_or_default()
}

/// Returns a deadline for libraries that read the system clock directly. It uses the real clock, even in a
/// simulation.
pub fn real_deadline(after: Duration) -> std::time::Instant {
    std::time::Instant::now() + after
}
