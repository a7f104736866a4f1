//! Puts documents in folders, and applies changes to the folders themselves (`docs/decisions/folders.md`).

use std::sync::Arc;

use futures_util::future::try_join_all;
use rustidocs_catalog::Catalog;
use rustidocs_catalog::notifications::ChangeTopic;
use rustidocs_runtime::client::{ClientError, Command};
use rustidocs_runtime::time::{Duration, sleep};
use shared::error_code::ErrorCode;
use shared::limits::DOCUMENTS_LISTED_MAX;
use shared::names::DocumentId;

use super::Service;
use crate::auth::Claims;
use crate::auth::folders::{FolderError, FolderTree, PathUse, Place};
use crate::auth::lifetime::now_secs;
use crate::runtime::announce::PermissionChange;
use crate::runtime::fetch::Failure;
use crate::store::catalog::{CatalogError, Meta, Sharing};

/// Key that exists once the folder paths of all documents have been migrated.
const MIGRATED_KEY: &str = "docs:folders-migrated";

/// Delay before retrying a failed migration.
const MIGRATION_RETRY_DELAY: Duration = Duration::from_secs(5);

/// Retention period for the record of a deleted folder, in seconds. A document that is restored after that
/// is only accessible to administrators.
const DELETED_KEPT_SECS: u64 = 400 * 86_400;

impl Service {
    /// Returns a new document with its first access: that of the folder that it names, if any. Otherwise a
    /// member's document is private.
    ///
    /// # Errors
    ///
    /// Fails if the caller cannot add to the folder, its path is ambiguous, or a cluster request fails.
    pub async fn with_initial_access(&self, claims: &Claims, meta: Meta) -> Result<Meta, CatalogError> {
        let mut metas = [meta];
        self.set_initial_access(claims, &mut metas, PathUse::Named).await?;
        let [meta] = metas;
        Ok(meta)
    }

    /// Like [`Self::with_initial_access`], for several documents. Either all their folders are created, or
    /// none.
    ///
    /// # Errors
    ///
    /// Returns the same errors.
    pub async fn set_initial_access(
        &self,
        claims: &Claims,
        metas: &mut [Meta],
        usage: PathUse,
    ) -> Result<(), CatalogError> {
        let find_places = |tree: &mut FolderTree| {
            let places = metas.iter().map(|meta| {
                let place = match meta.folder_id.as_str() {
                    "" => {
                        let ownerless = self.catalog.ownerless_sharing(&meta.workspace);
                        tree.ensure_path(claims, (&meta.workspace, &meta.folder), usage, &ownerless)?
                    }
                    id => Place::from_request(claims, &meta.workspace, id),
                };
                tree.check_can_hold(claims, &place, &meta.workspace).map(|()| place)
            });
            places.collect::<Result<Vec<_>, FolderError>>()
        };
        let (places, tree) = if metas.iter().all(|meta| meta.folder.is_empty() && meta.folder_id.is_empty()) {
            Default::default()
        } else {
            let found = self.auth.folders.update(find_places).await.map_err(CatalogError::from);
            self.audit_denial(claims, None, found).await?
        };

        for (index, meta) in metas.iter_mut().enumerate() {
            meta.sharing =
                Sharing { owner: claims.member().unwrap_or_default().into(), ..Sharing::default() };
            match places.get(index) {
                Some(place @ Place::Folder(_)) => tree.put(meta, place),
                _ if claims.member().is_some() => meta.folder_id.clear(),
                _ => *meta = self.auth.folders.locate(self.catalog.without_owner(meta.clone())).await?,
            }
        }
        Ok(())
    }

    /// Passes on the outcome of a change to the folders, and records it in the audit log if it is a denial.
    ///
    /// # Errors
    ///
    /// Returns the error in `outcome`.
    pub async fn audit_denial<T>(
        &self,
        claims: &Claims,
        document: Option<&DocumentId>,
        outcome: Result<T, CatalogError>,
    ) -> Result<T, CatalogError> {
        let reason = match outcome.as_ref().err().map(CatalogError::code) {
            Some(ErrorCode::FolderAccess) => "add to or change a folder",
            Some(ErrorCode::MoveChangesAccess { .. }) => "move to a folder with other access",
            _ => return outcome,
        };
        self.auth.audit.record_denial(claims, document, reason).await;
        outcome
    }

    /// Returns a document's metadata as the caller may see it. Guests learn nothing about the team.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails.
    pub async fn describe(&self, claims: &Claims, meta: Meta) -> Result<Meta, CatalogError> {
        if claims.link.is_some() {
            let (folder_id, folder, former_paths, shared_folders, charged_to, sharing) = Default::default();
            return Ok(Meta { folder_id, folder, former_paths, shared_folders, charged_to, sharing, ..meta });
        }
        Ok(self.auth.folders.locate(meta).await?)
    }

    /// Changes the folders, and makes all connections recheck their access. Returns the result of `change`,
    /// and the new tree.
    ///
    /// # Errors
    ///
    /// Fails if `change` or a cluster request fails.
    pub async fn change_folder_access<T>(
        &self,
        change: impl Fn(&mut FolderTree) -> Result<T, CatalogError>,
    ) -> Result<(T, Arc<FolderTree>), CatalogError> {
        let changed = self.auth.folders.update(change).await?;
        self.auth.broadcast_permission_change(PermissionChange::All).await;
        Ok(changed)
    }

    /// Tells the apps that the folders in the workspace of this place have changed.
    pub fn announce_folders(&self, tree: &FolderTree, place: &Place) {
        ChangeTopic::List(&tree.workspace(place)).publish(&self.client);
    }

    /// Deletes an empty folder, and returns its path.
    ///
    /// # Errors
    ///
    /// Fails if permission is denied, the folder is not empty, or a cluster request fails.
    pub async fn delete_folder(&self, claims: &Claims, id: &str) -> Result<String, CatalogError> {
        let tree = self.auth.folders.tree().await?;
        // The caller's permission comes first, so that the error reveals nothing.
        FolderTree::clone(&tree).delete(claims, id, now_secs())?;
        if self.finder.has_documents(&tree, id).await? {
            return Err(FolderError::not_empty().into());
        }
        let expired = self.expired_folders(&tree).await?;
        let delete = |tree: &mut FolderTree| {
            for id in &expired {
                if tree.get(id).is_some_and(|folder| folder.deleted.is_some()) {
                    tree.remove(id);
                }
            }
            tree.delete(claims, id, now_secs())
        };
        let ((), tree) = self.auth.folders.update(delete).await?;

        // A document may have been added in the meantime.
        if self.finder.has_documents(&tree, id).await? {
            self.undelete_folder(id).await?;
            return Err(FolderError::not_empty().into());
        }
        let unshare = |tree: &mut FolderTree| {
            tree.unshare_deleted(claims, id);
            Ok::<_, ClientError>(())
        };
        self.auth.folders.update(unshare).await?;
        self.announce_folders(&tree, &Place::Folder(id.to_owned()));
        Ok(tree.path(id))
    }

    /// Brings back the folder of a document that has just been put there, if someone deleted it at that
    /// moment. A failure is only logged, because the document is stored and accessible.
    pub async fn keep_folder(&self, meta: &Meta) {
        if !meta.folder_id.is_empty()
            && let Err(error) = self.undelete_folder(&meta.folder_id).await
        {
            tracing::warn!(%error, "failed to check that a document's folder still exists");
        }
    }

    /// Returns a document that is restored from the trash or a backup, with a folder that exists.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails.
    pub async fn refile(&self, meta: Meta) -> Result<Meta, CatalogError> {
        if !meta.folder_id.is_empty() {
            self.undelete_folder(&meta.folder_id).await?;
        } else if needs_migration(&meta) {
            let adopt = |tree: &mut FolderTree| Ok::<_, ClientError>(tree.adopt_document(&meta));
            return Ok(self.auth.folders.update(adopt).await?.0);
        }
        Ok(self.auth.folders.locate(meta).await?)
    }

    /// Converts the folders of earlier versions, retrying until that succeeds. Never returns.
    pub(super) async fn migrate_folders(&self) -> ! {
        while let Err(error) = self.try_migrate_folders().await.map_err(|error| error.to_string()) {
            tracing::debug!(error, "failed to migrate the folders");
            sleep(MIGRATION_RETRY_DELAY).await;
        }
        std::future::pending().await
    }

    async fn try_migrate_folders(&self) -> Result<(), Failure> {
        self.auth.folders.adopt_legacy_folders().await?;
        if !self.client.call(Command::new("GET").key(MIGRATED_KEY)).await?.is_null() {
            return Ok(());
        }
        let keys = self.client.scan("doc:{*}:meta").await?;
        let ids = Vec::from_iter(keys.iter().filter_map(|key| DocumentId::from_meta_key(key)));
        if ids.is_empty() {
            return Ok(());
        }
        let revocations = &self.auth.revocations;
        // Revoked grants must not be copied into documents.
        if self.auth.supports_links() {
            self.load_revocations().await?;
        }

        for ids in ids.chunks(DOCUMENTS_LISTED_MAX) {
            let mut metas = Catalog::new(self.client.clone()).find_existing(ids).await?;
            metas.retain(|meta| needs_migration(meta) && !revocations.is_outdated(meta));
            let adopt = |tree: &mut FolderTree| {
                Ok::<_, ClientError>(Vec::from_iter(metas.iter().map(|meta| tree.adopt_document(meta))))
            };
            let (adopted, _) = self.auth.folders.update(adopt).await?;
            let pairs = metas.iter().zip(adopted);
            try_join_all(pairs.map(|(old, new)| self.catalog.set_access(old, new, revocations))).await?;
        }
        self.client.call(Command::new("SET").key(MIGRATED_KEY).arg("1").idempotent()).await?;
        Ok(())
    }

    async fn undelete_folder(&self, id: &str) -> Result<(), ClientError> {
        if self.auth.folders.tree().await?.lineage(id).all(|(_, folder)| folder.deleted.is_none()) {
            return Ok(());
        }
        let undelete = |tree: &mut FolderTree| {
            tree.undelete(id);
            Ok(())
        };
        self.auth.folders.update(undelete).await.map(drop)
    }

    /// Returns the deleted folders whose records are no longer needed.
    async fn expired_folders(&self, tree: &FolderTree) -> Result<Vec<String>, CatalogError> {
        let mut expired = Vec::new();
        for (id, folder) in tree.iter() {
            if folder.deleted.is_some_and(|time| time + DELETED_KEPT_SECS < now_secs())
                && !self.finder.has_documents(tree, id).await?
            {
                expired.push(id.to_owned());
            }
        }
        Ok(expired)
    }
}

fn needs_migration(meta: &Meta) -> bool {
    meta.folder_id.is_empty() && !(meta.folder.is_empty() && meta.shared_folders.is_empty())
}
