//! Applies API writes to a scratch copy and publishes them.
//!
//! The copy has its own connection to the room. The room rejects an edit by closing the connection, and that
//! must not affect browsers.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::http::StatusCode;
use bytes::Bytes;
use rustidocs_document::Applied;
use rustidocs_document::history::shapes::Reason;
use rustidocs_document::people::Author;
use rustidocs_document::people::person::Person;
use rustidocs_document::people::presence::SheetCursor;
use rustidocs_editor::{Bounds, User};
use rustidocs_files::Format;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, Instant, now_ms, timeout};
use shared::names::DocumentId;
use shared::protocol::state_vector::ClientId;

use super::call::{Body, CallOptions, Write, check_revision};
use super::read_marks::ReadMarks;
use super::receipts::{self, Receipt, Receipts};
use super::scratch::Scratch;
use super::{Answer, Problem, versions};
use crate::replica::presence::People;
use crate::replica::registry::Registry;
use crate::replica::room_connection::{
    Loaded, Outgoing, ROOM_DEADLINE, ReplicaMemory, RoomConnection, RoomEvent, load,
};
use crate::room::Request;
use crate::runtime::outbox::CloseReason;
use crate::store::history::versions::Marker;

/// The name under which people see a program whose token has none.
const NAMELESS: &str = "Program";

/// Time for which people see a program after its last write.
const SHOWN_FOR: Duration = Duration::from_secs(10);

/// The writes to one document.
pub(super) struct Writer {
    registry: Arc<Registry>,
    id: DocumentId,
    pub(super) connection: RoomConnection,
    /// `None` while another thread has it, and for good when it has an edit that the room will never get.
    scratch: Option<Scratch>,
    memory: ReplicaMemory,
    /// Number of edits that were sent to the room, and of those that are saved.
    sent: u64,
    saved: u64,
    people: People,
    /// The programs that people see, by their names, with the times of their last writes.
    shown: BTreeMap<String, (ClientId, Instant)>,
}

impl Writer {
    pub(super) async fn open(registry: Arc<Registry>, id: DocumentId) -> Result<Writer, Problem> {
        let options = registry.service.options(&id).await?;
        let Loaded { document, connection, memory, events } =
            load(&registry.service, &id, move |state| Scratch::load(options, state)).await?;
        let (sent, saved, people, shown) = Default::default();
        let mut writer =
            Writer { registry, id, connection, scratch: Some(document), memory, sent, saved, people, shown };
        writer.receive(Ok(events)).await?;
        Ok(writer)
    }

    /// Returns false once the copy has been discarded.
    pub(super) fn is_usable(&self) -> bool {
        self.scratch.is_some()
    }

    pub(super) async fn execute(&mut self, options: CallOptions, write: Write) -> Result<Answer, Problem> {
        let context = options.input_context();
        let CallOptions { mut author, holder, if_match, idempotency, .. } = options;
        let name = author.name.take().or(author.id.clone()).unwrap_or(NAMELESS.to_owned());
        author.name = Some(name.clone());
        let user = User { context, bounds: Bounds::Shared, ..User::writer(&name) };
        let service = self.registry.service.clone();
        let is_slow =
            matches!(write, Write::Content(Format::Csv | Format::Tsv | Format::Xlsx, ..) | Write::Restore(_));
        let _permit = if is_slow { Some(service.exports.take(holder.clone()).await?) } else { None };
        let receipts = idempotency
            .as_ref()
            .map(|it| Receipts::new(&service.client, &self.id, holder.as_deref(), &it.key));
        let digest = idempotency.map(|it| it.digest).unwrap_or_default();
        let known = match &receipts {
            Some(receipts) => receipts.get().await?,
            None => None,
        };
        let receipt = match known {
            Some(receipt) if receipt.digest != digest => {
                let message = "this Idempotency-Key was used for another request";
                return Err(Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "key_reused", message));
            }
            Some(receipt) => {
                self.complete(&receipt, author, receipts.as_ref()).await?;
                receipt
            }
            None => self.write(user, author, write, if_match, digest, receipts.as_ref()).await?,
        };
        Ok(Answer { revision: receipt.revision, body: Body::Json(receipt.answer) })
    }

    /// Makes an edit, and waits until it is saved.
    async fn write(
        &mut self,
        user: User,
        author: Author,
        write: Write,
        if_match: Option<Vec<u64>>,
        digest: String,
        receipts: Option<&Receipts<'_>>,
    ) -> Result<Receipt, Problem> {
        let before = check_revision(self.work(Scratch::revision).await?, if_match.as_deref())?;
        let is_conditional = if_match.is_some();
        let (service, id, name) = (self.registry.service.clone(), self.id.clone(), user.name.clone());
        if let (Write::Content(..), Some(text)) = (&write, self.scratch.as_mut().and_then(Scratch::text)) {
            text.seen = ReadMarks::read(&service.client, &id).await?;
        }
        if is_conditional && !receipts::claim(&service.client, &id, before).await? {
            return Err(Problem::changed());
        }
        let reason = match write {
            Write::Content(..) => Some(Reason::BeforeImport),
            Write::Restore(_) | Write::Revert(_) => Some(Reason::BeforeRestore),
            _ => None,
        };
        let written = async {
            let edit = move |scratch: &mut Scratch| {
                let (answer, mut pending) = scratch.write(user, write, is_conditional)?;
                Ok((
                    Receipt { digest, revision: scratch.revision()?, answer, update: pending.update()? },
                    pending.cursor,
                ))
            };
            let (mut receipt, cursor) = self.work(edit).await?;
            if reason.is_some() && service.history.is_some() && receipt.revision != before {
                let marker = Marker { version: reason, author: author.clone(), ..Marker::default() };
                let position = versions::mark(&service, &id, &marker).await?;
                if reason == Some(Reason::BeforeRestore) {
                    receipt.answer["undo"] = position.to_string().into();
                }
            }
            if let Some(receipts) = receipts
                && !receipts.begin(&receipt).await?
            {
                let message = "another request with this Idempotency-Key is being carried out: try again";
                return Err(Problem::new(StatusCode::CONFLICT, "in_progress", message));
            }
            self.show(name, cursor).await;
            self.publish(&receipt, author, receipts).await?;
            let mark = self.scratch.as_mut().and_then(Scratch::text).and_then(|text| text.mark.take());
            ReadMarks::record(&service.client, &id, mark).await;
            Ok(receipt)
        };
        let written: Result<Receipt, Problem> = written.await;
        let is_unchanged = |scratch: &Scratch| scratch.document().waiting().next().is_none();
        if written.is_err()
            && (self.work(Scratch::revision).await != Ok(before)
                || !self.scratch.as_ref().is_some_and(is_unchanged))
        {
            self.scratch = None;
        }
        let has_changed =
            written.as_ref().map_or_else(|problem| problem.code == "unconfirmed", |it| it.revision != before);
        if is_conditional && !has_changed {
            receipts::release(&service.client, &id, before).await;
        }
        written
    }

    /// Publishes the edit of an earlier request again, unless it is known to be saved.
    async fn complete(
        &mut self,
        receipt: &Receipt,
        author: Author,
        receipts: Option<&Receipts<'_>>,
    ) -> Result<(), Problem> {
        if receipt.update.is_empty() {
            return Ok(());
        }
        let update = receipt.update.clone();
        let completed = match self.work(move |scratch| scratch.take(&update)).await {
            Ok(_) => self.publish(receipt, author, receipts).await,
            Err(problem) => Err(problem),
        };
        completed.inspect_err(|_| self.scratch = None)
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
                    receipts.saved(receipt).await;
                }
                // A replica that fails here gets the edit when it rejoins or reloads.
                if let Some(replica) = self.registry.get(&self.id) {
                    let _ = replica.include(receipt.update.clone(), author).await;
                }
                return Ok(());
            }
            (Ok(Err(reason)), receipts) if reason.is_final() => {
                if let Some(receipts) = receipts {
                    receipts.refused().await;
                }
                reason.into()
            }
            (Ok(Err(reason)), _) => Problem::unconfirmed(reason),
            (Err(_), _) => Problem::unconfirmed("the edit was not saved in time"),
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
                    if scratch.receive(&update).map_err(|_| CloseReason::reloading())? != Applied::Known {
                        self.memory.grow(&update);
                    }
                }
                RoomEvent::SyncRequest(known) => {
                    let missing =
                        scratch.document().encode_since(&known).map_err(|_| CloseReason::reloading())?;
                    self.connection.push(Outgoing::Answer(missing.into())).await;
                }
                RoomEvent::Saved(edits) => self.saved = self.saved.max(edits),
                RoomEvent::AwarenessQuery => self.people.say_again(),
                RoomEvent::Awareness(_) => {}
            }
        }
        Ok(())
    }

    /// Lends the copy to another thread.
    async fn work<T: Send + 'static>(
        &mut self,
        work: impl FnOnce(&mut Scratch) -> Result<T, Problem> + Send + 'static,
    ) -> Result<T, Problem> {
        let mut scratch =
            self.scratch.take().ok_or_else(|| Problem::busy("the document is being reloaded"))?;
        let (result, scratch) =
            task::spawn_blocking(move || (work(&mut scratch), scratch)).await.map_err(Problem::damaged)?;
        self.scratch = Some(scratch).filter(|scratch| !scratch.document().is_broken());
        result
    }

    /// Shows people that a program writes, and where.
    async fn show(&mut self, name: String, cursor: Option<SheetCursor>) {
        let entry = self.shown.entry(name);
        let (client, written_at) =
            entry.or_insert_with_key(|name| (self.people.join(Person::new(name, None)), Instant::now()));
        *written_at = Instant::now();
        self.people.update(*client, |present| present.cursor = cursor);
        self.announce().await;
    }

    pub(super) async fn announce(&mut self) {
        let gone = self.shown.extract_if(.., |_, (_, written_at)| written_at.elapsed() >= SHOWN_FOR);
        gone.for_each(|(_, (client, _))| self.people.leave(client));
        if let Some(update) = self.people.announcement(now_ms()) {
            self.connection.push(Outgoing::Request(Request::Presence(Bytes::from(update)))).await;
        }
    }
}
