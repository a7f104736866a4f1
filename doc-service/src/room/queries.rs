//! Whole-document queries. They are slow on large documents, and a client may send them repeatedly.
//!
//! Queries have their own queue. After a query runs, all other work has priority for the same amount of time
//! that the query took. An edit therefore waits for at most one query, no matter how many are queued. The
//! queue has one slot per WebSocket client and one per HTTP request.

use std::collections::VecDeque;

use rustidocs_runtime::time::{Duration, Instant, sleep_until};
use tokio::sync::oneshot;

use super::actor::Actor;
use super::participants::ParticipantId;
use super::request::RoomQuery;
use super::state::Effects;
use crate::room::save::load::EncodedDocument;

/// Pending queries, in order.
#[derive(Debug)]
pub(super) struct QueryQueue {
    waiting: VecDeque<PendingQuery>,
    /// Other work takes priority over queries until this time.
    rests_until: Instant,
}

/// A pending query and its requester.
#[derive(Debug)]
pub(super) enum PendingQuery {
    /// A query from a client. The processing time is reported back to the client.
    Client(ParticipantId, RoomQuery, oneshot::Sender<Duration>),
    /// A request to read the whole document.
    Reader(oneshot::Sender<EncodedDocument>),
}

impl QueryQueue {
    pub(super) fn new(now: Instant) -> QueryQueue {
        QueryQueue { waiting: VecDeque::new(), rests_until: now }
    }

    pub(super) fn add(&mut self, waiting: PendingQuery) {
        self.waiting.push_back(waiting);
    }

    /// Drops the query of a client that has left.
    pub(super) fn leave(&mut self, client: ParticipantId) {
        self.waiting.retain(|waiting| !matches!(waiting, PendingQuery::Client(from, ..) if *from == client));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Waits until the next query is due. Cancel safe.
    pub(super) async fn due(&self) {
        if self.is_empty() {
            std::future::pending::<()>().await;
        }
        sleep_until(self.rests_until).await;
    }

    fn take_readers(&mut self) -> Vec<oneshot::Sender<EncodedDocument>> {
        let mut readers = Vec::new();
        for waiting in std::mem::take(&mut self.waiting) {
            match waiting {
                PendingQuery::Reader(reply) => readers.push(reply),
                client => self.waiting.push_back(client),
            }
        }
        readers
    }

    fn record_duration(&mut self, took: Duration, now: Instant) {
        self.rests_until = now + took;
    }
}

impl Actor {
    /// Answers the next query. All readers share one result.
    pub(super) fn answer_next(&mut self, begun: Instant, out: &mut Effects) {
        match self.questions.waiting.pop_front() {
            Some(PendingQuery::Client(from, question, reply)) => {
                self.room.handle_query(from, question, begun, out);
                let _ = reply.send(begun.elapsed());
            }
            Some(PendingQuery::Reader(first)) => {
                let mut readers = self.questions.take_readers();
                readers.push(first);
                readers.retain(|reply| !reply.is_closed());
                if !readers.is_empty() {
                    self.answer_readers(readers, out);
                }
            }
            None => {}
        }
        self.questions.record_duration(begun.elapsed(), Instant::now());
    }

    /// Replies to the pending readers. Each reader decodes the update on its own thread, which also validates
    /// it.
    fn answer_readers(&self, readers: Vec<oneshot::Sender<EncodedDocument>>, out: &mut Effects) {
        let Ok(update) = self.room.encode() else {
            out.broken = true;
            return;
        };
        let document = EncodedDocument { kind: self.options.kind, update, weight: self.room.size.weight() };
        for reply in readers {
            let _ = reply.send(document.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    fn client_query(client: u64) -> PendingQuery {
        PendingQuery::Client(ParticipantId(client), RoomQuery::WhoIsHere, oneshot::channel().0)
    }

    #[tokio::test(start_paused = true)]
    async fn queries_do_not_starve_other_work() {
        let mut questions = QueryQueue::new(Instant::now());
        assert!(questions.due().now_or_never().is_none(), "no query should be pending");
        questions.add(client_query(1));
        questions.add(client_query(2));
        questions.due().await;
        let answered_at = Instant::now();
        questions.record_duration(Duration::from_millis(400), answered_at);
        assert!(questions.due().now_or_never().is_none());
        questions.due().await;
        assert!(answered_at.elapsed() >= Duration::from_millis(400));
        questions.leave(ParticipantId(2));
        questions.leave(ParticipantId(1));
        assert!(questions.is_empty());
    }

    #[test]
    fn batching_preserves_per_client_order() {
        let mut questions = QueryQueue::new(Instant::now());
        for client in 0..3 {
            questions.add(client_query(client));
            questions.add(PendingQuery::Reader(oneshot::channel().0));
        }
        assert_eq!(questions.take_readers().len(), 3);
        let clients = questions.waiting.iter().filter_map(|one| match one {
            PendingQuery::Client(ParticipantId(client), ..) => Some(*client),
            PendingQuery::Reader(_) => None,
        });
        assert_eq!(clients.collect::<Vec<_>>(), [0, 1, 2]);
    }
}
