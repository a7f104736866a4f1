//! Removes what was deleted for ever from the files of the nodes, and remembers permissions that have ended.
//!
//! The log of a node has the old values of a deleted key until it is rewritten. An object in `erase/` asks
//! for that, so a crash does not make the service forget it.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use rustidocs_runtime::client::Command;
use rustidocs_runtime::rng;
use rustidocs_runtime::time::now_ms;

use super::History;
use crate::store::catalog::CatalogError;

const ERASE: &str = "erase";

/// The folder with an empty object for each link, session and member that has ended.
pub const REVOKED: &str = "revoked";

/// Shortest time between two rewrites, milliseconds. A rewrite writes all data of a node.
const REWRITE_DISTANCE_MS: u64 = 5 * 60_000;

impl History {
    /// Remembers that a link, a session or a member has ended. A failure is in the log of the service.
    pub async fn note_revoked(&self, id: &str) {
        if !self.store.is_away() {
            let _ = self.store.put(&format!("{REVOKED}/{id}"), Bytes::new()).await;
        }
    }

    pub(super) async fn erase_soon(&self) -> Result<(), CatalogError> {
        self.store.put(&format!("{ERASE}/{:016x}", rng::random_u64()), Bytes::new()).await
    }

    /// Has every node rewrite its files, if that was asked for and is due.
    ///
    /// # Errors
    ///
    /// The store does not answer, or a node refuses. The next call tries again.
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
        let nodes: Vec<_> =
            map.shards().iter().flat_map(|shard| shard.replicas.iter().chain([&shard.primary])).collect();
        for node in nodes {
            match self.client.call(Command::new("BGREWRITEAOF").at(node)).await {
                Err(error) if !error.to_string().contains("appendonly is no") => {
                    tracing::warn!(%node, %error, "deleted documents stay in the files of this node");
                    refusal = Some(error);
                }
                _ => {}
            }
        }
        refusal.map_or(Ok(()), Err)?;
        for name in asked {
            self.store.delete(&format!("{ERASE}/{name}")).await?;
        }
        Ok(())
    }
}
