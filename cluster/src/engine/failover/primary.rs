//! The primary role: maintains the in-sync set and decides which replicas must persist a write before it
//! counts as saved.

use std::collections::BTreeSet;

use shared::limits::IN_SYNC_COPIES_MAX;
use shared::node_id::NodeId;

use super::ConnectedReplica;
use crate::engine::message::{InSyncAck, Message};
use crate::engine::{Effect, Engine};
use crate::topology::{CopyId, InSyncSet, MonotonicTime, PrimaryState, ShardId};

/// Maximum time an in-sync replica can keep a client waiting before it is dropped from the set, in
/// milliseconds. Capped at half the node timeout.
const SYNC_TIMEOUT_MS_MAX: u64 = 1_000;

/// Timeout for an in-sync replica to reconnect after the primary restarts, in milliseconds. Only the
/// replica's log can reveal a restore from an old copy, so this must exceed the replica's reconnect delay.
const RECONNECT_MS_MAX: u64 = 4_000;

/// A disk counts as hung once a client has waited for it this long, or for the node timeout if that is
/// longer. In milliseconds.
const DISK_TIMEOUT_MS_MIN: u64 = 3_000;

impl Engine {
    /// True if this node's disk has stopped completing writes without reporting an error.
    pub(super) fn is_disk_hung(&self) -> bool {
        self.failover.log.behind_ms > self.settings.node_timeout_ms.max(DISK_TIMEOUT_MS_MIN)
    }

    /// True if the in-sync set is stable and includes a replica that keeps up.
    fn has_healthy_successor(&self) -> bool {
        self.topology.primary_state.as_ref().is_some_and(|state| {
            state.pending.is_none()
                && state.committed.copies.iter().any(|copy| self.healthy_replica(*copy).is_some())
        })
    }

    /// True if this node is an active primary, meaning that it has not stepped down and still has the log it
    /// was elected with.
    pub(crate) fn is_active_primary(&self) -> bool {
        let failover = &self.failover;
        failover.opened
            && self.topology.me().primary.is_none()
            && self
                .topology
                .primary_state
                .as_ref()
                .is_some_and(|state| !state.resigned && state.store == failover.log.store)
    }

    /// Determines whether this node is still the primary after a restart. A primary that has lost its log
    /// steps down if it has replicas, so that a replica can be elected. Otherwise, the replicas would erase
    /// their data by syncing from this node.
    pub(crate) fn check_primary_state(&mut self) {
        if self.topology.me().primary.is_some() {
            return;
        }
        let (me, store) = (self.topology.my_id(), self.failover.log.store);
        #[cfg(feature = "sim")]
        if let Some(state) = &mut self.topology.primary_state
            && state.store != store
            && rustidocs_runtime::sim::trigger_bug("empty-primary-wipes")
        {
            state.store = store;
            return;
        }
        let shard = self.my_shard();
        let is_alone = !self.topology.peers().any(|peer| peer.shard == shard);
        match &self.topology.primary_state {
            None => {
                self.topology.primary_state =
                    Some(PrimaryState::new(self.topology.me().term, me, store, BTreeSet::new()))
            }
            Some(state) if state.store == store => return,
            Some(state) if is_alone && state.required_replicas(me).is_empty() => {
                let mut next = PrimaryState::new(state.term, me, store, BTreeSet::new());
                // No other node can be elected based on the old in-sync sets, so replace them with a new
                // version.
                let last = state.pending.as_ref().unwrap_or(&state.committed);
                next.committed.version = last.version + 1;
                self.topology.primary_state = Some(next);
            }
            Some(_) => {
                tracing::warn!(
                    "the log does not match the one this primary had when it was elected; requests are not \
                     served until a more up-to-date replica is elected or you run CLUSTER FAILOVER TAKEOVER"
                );
                return;
            }
        }
        self.mark_changed();
    }

    /// Proposes an in-sync set, resends it until all nodes have recorded it, and tells the driver which
    /// replicas to wait for.
    pub(super) fn maintain_in_sync_set(&mut self, now: MonotonicTime) {
        if !self.is_active_primary() {
            self.failover.joining.clear();
            self.failover.absent.clear();
            self.failover.shrink_wanted_since = None;
            self.set_required_replicas(None);
            return;
        }
        if self.failover.log.failed
            && self.topology.primary_state.as_ref().is_some_and(|state| state.electable_count() > 1)
        {
            tracing::warn!("disk failure; waiting for a replica to take over");
            return self.resign(now);
        }
        // If the replicas' disks are just as slow, a failover would only add to the delay.
        if self.is_disk_hung() && self.has_healthy_successor() {
            tracing::warn!("the disk is not responding; waiting for a replica to take over");
            return self.resign(now);
        }
        if self.is_rejected_by_voters() && self.lease_expiry().is_some_and(|until| until <= now) {
            tracing::warn!("lost the majority for this term; a new election is required");
            return self.resign(now);
        }
        let waited_for = match &self.failover.waited_for {
            Some(copies) => copies.clone(),
            // Nothing was saved, so the replicas that were already joining have not missed anything.
            None if self.has_too_few_copies() => self.failover.joining.clone(),
            None => BTreeSet::new(),
        };
        self.admit_replicas();
        self.update_required_replicas();
        self.propose_in_sync_set(&waited_for, now);
        self.send_in_sync_set();
    }

    fn min_in_sync_copies(&self) -> usize {
        #[cfg(feature = "sim")]
        if rustidocs_runtime::sim::is_bug_injected("minimum-of-one-copy") {
            return 1;
        }
        self.settings.min_in_sync_copies
    }

    fn sync_timeout_ms(&self) -> u64 {
        (self.settings.node_timeout_ms / 2).min(SYNC_TIMEOUT_MS_MAX)
    }

    /// Starts requiring acknowledgments from streaming replicas, so that they receive all saved writes and
    /// stay in sync.
    fn admit_replicas(&mut self) {
        let Some(state) = &self.topology.primary_state else { return };
        let follows =
            |copy: &CopyId| !state.committed.copies.contains(copy) && self.healthy_replica(*copy).is_some();
        let joining = self.failover.log.followers.iter().map(|follower| follower.copy).filter(follows);
        let room = IN_SYNC_COPIES_MAX.saturating_sub(state.committed.copies.len());
        self.failover.joining = joining.take(room).collect();
    }

    /// Returns the given node's connection, if the node is a replica of this shard that is streaming and not
    /// lagging.
    fn healthy_replica(&self, copy: CopyId) -> Option<&ConnectedReplica> {
        let member = self.topology.member(copy.node)?;
        let follower = self.failover.log.followers.iter().find(|follower| follower.copy == copy)?;
        let keeps_up = member.shard == self.my_shard() && member.is_reachable() && follower.follows;
        (keeps_up && follower.behind_ms <= self.sync_timeout_ms()).then_some(follower)
    }

    /// True if a replica should stay in the committed in-sync set. Brief disconnections are tolerated.
    fn should_stay_in_set(&mut self, copy: CopyId, now: MonotonicTime) -> bool {
        if let Some(replica) = self.healthy_replica(copy) {
            // Reconnecting is not enough, or a replica that fails on every link would never time out.
            let has_caught_up = replica.level;
            #[cfg(feature = "sim")]
            let has_caught_up =
                has_caught_up || rustidocs_runtime::sim::is_bug_injected("failed-replica-blocks-saving");
            if has_caught_up {
                self.failover.absent.remove(&copy);
            }
            return true;
        }
        let linked =
            self.failover.log.followers.iter().any(|follower| follower.copy == copy && follower.follows);
        let reachable = self.topology.member(copy.node).is_some_and(|member| member.is_reachable());
        let since = *self.failover.absent.entry(copy).or_insert(now);
        let is_after_restart = self.failover.first_tick == Some(since);
        let timeout = if is_after_restart { RECONNECT_MS_MAX } else { self.sync_timeout_ms() };
        !linked && reachable && now.since(since) < timeout
    }

    /// True if the in-sync set has yet to reach its minimum size, as in a new shard or after a takeover.
    fn has_too_few_copies(&self) -> bool {
        let Some(state) = &self.topology.primary_state else { return false };
        let copies = state.committed.copies.len().max(state.inherited.len());
        copies.max(1) < self.min_in_sync_copies()
    }

    fn update_required_replicas(&mut self) {
        if self.has_too_few_copies() {
            return self.set_required_replicas(None);
        }
        let Some(state) = &self.topology.primary_state else { return };
        let mut waited_for = state.required_replicas(self.topology.my_id());
        waited_for.extend(&self.failover.joining);
        self.set_required_replicas(Some(waited_for));
    }

    pub(super) fn set_required_replicas(&mut self, copies: Option<BTreeSet<CopyId>>) {
        if self.failover.waited_for != copies {
            self.failover.waited_for.clone_from(&copies);
            self.push_effect(Effect::WaitFor(copies));
        }
    }

    /// Proposes an in-sync set consisting of this primary, committed members that are not lagging, and
    /// replicas that caught up while their acknowledgments were required.
    ///
    /// `waited_for` lists the replicas whose acknowledgments were required when the log status was read.
    /// Other replicas do not qualify, because they may have missed a write saved since then.
    fn propose_in_sync_set(&mut self, waited_for: &BTreeSet<CopyId>, now: MonotonicTime) {
        let (Some(state), Some(me)) = (self.topology.primary_state.clone(), self.my_copy_id()) else {
            return;
        };
        if state.pending.is_some() {
            return;
        }
        let mut copies = BTreeSet::from([me]);
        let others = state.committed.copies.iter().copied().filter(|copy| copy.node != me.node);
        copies.extend(others.filter(|copy| self.should_stay_in_set(*copy, now)));
        let removes_replica = copies.len() < state.committed.copies.len();
        let keeps_absent_replica = copies.iter().any(|copy| self.failover.absent.contains_key(copy));

        let coming = self.failover.joining.iter().copied().chain(state.inherited.iter().copied());
        let level = |copy: &CopyId| {
            waited_for.contains(copy) && self.healthy_replica(*copy).is_some_and(|follower| follower.level)
        };
        let level: Vec<CopyId> = coming.filter(level).collect();
        copies.extend(level.into_iter().take(IN_SYNC_COPIES_MAX.saturating_sub(copies.len())));

        // The missing replicas stay in the set. That stops saving, and lets them take over when they return.
        if copies.len() < self.min_in_sync_copies() {
            self.failover.shrink_wanted_since = None;
            return;
        }
        if removes_replica && !self.confirm_contact_with_voters(now) {
            return;
        }
        if !keeps_absent_replica {
            self.failover.shrink_wanted_since = None;
        }
        if copies == state.committed.copies && state.inherited.is_empty() {
            return;
        }
        let set = InSyncSet { term: state.term, version: state.committed.version + 1, copies };
        tracing::info!(term = %set.term, version = set.version, copies = set.copies.len(), "proposing an in-sync set");
        self.failover.recorded_by.clear();
        if let Some(state) = &mut self.topology.primary_state {
            state.pending = Some(set);
        }
        self.mark_changed();
        self.update_required_replicas();
        self.commit_pending();
    }

    /// Returns true once a quorum of voters has replied since this primary first wanted to remove a replica.
    ///
    /// A primary that can send but not receive would otherwise remove its healthy replica. The voters would
    /// record that, and the shard would have neither a working primary nor a replica that can be elected.
    fn confirm_contact_with_voters(&mut self, now: MonotonicTime) -> bool {
        if self.failover.shrink_wanted_since.is_none() {
            // The next tick sends a heartbeat to every voter.
            self.failover.lease_asked = MonotonicTime::default();
        }
        let since = *self.failover.shrink_wanted_since.get_or_insert(now);
        let has_replied = |voter: &&NodeId| {
            self.topology.member(**voter).and_then(|it| it.contact.last_received).is_some_and(|at| at > since)
        };
        let is_confirmed =
            self.voters().iter().filter(has_replied).count() >= self.topology.voter_count() / 2;
        self.failover.shrink_wanted_since.take_if(|_| is_confirmed).is_some()
    }

    /// Sends the latest in-sync set to the voters and replicas that have not recorded it. Voters use the set
    /// in elections, and replicas need it to become candidates. A pending set is also resent to nodes that
    /// have already recorded it, because their replies may report newer terms, which determine the voters
    /// that can form a quorum.
    fn send_in_sync_set(&mut self) {
        let Some(state) = &self.topology.primary_state else { return };
        let (newest, settles) =
            (state.pending.as_ref().unwrap_or(&state.committed).clone(), state.pending.is_some());
        if newest.version == 0 {
            return;
        }
        let (shard, me) = (self.my_shard(), self.topology.my_id());
        let hears = self.peers_where(|peer| {
            (peer.is_voter() && peer.shard != shard) || (peer.shard == shard && peer.primary == Some(me))
        });
        for peer in hears {
            let has_recorded = self
                .failover
                .recorded_by
                .get(&peer)
                .is_some_and(|recorded| recorded.version >= newest.version);
            if !has_recorded || settles {
                self.send_to(peer, Message::InSync(shard, newest.clone()));
            }
        }
    }

    /// Handles a node's acknowledgment that it recorded a set.
    pub(crate) fn handle_in_sync_ack(&mut self, sender: NodeId, shard: ShardId, recorded: InSyncAck) {
        let is_mine = shard == self.my_shard();
        let Some(state) =
            self.topology.primary_state.as_ref().filter(|state| is_mine && state.term == recorded.term)
        else {
            return;
        };
        if recorded.version > state.pending.as_ref().unwrap_or(&state.committed).version {
            return self.distrust_restored_log();
        }
        self.failover.recorded_by.insert(sender, recorded);
        self.commit_pending();
    }

    /// Commits the pending set once a majority, counting this primary, has recorded it.
    fn commit_pending(&mut self) {
        let needed = self.topology.voter_count() / 2;
        let Some(pending) = self.topology.primary_state.as_ref().and_then(|state| state.pending.as_ref())
        else {
            return;
        };
        let recorded_by = &self.failover.recorded_by;
        let voters = self.voters();
        let recorded = voters.iter().filter_map(|voter| Some((*voter, recorded_by.get(voter)?)));
        let recorded = recorded.filter(|(_, recorded)| recorded.version >= pending.version);
        if self.compatible_voters(recorded.map(|(voter, recorded)| (voter, &recorded.terms))).len() < needed {
            return;
        }
        let Some(state) = &mut self.topology.primary_state else { return };
        if let Some(set) = state.pending.take() {
            state.committed = set;
        }
        state.inherited.clear();
        // If the primary restarts before this is on disk, it just waits for more replicas than necessary.
        self.mark_gossip_change();
        self.update_required_replicas();
    }
}
