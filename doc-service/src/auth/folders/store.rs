//! Stores the folders in the cluster hash `docs:{docs:members}:folders`, and keeps a copy in memory.
//!
//! Each field is a folder. The field `version` gets a new random value with every change, so one small read
//! shows whether the copy is current. The hash is in the same slot as the member list.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use rustidocs_document::catalog::{Meta, Sharing};
use rustidocs_runtime::client::{Client, ClientError, Command, WatchOutcome};
use rustidocs_runtime::rng::random_id;
use rustidocs_runtime::time::Instant;
use serde_json::json;
use shared::resp::Value;

use super::migration::{LegacyFolder, legacy_folders};
use super::tree::{FolderTree, Place, StoredFolder};
use crate::auth::member_cache::{MEMBERS_KEY, MemberCache};
use crate::auth::revocations::Revocations;

const KEY: &str = "docs:{docs:members}:folders";
const VERSION_FIELD: &str = "version";

/// Maximum number of attempts per change. An attempt fails if another service changes a folder first.
const TRIES: usize = 32;

/// The folders stored in a cluster.
#[derive(Debug)]
pub struct FolderStore {
    client: Client,
    revocations: Arc<Revocations>,
    members: Arc<MemberCache>,
    copy: Mutex<Option<Snapshot>>,
    /// Held while the copy is replaced, so that concurrent requests load it once.
    loading: tokio::sync::Mutex<()>,
    /// Held during a change, so that the changes of one service do not conflict with each other.
    changing: tokio::sync::Mutex<()>,
}

#[derive(Debug, Clone)]
struct Snapshot {
    /// The value of [`VERSION_FIELD`].
    version: Value,
    /// The number of revocations that have been applied.
    revocations: usize,
    tree: Arc<FolderTree>,
}

impl FolderStore {
    pub(in crate::auth) fn new(
        client: Client,
        revocations: Arc<Revocations>,
        members: Arc<MemberCache>,
    ) -> FolderStore {
        let (copy, loading, changing) = Default::default();
        FolderStore { client, revocations, members, copy, loading, changing }
    }

    /// Returns the current folders.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn tree(&self) -> Result<Arc<FolderTree>, ClientError> {
        if self.members.is_in_use(Instant::now())
            && let Some(copy) = self.copy_with_revocations()
        {
            return Ok(copy.tree);
        }
        Ok(self.read().await?.tree)
    }

    /// Like [`Self::tree`], but returns an empty tree without a request if no document is in a folder.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn tree_for(&self, metas: &[Meta]) -> Result<Arc<FolderTree>, ClientError> {
        if metas.iter().all(|meta| meta.folder_id.is_empty() && meta.shared_folders.is_empty()) {
            return Ok(Arc::default());
        }
        self.tree().await
    }

    /// Fills in the path and the owner that a document has from its folder.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn locate(&self, meta: Meta) -> Result<Meta, ClientError> {
        Ok(self.tree_for(std::slice::from_ref(&meta)).await?.locate(meta))
    }

    /// Brings the copy in memory up to date.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn refresh(&self) -> Result<(), ClientError> {
        self.read().await.map(drop)
    }

    /// Changes the folders atomically across all services, and records the revocations. `change` may be
    /// called several times. Also returns the resulting tree.
    ///
    /// # Errors
    ///
    /// Fails if `change` or the cluster request fails.
    pub async fn update<T, E: From<ClientError>>(
        &self,
        change: impl Fn(&mut FolderTree) -> Result<T, E>,
    ) -> Result<(T, Arc<FolderTree>), E> {
        self.update_with(change, &[]).await
    }

    /// Returns the folders as they will be after [`Self::adopt_legacy_folders`], without changing anything.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails.
    pub async fn tree_with_legacy_folders(&self) -> Result<FolderTree, ClientError> {
        let legacy = self.read_legacy_folders().await?;
        let mut tree = FolderTree::clone(&*self.tree().await?);
        tree.adopt_folders(&legacy);
        Ok(tree)
    }

    /// Moves the shared folders of earlier versions out of the member list.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails.
    pub async fn adopt_legacy_folders(&self) -> Result<(), ClientError> {
        let legacy = self.read_legacy_folders().await?;
        let fields = legacy.iter().map(LegacyFolder::field);
        let removals = Vec::from_iter(fields.map(|field| Command::new("HDEL").key(MEMBERS_KEY).arg(field)));
        let adopt = |tree: &mut FolderTree| {
            tree.adopt_folders(&legacy);
            Ok::<_, ClientError>(())
        };
        self.update_with(adopt, &removals).await.map(drop)
    }

    async fn read_legacy_folders(&self) -> Result<Vec<LegacyFolder>, ClientError> {
        let hash = self.client.call(Command::new("HGETALL").key(MEMBERS_KEY)).await?;
        let pairs = hash.into_pairs().unwrap_or_default();
        Ok(legacy_folders(pairs.iter().filter_map(|(field, json)| Some((field.as_str()?, json.as_bytes()?)))))
    }

    /// Like [`Self::update`], with more commands in the same transaction.
    async fn update_with<T, E: From<ClientError>>(
        &self,
        change: impl Fn(&mut FolderTree) -> Result<T, E>,
        more: &[Command],
    ) -> Result<(T, Arc<FolderTree>), E> {
        let _turn = self.changing.lock().await;
        for _ in 0..TRIES {
            let old = self.read().await?;
            let mut tree = FolderTree::clone(&old.tree);
            let result = change(&mut tree)?;
            let changes = tree.changes_since(&old.tree);
            if changes.is_empty() && more.is_empty() {
                return Ok((result, old.tree));
            }

            let version = random_id();
            let mut commands = vec![Command::new("HSET").key(KEY).arg(VERSION_FIELD).arg(&version)];
            let mut revoked = Vec::new();
            for (id, folder) in changes {
                commands.push(match folder {
                    Some(folder) => Command::new("HSET").key(KEY).arg(id).arg(json!(folder).to_string()),
                    None => Command::new("HDEL").key(KEY).arg(id),
                });
                let replaced = old.tree.get(id).zip(folder).filter(|(old, new)| old.version != new.version);
                revoked.extend(replaced.map(|(old, _)| old.version.clone()));
            }
            commands.extend_from_slice(more);
            let if_unchanged =
                |replies: &[Value]| (replies.first() == Some(&old.version)).then_some(commands);
            let outcome = self.client.watched_transaction(&[KEY], vec![read_version()], if_unchanged).await?;
            if matches!(outcome, WatchOutcome::Done(_)) {
                let tree = Arc::new(tree);
                // Restored and migrated folders may have revoked versions, so they are checked again.
                let new =
                    Snapshot { version: Value::Bulk(version.into()), revocations: 0, tree: tree.clone() };
                if let Some(copy) = self.copy.lock().as_mut().filter(|copy| copy.version == old.version) {
                    *copy = new;
                }
                self.revocations.add(revoked).await;
                return Ok((result, tree));
            }
        }
        Err(ClientError::Deadline("too many concurrent changes to the folders".into()).into())
    }

    async fn read(&self) -> Result<Snapshot, ClientError> {
        let version = self.client.call(read_version()).await?;
        if let Some(copy) = self.copy_with_revocations().filter(|copy| copy.version == version) {
            return Ok(copy);
        }
        let _turn = self.loading.lock().await;
        let version = self.client.call(read_version()).await?;
        if let Some(copy) = self.copy_with_revocations().filter(|copy| copy.version == version) {
            return Ok(copy);
        }

        // The count is taken first, because a version is only revoked once it has been replaced.
        let revocations = self.revocations.count();
        let hash = self.client.call(Command::new("HGETALL").key(KEY).idempotent()).await?;
        let mut version = Value::Null;
        let mut tree = FolderTree::default();
        for (field, value) in hash.into_pairs().unwrap_or_default() {
            let folder = value.as_bytes().and_then(|json| serde_json::from_slice(json).ok());
            match (field.as_str(), folder) {
                (Some(VERSION_FIELD), _) => version = value,
                (Some(id), Some(folder)) => tree.set(id, folder),
                _ => {}
            }
        }
        let loaded = Snapshot { version, revocations, tree: self.without_revoked(Arc::new(tree)) };
        *self.copy.lock() = Some(loaded.clone());
        Ok(loaded)
    }

    fn copy_with_revocations(&self) -> Option<Snapshot> {
        let mut copy = self.copy.lock();
        let copy = copy.as_mut()?;
        let count = self.revocations.count();
        if std::mem::replace(&mut copy.revocations, count) != count {
            copy.tree = self.without_revoked(copy.tree.clone());
        }
        Some(copy.clone())
    }

    /// Leaves the folders whose settings a repair or a restore has rolled back to the administrators.
    fn without_revoked(&self, mut tree: Arc<FolderTree>) -> Arc<FolderTree> {
        let revoked = tree.iter().filter(|(_, folder)| self.revocations.contains(&folder.version));
        for (id, folder) in Vec::from_iter(revoked.map(|(id, folder)| (id.to_owned(), folder.clone()))) {
            let parent = Place::Team(tree.workspace(&folder.parent));
            let grants = Sharing::default();
            let closed =
                StoredFolder { parent, grants, is_restricted: false, version: random_id(), ..folder };
            Arc::make_mut(&mut tree).set(&id, closed);
        }
        tree
    }
}

impl FolderTree {
    /// Returns the folders by id, for a backup.
    pub fn to_records(&self) -> BTreeMap<String, StoredFolder> {
        self.iter().map(|(id, folder)| (id.to_owned(), folder.clone())).collect()
    }
}

fn read_version() -> Command {
    Command::new("HGET").key(KEY).arg(VERSION_FIELD).idempotent()
}
