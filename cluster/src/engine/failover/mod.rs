//! Failover: chooses each shard's primary so that no saved write is lost. See `sim/README.md` for the rules
//! and their rationale. A model checker has verified them against every interleaving.
//!
//! Failover is part of the gossip engine's pure state machine ([`crate::engine::Engine`]), with no I/O or
//! clock access. The driver reports the log state as [`LogStatus`] and performs the actions that the engine
//! returns.
//!
//! A **term** is the epoch in which a primary was elected. Only elections advance it, whereas a config epoch
//! also advances when slots move. Within a shard, the primary with the higher term wins.
//!
//! # Layout
//!
//! - [`primary`]: maintains the in-sync set and determines which replicas must persist each write (rules 1,
//!   3, 6, 8).
//! - [`voter`]: records in-sync sets, and votes (rules 4, 5).
//! - [`lease`]: how long a primary can serve without contacting the voters (rule 9).
//! - [`shard_votes`]: decides which voters can form a quorum, given that voters can themselves be replaced by
//!   failover (rules 11, 12).
//! - [`candidate`]: election of a replica as primary (rules 5, 6).
//! - [`succession`]: makes the other nodes in a shard replicate from a newly elected primary (rules 2, 7).
//! - [`stale_role`]: keeps an outdated role from overriding a newer one (rule 13).
//! - [`restored`]: treats a node that starts from a copy of its directory as a lost disk (rule 15).
//! - [`handover`]: `CLUSTER FAILOVER`. [`shutdown`]: handover at shutdown.
//! - [`replica_migration`]: moves replicas to primaries that have none.

mod candidate;
pub mod handover;
mod lease;
mod primary;
mod replica_migration;
mod restored;
mod shard_votes;
mod shutdown;
mod stale_role;
mod succession;
mod voter;

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use persistence::StoreId;
use shared::epoch::Epoch;
use shared::node_id::NodeId;

use self::candidate::Candidacy;
use self::handover::ManualFailover;
use self::lease::{LeaseGrant, Promise};
use super::Engine;
use super::message::InSyncAck;
use crate::topology::{CopyId, InSyncSet, MonotonicTime, ShardId};

/// This node's log state, as reported by the driver.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct LogStatus {
    /// The backing store; `None` if nothing is persisted.
    pub store: Option<StoreId>,
    /// End of the log: the replication offset.
    pub offset: u64,
    /// True if every log range is complete.
    pub whole: bool,
    /// True if the log rejects writes because its disk has failed.
    pub failed: bool,
    /// Age of the oldest pending write or fsync on this node's disk, in milliseconds.
    pub behind_ms: u64,
    /// The Unix time, in milliseconds, up to which the log has the primary's writes. `None` on a replica that
    /// is not streaming.
    pub current_at_ms: Option<u64>,
    /// Connected replicas.
    pub followers: Vec<ConnectedReplica>,
}

/// A replica connected to this primary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConnectedReplica {
    /// The replica's node and store IDs.
    pub copy: CopyId,
    /// True if the replica has received the log up to the point when it connected, and is streaming new
    /// writes.
    pub follows: bool,
    /// True if the replica has persisted all log entries written before this node was promoted, as well as
    /// every write saved since then.
    pub level: bool,
    /// How long a client has been waiting for this replica to persist a write, in milliseconds.
    pub behind_ms: u64,
    /// True if the replica has this node's entire log.
    pub caught_up: bool,
}

/// The engine's in-memory failover state. It does not include state that is stored in the topology or on
/// disk.
#[derive(Debug, Default)]
pub(crate) struct Failover {
    log: LogStatus,
    /// True once the log is open. Until then, the state of the local data is unknown.
    opened: bool,
    /// True if the log is in primary mode, recording local writes rather than replicated ones.
    owns_log: bool,
    /// Earliest time at which this node can vote after a restart. By then, all leases it granted earlier have
    /// expired.
    votes_from: MonotonicTime,
    /// Leases granted by this voter, keyed by shard.
    promises: BTreeMap<ShardId, Promise>,
    /// The candidate that this node last voted for and the epoch of that vote, if it has voted since startup.
    voted: Option<(NodeId, Epoch)>,
    /// The time by which all leases granted by this shard's previous primary will have expired.
    old_promises_until: MonotonicTime,
    /// Leases granted to this primary, keyed by voter.
    lease: BTreeMap<NodeId, LeaseGrant>,
    lease_asked: MonotonicTime,
    /// Voters that will not grant any more leases for this primary's term.
    overruled_by: BTreeSet<NodeId>,
    /// The latest version of this primary's in-sync set that each node has acknowledged.
    recorded_by: BTreeMap<NodeId, InSyncAck>,
    /// Replicas that are not in the in-sync set yet, but whose acknowledgments are already required.
    joining: BTreeSet<CopyId>,
    /// Disconnected replicas in the committed in-sync set, and when each one disconnected.
    absent: BTreeMap<CopyId, MonotonicTime>,
    /// Time of the first tick after the log was opened.
    first_tick: Option<MonotonicTime>,
    /// Time at which this primary decided to remove a replica from the in-sync set.
    shrink_wanted_since: Option<MonotonicTime>,
    /// The replicas whose acknowledgments the driver waits for. `None` if no write can currently be saved.
    waited_for: Option<BTreeSet<CopyId>>,
    /// When this node will start an election, if one is scheduled.
    candidate_at: Option<MonotonicTime>,
    candidacy: Option<Candidacy>,
    /// The most recently logged reason why this replica cannot be elected.
    reported_obstacle: Option<&'static str>,
    /// When this node last queried the voters for the in-sync set.
    asked_in_sync: MonotonicTime,
    manual: Option<ManualFailover>,
    /// The target replica and the deadline for the handover in progress, if any.
    handing: Option<(NodeId, MonotonicTime)>,
    resigned_at: MonotonicTime,
    /// The in-sync replicas that have writes from this primary's term that the primary itself has lost.
    replicas_ahead: BTreeSet<NodeId>,
    /// True if this process is shutting down, in which case it never takes over.
    is_stopping: bool,
    /// Primaries that have no replicas, mapped to the time at which they became orphaned.
    orphans: BTreeMap<NodeId, MonotonicTime>,
}

impl Failover {
    pub(crate) fn new(now: MonotonicTime, node_timeout_ms: u64) -> Failover {
        Failover { votes_from: now.after(node_timeout_ms), ..Failover::default() }
    }
}

#[cfg(feature = "sim")]
impl Failover {
    /// Size of each per-peer collection.
    pub(crate) fn collection_sizes(&self) -> [(&'static str, usize); 7] {
        [
            ("promises", self.promises.len()),
            ("promises received", self.lease.len()),
            ("overruling voters", self.overruled_by.len()),
            ("confirmed voters", self.recorded_by.len()),
            ("joining copies", self.joining.len()),
            ("absent copies", self.absent.len()),
            ("orphans", self.orphans.len()),
        ]
    }
}

impl Engine {
    /// Runs periodic failover work.
    pub(crate) fn tick_failover(&mut self, now: MonotonicTime, rng: &mut rustidocs_runtime::rng::Rng) {
        // A member that keeps reporting new shards must not cause memory growth.
        if self.topology.shards().count().max(self.failover.promises.len()) > self.topology.len() {
            self.topology.prune_empty_shards();
            self.prune_leases();
        }
        if self.failover.opened {
            self.failover.first_tick.get_or_insert(now);
        }
        self.renew_lease(now, rng);
        self.maintain_in_sync_set(now);
        self.update_freshness();
        self.tick_handover(now);
        self.tick_manual_failover(now);
        self.update_candidacy(now, rng);
        self.report_election_obstacle(now);
        self.migrate_replica(now);
    }

    /// True if this node keeps a log. Assumed true until the log is opened.
    pub(crate) fn is_log_enabled(&self) -> bool {
        !self.failover.opened || self.failover.log.store.is_some()
    }

    /// Called once the log is open, at which point this node can determine whether it may remain primary.
    pub fn on_log_opened(&mut self, log: LogStatus) {
        self.failover.log = log;
        self.failover.opened = true;
        self.check_primary_state();
        self.mark_state_changed();
    }

    /// Updates the log status.
    pub fn set_log(&mut self, log: LogStatus) {
        self.failover.log = log;
    }

    /// True if the driver should tick faster, because a handover or joining replica is waiting on the log.
    pub fn needs_fast_ticks(&self) -> bool {
        self.failover.handing.is_some() || !self.failover.joining.is_empty()
    }

    /// Records that the log has switched to primary mode, so local writes are now appended to it.
    pub fn mark_promoted(&mut self) {
        self.failover.owns_log = self.topology.me().primary.is_none();
        self.mark_state_changed();
    }

    /// The replicas that must persist a write before it counts as saved. `None` if no write can currently be
    /// saved.
    pub fn required_replicas(&self) -> Option<&BTreeSet<CopyId>> {
        self.failover.waited_for.as_ref()
    }

    /// This primary's term and the number of in-sync nodes, including the primary. The count is 0 while the
    /// set is changing.
    pub fn in_sync_summary(&self) -> Option<(Epoch, usize)> {
        let state = self.topology.primary_state.as_ref().filter(|_| self.is_active_primary())?;
        let settled = state.pending.is_none() && state.inherited.is_empty();
        Some((state.term, if settled { state.committed.copies.len() } else { 0 }))
    }

    /// This shard's latest known in-sync set, if this node is a member.
    pub fn own_in_sync_set(&self) -> Option<&InSyncSet> {
        let me = self.my_copy_id()?;
        self.latest_in_sync_set().filter(|set| set.copies.contains(&me))
    }

    /// This node's ID and term, if it is an active, serving primary.
    pub fn active_primary(&self) -> Option<(NodeId, Epoch)> {
        self.may_serve().then(|| (self.topology.my_id(), self.topology.me().term))
    }

    /// True if this node is either a replica with a complete log, or a primary that has not stepped down,
    /// still has the log it was elected with, and is not isolated. A primary that can send but not receive
    /// looks healthy to its peers, so it has to report the problem itself.
    pub fn is_serving(&self) -> bool {
        match self.topology.me().primary {
            Some(_) => self.failover.log.whole,
            None => self.is_active_primary() && !self.state.is_isolated(),
        }
    }

    /// True if this primary owns no slots, and was replaced without learning of a successor to follow. If its
    /// shard has since been dissolved, the other nodes ignore its claims until it is reset.
    pub fn is_obsolete_primary(&self) -> bool {
        let me = self.topology.me();
        me.primary.is_none() && me.slots().is_empty() && !self.failover.overruled_by.is_empty()
    }

    /// True if this primary is eligible to serve its slots, subject to approval by a majority.
    pub(crate) fn may_serve(&self) -> bool {
        self.is_active_primary() && self.failover.owns_log
    }

    /// A member's last known log offset.
    pub fn offset_of(&self, member: &crate::topology::Member) -> u64 {
        if member.id == self.topology.my_id() { self.failover.log.offset } else { member.offset }
    }

    /// Returns true if this node replicates from the primary with the given ID and term. A replica must not
    /// send acknowledgments to any other primary, or they could be counted twice.
    pub fn is_following(&self, primary: NodeId, term: Epoch) -> bool {
        let me = self.topology.me();
        me.primary == Some(primary) && term >= self.newest_term(me.shard)
    }

    /// True if a primary in the given term is allowed to replace this replica's data with a shorter log.
    /// Either the term must be newer than the term in which this replica last synced, or the replica must be
    /// out of sync. Within a single term, a primary whose log is shorter than an in-sync replica's must have
    /// lost data.
    pub fn can_replace_data(&self, term: Epoch) -> bool {
        let recorded = self.topology.shard(self.my_shard()).and_then(|shard| shard.recorded.as_ref());
        let in_sync = recorded
            .is_some_and(|recorded| self.my_copy_id().is_some_and(|me| recorded.copies.contains(&me)));
        !in_sync || self.topology.log_term.is_none_or(|of_log| term > of_log)
    }

    /// The term of the last primary that this node's log was in sync with, if any.
    pub fn log_term(&self) -> Option<Epoch> {
        self.topology.log_term
    }

    /// Records that the local log is a prefix of the primary's log for the given term.
    pub fn mark_in_sync(&mut self, term: Epoch) {
        if self.topology.log_term != Some(term) && self.topology.me().primary.is_some() {
            self.topology.log_term = Some(term);
            self.mark_changed();
        }
    }

    /// The [`CopyId`] that identifies this node and its store within the shard.
    fn my_copy_id(&self) -> Option<CopyId> {
        self.failover.log.store.map(|store| CopyId { node: self.topology.my_id(), store })
    }

    fn my_shard(&self) -> ShardId {
        self.topology.me().shard
    }

    /// The voters for this node's shard: the primaries of other shards that own slots. Each shard has one
    /// vote, held by its latest primary.
    fn voters(&self) -> Vec<NodeId> {
        let shard = self.my_shard();
        self.peers_where(|peer| {
            peer.is_voter()
                && peer.shard != shard
                && !self.is_superseded(peer)
                && !peer.contact.has_stale_role
        })
    }
}
