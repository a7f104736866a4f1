//! The role of a node, primary or replica, and its changes.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;
use persistence::{History, Store};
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
use crate::topology::Source;

/// The role of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Role {
    /// The node takes writes.
    Primary,
    /// The node follows another one.
    Replica {
        /// The primary that it follows.
        source: Source,
        /// True if its data may be replaced by the primary's, even by less. This is so after REPLICAOF.
        may_replace: bool,
    },
}

/// The state of a replica's link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LinkState {
    /// Not connected. The replica tries again and again.
    Connect,
    /// The connection is being opened.
    Connecting,
    /// A full sync is running.
    Sync,
    /// The replica follows.
    Connected,
}

impl LinkState {
    /// The name in the reply of ROLE.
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
#[derive(Debug, Clone)]
pub struct LinkStatus {
    /// The state of the link.
    pub state: LinkState,
    /// Time of the last message, Unix milliseconds; 0 for never.
    pub heard_ms: u64,
    /// The error that ended the last attempt, if there was one.
    pub trouble: Option<String>,
    /// Set if the primary is a Redis or a Valkey.
    pub foreign: Option<ForeignLink>,
}

/// The status of a link to a Redis or a Valkey.
#[derive(Debug, Clone, Default)]
pub struct ForeignLink {
    /// The primary's replication id; empty before the first sync.
    pub id: String,
    /// The offset in the primary's stream up to which all is applied.
    pub offset: u64,
    /// True if the primary sent something that this node cannot take. The node does not connect again.
    pub has_stopped: bool,
    /// True if REPLICAOF NO ONE was refused once, because the import is incomplete.
    pub has_warned: bool,
}

/// The role of a node, and its replication links.
pub struct Replication {
    role: watch::Sender<Role>,
    /// True for a replica. A copy of the role, for the path of every command.
    replica: AtomicBool,
    /// The link to the primary.
    pub link: Mutex<LinkStatus>,
    /// The links to replicas.
    pub feeds: Feeds,
    /// Number of ranges that needed a full sync and got some entries.
    pub ranges_received: AtomicU64,
    /// Number of ranges that needed a full sync, but had equal data already.
    pub ranges_equal: AtomicU64,
    /// Number of slots that were received with their entries.
    pub slots_received: AtomicU64,
    /// Comparisons with the primary, and ranges to be repaired.
    pub digests: Digests,
    /// True while a range is being received, so that the node's data is incomplete.
    partial: AtomicBool,
    /// True if the history of the log names this process as its author. Then replicas may copy it.
    is_author: AtomicBool,
    /// Held while the role changes, so that the flags above change together.
    changing: Mutex<()>,
    /// Counts the promotions of the node: how often it has become a primary.
    promoted: watch::Sender<u64>,
    /// The same count, for the path of every command.
    promotions: AtomicU64,
}

impl Replication {
    /// The state of a node that starts with this role, in a cluster or not.
    pub fn new(role: Role, cluster: bool) -> Replication {
        let replica = AtomicBool::new(role != Role::Primary);
        let link = LinkStatus { state: LinkState::Connect, heard_ms: 0, trouble: None, foreign: None };
        Replication {
            role: watch::Sender::new(role),
            replica,
            link: Mutex::new(link),
            feeds: Feeds::new(cluster),
            ranges_received: AtomicU64::new(0),
            ranges_equal: AtomicU64::new(0),
            slots_received: AtomicU64::new(0),
            digests: Digests::default(),
            partial: AtomicBool::new(false),
            is_author: AtomicBool::new(false),
            changing: Mutex::default(),
            promoted: watch::Sender::new(0),
            promotions: AtomicU64::new(0),
        }
    }

    /// True if the node is a replica. Then only the link changes keys. An answer that was read under the lock
    /// of a partition is valid while the lock is held.
    #[inline]
    pub fn is_replica(&self) -> bool {
        self.replica.load(Ordering::Relaxed)
    }

    /// Refuses a write on a replica.
    ///
    /// # Errors
    ///
    /// [`CommandError::ReadOnly`] if this node is a replica.
    #[inline]
    pub fn check_write(&self) -> Result<(), CommandError> {
        if self.is_replica() { Err(CommandError::ReadOnly) } else { Ok(()) }
    }

    /// Refuses a command that needs the node's data while that is incomplete.
    ///
    /// # Errors
    ///
    /// [`CommandError::Loading`] if the data is incomplete and the command lacks the flag `LOADING`.
    #[inline]
    pub fn check_whole(&self, spec: &CommandSpec) -> Result<(), CommandError> {
        if self.is_partial() && !spec.has(flag::LOADING) { Err(CommandError::Loading) } else { Ok(()) }
    }

    /// Refuses a write if there are too few replicas (`min-replicas-to-write`).
    ///
    /// # Errors
    ///
    /// [`CommandError::NoReplicas`] if too few replicas are within `min-replicas-max-lag`.
    #[inline]
    pub fn check_copies(&self, config: &Config) -> Result<(), CommandError> {
        // A 0 in either setting turns the check off (redis.conf).
        if config.min_replicas_to_write == 0 || config.min_replicas_max_lag_s == 0 {
            return Ok(());
        }
        let good = self.feeds.good(config.min_replicas_max_lag_s);
        if good >= config.min_replicas_to_write { Ok(()) } else { Err(CommandError::NoReplicas) }
    }

    /// True if replicas may copy the log.
    pub fn may_feed(&self) -> bool {
        !self.is_replica() && self.is_author.load(Ordering::Relaxed)
    }

    /// True if a range is being received, or its last sync was interrupted.
    pub fn is_partial(&self) -> bool {
        self.partial.load(Ordering::Relaxed)
    }

    /// The present role.
    pub fn role(&self) -> Role {
        self.role.borrow().clone()
    }

    /// Number of promotions of this node. Code that remembers a generation of the log must remember this
    /// number too. The node may have been a replica in between, and have dropped data.
    #[inline]
    pub fn promotions(&self) -> u64 {
        self.promotions.load(Ordering::Relaxed)
    }

    /// True if the node has been a primary without a break since this promotion.
    pub fn is_primary_since(&self, promotions: u64) -> bool {
        if self.is_replica() {
            return false;
        }
        let since = self.promotions() == promotions;
        #[cfg(feature = "sim")]
        if !since && rustidocs_runtime::sim::strikes("saved-in-a-stale-term") {
            return true;
        }
        since
    }

    /// Waits until the node is a primary.
    pub async fn until_primary(&self) {
        let mut promoted = self.promoted.subscribe();
        while self.is_replica() {
            // The sender lives as long as `self`.
            if promoted.changed().await.is_err() {
                return;
            }
        }
    }

    /// A receiver that tells changes of the role.
    pub fn watch_role(&self) -> watch::Receiver<Role> {
        self.role.subscribe()
    }

    /// REPLICAOF: makes the node follow another one. When this returns, the node takes no more writes.
    pub fn follow(&self, keyspace: &Keyspace, source: Source) {
        let _changing = self.changing.lock();
        self.replica.store(true, Ordering::Relaxed);
        // A command that checked the role before still holds a lock.
        (0..PARTITIONS).for_each(|partition| drop(keyspace.lock(partition)));
        drop(keyspace.globals.lock());
        self.feeds.end();
        *self.link.lock() =
            LinkStatus { state: LinkState::Connect, heard_ms: 0, trouble: None, foreign: None };
        self.role.send_replace(Role::Replica { source, may_replace: true });
    }

    /// Opens the link to the primary anew, because other settings count for it.
    pub fn reconnect(&self) {
        self.role.send_modify(|_| {});
    }

    /// Refuses the first `REPLICAOF NO ONE` if an import from Redis or Valkey has stopped, or has brought
    /// nothing yet. Both offsets can be 0 then, which looks as if the node had everything.
    ///
    /// # Errors
    ///
    /// The reason why the import is incomplete.
    pub fn warn_of_incomplete_import(&self) -> Result<(), CommandError> {
        let LinkStatus { foreign: Some(link), trouble, .. } = &mut *self.link.lock() else { return Ok(()) };
        let why = match trouble {
            Some(why) if link.has_stopped => why.as_str(),
            _ if link.id.is_empty() => "the snapshot of the primary has not arrived",
            _ => return Ok(()),
        };
        if std::mem::replace(&mut link.has_warned, true) {
            return Ok(());
        }
        Err(CommandError::owned(format!("ERR {why}. Say REPLICAOF NO ONE again to go on with what is here")))
    }

    /// Makes the node a primary (`REPLICAOF NO ONE`). First the link to its old primary ends. Then the node
    /// continues the log ([`Replication::promoted`]).
    pub fn promote(&self) {
        self.role.send_replace(Role::Primary);
    }

    /// Makes the node an active primary, if that is still its role. New writes of this process follow the
    /// present end of the log. Other logs with more records at this point have another history.
    pub fn promoted(&self, log: &Log, keyspace: &Keyspace) {
        let _changing = self.changing.lock();
        if *self.role.borrow() != Role::Primary {
            return;
        }
        if let Some(store) = log.store() {
            // Everything that is here gets a generation, by which replicas can acknowledge it.
            let generation = store.generation();
            let _written = store.wait_written_blocking(generation);
            self.feeds.begin(generation);
            // If the disk is too full for this, clients can still read, but replicas are refused.
            let recorded = give_up_parts(store, keyspace).and_then(|()| {
                // The end of a damaged log is not known. So no replica can go on where it was.
                let history = store.history().continued(store.ends());
                store.set_history(if log.is_damaged() { History::default() } else { history })
            });
            self.is_author.store(recorded.is_ok() && !log.is_damaged(), Ordering::Relaxed);
            if let Err(error) = recorded {
                tracing::warn!(%error, "cannot record who writes the log from here on: no replica is taken");
            }
        }
        // This comes before the node takes writes: what code remembers from before does not count any more.
        self.promotions.fetch_add(1, Ordering::Relaxed);
        self.replica.store(false, Ordering::Relaxed);
        self.partial.store(false, Ordering::Relaxed);
        self.digests.promoted();
        self.promoted.send_modify(|count| *count += 1);
    }

    /// Prepares a replica for the snapshot of a Redis or Valkey. It writes its log itself from here on, so
    /// the log gets a history of its own. The data is incomplete until the store is marked as complete.
    pub(crate) fn begin_own_log(&self, store: &Store, keyspace: &Keyspace) -> Result<(), persistence::Error> {
        self.replacing();
        store.wait_written_blocking(store.generation())?;
        give_up_parts(store, keyspace)?;
        store.mark_incomplete()?;
        store.set_history(store.history().continued(store.ends()))
    }

    /// Records that ranges are being received, until [`Replication::replaced`] is called.
    pub(crate) fn replacing(&self) {
        self.partial.store(true, Ordering::Relaxed);
    }

    /// Records that the node now has its primary's data. From now on, it only takes additions to them.
    pub(crate) fn replaced(&self) {
        self.partial.store(false, Ordering::Relaxed);
        self.role.send_if_modified(|role| {
            if let Role::Replica { may_replace, .. } = role {
                *may_replace = false;
            }
            false
        });
    }
}

/// Empties the ranges whose sync was interrupted.
fn give_up_parts(store: &Store, keyspace: &Keyspace) -> Result<(), persistence::Error> {
    if store.is_incomplete() {
        tracing::warn!("a full sync was interrupted: this primary has only a part of the data");
    }
    for range in (0..RANGES).filter(|range| store.is_receiving(*range)) {
        for slot in Slot::of_range(range) {
            let keys = keyspace.lock(slot.partition()).take_slot(slot);
            drop(keys);
        }
        if range == Global::slot().range() {
            keyspace.globals.clear();
        }
        store.empty(range)?;
    }
    store.mark_complete()
}
