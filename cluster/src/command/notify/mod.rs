//! Keyspace notifications, as in redis-server. Subscribers of `__keyspace@0__:KEY` and `__keyevent@0__:EVENT`
//! learn of changes to keys. The 0 is the number of their database.
//!
//! While a command runs, [`Touched`] records the keys that it changed, created or missed. [`events`] turns
//! that into the names of events. The node publishes them when the change is in the log. It still holds the
//! lock of the keys, so the messages have the order of the changes. As with redis-server, only subscribers of
//! this node get them. A replica publishes the changes that it gets from its primary.

mod events;

use std::collections::HashSet;

use shared::slot::Slot;

pub use self::events::Event;

use crate::command::Args;
use crate::command::pending_effects::PendingEffects;
use crate::config::notify::Classes;
use crate::keyspace::database::Database;
use crate::keyspace::{Partitions, entry::Entry};
use crate::pubsub::PubSub;

/// Effect of a command on a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Touch {
    /// The command changed or removed the key.
    Changed,
    /// The command created the key.
    Created,
    /// The command looked up the key, and it does not exist.
    Missed,
    /// An event with a name of its own.
    Event(Event),
}

/// Effects of a command on keys, in order.
#[derive(Default)]
pub(crate) struct Touched(Vec<(Slot, Box<[u8]>, Touch)>);

impl Touched {
    #[cold]
    pub(crate) fn add(&mut self, slot: Slot, key: &[u8], touch: Touch) {
        self.0.push((slot, key.into(), touch));
    }

    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }
}

/// Events that are published when the changes behind them are in the log.
#[derive(Default)]
pub(crate) struct KeyspaceEvents(Vec<(Event, Box<[u8]>)>);

impl KeyspaceEvents {
    /// Adds an event if its class is enabled.
    pub(crate) fn add(&mut self, classes: Classes, event: Event, key: &[u8]) {
        if classes.include(event.class) {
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
            if classes.by_key() {
                pubsub.deliver(
                    &[format!("__keyspace@{number}__:").as_bytes(), name].concat(),
                    event.as_bytes(),
                );
            }
            if classes.by_event() {
                pubsub.deliver(format!("__keyevent@{number}__:{event}").as_bytes(), name);
            }
        }
    }
}

/// Turns the effects of a command into events. Called when the command has ended and the values that it
/// emptied are removed.
#[cold]
pub(crate) fn note(
    locks: &mut (dyn Partitions + '_),
    effects: &mut PendingEffects,
    classes: Classes,
    args: &Args<'_>,
) {
    let mut touched = std::mem::take(&mut effects.touched).0;
    if let Some(first) = events::published_first(args) {
        touched.sort_by_key(|(_, key, _)| **key != *first);
    }
    let created_first =
        events::created_first(args).filter(|_| touched.iter().any(|(_, _, touch)| *touch == Touch::Changed));
    if let Some(key) = created_first {
        effects.keyspace_events.add(classes, Event::NEW, key);
    }
    // Sets are used because a command may have a million keys.
    let created = touched.iter().filter(|(_, _, touch)| *touch == Touch::Created);
    let created: HashSet<&[u8]> = created.map(|(_, key, _)| &**key).collect();
    let mut published: HashSet<&[u8]> = HashSet::new();
    for (slot, key, touch) in &touched {
        match touch {
            // `new` is published with the first change.
            Touch::Created => {}
            Touch::Missed => effects.keyspace_events.add(classes, Event::MISSED, key),
            Touch::Event(event) => effects.keyspace_events.add(classes, *event, key),
            Touch::Changed if published.contains(&**key) && !events::publishes_each_time(args) => {}
            Touch::Changed => {
                let is_new = events::replaces_value(args) || created.contains(&**key);
                if is_new && created_first.is_none() && !published.contains(&**key) {
                    effects.keyspace_events.add(classes, Event::NEW, key);
                }
                published.insert(key);
                let partition = locks.partition(slot.partition());
                let entry = partition.find(*slot, key).and_then(|position| partition.at(*slot, position));
                let has_deadline = entry.map(Entry::deadline);
                for event in events::of(args, key, has_deadline) {
                    effects.keyspace_events.add(classes, event, key);
                }
            }
        }
    }
}
