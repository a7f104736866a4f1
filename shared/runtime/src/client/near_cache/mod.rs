//! A near cache: keeps the values of strings in this process, until their node says that they have changed.
//!
//! It has a connection of its own to each node, with `CLIENT TRACKING ON`. One task reads its replies and
//! invalidations in their order. So a value is never stored or served after its invalidation has arrived. An
//! invalidation that cannot arrive is covered by a lease: see [`NEAR_CACHE_LEASE_MS`].
//!
//! Whatever goes wrong on that connection, the read goes through the ordinary [`Client`] and is not cached.
//!
//! # Layout
//!
//! - `store`: the values from one node. `tracker`: the task that fills and voids them.
//!
//! [`NEAR_CACHE_LEASE_MS`]: shared::limits::NEAR_CACHE_LEASE_MS

mod store;
mod tracker;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use futures_util::future::join_all;
use parking_lot::Mutex;

use self::tracker::Tracker;
use super::address::Address;
use super::command::Command;
use super::error::ClientError;
use super::handle::Client;
use shared::slot::Slot;

/// A cache of strings in this process.
///
/// # Examples
///
/// ```no_run
/// # async fn example() -> Result<(), rustidocs_runtime::client::ClientError> {
/// use rustidocs_runtime::client::{Client, Command, NearCache};
///
/// let client = Client::connect_url("redis://127.0.0.1:7000").await?;
/// let cache = NearCache::new(client.clone(), 64 << 20);
/// cache.get("gate").await?; // from the node
/// cache.get("gate").await?; // from memory
/// client.call(Command::new("SET").key("gate").arg("B2")).await?;
/// cache.sync().await;
/// assert_eq!(cache.get("gate").await?.as_deref(), Some(&b"B2"[..]));
/// # Ok(())
/// # }
/// ```
pub struct NearCache {
    client: Client,
    bytes_per_node_max: usize,
    trackers: Mutex<BTreeMap<Address, Arc<Tracker>>>,
    hits: AtomicU64,
}

impl NearCache {
    /// Creates a cache that keeps up to this many bytes from each node. It connects at its first read.
    pub fn new(client: Client, bytes_per_node_max: usize) -> NearCache {
        NearCache { client, bytes_per_node_max, trackers: Mutex::default(), hits: AtomicU64::new(0) }
    }

    /// Returns the value of a string, like `GET`. That a key is missing is cached too.
    ///
    /// # Errors
    ///
    /// Those of [`Client::call`].
    pub async fn get(&self, key: impl AsRef<[u8]>) -> Result<Option<Bytes>, ClientError> {
        let key = key.as_ref();
        if let Some(tracker) = self.tracker(Slot::of_key(key)) {
            if let Some(value) = tracker.cached(key) {
                self.hits.fetch_add(1, Ordering::Relaxed);
                return Ok(value);
            }
            if let Some(value) = tracker.fetch(key).await {
                return Ok(value);
            }
        }
        Ok(self.client.call(Command::new("GET").key(key)).await?.into_bytes())
    }

    /// Waits until the invalidations of all writes that were answered before this call have arrived. Call it
    /// to read your own writes. It takes one round trip. It does not cover a slot that has just changed its
    /// owner.
    pub async fn sync(&self) {
        let trackers: Vec<_> = self.trackers.lock().values().cloned().collect();
        join_all(trackers.iter().map(|tracker| tracker.sync())).await;
    }

    /// Returns the number of reads that were answered from memory.
    pub fn hits(&self) -> u64 {
        self.hits.load(Ordering::Relaxed)
    }

    /// Returns the tracker of a slot's owner, and starts it if there is none.
    fn tracker(&self, slot: Slot) -> Option<Arc<Tracker>> {
        let map = self.client.slot_map();
        let (owner, mut trackers) = (map.owner(slot)?, self.trackers.lock());
        if let Some(tracker) = trackers.get(owner).filter(|tracker| !tracker.is_spent()) {
            return Some(Arc::clone(tracker));
        }
        trackers.retain(|node, _| map.shard_at(node).is_some());
        let config = Arc::clone(&self.client.core().config);
        let tracker = Arc::new(Tracker::start(owner.clone(), config, self.bytes_per_node_max));
        trackers.insert(owner.clone(), Arc::clone(&tracker));
        Some(tracker)
    }
}
