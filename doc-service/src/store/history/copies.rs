//! Temporary copies of new objects, in the cluster hash `docs:uploads`.
//!
//! SeaweedFS and Garage acknowledge a write before it is on disk, so a power failure could lose a deleted
//! document, an image or a part of the history. Each object is therefore also stored in the cluster until a
//! service has read it back from the store, at least [`SETTLE_TIME`] later.

use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::time::{Duration, sleep};
use shared::limits::OBJECT_COPIES_BYTES_MAX;

use super::store::Store;
use crate::store::catalog::CatalogError;

const KEY: &str = "docs:uploads";

/// Time for a write to reach the store's disk. By default, Linux writes dirty pages within 35 seconds.
const SETTLE_TIME: Duration = Duration::from_secs(60);

/// The copies of objects that may not be on the store's disk yet.
#[derive(Debug)]
pub(super) struct Copies {
    client: Client,
    /// Bytes that this service has added since it last released copies.
    added_bytes: AtomicUsize,
}

impl Copies {
    pub(super) fn new(client: Client) -> Copies {
        Copies { client, added_bytes: AtomicUsize::new(0) }
    }

    /// Stores a copy of an object. Returns [`CatalogError::StoreUnavailable`] if there are too many copies.
    pub(super) async fn add(&self, name: &str, packed: &Bytes) -> Result<(), CatalogError> {
        if self.added_bytes.fetch_add(packed.len(), Ordering::Relaxed) > OBJECT_COPIES_BYTES_MAX {
            tracing::warn!(name, "too many objects are waiting to reach the object store's disk");
            return Err(CatalogError::StoreUnavailable);
        }
        self.change(Command::new("HSET").key(KEY).arg(name).arg(packed)).await
    }

    pub(super) async fn remove(&self, name: &str) -> Result<(), CatalogError> {
        self.change(Command::new("HDEL").key(KEY).arg(name)).await
    }

    /// Tolerates a full cluster, because deleting documents is how users free its memory. A corrupt slot is
    /// tolerated because it would block all uploads until it is repaired.
    async fn change(&self, command: Command) -> Result<(), CatalogError> {
        match self.client.call(command.idempotent()).await {
            Err(error) if error.is_out_of_memory() || error.is_corruption() => {
                tracing::warn!(%error, "failed to update the cluster's copy of an object");
                Ok(())
            }
            done => Ok(done.map(drop)?),
        }
    }

    /// Releases the copies of all services once they have settled, until the future is dropped.
    pub(super) async fn run(&self, store: &Store) -> ! {
        loop {
            let names = self.names().await;
            sleep(SETTLE_TIME).await;
            match async { self.release(store, names?).await }.await {
                Ok(()) => self.added_bytes.store(0, Ordering::Relaxed),
                Err(CatalogError::Cluster(error)) if error.is_corruption() => {
                    self.added_bytes.store(0, Ordering::Relaxed)
                }
                Err(error) => tracing::warn!(%error, "failed to verify recently written objects"),
            }
        }
    }

    async fn names(&self) -> Result<Vec<String>, ClientError> {
        let names = self.client.call(Command::new("HKEYS").key(KEY).idempotent()).await?;
        Ok(names.elements().unwrap_or_default().iter().filter_map(|it| Some(it.as_str()?.into())).collect())
    }

    /// Removes the copies of objects that are intact, and writes the other objects again.
    async fn release(&self, store: &Store, names: Vec<String>) -> Result<(), CatalogError> {
        for name in names {
            // A deletion removes the copy first. Reading in the opposite order avoids undoing it. A store may
            // report an object that it has partly lost as an error.
            let stored = store.get_packed(&name).await.ok().flatten();
            match self.client.call(Command::new("HGET").key(KEY).arg(&name)).await?.into_bytes() {
                Some(copy) if stored.as_ref() != Some(&copy) => {
                    store.put_packed(&name, copy).await?;
                    tracing::warn!(name, "the object store lost a recent object; wrote it again");
                }
                _ => self.remove(&name).await?,
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_runtime::fs;
    use rustidocs_runtime::testing::{TestDir, TestNode};

    use super::super::store::StoreAddress;
    use super::*;

    #[tokio::test]
    async fn objects_that_the_store_loses_are_written_again() {
        let temporary = TestDir::new("copies");
        let (node, folder) = (TestNode::start_redis(temporary.path(), &[]), temporary.path().join("objects"));
        let mut store = Store::open(&StoreAddress::Folder(folder.clone())).unwrap();
        store.copies = Some(Copies::new(Client::connect_url(&node.url()).await.unwrap()));
        for name in ["deleted", "intact", "lost", "truncated"] {
            store.put(name, name.into()).await.unwrap();
        }
        let copies = store.copies.as_ref().unwrap();
        let names = copies.names().await.unwrap();
        store.delete("deleted").await.unwrap();
        fs::remove_file(folder.join("lost")).unwrap();
        fs::write(folder.join("truncated"), "").unwrap();

        copies.release(&store, names).await.unwrap();
        assert_eq!(store.get("deleted").await.unwrap(), None);
        for name in ["intact", "lost", "truncated"] {
            assert_eq!(store.get(name).await.unwrap().unwrap(), name);
        }
        let names = copies.names().await.unwrap();
        assert_eq!(names, ["lost", "truncated"], "a rewritten object should keep its copy");
        copies.release(&store, names).await.unwrap();
        assert!(copies.names().await.unwrap().is_empty());
    }
}
