//! Moves the parts that wait in the cluster to the object store, and empties the trash.
//!
//! Several services may upload the same parts. Readers take each entry once.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;

use bytes::Bytes;
use rustidocs_document::catalog::Found;
use rustidocs_runtime::client::Command;
use rustidocs_runtime::client::document::{LogEntry, LogId};
use rustidocs_runtime::time::{Duration, Instant, now_ms, sleep, timeout_at};
use shared::limits::HISTORY_UPLOADS_MAX;
use shared::names::DocumentId;
use shared::resp::Value;

use super::part::{self, Part};
use super::{History, folder};
use crate::store::catalog::CatalogError;

/// Pause after a failure.
const AGAIN_AFTER: Duration = Duration::from_secs(5);

/// Interval at which old documents leave the trash. It also shows whether the store answers.
const SWEEP_EVERY: Duration = Duration::from_secs(60);

/// Parts with their bytes.
pub(super) type Parts = BTreeMap<Part, Bytes>;

impl History {
    /// Asks for the upload of all that waits of a document.
    pub fn upload_soon(&self, id: &DocumentId) {
        let mut uploads = self.uploads.lock();
        if uploads.len() < HISTORY_UPLOADS_MAX {
            uploads.insert(id.clone());
        }
        self.has_uploads.notify_one();
    }

    /// Uploads and sweeps until it is dropped.
    pub async fn run(&self) -> Infallible {
        let (mut sweep_at, mut round) = (Instant::now(), BTreeSet::new());
        loop {
            // A document that fails goes into the next round, so it keeps no other from its turn.
            if round.is_empty() {
                round = std::mem::take(&mut *self.uploads.lock());
            }
            let next = round.pop_first();
            let done = match &next {
                Some(id) => self.upload(id).await,
                None if Instant::now() < sweep_at && !self.store.is_away() => {
                    let _ = timeout_at(sweep_at, self.has_uploads.notified()).await;
                    continue;
                }
                None => {
                    sweep_at = Instant::now() + SWEEP_EVERY;
                    self.sweep(now_ms()).await.and(self.erase().await)
                }
            };
            match done {
                Ok(()) => {}
                Err(CatalogError::StoreAway | CatalogError::Cluster(_)) => {
                    next.inspect(|id| self.upload_soon(id));
                    sleep(AGAIN_AFTER).await;
                }
                Err(error) => tracing::error!(document = ?next, %error, "a history is not uploaded"),
            }
        }
    }

    /// Reads the metadata of a document, and its parts that wait.
    pub(super) async fn waiting(&self, id: &DocumentId) -> Result<(Found, Parts), CatalogError> {
        let reads = [id.meta_key(), id.history_key()].map(|key| Command::new("HGETALL").key(key));
        let mut replies = self.client.transaction(id.meta_key(), reads.into()).await?.into_iter();
        let [meta, parts] = [(); 2].map(|()| replies.next().unwrap_or(Value::Null));
        let part = |(name, bytes): (Value, Value)| Some((Part::named(name.as_str()?)?, bytes.into_bytes()?));
        Ok((Found::read(id, meta), parts.into_pairs().into_iter().flatten().filter_map(part).collect()))
    }

    /// Writes parts to the store. Edits that follow each other become one object.
    pub(super) async fn put_all(&self, folder: &str, parts: &Parts) -> Result<(), CatalogError> {
        let mut runs: Vec<(LogId, LogId, Vec<LogEntry>)> = Vec::new();
        for (part, bytes) in parts {
            match (*part, runs.last_mut()) {
                (Part::State(_), _) => self.store.put(&format!("{folder}/{part}"), bytes.clone()).await?,
                (Part::Edits { from, to }, Some((_, end, entries))) if *end == from => {
                    *end = to;
                    entries.extend(part::decode(bytes)?);
                }
                (Part::Edits { from, to }, _) => runs.push((from, to, part::decode(bytes)?)),
            }
        }
        for (from, to, entries) in runs {
            self.store.put(&format!("{folder}/{}", Part::Edits { from, to }), part::encode(&entries)).await?;
        }
        Ok(())
    }

    async fn upload(&self, id: &DocumentId) -> Result<(), CatalogError> {
        let (Found::Document(meta), parts) = self.waiting(id).await? else { return Ok(()) };
        if !parts.is_empty() {
            self.put_all(&folder(id.as_str(), meta.created), &parts).await?;
            let forget = parts
                .keys()
                .map(Part::to_string)
                .fold(Command::new("HDEL").key(id.history_key()), Command::arg);
            self.client.call(forget.idempotent()).await?;
        }
        Ok(())
    }
}
