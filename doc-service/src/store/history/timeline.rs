//! All parts of the history of one document: those in the store, those that wait in the cluster, and its
//! current state and log.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use futures_util::future::try_join_all;
use rustidocs_document::catalog::Meta;
use rustidocs_runtime::client::document::{CatchUp, DocumentClient, LogEntry, LogId, State};
use shared::limits::HISTORY_READ_BYTES_MAX;

use super::part::{self, Part};
use super::upload::Parts;
use super::{History, folder};
use crate::store::catalog::CatalogError;

/// A state may have edits from after its position, because the room goes on while it is saved. Only a state
/// that is this much older than a version certainly has nothing newer, milliseconds.
const SETTLED_MS: u64 = 60_000;

/// Number of parts that are read at the same time.
const READS_AT_ONCE: usize = 16;

/// The history of one document.
#[derive(Debug)]
pub struct Timeline<'h> {
    history: &'h History,
    pub(super) folder: String,
    /// The parts that were read from the cluster.
    pub(super) recent: Parts,
    parts: BTreeSet<Part>,
    /// The position of the last entry.
    pub end: LogId,
}

impl History {
    /// Finds the parts of a document's history.
    ///
    /// # Errors
    ///
    /// The cluster or the store does not answer.
    pub async fn timeline(&self, meta: &Meta) -> Result<Timeline<'_>, CatalogError> {
        // Entries move in the order in which they are read here, so none is missed.
        let CatchUp { state, entries, position } = DocumentClient::new(&self.client, &meta.id).load().await?;
        let (_, mut recent) = self.waiting(&meta.id).await?;
        let from = state.as_ref().map_or(LogId::START, |state| state.covers);
        recent.extend(state.map(|state| (Part::State(from), state.update)));
        if from < position {
            recent.insert(Part::Edits { from, to: position }, part::encode(&entries));
        }
        self.timeline_of(folder(meta.id.as_str(), meta.created), recent, position).await
    }

    pub(super) async fn timeline_of(
        &self,
        folder: String,
        recent: Parts,
        end: LogId,
    ) -> Result<Timeline<'_>, CatalogError> {
        let stored = self.store.list(&folder).await?;
        let parts =
            stored.iter().filter_map(|name| Part::named(name)).chain(recent.keys().copied()).collect();
        Ok(Timeline { history: self, folder, recent, parts, end })
    }
}

impl Timeline<'_> {
    /// Returns the document as it was at an entry, or `None` if the history has no such position.
    ///
    /// # Errors
    ///
    /// The store does not answer, or a part is damaged or missing.
    pub async fn content(&self, at: LogId) -> Result<Option<CatchUp>, CatalogError> {
        let Some(start) = self.start_for(at) else {
            return if self.edits().any(|(from, to)| from < at && at <= to) {
                Err(missing())
            } else {
                Ok(None)
            };
        };
        let content = self.replay(start, at).await?;
        let is_entry = content.entries.last().is_some_and(|last| last.id == at);
        Ok((is_entry || at == self.end || self.parts.contains(&Part::State(at))).then_some(content))
    }

    /// Returns a state from before `since`, or else the first one, and all entries from there to `until`.
    /// There may be gaps between them.
    ///
    /// # Errors
    ///
    /// The store does not answer, or a part is damaged or missing.
    pub async fn stretch(&self, since: LogId, until: LogId) -> Result<CatchUp, CatalogError> {
        let first =
            self.starts().into_iter().chain(self.edits().map(|(from, _)| from)).min().unwrap_or(LogId::START);
        let start =
            self.start_for(since.min(until)).or_else(|| self.states().filter(|at| *at <= since).max());
        self.replay(start.filter(|start| *start >= first).unwrap_or(first), until).await
    }

    /// Returns the state from which the edits lead to a position.
    fn start_for(&self, at: LogId) -> Option<LogId> {
        let starts: BTreeSet<LogId> =
            self.states().chain([LogId::START]).filter(|start| *start <= at).collect();
        let (settled, recent): (Vec<_>, Vec<_>) =
            starts.into_iter().partition(|start| start.ms.saturating_add(SETTLED_MS) <= at.ms);
        // The last settled state is best. After a gap in the history, the first state behind it must do.
        settled.last().into_iter().chain(&recent).find(|start| self.leads(**start, at)).copied()
    }

    /// Returns the parts that are not in the store yet, by the names that they will have there.
    pub fn waiting_objects(&self) -> impl Iterator<Item = (String, &Bytes)> {
        self.recent.iter().map(|(part, bytes)| (format!("{}/{part}", self.folder), bytes))
    }

    /// Returns the document with all its edits, also those that only its last state has.
    pub(super) async fn last_content(&self) -> Result<CatchUp, CatalogError> {
        let start = self.states().filter(|start| *start <= self.end).max().unwrap_or(LogId::START);
        if self.leads(start, self.end) { self.replay(start, self.end).await } else { Err(missing()) }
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
        let has_state = self.parts.contains(&Part::State(start));
        let state = if has_state {
            Some(State { covers: start, update: self.read(Part::State(start)).await? })
        } else {
            None
        };
        Ok(CatchUp { state, entries: entries.into_values().collect(), position: at })
    }

    /// Returns the positions after which and up to which there are edits, in order. They may overlap.
    pub(super) fn edits(&self) -> impl DoubleEndedIterator<Item = (LogId, LogId)> {
        self.parts
            .iter()
            .filter_map(|part| if let Part::Edits { from, to } = part { Some((*from, *to)) } else { None })
    }

    /// Returns the positions of the states to which no edits lead: the start of the history, and ends of
    /// gaps.
    pub(super) fn starts(&self) -> Vec<LogId> {
        self.states().filter(|at| !self.edits().any(|(from, to)| from < *at && *at <= to)).collect()
    }

    pub(super) async fn entries(&self, from: LogId, to: LogId) -> Result<Vec<LogEntry>, CatalogError> {
        part::decode(&self.read(Part::Edits { from, to }).await?)
    }

    fn states(&self) -> impl Iterator<Item = LogId> {
        self.parts.iter().filter_map(|part| if let Part::State(at) = part { Some(*at) } else { None })
    }

    /// Returns true if the history has all entries between two positions.
    pub fn leads(&self, start: LogId, end: LogId) -> bool {
        self.edits()
            .fold(start, |reached, (from, to)| if from <= reached { reached.max(to) } else { reached })
            >= end
    }

    async fn read(&self, part: Part) -> Result<Bytes, CatalogError> {
        match self.recent.get(&part) {
            Some(bytes) => Ok(bytes.clone()),
            None => self.history.store.get(&format!("{}/{part}", self.folder)).await?.ok_or_else(missing),
        }
    }
}

fn missing() -> CatalogError {
    CatalogError::Damaged("a part of the history is missing in the object store".to_owned())
}
