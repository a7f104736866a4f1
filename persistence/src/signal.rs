//! Wakes the writer and the syncer. If they are already awake, this costs only a single atomic load.

use std::sync::atomic::{AtomicU8, Ordering};

use parking_lot::{Condvar, Mutex};
use rustidocs_runtime::time::{Duration, Instant};

/// The urgency of a thread's work.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub(crate) enum Urgency {
    /// There is work, but no caller is waiting.
    Soon = 1,
    /// A caller is waiting.
    Now = 2,
}

#[derive(Debug, Default)]
pub(crate) struct Signal {
    level: AtomicU8,
    /// The urgency level at which the sleeping thread is woken.
    sleeper: Mutex<u8>,
    raised: Condvar,
}

impl Signal {
    /// Raises the urgency to at least this level. Call this after making a change under a lock that the
    /// waiting thread acquires after [`Signal::clear`].
    ///
    /// If the change happened before the waiting thread acquired that lock, it is visible to that thread.
    /// Otherwise, this call observes the cleared level and raises it.
    #[inline]
    pub(crate) fn raise_after_lock(&self, urgency: Urgency) {
        if self.level.load(Ordering::Relaxed) < urgency as u8 {
            self.raise(urgency);
        }
    }

    /// Raises the urgency to at least this level. All earlier stores are visible to the waiting thread after
    /// its next [`Signal::clear`].
    #[cold]
    pub(crate) fn raise(&self, urgency: Urgency) {
        if self.level.fetch_max(urgency as u8, Ordering::AcqRel) < urgency as u8 {
            // A thread that is waiting for a higher level is not woken. It picks up the work when its wait
            // times out.
            if *self.sleeper.lock() <= urgency as u8 {
                self.raised.notify_all();
            }
        }
    }

    /// Resets the urgency level. Call this before checking for work.
    pub(crate) fn clear(&self) {
        self.level.swap(0, Ordering::AcqRel);
    }

    /// Sleeps until this level is reached or the deadline passes. Returns true if the level was reached.
    pub(crate) fn wait(&self, urgency: Urgency, until: Option<Instant>) -> bool {
        let mut held = self.sleeper.lock();
        *held = urgency as u8;
        while self.level.load(Ordering::Acquire) < urgency as u8 {
            match until {
                None => self.raised.wait(&mut held),
                Some(until) => {
                    let left = until.saturating_duration_since(Instant::now());
                    if left == Duration::ZERO {
                        return false;
                    }
                    self.raised.wait_for(&mut held, left);
                }
            }
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waiter_wakes_only_at_the_requested_urgency_level() {
        let signal = Signal::default();
        signal.raise(Urgency::Soon);
        signal.wait(Urgency::Soon, None);
        let until = Instant::now() + Duration::from_millis(20);
        signal.wait(Urgency::Now, Some(until));
        assert!(Instant::now() >= until);
        std::thread::scope(|scope| {
            scope.spawn(|| signal.wait(Urgency::Now, None));
            signal.raise(Urgency::Now);
        });
        signal.clear();
        assert_eq!(signal.level.load(Ordering::Relaxed), 0);
    }
}
