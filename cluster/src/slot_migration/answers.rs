//! The old owner's side of a claim (`engine/slots/claim`): it lets go of slots that have moved to another
//! node key by key.

use std::sync::Arc;

use rustidocs_runtime::time;
use shared::slot::Slot;

use super::{TOGETHER, wait_moves_known, wait_saved};
use crate::bus::Bus;
use crate::engine::admin::Refused;
use crate::engine::{ClaimRequest, Engine};
use crate::keyspace::SlotKeys;
use crate::node::Node;
use crate::node::migrations::OpenClaimRequest;

/// Waits until no key of a slot is on its way by MIGRATE.
pub async fn settled(node: &Node, slot: Slot) {
    let mut settled = node.slot_migrations.settled.subscribe();
    while node.keyspace.has_keys_in_transit(slot) && settled.changed().await.is_ok() {}
}

/// Answers nodes that want to claim slots that are migrating to them, until this node stops.
pub async fn run_answers(node: Arc<Node>) {
    let Some(bus) = node.bus.clone() else { return };
    loop {
        node.slot_migrations.claim_requests.wakes.notified().await;
        loop {
            // No client waits for this, and one fsync can serve many slots.
            time::sleep(TOGETHER).await;
            answer(&node, &bus).await;
            if node.slot_migrations.claim_requests.is_empty() {
                break;
            }
            let mut settled = node.slot_migrations.settled.subscribe();
            time::timeout(TOGETHER, settled.changed()).await.ok();
        }
    }
}

/// Answers the questions. The answer is no if the slot has keys here. If it has none, the answer is yes, once
/// this fact is on the disks of this node and of all copies that could replace it. If this cannot be known,
/// there is no answer, and the other node asks again.
async fn answer(node: &Node, bus: &Bus) {
    let asked = node.slot_migrations.claim_requests.take(&node.keyspace);
    if asked.is_empty() {
        return;
    }
    let let_go = bus.order(|engine, _, _| {
        let let_go = |&(slot, request): &(Slot, OpenClaimRequest)| {
            // The lock keeps new keys out of the slot. It is taken after the lock of the bus, in the same
            // order as when a change of roles locks all partitions.
            let partition = node.keyspace.lock(slot.partition());
            let keys = partition.slot_keys(slot);
            match engine.let_go(slot, request.by, keys) {
                Ok(()) if keys == SlotKeys::None => Some((slot, request, true)),
                Err(Refused::HoldsKeys(_)) => Some((slot, request, false)),
                _ => None,
            }
        };
        let answers: Vec<(Slot, OpenClaimRequest, bool)> = asked.iter().filter_map(let_go).collect();
        let (yes, no): (Vec<_>, Vec<_>) = answers.into_iter().partition(|(_, _, may)| *may);
        say(engine, no);
        engine.save_delayed();
        yes
    });
    let Ok(yes) = let_go else { return };
    if yes.is_empty() {
        return;
    }
    // After a crash, no key may come back that this node has reported as gone.
    let timeout = node.config().peer_timeout();
    let (known, saved) = tokio::join!(wait_moves_known(node, timeout), wait_saved(node, timeout));
    if let Err(why) = known.and(saved) {
        tracing::debug!(why, "not all know that slots were let go");
        return;
    }
    if let Err(why) = bus.order(|engine, _, _| say(engine, yes)) {
        tracing::warn!(why, "cannot write nodes.conf");
    }
}

fn say(engine: &mut Engine, answers: Vec<(Slot, OpenClaimRequest, bool)>) {
    for (slot, OpenClaimRequest { by, claim, .. }, may) in answers {
        engine.answer_claim(by, ClaimRequest { id: claim, slot }, may);
    }
}
