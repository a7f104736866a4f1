//! Keyspace notifications, as in redis-server. Subscribers to `__keyspace@0__:KEY` and `__keyevent@0__:EVENT`
//! are notified of key changes, where 0 is the database number.
//!
//! While a command runs, [`TouchedKeys`] records key changes, creations and misses, and [`events`] maps them
//! to event names. The node publishes the events after logging the change and before releasing the key lock,
//! so they arrive in the same order as the changes. As in redis-server, only this node's subscribers receive
//! them. A replica publishes events for the changes it receives from its primary.

mod events;

use std::collections::HashSet;

use shared::slot::Slot;

pub use self::events::KeyspaceEvent;

use crate::command::Args;
use crate::command::pending_effects::PendingEffects;
use crate::config::notify::Classes;
use crate::keyspace::database::Database;
use crate::keyspace::{Partitions, entry::KeyEntry};
use crate::pubsub::PubSub;

/// A command's effect on a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeyEffect {
    /// The command changed or removed the key.
    Changed,
    /// The command created the key.
    Created,
    /// The command looked up a missing key.
    Missed,
    /// An explicitly named event.
    Event(KeyspaceEvent),
}

/// The keys that a command affected, in order, each with its [`KeyEffect`].
#[derive(Default)]
pub(crate) struct TouchedKeys(Vec<(Slot, Box<[u8]>, KeyEffect)>);

impl TouchedKeys {
    #[cold]
    pub(crate) fn add(&mut self, slot: Slot, key: &[u8], touch: KeyEffect) {
        self.0.push((slot, key.into(), touch));
    }

    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }
}

/// Keyspace events that are published after the corresponding changes have been logged.
#[derive(Default)]
pub(crate) struct KeyspaceEvents(Vec<(KeyspaceEvent, Box<[u8]>)>);

impl KeyspaceEvents {
    /// Adds an event if its class is enabled.
    pub(crate) fn add(&mut self, classes: Classes, event: KeyspaceEvent, key: &[u8]) {
        if classes.includes(event.class) {
            self.0.push((event, key.into()));
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }

    /// Publishes the events to their subscribers.
    #[cold]
    pub(crate) fn publish(&mut self, classes: Classes, pubsub: &PubSub) {
        for (event, key) in self.0.drain(..) {
            let (database, name) = Database::split(&key);
            let (number, event) = (database.number(), event.name);
            if classes.has_keyspace_events() {
                pubsub.deliver(
                    &[format!("__keyspace@{number}__:").as_bytes(), name].concat(),
                    event.as_bytes(),
                );
            }
            if classes.has_keyevent_events() {
                pubsub.deliver(format!("__keyevent@{number}__:{event}").as_bytes(), name);
            }
        }
    }
}

/// Converts a command's key changes to keyspace events. Called after the command has finished and empty
/// collections have been removed.
#[cold]
pub(crate) fn record_events(
    locks: &mut (dyn Partitions + '_),
    effects: &mut PendingEffects,
    classes: Classes,
    args: &Args<'_>,
) {
    let mut touched = std::mem::take(&mut effects.touched).0;
    if let Some(first) = events::first_notified_key(args) {
        touched.sort_by_key(|(_, key, _)| **key != *first);
    }
    let created_first = events::first_created_key(args)
        .filter(|_| touched.iter().any(|(_, _, touch)| *touch == KeyEffect::Changed));
    if let Some(key) = created_first {
        effects.keyspace_events.add(classes, KeyspaceEvent::NEW, key);
    }
    // Sets are used because a command may have a million keys.
    let created = touched.iter().filter(|(_, _, touch)| *touch == KeyEffect::Created);
    let created: HashSet<&[u8]> = created.map(|(_, key, _)| &**key).collect();
    let mut published: HashSet<&[u8]> = HashSet::new();
    for (slot, key, touch) in &touched {
        match touch {
            // `new` is published with the first change.
            KeyEffect::Created => {}
            KeyEffect::Missed => effects.keyspace_events.add(classes, KeyspaceEvent::MISSED, key),
            KeyEffect::Event(event) => effects.keyspace_events.add(classes, *event, key),
            KeyEffect::Changed if published.contains(&**key) && !events::notifies_on_every_change(args) => {}
            KeyEffect::Changed => {
                let is_new = events::replaces_value(args) || created.contains(&**key);
                if is_new && created_first.is_none() && !published.contains(&**key) {
                    effects.keyspace_events.add(classes, KeyspaceEvent::NEW, key);
                }
                published.insert(key);
                let partition = locks.partition(slot.partition());
                let entry = partition.find(*slot, key).and_then(|position| partition.at(*slot, position));
                let has_deadline = entry.map(KeyEntry::expiry);
                for event in events::for_command(args, key, has_deadline) {
                    effects.keyspace_events.add(classes, event, key);
                }
            }
        }
    }
}
