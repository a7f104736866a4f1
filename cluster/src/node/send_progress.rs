//! Tracks which writes have been sent to replicas, and which replies are waiting for those writes.
//!
//! At consistency level ONE, a reply is delayed until the write has been passed to the socket of every online
//! replica. After that, the write is delivered even if this process is stopped or killed. As in Redis,
//! replies do not wait for a stalled replica.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::Waker;

use parking_lot::Mutex;

/// Tracks the generations sent to replicas.
#[derive(Debug)]
pub struct SendProgress {
    /// The latest generation that has been fully sent on every tracked link, or the maximum value if no links
    /// are tracked.
    reached: AtomicU64,
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    /// The latest fully sent generation for each tracked link, by link ID.
    links: BTreeMap<u64, u64>,
    /// The highest generation that replies have stopped waiting for.
    given_up: u64,
    /// Wakers of waiting clients, by client ID.
    waiting: BTreeMap<u64, Waker>,
}

/// The result of [`SendProgress::check`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SendState {
    /// The generation was sent.
    Sent,
    /// The generation has not been sent yet, and the client will be woken later. This client is the first
    /// waiter, so it must trigger the log write.
    FirstWaiter,
    /// The generation has not been sent yet, and the client will be woken later. Another client is
    /// responsible for triggering the log write.
    LaterWaiter,
    /// The generation has not been sent yet, and nothing has changed since this client last checked.
    Unchanged,
}

impl Default for SendProgress {
    fn default() -> SendProgress {
        SendProgress { reached: AtomicU64::new(u64::MAX), inner: Mutex::default() }
    }
}

impl SendProgress {
    /// True if a generation was sent on every tracked link.
    #[inline]
    pub fn is_sent(&self, generation: u64) -> bool {
        self.reached.load(Ordering::Acquire) >= generation
    }

    /// Checks whether a generation was sent. If not, the client will be woken when it should check again.
    pub fn check(&self, client: u64, generation: u64, waker: &Waker) -> SendState {
        let mut inner = self.inner.lock();
        // Check under the lock, since an update only wakes clients that are already registered.
        if self.is_sent(generation) {
            inner.waiting.remove(&client);
            return SendState::Sent;
        }
        let first = inner.waiting.is_empty();
        match inner.waiting.insert(client, waker.clone()) {
            Some(_) => SendState::Unchanged,
            None if first => SendState::FirstWaiter,
            None => SendState::LaterWaiter,
        }
    }

    /// Stops waiting for generations up to and including the given one. Called when the disk is too slow.
    pub fn stop_waiting_up_to(&self, generation: u64) {
        self.update(|inner| inner.given_up = inner.given_up.max(generation));
    }

    /// Removes a client that is no longer waiting. The remaining clients check again, so that one of them can
    /// trigger the log write if needed.
    pub fn remove_waiter(&self, client: u64) {
        self.update(|inner| _ = inner.waiting.remove(&client));
    }

    /// Tracks a link and records that everything up to `generation` was sent on it.
    pub(crate) fn mark_sent(&self, link: u64, generation: u64) {
        self.update(|inner| _ = inner.links.insert(link, generation));
    }

    /// Stops tracking a link that was closed or whose replica has stalled.
    pub(crate) fn untrack(&self, link: u64) {
        self.update(|inner| _ = inner.links.remove(&link));
    }

    fn update(&self, change: impl FnOnce(&mut Inner)) {
        let mut inner = self.inner.lock();
        change(&mut inner);
        let reached = inner.links.values().copied().min().unwrap_or(u64::MAX);
        self.reached.store(reached.max(inner.given_up), Ordering::Release);
        let waiting = std::mem::take(&mut inner.waiting);
        drop(inner);
        waiting.into_values().for_each(Waker::wake);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::task::Wake;

    use super::*;

    /// Counts wakeups.
    #[derive(Default)]
    struct WakeCounter(AtomicU64);

    impl Wake for WakeCounter {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    struct Client {
        id: u64,
        count: Arc<WakeCounter>,
    }

    impl Client {
        fn new(id: u64) -> Client {
            Client { id, count: Arc::default() }
        }

        fn check(&self, sent: &SendProgress, generation: u64) -> SendState {
            sent.check(self.id, generation, &Waker::from(Arc::clone(&self.count)))
        }

        fn wake_count(&self) -> u64 {
            self.count.0.load(Ordering::Relaxed)
        }
    }

    #[test]
    fn reply_waits_for_slowest_replica_link() {
        let (sent, client) = (SendProgress::default(), Client::new(1));
        assert!(sent.is_sent(7), "there is no replica");
        sent.mark_sent(0, 7);
        sent.mark_sent(1, 6);
        assert_eq!(client.check(&sent, 7), SendState::FirstWaiter);
        assert_eq!(client.check(&sent, 7), SendState::Unchanged);
        sent.mark_sent(1, 7);
        assert_eq!((client.wake_count(), client.check(&sent, 7)), (1, SendState::Sent));
        assert_eq!(client.check(&sent, 8), SendState::FirstWaiter);
        sent.mark_sent(0, 8);
        assert_eq!(client.check(&sent, 8), SendState::FirstWaiter, "registered again after waking");
        sent.untrack(1);
        assert_eq!((client.wake_count(), client.check(&sent, 8)), (3, SendState::Sent));
    }

    #[test]
    fn removing_the_first_waiter_wakes_the_next_waiter() {
        let (sent, first, second) = (SendProgress::default(), Client::new(1), Client::new(2));
        sent.mark_sent(0, 0);
        assert_eq!(
            (first.check(&sent, 1), second.check(&sent, 1)),
            (SendState::FirstWaiter, SendState::LaterWaiter)
        );
        sent.remove_waiter(1);
        assert_eq!((first.wake_count(), second.wake_count()), (0, 1));
        assert_eq!(second.check(&sent, 1), SendState::FirstWaiter);
        sent.stop_waiting_up_to(1);
        assert_eq!(
            (second.check(&sent, 1), second.check(&sent, 2)),
            (SendState::Sent, SendState::FirstWaiter)
        );
    }
}
