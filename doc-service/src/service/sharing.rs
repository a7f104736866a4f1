//! Changes who has access to documents.

use futures_util::future::try_join_all;
use rustidocs_catalog::notifications::ChangeTopic;
use shared::names::DEFAULT_WORKSPACE;

use super::Service;
use crate::auth::Claims;
use crate::auth::revocations::sharing_id;
use crate::runtime::announce::PermissionChange;
use crate::store::catalog::{Catalog, CatalogError, Meta, new_sharing_version};
use crate::store::search::Tag;

/// Number of documents that are updated concurrently.
const BATCH_DOCUMENTS: usize = 64;

impl Service {
    /// Stores a document's new folder and permissions, and disconnects anyone who loses access.
    ///
    /// # Errors
    ///
    /// Returns [`CatalogError::AccessChanged`] if `old` is out of date. Also fails if the document is missing
    /// or a cluster request fails.
    pub async fn set_access(&self, old: &Meta, new: Meta, by: &Claims) -> Result<Meta, CatalogError> {
        let meta = self.store_access(&self.catalog.on_behalf_of(by), old, new).await?;
        self.auth.broadcast_permission_change(PermissionChange::Document(meta.id.clone())).await;
        Ok(meta)
    }

    /// Applies `change` to each document in the default workspace that a member owns or pays for.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails. Some documents may already have been changed.
    pub async fn change_documents_of(
        &self,
        member: &str,
        change: impl Fn(&mut Meta),
    ) -> Result<(), CatalogError> {
        let changed = |old: Meta| {
            let mut new = old.clone();
            change(&mut new);
            (old, new)
        };
        let is_wanted = |meta: &Meta| meta.sharing.owner == member || meta.charged_to == member;
        let documents = self.finder.documents(&[Tag::Owner(member), Tag::Payer(member)], is_wanted).await?;
        self.store_all(documents.into_iter().map(changed).collect()).await
    }

    /// Releases all documents in the default workspace from quarantine.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails. Some documents may already have been released.
    pub async fn release_quarantine(&self) -> Result<(), CatalogError> {
        // This reads all documents, because a repair sets the flag without updating the document list.
        let documents = self.finder.documents(&[], |meta| meta.quarantined).await?.into_iter();
        self.store_all(documents.map(|meta| (meta.clone(), Meta { quarantined: false, ..meta })).collect())
            .await
    }

    /// Stores pairs of old and new metadata, and makes all connections recheck their access.
    async fn store_all(&self, changes: Vec<(Meta, Meta)>) -> Result<(), CatalogError> {
        let mut stored = Ok(());
        for batch in changes.chunks(BATCH_DOCUMENTS) {
            let mut writes = Vec::new();
            for (old, new) in batch {
                writes.push(async move {
                    match self.store_access(&self.catalog, old, new.clone()).await {
                        Err(CatalogError::Unknown(_)) => Ok(()),
                        stored => stored.map(drop),
                    }
                });
            }
            stored = try_join_all(writes).await.map(drop);
            if stored.is_err() {
                break;
            }
        }
        self.auth.broadcast_permission_change(PermissionChange::All).await;
        ChangeTopic::List(DEFAULT_WORKSPACE).publish(&self.client);
        stored
    }

    async fn store_access(&self, catalog: &Catalog, old: &Meta, mut new: Meta) -> Result<Meta, CatalogError> {
        let revocations = &self.auth.revocations;
        let revokes = revocations.is_outdated(old)
            || new.sharing.is_stricter_than(&old.sharing)
            || !old.folder_id.is_empty() && old.folder_id != new.folder_id
            || old.shared_folders.iter().any(|id| !new.shared_folders.contains(id));
        if revokes {
            new.sharing_version = new_sharing_version();
        }
        let meta = catalog.set_access(old, new, revocations).await?;
        revocations.add(Vec::from_iter(revokes.then(|| sharing_id(old)))).await;
        Ok(meta)
    }
}
