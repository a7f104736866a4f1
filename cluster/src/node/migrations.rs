//! The node's slot migration state.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use parking_lot::Mutex;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::{TRANSFERS_MAX, TRANSFERS_SHOWN_MAX};
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, watch};

use super::migration_job::{MigrationDirection, MigrationJob, MigrationState};
use crate::engine::ClaimRequest;
use crate::keyspace::Keyspace;
use crate::topology::{AtomicSlotSet, TransferId};

/// How often to resend a release request to a slot's previous owner, in case the first request was lost.
pub(crate) const ASK_EVERY: Duration = Duration::from_millis(200);

/// Age at which an unanswered claim request is dropped.
const CLAIM_REQUEST_AGE_MAX: Duration = ASK_EVERY.saturating_mul(3);

/// The node's slot migrations.
#[derive(Default)]
pub struct SlotMigrations {
    /// All running migrations and a limited history of finished migrations, oldest first.
    jobs: Mutex<VecDeque<Arc<MigrationJob>>>,
    /// Bit `n % 64` of word `n / 64` is set while slot `n` is being imported.
    importing: AtomicSlotSet,
    /// Exported slots whose keys are being deleted.
    pub(crate) emptied: Mutex<SlotSet>,
    /// Notified when a migration is queued.
    pub(crate) waiting: Notify,
    /// Notified when an in-flight MIGRATE completes or fails.
    pub settled: watch::Sender<()>,
    /// Requests from other nodes to take ownership of slots that they have imported one key at a time.
    pub claim_requests: ClaimRequests,
    /// This node's pending ownership claims for slots that it has imported one key at a time.
    pub claims: SlotClaims,
}

/// The error returned when this node is already involved in too many migrations.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("Too many slot migrations at once")]
pub struct MigrationLimitError;

impl SlotMigrations {
    /// Adds migrations atomically. Exports start one at a time.
    ///
    /// # Errors
    /// Fails if there are too many migrations.
    pub fn add(&self, new: Vec<Arc<MigrationJob>>) -> Result<(), MigrationLimitError> {
        let mut jobs = self.jobs.lock();
        let active = jobs.iter().filter(|job| job.state().is_active()).count();
        if active + new.len() > TRANSFERS_MAX {
            return Err(MigrationLimitError);
        }
        jobs.extend(new);
        let mut over = jobs.iter().filter(|job| !job.state().is_active()).count();
        jobs.retain(|job| {
            let drops = over > TRANSFERS_SHOWN_MAX && !job.state().is_active();
            over -= usize::from(drops);
            !drops
        });
        drop(jobs);
        self.waiting.notify_one();
        Ok(())
    }

    /// All listed migrations, oldest first.
    pub fn all(&self) -> Vec<Arc<MigrationJob>> {
        self.jobs.lock().iter().cloned().collect()
    }

    /// Returns the first slot in `slots` that belongs to a running or queued migration, if any.
    pub fn first_overlap(&self, slots: &SlotSet) -> Option<Slot> {
        let jobs = self.jobs.lock();
        let active = jobs.iter().filter(|job| job.state().is_active());
        active.flat_map(|job| job.slots.iter()).find(|slot| slots.contains(*slot))
    }

    pub(crate) fn next_export(&self) -> Option<Arc<MigrationJob>> {
        let waits = |job: &&Arc<MigrationJob>| {
            job.operation == MigrationDirection::Export && job.state() == MigrationState::Waiting
        };
        self.jobs.lock().iter().find(waits).cloned()
    }

    /// True if a slot is being imported. During an import, this node does not serve the slot or make its own
    /// changes to the slot's data.
    #[inline]
    pub fn is_importing(&self, slot: Slot) -> bool {
        self.importing.contains(slot, Ordering::Relaxed)
    }

    pub(crate) fn set_importing(&self, slots: &SlotSet, importing: bool) {
        slots.iter().for_each(|slot| self.importing.set(slot, importing));
    }

    /// Called when FLUSHALL clears a slot. If the slot was being imported, its migration must restart.
    pub fn on_flush(&self, slot: Slot) {
        if self.is_importing(slot) {
            for job in self.jobs.lock().iter().filter(|job| job.slots.contains(slot)) {
                job.cancel();
            }
        }
    }

    /// True if keys in these slots are still being deleted.
    pub(crate) fn is_purging(&self, slots: &SlotSet) -> bool {
        let emptied = self.emptied.lock();
        !emptied.is_empty() && slots.iter().any(|slot| emptied.contains(slot))
    }
}

/// Pending requests from other nodes to take ownership of slots that they have imported one key at a time.
/// The requests are indexed by slot.
#[derive(Default)]
pub struct ClaimRequests {
    by_slot: Mutex<BTreeMap<Slot, OpenClaimRequest>>,
    pub(crate) wakes: Notify,
}

/// A claim request awaiting a reply.
#[derive(Clone, Copy)]
pub(crate) struct OpenClaimRequest {
    pub(crate) by: NodeId,
    pub(crate) claim: TransferId,
    pub(crate) since: Instant,
}

impl ClaimRequests {
    /// Adds a node's request to claim a slot.
    pub fn add(&self, by: NodeId, request: ClaimRequest) {
        let open = OpenClaimRequest { by, claim: request.id, since: Instant::now() };
        self.by_slot.lock().insert(request.slot, open);
        self.wakes.notify_one();
    }

    /// Removes and returns the requests that can now be answered because no MIGRATE is in flight for their
    /// slots. Discards requests that have not been resent recently, since their senders have stopped waiting.
    pub(crate) fn take(&self, keyspace: &Keyspace) -> Vec<(Slot, OpenClaimRequest)> {
        let mut asked = self.by_slot.lock();
        asked.retain(|_, open| open.since.elapsed() < CLAIM_REQUEST_AGE_MAX);
        let ready = asked.extract_if(.., |slot, _| !keyspace.has_keys_in_transit(*slot));
        ready.collect()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_slot.lock().is_empty()
    }
}

/// Maximum number of concurrent slot claims. Additional requests have to wait.
const CLAIMS_MAX: usize = TRANSFERS_MAX / 2;

/// This node's pending claims to ownership of imported slots.
pub struct SlotClaims {
    pub(crate) added: Mutex<Vec<PendingClaim>>,
    room: Arc<Semaphore>,
    pub(crate) wakes: Notify,
}

/// A pending claim.
pub(crate) struct PendingClaim {
    pub(crate) id: TransferId,
    pub(crate) slot: Slot,
    pub(crate) since: Instant,
    pub(crate) asked: Option<Instant>,
    _room: OwnedSemaphorePermit,
}

impl Default for SlotClaims {
    fn default() -> SlotClaims {
        SlotClaims {
            added: Mutex::default(),
            room: Arc::new(Semaphore::new(CLAIMS_MAX)),
            wakes: Notify::new(),
        }
    }
}

impl SlotClaims {
    /// Returns the semaphore that limits the number of concurrent slot claims.
    pub fn permits(&self) -> Arc<Semaphore> {
        Arc::clone(&self.room)
    }

    /// Adds a claim that the engine has recorded.
    pub fn add(&self, id: TransferId, slot: Slot, room: OwnedSemaphorePermit) {
        self.added.lock().push(PendingClaim { id, slot, since: Instant::now(), asked: None, _room: room });
        self.wakes.notify_one();
    }

    /// Records a reply from a slot's previous owner.
    pub fn notify_reply(&self) {
        self.wakes.notify_one();
    }
}
