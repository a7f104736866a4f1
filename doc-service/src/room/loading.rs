//! Loads data from the cluster. The whole document is read when it is opened or found to be corrupt, and the
//! log is read when messages have been missed.
//!
//! A document whose log is empty or a [`tail`] is loaded lazily. Clients that only open the document are
//! served the stored state directly.

use std::sync::Arc;

use rustidocs_document::{Document, DocumentKind, DocumentOptions};
use rustidocs_runtime::client::document::{CatchUp, DocumentClient, LogId, OpenedDocument, StoredState};
use rustidocs_runtime::time::Instant;
use shared::names::DocumentId;
use shared::protocol::StateVector;

use super::actor::{Actor, RoomExit};
use super::publications::Publications;
use super::queries::QueryQueue;
use super::save_coordinator::SaveCoordinator;
use super::size::DocumentSize;
use super::state::Effects;
use super::{Context, Room};
use crate::auth::scope::root_document;
use crate::room::save::load::Size;
use crate::room::save::{external_write, load, tail};
use crate::runtime::outbox::CloseReason;
use crate::store::catalog::MetaLookup;

impl Actor {
    /// Opens a document. Subscribes before reading the state and log, so no update is missed in between.
    pub(super) async fn open(context: Arc<Context>, id: DocumentId) -> Result<Actor, RoomExit> {
        let (options, mut holder) = match external_write::ingest_unless_busy(&context, &id).await? {
            MetaLookup::Document(meta) => (meta.options(), meta.budget_holder().map(str::to_owned)),
            MetaLookup::Nothing => (DocumentKind::Text.into(), None),
            MetaLookup::Deleted => return Err(RoomExit::Closed(CloseReason::Deleted)),
        };
        let kind = options.kind;
        let root = root_document(&id);
        if root != id
            && let MetaLookup::Document(parent) = context.catalog.find(&root).await?
        {
            holder = parent.budget_holder().map(str::to_owned);
        }

        let OpenedDocument { document_client, subscription, mut content } =
            DocumentClient::open(&context.client, &id).await?;
        let position = content.position;
        let covers = log_position(&content);
        let tail_bytes = tail::merge(&context.client, &id, &mut content).await?;
        let weighed = load::measure(&context.memory, content).await?;
        let size =
            DocumentSize::new(context.memory.reserve_for(holder.as_deref()), weighed.state, weighed.log);
        let mut size = size.map_err(RoomExit::Closed)?;
        size.add(Size { bytes: tail_bytes, weight: 0 });
        let weight = weighed.weight();

        let now = Instant::now();
        let mut saving = SaveCoordinator::new(&context, covers, position);
        saving.tail_bytes = tail_bytes;
        let has_log = weighed.log.bytes > 0;
        if has_log {
            // The log may contain updates that are not in any snapshot yet, and the service that wrote them
            // may no longer be running.
            saving.ticker.mark_dirty(now);
        }

        let metrics = context.metrics.clone();
        let entries = weighed.content.entries.clone();
        let mut room = match weighed.complete_state(kind) {
            Some(state) => Room::from_stored(kind, state, weighed.known.clone(), size, metrics, now),
            None => {
                Room::new(merge(&context, &id, options, weight, weighed.content).await?, size, metrics, now)
            }
        };
        room.has_irregular_log = has_log;
        if room.document.pending_updates().next().is_some() {
            for entry in &entries {
                room.record_pending(&entry.update, &entry.author);
            }
        }
        tracing::info!(weight, %position, "opened a document");
        let now = Instant::now();
        Ok(Actor {
            id,
            options,
            publications: Publications::new(document_client.clone(), context.metrics.clone()),
            document_client,
            subscription,
            room,
            position,
            questions: QueryQueue::new(now),
            saving,
            channel_lost_at: None,
            relay_after: now,
            used_at: now,
            last_permit: None,
            reload_after: now,
            paced: Vec::new(),
            stopping: Vec::new(),
            context,
        })
    }

    /// Decodes the document from its stored bytes if it has not been loaded yet.
    pub(super) async fn load(&mut self) -> Result<(), RoomExit> {
        let Some(update) = self.room.stored_update() else { return Ok(()) };
        let state = Some(StoredState { covers: self.saving.covers, update });
        let content = CatchUp { state, entries: Vec::new(), position: self.position };
        let document =
            Box::pin(merge(&self.context, &self.id, self.options, self.room.size.weight(), content)).await?;
        self.room.set_document(document);
        Ok(())
    }

    /// Reads the log entries that follow the last entry known to have been applied.
    pub(super) async fn read_log(&mut self) -> Result<Effects, RoomExit> {
        let content = self.document_client.read_log_since(self.position).await?;
        if content.state.is_some() || !content.entries.is_empty() {
            self.load().await?;
        }
        let mut out = Effects::default();
        if let Some(state) = content.state {
            self.room.merge_saved_state(&state.update, &mut out);
        }
        self.room.read_missed(&content.entries, &mut out);
        self.position = content.position;
        Ok(out)
    }

    /// Rebuilds the document from the state and the log, either to discard an update that corrupted it or to
    /// recover updates that were dropped in an overflow.
    ///
    /// If the in-memory document is intact, it is merged first so that its content is preserved. This keeps
    /// the room consistent with its clients, because when two different edits share an id, the edit that is
    /// merged first wins.
    pub(super) async fn reload(&mut self) -> Result<Effects, RoomExit> {
        self.context.metrics.rebuilt_total.inc();
        let mut content = self.document_client.load().await?;
        let position = content.position;
        let covers = log_position(&content);
        let mut out = Effects::default();
        if let Some(state) = &content.state {
            self.room.merge_saved_state(&state.update, &mut out);
        }
        match self.room.document.encode_since(&StateVector::new()) {
            Ok(update) => {
                tracing::warn!(
                    document = %self.id,
                    "too many updates have missing dependencies; reloading the document"
                );
                content.state = Some(StoredState { covers, update: update.into() });
            }
            Err(_) => tracing::error!(document = %self.id, "the document became inconsistent; reloading it"),
        }
        out.broken = false;

        // The running save must release its memory.
        self.saving = SaveCoordinator::new(&self.context, covers, position);
        let weighed = load::measure(&self.context.memory, content).await?;
        let state = weighed.state;
        let log = weighed.log;
        let weight = weighed.weight();
        let document = merge(&self.context, &self.id, self.options, weight, weighed.content).await?;
        self.position = position;
        self.room.has_irregular_log = true;
        self.room.replace(document, &mut out);
        if out.broken {
            return Err(RoomExit::Closed(CloseReason::Damaged("the document is corrupt".into())));
        }
        let size = &mut self.room.size;
        let now = Instant::now();
        size.record_measurement(state, size.log(), now);
        size.add(log);
        self.saving.mark_modified(now);
        self.saving.mark_log_suspect(now);
        Ok(out)
    }
}

fn log_position(content: &CatchUp) -> LogId {
    content.state.as_ref().map_or(LogId::START, |state| state.covers)
}

/// Merges state and log, removing entries that would corrupt the document.
async fn merge(
    context: &Context,
    id: &DocumentId,
    options: DocumentOptions,
    weight: usize,
    content: CatchUp,
) -> Result<Document, RoomExit> {
    let loaded =
        context.memory.with_copy_reservation(weight, move || load::merge(options, content)).await??;
    load::remove_bad_entries(&context.client, id, &loaded.culprits).await?;
    Ok(loaded.document)
}
