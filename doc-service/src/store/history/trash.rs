//! The trash. A deleted document consists of its history and a small `trash/TIME-DIGEST` object that
//! references the history.
//!
//! A machine that starts with a wrong clock and has no others to compare with cannot tell this from having
//! been turned off. The trash therefore has its own clock, which follows the wall clock at a limited speed.

use rustidocs_catalog::Catalog;
use rustidocs_document::api::{Page, Stored};
use rustidocs_document::catalog::{Meta, MetaLookup};
use rustidocs_document::history::schema::TrashedDocument;
use rustidocs_document::users::Author;
use rustidocs_runtime::client::Command;
use rustidocs_runtime::client::document::CatchUp;
use rustidocs_runtime::time::Duration;
use shared::limits::TRASH_CLOCK_SPEED_MAX;
use shared::names::DocumentId;

use super::upload::HistoryParts;
use super::{HistoryStore, digest, history_dir};
use crate::store::catalog::{CatalogError, delete_subdocuments};
use crate::store::paging::PageQuery;

/// The object store directory for trash entries.
pub const FOLDER: &str = "trash";

/// The key that holds the trash clock, in Unix milliseconds.
const CLOCK_KEY: &str = "docs:trash-clock";

/// Returns the metadata for a restored document.
///
/// # Errors
///
/// Fails if the id is corrupt.
pub fn restored_meta(trashed: &TrashedDocument, now_ms: u64) -> Result<Meta, CatalogError> {
    let trashed = trashed.clone();
    Ok(Meta {
        kind: trashed.kind,
        title: trashed.title,
        workspace: trashed.workspace,
        folder_id: trashed.folder_id,
        folder: trashed.folder,
        former_paths: trashed.former_paths,
        line_endings: trashed.line_endings,
        sharing: trashed.sharing,
        charged_to: trashed.charged_to,
        shared_folders: trashed.shared_folders,
        created: trashed.created,
        keep_deleted: trashed.keep_deleted,
        ..Meta::default_for(&trashed.id.parse().map_err(CatalogError::corrupt)?, now_ms)
    })
}

pub(super) fn object_name(trashed: &TrashedDocument) -> String {
    format!("{FOLDER}/{}", entry_name(trashed))
}

/// Returns the name of an entry in [`FOLDER`]. The names sort by deletion time.
fn entry_name(trashed: &TrashedDocument) -> String {
    format!("{:016}-{}", trashed.deleted, digest(&trashed.id))
}

impl HistoryStore {
    /// Uploads a whole document and adds it to the trash. The caller then deletes the document from the
    /// cluster.
    ///
    /// # Errors
    ///
    /// Fails if the cluster or the store is unavailable.
    pub async fn put_in_trash(
        &self,
        meta: &Meta,
        by: Author,
        now_ms: u64,
    ) -> Result<TrashedDocument, CatalogError> {
        let timeline = self.timeline(meta).await?;
        self.put_all(&timeline.folder, &timeline.recent).await?;
        self.put_receipts_in_trash(meta).await?;
        let Meta { id, kind, title, workspace, folder, charged_to, created, keep_deleted, .. } = meta.clone();
        let (sharing, folder_id, shared_folders) = match meta.quarantined {
            true => Default::default(),
            false => (meta.sharing.clone(), meta.folder_id.clone(), meta.shared_folders.clone()),
        };
        let (id, version) = (id.to_string(), timeline.end.to_string());
        // If the wall clock is behind, the entry would expire as soon as the clock is corrected.
        let deleted = now_ms.max(self.trash_clock().await?.unwrap_or(0));
        let trashed = TrashedDocument {
            id,
            kind,
            title,
            workspace,
            folder_id,
            folder,
            former_paths: meta.former_paths.clone(),
            line_endings: meta.line_endings.clone(),
            sharing,
            charged_to,
            shared_folders,
            created,
            deleted,
            by,
            keep_deleted,
            version,
        };
        self.store.put(&object_name(&trashed), trashed.to_stored().to_string().into()).await?;
        Ok(trashed)
    }

    /// Lists the trashed documents that match `is_wanted`, most recently deleted first, optionally filtered
    /// by id.
    ///
    /// # Errors
    ///
    /// Fails if the cluster or the store is unavailable.
    pub async fn list_trash(
        &self,
        id: Option<&DocumentId>,
        is_wanted: impl Fn(&TrashedDocument) -> bool,
    ) -> Result<Vec<TrashedDocument>, CatalogError> {
        let end = id.map(|id| digest(id.as_str())).unwrap_or_default();
        self.read_trash(|name| name.ends_with(&end), is_wanted, usize::MAX).await
    }

    /// Returns a page of the trashed documents that match `is_wanted`, most recently deleted first.
    ///
    /// # Errors
    ///
    /// Fails if the limit or the cursor is invalid, or the cluster or the store is unavailable.
    pub async fn trash_page(
        &self,
        page: &PageQuery,
        is_wanted: impl Fn(&TrashedDocument) -> bool,
    ) -> Result<Page<TrashedDocument>, CatalogError> {
        let limit = page.limit()?;
        let last: Option<String> = page.position(FOLDER)?;
        let is_older = |name: &str| last.as_deref().is_none_or(|last| name < last);
        let found = self.read_trash(is_older, is_wanted, limit + 1).await?;
        page.cut_page(FOLDER, found, |last, _| entry_name(last))
    }

    async fn read_trash(
        &self,
        is_candidate: impl Fn(&str) -> bool,
        is_wanted: impl Fn(&TrashedDocument) -> bool,
        limit: usize,
    ) -> Result<Vec<TrashedDocument>, CatalogError> {
        let mut found = Vec::new();
        let mut names = self.store.list(FOLDER).await?;
        while let Some(name) = names.pop().filter(|_| found.len() < limit) {
            if is_candidate(&name)
                && let Some(trashed) = self.read_trash_entry(&name).await?.filter(&is_wanted)
                && !self.exists_in_cluster(&trashed).await?
            {
                found.push(trashed);
            }
        }
        Ok(found)
    }

    /// Returns the content that a document had when it was deleted.
    ///
    /// # Errors
    ///
    /// Fails if the store is unavailable or a part is corrupt or missing.
    pub async fn last_content(&self, trashed: &TrashedDocument) -> Result<CatchUp, CatalogError> {
        let end = trashed.version.parse().map_err(CatalogError::corrupt)?;
        let timeline =
            self.build_timeline(history_dir(&trashed.id, trashed.created), HistoryParts::new(), end).await?;
        timeline.latest_content(end).await
    }

    /// Removes a document from the trash. Unless it was restored, its history and subdocuments are deleted.
    ///
    /// # Errors
    ///
    /// Fails if the cluster or the store is unavailable. In that case, the document is still listed in the
    /// trash.
    pub async fn remove_from_trash(&self, trashed: &TrashedDocument) -> Result<(), CatalogError> {
        let meta = restored_meta(trashed, 0)?;
        if self.exists_in_cluster(trashed).await? {
            self.delete_trashed_receipts(&meta).await?;
        } else {
            // If the id has been reused, the subdocuments belong to the new document.
            if !matches!(Catalog::new(self.client.clone()).find(&meta.id).await?, MetaLookup::Document(_)) {
                delete_subdocuments(&self.client, Some(self), &meta).await?;
            }
            self.delete_history(&trashed.id, trashed.created).await?;
        }
        self.store.delete(&object_name(trashed)).await?;
        self.release_trashed(trashed).await;
        Ok(())
    }

    /// Deletes a document's versions and images, and requests the erasure of its data from the nodes' files.
    pub(in crate::store) async fn delete_history(&self, id: &str, created: u64) -> Result<(), CatalogError> {
        self.schedule_erase().await?;
        let folder = history_dir(id, created);
        for name in self.store.list(&folder).await? {
            self.store.delete(&format!("{folder}/{name}")).await?;
        }
        Ok(())
    }

    /// Deletes the documents that have been in the trash for longer than `kept`. `elapsed` is the running
    /// time since the previous sweep.
    pub(super) async fn sweep(
        &self,
        now_ms: u64,
        elapsed: Duration,
        kept: Duration,
    ) -> Result<(), CatalogError> {
        let kept_ms = kept.as_millis() as u64;
        let expired = |name: &str, at_ms: u64| {
            name.split_once('-')?.0.parse().ok().filter(|deleted| *deleted < at_ms.saturating_sub(kept_ms))
        };
        let names = self.store.list(FOLDER).await?;
        // The oldest entry proves that its time has passed, in case the trash clock is missing or far behind.
        let oldest = names.first().and_then(|name| expired(name, now_ms));
        let last = self.trash_clock().await?.max(oldest).unwrap_or(now_ms);
        let step = TRASH_CLOCK_SPEED_MAX * elapsed.as_millis() as u64;
        let clock = now_ms.clamp(last.saturating_sub(step), last.saturating_add(step));
        match self.client.call(Command::new("SET").key(CLOCK_KEY).arg(clock.to_string()).idempotent()).await {
            Err(error) if !error.is_out_of_memory() && !error.is_corruption() => return Err(error.into()),
            _ => {}
        }
        for name in names.iter().filter(|name| expired(name, clock.min(now_ms)).is_some()) {
            let Some(trashed) = self.read_trash_entry(name).await? else { continue };
            // After a deletion that failed halfway, the same document may have been deleted again.
            let id = restored_meta(&trashed, now_ms)?.id;
            let all = self.list_trash(Some(&id), |other| other.created == trashed.created).await?;
            if all.iter().any(|other| other.deleted > trashed.deleted) {
                self.store.delete(&object_name(&trashed)).await?;
            } else {
                self.remove_from_trash(&trashed).await?;
            }
        }
        Ok(())
    }

    /// Returns `None` before the first sweep, or if the key is corrupt.
    pub(crate) async fn trash_clock(&self) -> Result<Option<u64>, CatalogError> {
        match self.client.call(Command::new("GET").key(CLOCK_KEY)).await {
            Err(error) if error.is_corruption() => Ok(None),
            time => Ok(time?.as_str().and_then(|time| time.parse().ok())),
        }
    }

    /// Returns `None` for a missing or corrupt object, so that the remaining trash entries can still be
    /// listed.
    async fn read_trash_entry(&self, name: &str) -> Result<Option<TrashedDocument>, CatalogError> {
        let read = self.store.get(&format!("{FOLDER}/{name}")).await;
        match read.and_then(|bytes| {
            bytes.map(|json| serde_json::from_slice(&json).map_err(CatalogError::corrupt)).transpose()
        }) {
            Err(CatalogError::Damaged(why)) => {
                tracing::error!(name, why, "failed to read a trash entry");
                Ok(None)
            }
            read => read,
        }
    }

    /// Returns true if a document is neither in the cluster nor in the trash.
    pub(super) async fn is_purged(&self, meta: &Meta) -> Result<bool, CatalogError> {
        let created = meta.created;
        // The second lookup finds a document that was restored after the first.
        Ok(!self.is_live(&meta.id, created).await?
            && self.list_trash(Some(&meta.id), |trashed| trashed.created == created).await?.is_empty()
            && !self.is_live(&meta.id, created).await?)
    }

    /// Returns true if the trashed document exists in the cluster, because it was restored or its deletion
    /// failed.
    async fn exists_in_cluster(&self, trashed: &TrashedDocument) -> Result<bool, CatalogError> {
        self.is_live(&restored_meta(trashed, 0)?.id, trashed.created).await
    }

    async fn is_live(&self, id: &DocumentId, created: u64) -> Result<bool, CatalogError> {
        let found = Catalog::new(self.client.clone()).find(id).await?;
        Ok(matches!(found, MetaLookup::Document(meta) if meta.created == created))
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_runtime::client::Client;
    use rustidocs_runtime::client::document::DocumentClient;
    use rustidocs_runtime::testing::TestNode;
    use rustidocs_runtime::testing::test_dir::TestDir;

    use super::super::store::{Store, StoreAddress};
    use super::*;

    const KEPT_MS: u64 = 7 * 24 * 3_600_000;

    #[tokio::test]
    async fn history_of_deleted_documents_is_purged_after_the_retention_period() {
        let temporary = TestDir::new("trash");
        let node = TestNode::start_redis(temporary.path(), &[]);
        let client = Client::connect_url(&node.url()).await.unwrap();
        let store = Store::open(&StoreAddress::Folder(temporary.path().join("objects"))).unwrap();
        let (history, catalog) = (HistoryStore::new(client.clone(), store), Catalog::new(client.clone()));
        let [gone, alive] = ["gone", "alive"].map(|id| Meta::default_for(&id.parse().unwrap(), 1));
        for meta in [&gone, &alive] {
            catalog.create(meta, Vec::new()).await.unwrap();
            DocumentClient::new(&client, &meta.id).publish(vec![0, 0]).await.unwrap();
            history.put_in_trash(meta, Author::default(), 5).await.unwrap();
        }
        catalog.delete(&gone.id, &gone.workspace).await.unwrap();
        let [minute, week] = [60_000, KEPT_MS].map(Duration::from_millis);
        // A jump of the wall clock purges nothing, and neither does the last millisecond of the week.
        history.sweep(2 * KEPT_MS, minute, week).await.unwrap();
        history.sweep(5 + KEPT_MS, week, week).await.unwrap();
        let listed = history.list_trash(None, |_| true).await.unwrap();
        assert_eq!(listed.iter().map(|it| &it.id).collect::<Vec<_>>(), ["gone"]);
        history.sweep(6 + KEPT_MS, minute, week).await.unwrap();
        for (folder, count) in
            [(FOLDER.to_owned(), 0), (history_dir("gone", 1), 0), (history_dir("alive", 1), 1)]
        {
            assert_eq!(history.store.list(&folder).await.unwrap().len(), count, "{folder}");
        }
        history.put_in_trash(&alive, Author::default(), 0).await.unwrap();
        catalog.delete(&alive.id, &alive.workspace).await.unwrap();
        history.sweep(7 + KEPT_MS, minute, week).await.unwrap();
        let listed = history.list_trash(None, |_| true).await.unwrap();
        assert_eq!(listed.len(), 1, "a document deleted while the clock was behind should be kept");
    }
}
