//! Removal of expired hash fields. Removals are logged as `HDEL`, so log replay and replication do not depend
//! on the clock.

use shared::slot::Slot;

use super::Clock;
use super::notify::KeyspaceEvent;
use super::pending_effects::PendingEffects;
use crate::config::notify::Classes;
use crate::keyspace::Partition;
use crate::keyspace::slot_table::EntryPosition;

/// Maximum number of fields per logged `HDEL`, since the number of arguments in a request is limited.
const FIELDS_PER_EFFECT: usize = 1_024;

/// Handles a lookup of a hash that has expired fields. On a primary, all expired fields are removed. Returns
/// true if any unexpired field remains, in which case the key's position is still valid.
#[cold]
pub(super) fn expire_on_access(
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

/// Removes up to `limit` expired fields from the hash at the given position, and deletes the key if the hash
/// becomes empty. Logs the removals and records keyspace events. Returns the number of fields removed.
pub(crate) fn remove(
    partition: &mut Partition,
    effects: &mut PendingEffects,
    (slot, position): (Slot, EntryPosition),
    now_ms: u64,
    limit: usize,
    classes: Classes,
) -> usize {
    let Some(entry) = partition.at(slot, position) else { return 0 };
    let key = entry.key().to_vec();
    let hash = partition.edit_hash(slot, position, effects.undo.as_mut());
    let names = hash.map(|mut hash| hash.remove_expired(now_ms, limit)).unwrap_or_default();
    let is_gone = partition.finish_edit(slot, &key, position).map(|entry| effects.discard(entry)).is_some();
    if names.is_empty() {
        return 0;
    }
    partition.expired_fields += names.len() as u64;
    partition.notify_changed(slot, &key);
    for some in names.chunks(FIELDS_PER_EFFECT) {
        let argv: Vec<&[u8]> =
            [&b"HDEL"[..], &key].into_iter().chain(some.iter().map(Vec::as_slice)).collect();
        effects.encode(&argv);
    }
    effects.end_part(slot);
    effects.keyspace_events.add(classes, KeyspaceEvent::FIELDS_EXPIRED, &key);
    if is_gone {
        effects.keyspace_events.add(classes, KeyspaceEvent::DELETED, &key);
    }
    names.len()
}
