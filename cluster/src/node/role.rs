//! The node's role (primary or replica) and role transitions.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;
use persistence::{LogHistory, Store};
use shared::limits::{PARTITIONS, RANGES};
use shared::slot::Slot;
use tokio::sync::watch;

use super::digests::Digests;
use super::replicas::Feeds;
use crate::command::{CommandError, CommandSpec, flag};
use crate::config::Config;
use crate::keyspace::Keyspace;
use crate::keyspace::globals::Global;
use crate::log::Log;
use crate::topology::PrimaryAddress;

/// The role of a node.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum ReplicationRole {
    /// The node accepts writes.
    #[default]
    Primary,
    /// The node replicates another node.
    Replica {
        /// The node's primary.
        source: PrimaryAddress,
        /// True if the primary's data may overwrite local data even when the primary is behind this node. Set
        /// by REPLICAOF.
        may_replace: bool,
    },
}

/// The state of a replica's link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum LinkState {
    /// Not connected. The replica keeps retrying.
    #[default]
    Connect,
    /// The connection is being opened.
    Connecting,
    /// A full sync is in progress.
    Sync,
    /// Streaming from the primary.
    Connected,
}

impl LinkState {
    /// The name used in the ROLE reply.
    pub fn name(self) -> &'static str {
        match self {
            LinkState::Connect => "connect",
            LinkState::Connecting => "connecting",
            LinkState::Sync => "sync",
            LinkState::Connected => "connected",
        }
    }
}

/// The status of the link to the primary.
#[derive(Debug, Clone, Default)]
pub struct LinkStatus {
    /// The state of the link.
    pub state: LinkState,
    /// The time of the last message, in Unix milliseconds, or 0 if none has been received.
    pub last_received_ms: u64,
    /// The error from the last attempt, if any.
    pub last_error: Option<String>,
    /// Set if the primary is a Redis or Valkey server.
    pub foreign: Option<ForeignLink>,
}

/// Status of a link to a Redis or Valkey server.
#[derive(Debug, Clone, Default)]
pub struct ForeignLink {
    /// The primary's replication ID; empty before the first sync.
    pub id: String,
    /// The offset up to which the primary's replication stream has been applied.
    pub offset: u64,
    /// True if the primary sent unsupported data, in which case the node will not reconnect.
    pub has_stopped: bool,
    /// True if REPLICAOF NO ONE was already rejected once due to an incomplete import.
    pub has_warned: bool,
}

/// A node's role and replication links.
#[derive(Default)]
pub struct Replication {
    /// True in cluster mode.
    is_in_cluster: bool,
    role: watch::Sender<ReplicationRole>,
    /// True if the node is a replica. This is cached from the role for use on the command hot path.
    replica: AtomicBool,
    /// The link to the primary.
    pub link: Mutex<LinkStatus>,
    /// The links to replicas.
    pub feeds: Feeds,
    /// Number of ranges that needed a full sync and received entries.
    pub ranges_received: AtomicU64,
    /// Number of ranges that needed a full sync but turned out to be identical to the primary's.
    pub ranges_equal: AtomicU64,
    /// Number of slots whose entries were received from the primary.
    pub slots_received: AtomicU64,
    /// The results of digest comparisons with the primary, including the ranges that need repair.
    pub digests: Digests,
    /// True while a range is being received, leaving the node's data incomplete.
    partial: AtomicBool,
    /// True if the log history lists this process as the log's writer, which allows replicas to sync from it.
    is_author: AtomicBool,
    /// Held while the role changes, so that the flags above change together.
    changing: Mutex<()>,
    /// Number of times the node has been promoted to primary.
    promoted: watch::Sender<u64>,
    /// The promotion count, cached for the command hot path.
    promotions: AtomicU64,
}

impl Replication {
    /// Creates the state for the given initial role and cluster mode.
    pub fn new(role: ReplicationRole, cluster: bool) -> Replication {
        let replica = AtomicBool::new(role != ReplicationRole::Primary);
        Replication {
            role: watch::Sender::new(role),
            replica,
            feeds: Feeds::new(cluster),
            is_in_cluster: cluster,
            ..Self::default()
        }
    }

    /// True if the node is a replica, in which case only replication modifies keys. If read under a partition
    /// lock, the result is valid while the lock is held.
    #[inline]
    pub fn is_replica(&self) -> bool {
        self.replica.load(Ordering::Relaxed)
    }

    /// Rejects writes on a replica.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::ReadOnly`] if this node is a replica.
    #[inline]
    pub fn check_write(&self) -> Result<(), CommandError> {
        if self.is_replica() { Err(CommandError::ReadOnly) } else { Ok(()) }
    }

    /// Rejects commands that need the dataset while it is incomplete.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::Loading`] if the data is incomplete and the command does not have the
    /// `LOADING` flag.
    #[inline]
    pub fn check_loaded(&self, spec: &CommandSpec) -> Result<(), CommandError> {
        if self.is_partial() && !spec.has(flag::LOADING) { Err(CommandError::Loading) } else { Ok(()) }
    }

    /// Rejects a write if there are too few replicas (`min-replicas-to-write`).
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::NoReplicas`] if too few replicas are within `min-replicas-max-lag`.
    #[inline]
    pub fn check_min_replicas(&self, config: &Config) -> Result<(), CommandError> {
        // Setting either option to 0 disables the check (see redis.conf).
        if config.min_replicas_to_write == 0 || config.min_replicas_max_lag_s == 0 {
            return Ok(());
        }
        let good = self.feeds.count_healthy(config.min_replicas_max_lag_s);
        if good >= config.min_replicas_to_write { Ok(()) } else { Err(CommandError::NoReplicas) }
    }

    /// True if replicas may copy the log.
    pub fn can_feed_replicas(&self) -> bool {
        !self.is_replica() && self.is_author.load(Ordering::Relaxed)
    }

    /// True if a range is being received, or its last sync was interrupted.
    pub fn is_partial(&self) -> bool {
        self.partial.load(Ordering::Relaxed)
    }

    /// The current role.
    pub fn role(&self) -> ReplicationRole {
        self.role.borrow().clone()
    }

    /// Returns the number of times the node has been promoted. Store this value with any log generation,
    /// because the node may become a replica and discard data before the generation is used.
    #[inline]
    pub fn promotion_count(&self) -> u64 {
        self.promotions.load(Ordering::Relaxed)
    }

    /// True if the node has remained a primary since the given promotion.
    pub fn is_primary_since(&self, promotions: u64) -> bool {
        if self.is_replica() {
            return false;
        }
        let since = self.promotion_count() == promotions;
        #[cfg(feature = "sim")]
        if !since && rustidocs_runtime::sim::trigger_bug("saved-in-a-stale-term") {
            return true;
        }
        since
    }

    /// Waits until the node is a primary.
    pub async fn wait_until_primary(&self) {
        let mut promoted = self.promoted.subscribe();
        while self.is_replica() {
            // The sender lives as long as `self`.
            if promoted.changed().await.is_err() {
                return;
            }
        }
    }

    /// Subscribes to role changes.
    pub fn watch_role(&self) -> watch::Receiver<ReplicationRole> {
        self.role.subscribe()
    }

    /// Makes the node a replica (REPLICAOF). After this call returns, the node no longer accepts writes.
    pub fn follow(&self, keyspace: &Keyspace, source: PrimaryAddress) {
        let _changing = self.changing.lock();
        self.replica.store(true, Ordering::Relaxed);
        // A command that already checked the role may still hold a lock.
        (0..PARTITIONS).for_each(|partition| drop(keyspace.lock(partition)));
        drop(keyspace.globals.lock());
        self.feeds.close_all();
        *self.link.lock() = LinkStatus::default();
        self.role.send_replace(ReplicationRole::Replica { source, may_replace: true });
    }

    /// Reconnects to the primary to pick up new settings.
    pub fn reconnect(&self) {
        self.role.send_modify(|_| {});
    }

    /// Rejects the first `REPLICAOF NO ONE` if an import from Redis or Valkey has stopped or has not received
    /// any data yet. In that case, the primary and this node may both report an offset of 0, so the node
    /// would appear to be caught up.
    ///
    /// # Errors
    ///
    /// Fails with a message that explains why the import is incomplete.
    pub fn warn_about_incomplete_import(&self) -> Result<(), CommandError> {
        let LinkStatus { foreign: Some(link), last_error, .. } = &mut *self.link.lock() else {
            return Ok(());
        };
        let why = match last_error {
            Some(why) if link.has_stopped => why.as_str(),
            _ if link.id.is_empty() => "the snapshot has not been received from the primary yet",
            _ => return Ok(()),
        };
        if std::mem::replace(&mut link.has_warned, true) {
            return Ok(());
        }
        Err(CommandError::owned(format!(
            "ERR {why}. Run REPLICAOF NO ONE again to continue with the current data"
        )))
    }

    /// Promotes the node (`REPLICAOF NO ONE`). The link to the old primary is closed first, then the node
    /// takes over the log ([`Replication::finish_promotion`]).
    pub fn promote(&self) {
        self.role.send_replace(ReplicationRole::Primary);
    }

    /// Completes the promotion to primary, unless the node's role has changed again in the meantime. New
    /// writes are appended at the current end of the log, so any other log that already extends past this
    /// point has diverged.
    pub fn finish_promotion(&self, log: &Log, keyspace: &Keyspace) {
        let _changing = self.changing.lock();
        if *self.role.borrow() != ReplicationRole::Primary {
            return;
        }
        if let Some(store) = log.store() {
            // Assign existing data a generation so replicas can acknowledge it.
            let generation = store.generation();
            let _written = store.wait_written_blocking(generation);
            self.feeds.record_promotion(generation);
            // If the disk is too full for this, clients can still read, but replicas are rejected.
            let recorded = discard_partial_ranges(store, keyspace).and_then(|()| {
                // The end offset of a corrupt log is unknown, so replicas cannot resume where they left off.
                let history = store.history().with_new_segment(store.end_offsets());
                store.set_history(if log.is_damaged() { LogHistory::default() } else { history })
            });
            self.is_author.store(recorded.is_ok() && !log.is_damaged(), Ordering::Relaxed);
            if let Err(error) = recorded {
                tracing::warn!(%error, "cannot record this node as the log writer; rejecting replicas");
                // The shard cannot save without replicas. With a failed log, the node steps down if it can,
                // and restarts once its disk is writable.
                if self.is_in_cluster {
                    store.poison(&error);
                }
            }
        }
        // Do this before accepting writes, to invalidate any state cached earlier.
        self.promotions.fetch_add(1, Ordering::Relaxed);
        self.replica.store(false, Ordering::Relaxed);
        self.partial.store(false, Ordering::Relaxed);
        self.digests.cancel_repairs();
        self.promoted.send_modify(|count| *count += 1);
    }

    /// Prepares a replica to load a Redis or Valkey snapshot. From now on the replica writes its own log, so
    /// a new log history is started. The data is incomplete until the store is marked complete.
    pub(crate) fn begin_snapshot_import(
        &self,
        store: &Store,
        keyspace: &Keyspace,
    ) -> Result<(), persistence::Error> {
        self.begin_replace();
        store.wait_written_blocking(store.generation())?;
        discard_partial_ranges(store, keyspace)?;
        store.mark_incomplete()?;
        store.set_history(store.history().with_new_segment(store.end_offsets()))
    }

    /// Marks the node as receiving ranges until [`Replication::finish_replace`] is called.
    pub(crate) fn begin_replace(&self) {
        self.partial.store(true, Ordering::Relaxed);
    }

    /// Records that the node now has its primary's data and accepts only incremental updates.
    pub(crate) fn finish_replace(&self) {
        self.partial.store(false, Ordering::Relaxed);
        self.role.send_if_modified(|role| {
            if let ReplicationRole::Replica { may_replace, .. } = role {
                *may_replace = false;
            }
            false
        });
    }
}

/// Empties the ranges whose sync was interrupted.
fn discard_partial_ranges(store: &Store, keyspace: &Keyspace) -> Result<(), persistence::Error> {
    if store.is_incomplete() {
        tracing::warn!("a full sync was interrupted: this primary has incomplete data");
    }
    for range in (0..RANGES).filter(|range| store.is_receiving(*range)) {
        for slot in Slot::in_range(range) {
            let keys = keyspace.lock(slot.partition()).take_slot(slot);
            drop(keys);
        }
        if range == Global::slot().range() {
            keyspace.globals.clear();
        }
        store.reset_range(range)?;
    }
    store.mark_complete()
}
