//! Tracks a document's Yjs root types other than its text or sheets. Listing them requires a scan of the
//! whole document, so rebuilds are rate-limited and only happen when the list may have changed.

use rustidocs_document::Document;
use rustidocs_document::other_roots::{self, OtherRoots};
use shared::protocol::StateVector;

use crate::session::limits::OTHER_ROOTS_WAIT_MS;

/// Tracks when a document's list of extra root types needs rebuilding.
#[derive(Debug, Default)]
pub(super) struct OtherRootsTracker {
    /// Value of [`Document::non_text_block_count`] when the list was built.
    extra_blocks: usize,
    /// True if the last list was not empty, in which case any edit may have removed one of its root types.
    has_roots: bool,
    is_edited: bool,
    /// Earliest time for the next rebuild.
    next_ms: u64,
}

impl OtherRootsTracker {
    /// Records that the document has changed.
    pub(super) fn mark_changed(&mut self) {
        self.is_edited = true;
    }

    /// Rebuilds and returns the list if a rebuild is due.
    pub(super) fn take(&mut self, document: &Document, now_ms: u64) -> Option<OtherRoots> {
        let is_stale =
            self.extra_blocks != document.non_text_block_count() || self.has_roots && self.is_edited;
        if !is_stale || now_ms < self.next_ms {
            return None;
        }
        let extra_blocks = document.non_text_block_count();
        let next_ms = now_ms + OTHER_ROOTS_WAIT_MS;
        *self = OtherRootsTracker { extra_blocks, has_roots: false, is_edited: false, next_ms };
        let list = other_roots::list(document.kind(), &full_state(document)?).ok()?;
        self.has_roots = list.count > 0;
        Some(list)
    }
}

/// Returns the edits that clear all extra root types. Returns no edits if the document is in another editor's
/// format.
pub(super) fn removal_updates(document: &Document) -> Option<Vec<Vec<u8>>> {
    let (kind, whole) = (document.kind(), full_state(document)?);
    other_roots::list(kind, &whole).ok().filter(|list| list.has_own_content)?;
    other_roots::removal_updates(kind, &whole, None).ok()
}

fn full_state(document: &Document) -> Option<Vec<u8>> {
    document.encode_since(&StateVector::new()).ok()
}
