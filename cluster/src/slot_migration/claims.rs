//! The new owner's side of a claim (`engine/slots/claim`). It claims slots that came key by key. Slots that
//! come shortly after each other are claimed together, with one fsync and one message to each node.

use std::sync::Arc;

use rustidocs_runtime::time::{self, Instant};

use super::{TOGETHER, wait_moves_known};
use crate::bus::Bus;
use crate::node::Node;
use crate::node::migrations::{ASK_EVERY, Pending};

fn fails(claim: &Pending, why: &str) {
    tracing::warn!(slot = %claim.slot, why, "the slot is not claimed yet");
}

/// Makes the claims that this node was ordered to make, until it stops.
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
        // No client waits for this. Later writes mostly bring its data to disk anyway.
        time::sleep(TOGETHER).await;
        pending.append(&mut claims.added.lock());
        if !pending.is_empty() {
            pending = make(&node, &bus, pending).await;
        }
    }
}

/// Makes the claims whose slots were let go. Before that, the disk of this node and all electable copies must
/// know that it will claim them. Asks about the other claims, and returns them.
async fn make(node: &Node, bus: &Bus, mut pending: Vec<Pending>) -> Vec<Pending> {
    // This is longer than the old owner takes to answer.
    let timeout = 2 * node.config().peer_timeout();
    let known = match bus.order(|engine, _, _| engine.save_delayed()) {
        Ok(()) => wait_moves_known(node, timeout).await,
        Err(why) => Err(why),
    };
    let late: Vec<bool> = pending.iter().map(|claim| claim.since.elapsed() >= timeout).collect();
    let made = bus.order(|engine, _, _| {
        let made = match &known {
            Ok(()) => engine.complete_claims(pending.iter().map(|claim| claim.id)),
            Err(_) => Vec::new(),
        };
        for (claim, late) in pending.iter_mut().zip(&late) {
            let is_due = claim.asked.is_none_or(|asked| asked.elapsed() >= ASK_EVERY);
            if known.is_ok() && is_due && engine.awaits_answer(claim.id) {
                engine.ask_to_claim(claim.id);
                claim.asked = Some(Instant::now());
            }
            if *late {
                engine.claim_not(claim.id);
            }
        }
        let open: Vec<bool> = pending.iter().map(|claim| engine.is_claiming(claim.id)).collect();
        (made, open)
    });
    let (made, open) = match made {
        Ok(outcome) => outcome,
        Err(why) => {
            // These claims are made when `nodes.conf` can be written again.
            let left = bus.order(|engine, _, _| pending.iter().for_each(|claim| engine.left_alone(claim.id)));
            tracing::debug!(?left, "claims are left alone");
            pending.iter().for_each(|claim| fails(claim, &why));
            return Vec::new();
        }
    };
    let mut left = Vec::new();
    for ((claim, is_open), late) in pending.into_iter().zip(open).zip(late) {
        match &known {
            _ if made.contains(&claim.id) => {}
            Err(why) if late => fails(&claim, why),
            _ if late => fails(&claim, "its owner does not answer"),
            _ if is_open => left.push(claim),
            _ => fails(&claim, "its owner has keys of it, or it is to be claimed no more"),
        }
    }
    left
}
