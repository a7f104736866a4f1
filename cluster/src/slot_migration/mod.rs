//! Slot migration: moves slots to another node, as a stream or key by key.
//!
//! `CLUSTER MIGRATESLOTS` streams the slots (Valkey 9 atomic slot migration). The old owner serves the slots
//! until the handover, sending their entries slot by slot, followed by new writes. There are no per-key
//! redirects (ASK), and multi-key commands work throughout. During the handover, requests for the slots block
//! for roughly ten milliseconds and then go to the new owner. By that time, the new owner and its in-sync
//! replicas have persisted all the data.
//!
//! # Layout
//!
//! - [`export`]: the source side of a migration. [`import`]: the target side. [`frame`]: the frames that the
//!   two nodes exchange.
//! - [`claims`]: the new owner's side of a key-by-key migration (`CLUSTER SETSLOT`, `MIGRATE`).
//!   [`claim_responder`]: the old owner's side. [`migrate_keys`]: MIGRATE.
//!
//! [`crate::engine::slots`] decides which of two shards owns a slot.

mod claim_responder;
mod claims;
mod export;
pub mod frame;
pub mod import;
pub mod migrate_keys;

use std::sync::Arc;

use rustidocs_runtime::time::{self, Duration};
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

pub use self::claim_responder::{run_claim_responder, wait_for_in_flight_keys};
pub use self::claims::run_claims;
use crate::bus::Bus;
use crate::bus::until_next_second;
use crate::commit;
use crate::node::Node;

/// Interval between checks for orphaned transfers, in milliseconds.
const LOOK_MS: u64 = 200;

/// How long to delay syncing a change when no client is waiting for it, so that changes can be batched.
const TOGETHER: Duration = Duration::from_millis(5);

/// Number of slots to clear before yielding to other tasks.
const EMPTIED_AT_ONCE: usize = 64;

/// Polling interval while waiting for slots to empty, in milliseconds.
const EMPTY_LOOK_MS: u64 = 5;

const NO_PRIMARY: &str = "this node is no longer a primary";

/// Deletes any remaining keys in an exported slot now, so that the pending cleanup cannot delete keys that
/// are added to the slot later.
pub fn purge_slot(node: &Node, slot: Slot) {
    let mut emptied = node.slot_migrations.emptied.lock();
    if emptied.contains(slot) {
        commit::remove_slot_keys(node, std::iter::once(slot));
        emptied.remove(slot);
    }
}

/// Deletes the data of exported slots, a few slots at a time.
pub fn purge_slots(node: &Arc<Node>, slots: SlotSet) {
    slots.iter().for_each(|slot| {
        node.slot_migrations.emptied.lock().insert(slot);
    });
    let owned = Arc::clone(node);
    node.workers.spawn(async move {
        let slots: Vec<Slot> = slots.iter().collect();
        for some in slots.chunks(EMPTIED_AT_ONCE) {
            some.iter().for_each(|slot| purge_slot(&owned, *slot));
            time::sleep(Duration::ZERO).await;
        }
    });
}

/// Waits until no keys in these slots are being deleted.
async fn wait_until_purged(node: &Node, slots: &SlotSet) {
    while node.slot_migrations.is_purging(slots) {
        time::sleep(Duration::from_millis(EMPTY_LOOK_MS)).await;
    }
}

/// Runs this node's exports one at a time until shutdown.
pub async fn run(node: Arc<Node>) {
    let Some(bus) = node.bus.clone() else { return };
    loop {
        match node.slot_migrations.next_export() {
            Some(job) => export::run(&node, &bus, &job).await,
            None => node.slot_migrations.waiting.notified().await,
        }
    }
}

/// A background task that completes orphaned incoming transfers. Runs until shutdown.
pub async fn complete_transfers(node: Arc<Node>) {
    let Some(bus) = node.bus.clone() else { return };
    loop {
        time::sleep(if node.is_alone() { until_next_second() } else { Duration::from_millis(LOOK_MS) }).await;
        for id in bus.read(|engine| engine.unfinished_transfers()) {
            let timeout = node.config().peer_timeout();
            let (known, saved) =
                tokio::join!(wait_until_migrations_persisted(&node, timeout), wait_saved(&node, timeout));
            let completed = match known.and(saved) {
                Ok(()) => bus.execute(|engine, _, _| {
                    // Query an old owner that has not responded yet.
                    engine.send_claim_request(id);
                    engine.complete_transfer(id).map_err(|error| error.to_string())
                }),
                Err(why) => Err(why),
            };
            match completed {
                Ok(Ok(_)) => tracing::info!(transfer = %id, "completed a slot transfer"),
                Ok(Err(why)) | Err(why) => {
                    tracing::debug!(transfer = %id, why, "the slot transfer is not complete yet")
                }
            }
        }
    }
}

/// Waits until this node's current data and transfer records are persisted locally and on all replicas
/// eligible for failover.
///
/// # Errors
/// Fails if `timeout` expires or this node is no longer a primary.
async fn wait_saved(node: &Node, timeout: Duration) -> Result<(), String> {
    let Some(store) = node.log.store() else { return Ok(()) };
    let generation = store.generation();
    store.request_sync(generation);
    let durable = async {
        let durable = time::timeout(timeout, store.wait_durable(generation)).await;
        durable.map_err(|_| "this node's disk is too slow".to_owned())?.map_err(|error| error.to_string())
    };
    let promotions = node.replication.promotion_count();
    let (durable, saved) = tokio::join!(durable, wait_saved_by_replicas(node, timeout));
    durable.and(saved)?;
    if node.replication.is_primary_since(promotions) { Ok(()) } else { Err(NO_PRIMARY.to_owned()) }
}

/// Waits only for the replicas, not for the local disk.
async fn wait_saved_by_replicas(node: &Node, timeout: Duration) -> Result<(), String> {
    let Some(store) = node.log.store() else { return Ok(()) };
    let (feeds, promotions) = (&node.replication.feeds, node.replication.promotion_count());
    let generation = store.generation();
    feeds.request_durable(generation);
    let saved = async {
        if !feeds.has_no_electable_replicas() {
            // Writes are only sent to the replicas after being written locally.
            store.wait_written(generation).await.map_err(|error| error.to_string())?;
        }
        feeds.wait_until(|feeds| feeds.is_saved(generation)).await;
        Ok::<(), String>(())
    };
    time::timeout(timeout, saved)
        .await
        .map_err(|_| "not enough replicas acknowledged the write".to_owned())??;
    if node.replication.is_primary_since(promotions) { Ok(()) } else { Err(NO_PRIMARY.to_owned()) }
}

/// Waits until migrating slots and planned claims are persisted in `nodes.conf` and have reached all replicas
/// eligible for failover.
///
/// # Errors
/// Fails if `timeout` expires or this node is no longer a primary.
pub(crate) async fn wait_until_migrations_persisted(node: &Node, timeout: Duration) -> Result<(), String> {
    let Some(bus) = &node.bus else { return Ok(()) };
    let text = bus.unsynced.pending_revision().unwrap_or(0);
    let others = async {
        match node.replication.feeds.unconfirmed_migration_changes() {
            Some(_) => wait_saved_by_replicas(node, timeout).await,
            None => Ok(()),
        }
    };
    let (known, others) = tokio::join!(bus.unsynced.wait_durable(text, timeout), others);
    known.and(others)
}

/// Waits until all replicas eligible for failover have recorded which slots are migrating to other nodes and
/// which keys have moved.
///
/// # Errors
/// Fails if `timeout` expires or this node is no longer a primary.
pub(crate) async fn wait_until_migrations_replicated(node: &Node, timeout: Duration) -> Result<(), String> {
    let feeds = &node.replication.feeds;
    if let Some(departures) = feeds.unconfirmed_migration_changes() {
        wait_saved(node, timeout).await?;
        feeds.confirm_migration_changes(departures);
    }
    Ok(())
}

/// A node's address for logs and errors, falling back to its ID.
fn node_label(bus: &Bus, id: NodeId) -> String {
    bus.read(|engine| engine.topology().member(id).and_then(|member| member.address))
        .map_or_else(|| id.to_string(), |address| address.to_string())
}
