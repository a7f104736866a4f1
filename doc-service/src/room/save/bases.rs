//! The texts of the recent revisions that a write can name as its base: those that API clients have read, and
//! those of the snapshots.

use std::collections::VecDeque;

use rustidocs_document::DocumentKind;
use rustidocs_runtime::client::{Client, Command};
use rustidocs_runtime::task;
use serde::{Deserialize, Serialize};
use shared::names::DocumentId;
use shared::resp::Value;

use super::changes::{self, KEPT, SnapshotDiff};
use super::snapshot::StoredKeys;
use crate::store::catalog::{CatalogError, MetaLookup};

/// Maximum number of earlier revisions, and maximum total size of their diffs.
const REVISIONS_MAX: usize = 1_024;
const DIFFS_BYTES_MAX: usize = 1024 * 1024;

/// The value of `doc:{ID}:seen`.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Bases {
    /// The revision that was recorded last, and its text.
    revision: Option<u64>,
    text: String,
    /// The other revisions, newest first, each with the diff that leads to the next newer one.
    earlier: VecDeque<(u64, SnapshotDiff)>,
}

/// The latest snapshots of a text document.
#[derive(Debug, Default)]
pub(super) struct Snapshots {
    /// The revision of the latest snapshot, and its text.
    pub(super) revision: Option<u64>,
    pub(super) text: String,
    /// The diffs that lead to it, newest first.
    pub(super) changes: Vec<SnapshotDiff>,
}

/// Returns the text of a revision, if it is still known.
pub(crate) async fn find(
    client: &Client,
    id: &DocumentId,
    revision: u64,
) -> Result<Option<String>, CatalogError> {
    let stored = client.call(Command::new("GET").key(id.last_read_key())).await?;
    let read = task::spawn_blocking(move || Bases::parse(&stored).text_of(revision));
    if let Some(text) = read.await.map_err(CatalogError::corrupt)? {
        return Ok(Some(text));
    }

    let reads = vec![Command::new("GET").key(id.copy_key()), changes::read(id)];
    let (stored, replies) = StoredKeys::read(client, id, reads).await?;
    let is_text = matches!(stored.metadata(), MetaLookup::Document(meta) if meta.kind == DocumentKind::Text);
    if !is_text {
        return Ok(None);
    }
    let [copy, diffs] = &replies[..] else { return Ok(None) };
    let latest = if copy.is_null() && !stored.has_external_write().await? { stored.readable() } else { copy };
    let Some(text) = latest.as_str() else { return Ok(None) };

    let snapshots =
        Snapshots { revision: stored.revision(), text: text.to_owned(), changes: changes::parse(diffs) };
    task::spawn_blocking(move || snapshots.text_of(revision)).await.map_err(CatalogError::corrupt)
}

impl Snapshots {
    /// Returns the text of the snapshot with this revision.
    pub(super) fn text_of(&self, revision: u64) -> Option<String> {
        let older = self.changes.iter().map(|diff| diff.old_revision);
        let steps = [self.revision].into_iter().chain(older).position(|known| known == Some(revision))?;
        self.changes[..steps].iter().try_fold(self.text.clone(), |newer, diff| diff.older_text(&newer))
    }
}

impl Bases {
    pub(crate) fn parse(value: &Value) -> Bases {
        value.as_bytes().and_then(|json| serde_json::from_slice(json).ok()).unwrap_or_default()
    }

    /// Adds a revision that a client has read, and drops the expired ones.
    pub(crate) fn with(mut self, revision: u64, text: String, now_ms: u64) -> Bases {
        if let Some(last) = self.revision.replace(revision).filter(|last| *last != revision) {
            self.earlier.push_front((last, SnapshotDiff::from_typing(&self.text, &text, now_ms)));
            self.text = text;
        } else if self.earlier.is_empty() {
            self.text = text;
        }
        let mut bytes = 0;
        let is_kept = |(_, diff): &&(u64, SnapshotDiff)| {
            bytes += diff.hunks.iter().map(|hunk| size_of_val(hunk) + hunk.deleted.len()).sum::<usize>();
            bytes <= DIFFS_BYTES_MAX && u128::from(now_ms.saturating_sub(diff.at_ms)) <= KEPT.as_millis()
        };
        self.earlier.truncate(self.earlier.iter().take(REVISIONS_MAX).take_while(is_kept).count());
        self
    }

    pub(super) fn text_of(self, revision: u64) -> Option<String> {
        let mut revisions = self.revision.into_iter().chain(self.earlier.iter().map(|it| it.0));
        let steps = revisions.position(|it| it == revision)?;
        self.earlier.iter().take(steps).try_fold(self.text, |newer, (_, diff)| diff.older_text(&newer))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_latest_revisions_are_kept() {
        let text = |revision| format!("é{revision} and {}", revision * 7);
        let last = REVISIONS_MAX as u64 + 1;
        let bases =
            || (0..=last).fold(Bases::default(), |bases, revision| bases.with(revision, text(revision), 0));
        assert_eq!([0, 1, last].map(|it| bases().text_of(it)), [None, Some(text(1)), Some(text(last))]);
        assert_eq!(bases().with(last, text(last), 601_000).text_of(last - 1), None);
    }
}
