//! One connection with subscriptions.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use bytes::Bytes;
use parking_lot::Mutex;
use rustidocs_runtime::time;
use shared::resp::Protocol;

use super::limit;
use super::outbox::Outbox;
use super::registry::PubSub;
use crate::config::validated::OutputLimit;

/// Kind of a subscription.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// A channel of the whole cluster.
    Channel,
    /// A pattern for such channels.
    Pattern,
    /// A channel of one slot.
    Shard,
}

/// One connection with subscriptions, as the registry sees it.
pub struct Subscriber {
    outbox: Arc<Outbox>,
    resp3: AtomicBool,
    /// Time since which it is above the soft output limit, Unix milliseconds; 0 if it is below.
    over_since_ms: Mutex<u64>,
    pub(super) names: Mutex<Names>,
    /// Number of `names`, readable without their lock.
    count: AtomicUsize,
}

/// Names to which a connection is subscribed.
#[derive(Default)]
pub(super) struct Names {
    channels: BTreeSet<Bytes>,
    patterns: BTreeSet<Bytes>,
    shard: BTreeSet<Bytes>,
}

impl Names {
    pub(super) fn of(&mut self, scope: Scope) -> &mut BTreeSet<Bytes> {
        match scope {
            Scope::Channel => &mut self.channels,
            Scope::Pattern => &mut self.patterns,
            Scope::Shard => &mut self.shard,
        }
    }

    /// Returns the count for a confirmation. Sharded channels are counted apart.
    pub(super) fn confirmed_count(&self, scope: Scope) -> usize {
        match scope {
            Scope::Channel | Scope::Pattern => self.channels.len() + self.patterns.len(),
            Scope::Shard => self.shard.len(),
        }
    }

    fn len(&self) -> usize {
        self.channels.len() + self.patterns.len() + self.shard.len()
    }
}

impl Subscriber {
    fn new(outbox: Arc<Outbox>, protocol: Protocol) -> Subscriber {
        Subscriber {
            outbox,
            resp3: AtomicBool::new(protocol == Protocol::Resp3),
            over_since_ms: Mutex::new(0),
            names: Mutex::new(Names::default()),
            count: AtomicUsize::new(0),
        }
    }

    /// The client's id: unique and ascending.
    pub fn id(&self) -> u64 {
        self.outbox.client
    }

    /// Returns the current protocol version of the connection.
    pub fn protocol(&self) -> Protocol {
        if self.resp3.load(Ordering::Relaxed) { Protocol::Resp3 } else { Protocol::Resp2 }
    }

    /// Returns true if all its subscriptions pass a test.
    pub fn all(&self, test: impl Fn(Scope, &[u8]) -> bool) -> bool {
        let mut names = self.names.lock();
        let mut scopes = [Scope::Channel, Scope::Pattern, Scope::Shard].into_iter();
        scopes.all(|scope| names.of(scope).iter().all(|name| test(scope, name)))
    }

    /// Sends a message to the subscriber. Disconnects it if it exceeds the limit for unsent bytes.
    pub(super) fn push(&self, message: Bytes, limit: &OutputLimit) {
        let queued = self.outbox.push(message) as u64;
        // Most subscribers are far below every limit. They need no clock and no lock.
        if queued <= limit::unbounded_below(limit) {
            return;
        }
        if limit::exceeded(limit, queued, &mut self.over_since_ms.lock(), time::now_ms) {
            tracing::warn!(
                client = self.outbox.client,
                queued,
                "a subscriber does not take its messages: disconnected"
            );
            self.outbox.close_for_limit();
        }
    }

    /// Updates the count. Called after each change of `names`.
    pub(super) fn update_count(&self, names: &Names) {
        self.count.store(names.len(), Ordering::Relaxed);
    }
}

/// The subscriptions of a connection, held by the connection. Dropping them ends them all.
pub struct Subscription {
    pubsub: Arc<PubSub>,
    subscriber: Arc<Subscriber>,
}

impl Subscription {
    /// Creates a connection without subscriptions.
    pub fn new(pubsub: Arc<PubSub>, outbox: Arc<Outbox>, protocol: Protocol) -> Subscription {
        Subscription { pubsub, subscriber: Arc::new(Subscriber::new(outbox, protocol)) }
    }

    /// Returns the connection as others see it, while the subscriptions last.
    pub fn subscriber(&self) -> Weak<Subscriber> {
        Arc::downgrade(&self.subscriber)
    }

    /// Changes the protocol version of the connection.
    pub fn set_protocol(&self, protocol: Protocol) {
        self.subscriber.resp3.store(protocol == Protocol::Resp3, Ordering::Relaxed);
    }

    /// Returns the number of its subscriptions.
    pub fn count(&self) -> usize {
        self.subscriber.count.load(Ordering::Relaxed)
    }

    /// Returns the count for a confirmation. Sharded channels are counted apart.
    pub fn confirmed_count(&self, scope: Scope) -> usize {
        self.subscriber.names.lock().confirmed_count(scope)
    }

    /// Subscribes to a name. Returns the count for the confirmation.
    pub fn subscribe(&self, scope: Scope, name: &[u8]) -> usize {
        self.pubsub.subscribe(&self.subscriber, scope, name)
    }

    /// Unsubscribes from a name. Returns the count for the confirmation.
    pub fn unsubscribe(&self, scope: Scope, name: &[u8]) -> usize {
        self.pubsub.unsubscribe(&self.subscriber, scope, name)
    }

    /// Returns all names of a scope, sorted.
    pub fn names(&self, scope: Scope) -> Vec<Bytes> {
        self.subscriber.names.lock().of(scope).iter().cloned().collect()
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        for scope in [Scope::Channel, Scope::Pattern, Scope::Shard] {
            for name in self.names(scope) {
                self.pubsub.unsubscribe(&self.subscriber, scope, &name);
            }
        }
    }
}
