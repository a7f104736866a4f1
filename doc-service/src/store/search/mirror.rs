//! Keeps an index in sync with a workspace's document list (`docs/decisions/search-index.md`).
//!
//! Every edit updates the document's timestamp in the list, so only the entries since the last checkpoint are
//! compared. Older entries are counted, and a difference is located by bisection. Changes to metadata have a
//! list of their own, because they must not reorder the documents.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures_util::future::try_join_all;
use rustidocs_catalog::Catalog;
use rustidocs_document::catalog::paths::path_keys;
use rustidocs_document::catalog::search::fold;
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::time::{Duration, Instant, now_ms, timeout};
use rustidocs_runtime::{rng, task};
use rustidocs_search::{Attributes, Entry, Error, SearchIndex};
use sha1::{Digest, Sha1};
use shared::names::{DocumentId, metadata_changes_key, workspace_key};
use shared::resp::Value;
use tokio::sync::Mutex;

use super::full_text::{ReadText, reader_for, search_error, text};
use super::links::linked_paths;
use super::tags::{self, Tag};
use crate::auth::folders::{FolderStore, FolderTree};
use crate::auth::scope::root_document;
use crate::store::catalog::{CatalogError, Meta};
use crate::store::history::usage::history_bytes;
use crate::store::memory::run_or_offload;

/// How long a request waits for the index.
const INDEX_DEADLINE: Duration = Duration::from_secs(25);

/// How far before the checkpoint changes are expected, because of slow saves and clock differences.
const OVERLAP_MS: u64 = 60_000;

/// A time after all timestamps, which a sorted set can represent exactly.
const END_MS: u64 = 1 << 52;

/// Number of list entries that are compared at once, and number of texts that are read concurrently.
const PAGE_ENTRIES: usize = 512;
const TEXTS_AT_ONCE: usize = 32;

/// Minimum interval between checks of one page for changes that did not update the list, such as a repair.
const AUDIT_INTERVAL: Duration = Duration::from_secs(15);

/// How long an index stays in memory after its directory has failed.
const DISK_RETRY_AFTER: Duration = Duration::from_secs(300);

/// Segments with more entries are not merged. Entries with text take much longer to rewrite.
const MERGED_TEXTS_MAX: usize = 1_000;
const MERGED_ENTRIES_MAX: usize = 20_000;

/// Stored bytes that every document counts as in addition to its content.
const DOCUMENT_OVERHEAD_BYTES: u64 = 2_048;

/// The bit of a version that marks an unfinished save: a save updates the list before the document.
const UNFINISHED: u64 = 1;

/// An index of one workspace, opened on first use.
#[derive(Clone)]
pub(super) struct Mirror {
    state: Arc<Mutex<State>>,
    /// True from a failure until the next commit to disk. It can be read while the index is busy.
    is_failing: Arc<AtomicBool>,
}

struct State {
    client: Client,
    folders: Arc<FolderStore>,
    /// The folders that the entries were last checked against. `None` while no entry is in a folder.
    known_folders: Option<Arc<FolderTree>>,
    /// The key of the document list.
    key: String,
    /// The key of the list of metadata changes.
    changes_key: String,
    /// The recent entries of that list that the index already has.
    known_changes: BTreeMap<String, u64>,
    directory: Option<PathBuf>,
    has_text: bool,
    index: Option<SearchIndex>,
    /// The index has all changes up to this time, in Unix milliseconds.
    checkpoint_ms: u64,
    /// When the next audit is due, and the list position at which it starts.
    audit: (Instant, u64),
    /// Number of times that the index was opened since its last complete update.
    opens: u32,
    /// Set while the index is in memory because its directory has failed.
    retry_disk_at: Option<Instant>,
    is_failing: Arc<AtomicBool>,
}

impl Mirror {
    pub(super) fn new(
        client: Client,
        folders: Arc<FolderStore>,
        workspace: &str,
        directory: Option<PathBuf>,
        has_text: bool,
    ) -> Mirror {
        let (key, audit) = (workspace_key(workspace), (Instant::now() + AUDIT_INTERVAL, rng::random_u64()));
        let state = State {
            client,
            folders,
            known_folders: None,
            key,
            changes_key: metadata_changes_key(workspace),
            known_changes: BTreeMap::new(),
            directory,
            has_text,
            index: None,
            checkpoint_ms: 0,
            audit,
            opens: 0,
            retry_disk_at: None,
            is_failing: Arc::default(),
        };
        Mirror { is_failing: state.is_failing.clone(), state: Arc::new(Mutex::new(state)) }
    }

    /// Returns true if the index has not been written to disk since it last failed.
    pub(super) fn is_failing(&self) -> bool {
        self.is_failing.load(Ordering::Relaxed)
    }

    /// Like [`Mirror::with_current`], but commits first, which makes new words searchable.
    pub(super) async fn with_committed<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut SearchIndex) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, CatalogError> {
        let is_failing = self.is_failing.clone();
        let commit_first = move |index: &mut SearchIndex| {
            index.commit()?;
            let result = work(index)?;
            if index.is_on_disk() {
                is_failing.store(false, Ordering::Relaxed);
            }
            Ok(result)
        };
        self.with_current(commit_first).await
    }

    /// Updates the index, and then uses it on another thread.
    pub(super) async fn with_current<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut SearchIndex) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, CatalogError> {
        let done = async {
            let mut state = self.state.clone().lock_owned().await;
            // Indexing continues even if the caller stops waiting.
            let updating = task::spawn(async move {
                state.update().await?;
                state.offload(work).await
            });
            updating.await.map_err(search_error)?
        };
        let late = |_| CatalogError::Search("documents are still being indexed: try again shortly".into());
        timeout(INDEX_DEADLINE, done).await.map_err(late)?
    }
}

impl std::fmt::Debug for Mirror {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Mirror")
    }
}

impl State {
    async fn update(&mut self) -> Result<(), CatalogError> {
        if self.retry_disk_at.take_if(|at| *at <= Instant::now()).is_some() {
            (self.index, self.opens) = (None, 0);
        }
        let (now, is_opening) = (now_ms(), self.index.is_none());
        if is_opening {
            self.open().await?;
        }
        self.verify_checkpoint(now).await?;
        self.follow_folders().await?;
        let since = self.checkpoint_ms.min(now).saturating_sub(OVERLAP_MS);
        let recent = self.compare(since..END_MS, true).await? + self.read_metadata_changes(since).await?;
        if self.compare(0..since, false).await? > 0 {
            // Meanwhile, an old document may have been modified before it was indexed.
            self.compare(since..END_MS, true).await?;
        }
        let (is_audit_due, mut suspects) = (!is_opening && Instant::now() >= self.audit.0, Vec::new());
        if is_opening || is_audit_due {
            suspects = self.offload(|it| it.find(&[vec![Tag::Damaged.name()]], "", usize::MAX)).await?;
        }
        if is_audit_due {
            let count = self.client.call(self.command("ZCARD")).await?.as_int().unwrap_or(0) as u64;
            let page = self.audit.1 % count.div_ceil(PAGE_ENTRIES as u64).max(1);
            let [first, end] = [page, page + 1].map(|page| page as i64 * PAGE_ENTRIES as i64);
            suspects.extend(self.listed(self.command("ZRANGE").int(first).int(end - 1)).await?.into_keys());
            self.audit = (Instant::now() + AUDIT_INTERVAL, page + 1);
        }
        self.refresh(suspects, &BTreeMap::new()).await?;
        self.opens = 0;
        if recent > 0 && now.abs_diff(self.checkpoint_ms) >= OVERLAP_MS {
            self.set_checkpoint(now).await?;
        }
        Ok(())
    }

    /// Indexes the documents in the folders that have moved.
    async fn follow_folders(&mut self) -> Result<(), CatalogError> {
        let Some(known) = self.known_folders.clone() else { return Ok(()) };
        let tree = self.folders.tree().await?;
        if Arc::ptr_eq(&known, &tree) {
            return Ok(());
        }
        let current = tree.clone();
        let find_moved = move |index: &mut SearchIndex| {
            let mut obsolete = Vec::new();
            for value in index.tags(tags::WITHIN)? {
                let tag = [tags::WITHIN, &value].concat();
                if value.split_once(' ').is_some_and(|(id, _)| Tag::Within(&current, id).name() != tag) {
                    obsolete.push(tag);
                }
            }
            if obsolete.is_empty() { Ok(obsolete) } else { index.find(&[obsolete], "", usize::MAX) }
        };
        let moved = self.offload(find_moved).await?;
        self.known_folders = Some(tree);
        // If this fails, the next update must look again.
        self.refresh(moved, &BTreeMap::new()).await.inspect_err(|_| self.known_folders = Some(known))
    }

    /// Indexes the documents whose metadata has changed since this time. Returns how many there are.
    async fn read_metadata_changes(&mut self, since: u64) -> Result<usize, CatalogError> {
        let read = Command::new("ZRANGEBYSCORE").key(&self.changes_key).int(since as i64).arg("+inf");
        let changes = self.listed(read.idempotent()).await?;
        let new = changes.iter().filter(|(id, score)| self.known_changes.get(*id) != Some(*score));
        let new = new.map(|(id, _)| id.clone()).collect();

        self.refresh(new, &BTreeMap::new()).await?;
        self.known_changes = changes;
        Ok(self.known_changes.len())
    }

    async fn open(&mut self) -> Result<(), CatalogError> {
        self.known_changes.clear();
        // An index that opens but cannot be updated is probably on a full disk.
        let directory = self.directory.clone().filter(|_| self.opens == 0);
        self.opens += 1;
        let entries_max = if self.has_text { MERGED_TEXTS_MAX } else { MERGED_ENTRIES_MAX };
        let opening = task::spawn_blocking(move || {
            SearchIndex::open(directory.as_deref(), entries_max).or_else(|error| {
                tracing::error!(?directory, %error, "failed to open the index; keeping it in memory");
                SearchIndex::open(None, entries_max)
            })
        });
        let index = opening.await.map_err(search_error)?.map_err(search_error)?;
        let is_on_disk = index.is_on_disk();
        self.index = Some(index);
        self.retry_disk_at =
            (self.directory.is_some() && !is_on_disk).then(|| Instant::now() + DISK_RETRY_AFTER);
        self.is_failing.fetch_or(self.retry_disk_at.is_some(), Ordering::Relaxed);
        let stored = self.index()?.checkpoint.split_once(' ').and_then(|(_, time)| time.parse().ok());
        self.checkpoint_ms = stored.unwrap_or(0);
        let has_folders = !self.offload(|index| index.tags(tags::WITHIN)).await?.is_empty();
        self.known_folders = has_folders.then(Arc::default);
        Ok(())
    }

    /// Checks the index against the cluster's copy of its checkpoint. Another cluster does not have one, and
    /// a cluster that was rolled back has an earlier one.
    async fn verify_checkpoint(&mut self, now: u64) -> Result<(), CatalogError> {
        let read = Command::new("HGET").key(format!("{}:indexes", self.key));
        if let Some((id, _)) = self.index()?.checkpoint.clone().split_once(' ') {
            let known = self.client.call(read.arg(id)).await?.as_str().and_then(|time| time.parse().ok());
            self.checkpoint_ms = self.checkpoint_ms.min(known.unwrap_or(0));
        }
        if self.checkpoint_ms == 0 {
            if let Some(index) = self.index.take_if(|it| it.count_between(&(0..END_MS)) > 0) {
                tracing::warn!("the index does not belong to this cluster; rebuilding it");
                let cleared = task::spawn_blocking(|| index.clear()).await;
                self.index = Some(cleared.map_err(search_error)?.map_err(search_error)?);
            }
            self.index()?.checkpoint.clear();
            self.set_checkpoint(now).await?;
        }
        Ok(())
    }

    async fn set_checkpoint(&mut self, time_ms: u64) -> Result<(), CatalogError> {
        self.checkpoint_ms = time_ms;
        let id = self.index()?.checkpoint.split_once(' ').map(|(id, _)| id.to_owned());
        let id = id.unwrap_or_else(|| format!("{:016x}", rng::random_u64()));
        let write = Command::new("HSET").key(format!("{}:indexes", self.key)).arg(&id).int(time_ms as i64);
        // Documents must be listed even if the cluster rejects writes.
        if self.directory.is_some() && self.retry_disk_at.is_none() && self.client.call(write).await.is_ok() {
            self.index()?.checkpoint = format!("{id} {time_ms}");
        }
        Ok(())
    }

    /// Updates the entries in a time range. Unless `is_thorough`, parts with the right number of entries are
    /// skipped. Returns the number of list entries that were read.
    async fn compare(&mut self, times: Range<u64>, is_thorough: bool) -> Result<usize, CatalogError> {
        let (mut ranges, mut compared) = (vec![times], 0);
        while let Some(times) = ranges.pop() {
            let [count, read] = ["ZCOUNT", "ZRANGEBYSCORE"]
                .map(|name| self.command(name).int(times.start as i64).arg(format!("({}", times.end)));
            let count = self.client.call(count).await?.as_int().unwrap_or(0) as usize;
            if (!is_thorough || count == 0) && count == self.index()?.count_between(&times) {
                continue;
            }
            let middle = times.start.midpoint(times.end.min(now_ms()));
            if count > PAGE_ENTRIES && middle > times.start {
                ranges.extend([middle..times.end, times.start..middle]);
                continue;
            }
            let mut listed = self.listed(read).await?;
            compared += listed.len();
            let mut changed = Vec::new();
            for (id, indexed) in self.offload(move |index| index.between(&times)).await? {
                match listed.get(&id) {
                    Some(time) if *time == indexed.time && indexed.version & UNFINISHED == 0 => {
                        _ = listed.remove(&id)
                    }
                    Some(_) => {}
                    None => changed.push(id),
                }
            }
            changed.extend(listed.keys().cloned());
            self.refresh(changed, &listed).await?;
        }
        Ok(compared)
    }

    /// Reads documents from the cluster, and indexes those that differ. `listed` has known timestamps.
    async fn refresh(
        &mut self,
        mut ids: Vec<String>,
        listed: &BTreeMap<String, u64>,
    ) -> Result<(), CatalogError> {
        let at_once = if self.has_text { TEXTS_AT_ONCE } else { PAGE_ENTRIES };
        while !ids.is_empty() {
            let batch = ids.split_off(ids.len().saturating_sub(at_once));
            let entries = try_join_all(batch.iter().map(|id| self.read(id, listed.get(id).copied()))).await?;
            let (mut changes, mut roots, payer) = (Vec::new(), Vec::new(), |it: Attributes| it.payer);
            for (id, entry) in batch.into_iter().zip(entries) {
                let (entry, reader) = entry.unzip();
                let old = self.index()?.attributes(&id).map_err(search_error)?;
                let new = entry.as_ref().map(|it| it.attributes);
                if entry.iter().flat_map(|it| &it.tags).any(|tag| tag.starts_with(tags::WITHIN)) {
                    self.known_folders.get_or_insert_default();
                }
                roots.extend(
                    (!self.has_text && old.map(payer) != new.map(payer)).then(|| Tag::Root(&id).name()),
                );
                changes.extend((old != new).then_some((id, entry, reader)));
            }
            if self.has_text {
                let reads = changes
                    .iter_mut()
                    .map(|(id, entry, reader)| self.add_text(id, entry.as_mut().zip(*reader)));
                try_join_all(reads).await?;
            }
            let store = move |index: &mut SearchIndex| {
                changes.into_iter().try_for_each(|(id, entry, _)| index.set(&id, entry))?;
                if index.is_full() {
                    index.commit()?;
                }
                // Subdocuments count toward the same budget as their root.
                if roots.is_empty() {
                    Ok(roots)
                } else {
                    index.find(&[vec![Tag::Subdocument.name()], roots], "", usize::MAX)
                }
            };
            ids.extend(self.offload(store).await?);
        }
        Ok(())
    }

    /// Returns a document's entry without the text, and the function that reads its text. Returns `None` if
    /// the document is not in the list.
    async fn read(&self, id: &str, time: Option<u64>) -> Result<Option<(Entry, ReadText)>, ClientError> {
        let time = match time {
            None => parse_time(&self.client.call(self.command("ZSCORE").arg(id)).await?),
            known => known,
        };
        let Some(time) = time else { return Ok(None) };
        let Some(meta) = self.find(id.parse().ok()).await? else {
            // The index needs an entry for everything in the list, so that the counts agree.
            let attributes = Attributes { time, version: UNFINISHED, ..Attributes::default() };
            return Ok(Some((Entry { attributes, ..Entry::default() }, str::to_owned)));
        };
        let root = self.find(Some(root_document(&meta.id)).filter(|root| *root != meta.id)).await?;
        let payer = root.as_ref().unwrap_or(&meta).budget_holder().unwrap_or_default();
        let tree = match &self.known_folders {
            Some(known) if known.get(&meta.folder_id).is_some() => known.clone(),
            _ => self.folders.tree_for(std::slice::from_ref(&meta)).await?,
        };
        let mut tags = tags::for_folders(&meta, &tree);
        let mut identity = serde_json::to_vec(&meta).unwrap_or_default();
        identity.extend(tags.iter().flat_map(|tag| tag.bytes()));
        let version = hash(&identity) << 1 | u64::from(meta.modified < time);
        tags.extend(tags::for_document(&meta, payer, &tree));
        let mut bytes = meta.stored_bytes.saturating_add(DOCUMENT_OVERHEAD_BYTES);
        // Budgets are summed from the list index only.
        if !self.has_text && !payer.is_empty() {
            bytes = bytes.saturating_add(history_bytes(&self.client, &meta.id).await?);
        }
        let attributes =
            Attributes { time, created: meta.created, version, payer: hash(payer.as_bytes()), bytes };
        let title = if self.has_text { fold(&meta.title) } else { String::new() };
        Ok(Some((Entry { attributes, tags, title, text: String::new() }, reader_for(&meta))))
    }

    async fn add_text(&self, id: &str, entry: Option<(&mut Entry, ReadText)>) -> Result<(), CatalogError> {
        let Some((id, (entry, readable))) = id.parse::<DocumentId>().ok().zip(entry) else { return Ok(()) };
        entry.tags.push(Tag::Id(id.as_str()).name());
        match text(&self.client, &id).await {
            Ok(text) => {
                let (text, paths) =
                    run_or_offload(text.len(), move || (fold(&readable(&text)), linked_paths(&text))).await?;
                entry
                    .tags
                    .extend(tags::for_paths(paths.iter().map(|it| path_keys(it)), |key| Tag::LinksTo(key)));
                entry.text = text;
            }
            Err(error) if error.is_corruption() && entry.attributes.created == 0 => {}
            Err(error) if error.is_corruption() => {
                entry.tags.push(Tag::Damaged.name());
                entry.attributes.version = 0;
            }
            Err(error) => return Err(error.into()),
        }
        Ok(())
    }

    async fn find(&self, id: Option<DocumentId>) -> Result<Option<Meta>, ClientError> {
        Ok(Catalog::new(self.client.clone()).find_existing(id.as_slice()).await?.pop())
    }

    /// Reads ids and timestamps.
    async fn listed(&self, range: Command) -> Result<BTreeMap<String, u64>, ClientError> {
        Ok(parse_listing(&self.client.call(range.arg("WITHSCORES")).await?).into_iter().collect())
    }

    fn command(&self, name: &str) -> Command {
        Command::new(name).key(&self.key).idempotent()
    }

    fn index(&mut self) -> Result<&mut SearchIndex, CatalogError> {
        self.index.as_mut().ok_or_else(|| search_error("the index is closed"))
    }

    /// Uses the index on another thread. A failure closes it, so that its files are verified again.
    async fn offload<T: Send + 'static>(
        &mut self,
        work: impl FnOnce(&mut SearchIndex) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, CatalogError> {
        let mut index = self.index.take().ok_or_else(|| search_error("the index is closed"))?;
        let done = task::spawn_blocking(move || work(&mut index).map(|result| (index, result))).await;
        self.is_failing.fetch_or(!matches!(done, Ok(Ok(_))), Ordering::Relaxed);
        let (index, result) = done.map_err(search_error)?.map_err(search_error)?;
        self.index = Some(index);
        Ok(result)
    }
}

/// Reads up to `count` ids and timestamps from a workspace's list, newest first, starting at a time.
pub(super) async fn read_newest(
    client: &Client,
    workspace: &str,
    start_ms: u64,
    count: usize,
) -> Result<Vec<(String, u64)>, ClientError> {
    let range = Command::new("ZREVRANGEBYSCORE").key(workspace_key(workspace)).idempotent();
    let range = range.arg(start_ms.min(END_MS - 1).to_string()).int(0).arg("WITHSCORES");
    let range = range.arg("LIMIT").int(0).int(i64::try_from(count).unwrap_or(i64::MAX));
    Ok(parse_listing(&client.call(range).await?))
}

/// Parses ids and timestamps, which are pairs in RESP3 and a flat list in RESP2.
fn parse_listing(reply: &Value) -> Vec<(String, u64)> {
    let items = reply.elements().unwrap_or_default().iter();
    let flat: Vec<_> = items.flat_map(|it| it.elements().unwrap_or(std::slice::from_ref(it))).collect();
    flat.chunks(2)
        .filter_map(|pair| Some((pair[0].as_str()?.to_owned(), parse_time(pair.get(1)?)?)))
        .collect()
}

/// Parses a score of the document list as Unix milliseconds.
pub fn parse_time(score: &Value) -> Option<u64> {
    let time = if let Value::Double(time) = score { *time } else { score.as_str()?.parse().ok()? };
    (0.0..END_MS as f64).contains(&time).then_some(time as u64)
}

fn hash(bytes: &[u8]) -> u64 {
    Sha1::digest(bytes).iter().fold(0, |hash, byte| hash << 8 | u64::from(*byte))
}
