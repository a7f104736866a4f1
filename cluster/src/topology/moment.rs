//! A timestamp on the node's local clock.

/// Milliseconds since node startup, on a monotonic clock. Used for all cluster bus timing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct MonotonicTime(u64);

impl MonotonicTime {
    /// Returns the time `ms` milliseconds after startup.
    #[must_use]
    pub const fn from_ms(ms: u64) -> MonotonicTime {
        MonotonicTime(ms)
    }

    /// Milliseconds since startup.
    #[must_use]
    pub fn as_ms(self) -> u64 {
        self.0
    }

    /// Milliseconds from `earlier` to this moment; 0 if `earlier` is later.
    #[must_use]
    pub fn since(self, earlier: MonotonicTime) -> u64 {
        self.0.saturating_sub(earlier.0)
    }

    /// Returns the time `ms` milliseconds after `self`.
    #[must_use]
    pub fn after(self, ms: u64) -> MonotonicTime {
        MonotonicTime(self.0.saturating_add(ms))
    }
}
