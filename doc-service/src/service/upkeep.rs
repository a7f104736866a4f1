//! Background work for a service that authenticates its users, and the budget checks that depend on it.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use futures_util::future::try_join_all;
use rustidocs_runtime::nonblocking::or_pending;
use rustidocs_runtime::time::{Duration, Instant, sleep, timeout, timeout_at};

use super::Service;
use crate::auth::members::MemberError;
use crate::runtime::announce::PermissionChange;
use crate::runtime::fetch::Failure;
use crate::store::audit;
use crate::store::budgets::StorageReservation;
use crate::store::catalog::{CatalogError, Meta};
use crate::store::history::erasure::REVOKED;
use crate::store::history::usage::trash_bytes;
use crate::store::outbox::mail::Mailer;

/// Interval for loading the revocations that other services have recorded.
const REVOCATIONS_LOAD_INTERVAL: Duration = Duration::from_secs(60);

/// Delay before retrying a failed synchronization of revocations.
const REVOCATIONS_RETRY_DELAY: Duration = Duration::from_secs(2);

/// Interval for counting each owner's stored bytes, and for archiving the audit log.
const UPKEEP_INTERVAL: Duration = Duration::from_secs(15);

/// Minimum interval between reads of the members' budgets.
const BUDGETS_PAUSE: Duration = Duration::from_millis(500);

impl Service {
    /// Runs the background work until the future is dropped.
    pub async fn run_upkeep(&self) -> ! {
        tokio::select! {
            biased;
            never = self.sync_revocations() => never,
            never = Box::pin(self.migrate_folders()) => never,
            never = self.track_budgets() => never,
            never = self.maintain_audit_log() => never,
            never = self.finder.run() => never,
            never = or_pending(self.oidc.as_ref().map(|oidc| Box::pin(self.auth.check_with_provider(oidc)))) => never,
            never = or_pending(self.mail.as_ref().map(Mailer::run)) => never,
        }
    }

    /// Reserves part of the storage budget of a document's owner. Keep the result until the content is
    /// stored.
    ///
    /// # Errors
    ///
    /// Returns [`CatalogError::OverBudget`] if it does not fit, or an error if a cluster request fails.
    pub async fn reserve_storage(
        &self,
        meta: &Meta,
        bytes: usize,
    ) -> Result<Option<StorageReservation>, CatalogError> {
        let Some(owner) = meta.budget_holder() else { return Ok(None) };
        let usage = self.memory.owners.get(owner);
        if let Some((member, _)) = self.auth.members.find(owner, "").await? {
            *usage.budget.lock() = member.budget;
        }
        // Reserve first, so that concurrent requests see each other.
        let reservation = usage.reserve_storage(bytes as u64);
        // For an empty document, the periodic count is good enough.
        if bytes > 0 || usage.is_storage_exceeded() {
            self.count_storage(owner).await?;
        }
        match usage.is_storage_exceeded() {
            true => Err(CatalogError::OverBudget("storage", usage.budget.lock().storage_mib)),
            false => Ok(Some(reservation)),
        }
    }

    /// Updates and returns an owner's stored bytes.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails.
    pub async fn count_storage(&self, owner: &str) -> Result<u64, CatalogError> {
        self.count_storage_of_all(&[owner.to_owned()]).await?;
        Ok(self.memory.owners.get(owner).stored.load(Ordering::Relaxed))
    }

    async fn count_storage_of_all(&self, owners: &[String]) -> Result<(), CatalogError> {
        let documents = self.finder.stored_bytes(owners).await?;
        let trash = try_join_all(owners.iter().map(|owner| trash_bytes(&self.client, owner))).await?;
        for ((owner, documents), trash) in owners.iter().zip(documents).zip(trash) {
            self.memory.owners.get(owner).stored.store(documents.saturating_add(trash), Ordering::Relaxed);
        }
        Ok(())
    }

    /// Reads the members' budgets, and returns their ids.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn load_budgets(&self) -> Result<Vec<String>, CatalogError> {
        let accounts = self.auth.members.team().await?.accounts;
        accounts.iter().for_each(|(id, it)| *self.memory.owners.get(id).budget.lock() = it.member.budget);
        Ok(accounts.into_keys().collect())
    }

    async fn track_budgets(&self) -> ! {
        if !self.auth.supports_links() {
            std::future::pending().await
        }
        let (mut changes, mut is_upgraded) = (self.auth.subscribe(), false);
        loop {
            let counted = async {
                let members = self.load_budgets().await?;
                is_upgraded = is_upgraded || self.catalog.upgrade_documents().await.is_ok();
                if !members.is_empty() {
                    self.count_storage_of_all(&members).await?;
                }
                Ok::<_, CatalogError>(())
            };
            if let Err(error) = counted.await {
                tracing::debug!(%error, "failed to update the members' budgets");
            }
            sleep(BUDGETS_PAUSE).await;
            let changed = async { while changes.recv().await.is_ok_and(|it| it != PermissionChange::All) {} };
            let _ = timeout(UPKEEP_INTERVAL, changed).await;
            changes = changes.resubscribe();
        }
    }

    async fn maintain_audit_log(&self) -> ! {
        loop {
            sleep(UPKEEP_INTERVAL).await;
            self.auth.audit.flush(false).await;
            if let Some(history) = &self.history
                && let Err(error) = audit::archive(&self.client, history).await
            {
                tracing::debug!(%error, "failed to archive the audit log");
            }
        }
    }

    /// Loads all recorded revocations, and reapplies any to the member list that the cluster has lost.
    ///
    /// # Errors
    ///
    /// Fails if a request to the object store or the cluster fails.
    pub async fn load_revocations(&self) -> Result<(), Failure> {
        // Pending revocations are read first, because they move to the store.
        let pending = self.auth.revocations.load_pending().await;
        if let Some(history) = &self.history {
            self.auth.revocations.remember(history.store.list(REVOKED).await?);
        }
        match self.auth.members.update(|_| Ok(())).await {
            // Documents can be restored while the member list is corrupt.
            Err(MemberError::Cluster(error)) if error.is_corruption() => {}
            updated => updated?,
        }
        Ok(pending?)
    }

    /// Writes new revocations to the object store, retrying until that succeeds, and periodically loads those
    /// of other services.
    async fn sync_revocations(&self) -> ! {
        if !self.auth.supports_links() {
            std::future::pending().await
        }
        let (revocations, mut load_at) = (&self.auth.revocations, Instant::now());
        loop {
            let synced = async {
                for id in revocations.pending() {
                    if let Some(history) = &self.history {
                        history.store.put(&format!("{REVOKED}/{id}"), Bytes::new()).await?;
                    }
                    revocations.mark_stored(&id).await;
                }
                if Instant::now() >= load_at {
                    self.load_revocations().await?;
                    load_at = Instant::now() + REVOCATIONS_LOAD_INTERVAL;
                    revocations.added.notify_one();
                }
                Ok::<_, Failure>(())
            };
            match synced.await.map_err(|error| error.to_string()) {
                Ok(()) => _ = timeout_at(load_at, revocations.added.notified()).await,
                Err(error) => {
                    tracing::debug!(error, "failed to synchronize revocations with the object store");
                    sleep(REVOCATIONS_RETRY_DELAY).await;
                }
            }
        }
    }
}
