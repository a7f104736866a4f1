//! Tracks a document's edits that are not yet *saved*.

use std::collections::BTreeSet;

use parking_lot::Mutex;
use tokio::sync::Notify;

/// Assigns sequence numbers to a document client's edits. An edit is pending until it is saved or abandoned.
#[derive(Debug, Default)]
pub(super) struct UnsavedTracker {
    state: Mutex<State>,
    closed: Notify,
}

#[derive(Debug, Default)]
struct State {
    next: u64,
    open: BTreeSet<u64>,
}

impl UnsavedTracker {
    /// Registers a new pending edit and returns its sequence number.
    pub(super) fn begin(&self) -> u64 {
        let mut state = self.state.lock();
        let number = state.next;
        state.next += 1;
        state.open.insert(number);
        number
    }

    /// Marks an edit as finished, either because it was saved or because publishing it returned an error.
    pub(super) fn finish(&self, number: u64) {
        let mut state = self.state.lock();
        let oldest = state.open.first() == Some(&number);
        state.open.remove(&number);
        drop(state);
        if oldest {
            self.closed.notify_waiters();
        }
    }

    /// Number of pending edits.
    pub(super) fn count(&self) -> usize {
        self.state.lock().open.len()
    }

    /// Waits until all currently pending edits have finished.
    pub(super) async fn wait(&self) {
        let target = self.state.lock().next;
        loop {
            // Create the future before checking, so no notification is lost between the check and the wait.
            let closed = self.closed.notified();
            if self.state.lock().open.first().is_none_or(|&oldest| oldest >= target) {
                return;
            }
            closed.await;
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn waiting_for_a_save_is_not_delayed_by_later_edits() {
        let unsaved = UnsavedTracker::default();
        let (first, second) = (unsaved.begin(), unsaved.begin());
        let mut wait = Box::pin(unsaved.wait());
        assert!(wait.as_mut().now_or_never().is_none());
        let third = unsaved.begin();
        unsaved.finish(second);
        assert!(wait.as_mut().now_or_never().is_none());
        unsaved.finish(first);
        assert!(wait.as_mut().now_or_never().is_some());
        assert_eq!(unsaved.count(), 1);
        unsaved.finish(third);
        assert!(unsaved.wait().now_or_never().is_some());
    }
}
