//! Removal of hash fields whose deadline has passed. It is logged as `HDEL`, so replay and replicas need no
//! clock.

use shared::slot::Slot;

use super::Clock;
use super::notify::Event;
use super::pending_effects::PendingEffects;
use crate::config::notify::Classes;
use crate::keyspace::Partition;
use crate::keyspace::slot_table::EntryPosition;

/// Most fields in one `HDEL` of the log. A request may not have any number of arguments.
const FIELDS_PER_EFFECT: usize = 1_024;

/// Handles a hash with overdue fields that a command has found. A primary removes all of them. Returns true
/// if a field is left that has not expired. The position is then still valid.
#[cold]
pub(super) fn survives(
    partition: &mut Partition,
    effects: &mut PendingEffects,
    (slot, position): (Slot, EntryPosition),
    clock: &Clock,
) -> bool {
    let survives = partition.at(slot, position).is_some_and(|entry| entry.is_alive(clock.now_ms));
    if !clock.keeps_expired {
        remove(partition, effects, (slot, position), clock.now_ms, usize::MAX, clock.notify);
    }
    survives
}

/// Removes up to `limit` overdue fields of the hash at a position, and the key if no field is left. Adds the
/// effects and the events. Returns the number of removed fields.
pub(crate) fn remove(
    partition: &mut Partition,
    effects: &mut PendingEffects,
    (slot, position): (Slot, EntryPosition),
    now_ms: u64,
    limit: usize,
    classes: Classes,
) -> usize {
    let Some(entry) = partition.at_mut(slot, position) else { return 0 };
    let key = entry.key().to_vec();
    let names = entry.as_hash_mut().map(|hash| hash.remove_overdue(now_ms, limit)).unwrap_or_default();
    let is_gone = partition.settle(slot, &key, position);
    if names.is_empty() {
        return 0;
    }
    partition.expired_fields += names.len() as u64;
    partition.changed(slot, &key);
    for some in names.chunks(FIELDS_PER_EFFECT) {
        let words: Vec<&[u8]> =
            [&b"HDEL"[..], &key].into_iter().chain(some.iter().map(Vec::as_slice)).collect();
        effects.encode(&words);
    }
    effects.end_part(slot);
    effects.keyspace_events.add(classes, Event::FIELDS_EXPIRED, &key);
    if is_gone {
        effects.keyspace_events.add(classes, Event::DELETED, &key);
    }
    names.len()
}
