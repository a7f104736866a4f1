//! The writes that are waiting for a document's next batch, and the clients that are waiting for them.

use std::collections::VecDeque;
use std::sync::Arc;

use rustidocs_runtime::client::Command;
use shared::names::DocumentId;
use tokio::sync::oneshot;

use super::call::WriteRequest;
use super::inbox::{self, InboxSender};
use super::{CallResponse, Problem};
use crate::room::writes::{Answer, Guard};

pub(super) type CallResult = Result<CallResponse, Problem>;

/// The recipient of a write's result.
#[derive(Debug)]
pub(super) enum Caller {
    /// A request that this service is handling.
    Waiting(oneshot::Sender<CallResult>),
    /// A Redis client, whose result is committed with the batch.
    Inbox(InboxSender),
}

/// Writes in order of arrival. A write that could not be parsed keeps its place, so that the answers are in
/// order too.
#[derive(Debug, Default)]
pub(super) struct WaitingWrites(VecDeque<(Result<Arc<WriteRequest>, Problem>, Caller)>);

impl WaitingWrites {
    pub(super) fn push(&mut self, request: Result<WriteRequest, Problem>, caller: Caller) {
        self.0.push_back((request.map(Arc::new), caller));
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn request(&self, index: usize) -> Option<&WriteRequest> {
        self.0.get(index)?.0.as_deref().ok()
    }

    pub(super) fn caller(&self, index: usize) -> Option<&Caller> {
        self.0.get(index).map(|(_, caller)| caller)
    }

    /// Drops the writes whose requests were canceled.
    pub(super) fn remove_canceled(&mut self) {
        self.0.retain(|(_, caller)| !matches!(caller, Caller::Waiting(reply) if reply.is_closed()));
    }

    /// Returns the candidates for the next batch. A write that creates a version is alone in its batch,
    /// because the version must contain all earlier writes and no later ones.
    pub(super) fn next_requests(&self) -> Vec<Result<Arc<WriteRequest>, Problem>> {
        let is_alone = |index: &usize| self.request(*index).and_then(WriteRequest::version_reason).is_some();
        let count = (0..self.len()).find(is_alone).map_or(self.len(), |index| index.max(1));
        self.0.iter().take(count).map(|(request, _)| request.clone()).collect()
    }

    /// Returns the answers for those of the first writes that came from the inbox, the commands that remove
    /// them from it, and the condition for committing both.
    pub(super) fn inbox_answers(
        &self,
        id: &DocumentId,
        results: &[CallResult],
    ) -> (Vec<Answer>, Vec<Command>, Guard) {
        let mut answers = Vec::new();
        let mut last = None;
        for ((_, caller), result) in self.0.iter().zip(results) {
            if let Caller::Inbox(sender) = caller {
                answers.push(sender.answer(result.clone()));
                last = Some(sender.entry);
            }
        }
        match last {
            Some(last) => (answers, inbox::remove_through(id, last), inbox::still_contains(id, last)),
            None => (answers, Vec::new(), Guard::default()),
        }
    }

    /// Removes the first writes, and sends their results to the requests that are waiting.
    pub(super) fn answer(&mut self, results: Vec<CallResult>) {
        for result in results {
            if let Some((_, Caller::Waiting(reply))) = self.0.pop_front() {
                let _ = reply.send(result);
            }
        }
    }

    /// Fails all writes. None of them has had an effect.
    pub(super) fn fail_all(&mut self, problem: &Problem) {
        self.answer(vec![Err(problem.clone()); self.len()]);
    }
}
