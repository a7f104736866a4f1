//! The source's side of a slot migration. It sends the data of the slots, then new writes, and hands the
//! slots over.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::BytesMut;
use persistence::{Follower, Store};
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::time::{Duration, Instant, timeout_at};
use shared::epoch::Epoch;
use shared::limits::SLOTS;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::frame::{ANSWER_BYTES_MAX, Answer, Frame, VERSION};
use super::{named, wait_saved};
use crate::bus::Bus;
use crate::keyspace::globals;
use crate::node::Node;
use crate::node::migration_job::{Job, State};
use crate::replication::greeting::{self, GreetingError};
use crate::replication::{entries, frame};
use crate::topology::transfer::describe_slots;

/// Longest time for connecting to the target and getting its answer, milliseconds.
const CONNECT_MS: u64 = 5_000;

/// Longest time for the handover, milliseconds. After that, the source asks the target's shard for the
/// outcome.
const HANDOVER_MS: u64 = 5_000;

/// Number of bytes that are gathered for one write, about.
const WRITE_BYTES: usize = 256 * 1024;

/// The handover begins when fewer bytes than this were written while the target took in the earlier data.
const CAUGHT_UP_BYTES: usize = 128 * 1024;

/// The cut of a slot whose entries were not sent. No effect on it is sent.
const NOT_SENT: u64 = u64::MAX;

/// The reason why a migration ended.
#[derive(Debug, thiserror::Error)]
enum ExportError {
    #[error("{0}")]
    Io(#[from] io::Error),
    #[error("{0}")]
    Store(#[from] persistence::Error),
    #[error("the target {0}")]
    Greeting(#[from] GreetingError),
    #[error("the target answered: {0}")]
    Refused(String),
    #[error("the target sent what is no answer")]
    Protocol,
    #[error("the target did not answer in time")]
    Silent,
    #[error("{0}")]
    NotNow(String),
    #[error("cancelled")]
    Cancelled,
}

/// Runs a migration to its end.
pub(super) async fn run(node: &Arc<Node>, bus: &Arc<Bus>, job: &Arc<Job>) {
    let target = named(bus, job.target);
    tracing::info!(transfer = %job.id, %target, slots = job.slots.len(), "slots are to move");
    let began = Instant::now();
    let prepared = tokio::select! {
        biased;
        () = job.until_cancelled() => Err(ExportError::Cancelled),
        prepared = prepare(node, bus, job) => prepared,
    };
    let mut export = match prepared {
        Ok(export) => export,
        Err(ExportError::Cancelled) => return job.ends(State::Cancelled, String::new()),
        Err(error) => {
            tracing::warn!(transfer = %job.id, %target, %error, "the slots stay");
            return job.ends(State::Failed, error.to_string());
        }
    };
    job.enters(State::HandingOver);
    let paused = Instant::now();
    match export.give(bus).await {
        Ok(()) => {}
        Err(error) => {
            tracing::warn!(transfer = %job.id, %target, %error, "the hand-over was not confirmed");
            job.ends(State::HandingOver, error.to_string());
            // The closed connection shows the target that nothing more will come.
            drop(export);
            until_settled(node, bus, job).await;
        }
    }
    let mine = bus.read(|engine| job.slots.iter().any(|slot| engine.topology().me().slots().contains(slot)));
    if mine {
        return job.ends(State::Failed, "the target never took the slots: they stay".to_owned());
    }
    let (took_ms, paused_ms) = (began.elapsed().as_millis(), paused.elapsed().as_millis());
    tracing::info!(transfer = %job.id, %target, took_ms, paused_ms, "the slots have moved");
    job.enters(State::Success);
}

/// Waits until the owner of the given slots is known.
async fn until_settled(node: &Node, bus: &Bus, job: &Job) {
    let mut changes = node.view.changes();
    let unsaved = bus.order(|engine, _, _| engine.left_alone(job.id));
    if let Err(why) = unsaved {
        tracing::error!(why, "cannot write nodes.conf");
    }
    while bus.read(|engine| engine.topology().transfers.contains_key(&job.id))
        && changes.changed().await.is_ok()
    {}
}

/// Sends the data, until the target lacks so little that the handover can begin.
async fn prepare<'e>(node: &'e Arc<Node>, bus: &Bus, job: &'e Job) -> Result<Export<'e>, ExportError> {
    let not_now = |error: crate::engine::admin::Refused| ExportError::NotNow(error.to_string());
    let Some(store) = node.log.store() else {
        return Err(ExportError::NotNow("slots move by the log: appendonly must be yes".into()));
    };
    job.enters(State::Connecting);
    let address = bus.read(|engine| engine.may_give(&job.slots, job.target)).map_err(not_now)?;
    let deadline = Instant::now() + Duration::from_millis(CONNECT_MS);
    let encrypted = node.config().tls.cluster;
    let (host, port) = (address.host(), address.over(encrypted).port);
    let tls = node.tls.for_nodes(encrypted)?;
    let connecting = TcpStream::connect_with(&host, port, tls.as_ref());
    let stream = timeout_at(deadline, connecting).await.map_err(|_| ExportError::Silent)??;
    let repl_timeout = Duration::from_secs(node.config().repl_timeout_s.max(1));
    let promotions = node.replication.promotions();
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
    export.greet(bus, deadline).await?;
    job.enters(State::Snapshotting);
    export.snapshot().await?;
    job.enters(State::Streaming);
    export.catch_up().await?;
    Ok(export)
}

struct Export<'e> {
    node: &'e Arc<Node>,
    store: &'e Store,
    job: &'e Job,
    stream: TcpStream,
    input: BytesMut,
    repl_timeout: Duration,
    /// Number of promotions of this node when the import began.
    promotions: u64,
    follower: Follower,
    /// Offset for each slot from which its effects must be sent.
    cuts: Vec<u64>,
    /// Frames that are not written to the socket yet.
    output: Vec<u8>,
}

impl Export<'_> {
    /// Offers the slots to the target.
    async fn greet(&mut self, bus: &Bus, deadline: Instant) -> Result<(), ExportError> {
        let (version, id, me) = (VERSION.to_string(), self.job.id.to_string(), bus.my_id().to_string());
        let slots = describe_slots(&self.job.slots, ",");
        let words = ["SLOTSYNC", &version, &id, &me, &slots].map(str::as_bytes);
        let greeted = greeting::greet(self.node, &mut self.stream, &mut self.input, &words);
        timeout_at(deadline, greeted).await.map_err(|_| ExportError::Silent)??;
        Ok(())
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
            return Err(ExportError::NotNow("this node is no primary any more".into()));
        }
        let deadline = Instant::now() + self.repl_timeout;
        let written = timeout_at(deadline, self.stream.write_all(&self.output)).await;
        self.output.clear();
        self.output.shrink_to(4 * WRITE_BYTES);
        Ok(written.map_err(|_| ExportError::Silent)??)
    }

    async fn answer(&mut self, deadline: Instant) -> Result<Answer, ExportError> {
        loop {
            let first = frame::first(&self.input, ANSWER_BYTES_MAX).map_err(|_| ExportError::Protocol)?;
            if let Some((kind, end)) = first {
                let bytes = self.input.split_to(end);
                let answer = Answer::decode(kind, &bytes[frame::HEADER_BYTES..]);
                return match answer.ok_or(ExportError::Protocol)? {
                    Answer::Refused { why } => Err(ExportError::Refused(why)),
                    answer => Ok(answer),
                };
            }
            self.read(deadline).await?;
        }
    }

    /// Asks the target to confirm everything until here.
    async fn sync(&mut self, durable: bool, deadline: Instant) -> Result<(), ExportError> {
        Frame::Sync { durable }.encode(&mut self.output);
        self.write().await?;
        match self.answer(deadline).await? {
            Answer::Ack => {
                self.job.acked();
                Ok(())
            }
            _ => Err(ExportError::Protocol),
        }
    }

    /// Sends the entries of the slots, and new writes in between.
    async fn snapshot(&mut self) -> Result<(), ExportError> {
        for slot in self.job.slots.iter() {
            let (cut, entries) = entries::of_slot(&self.node.keyspace, self.store, slot, false);
            self.cuts[slot.index()] = cut;
            let mut first = true;
            for entries in entries::pieces(&entries, WRITE_BYTES) {
                Frame::Slot { slot, first, entries }.encode(&mut self.output);
                first = false;
                if self.output.len() >= WRITE_BYTES {
                    self.take()?;
                    self.write().await?;
                }
            }
            self.job.slots_done.fetch_add(1, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Sends new writes until the target lacks little, and has everything before that on its disks. This
    /// makes the handover short.
    async fn catch_up(&mut self) -> Result<(), ExportError> {
        let mut durable = false;
        loop {
            let bytes = self.take()?;
            if durable && bytes < CAUGHT_UP_BYTES {
                return Ok(());
            }
            durable = bytes < CAUGHT_UP_BYTES;
            self.sync(durable, Instant::now() + self.repl_timeout).await?;
        }
    }

    /// Adds the new writes to slots whose entries were sent. Returns their length, bytes.
    fn take(&mut self) -> Result<usize, ExportError> {
        let before = self.output.len();
        let (cuts, output) = (&self.cuts, &mut self.output);
        for run in self.follower.take()?.runs {
            run.each(|slot, position, effect| {
                if position >= cuts[slot.index()] && !globals::is_effect(effect) {
                    Frame::Effect { slot, effect }.encode(output);
                }
            })?;
        }
        let bytes = self.output.len() - before;
        self.job.remaining_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
        Ok(bytes)
    }

    /// Hands the slots over. From this order on, their owner is not known until the target has answered.
    async fn give(&mut self, bus: &Bus) -> Result<(), ExportError> {
        let job = self.job;
        let order = bus.order(|engine, _, _| engine.give(job.id, job.slots.clone(), job.target));
        let epoch: Epoch = order
            .map_err(ExportError::NotNow)?
            .map_err(|refused| ExportError::NotNow(refused.to_string()))?;
        let deadline = Instant::now() + Duration::from_millis(HANDOVER_MS);
        // A command that checked the owner before may still be running under a lock.
        for slot in job.slots.iter() {
            drop(self.node.keyspace.lock(slot.partition()));
        }
        let saved = wait_saved(self.node, Duration::from_millis(HANDOVER_MS));
        let node = Arc::clone(self.node);
        let sent = async {
            let store = node.log.store().ok_or(ExportError::Protocol)?;
            store.wait_written(store.generation()).await?;
            self.take()?;
            #[cfg(feature = "sim")]
            if !self.output.is_empty() && rustidocs_runtime::sim::strikes("hand-over-loses-a-write") {
                self.output.clear();
            }
            self.sync(true, deadline).await
        };
        let (saved, sent) = tokio::join!(saved, sent);
        sent?;
        saved.map_err(ExportError::NotNow)?;
        Frame::Take { epoch }.encode(&mut self.output);
        self.write().await?;
        match self.answer(deadline).await? {
            Answer::Taken { epoch } => {
                bus.order(|engine, _, _| engine.given(job.id, job.target, epoch)).map_err(ExportError::NotNow)
            }
            _ => Err(ExportError::Protocol),
        }
    }
}
