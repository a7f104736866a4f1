//! All parts of a document's history: those in the store, those awaiting upload, and its current state and
//! log.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use futures_util::future::try_join_all;
use rustidocs_document::catalog::Meta;
use rustidocs_runtime::client::document::{CatchUp, DocumentClient, LogEntry, LogId, StoredState};
use shared::limits::HISTORY_READ_BYTES_MAX;

use super::part::{self, HistoryPart};
use super::upload::HistoryParts;
use super::{HistoryStore, history_dir};
use crate::store::catalog::CatalogError;

/// How much older than a version a state must be to guarantee that it contains no later edits, in
/// milliseconds. A state may include edits beyond its recorded position, because the room keeps running
/// during a save.
pub(super) const SETTLED_MS: u64 = 60_000;

/// Number of parts read concurrently.
const READS_AT_ONCE: usize = 16;

/// The history of one document.
#[derive(Debug)]
pub struct Timeline<'h> {
    history: &'h HistoryStore,
    pub(super) folder: String,
    /// The parts that were read from the cluster.
    pub(super) recent: HistoryParts,
    pub(super) parts: BTreeSet<HistoryPart>,
    /// The position of the last entry.
    pub end: LogId,
}

impl HistoryStore {
    /// Finds the parts of a document's history.
    ///
    /// # Errors
    ///
    /// Fails if the cluster or the store is unavailable.
    pub async fn timeline(&self, meta: &Meta) -> Result<Timeline<'_>, CatalogError> {
        // Read the storage locations in the order that entries move through them, so that no entry is missed.
        let content = DocumentClient::new(&self.client, &meta.id).load().await?;
        let (recent, end) = self.recent_parts(meta, content).await?;
        self.build_timeline(history_dir(meta.id.as_str(), meta.created), recent, end).await
    }

    /// Returns the parts that have not been uploaded yet, with the object names that they will be stored
    /// under. `content` is the document's state and log.
    ///
    /// # Errors
    ///
    /// Fails if the cluster is unavailable.
    pub async fn pending_objects(
        &self,
        meta: &Meta,
        content: CatchUp,
    ) -> Result<Vec<(String, Bytes)>, CatalogError> {
        let (folder, (parts, _)) =
            (history_dir(meta.id.as_str(), meta.created), self.recent_parts(meta, content).await?);
        Ok(parts.into_iter().map(|(part, bytes)| (format!("{folder}/{part}"), bytes)).collect())
    }

    async fn recent_parts(
        &self,
        meta: &Meta,
        content: CatchUp,
    ) -> Result<(HistoryParts, LogId), CatalogError> {
        let CatchUp { state, entries, position } = content;
        let (_, mut recent) = self.pending_parts(&meta.id).await?;
        let from = state.as_ref().map_or(LogId::START, |state| state.covers);
        recent.extend(state.map(|state| (HistoryPart::State(from), state.update)));
        if from < position {
            recent.insert(HistoryPart::Edits { from, to: position }, part::encode(&entries));
        }
        Ok((recent, position))
    }

    pub(super) async fn build_timeline(
        &self,
        folder: String,
        recent: HistoryParts,
        end: LogId,
    ) -> Result<Timeline<'_>, CatalogError> {
        let stored = self.store.list(&folder).await?;
        let stored = stored.iter().filter_map(|name| HistoryPart::from_name(name));
        let parts = stored.chain(recent.keys().copied()).collect();
        Ok(Timeline { history: self, folder, recent, parts, end })
    }
}

impl Timeline<'_> {
    /// Returns the document as it was at the given log entry, or `None` if that position is not in the
    /// history.
    ///
    /// # Errors
    ///
    /// Fails if the store is unavailable or a part is corrupt or missing.
    pub async fn content(&self, at: LogId) -> Result<Option<CatchUp>, CatalogError> {
        if self.parts.contains(&HistoryPart::NamedState(at)) {
            let state = StoredState { covers: at, update: self.read(HistoryPart::NamedState(at)).await? };
            return Ok(Some(CatchUp { state: Some(state), entries: Vec::new(), position: at }));
        }
        let Some(start) = self.replay_start_for(at) else {
            return if self.has_edits_at(at) { Err(missing_history_error()) } else { Ok(None) };
        };
        let content = self.replay(start, at).await?;
        let is_entry = content.entries.last().is_some_and(|last| last.id == at);
        Ok((is_entry || at == self.end || self.parts.contains(&HistoryPart::State(at))).then_some(content))
    }

    /// Returns a state from before `since` (or the earliest state if there is none), and all later entries up
    /// to `until`. The entries may have gaps.
    ///
    /// # Errors
    ///
    /// Fails if the store is unavailable or a part is corrupt or missing.
    pub async fn read_range(&self, since: LogId, until: LogId) -> Result<CatchUp, CatalogError> {
        if self.parts.contains(&HistoryPart::NamedState(since)) && self.replay_start_for(since).is_none() {
            return self.replay(since, until).await;
        }
        let first =
            self.edits().map(|(from, _)| from).chain(self.segment_starts()).min().unwrap_or(LogId::START);
        let start =
            self.replay_start_for(since.min(until)).or_else(|| self.states().filter(|at| *at <= since).max());
        self.replay(start.filter(|start| *start >= first).unwrap_or(first), until).await
    }

    /// Returns the state at which replay should start in order to reach the given position.
    fn replay_start_for(&self, at: LogId) -> Option<LogId> {
        let starts: BTreeSet<LogId> =
            self.states().chain([LogId::START]).filter(|start| *start <= at).collect();
        let (settled, recent): (Vec<_>, Vec<_>) =
            starts.into_iter().partition(|start| start.ms.saturating_add(SETTLED_MS) <= at.ms);
        // Prefer the latest state that is old enough to contain no later edits. If the history has a gap,
        // fall back to the first state after the gap.
        settled.last().into_iter().chain(&recent).find(|start| self.is_contiguous(**start, at)).copied()
    }

    /// Returns the document with all of its edits up to a position, including edits that exist only in the
    /// latest state before it.
    pub(super) async fn latest_content(&self, at: LogId) -> Result<CatchUp, CatalogError> {
        let start = self.states().filter(|start| *start <= at).max().unwrap_or(LogId::START);
        if self.is_contiguous(start, at) {
            self.replay(start, at).await
        } else {
            Err(missing_history_error())
        }
    }

    async fn replay(&self, start: LogId, at: LogId) -> Result<CatchUp, CatalogError> {
        let (mut entries, mut bytes) = (BTreeMap::new(), 0);
        let parts: Vec<_> = self.edits().filter(|(from, to)| start < *to && *from < at).collect();
        for some in parts.chunks(READS_AT_ONCE) {
            let read = try_join_all(some.iter().map(|(from, to)| self.entries(*from, *to))).await?;
            for entry in read.into_iter().flatten().filter(|it| start < it.id && it.id <= at) {
                bytes += entry.update.len();
                entries.insert(entry.id, entry);
            }
            if bytes > HISTORY_READ_BYTES_MAX {
                return Err(CatalogError::TooBig(bytes));
            }
        }
        let states = [HistoryPart::State(start), HistoryPart::NamedState(start)];
        let state = match states.into_iter().find(|part| self.parts.contains(part)) {
            Some(part) => Some(StoredState { covers: start, update: self.read(part).await? }),
            None => None,
        };
        Ok(CatchUp { state, entries: entries.into_values().collect(), position: at })
    }

    /// Returns the sorted edit ranges (start exclusive, end inclusive). They may overlap.
    pub(super) fn edits(&self) -> impl DoubleEndedIterator<Item = (LogId, LogId)> {
        self.parts.iter().filter_map(|part| {
            if let HistoryPart::Edits { from, to } = part { Some((*from, *to)) } else { None }
        })
    }

    /// Returns the positions of states that have no preceding edits. These occur at the start of the history
    /// and after each gap.
    pub(super) fn segment_starts(&self) -> Vec<LogId> {
        self.states().filter(|at| !self.has_edits_at(*at)).collect()
    }

    /// Returns the sorted positions of the named versions that are stored apart from their edits.
    pub(super) fn preserved_versions(&self) -> impl DoubleEndedIterator<Item = LogId> {
        self.parts.iter().filter_map(|part| if let HistoryPart::Name(at) = part { Some(*at) } else { None })
    }

    /// Returns the marker entry of one of the [`Self::preserved_versions`].
    pub(super) async fn marker_entry(&self, at: LogId) -> Result<LogEntry, CatalogError> {
        part::decode(&self.read(HistoryPart::Name(at)).await?)?.pop().ok_or_else(missing_history_error)
    }

    fn has_edits_at(&self, at: LogId) -> bool {
        self.edits().any(|(from, to)| from < at && at <= to)
    }

    pub(super) async fn entries(&self, from: LogId, to: LogId) -> Result<Vec<LogEntry>, CatalogError> {
        part::decode(&self.read(HistoryPart::Edits { from, to }).await?)
    }

    fn states(&self) -> impl Iterator<Item = LogId> {
        self.parts.iter().filter_map(|part| if let HistoryPart::State(at) = part { Some(*at) } else { None })
    }

    /// Returns true if the history has all entries between two positions.
    pub fn is_contiguous(&self, start: LogId, end: LogId) -> bool {
        self.edits()
            .fold(start, |reached, (from, to)| if from <= reached { reached.max(to) } else { reached })
            >= end
    }

    async fn read(&self, part: HistoryPart) -> Result<Bytes, CatalogError> {
        if let Some(bytes) = self.recent.get(&part) {
            return Ok(bytes.clone());
        }
        self.history.store.get(&format!("{}/{part}", self.folder)).await?.ok_or_else(missing_history_error)
    }
}

pub(super) fn missing_history_error() -> CatalogError {
    CatalogError::Damaged("a history segment is missing from the object store".to_owned())
}
