//! Subscriptions to channels. They survive lost connections and moves of their slot, and report when messages
//! may be missing.
//!
//! The queue between the connection and the reader has bounds for messages and bytes. Messages that come
//! while it is full are dropped. The reader then gets [`Event::Lost`] and [`Event::Resumed`], as after a
//! broken connection, and must read the log. So a slow reader never delays the connection that others share.
//!
//! # Layout
//!
//! - [`Subscription`], [`Event`]: the API for the reader.
//! - `queue`: the bounded queue.
//! - `hub`: chooses the node for each subscription, again after a loss.
//! - `link`: the connection to one node.
//! - `notice`: messages from the server on it.
//! - `topic`: the three kinds of channels.

mod hub;
mod link;
mod notice;
mod queue;
mod topic;

pub(crate) use hub::Hub;
pub use queue::Event;
pub(crate) use topic::Kind;

use queue::Queue;
use std::sync::Arc;

/// A subscription. It ends when this is dropped.
#[derive(Debug)]
pub struct Subscription {
    queue: Arc<Queue>,
    /// Keeps the client's subscriptions running.
    _hub: Hub,
}

impl Subscription {
    /// Waits for the next event. Returns `None` if the server has ended the subscription for good, because
    /// the user lost the right to it, or if the runtime shuts down.
    ///
    /// If the future is dropped, no event is lost.
    pub async fn next(&mut self) -> Option<Event> {
        self.queue.next().await
    }

    /// The next event, if there is one already.
    pub fn try_next(&mut self) -> Option<Event> {
        self.queue.try_next()
    }

    /// Waits for an event, and then takes up to `max` events without more waiting. The result is empty when
    /// [`Subscription::next`] returns `None`.
    pub async fn batch(&mut self, max: usize) -> Vec<Event> {
        let mut events: Vec<Event> = self.next().await.into_iter().collect();
        while !events.is_empty() && events.len() < max {
            let Some(event) = self.try_next() else { break };
            events.push(event);
        }
        events
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        self.queue.leave();
    }
}
