//! Moves pending parts from the cluster to the object store, and empties the trash.
//!
//! Several services may upload the same parts. Readers deduplicate entries.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use rustidocs_document::catalog::MetaLookup;
use rustidocs_runtime::client::Command;
use rustidocs_runtime::client::document::{LogEntry, LogId};
use rustidocs_runtime::time::{Duration, Instant, now_ms, sleep, timeout_at};
use shared::limits::HISTORY_UPLOADS_MAX;
use shared::names::DocumentId;
use shared::resp::Value;

use super::part::{self, HistoryPart};
use super::{HistoryStore, history_dir};
use crate::store::catalog::CatalogError;

/// Retry delay.
const AGAIN_AFTER: Duration = Duration::from_secs(5);

/// Interval for purging expired trash. Doubles as a store health check.
const SWEEP_EVERY: Duration = Duration::from_secs(60);

/// History parts and their encoded contents.
pub(super) type HistoryParts = BTreeMap<HistoryPart, Bytes>;

impl HistoryStore {
    /// Schedules an upload of a document's pending parts.
    pub fn schedule_upload(&self, id: &DocumentId) {
        let mut uploads = self.uploads.lock();
        if uploads.len() < HISTORY_UPLOADS_MAX {
            uploads.insert(id.clone());
        }
        self.has_uploads.notify_one();
    }

    /// Uploads pending parts, verifies recent uploads and purges expired trash until the future is dropped.
    /// Deleted documents expire after the time `trash_kept`.
    pub async fn run(&self, trash_kept: Duration) -> ! {
        let Some(copies) = &self.store.copies else { self.upload_and_sweep(trash_kept).await };
        tokio::select! {
            biased;
            never = self.upload_and_sweep(trash_kept) => never,
            never = copies.run(&self.store) => never,
        }
    }

    async fn upload_and_sweep(&self, trash_kept: Duration) -> ! {
        let (mut sweep_at, mut swept_at, mut round) = (Instant::now(), Instant::now(), BTreeSet::new());
        loop {
            // A failed upload is deferred to the next round, so that it cannot starve other documents.
            if round.is_empty() {
                round = std::mem::take(&mut *self.uploads.lock());
            }
            let next = round.pop_first();
            let done = match &next {
                Some(id) => self.upload(id).await,
                None if Instant::now() < sweep_at && !self.store.is_unavailable() => {
                    let _ = timeout_at(sweep_at, self.has_uploads.notified()).await;
                    continue;
                }
                None => {
                    sweep_at = Instant::now() + SWEEP_EVERY;
                    let elapsed = std::mem::replace(&mut swept_at, Instant::now()).elapsed();
                    let attached = self.attach().await;
                    attached.and(self.sweep(now_ms(), elapsed, trash_kept).await).and(self.erase().await)
                }
            };
            match done {
                Ok(()) => {}
                Err(CatalogError::StoreUnavailable | CatalogError::Cluster(_)) => {
                    next.inspect(|id| self.schedule_upload(id));
                    sleep(AGAIN_AFTER).await;
                }
                Err(error) => tracing::error!(document = ?next, %error, "failed to upload document history"),
            }
        }
    }

    /// Reads a document's metadata and pending parts.
    pub(super) async fn pending_parts(
        &self,
        id: &DocumentId,
    ) -> Result<(MetaLookup, HistoryParts), CatalogError> {
        let reads = [id.meta_key(), id.history_key()].map(|key| Command::new("HGETALL").key(key));
        let mut replies = self.client.transaction(id.meta_key(), reads.into()).await?.into_iter();
        let [meta, parts] = [(); 2].map(|()| replies.next().unwrap_or(Value::Null));
        let part = |(name, bytes): (Value, Value)| {
            Some((HistoryPart::from_name(name.as_str()?)?, bytes.into_bytes()?))
        };
        Ok((MetaLookup::read(id, meta), parts.into_pairs().into_iter().flatten().filter_map(part).collect()))
    }

    /// Writes parts to the store, merging consecutive edits into one object.
    pub(super) async fn put_all(&self, folder: &str, parts: &HistoryParts) -> Result<(), CatalogError> {
        let mut runs: Vec<(LogId, LogId, Vec<LogEntry>)> = Vec::new();
        for (part, bytes) in parts {
            match (*part, runs.last_mut()) {
                (HistoryPart::Edits { from, to }, Some((_, end, entries))) if *end == from => {
                    *end = to;
                    entries.extend(part::decode(bytes)?);
                }
                (HistoryPart::Edits { from, to }, _) => runs.push((from, to, part::decode(bytes)?)),
                _ => self.store.put(&format!("{folder}/{part}"), bytes.clone()).await?,
            }
        }
        for (from, to, entries) in runs {
            let edits = HistoryPart::Edits { from, to };
            self.store.put(&format!("{folder}/{edits}"), part::encode(&entries)).await?;
        }
        Ok(())
    }

    /// Moves a document's pending parts to the store.
    ///
    /// # Errors
    ///
    /// Fails if the cluster or the store is unavailable, or a part is corrupt.
    pub async fn upload(&self, id: &DocumentId) -> Result<(), CatalogError> {
        let (MetaLookup::Document(meta), parts) = self.pending_parts(id).await? else { return Ok(()) };
        if !parts.is_empty() {
            self.put_all(&history_dir(id.as_str(), meta.created), &parts).await?;
            let names = parts.keys().map(HistoryPart::to_string);
            let forget = names.fold(Command::new("HDEL").key(id.history_key()), Command::arg);
            self.client.call(forget.idempotent()).await?;
            if let Err(error) = self.count_history(&meta).await {
                tracing::debug!(document = %id, %error, "failed to count a document's history");
            }
        }
        Ok(())
    }
}
