//! Keys and hash fields that the node removes by itself, because they have expired or are evicted.

use shared::slot::Slot;

use crate::command::notify::Event;
use crate::command::overdue_fields;
use crate::command::pending_effects::PendingEffects;
use crate::keyspace::Partition;
use crate::keyspace::slot_table::{EntryPosition, SlotTable};
use crate::node::Node;

/// Time after which a hash that is moving between nodes is looked at again, milliseconds.
const MOVING_HASH_RETRY_MS: u64 = 500;

/// Removes expired keys and hash fields of a partition, about `limit` of each at most, and logs that. Returns
/// true if there may be more.
pub fn remove_expired(
    node: &Node,
    effects: &mut PendingEffects,
    index: usize,
    now_ms: u64,
    limit: usize,
) -> bool {
    let mut partition = node.keyspace.lock(index);
    // The primary removes them, and replicates that.
    if node.replication.is_replica() {
        return false;
    }
    let mut expired = Vec::new();
    let more = partition.expired_keys(index, now_ms, limit, &mut expired);
    for (slot, key) in expired {
        // The old node decides about keys of a slot that is still being imported. Expired ones are removed
        // when the slot is here.
        if node.slot_migrations.is_importing(slot) {
            continue;
        }
        let Some(position) = partition.find(slot, &key) else { continue };
        partition.expire(slot, position);
        removed(node, effects, &mut partition, (slot, &key), Event::EXPIRED);
    }
    let mut left = limit;
    while left > 0
        && let Some((slot, position)) = partition.next_overdue_hash(now_ms)
    {
        let key = partition.at(slot, position).map(|entry| entry.key());
        // A key that changes while it is sent would stay on both nodes.
        let is_sent = partition.in_transit.iter().any(|other| Some(&**other) == key);
        if is_sent || node.slot_migrations.is_importing(slot) {
            partition.postpone_hash(slot, position, now_ms + MOVING_HASH_RETRY_MS);
            left -= 1;
        } else {
            left -= expire_fields(node, effects, &mut partition, (slot, position), now_ms, left).max(1);
        }
    }
    more || left == 0
}

/// Removes up to `limit` overdue fields of a hash, and logs that. Returns their number.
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
    let count = overdue_fields::remove(partition, effects, (slot, position), now_ms, limit, classes);
    if count > 0 {
        if let Err(error) = node.log.append(slot, &effects.payload) {
            tracing::debug!(%error, "the removal of fields is not logged");
        }
        super::moving::changed(node, slot);
        effects.keyspace_events.publish(classes, &node.pubsub);
    }
    count
}

/// Removes a key if its deadline has passed, or else its overdue fields, and logs that.
pub fn expire_key(node: &Node, effects: &mut PendingEffects, key: &[u8], now_ms: u64) {
    let slot = Slot::of_key(key);
    let mut partition = node.keyspace.lock(slot.partition());
    if node.replication.is_replica() {
        return;
    }
    let Some(position) = partition.find(slot, key) else { return };
    if partition.at(slot, position).is_some_and(|entry| entry.deadline() < now_ms) {
        partition.expire(slot, position);
        removed(node, effects, &mut partition, (slot, key), Event::EXPIRED);
    } else if partition.at(slot, position).is_some_and(|entry| entry.has_overdue_fields(now_ms)) {
        expire_fields(node, effects, &mut partition, (slot, position), now_ms, usize::MAX);
    }
}

/// Evicts a key, and logs that. Returns false if the key did not exist any more.
pub fn evict(node: &Node, effects: &mut PendingEffects, slot: Slot, key: &[u8]) -> bool {
    let mut partition = node.keyspace.lock(slot.partition());
    if node.replication.is_replica() || node.slot_migrations.is_importing(slot) {
        return false;
    }
    let Some(position) = partition.find(slot, key) else { return false };
    partition.remove(slot, position);
    removed(node, effects, &mut partition, (slot, key), Event::EVICTED);
    true
}

/// Removes all keys, and logs that. CLUSTER RESET needs it on a replica that leaves its primary.
pub fn forget_all(node: &Node) {
    let mut effects = PendingEffects::default();
    for slot in Slot::all() {
        let mut partition = node.keyspace.lock(slot.partition());
        let keys =
            (!partition.table(slot).is_empty()).then(|| empty(node, &mut effects, &mut partition, slot));
        drop(partition);
        drop(keys);
    }
}

/// Removes all keys of these slots, and logs that. Does nothing on a replica, because its primary does it.
pub fn forget(node: &Node, slots: impl Iterator<Item = Slot>) {
    let mut effects = PendingEffects::default();
    for slot in slots {
        let mut partition = node.keyspace.lock(slot.partition());
        if node.replication.is_replica() {
            return;
        }
        let keys =
            (!partition.table(slot).is_empty()).then(|| empty(node, &mut effects, &mut partition, slot));
        drop(partition);
        // The memory is freed without a lock.
        drop(keys);
    }
}

/// Removes all keys of a slot, and logs that.
pub fn empty(node: &Node, effects: &mut PendingEffects, partition: &mut Partition, slot: Slot) -> SlotTable {
    let keys = partition.take_slot(slot);
    effects.start(false);
    effects.encode(&[b"FLUSHALL"]);
    if let Err(error) = node.log.append(slot, &effects.payload) {
        tracing::debug!(%error, "the removal of all keys is not logged");
    }
    keys
}

/// Logs and publishes that the node itself removed a key.
pub(super) fn removed(
    node: &Node,
    effects: &mut PendingEffects,
    partition: &mut Partition,
    (slot, key): (Slot, &[u8]),
    event: Event,
) {
    partition.changed(slot, key);
    effects.start(false);
    effects.encode(&[b"DEL", key]);
    if let Err(error) = node.log.append(slot, &effects.payload) {
        // If the store is closed for writes, clients learn that from their own writes. Here no client waits
        // for a reply.
        tracing::debug!(%error, "the removal of a key is not logged");
    }
    super::moving::changed(node, slot);
    let classes = node.config().notify;
    if classes.any() {
        effects.keyspace_events.add(classes, event, key);
        effects.keyspace_events.publish(classes, &node.pubsub);
    }
}
