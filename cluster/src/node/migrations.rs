//! Slot migrations of a node: their state.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::{SLOTS, TRANSFERS_MAX, TRANSFERS_SHOWN_MAX};
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, watch};

use super::migration_job::{Job, Operation, State};
use crate::engine::ClaimRequest;
use crate::keyspace::Keyspace;
use crate::topology::TransferId;

/// Time after which the old owner of a slot is asked again to let it go. The first request may be lost.
pub(crate) const ASK_EVERY: Duration = Duration::from_millis(200);

/// Age at which an unanswered question is dropped.
const CLAIM_REQUEST_AGE_MAX: Duration = ASK_EVERY.saturating_mul(3);

/// The slot migrations of a node.
#[derive(Default)]
pub struct SlotMigrations {
    /// The running migrations and some finished ones, oldest first.
    jobs: Mutex<VecDeque<Arc<Job>>>,
    /// Bit `n % 64` of word `n / 64` is set while slot `n` is being imported.
    importing: ImportingBits,
    /// Slots that moved away, and whose keys are being removed.
    pub(crate) emptied: Mutex<SlotSet>,
    /// Notified when a migration waits to begin.
    pub(crate) waiting: Notify,
    /// Notified when keys that were on their way by MIGRATE have arrived or failed.
    pub settled: watch::Sender<()>,
    /// Questions of nodes that want to claim slots that came to them key by key.
    pub claim_requests: ClaimRequests,
    /// Claims that this node must make of slots that came key by key.
    pub claims: Claims,
}

struct ImportingBits([AtomicU64; SLOTS / 64]);

impl Default for ImportingBits {
    fn default() -> ImportingBits {
        ImportingBits([const { AtomicU64::new(0) }; SLOTS / 64])
    }
}

/// This node takes part in too many migrations.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("Too many slot migrations at once")]
pub struct TooMany;

impl SlotMigrations {
    /// Adds migrations, all or none. Exports begin one after another.
    ///
    /// # Errors
    /// There are too many.
    pub fn add(&self, new: Vec<Arc<Job>>) -> Result<(), TooMany> {
        let mut jobs = self.jobs.lock();
        let active = jobs.iter().filter(|job| job.state().is_active()).count();
        if active + new.len() > TRANSFERS_MAX {
            return Err(TooMany);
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

    /// All migrations that are shown, oldest first.
    pub fn all(&self) -> Vec<Arc<Job>> {
        self.jobs.lock().iter().cloned().collect()
    }

    /// The first of these slots that is part of a running or waiting migration, if there is one.
    pub fn overlaps(&self, slots: &SlotSet) -> Option<Slot> {
        let jobs = self.jobs.lock();
        let active = jobs.iter().filter(|job| job.state().is_active());
        active.flat_map(|job| job.slots.iter()).find(|slot| slots.contains(*slot))
    }

    pub(crate) fn next_export(&self) -> Option<Arc<Job>> {
        let waits = |job: &&Arc<Job>| job.operation == Operation::Export && job.state() == State::Waiting;
        self.jobs.lock().iter().find(waits).cloned()
    }

    /// True if a slot is being imported. Its data here is then not served, and this node itself does not
    /// change it.
    #[inline]
    pub fn is_importing(&self, slot: Slot) -> bool {
        let word = &self.importing.0[slot.index() / 64];
        word.load(Ordering::Relaxed) & (1 << (slot.index() % 64)) != 0
    }

    pub(crate) fn set_importing(&self, slots: &SlotSet, importing: bool) {
        for slot in slots.iter() {
            let (word, bit) = (&self.importing.0[slot.index() / 64], 1 << (slot.index() % 64));
            if importing {
                word.fetch_or(bit, Ordering::Relaxed);
            } else {
                word.fetch_and(!bit, Ordering::Relaxed);
            }
        }
    }

    /// Handles FLUSHALL, which has removed the data of a slot. If the slot was being imported, its migration
    /// must begin again.
    pub fn flushed(&self, slot: Slot) {
        if self.is_importing(slot) {
            for job in self.jobs.lock().iter().filter(|job| job.slots.contains(slot)) {
                job.cancel();
            }
        }
    }

    /// True if keys of these slots are still being removed.
    pub(crate) fn is_emptying(&self, slots: &SlotSet) -> bool {
        let emptied = self.emptied.lock();
        !emptied.is_empty() && slots.iter().any(|slot| emptied.contains(slot))
    }
}

/// Unanswered questions of nodes that want to claim slots that came to them key by key, by slot.
#[derive(Default)]
pub struct ClaimRequests {
    by_slot: Mutex<BTreeMap<Slot, OpenClaimRequest>>,
    pub(crate) wakes: Notify,
}

/// A question that waits for its answer.
#[derive(Clone, Copy)]
pub(crate) struct OpenClaimRequest {
    pub(crate) by: NodeId,
    pub(crate) claim: TransferId,
    pub(crate) since: Instant,
}

impl ClaimRequests {
    /// Adds the question of a node that wants to claim a slot.
    pub fn add(&self, by: NodeId, request: ClaimRequest) {
        let open = OpenClaimRequest { by, claim: request.id, since: Instant::now() };
        self.by_slot.lock().insert(request.slot, open);
        self.wakes.notify_one();
    }

    /// Takes the questions that can be answered, because no key of their slots is on its way by MIGRATE.
    /// Drops questions that were not repeated for a long time: their nodes have given up.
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

/// Largest number of claims at the same time. Further orders wait.
const CLAIMS_MAX: usize = TRANSFERS_MAX / 2;

/// The claims that this node was ordered to make.
pub struct Claims {
    pub(crate) added: Mutex<Vec<Pending>>,
    room: Arc<Semaphore>,
    pub(crate) wakes: Notify,
}

/// A claim that is not made yet.
pub(crate) struct Pending {
    pub(crate) id: TransferId,
    pub(crate) slot: Slot,
    pub(crate) since: Instant,
    pub(crate) asked: Option<Instant>,
    _room: OwnedSemaphorePermit,
}

impl Default for Claims {
    fn default() -> Claims {
        Claims { added: Mutex::default(), room: Arc::new(Semaphore::new(CLAIMS_MAX)), wakes: Notify::new() }
    }
}

impl Claims {
    /// The permits for claims.
    pub fn room(&self) -> Arc<Semaphore> {
        Arc::clone(&self.room)
    }

    /// Adds a claim that the engine has recorded.
    pub fn add(&self, id: TransferId, slot: Slot, room: OwnedSemaphorePermit) {
        self.added.lock().push(Pending { id, slot, since: Instant::now(), asked: None, _room: room });
        self.wakes.notify_one();
    }

    /// Records that an old owner has answered.
    pub fn answered(&self) {
        self.wakes.notify_one();
    }
}
