//! The replica's side of a replication link. Maintains the link while the node is a replica.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use persistence::{Generation, Store};
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::nonblocking::{self, READ_BYTES};
use rustidocs_runtime::task::yield_now;
use rustidocs_runtime::time::{self, Duration, Instant, timeout};
use shared::epoch::Epoch;
use shared::limits::{EPOCH_MAX, TRANSFERS_RECORDED_MAX};
use shared::node_id::NodeId;
use shared::slot_set::SlotSet;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::watch;
use tokio::task::coop::consume_budget;

use super::catch_up;
use super::foreign;
use super::frame::{self, FRAME_BYTES_MAX, HEADER_BYTES, PrimaryFrame};
use super::handshake::{HandshakeError, request_sync};
use super::ingest::{IngestError, Ingester};
use super::silence::{Silence, wait_for_primary};
use crate::engine::slots::transfer::ShardSlots;
use crate::node::Node;
use crate::node::replicas::Ack;
use crate::node::role::{LinkState, ReplicationRole};
use crate::node::stats::Counter;
use crate::topology::nodes_conf::extensions;
use crate::topology::{PrimaryAddress, SlotMoves, Transfers};

/// Initial reconnect delay, in milliseconds. Doubles up to [`BACKOFF_MS_MAX`].
const BACKOFF_MS_MIN: u64 = 100;
/// Maximum delay, in milliseconds.
const BACKOFF_MS_MAX: u64 = 1_000;

/// If no client is waiting, the replica sends an acknowledgment after being idle for this many milliseconds.
/// While edits keep arriving, the next request for an ack usually comes sooner, which saves a round of
/// wakeups.
const ACK_MS: u64 = 50;
/// Maximum ack delay, in milliseconds.
const ACK_MS_MAX: u64 = 1_000;
/// A replica assumes that it was suspended if an ack is this many milliseconds late, or if it reads nothing
/// for this long and then receives multiple generations. The primary may have been killed in the meantime. In
/// that case, the primary's kernel keeps delivering buffered data, but stops as soon as it receives a packet
/// from the replica. The replica therefore suppresses unsolicited acks for [`ACK_MS_MAX`].
const STOPPED_MS: u64 = 100;

/// After an election, the replica drains the old primary's data until the link is idle for this many
/// milliseconds.
const ARRIVED_MS: u64 = 5;
/// Maximum time to spend reading the old primary's remaining data, in milliseconds.
const ARRIVED_MS_MAX: u64 = 200;

/// Number of bytes to read ahead after a record. This is larger than a single write from a primary that is
/// keeping up.
const AHEAD_BYTES: usize = 4 * READ_BYTES;

/// Maximum number of primary generations awaiting local fsync. Beyond this, the oldest are acknowledged
/// together.
const UNSYNCED_MAX: usize = 4_096;

/// The reason a link closed.
#[derive(Debug, thiserror::Error)]
enum ConnectionError {
    #[error("{0}")]
    Io(#[from] io::Error),
    #[error("{0}")]
    Intake(#[from] IngestError),
    #[error("{0}")]
    Store(#[from] persistence::Error),
    #[error("the primary {0}")]
    Greeting(#[from] HandshakeError),
    #[error("the primary sent an invalid frame")]
    Protocol,
    #[error("{0}")]
    Silent(#[from] Silence),
    #[error("the peer is not this node's primary")]
    Stranger,
    #[error("cannot write nodes.conf: {0}")]
    Unsaved(String),
}

/// Keeps the link to the primary open whenever the node is a replica. Runs until shutdown.
pub async fn run(node: Arc<Node>) {
    let Some(store) = node.log.store() else { return };
    let mut roles = node.replication.watch_role();
    let mut backoff_ms = BACKOFF_MS_MIN;
    loop {
        let role = roles.borrow_and_update().clone();
        match role {
            ReplicationRole::Primary => {
                if node.replication.is_replica() {
                    node.replication.finish_promotion(&node.log, &node.keyspace);
                    if let Some(bus) = &node.bus {
                        bus.mark_promoted();
                        node.clients.unpause();
                    }
                }
                if roles.changed().await.is_err() {
                    return;
                }
            }
            ReplicationRole::Replica { .. } if node.log.is_damaged() => {
                tracing::error!(
                    "a node with damaged files cannot replicate: restart it to sync from the primary"
                );
                if roles.changed().await.is_err() {
                    return;
                }
            }
            ReplicationRole::Replica { source, may_replace } => {
                // Once the log is a copy of the primary's, this node can no longer append to it.
                let _suspension = match node.log.materialize_links(&node.keyspace) {
                    Ok(suspension) => suspension,
                    Err(error) => {
                        tracing::error!(%error, "cannot replicate until renamed values have been logged");
                        sleep_or_role_change(&mut roles, BACKOFF_MS_MAX).await;
                        continue;
                    }
                };
                // In a cluster, the primary may have a new address, or another node may be primary.
                let source = node.my_primary().unwrap_or(source);
                let opened = tokio::select! {
                    biased;
                    changed = roles.changed() => match changed {
                        Ok(()) => None,
                        Err(_) => return,
                    },
                    opened = open(&node, store, &source, may_replace) => Some(opened),
                };
                let connected = matches!(opened, Some(Ok(_)));
                let ended = match opened {
                    None => None,
                    Some(Err(ConnectionError::Greeting(HandshakeError::Foreign))) if node.bus.is_none() => {
                        let following = foreign::follow(&node, store, &source, may_replace, &mut roles);
                        Box::pin(following).await.err().map(ConnectionError::from)
                    }
                    Some(Err(error)) => Some(error),
                    Some(Ok((mut link, mut intake))) => link.follow(&mut intake, &mut roles).await.err(),
                };
                record_disconnect(&node, &source, ended.as_ref());
                if ended.is_none() {
                    continue;
                }
                backoff_ms = if connected { BACKOFF_MS_MIN } else { (backoff_ms * 2).min(BACKOFF_MS_MAX) };
                sleep_or_role_change(&mut roles, backoff_ms).await;
            }
        }
    }
}

/// Records that a link closed. If there is no error, the link closed because the node's role changed.
fn record_disconnect(node: &Node, source: &PrimaryAddress, error: Option<&ConnectionError>) {
    let mut status = node.replication.link.lock();
    status.state = LinkState::Connect;
    let last_error = error.map(ConnectionError::to_string);
    // Log a repeated error only once.
    if let Some(last_error) =
        last_error.as_ref().filter(|last_error| status.last_error.as_ref() != Some(last_error))
    {
        tracing::warn!(primary = %source, error = last_error, "the link to the primary was closed");
    }
    status.last_error = last_error;
}

/// Waits for `ms`, or until the role changes.
async fn sleep_or_role_change(roles: &mut watch::Receiver<ReplicationRole>, ms: u64) {
    let _elapsed = timeout(Duration::from_millis(ms), async {
        if roles.has_changed().unwrap_or(true) {
            return;
        }
        let _changed = roles.clone().changed().await;
    })
    .await;
}

/// Connects to the primary and reads its sync plan.
async fn open<'l>(
    node: &'l Arc<Node>,
    store: &'l Store,
    source: &PrimaryAddress,
    may_replace: bool,
) -> Result<(PrimaryLink<'l>, Ingester<'l>), ConnectionError> {
    // The primary would wait for acknowledgments that a failed log can never provide.
    let writable = store.check();
    #[cfg(feature = "sim")]
    let writable = writable.or_else(|error| {
        if rustidocs_runtime::sim::trigger_bug("failed-replica-blocks-saving") { Ok(()) } else { Err(error) }
    });
    writable?;
    node.replication.link.lock().state = LinkState::Connecting;
    let repl_timeout = Duration::from_secs(node.config().repl_timeout_s.max(1));
    let greeted = wait_for_primary(node, repl_timeout, request_sync(node, store, source)).await?;
    let (stream, input, primary) = greeted?;
    let may_replace = can_replace_data(node, primary, may_replace)?;
    let mut link = PrimaryLink {
        node,
        store,
        stream,
        input,
        primary,
        repl_timeout,
        unsynced: VecDeque::new(),
        unacknowledged: None,
        newest_generation: 0,
        last_generation_at: Instant::now(),
        quiet_until: Instant::now(),
        write_failed: false,
        wanted: 0,
        durable: 0,
    };
    let (kind, end) = link.read_frame().await?;
    let plan = link.input.split_to(end);
    let plan = PrimaryFrame::decode(kind, &plan[HEADER_BYTES..]).ok_or(ConnectionError::Protocol)?;
    let intake = match Ingester::begin(node, store, &plan, may_replace) {
        Err(error @ IngestError::WouldLose) => {
            if let Some(bus) = &node.bus {
                bus.execute(|engine, now, rng| engine.handle_primary_behind(now, rng))
                    .map_err(ConnectionError::Unsaved)?;
            }
            return Err(error.into());
        }
        intake => intake?,
    };
    {
        let mut status = node.replication.link.lock();
        status.state = if intake.is_fully_synced() { LinkState::Connected } else { LinkState::Sync };
        status.last_error = None;
    }
    if intake.is_fully_synced() {
        link.mark_in_sync()?;
    }
    for range in intake.unstarted_ranges() {
        let mut digests = Vec::new();
        catch_up::range_digests(&node.keyspace, range).await.encode(&mut digests);
        timeout(repl_timeout, link.stream.write_all(&digests)).await.map_err(|_| Silence::TimedOut)??;
    }
    Ok((link, intake))
}

/// Returns true if local data may be replaced even when the primary is behind this node. In a cluster, this
/// requires the current primary to have been elected more recently than the primary that this node last
/// synced with.
fn can_replace_data(
    node: &Node,
    primary: Option<(NodeId, Epoch)>,
    has_announced: bool,
) -> Result<bool, ConnectionError> {
    match (&node.bus, primary) {
        (None, _) => Ok(has_announced),
        (Some(bus), Some((id, term))) => bus
            .read(|engine| engine.is_following(id, term).then(|| engine.can_replace_data(term)))
            .ok_or(ConnectionError::Stranger),
        (Some(_), None) => Err(ConnectionError::Stranger),
    }
}

/// Sleeps until `time`, or forever if `None`.
async fn sleep_until_opt(time: Option<Instant>) {
    match time {
        Some(time) => time::sleep_until(time).await,
        None => std::future::pending().await,
    }
}

struct PrimaryLink<'l> {
    node: &'l Arc<Node>,
    store: &'l Store,
    stream: TcpStream,
    input: BytesMut,
    /// The ID and term reported by the primary; cluster mode only.
    primary: Option<(NodeId, Epoch)>,
    repl_timeout: Duration,
    /// Generations from the primary that have been applied but are not yet on disk. Each is paired with the
    /// local generation that contains it.
    unsynced: VecDeque<(u64, Generation)>,
    /// The newest generation from the primary that has been applied but not acknowledged, and the time at
    /// which the oldest unacknowledged generation was applied.
    unacknowledged: Option<(u64, Instant)>,
    /// The newest generation that the primary has sent.
    newest_generation: u64,
    /// When the last generation arrived.
    last_generation_at: Instant,
    /// Acks are suppressed until this time unless a client is waiting.
    quiet_until: Instant,
    /// True if the primary has stopped reading. Frames it already sent may still arrive.
    write_failed: bool,
    /// The primary's generation that this node must persist before a waiting client can continue.
    wanted: u64,
    /// The latest generation from the primary that has been fully persisted on this node.
    durable: u64,
}

impl PrimaryLink<'_> {
    /// Reads until a complete frame is buffered. Returns its kind and end offset.
    async fn read_frame(&mut self) -> Result<(u8, usize), ConnectionError> {
        loop {
            if let Some(found) =
                frame::peek(&self.input, FRAME_BYTES_MAX).map_err(|_| ConnectionError::Protocol)?
            {
                return Ok(found);
            }
            let read = self.stream.read_buf(&mut self.input);
            let bytes = wait_for_primary(self.node, self.repl_timeout, read).await??;
            self.node.stats.increment(Counter::ReplicationInputBytes, bytes as u64);
            if bytes == 0 {
                return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
            }
        }
    }

    /// Replicates from the primary until an error occurs or the node's role changes.
    async fn follow(
        &mut self,
        intake: &mut Ingester<'_>,
        roles: &mut watch::Receiver<ReplicationRole>,
    ) -> Result<(), ConnectionError> {
        loop {
            let store = self.store;
            // The requested generation is no older than the oldest unsynced one.
            let (oldest, wanted) = (self.unsynced.front().copied(), self.wanted > self.durable);
            let on_disk = async move {
                match oldest {
                    Some((_, local)) if wanted => store.wait_durable(local).await,
                    Some((_, local)) => store.wait_durable_passive(local).await,
                    None => std::future::pending().await,
                }
            };
            let due = (self.last_generation_at + Duration::from_millis(ACK_MS)).max(self.quiet_until);
            let due = self.unacknowledged.map(|_| due);
            let frame = tokio::select! {
                biased;
                _ = roles.changed() => {
                    if intake.is_fully_synced() && *roles.borrow() == ReplicationRole::Primary {
                        self.drain_input(intake).await;
                    }
                    return Ok(());
                }
                frame = self.read_frame() => Some(frame?),
                synced = on_disk => {
                    synced?;
                    self.update_durable();
                    if !wanted {
                        self.unacknowledged.get_or_insert((0, Instant::now()));
                        continue;
                    }
                    None
                }
                () = sleep_until_opt(due) => {
                    let late = due.map_or(Duration::ZERO, |due| due.elapsed());
                    if late > Duration::from_millis(STOPPED_MS) {
                        self.suppress_acks();
                        continue;
                    }
                    None
                }
            };
            if let Some((kind, end)) = frame {
                let bytes = self.input.split_to(end).freeze();
                let frame =
                    PrimaryFrame::decode(kind, &bytes[HEADER_BYTES..]).ok_or(ConnectionError::Protocol)?;
                if matches!(frame, PrimaryFrame::Generation { generation: 1.., .. }) {
                    intake.on_generation_end()?;
                }
                self.record_activity(intake)?;
                if let PrimaryFrame::Shard { config_epoch, slots, transfers } = frame {
                    self.handle_shard_update(config_epoch, slots, transfers)?;
                    continue;
                }
                if let PrimaryFrame::Records { range, .. } = frame
                    && intake.is_fully_synced()
                {
                    self.handle_records(intake, range, &bytes)?;
                    // Buffered frames never block, so yield to other tasks and timers.
                    consume_budget().await;
                    continue;
                }
                let PrimaryFrame::Generation { generation, wanted } = frame else {
                    intake.handle_frame(&frame)?;
                    if matches!(frame, PrimaryFrame::Same { .. }) {
                        // This frame is small but expensive to process.
                        yield_now().await;
                    }
                    continue;
                };
                self.wanted = wanted;
                if self.unsynced.len() >= UNSYNCED_MAX {
                    self.unsynced.pop_back();
                }
                self.unsynced.push_back((generation, store.generation()));
                let (now, stopped) = (Instant::now(), Duration::from_millis(STOPPED_MS));
                let was_stopped =
                    now.duration_since(std::mem::replace(&mut self.last_generation_at, now)) > stopped;
                if was_stopped && !self.input.is_empty() {
                    self.suppress_acks();
                }
                let (before, since) = self.unacknowledged.unwrap_or((0, now));
                self.unacknowledged = Some((generation.max(before), since));
                // Receiving the same generation again means that an ack is requested. If a client is waiting
                // for durability, send only one ack, once the generation is on disk.
                let asked = generation <= self.newest_generation;
                self.newest_generation = self.newest_generation.max(generation);
                if !asked && now.duration_since(since) < Duration::from_millis(ACK_MS_MAX) {
                    continue;
                }
            }
            self.acknowledge(intake.is_fully_synced()).await?;
        }
    }

    /// Handles a batch of records, along with any records already received for other ranges. If a client is
    /// waiting for them to be persisted, they are synced to disk while they are being applied. This increases
    /// write throughput at QUORUM by a factor of 1.13 (50 clients at pipeline depth 16 on two cores).
    fn handle_records(
        &mut self,
        intake: &mut Ingester<'_>,
        range: usize,
        frame: &Bytes,
    ) -> Result<(), ConnectionError> {
        let (mut frames, mut wanted) = (vec![(range, frame.clone())], 0);
        // The next read will detect any fatal error.
        while self.input.len() < AHEAD_BYTES
            && matches!(nonblocking::read(&self.stream, &mut self.input), Ok(true))
        {}
        loop {
            let next = frame::peek(&self.input, FRAME_BYTES_MAX).map_err(|_| ConnectionError::Protocol)?;
            let Some((kind, end)) = next else { break };
            match PrimaryFrame::decode(kind, &self.input[HEADER_BYTES..end]) {
                Some(PrimaryFrame::Records { range, .. })
                    if frames.iter().all(|(other, _)| *other != range) =>
                {
                    frames.push((range, self.input.split_to(end).freeze()));
                }
                Some(PrimaryFrame::Generation { wanted: requested, .. }) => {
                    wanted = requested;
                    break;
                }
                _ => break,
            }
        }
        let records: Vec<_> =
            frames.iter().map(|(range, frame)| (*range, &frame[HEADER_BYTES + 1..])).collect();
        let (store, durable) = (self.store, self.durable);
        intake.handle_records(&records, || {
            if wanted > durable {
                store.request_sync(store.generation());
            }
        })?;
        Ok(())
    }

    /// Pauses acks after this node was suspended, so it can drain its input first.
    fn suppress_acks(&mut self) {
        let now = Instant::now();
        self.quiet_until = now + Duration::from_millis(ACK_MS_MAX);
        self.unacknowledged = self.unacknowledged.map(|(generation, _)| (generation, now));
    }

    /// Records that this node's data is a prefix of the primary's data. This state is persisted before any
    /// acknowledgment is sent.
    fn mark_in_sync(&self) -> Result<(), ConnectionError> {
        if let (Some(bus), Some((_, term))) = (&self.node.bus, self.primary) {
            bus.execute(|engine, _, _| engine.mark_in_sync(term)).map_err(ConnectionError::Unsaved)?;
        }
        self.node.replication.finish_replace();
        Ok(())
    }

    /// Records the shard's owned and migrating slots, persisting them before returning.
    fn handle_shard_update(
        &self,
        config_epoch: u64,
        slots: &[u8; SlotSet::WIRE_BYTES],
        transfers: &[u8],
    ) -> Result<(), ConnectionError> {
        let (Some(bus), Some((primary, _))) = (&self.node.bus, self.primary) else { return Ok(()) };
        let text = std::str::from_utf8(transfers).map_err(|_| ConnectionError::Protocol)?;
        let mut shard = ShardSlots {
            config_epoch: Epoch(config_epoch.min(EPOCH_MAX)),
            slots: SlotSet::from_wire(slots),
            transfers: Transfers::new(),
            moves: SlotMoves::default(),
        };
        for line in text.lines().take(TRANSFERS_RECORDED_MAX + 1) {
            let words: Vec<&str> = line.split_ascii_whitespace().collect();
            if let ["moves", words @ ..] = words.as_slice() {
                shard.moves = extensions::parse_migrations(words).map_err(|_| ConnectionError::Protocol)?;
                continue;
            }
            let (id, transfer) = extensions::parse_transfer(&words).map_err(|_| ConnectionError::Protocol)?;
            shard.transfers.insert(id, transfer);
        }
        bus.execute(|engine, _, _| engine.handle_shard_slots(primary, shard))
            .map_err(ConnectionError::Unsaved)
    }

    fn record_activity(&self, intake: &Ingester<'_>) -> Result<(), ConnectionError> {
        let mut status = self.node.replication.link.lock();
        status.last_received_ms = time::now_ms();
        if status.state == LinkState::Sync && intake.is_fully_synced() {
            status.state = LinkState::Connected;
            drop(status);
            self.mark_in_sync()?;
        }
        Ok(())
    }

    /// Reads the old primary's remaining frames after this node is elected, since clients may already have
    /// observed those writes.
    async fn drain_input(&mut self, intake: &mut Ingester<'_>) {
        let until = Instant::now() + Duration::from_millis(ARRIVED_MS_MAX);
        while Instant::now() < until {
            let next = timeout(Duration::from_millis(ARRIVED_MS), self.read_frame()).await;
            let Ok(Ok((kind, end))) = next else { return };
            let bytes = self.input.split_to(end).freeze();
            let frame = PrimaryFrame::decode(kind, &bytes[HEADER_BYTES..]);
            if let Some(frame @ PrimaryFrame::Records { .. }) = frame
                && let Err(error) = intake.handle_frame(&frame)
            {
                return tracing::warn!(%error, "cannot apply the remaining data from the old primary");
            }
        }
    }

    /// Updates the record of which generations from the primary have been fully persisted.
    fn update_durable(&mut self) {
        let durable = self.store.durable();
        while let Some((generation, _)) = self.unsynced.front().filter(|(_, local)| *local <= durable) {
            self.durable = *generation;
            self.unsynced.pop_front();
        }
    }

    /// Sends an acknowledgment. No data is reported as durable until all ranges are complete (`whole`),
    /// because incomplete ranges are cleared after a crash.
    async fn acknowledge(&mut self, whole: bool) -> Result<(), ConnectionError> {
        let applied = self.unacknowledged.take().map_or(0, |(generation, _)| generation);
        // Only send acks to the most recent known primary, so that an older one cannot count this replica.
        if let (Some(bus), Some((primary, term))) = (&self.node.bus, self.primary)
            && !bus.read(|engine| engine.is_following(primary, term))
        {
            return Err(ConnectionError::Stranger);
        }
        self.update_durable();
        let applied = applied.max(self.unsynced.back().map_or(self.durable, |(generation, _)| *generation));
        let mut frame = Vec::new();
        let durable = if whole { self.durable } else { 0 };
        Ack { applied, durable, offset: self.store.end_offsets().iter().sum() }.encode(&mut frame);
        if !self.write_failed {
            let written = timeout(self.repl_timeout, self.stream.write_all(&frame)).await;
            self.write_failed = written.map_err(|_| Silence::TimedOut)?.is_err();
        }
        Ok(())
    }
}
