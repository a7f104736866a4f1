//! The node's subscriptions and message delivery.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use dashmap::{DashMap, Entry};
use parking_lot::RwLock;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::channel::Channel;
use super::interest::{Interest, InterestTopic};
use super::message::{EncodedMessage, write_confirmation};
use super::relay_queue::RelayQueue;
use super::subscriber::{Subscriber, SubscriptionKind};
use crate::config::validated::OutputLimit;
use crate::glob;

type Channels = DashMap<Bytes, Arc<Channel>, foldhash::fast::RandomState>;

/// The node's subscription registry.
///
/// Locks must be acquired in this order: a subscriber's `names`, the registry, a `Channel` or the `Interest`,
/// and finally an outbox.
pub struct PubSub {
    channels: Channels,
    shard_channels: Channels,
    /// Pattern subscriptions, sorted by pattern. A client that subscribes to several patterns receives its
    /// messages in this order.
    patterns: RwLock<BTreeMap<Bytes, Arc<Channel>>>,
    /// The length of `patterns`, used to avoid locking in the common case where there are no pattern
    /// subscriptions.
    pattern_count: AtomicUsize,
    /// The subscriptions advertised to other nodes.
    pub interest: Interest,
    /// The sharded channels that this replica needs from its primary.
    pub relay_queue: RelayQueue,
    limit: RwLock<OutputLimit>,
}

impl PubSub {
    /// Creates an empty registry. `limit` caps each subscriber's output buffer.
    pub fn new(limit: OutputLimit) -> PubSub {
        PubSub {
            channels: Channels::default(),
            shard_channels: Channels::default(),
            patterns: RwLock::default(),
            pattern_count: AtomicUsize::new(0),
            interest: Interest::default(),
            relay_queue: RelayQueue::default(),
            limit: RwLock::new(limit),
        }
    }

    /// Sets the per-subscriber output buffer limit.
    pub fn set_limit(&self, limit: OutputLimit) {
        *self.limit.write() = limit;
    }

    /// Delivers a message to local channel subscribers, then to matching pattern subscribers. Returns the
    /// recipient count.
    pub fn deliver(&self, channel: &[u8], payload: &[u8]) -> usize {
        let limit = *self.limit.read();
        let mut recipients = 0;
        if let Some(subscribers) = find(&self.channels, channel) {
            recipients += subscribers.fan_out(&EncodedMessage::new(&[b"message", channel, payload]), &limit);
        }
        recipients + self.deliver_to_patterns(channel, payload, &limit)
    }

    /// Returns the number of recipients that [`PubSub::deliver`] would report.
    pub fn recipient_count(&self, channel: &[u8]) -> usize {
        let direct = self.subscriber_count(SubscriptionKind::Channel, channel);
        let patterns = self.patterns.read();
        let matching = patterns.iter().filter(|(pattern, _)| glob::matches(pattern, channel));
        direct + matching.map(|(_, found)| found.len()).sum::<usize>()
    }

    fn deliver_to_patterns(&self, channel: &[u8], payload: &[u8], limit: &OutputLimit) -> usize {
        if self.pattern_count.load(Ordering::Relaxed) == 0 {
            return 0;
        }
        let matching: Vec<(Bytes, Arc<Channel>)> = self
            .patterns
            .read()
            .iter()
            .filter(|(pattern, _)| glob::matches(pattern, channel))
            .map(|(pattern, subscribers)| (pattern.clone(), Arc::clone(subscribers)))
            .collect();

        let mut recipients = 0;
        for (pattern, subscribers) in &matching {
            let parts: [&[u8]; 4] = [b"pmessage", pattern, channel, payload];
            recipients += subscribers.fan_out(&EncodedMessage::new(&parts), limit);
        }
        recipients
    }

    /// Delivers a message to a sharded channel and returns the recipient count. The caller holds the lock
    /// that orders the slot's messages.
    pub fn deliver_sharded(&self, channel: &[u8], payload: &[u8]) -> usize {
        let limit = *self.limit.read();
        let Some(subscribers) = find(&self.shard_channels, channel) else { return 0 };
        subscribers.fan_out(&EncodedMessage::new(&[b"smessage", channel, payload]), &limit)
    }

    /// Cancels sharded subscriptions for slots that moved to another node, and notifies the subscribers.
    pub fn on_slots_lost(&self, slots: &SlotSet) {
        let mut names = self.active_channels(SubscriptionKind::Shard, None);
        names.retain(|name| slots.contains(Slot::for_key(name)));
        for name in names {
            self.cancel_sharded_channel(&name);
        }
    }

    /// Cancels all subscriptions to a sharded channel, and notifies the subscribers.
    pub fn cancel_sharded_channel(&self, name: &Bytes) {
        let limit = *self.limit.read();
        let Some(channel) = find(&self.shard_channels, name) else { return };
        for subscriber in channel.all() {
            self.cancel_sharded(&subscriber, name, &limit);
        }
    }

    fn cancel_sharded(&self, subscriber: &Arc<Subscriber>, name: &Bytes, limit: &OutputLimit) {
        let count = self.unsubscribe(subscriber, SubscriptionKind::Shard, name);
        let mut message = Vec::new();
        write_confirmation(&mut message, subscriber.protocol(), "sunsubscribe", Some(name), count);
        subscriber.push(message.into(), limit);
    }

    pub(super) fn subscribe(
        &self,
        subscriber: &Arc<Subscriber>,
        scope: SubscriptionKind,
        name: &[u8],
    ) -> usize {
        let mut names = subscriber.names.lock();
        let name = Bytes::copy_from_slice(name);
        if names.for_scope(scope).insert(name.clone()) {
            match scope {
                SubscriptionKind::Channel => self.add(name, subscriber),
                SubscriptionKind::Shard => self.shard_channels.entry(name).or_default().add(subscriber),
                SubscriptionKind::Pattern => {
                    let mut patterns = self.patterns.write();
                    if !patterns.contains_key(&name) {
                        self.interest.add(InterestTopic::Patterns);
                    }
                    patterns.entry(name).or_default().add(subscriber);
                    self.pattern_count.store(patterns.len(), Ordering::Relaxed);
                }
            }
            subscriber.update_count(&names);
        }
        names.reported_count(scope)
    }

    fn add(&self, name: Bytes, subscriber: &Arc<Subscriber>) {
        let slot = Slot::for_key(&name);
        let entry = self.channels.entry(name);
        // The map entry is locked here, so a channel's removal is never counted before its creation.
        if matches!(entry, Entry::Vacant(_)) {
            self.interest.add(InterestTopic::Slot(slot));
        }
        entry.or_default().add(subscriber);
    }

    pub(super) fn unsubscribe(
        &self,
        subscriber: &Arc<Subscriber>,
        scope: SubscriptionKind,
        name: &[u8],
    ) -> usize {
        let mut names = subscriber.names.lock();
        if names.for_scope(scope).remove(name) {
            match scope {
                SubscriptionKind::Channel => {
                    if remove(&self.channels, name, subscriber) {
                        self.interest.remove(InterestTopic::Slot(Slot::for_key(name)));
                    }
                }
                SubscriptionKind::Shard => {
                    remove(&self.shard_channels, name, subscriber);
                }
                SubscriptionKind::Pattern => {
                    let mut patterns = self.patterns.write();
                    if patterns.get(name).is_some_and(|found| found.remove(subscriber)) {
                        patterns.remove(name);
                        self.interest.remove(InterestTopic::Patterns);
                    }
                    self.pattern_count.store(patterns.len(), Ordering::Relaxed);
                }
            }
            subscriber.update_count(&names);
        }
        names.reported_count(scope)
    }

    /// Returns the sorted names of the channels that have subscribers, optionally filtered by a pattern.
    pub fn active_channels(&self, scope: SubscriptionKind, pattern: Option<&[u8]>) -> Vec<Bytes> {
        let keys = |channels: &Channels| channels.iter().map(|entry| entry.key().clone()).collect();
        let mut names: Vec<Bytes> = match scope {
            SubscriptionKind::Channel => keys(&self.channels),
            SubscriptionKind::Shard => keys(&self.shard_channels),
            SubscriptionKind::Pattern => self.patterns.read().keys().cloned().collect(),
        };
        names.retain(|name| pattern.is_none_or(|pattern| glob::matches(pattern, name)));
        names.sort();
        names
    }

    /// Returns the number of subscribers to a channel, excluding pattern subscribers.
    pub fn subscriber_count(&self, scope: SubscriptionKind, name: &[u8]) -> usize {
        match scope {
            SubscriptionKind::Channel => find(&self.channels, name).map_or(0, |found| found.len()),
            SubscriptionKind::Shard => find(&self.shard_channels, name).map_or(0, |found| found.len()),
            SubscriptionKind::Pattern => self.patterns.read().get(name).map_or(0, |found| found.len()),
        }
    }

    /// Returns the number of patterns that have subscribers.
    pub fn pattern_count(&self) -> usize {
        self.pattern_count.load(Ordering::Relaxed)
    }
}

/// Looks up a channel, releasing the registry lock before returning.
fn find(channels: &Channels, name: &[u8]) -> Option<Arc<Channel>> {
    channels.get(name).map(|found| Arc::clone(&found))
}

/// Removes a subscriber. Returns true if it was the last one and the channel was removed too.
fn remove(channels: &Channels, name: &[u8], subscriber: &Subscriber) -> bool {
    let Some(channel) = find(channels, name) else { return false };
    let was_last = channel.remove(subscriber);
    // Recheck under the map lock, since a new subscriber may have joined in between.
    was_last && channels.remove_if(name, |_, channel| channel.is_empty()).is_some()
}
