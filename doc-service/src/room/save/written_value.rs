//! Turns a value that a client wrote to the readable key into an edit. This module performs no I/O, but it
//! can be slow.

use bytes::Bytes;
use rustidocs_document::text::normalize_newlines;
use rustidocs_document::update::{Update, UpdateChunks, UpdateLimits};
use rustidocs_document::{Document, DocumentKind, TextDocument};
use rustidocs_runtime::client::document::CatchUp;
use shared::error_code::ErrorCode;
use shared::limits::{DOCUMENT_BYTES_MAX, PIECE_BYTES};
use shared::protocol::state_vector::ClientId;
use shared::resp::Value;

use super::bases::{Bases, Snapshots};
use super::changes::{self, Hunk, SnapshotDiff};
use super::inferred_base::BareWrite;
use super::three_way::{self, Merged, WriteConflict};
use super::{load, snapshot};
use crate::room::writes::WriteRevisions;
use crate::store::export;

/// The readable key's value, and everything needed to merge it.
#[derive(Debug)]
pub(super) struct WrittenValue {
    pub(super) kind: DocumentKind,
    pub(super) written: Bytes,
    /// The value of `doc:{ID}:base`.
    pub(super) named_base: Option<Bytes>,
    /// The whole document.
    pub(super) content: CatchUp,
    /// The document as of the overwritten snapshot.
    pub(super) at_snapshot: CatchUp,
    /// The document as of the named base, if it was found in the log or the history.
    pub(super) at_base: Option<CatchUp>,
    /// The overwritten snapshot, or `None` if it has to be rebuilt from `at_snapshot`.
    pub(super) snapshot_copy: Option<String>,
    pub(super) snapshot_revision: Option<u64>,
    /// The diffs that lead to the overwritten snapshot, newest first.
    pub(super) changes: Vec<SnapshotDiff>,
    /// The stored [`Bases`].
    pub(super) read_revisions: Value,
    /// The client id for the edit.
    pub(super) client: ClientId,
    /// The document's remaining memory budget, in bytes.
    pub(super) weight_left: usize,
    pub(super) now_ms: u64,
}

/// Result of merging a value.
#[derive(Debug)]
pub(super) struct MergedValue {
    /// Updates to publish.
    pub(super) edits: Vec<Bytes>,
    /// The next snapshot, which contains these updates and the whole log.
    pub(super) text: String,
    pub(super) revisions: WriteRevisions,
    /// The changes from the overwritten snapshot to the next one, in order.
    pub(super) changes: [SnapshotDiff; 2],
    /// The passages that the value and other users may both have changed.
    pub(super) conflicts: Vec<WriteConflict>,
}

/// A rejected value.
#[derive(Debug)]
pub(super) struct RejectedValue {
    pub(super) why: Rejection,
    /// The revision and text of the previous snapshot, which is written back to the readable key.
    pub(super) restored: Option<(u64, String)>,
}

/// The reason why a value is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum Rejection {
    #[error("the value is not a string")]
    NotString,
    #[error("the value is not valid UTF-8")]
    NotUtf8,
    #[error("the value is too long")]
    TooLong,
    #[error("a spreadsheet cannot be updated through this key: write to its cells instead")]
    Sheet,
    #[error("the write would discard some of the document's content")]
    NotPlainText,
    #[error("the base revision is unknown or has expired: read the document again")]
    UnknownBase,
    #[error("the document was deleted: create it again first")]
    Deleted,
    #[error("the document is corrupt")]
    Corrupt,
}

impl Rejection {
    pub(super) fn code(self) -> ErrorCode {
        match self {
            Rejection::NotString | Rejection::NotUtf8 => ErrorCode::Invalid,
            Rejection::TooLong => ErrorCode::TooLarge,
            Rejection::Sheet => ErrorCode::UnsupportedFormat,
            Rejection::NotPlainText => ErrorCode::NotPlainText,
            Rejection::UnknownBase => ErrorCode::UnknownBase,
            Rejection::Deleted => ErrorCode::NoDocument,
            Rejection::Corrupt => ErrorCode::Corrupt,
        }
    }
}

/// A loaded document, with its revision and readable content.
struct LoadedText {
    document: Document,
    revision: u64,
    text: String,
}

impl WrittenValue {
    pub(super) fn merge(mut self) -> Result<MergedValue, RejectedValue> {
        if self.kind != DocumentKind::Text {
            let restored = self.load(&self.content).map(|loaded| (loaded.revision, loaded.text));
            return Err(RejectedValue { why: Rejection::Sheet, restored });
        }

        let corrupt = || RejectedValue { why: Rejection::Corrupt, restored: None };
        let (revision, text) = match (self.snapshot_revision, self.snapshot_copy.take()) {
            (Some(revision), Some(copy)) => (revision, copy),
            (revision, copy) => {
                let rebuilt = self.load(&self.at_snapshot).ok_or_else(corrupt)?;
                (revision.unwrap_or(rebuilt.revision), copy.unwrap_or(rebuilt.text))
            }
        };
        let snapshots =
            Snapshots { revision: Some(revision), text, changes: std::mem::take(&mut self.changes) };

        let current = self.load(&self.content).ok_or_else(corrupt)?;
        self.merge_text(current, &snapshots)
            .map_err(|why| RejectedValue { why, restored: Some((revision, snapshots.text)) })
    }

    fn merge_text(&self, current: LoadedText, snapshots: &Snapshots) -> Result<MergedValue, Rejection> {
        let written = std::str::from_utf8(&self.written).map_err(|_| Rejection::NotUtf8)?;
        if written.len() > DOCUMENT_BYTES_MAX / 2 {
            return Err(Rejection::TooLong);
        }
        let written = normalize_newlines(written);

        let Merged { text, hunks, conflicts } = match &self.named_base {
            Some(named) => {
                let base = self.base_text(named, &current, snapshots).ok_or(Rejection::UnknownBase)?;
                three_way::merge(&base, &current.text, &written)
            }
            None => {
                let is_edited = snapshots.text != current.text;
                BareWrite { text: &written, snapshots, is_edited, now_ms: self.now_ms }.merge(&current.text)
            }
        };

        let mut document = TextDocument::from_document(current.document).map_err(|_| Rejection::Corrupt)?;
        if document.visible().to_string() != current.text {
            return Err(Rejection::NotPlainText);
        }
        let mut edits = self.edit(&mut document, &text, &hunks, text.len() > current.text.len())?;
        let marks = document.add_conflicts(three_way::mark(&text, &conflicts));
        edits.extend(marks.map_err(|_| Rejection::Corrupt)?.map(Bytes::from));
        let revision = document.document().revision().map_err(|_| Rejection::Corrupt)?;

        let typed = SnapshotDiff {
            old_revision: snapshots.revision.filter(|old| *old != current.revision),
            ..SnapshotDiff::from_typing(&snapshots.text, &current.text, self.now_ms)
        };
        let old_revision = Some(current.revision).filter(|old| *old != revision);
        let set = SnapshotDiff { at_ms: self.now_ms, is_set: true, bytes: text.len(), hunks, old_revision };
        Ok(MergedValue {
            edits,
            text,
            revisions: WriteRevisions { before: current.revision, after: revision },
            changes: [typed, set],
            conflicts,
        })
    }

    /// Returns the text of the revision that the client has named.
    fn base_text(&self, named: &[u8], current: &LoadedText, snapshots: &Snapshots) -> Option<String> {
        let revision = snapshot::parse_revision(named)?;
        if revision == current.revision {
            return Some(current.text.clone());
        }
        let known =
            snapshots.text_of(revision).or_else(|| Bases::parse(&self.read_revisions).text_of(revision));
        known.or_else(|| {
            let loaded = self.load(self.at_base.as_ref()?)?;
            (loaded.revision == revision).then_some(loaded.text)
        })
    }

    /// Applies the hunks, and returns the update in parts that are small enough to relay.
    fn edit(
        &self,
        document: &mut TextDocument,
        text: &str,
        hunks: &[Hunk],
        grows: bool,
    ) -> Result<Vec<Bytes>, Rejection> {
        if hunks.is_empty() {
            return Ok(Vec::new());
        }
        let update = match changes::apply(document, text, hunks) {
            Ok(Some(update)) => update,
            Ok(None) => return Ok(Vec::new()),
            Err(_) if document.document().is_broken() => return Err(Rejection::Corrupt),
            Err(_) => return Err(Rejection::NotPlainText),
        };
        let (weight, _) = Update::measure(&update).map_err(|_| Rejection::TooLong)?;
        if grows && weight.growth() > self.weight_left {
            return Err(Rejection::TooLong);
        }
        let chunks = UpdateChunks::new(update.into(), UpdateLimits::DOCUMENT, PIECE_BYTES);
        Ok(chunks.map_err(|_| Rejection::TooLong)?.collect())
    }

    fn load(&self, content: &CatchUp) -> Option<LoadedText> {
        let document =
            load::merge_with_client_id(self.kind.into(), self.client, content.clone()).ok()?.document;
        let text = export::readable_snapshot(&document).ok()?;
        Some(LoadedText { revision: document.revision().ok()?, text, document })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use rustidocs_runtime::client::document::{LogId, StoredState};

    use super::*;

    fn content(document: Option<&TextDocument>) -> CatchUp {
        let update = document.map(|document| document.document().snapshot().unwrap().into());
        let state = update.map(|update| StoredState { covers: LogId::START, update });
        CatchUp { state, entries: Vec::new(), position: LogId::START }
    }

    fn value(kind: DocumentKind, document: Option<&TextDocument>, written: &[u8]) -> WrittenValue {
        WrittenValue {
            kind,
            written: Bytes::copy_from_slice(written),
            named_base: None,
            content: content(document),
            at_snapshot: content(document),
            at_base: None,
            snapshot_copy: None,
            snapshot_revision: None,
            changes: Vec::new(),
            read_revisions: Value::Null,
            client: 77,
            weight_left: 1 << 20,
            now_ms: 0,
        }
    }

    fn document_with(text: &str) -> TextDocument {
        let mut document = TextDocument::new(1).unwrap();
        document.splice(0, 0, text, 0).unwrap();
        document
    }

    fn apply_value(document: &mut TextDocument, value: WrittenValue) -> String {
        for edit in value.merge().unwrap().edits {
            document.apply(&[&edit]);
        }
        document.visible().to_string()
    }

    #[test]
    fn external_write_preserves_concurrent_typing() {
        let mut ana = document_with("count 2, bread");
        let value = value(DocumentKind::Text, Some(&ana), b"count 3, bread");
        ana.splice(14, 0, ", eggs", 0).unwrap();
        assert_eq!(apply_value(&mut ana, value), "count 3, bread, eggs");
    }

    #[test]
    fn word_typed_since_the_snapshot_is_not_mixed_with_the_written_one() {
        let mut ana = document_with("100 euros");
        let value = value(DocumentKind::Text, Some(&ana), b"175 euros");
        ana.splice(0, 3, "250", 0).unwrap();
        let value = WrittenValue { content: content(Some(&ana)), ..value };
        assert_eq!(apply_value(&mut ana, value), "250 175 euros");

        let conflict = ana.conflicts().remove(0);
        let versions = [0, 1].map(|version| ana.conflict_version(&conflict.id, version).unwrap());
        assert_eq!(versions, [[(0..7, "250".into())], [(0..7, "175".into())]]);
    }

    #[test]
    fn invalid_external_write_is_reverted() {
        let rejection = |value: WrittenValue| {
            let RejectedValue { why, restored } = value.merge().unwrap_err();
            (why, restored.unwrap().1)
        };
        let short = |written: &[u8]| value(DocumentKind::Text, Some(&document_with("short")), written);

        assert_eq!(rejection(value(DocumentKind::Text, None, &[0xff])), (Rejection::NotUtf8, String::new()));
        assert_eq!(rejection(value(DocumentKind::Sheet, None, b"1,2")).0, Rejection::Sheet);
        assert_eq!(rejection(short(&[b'x'; 1 << 19])), (Rejection::TooLong, "short".into()));
        for base in ["0123456789abcdef", "latest"] {
            let value = WrittenValue { named_base: Some(base.into()), ..short(b"long") };
            assert_eq!(rejection(value), (Rejection::UnknownBase, "short".into()));
        }
    }

    proptest! {
        #[test]
        fn document_text_matches_written_value(before in "[ab 🙂\n]{0,30}", after in "[ab 🙂\n]{0,30}") {
            let mut document = document_with(&before);
            let value = value(DocumentKind::Text, Some(&document), after.as_bytes());
            prop_assert_eq!(apply_value(&mut document, value), after);
        }
    }
}
