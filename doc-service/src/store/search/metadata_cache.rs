//! An in-memory cache of workspace metadata. Without it, listing a member's documents would require reading
//! every document.
//!
//! Every change updates the document's timestamp in the workspace list, so a refresh only needs to read the
//! most recently changed documents.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use rustidocs_catalog::Catalog;
use rustidocs_document::catalog::Meta;
use rustidocs_document::catalog::search::normalize;
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::time::now_ms;
use shared::limits::DOCUMENTS_LISTED_MAX;
use shared::names::{DocumentId, workspace_key};
use shared::resp::Value;

/// Interval between full comparisons of the cache with the list, in milliseconds. A full comparison detects
/// deletions, as well as changes made by a service whose clock is behind by more than this interval.
const WHOLE_EVERY_MS: u64 = 60_000;

/// A document's cached metadata.
#[derive(Debug)]
pub(super) struct CachedDocument {
    pub(super) meta: Meta,
    /// The title, with case and accents folded.
    pub(super) title: String,
    /// The document's number in the search index.
    pub(super) number: u64,
    /// The document's timestamp in the workspace list.
    listed: u64,
}

#[derive(Debug, Default)]
pub(super) struct MetadataCache {
    by_id: HashMap<DocumentId, Arc<CachedDocument>>,
    /// The cached documents, most recently modified first.
    sorted: Arc<[Arc<CachedDocument>]>,
    last_number: u64,
    whole_at_ms: u64,
}

impl MetadataCache {
    pub(super) fn find(&self, id: &DocumentId) -> Option<&Meta> {
        self.by_id.get(id).map(|it| &it.meta)
    }

    /// Makes the next refresh a full comparison.
    pub(super) fn expire(&mut self) {
        self.whole_at_ms = 0;
    }

    /// Refreshes the cache. Returns all documents, most recently modified first.
    pub(super) async fn refresh(
        &mut self,
        client: &Client,
        workspace: &str,
    ) -> Result<Arc<[Arc<CachedDocument>]>, ClientError> {
        let now = now_ms();
        let is_whole = now.abs_diff(self.whole_at_ms) >= WHOLE_EVERY_MS;
        let since = if is_whole { 0 } else { self.whole_at_ms.saturating_sub(WHOLE_EVERY_MS) };
        let read =
            Command::new("ZRANGEBYSCORE").key(workspace_key(workspace)).arg(since.to_string()).arg("+inf");
        let listed = parse_timestamps(&client.call(read.arg("WITHSCORES")).await?);
        // A save adds a document to the list before writing the document itself.
        let is_current =
            |id, time| self.by_id.get(id).is_some_and(|it| it.listed == time && it.meta.modified >= time);
        let changed: Vec<DocumentId> =
            listed.iter().filter(|(id, time)| !is_current(id, **time)).map(|(id, _)| id.clone()).collect();
        let mut metas = Vec::new();
        for ids in changed.chunks(DOCUMENTS_LISTED_MAX) {
            metas.extend(Catalog::new(client.clone()).find_existing(ids).await?);
        }
        // No awaits from here on, so cancellation cannot leave a partial update.
        let (count, found): (_, HashSet<_>) =
            (self.by_id.len(), metas.iter().map(|meta| meta.id.clone()).collect());
        changed.iter().filter(|id| !found.contains(*id)).for_each(|id| _ = self.by_id.remove(id));
        if is_whole {
            self.by_id.retain(|id, _| listed.contains_key(id));
            self.whole_at_ms = now;
        }
        if count != self.by_id.len() || !metas.is_empty() {
            for meta in metas {
                self.last_number += 1;
                let number = self.by_id.get(&meta.id).map_or(self.last_number, |known| known.number);
                let (title, listed) = (normalize(&meta.title), listed.get(&meta.id).copied().unwrap_or(0));
                self.by_id.insert(meta.id.clone(), Arc::new(CachedDocument { meta, title, number, listed }));
            }
            let mut sorted: Vec<_> = self.by_id.values().cloned().collect();
            sorted.sort_unstable_by(|a, b| (b.listed, &b.meta.id).cmp(&(a.listed, &a.meta.id)));
            self.sorted = sorted.into();
        }
        Ok(self.sorted.clone())
    }
}

/// Parses ids and scores, which are pairs in RESP3 and a flat list in RESP2.
fn parse_timestamps(reply: &Value) -> HashMap<DocumentId, u64> {
    let flat = reply
        .elements()
        .unwrap_or_default()
        .iter()
        .flat_map(|it| it.elements().unwrap_or(std::slice::from_ref(it)));
    let time = |score: &Value| {
        if let Value::Double(time) = score { Some(*time) } else { score.as_str()?.parse().ok() }
    };
    let pair = |pair: &[&Value]| Some((pair[0].as_str()?.parse().ok()?, time(pair.get(1)?)? as u64));
    flat.collect::<Vec<_>>().chunks(2).filter_map(pair).collect()
}
