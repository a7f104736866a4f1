//! Runs the API calls for each document one at a time, in order of arrival.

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

use super::call::{ApiTask, Body, CallOptions, ReadOp, WriteOp};
use super::writer::ApiWriter;
use super::{ApiCall, CallResponse, Problem, bases, reads, receipts};
use crate::replica::registry::{Registry, ReplicaHandle};

/// Idle timeout for the replica (measured from the last read) and for the scratch copy (measured from the
/// last write).
const IDLE_AFTER: Duration = Duration::from_secs(60);

/// Interval between timeout checks.
const TICK: Duration = Duration::from_secs(2);

type QueuedCall = (ApiCall, oneshot::Sender<Result<CallResponse, Problem>>);

/// The call queue and the time of the last call for each document.
#[derive(Debug, Default)]
pub(crate) struct CallQueues(Mutex<HashMap<DocumentId, (mpsc::Sender<QueuedCall>, Instant)>>);

/// The worker for a single call queue. It owns the document copies that the calls use and tracks when each
/// copy was last accessed.
struct Worker {
    registry: Arc<Registry>,
    id: DocumentId,
    replica: Option<(ReplicaHandle, Instant)>,
    writer: Option<(ApiWriter, Instant)>,
}

impl CallQueues {
    pub(crate) fn push(
        &self,
        registry: &Arc<Registry>,
        id: &DocumentId,
        call: ApiCall,
    ) -> Result<oneshot::Receiver<Result<CallResponse, Problem>>, Problem> {
        let (reply, answer) = oneshot::channel();
        let (mut queues, mut queued) = (self.0.lock(), (call, reply));
        if let Some((queue, used_at)) = queues.get_mut(id) {
            *used_at = Instant::now();
            match queue.try_send(queued) {
                Ok(()) => return Ok(answer),
                Err(TrySendError::Full(_)) => {
                    return Err(Problem::busy("too many requests are waiting for this document"));
                }
                Err(TrySendError::Closed(returned)) => queued = returned,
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
        let (queue, calls) = mpsc::channel(API_WAITING_MAX);
        // A new queue cannot be full.
        let _ = queue.try_send(queued);
        task::spawn(
            Worker { registry: registry.clone(), id: id.clone(), replica: None, writer: None }.run(calls),
        );
        queues.insert(id.clone(), (queue, Instant::now()));
        Ok(answer)
    }
}

impl Worker {
    async fn run(mut self, mut calls: mpsc::Receiver<QueuedCall>) {
        let mut ticks = self.registry.service.beat.interval(TICK);
        loop {
            let events = or_pending(self.writer.as_ref().map(|(writer, _)| writer.connection.receive()));
            // Poll the room first, so a write sees every edit that was relayed before it.
            tokio::select! {
                biased;
                events = events => {
                    if let Some((writer, _)) = &mut self.writer && writer.receive(events).await.is_err() {
                        self.writer = None;
                    }
                }
                _ = ticks.tick() => {
                    self.replica.take_if(|(_, used_at)| used_at.elapsed() >= IDLE_AFTER);
                    self.writer.take_if(|(_, used_at)| used_at.elapsed() >= IDLE_AFTER);
                    match &mut self.writer {
                        Some((writer, _)) => writer.announce().await,
                        None if self.replica.is_none() && calls.is_empty() => calls.close(),
                        None => {}
                    }
                }
                queued = calls.recv() => {
                    let Some((call, reply)) = queued else { return };
                    if !reply.is_closed() {
                        let _ = reply.send(self.execute(call).await);
                    }
                }
            }
        }
    }

    async fn execute(&mut self, ApiCall { options, task }: ApiCall) -> Result<CallResponse, Problem> {
        match task {
            ApiTask::Read(read) => self.read(options, read).await,
            ApiTask::Write(write) => self.write(options, write).await,
            ApiTask::Visit => {
                let mut writer = self.take_writer().await?;
                let is_rich = writer.visit(options.author).await?;
                self.writer = Some((writer, Instant::now()));
                Ok(CallResponse { revision: 0, body: Body::Json(is_rich.into()) })
            }
        }
    }

    async fn read(&mut self, options: CallOptions, read: ReadOp) -> Result<CallResponse, Problem> {
        let (service, replica) = (&self.registry.service, self.registry.open(&self.id).await?);
        self.replica = Some((replica.clone(), Instant::now()));
        let answer = reads::from_replica(service, &replica, &options, read).await?;
        bases::record_read(&service.client, &self.id, answer.revision, &answer.body).await;
        Ok(answer)
    }

    async fn take_writer(&mut self) -> Result<ApiWriter, Problem> {
        match self.writer.take() {
            Some((writer, _)) => Ok(writer),
            None => ApiWriter::open(self.registry.clone(), self.id.clone()).await,
        }
    }

    async fn write(&mut self, options: CallOptions, write: WriteOp) -> Result<CallResponse, Problem> {
        let (mut writer, is_exclusive) = (self.take_writer().await?, write.is_exclusive());
        let (client, writing) = (&self.registry.service.client, Box::pin(writer.execute(options, write)));
        let answer =
            if is_exclusive { receipts::exclusively(client, &self.id, writing).await } else { writing.await };
        self.writer = writer.is_usable().then(|| (writer, Instant::now()));
        answer
    }
}
