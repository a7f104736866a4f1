//! The voter role, which is performed by the primaries of other shards. Voters record in-sync sets and cast
//! votes, and persist both before replying.

use std::collections::BTreeMap;

use shared::node_id::NodeId;

use crate::engine::Engine;
use crate::engine::message::{InSyncAck, Message, Vote, VoteRequest};
use crate::topology::{CopyId, Health, InSyncSet, MonotonicTime, Shard, ShardId};

impl Engine {
    /// Records a primary's in-sync set. Ignores sets that predate this node's last vote for the shard or the
    /// election of a newer primary, because the set reported with a vote must remain accurate.
    pub(crate) fn handle_in_sync_set(&mut self, sender: NodeId, shard: ShardId, set: &InSyncSet) {
        self.record_in_sync_set(shard, set);
        if self.topology.is_restored {
            return;
        }
        let answer = self.topology.shard(shard).and_then(|shard| shard.recorded.as_ref());
        if let Some(recorded) =
            answer.filter(|recorded| recorded.term == set.term && recorded.version >= set.version)
        {
            let recorded =
                InSyncAck { term: recorded.term, version: recorded.version, terms: self.max_shard_terms() };
            self.send_to(sender, Message::Recorded(shard, recorded));
        }
    }

    pub(super) fn record_in_sync_set(&mut self, id: ShardId, set: &InSyncSet) {
        if !self.topology.members().any(|member| member.shard == id)
            || set.term > self.topology.highest_epoch()
        {
            return;
        }
        let shard = self.topology.shard_mut(id);
        if set.term < shard.min_term()
            || shard.recorded.as_ref().is_some_and(|recorded| !set.is_newer_than(recorded))
        {
            return;
        }
        shard.observe_term(set.term);
        shard.recorded = Some(set.clone());
        self.mark_changed();
    }

    /// Handles a vote request. As in Redis, denied requests get no reply.
    pub(crate) fn handle_vote_request(
        &mut self,
        candidate: NodeId,
        request: &VoteRequest,
        now: MonotonicTime,
    ) {
        if request.epoch > self.topology.current_epoch {
            self.topology.current_epoch = request.epoch;
            self.mark_gossip_change();
        }
        if let Some(set) = &request.in_sync {
            self.record_in_sync_set(request.shard, set);
        }
        if !self.has_voted(candidate, request) {
            if let Err(why) = self.may_vote(candidate, request, now) {
                tracing::info!(%candidate, epoch = %request.epoch, why, "vote denied");
                self.update_stale_candidate(candidate, request);
                return;
            }
            self.topology.shard_mut(request.shard).votes.insert(candidate, request.epoch);
            self.topology.last_vote_epoch = request.epoch;
            self.failover.voted = Some((candidate, request.epoch));
            self.failover.promises.remove(&request.shard);
            self.mark_changed();
            tracing::info!(%candidate, epoch = %request.epoch, "voted");
        }
        // The candidate is in the set, so the set exists.
        let recorded = self.topology.shard(request.shard).and_then(|shard| shard.recorded.clone());
        let Some(recorded) = recorded else { return };
        let others = self.shard_records_except(request.shard);
        let vote = Vote { epoch: request.epoch, shard: request.shard, recorded, others };
        self.send_to(candidate, Message::Vote(vote));
    }

    /// True if this node already voted for the candidate in the requested epoch and the candidate has not
    /// withdrawn. The vote is then resent with up-to-date shard records, which may allow previously
    /// incompatible votes to form a quorum.
    fn has_voted(&self, candidate: NodeId, request: &VoteRequest) -> bool {
        let votes = self.topology.shard(request.shard).map(|shard| &shard.votes);
        self.failover.voted == Some((candidate, request.epoch))
            && votes.is_some_and(|votes| votes.get(&candidate) == Some(&request.epoch))
    }

    /// Returns this primary's records for all shards except `shard`. The record for its own shard contains
    /// the state that it sent to the voters.
    fn shard_records_except(&self, shard: ShardId) -> BTreeMap<ShardId, Shard> {
        let others = self.topology.shards().filter(|(id, _)| *id != shard);
        let mut others: BTreeMap<ShardId, Shard> = others.map(|(id, kept)| (id, kept.clone())).collect();
        if let Some(own) = self.latest_in_sync_set().filter(|set| set.version > 0) {
            others.entry(self.my_shard()).or_default().recorded = Some(own.clone());
        }
        others
    }

    /// Sends the latest in-sync set to a candidate that does not have it, in case the original message from
    /// its primary was lost.
    fn update_stale_candidate(&mut self, candidate: NodeId, request: &VoteRequest) {
        let recorded = self.topology.shard(request.shard).and_then(|shard| shard.recorded.clone());
        let is_new =
            |recorded: &InSyncSet| request.in_sync.as_ref().is_none_or(|known| recorded.is_newer_than(known));
        if let Some(recorded) = recorded.filter(is_new) {
            self.send_to(candidate, Message::InSync(request.shard, recorded));
        }
    }

    fn may_vote(
        &mut self,
        candidate: NodeId,
        request: &VoteRequest,
        now: MonotonicTime,
    ) -> Result<(), &'static str> {
        let member = self.topology.member(candidate).filter(|member| member.has_joined());
        let member = member.ok_or("the candidate is unknown")?;
        if !self.topology.me().is_voter() {
            return Err("this node owns no slots");
        }
        if self.topology.is_restored {
            return Err("this node was restored from a copy, and may have forgotten votes and in-sync sets");
        }
        // Otherwise a shard could vote twice: through its old primary and its new one.
        if request.shard == self.my_shard() || member.shard != request.shard {
            return Err("the candidate is in this node's shard, or not in the shard it claims");
        }
        if member.contact.has_stale_role {
            return Err("the candidate was restored from an old copy of its directory");
        }
        if now < self.failover.votes_from {
            return Err("this node just started and may have an outstanding promise");
        }
        if request.epoch <= self.topology.last_vote_epoch || request.epoch < self.topology.current_epoch {
            return Err("the epoch is stale");
        }
        let shard = self.topology.shard(request.shard).cloned().unwrap_or_default();
        if request.epoch <= shard.min_term() {
            return Err("there is a newer primary");
        }
        if now < self.failover.old_promises_until
            && request.resigned.is_none_or(|term| term < shard.min_term())
        {
            return Err("this node was just elected and its predecessor may have an outstanding promise");
        }
        let copy = CopyId { node: candidate, store: request.store };
        if !shard.recorded.as_ref().is_some_and(|recorded| recorded.copies.contains(&copy)) {
            return Err("the candidate is not in sync");
        }
        let primary = self.topology.primary_of(request.shard).filter(|primary| primary.id != candidate);
        let gone =
            primary.is_none_or(|primary| matches!(primary.health, Health::Failed { .. }) || !primary.serving);
        if !gone && !request.manual {
            return Err("the candidate's primary has not failed");
        }
        let newer_owner = |slot| {
            let owner = self.topology.owner(slot);
            owner.is_some_and(|owner| {
                owner.shard != request.shard && owner.config_epoch > request.config_epoch
            })
        };
        if request.slots.iter().any(newer_owner) {
            return Err("a slot has a newer owner");
        }
        if self.has_conflicting_lease(request.shard, candidate, request.resigned, now) {
            if request.manual {
                self.suspend_lease_grants(request.shard, now);
            }
            return Err("this node has an outstanding promise to another node");
        }
        Ok(())
    }
}
