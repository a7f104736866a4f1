//! The document stored in a replica. This module performs no I/O.

use std::sync::Arc;

use bytes::Bytes;
use rustidocs_document::text::{self, Delta, VisibleText};
use rustidocs_document::{
    ApplyOutcome, Document, DocumentKind, DocumentOptions, READ_ONLY_CLIENT, TextDocument,
    UpdateValidationError,
};
use rustidocs_runtime::rng;
use rustidocs_sheet::SheetDocument;
use shared::protocol::lib0::NUMBER_MAX;
use tokio::sync::Notify;

use super::events::snapshot::Snapshot;
use super::view::session::SheetSession;
use crate::runtime::outbox::CloseReason;

/// A text document or a workbook.
pub(super) enum ReplicaContent {
    Text(Box<TextDocument>),
    /// A workbook with its evaluator and its connected web clients.
    Sheet(Box<SheetSession>),
}

/// The result of applying updates.
pub(super) struct MergeResult {
    /// The updates that inserted something new.
    pub(super) new: Vec<Bytes>,
    /// The change to the visible text, which is empty for other content. `None` if a workbook is unchanged.
    pub(super) delta: Option<Vec<Delta>>,
}

impl ReplicaContent {
    /// Loads a document. `computed` is notified whenever formulas have new values.
    pub(super) fn load(
        options: DocumentOptions,
        state: &[u8],
        computed: Arc<Notify>,
    ) -> Result<ReplicaContent, UpdateValidationError> {
        if options.kind == DocumentKind::Text {
            let text = TextDocument::from_document(Document::load(options, READ_ONLY_CLIENT, state)?);
            return Ok(ReplicaContent::Text(text?.into()));
        }
        // Two replicas must never share a client id.
        let document = SheetDocument::load(rng::random_u64() & NUMBER_MAX, state)?;
        Ok(ReplicaContent::Sheet(SheetSession::new(document, state.len(), computed).into()))
    }

    pub(super) fn document(&self) -> &Document {
        match self {
            ReplicaContent::Text(text) => text.document(),
            ReplicaContent::Sheet(session) => session.document().document(),
        }
    }

    pub(super) fn sheet(&mut self) -> Option<&mut SheetSession> {
        if let ReplicaContent::Sheet(session) = self { Some(session) } else { None }
    }

    /// Applies updates that the room has accepted. After an error, the document must be reloaded.
    pub(super) fn apply(&mut self, updates: &[Bytes]) -> Result<MergeResult, CloseReason> {
        let slices: Vec<&[u8]> = updates.iter().map(|update| &update[..]).collect();
        let (delta, results) = match self {
            ReplicaContent::Text(text) => {
                let (delta, results) = text.apply(&slices);
                (Some(delta), results)
            }
            ReplicaContent::Sheet(session) => {
                let (has_changed, results) = session.receive(&slices);
                (has_changed.then(Vec::new), results)
            }
        };
        let mut new = Vec::new();
        for (update, result) in updates.iter().zip(results) {
            match result {
                Ok(ApplyOutcome::Known) => {}
                Ok(_) => new.push(update.clone()),
                Err(error) => {
                    tracing::warn!(%error, "a document replica rejected an incoming update");
                    return Err(CloseReason::reloading());
                }
            }
        }
        Ok(MergeResult { new, delta })
    }

    pub(super) fn revision(&self) -> Result<u64, CloseReason> {
        self.document().revision().map_err(|_| CloseReason::reloading())
    }

    /// Takes a snapshot of the content for event subscribers. For rich text, this reads the whole document.
    pub(super) fn snapshot(&mut self) -> Result<Snapshot, CloseReason> {
        Ok(match self {
            ReplicaContent::Sheet(session) => Snapshot::Workbook(session.state(Default::default()).into()),
            ReplicaContent::Text(text) => {
                match text::contents(text.document()).map_err(|_| CloseReason::reloading())? {
                    Some(contents) => Snapshot::Text {
                        text: VisibleText::new(&contents.text()),
                        data: Some(contents.into_data().into()),
                    },
                    None => Snapshot::Text { text: text.visible().clone(), data: None },
                }
            }
        })
    }
}
