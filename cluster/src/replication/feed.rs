//! The primary's side of a replication link. It sends the data that the replica lacks, then all new writes.

use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;

use bytes::BytesMut;
use persistence::{Backlog, Follower, History, Offsets, Store};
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
use super::frame::{self, Frame, HEADER_BYTES, RANGE_DIGESTS_BYTES_MAX, RangeDigests, SyncMode};
use crate::node::Node;
use crate::node::replicas::{Ack, Listed};
use crate::node::stats::Counter;
use crate::topology::CopyId;
use crate::topology::nodes_conf::extensions;

/// Time without writes after which the primary asks a replica for a sign of life, milliseconds.
const IDLE_MS: u64 = 1_000;

/// Longest time that replies wait for a replica whose socket takes nothing, milliseconds. After that, replies
/// do not wait for it until it has been sent everything again.
const SLOW_MS: u64 = 50;

/// Number of bytes that are gathered for one write, about.
const WRITE_BYTES: usize = 256 * 1024;

/// The reason why a link ended.
#[derive(Debug, thiserror::Error)]
pub enum FeedError {
    /// An error of the socket.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// An error of the log.
    #[error("{0}")]
    Store(#[from] persistence::Error),
    /// The replica sent something that is not allowed.
    #[error("it sent something that is no acknowledgement, nor what it was asked for")]
    Protocol,
    /// The replica took or sent nothing for `repl-timeout`.
    #[error("no sign of life for repl-timeout")]
    Silent,
    /// The replica has opened a newer link.
    #[error("it has linked anew")]
    Replaced,
    /// This node is not a primary any more.
    #[error("this node is no primary any more")]
    Ended,
}

/// The state of a replica, as it reports it at the beginning.
#[derive(Debug, Clone)]
pub struct ReplicaState {
    /// The port that it listens on.
    pub port: u16,
    /// The replica as a copy of its shard, in cluster mode.
    pub copy: Option<CopyId>,
    /// The history of its log.
    pub history: History,
    /// End of the log of each range.
    pub ends: Offsets,
}

/// Serves a replica until it is gone or this node is not a primary any more.
///
/// # Errors
///
/// [`FeedError::Ended`] if this node may not feed replicas any more. Another [`FeedError`] if the replica is
/// silent, connects again or breaks the protocol, or if the connection or the store fails.
pub async fn serve(
    node: &Arc<Node>,
    stream: &mut TcpStream,
    peer: SocketAddr,
    replica: ReplicaState,
) -> Result<(), FeedError> {
    let Some(store) = node.log.store() else { return Err(FeedError::Ended) };
    let feeds = &node.replication.feeds;
    let mut ended = feeds.ended();
    let listed = feeds.add(SocketAddr::new(peer.ip(), replica.port), replica.copy);
    if !node.replication.may_feed() {
        return Err(FeedError::Ended);
    }
    let repl_timeout = Duration::from_secs(node.config().repl_timeout_s.max(1));
    let (reader, writer) = stream.split();
    let (tells, told) = mpsc::channel(RANGES);
    let sending = async {
        let mut feed = Feed::new(node, store, writer, repl_timeout, &listed, told);
        feed.plan(&replica).await?;
        feed.full_sync().await?;
        listed.online();
        tracing::info!(replica = %peer, "a replica is in sync");
        feed.follow().await
    };
    tokio::select! {
        biased;
        _ = ended.changed() => Err(FeedError::Ended),
        result = hear(reader, &listed, &tells, repl_timeout) => result,
        result = sending => result,
    }
}

/// Reads the replica's acknowledgements, and at first the digests of its data.
async fn hear(
    mut reader: ReadHalf<'_>,
    listed: &Listed<'_>,
    tells: &mpsc::Sender<RangeDigests>,
    repl_timeout: Duration,
) -> Result<(), FeedError> {
    let mut input = BytesMut::new();
    loop {
        while let Some((kind, end)) =
            frame::first(&input, RANGE_DIGESTS_BYTES_MAX).map_err(|_| FeedError::Protocol)?
        {
            let bytes = input.split_to(end);
            match Ack::decode(kind, &bytes[HEADER_BYTES..]) {
                Some(_) if listed.is_replaced() => return Err(FeedError::Replaced),
                Some(ack) => listed.acked(ack),
                None => {
                    let digests =
                        RangeDigests::decode(kind, &bytes[HEADER_BYTES..]).ok_or(FeedError::Protocol)?;
                    // There is room for one message for each range.
                    tells.try_send(digests).map_err(|_| FeedError::Protocol)?;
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
    listed: &'f Listed<'f>,
    writer: WriteHalf<'f>,
    repl_timeout: Duration,
    follower: Follower,
    /// Offset in each range at which the next records to send begin.
    next: Offsets,
    /// True for each range whose records the replica takes already.
    active: [bool; RANGES],
    /// Digests that the replica has sent of its ranges.
    told: mpsc::Receiver<RangeDigests>,
    /// The digests that are sent to the replica.
    digest_sender: DigestSender,
    /// The number of the last change of the shard's slots that the replica was told.
    told_shard: u64,
    /// Number of requests for an acknowledgement that the replica has got.
    asked: u64,
    /// Frames that are not written to the socket yet.
    output: Vec<u8>,
    /// True if the replica's socket took nothing for a while, and the replica still lacks something.
    slow: bool,
}

impl<'f> Feed<'f> {
    fn new(
        node: &'f Arc<Node>,
        store: &'f Store,
        writer: WriteHalf<'f>,
        repl_timeout: Duration,
        listed: &'f Listed<'f>,
        told: mpsc::Receiver<RangeDigests>,
    ) -> Feed<'f> {
        let follower = store.follow();
        let next = *follower.starts();
        Feed {
            node,
            store,
            listed,
            writer,
            repl_timeout,
            follower,
            next,
            active: [false; RANGES],
            told,
            digest_sender: DigestSender::new(),
            told_shard: 0,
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
                self.listed.is_slow();
                timeout(self.repl_timeout, writing).await
            }
            written => written,
        };
        self.node.stats.count(Counter::ReplicationOutputBytes, self.output.len() as u64);
        self.output.clear();
        self.output.shrink_to(4 * WRITE_BYTES);
        Ok(written.map_err(|_| FeedError::Silent)??)
    }

    /// Asks the replica for a sign of life, although it lacks something.
    fn ask_life(&mut self) {
        Frame::Generation { generation: 0, wanted: 0 }.encode(&mut self.output);
    }

    /// Sends the plan, which says how each range is synced, and the pieces of the log that the replica lacks.
    async fn plan(&mut self, replica: &ReplicaState) -> Result<(), FeedError> {
        let (history, ends) = (self.store.history(), *self.follower.starts());
        let agreed = history.agreed(&ends, &replica.history, &replica.ends);
        let mut backlog = Backlog::default();
        let mut modes = [SyncMode::Full; RANGES];
        for range in 0..RANGES {
            // A replica without any byte of the range agrees with every log.
            let from =
                if replica.ends[range] == 0 { 0 } else { agreed.map_or(u64::MAX, |agreed| agreed[range]) };
            if from != replica.ends[range] || from > ends[range] {
                continue;
            }
            if from < ends[range] {
                let Some(piece) = self.store.read_log(range, from, ends[range])? else { continue };
                backlog.add(range, from, piece)?;
            }
            modes[range] = SyncMode::Partial;
        }
        self.active = modes.map(|mode| mode == SyncMode::Partial);
        self.node
            .stats
            .count(if self.active.contains(&false) { Counter::FullSyncs } else { Counter::PartialSyncs }, 1);
        tracing::info!(
            full = modes.iter().filter(|mode| **mode == SyncMode::Full).count(),
            "a replica asks for what it lacks"
        );
        Frame::Plan { history: history.encode().as_bytes(), ends, modes }.encode(&mut self.output);
        self.tell_shard();
        self.write().await?;
        let mut records = Vec::new();
        while let Some(range) = backlog.read(&mut records, WRITE_BYTES)? {
            Frame::Records { range, bytes: &records }.encode(&mut self.output);
            if self.output.len() >= WRITE_BYTES {
                self.ask_life();
                self.write().await?;
            }
        }
        self.write().await
    }

    /// Sends the ranges that need a full sync, one slot at a time. New writes are sent between the slots.
    async fn full_sync(&mut self) -> Result<(), FeedError> {
        for range in 0..RANGES {
            if self.active[range] {
                continue;
            }
            let theirs = self.replica_digests(range).await?;
            // Everything written until here is in the entries of the range.
            self.take()?;
            self.active[range] = true;
            Frame::Begin { range, start: self.next[range] }.encode(&mut self.output);
            let mut budget = ScanBudget::default();
            for slot in Slot::of_range(range) {
                let (keyspace, store) = (&self.node.keyspace, self.store);
                match catch_up::same(keyspace, store, slot, theirs.of(slot), &mut budget) {
                    Some(cut) => Frame::Same { slot, cut }.encode(&mut self.output),
                    None => self.dump(slot),
                }
                let rests = budget.is_spent();
                if rests || self.output.len() >= WRITE_BYTES {
                    self.take()?;
                    self.ask_life();
                    self.write().await?;
                }
                if rests {
                    yield_now().await;
                }
            }
            Frame::End { range }.encode(&mut self.output);
            self.take()?;
            self.write().await?;
        }
        Ok(())
    }

    /// Waits for the replica's digests of a range. Meanwhile the replica gets new writes of the ranges that
    /// it follows.
    async fn replica_digests(&mut self, range: usize) -> Result<RangeDigests, FeedError> {
        let until = Instant::now() + self.repl_timeout;
        loop {
            let (told, follower) = (&mut self.told, &self.follower);
            let more = async {
                tokio::select! {
                    biased;
                    digests = told.recv() => Ok(digests),
                    written = follower.written() => written.map(|()| None),
                }
            };
            let left = until.saturating_duration_since(Instant::now());
            match timeout(left, more).await.map_err(|_| FeedError::Silent)?? {
                Some(digests) if digests.range == range => return Ok(digests),
                Some(_) => return Err(FeedError::Protocol),
                None => {
                    self.take()?;
                    self.write().await?;
                }
            }
        }
    }

    /// Adds the entries of a slot.
    fn dump(&mut self, slot: Slot) {
        let (cut, entries) = entries::of_slot(&self.node.keyspace, self.store, slot, true);
        for entries in entries::pieces(&entries, WRITE_BYTES) {
            Frame::Slot { slot, cut, entries }.encode(&mut self.output);
        }
    }

    /// Adds the slots of the shard, if they have changed.
    fn tell_shard(&mut self) {
        let change = self.node.replication.feeds.shard_change();
        if self.told_shard == change {
            return;
        }
        self.told_shard = change;
        let told = self.node.bus.as_ref().and_then(|bus| bus.read(|engine| engine.shard_slots()));
        if let Some(told) = told {
            Frame::Shard {
                config_epoch: told.config_epoch.0,
                slots: &told.slots.to_wire(),
                transfers: extensions::transfers(&told.transfers, &told.moves).as_bytes(),
            }
            .encode(&mut self.output);
        }
    }

    /// Adds the new records of the ranges that the replica takes. Returns the generation up to which these
    /// are complete.
    fn take(&mut self) -> Result<u64, FeedError> {
        let batch = self.follower.take()?;
        for run in &batch.runs {
            self.next[run.range] = run.start + run.bytes.len() as u64;
            if self.active[run.range] {
                Frame::Records { range: run.range, bytes: &run.bytes }.encode(&mut self.output);
            }
        }
        Ok(batch.generation.number())
    }

    /// Sends all new writes.
    async fn follow(&mut self) -> Result<(), FeedError> {
        let mut wanted = self.node.replication.feeds.wanted();
        loop {
            let generation = self.take()?;
            // This comes after `take`. A change that came before a generation was written is sent before that
            // generation.
            self.tell_shard();
            // This comes after `take`, so the records that were taken end before the data that is digested
            // now.
            self.digest_sender.step(self.node, self.store, &self.next, &mut self.output);
            let wants = *wanted.borrow_and_update();
            Frame::Generation { generation, wanted: wants }.encode(&mut self.output);
            let asks = self.node.replication.feeds.asks();
            if std::mem::replace(&mut self.asked, asks) != asks {
                // The replica acknowledges at once when it gets a generation for the second time.
                Frame::Generation { generation, wanted: wants }.encode(&mut self.output);
            }
            self.write().await?;
            self.slow = self.slow && generation < self.store.written().number();
            if !self.slow {
                self.listed.sent(generation);
            }
            // A wanted generation that is not written yet will be written at once, and sent then.
            let feeds = &self.node.replication.feeds;
            let (told_shard, asked) = (self.told_shard, self.asked);
            let told = |wanted: &u64| {
                (*wanted <= wants || *wanted > generation)
                    && feeds.shard_change() == told_shard
                    && feeds.asks() == asked
            };
            let more = async {
                tokio::select! {
                    biased;
                    written = self.follower.written() => written,
                    _ = wanted.wait_for(|wanted| !told(wanted)) => Ok(()),
                }
            };
            // Nothing was written. The replica gets the generation again, and answers with a sign of life.
            let idle = self.digest_sender.idle().min(Duration::from_millis(IDLE_MS));
            timeout(idle, more).await.unwrap_or(Ok(()))?;
        }
    }
}
