//! Computes API writes on a scratch copy, and commits them in batches through the document's
//! [write path](crate::room::writes).
//!
//! The scratch copy follows the room through its own connection, but never sends edits to it: an edit must
//! not be seen before it is committed.

use std::pin::pin;
use std::sync::Arc;

use futures_util::FutureExt;
use rustidocs_document::ApplyOutcome;
use rustidocs_document::history::schema::HistoryReason;
use rustidocs_document::users::Author;
use rustidocs_editor::text::rich_view;
use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::task;
use rustidocs_runtime::time::Duration;
use shared::names::DocumentId;

use super::apply::{AppliedWrite, AppliedWrites, apply_all};
use super::attendance::Attendance;
use super::call::{Body, WriteOp, WriteRequest, named_author};
use super::receipts::{Receipt, ReceiptKey, Receipts};
use super::revision::Revision;
use super::scratch::Scratch;
use super::waiting::{Caller, WaitingWrites};
use super::{CallResponse, Problem, bases, changes, revision, versions};
use crate::replica::registry::Registry;
use crate::replica::room_connection::{
    LoadedDocument, Outgoing, ReplicaMemory, RoomConnection, RoomEvent, load,
};
use crate::room::RoomRequest;
use crate::room::save::external_write;
use crate::room::writes::{Batch, CommitError, WriteTurn};
use crate::runtime::outbox::CloseReason;
use crate::store::export::WorkbookState;
use crate::store::history::versions::{Marker, RevertedEdits};

/// How long an API client remains in the collaborator list after its last write.
const SHOWN_FOR: Duration = Duration::from_secs(10);

/// Time for which an agent stays in the collaborator list. It covers the pauses between its calls.
const VISIT: Duration = Duration::from_secs(55);

type Outcomes = Vec<Result<AppliedWrite, Problem>>;

/// Handles the writes to one document.
pub(super) struct ApiWriter {
    registry: Arc<Registry>,
    id: DocumentId,
    pub(super) connection: RoomConnection,
    /// `None` while another thread is using the scratch copy. Also set to `None` permanently if the copy
    /// contains an edit that may never reach the log, or has missed an edit.
    scratch: Option<Scratch>,
    memory: ReplicaMemory,
    attendance: Attendance,
}

/// The reason why a batch has not answered any write.
#[derive(Debug)]
pub(super) enum BatchError {
    /// The scratch copy was out of date. The writes had no effect, and can be applied to a new copy.
    Stale(Problem),
    /// The writes had no effect, and cannot be applied at the moment.
    Failed(Problem),
}

impl<E: Into<Problem>> From<E> for BatchError {
    fn from(error: E) -> BatchError {
        BatchError::Failed(error.into())
    }
}

impl ApiWriter {
    pub(super) async fn open(registry: Arc<Registry>, id: DocumentId) -> Result<ApiWriter, Problem> {
        let options = registry.service.options(&id).await?;
        let LoadedDocument { document, connection, memory, events } =
            load(&registry.service, &id, move |state| Scratch::load(options, state)).await?;

        let attendance = Attendance::default();
        let mut writer = ApiWriter { registry, id, connection, scratch: Some(document), memory, attendance };
        writer.receive(Ok(events))?;
        Ok(writer)
    }

    /// Returns false once the scratch copy has been discarded.
    pub(super) fn is_usable(&self) -> bool {
        self.scratch.is_some()
    }

    /// Returns the revision and the workbook. Between batches, they contain only committed edits.
    pub(super) fn workbook(&mut self) -> Option<(u64, WorkbookState)> {
        if let Some(events) = self.connection.receive().now_or_never() {
            self.receive(events).ok()?;
        }
        let Scratch::Workbook(scratch) = self.scratch.as_ref()? else { return None };
        let revision = scratch.document.document().revision().ok()?;
        Some((revision, scratch.document.workbook().for_reader(Default::default()).into()))
    }

    /// Waits for the document's turn.
    pub(super) async fn take_turn(&mut self) -> Result<WriteTurn, Problem> {
        let service = self.registry.service.clone();
        let id = self.id.clone();
        Ok(self.while_following(Box::pin(WriteTurn::acquire(&service.client, &id))).await?)
    }

    /// Applies and answers as many of the waiting writes as fit in one batch.
    pub(super) async fn write_batch(
        &mut self,
        turn: &mut WriteTurn,
        waiting: &mut WaitingWrites,
    ) -> Result<(), BatchError> {
        self.ingest_external_write(turn).await?;
        let mut requests = waiting.next_requests();
        if let [Ok(request)] = &requests[..]
            && matches!(request.op, WriteOp::Revert(None))
        {
            requests = vec![Box::pin(self.compute_revert(request)).await];
        }
        self.catch_up().await.map_err(|reason| BatchError::Stale(reason.into()))?;

        let keys = requests.iter().flatten().filter_map(|request| ReceiptKey::of(&request.options)).collect();
        let receipts = Receipts::read(&self.registry.service.client, &self.id, keys).await?;
        let found = receipts.found.clone();
        if let Some(Ok(first)) = requests.first()
            && ReceiptKey::of(&first.options).is_none_or(|key| !found.contains_key(&key))
            && let Err(problem) = Box::pin(self.look_up_base(first)).await
        {
            if !self.is_usable() {
                return Err(BatchError::Stale(problem));
            }
            requests[0] = Err(problem);
        }
        let AppliedWrites { outcomes, is_dirty } =
            self.with_scratch(move |scratch| apply_all(scratch, requests, found)).await?;

        let committed = Box::pin(self.commit(turn, waiting, outcomes, &receipts)).await;
        if is_dirty || committed.is_err() {
            self.scratch = None;
        }
        committed
    }

    /// Looks up the changes since a write's base revision, unless the scratch copy already has them.
    async fn look_up_base(&mut self, request: &WriteRequest) -> Result<(), Problem> {
        let missing = |writer: &ApiWriter| writer.scratch.as_ref()?.missing_base(request);
        let Some(base) = missing(self) else { return Ok(()) };
        if let Some(replica) = self.registry.get(&self.id) {
            let changes = self.while_following(replica.text_changes(base)).await.unwrap_or_default();
            // The replica may have been ahead.
            if let Some(events) = self.connection.receive().now_or_never() {
                self.receive(events)?;
            }
            if let Some(text) = self.scratch.as_mut().and_then(Scratch::text) {
                text.changes.import(changes);
            }
        }
        if request.options.base.is_none() || missing(self).is_none() {
            return Ok(());
        }

        let service = self.registry.service.clone();
        let id = self.id.clone();
        let state = revision::encoded_state(&service, &id, request.options.budget.clone(), base);
        if let Some(state) = self.while_following(state).await? {
            self.with_scratch(move |scratch| scratch.learn_base(base, &state)).await?;
            if missing(self).is_none() {
                return Ok(());
            }
            tracing::warn!(document = %id, "failed to follow the edits since a base revision in the log");
        }

        // A read can return a state that was never a prefix of the log.
        let Some(text) = bases::find(&service.client, &id, Revision::State(base)).await? else {
            return Ok(());
        };
        self.with_scratch(move |scratch| scratch.learn_base_text(base, &text)).await
    }

    /// Applies a `SET` that preceded the waiting writes. A spreadsheet rejects it, so its order is
    /// irrelevant.
    async fn ingest_external_write(&mut self, turn: &mut WriteTurn) -> Result<(), BatchError> {
        if matches!(self.scratch, Some(Scratch::Workbook(_))) {
            return Ok(());
        }
        let service = self.registry.service.clone();
        let id = self.id.clone();
        let ingesting = external_write::ingest_in_turn(turn, service.directory.context(), &id);
        match self.while_following(Box::pin(ingesting)).await? {
            Some(_) => Ok(()),
            None => Err(BatchError::Stale(Problem::busy(CommitError::Superseded))),
        }
    }

    /// Fills in a revert's update. The history includes all earlier writes, because this one has the turn.
    async fn compute_revert(&mut self, request: &WriteRequest) -> Result<Arc<WriteRequest>, Problem> {
        let service = self.registry.service.clone();
        let id = self.id.clone();
        let mut update = None;
        if let Some(RevertedEdits { after: (ms, sequence), by: Some(author) }) =
            request.options.undone.clone()
        {
            let reverting = changes::revert(&service, &id, author, LogId { ms, sequence });
            update = Some(self.while_following(Box::pin(reverting)).await?);
        }
        Ok(Arc::new(WriteRequest { options: request.options.clone(), op: WriteOp::Revert(update) }))
    }

    /// Makes the edits on the scratch copy take effect, and answers their writes.
    async fn commit(
        &mut self,
        turn: &mut WriteTurn,
        waiting: &mut WaitingWrites,
        mut outcomes: Outcomes,
        receipts: &Receipts,
    ) -> Result<(), BatchError> {
        self.admit(waiting, &mut outcomes).await?;
        self.create_version(waiting, &mut outcomes).await?;

        let mut results = Vec::from_iter(outcomes.iter().map(response));
        let (answers, removal, guard) = waiting.inbox_answers(&self.id, &results);
        let applied = || outcomes.iter().flatten();
        // If a retry is rejected, committing the batch stops a paused service from applying the first
        // attempt.
        let may_be_retry = |index| waiting.request(index).is_some_and(|it| it.options.idempotency.is_some());
        if applied().next().is_none() && answers.is_empty() && !(0..results.len()).any(may_be_retry) {
            waiting.answer(results);
            return Ok(());
        }

        let edits = applied().flat_map(|write| write.edits.iter().cloned()).collect();
        let batch = Batch { edits, answers };
        let new_receipts: Vec<(&ReceiptKey, &Receipt)> =
            applied().filter_map(|write| Some((write.receipt_key.as_ref()?, &write.receipt))).collect();
        let mut commands = receipts.store(&self.id, &new_receipts);
        commands.extend(removal);

        let published = match self.while_following(Box::pin(turn.commit_if(&guard, &batch, commands))).await {
            Ok(false) => return Err(BatchError::Stale(Problem::busy("the stream of edits has changed"))),
            Ok(true) => {
                self.show_authors(waiting, &outcomes).await;
                self.publish(turn, batch).await
            }
            Err(CommitError::Unconfirmed(why)) => Err(Problem::unconfirmed(why)),
            Err(error @ CommitError::Superseded) => return Err(BatchError::Stale(Problem::busy(error))),
            Err(CommitError::Rejected(error)) => return Err(error.into()),
        };

        match published {
            Ok(()) => self.record_bases(&outcomes).await,
            Err(problem) => {
                self.scratch = None;
                // A rejection may have been caused by an earlier write of this batch.
                let first = results.iter().position(Result::is_ok).unwrap_or(results.len());
                results[first..].fill(Err(problem));
            }
        }
        waiting.answer(results);
        Ok(())
    }

    /// Checks the edits against the document's size limits and its owner's budget. The batch ends at the
    /// first write that does not fit.
    async fn admit(&mut self, waiting: &WaitingWrites, outcomes: &mut Outcomes) -> Result<(), BatchError> {
        let growth = Vec::from_iter(outcomes.iter().map(|outcome| outcome.as_ref().ok()?.growth));
        let admission = self.registry.service.directory.admit(&self.id, growth).await;
        let admission = admission.ok_or_else(|| BatchError::Stale(CloseReason::reloading().into()))?;
        let Err((index, reason)) = admission else { return Ok(()) };

        self.scratch = None;
        outcomes.truncate(index);
        // The estimates add up, so the write may fit in a batch of its own.
        if index > 0 {
            return Ok(());
        }
        // An entry of the inbox stays there until it fits, or is known never to fit.
        if !reason.is_final() && matches!(waiting.caller(index), Some(Caller::Inbox(_))) {
            return Err(reason.into());
        }
        outcomes.push(Err(reason.into()));
        Ok(())
    }

    /// Keeps the current content as a version, if the batch's only write replaces it.
    async fn create_version(&self, waiting: &WaitingWrites, outcomes: &mut Outcomes) -> Result<(), Problem> {
        let service = &self.registry.service;
        let (Some(request), [Ok(applied)]) = (waiting.request(0), &mut outcomes[..]) else { return Ok(()) };
        let version = request.version_reason();
        if version.is_none() || service.history.is_none() || applied.growth.is_none() {
            return Ok(());
        }

        let author = named_author(request.options.author.clone());
        let marker = Marker { version, author, ..Marker::default() };
        let position = versions::create_version(service, &self.id, &marker).await?;
        if version == Some(HistoryReason::BeforeRestore) {
            applied.receipt.answer["undo"] = position.to_string().into();
        }
        Ok(())
    }

    /// Publishes a committed batch. When this succeeds, the edits are saved, and reads include them.
    async fn publish(&mut self, turn: &mut WriteTurn, batch: Batch) -> Result<(), Problem> {
        for edit in &batch.edits {
            self.memory.grow(&edit.update);
        }
        let service = self.registry.service.clone();
        let id = self.id.clone();
        let publishing = async {
            let pause = || service.directory.wait_for_readers(&id);
            turn.publish(batch, pause).await.map_err(Problem::unconfirmed)?;
            // If the room has closed, the next one loads the edits from the log.
            let _ = service.directory.catch_up(&id).await;
            Ok(())
        };
        self.while_following(Box::pin(publishing)).await
    }

    async fn show_authors(&mut self, waiting: &WaitingWrites, outcomes: &Outcomes) {
        for (index, outcome) in outcomes.iter().enumerate() {
            if let (Some(request), Ok(applied)) = (waiting.request(index), outcome) {
                self.attendance.show(&request.options.author, applied.cursor.clone(), SHOWN_FOR);
            }
        }
        self.announce().await;
    }

    async fn record_bases(&self, outcomes: &Outcomes) {
        for applied in outcomes.iter().flatten() {
            if let Some(text) = &applied.text {
                bases::record(&self.registry.service.client, &self.id, applied.receipt.revision, text).await;
            }
        }
    }

    /// Applies every edit that is in the log by now, whichever service it came through.
    async fn catch_up(&mut self) -> Result<(), CloseReason> {
        let service = self.registry.service.clone();
        let id = self.id.clone();
        let caught_up = self.while_following(service.directory.catch_up(&id)).await;
        if let Some(events) = self.connection.receive().now_or_never() {
            self.receive(events)?;
        }
        if caught_up.is_none() || self.scratch.is_none() {
            self.scratch = None;
            return Err(CloseReason::reloading());
        }
        Ok(())
    }

    /// Runs a future while applying the room's messages, because the room disconnects a slow reader.
    async fn while_following<T>(&mut self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        let mut is_connected = true;
        loop {
            tokio::select! {
                biased;
                result = &mut work => return result,
                events = self.connection.receive(), if is_connected => {
                    is_connected = events.is_ok();
                    // A failure discards the scratch copy, which the next batch notices.
                    let _ = self.receive(events);
                }
            }
        }
    }

    /// Handles messages from the room. After an error, the writer is no longer usable.
    pub(super) fn receive(&mut self, events: Result<Vec<RoomEvent>, CloseReason>) -> Result<(), CloseReason> {
        let mut scratch = self.scratch.take().ok_or_else(CloseReason::reloading)?;
        for event in events? {
            match event {
                RoomEvent::Edit { update, .. } | RoomEvent::Missed(update) => {
                    let outcome = scratch.receive(&update).map_err(|_| CloseReason::reloading())?;
                    if outcome != ApplyOutcome::Known {
                        self.memory.grow(&update);
                    }
                }
                RoomEvent::AwarenessQuery => self.attendance.reannounce(),
                RoomEvent::SyncRequest(_) | RoomEvent::Saved(_) | RoomEvent::Awareness(_) => {}
            }
        }
        self.scratch = Some(scratch);
        Ok(())
    }

    /// Runs a function on the scratch copy in another thread.
    async fn with_scratch<T: Send + 'static>(
        &mut self,
        work: impl FnOnce(&mut Scratch) -> Result<T, Problem> + Send + 'static,
    ) -> Result<T, Problem> {
        let mut scratch = self.scratch.take().ok_or_else(CloseReason::reloading)?;
        let (result, scratch) =
            task::spawn_blocking(move || (work(&mut scratch), scratch)).await.map_err(Problem::corrupt)?;
        self.scratch = Some(scratch).filter(|scratch| !scratch.document().is_broken());
        result
    }

    /// Shows collaborators that an API client is working on the document. Returns whether it is rich text.
    pub(super) async fn visit(&mut self, author: &Author) -> Result<bool, Problem> {
        self.attendance.show(author, None, VISIT);
        self.announce().await;
        self.with_scratch(|scratch| {
            Ok(scratch.text().is_some_and(|text| matches!(rich_view(&text.document), Ok(Some(_)))))
        })
        .await
    }

    /// Notifies the room of the API clients that are present, if they have changed or a renewal is due.
    pub(super) async fn announce(&mut self) {
        if let Some(update) = self.attendance.announcement() {
            self.connection.push(Outgoing::Request(RoomRequest::Presence(update))).await;
        }
    }
}

fn response(outcome: &Result<AppliedWrite, Problem>) -> Result<CallResponse, Problem> {
    let Receipt { revision, answer, .. } = &outcome.as_ref().map_err(Problem::clone)?.receipt;
    Ok(CallResponse { revision: *revision, body: Body::Json(answer.clone()) })
}
