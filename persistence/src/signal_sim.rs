//! Wakes the writer and the syncer on a simulated machine, where they are tasks.

use std::sync::atomic::{AtomicU8, Ordering};

use tokio::sync::Notify;

/// The urgency of a task's work.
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
    raised: Notify,
}

impl Signal {
    /// Raises the urgency to at least this level.
    pub(crate) fn raise_after_lock(&self, urgency: Urgency) {
        self.raise(urgency);
    }

    /// Raises the urgency to at least this level.
    pub(crate) fn raise(&self, urgency: Urgency) {
        if self.level.fetch_max(urgency as u8, Ordering::AcqRel) < urgency as u8 {
            self.raised.notify_waiters();
        }
    }

    /// Resets the urgency level. Call this before checking for work.
    pub(crate) fn clear(&self) {
        self.level.store(0, Ordering::Release);
    }

    /// Waits until the level is at least this high.
    pub(crate) async fn raised(&self, urgency: Urgency) {
        loop {
            let raised = self.raised.notified();
            if self.level.load(Ordering::Acquire) >= urgency as u8 {
                return;
            }
            raised.await;
        }
    }
}
