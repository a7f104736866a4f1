//! An API client that retries its edits until their outcome is known, and keeps the oracle informed.

use parking_lot::Mutex;
use rustidocs_runtime::rng::{Rng, random_id};
use rustidocs_runtime::time::Instant;

use super::Clause;
use super::document::Document;
use super::edit::{Base, Change, Edit, Locate};
use super::oracle::Oracle;
use super::run::{Run, Stuck, pick};
use super::transport::{Answer, Target, Transport, UNKNOWN_BASE, http, set};

/// The name of the counter for writes whose first answer did not tell their outcome.
pub(super) const INTERRUPTED: &str = "writes with an unknown outcome";

pub(super) struct Client<'a> {
    pub(super) transport: Transport,
    pub(super) target: Target<'a>,
    pub(super) oracle: &'a Mutex<Oracle>,
}

/// The final answer to an edit.
#[derive(Debug)]
pub(super) struct Outcome {
    pub(super) answer: Answer,
    pub(super) was_retried: bool,
}

impl<'a> Client<'a> {
    /// Creates a client that uses one of the two services, or a random node.
    pub(super) fn new(
        run: &'a Run,
        document: &'a Document,
        transport: Transport,
        service: usize,
        rng: &mut Rng,
    ) -> Client<'a> {
        let target = Target {
            run,
            document: &document.id,
            service: &run.services[service],
            nodes: [(); 2].map(|()| pick(rng, &run.nodes).as_str()),
            set_lock: &document.set_lock,
        };
        Client { transport, target, oracle: &document.oracle }
    }

    /// Reads the document until `is_current` accepts the text. A read may lag behind the latest write.
    pub(super) fn read(&self, clause: Clause, is_current: impl Fn(&str) -> bool) -> Result<Base, Stuck> {
        let Target { run, document, service, set_lock, .. } = self.target;
        run.poll(clause, || {
            let read_at = Some(Instant::now());
            let base = if self.transport == Transport::Set {
                let _no_pending_set = set_lock.lock();
                set::read_snapshot(run, document)?
            } else {
                http::read_text(service, document)?
            };
            if is_current(&base.text) {
                return Ok(Base { read_at, ..base });
            }
            Err(format!("{:?} reads {:?}", self.transport, Vec::from_iter(base.text.lines().take(3))))
        })
    }

    /// Sends one edit, and returns its final answer.
    pub(super) fn write_one(&self, change: Change, locate: Locate, base: Base) -> Result<Answer, Stuck> {
        let edit =
            Edit { change, locate, base, id: Some("1".to_owned()), idempotency_key: Some(random_id()) };
        Ok(self.write(&[edit])?.remove(0).answer)
    }

    /// Sends edits without waiting in between. Then retries those with a key whose outcome is unknown.
    pub(super) fn write(&self, edits: &[Edit]) -> Result<Vec<Outcome>, Stuck> {
        let run = self.target.run;
        for word in edits.iter().filter_map(|edit| edit.change.added_word()) {
            self.oracle.lock().record_sent(word, &self.transport.origin());
        }

        *run.in_flight.lock().entry(self.transport).or_default() += edits.len();
        let answers = self.transport.send(&self.target, edits);
        *run.in_flight.lock().entry(self.transport).or_default() -= edits.len();

        let mut outcomes = Vec::new();
        for (edit, answer) in edits.iter().zip(answers) {
            let is_unknown = answer == Answer::Unknown;
            if is_unknown {
                run.count(INTERRUPTED, &self.transport.name(), 1);
            }
            let was_retried =
                is_unknown && edit.idempotency_key.is_some() && self.transport != Transport::Set;
            let answer = if was_retried { self.settle(edit)? } else { answer };
            if answer == Answer::Missing {
                let attempt = if was_retried { "the retry of " } else { "" };
                let detail = format!("{:?} does not answer {attempt}{:?}", self.transport, edit.change);
                return Err(Stuck(Clause::Answered, detail));
            }
            let answer = match answer {
                Answer::Rejected(code) if code == UNKNOWN_BASE && self.may_be_lost(&edit.base) => {
                    Answer::Unavailable(code)
                }
                answer => answer,
            };
            self.record(edit, &answer);
            outcomes.push(Outcome { answer, was_retried });
        }
        Ok(outcomes)
    }

    /// Returns true if a fault may have made a revision unknown. A failover reorders the edits that were not
    /// saved yet. After any fault, an event can have a revision that only its own service has seen.
    fn may_be_lost(&self, base: &Base) -> bool {
        let run = self.target.run;
        run.has_faults && base.read_at.is_none_or(|moment| run.has_node_failed_since(moment))
    }

    /// Retries an edit with the same idempotency key until it is applied or rejected.
    fn settle(&self, edit: &Edit) -> Result<Answer, Stuck> {
        self.target.run.poll(Clause::Answered, || {
            match self.transport.send(&self.target, std::slice::from_ref(edit)).remove(0) {
                answer @ (Answer::Unknown | Answer::Unavailable(_)) => {
                    Err(format!("{:?} still gets {answer:?} for {:?}", self.transport, edit.change))
                }
                answer => Ok(answer),
            }
        })
    }

    fn record(&self, edit: &Edit, answer: &Answer) {
        let event = match answer {
            Answer::Applied | Answer::Stored => "applied writes",
            Answer::Rejected(_) => "rejected writes",
            Answer::Unavailable(_) => "writes that found the service unavailable",
            Answer::Unknown | Answer::Missing => "writes that cannot be retried",
        };
        self.target.run.count(event, &self.transport.name(), 1);

        let Some(word) = edit.change.added_word() else { return };
        match answer {
            Answer::Applied | Answer::Stored => self.oracle.lock().record_applied(word),
            Answer::Rejected(_) | Answer::Unavailable(_) => self.oracle.lock().record_rejected(word),
            Answer::Unknown | Answer::Missing => {}
        }
    }
}
