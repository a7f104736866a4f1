//! Holds replies until their writes have been sent to the replicas (`node/send_progress`).
//!
//! The first waiting connection yields to all other ready connections before requesting a log write, so that
//! a single write covers them all. The replication links then send the new records and wake the waiting
//! connections.

use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};

use persistence::Generation;
use rustidocs_runtime::time::{self, Duration, Sleep};
use tokio::task::yield_now;

use super::{CloseReason, Connection};
use crate::node::Node;
use crate::node::send_progress::SendState;
use crate::pubsub::outbox::OutboxPoll;
use crate::server::barrier::{self, Barrier};

/// Maximum time that replies wait for a stalled disk, in milliseconds. After that, the replies are sent even
/// though their writes have not been sent to the replicas.
const SENT_MS_MAX: u64 = 500;

/// The state of replies that are being held back.
pub(super) struct HeldReplies {
    generation: Generation,
    leader: Option<LeaderState>,
}

/// The state of the connection that triggers the shared log write.
enum LeaderState {
    /// Yielding to other connections.
    Yielding,
    /// A log write is in progress. Contains the timeout for that write.
    Writing(Pin<Box<Sleep>>),
}

impl Connection {
    /// Holds the replies until this generation has been sent.
    pub(super) fn hold_until_sent(&mut self, wrote: Option<Generation>) {
        let sent = &self.node.replication.feeds.sent;
        if let Some(generation) = wrote.filter(|generation| !sent.is_sent(generation.number())) {
            self.unsent = Some(HeldReplies { generation, leader: None });
        }
    }

    /// Resolves when the replies can be sent or must wait for another barrier.
    pub(super) fn poll_sent(&mut self, cx: &mut Context<'_>) -> Poll<Result<Option<Barrier>, CloseReason>> {
        let Some(unsent) = &mut self.unsent else { return Poll::Ready(Ok(None)) };
        if unsent.poll(cx, &self.node, self.session.client.id).is_pending() {
            // The client can still be killed.
            let closed = self.session.client.outbox.poll_take(cx, &mut self.output, 0) == OutboxPoll::Closed;
            return if closed { Poll::Ready(Err(CloseReason::Asked)) } else { Poll::Pending };
        }
        self.unsent = None;
        // Check now, since the process may have been suspended after the commands ran.
        Poll::Ready(Ok(barrier::lease_barrier(&self.node, self.session.promotions)))
    }
}

impl HeldReplies {
    fn poll(&mut self, cx: &mut Context<'_>, node: &Node, client: u64) -> Poll<()> {
        let sent = &node.replication.feeds.sent;
        loop {
            match (sent.check(client, self.generation.number(), cx.waker()), &mut self.leader) {
                (SendState::Sent, _) => return Poll::Ready(()),
                (SendState::FirstWaiter, leader) => {
                    *leader = Some(LeaderState::Yielding);
                    // Wake this task once the runtime has polled its sockets.
                    let _later = pin!(yield_now()).poll(cx);
                    return Poll::Pending;
                }
                (SendState::LaterWaiter, leader) => {
                    *leader = None;
                    return Poll::Pending;
                }
                (SendState::Unchanged, None) => return Poll::Pending,
                (SendState::Unchanged, leader @ Some(LeaderState::Yielding)) => {
                    if let Some(store) = node.log.store() {
                        store.write_now(self.generation);
                    }
                    *leader =
                        Some(LeaderState::Writing(Box::pin(time::sleep(Duration::from_millis(SENT_MS_MAX)))));
                }
                (SendState::Unchanged, Some(LeaderState::Writing(sleep))) => {
                    ready!(sleep.as_mut().poll(cx));
                    tracing::warn!(
                        "the disk is stalled; sending replies before the log is written and replicated"
                    );
                    sent.stop_waiting_up_to(self.generation.number());
                }
            }
        }
    }
}
