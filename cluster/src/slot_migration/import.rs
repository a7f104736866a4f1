//! The target's side of a slot migration. It takes in the data of the slots as its own writes, and then the
//! slots.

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

use super::frame::{Answer, Frame};
use super::{emptied, forget, wait_saved};
use crate::bus::Bus;
use crate::command::Clock;
use crate::command::pending_effects::PendingEffects;
use crate::commit;
use crate::config::notify::Classes;
use crate::keyspace::PartitionLocks;
use crate::log::replay::{KeyspaceReplay, write_restore_of};
use crate::node::Node;
use crate::node::migration_job::{Job, Operation, State};
use crate::replication::entries;
use crate::replication::frame::{self, FRAME_BYTES_MAX, HEADER_BYTES};
use crate::topology::TransferId;

/// Longest time for the copies of this shard to confirm, milliseconds.
const CONFIRM_MS: u64 = 5_000;

/// An offer of slots from another node.
#[derive(Debug)]
pub struct Offer {
    /// The name of the migration.
    pub id: TransferId,
    /// The present owner of the slots.
    pub source: NodeId,
    /// The offered slots.
    pub slots: SlotSet,
}

/// The reason why a migration ended.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    /// An error of the socket.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// An error of the log.
    #[error("{0}")]
    Store(#[from] persistence::Error),
    /// The source sent a frame that is not allowed at this point.
    #[error("the source sent {0}")]
    Protocol(&'static str),
    /// The source sent nothing for `repl-timeout`.
    #[error("the source was silent for repl-timeout")]
    Silent,
    /// This node cannot take the slots, at least not now.
    #[error("{0}")]
    NotNow(String),
}

/// Takes in slots over a connection until it ends. `input` has the bytes that were already read.
///
/// # Errors
///
/// [`ImportError`] if the source is silent or breaks the protocol, the connection or the store fails, or this
/// node cannot take the slots now. The source is told the reason if possible.
pub async fn serve(
    node: &Arc<Node>,
    stream: &mut TcpStream,
    input: Vec<u8>,
    offer: Offer,
) -> Result<(), ImportError> {
    let Some(bus) = node.bus.clone() else { return Ok(()) };
    let job = Arc::new(Job::new(offer.id, Operation::Import, offer.slots, offer.source, bus.my_id()));
    let mut import = Import {
        node,
        bus: &bus,
        job: &job,
        stream,
        input: BytesMut::from(&input[..]),
        repl_timeout: Duration::from_secs(node.config().repl_timeout_s.max(1)),
        promotions: node.replication.promotions(),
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
    let state = if job.is_cancelled() { State::Cancelled } else { State::Failed };
    match &ended {
        Ok(()) => job.enters(State::Success),
        Err(error) => {
            tracing::warn!(transfer = %job.id, %error, "slots do not come");
            job.ends(state, error.to_string());
            let mut answer = Vec::new();
            Answer::Refused { why: error.to_string() }.encode(&mut answer);
            // The source may have closed the connection.
            let _told = timeout(import.repl_timeout, import.stream.write_all(&answer)).await;
        }
    }
    ended
}

/// The slots of a running import. If this is dropped before the slots are taken, their data here is deleted.
struct Coming<'c> {
    node: &'c Arc<Node>,
    bus: &'c Bus,
    job: &'c Job,
}

impl Drop for Coming<'_> {
    fn drop(&mut self) {
        self.node.slot_migrations.set_importing(&self.job.slots, false);
        let left = self.bus.order(|engine, _, _| {
            engine.left_alone(self.job.id);
            let topology = engine.topology();
            let mine = |slot| topology.me().slots().contains(slot);
            topology.transfers.contains_key(&self.job.id) || self.job.slots.iter().any(mine)
        });
        if !left.unwrap_or(true) {
            forget(self.node, self.job.slots.clone());
        }
    }
}

struct Import<'i> {
    node: &'i Arc<Node>,
    bus: &'i Arc<Bus>,
    job: &'i Arc<Job>,
    stream: &'i mut TcpStream,
    input: BytesMut,
    repl_timeout: Duration,
    /// Number of promotions of this node when the import began.
    promotions: u64,
    clock: Clock,
    /// The generation of the log with the last data that came.
    last: Generation,
    /// True if so much waits for the disk that the source must wait.
    backpressure: bool,
    effects: PendingEffects,
}

impl<'i> Import<'i> {
    async fn begin(&mut self) -> Result<Coming<'i>, ImportError> {
        let (node, job) = (self.node, self.job);
        let waited = timeout(self.repl_timeout, emptied(node, &job.slots)).await;
        waited
            .map_err(|_| ImportError::NotNow("what was in the slots before is still being removed".into()))?;
        if let Some(slot) = node.slot_migrations.overlaps(&job.slots) {
            return Err(ImportError::NotNow(format!("slot {slot} is part of another migration")));
        }
        let added = node.slot_migrations.add(vec![Arc::clone(job)]);
        added.map_err(|error| ImportError::NotNow(error.to_string()))?;
        // This comes after `add`. From now on, no slot of this migration can begin to move key by key.
        if let Err(refused) = self.bus.read(|engine| engine.not_moving(&job.slots)) {
            return Err(ImportError::NotNow(refused.to_string()));
        }
        job.enters(State::Snapshotting);
        node.slot_migrations.set_importing(&job.slots, true);
        Ok(Coming { node, bus: self.bus, job })
    }

    async fn run(&mut self) -> Result<(), ImportError> {
        loop {
            let (kind, end) = self.frame().await?;
            let bytes = self.input.split_to(end).freeze();
            let frame = Frame::decode(kind, &bytes[HEADER_BYTES..]);
            match frame.ok_or(ImportError::Protocol("what is no frame"))? {
                Frame::Slot { slot, first, entries } => self.slot(slot, first, entries)?,
                Frame::Effect { slot, effect } => self.effect(slot, effect)?,
                Frame::Sync { durable } => self.confirm(durable).await?,
                Frame::Take { epoch } => return self.take(epoch).await,
            }
            self.keep_up().await?;
        }
    }

    async fn frame(&mut self) -> Result<(u8, usize), ImportError> {
        loop {
            let first = frame::first(&self.input, FRAME_BYTES_MAX);
            if let Some(found) = first.map_err(|_| ImportError::Protocol("a frame that is too long"))? {
                return Ok(found);
            }
            let read = timeout(self.repl_timeout, self.stream.read_buf(&mut self.input)).await;
            if read.map_err(|_| ImportError::Silent)?? == 0 {
                return Err(ImportError::NotNow("the source has hung up".into()));
            }
        }
    }

    /// Checks that data of a slot may still be taken in. The caller holds the lock of its partition.
    fn may_come(&self, slot: Slot) -> Result<(), ImportError> {
        if !self.node.slot_migrations.is_importing(slot) || !self.job.slots.contains(slot) {
            return Err(ImportError::Protocol("a slot that it did not offer"));
        }
        if !self.node.replication.is_primary_since(self.promotions) {
            return Err(ImportError::NotNow("this node is no primary any more".into()));
        }
        if self.job.is_cancelled() {
            return Err(ImportError::NotNow("FLUSHALL has removed what had come".into()));
        }
        Ok(())
    }

    fn slot(&mut self, slot: Slot, first: bool, entries: &[u8]) -> Result<(), ImportError> {
        let node = self.node;
        let mut payload = Vec::new();
        for entry in entries::each(entries) {
            let entry = entry.map_err(|_| ImportError::Protocol("an entry that is cut short"))?;
            write_restore_of(entry, &mut payload).ok_or(ImportError::Protocol("what is no entry"))?;
        }
        let mut partition = node.keyspace.lock(slot.partition());
        self.may_come(slot)?;
        if first {
            let old = (!partition.table(slot).is_empty())
                .then(|| commit::empty(node, &mut self.effects, &mut partition, slot));
            self.job.slots_done.fetch_add(1, Ordering::Relaxed);
            drop(old);
        }
        if payload.is_empty() {
            return Ok(());
        }
        self.append(slot, &payload)?;
        let replay = self.replay();
        for entry in entries::each(entries).flatten() {
            let restored = replay.restored(entry).map_err(|_| ImportError::Protocol("what is no entry"))?;
            partition.insert(slot, restored);
        }
        Ok(())
    }

    fn effect(&mut self, slot: Slot, effect: &[u8]) -> Result<(), ImportError> {
        let mut locks = PartitionLocks::One(self.node.keyspace.lock(slot.partition()));
        self.may_come(slot)?;
        self.append(slot, effect)?;
        let applied = self.replay().effect_under(&mut locks, slot, effect);
        drop(locks);
        // The effect is in the log, but its result is not known. The migration must begin again.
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

    fn replay(&self) -> KeyspaceReplay<'i> {
        KeyspaceReplay { keyspace: &self.node.keyspace, pubsub: &self.node.pubsub, clock: self.clock }
    }

    /// Waits for the disk, if it is slower than the source.
    async fn keep_up(&mut self) -> Result<(), ImportError> {
        let Some(store) = self.node.log.store() else { return Ok(()) };
        if std::mem::take(&mut self.backpressure) { Ok(store.wait_written(self.last).await?) } else { Ok(()) }
    }

    async fn confirm(&mut self, durable: bool) -> Result<(), ImportError> {
        if durable {
            let saved = wait_saved(self.node, Duration::from_millis(CONFIRM_MS)).await;
            saved.map_err(ImportError::NotNow)?;
        }
        self.job.enters(State::Streaming);
        self.job.acked();
        self.answer(&Answer::Ack).await
    }

    /// Takes the slots. All their data is already confirmed.
    async fn take(&mut self, given: Epoch) -> Result<(), ImportError> {
        let job = self.job;
        self.job.enters(State::HandingOver);
        if self.job.is_cancelled() {
            return Err(ImportError::NotNow("FLUSHALL has removed what had come".into()));
        }
        let taken = self.bus.order(|engine, _, _| engine.take(job.id, job.source, job.slots.clone(), given));
        taken.map_err(ImportError::NotNow)?.map_err(|refused| ImportError::NotNow(refused.to_string()))?;
        // From now on, the slots will come to this shard. If this task fails, the shard's primary completes
        // the transfer.
        let saved = wait_saved(self.node, Duration::from_millis(CONFIRM_MS)).await;
        saved.map_err(ImportError::NotNow)?;
        self.node.slot_migrations.set_importing(&job.slots, false);
        for slot in job.slots.iter() {
            self.node.keyspace.lock(slot.partition()).schedule_expiry_of_slot(slot);
        }
        let completed = self.bus.order(|engine, _, _| engine.complete(job.id));
        let epoch = completed
            .map_err(ImportError::NotNow)?
            .map_err(|refused| ImportError::NotNow(refused.to_string()))?;
        tracing::info!(transfer = %job.id, slots = job.slots.len(), %epoch, "slots have come");
        self.answer(&Answer::Taken { epoch }).await
    }

    async fn answer(&mut self, answer: &Answer) -> Result<(), ImportError> {
        let mut bytes = Vec::new();
        answer.encode(&mut bytes);
        let written = timeout(self.repl_timeout, self.stream.write_all(&bytes)).await;
        Ok(written.map_err(|_| ImportError::Silent)??)
    }
}
