//! A connection's outbox: pub/sub messages pushed to it by other connections.

use std::collections::VecDeque;
use std::task::{Context, Waker};

use bytes::Bytes;
use parking_lot::Mutex;

/// Unsent push messages. Senders must enforce limits using the size returned by [`Outbox::push`].
pub struct Outbox {
    /// The client ID. IDs are unique and increase monotonically.
    pub client: u64,
    inner: Mutex<Inner>,
}

#[derive(Default)]
struct Inner {
    messages: VecDeque<Bytes>,
    bytes: usize,
    waker: Option<Waker>,
    closed: bool,
    over_limit: bool,
}

impl Outbox {
    /// Creates an empty outbox for a client.
    pub fn new(client: u64) -> Outbox {
        Outbox { client, inner: Mutex::default() }
    }

    /// Queues an encoded message, unless the outbox is closed. Returns the number of queued bytes.
    pub fn push(&self, message: Bytes) -> usize {
        let mut inner = self.inner.lock();
        if inner.closed {
            return 0;
        }
        inner.bytes += message.len();
        inner.messages.push_back(message);
        let waker = inner.waker.take();
        let bytes = inner.bytes;
        drop(inner);
        if let Some(waker) = waker {
            waker.wake();
        }
        bytes
    }

    /// Drops queued messages and closes the connection. Used when the client is killed or stops reading.
    pub fn close(&self) {
        let mut inner = self.inner.lock();
        inner.closed = true;
        inner.messages.clear();
        inner.bytes = 0;
        let waker = inner.waker.take();
        drop(inner);
        if let Some(waker) = waker {
            waker.wake();
        }
    }

    /// Closes the outbox because the client is not reading its messages.
    pub fn close_for_limit(&self) {
        self.inner.lock().over_limit = true;
        self.close();
    }

    /// Returns true if [`Outbox::close_for_limit`] has been called.
    pub fn was_over_limit(&self) -> bool {
        self.inner.lock().over_limit
    }

    /// Number of queued messages.
    pub fn count(&self) -> usize {
        self.inner.lock().messages.len()
    }

    /// Number of queued bytes.
    pub fn bytes(&self) -> usize {
        self.inner.lock().bytes
    }

    /// Takes all queued messages.
    pub fn take(&self) -> Vec<Bytes> {
        let mut inner = self.inner.lock();
        inner.bytes = 0;
        inner.messages.drain(..).collect()
    }

    /// Moves messages into `out` until it contains `room` bytes. The next push wakes the task in `cx`.
    /// Subsequent pushes do not wake the task until this method is called again.
    pub(crate) fn poll_take(&self, cx: &Context<'_>, out: &mut Vec<u8>, room: usize) -> OutboxPoll {
        let mut inner = self.inner.lock();
        let before = out.len();
        while out.len() < room
            && let Some(message) = inner.messages.pop_front()
        {
            inner.bytes -= message.len();
            out.extend_from_slice(&message);
        }

        if !inner.waker.as_ref().is_some_and(|waker| waker.will_wake(cx.waker())) {
            inner.waker = Some(cx.waker().clone());
        }

        if inner.closed {
            OutboxPoll::Closed
        } else if out.len() > before {
            OutboxPoll::Some
        } else {
            OutboxPoll::Nothing
        }
    }
}

/// The result of [`Outbox::poll_take`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OutboxPoll {
    /// The connection must close.
    Closed,
    /// Some messages were moved to the output buffer, and more may remain in the outbox.
    Some,
    /// No messages were moved because the outbox was empty or the output buffer was full.
    Nothing,
}
