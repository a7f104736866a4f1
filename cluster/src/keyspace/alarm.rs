//! Wakes the housekeeping tasks when work becomes due before they would wake up on their own.

use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::Notify;
use tokio::sync::futures::Notified;

/// The end of the housekeeping tasks' sleep.
#[derive(Debug, Default)]
pub struct Alarm {
    /// The latest time until which a task may sleep, in Unix milliseconds.
    until_ms: AtomicU64,
    ringing: Notify,
}

impl Alarm {
    /// Returns a future that completes when new work is due before `until_ms`. The caller must look for
    /// existing work after this call, under the partition locks.
    pub fn set(&self, until_ms: u64) -> Notified<'_> {
        let ringing = self.ringing.notified();
        self.until_ms.fetch_max(until_ms, Ordering::AcqRel);
        ringing
    }

    /// Reports work that is due at this time, in Unix milliseconds.
    #[inline]
    pub fn report(&self, due_ms: u64) {
        if due_ms < self.until_ms.load(Ordering::Acquire) {
            self.until_ms.store(0, Ordering::Release);
            self.ringing.notify_waiters();
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn rings_only_for_work_before_the_end_of_the_sleep() {
        let alarm = Alarm::default();
        for (due_ms, rings) in [(1_000, false), (999, true), (0, true)] {
            let ringing = alarm.set(1_000);
            alarm.report(due_ms);
            assert_eq!(ringing.now_or_never().is_some(), rings, "{due_ms}");
        }
    }
}
