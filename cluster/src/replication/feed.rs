//! The primary's side of a replication link. Sends the data the replica is missing, then streams new writes.

use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;

use bytes::BytesMut;
use persistence::{Backlog, LogFollower, LogHistory, Offsets, Store};
use rustidocs_runtime::net::{ReadHalf, TcpStream, WriteHalf};
use rustidocs_runtime::task::yield_now;
use rustidocs_runtime::time::{Duration, Instant, timeout};
use shared::limits::RANGES;
use shared::slot::Slot;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc;

use super::catch_up::{self, ScanBudget};
use super::digests::DigestSender;
use super::entries;
use super::frame::{self, HEADER_BYTES, PrimaryFrame, RANGE_DIGESTS_BYTES_MAX, RangeDigests, SyncMode};
use crate::command::CommandError;
use crate::node::Node;
use crate::node::replicas::{Ack, FeedGuard};
use crate::node::stats::Counter;
use crate::topology::CopyId;
use crate::topology::nodes_conf::extensions;

/// Idle time before the primary requests a heartbeat from a replica, in milliseconds.
const IDLE_MS: u64 = 1_000;

/// How long replies wait for a replica whose socket buffer is full, in milliseconds. After that, replies no
/// longer wait for the replica until the pending data has been sent.
const SLOW_MS: u64 = 50;

/// Approximate number of bytes buffered per write.
const WRITE_BYTES: usize = 256 * 1024;

/// The reason a link closed.
#[derive(Debug, thiserror::Error)]
pub enum FeedError {
    /// A socket error.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// A log error.
    #[error("{0}")]
    Store(#[from] persistence::Error),
    /// Linked renames could not be materialized.
    #[error("{0}")]
    Links(#[from] CommandError),
    /// The replica violated the protocol.
    #[error("the replica sent an unexpected message")]
    Protocol,
    /// The replica has not read or sent any data within `repl-timeout`.
    #[error("no response within repl-timeout")]
    Silent,
    /// The replica has opened a newer link.
    #[error("the replica reconnected")]
    Replaced,
    /// This node is no longer a primary.
    #[error("this node is no longer a primary")]
    Ended,
}

/// The state a replica reports in the handshake.
#[derive(Debug, Clone)]
pub struct ReplicaState {
    /// The replica's listening port.
    pub port: u16,
    /// The ID that identifies the replica within its shard. Only set in cluster mode.
    pub copy: Option<CopyId>,
    /// The replica's log history.
    pub history: LogHistory,
    /// Log end offset for each range.
    pub ends: Offsets,
}

/// Serves a replica until it disconnects or this node stops being a primary.
///
/// # Errors
///
/// Returns [`FeedError::Ended`] if this node can no longer serve replicas. Returns a different [`FeedError`]
/// if the replica times out, reconnects or violates the protocol, or if the connection or store fails.
pub async fn serve(
    node: &Arc<Node>,
    stream: &mut TcpStream,
    peer: SocketAddr,
    replica: ReplicaState,
) -> Result<(), FeedError> {
    let Some(store) = node.log.store() else { return Err(FeedError::Ended) };
    let feeds = &node.replication.feeds;
    let mut ended = feeds.watch_closed();
    let listed = feeds.add(SocketAddr::new(peer.ip(), replica.port), replica.copy);
    if !node.replication.can_feed_replicas() {
        return Err(FeedError::Ended);
    }
    // Replicas never see linked renames, so the feed must start after them. After a crash, this node
    // must not have to log other records at offsets that the replica already has.
    let _suspension = node.log.materialize_links(&node.keyspace)?;
    if node.log.has_links() {
        store.wait_durable(store.generation()).await?;
    }
    let repl_timeout = Duration::from_secs(node.config().repl_timeout_s.max(1));
    let (reader, writer) = stream.split();
    let (digest_sender, digest_receiver) = mpsc::channel(RANGES);
    let sending = async {
        let mut feed = Feed::new(node, store, writer, repl_timeout, &listed, digest_receiver);
        feed.send_plan(&replica).await?;
        feed.full_sync().await?;
        listed.mark_online();
        tracing::info!(replica = %peer, "replica sync completed");
        feed.stream_writes().await
    };
    tokio::select! {
        biased;
        _ = ended.changed() => Err(FeedError::Ended),
        result = read_acks(reader, &listed, &digest_sender, repl_timeout) => result,
        result = sending => result,
    }
}

/// Reads the replica's initial digests and its acknowledgments.
async fn read_acks(
    mut reader: ReadHalf<'_>,
    listed: &FeedGuard<'_>,
    digest_sender: &mpsc::Sender<RangeDigests>,
    repl_timeout: Duration,
) -> Result<(), FeedError> {
    let mut input = BytesMut::new();
    loop {
        while let Some((kind, end)) =
            frame::peek(&input, RANGE_DIGESTS_BYTES_MAX).map_err(|_| FeedError::Protocol)?
        {
            let bytes = input.split_to(end);
            match Ack::decode(kind, &bytes[HEADER_BYTES..]) {
                Some(_) if listed.is_replaced() => return Err(FeedError::Replaced),
                Some(ack) => listed.record_ack(ack),
                None => {
                    let digests =
                        RangeDigests::decode(kind, &bytes[HEADER_BYTES..]).ok_or(FeedError::Protocol)?;
                    // The channel has room for one message per range.
                    digest_sender.try_send(digests).map_err(|_| FeedError::Protocol)?;
                }
            }
        }
        let read =
            timeout(repl_timeout, reader.read_buf(&mut input)).await.map_err(|_| FeedError::Silent)??;
        if read == 0 {
            return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
        }
    }
}

struct Feed<'f> {
    node: &'f Arc<Node>,
    store: &'f Store,
    listed: &'f FeedGuard<'f>,
    writer: WriteHalf<'f>,
    repl_timeout: Duration,
    follower: LogFollower,
    /// Next offset to send for each range.
    next: Offsets,
    /// Whether the replica is already receiving each range's records.
    active: [bool; RANGES],
    /// Range digests received from the replica.
    digest_receiver: mpsc::Receiver<RangeDigests>,
    /// Sends digests to the replica.
    digest_sender: DigestSender,
    /// Version of the most recent change to the shard's slots that was sent to the replica.
    sent_shard: u64,
    /// Number of ack requests sent to the replica.
    asked: u64,
    /// Frames not yet written to the socket.
    output: Vec<u8>,
    /// True if the replica's socket stalled and it has not caught up yet.
    slow: bool,
}

impl<'f> Feed<'f> {
    fn new(
        node: &'f Arc<Node>,
        store: &'f Store,
        writer: WriteHalf<'f>,
        repl_timeout: Duration,
        listed: &'f FeedGuard<'f>,
        digest_receiver: mpsc::Receiver<RangeDigests>,
    ) -> Feed<'f> {
        let follower = store.follow();
        let next = *follower.start_offsets();
        Feed {
            node,
            store,
            listed,
            writer,
            repl_timeout,
            follower,
            next,
            active: [false; RANGES],
            digest_receiver,
            digest_sender: DigestSender::new(),
            sent_shard: 0,
            asked: 0,
            output: Vec::new(),
            slow: false,
        }
    }

    async fn write(&mut self) -> Result<(), FeedError> {
        let mut writing = pin!(self.writer.write_all(&self.output));
        let written = match timeout(Duration::from_millis(SLOW_MS), &mut writing).await {
            Err(_) => {
                self.slow = true;
                self.listed.mark_slow();
                timeout(self.repl_timeout, writing).await
            }
            written => written,
        };
        self.node.stats.increment(Counter::ReplicationOutputBytes, self.output.len() as u64);
        self.output.clear();
        self.output.shrink_to(4 * WRITE_BYTES);
        Ok(written.map_err(|_| FeedError::Silent)??)
    }

    /// Requests a heartbeat from a replica that is still catching up.
    fn request_heartbeat(&mut self) {
        PrimaryFrame::Generation { generation: 0, wanted: 0 }.encode(&mut self.output);
    }

    /// Sends the per-range sync plan and the parts of the log the replica is missing.
    async fn send_plan(&mut self, replica: &ReplicaState) -> Result<(), FeedError> {
        let (history, ends) = (self.store.history(), *self.follower.start_offsets());
        let agreed = history.common_prefix(&ends, &replica.history, &replica.ends);
        let linked_until = self.node.log.linked_until();
        let mut backlog = Backlog::default();
        let mut modes = [SyncMode::Full; RANGES];
        for range in 0..RANGES {
            // A replica with no data for the range is consistent with any log.
            let from =
                if replica.ends[range] == 0 { 0 } else { agreed.map_or(u64::MAX, |agreed| agreed[range]) };
            if from != replica.ends[range] || from > ends[range] || from < linked_until[range] {
                continue;
            }
            if from < ends[range] {
                let Some(piece) = self.store.read_log(range, from, ends[range])? else { continue };
                backlog.add(range, from, piece)?;
            }
            modes[range] = SyncMode::Partial;
        }
        self.active = modes.map(|mode| mode == SyncMode::Partial);
        self.node.stats.increment(
            if self.active.contains(&false) { Counter::FullSyncs } else { Counter::PartialSyncs },
            1,
        );
        tracing::info!(
            full = modes.iter().filter(|mode| **mode == SyncMode::Full).count(),
            "a replica requested a sync"
        );
        PrimaryFrame::Plan { history: history.encode().as_bytes(), ends, modes }.encode(&mut self.output);
        self.queue_shard_update();
        self.write().await?;
        let mut records = Vec::new();
        while let Some(range) = backlog.read(&mut records, WRITE_BYTES)? {
            PrimaryFrame::Records { range, bytes: &records }.encode(&mut self.output);
            if self.output.len() >= WRITE_BYTES {
                self.request_heartbeat();
                self.write().await?;
            }
        }
        self.write().await
    }

    /// Sends the ranges that need a full sync, one slot at a time, interleaved with new writes.
    async fn full_sync(&mut self) -> Result<(), FeedError> {
        for range in 0..RANGES {
            if self.active[range] {
                continue;
            }
            let theirs = self.replica_digests(range).await?;
            // The range's entries include everything written so far.
            self.queue_records()?;
            self.active[range] = true;
            PrimaryFrame::Begin { range, start: self.next[range] }.encode(&mut self.output);
            let mut budget = ScanBudget::default();
            for slot in Slot::in_range(range) {
                let (keyspace, store) = (&self.node.keyspace, self.store);
                match catch_up::end_offset_if_digest_matches(
                    keyspace,
                    store,
                    slot,
                    theirs.for_slot(slot),
                    &mut budget,
                ) {
                    Some(cut) => PrimaryFrame::Same { slot, cut }.encode(&mut self.output),
                    None => self.queue_slot_entries(slot).await?,
                }
                let rests = budget.should_yield();
                if rests || self.output.len() >= WRITE_BYTES {
                    self.queue_records()?;
                    self.request_heartbeat();
                    self.write().await?;
                }
                if rests {
                    yield_now().await;
                }
            }
            PrimaryFrame::End { range }.encode(&mut self.output);
            self.queue_records()?;
            self.write().await?;
        }
        Ok(())
    }

    /// Waits for the replica to send its digests for a range. In the meantime, continues to stream writes for
    /// the ranges that are already active.
    async fn replica_digests(&mut self, range: usize) -> Result<RangeDigests, FeedError> {
        let until = Instant::now() + self.repl_timeout;
        loop {
            let (digest_receiver, follower) = (&mut self.digest_receiver, &self.follower);
            let more = async {
                tokio::select! {
                    biased;
                    digests = digest_receiver.recv() => Ok(digests),
                    written = follower.wait_for_runs() => written.map(|()| None),
                }
            };
            let left = until.saturating_duration_since(Instant::now());
            match timeout(left, more).await.map_err(|_| FeedError::Silent)?? {
                Some(digests) if digests.range == range => return Ok(digests),
                Some(_) => return Err(FeedError::Protocol),
                None => {
                    self.queue_records()?;
                    self.write().await?;
                }
            }
        }
    }

    /// Queues a slot's entries.
    async fn queue_slot_entries(&mut self, slot: Slot) -> io::Result<()> {
        let (cut, entries) = entries::dump_slot(&self.node.keyspace, self.store, slot, true).await?;
        for entries in entries::chunks(&entries, WRITE_BYTES) {
            PrimaryFrame::Slot { slot, cut, entries }.encode(&mut self.output);
        }
        Ok(())
    }

    /// Queues the shard's slots if they have changed.
    fn queue_shard_update(&mut self) {
        let change = self.node.replication.feeds.shard_version();
        if self.sent_shard == change {
            return;
        }
        self.sent_shard = change;
        let shard = self.node.bus.as_ref().and_then(|bus| bus.read(|engine| engine.shard_slots()));
        if let Some(shard) = shard {
            PrimaryFrame::Shard {
                config_epoch: shard.config_epoch.0,
                slots: &shard.slots.to_wire(),
                transfers: extensions::render_transfers(&shard.transfers, &shard.moves).as_bytes(),
            }
            .encode(&mut self.output);
        }
    }

    /// Queues new records for the replica's active ranges. Returns the latest generation whose records have
    /// all been queued.
    fn queue_records(&mut self) -> Result<u64, FeedError> {
        let batch = self.follower.take()?;
        for run in &batch.runs {
            self.next[run.range] = run.start + run.bytes.len() as u64;
            if self.active[run.range] {
                PrimaryFrame::Records { range: run.range, bytes: &run.bytes }.encode(&mut self.output);
            }
        }
        Ok(batch.generation.number())
    }

    /// Streams new writes.
    async fn stream_writes(&mut self) -> Result<(), FeedError> {
        let mut wanted = self.node.replication.feeds.watch_requested();
        loop {
            let generation = self.queue_records()?;
            // This must run after `take`, so that a change made before a generation was written is sent
            // before that generation.
            self.queue_shard_update();
            // This must run after `take`, so that the queued records are not newer than the data being
            // hashed.
            self.digest_sender.step(self.node, self.store, &self.next, &mut self.output);
            let wants = *wanted.borrow_and_update();
            PrimaryFrame::Generation { generation, wanted: wants }.encode(&mut self.output);
            let asks = self.node.replication.feeds.ack_requests();
            if std::mem::replace(&mut self.asked, asks) != asks {
                // The replica acks immediately when it receives the same generation twice.
                PrimaryFrame::Generation { generation, wanted: wants }.encode(&mut self.output);
            }
            self.write().await?;
            self.slow = self.slow && generation < self.store.written().number();
            if !self.slow {
                self.listed.mark_sent(generation);
            }
            // A requested generation that is still unwritten will be written immediately, then sent.
            let feeds = &self.node.replication.feeds;
            let (sent_shard, asked) = (self.sent_shard, self.asked);
            let is_handled = |wanted: &u64| {
                (*wanted <= wants || *wanted > generation)
                    && feeds.shard_version() == sent_shard
                    && feeds.ack_requests() == asked
            };
            let more = async {
                tokio::select! {
                    biased;
                    written = self.follower.wait_for_runs() => written,
                    _ = wanted.wait_for(|wanted| !is_handled(wanted)) => Ok(()),
                }
            };
            // Nothing was written. Resend the generation so the replica replies with a heartbeat.
            let idle = self.digest_sender.idle_time().min(Duration::from_millis(IDLE_MS));
            timeout(idle, more).await.unwrap_or(Ok(()))?;
        }
    }
}
