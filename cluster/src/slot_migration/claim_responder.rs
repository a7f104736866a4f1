//! Handles slot claims on the previous owner (`engine/slots/claim`) by releasing slots that were migrated key
//! by key.

use std::sync::Arc;

use rustidocs_runtime::time;
use shared::slot::Slot;

use super::{TOGETHER, wait_saved, wait_until_migrations_persisted};
use crate::bus::Bus;
use crate::engine::admin::ClusterAdminError;
use crate::engine::{ClaimRequest, Engine};
use crate::keyspace::SlotKeys;
use crate::node::Node;
use crate::node::migrations::OpenClaimRequest;

/// Waits until a slot has no MIGRATE in flight.
pub async fn wait_for_in_flight_keys(node: &Node, slot: Slot) {
    let mut settled = node.slot_migrations.settled.subscribe();
    while node.keyspace.has_keys_in_transit(slot) && settled.changed().await.is_ok() {}
}

/// Responds to claim requests from migration targets until shutdown.
pub async fn run_claim_responder(node: Arc<Node>) {
    let Some(bus) = node.bus.clone() else { return };
    loop {
        node.slot_migrations.claim_requests.wakes.notified().await;
        loop {
            // No client is waiting, and one fsync can cover many slots.
            time::sleep(TOGETHER).await;
            respond_to_claims(&node, &bus).await;
            if node.slot_migrations.claim_requests.is_empty() {
                break;
            }
            let mut settled = node.slot_migrations.settled.subscribe();
            time::timeout(TOGETHER, settled.changed()).await.ok();
        }
    }
}

/// Responds to slot claim requests. A claim is denied if the slot still has local keys. Otherwise it is
/// granted once this node and all replicas eligible for failover have durably recorded that the slot is
/// empty. If that cannot be confirmed, no response is sent and the other node retries.
async fn respond_to_claims(node: &Node, bus: &Bus) {
    let asked = node.slot_migrations.claim_requests.take(&node.keyspace);
    if asked.is_empty() {
        return;
    }
    let let_go = bus.execute(|engine, _, _| {
        let let_go = |&(slot, request): &(Slot, OpenClaimRequest)| {
            // The lock keeps new keys out of the slot. Take it after the bus lock, matching the order used
            // when a role change locks all partitions.
            let partition = node.keyspace.lock(slot.partition());
            let keys = partition.slot_keys(slot);
            match engine.release_slot(slot, request.by, keys) {
                Ok(()) if keys == SlotKeys::None => Some((slot, request, true)),
                Err(ClusterAdminError::HoldsKeys(_)) => Some((slot, request, false)),
                _ => None,
            }
        };
        let answers: Vec<(Slot, OpenClaimRequest, bool)> = asked.iter().filter_map(let_go).collect();
        let (yes, no): (Vec<_>, Vec<_>) = answers.into_iter().partition(|(_, _, may)| *may);
        send_responses(engine, no);
        engine.save_deferred_changes();
        yes
    });
    let Ok(yes) = let_go else { return };
    if yes.is_empty() {
        return;
    }
    // A key that this node reported as removed must not reappear after a crash.
    let timeout = node.config().peer_timeout();
    let (known, saved) =
        tokio::join!(wait_until_migrations_persisted(node, timeout), wait_saved(node, timeout));
    if let Err(why) = known.and(saved) {
        tracing::debug!(why, "not all nodes have confirmed the release of the slots");
        return;
    }
    if let Err(why) = bus.execute(|engine, _, _| send_responses(engine, yes)) {
        tracing::warn!(why, "cannot write nodes.conf");
    }
}

fn send_responses(engine: &mut Engine, answers: Vec<(Slot, OpenClaimRequest, bool)>) {
    for (slot, OpenClaimRequest { by, claim, .. }, may) in answers {
        engine.send_claim_reply(by, ClaimRequest { id: claim, slot }, may);
    }
}
