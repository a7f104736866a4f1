//! Pub/sub tests: delivery, ordering, and subscribers that stop reading.

use std::sync::Arc;

use shared::resp::Protocol;
use shared::slot::Slot;

use super::outbox::Outbox;
use super::{PubSub, Subscription, SubscriptionKind};
use crate::config::validated::OutputLimit;

const NO_LIMIT: OutputLimit = OutputLimit { hard_bytes: 0, soft_bytes: 0, soft_s: 0 };

struct Listener {
    outbox: Arc<Outbox>,
    subscription: Subscription,
}

impl Listener {
    /// Returns the messages since the last call, as text.
    fn take_messages(&self) -> String {
        self.outbox.take().iter().map(|bytes| String::from_utf8_lossy(bytes).into_owned()).collect()
    }
}

fn listeners(pubsub: &Arc<PubSub>, count: usize) -> Vec<Listener> {
    let listener = |id| {
        let outbox = Arc::new(Outbox::new(id));
        let subscription = Subscription::new(Arc::clone(pubsub), Arc::clone(&outbox), Protocol::Resp2);
        Listener { outbox, subscription }
    };
    (0..count as u64).map(listener).collect()
}

fn registry(limit: OutputLimit) -> Arc<PubSub> {
    Arc::new(PubSub::new(limit))
}

#[test]
fn delivers_to_channel_and_matching_patterns() {
    let pubsub = registry(NO_LIMIT);
    let all = listeners(&pubsub, 3);
    all[0].subscription.subscribe(SubscriptionKind::Channel, b"news");
    all[1].subscription.subscribe(SubscriptionKind::Pattern, b"n*");
    all[2].subscription.subscribe(SubscriptionKind::Channel, b"other");
    assert_eq!(pubsub.deliver(b"news", b"hi"), 2);
    assert_eq!(all[0].take_messages(), "*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$2\r\nhi\r\n");
    assert_eq!(all[1].take_messages(), "*4\r\n$8\r\npmessage\r\n$2\r\nn*\r\n$4\r\nnews\r\n$2\r\nhi\r\n");
    assert_eq!(all[2].take_messages(), "");
    assert_eq!(pubsub.deliver_sharded(b"news", b"hi"), 0, "sharded channels are separate");
}

#[test]
fn uses_current_protocol_of_each_subscriber() {
    let pubsub = registry(NO_LIMIT);
    let all = listeners(&pubsub, 2);
    for listener in &all {
        listener.subscription.subscribe(SubscriptionKind::Channel, b"c");
    }
    all[1].subscription.set_protocol(Protocol::Resp3);
    pubsub.deliver(b"c", b"m");
    assert!(all[0].take_messages().starts_with('*') && all[1].take_messages().starts_with('>'));
}

#[test]
fn sharded_channels_are_counted_separately() {
    let pubsub = registry(NO_LIMIT);
    let listener = listeners(&pubsub, 1).remove(0);
    let subscription = &listener.subscription;
    assert_eq!(subscription.subscribe(SubscriptionKind::Channel, b"a"), 1);
    assert_eq!(subscription.subscribe(SubscriptionKind::Channel, b"a"), 1, "subscribing is idempotent");
    assert_eq!(subscription.subscribe(SubscriptionKind::Pattern, b"a*"), 2);
    assert_eq!(subscription.subscribe(SubscriptionKind::Shard, b"a"), 1);
    assert_eq!(subscription.count(), 3);
    assert_eq!(subscription.unsubscribe(SubscriptionKind::Channel, b"never"), 2);
    assert_eq!(subscription.unsubscribe(SubscriptionKind::Channel, b"a"), 1);
}

#[test]
fn removing_a_subscriber_clears_its_state() {
    let pubsub = registry(NO_LIMIT);
    let all = listeners(&pubsub, 2);
    for listener in &all {
        for scope in [SubscriptionKind::Channel, SubscriptionKind::Pattern, SubscriptionKind::Shard] {
            listener.subscription.subscribe(scope, b"x");
        }
    }
    let mut all = all.into_iter();
    drop(all.next());
    assert_eq!((pubsub.subscriber_count(SubscriptionKind::Channel, b"x"), pubsub.pattern_count()), (1, 1));
    drop(all.next());
    for scope in [SubscriptionKind::Channel, SubscriptionKind::Pattern, SubscriptionKind::Shard] {
        assert!(pubsub.active_channels(scope, None).is_empty(), "{scope:?}");
    }
    assert_eq!(pubsub.pattern_count(), 0);
}

#[test]
fn active_channels_are_sorted_and_filtered_by_pattern() {
    let pubsub = registry(NO_LIMIT);
    let listener = listeners(&pubsub, 1).remove(0);
    for name in ["b", "a1", "a2"] {
        listener.subscription.subscribe(SubscriptionKind::Channel, name.as_bytes());
    }
    assert_eq!(pubsub.active_channels(SubscriptionKind::Channel, None), ["a1", "a2", "b"]);
    assert_eq!(pubsub.active_channels(SubscriptionKind::Channel, Some(b"a?")), ["a1", "a2"]);
}

#[test]
fn losing_a_slot_cancels_only_subscriptions_in_that_slot() {
    let pubsub = registry(NO_LIMIT);
    let listener = listeners(&pubsub, 1).remove(0);
    listener.subscription.subscribe(SubscriptionKind::Shard, b"{gone}.1");
    listener.subscription.subscribe(SubscriptionKind::Shard, b"{gone}.2");
    listener.subscription.subscribe(SubscriptionKind::Shard, b"stays");
    pubsub.on_slots_lost(&[Slot::for_key(b"gone")].into_iter().collect());
    assert_eq!(
        listener.take_messages(),
        "*3\r\n$12\r\nsunsubscribe\r\n$8\r\n{gone}.1\r\n:2\r\n*3\r\n$12\r\nsunsubscribe\r\n$8\r\n{gone}.2\r\n:1\r\n"
    );
    assert_eq!(pubsub.deliver_sharded(b"{gone}.1", b"m"), 0);
    assert_eq!(pubsub.deliver_sharded(b"stays", b"m"), 1);
}

#[test]
fn all_subscribers_receive_messages_in_the_same_order() {
    let pubsub = registry(NO_LIMIT);
    let all = listeners(&pubsub, 8);
    for listener in &all {
        listener.subscription.subscribe(SubscriptionKind::Channel, b"c");
    }
    std::thread::scope(|scope| {
        for publisher in 0..4 {
            let pubsub = &pubsub;
            scope.spawn(move || {
                for number in 0..500 {
                    pubsub.deliver(b"c", format!("{publisher}:{number}").as_bytes());
                }
            });
        }
    });
    let first = all[0].take_messages();
    assert_eq!(first.matches("message").count(), 2_000);
    assert!(all[1..].iter().all(|listener| listener.take_messages() == first));
}

#[test]
fn disconnects_only_subscribers_that_stop_reading() {
    let pubsub = registry(OutputLimit { hard_bytes: 1_000, soft_bytes: 0, soft_s: 0 });
    let all = listeners(&pubsub, 2);
    for listener in &all {
        listener.subscription.subscribe(SubscriptionKind::Channel, b"c");
    }
    let mut taken = 0;
    for _ in 0..20 {
        pubsub.deliver(b"c", &[b'x'; 100]);
        taken += all[1].outbox.take().len();
    }
    assert_eq!(taken, 20);
    assert_eq!(all[0].outbox.bytes(), 0, "unread messages are freed");
    assert_eq!(all[0].outbox.push("late".into()), 0, "a closed outbox rejects messages");
}
