//! Reads from the cluster: the whole document after it was opened or broke, or the log after messages were
//! missed.
//!
//! A document whose log is empty is not loaded before it is needed. Whoever only opens it gets its state as
//! it was stored.

use std::sync::Arc;

use rustidocs_document::{Document, DocumentOptions, Kind};
use rustidocs_runtime::client::document::{CatchUp, DocumentClient, LogId, Opened, State};
use rustidocs_runtime::time::Instant;
use shared::names::DocumentId;
use shared::protocol::StateVector;

use super::actor::{Actor, End};
use super::saving::Saving;
use super::size::DocumentSize;
use super::state::Effects;
use super::{Context, Room};
use crate::room::save::{foreign, load};
use crate::runtime::outbox::CloseReason;
use crate::store::catalog::Found;

impl Actor {
    /// Opens a document. It subscribes first and then reads state and log, so that no update is missed in
    /// between.
    pub(super) async fn open(context: Arc<Context>, id: DocumentId) -> Result<Actor, End> {
        let options @ DocumentOptions { kind, .. } =
            match foreign::take(&context.catalog, &context.memory, &id).await? {
                Found::Document(meta) => meta.options(),
                Found::Nothing => Kind::Text.into(),
                Found::Deleted => return Err(End::Closed(CloseReason::Deleted)),
            };
        let Opened { document_client, subscription, content } =
            DocumentClient::open(&context.client, &id).await.map_err(|error| End::away(&error))?;
        let (position, covers) = (content.position, covers(&content));
        let weighed = load::weigh(&context.memory, content).await?;
        let size = DocumentSize::new(context.memory.reserve(), weighed.state, weighed.log);
        let (size, weight, now) = (size.map_err(End::Closed)?, weighed.weight(), Instant::now());
        let mut saving = Saving::new(&context, covers);
        if weighed.log.bytes > 0 {
            // The log may have updates that are in no snapshot, and the service that wrote them may be gone.
            saving.ticker.changed(now);
        }
        let metrics = context.metrics.clone();
        let room = match weighed.whole(kind) {
            Some(state) => Room::stored(kind, state, weighed.known.clone(), size, metrics, now),
            None => {
                Room::new(merge(&context, &id, options, weight, weighed.content).await?, size, metrics, now)
            }
        };
        tracing::info!(document = %id, weight, %position, "a document is open");
        Ok(Actor::new(context, options, document_client, subscription, room, saving, position))
    }

    /// Loads the document, if the room has only its stored bytes.
    pub(super) async fn load(&mut self) -> Result<(), End> {
        let Some(update) = self.room.stored_update() else { return Ok(()) };
        let state = Some(State { covers: self.saving.covers, update });
        let content = CatchUp { state, entries: Vec::new(), position: self.position };
        let document =
            merge(&self.context, &self.id, self.options, self.room.size().weight(), content).await?;
        self.room.give(document);
        Ok(())
    }

    /// Reads the log after the last entry that the document certainly has.
    pub(super) async fn read_log(&mut self) -> Result<Effects, End> {
        let content =
            self.document_client.read_log_since(self.position).await.map_err(|error| End::away(&error))?;
        if content.state.is_some() || !content.entries.is_empty() {
            self.load().await?;
        }
        let mut out = Effects::default();
        if let Some(state) = content.state {
            self.room.read_state(&state.update, &mut out);
        }
        self.room.read(&content.entries, Instant::now(), &mut out);
        self.position = content.position;
        Ok(out)
    }

    /// Builds the document again from state and log. This removes an update that broke it, or adds updates
    /// that had no room.
    ///
    /// A document that is not broken is merged first and stays as it is. Its clients have the same content,
    /// and of two different edits with the same id the first one counts.
    pub(super) async fn reload(&mut self) -> Result<Effects, End> {
        self.context.metrics.rebuilt_total.inc();
        let mut content = self.document_client.load().await.map_err(|error| End::away(&error))?;
        let (position, covers) = (content.position, covers(&content));
        let mut out = Effects::default();
        if let Some(state) = &content.state {
            self.room.read_state(&state.update, &mut out);
        }
        match self.room.document().encode_since(&StateVector::new()) {
            Ok(update) => {
                tracing::warn!(document = %self.id, "too many updates wait for others: state and log are read anew");
                content.state = Some(State { covers, update: update.into() });
            }
            Err(_) => tracing::error!(document = %self.id, "the document broke and is loaded anew"),
        }
        out.broken = false;
        // The running save must give back its memory.
        self.saving = Saving::new(&self.context, covers);
        let weighed = load::weigh(&self.context.memory, content).await?;
        let (state, log, weight) = (weighed.state, weighed.log, weighed.weight());
        let document = merge(&self.context, &self.id, self.options, weight, weighed.content).await?;
        self.position = position;
        self.room.replace(document, &mut out);
        if out.broken {
            return Err(End::Closed(CloseReason::Damaged("the document is damaged".into())));
        }
        let (size, now) = (self.room.size_mut(), Instant::now());
        size.measured(state, size.log(), now);
        size.add(log);
        self.saving.modified(now);
        self.saving.doubt_log(now);
        Ok(out)
    }
}

fn covers(content: &CatchUp) -> LogId {
    content.state.as_ref().map_or(LogId::START, |state| state.covers)
}

/// Merges state and log, and removes the entries that would break the document.
async fn merge(
    context: &Context,
    id: &DocumentId,
    options: DocumentOptions,
    weight: usize,
    content: CatchUp,
) -> Result<Document, End> {
    let loaded = context.memory.with_copy(weight, move || load::merge(options, content)).await??;
    load::remove_culprits(&context.client, id, &loaded.culprits).await.map_err(|error| End::away(&error))?;
    Ok(loaded.document)
}
