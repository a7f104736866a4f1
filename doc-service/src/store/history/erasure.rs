//! Erases permanently deleted data from the nodes' files.
//!
//! A node's log retains the old values of a deleted key until the log is rewritten. The rewrite request is
//! stored as an object in `erase/` so that it is not lost in a crash.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use rustidocs_runtime::client::{Address, Command};
use rustidocs_runtime::rng;
use rustidocs_runtime::time::now_ms;

use super::HistoryStore;
use crate::store::catalog::CatalogError;

const ERASE: &str = "erase";

/// The directory that contains an empty marker object for each [revocation](crate::auth::revocations).
pub const REVOKED: &str = "revoked";

/// Minimum interval between rewrites, in milliseconds. Rewrites are expensive because they write out all of a
/// node's data.
const REWRITE_DISTANCE_MS: u64 = 5 * 60_000;

impl HistoryStore {
    pub(super) async fn schedule_erase(&self) -> Result<(), CatalogError> {
        self.store.put(&format!("{ERASE}/{:016x}", rng::random_u64()), Bytes::new()).await
    }

    /// Triggers a file rewrite on every node, if one has been requested and the minimum interval has elapsed.
    ///
    /// # Errors
    ///
    /// Fails if the store is unavailable or a node rejects the request. The rewrite is retried on the next
    /// call.
    pub async fn erase(&self) -> Result<(), CatalogError> {
        let asked = self.store.list(ERASE).await?;
        if asked.is_empty()
            || now_ms().abs_diff(self.rewritten_ms.load(Ordering::Relaxed)) < REWRITE_DISTANCE_MS
        {
            return Ok(());
        }
        self.rewritten_ms.store(now_ms(), Ordering::Relaxed);
        self.client.refresh().await?;
        let (map, mut refusal) = (self.client.slot_map(), None);
        let nodes: Vec<_> = map.nodes().collect();
        for node in nodes {
            if let Err(error) = self.client.call(Command::new("BGREWRITEAOF").on_node(node)).await
                && !self.is_log_disabled(node).await
            {
                tracing::warn!(%node, %error, "failed to purge deleted documents from this node's files");
                refusal = Some(error);
            }
        }
        refusal.map_or(Ok(()), Err)?;
        for name in asked {
            self.store.delete(&format!("{ERASE}/{name}")).await?;
        }
        Ok(())
    }

    /// Returns true if the node reports that it has no log, and thus no files to rewrite.
    async fn is_log_disabled(&self, node: &Address) -> bool {
        let info = self.client.call(Command::new("INFO").arg("persistence").on_node(node)).await;
        info.is_ok_and(|info| info.as_str().unwrap_or_default().lines().any(|line| line == "aof_enabled:0"))
    }
}
