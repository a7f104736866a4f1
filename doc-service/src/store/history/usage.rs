//! The bytes of history and trash that count toward storage budgets (`docs/decisions/budgets.md`).
//!
//! Sizes are always measured in the object store and then overwritten, never added up. Counting twice
//! therefore does no harm, and the next count corrects one that a crash has prevented.

use std::collections::BTreeSet;

use bytes::Bytes;
use rustidocs_catalog::Catalog;
use rustidocs_document::catalog::Meta;
use rustidocs_document::history::schema::TrashedDocument;
use rustidocs_runtime::client::{Client, ClientError, Command};
use shared::names::DocumentId;
use shared::resp::Value;

use super::part::HistoryPart;
use super::trash::{object_name, restored_meta};
use super::{HistoryStore, history_dir};
use crate::auth::scope::root_document;
use crate::store::catalog::CatalogError;

/// The `doc:{ID}:meta` field with the compressed size of the document's history.
const HISTORY_BYTES_FIELD: &str = "history_bytes";

/// The prefix of each member's hash, which maps the directories of their deleted documents to their sizes.
const TRASH_BYTES_PREFIX: &str = "docs:trash-bytes:";

/// Returns the most recently counted size of a document's history, or 0 if its slot is corrupt.
///
/// # Errors
///
/// Fails if the cluster request fails.
pub async fn history_bytes(client: &Client, id: &DocumentId) -> Result<u64, ClientError> {
    match client.call(Command::new("HGET").key(id.meta_key()).arg(HISTORY_BYTES_FIELD).idempotent()).await {
        Err(error) if error.is_corruption() => Ok(0),
        size => Ok(parse_size(&size?)),
    }
}

/// Returns the size of a member's deleted documents, or 0 if the slot with their sizes is corrupt.
///
/// # Errors
///
/// Fails if the cluster request fails.
pub async fn trash_bytes(client: &Client, member: &str) -> Result<u64, ClientError> {
    match client.call(Command::new("HVALS").key(format!("{TRASH_BYTES_PREFIX}{member}")).idempotent()).await {
        Err(error) if error.is_corruption() => Ok(0),
        sizes => Ok(sizes?.elements().unwrap_or_default().iter().map(parse_size).sum()),
    }
}

impl HistoryStore {
    /// Records the size of a document's history, if it can count toward a budget.
    ///
    /// # Errors
    ///
    /// Fails if the cluster or the store is unavailable.
    pub async fn count_history(&self, meta: &Meta) -> Result<(), CatalogError> {
        // A subdocument counts toward the same budget as its root.
        if meta.budget_holder().is_none() && root_document(&meta.id) == meta.id {
            return Ok(());
        }
        let objects = self.store.list_with_details(&history_dir(meta.id.as_str(), meta.created)).await?;
        let parts = objects.iter().filter(|(name, ..)| HistoryPart::from_name(name).is_some());
        let bytes: u64 = parts.map(|(_, size, _)| size).sum();
        if bytes == history_bytes(&self.client, &meta.id).await? {
            return Ok(());
        }

        let catalog = Catalog::new(self.client.clone());
        if catalog.set(&meta.id, &[(HISTORY_BYTES_FIELD, &bytes.to_string())]).await? {
            catalog.record_metadata_change(meta).await?;
        }
        Ok(())
    }

    /// Records the size of a deleted document, including its history, images and comments.
    ///
    /// # Errors
    ///
    /// Fails if the cluster or the store is unavailable.
    pub async fn count_trashed(&self, trashed: &TrashedDocument) -> Result<(), CatalogError> {
        let Some(record) = TrashRecord::for_document(trashed) else { return Ok(()) };
        let objects = self.store.list_with_details(&record.directory).await?;
        let bytes: u64 = objects.iter().map(|(_, size, _)| size).sum();
        let set = Command::new("HSET").key(&record.key).arg(&record.directory).arg(bytes.to_string());
        self.client.call(set.idempotent()).await?;

        // The document may have left the trash in the meantime.
        if self.store.get_packed(&object_name(trashed)).await?.is_none() {
            record.remove(&self.client).await?;
        }
        Ok(())
    }

    /// Stops counting a document whose trash entry has been deleted.
    pub(super) async fn release_trashed(&self, trashed: &TrashedDocument) {
        if let Some(record) = TrashRecord::for_document(trashed)
            && let Err(error) = record.remove(&self.client).await
        {
            tracing::warn!(%error, "failed to release a deleted document's storage; retrying later");
        }
    }

    /// Counts every document in the trash, and stops counting all others.
    ///
    /// # Errors
    ///
    /// Fails if the cluster or the store is unavailable.
    pub async fn count_trash(&self) -> Result<(), CatalogError> {
        // The records are read first, so that those of documents that are deleted meanwhile remain.
        let mut obsolete = BTreeSet::new();
        for key in self.client.scan(&format!("{TRASH_BYTES_PREFIX}*")).await? {
            let fields = self.client.call(Command::new("HKEYS").key(&key).idempotent()).await?;
            for directory in fields.elements().unwrap_or_default().iter().filter_map(Value::as_str) {
                obsolete.insert(TrashRecord { key: key.clone(), directory: directory.to_owned() });
            }
        }
        let trash = self.list_trash(None, |_| true).await?;
        for record in trash.iter().filter_map(TrashRecord::for_document) {
            obsolete.remove(&record);
        }

        for record in &obsolete {
            record.remove(&self.client).await?;
        }
        for trashed in &trash {
            self.count_trashed(trashed).await?;
        }
        Ok(())
    }
}

/// The hash field with the size of one deleted document.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct TrashRecord {
    key: Bytes,
    directory: String,
}

impl TrashRecord {
    /// Returns `None` if the document does not count toward any budget.
    fn for_document(trashed: &TrashedDocument) -> Option<TrashRecord> {
        let meta = restored_meta(trashed, 0).ok()?;
        let key = format!("{TRASH_BYTES_PREFIX}{}", meta.budget_holder()?).into();
        Some(TrashRecord { key, directory: history_dir(&trashed.id, trashed.created) })
    }

    async fn remove(&self, client: &Client) -> Result<(), ClientError> {
        client.call(Command::new("HDEL").key(&self.key).arg(&self.directory).idempotent()).await.map(drop)
    }
}

fn parse_size(value: &Value) -> u64 {
    value.as_str().and_then(|size| size.parse().ok()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use rustidocs_document::users::Author;
    use rustidocs_runtime::client::document::DocumentClient;
    use rustidocs_runtime::testing::{TestDir, TestNode};
    use rustidocs_runtime::time::Duration;

    use super::super::store::{Store, StoreAddress};
    use super::*;

    #[tokio::test]
    async fn deleted_documents_count_until_they_leave_the_trash() {
        let directory = TestDir::new("usage");
        let node = TestNode::start_redis(directory.path(), &[]);
        let client = Client::connect_url(&node.url()).await.unwrap();
        let store = Store::open(&StoreAddress::Folder(directory.path().join("objects"))).unwrap();
        let history = HistoryStore::new(client.clone(), store);
        let catalog = Catalog::new(client.clone());

        // Each member has one deleted document that has never been counted.
        let members = ["ana", "ben", "cleo"];
        let mut trash = Vec::new();
        for member in members {
            let meta = Meta { charged_to: member.into(), ..Meta::default_for(&member.parse().unwrap(), 1) };
            catalog.create(&meta, Vec::new()).await.unwrap();
            DocumentClient::new(&client, &meta.id).publish(vec![0, 0]).await.unwrap();
            trash.push(history.put_in_trash(&meta, Author::default(), 5).await.unwrap());
            catalog.delete(&meta.id, &meta.workspace).await.unwrap();
        }
        let charged = async || {
            let mut charged = Vec::new();
            for member in members {
                if trash_bytes(&client, member).await.unwrap() > 0 {
                    charged.push(member);
                }
            }
            charged
        };
        history.count_trash().await.unwrap();
        assert_eq!(charged().await, members);

        // A count that is overtaken by the permanent deletion does not bring the record back.
        history.remove_from_trash(&trash[0]).await.unwrap();
        history.count_trashed(&trash[0]).await.unwrap();
        let key = format!("{TRASH_BYTES_PREFIX}ana");
        assert_eq!(client.call(Command::new("EXISTS").key(key)).await.unwrap().as_int(), Some(0));

        // A service fails just before it releases the storage.
        history.store.delete(&object_name(&trash[1])).await.unwrap();
        history.count_trash().await.unwrap();
        assert_eq!(charged().await, ["cleo"]);

        let day = Duration::from_secs(86_400);
        history.sweep(2 * 86_400_000, day, day).await.unwrap();
        assert_eq!(charged().await, [""; 0]);
    }
}
