//! Runs the API calls for each document in order of arrival. Consecutive writes are applied in batches.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use rustidocs_runtime::nonblocking::or_pending;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::{API_SESSIONS_MAX, API_WAITING_MAX};
use shared::names::DocumentId;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{mpsc, oneshot};

use super::call::{ApiTask, Body, CallOptions, ReadOp, WriteRequest};
use super::inbox::{self, InboxEntry};
use super::waiting::{CallResult, Caller, WaitingWrites};
use super::writer::{ApiWriter, BatchError};
use super::{ApiCall, CallResponse, Problem, bases, reads, revision};
use crate::replica::registry::{Registry, ReplicaHandle};
use crate::room::writes::{Batch, WriteTurn};
use crate::store::export::WorkbookState;

/// Idle timeout for the replica (measured from the last read) and for the scratch copy (measured from the
/// last write).
const IDLE_AFTER: Duration = Duration::from_secs(60);

/// Interval between timeout checks.
const TICK: Duration = Duration::from_secs(2);

/// Maximum consecutive attempts at a batch whose scratch copy turns out to be out of date.
const STALE_TRIES: usize = 4;

/// An item in a document's queue.
#[derive(Debug)]
pub(crate) enum Work {
    /// A call, and the channel for its result.
    Call(Box<ApiCall>, oneshot::Sender<CallResult>),
    /// One batch from the document's inbox.
    Inbox(oneshot::Sender<Result<(), Problem>>),
    /// A request for the workbook of the scratch copy, and its revision.
    Workbook(oneshot::Sender<Option<(u64, WorkbookState)>>),
}

/// The queue and the time of the last call for each document.
#[derive(Debug, Default)]
pub(crate) struct CallQueues(Mutex<HashMap<DocumentId, (mpsc::Sender<Work>, Instant)>>);

/// The worker for a single queue. It owns the document copies that the calls use and tracks when each copy
/// was last accessed.
struct Worker {
    registry: Arc<Registry>,
    id: DocumentId,
    replica: Option<(ReplicaHandle, Instant)>,
    writer: Option<(ApiWriter, Instant)>,
}

impl CallQueues {
    /// Returns the revision and the workbook of a document's scratch copy, if it has one. A save can then
    /// skip decoding every cell.
    pub(crate) async fn scratch_workbook(&self, id: &DocumentId) -> Option<(u64, WorkbookState)> {
        let (reply, workbook) = oneshot::channel();
        self.0.lock().get(id)?.0.try_send(Work::Workbook(reply)).ok()?;
        workbook.await.ok()?
    }

    pub(crate) fn push(
        &self,
        registry: &Arc<Registry>,
        id: &DocumentId,
        mut work: Work,
    ) -> Result<(), Problem> {
        let mut queues = self.0.lock();
        if let Some((queue, used_at)) = queues.get_mut(id) {
            *used_at = Instant::now();
            match queue.try_send(work) {
                Ok(()) => return Ok(()),
                Err(TrySendError::Full(_)) => {
                    return Err(Problem::busy("too many requests are waiting for this document"));
                }
                Err(TrySendError::Closed(returned)) => work = returned,
            }
        }

        queues.retain(|_, (queue, _)| !queue.is_closed());
        if queues.len() >= API_SESSIONS_MAX {
            // Evict the least recently used queue. Its worker finishes the queued calls and then exits.
            let oldest = queues.iter().map(|(id, (_, used_at))| (*used_at, id)).min();
            if let Some(oldest) = oldest.map(|(_, id)| id.clone()) {
                queues.remove(&oldest);
            }
        }

        let (queue, items) = mpsc::channel(API_WAITING_MAX);
        // A new queue cannot be full.
        let _ = queue.try_send(work);
        let worker = Worker { registry: registry.clone(), id: id.clone(), replica: None, writer: None };
        task::spawn(worker.run(items));
        queues.insert(id.clone(), (queue, Instant::now()));
        Ok(())
    }
}

impl Worker {
    async fn run(mut self, mut queue: mpsc::Receiver<Work>) {
        let mut ticks = self.registry.service.beat.interval(TICK);
        loop {
            let events = or_pending(self.writer.as_ref().map(|(writer, _)| writer.connection.receive()));
            let mut items = Vec::new();
            // The room has the lowest priority, so that a flood of edits cannot starve the calls. Each batch
            // catches up with it anyway.
            tokio::select! {
                biased;
                _ = ticks.tick() => {
                    self.replica.take_if(|(_, used_at)| used_at.elapsed() >= IDLE_AFTER);
                    self.writer.take_if(|(_, used_at)| used_at.elapsed() >= IDLE_AFTER);
                    match &mut self.writer {
                        Some((writer, _)) => writer.announce().await,
                        None if self.replica.is_none() && queue.is_empty() => queue.close(),
                        None => {}
                    }
                }
                count = queue.recv_many(&mut items, API_WAITING_MAX) => {
                    if count == 0 {
                        return;
                    }
                    Box::pin(self.execute_all(items)).await;
                }
                events = events => {
                    self.writer.take_if(|(writer, _)| writer.receive(events).is_err());
                }
            }
        }
    }

    async fn execute_all(&mut self, items: Vec<Work>) {
        let mut writes = WaitingWrites::default();
        for work in items {
            let is_write = matches!(&work, Work::Call(call, _) if matches!(call.task, ApiTask::Write(_)));
            if !is_write {
                self.write_all(&mut writes).await;
            }
            match work {
                Work::Inbox(reply) => _ = reply.send(self.apply_inbox().await),
                Work::Workbook(reply) => {
                    let _ = reply.send(self.writer.as_mut().and_then(|(writer, _)| writer.workbook()));
                    self.writer.take_if(|(writer, _)| !writer.is_usable());
                }
                Work::Call(_, reply) if reply.is_closed() => {}
                Work::Call(call, reply) => match *call {
                    ApiCall { options, task: ApiTask::Write(op) } => {
                        writes.push(Ok(WriteRequest { options, op }), Caller::Waiting(reply));
                    }
                    ApiCall { options, task: ApiTask::Read(read) } => {
                        let _ = reply.send(self.read(options, read).await);
                    }
                    ApiCall { options, task: ApiTask::Visit } => _ = reply.send(self.visit(options).await),
                },
            }
        }
        self.write_all(&mut writes).await;
    }

    async fn read(&mut self, options: CallOptions, read: ReadOp) -> CallResult {
        let service = &self.registry.service;
        let replica = self.registry.open(&self.id).await?;
        self.replica = Some((replica.clone(), Instant::now()));
        let answer = reads::from_replica(service, &replica, &options, read).await?;
        bases::record_read(&service.client, &self.id, answer.revision, &answer.body).await;
        Ok(answer)
    }

    async fn visit(&mut self, options: CallOptions) -> CallResult {
        let mut writer = self.take_writer().await?;
        let is_rich = writer.visit(&options.author).await?;
        self.return_writer(writer);
        Ok(CallResponse { revision: 0, body: Body::Json(is_rich.into()) })
    }

    /// Applies and answers all waiting writes, in as many batches as it takes.
    async fn write_all(&mut self, writes: &mut WaitingWrites) {
        let mut stale_tries = 0;
        loop {
            writes.remove_canceled();
            let Some(first) = writes.request(0) else { return };
            let exports = &self.registry.service.exports;
            let permit = if first.op.is_slow() {
                exports.acquire(first.options.budget.clone()).await.map(Some)
            } else {
                Ok(None)
            };
            let _permit = match permit {
                Ok(permit) => permit,
                Err(error) => {
                    writes.answer(vec![Err(error.into())]);
                    continue;
                }
            };

            match self.write_batch(writes).await {
                Ok(()) => stale_tries = 0,
                Err(BatchError::Stale(_)) if stale_tries < STALE_TRIES => stale_tries += 1,
                Err(BatchError::Stale(problem) | BatchError::Failed(problem)) => writes.fail_all(&problem),
            }
        }
    }

    async fn write_batch(&mut self, writes: &mut WaitingWrites) -> Result<(), BatchError> {
        let mut writer = self.take_writer().await?;
        let mut turn = writer.take_turn().await?;
        // A client that has given up may have sent later writes to another service.
        writes.remove_canceled();
        let written = if writes.is_empty() { Ok(()) } else { writer.write_batch(&mut turn, writes).await };
        self.return_writer(writer);
        turn.release().await;
        written
    }

    /// Applies one batch from the inbox.
    async fn apply_inbox(&mut self) -> Result<(), Problem> {
        let mut writer = match self.take_writer().await {
            Err(problem) if problem.status().is_client_error() => return self.reject_inbox(problem).await,
            writer => writer?,
        };
        let mut turn = writer.take_turn().await?;
        let written = match self.read_inbox().await {
            Ok(writes) if writes.is_empty() => Ok(()),
            Ok(mut writes) => match writer.write_batch(&mut turn, &mut writes).await {
                // The entries that were not applied are still in the inbox.
                Ok(()) | Err(BatchError::Stale(_)) => Ok(()),
                Err(BatchError::Failed(problem)) => Err(problem),
            },
            Err(problem) => Err(problem),
        };
        self.return_writer(writer);
        turn.release().await;
        written
    }

    /// Answers one batch from the inbox of a document that cannot be edited.
    async fn reject_inbox(&mut self, problem: Problem) -> Result<(), Problem> {
        let service = self.registry.service.clone();
        let mut turn = WriteTurn::acquire(&service.client, &self.id).await?;
        let rejected = async {
            let writes = self.read_inbox().await?;
            let (answers, removal, guard) = writes.inbox_answers(&self.id, &vec![Err(problem); writes.len()]);
            if removal.is_empty() {
                return Ok(());
            }

            let batch = Batch { edits: Vec::new(), answers };
            if turn.commit_if(&guard, &batch, removal).await.map_err(Problem::unavailable)? {
                turn.publish(batch, || std::future::ready(())).await?;
            }
            Ok(())
        };
        let rejected = rejected.await;
        turn.release().await;
        inbox::remove_if_empty(&service.client, &self.id).await;
        rejected
    }

    async fn read_inbox(&mut self) -> Result<WaitingWrites, Problem> {
        let service = &self.registry.service;
        let mut writes = WaitingWrites::default();
        for InboxEntry { sender, mut call } in inbox::read(&service.client, &self.id).await? {
            if let Ok(parsed) = &mut call {
                match revision::resolve_call(service, &self.id, parsed).await {
                    Err(problem) if problem.status().is_client_error() => call = Err(problem),
                    resolved => resolved?,
                }
            }
            writes.push(call.and_then(WriteRequest::try_from), Caller::Inbox(sender));
        }
        Ok(writes)
    }

    async fn take_writer(&mut self) -> Result<ApiWriter, Problem> {
        match self.writer.take() {
            Some((writer, _)) => Ok(writer),
            None => ApiWriter::open(self.registry.clone(), self.id.clone()).await,
        }
    }

    fn return_writer(&mut self, writer: ApiWriter) {
        self.writer = writer.is_usable().then(|| (writer, Instant::now()));
    }
}
