//! A near cache, which stores string values in this process until the server invalidates them.
//!
//! The cache has a dedicated connection to each node, with `CLIENT TRACKING ON`. One task reads replies and
//! invalidations in order, so a value is never stored or served after its invalidation arrives. A lease
//! limits staleness when invalidations cannot be delivered: see [`NEAR_CACHE_LEASE_MS`].
//!
//! If a read on the tracking connection fails, it falls back to the regular [`Client`] and the result is not
//! cached.
//!
//! # Layout
//!
//! - `store`: the cached values for one node. `tracker`: the task that populates and invalidates the store.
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

/// An in-process cache of string values.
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
    /// Creates a cache that holds up to this many bytes per node. Connects on the first read.
    pub fn new(client: Client, bytes_per_node_max: usize) -> NearCache {
        NearCache { client, bytes_per_node_max, trackers: Mutex::default(), hits: AtomicU64::new(0) }
    }

    /// Returns a string value, like `GET`. Missing keys are cached too.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`Client::call`].
    pub async fn get(&self, key: impl AsRef<[u8]>) -> Result<Option<Bytes>, ClientError> {
        let key = key.as_ref();
        if let Some(tracker) = self.tracker(Slot::for_key(key)) {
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

    /// Waits until invalidations have arrived for all writes acknowledged before this call. Use it for
    /// read-your-writes consistency. Takes one round trip. The guarantee does not apply to a slot whose owner
    /// has just changed.
    pub async fn sync(&self) {
        let trackers: Vec<_> = self.trackers.lock().values().cloned().collect();
        join_all(trackers.iter().map(|tracker| tracker.sync())).await;
    }

    /// Returns the number of reads served from memory.
    pub fn hits(&self) -> u64 {
        self.hits.load(Ordering::Relaxed)
    }

    /// Returns the tracker for a slot's owner, starting it if needed.
    fn tracker(&self, slot: Slot) -> Option<Arc<Tracker>> {
        let map = self.client.slot_map();
        let (owner, mut trackers) = (map.owner(slot)?, self.trackers.lock());
        if let Some(tracker) = trackers.get(owner).filter(|tracker| !tracker.should_reconnect()) {
            return Some(Arc::clone(tracker));
        }
        trackers.retain(|node, _| map.shard_by_primary(node).is_some());
        let dialer = Arc::clone(&self.client.core.nodes.dialer);
        let tracker = Arc::new(Tracker::start(owner.clone(), dialer, self.bytes_per_node_max));
        trackers.insert(owner.clone(), Arc::clone(&tracker));
        Some(tracker)
    }
}
