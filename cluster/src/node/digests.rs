//! Tracks the results of comparing a replica with its primary, including which ranges need repair.

use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::RANGES;

/// Minimum interval between repairs of the same range.
const REPAIR_EVERY: Duration = Duration::from_secs(60);

/// Comparison statistics and pending range repairs.
#[derive(Debug, Default)]
pub struct Digests {
    /// Number of digests sent to replicas.
    pub sent: AtomicU64,
    /// Number of digests from the primary that were checked against local data.
    pub checked: AtomicU64,
    /// Number of comparisons that found a mismatch.
    pub differed: AtomicU64,
    /// Number of ranges resynced after a mismatch.
    pub repaired: AtomicU64,
    repairs: Mutex<[Repair; RANGES]>,
}

/// The state of a range's repair.
#[derive(Debug, Default, Clone, Copy)]
struct Repair {
    /// True if the range needs a resync.
    asked: bool,
    /// When a repair was last requested.
    at: Option<Instant>,
}

impl Digests {
    /// Records that a range differs from the primary's copy. Returns true if the range should be resynced
    /// now.
    pub(crate) fn record_mismatch(&self, range: usize, now: Instant) -> bool {
        self.differed.fetch_add(1, Ordering::Relaxed);
        let mut repairs = self.repairs.lock();
        let repair = &mut repairs[range];
        if repair.asked || repair.at.is_some_and(|at| now.duration_since(at) < REPAIR_EVERY) {
            return false;
        }
        *repair = Repair { asked: true, at: Some(now) };
        true
    }

    /// True if a range needs a resync.
    pub(crate) fn is_repair_requested(&self, range: usize) -> bool {
        self.repairs.lock()[range].asked
    }

    /// Records that a range was received.
    pub(crate) fn mark_received(&self, range: usize) {
        if std::mem::take(&mut self.repairs.lock()[range].asked) {
            self.repaired.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Cancels all pending repairs. Called when the node becomes a primary, which makes its data
    /// authoritative.
    pub(crate) fn cancel_repairs(&self) {
        self.repairs.lock().iter_mut().for_each(|repair| repair.asked = false);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn range_repairs_are_rate_limited() {
        let (digests, now) = (Digests::default(), Instant::now());
        assert!(digests.record_mismatch(3, now));
        assert!(!digests.record_mismatch(3, now), "a repair was already requested");
        assert!(digests.is_repair_requested(3) && !digests.is_repair_requested(4));
        digests.mark_received(3);
        digests.mark_received(4);
        assert_eq!(digests.repaired.load(Ordering::Relaxed), 1);
        assert!(!digests.record_mismatch(3, now + REPAIR_EVERY / 2));
        assert!(!digests.is_repair_requested(3));
        assert!(digests.record_mismatch(4, now + REPAIR_EVERY / 2), "another range");
        assert!(digests.record_mismatch(3, now + REPAIR_EVERY));
        assert_eq!(digests.differed.load(Ordering::Relaxed), 5);
        digests.cancel_repairs();
        assert!(!digests.is_repair_requested(3));
    }
}
