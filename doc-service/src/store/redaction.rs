//! Documents without their deleted content, for readers and for copies (`docs/decisions/redaction.md`).

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use parking_lot::Mutex;
use rustidocs_document::update::redact::Redaction;
use rustidocs_document::{Document, DocumentKind, READ_ONLY_CLIENT};
use rustidocs_runtime::time::Instant;
use rustidocs_sheet::document::redact::redact;
use shared::names::DocumentId;

use crate::store::export::ExportError;

/// The redacted state of each spreadsheet that has read-only connections.
#[derive(Debug, Default)]
pub struct RedactedStates(Mutex<BTreeMap<DocumentId, Weak<SharedState>>>);

/// A redacted state that is computed once for all readers of a document.
pub type SharedState = tokio::sync::Mutex<Option<RedactedState>>;

/// A spreadsheet as readers receive it.
#[derive(Debug, Clone)]
pub struct RedactedState {
    /// Increases whenever the state changes.
    pub generation: u64,
    /// The whole document.
    pub state: Bytes,
    /// The update from the previous generation.
    pub changes: Bytes,
    /// The state includes all edits that the room had at this time.
    pub read_at: Instant,
    /// The earliest time to compute the next state.
    pub next_at: Instant,
}

impl RedactedStates {
    /// Returns a document's state, which is freed once no connection holds it.
    pub fn get(&self, id: &DocumentId) -> Arc<SharedState> {
        let mut states = self.0.lock();
        states.get(id).and_then(Weak::upgrade).unwrap_or_else(|| {
            let state = Arc::default();
            states.retain(|_, other| other.strong_count() > 0);
            states.insert(id.clone(), Arc::downgrade(&state));
            state
        })
    }
}

/// Removes deleted content from a room's document. A text document has none, unless it was created with
/// `keep_deleted`.
///
/// # Errors
///
/// Fails if the document is corrupt.
pub fn without_deleted(kind: DocumentKind, state: Bytes, redaction: Redaction) -> Result<Bytes, ExportError> {
    if kind == DocumentKind::Text {
        return Ok(state);
    }
    let redacted = redact(&state, redaction).map_err(|_| ExportError::Damaged)?;
    if redaction == Redaction::Placeholder {
        return Ok(redacted.into());
    }
    // A stored state must list its deletions.
    let document = Document::load(kind, READ_ONLY_CLIENT, &redacted).map_err(|_| ExportError::Damaged)?;
    Ok(document.snapshot().map_err(|_| ExportError::Damaged)?.into())
}
