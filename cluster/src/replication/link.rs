//! The replica's side of a replication link. It keeps the link open while the node is a replica.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use persistence::{Generation, Store};
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::ready::{self, READ_BYTES};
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
use super::frame::{self, FRAME_BYTES_MAX, Frame, HEADER_BYTES};
use super::greeting::{GreetingError, ask_to_follow};
use super::intake::{Intake, IntakeError};
use crate::engine::slots::transfer::ShardSlots;
use crate::node::Node;
use crate::node::replicas::Ack;
use crate::node::role::{LinkState, Role};
use crate::node::stats::Counter;
use crate::topology::nodes_conf::extensions;
use crate::topology::{Moves, Source, Transfers};

/// First delay after a link broke, milliseconds. It doubles up to [`BACKOFF_MS_MAX`].
const BACKOFF_MS_MIN: u64 = 100;
/// Longest delay, milliseconds.
const BACKOFF_MS_MAX: u64 = 1_000;

/// If no client waits, the replica acknowledges when nothing has come for this time, milliseconds.
const ACK_MS: u64 = 5;
/// It acknowledges after this time at the latest, milliseconds.
const ACK_MS_MAX: u64 = 1_000;
/// A replica that acknowledges this much too late was itself stopped, milliseconds. So was one that read
/// nothing for this time and then finds more than one generation. The primary may have been killed meanwhile.
/// Its system then still delivers the bytes that it had taken, but only until a packet arrives there. So the
/// replica sends no acknowledgement for [`ACK_MS_MAX`], unless it is asked.
const STOPPED_MS: u64 = 100;

/// After an election, the replica reads what the old primary had sent. It stops when nothing has come for
/// this time, milliseconds.
const ARRIVED_MS: u64 = 5;
/// It stops after this time at the latest, milliseconds.
const ARRIVED_MS_MAX: u64 = 200;

/// Number of bytes that are read ahead after a record. It is more than one write of a primary that is not
/// late.
const AHEAD_BYTES: usize = 4 * READ_BYTES;

/// Largest number of the primary's generations that wait for the disk here. Beyond it, the oldest are
/// acknowledged together.
const UNSYNCED_MAX: usize = 4_096;

/// The reason why a link ended.
#[derive(Debug, thiserror::Error)]
enum ConnectionError {
    #[error("{0}")]
    Io(#[from] io::Error),
    #[error("{0}")]
    Intake(#[from] IntakeError),
    #[error("{0}")]
    Store(#[from] persistence::Error),
    #[error("the primary {0}")]
    Greeting(#[from] GreetingError),
    #[error("the primary sent what is no frame")]
    Protocol,
    #[error("no sign of life for repl-timeout")]
    Silent,
    #[error("it is not the primary that this node follows")]
    Stranger,
    #[error("cannot write nodes.conf: {0}")]
    Unsaved(String),
}

/// Keeps the link open that the node's role needs, until the node stops.
pub async fn run(node: Arc<Node>) {
    let Some(store) = node.log.store() else { return };
    let mut roles = node.replication.watch_role();
    let mut backoff_ms = BACKOFF_MS_MIN;
    loop {
        let role = roles.borrow_and_update().clone();
        match role {
            Role::Primary => {
                if node.replication.is_replica() {
                    node.replication.promoted(&node.log, &node.keyspace);
                    if let Some(bus) = &node.bus {
                        bus.promoted();
                        node.clients.unpause();
                    }
                }
                if roles.changed().await.is_err() {
                    return;
                }
            }
            Role::Replica { .. } if node.log.is_damaged() => {
                tracing::error!("a node with damaged files follows no primary: start it again, and it does");
                if roles.changed().await.is_err() {
                    return;
                }
            }
            Role::Replica { source, may_replace } => {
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
                    Some(Err(ConnectionError::Greeting(GreetingError::Foreign))) if node.bus.is_none() => {
                        let following = foreign::follow(&node, store, &source, may_replace, &mut roles);
                        Box::pin(following).await.err().map(ConnectionError::from)
                    }
                    Some(Err(error)) => Some(error),
                    Some(Ok((mut link, mut intake))) => link.follow(&mut intake, &mut roles).await.err(),
                };
                note_end(&node, &source, ended.as_ref());
                if ended.is_none() {
                    continue;
                }
                backoff_ms = if connected { BACKOFF_MS_MIN } else { (backoff_ms * 2).min(BACKOFF_MS_MAX) };
                wait_or_change(&mut roles, backoff_ms).await;
            }
        }
    }
}

/// Records that a link ended. Without an error, it ended because the role changed.
fn note_end(node: &Node, source: &Source, error: Option<&ConnectionError>) {
    let mut status = node.replication.link.lock();
    status.state = LinkState::Connect;
    let trouble = error.map(ConnectionError::to_string);
    // An error that repeats is logged once.
    if let Some(trouble) = trouble.as_ref().filter(|trouble| status.trouble.as_ref() != Some(trouble)) {
        tracing::warn!(primary = %source, error = trouble, "the link to the primary ended");
    }
    status.trouble = trouble;
}

/// Waits for this time, or until the role changes.
async fn wait_or_change(roles: &mut watch::Receiver<Role>, ms: u64) {
    let _elapsed = timeout(Duration::from_millis(ms), async {
        if roles.has_changed().unwrap_or(true) {
            return;
        }
        let _changed = roles.clone().changed().await;
    })
    .await;
}

/// Connects to the primary, and reads its plan.
async fn open<'l>(
    node: &'l Arc<Node>,
    store: &'l Store,
    source: &Source,
    may_replace: bool,
) -> Result<(Link<'l>, Intake<'l>), ConnectionError> {
    node.replication.link.lock().state = LinkState::Connecting;
    let repl_timeout = Duration::from_secs(node.config().repl_timeout_s.max(1));
    let greeted = timeout(repl_timeout, ask_to_follow(node, store, source))
        .await
        .map_err(|_| ConnectionError::Silent)?;
    let (stream, input, primary) = greeted?;
    let may_replace = replaces(node, primary, may_replace)?;
    let mut link = Link {
        node,
        store,
        stream,
        input,
        primary,
        repl_timeout,
        unsynced: VecDeque::new(),
        unacknowledged: None,
        told: 0,
        told_at: Instant::now(),
        quiet_until: Instant::now(),
        write_failed: false,
        wanted: 0,
        durable: 0,
    };
    let (kind, end) = link.frame().await?;
    let plan = link.input.split_to(end);
    let plan = Frame::decode(kind, &plan[HEADER_BYTES..]).ok_or(ConnectionError::Protocol)?;
    let intake = match Intake::begin(node, store, &plan, may_replace) {
        Err(error @ IntakeError::WouldLose) => {
            if let Some(bus) = &node.bus {
                bus.order(|engine, now, rng| engine.primary_has_less(now, rng))
                    .map_err(ConnectionError::Unsaved)?;
            }
            return Err(error.into());
        }
        intake => intake?,
    };
    {
        let mut status = node.replication.link.lock();
        status.state = if intake.follows_all() { LinkState::Connected } else { LinkState::Sync };
        status.trouble = None;
    }
    if intake.follows_all() {
        link.in_sync()?;
    }
    for range in intake.not_begun() {
        let mut digests = Vec::new();
        catch_up::range_digests(&node.keyspace, range).await.encode(&mut digests);
        timeout(repl_timeout, link.stream.write_all(&digests))
            .await
            .map_err(|_| ConnectionError::Silent)??;
    }
    Ok((link, intake))
}

/// Returns true if this node's data may be replaced by less. In a cluster, this is so if the primary was
/// elected after the one that this node was last in sync with.
fn replaces(node: &Node, primary: Option<(NodeId, Epoch)>, said: bool) -> Result<bool, ConnectionError> {
    match (&node.bus, primary) {
        (None, _) => Ok(said),
        (Some(bus), Some((id, term))) => bus
            .read(|engine| engine.follows(id, term).then(|| engine.may_replace(term)))
            .ok_or(ConnectionError::Stranger),
        (Some(_), None) => Err(ConnectionError::Stranger),
    }
}

/// Waits until this time. Without a time, it waits for ever.
async fn at(time: Option<Instant>) {
    match time {
        Some(time) => time::sleep_until(time).await,
        None => std::future::pending().await,
    }
}

struct Link<'l> {
    node: &'l Arc<Node>,
    store: &'l Store,
    stream: TcpStream,
    input: BytesMut,
    /// The name and term that the primary gave; only in a cluster.
    primary: Option<(NodeId, Epoch)>,
    repl_timeout: Duration,
    /// Generations of the primary that are applied, but not on disk. Each has the generation of this store
    /// that holds it.
    unsynced: VecDeque<(u64, Generation)>,
    /// The newest generation of the primary that is applied and not acknowledged, and the time at which the
    /// oldest such generation was applied.
    unacknowledged: Option<(u64, Instant)>,
    /// The newest generation that the primary has sent.
    told: u64,
    /// Time at which the last generation came.
    told_at: Instant,
    /// No acknowledgement is sent before this time, unless a client waits for it.
    quiet_until: Instant,
    /// True if the primary reads nothing any more. Frames that it sent before may still come.
    write_failed: bool,
    /// The generation of the primary that a client wants on this node's disk.
    wanted: u64,
    /// The generation of the primary up to which everything is on disk here.
    durable: u64,
}

impl Link<'_> {
    /// Reads until the input begins with a complete frame. Returns its kind and the place where it ends.
    async fn frame(&mut self) -> Result<(u8, usize), ConnectionError> {
        loop {
            if let Some(found) =
                frame::first(&self.input, FRAME_BYTES_MAX).map_err(|_| ConnectionError::Protocol)?
            {
                return Ok(found);
            }
            let read = timeout(self.repl_timeout, self.stream.read_buf(&mut self.input)).await;
            let bytes = read.map_err(|_| ConnectionError::Silent)??;
            self.node.stats.count(Counter::ReplicationInputBytes, bytes as u64);
            if bytes == 0 {
                return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
            }
        }
    }

    /// Follows the primary until an error, or until the role changes.
    async fn follow(
        &mut self,
        intake: &mut Intake<'_>,
        roles: &mut watch::Receiver<Role>,
    ) -> Result<(), ConnectionError> {
        loop {
            let store = self.store;
            // The wanted generation is the oldest one that is not on disk, or a later one.
            let (oldest, wanted) = (self.unsynced.front().copied(), self.wanted > self.durable);
            let on_disk = async move {
                match oldest {
                    Some((_, local)) if wanted => store.wait_durable(local).await,
                    Some((_, local)) => store.reaches_durable(local).await,
                    None => std::future::pending().await,
                }
            };
            let due = (self.told_at + Duration::from_millis(ACK_MS)).max(self.quiet_until);
            let due = self.unacknowledged.map(|_| due);
            let frame = tokio::select! {
                biased;
                _ = roles.changed() => {
                    if intake.follows_all() && *roles.borrow() == Role::Primary {
                        self.take_what_has_arrived(intake).await;
                    }
                    return Ok(());
                }
                frame = self.frame() => Some(frame?),
                synced = on_disk => {
                    synced?;
                    self.note_durable();
                    if !wanted {
                        self.unacknowledged.get_or_insert((0, Instant::now()));
                        continue;
                    }
                    None
                }
                () = at(due) => {
                    let late = due.map_or(Duration::ZERO, |due| due.elapsed());
                    if late > Duration::from_millis(STOPPED_MS) {
                        self.keep_quiet();
                        continue;
                    }
                    None
                }
            };
            if let Some((kind, end)) = frame {
                let bytes = self.input.split_to(end).freeze();
                let frame = Frame::decode(kind, &bytes[HEADER_BYTES..]).ok_or(ConnectionError::Protocol)?;
                if matches!(frame, Frame::Generation { generation: 1.., .. }) {
                    intake.generation_ends()?;
                }
                self.heard(intake)?;
                if let Frame::Shard { config_epoch, slots, transfers } = frame {
                    self.told_of_shard(config_epoch, slots, transfers)?;
                    continue;
                }
                if let Frame::Records { range, .. } = frame
                    && intake.follows_all()
                {
                    self.records(intake, range, &bytes)?;
                    // Frames that were read ahead need no wait. This lets other tasks and timers run.
                    consume_budget().await;
                    continue;
                }
                let Frame::Generation { generation, wanted } = frame else {
                    intake.take(&frame)?;
                    if matches!(frame, Frame::Same { .. }) {
                        // This frame is short, but makes the node do much work.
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
                let was_stopped = now.duration_since(std::mem::replace(&mut self.told_at, now)) > stopped;
                if was_stopped && !self.input.is_empty() {
                    self.keep_quiet();
                }
                let (before, since) = self.unacknowledged.unwrap_or((0, now));
                self.unacknowledged = Some((generation.max(before), since));
                // A generation that comes again asks for an acknowledgement. If a client waits for the disk,
                // the replica acknowledges once, when the generation is on disk.
                let asked = generation <= self.told;
                self.told = self.told.max(generation);
                if !asked && now.duration_since(since) < Duration::from_millis(ACK_MS_MAX) {
                    continue;
                }
            }
            self.acknowledge(intake.follows_all()).await?;
        }
    }

    /// Handles records, together with those of other ranges that were already received. If a client wants
    /// them on disk, they are synced while they are applied. This gives 1.13 times as many writes at QUORUM
    /// (50 clients at pipeline 16 on two cores).
    fn records(
        &mut self,
        intake: &mut Intake<'_>,
        range: usize,
        frame: &Bytes,
    ) -> Result<(), ConnectionError> {
        let (mut frames, mut wanted) = (vec![(range, frame.clone())], 0);
        // An error that ends the link is found by the next read.
        while self.input.len() < AHEAD_BYTES && matches!(ready::read(&self.stream, &mut self.input), Ok(true))
        {
        }
        loop {
            let next = frame::first(&self.input, FRAME_BYTES_MAX).map_err(|_| ConnectionError::Protocol)?;
            let Some((kind, end)) = next else { break };
            match Frame::decode(kind, &self.input[HEADER_BYTES..end]) {
                Some(Frame::Records { range, .. }) if frames.iter().all(|(other, _)| *other != range) => {
                    frames.push((range, self.input.split_to(end).freeze()));
                }
                Some(Frame::Generation { wanted: told, .. }) => {
                    wanted = told;
                    break;
                }
                _ => break,
            }
        }
        let records: Vec<_> =
            frames.iter().map(|(range, frame)| (*range, &frame[HEADER_BYTES + 1..])).collect();
        let (store, durable) = (self.store, self.durable);
        intake.records(&records, || {
            if wanted > durable {
                store.want_durable(store.generation());
            }
        })?;
        Ok(())
    }

    /// Sends no acknowledgements for a while. This node was stopped, so it first reads everything that has
    /// arrived.
    fn keep_quiet(&mut self) {
        let now = Instant::now();
        self.quiet_until = now + Duration::from_millis(ACK_MS_MAX);
        self.unacknowledged = self.unacknowledged.map(|(generation, _)| (generation, now));
    }

    /// Records that this node's data is a prefix of the primary's. This is on disk before any
    /// acknowledgement.
    fn in_sync(&self) -> Result<(), ConnectionError> {
        if let (Some(bus), Some((_, term))) = (&self.node.bus, self.primary) {
            bus.order(|engine, _, _| engine.in_sync_with(term)).map_err(ConnectionError::Unsaved)?;
        }
        self.node.replication.replaced();
        Ok(())
    }

    /// Records the slots of the shard, and those that move. They are on disk when this returns.
    fn told_of_shard(
        &self,
        config_epoch: u64,
        slots: &[u8; SlotSet::WIRE_BYTES],
        transfers: &[u8],
    ) -> Result<(), ConnectionError> {
        let (Some(bus), Some((primary, _))) = (&self.node.bus, self.primary) else { return Ok(()) };
        let text = std::str::from_utf8(transfers).map_err(|_| ConnectionError::Protocol)?;
        let mut told = ShardSlots {
            config_epoch: Epoch(config_epoch.min(EPOCH_MAX)),
            slots: SlotSet::from_wire(slots),
            transfers: Transfers::new(),
            moves: Moves::default(),
        };
        for line in text.lines().take(TRANSFERS_RECORDED_MAX + 1) {
            let words: Vec<&str> = line.split_ascii_whitespace().collect();
            if let ["moves", words @ ..] = words.as_slice() {
                told.moves = extensions::moves(words).map_err(|_| ConnectionError::Protocol)?;
                continue;
            }
            let (id, transfer) = extensions::transfer(&words).map_err(|_| ConnectionError::Protocol)?;
            told.transfers.insert(id, transfer);
        }
        bus.order(|engine, _, _| engine.told_of_shard(primary, told)).map_err(ConnectionError::Unsaved)
    }

    fn heard(&self, intake: &Intake<'_>) -> Result<(), ConnectionError> {
        let mut status = self.node.replication.link.lock();
        status.heard_ms = time::now_ms();
        if status.state == LinkState::Sync && intake.follows_all() {
            status.state = LinkState::Connected;
            drop(status);
            self.in_sync()?;
        }
        Ok(())
    }

    /// Reads the frames that the old primary had sent, because this node was elected. Clients of the old
    /// primary may know of these writes.
    async fn take_what_has_arrived(&mut self, intake: &mut Intake<'_>) {
        let until = Instant::now() + Duration::from_millis(ARRIVED_MS_MAX);
        while Instant::now() < until {
            let next = timeout(Duration::from_millis(ARRIVED_MS), self.frame()).await;
            let Ok(Ok((kind, end))) = next else { return };
            let bytes = self.input.split_to(end).freeze();
            let frame = Frame::decode(kind, &bytes[HEADER_BYTES..]);
            if let Some(frame @ Frame::Records { .. }) = frame
                && let Err(error) = intake.take(&frame)
            {
                return tracing::warn!(%error, "the end of what the old primary sent could not be taken in");
            }
        }
    }

    /// Updates the generation of the primary up to which everything is on disk.
    fn note_durable(&mut self) {
        let durable = self.store.durable();
        while let Some((generation, _)) = self.unsynced.front().filter(|(_, local)| *local <= durable) {
            self.durable = *generation;
            self.unsynced.pop_front();
        }
    }

    /// Sends an acknowledgement. Until all ranges are complete (`whole`), nothing counts as being on disk,
    /// because a crash would empty the others.
    async fn acknowledge(&mut self, whole: bool) -> Result<(), ConnectionError> {
        let applied = self.unacknowledged.take().map_or(0, |(generation, _)| generation);
        // Only the newest primary that this node knows may count this copy.
        if let (Some(bus), Some((primary, term))) = (&self.node.bus, self.primary)
            && !bus.read(|engine| engine.follows(primary, term))
        {
            return Err(ConnectionError::Stranger);
        }
        self.note_durable();
        let applied = applied.max(self.unsynced.back().map_or(self.durable, |(generation, _)| *generation));
        let mut frame = Vec::new();
        let durable = if whole { self.durable } else { 0 };
        Ack { applied, durable, offset: self.store.ends().iter().sum() }.encode(&mut frame);
        if !self.write_failed {
            let written = timeout(self.repl_timeout, self.stream.write_all(&frame)).await;
            self.write_failed = written.map_err(|_| ConnectionError::Silent)?.is_err();
        }
        Ok(())
    }
}
