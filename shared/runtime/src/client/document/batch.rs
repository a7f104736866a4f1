//! Batches the edits of all documents on a shard into one write and one pass over the replies.
//!
//! A batch is a single attempt. Any entry that does not succeed is returned to its caller, which retries it
//! individually, so a redirect or an error for one document does not affect the others.

use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::barrier::ShardPublisher;
use super::log_id::LogId;
use super::publisher::{EDIT_COMMANDS, Publishers, log_id, write_edit};
use super::segment::UnsavedEdit;
use crate::client::connection::LinkRequest;
use crate::nonblocking::after_ready_tasks;
use crate::time::{Duration, Instant, sleep_until};
use crate::{SIMULATED, task};
use shared::limits::BARRIER_INTERVAL_MS;
use shared::resp::Value;

/// Minimum interval between batches, per open document. The first edit after a pause is never delayed. The
/// simulation has only a few documents, so each one counts for more.
const INTERVAL_PER_DOCUMENT: Duration = Duration::from_micros(if SIMULATED { 3_000 } else { 50 });

/// Upper limit for that interval.
const INTERVAL_MAX: Duration = Duration::from_millis(10);

/// Number of batch intervals in a barrier interval, once that exceeds [`BARRIER_INTERVAL_MS`].
const BATCHES_PER_BARRIER: u32 = 4;

/// The resolution of tokio's timers. Shorter delays are skipped.
const TIMER_RESOLUTION: Duration = Duration::from_millis(1);

/// A shard's next batch. Its size is bounded by the limits on unsaved edits and pending awareness updates.
#[derive(Debug, Default)]
pub(super) struct Batch {
    entries: Mutex<Vec<BatchEntry>>,
    /// When the last batch was sent. Locked until a batch is queued on its link, to keep batches in order.
    sent_at: tokio::sync::Mutex<Option<Instant>>,
}

#[derive(Debug)]
pub(super) enum BatchEntry {
    /// An edit. The caller receives its log position, or the edit itself on failure.
    Edit(UnsavedEdit, oneshot::Sender<Result<LogId, Box<UnsavedEdit>>>),
    /// An encoded command. The sender is dropped on failure.
    Command(Bytes, oneshot::Sender<()>),
}

/// Counts the documents that a client has open.
#[derive(Debug, Default)]
pub(super) struct OpenDocuments(Arc<()>);

/// Counts as one open document until dropped.
#[derive(Debug)]
pub(super) struct OpenGuard {
    _count: Arc<()>,
}

impl OpenDocuments {
    pub(super) fn guard(&self) -> OpenGuard {
        OpenGuard { _count: Arc::clone(&self.0) }
    }

    /// Returns the minimum interval between a shard's barriers. Each barrier costs an fsync on every copy, so
    /// a busy client lets several batches share one.
    pub(super) fn barrier_interval(&self) -> Duration {
        (BATCHES_PER_BARRIER * self.batch_interval()).max(Duration::from_millis(BARRIER_INTERVAL_MS))
    }

    fn batch_interval(&self) -> Duration {
        let count = u32::try_from(Arc::strong_count(&self.0) - 1).unwrap_or(u32::MAX);
        (INTERVAL_PER_DOCUMENT * count).min(INTERVAL_MAX)
    }
}

impl ShardPublisher {
    /// Adds an entry to the next batch. The first entry starts the task that sends it.
    pub(super) fn add_to_batch(self: Arc<Self>, entry: BatchEntry, publishers: &Arc<Publishers>) {
        let mut entries = self.batch.entries.lock();
        entries.push(entry);
        let is_first = entries.len() == 1;
        drop(entries);
        if is_first {
            task::spawn(self.send_batch(Arc::clone(publishers)));
        }
    }

    async fn send_batch(self: Arc<Self>, publishers: Arc<Publishers>) {
        let core = &publishers.core;
        let deadline = Instant::now() + core.config.call_deadline;
        let mut sent_at = self.batch.sent_at.lock().await;
        match sent_at.map(|at| at + publishers.open_documents.batch_interval()) {
            Some(due) if due >= Instant::now() + TIMER_RESOLUTION => sleep_until(due).await,
            _ => after_ready_tasks().await,
        }

        // On a primary that evicts keys, any write could evict another document.
        let is_safe = core.capabilities.check(core).await.is_ok();
        *sent_at = Some(Instant::now());
        let mut entries = std::mem::take(&mut *self.batch.entries.lock());
        entries.retain(|entry| !entry.is_canceled());

        let (lane, in_flight) = self.begin_edit();
        let mut reply = None;
        if is_safe && !entries.is_empty() {
            let request = encode(&entries, core.config.reply_deadline);
            reply = core.nodes.link(&self.primary, lane).send_in_turn(request, deadline, sent_at).await.ok();
        }

        let (connection, values) = reply.map(|reply| (reply.connection, reply.values)).unwrap_or_default();
        let mut values = values.iter();
        for entry in entries {
            let last = values.nth(entry.commands() - 1);
            match entry {
                BatchEntry::Edit(edit, caller) => match last.and_then(Value::elements).map(log_id) {
                    Some(Ok(id)) => {
                        in_flight.mark_published(connection, edit, &publishers);
                        let _ = caller.send(Ok(id));
                    }
                    #[cfg(feature = "sim")]
                    _ if crate::sim::trigger_bug("failed-batch-not-retried") => {
                        let _ = caller.send(Ok(LogId::START));
                    }
                    _ => {
                        let _ = caller.send(Err(Box::new(edit)));
                    }
                },
                BatchEntry::Command(_, caller) => {
                    if last.is_some_and(|value| value.as_error().is_none()) {
                        let _ = caller.send(());
                    }
                }
            }
        }
    }
}

impl BatchEntry {
    fn is_canceled(&self) -> bool {
        match self {
            BatchEntry::Edit(_, caller) => caller.is_closed(),
            BatchEntry::Command(_, caller) => caller.is_closed(),
        }
    }

    fn commands(&self) -> usize {
        if matches!(self, BatchEntry::Edit(..)) { EDIT_COMMANDS } else { 1 }
    }
}

fn encode(entries: &[BatchEntry], timeout: Duration) -> LinkRequest {
    const KEYSTROKE_BYTES: usize = 256;
    let mut bytes = BytesMut::with_capacity(entries.len() * KEYSTROKE_BYTES);
    for entry in entries {
        match entry {
            BatchEntry::Edit(edit, _) => write_edit(&mut bytes, edit),
            BatchEntry::Command(command, _) => bytes.extend_from_slice(command),
        }
    }
    let replies = entries.iter().map(BatchEntry::commands).sum();
    LinkRequest { bytes: bytes.freeze(), replies, timeout, only_on: None }
}
