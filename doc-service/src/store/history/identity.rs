//! Ties a cluster to its object store, so that an empty mount point or a mistyped bucket is never mistaken
//! for a store that has no history yet.
//!
//! The store contains an empty marker object, `ids/ID`, and the cluster holds that id in `docs:store`.

use bytes::Bytes;
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::rng;
use rustidocs_runtime::time::{Duration, timeout};

use super::HistoryStore;
use crate::store::catalog::CatalogError;

/// The store directory for markers.
pub(crate) const MARKERS: &str = "ids";

const KEY: &str = "docs:store";

/// How long to wait for the id before checking the store without it.
const READ_DEADLINE: Duration = Duration::from_secs(2);

/// Returns the id of the cluster's object store, or `None` if no service has used one yet.
///
/// # Errors
///
/// Fails if the cluster request fails.
pub async fn store_id(client: &Client) -> Result<Option<String>, ClientError> {
    Ok(client.call(Command::new("GET").key(KEY)).await?.as_str().map(str::to_owned))
}

impl HistoryStore {
    /// Makes all further store operations require the cluster's marker. If the cluster has no store yet, this
    /// one becomes its store.
    ///
    /// # Errors
    ///
    /// Fails if the cluster or the store is unavailable. Call it again later.
    pub async fn attach(&self) -> Result<(), CatalogError> {
        let late = |_| Err(ClientError::Deadline("the id of the object store is unavailable".into()));
        let known = timeout(READ_DEADLINE, store_id(&self.client)).await.unwrap_or_else(late);
        match &known {
            Ok(Some(id)) => {
                self.store.require_marker(id);
                return Ok(());
            }
            Ok(None) => self.store.set_unconfirmed(false),
            Err(_) => {}
        }
        // Even if the cluster cannot confirm this marker, it shows whether the directory is still mounted.
        let found = self.store.list(MARKERS).await?.into_iter().next();
        found.iter().for_each(|id| self.store.require_marker(id));
        // Without a marker, only the cluster can tell a new store from an empty mount point.
        self.store.set_unconfirmed(found.is_none() && known.is_err());
        known?;
        let id = found.clone().unwrap_or_else(rng::random_id);
        if found.is_none() {
            self.store.put(&format!("{MARKERS}/{id}"), Bytes::new()).await?;
        }
        self.client.call(Command::new("SET").key(KEY).arg(&id).arg("NX").idempotent()).await?;
        // Another service may have been faster.
        self.store.require_marker(&store_id(&self.client).await?.unwrap_or(id));
        Ok(())
    }
}
