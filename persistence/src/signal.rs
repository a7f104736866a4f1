//! Wakes the writer and the syncer. If they are awake already, this costs only one load.

use std::sync::atomic::{AtomicU8, Ordering};

use parking_lot::{Condvar, Mutex};
use rustidocs_runtime::time::{Duration, Instant};

/// The urgency of the work for a thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub(crate) enum Urgency {
    /// There is work, but nobody waits for it.
    Soon = 1,
    /// A caller waits.
    Now = 2,
}

#[derive(Debug, Default)]
pub(crate) struct Signal {
    level: AtomicU8,
    /// The level for which the sleeping thread can be woken.
    sleeper: Mutex<u8>,
    raised: Condvar,
}

impl Signal {
    /// Raises the level if it is lower. Call it after a change under a lock that the sleeper takes after
    /// [`Signal::clear`].
    ///
    /// If the change came before the sleeper took that lock, the sleeper finds the change. If it came later,
    /// this load finds the cleared level, and raises it.
    #[inline]
    pub(crate) fn raise_after_lock(&self, urgency: Urgency) {
        if self.level.load(Ordering::Relaxed) < urgency as u8 {
            self.raise(urgency);
        }
    }

    /// Raises the level if it is lower. After its next [`Signal::clear`], the sleeper sees everything that
    /// was stored before.
    #[cold]
    pub(crate) fn raise(&self, urgency: Urgency) {
        if self.level.fetch_max(urgency as u8, Ordering::AcqRel) < urgency as u8 {
            // A sleeper that waits for a higher level is not woken. It finds the work when its time is over.
            if *self.sleeper.lock() <= urgency as u8 {
                self.raised.notify_all();
            }
        }
    }

    /// Resets the level. Call it before looking for work.
    pub(crate) fn clear(&self) {
        self.level.swap(0, Ordering::AcqRel);
    }

    /// Sleeps until the level is at least this high, or until this time. Returns true if the level is
    /// reached.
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
    fn a_sleeper_wakes_at_its_level_and_not_below() {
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
