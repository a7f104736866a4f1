//! The source's side of a slot migration: sends the slots' data, streams new writes, then hands the slots
//! over.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::BytesMut;
use persistence::{LogFollower, Store};
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::time::{Duration, Instant, sleep, timeout_at};
use shared::epoch::Epoch;
use shared::limits::SLOTS;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::frame::{ANSWER_BYTES_MAX, SourceFrame, TargetFrame, VERSION};
use super::{node_label, wait_saved};
use crate::bus::Bus;
use crate::keyspace::globals;
use crate::node::Node;
use crate::node::migration_job::{MigrationJob, MigrationState};
use crate::replication::handshake::{self, HandshakeError};
use crate::replication::{entries, frame};
use crate::topology::transfer::describe_slots;

/// Timeout for connecting to the target, and for its reply to an offer, in milliseconds.
const CONNECT_MS: u64 = 5_000;

/// The pause before an offer is repeated.
const OFFER_RETRY: Duration = Duration::from_millis(50);

/// An offer is repeated for at most this long, which is enough for several heartbeats.
const OFFER_PATIENCE: Duration = Duration::from_secs(5);

/// Handover timeout, in milliseconds. After it expires, the source queries the target's shard for the
/// outcome.
const HANDOVER_MS: u64 = 5_000;

/// Approximate number of bytes buffered per write.
const WRITE_BYTES: usize = 256 * 1024;

/// The catch-up threshold, in bytes. The handover starts once the new writes that accumulate while the target
/// applies a batch fall below this size.
const CAUGHT_UP_BYTES: usize = 128 * 1024;

/// Sentinel offset for a slot whose entries have not been sent yet. Writes to that slot are skipped.
const NOT_SENT: u64 = u64::MAX;

/// The reason an export failed.
#[derive(Debug, thiserror::Error)]
enum ExportError {
    #[error("{0}")]
    Io(#[from] io::Error),
    #[error("{0}")]
    Store(#[from] persistence::Error),
    #[error("the target {0}")]
    Greeting(#[from] HandshakeError),
    #[error("the target replied: {0}")]
    Rejected(String),
    #[error("the target sent an invalid reply")]
    Protocol,
    #[error("timed out waiting for the target")]
    Silent,
    #[error("{0}")]
    NotNow(String),
    #[error("cancelled")]
    Cancelled,
}

/// Runs a migration to completion.
pub(super) async fn run(node: &Arc<Node>, bus: &Arc<Bus>, job: &Arc<MigrationJob>) {
    let target = node_label(bus, job.target);
    tracing::info!(transfer = %job.id, %target, slots = job.slots.len(), "starting slot migration");
    let began = Instant::now();
    let prepared = tokio::select! {
        biased;
        () = job.wait_cancelled() => Err(ExportError::Cancelled),
        prepared = prepare(node, bus, job) => prepared,
    };
    let mut export = match prepared {
        Ok(export) => export,
        Err(ExportError::Cancelled) => {
            return job.set_state_with_message(MigrationState::Cancelled, String::new());
        }
        Err(error) => {
            tracing::warn!(transfer = %job.id, %target, %error, "slot migration failed; keeping the slots");
            return job.set_state_with_message(MigrationState::Failed, error.to_string());
        }
    };
    job.set_state(MigrationState::HandingOver);
    let paused = Instant::now();
    match export.hand_over(bus).await {
        Ok(()) => {}
        Err(error) => {
            tracing::warn!(transfer = %job.id, %target, %error, "the handover was not confirmed");
            job.set_state_with_message(MigrationState::HandingOver, error.to_string());
            // Closing the connection signals to the target that no more data is coming.
            drop(export);
            wait_for_outcome(node, bus, job).await;
        }
    }
    let mine = bus.read(|engine| job.slots.iter().any(|slot| engine.topology().me().slots().contains(slot)));
    if mine {
        return job.set_state_with_message(
            MigrationState::Failed,
            "the target never claimed the slots; keeping them".to_owned(),
        );
    }
    let (took_ms, paused_ms) = (began.elapsed().as_millis(), paused.elapsed().as_millis());
    tracing::info!(transfer = %job.id, %target, took_ms, paused_ms, "slot migration completed");
    job.set_state(MigrationState::Success);
}

/// Waits until the outcome of the handover is known, which determines the owner of the slots.
async fn wait_for_outcome(node: &Node, bus: &Bus, job: &MigrationJob) {
    let mut changes = node.view.watch_changes();
    let unsaved = bus.execute(|engine, _, _| engine.detach_transfer(job.id));
    if let Err(why) = unsaved {
        tracing::error!(why, "cannot write nodes.conf");
    }
    while bus.read(|engine| engine.topology().transfers.contains_key(&job.id))
        && changes.changed().await.is_ok()
    {}
}

/// Sends data until the target has caught up enough to start the handover.
async fn prepare<'e>(
    node: &'e Arc<Node>,
    bus: &Bus,
    job: &'e MigrationJob,
) -> Result<Export<'e>, ExportError> {
    let not_now = |error: crate::engine::admin::ClusterAdminError| ExportError::NotNow(error.to_string());
    let Some(store) = node.log.store() else {
        return Err(ExportError::NotNow("slot migration requires the log: appendonly must be yes".into()));
    };
    job.set_state(MigrationState::Connecting);
    let address = bus.read(|engine| engine.check_can_hand_off(&job.slots, job.target)).map_err(not_now)?;
    let deadline = Instant::now() + Duration::from_millis(CONNECT_MS);
    let encrypted = node.config().tls.cluster;
    let (host, port) = (address.host(), address.for_transport(encrypted).port);
    let tls = node.tls.internode_context(encrypted)?;
    let connecting = TcpStream::connect_with(&host, port, tls.as_ref());
    let stream = timeout_at(deadline, connecting).await.map_err(|_| ExportError::Silent)??;
    let repl_timeout = Duration::from_secs(node.config().repl_timeout_s.max(1));
    let promotions = node.replication.promotion_count();
    let mut export = Export {
        node,
        store,
        job,
        stream,
        input: BytesMut::new(),
        repl_timeout,
        promotions,
        follower: store.follow(),
        cuts: vec![NOT_SENT; SLOTS],
        output: Vec::new(),
    };
    export.send_offer(bus).await?;
    job.set_state(MigrationState::Snapshotting);
    export.snapshot().await?;
    job.set_state(MigrationState::Streaming);
    export.catch_up().await?;
    Ok(export)
}

struct Export<'e> {
    node: &'e Arc<Node>,
    store: &'e Store,
    job: &'e MigrationJob,
    stream: TcpStream,
    input: BytesMut,
    repl_timeout: Duration,
    /// This node's promotion count when the migration started.
    promotions: u64,
    follower: LogFollower,
    /// For each slot, the log offset from which writes must be sent.
    cuts: Vec<u64>,
    /// Frames not yet written to the socket.
    output: Vec<u8>,
}

impl Export<'_> {
    /// Offers the slots to the target, and repeats the offer while the target is not ready. It may not have
    /// heard yet that this node has joined the cluster, or has just received the slots.
    async fn send_offer(&mut self, bus: &Bus) -> Result<(), ExportError> {
        let (version, id, me) = (VERSION.to_string(), self.job.id.to_string(), bus.my_id().to_string());
        let slots = describe_slots(&self.job.slots, ",");
        let argv = ["SLOTSYNC", &version, &id, &me, &slots].map(str::as_bytes);
        let give_up = Instant::now() + OFFER_PATIENCE;
        loop {
            let deadline = Instant::now() + Duration::from_millis(CONNECT_MS);
            let greeted = handshake::send_handshake(self.node, &mut self.stream, &mut self.input, &argv);
            match timeout_at(deadline, greeted).await.map_err(|_| ExportError::Silent)? {
                Ok(_) => return Ok(()),
                Err(HandshakeError::Rejected(why))
                    if why.starts_with("TRYAGAIN") && Instant::now() < give_up =>
                {
                    sleep(OFFER_RETRY).await;
                }
                Err(error) => return Err(error.into()),
            }
        }
    }

    async fn read(&mut self, deadline: Instant) -> Result<(), ExportError> {
        let read = timeout_at(deadline, self.stream.read_buf(&mut self.input)).await;
        match read.map_err(|_| ExportError::Silent)?? {
            0 => Err(io::Error::from(io::ErrorKind::UnexpectedEof).into()),
            _ => Ok(()),
        }
    }

    async fn write(&mut self) -> Result<(), ExportError> {
        if !self.node.replication.is_primary_since(self.promotions) {
            return Err(ExportError::NotNow("this node is no longer a primary".into()));
        }
        let deadline = Instant::now() + self.repl_timeout;
        let written = timeout_at(deadline, self.stream.write_all(&self.output)).await;
        self.output.clear();
        self.output.shrink_to(4 * WRITE_BYTES);
        Ok(written.map_err(|_| ExportError::Silent)??)
    }

    async fn read_response(&mut self, deadline: Instant) -> Result<TargetFrame, ExportError> {
        loop {
            let first = frame::peek(&self.input, ANSWER_BYTES_MAX).map_err(|_| ExportError::Protocol)?;
            if let Some((kind, end)) = first {
                let bytes = self.input.split_to(end);
                let answer = TargetFrame::decode(kind, &bytes[frame::HEADER_BYTES..]);
                return match answer.ok_or(ExportError::Protocol)? {
                    TargetFrame::Rejected { why } => Err(ExportError::Rejected(why)),
                    answer => Ok(answer),
                };
            }
            self.read(deadline).await?;
        }
    }

    /// Asks the target to acknowledge everything sent so far.
    async fn sync(&mut self, durable: bool, deadline: Instant) -> Result<(), ExportError> {
        SourceFrame::Sync { durable }.encode(&mut self.output);
        self.write().await?;
        match self.read_response(deadline).await? {
            TargetFrame::Ack => {
                self.job.record_ack();
                Ok(())
            }
            _ => Err(ExportError::Protocol),
        }
    }

    /// Sends the slots' entries, interleaved with new writes.
    async fn snapshot(&mut self) -> Result<(), ExportError> {
        for slot in self.job.slots.iter() {
            let (cut, entries) = entries::dump_slot(&self.node.keyspace, self.store, slot, false).await?;
            self.cuts[slot.index()] = cut;
            let mut first = true;
            for entries in entries::chunks(&entries, WRITE_BYTES) {
                SourceFrame::Slot { slot, first, entries }.encode(&mut self.output);
                first = false;
                if self.output.len() >= WRITE_BYTES {
                    self.queue_writes()?;
                    self.write().await?;
                }
            }
            self.job.slots_done.fetch_add(1, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Streams writes until the target has nearly caught up and has persisted all earlier data. This keeps
    /// the handover short.
    async fn catch_up(&mut self) -> Result<(), ExportError> {
        let mut durable = false;
        loop {
            let bytes = self.queue_writes()?;
            if durable && bytes < CAUGHT_UP_BYTES {
                return Ok(());
            }
            durable = bytes < CAUGHT_UP_BYTES;
            self.sync(durable, Instant::now() + self.repl_timeout).await?;
        }
    }

    /// Queues new writes for slots whose entries have already been sent. Returns the number of bytes queued.
    fn queue_writes(&mut self) -> Result<usize, ExportError> {
        let before = self.output.len();
        let (cuts, output) = (&self.cuts, &mut self.output);
        for run in self.follower.take()?.runs {
            run.for_each_mutation(|slot, position, effect| {
                if position >= cuts[slot.index()] && !globals::is_effect(effect) {
                    SourceFrame::Effect { slot, effect }.encode(output);
                }
            })?;
        }
        let bytes = self.output.len() - before;
        self.job.remaining_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
        Ok(bytes)
    }

    /// Hands the slots over to the target. From this point on, their owner is unknown until the target
    /// responds.
    async fn hand_over(&mut self, bus: &Bus) -> Result<(), ExportError> {
        let job = self.job;
        let order = bus.execute(|engine, _, _| engine.hand_off_slots(job.id, job.slots.clone(), job.target));
        let epoch: Epoch = order
            .map_err(ExportError::NotNow)?
            .map_err(|refused| ExportError::NotNow(refused.to_string()))?;
        let deadline = Instant::now() + Duration::from_millis(HANDOVER_MS);
        // A command that already checked ownership may still be running under a lock.
        for slot in job.slots.iter() {
            drop(self.node.keyspace.lock(slot.partition()));
        }
        let saved = wait_saved(self.node, Duration::from_millis(HANDOVER_MS));
        let node = Arc::clone(self.node);
        let sent = async {
            let store = node.log.store().ok_or(ExportError::Protocol)?;
            store.wait_written(store.generation()).await?;
            self.queue_writes()?;
            #[cfg(feature = "sim")]
            if !self.output.is_empty() && rustidocs_runtime::sim::trigger_bug("hand-over-loses-a-write") {
                self.output.clear();
            }
            self.sync(true, deadline).await
        };
        let (saved, sent) = tokio::join!(saved, sent);
        sent?;
        saved.map_err(ExportError::NotNow)?;
        SourceFrame::Take { epoch }.encode(&mut self.output);
        self.write().await?;
        match self.read_response(deadline).await? {
            TargetFrame::Taken { epoch } => bus
                .execute(|engine, _, _| engine.handle_transfer_completed(job.id, job.target, epoch))
                .map_err(ExportError::NotNow),
            _ => Err(ExportError::Protocol),
        }
    }
}
