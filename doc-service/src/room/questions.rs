//! Questions about the whole document. The answer takes long if the document is long, and somebody may ask
//! again and again.
//!
//! Questions wait in a queue of their own. Everything else comes first, for as long as the last answer took.
//! So an edit waits for one answer at most, however many people ask. The queue has one place for each
//! WebSocket client and one for each HTTP request.

use std::collections::VecDeque;

use rustidocs_runtime::time::{Duration, Instant, sleep_until};
use tokio::sync::oneshot;

use super::actor::Actor;
use super::participants::ParticipantId;
use super::request::Question;
use super::state::Effects;
use crate::room::save::load::EncodedDocument;

/// The questions that wait, in order.
#[derive(Debug)]
pub(super) struct Questions {
    waiting: VecDeque<Waiting>,
    /// Until then, everything else comes first.
    rests_until: Instant,
}

/// Somebody who waits for an answer.
#[derive(Debug)]
pub(super) enum Waiting {
    /// A client, which is also told how long its answer took.
    Client(ParticipantId, Question, oneshot::Sender<Duration>),
    /// A reader of the whole document.
    Reader(oneshot::Sender<EncodedDocument>),
}

impl Questions {
    pub(super) fn new(now: Instant) -> Questions {
        Questions { waiting: VecDeque::new(), rests_until: now }
    }

    pub(super) fn add(&mut self, waiting: Waiting) {
        self.waiting.push_back(waiting);
    }

    /// Forgets the question of a client that has left.
    pub(super) fn leave(&mut self, client: ParticipantId) {
        self.waiting.retain(|waiting| !matches!(waiting, Waiting::Client(from, ..) if *from == client));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Waits until the next question may not wait any longer. It is cancel safe.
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
                Waiting::Reader(reply) => readers.push(reply),
                client => self.waiting.push_back(client),
            }
        }
        readers
    }

    fn answered(&mut self, took: Duration, now: Instant) {
        self.rests_until = now + took;
    }
}

impl Actor {
    /// Answers the next question. All readers get the same answer.
    pub(super) fn answer_next(&mut self, begun: Instant, out: &mut Effects) {
        match self.questions.waiting.pop_front() {
            Some(Waiting::Client(from, question, reply)) => {
                self.room.answer(from, question, begun, out);
                let _ = reply.send(begun.elapsed());
            }
            Some(Waiting::Reader(first)) => {
                let mut readers = self.questions.take_readers();
                readers.push(first);
                readers.retain(|reply| !reply.is_closed());
                if !readers.is_empty() {
                    self.answer_readers(readers, out);
                }
            }
            None => {}
        }
        self.questions.answered(begun.elapsed(), Instant::now());
    }

    /// Readers decode and thereby check the update, on a thread of their own.
    fn answer_readers(&self, readers: Vec<oneshot::Sender<EncodedDocument>>, out: &mut Effects) {
        let Ok(update) = self.room.encode() else {
            out.broken = true;
            return;
        };
        let document = EncodedDocument { kind: self.options.kind, update, weight: self.room.size().weight() };
        for reply in readers {
            let _ = reply.send(document.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    fn asks(client: u64) -> Waiting {
        Waiting::Client(ParticipantId(client), Question::WhoIsHere, oneshot::channel().0)
    }

    #[tokio::test(start_paused = true)]
    async fn after_an_answer_the_others_have_as_much_time() {
        let mut questions = Questions::new(Instant::now());
        assert!(questions.due().now_or_never().is_none(), "nobody asks");
        questions.add(asks(1));
        questions.add(asks(2));
        questions.due().await;
        let answered_at = Instant::now();
        questions.answered(Duration::from_millis(400), answered_at);
        assert!(questions.due().now_or_never().is_none());
        questions.due().await;
        assert!(answered_at.elapsed() >= Duration::from_millis(400));
        questions.leave(ParticipantId(2));
        questions.leave(ParticipantId(1));
        assert!(questions.is_empty());
    }

    #[test]
    fn readers_are_answered_together_and_clients_keep_their_order() {
        let mut questions = Questions::new(Instant::now());
        for client in 0..3 {
            questions.add(asks(client));
            questions.add(Waiting::Reader(oneshot::channel().0));
        }
        assert_eq!(questions.take_readers().len(), 3);
        let clients = questions.waiting.iter().filter_map(|one| match one {
            Waiting::Client(ParticipantId(client), ..) => Some(*client),
            Waiting::Reader(_) => None,
        });
        assert_eq!(clients.collect::<Vec<_>>(), [0, 1, 2]);
    }
}
