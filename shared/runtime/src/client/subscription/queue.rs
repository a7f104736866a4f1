//! The bounded queue between the connection and the reader of a subscription.

use std::collections::VecDeque;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::Notify;

use shared::limits::{SUBSCRIPTION_BYTES_MAX, SUBSCRIPTION_MESSAGES_MAX};

/// An event for the reader of a subscription.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// A message.
    Message {
        /// The channel on which it was published.
        channel: Bytes,
        /// The published bytes.
        payload: Bytes,
    },
    /// From now on messages may be missing: the connection broke, the slot moved, or the reader was too slow.
    Lost,
    /// From now on no message is missing. This always follows a [`Event::Lost`]. Messages between the two are
    /// in the log.
    Resumed,
}

/// A queue of events with one reader. It is bounded: its messages are counted, and there is a message between
/// two `Lost`.
#[derive(Debug, Default)]
pub(super) struct Queue {
    state: Mutex<State>,
    filled: Notify,
}

#[derive(Debug, Default)]
struct State {
    events: VecDeque<Event>,
    messages: usize,
    bytes: usize,
    /// True if messages were dropped after the last event. The reader learns of it when it gets there.
    overflowed: bool,
    /// True if the reader is gone.
    left: bool,
    /// True if no more events will come.
    ended: bool,
}

impl Queue {
    pub(super) fn message(&self, channel: &Bytes, payload: &Bytes) {
        let mut state = self.state.lock();
        if state.left || state.overflowed {
            return;
        }
        if state.messages >= SUBSCRIPTION_MESSAGES_MAX || state.bytes >= SUBSCRIPTION_BYTES_MAX {
            state.overflowed = true;
        } else {
            state.messages += 1;
            state.bytes += payload.len();
            state.events.push_back(Event::Message { channel: channel.clone(), payload: payload.clone() });
        }
        drop(state);
        self.filled.notify_one();
    }

    /// Adds the event that messages may be missing from now on.
    pub(super) fn lost(&self) {
        let mut state = self.state.lock();
        state.overflowed = false;
        if state.events.back() == Some(&Event::Resumed) {
            // No message came since, so this is still the same loss.
            state.events.pop_back();
        }
        if state.events.back() != Some(&Event::Lost) {
            state.events.push_back(Event::Lost);
        }
        drop(state);
        self.filled.notify_one();
    }

    /// Adds the event that no message is missing from now on.
    pub(super) fn resumed(&self) {
        self.state.lock().events.push_back(Event::Resumed);
        self.filled.notify_one();
    }

    /// Ends the queue. No more events will come.
    pub(super) fn end(&self) {
        self.state.lock().ended = true;
        self.filled.notify_one();
    }

    /// Ends the reading side, and drops all events.
    pub(super) fn leave(&self) {
        let mut state = self.state.lock();
        state.left = true;
        state.events.clear();
    }

    /// Returns true if the reader is gone.
    pub(super) fn is_left(&self) -> bool {
        self.state.lock().left
    }

    pub(super) async fn next(&self) -> Option<Event> {
        loop {
            if let Some(event) = self.try_next() {
                return Some(event);
            }
            if self.state.lock().ended {
                return None;
            }
            // A notification that comes between this check and the wait is not lost.
            self.filled.notified().await;
        }
    }

    pub(super) fn try_next(&self) -> Option<Event> {
        let mut state = self.state.lock();
        match state.events.pop_front() {
            Some(Event::Message { channel, payload }) => {
                state.messages -= 1;
                state.bytes -= payload.len();
                Some(Event::Message { channel, payload })
            }
            None if state.overflowed => {
                state.overflowed = false;
                state.events.push_back(Event::Resumed);
                Some(Event::Lost)
            }
            other => other,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn send(queue: &Queue, payload: &'static str) {
        queue.message(&Bytes::from_static(b"c"), &Bytes::from_static(payload.as_bytes()));
    }

    fn received(queue: &Queue) -> Vec<String> {
        std::iter::from_fn(|| queue.try_next())
            .map(|event| match event {
                Event::Message { payload, .. } => String::from_utf8(payload.to_vec()).unwrap(),
                other => format!("{other:?}"),
            })
            .collect()
    }

    #[test]
    fn a_full_queue_loses_and_tells() {
        let queue = Queue::default();
        for _ in 0..SUBSCRIPTION_MESSAGES_MAX + 10 {
            send(&queue, "m");
        }
        let events = received(&queue);
        assert_eq!(events.len(), SUBSCRIPTION_MESSAGES_MAX + 2);
        assert_eq!(events[SUBSCRIPTION_MESSAGES_MAX..], ["Lost", "Resumed"]);
        send(&queue, "after");
        assert_eq!(received(&queue), ["after"]);
    }

    #[test]
    fn bytes_are_bounded_too() {
        let queue = Queue::default();
        let payload = Bytes::from(vec![0; SUBSCRIPTION_BYTES_MAX / 2]);
        for _ in 0..4 {
            queue.message(&Bytes::new(), &payload);
        }
        assert_eq!(queue.state.lock().messages, 2);
    }

    #[test]
    fn losses_without_a_message_in_between_are_one() {
        let queue = Queue::default();
        for _ in 0..100 {
            queue.lost();
            queue.resumed();
        }
        queue.lost();
        assert_eq!(received(&queue), ["Lost"]);
        queue.resumed();
        send(&queue, "m");
        queue.lost();
        assert_eq!(received(&queue), ["Resumed", "m", "Lost"]);
    }

    #[test]
    fn a_loss_behind_an_overflow_is_told_once() {
        let queue = Queue::default();
        for _ in 0..=SUBSCRIPTION_MESSAGES_MAX {
            send(&queue, "m");
        }
        queue.lost();
        queue.resumed();
        send(&queue, "after");
        // The queue is still full, so the message after the loss overflows again.
        let events = received(&queue);
        assert_eq!(events[SUBSCRIPTION_MESSAGES_MAX..], ["Lost", "Resumed", "Lost", "Resumed"]);
    }
}
