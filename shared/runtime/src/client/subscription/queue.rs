//! The bounded queue between the connection and the reader of a subscription.

use std::collections::VecDeque;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::Notify;

use shared::limits::{SUBSCRIPTION_BYTES_MAX, SUBSCRIPTION_MESSAGES_MAX};

/// A subscription event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SubscriptionEvent {
    /// A message.
    Message {
        /// The channel the message was published on.
        channel: Bytes,
        /// The published bytes.
        payload: Bytes,
    },
    /// Subsequent messages may be missed because the connection was lost, the slot moved, or the reader fell
    /// behind.
    Lost,
    /// Delivery has resumed. Always follows a [`SubscriptionEvent::Lost`]. Messages sent between the two
    /// events can be read from the log.
    Resumed,
}

/// A single-reader event queue. Its size is bounded because the number of messages is limited and consecutive
/// `Lost` events are coalesced.
#[derive(Debug, Default)]
pub(super) struct SubscriptionQueue {
    state: Mutex<State>,
    filled: Notify,
}

#[derive(Debug, Default)]
struct State {
    events: VecDeque<SubscriptionEvent>,
    messages: usize,
    /// Replaces [`SUBSCRIPTION_MESSAGES_MAX`].
    messages_max: Option<usize>,
    bytes: usize,
    /// True if messages were dropped after the last queued event. The loss is reported once the reader has
    /// consumed the queued events.
    overflowed: bool,
    /// True if the reader was dropped.
    left: bool,
    /// True if no more events will arrive.
    ended: bool,
}

impl SubscriptionQueue {
    pub(super) fn set_message_limit(&self, messages_max: usize) {
        self.state.lock().messages_max = Some(messages_max);
    }

    pub(super) fn push_message(&self, channel: &Bytes, payload: &Bytes) {
        let mut state = self.state.lock();
        if state.left || state.overflowed {
            return;
        }
        let messages_max = state.messages_max.unwrap_or(SUBSCRIPTION_MESSAGES_MAX);
        if state.messages >= messages_max || state.bytes >= SUBSCRIPTION_BYTES_MAX {
            state.overflowed = true;
        } else {
            state.messages += 1;
            state.bytes += payload.len();
            state
                .events
                .push_back(SubscriptionEvent::Message { channel: channel.clone(), payload: payload.clone() });
        }
        drop(state);
        self.filled.notify_one();
    }

    /// Queues an event indicating that messages may have been lost.
    pub(super) fn push_lost(&self) {
        let mut state = self.state.lock();
        state.overflowed = false;
        if state.events.back() == Some(&SubscriptionEvent::Resumed) {
            // No message has arrived since the previous loss, so report both as one gap.
            state.events.pop_back();
        }
        if state.events.back() != Some(&SubscriptionEvent::Lost) {
            state.events.push_back(SubscriptionEvent::Lost);
        }
        drop(state);
        self.filled.notify_one();
    }

    /// Queues an event indicating that delivery has resumed.
    pub(super) fn push_resumed(&self) {
        self.state.lock().events.push_back(SubscriptionEvent::Resumed);
        self.filled.notify_one();
    }

    /// Closes the queue. No more events will arrive.
    pub(super) fn close(&self) {
        self.state.lock().ended = true;
        self.filled.notify_one();
    }

    /// Closes the reading side and drops all events.
    pub(super) fn close_reader(&self) {
        let mut state = self.state.lock();
        state.left = true;
        state.events.clear();
    }

    /// Returns true if the reader was dropped.
    pub(super) fn is_reader_closed(&self) -> bool {
        self.state.lock().left
    }

    pub(super) async fn next(&self) -> Option<SubscriptionEvent> {
        loop {
            if let Some(event) = self.try_next() {
                return Some(event);
            }
            if self.state.lock().ended {
                return None;
            }
            // A notification between this check and the wait is not lost.
            self.filled.notified().await;
        }
    }

    pub(super) fn try_next(&self) -> Option<SubscriptionEvent> {
        let mut state = self.state.lock();
        match state.events.pop_front() {
            Some(SubscriptionEvent::Message { channel, payload }) => {
                state.messages -= 1;
                state.bytes -= payload.len();
                Some(SubscriptionEvent::Message { channel, payload })
            }
            None if state.overflowed => {
                state.overflowed = false;
                state.events.push_back(SubscriptionEvent::Resumed);
                Some(SubscriptionEvent::Lost)
            }
            other => other,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn send(queue: &SubscriptionQueue, payload: &'static str) {
        queue.push_message(&Bytes::from_static(b"c"), &Bytes::from_static(payload.as_bytes()));
    }

    fn drain_events(queue: &SubscriptionQueue) -> Vec<String> {
        std::iter::from_fn(|| queue.try_next())
            .map(|event| match event {
                SubscriptionEvent::Message { payload, .. } => String::from_utf8(payload.to_vec()).unwrap(),
                other => format!("{other:?}"),
            })
            .collect()
    }

    #[test]
    fn full_queue_drops_messages_and_notifies_reader() {
        let queue = SubscriptionQueue::default();
        for _ in 0..SUBSCRIPTION_MESSAGES_MAX + 10 {
            send(&queue, "m");
        }
        let events = drain_events(&queue);
        assert_eq!(events.len(), SUBSCRIPTION_MESSAGES_MAX + 2);
        assert_eq!(events[SUBSCRIPTION_MESSAGES_MAX..], ["Lost", "Resumed"]);
        send(&queue, "after");
        assert_eq!(drain_events(&queue), ["after"]);
    }

    #[test]
    fn enforces_byte_limit() {
        let queue = SubscriptionQueue::default();
        let payload = Bytes::from(vec![0; SUBSCRIPTION_BYTES_MAX / 2]);
        for _ in 0..4 {
            queue.push_message(&Bytes::new(), &payload);
        }
        assert_eq!(queue.state.lock().messages, 2);
    }

    #[test]
    fn consecutive_message_loss_notices_are_coalesced() {
        let queue = SubscriptionQueue::default();
        for _ in 0..100 {
            queue.push_lost();
            queue.push_resumed();
        }
        queue.push_lost();
        assert_eq!(drain_events(&queue), ["Lost"]);
        queue.push_resumed();
        send(&queue, "m");
        queue.push_lost();
        assert_eq!(drain_events(&queue), ["Resumed", "m", "Lost"]);
    }

    #[test]
    fn message_loss_after_queue_overflow_is_reported_once() {
        let queue = SubscriptionQueue::default();
        for _ in 0..=SUBSCRIPTION_MESSAGES_MAX {
            send(&queue, "m");
        }
        queue.push_lost();
        queue.push_resumed();
        send(&queue, "after");
        // The queue is still full, so the message after the loss overflows again.
        let events = drain_events(&queue);
        assert_eq!(events[SUBSCRIPTION_MESSAGES_MAX..], ["Lost", "Resumed", "Lost", "Resumed"]);
    }
}
