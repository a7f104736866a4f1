//! The target's side of a slot migration: applies the slots' data as local writes, then takes ownership.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::BytesMut;
use persistence::Generation;
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::time::{self, Duration, timeout};
use shared::epoch::Epoch;
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::frame::{SourceFrame, TargetFrame};
use super::{purge_slots, wait_saved, wait_until_purged};
use crate::bus::Bus;
use crate::command::Clock;
use crate::command::pending_effects::PendingEffects;
use crate::commit;
use crate::config::notify::Classes;
use crate::keyspace::PartitionLocks;
use crate::log::replay::{KeyspaceReplay, write_restore_effect};
use crate::node::Node;
use crate::node::migration_job::{MigrationDirection, MigrationJob, MigrationState};
use crate::replication::entries;
use crate::replication::frame::{self, FRAME_BYTES_MAX, HEADER_BYTES};
use crate::topology::TransferId;

/// Timeout for confirmation from this shard's replicas, in milliseconds.
const CONFIRM_MS: u64 = 5_000;

/// An offer of slots from another node.
#[derive(Debug)]
pub struct Offer {
    /// The migration ID.
    pub id: TransferId,
    /// The slots' current owner.
    pub source: NodeId,
    /// The offered slots.
    pub slots: SlotSet,
}

/// The reason an import failed.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    /// A socket error.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// A log error.
    #[error("{0}")]
    Store(#[from] persistence::Error),
    /// The source sent an unexpected frame.
    #[error("the source sent {0}")]
    Protocol(&'static str),
    /// The source did not send any data within `repl-timeout`.
    #[error("no data from the source within repl-timeout")]
    Silent,
    /// This node cannot currently accept the slots.
    #[error("{0}")]
    NotNow(String),
}

/// Imports slots over a connection until it closes. `input` holds any bytes already read.
///
/// # Errors
///
/// Returns [`ImportError`] if the source times out or violates the protocol, the connection or store fails,
/// or this node cannot currently accept the slots. The reason is sent to the source if possible.
pub async fn serve(
    node: &Arc<Node>,
    stream: &mut TcpStream,
    input: Vec<u8>,
    offer: Offer,
) -> Result<(), ImportError> {
    let Some(bus) = node.bus.clone() else { return Ok(()) };
    let job = Arc::new(MigrationJob::new(
        offer.id,
        MigrationDirection::Import,
        offer.slots,
        offer.source,
        bus.my_id(),
    ));
    let mut import = Import {
        node,
        bus: &bus,
        job: &job,
        stream,
        input: BytesMut::from(&input[..]),
        repl_timeout: Duration::from_secs(node.config().repl_timeout_s.max(1)),
        promotions: node.replication.promotion_count(),
        // The old owner notifies its own subscribers.
        clock: Clock { notify: Classes::default(), ..Clock::at(time::now_ms(), &node.config()) },
        last: Generation::NONE,
        backpressure: false,
        effects: PendingEffects::default(),
    };
    let ended = match import.begin().await {
        Err(error) => Err(error),
        Ok(_coming) => import.run().await,
    };
    let state = if job.is_cancelled() { MigrationState::Cancelled } else { MigrationState::Failed };
    match &ended {
        Ok(()) => job.set_state(MigrationState::Success),
        Err(error) => {
            tracing::warn!(transfer = %job.id, %error, "slot import failed");
            job.set_state_with_message(state, error.to_string());
            let mut answer = Vec::new();
            TargetFrame::Rejected { why: error.to_string() }.encode(&mut answer);
            // The source may have closed the connection.
            let _sent = timeout(import.repl_timeout, import.stream.write_all(&answer)).await;
        }
    }
    ended
}

/// A guard for the slots being imported. If it is dropped before this node takes ownership of the slots,
/// their local data is deleted.
struct ImportGuard<'c> {
    node: &'c Arc<Node>,
    bus: &'c Bus,
    job: &'c MigrationJob,
}

impl Drop for ImportGuard<'_> {
    fn drop(&mut self) {
        self.node.slot_migrations.set_importing(&self.job.slots, false);
        let left = self.bus.execute(|engine, _, _| {
            engine.detach_transfer(self.job.id);
            let topology = engine.topology();
            let mine = |slot| topology.me().slots().contains(slot);
            topology.transfers.contains_key(&self.job.id) || self.job.slots.iter().any(mine)
        });
        if !left.unwrap_or(true) {
            purge_slots(self.node, self.job.slots.clone());
        }
    }
}

struct Import<'i> {
    node: &'i Arc<Node>,
    bus: &'i Arc<Bus>,
    job: &'i Arc<MigrationJob>,
    stream: &'i mut TcpStream,
    input: BytesMut,
    repl_timeout: Duration,
    /// This node's promotion count when the import started.
    promotions: u64,
    clock: Clock,
    /// The log generation containing the latest received data.
    last: Generation,
    /// True if the disk backlog is large enough to throttle the source.
    backpressure: bool,
    effects: PendingEffects,
}

impl<'i> Import<'i> {
    async fn begin(&mut self) -> Result<ImportGuard<'i>, ImportError> {
        let (node, job) = (self.node, self.job);
        let waited = timeout(self.repl_timeout, wait_until_purged(node, &job.slots)).await;
        waited.map_err(|_| ImportError::NotNow("old data in the slots is still being removed".into()))?;
        if let Some(slot) = node.slot_migrations.first_overlap(&job.slots) {
            return Err(ImportError::NotNow(format!("slot {slot} is part of another migration")));
        }
        let added = node.slot_migrations.add(vec![Arc::clone(job)]);
        added.map_err(|error| ImportError::NotNow(error.to_string()))?;
        // This must run after `add`, which prevents these slots from starting a key-by-key migration.
        if let Err(refused) = self.bus.read(|engine| engine.ensure_not_migrating(&job.slots)) {
            return Err(ImportError::NotNow(refused.to_string()));
        }
        job.set_state(MigrationState::Snapshotting);
        node.slot_migrations.set_importing(&job.slots, true);
        Ok(ImportGuard { node, bus: self.bus, job })
    }

    async fn run(&mut self) -> Result<(), ImportError> {
        loop {
            let (kind, end) = self.read_frame().await?;
            let bytes = self.input.split_to(end).freeze();
            let frame = SourceFrame::decode(kind, &bytes[HEADER_BYTES..]);
            match frame.ok_or(ImportError::Protocol("an invalid frame"))? {
                SourceFrame::Slot { slot, first, entries } => self.apply_entries(slot, first, entries)?,
                SourceFrame::Effect { slot, effect } => self.apply_effect(slot, effect)?,
                SourceFrame::Sync { durable } => self.confirm(durable).await?,
                SourceFrame::Take { epoch } => return self.take_ownership(epoch).await,
            }
            self.apply_backpressure().await?;
        }
    }

    async fn read_frame(&mut self) -> Result<(u8, usize), ImportError> {
        loop {
            let first = frame::peek(&self.input, FRAME_BYTES_MAX);
            if let Some(found) = first.map_err(|_| ImportError::Protocol("an oversized frame"))? {
                return Ok(found);
            }
            let read = timeout(self.repl_timeout, self.stream.read_buf(&mut self.input)).await;
            if read.map_err(|_| ImportError::Silent)?? == 0 {
                return Err(ImportError::NotNow("the source closed the connection".into()));
            }
        }
    }

    /// Checks that data for a slot can still be imported. The caller holds its partition lock.
    fn check_importable(&self, slot: Slot) -> Result<(), ImportError> {
        if !self.node.slot_migrations.is_importing(slot) || !self.job.slots.contains(slot) {
            return Err(ImportError::Protocol("a slot that it did not offer"));
        }
        if !self.node.replication.is_primary_since(self.promotions) {
            return Err(ImportError::NotNow("this node is no longer a primary".into()));
        }
        if self.job.is_cancelled() {
            return Err(ImportError::NotNow("FLUSHALL removed the imported data".into()));
        }
        Ok(())
    }

    fn apply_entries(&mut self, slot: Slot, first: bool, entries: &[u8]) -> Result<(), ImportError> {
        let node = self.node;
        let mut payload = Vec::new();
        for entry in entries::parse_entries(entries) {
            let entry = entry.map_err(|_| ImportError::Protocol("a truncated entry"))?;
            write_restore_effect(entry, &mut payload).ok_or(ImportError::Protocol("an invalid entry"))?;
        }
        let mut partition = node.keyspace.lock(slot.partition());
        self.check_importable(slot)?;
        if first {
            let old = (!partition.table(slot).is_empty())
                .then(|| commit::clear_slot(node, &mut self.effects, &mut partition, slot));
            self.job.slots_done.fetch_add(1, Ordering::Relaxed);
            drop(old);
        }
        if payload.is_empty() {
            return Ok(());
        }
        self.append(slot, &payload)?;
        let replay = self.replayer();
        for entry in entries::parse_entries(entries).flatten() {
            let restored =
                replay.restore_entry(entry).map_err(|_| ImportError::Protocol("an invalid entry"))?;
            partition.insert(slot, restored);
        }
        Ok(())
    }

    fn apply_effect(&mut self, slot: Slot, effect: &[u8]) -> Result<(), ImportError> {
        let mut locks = PartitionLocks::One(self.node.keyspace.lock(slot.partition()));
        self.check_importable(slot)?;
        self.append(slot, effect)?;
        let applied = self.replayer().apply_effect_locked(&mut locks, slot, effect);
        drop(locks);
        // The write has been logged but its result is unknown, so the migration must restart.
        applied.map_err(ImportError::NotNow)
    }

    fn append(&mut self, slot: Slot, effect: &[u8]) -> Result<(), ImportError> {
        let appended = self.node.log.append(slot, effect);
        let appended = appended.map_err(|error| ImportError::NotNow(error.to_string()))?;
        if let Some(appended) = appended {
            self.last = self.last.max(appended.generation);
            self.backpressure |= appended.backpressure;
        }
        Ok(())
    }

    fn replayer(&self) -> KeyspaceReplay<'i> {
        KeyspaceReplay { keyspace: &self.node.keyspace, pubsub: &self.node.pubsub, clock: self.clock }
    }

    /// Waits for the disk to catch up if the source is sending data faster than it can be written.
    async fn apply_backpressure(&mut self) -> Result<(), ImportError> {
        let Some(store) = self.node.log.store() else { return Ok(()) };
        if std::mem::take(&mut self.backpressure) { Ok(store.wait_written(self.last).await?) } else { Ok(()) }
    }

    async fn confirm(&mut self, durable: bool) -> Result<(), ImportError> {
        if durable {
            let saved = wait_saved(self.node, Duration::from_millis(CONFIRM_MS)).await;
            saved.map_err(ImportError::NotNow)?;
        }
        self.job.set_state(MigrationState::Streaming);
        self.job.record_ack();
        self.respond(&TargetFrame::Ack).await
    }

    /// Takes ownership of the slots after their data has been acknowledged.
    async fn take_ownership(&mut self, given: Epoch) -> Result<(), ImportError> {
        let job = self.job;
        self.job.set_state(MigrationState::HandingOver);
        if self.job.is_cancelled() {
            return Err(ImportError::NotNow("FLUSHALL removed the imported data".into()));
        }
        let taken = self
            .bus
            .execute(|engine, _, _| engine.accept_slots(job.id, job.source, job.slots.clone(), given));
        taken.map_err(ImportError::NotNow)?.map_err(|refused| ImportError::NotNow(refused.to_string()))?;
        // The slots are now committed to this shard. If this task fails, the shard's primary completes the
        // transfer.
        let saved = wait_saved(self.node, Duration::from_millis(CONFIRM_MS)).await;
        saved.map_err(ImportError::NotNow)?;
        self.node.slot_migrations.set_importing(&job.slots, false);
        for slot in job.slots.iter() {
            self.node.keyspace.lock(slot.partition()).reschedule_slot_expiries(slot);
        }
        let completed = self.bus.execute(|engine, _, _| engine.complete_transfer(job.id));
        let epoch = completed
            .map_err(ImportError::NotNow)?
            .map_err(|refused| ImportError::NotNow(refused.to_string()))?;
        tracing::info!(transfer = %job.id, slots = job.slots.len(), %epoch, "slot import completed");
        self.respond(&TargetFrame::Taken { epoch }).await
    }

    async fn respond(&mut self, answer: &TargetFrame) -> Result<(), ImportError> {
        let mut bytes = Vec::new();
        answer.encode(&mut bytes);
        let written = timeout(self.repl_timeout, self.stream.write_all(&bytes)).await;
        Ok(written.map_err(|_| ImportError::Silent)??)
    }
}
