//! Results of comparing a replica with its primary, and the ranges to repair.

use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::RANGES;

/// Shortest time between two repairs of the same range.
const REPAIR_EVERY: Duration = Duration::from_secs(60);

/// Statistics of the comparisons, and the ranges to be repaired.
#[derive(Debug, Default)]
pub struct Digests {
    /// Digests that were sent to replicas.
    pub sent: AtomicU64,
    /// Digests of the primary that were compared with the data here.
    pub checked: AtomicU64,
    /// Comparisons that found a difference.
    pub differed: AtomicU64,
    /// Ranges that were received because they differed.
    pub repaired: AtomicU64,
    repairs: Mutex<[Repair; RANGES]>,
}

/// The state of a range's repair.
#[derive(Debug, Default, Clone, Copy)]
struct Repair {
    /// True if the range must be received.
    asked: bool,
    /// Time of the last request for a repair.
    at: Option<Instant>,
}

impl Digests {
    /// Records that a range differs from the primary's. Returns true if it must be received now.
    pub(crate) fn differs(&self, range: usize, now: Instant) -> bool {
        self.differed.fetch_add(1, Ordering::Relaxed);
        let mut repairs = self.repairs.lock();
        let repair = &mut repairs[range];
        if repair.asked || repair.at.is_some_and(|at| now.duration_since(at) < REPAIR_EVERY) {
            return false;
        }
        *repair = Repair { asked: true, at: Some(now) };
        true
    }

    /// True if a range must be received.
    pub(crate) fn is_asked(&self, range: usize) -> bool {
        self.repairs.lock()[range].asked
    }

    /// Records that a range was received.
    pub(crate) fn received(&self, range: usize) {
        if std::mem::take(&mut self.repairs.lock()[range].asked) {
            self.repaired.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Cancels all repairs, because the node is a primary now and its own data is right.
    pub(crate) fn promoted(&self) {
        self.repairs.lock().iter_mut().for_each(|repair| repair.asked = false);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_is_not_repaired_again_at_once() {
        let (digests, now) = (Digests::default(), Instant::now());
        assert!(digests.differs(3, now));
        assert!(!digests.differs(3, now), "it is asked for already");
        assert!(digests.is_asked(3) && !digests.is_asked(4));
        digests.received(3);
        digests.received(4);
        assert_eq!(digests.repaired.load(Ordering::Relaxed), 1);
        assert!(!digests.differs(3, now + REPAIR_EVERY / 2));
        assert!(!digests.is_asked(3));
        assert!(digests.differs(4, now + REPAIR_EVERY / 2), "another range");
        assert!(digests.differs(3, now + REPAIR_EVERY));
        assert_eq!(digests.differed.load(Ordering::Relaxed), 5);
        digests.promoted();
        assert!(!digests.is_asked(3));
    }
}
