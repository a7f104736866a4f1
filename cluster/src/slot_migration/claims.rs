//! The new owner's side of the slot claim protocol (`engine/slots/claim`), which is used after slots have
//! been migrated key by key. Slots that arrive at about the same time are claimed in one batch, with one
//! fsync and one message per node.

use std::sync::Arc;

use rustidocs_runtime::time::{self, Instant};

use super::{TOGETHER, wait_until_migrations_persisted};
use crate::bus::Bus;
use crate::node::Node;
use crate::node::migrations::{ASK_EVERY, PendingClaim};

fn report_failure(claim: &PendingClaim, why: &str) {
    tracing::warn!(slot = %claim.slot, why, "the slot has not been claimed yet");
}

/// Processes this node's pending claims until shutdown.
pub async fn run_claims(node: Arc<Node>) {
    let Some(bus) = node.bus.clone() else { return };
    let claims = &node.slot_migrations.claims;
    let mut pending = Vec::new();
    loop {
        if pending.is_empty() {
            claims.wakes.notified().await;
        } else {
            time::timeout(ASK_EVERY, claims.wakes.notified()).await.ok();
        }
        // No client is waiting, and later writes usually flush this data anyway.
        time::sleep(TOGETHER).await;
        pending.append(&mut claims.added.lock());
        if !pending.is_empty() {
            pending = process_claims(&node, &bus, pending).await;
        }
    }
}

/// Completes the claims whose slots were released, after persisting the pending claims locally and on all
/// replicas eligible for failover. Sends requests for the remaining claims and returns those claims.
async fn process_claims(node: &Node, bus: &Bus, mut pending: Vec<PendingClaim>) -> Vec<PendingClaim> {
    // The timeout must exceed the time that the old owner takes to respond.
    let timeout = 2 * node.config().peer_timeout();
    let known = match bus.execute(|engine, _, _| engine.save_deferred_changes()) {
        Ok(()) => wait_until_migrations_persisted(node, timeout).await,
        Err(why) => Err(why),
    };
    let late: Vec<bool> = pending.iter().map(|claim| claim.since.elapsed() >= timeout).collect();
    let made = bus.execute(|engine, _, _| {
        let made = match &known {
            Ok(()) => engine.complete_claims(pending.iter().map(|claim| claim.id)),
            Err(_) => Vec::new(),
        };
        for (claim, late) in pending.iter_mut().zip(&late) {
            let is_due = claim.asked.is_none_or(|asked| asked.elapsed() >= ASK_EVERY);
            if known.is_ok() && is_due && engine.is_awaiting_claim_reply(claim.id) {
                engine.send_claim_request(claim.id);
                claim.asked = Some(Instant::now());
            }
            if *late {
                engine.cancel_claim(claim.id);
            }
        }
        let open: Vec<bool> = pending.iter().map(|claim| engine.is_claiming(claim.id)).collect();
        (made, open)
    });
    let (made, open) = match made {
        Ok(outcome) => outcome,
        Err(why) => {
            // These claims are made once `nodes.conf` is writable again.
            let left =
                bus.execute(|engine, _, _| pending.iter().for_each(|claim| engine.detach_transfer(claim.id)));
            tracing::debug!(?left, "skipping slot claims");
            pending.iter().for_each(|claim| report_failure(claim, &why));
            return Vec::new();
        }
    };
    let mut left = Vec::new();
    for ((claim, is_open), late) in pending.into_iter().zip(open).zip(late) {
        match &known {
            _ if made.contains(&claim.id) => {}
            Err(why) if late => report_failure(&claim, why),
            _ if late => report_failure(&claim, "the slot owner is not responding"),
            _ if is_open => left.push(claim),
            _ => report_failure(&claim, "the owner still has keys in the slot, or the claim was withdrawn"),
        }
    }
    left
}
