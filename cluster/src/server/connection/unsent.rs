//! Replies that wait until their writes were sent to the replicas (`node/sent`).
//!
//! The first connection that waits lets all other ready connections run before it asks for the log to be
//! written. So one write serves all of them. Then the links send it and wake the connections that wait.

use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};

use persistence::Generation;
use rustidocs_runtime::time::{self, Duration, Sleep};
use tokio::task::yield_now;

use super::{CloseReason, Connection};
use crate::node::Node;
use crate::node::sent::SendState;
use crate::pubsub::outbox::Taken;
use crate::server::barrier::{self, Barrier};

/// Longest time that replies wait for a disk that takes nothing, milliseconds. After that, they are sent
/// before their writes.
const SENT_MS_MAX: u64 = 500;

/// The state of replies that wait.
pub(super) struct Unsent {
    generation: Generation,
    leader: Option<Leader>,
}

/// The steps of the connection that has the log written for all.
enum Leader {
    /// The other connections run first.
    Yielding,
    /// The log is being written. The wait ends at this time.
    Writing(Pin<Box<Sleep>>),
}

impl Connection {
    /// Holds back the replies until this generation was sent.
    pub(super) fn note_unsent(&mut self, wrote: Option<Generation>) {
        let sent = &self.node.replication.feeds.sent;
        if let Some(generation) = wrote.filter(|generation| !sent.is_sent(generation.number())) {
            self.unsent = Some(Unsent { generation, leader: None });
        }
    }

    /// Returns when the replies may be sent, or must wait for another barrier.
    pub(super) fn poll_sent(&mut self, cx: &mut Context<'_>) -> Poll<Result<Option<Barrier>, CloseReason>> {
        let Some(unsent) = &mut self.unsent else { return Poll::Ready(Ok(None)) };
        if unsent.poll(cx, &self.node, self.session.client.id).is_pending() {
            // The client can still be killed.
            let closed = self.session.client.outbox.poll_take(cx, &mut self.output, 0) == Taken::Closed;
            return if closed { Poll::Ready(Err(CloseReason::Asked)) } else { Poll::Pending };
        }
        self.unsent = None;
        // This is checked now, because the process may have been stopped since the commands ran.
        Poll::Ready(Ok(barrier::lease(&self.node, self.session.promotions)))
    }
}

impl Unsent {
    fn poll(&mut self, cx: &mut Context<'_>, node: &Node, client: u64) -> Poll<()> {
        let sent = &node.replication.feeds.sent;
        loop {
            match (sent.check(client, self.generation.number(), cx.waker()), &mut self.leader) {
                (SendState::Sent, _) => return Poll::Ready(()),
                (SendState::FirstWaiter, leader) => {
                    *leader = Some(Leader::Yielding);
                    // Wakes this task after the runtime has checked its sockets once.
                    let _later = pin!(yield_now()).poll(cx);
                    return Poll::Pending;
                }
                (SendState::LaterWaiter, leader) => {
                    *leader = None;
                    return Poll::Pending;
                }
                (SendState::Unchanged, None) => return Poll::Pending,
                (SendState::Unchanged, leader @ Some(Leader::Yielding)) => {
                    if let Some(store) = node.log.store() {
                        store.write_now(self.generation);
                    }
                    *leader =
                        Some(Leader::Writing(Box::pin(time::sleep(Duration::from_millis(SENT_MS_MAX)))));
                }
                (SendState::Unchanged, Some(Leader::Writing(sleep))) => {
                    ready!(sleep.as_mut().poll(cx));
                    tracing::warn!(
                        "replies leave before the log is written and sent: the disk takes nothing"
                    );
                    sent.give_up(self.generation.number());
                }
            }
        }
    }
}
