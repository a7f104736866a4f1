//! The copy of a document's content that a room hands to its save.

use bytes::Bytes;
use rustidocs_document::guard::EnginePanic;
use rustidocs_document::{Document, DocumentKind};
use rustidocs_sheet::Workbook;
use shared::protocol::StateVector;

use crate::store::export::WorkbookState;

/// A point-in-time copy of a document's content.
#[derive(Debug)]
pub struct Capture {
    pub(super) content: Content,
    pub(super) revision: u64,
    pub(super) state: Option<EncodedState>,
    /// The edits in `content` that no save has found in the log, or `None` if they cannot be listed.
    pub(super) unlogged: Option<Vec<Bytes>>,
}

#[derive(Debug)]
pub(super) enum Content {
    Text(String),
    Sheet(Box<WorkbookState>),
}

#[derive(Debug)]
pub(super) struct EncodedState {
    pub(super) update: Bytes,
    pub(super) known: StateVector,
    /// Updates with missing dependencies. They are not part of the state, so the log must keep them.
    pub(super) waiting: Vec<Vec<u8>>,
    pub(super) least_weight: usize,
}

impl Capture {
    /// Captures a document's content. With the state, the run time is proportional to the document's size in
    /// memory. `unlogged` comes from [`Room::unlogged_edits`](crate::room::Room::unlogged_edits).
    ///
    /// # Errors
    ///
    /// Fails if the document is corrupt.
    pub fn from_document(
        document: &mut Document,
        with_state: bool,
        unlogged: Option<Vec<Bytes>>,
    ) -> Result<Capture, EnginePanic> {
        let content = match document.kind() {
            DocumentKind::Text => Content::Text(document.cached_plain_text()?),
            DocumentKind::Sheet => Content::Sheet(Box::new(Workbook::read(document)?.into())),
        };
        let encode = || {
            Ok(EncodedState {
                update: document.encode_since(&StateVector::new())?.into(),
                known: document.state_vector(),
                waiting: document.pending_updates().map(<[u8]>::to_vec).collect(),
                least_weight: document.min_weight(),
            })
        };
        Ok(Capture {
            content,
            revision: document.revision()?,
            state: with_state.then(encode).transpose()?,
            unlogged,
        })
    }
}
