//! Per-shard votes, and the rules for which voters can form a quorum. Each shard's primary acts as its voter:
//! it records other shards' in-sync sets, grants leases to their primaries, and casts votes. A newly elected
//! primary takes over this role, along with the shard records of the nodes that elected it. The old primary
//! may keep running for a while before it detects the change.
//!
//! A primary therefore never relies on a voter that it has voted to replace. Likewise, two voters never count
//! toward the same quorum if one has voted to replace the other, since the replacement might have no record
//! of that quorum's decision. A vote for a losing candidate is discarded once the candidate withdraws. This
//! is modeled in `sim/model/src/shard_votes`.

use std::collections::BTreeMap;

use shared::node_id::NodeId;

use crate::engine::Engine;
use crate::engine::message::{Heartbeat, Vote};
use crate::topology::{Member, Shard, ShardId, ShardTerms};

/// Returns the highest possible term of each shard. Shards in which no candidate has received a vote are
/// omitted.
pub(super) fn max_shard_terms<'s>(shards: impl Iterator<Item = (ShardId, &'s Shard)>) -> ShardTerms {
    let terms = shards.map(|(id, shard)| (id, shard.min_term()));
    terms.filter(|(_, term)| *term > Default::default()).collect()
}

impl Engine {
    /// The highest term that each shard could be in, according to this node's records.
    pub(crate) fn max_shard_terms(&self) -> ShardTerms {
        max_shard_terms(self.topology.shards())
    }

    /// Returns the voters whose replies can count toward the same quorum. Each reply includes the terms
    /// recorded by its sender.
    pub(super) fn compatible_voters<'t>(
        &self,
        answers: impl Iterator<Item = (NodeId, &'t ShardTerms)>,
    ) -> Vec<NodeId> {
        let mut counted: Vec<(&Member, &ShardTerms)> = Vec::new();
        let is_over = |terms: &ShardTerms, voter: &Member| {
            terms.get(&voter.shard).is_some_and(|term| *term > voter.term)
        };
        for (voter, terms) in answers {
            let Some(voter) = self.topology.member(voter) else { continue };
            let mine = self.topology.shard(voter.shard).map(Shard::min_term).unwrap_or_default();
            let agrees =
                |(other, known): &(&Member, &ShardTerms)| !is_over(known, voter) && !is_over(terms, other);
            if mine <= voter.term && counted.iter().all(agrees) {
                counted.push((voter, terms));
            }
        }
        counted.into_iter().map(|(voter, _)| voter.id).collect()
    }

    /// Handles a member's report of its shard's latest term and its current election epoch, if any. Votes
    /// cast for that member in earlier elections are obsolete and are discarded.
    pub(crate) fn handle_candidacy_report(&mut self, sender: NodeId, heartbeat: &Heartbeat) {
        if heartbeat.term > heartbeat.current_epoch {
            return;
        }
        let is_known = self.topology.shard(heartbeat.shard).is_some();
        if !is_known && heartbeat.term == Default::default() {
            return;
        }
        let shard = self.topology.shard_mut(heartbeat.shard);
        let mut is_new = shard.observe_term(heartbeat.term);
        if let Some(&epoch) = shard.votes.get(&sender)
            && epoch <= heartbeat.current_epoch
            && epoch != heartbeat.candidate_epoch
        {
            shard.votes.remove(&sender);
            is_new = true;
        }
        if is_new {
            self.mark_gossip_change();
        }
    }

    /// Takes over as this shard's voter, merging in the shard records attached to the votes that elected this
    /// node.
    pub(super) fn inherit_shard_vote(&mut self, votes: &BTreeMap<NodeId, Vote>) {
        for (id, theirs) in votes.values().flat_map(|vote| &vote.others) {
            if self.topology.members().any(|member| member.shard == *id) {
                self.topology.shard_mut(*id).merge(theirs);
            }
        }
    }
}
