//! Decides which service handles a published request. This module performs no I/O.
//!
//! Every service receives every message, and messages have no identity: a client can publish the same edit
//! twice, and expects it to be applied twice. A service therefore appends a *claim* to a stream, with the
//! digests of the messages that it takes. It may only do so after reading all earlier claims. Each digest in
//! a claim cancels one received copy of that message, in every service, including the claim's author.
//!
//! A service briefly defers to the author of the newest claim. If that service has failed,
//! the others still hold everything that it had not claimed.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::time::{Duration, Instant};
use sha1::{Digest, Sha1};
use tokio::sync::OwnedSemaphorePermit;

use super::request::Request;

/// Grace period in which only the author of the newest claim may claim the next messages.
const GRACE_PERIOD: Duration = Duration::from_secs(1);

/// Timeout for a heartbeat from a service that is executing requests.
pub(super) const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(5);

/// Limits for the edits in one claim.
const EDITS_MAX: usize = 1_000;
const EDIT_BYTES_MAX: usize = 1024 * 1024;

/// Maximum number of requests to execute in one claim. They must fit in the document's queue of API calls.
const EXECUTED_MAX: usize = shared::limits::API_WAITING_MAX / 2;

/// A request that this service has received.
#[derive(Debug)]
pub(super) struct Received {
    pub(super) request: Request,
    pub(super) digest: u64,
    /// The earliest time at which it could have been published. Older claims refer to other copies.
    pub(super) not_before: Instant,
    /// True if another service has missed this request and claimed a later one, so it would be out of order.
    pub(super) is_overtaken: bool,
    pub(super) _permits: Vec<OwnedSemaphorePermit>,
}

/// An entry in the claims stream.
#[derive(Debug)]
pub(super) struct Claim {
    pub(super) id: LogId,
    pub(super) made_at: Instant,
    pub(super) service: String,
    pub(super) digests: Vec<u64>,
    /// True if the service is executing the requests itself, until the next claim. Without digests, the entry
    /// is only a heartbeat.
    pub(super) is_running: bool,
}

/// A claim that this service wants to make.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Proposal {
    pub(super) digests: Vec<u64>,
    /// The messages to add to the document's stream of edits, in the same transaction.
    pub(super) edits: Vec<Bytes>,
    pub(super) is_running: bool,
}

/// The next action for a service.
#[derive(Debug)]
pub(super) enum Step {
    /// Wait for a request.
    Idle,
    /// Wait for another service, and read its claims.
    Wait,
    /// Try to make a claim, and read the claims.
    Claim(Proposal),
    /// Execute and answer these requests, which were claimed at this time.
    Execute(Vec<Received>, Instant),
    /// Report that the service that was executing these requests has failed.
    Abandon(Vec<Received>),
}

/// One document's requests that have not been handled yet, as far as this service knows.
#[derive(Debug)]
pub(super) struct Backlog {
    service: String,
    waiting: VecDeque<Received>,
    /// The claimed messages that have not been received. For each digest, the claims' ids and times.
    expected: BTreeMap<u64, VecDeque<(LogId, Instant)>>,
    /// The time of the newest claim, if another service made it.
    claimed_by_other_at: Option<Instant>,
    running: Option<Running>,
    abandoned: Vec<Received>,
}

/// The newest claim, if its requests are being executed.
#[derive(Debug)]
struct Running {
    claim: LogId,
    service: String,
    alive_at: Instant,
    requests: Vec<Received>,
}

/// Returns the digest that identifies a message in a claim.
pub(super) fn digest(channel: &[u8], payload: &[u8]) -> u64 {
    let hash = Sha1::new().chain_update(channel).chain_update(payload).finalize();
    u64::from_be_bytes(hash.first_chunk().copied().unwrap_or_default())
}

impl Received {
    /// Returns the message if it belongs in the document's stream of edits.
    fn edit(&self) -> Option<&Bytes> {
        match &self.request {
            Request::Document(_, json) if !self.is_overtaken => Some(json),
            _ => None,
        }
    }
}

impl Backlog {
    pub(super) fn new(service: String) -> Backlog {
        Backlog {
            service,
            waiting: VecDeque::new(),
            expected: BTreeMap::new(),
            claimed_by_other_at: None,
            running: None,
            abandoned: Vec::new(),
        }
    }

    pub(super) fn receive(&mut self, requests: impl IntoIterator<Item = Received>) {
        self.waiting.extend(requests);
        self.cancel_claimed();
    }

    /// Records the next claim in the stream.
    pub(super) fn record(&mut self, claim: Claim) {
        let Claim { id, made_at, service, digests, is_running } = claim;
        if is_running && digests.is_empty() {
            if let Some(running) = self.running.as_mut().filter(|running| running.service == service) {
                running.alive_at = made_at;
            }
            return;
        }

        let is_own = service == self.service;
        // The service that has taken over may have started later, and never have received these requests.
        let is_interrupted = |running: &Running| ![&service, &self.service].contains(&&running.service);
        if let Some(interrupted) = self.running.take().filter(is_interrupted) {
            self.abandoned.extend(interrupted.requests);
        }
        self.claimed_by_other_at = (!is_own).then_some(made_at);
        if is_running {
            self.running = Some(Running { claim: id, service, alive_at: made_at, requests: Vec::new() });
        }

        for digest in digests {
            self.expected.entry(digest).or_default().push_back((id, made_at));
        }
        self.cancel_claimed();
    }

    /// Removes the waiting requests that have been claimed.
    fn cancel_claimed(&mut self) {
        let Some(horizon) = self.waiting.front().map(|oldest| oldest.not_before) else { return };
        self.expected.retain(|_, claims| claims.back().is_some_and(|(_, made_at)| *made_at >= horizon));

        let mut skipped = Vec::new();
        let mut overtaken = 0;
        while !self.expected.is_empty()
            && let Some(received) = self.waiting.pop_front()
        {
            let Some(claim) = self.take_claim(&received) else {
                skipped.push(received);
                continue;
            };
            overtaken = skipped.len();
            if let Some(running) = self.running.as_mut().filter(|running| running.claim == claim) {
                running.requests.push(received);
            }
        }

        for (index, mut received) in skipped.into_iter().enumerate().rev() {
            received.is_overtaken |= index < overtaken;
            self.waiting.push_front(received);
        }
    }

    fn take_claim(&mut self, received: &Received) -> Option<LogId> {
        let claims = self.expected.get_mut(&received.digest)?;
        let found = std::iter::from_fn(|| claims.pop_front()).find(|(_, at)| *at >= received.not_before);
        if claims.is_empty() {
            self.expected.remove(&received.digest);
        }
        found.map(|(claim, _)| claim)
    }

    /// Returns true if the newest claim is this service's claim to execute requests.
    pub(super) fn is_executing(&self) -> bool {
        self.running.as_ref().is_some_and(|running| running.service == self.service)
    }

    pub(super) fn next_step(&mut self, now: Instant) -> Step {
        if !self.abandoned.is_empty() {
            return Step::Abandon(std::mem::take(&mut self.abandoned));
        }

        match &mut self.running {
            Some(own) if own.service == self.service && !own.requests.is_empty() => {
                Step::Execute(std::mem::take(&mut own.requests), own.alive_at)
            }
            // Even an empty claim notifies the other services that the requests have been answered.
            Some(own) if own.service == self.service => Step::Claim(self.propose()),
            Some(other) if other.requests.is_empty() && self.waiting.is_empty() => Step::Idle,
            Some(other) if now < other.alive_at + HEARTBEAT_TIMEOUT => Step::Wait,
            Some(_) => Step::Claim(self.propose()),
            None if self.waiting.is_empty() => Step::Idle,
            None if self.claimed_by_other_at.is_some_and(|at| now < at + GRACE_PERIOD) => Step::Wait,
            None => Step::Claim(self.propose()),
        }
    }

    /// Proposes the oldest requests: either edits, or requests to execute.
    fn propose(&self) -> Proposal {
        let mut proposal = Proposal::default();
        let mut bytes = 0;
        for received in self.waiting.iter().take(EDITS_MAX) {
            let Some(edit) = received.edit().filter(|_| bytes < EDIT_BYTES_MAX) else { break };
            bytes += edit.len();
            proposal.edits.push(edit.clone());
            proposal.digests.push(received.digest);
        }

        if proposal.edits.is_empty() {
            let executed = self.waiting.iter().take(EXECUTED_MAX).take_while(|next| next.edit().is_none());
            proposal.digests = executed.map(|received| received.digest).collect();
            proposal.is_running = !proposal.digests.is_empty();
        }
        proposal
    }

    /// Removes the waiting requests that may have been published more than `age` ago.
    pub(super) fn take_older_than(&mut self, age: Duration, now: Instant) -> Vec<Received> {
        let count = self.waiting.iter().take_while(|received| received.not_before + age < now).count();
        self.waiting.drain(..count).collect()
    }

    /// Removes all waiting requests, because no claim can be made.
    pub(super) fn take_all(&mut self) -> Vec<Received> {
        self.running = None;
        self.waiting.drain(..).collect()
    }
}

#[cfg(test)]
#[path = "claims_tests.rs"]
mod tests;
