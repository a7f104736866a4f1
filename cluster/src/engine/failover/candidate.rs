//! The candidate role: a replica requests votes, and becomes primary once it has a majority.

use std::collections::{BTreeMap, BTreeSet};

use rustidocs_runtime::rng::Rng;
use shared::epoch::Epoch;
use shared::limits::EPOCH_MAX;
use shared::node_id::NodeId;

use super::shard_votes;
use crate::engine::message::{Message, Vote, VoteRequest};
use crate::engine::{Effect, Engine};
use crate::topology::{CopyId, Health, InSyncSet, Member, MonotonicTime, PrimaryState, ShardTerms};

/// A candidate delays its election by 1/N of the node timeout for each replica with a longer log or better
/// priority.
const HEAD_STARTS: u64 = 5;
/// The maximum election jitter is 1/N of the node timeout. Jitter keeps equally ranked replicas from starting
/// elections simultaneously.
const JITTERS: u64 = 10;
/// Election timeout, as a multiple of the node timeout. When it elapses, the candidate abandons the election
/// and retries.
const VOTE_TIMEOUTS: u64 = 2;

/// Vote request retry interval in milliseconds.
const ASK_AGAIN_MS: u64 = 50;

/// The state of a candidate.
#[derive(Debug)]
pub(super) struct Candidacy {
    epoch: Epoch,
    since: MonotonicTime,
    asked: MonotonicTime,
    /// The votes received so far, by voter.
    votes: BTreeMap<NodeId, Vote>,
}

/// True for a reachable replica that reports being able and willing to become primary.
fn can_take_over(member: &Member) -> bool {
    member.primary.is_some() && member.is_reachable() && member.serving && member.priority > 0
}

impl Engine {
    /// Returns the member whose slots this node would take over, or `None` if no election is needed. An
    /// election is needed when the primary has failed or reports that it is not serving.
    fn member_to_replace(&self, now: MonotonicTime) -> Option<&Member> {
        let me = self.topology.me();
        let timeout = self.settings.node_timeout_ms;
        let Some(primary) = self.topology.my_primary() else {
            // If this node stepped down and its successor did not take over, it must win an election to
            // become primary again.
            let resigned = self.topology.primary_state.as_ref().is_some_and(|state| state.resigned);
            let waited = now.since(self.failover.resigned_at) > VOTE_TIMEOUTS * timeout;
            // If this node was restored from an old copy, the writes that it lacks may have been saved.
            let mut ahead = self.failover.replicas_ahead.iter().filter_map(|id| self.topology.member(*id));
            let has_better = ahead.any(can_take_over);
            return (me.primary.is_none() && resigned && waited && !has_better).then_some(me);
        };
        let failed = matches!(primary.health, Health::Failed { .. });
        let idle = primary.idle_since.is_some_and(|since| now.since(since) > timeout);
        let is_manual = self.failover.manual.as_ref().is_some_and(|manual| manual.may_start_election());
        let willing = self.settings.replica_priority > 0 && !self.settings.replica_no_failover;
        let vacant = !primary.slots().is_empty() && (is_manual || (willing && (failed || idle)));
        vacant.then_some(primary)
    }

    /// True if local state indicates that this node has all saved writes. Voters would reject it otherwise.
    pub(super) fn is_electable(&self) -> bool {
        self.log_obstacle().is_none()
    }

    /// The reason this replica could not replace its primary automatically, if there is one.
    pub fn election_obstacle(&self) -> Option<&'static str> {
        if let Some(why) = self.own_obstacle() {
            Some(why)
        } else if !self.is_majority_reachable() {
            Some("too few primaries of other shards are reachable to form a majority")
        } else {
            None
        }
    }

    /// True if this replica could be elected, provided that a majority is reachable.
    pub fn is_eligible_replica(&self) -> bool {
        self.own_obstacle().is_none()
    }

    /// The reason this node's log or settings rule out its election, if there is one.
    fn own_obstacle(&self) -> Option<&'static str> {
        if let Some(why) = self.log_obstacle() {
            Some(why)
        } else if self.settings.replica_priority == 0 {
            Some("replica-priority is 0")
        } else if self.settings.replica_no_failover {
            Some("cluster-replica-no-failover is enabled")
        } else {
            None
        }
    }

    /// Logs why this replica cannot replace a primary that is down, whenever the reason changes.
    pub(super) fn report_election_obstacle(&mut self, now: MonotonicTime) {
        let is_idle = |since| now.since(since) > self.settings.node_timeout_ms;
        let is_down = |primary: &&Member| !primary.is_reachable() || primary.idle_since.is_some_and(is_idle);
        let obstacle = self.topology.my_primary().filter(is_down).and_then(|_| self.election_obstacle());
        if std::mem::replace(&mut self.failover.reported_obstacle, obstacle) != obstacle
            && let Some(why) = obstacle
        {
            tracing::warn!("the primary is unavailable, but this replica cannot be elected: {why}");
        }
    }

    /// The reason this node's log rules out its election, if there is one.
    fn log_obstacle(&self) -> Option<&'static str> {
        let recorded = self.topology.shard(self.my_shard()).and_then(|shard| shard.recorded.as_ref());
        let held = |copy: CopyId| {
            recorded.is_some_and(|recorded| recorded.copies.contains(&copy))
                || self
                    .topology
                    .primary_state
                    .as_ref()
                    .is_some_and(|state| state.committed.copies.contains(&copy))
        };
        if !self.failover.opened {
            Some("the log is still loading")
        } else if self.failover.log.failed {
            Some("the log cannot be written")
        } else if self.is_disk_hung() {
            Some("the disk is not responding")
        } else if !self.failover.log.whole {
            Some("the log is damaged or a full sync has not finished")
        } else if !self.my_copy_id().is_some_and(held) {
            Some("this node is not in the in-sync set and may be missing saved writes")
        } else {
            None
        }
    }

    /// Starts an election when due, retries vote requests, and gives up on timeout.
    pub(crate) fn update_candidacy(&mut self, now: MonotonicTime, rng: &mut Rng) {
        // If both are cut off, the primary resumes serving when the partition heals.
        if let Some(id) = self.topology.me().primary.filter(|_| self.state.is_isolated())
            && let Some(primary) = self.topology.member_mut(id)
        {
            primary.idle_since = primary.idle_since.map(|_| now);
        }
        let before = self.candidate_epoch();
        self.start_or_end_candidacy(now, rng);
        if before > self.candidate_epoch() {
            // Nodes that voted for us will not grant the primary a lease until they are notified that we
            // withdrew.
            self.send_heartbeat_to_voters(now, rng);
        }
    }

    /// The epoch of this node's current election, or 0 if it is not a candidate.
    pub(crate) fn candidate_epoch(&self) -> Epoch {
        self.failover.candidacy.as_ref().map(|candidacy| candidacy.epoch).unwrap_or_default()
    }

    fn start_or_end_candidacy(&mut self, now: MonotonicTime, rng: &mut Rng) {
        let is_vacant = self.member_to_replace(now).is_some();
        if !is_vacant || !self.is_electable() || self.needs_vote_of_restored_primary() {
            self.failover.candidate_at = None;
            self.failover.candidacy = None;
            if is_vacant {
                self.query_in_sync_set(now);
            }
            return;
        }
        let timeout = VOTE_TIMEOUTS * self.settings.node_timeout_ms;
        if self.failover.candidacy.as_ref().is_some_and(|candidacy| now.since(candidacy.since) > timeout) {
            tracing::warn!("election timed out; retrying with a new epoch");
            self.failover.candidacy = None;
            // Candidates from two shards can block each other: a node that voted for both cannot form a
            // quorum with either shard's primary.
            self.failover.candidate_at = Some(now.after(rng.below(self.settings.node_timeout_ms)));
        }
        if self.should_yield(now) {
            tracing::info!("withdrawing so that another shard can finish its election first");
            let pause = self.settings.node_timeout_ms + rng.below(self.settings.node_timeout_ms / 2 + 1);
            (self.failover.candidacy, self.failover.candidate_at) = (None, Some(now.after(pause)));
        }
        if let Some(candidacy) = &mut self.failover.candidacy {
            if now.since(candidacy.asked) >= ASK_AGAIN_MS {
                candidacy.asked = now;
                self.send_vote_requests();
            }
            return;
        }
        let is_manual = self.failover.manual.as_ref().is_some_and(|manual| manual.may_start_election());
        let candidate_at = self
            .failover
            .candidate_at
            .unwrap_or_else(|| if is_manual { now } else { self.election_start_time(now, rng) });
        self.failover.candidate_at = Some(candidate_at);
        if now >= candidate_at {
            self.become_candidate(now);
        }
    }

    /// True if this election is stuck and may be blocking another shard's, which needs the vote of this
    /// shard's primary. Random pauses are not enough, because all of a shard's candidates must pause at the
    /// same time. If both primaries can vote, the shard with the lower id goes first.
    fn should_yield(&self, now: MonotonicTime) -> bool {
        let is_stuck = |it: &&Candidacy| now.since(it.since) > self.settings.node_timeout_ms / 2;
        let Some(candidacy) = self.failover.candidacy.as_ref().filter(is_stuck) else { return false };
        let mut others = candidacy.votes.values().flat_map(|vote| &vote.others);
        self.topology.my_primary().is_none_or(Member::is_reachable)
            && others.any(|(id, shard)| {
                self.topology.primary_of(*id).is_some_and(|primary| {
                    shard.votes.values().any(|epoch| *epoch > primary.term)
                        && (*id < self.my_shard() || !primary.is_reachable())
                })
            })
    }

    /// Returns when this node should start an election. Replicas with longer logs start first, with ties
    /// going to the lower priority number.
    fn election_start_time(&self, now: MonotonicTime, rng: &mut Rng) -> MonotonicTime {
        let me = self.topology.me();
        let recorded = self.topology.shard(me.shard).and_then(|shard| shard.recorded.as_ref());
        let electable = |member: &&Member| {
            member.shard == me.shard
                && can_take_over(member)
                && recorded.is_some_and(|recorded| recorded.copies.iter().any(|copy| copy.node == member.id))
        };
        let mine = (u64::MAX - self.failover.log.offset, self.settings.replica_priority, me.id);
        let ahead = |member: &&Member| (u64::MAX - member.offset, member.priority, member.id) < mine;
        let rank = self.topology.peers().filter(electable).filter(ahead).count() as u64;
        let timeout = self.settings.node_timeout_ms;
        let jitter = if rank == 0 { 0 } else { rng.below(timeout / JITTERS + 1) };
        now.after(rank * timeout / HEAD_STARTS + jitter)
    }

    fn become_candidate(&mut self, now: MonotonicTime) {
        let epoch = Epoch(self.topology.highest_epoch().next().0.min(EPOCH_MAX));
        self.topology.current_epoch = epoch;
        self.mark_changed();
        tracing::info!(%epoch, "starting an election");
        self.failover.candidacy = Some(Candidacy { epoch, since: now, asked: now, votes: BTreeMap::new() });
        self.send_vote_requests();
        self.count_votes(now);
    }

    fn send_vote_requests(&mut self) {
        let Some(candidacy) = &self.failover.candidacy else { return };
        self.request_votes(candidacy.epoch);
    }

    /// Queries the voters for the in-sync set when the shard needs a primary but this node has no record of
    /// being in sync. Voters may have a newer set, which they send back when rejecting a request with an old
    /// epoch.
    fn query_in_sync_set(&mut self, now: MonotonicTime) {
        if now.since(self.failover.asked_in_sync) >= self.settings.node_timeout_ms {
            self.failover.asked_in_sync = now;
            self.request_votes(Epoch::default());
        }
    }

    fn request_votes(&mut self, epoch: Epoch) {
        let (Some(store), me) = (self.failover.log.store, self.topology.me()) else { return };
        let primary = self.topology.my_primary().unwrap_or(me);
        let manual = self.failover.manual.as_ref();
        let request = VoteRequest {
            epoch,
            shard: me.shard,
            store,
            slots: self.topology.claimed_by(primary),
            config_epoch: primary.config_epoch,
            in_sync: self.latest_in_sync_set().cloned(),
            manual: manual.is_some(),
            resigned: manual.and_then(|manual| manual.resigned_term()).or(self.resigned_term()),
        };
        for voter in self.voters() {
            self.send_to(voter, Message::VoteRequest(Box::new(request.clone())));
        }
        // The voters that recorded the latest set may be lost, and their replacements would then accept a
        // replica that does not know it has left the set.
        if let Some(set) = request.in_sync.filter(|_| self.topology.me().primary.is_some()) {
            for replica in self.peers_where(|peer| peer.shard == request.shard && peer.primary.is_some()) {
                self.send_to(replica, Message::InSync(request.shard, set.clone()));
            }
        }
    }

    /// The latest in-sync set known to this node. A primary that has stepped down uses the set from its own
    /// state, because a newly elected voter may not have that set yet and must not be sent an older one.
    pub(super) fn latest_in_sync_set(&self) -> Option<&InSyncSet> {
        let recorded = self.topology.shard(self.my_shard()).and_then(|shard| shard.recorded.as_ref());
        let state = self.topology.primary_state.as_ref().filter(|state| !state.uses_inherited_set());
        let own = state.map(|state| state.pending.as_ref().unwrap_or(&state.committed));
        own.into_iter().chain(recorded).max_by_key(|set| (set.term, set.version))
    }

    /// The term in which this node was primary, if it has resigned.
    fn resigned_term(&self) -> Option<Epoch> {
        self.topology.primary_state.as_ref().filter(|state| state.resigned).map(|state| state.term)
    }

    /// Handles a vote for this node.
    pub(crate) fn handle_vote(&mut self, sender: NodeId, vote: Vote, now: MonotonicTime, rng: &mut Rng) {
        if vote.shard != self.my_shard() || !self.voters().contains(&sender) {
            return;
        }
        let Some(candidacy) = &mut self.failover.candidacy else { return };
        if candidacy.epoch == vote.epoch {
            candidacy.votes.insert(sender, vote);
            if self.count_votes(now) {
                self.send_heartbeat_to_all(now, rng);
            }
        }
    }

    /// Counts the votes, and promotes this node to primary if it has a majority.
    fn count_votes(&mut self, now: MonotonicTime) -> bool {
        let (needed, voters) = (self.topology.majority(), self.voters());
        let Some(Candidacy { epoch, votes, .. }) = &self.failover.candidacy else { return false };
        // Ignore votes from nodes that are no longer voters. Their successors may also vote, and are not
        // bound by leases that the former voters granted.
        let votes_of_voters = votes.iter().filter(|(voter, _)| voters.contains(voter));
        let terms =
            |vote: &Vote| shard_votes::max_shard_terms(vote.others.iter().map(|(id, shard)| (*id, shard)));
        let known: Vec<(NodeId, ShardTerms)> =
            votes_of_voters.map(|(voter, vote)| (*voter, terms(vote))).collect();
        if self.compatible_voters(known.iter().map(|(voter, terms)| (*voter, terms))).len() < needed {
            return false;
        }
        let (epoch, votes) = (*epoch, votes.clone());
        let voted = votes.values().flat_map(|vote| vote.recorded.copies.iter().copied()).collect();
        tracing::warn!(%epoch, "election won; taking over");
        self.inherit_shard_vote(&votes);
        self.become_primary(epoch, voted, now);
        true
    }

    /// Becomes primary for a term, keeping the current log and taking over the old primary's slots.
    pub(super) fn become_primary(&mut self, epoch: Epoch, voted: BTreeSet<CopyId>, now: MonotonicTime) {
        let (id, store, shard) = (self.topology.my_id(), self.failover.log.store, self.my_shard());
        let slots = self.topology.my_primary().map(|primary| self.topology.confirmed_slots(primary));
        self.topology.primary_state = Some(PrimaryState::new(epoch, id, store, voted));
        self.topology.log_term = Some(epoch);
        self.topology.current_epoch = self.topology.current_epoch.max(epoch);
        let me = self.topology.me_mut();
        (me.primary, me.term, me.config_epoch) = (None, epoch, epoch);
        slots.iter().flat_map(|slots| slots.iter()).for_each(|slot| self.topology.assign(slot, id));
        let mut moves = std::mem::take(&mut self.topology.primary_moves);
        moves.migrating.retain(|slot, _| self.topology.me().slots().contains(*slot));
        moves.let_go.retain(|slot| moves.migrating.contains_key(slot));
        self.topology.moves.migrating.append(&mut moves.migrating);
        self.topology.moves.let_go.append(&mut moves.let_go);
        self.topology.shard_mut(shard).observe_term(epoch);
        self.failover.old_promises_until = now.after(self.settings.node_timeout_ms);
        self.end_candidacy();
        self.drop_lease();
        self.failover.owns_log = slots.is_none();
        self.failover.recorded_by.clear();
        self.failover.absent.clear();
        self.failover.replicas_ahead.clear();
        self.mark_changed();
        if slots.is_some() {
            self.push_effect(Effect::Promote);
        }
    }

    pub(super) fn end_candidacy(&mut self) {
        self.failover.candidacy = None;
        self.failover.candidate_at = None;
        self.failover.manual = None;
        if self.failover.handing.take().is_some() {
            self.push_effect(Effect::Pause(false));
        }
    }
}
