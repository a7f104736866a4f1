//! Messages that wait to be written to one client. The room fills this queue, and the client's own task
//! empties it.
//!
//! A room never waits for a client. The outbox of a client that reads too slowly fills up and closes itself
//! with a reason, and other clients are not affected. Of awareness states only the latest waits, so the
//! carets of others cannot fill the outbox.
//!
//! # Layout
//!
//! - [`close`]: reasons to close a connection.
//! - `latest`: the awareness states that wait.

pub mod close;
mod latest;

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use parking_lot::Mutex;
use shared::limits::OUTBOX_BYTES_MAX;
use tokio::sync::Notify;

pub use close::CloseReason;

use latest::Latest;

/// Cost of a queued message beside its bytes: its place in the queue and its frame header.
const MESSAGE_OVERHEAD_BYTES: usize = 64;

/// Handle of a client's queue. Clones share the queue.
#[derive(Debug, Clone, Default)]
pub struct Outbox {
    shared: Arc<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    /// Number of bytes received from the client.
    received: Arc<AtomicU64>,
    extras: Extras,
    queue: Mutex<Queue>,
    filled: Notify,
    shut: Notify,
}

#[derive(Debug, Default)]
struct Queue {
    frames: VecDeque<Frame>,
    bytes: usize,
    presence: Latest,
    closed: Option<CloseReason>,
}

/// The parts of a document's channel that only some clients understand.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Extras {
    /// Only the messages of y-protocols.
    #[default]
    None,
    /// Stateless messages, for HocuspocusProvider.
    Stateless,
    /// The authors behind edits, for a part of the service.
    Authors,
}

/// One frame to write.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Frame {
    /// A message of the protocol.
    Message(Bytes),
    /// A ping, which tests if the client is alive.
    Ping,
}

/// Next work for the writer of a client.
#[derive(Debug, PartialEq, Eq)]
pub enum Waiting {
    /// Write these frames, in order.
    Frames(VecDeque<Frame>),
    /// Send the reason and close the connection.
    Close(CloseReason),
}

impl Outbox {
    /// Makes an empty outbox.
    pub fn new() -> Outbox {
        Outbox::default()
    }

    /// Makes an empty outbox for a client with this counter of received bytes.
    pub fn to(received: Arc<AtomicU64>) -> Outbox {
        Outbox { shared: Arc::new(Shared { received, ..Shared::default() }) }
    }

    /// Like [`Outbox::to`], for a client that takes more.
    pub fn with(extras: Extras, received: Arc<AtomicU64>) -> Outbox {
        Outbox { shared: Arc::new(Shared { received, extras, ..Shared::default() }) }
    }

    /// Returns what the client takes beside the messages of y-protocols.
    pub fn extras(&self) -> Extras {
        self.shared.extras
    }

    /// Returns the number of bytes received from the client.
    pub fn received(&self) -> u64 {
        self.shared.received.load(Ordering::Relaxed)
    }

    /// Queues messages, in order. Returns false if the outbox is closed. A full outbox closes itself as
    /// [`CloseReason::TooSlow`].
    ///
    /// It is full when more than [`OUTBOX_BYTES_MAX`] bytes wait already, so a message of any length fits
    /// into an empty outbox.
    pub fn push(&self, messages: &[Bytes]) -> bool {
        let mut queue = self.shared.queue.lock();
        if queue.closed.is_some() {
            return false;
        }
        if queue.bytes > OUTBOX_BYTES_MAX {
            drop(queue);
            self.close(CloseReason::TooSlow);
            return false;
        }
        for message in messages {
            queue.bytes += message.len() + MESSAGE_OVERHEAD_BYTES;
            queue.frames.push_back(Frame::Message(message.clone()));
        }
        drop(queue);
        self.shared.filled.notify_one();
        true
    }

    /// Queues an awareness message behind all others. Its states replace older waiting states of the same
    /// clients.
    pub fn show(&self, message: &Bytes) {
        let mut queue = self.shared.queue.lock();
        if queue.closed.is_none() {
            queue.presence.add(message);
        }
        drop(queue);
        self.shared.filled.notify_one();
    }

    /// Returns the number of waiting bytes.
    pub fn bytes(&self) -> usize {
        self.shared.queue.lock().bytes
    }

    /// Queues a ping.
    pub fn ping(&self) {
        let mut queue = self.shared.queue.lock();
        if queue.closed.is_none() {
            queue.bytes += MESSAGE_OVERHEAD_BYTES;
            queue.frames.push_back(Frame::Ping);
        }
        drop(queue);
        self.shared.filled.notify_one();
    }

    /// Tells the writer to close the connection, and drops all queued messages. The first reason stays.
    pub fn close(&self, reason: CloseReason) {
        self.shared.queue.lock().close(reason);
        self.shared.filled.notify_one();
        self.shared.shut.notify_one();
    }

    /// Returns true if the outbox is closed.
    pub fn is_closed(&self) -> bool {
        self.shared.queue.lock().closed.is_some()
    }

    /// Waits until the outbox is closed, so that the writer can give up the current write. Only one task at a
    /// time may wait.
    pub async fn closed(&self) -> CloseReason {
        loop {
            if let Some(reason) = &self.shared.queue.lock().closed {
                return reason.clone();
            }
            self.shared.shut.notified().await;
        }
    }

    /// Waits for work and takes all of it. It is cancel safe. Only one task at a time may wait.
    pub async fn wait(&self) -> Waiting {
        loop {
            if let Some(waiting) = self.take() {
                return waiting;
            }
            self.shared.filled.notified().await;
        }
    }

    fn take(&self) -> Option<Waiting> {
        let mut queue = self.shared.queue.lock();
        if let Some(reason) = &queue.closed {
            return Some(Waiting::Close(reason.clone()));
        }
        let presence = queue.presence.take();
        queue.frames.extend(presence.map(Frame::Message));
        if queue.frames.is_empty() {
            return None;
        }
        queue.bytes = 0;
        Some(Waiting::Frames(std::mem::take(&mut queue.frames)))
    }
}

impl Queue {
    fn close(&mut self, reason: CloseReason) {
        if self.closed.is_none() {
            self.closed = Some(reason);
            self.frames = VecDeque::new();
            self.bytes = 0;
            self.presence = Latest::default();
        }
    }
}

#[cfg(test)]
mod tests {
    use shared::protocol::{Message, awareness};

    use super::*;

    #[test]
    fn what_was_queued_comes_out_at_once_and_in_order() {
        let outbox = Outbox::new();
        assert_eq!(outbox.take(), None);
        assert!(outbox.push(&["a".into(), "b".into()]) && outbox.push(&["c".into()]));
        outbox.ping();
        let frames =
            ["a", "b", "c"].map(|message| Frame::Message(message.into())).into_iter().chain([Frame::Ping]);
        assert_eq!(outbox.take(), Some(Waiting::Frames(frames.collect())));
        assert_eq!(outbox.take(), None);
    }

    #[test]
    fn a_client_that_does_not_read_is_closed_and_frees_what_waited() {
        let outbox = Outbox::new();
        let message = Bytes::from(vec![0; OUTBOX_BYTES_MAX / 4]);
        let pushed = (0..10).take_while(|_| outbox.push(std::slice::from_ref(&message))).count();
        assert_eq!(pushed, 4, "full when more than the bound waits");
        assert_eq!(outbox.take(), Some(Waiting::Close(CloseReason::TooSlow)));
        assert!(outbox.shared.queue.lock().frames.is_empty());
    }

    #[test]
    fn a_reader_in_time_is_never_closed() {
        let outbox = Outbox::new();
        let message = Bytes::from(vec![0; 2 * OUTBOX_BYTES_MAX]);
        for _ in 0..3 {
            assert!(outbox.push(std::slice::from_ref(&message)), "one long message fits");
            assert!(matches!(outbox.take(), Some(Waiting::Frames(_))));
        }
    }

    #[test]
    fn carets_do_not_fill_the_outbox_of_a_slow_client() {
        let outbox = Outbox::new();
        let picture = "x".repeat(100_000);
        let message = |clock| {
            let report = awareness::Report { client: 5, clock, state: &picture };
            Bytes::from(Message::Awareness(&awareness::encode(&[report])).encode())
        };
        outbox.push(&["edit".into()]);
        (0..1_000).for_each(|clock| outbox.show(&message(clock)));
        let frames = ["edit".into(), message(999)].map(Frame::Message).into_iter();
        assert_eq!(outbox.take(), Some(Waiting::Frames(frames.collect())));
    }

    #[test]
    fn the_first_reason_to_close_stays() {
        let outbox = Outbox::new();
        outbox.close(CloseReason::GoingAway);
        outbox.close(CloseReason::TooSlow);
        assert!(!outbox.push(&["a".into()]));
        assert_eq!(outbox.take(), Some(Waiting::Close(CloseReason::GoingAway)));
    }
}
