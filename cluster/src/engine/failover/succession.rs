//! Succession: when a new primary is elected, the old primary and the other replicas start replicating from
//! it.

use shared::epoch::Epoch;
use shared::node_id::NodeId;

use crate::engine::{Effect, Engine};
use crate::topology::{Member, ShardId, SlotMoves};

impl Engine {
    /// The term of a shard's latest known primary.
    pub(crate) fn newest_term(&self, shard: ShardId) -> Epoch {
        let kept = self.topology.shard(shard).map(|shard| shard.term).unwrap_or_default();
        kept.max(self.topology.primary_of(shard).map(|primary| primary.term).unwrap_or_default())
    }

    /// Handles a member's announcement that it was elected in the given term. Records the term for the
    /// member's shard, and starts replicating from the member if this node is in the same shard.
    pub(crate) fn handle_new_primary(&mut self, sender: NodeId, shard: ShardId, term: Epoch) {
        if term < self.newest_term(shard) {
            return;
        }
        if term > Epoch::default() && self.topology.shard_mut(shard).observe_term(term) {
            self.mark_gossip_change();
        }
        let me = self.topology.me();
        if shard != me.shard || me.primary == Some(sender) {
            return;
        }
        // While this node was down, its primary may have moved to another shard and been elected there.
        let term_here =
            |primary: &Member| if primary.shard == shard { primary.term } else { Epoch::default() };
        let known = match me.primary {
            None => Some(me.term),
            Some(primary) => self.topology.member(primary).map(term_here),
        };
        if known.is_none_or(|known| term > known) {
            tracing::warn!(
                primary = %sender, %term,
                "another node in this shard was elected; becoming its replica"
            );
            self.follow(sender);
        }
    }

    /// Joins the new shard of this node's primary, which `CLUSTER RESET` has taken out of the old one. The
    /// reset may even have preceded `CLUSTER REPLICATE`. A replica stays if it may be needed in the old
    /// shard.
    pub(crate) fn follow_reset_primary(&mut self, sender: NodeId, shard: ShardId) {
        let me = self.topology.me();
        if me.primary != Some(sender) || me.shard == shard {
            return;
        }
        let owns_our_slots =
            |member: &Member| member.is_voter() && (member.shard == me.shard || member.id == sender);
        let has_never_synced = self.topology.log_term.is_none() && self.own_in_sync_set().is_none();
        if has_never_synced || !self.topology.members().any(owns_our_slots) {
            tracing::info!(primary = %sender, "the primary was reset; joining its new shard");
            self.follow(sender);
        }
    }

    /// Becomes a replica, or switches primaries. Writes that exist only on this node are dropped; they were
    /// never reported as saved.
    fn follow(&mut self, primary: NodeId) {
        let owned = self.topology.me().slots().clone();
        for slot in owned.iter() {
            self.topology.unassign(slot);
        }
        self.notify_slots_lost(owned);
        // The new primary will send its slot migrations later. Keep ours so that they can be resumed if this
        // node is elected before then.
        self.topology.primary_moves = self.topology.moves.only_migrating();
        self.topology.moves = SlotMoves::default();
        self.become_replica(primary);
        self.push_effect(Effect::Follow);
    }

    /// Records that this node now follows a primary.
    pub(crate) fn become_replica(&mut self, primary: NodeId) {
        let shard = self.topology.member(primary).map(|member| member.shard);
        let state = self.topology.primary_state.take();
        self.clear_transfers(shard.is_some_and(|shard| shard != self.my_shard()));
        if shard.is_some_and(|shard| shard != self.my_shard()) {
            // This node's log does not belong to the new shard.
            self.topology.log_term = None;
            self.topology.in_sync_at_ms = None;
        } else if let Some(state) = state {
            // A former primary counts as in sync. Keeping its in-sync set lets it run for election until it
            // receives a newer set.
            let shard = self.my_shard();
            let recorded = &mut self.topology.shard_mut(shard).recorded;
            if recorded.as_ref().is_none_or(|recorded| state.committed.is_newer_than(recorded)) {
                *recorded = Some(state.committed);
            }
        }
        let me = self.topology.me_mut();
        me.primary = Some(primary);
        me.term = Epoch::default();
        me.shard = shard.unwrap_or(me.shard);
        // The shard's new primary is now the voter and already has a record of these votes.
        self.topology.clear_votes(None);
        self.end_candidacy();
        self.drop_lease();
        self.failover.owns_log = false;
        self.set_required_replicas(None);
        self.mark_changed();
    }

    /// True if this member's shard has a newer primary.
    pub(crate) fn is_superseded(&self, member: &Member) -> bool {
        member.term < self.newest_term(member.shard)
    }
}
