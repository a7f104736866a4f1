//! The subscribers of one channel or pattern.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

use super::message::EncodedMessage;
use super::subscriber::Subscriber;
use crate::config::validated::OutputLimit;

/// The subscribers to a channel or pattern, sorted by ID. The lock ensures that all subscribers receive
/// messages in the same order.
#[derive(Default)]
pub struct Channel {
    subscribers: Mutex<BTreeMap<u64, Arc<Subscriber>>>,
}

impl Channel {
    pub(super) fn add(&self, subscriber: &Arc<Subscriber>) {
        self.subscribers.lock().insert(subscriber.id(), Arc::clone(subscriber));
    }

    /// Removes a subscriber. Returns true if none remain.
    pub(super) fn remove(&self, subscriber: &Subscriber) -> bool {
        let mut subscribers = self.subscribers.lock();
        subscribers.remove(&subscriber.id());
        subscribers.is_empty()
    }

    /// Returns the number of subscribers.
    pub fn len(&self) -> usize {
        self.subscribers.lock().len()
    }

    /// Returns true if there are no subscribers.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Sends a message to all subscribers and returns the number of subscribers.
    pub(super) fn fan_out(&self, message: &EncodedMessage<'_>, limit: &OutputLimit) -> usize {
        let subscribers = self.subscribers.lock();
        for subscriber in subscribers.values() {
            #[cfg(feature = "sim")]
            if rustidocs_runtime::sim::is_bug_injected("message-not-delivered")
                && rustidocs_runtime::rng::random_u64().is_multiple_of(1_000)
                && rustidocs_runtime::sim::trigger_bug("message-not-delivered")
            {
                continue;
            }
            subscriber.push(message.bytes(subscriber.protocol()), limit);
        }
        subscribers.len()
    }

    pub(super) fn all(&self) -> Vec<Arc<Subscriber>> {
        self.subscribers.lock().values().map(Arc::clone).collect()
    }
}
