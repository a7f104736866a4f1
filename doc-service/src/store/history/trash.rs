//! Deleted documents. Each is its history, and a small object `trash/TIME-DIGEST` that names it.

use rustidocs_catalog::Catalog;
use rustidocs_document::catalog::{Found, Meta};
use rustidocs_document::history::shapes::Trashed;
use rustidocs_document::people::Author;
use rustidocs_runtime::client::document::CatchUp;
use shared::limits::{TRASH_DAYS, TRASH_LISTED_MAX};
use shared::names::DocumentId;

use super::upload::Parts;
use super::{History, digest, folder};
use crate::store::catalog::CatalogError;

/// The folder of these objects.
pub const FOLDER: &str = "trash";

const KEPT_MS: u64 = TRASH_DAYS * 24 * 3_600_000;

/// Returns the metadata with which a document comes back.
///
/// # Errors
///
/// The id is damaged.
pub fn meta_of(trashed: &Trashed, now_ms: u64) -> Result<Meta, CatalogError> {
    let Trashed { id, kind, title, workspace, folder, sharing, created, keep_deleted, .. } = trashed.clone();
    let unknown = Meta::of_unknown(&id.parse().map_err(damaged)?, now_ms);
    Ok(Meta { kind, title, workspace, folder, sharing, created, keep_deleted, ..unknown })
}

fn name_of(trashed: &Trashed) -> String {
    format!("{FOLDER}/{:016}-{}", trashed.deleted, digest(&trashed.id))
}

impl History {
    /// Puts all of a document into the store, and lists it in the trash. The caller deletes it afterwards.
    ///
    /// # Errors
    ///
    /// The cluster or the store does not answer.
    pub async fn put_in_trash(&self, meta: &Meta, by: Author, now_ms: u64) -> Result<(), CatalogError> {
        let timeline = self.timeline(meta).await?;
        self.put_all(&timeline.folder, &timeline.recent).await?;
        let Meta { id, kind, title, workspace, folder, sharing, created, keep_deleted, .. } = meta.clone();
        let (id, version) = (id.to_string(), timeline.end.to_string());
        let trashed = Trashed {
            id,
            kind,
            title,
            workspace,
            folder,
            sharing,
            created,
            deleted: now_ms,
            by,
            keep_deleted,
            version,
        };
        self.store.put(&name_of(&trashed), serde_json::to_vec(&trashed).map_err(damaged)?.into()).await
    }

    /// Lists the documents in the trash that `is_wanted` takes, the last deleted first. With an id, it lists
    /// only those that had this id.
    ///
    /// # Errors
    ///
    /// The cluster or the store does not answer.
    pub async fn trash(
        &self,
        id: Option<&DocumentId>,
        is_wanted: impl Fn(&Trashed) -> bool,
    ) -> Result<Vec<Trashed>, CatalogError> {
        let (end, mut found) = (id.map(|id| digest(id.as_str())).unwrap_or_default(), Vec::new());
        let mut names = self.store.list(FOLDER).await?;
        while let Some(name) = names.pop().filter(|_| found.len() < TRASH_LISTED_MAX) {
            if name.ends_with(&end)
                && let Some(trashed) = self.trashed(&name).await?.filter(&is_wanted)
                && !self.is_alive(&trashed).await?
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
    /// The store does not answer, or a part is damaged or missing.
    pub async fn last_content(&self, trashed: &Trashed) -> Result<CatchUp, CatalogError> {
        let end = trashed.version.parse().map_err(damaged)?;
        let timeline = self.timeline_of(folder(&trashed.id, trashed.created), Parts::new(), end).await?;
        timeline.last_content().await
    }

    /// Takes a document out of the trash. Unless it has come back, its whole history is deleted.
    ///
    /// # Errors
    ///
    /// The cluster or the store does not answer. The document is still listed then.
    pub async fn remove_from_trash(&self, trashed: &Trashed) -> Result<(), CatalogError> {
        if !self.is_alive(trashed).await? {
            self.erase_soon().await?;
            let folder = folder(&trashed.id, trashed.created);
            for name in self.store.list(&folder).await? {
                self.store.delete(&format!("{folder}/{name}")).await?;
            }
        }
        self.store.delete(&name_of(trashed)).await
    }

    /// Deletes the documents whose time in the trash is over.
    pub(super) async fn sweep(&self, now_ms: u64) -> Result<(), CatalogError> {
        let is_over = |name: &&String| **name < format!("{:016}", now_ms.saturating_sub(KEPT_MS));
        let names = self.store.list(FOLDER).await?;
        for name in names.iter().take_while(is_over) {
            let Some(trashed) = self.trashed(name).await? else { continue };
            // After a deletion that failed halfway, the same document may have been deleted again.
            let all = self
                .trash(Some(&meta_of(&trashed, now_ms)?.id), |other| other.created == trashed.created)
                .await?;
            if all.iter().any(|other| other.deleted > trashed.deleted) {
                self.store.delete(&name_of(&trashed)).await?;
            } else {
                self.remove_from_trash(&trashed).await?;
            }
        }
        Ok(())
    }

    /// Returns `None` for an object that is gone or damaged, so that the others can still be listed.
    async fn trashed(&self, name: &str) -> Result<Option<Trashed>, CatalogError> {
        let read = self.store.get(&format!("{FOLDER}/{name}")).await;
        match read
            .and_then(|bytes| bytes.map(|json| serde_json::from_slice(&json).map_err(damaged)).transpose())
        {
            Err(CatalogError::Damaged(why)) => {
                tracing::error!(name, why, "an entry of the trash cannot be read");
                Ok(None)
            }
            read => read,
        }
    }

    /// Returns true if the cluster has this very document: it was restored, or its deletion has failed.
    async fn is_alive(&self, trashed: &Trashed) -> Result<bool, CatalogError> {
        let found = Catalog::new(self.client.clone()).find(&meta_of(trashed, 0)?.id).await?;
        Ok(matches!(found, Found::Document(meta) if meta.created == trashed.created))
    }
}

fn damaged(why: impl ToString) -> CatalogError {
    CatalogError::Damaged(why.to_string())
}

#[cfg(test)]
mod tests {
    use rustidocs_runtime::client::Client;
    use rustidocs_runtime::client::document::DocumentClient;
    use rustidocs_runtime::testing::Node;
    use rustidocs_runtime::testing::folder::TempFolder;

    use super::super::store::{Store, StoreAddress};
    use super::*;

    #[tokio::test]
    async fn after_thirty_days_nothing_is_left_but_the_history_of_a_document_that_lives() {
        let temporary = TempFolder::new("trash");
        let node = Node::redis(temporary.path(), &[]);
        let client = Client::connect_url(&node.url()).await.unwrap();
        let store = Store::open(&StoreAddress::Folder(temporary.path().join("objects"))).unwrap();
        let (history, catalog) = (History::new(client.clone(), store), Catalog::new(client.clone()));
        let [gone, alive] = ["gone", "alive"].map(|id| Meta::of_unknown(&id.parse().unwrap(), 1));
        for meta in [&gone, &alive] {
            catalog.create(meta, Vec::new()).await.unwrap();
            DocumentClient::new(&client, &meta.id).publish(vec![0, 0]).await.unwrap();
            history.put_in_trash(meta, Author::default(), 5).await.unwrap();
        }
        catalog.delete(&gone.id, &gone.workspace).await.unwrap();
        history.sweep(5 + KEPT_MS).await.unwrap();
        let listed = history.trash(None, |_| true).await.unwrap();
        assert_eq!(listed.iter().map(|it| &it.id).collect::<Vec<_>>(), ["gone"]);
        history.sweep(6 + KEPT_MS).await.unwrap();
        for (folder, count) in [(FOLDER.to_owned(), 0), (folder("gone", 1), 0), (folder("alive", 1), 1)] {
            assert_eq!(history.store.list(&folder).await.unwrap().len(), count, "{folder}");
        }
    }
}
