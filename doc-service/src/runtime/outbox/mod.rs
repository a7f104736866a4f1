//! A client's outgoing message queue. The room fills it, and the client's task drains it.
//!
//! A room never waits for a client. If a client reads too slowly, its outbox fills up and is closed with a
//! close reason, without affecting other clients. Only the latest awareness states are queued, so other
//! users' cursor movements cannot fill the outbox.
//!
//! While the client's task has nothing to write, a room can bypass the queue and write straight to the socket
//! ([`DirectWriter`]), which saves waking that task.
//!
//! # Layout
//!
//! - [`close`]: reasons to close a connection.
//! - `pending_awareness`: pending awareness states.

pub mod close;
mod pending_awareness;

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use parking_lot::Mutex;
use shared::limits::OUTBOX_BYTES_MAX;
use shared::protocol::Message;
use tokio::sync::Notify;

pub use close::{CloseReason, cluster_error_code};

use pending_awareness::PendingAwareness;

/// Per-message overhead: the queue entry and frame header.
const MESSAGE_OVERHEAD_BYTES: usize = 64;

/// Handle to a client's queue. Clones share the queue.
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
    frames: VecDeque<OutboxFrame>,
    bytes: usize,
    presence: PendingAwareness,
    closed: Option<CloseReason>,
    /// Only set while the client's task is waiting and has written all earlier frames.
    direct: Option<Arc<dyn DirectWriter>>,
}

/// Writes to a client's socket without waiting.
pub trait DirectWriter: std::fmt::Debug + Send + Sync {
    /// Sends all of these messages in one write, or sends none and returns false.
    fn try_send(&self, messages: &[Bytes]) -> bool;
}

/// Optional channel message types that only some clients support.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Extras {
    /// Only y-protocols messages.
    #[default]
    None,
    /// The client's own edits and awareness updates, once they are *seen* (`?echo=1`).
    Echo,
    /// Stateless messages, for HocuspocusProvider.
    Stateless,
    /// Echoes and edit authors, for internal clients.
    Authors,
}

/// One frame to write.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OutboxFrame {
    /// A protocol message.
    Message(Bytes),
    /// A liveness ping.
    Ping,
}

/// The next action for a client's writer.
#[derive(Debug, PartialEq, Eq)]
pub enum WriterAction {
    /// Write these frames, in order.
    Frames(VecDeque<OutboxFrame>),
    /// Send the reason and close the connection.
    Close(CloseReason),
}

/// Returns a no-op message, which is an awareness update with no entries.
pub fn keepalive_message() -> Bytes {
    Message::Awareness(&[0]).encode().into()
}

impl Outbox {
    /// Creates an empty outbox that uses the given counter of bytes received from the client.
    pub fn with_extras(extras: Extras, received: Arc<AtomicU64>) -> Outbox {
        Outbox { shared: Arc::new(Shared { received, extras, ..Shared::default() }) }
    }

    /// Returns the message types that the client accepts in addition to y-protocols messages.
    pub fn extras(&self) -> Extras {
        self.shared.extras
    }

    /// Returns the number of bytes received from the client.
    pub fn bytes_received(&self) -> u64 {
        self.shared.received.load(Ordering::Relaxed)
    }

    /// Queues messages in order. Returns false if the outbox is closed. If the outbox is full, it is closed
    /// with [`CloseReason::TooSlow`].
    ///
    /// The outbox only counts as full once more than [`OUTBOX_BYTES_MAX`] bytes are queued, so an empty
    /// outbox accepts a message of any size.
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
            queue.frames.push_back(OutboxFrame::Message(message.clone()));
        }
        drop(queue);
        self.shared.filled.notify_one();
        true
    }

    /// Adds an awareness message to the end of the queue. Its states replace any pending states for the same
    /// clients.
    pub fn push_awareness(&self, message: &Bytes) {
        let mut queue = self.shared.queue.lock();
        if queue.closed.is_none() {
            queue.presence.add(message);
        }
        drop(queue);
        self.shared.filled.notify_one();
    }

    /// Sends messages directly if nothing is ahead of them. Returns false if the caller must queue them.
    pub fn try_send(&self, messages: &[Bytes]) -> bool {
        let queue = self.shared.queue.lock();
        let is_empty = queue.frames.is_empty() && matches!(queue.presence, PendingAwareness::Nothing);
        is_empty && queue.closed.is_none() && queue.direct.as_ref().is_some_and(|it| it.try_send(messages))
    }

    /// Allows direct writes until [`Outbox::wait`] next returns. Call it only after all frames are flushed.
    pub fn allow_direct_writes(&self, writer: Arc<dyn DirectWriter>) {
        self.shared.queue.lock().direct = Some(writer);
    }

    /// Returns the number of queued bytes.
    pub fn bytes(&self) -> usize {
        self.shared.queue.lock().bytes
    }

    /// Queues a ping.
    pub fn ping(&self) {
        let mut queue = self.shared.queue.lock();
        if queue.closed.is_none() {
            queue.bytes += MESSAGE_OVERHEAD_BYTES;
            queue.frames.push_back(OutboxFrame::Ping);
        }
        drop(queue);
        self.shared.filled.notify_one();
    }

    /// Signals the writer to close the connection, and drops all queued messages. If this is called more than
    /// once, the first reason is used.
    pub fn close(&self, reason: CloseReason) {
        let mut queue = self.shared.queue.lock();
        *queue = Queue { closed: queue.closed.take().or(Some(reason)), ..Queue::default() };
        drop(queue);
        self.shared.filled.notify_one();
        self.shared.shut.notify_one();
    }

    /// Returns true if the outbox is closed.
    pub fn is_closed(&self) -> bool {
        self.shared.queue.lock().closed.is_some()
    }

    /// Waits until the outbox is closed, so the writer can abort the current write. Only one task can wait at
    /// a time.
    pub async fn closed(&self) -> CloseReason {
        loop {
            if let Some(reason) = &self.shared.queue.lock().closed {
                return reason.clone();
            }
            self.shared.shut.notified().await;
        }
    }

    /// Waits for the writer's next action, draining all queued frames. Cancel safe. Only one task can wait at
    /// a time.
    pub async fn wait(&self) -> WriterAction {
        loop {
            if let Some(waiting) = self.take() {
                return waiting;
            }
            self.shared.filled.notified().await;
        }
    }

    fn take(&self) -> Option<WriterAction> {
        let mut queue = self.shared.queue.lock();
        if let Some(reason) = &queue.closed {
            return Some(WriterAction::Close(reason.clone()));
        }
        let presence = queue.presence.take();
        queue.frames.extend(presence.map(OutboxFrame::Message));
        if queue.frames.is_empty() {
            return None;
        }
        (queue.bytes, queue.direct) = (0, None);
        Some(WriterAction::Frames(std::mem::take(&mut queue.frames)))
    }
}

#[cfg(test)]
mod tests {
    use shared::protocol::{Message, awareness};

    use super::*;

    #[test]
    fn queued_messages_are_drained_together_in_order() {
        let outbox = Outbox::default();
        assert_eq!(outbox.take(), None);
        assert!(outbox.push(&["a".into(), "b".into()]) && outbox.push(&["c".into()]));
        outbox.ping();
        let frames = ["a", "b", "c"]
            .map(|message| OutboxFrame::Message(message.into()))
            .into_iter()
            .chain([OutboxFrame::Ping]);
        assert_eq!(outbox.take(), Some(WriterAction::Frames(frames.collect())));
        assert_eq!(outbox.take(), None);
    }

    #[test]
    fn client_that_never_reads_is_disconnected() {
        let outbox = Outbox::default();
        let message = Bytes::from(vec![0; OUTBOX_BYTES_MAX / 4]);
        let pushed = (0..10).take_while(|_| outbox.push(std::slice::from_ref(&message))).count();
        assert_eq!(pushed, 4, "the outbox should be full once it exceeds the limit");
        assert_eq!(outbox.take(), Some(WriterAction::Close(CloseReason::TooSlow)));
        assert!(outbox.shared.queue.lock().frames.is_empty());
    }

    #[test]
    fn client_that_reads_fast_enough_stays_connected() {
        let outbox = Outbox::default();
        let message = Bytes::from(vec![0; 2 * OUTBOX_BYTES_MAX]);
        for _ in 0..3 {
            assert!(outbox.push(std::slice::from_ref(&message)), "a single large message should fit");
            assert!(matches!(outbox.take(), Some(WriterAction::Frames(_))));
        }
    }

    #[test]
    fn caret_updates_do_not_fill_the_outbox_for_slow_clients() {
        let outbox = Outbox::default();
        let picture = "x".repeat(100_000);
        let message = |clock| {
            let report = awareness::AwarenessEntry { client: 5, clock, state: &picture };
            Bytes::from(Message::Awareness(&awareness::encode(&[report])).encode())
        };
        outbox.push(&["edit".into()]);
        (0..1_000).for_each(|clock| outbox.push_awareness(&message(clock)));
        let frames = ["edit".into(), message(999)].map(OutboxFrame::Message).into_iter();
        assert_eq!(outbox.take(), Some(WriterAction::Frames(frames.collect())));
    }

    impl DirectWriter for Mutex<Vec<Bytes>> {
        fn try_send(&self, messages: &[Bytes]) -> bool {
            self.lock().extend_from_slice(messages);
            true
        }
    }

    #[test]
    fn direct_writes_never_overtake_queued_messages() {
        let (outbox, socket) = (Outbox::default(), Arc::new(Mutex::new(Vec::<Bytes>::new())));
        outbox.allow_direct_writes(socket.clone());
        assert!(outbox.try_send(&["first".into()]));
        outbox.push(&["queued".into()]);
        assert!(!outbox.try_send(&["behind the queue".into()]));
        outbox.take().unwrap();
        assert!(!outbox.try_send(&["while the writer is busy".into()]));
        outbox.close(CloseReason::GoingAway);
        outbox.allow_direct_writes(socket.clone());
        assert!(!outbox.try_send(&["after closing".into()]));
        assert_eq!(*socket.lock(), ["first"]);
    }

    #[test]
    fn first_close_reason_wins() {
        let outbox = Outbox::default();
        outbox.close(CloseReason::GoingAway);
        outbox.close(CloseReason::TooSlow);
        assert!(!outbox.push(&["a".into()]));
        assert_eq!(outbox.take(), Some(WriterAction::Close(CloseReason::GoingAway)));
    }
}
