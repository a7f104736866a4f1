//! Deletes the history that is older than its retention period (`docs/decisions/history.md`).
//!
//! A history is cut at one position. First, everything that must outlive the older parts is written: the
//! named versions, and the state at the cut. The older parts are then deleted, newest first, so that what
//! remains of them is always a complete history followed by a gap. Every step can therefore be interrupted,
//! repeated, or run by several services at once.

use std::collections::BTreeSet;

use bytes::Bytes;
use rustidocs_document::catalog::Meta;
use rustidocs_document::history::schema::HistoryReason;
use rustidocs_runtime::client::Command;
use rustidocs_runtime::client::document::{CatchUp, DocumentClient, LogEntry, LogId, StoredState};
use rustidocs_runtime::time::Duration;
use shared::limits::TRASH_DAYS;
use shared::names::DocumentId;

use super::archive::{HistoryProgress, PROGRESS_FIELD};
use super::part::{self, HistoryPart};
use super::timeline::{SETTLED_MS, Timeline, missing_history_error};
use super::upload::HistoryParts;
use super::versions::Marker;
use super::{HistoryStore, history_dir};
use crate::store::catalog::CatalogError;

/// How long versions and deleted documents are kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Retention {
    /// The age at which unnamed versions expire. If `None`, they never do.
    pub history: Option<Duration>,
    /// The time that a deleted document stays in the trash.
    pub trash: Duration,
}

impl Default for Retention {
    fn default() -> Retention {
        Retention { history: None, trash: Duration::from_secs(TRASH_DAYS * 86_400) }
    }
}

impl HistoryStore {
    /// Deletes a document's edits up to a time, in Unix milliseconds. Named versions, the content at that
    /// time and all later versions remain. `merge` combines a state and its entries into one update.
    ///
    /// # Errors
    ///
    /// Fails if the cluster or the store is unavailable, or a version that must be kept cannot be built.
    pub async fn expire_history<F: Future<Output = Result<Bytes, CatalogError>>>(
        &self,
        meta: &Meta,
        cutoff_ms: u64,
        merge: impl Fn(CatchUp) -> F,
    ) -> Result<(), CatalogError> {
        // After this upload, all parts that are yet to reach the store start at `archived` or later.
        let Some(archived) = self.archived_position(&meta.id).await? else { return Ok(()) };
        self.upload(&meta.id).await?;
        let folder = history_dir(meta.id.as_str(), meta.created);
        let timeline = self.build_timeline(folder, HistoryParts::new(), archived).await?;
        let Some(cut) = find_cut(&timeline.parts, archived, cutoff_ms) else { return Ok(()) };

        let mut expiry = Expiry { history: self, timeline, cut, written: Vec::new() };
        let preserved = expiry.preserve(merge).await;
        // A permanent deletion may have missed the objects that were just written.
        if self.is_purged(meta).await? {
            return expiry.delete(&expiry.written).await;
        }
        preserved?;
        expiry.delete(&parts_before(&expiry.timeline.parts, cut)).await
    }

    /// Returns the position up to which the log has been moved to the history.
    async fn archived_position(&self, id: &DocumentId) -> Result<Option<LogId>, CatalogError> {
        let progress = self.client.call(Command::new("HGET").key(id.meta_key()).arg(PROGRESS_FIELD)).await?;
        if let Some(end) = progress.as_str().and_then(HistoryProgress::end) {
            return Ok(Some(end));
        }
        // A restored document has no progress until it is edited.
        let header = self.client.call(DocumentClient::new(&self.client, id).state_header_command()).await?;
        Ok(header.as_bytes().and_then(|header| StoredState::decode_header(header).ok()))
    }
}

/// One cut of one history.
struct Expiry<'h> {
    history: &'h HistoryStore,
    /// The parts that were in the store at the start.
    timeline: Timeline<'h>,
    cut: LogId,
    written: Vec<HistoryPart>,
}

impl Expiry<'_> {
    /// Writes the parts that make the history independent of those before the cut.
    async fn preserve<F: Future<Output = Result<Bytes, CatalogError>>>(
        &mut self,
        merge: impl Fn(CatchUp) -> F,
    ) -> Result<(), CatalogError> {
        let cut = self.cut;
        if !self.has(HistoryPart::State(cut)) {
            let state = merge(self.timeline.latest_content(cut).await?).await?;
            self.write(HistoryPart::State(cut), state).await?;
        }

        // The state at the cut may contain a few later edits, which a named version must not gain.
        let settled_ms = cut.ms.saturating_add(SETTLED_MS);
        let affected: Vec<_> = self.timeline.edits().filter(|(from, _)| from.ms < settled_ms).collect();
        for (from, to) in affected {
            let mut entries = self.timeline.entries(from, to).await?;
            for entry in &entries {
                if entry.id.ms < settled_ms && is_named(entry) && !self.has(HistoryPart::Name(entry.id)) {
                    let content = self.timeline.content(entry.id).await?.ok_or_else(missing_history_error)?;
                    let state = merge(content).await?;
                    self.write(HistoryPart::NamedState(entry.id), state).await?;
                    let name = part::encode(std::slice::from_ref(entry));
                    self.write(HistoryPart::Name(entry.id), name).await?;
                }
            }
            if from < cut && cut < to {
                entries.retain(|entry| entry.id > cut);
                self.write(HistoryPart::Edits { from: cut, to }, part::encode(&entries)).await?;
            }
        }
        self.write(HistoryPart::Cut(cut), Bytes::new()).await
    }

    fn has(&self, part: HistoryPart) -> bool {
        self.timeline.parts.contains(&part) || self.written.contains(&part)
    }

    async fn write(&mut self, part: HistoryPart, bytes: Bytes) -> Result<(), CatalogError> {
        self.written.push(part);
        self.history.store.put(&format!("{}/{part}", self.timeline.folder), bytes).await
    }

    async fn delete(&self, parts: &[HistoryPart]) -> Result<(), CatalogError> {
        for part in parts {
            self.history.store.delete(&format!("{}/{part}", self.timeline.folder)).await?;
        }
        Ok(())
    }
}

fn is_named(entry: &LogEntry) -> bool {
    Marker::from_entry(entry).is_some_and(|marker| marker.version == Some(HistoryReason::Named))
}

/// Returns the last position at which a part ends that is both archived and expired, or `None` if there is
/// nothing to delete yet.
fn find_cut(parts: &BTreeSet<HistoryPart>, archived: LogId, cutoff_ms: u64) -> Option<LogId> {
    let ends = parts.iter().filter_map(|part| match part {
        HistoryPart::State(end) | HistoryPart::Edits { to: end, .. } => Some(*end),
        _ => None,
    });
    let cut = ends.filter(|end| *end <= archived && end.ms <= cutoff_ms).max()?;

    // The versions that follow a state closely are built from the one before it.
    let is_needed = parts
        .iter()
        .any(|part| matches!(part, HistoryPart::State(at) if *at <= cut && cutoff_ms - at.ms < SETTLED_MS));
    (!is_needed && !parts_before(parts, cut).is_empty()).then_some(cut)
}

/// Returns the parts that a cut makes obsolete. Each comes before the parts that it depends on.
fn parts_before(parts: &BTreeSet<HistoryPart>, cut: LogId) -> Vec<HistoryPart> {
    let start = |part: &HistoryPart| match part {
        HistoryPart::State(at) | HistoryPart::Edits { from: at, .. } | HistoryPart::Cut(at) => Some(*at),
        HistoryPart::Name(_) | HistoryPart::NamedState(_) => None,
    };
    let mut obsolete: Vec<_> =
        parts.iter().filter(|part| start(part).is_some_and(|start| start < cut)).copied().collect();
    // At the same position, a state sorts first.
    obsolete.sort_by_key(|part| (start(part), *part));
    obsolete.reverse();
    obsolete
}

#[cfg(test)]
mod tests;
