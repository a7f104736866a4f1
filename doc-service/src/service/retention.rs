//! The periodic review of all histories, which expires old versions and counts the storage that remains
//! (`docs/decisions/history.md`).

use rustidocs_runtime::time::{Duration, now_ms, sleep};
use shared::names::DocumentId;

use super::Service;
use crate::room::save::load;
use crate::store::catalog::{CatalogError, MetaLookup};
use crate::store::history::HistoryStore;

/// Time from the end of one review to the start of the next.
const REVIEW_INTERVAL: Duration = Duration::from_secs(6 * 3_600);

/// Delay before retrying a review that could not finish.
const RETRY_DELAY: Duration = Duration::from_secs(5 * 60);

impl Service {
    /// Reviews all histories now and then periodically, until the future is dropped. Unnamed versions
    /// expire at the age `kept`, if there is one.
    pub async fn review_histories(&self, history: &HistoryStore, kept: Option<Duration>) -> ! {
        // Budgets only apply to members.
        if kept.is_none() && !self.auth.supports_links() {
            std::future::pending().await
        }
        loop {
            match self.review_all(history, kept).await {
                Ok(()) => {
                    tracing::debug!("reviewed the history of all documents");
                    sleep(REVIEW_INTERVAL).await;
                }
                Err(error) => {
                    tracing::warn!(%error, "postponed the expiry and counting of version history");
                    sleep(RETRY_DELAY).await;
                }
            }
        }
    }

    async fn review_all(&self, history: &HistoryStore, kept: Option<Duration>) -> Result<(), CatalogError> {
        let mut cutoff_ms = None;
        if let Some(kept) = kept {
            // The trash clock cannot jump ahead with the wall clock.
            let trusted_ms = history.trash_clock().await?.unwrap_or(0).min(now_ms());
            cutoff_ms = trusted_ms.checked_sub(kept.as_millis() as u64);
        }

        for key in self.client.scan("doc:{*}:meta").await? {
            let Some(id) = DocumentId::from_meta_key(&key) else { continue };
            match self.review_document(history, &id, cutoff_ms).await {
                Ok(()) => {}
                Err(error @ CatalogError::StoreUnavailable) => return Err(error),
                Err(error) => tracing::warn!(document = %id, %error, "failed to review a document's history"),
            }
        }
        history.count_trash().await
    }

    async fn review_document(
        &self,
        history: &HistoryStore,
        id: &DocumentId,
        cutoff_ms: Option<u64>,
    ) -> Result<(), CatalogError> {
        let MetaLookup::Document(meta) = self.catalog.find(id).await? else { return Ok(()) };
        let options = meta.options();
        let merge = |content| async move { Ok(load::encode(&self.memory, options, content).await?.update) };
        let expired = match cutoff_ms {
            Some(cutoff_ms) => history.expire_history(&meta, cutoff_ms, merge).await,
            // A service that stops can leave parts in the cluster, where they would not be counted.
            None => history.upload(id).await,
        };
        // A history that cannot be expired still counts.
        history.count_history(&meta).await?;
        expired
    }
}
