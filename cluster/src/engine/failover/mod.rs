//! Failover: decides which copy is primary of a shard, so that no saved write is lost. The rules and their
//! reasons are in `sim/README.md`. A model checker has tried every order of steps against them.
//!
//! Pure, and part of the state of the gossip engine ([`crate::engine::Engine`]): no IO and no clock. The
//! driver reports the state of the log as [`LogStatus`], and performs the effects that the engine returns.
//!
//! A **term** is the epoch in which a primary was elected. Only elections raise it, while a config epoch also
//! rises when slots move. Inside a shard, the primary with the higher term is right.
//!
//! # Layout
//!
//! - [`primary`]: the tasks of a primary: the in-sync set, and the copies that it waits for before a write is
//!   saved (rules 1, 3, 6, 8).
//! - [`voter`]: records in-sync sets, and votes (rules 4, 5).
//! - [`lease`]: the time for which a primary may answer alone (rule 9).
//! - [`shard_votes`]: decides which voters can be counted together, as they are elected too (rules 11, 12).
//! - [`candidate`]: the way from copy to primary (rules 5, 6).
//! - [`succession`]: follows another copy that became primary (rules 2, 7).
//! - [`handover`]: `CLUSTER FAILOVER`. [`stopping`]: the same before a process ends.
//! - [`replica_migration`]: moves replicas to primaries that have none.

mod candidate;
pub mod handover;
mod lease;
mod primary;
mod replica_migration;
mod shard_votes;
mod stopping;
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
use self::lease::{Promise, Promised};
use super::Engine;
use super::message::Recorded;
use crate::topology::{CopyId, Moment, ShardId};

/// The state of this node's log, as the driver sees it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct LogStatus {
    /// The store that holds it; `None` keeps nothing on disk.
    pub store: Option<StoreId>,
    /// End of the log: the replication offset.
    pub offset: u64,
    /// True if no range of the log is incomplete.
    pub whole: bool,
    /// True if the log takes no more writes, because its disk has failed.
    pub failed: bool,
    /// The replicas that are connected.
    pub followers: Vec<Follower>,
}

/// A replica that is connected to this primary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Follower {
    /// Its copy.
    pub copy: CopyId,
    /// True if it has everything that the log held when it connected, and gets each new write.
    pub follows: bool,
    /// True if it has two things on disk: the log as it was when this node became primary, and all that was
    /// saved since.
    pub level: bool,
    /// Time for which a client has waited until this replica has something on disk, milliseconds.
    pub behind_ms: u64,
    /// True if it holds everything that this node's log holds.
    pub caught_up: bool,
}

/// The failover state of an engine, without what is in the topology and on disk.
#[derive(Debug)]
pub(crate) struct Failover {
    log: LogStatus,
    /// True once the log is open. Before that, this node does not know its own state.
    opened: bool,
    /// True if the log is that of a primary: writes of this process are recorded as its own.
    owns_log: bool,
    /// Start of voting after a restart. Promises from before the restart have ended by then.
    votes_from: Moment,
    /// The promises of this voter, by shard.
    promises: BTreeMap<ShardId, Promise>,
    /// This voter's last vote since it started: the candidate and the epoch.
    voted: Option<(NodeId, Epoch)>,
    /// End of the promises that the former primary of this shard may have given as a voter.
    old_promises_until: Moment,
    /// The promises that this primary got, by voter.
    lease: BTreeMap<NodeId, Promised>,
    lease_asked: Moment,
    /// Voters that promise nothing more in this primary's term.
    overruled_by: BTreeSet<NodeId>,
    /// The newest in-sync set of this primary that each node has recorded.
    recorded_by: BTreeMap<NodeId, Recorded>,
    /// Replicas that this primary already waits for, before a set names them.
    joining: BTreeSet<CopyId>,
    /// Copies of the committed set without a link, and the time at which each link was lost.
    absent: BTreeMap<CopyId, Moment>,
    /// The copies that the driver was told to wait for. `None`: no set of copies is enough.
    waited_for: Option<BTreeSet<CopyId>>,
    /// The time at which this copy becomes a candidate, if it should.
    candidate_at: Option<Moment>,
    candidacy: Option<Candidacy>,
    /// The time at which this copy last asked the voters for the in-sync set.
    asked_in_sync: Moment,
    manual: Option<ManualFailover>,
    /// The replica that this primary hands over to, and the time at which it gives up.
    handing: Option<(NodeId, Moment)>,
    resigned_at: Moment,
    /// True if this process is about to end. Then it takes nothing over.
    is_stopping: bool,
    /// Primaries without replicas, and the time since which each has none.
    orphans: BTreeMap<NodeId, Moment>,
}

impl Failover {
    pub(crate) fn new(now: Moment, node_timeout_ms: u64) -> Failover {
        Failover {
            log: LogStatus::default(),
            opened: false,
            owns_log: false,
            votes_from: now.after(node_timeout_ms),
            promises: BTreeMap::new(),
            voted: None,
            old_promises_until: Moment::default(),
            lease: BTreeMap::new(),
            lease_asked: Moment::default(),
            overruled_by: BTreeSet::new(),
            recorded_by: BTreeMap::new(),
            joining: BTreeSet::new(),
            absent: BTreeMap::new(),
            waited_for: None,
            candidate_at: None,
            candidacy: None,
            asked_in_sync: Moment::default(),
            manual: None,
            handing: None,
            resigned_at: Moment::default(),
            is_stopping: false,
            orphans: BTreeMap::new(),
        }
    }
}

#[cfg(feature = "sim")]
impl Failover {
    /// Number of entries held about other nodes, for each collection.
    pub(crate) fn held(&self) -> [(&'static str, usize); 7] {
        [
            ("promises", self.promises.len()),
            ("promises heard", self.lease.len()),
            ("voters that overrule", self.overruled_by.len()),
            ("voters that have recorded", self.recorded_by.len()),
            ("copies that join", self.joining.len()),
            ("copies that are absent", self.absent.len()),
            ("orphans", self.orphans.len()),
        ]
    }
}

impl Engine {
    /// Does the periodic work of failover.
    pub(crate) fn tick_failover(&mut self, now: Moment, rng: &mut rustidocs_runtime::rng::Rng) {
        // Members that name new shards again and again must not use more memory than others.
        if self.topology.shards().count().max(self.failover.promises.len()) > self.topology.len() {
            self.topology.forget_memberless_shards();
            self.forget_promises();
        }
        self.ask_for_lease(now, rng);
        self.keep_in_sync_set(now);
        self.keep_handing_over(now);
        self.keep_manual_failover(now);
        self.update_candidacy(now, rng);
        self.migrate_replica(now);
    }

    /// True if this node keeps a log, as far as it is known. Until the log is opened, it may.
    pub(crate) fn keeps_log(&self) -> bool {
        !self.failover.opened || self.failover.log.store.is_some()
    }

    /// Handles the opening of the log. From now on, this node knows whether it may still be primary.
    pub fn opened(&mut self, log: LogStatus) {
        self.failover.log = log;
        self.failover.opened = true;
        self.check_primary_state();
        self.state_changed();
    }

    /// Updates the state of the log.
    pub fn set_log(&mut self, log: LogStatus) {
        self.failover.log = log;
    }

    /// True if the driver should tick more often, because a handover or a joining replica waits for the log.
    pub fn is_hurried(&self) -> bool {
        self.failover.handing.is_some() || !self.failover.joining.is_empty()
    }

    /// Records that the log is that of a primary from now on: new writes follow what is there.
    pub fn promoted(&mut self) {
        self.failover.owns_log = self.topology.me().primary.is_none();
        self.state_changed();
    }

    /// The other copies that must have a write on disk before it is called saved. `None`: nothing can be
    /// saved now.
    pub fn waits_for(&self) -> Option<&BTreeSet<CopyId>> {
        self.failover.waited_for.as_ref()
    }

    /// The term of this primary and the number of copies in sync, its own included. The number is 0 while the
    /// set changes.
    pub fn in_sync_to_show(&self) -> Option<(Epoch, usize)> {
        let state = self.topology.primary_state.as_ref().filter(|_| self.is_active_primary())?;
        let settled = state.pending.is_none() && state.inherited.is_empty();
        Some((state.term, if settled { state.committed.copies.len() } else { 0 }))
    }

    /// The name and term of this node, if it is an active primary that serves.
    pub fn active_primary(&self) -> Option<(NodeId, Epoch)> {
        self.may_serve().then(|| (self.topology.my_id(), self.topology.me().term))
    }

    /// For a primary: true if it has the log that it was elected with and has not resigned. For a replica:
    /// true if its log is complete.
    pub fn is_serving(&self) -> bool {
        if self.topology.me().primary.is_some() { self.failover.log.whole } else { self.is_active_primary() }
    }

    /// True if this primary may serve its slots, once a majority allows it.
    pub(crate) fn may_serve(&self) -> bool {
        self.is_active_primary() && self.failover.owns_log
    }

    /// End of a member's log, as far as it is known.
    pub fn offset_of(&self, member: &crate::topology::Member) -> u64 {
        if member.id == self.topology.my_id() { self.failover.log.offset } else { member.offset }
    }

    /// True if this replica follows a primary with this name and term. If it acknowledged writes to others,
    /// they could be counted twice.
    pub fn follows(&self, primary: NodeId, term: Epoch) -> bool {
        let me = self.topology.me();
        me.primary == Some(primary) && term >= self.newest_term(me.shard)
    }

    /// True if a primary of this term may replace this replica's data with less. There are two such cases:
    /// that primary was elected after the one that this log was last in sync with, or this copy is not in
    /// sync, so its data does not count. A primary of the same term that has less than a copy in sync has
    /// lost data.
    pub fn may_replace(&self, term: Epoch) -> bool {
        let recorded = self.topology.shard(self.my_shard()).and_then(|shard| shard.recorded.as_ref());
        let in_sync =
            recorded.is_some_and(|recorded| self.my_copy().is_some_and(|me| recorded.copies.contains(&me)));
        !in_sync || self.topology.log_term.is_none_or(|of_log| term > of_log)
    }

    /// The term of the primary that the log was last in sync with, if there was one.
    pub fn log_term(&self) -> Option<Epoch> {
        self.topology.log_term
    }

    /// Records that the log is a prefix of the log of this term's primary.
    pub fn in_sync_with(&mut self, term: Epoch) {
        if self.topology.log_term != Some(term) && self.topology.me().primary.is_some() {
            self.topology.log_term = Some(term);
            self.changed();
        }
    }

    /// This node as a copy of its shard.
    fn my_copy(&self) -> Option<CopyId> {
        self.failover.log.store.map(|store| CopyId { node: self.topology.my_id(), store })
    }

    fn my_shard(&self) -> ShardId {
        self.topology.me().shard
    }

    /// The voters for this node's shard: the primaries of other shards that own slots. Each shard has one
    /// vote, which its newest primary has.
    fn voters(&self) -> Vec<NodeId> {
        let shard = self.my_shard();
        self.peers_where(|peer| peer.votes() && peer.shard != shard && !self.is_overtaken(peer))
    }
}
