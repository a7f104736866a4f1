//! An in-memory copy of the member list, so that members can use the other shards' documents while the shard
//! that stores the list is down.
//!
//! The copy is used only while a majority of the primaries cannot reach that shard, or while it is busy with
//! a script. The list cannot change during that time, so the copy stays as accurate as it was before.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::time::{Duration, Instant, timeout};
use shared::resp::Value;
use shared::slot::Slot;
use tokio::sync::broadcast::Receiver;

use crate::runtime::announce::PermissionChange;
use crate::runtime::cluster_status::is_slot_down;

/// The key of the hash with the member list.
pub const MEMBERS_KEY: &str = "docs:members";

/// Interval between reads of the list, in case a change notification is lost.
const REFRESH_INTERVAL: Duration = Duration::from_secs(5);

/// Interval between attempts while the list cannot be read.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Timeout for reading the list.
const READ_TIMEOUT: Duration = Duration::from_secs(2);

/// The copy is discarded if it has been neither refreshed nor confirmed for this long, because the list may
/// have been changed through another service in the meantime.
const UNCONFIRMED_MAX: Duration = Duration::from_secs(20);

/// The last member list that this service read.
#[derive(Debug, Default)]
pub(super) struct MemberCache {
    snapshot: Mutex<Option<Snapshot>>,
    /// Counts the known changes to the list, so that a read that overlaps a change is never used.
    version: AtomicU64,
}

#[derive(Debug)]
struct Snapshot {
    fields: HashMap<String, Value>,
    /// The cache's version when the read began.
    version: u64,
    /// Time of the last successful read, or of the last confirmation that the shard is down.
    confirmed_at: Instant,
    is_shard_down: bool,
}

impl MemberCache {
    /// Returns a field of the hash, or `None` if it must be read from the cluster. A field that is missing
    /// from the copy may have been added since.
    pub(super) fn field_during_outage(&self, name: &str, now: Instant) -> Option<Value> {
        self.optional_field_during_outage(name, now).filter(|value| *value != Value::Null)
    }

    /// Like [`Self::field_during_outage`], but returns [`Value::Null`] for a field that the copy lacks.
    pub(super) fn optional_field_during_outage(&self, name: &str, now: Instant) -> Option<Value> {
        let (snapshot, version) = (self.snapshot.lock(), self.version.load(Ordering::SeqCst));
        let is_usable = |it: &&Snapshot| it.is_shard_down && it.version == version && it.is_recent(now);
        Some(snapshot.as_ref().filter(is_usable)?.fields.get(name).cloned().unwrap_or(Value::Null))
    }

    /// Returns true while the copy stands in for the cluster.
    pub(super) fn is_in_use(&self, now: Instant) -> bool {
        self.optional_field_during_outage("", now).is_some()
    }

    /// Stops using the copy until it has been refreshed.
    pub(super) fn invalidate(&self) {
        self.version.fetch_add(1, Ordering::SeqCst);
    }

    /// Keeps the copy up to date. `changes` reports permission changes. `refresh_folders` runs with each
    /// read, so that the copy of the folders is never older than this one.
    pub(super) async fn refresh(
        &self,
        client: &Client,
        mut changes: Receiver<PermissionChange>,
        refresh_folders: impl AsyncFn() -> Result<(), ClientError>,
    ) -> ! {
        loop {
            let (began, version) = (Instant::now(), self.version.load(Ordering::SeqCst));
            let mut interval = REFRESH_INTERVAL;
            // Without a majority of other shards, the copy could never be used.
            if client.slot_map().shards().len() > 2 {
                let read = async {
                    refresh_folders().await?;
                    client.call(Command::new("HGETALL").key(MEMBERS_KEY)).await
                };
                match timeout(READ_TIMEOUT, read).await {
                    Ok(Ok(hash)) => self.store(hash, version, began),
                    // A slow script keeps everyone else from changing the list, too.
                    Ok(Err(ClientError::Server(error))) if error.code() == "BUSY" => {
                        interval = RETRY_INTERVAL;
                        self.record_failure(true, Instant::now());
                    }
                    _ => {
                        interval = RETRY_INTERVAL;
                        let slot = Slot::for_key(MEMBERS_KEY.as_bytes());
                        self.record_failure(is_slot_down(client, slot).await, Instant::now());
                    }
                }
            }
            // Changes to a single document's permissions do not affect the list.
            let list_changed =
                async { while let Ok(PermissionChange::Document(_)) = changes.recv().await {} };
            let _ = timeout(interval, list_changed).await;
        }
    }

    fn store(&self, hash: Value, version: u64, read_at: Instant) {
        let pairs = hash.into_pairs().unwrap_or_default().into_iter();
        let fields = pairs.filter_map(|(name, value)| Some((name.as_str()?.to_owned(), value))).collect();
        *self.snapshot.lock() =
            Some(Snapshot { fields, version, confirmed_at: read_at, is_shard_down: false });
    }

    fn record_failure(&self, is_shard_down: bool, now: Instant) {
        let mut snapshot = self.snapshot.lock();
        snapshot.take_if(|it| !it.is_recent(now));
        if let Some(snapshot) = &mut *snapshot {
            if !std::mem::replace(&mut snapshot.is_shard_down, is_shard_down) && is_shard_down {
                tracing::warn!("a shard is unavailable; using the last copy of the member list");
            }
            if is_shard_down {
                snapshot.confirmed_at = now;
            }
        }
    }
}

impl Snapshot {
    fn is_recent(&self, now: Instant) -> bool {
        now.duration_since(self.confirmed_at) < UNCONFIRMED_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hash() -> Value {
        Value::Array(vec![Value::Bulk("ana".into()), Value::Bulk("{}".into())])
    }

    #[test]
    fn copy_is_used_only_during_a_confirmed_outage_without_gaps() {
        let (cache, start) = (MemberCache::default(), Instant::now());
        let at = |seconds| start + Duration::from_secs(seconds);
        let is_used = |seconds| cache.field_during_outage("ana", at(seconds)).is_some();
        cache.store(hash(), 0, start);
        assert!(!is_used(1), "the cluster is available");
        cache.record_failure(false, at(5));
        assert!(!is_used(5), "other services may still reach the shard");
        for seconds in [10, 25, 40] {
            cache.record_failure(true, at(seconds));
            assert!(is_used(seconds));
        }
        assert!(!is_used(70), "this process was paused");
        cache.record_failure(true, at(70));
        assert!(!is_used(70), "the list may have changed during the pause");
    }

    #[test]
    fn copy_read_before_a_change_is_never_used() {
        let (cache, now) = (MemberCache::default(), Instant::now());
        cache.invalidate();
        cache.store(hash(), 0, now);
        cache.record_failure(true, now);
        assert_eq!(cache.field_during_outage("ana", now), None);
    }
}
