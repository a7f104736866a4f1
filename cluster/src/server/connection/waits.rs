//! Waits of a connection between requests.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Poll, ready};

use persistence::Appended;
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::resp::write;
use tokio::sync::oneshot;

use super::{CloseReason, Connection, READ_BYTES, Suspend};
use crate::command::{Args, CommandError};
use crate::commit::{self, KeyWait};
use crate::keyspace::blocked::Wake;
use crate::node::clients::Client;
use crate::proxy::batch::Batch;
use crate::proxy::claim::Written;
use crate::proxy::dedicated_request::DedicatedRequest;
use crate::pubsub::outbox::Taken;
use crate::replication::feed::{self, ReplicaState};
use crate::server::barrier::{self, Barrier, ReplyDependencies};
use crate::server::blocked::BlockedOn;
use crate::server::command::table;
use crate::server::dispatch::BatchOutcome;
use crate::server::session::Replies;
use crate::slot_migration;
use crate::slot_migration::import::{self, Offer};
use crate::topology::view::Ownership;

/// Runs a task to its end, unless the client is killed before.
async fn unless_killed<T>(client: &Client, task: impl Future<Output = T>) -> Option<T> {
    let mut nothing = Vec::new();
    let killed = poll_fn(|cx| match client.outbox.poll_take(cx, &mut nothing, 0) {
        Taken::Closed => Poll::Ready(()),
        _ => Poll::Pending,
    });
    tokio::select! {
        biased;
        () = killed => None,
        ended = task => Some(ended),
    }
}

/// The event that woke a client that waited for keys.
enum Woken {
    By(Option<Wake>),
    Unblocked(bool),
}

impl Connection {
    /// Waits for the barriers of the replies, then for the event that the last request waits for.
    pub(super) async fn wait(&mut self, suspend: Suspend) -> Result<(), CloseReason> {
        let Suspend {
            outcome: BatchOutcome { mut barriers, forwarded, promotions, .. },
            own,
            blocked_on,
            ..
        } = suspend;
        if let Some(forwarded) = forwarded {
            self.forward(*forwarded, own).await?;
            // The wait may have taken long, so the lease is checked.
            if barriers.is_empty() {
                barriers.extend(promotions.and_then(|promotions| barrier::lease(&self.node, promotions)));
            }
        }
        self.wait_for_barriers(barriers).await?;
        let barrier = poll_fn(|cx| self.poll_sent(cx)).await?;
        self.wait_for_barriers(barrier).await?;
        let Some(blocked_on) = blocked_on else { return Ok(()) };
        let waits =
            matches!(blocked_on, BlockedOn::Reply(_) | BlockedOn::ClientPause(_) | BlockedOn::Dedicated(_));
        self.session.client.waits.store(waits, Ordering::Relaxed);
        let ended = self.wait_for_event(blocked_on).await;
        self.session.client.waits.store(false, Ordering::Relaxed);
        *self.session.client.may_wait.lock() = None;
        ended
    }

    async fn wait_for_event(&mut self, blocked_on: BlockedOn) -> Result<(), CloseReason> {
        match blocked_on {
            BlockedOn::Keys(wait) => self.wait_for_keys(wait).await,
            BlockedOn::Reply(reply) => {
                let reply = self.until(reply).await?;
                self.reply(&reply);
                Ok(())
            }
            BlockedOn::Dedicated(request) => self.run_dedicated(*request).await,
            BlockedOn::ReplicaLink(replica) => self.feed(*replica).await,
            BlockedOn::SlotImport(offer) => self.import(*offer).await,
            BlockedOn::SlotTransfer(slot, until) => {
                let node = Arc::clone(&self.node);
                let mut changes = node.view.changes();
                let settled = async {
                    slot_migration::settled(&node, slot).await;
                    while node.view.owner(slot) == Ownership::InTransfer && changes.changed().await.is_ok() {}
                };
                self.until(async { time::timeout_at(until, settled).await.ok() }).await.map(drop)
            }
            BlockedOn::OwnThread(slow) => {
                let suspend = Box::pin(self.run_slow_script(slow)).await?;
                Box::pin(self.wait(suspend)).await
            }
            BlockedOn::SlowScript(until) => {
                let node = Arc::clone(&self.node);
                self.until(async { time::timeout_at(until, node.scripts.idle()).await.ok() }).await.map(drop)
            }
            BlockedOn::ClientPause(until) => {
                let mut pauses = self.node.clients.pauses();
                let over = async {
                    let ended = pauses.wait_for(Option::is_none);
                    // The pause was lifted or has ended. In both cases the request runs.
                    time::timeout_at(until, ended).await.map(drop).ok();
                };
                self.until(over).await
            }
        }
    }

    /// Forwards requests to other nodes, and puts their replies between this node's own.
    async fn forward(&mut self, forwarded: Batch, own: Vec<u8>) -> Result<(), CloseReason> {
        let answered = Box::pin(forwarded.run(Arc::clone(&self.node), own));
        let answered = self.until(answered).await?;
        self.output.extend_from_slice(&answered.replies);
        self.session.forwarded_together_max = answered.requests_max;
        answered.wrote.into_iter().for_each(|(owner, token)| self.session.written.note(owner, token));
        Ok(())
    }

    /// Ends the request that waited, and sends this reply if the client wants one.
    fn reply(&mut self, reply: &[u8]) {
        if self.session.replies == Replies::On {
            self.output.extend_from_slice(reply);
        }
        self.session.replied();
    }

    async fn run_dedicated(&mut self, request: DedicatedRequest) -> Result<(), CloseReason> {
        let done = self.until(Box::pin(request.run(Arc::clone(&self.node)))).await?;
        self.reply(&done.reply);
        if done.forget {
            self.session.written = Written::default();
        }
        if done.watch.is_some() {
            self.session.watch.remote = done.watch;
        }
        done.wrote.into_iter().for_each(|(owner, token)| self.session.written.note(owner, token));
        Ok(())
    }

    /// Gives the connection to replication until it ends.
    async fn feed(&mut self, replica: ReplicaState) -> Result<(), CloseReason> {
        poll_fn(|cx| self.poll_flush(cx)).await?;
        self.session.client.is_replica.store(true, Ordering::Relaxed);
        let peer = self.session.client.peer;
        let feeding = feed::serve(&self.node, self.stream.tcp().ok_or(CloseReason::Gone)?, peer, replica);
        if let Some(Err(error)) = unless_killed(&self.session.client, feeding).await {
            tracing::info!(replica = %peer, %error, "the link to a replica ended");
        }
        Err(CloseReason::Gone)
    }

    /// Gives the connection to the import of slots until it ends.
    async fn import(&mut self, offer: Offer) -> Result<(), CloseReason> {
        poll_fn(|cx| self.poll_flush(cx)).await?;
        let stream = self.stream.tcp().ok_or(CloseReason::Gone)?;
        let importing = import::serve(&self.node, stream, std::mem::take(&mut self.input), offer);
        let _ended = unless_killed(&self.session.client, importing).await;
        Err(CloseReason::Gone)
    }

    /// Holds back replies until a barrier ends. If it fails, they are never sent.
    async fn wait_for_barriers(
        &mut self,
        barriers: impl IntoIterator<Item = Barrier>,
    ) -> Result<(), CloseReason> {
        let node = Arc::clone(&self.node);
        for first in barriers {
            let mut next = Some(first);
            while let Some(barrier) = next {
                self.held_back = true;
                let ended = self.until(barrier.wait(&node)).await?;
                self.held_back = false;
                if let Err(why) = ended {
                    tracing::warn!(
                        id = self.session.client.id,
                        why,
                        "closing a connection without its replies"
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
        // A request that was woken in vain waits only for the rest of its time.
        let began = *self.session.blocked_since.get_or_insert_with(Instant::now);
        let timeout = timeout.map(|timeout| timeout.saturating_sub(began.elapsed()));
        let woken = async {
            let late = async {
                match timeout {
                    Some(timeout) => time::sleep(timeout).await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                biased;
                woken = &mut wait.woken => Woken::By(woken.ok()),
                with_error = unblocked => Woken::Unblocked(with_error.unwrap_or(false)),
                () = late => Woken::Unblocked(false),
            }
        };
        let woken = self.until(woken).await;
        *self.session.client.unblock.lock() = None;
        commit::leave(&node.keyspace, &wait);
        // The request may have been served between the deadline and this call. Then that is the answer.
        let (wake, with_error) = match woken? {
            Woken::By(wake) => (wake, false),
            Woken::Unblocked(with_error) => (wait.woken.try_recv().ok(), with_error),
        };
        match wake {
            Some(Wake::Served { reply, generation }) => {
                let mut dependencies = ReplyDependencies::new(node.replication.promotions());
                dependencies.keys = true;
                if let Some(generation) = generation {
                    self.session.wrote(generation, dependencies.promotions);
                    dependencies
                        .wrote(Appended { generation, backpressure: false }, node.config().appendfsync);
                }
                if reply.starts_with(b"-") {
                    self.count_failed(&wait);
                }
                self.reply(&reply);
                let consistency = self.session.consistency;
                self.note_unsent(dependencies.unsent(consistency));
                self.wait_for_barriers(dependencies.barriers(&node, consistency, None)).await?;
            }
            Some(Wake::Removed) if commit::has_lost_stream(&node, &wait) => {
                let error = CommandError::text("UNBLOCKED the stream key no longer exists");
                node.stats.failed(&error);
                self.count_failed(&wait);
                let mut reply = Vec::new();
                write::error(&mut reply, &error.to_string());
                self.reply(&reply);
            }
            Some(Wake::Retry | Wake::Removed) => {
                // The request goes back to the front of the input, and runs again with all locks that it
                // needs.
                let mut input = wait.request();
                input.append(&mut self.input);
                (self.input, self.needed) = (input, 0);
            }
            None if with_error => {
                let mut reply = Vec::new();
                write::error(&mut reply, "UNBLOCKED client unblocked via CLIENT UNBLOCK");
                self.reply(&reply);
            }
            None => {
                let mut reply = Vec::new();
                write::null_array(&mut reply, self.session.protocol);
                self.reply(&reply);
            }
        }
        Ok(())
    }

    /// Counts a failed call of the command that waited.
    fn count_failed(&self, wait: &KeyWait) {
        if let Some(found) = table::find(Args::new(&wait.client.request, &wait.client.words, &[]).at(0)) {
            self.node.stats.command_failed(found.index);
        }
    }

    /// Waits for a future. Meanwhile pushed messages are sent and requests are read, but not run, and the
    /// connection may end.
    async fn until<T>(&mut self, future: impl Future<Output = T>) -> Result<T, CloseReason> {
        let mut future = pin!(future);
        poll_fn(|cx| {
            if let Poll::Ready(result) = future.as_mut().poll(cx) {
                return Poll::Ready(Ok(result));
            }
            if self.held_back {
                // Nothing is sent before the replies that are held back. The client can still be killed.
                if self.session.client.outbox.poll_take(cx, &mut self.output, 0) == Taken::Closed {
                    return Poll::Ready(Err(CloseReason::Asked));
                }
            } else {
                let _sent = self.poll_pushes(cx)?;
            }
            while self.input.len() < READ_BYTES {
                self.input.reserve(READ_BYTES - self.input.len());
                ready!(self.poll_more(cx))?;
                self.needed = 0;
            }
            Poll::Pending
        })
        .await
    }
}
