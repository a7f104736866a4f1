//! Handles the cases in which a connection blocks between requests.

use std::future::poll_fn;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, ready};

use persistence::AppendOutcome;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::resp::write;
use tokio::sync::oneshot;

use super::{CloseReason, Connection, READ_BYTES, Suspension};
use crate::command::Args;
use crate::commit::{self, KeyWait};
use crate::keyspace::blocked::WakeReason;
use crate::node::clients::ClientInfo;
use crate::proxy::batch::ForwardBatch;
use crate::proxy::dedicated_request::DedicatedRequest;
use crate::proxy::forwarded_wait::ForwardedWrites;
use crate::pubsub::outbox::OutboxPoll;
use crate::replication::feed::{self, ReplicaState};
use crate::server::barrier::{self, Barrier, ReplyDependencies};
use crate::server::blocked::{BlockReason, wait_for_timeout};
use crate::server::command::table;
use crate::server::dispatch::BatchOutcome;
use crate::server::relay;
use crate::server::session::ReplyMode;
use crate::slot_migration;
use crate::slot_migration::import::{self, Offer};
use crate::topology::view::Ownership;

/// Timeout for reading a request's cold values, in milliseconds.
const COLD_READ_MS_MAX: u64 = 60_000;

/// Maximum duration of one wait after a client has stopped sending, in milliseconds. A half-close cannot be
/// distinguished from a disconnect, so without a limit, `WAIT 1 0` could leak the connection.
const HALF_CLOSED_WAIT_MS_MAX: u64 = 60_000;

/// Runs a task to completion, unless the client is killed first.
async fn run_unless_killed<T>(client: &ClientInfo, task: impl Future<Output = T>) -> Option<T> {
    let mut nothing = Vec::new();
    let killed = poll_fn(|cx| match client.outbox.poll_take(cx, &mut nothing, 0) {
        OutboxPoll::Closed => Poll::Ready(()),
        _ => Poll::Pending,
    });
    tokio::select! {
        biased;
        () = killed => None,
        ended = task => Some(ended),
    }
}

/// The event that woke a client blocked on keys.
enum WaitOutcome {
    By(Option<WakeReason>),
    Unblocked(bool),
}

impl Connection {
    /// Waits for the reply barriers, and then for the event that the last request is blocked on.
    pub(super) async fn wait(&mut self, suspend: Suspension) -> Result<(), CloseReason> {
        let Suspension { outcome, own, blocked_on, .. } = suspend;
        let BatchOutcome { mut barriers, forwarded, promotions, .. } = outcome;
        if let Some(forwarded) = forwarded {
            self.forward(*forwarded, own).await?;
            // The wait may have been long, so check the lease.
            if barriers.is_empty()
                && let Some(promotions) = promotions
            {
                barriers.extend(barrier::lease_barrier(&self.node, promotions));
            }
        }

        self.wait_for_barriers(barriers).await?;
        let barrier = poll_fn(|cx| self.poll_sent(cx)).await?;
        self.wait_for_barriers(barrier).await?;

        let Some(blocked_on) = blocked_on else { return Ok(()) };
        let waits = matches!(
            blocked_on,
            BlockReason::Reply(_)
                | BlockReason::LastReply(_)
                | BlockReason::ClientPause(_)
                | BlockReason::Dedicated(_)
                | BlockReason::Relay(_)
        );
        self.session.client.waits.store(waits, Ordering::Relaxed);
        let ended = self.wait_for_event(blocked_on).await;
        self.session.client.waits.store(false, Ordering::Relaxed);
        *self.session.client.may_wait.lock() = None;
        ended
    }

    async fn wait_for_event(&mut self, blocked_on: BlockReason) -> Result<(), CloseReason> {
        self.closing |= matches!(blocked_on, BlockReason::LastReply(_));
        match blocked_on {
            BlockReason::Keys(wait) => self.wait_for_keys(wait).await,
            BlockReason::Reply(reply) | BlockReason::LastReply(reply) => {
                let reply = self.drive_until(reply).await?;
                self.reply(&reply);
                Ok(())
            }
            BlockReason::ColdValues(values) => {
                let load = task::spawn_blocking(move || values.iter().map(|cold| cold.load()).collect());
                // The socket is not read meanwhile: requests must run even if the client has disconnected.
                let Ok(Ok(loaded)) = time::timeout(Duration::from_millis(COLD_READ_MS_MAX), load).await
                else {
                    tracing::warn!("the disk is stalled; closing a client that requested a cold value");
                    return Err(CloseReason::Gone);
                };
                self.session.loaded = Some(loaded);
                Ok(())
            }
            BlockReason::Dedicated(request) => self.run_dedicated(*request).await,
            BlockReason::ReplicaLink(replica) => self.serve_replica(*replica).await,
            BlockReason::SlotImport(offer) => self.serve_slot_import(*offer).await,
            BlockReason::Relay(target) => self.serve_relay(target).await,
            BlockReason::SlotTransfer(slot, until) => {
                let node = Arc::clone(&self.node);
                let mut changes = node.view.watch_changes();
                let settled = async {
                    slot_migration::wait_for_in_flight_keys(&node, slot).await;
                    while node.view.owner(slot) == Ownership::InTransfer && changes.changed().await.is_ok() {}
                };
                self.drive_until(async { time::timeout_at(until, settled).await.ok() }).await.map(drop)
            }
            BlockReason::OwnThread(slow) => {
                let suspend = Box::pin(self.run_slow_script(slow)).await?;
                Box::pin(self.wait(suspend)).await
            }
            BlockReason::SlowScript(until) => {
                let node = Arc::clone(&self.node);
                self.drive_until(async { time::timeout_at(until, node.scripts.wait_idle()).await.ok() })
                    .await
                    .map(drop)
            }
            BlockReason::ClientPause(until) => {
                let mut pauses = self.node.clients.watch_pause();
                let over = async {
                    let ended = pauses.wait_for(Option::is_none);
                    // The pause was lifted or expired. Either way, run the request.
                    time::timeout_at(until, ended).await.map(drop).ok();
                };
                self.drive_while_sending(over).await
            }
        }
    }

    /// Forwards requests to other nodes and interleaves their replies with local ones.
    async fn forward(&mut self, forwarded: ForwardBatch, own: Vec<u8>) -> Result<(), CloseReason> {
        let answered = Box::pin(forwarded.run(Arc::clone(&self.node), own));
        let answered = self.drive_until(answered).await?;
        self.output.extend_from_slice(&answered.replies);
        self.session.forwarded_together_max = answered.requests_max;
        for (owner, token) in answered.wrote {
            self.session.written.record(owner, token);
        }
        Ok(())
    }

    /// Completes the blocked request, sending `reply` if the client expects one.
    fn reply(&mut self, reply: &[u8]) {
        if self.session.replies == ReplyMode::On {
            self.output.extend_from_slice(reply);
        }
        self.session.finish_request();
    }

    async fn run_dedicated(&mut self, request: DedicatedRequest) -> Result<(), CloseReason> {
        let mut running = Box::pin(request.run(Arc::clone(&self.node)));
        let done = match self.drive_while_sending(&mut running).await {
            Err(CloseReason::InputEnded) => {
                // Only the slot's owner knows whether the request has blocked or already has a result.
                let unblock = self.session.client.unblock.lock().take();
                if let Some(unblock) = unblock {
                    let _finished = unblock.send(true);
                }
                let done = self.drive_half_closed(running).await?;
                if done.reply.starts_with(b"-UNBLOCKED ") {
                    return Err(CloseReason::InputEnded);
                }
                done
            }
            done => done?,
        };
        self.reply(&done.reply);
        if done.forget {
            self.session.written = ForwardedWrites::default();
        }
        if done.watch.is_some() {
            self.session.watch.remote = done.watch;
        }
        if let Some((owner, token)) = done.wrote {
            self.session.written.record(owner, token);
        }
        Ok(())
    }

    /// Uses the connection as a replication link until the connection closes.
    async fn serve_replica(&mut self, replica: ReplicaState) -> Result<(), CloseReason> {
        poll_fn(|cx| self.poll_flush(cx)).await?;
        self.session.client.is_replica.store(true, Ordering::Relaxed);
        let peer = self.session.client.peer;
        let feeding = feed::serve(&self.node, self.stream.tcp().ok_or(CloseReason::Gone)?, peer, replica);
        if let Some(Err(error)) = run_unless_killed(&self.session.client, feeding).await {
            tracing::info!(replica = %peer, %error, "the link to a replica was closed");
        }
        Err(CloseReason::Gone)
    }

    /// Uses the connection as a tunnel to another node until the connection closes.
    async fn serve_relay(&mut self, target: SocketAddr) -> Result<(), CloseReason> {
        poll_fn(|cx| self.poll_flush(cx)).await?;
        // Requests that were sent without waiting for the reply would be dropped silently.
        let stream = self.stream.tcp().filter(|_| self.input.is_empty()).ok_or(CloseReason::Gone)?;
        let relaying = Box::pin(relay::serve(&self.node, stream, target));
        let _ended = run_unless_killed(&self.session.client, relaying).await;
        Err(CloseReason::Gone)
    }

    /// Uses the connection to import slots until the connection closes.
    async fn serve_slot_import(&mut self, offer: Offer) -> Result<(), CloseReason> {
        poll_fn(|cx| self.poll_flush(cx)).await?;
        let stream = self.stream.tcp().ok_or(CloseReason::Gone)?;
        let importing = import::serve(&self.node, stream, std::mem::take(&mut self.input), offer);
        let _ended = run_unless_killed(&self.session.client, importing).await;
        Err(CloseReason::Gone)
    }

    /// Holds replies until a barrier's condition is met. If the barrier fails, the replies are never sent.
    async fn wait_for_barriers(
        &mut self,
        barriers: impl IntoIterator<Item = Barrier>,
    ) -> Result<(), CloseReason> {
        let node = Arc::clone(&self.node);
        for first in barriers {
            let mut next = Some(first);
            while let Some(barrier) = next {
                self.held_back = true;
                let ended = self.drive_until(barrier.wait(&node)).await?;
                self.held_back = false;
                if let Err(why) = ended {
                    tracing::warn!(
                        id = self.session.client.id,
                        why,
                        "closing a connection with unsent replies"
                    );
                    return Err(CloseReason::Gone);
                }
                next = barrier.next(&node);
            }
        }
        Ok(())
    }

    async fn wait_for_keys(&mut self, mut wait: KeyWait) -> Result<(), CloseReason> {
        let node = Arc::clone(&self.node);
        let (unblock, unblocked) = oneshot::channel();
        *self.session.client.unblock.lock() = Some(unblock);
        let timeout = wait.timeout_ms.map(Duration::from_millis);
        // After a spurious wakeup, wait only for the remaining time.
        let began = *self.session.blocked_since.get_or_insert_with(Instant::now);
        let timeout = timeout.map(|timeout| timeout.saturating_sub(began.elapsed()));
        let woken = async {
            tokio::select! {
                biased;
                woken = &mut wait.woken => WaitOutcome::By(woken.ok()),
                with_error = unblocked => WaitOutcome::Unblocked(with_error.unwrap_or(false)),
                () = wait_for_timeout(timeout) => WaitOutcome::Unblocked(false),
            }
        };
        let woken = self.drive_while_sending(woken).await;
        *self.session.client.unblock.lock() = None;
        // A slow script may be holding the locks.
        node.scripts.wait_idle().await;
        commit::dequeue(&node.keyspace, &wait);
        // The request may have been served between the deadline and this call. If so, use that result.
        let (wake, with_error) = match woken {
            Ok(WaitOutcome::By(wake)) => (wake, false),
            Ok(WaitOutcome::Unblocked(with_error)) => (wait.woken.try_recv().ok(), with_error),
            Err(reason) => match (reason, wait.woken.try_recv()) {
                (CloseReason::InputEnded, Ok(served @ WakeReason::Served { .. })) => (Some(served), false),
                (reason, _) => return Err(reason),
            },
        };
        match wake {
            Some(WakeReason::Served { reply, generation }) => {
                let mut dependencies = ReplyDependencies::new(node.replication.promotion_count());
                dependencies.keys = true;
                if let Some(generation) = generation {
                    self.session.record_write(generation, dependencies.promotions);
                    dependencies.record_write(
                        AppendOutcome { generation, backpressure: false },
                        node.config().appendfsync,
                    );
                }
                if reply.starts_with(b"-") {
                    self.record_failed_call(&wait);
                }
                self.reply(&reply);
                let consistency = self.session.consistency;
                self.hold_until_sent(dependencies.generation_to_send(consistency));
                self.wait_for_barriers(dependencies.barriers(&node, consistency, None)).await?;
            }
            Some(WakeReason::Retry) => {
                // A script that was rolled back must not cause a BUSY error here.
                node.scripts.wait_idle().await;
                // Push the request back onto the input so it reruns with all the locks it needs.
                let mut input = wait.request();
                input.append(&mut self.input);
                self.input = input;
                self.needed = 0;
            }
            None if with_error => self.reply(b"-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"),
            None => {
                let mut reply = Vec::new();
                write::null_array(&mut reply, self.session.protocol);
                self.reply(&reply);
            }
        }
        Ok(())
    }

    /// Records a failed call for the blocked command.
    fn record_failed_call(&self, wait: &KeyWait) {
        if let Some(found) = table::find(Args::new(&wait.client.request, &wait.client.arg_ranges, &[]).at(0))
        {
            self.node.stats.record_failed_call(found.index);
        }
    }

    /// Awaits a future while sending push messages and buffering requests without running them. The
    /// connection may close before the future completes.
    async fn drive_until<T>(&mut self, future: impl Future<Output = T>) -> Result<T, CloseReason> {
        let mut future = pin!(future);
        match self.drive_while_sending(&mut future).await {
            Err(CloseReason::InputEnded) => Box::pin(self.drive_half_closed(future)).await,
            result => result,
        }
    }

    /// Like [`Connection::drive_until`], but gives up when the client stops sending. As in Redis, a client
    /// that may have disconnected must not pop an element later, or write after a pause.
    async fn drive_while_sending<T>(&mut self, future: impl Future<Output = T>) -> Result<T, CloseReason> {
        let mut future = pin!(future);
        poll_fn(|cx| {
            if let Poll::Ready(result) = future.as_mut().poll(cx) {
                return Poll::Ready(Ok(result));
            }
            self.send_while_waiting(cx)?;
            while self.input.len() < READ_BYTES {
                self.input.reserve(READ_BYTES - self.input.len());
                ready!(self.poll_read_more(cx))?;
                self.needed = 0;
            }
            Poll::Pending
        })
        .await
    }

    /// Awaits a future for a client that has stopped sending.
    async fn drive_half_closed<T>(&mut self, future: impl Future<Output = T>) -> Result<T, CloseReason> {
        let mut future = pin!(future);
        let driven = poll_fn(|cx| {
            self.send_while_waiting(cx)?;
            future.as_mut().poll(cx).map(Ok)
        });
        let limit = Duration::from_millis(HALF_CLOSED_WAIT_MS_MAX);
        time::timeout(limit, driven).await.unwrap_or(Err(CloseReason::Gone))
    }

    /// Sends earlier replies and push messages, unless replies are being held back.
    fn send_while_waiting(&mut self, cx: &mut Context<'_>) -> Result<(), CloseReason> {
        if !self.held_back {
            let _sent = self.poll_pushes(cx)?;
            return Ok(());
        }
        // The client can still be killed.
        match self.session.client.outbox.poll_take(cx, &mut self.output, 0) {
            OutboxPoll::Closed => Err(CloseReason::Asked),
            OutboxPoll::Some | OutboxPoll::Nothing => Ok(()),
        }
    }
}
