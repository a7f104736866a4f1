//! Shard votes, and which voters can be counted together. A shard's vote is held by its primary, which
//! records other shards' in-sync sets, promises not to vote against their primaries, and votes. A copy
//! elected to replace it inherits the vote, along with everything its voters knew. The old primary may keep
//! running for a while, unaware of this.
//!
//! A primary therefore never relies on a voter it has since voted against. Nor does any node count two voters
//! together if one has voted against the other, since the vote's new holder might not know what they agreed
//! on. An unsuccessful vote is discarded once its candidate concedes. This is modeled in
//! `sim/model/src/shard_votes`.

use std::collections::BTreeMap;

use shared::node_id::NodeId;

use crate::engine::Engine;
use crate::engine::message::{Heartbeat, Vote};
use crate::topology::{Member, Shard, ShardId, Terms};

/// Each shard's highest possible term, omitting shards where no candidate received a vote.
pub(super) fn terms<'s>(shards: impl Iterator<Item = (ShardId, &'s Shard)>) -> Terms {
    let terms = shards.map(|(id, shard)| (id, shard.min_term()));
    terms.filter(|(_, term)| *term > Default::default()).collect()
}

impl Engine {
    /// Each shard's highest possible term, as far as this node knows.
    pub(crate) fn terms(&self) -> Terms {
        terms(self.topology.shards())
    }

    /// The voters whose replies can be counted together. Each reply carries the terms its voter knew.
    pub(super) fn compatible_voters<'t>(
        &self,
        answers: impl Iterator<Item = (NodeId, &'t Terms)>,
    ) -> Vec<NodeId> {
        let mut counted: Vec<(&Member, &Terms)> = Vec::new();
        let is_over =
            |terms: &Terms, voter: &Member| terms.get(&voter.shard).is_some_and(|term| *term > voter.term);
        for (voter, terms) in answers {
            let Some(voter) = self.topology.member(voter) else { continue };
            let mine = self.topology.shard(voter.shard).map(Shard::min_term).unwrap_or_default();
            let agrees =
                |(other, known): &(&Member, &Terms)| !is_over(known, voter) && !is_over(terms, other);
            if mine <= voter.term && counted.iter().all(agrees) {
                counted.push((voter, terms));
            }
        }
        counted.into_iter().map(|(voter, _)| voter.id).collect()
    }

    /// Handles a member's report of its shard's latest term and its own candidate epoch, if any. Older votes
    /// for it can no longer win an election, and are discarded.
    pub(crate) fn handle_candidacy_report(&mut self, sender: NodeId, heartbeat: &Heartbeat) {
        if heartbeat.term > heartbeat.current_epoch {
            return;
        }
        let is_known = self.topology.shard(heartbeat.shard).is_some();
        if !is_known && heartbeat.term == Default::default() {
            return;
        }
        let shard = self.topology.shard_mut(heartbeat.shard);
        let mut is_news = shard.observe_term(heartbeat.term);
        if let Some(&epoch) = shard.votes.get(&sender)
            && epoch <= heartbeat.current_epoch
            && epoch != heartbeat.candidate_epoch
        {
            shard.votes.remove(&sender);
            is_news = true;
        }
        if is_news {
            self.mark_gossip_change();
        }
    }

    /// Inherits the shard's vote, along with everything its voters knew.
    pub(super) fn inherit_shard_vote(&mut self, votes: &BTreeMap<NodeId, Vote>) {
        for (id, theirs) in votes.values().flat_map(|vote| &vote.others) {
            if self.topology.members().any(|member| member.shard == *id) {
                self.topology.shard_mut(*id).merge(theirs);
            }
        }
    }
}
