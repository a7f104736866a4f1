//! Slot migration: slots move to another node, as a stream or key by key.
//!
//! `CLUSTER MIGRATESLOTS` moves them as a stream (Valkey 9, atomic slot migration). The old owner serves the
//! slots until the handover. It sends their entries, slot by slot, and then the new writes. No client is
//! redirected for a single key (ASK), and commands on several keys work all the time. During the handover,
//! requests for the slots wait for some ten milliseconds. They are then sent to the new owner, which has all
//! data on its disk and on those of its replicas in sync.
//!
//! # Layout
//!
//! - [`export`]: the source's side. [`import`]: the target's side. [`frame`]: the frames between them.
//! - [`claims`]: the new owner's side of a slot whose keys move one by one (`CLUSTER SETSLOT`, `MIGRATE`).
//!   [`answers`]: the old owner's side. [`migrate_keys`]: MIGRATE.
//!
//! [`crate::engine::slots`] decides which of two shards owns a slot.

mod answers;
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

pub use self::answers::{run_answers, settled};
pub use self::claims::run_claims;
use crate::bus::Bus;
use crate::commit;
use crate::node::Node;

/// Time between two searches for transfers that no task drives, milliseconds.
const LOOK_MS: u64 = 200;

/// Time for which a change waits for others before it is synced, if no client waits for it.
const TOGETHER: Duration = Duration::from_millis(5);

/// Number of slots that are emptied before other tasks run.
const EMPTIED_AT_ONCE: usize = 64;

/// Time between two checks whether slots are empty, milliseconds.
const EMPTY_LOOK_MS: u64 = 5;

const NO_PRIMARY: &str = "this node is no primary any more";

/// Removes the remaining keys of a slot that moved away, unless this is done already. So keys that come into
/// the slot later are safe.
pub fn empty(node: &Node, slot: Slot) {
    let mut emptied = node.slot_migrations.emptied.lock();
    if emptied.contains(slot) {
        commit::forget(node, std::iter::once(slot));
        emptied.remove(slot);
    }
}

/// Removes the data of slots that moved away, a few slots at a time.
pub fn forget(node: &Arc<Node>, slots: SlotSet) {
    slots.iter().for_each(|slot| {
        node.slot_migrations.emptied.lock().insert(slot);
    });
    let owned = Arc::clone(node);
    node.workers.spawn(async move {
        let slots: Vec<Slot> = slots.iter().collect();
        for some in slots.chunks(EMPTIED_AT_ONCE) {
            some.iter().for_each(|slot| empty(&owned, *slot));
            time::sleep(Duration::ZERO).await;
        }
    });
}

/// Waits until no key of these slots is being removed.
async fn emptied(node: &Node, slots: &SlotSet) {
    while node.slot_migrations.is_emptying(slots) {
        time::sleep(Duration::from_millis(EMPTY_LOOK_MS)).await;
    }
}

/// Runs the exports of this node one after another, until it stops.
pub async fn run(node: Arc<Node>) {
    let Some(bus) = node.bus.clone() else { return };
    loop {
        match node.slot_migrations.next_export() {
            Some(job) => export::run(&node, &bus, &job).await,
            None => node.slot_migrations.waiting.notified().await,
        }
    }
}

/// Completes transfers to this node that no task drives any more, until the node stops.
pub async fn complete_transfers(node: Arc<Node>) {
    let Some(bus) = node.bus.clone() else { return };
    loop {
        time::sleep(Duration::from_millis(LOOK_MS)).await;
        for id in bus.read(|engine| engine.unfinished_transfers()) {
            let timeout = node.config().peer_timeout();
            let (known, saved) = tokio::join!(wait_moves_known(&node, timeout), wait_saved(&node, timeout));
            let completed = match known.and(saved) {
                Ok(()) => bus.order(|engine, _, _| {
                    // This asks an old owner that has not answered yet.
                    engine.ask_to_claim(id);
                    engine.complete(id).map_err(|error| error.to_string())
                }),
                Err(why) => Err(why),
            };
            match completed {
                Ok(Ok(_)) => tracing::info!(transfer = %id, "completed a transfer of slots"),
                Ok(Err(why)) | Err(why) => tracing::debug!(transfer = %id, why, "not completed yet"),
            }
        }
    }
}

/// Waits until all present data of this node and its records about transfers are on its disk, and on those of
/// all electable copies of its shard.
///
/// # Errors
/// `timeout` has passed, or this node is not a primary any more.
async fn wait_saved(node: &Node, timeout: Duration) -> Result<(), String> {
    let Some(store) = node.log.store() else { return Ok(()) };
    let generation = store.generation();
    store.want_durable(generation);
    let durable = async {
        let durable = time::timeout(timeout, store.wait_durable(generation)).await;
        durable
            .map_err(|_| "the disk of this node is too slow".to_owned())?
            .map_err(|error| error.to_string())
    };
    let promotions = node.replication.promotions();
    let (durable, saved) = tokio::join!(durable, wait_saved_by_replicas(node, timeout));
    durable.and(saved)?;
    if node.replication.is_primary_since(promotions) { Ok(()) } else { Err(NO_PRIMARY.to_owned()) }
}

/// Does the same for the other copies only.
async fn wait_saved_by_replicas(node: &Node, timeout: Duration) -> Result<(), String> {
    let Some(store) = node.log.store() else { return Ok(()) };
    let (feeds, promotions) = (&node.replication.feeds, node.replication.promotions());
    let generation = store.generation();
    feeds.want_on_disk(generation);
    let saved = async {
        if !feeds.is_alone() {
            // A write is sent to the copies only after it is written here.
            store.wait_written(generation).await.map_err(|error| error.to_string())?;
        }
        feeds.until(|feeds| feeds.is_saved(generation)).await;
        Ok::<(), String>(())
    };
    time::timeout(timeout, saved).await.map_err(|_| "too few copies have confirmed".to_owned())??;
    if node.replication.is_primary_since(promotions) { Ok(()) } else { Err(NO_PRIMARY.to_owned()) }
}

/// Waits until two things are known: `nodes.conf` on disk has the moving slots and the planned claims, and
/// all electable copies know them too.
///
/// # Errors
/// `timeout` has passed, or this node is not a primary any more.
pub(crate) async fn wait_moves_known(node: &Node, timeout: Duration) -> Result<(), String> {
    let Some(bus) = &node.bus else { return Ok(()) };
    let text = bus.unsynced.latest().unwrap_or(0);
    let others = async {
        match node.replication.feeds.departures_unknown() {
            Some(_) => wait_saved_by_replicas(node, timeout).await,
            None => Ok(()),
        }
    };
    let (known, others) = tokio::join!(bus.unsynced.wait_durable(text, timeout), others);
    known.and(others)
}

/// Waits until all electable copies know which slots are moving from here, and which keys have left.
///
/// # Errors
/// `timeout` has passed, or this node is not a primary any more.
pub(crate) async fn known_to_copies(node: &Node, timeout: Duration) -> Result<(), String> {
    let feeds = &node.replication.feeds;
    if let Some(departures) = feeds.departures_unknown() {
        wait_saved(node, timeout).await?;
        feeds.departures_are_known(departures);
    }
    Ok(())
}

/// The address of a node for logs and errors; its name if there is none.
fn named(bus: &Bus, id: NodeId) -> String {
    bus.read(|engine| engine.topology().member(id).and_then(|member| member.address))
        .map_or_else(|| id.to_string(), |address| address.to_string())
}
