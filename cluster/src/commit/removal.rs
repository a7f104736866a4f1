//! Automatic removal of expired or evicted keys and hash fields.

use shared::slot::Slot;

use crate::command::expired_fields;
use crate::command::notify::KeyspaceEvent;
use crate::command::pending_effects::PendingEffects;
use crate::keyspace::Partition;
use crate::keyspace::slot_table::{EntryPosition, SlotTable};
use crate::node::Node;

/// Delay before rechecking a migrating hash, in milliseconds.
const MOVING_HASH_RETRY_MS: u64 = 500;

/// Removes a partition's expired keys and hash fields, up to about `limit` of each, and logs the removals.
/// Returns true if more may remain.
pub fn remove_expired(
    node: &Node,
    effects: &mut PendingEffects,
    index: usize,
    now_ms: u64,
    limit: usize,
) -> bool {
    let mut partition = node.keyspace.lock(index);
    // Replicas do not expire keys themselves; the primary replicates the removals.
    if node.replication.is_replica() {
        return false;
    }
    let mut expired = Vec::new();
    let more = partition.expired_keys(index, now_ms, limit, &mut expired);
    for (slot, key) in expired {
        // The source node controls a slot's keys until the import completes. Expired ones are removed
        // afterward.
        if node.slot_migrations.is_importing(slot) {
            continue;
        }
        let Some(position) = partition.find(slot, &key) else { continue };
        partition.expire(slot, position);
        report_removal(node, effects, &mut partition, (slot, &key), KeyspaceEvent::EXPIRED);
    }
    let mut left = limit;
    while left > 0
        && let Some((slot, position)) = partition.next_hash_with_expired_fields(now_ms)
    {
        let key = partition.at(slot, position).map(|entry| entry.key());
        // A key modified in transit would end up on both nodes.
        let is_sent = partition.in_transit.iter().any(|other| Some(&**other) == key);
        if is_sent || node.slot_migrations.is_importing(slot) {
            partition.postpone_field_expiry(slot, position, now_ms + MOVING_HASH_RETRY_MS);
            left -= 1;
        } else {
            left -= expire_fields(node, effects, &mut partition, (slot, position), now_ms, left).max(1);
        }
    }
    more || left == 0
}

/// Removes up to `limit` expired hash fields and logs the removal. Returns the count.
fn expire_fields(
    node: &Node,
    effects: &mut PendingEffects,
    partition: &mut Partition,
    (slot, position): (Slot, EntryPosition),
    now_ms: u64,
    limit: usize,
) -> usize {
    let classes = node.config().notify;
    effects.start(false);
    let count = expired_fields::remove(partition, effects, (slot, position), now_ms, limit, classes);
    if count > 0 {
        if let Err(error) = node.log.append(slot, &effects.payload) {
            tracing::debug!(%error, "failed to log the deletion of hash fields");
        }
        super::migration::record_change(node, slot);
        effects.keyspace_events.publish(classes, &node.pubsub);
    }
    count
}

/// Removes a key if it has expired; otherwise, removes its expired hash fields. Logs the removal.
pub fn expire_key(node: &Node, effects: &mut PendingEffects, key: &[u8], now_ms: u64) {
    let slot = Slot::for_key(key);
    let mut partition = node.keyspace.lock(slot.partition());
    if node.replication.is_replica() {
        return;
    }
    let Some(position) = partition.find(slot, key) else { return };
    if partition.at(slot, position).is_some_and(|entry| entry.expiry() < now_ms) {
        partition.expire(slot, position);
        report_removal(node, effects, &mut partition, (slot, key), KeyspaceEvent::EXPIRED);
    } else if partition.at(slot, position).is_some_and(|entry| entry.has_expired_fields(now_ms)) {
        expire_fields(node, effects, &mut partition, (slot, position), now_ms, usize::MAX);
    }
}

/// Evicts a key and logs the removal. Returns false if the key no longer exists.
pub fn evict(node: &Node, effects: &mut PendingEffects, slot: Slot, key: &[u8]) -> bool {
    let mut partition = node.keyspace.lock(slot.partition());
    if node.replication.is_replica() || node.slot_migrations.is_importing(slot) {
        return false;
    }
    let Some(position) = partition.find(slot, key) else { return false };
    partition.remove(slot, position);
    report_removal(node, effects, &mut partition, (slot, key), KeyspaceEvent::EVICTED);
    true
}

/// Removes all keys and logs the removal. Used by CLUSTER RESET when a replica leaves its primary.
pub fn remove_all_keys(node: &Node) {
    let mut effects = PendingEffects::default();
    for slot in Slot::all() {
        let mut partition = node.keyspace.lock(slot.partition());
        if partition.table(slot).is_empty() {
            continue;
        }
        let keys = clear_slot(node, &mut effects, &mut partition, slot);
        drop(partition);
        drop(keys);
    }
}

/// Removes all keys in these slots and logs the removal. Does nothing on a replica, because the primary
/// performs the removal.
pub fn remove_slot_keys(node: &Node, slots: impl Iterator<Item = Slot>) {
    let mut effects = PendingEffects::default();
    for slot in slots {
        let mut partition = node.keyspace.lock(slot.partition());
        if node.replication.is_replica() {
            return;
        }
        if partition.table(slot).is_empty() {
            continue;
        }
        let keys = clear_slot(node, &mut effects, &mut partition, slot);
        drop(partition);
        // Free the memory outside the lock.
        drop(keys);
    }
}

/// Clears a slot and logs the removal.
pub fn clear_slot(
    node: &Node,
    effects: &mut PendingEffects,
    partition: &mut Partition,
    slot: Slot,
) -> SlotTable {
    let keys = partition.take_slot(slot);
    effects.start(false);
    effects.encode(&[b"FLUSHALL"]);
    if let Err(error) = node.log.append(slot, &effects.payload) {
        tracing::debug!(%error, "failed to log the keyspace flush");
    }
    keys
}

/// Logs and publishes an automatic key removal.
pub(super) fn report_removal(
    node: &Node,
    effects: &mut PendingEffects,
    partition: &mut Partition,
    (slot, key): (Slot, &[u8]),
    event: KeyspaceEvent,
) {
    partition.notify_changed(slot, key);
    effects.start(false);
    effects.encode(&[b"DEL", key]);
    if let Err(error) = node.log.append(slot, &effects.payload) {
        // No client is waiting for a reply here. If the store is rejecting writes, clients will receive an
        // error on their next write.
        tracing::debug!(%error, "cannot log the removal of a key");
    }
    super::migration::record_change(node, slot);
    let classes = node.config().notify;
    if classes.any() {
        effects.keyspace_events.add(classes, event, key);
        effects.keyspace_events.publish(classes, &node.pubsub);
    }
}
