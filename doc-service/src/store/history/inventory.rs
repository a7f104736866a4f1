//! The sorted set `docs:objects`, which lists the images and trash entries that the object store should hold,
//! with the time each was written.
//!
//! A backup can work out which parts of a history must exist, but nothing else in the cluster refers to these
//! objects, so it could not otherwise tell that one is missing.

use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::time::{Duration, now_ms, timeout};

use super::{images, trash};

const KEY: &str = "docs:objects";

/// Timeout for adding an object to the list.
const ADD_TIMEOUT: Duration = Duration::from_secs(2);

/// The list of images and trash entries.
#[derive(Debug)]
pub struct Inventory(pub(super) Client);

impl Inventory {
    /// Lists an object that has been written. A failure only means that backups do not verify the object.
    pub(super) async fn add(&self, name: &str) {
        if is_listed(name) {
            let add = Command::new("ZADD").key(KEY).arg(now_ms().to_string()).arg(name).idempotent();
            if !matches!(timeout(ADD_TIMEOUT, self.0.call(add)).await, Ok(Ok(_))) {
                tracing::warn!(name, "failed to record a new object; backups will not notice if it is lost");
            }
        }
    }

    /// Removes an object from the list, before it is deleted.
    pub(super) async fn remove(&self, name: &str) -> Result<(), ClientError> {
        if !is_listed(name) {
            return Ok(());
        }
        match self.0.call(Command::new("ZREM").key(KEY).arg(name).idempotent()).await {
            Err(error) if !error.is_corruption() => Err(error),
            _ => Ok(()),
        }
    }

    /// Returns the names of the objects written at or after a time, in Unix milliseconds.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn written_since(&self, time_ms: u64) -> Result<Vec<String>, ClientError> {
        let names = Command::new("ZRANGEBYSCORE").key(KEY).arg(time_ms.to_string()).arg("+inf").idempotent();
        let names = self.0.call(names).await?;
        Ok(names.elements().unwrap_or_default().iter().filter_map(|it| Some(it.as_str()?.into())).collect())
    }
}

fn is_listed(name: &str) -> bool {
    let (folder, file) = name.rsplit_once('/').unwrap_or_default();
    folder == trash::FOLDER || file.starts_with(images::PREFIX)
}

#[cfg(test)]
mod tests {
    use rustidocs_runtime::testing::{TestDir, TestNode};

    use super::super::store::{Store, StoreAddress};
    use super::*;

    #[tokio::test]
    async fn lists_images_and_trash_entries_until_they_are_deleted() {
        let temporary = TestDir::new("inventory");
        let node = TestNode::start_redis(temporary.path(), &[]);
        let mut store = Store::open(&StoreAddress::Folder(temporary.path().join("objects"))).unwrap();
        store.inventory = Some(Inventory(Client::connect_url(&node.url()).await.unwrap()));
        for name in ["documents/a/picture-1.png", "documents/a/1-2", "trash/1-a", "trash/2-b"] {
            store.put(name, name.into()).await.unwrap();
        }
        store.delete("trash/1-a").await.unwrap();
        let listed = store.inventory.as_ref().unwrap().written_since(0).await.unwrap();
        assert_eq!(listed, ["documents/a/picture-1.png", "trash/2-b"]);
    }
}
