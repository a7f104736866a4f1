//! Applies API writes to a scratch copy and publishes them.
//!
//! The scratch copy has its own connection to the room, because the room rejects an edit by closing the
//! connection, which must not affect web clients.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::FutureExt;
use rustidocs_document::ApplyOutcome;
use rustidocs_document::history::schema::HistoryReason;
use rustidocs_document::users::Author;
use rustidocs_document::users::collaborator::Collaborator;
use rustidocs_document::users::presence::SheetCursor;
use rustidocs_editor::{CommandLimits, EditorUser};
use rustidocs_files::Format;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, Instant, now_ms, timeout};
use shared::error_code::ErrorCode;
use shared::names::DocumentId;
use shared::protocol::state_vector::ClientId;

use super::call::{Body, CallOptions, WriteOp, check_revision};
use super::receipts::{self, Receipt, Receipts};
use super::revision::Revision;
use super::scratch::Scratch;
use super::{CallResponse, Problem, bases, versions};
use crate::replica::presence::Collaborators;
use crate::replica::registry::Registry;
use crate::replica::room_connection::{
    LoadedDocument, Outgoing, ROOM_DEADLINE, ReplicaMemory, RoomConnection, RoomEvent, load,
};
use crate::room::RoomRequest;
use crate::runtime::outbox::CloseReason;
use crate::store::history::versions::Marker;

/// Display name for an API client whose token does not include a name.
const NAMELESS: &str = "API client";

/// How long an API client remains in the collaborator list after its last write.
const SHOWN_FOR: Duration = Duration::from_secs(10);

/// Time for which an agent stays in the collaborator list. It covers the pauses between its calls.
const VISIT: Duration = Duration::from_secs(55);

/// Handles the writes to one document.
pub(super) struct ApiWriter {
    registry: Arc<Registry>,
    id: DocumentId,
    pub(super) connection: RoomConnection,
    /// `None` while another thread is using the scratch copy. Also set to `None` permanently if the copy
    /// contains an edit that will never reach the room.
    scratch: Option<Scratch>,
    memory: ReplicaMemory,
    /// The number of edits sent to the room, and the number saved so far.
    sent: u64,
    saved: u64,
    people: Collaborators,
    /// Visible API clients, with the time at which they leave.
    shown: BTreeMap<Collaborator, (ClientId, Instant)>,
}

impl ApiWriter {
    pub(super) async fn open(registry: Arc<Registry>, id: DocumentId) -> Result<ApiWriter, Problem> {
        let options = registry.service.options(&id).await?;
        let LoadedDocument { document, connection, memory, events } =
            load(&registry.service, &id, move |state| Scratch::load(options, state)).await?;

        let mut writer = ApiWriter {
            registry,
            id,
            connection,
            scratch: Some(document),
            memory,
            sent: 0,
            saved: 0,
            people: Collaborators::default(),
            shown: BTreeMap::new(),
        };
        writer.receive(Ok(events)).await?;
        Ok(writer)
    }

    /// Returns false once the scratch copy has been discarded.
    pub(super) fn is_usable(&self) -> bool {
        self.scratch.is_some()
    }

    pub(super) async fn execute(
        &mut self,
        options: CallOptions,
        write: WriteOp,
    ) -> Result<CallResponse, Problem> {
        let context = options.input_context();
        let CallOptions { author, holder, budget, if_match, idempotency, .. } = options;
        let author = named_author(author);
        let name = author.name.clone().unwrap_or_default();
        let user = EditorUser { context, bounds: CommandLimits::Shared, ..EditorUser::writer(&name) };

        let service = self.registry.service.clone();
        let is_slow = matches!(
            write,
            WriteOp::Content(Format::Csv | Format::Tsv | Format::Xlsx, ..) | WriteOp::Restore(_)
        );
        let _permit = if is_slow { Some(service.exports.acquire(budget).await?) } else { None };

        let receipts = idempotency
            .as_ref()
            .map(|idempotency| Receipts::new(&service.client, &self.id, holder.as_deref(), &idempotency.key));
        let digest = idempotency.map(|idempotency| idempotency.digest).unwrap_or_default();
        let known = match &receipts {
            Some(receipts) => receipts.get().await?,
            None => None,
        };

        let receipt = match known {
            Some(receipt) if receipt.digest != digest => {
                let message = "this Idempotency-Key was already used for a different request";
                return Err(Problem::new(ErrorCode::KeyReused, message));
            }
            Some(receipt) => {
                self.republish_if_unsaved(&receipt, author, receipts.as_ref()).await?;
                receipt
            }
            None => self.write(user, author, write, if_match, digest, receipts.as_ref()).await?,
        };
        Ok(CallResponse { revision: receipt.revision, body: Body::Json(receipt.answer) })
    }

    /// Applies an edit and waits until it is saved.
    async fn write(
        &mut self,
        user: EditorUser,
        author: Author,
        write: WriteOp,
        if_match: Option<Vec<Revision>>,
        digest: String,
        receipts: Option<&Receipts<'_>>,
    ) -> Result<Receipt, Problem> {
        let is_conditional = if_match.is_some();
        let is_text = matches!(write, WriteOp::Text { .. });
        if is_conditional || write.needs_latest() {
            let caught_up = self.catch_up().await;
            if caught_up.is_err() {
                self.scratch = None;
            }
            caught_up?;
        }

        let before = check_revision(self.with_scratch(Scratch::revision).await?, if_match.as_deref())?;
        let service = self.registry.service.clone();
        let id = self.id.clone();
        let base = match write {
            WriteOp::Text { base: Some(base), .. } if base != Revision::State(before) => {
                let message = "the base revision is unknown or has expired: read the document again";
                let unknown = Problem::new(ErrorCode::UnknownBase, message);
                Some(bases::find(&service.client, &id, base).await?.ok_or(unknown)?)
            }
            _ => None,
        };

        if is_conditional && !receipts::claim(&service.client, &id, before).await? {
            return Err(Problem::precondition_failed());
        }

        let reason = match write {
            WriteOp::Content(..) | WriteOp::Text { base: None, .. } => Some(HistoryReason::BeforeImport),
            WriteOp::Restore(_) | WriteOp::Revert(_) => Some(HistoryReason::BeforeRestore),
            _ => None,
        };
        let written = async {
            let edit = move |scratch: &mut Scratch| {
                let (answer, mut pending) = scratch.write(user, write, base.as_deref())?;
                let revision = scratch.revision()?;
                let update = pending.update()?;
                Ok((Receipt { digest, revision, answer, update }, pending.cursor))
            };
            let (mut receipt, cursor) = self.with_scratch(edit).await?;

            if reason.is_some() && service.history.is_some() && receipt.revision != before {
                let marker = Marker { version: reason, author: author.clone(), ..Marker::default() };
                let position = versions::create_version(&service, &id, &marker).await?;
                if reason == Some(HistoryReason::BeforeRestore) {
                    receipt.answer["undo"] = position.to_string().into();
                }
            }

            if let Some(receipts) = receipts
                && !receipts.begin(&receipt).await?
            {
                let message = "another request with this Idempotency-Key is in progress: try again";
                return Err(Problem::new(ErrorCode::InProgress, message));
            }

            self.show_presence(&author, cursor, SHOWN_FOR).await;
            let text = self.scratch.as_mut().and_then(Scratch::text).filter(|_| is_text);
            let text = text.map(|text| text.document.visible().to_string());
            self.publish(&receipt, author, receipts).await?;
            if let Some(text) = text {
                bases::record(&service.client, &id, receipt.revision, &text).await;
            }
            Ok(receipt)
        };
        let written: Result<Receipt, Problem> = written.await;

        let is_unchanged = |scratch: &Scratch| scratch.document().pending_updates().next().is_none();
        if written.is_err()
            && (self.with_scratch(Scratch::revision).await != Ok(before)
                || !self.scratch.as_ref().is_some_and(is_unchanged))
        {
            self.scratch = None;
        }

        let has_changed = match &written {
            Ok(receipt) => receipt.revision != before,
            Err(problem) => problem.code == ErrorCode::Unconfirmed,
        };
        if is_conditional && !has_changed {
            receipts::release(&service.client, &id, before).await;
        }
        written
    }

    /// Applies every edit that is in the log by now, whichever service it came through.
    async fn catch_up(&mut self) -> Result<(), CloseReason> {
        let caught_up = self.registry.service.directory.catch_up(&self.id).await;
        if let Some(events) = self.connection.receive().now_or_never() {
            self.receive(events).await?;
        }
        caught_up.ok_or_else(CloseReason::reloading)
    }

    /// Republishes an earlier request's edit, unless it is known to be saved.
    async fn republish_if_unsaved(
        &mut self,
        receipt: &Receipt,
        author: Author,
        receipts: Option<&Receipts<'_>>,
    ) -> Result<(), Problem> {
        if receipt.update.is_empty() {
            return Ok(());
        }
        let update = receipt.update.clone();
        let completed = match self.with_scratch(move |scratch| scratch.apply_client_update(&update)).await {
            Ok(_) => self.publish(receipt, author, receipts).await,
            Err(problem) => Err(problem),
        };
        if completed.is_err() {
            self.scratch = None;
        }
        completed
    }

    /// Sends an edit to the room, and waits until it is saved.
    async fn publish(
        &mut self,
        receipt: &Receipt,
        author: Author,
        receipts: Option<&Receipts<'_>>,
    ) -> Result<(), Problem> {
        self.sent += 1;
        self.memory.grow(&receipt.update);
        let saved = async {
            self.connection.push(Outgoing::Edit(receipt.update.clone(), author.clone())).await;
            while self.saved < self.sent {
                let events = self.connection.receive().await;
                self.receive(events).await?;
            }
            Ok::<(), CloseReason>(())
        };

        let problem = match (timeout(ROOM_DEADLINE, saved).await, receipts) {
            (Ok(Ok(())), receipts) => {
                if let Some(receipts) = receipts {
                    receipts.mark_saved(receipt).await;
                }
                // If this fails, the replica receives the edit when it rejoins the room or reloads.
                if let Some(replica) = self.registry.get(&self.id) {
                    let _ = replica.ensure_applied(receipt.update.clone(), author).await;
                }
                return Ok(());
            }
            (Ok(Err(reason)), receipts) if reason.is_final() => {
                if let Some(receipts) = receipts {
                    receipts.discard().await;
                }
                reason.into()
            }
            (Ok(Err(reason)), _) => Problem::unconfirmed(reason),
            (Err(_), _) => Problem::unconfirmed("timed out saving the edit"),
        };
        self.scratch = None;
        Err(problem)
    }

    /// Handles messages from the room.
    pub(super) async fn receive(
        &mut self,
        events: Result<Vec<RoomEvent>, CloseReason>,
    ) -> Result<(), CloseReason> {
        for event in events? {
            let scratch = self.scratch.as_mut().ok_or_else(CloseReason::reloading)?;
            match event {
                RoomEvent::Edit { update, .. } | RoomEvent::Missed(update) => {
                    let outcome = scratch.receive(&update).map_err(|_| CloseReason::reloading())?;
                    if outcome != ApplyOutcome::Known {
                        self.memory.grow(&update);
                    }
                }
                RoomEvent::SyncRequest(known) => {
                    let missing =
                        scratch.document().encode_since(&known).map_err(|_| CloseReason::reloading())?;
                    self.connection.push(Outgoing::Answer(missing.into())).await;
                }
                RoomEvent::Saved(edits) => self.saved = self.saved.max(edits),
                RoomEvent::AwarenessQuery => self.people.reannounce(),
                RoomEvent::Awareness(_) => {}
            }
        }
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
    pub(super) async fn visit(&mut self, author: Author) -> Result<bool, Problem> {
        self.show_presence(&named_author(author), None, VISIT).await;
        self.with_scratch(|scratch| {
            Ok(scratch.text().is_some_and(|text| text.is_rich(Format::Markdown, &Default::default())))
        })
        .await
    }

    /// Shows collaborators that an API client is editing, along with its position.
    async fn show_presence(&mut self, author: &Author, cursor: Option<SheetCursor>, duration: Duration) {
        let entry = self.shown.entry(collaborator(author));
        let (client, until) =
            entry.or_insert_with_key(|person| (self.people.join(person.clone()), Instant::now()));
        *until = (Instant::now() + duration).max(*until);
        self.people.update(*client, |present| present.cursor = cursor.or(present.cursor.take()));
        self.announce().await;
    }

    pub(super) async fn announce(&mut self) {
        let gone = self.shown.extract_if(.., |_, (_, until)| *until <= Instant::now());
        for (_, (client, _)) in gone {
            self.people.leave(client);
        }

        if let Some(update) = self.people.announcement(now_ms()) {
            self.connection.push(Outgoing::Request(RoomRequest::Presence(Bytes::from(update)))).await;
        }
    }
}

/// Returns the author that a token's API writes are attributed to, who always has a name.
pub fn named_author(author: Author) -> Author {
    Author { name: author.name.or(author.id.clone()).or(Some(NAMELESS.to_owned())), ..author }
}

/// Builds the collaborator entry for an API client. The entry includes the account, so a member who also has
/// the document open is only listed once.
fn collaborator(author: &Author) -> Collaborator {
    Collaborator::new(author.name.as_deref().unwrap_or(NAMELESS), None)
        .with_identity(author.id.as_deref(), None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn member_has_same_identity_in_api_and_browser() {
        let author = Author { id: Some("ana".into()), link: None, name: Some("Ana".into()) };
        let browser = Collaborator::new("Ana", None).with_identity(Some("ana"), Some("laptop"));
        assert_eq!(collaborator(&author).key(), browser.key());
    }
}
