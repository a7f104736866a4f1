//! Runs invalidations one at a time, deleting keys that match a pattern across the cluster.
//!
//! The scan iterates over slots, not nodes. Each step is a DELMATCH forwarded to the slot's current owner, so
//! a key is not missed if it moves to a node that was already scanned. In a cluster, steps run at QUORUM, so
//! a failover cannot bring a deleted key back. Steps are idempotent, so any step with an unknown result is
//! retried.
//!
//! Each round of steps waits for the disks of a primary and its replicas, which takes much longer than
//! scanning an empty slot. Rounds therefore cover more slots where the slots have few keys.

use std::collections::VecDeque;
use std::sync::Arc;

use rustidocs_runtime::time::{self, Duration, Instant};
use shared::limits::{
    INVALIDATION_KEYS_PER_STEP, INVALIDATION_SLOTS_PER_ROUND_MAX, INVALIDATION_SLOTS_PER_ROUND_MIN,
    INVALIDATION_STALL_MS_MAX, SLOTS,
};
use shared::resp::{Value, write};
use shared::slot::Slot;

use super::local_client::{CallError, LocalClient};
use crate::config::Consistency;
use crate::node::Node;
use crate::node::invalidations::{Invalidation, InvalidationState};

/// How long to wait before retrying after a scan round makes no progress.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

const STALL_MAX: Duration = Duration::from_millis(INVALIDATION_STALL_MS_MAX);

/// The number of keys that a round aims to scan.
const KEYS_PER_ROUND: usize = INVALIDATION_SLOTS_PER_ROUND_MIN * INVALIDATION_KEYS_PER_STEP;

/// The DELMATCH cursor value that marks both the start and the end of a slot's scan.
const ENDS: &[u8] = b"0";

/// A slot that has not been fully scanned yet.
struct PendingSlot {
    /// A key that hashes to the slot, used to route the DELMATCH commands.
    key: [u8; 2],
    cursor: Vec<u8>,
}

/// Runs the node's invalidations until shutdown.
pub(super) async fn run(node: Arc<Node>) {
    loop {
        let invalidation = node.invalidations.next().await;
        let state = scan_all_slots(&node, &invalidation).await;
        invalidation.transition_to(state);
        let progress = invalidation.progress.lock().clone();
        tracing::info!(id = invalidation.id, ?progress, "invalidation finished");
    }
}

/// Scans all slots and returns the invalidation's final state.
async fn scan_all_slots(node: &Arc<Node>, invalidation: &Invalidation) -> InvalidationState {
    let mut open = all_slots();
    let mut deadline = Instant::now() + STALL_MAX;
    let mut slots_max = INVALIDATION_SLOTS_PER_ROUND_MIN;
    while !open.is_empty() {
        if invalidation.state() == InvalidationState::Cancelled {
            return InvalidationState::Cancelled;
        }
        let mut round =
            Round { invalidation, open: &mut open, slots_max, answered: 0, scanned: 0, error: None };
        let Ok(ended) = time::timeout_at(deadline, round.run(node)).await else {
            invalidation
                .progress
                .lock()
                .error
                .get_or_insert_with(|| "An invalidation step timed out.".to_owned());
            return InvalidationState::Failed;
        };
        let error = ended.err().or(round.error);
        invalidation.progress.lock().error = error.as_ref().map(ToString::to_string);
        if error.is_some_and(|error| !error.is_transient()) {
            return InvalidationState::Failed;
        }
        if round.answered > 0 {
            slots_max = slots_in_next_round(round.answered, round.scanned);
            deadline = Instant::now() + STALL_MAX;
        } else if Instant::now() + RETRY_PAUSE >= deadline {
            return InvalidationState::Failed;
        } else {
            time::sleep(RETRY_PAUSE).await;
        }
    }
    InvalidationState::Done
}

/// Chooses the size of a round from the number of slots and keys that the previous round scanned.
fn slots_in_next_round(slots: usize, keys: usize) -> usize {
    let keys_per_slot = keys.div_ceil(slots).max(1);
    (KEYS_PER_ROUND / keys_per_slot).clamp(INVALIDATION_SLOTS_PER_ROUND_MIN, INVALIDATION_SLOTS_PER_ROUND_MAX)
}

/// Returns every slot in order. CRC16 is a bijection on two-byte keys, so exactly four of these keys map to
/// each slot.
fn all_slots() -> VecDeque<PendingSlot> {
    let mut keys = vec![[0; 2]; SLOTS];
    for key in (0..=u16::MAX).map(u16::to_be_bytes) {
        keys[Slot::for_key(&key).index()] = key;
    }
    keys.into_iter().map(|key| PendingSlot { key, cursor: ENDS.to_vec() }).collect()
}

/// A round of the scan, which runs one step for each of the first few pending slots.
struct Round<'r> {
    invalidation: &'r Invalidation,
    open: &'r mut VecDeque<PendingSlot>,
    /// Maximum number of steps in this round.
    slots_max: usize,
    /// Number of steps that succeeded.
    answered: usize,
    /// Number of keys that those steps scanned.
    scanned: usize,
    /// A transient error returned by one of the steps.
    error: Option<CallError>,
}

impl Round<'_> {
    async fn run(&mut self, node: &Arc<Node>) -> Result<(), CallError> {
        let mut client = LocalClient::open(node, self.invalidation.peer, self.invalidation.local, None)?;
        let has_log = node.log.store().is_some();
        if has_log && node.bus.is_some() && node.config().consistency == Consistency::One {
            client.set_consistency(Consistency::Quorum).await?;
        }
        client.call(&[b"SELECT", self.invalidation.database.number().to_string().as_bytes()]).await?;

        let steps = self.open.len().min(self.slots_max);
        let mut requests = Vec::new();
        for slot in self.open.range(..steps) {
            let argv = [&b"DELMATCH"[..], &slot.key, &slot.cursor, &self.invalidation.pattern];
            write::request(&mut requests, &argv);
        }
        client.send(&requests).await;

        for _ in 0..steps {
            let reply = client.read().await;
            let Some(mut slot) = self.open.pop_front() else { break };
            match reply.and_then(|reply| self.record_progress(&reply).ok_or(CallError::NoReply)) {
                Ok(cursor) if cursor == ENDS => continue,
                Ok(cursor) => slot.cursor = cursor,
                Err(error) if error.is_transient() => self.error = Some(error),
                Err(error) => return Err(error),
            }
            self.open.push_back(slot);
        }
        if has_log && node.bus.is_none() {
            client.call(&[b"WAITAOF", b"1", b"0", b"0"]).await?;
        }
        Ok(())
    }

    /// Updates progress from a step's reply and returns the next cursor.
    fn record_progress(&mut self, reply: &Value) -> Option<Vec<u8>> {
        let Value::Array(parts) = reply else { return None };
        let [cursor, Value::Int(scanned), Value::Int(deleted)] = &parts[..] else { return None };
        let cursor = cursor.as_bytes()?;
        self.answered += 1;
        self.scanned += scanned.unsigned_abs() as usize;

        let mut progress = self.invalidation.progress.lock();
        progress.slots += usize::from(cursor == ENDS);
        progress.scanned += scanned.unsigned_abs();
        progress.deleted += deleted.unsigned_abs();
        Some(cursor.to_vec())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rounds_cover_fewer_slots_if_the_slots_have_more_keys() {
        let sizes = [0, 1, 16, 64, 100].map(|keys_per_slot| slots_in_next_round(100, 100 * keys_per_slot));
        assert_eq!(sizes, [1_024, 1_024, 256, 64, 64]);
    }

    #[test]
    fn generated_keys_cover_every_slot() {
        assert!(all_slots().iter().map(|slot| Slot::for_key(&slot.key)).eq(Slot::all()));
    }
}
