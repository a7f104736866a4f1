//! A subscribed connection.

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

/// The kind of subscription.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SubscriptionKind {
    /// A cluster-wide channel.
    Channel,
    /// A cluster-wide channel pattern.
    Pattern,
    /// A sharded channel, tied to one slot.
    Shard,
}

impl SubscriptionKind {
    /// All kinds.
    pub const ALL: [Self; 3] = [Self::Channel, Self::Pattern, Self::Shard];
}

/// The registry's view of a subscribed connection.
pub struct Subscriber {
    outbox: Arc<Outbox>,
    resp3: AtomicBool,
    /// The time at which the soft output limit was exceeded, in Unix milliseconds, or 0 if the subscriber is
    /// below the limit.
    over_since_ms: Mutex<u64>,
    pub(super) names: Mutex<SubscribedNames>,
    /// Size of `names`, readable without locking.
    count: AtomicUsize,
}

/// The channels and patterns that a connection is subscribed to.
#[derive(Default)]
pub(super) struct SubscribedNames {
    channels: BTreeSet<Bytes>,
    patterns: BTreeSet<Bytes>,
    shard: BTreeSet<Bytes>,
}

impl SubscribedNames {
    pub(super) fn for_scope(&mut self, scope: SubscriptionKind) -> &mut BTreeSet<Bytes> {
        match scope {
            SubscriptionKind::Channel => &mut self.channels,
            SubscriptionKind::Pattern => &mut self.patterns,
            SubscriptionKind::Shard => &mut self.shard,
        }
    }

    /// Returns the subscription count reported in subscribe and unsubscribe replies. Sharded channels are
    /// counted separately.
    pub(super) fn reported_count(&self, scope: SubscriptionKind) -> usize {
        match scope {
            SubscriptionKind::Channel | SubscriptionKind::Pattern => {
                self.channels.len() + self.patterns.len()
            }
            SubscriptionKind::Shard => self.shard.len(),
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
            names: Mutex::new(SubscribedNames::default()),
            count: AtomicUsize::new(0),
        }
    }

    /// Returns the client ID. IDs are unique and increase monotonically.
    pub fn id(&self) -> u64 {
        self.outbox.client
    }

    /// Returns the connection's current protocol version.
    pub fn protocol(&self) -> Protocol {
        if self.resp3.load(Ordering::Relaxed) { Protocol::Resp3 } else { Protocol::Resp2 }
    }

    /// Returns true if every subscription satisfies `test`.
    pub fn all_subscriptions_match(&self, test: impl Fn(SubscriptionKind, &[u8]) -> bool) -> bool {
        let mut names = self.names.lock();
        let mut scopes = SubscriptionKind::ALL.into_iter();
        scopes.all(|scope| names.for_scope(scope).iter().all(|name| test(scope, name)))
    }

    /// Sends a message, disconnecting the subscriber if it exceeds its output buffer limit.
    pub(super) fn push(&self, message: Bytes, limit: &OutputLimit) {
        let queued = self.outbox.push(message) as u64;
        // Most subscribers are well under the limits, so avoid reading the clock and taking the lock.
        if queued <= limit::lowest_limit(limit) {
            return;
        }
        if limit::is_exceeded(limit, queued, &mut self.over_since_ms.lock(), time::now_ms) {
            tracing::warn!(client = self.outbox.client, queued, "disconnecting a slow subscriber");
            self.outbox.close_for_limit();
        }
    }

    /// Updates the count. Called whenever `names` changes.
    pub(super) fn update_count(&self, names: &SubscribedNames) {
        self.count.store(names.len(), Ordering::Relaxed);
    }
}

/// A connection's handle to its subscriptions. Dropping it cancels them all.
pub struct Subscription {
    pubsub: Arc<PubSub>,
    subscriber: Arc<Subscriber>,
}

impl Subscription {
    /// Creates a handle with no subscriptions.
    pub fn new(pubsub: Arc<PubSub>, outbox: Arc<Outbox>, protocol: Protocol) -> Subscription {
        Subscription { pubsub, subscriber: Arc::new(Subscriber::new(outbox, protocol)) }
    }

    /// Returns a reference to the subscriber, which remains valid for the lifetime of the subscriptions.
    pub fn subscriber(&self) -> Weak<Subscriber> {
        Arc::downgrade(&self.subscriber)
    }

    /// Sets the connection's protocol version.
    pub fn set_protocol(&self, protocol: Protocol) {
        self.subscriber.resp3.store(protocol == Protocol::Resp3, Ordering::Relaxed);
    }

    /// Returns the number of subscriptions.
    pub fn count(&self) -> usize {
        self.subscriber.count.load(Ordering::Relaxed)
    }

    /// Returns the subscription count reported in subscribe and unsubscribe replies. Sharded channels are
    /// counted separately.
    pub fn reported_count(&self, scope: SubscriptionKind) -> usize {
        self.subscriber.names.lock().reported_count(scope)
    }

    /// Subscribes to a channel or pattern. Returns the subscription count to include in the reply.
    pub fn subscribe(&self, scope: SubscriptionKind, name: &[u8]) -> usize {
        self.pubsub.subscribe(&self.subscriber, scope, name)
    }

    /// Unsubscribes from a channel or pattern. Returns the subscription count to include in the reply.
    pub fn unsubscribe(&self, scope: SubscriptionKind, name: &[u8]) -> usize {
        self.pubsub.unsubscribe(&self.subscriber, scope, name)
    }

    /// Returns the sorted names of all subscriptions of the given kind.
    pub fn names(&self, scope: SubscriptionKind) -> Vec<Bytes> {
        self.subscriber.names.lock().for_scope(scope).iter().cloned().collect()
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        for scope in SubscriptionKind::ALL {
            for name in self.names(scope) {
                self.pubsub.unsubscribe(&self.subscriber, scope, &name);
            }
        }
    }
}
