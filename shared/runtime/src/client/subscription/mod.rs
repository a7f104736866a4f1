//! Channel subscriptions. They survive lost connections and slot migrations, and report when messages may
//! have been missed.
//!
//! The queue between the connection and the reader is limited in both messages and bytes. Messages that
//! arrive while it is full are dropped. The reader then receives [`SubscriptionEvent::Lost`] and
//! [`SubscriptionEvent::Resumed`], as after a lost connection, and must read the log. A slow reader therefore
//! never stalls the shared connection.
//!
//! # Layout
//!
//! - [`Subscription`], [`SubscriptionEvent`]: the reader API.
//! - `queue`: the bounded queue.
//! - `hub`: assigns each subscription to a node, and reassigns it after a failure.
//! - `link`: the connection to one node.
//! - `notice`: server messages on a subscription connection.
//! - `topic`: the kinds of subscriptions.

mod hub;
mod link;
mod notice;
mod queue;
mod topic;

pub(crate) use hub::Hub;
pub use queue::SubscriptionEvent;
pub(crate) use topic::{SubscriptionKind, WriteListener};

use queue::SubscriptionQueue;
use std::sync::Arc;

/// A subscription. Unsubscribes on drop.
#[derive(Debug)]
pub struct Subscription {
    queue: Arc<SubscriptionQueue>,
    /// Keeps the client's subscriptions running.
    _hub: Hub,
}

impl Subscription {
    /// Waits for the next event. Returns `None` if the runtime shuts down, or if the server permanently
    /// terminated the subscription because the user's permission was revoked.
    ///
    /// Cancel safe: dropping the future loses no events.
    pub async fn next(&mut self) -> Option<SubscriptionEvent> {
        self.queue.next().await
    }

    /// Changes how many messages can be queued, for a channel whose messages arrive in bursts and cannot be
    /// read from a log. The limit on their total size still applies.
    pub fn set_message_limit(&self, messages_max: usize) {
        self.queue.set_message_limit(messages_max);
    }

    /// Returns the next event if one is ready.
    pub fn try_next(&mut self) -> Option<SubscriptionEvent> {
        self.queue.try_next()
    }

    /// Waits for at least one event, then returns up to `max` events without waiting further. Returns an
    /// empty list when [`Subscription::next`] would return `None`.
    pub async fn next_batch(&mut self, max: usize) -> Vec<SubscriptionEvent> {
        let Some(first) = self.next().await else { return Vec::new() };
        [first].into_iter().chain(std::iter::from_fn(|| self.try_next())).take(max.max(1)).collect()
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        self.queue.close_reader();
    }
}
