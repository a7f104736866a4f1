//! Handles the slot claims carried by heartbeats and resolves config epoch collisions.

use shared::epoch::Epoch;
use shared::node_id::NodeId;
use shared::slot_set::SlotSet;

use super::engine::Engine;
use super::event::LinkId;
use super::message::{Claim, Heartbeat, Message};
use super::receive::Packet;

impl Engine {
    /// Handles a member's slot claims. A claim is accepted if the member's epoch is high enough. If a claim
    /// is stale, replies with the current owner.
    pub(super) fn handle_claims(&mut self, packet: Packet, heartbeat: &Heartbeat) {
        if let Some(member) = self.topology.member(packet.sender)
            && self.is_superseded(member)
        {
            // Another node has since been elected primary of the sender's shard, so the sender owns no slots,
            // regardless of its config epoch.
            let newer = self.topology.primary_of(member.shard).map(|primary| primary.id);
            if let Some(newer) = newer.filter(|newer| *newer != packet.sender) {
                self.correct_stale_claim(packet, newer);
            }
            return;
        }
        // This may be a delayed message that predates the member's latest epoch.
        if self
            .topology
            .member(packet.sender)
            .is_none_or(|member| heartbeat.config_epoch < member.config_epoch)
        {
            return;
        }
        let outcome = self.topology.claim(packet.sender, heartbeat.config_epoch, &heartbeat.slots);
        self.handle_dropped_claims(packet.sender, &heartbeat.slots);
        if outcome.changed {
            self.mark_gossip_change();
        }
        self.handle_slots_lost(heartbeat.config_epoch, outcome.lost);
        if let Some(owner) = outcome.overruled_by {
            self.correct_stale_claim(packet, owner);
        }
        self.resolve_epoch_collision(packet.sender, heartbeat);
    }

    /// Handles an update stating that a node owns slots in a higher epoch than the one recorded locally, or
    /// that the sender owns them in the same epoch.
    pub(super) fn handle_claim_update(&mut self, sender: NodeId, claim: &Claim) {
        if claim.node == self.topology.my_id() || self.is_rival_without_term(claim) {
            return;
        }
        let Some(member) = self.topology.member_mut(claim.node) else { return };
        let is_known = member.config_epoch == claim.config_epoch;
        if !member.has_joined()
            || member.config_epoch > claim.config_epoch
            || is_known && sender != claim.node
        {
            return;
        }
        member.config_epoch = claim.config_epoch;
        (member.shard, member.term, member.primary) = (claim.shard, member.term.max(claim.term), None);
        self.mark_gossip_change();
        self.handle_new_primary(claim.node, claim.shard, claim.term);
        if self.topology.member(claim.node).is_none_or(|member| self.is_superseded(member)) {
            return;
        }
        let outcome = self.topology.claim(claim.node, claim.config_epoch, &claim.slots);
        if !is_known {
            self.handle_dropped_claims(claim.node, &claim.slots);
        }
        self.handle_slots_lost(claim.config_epoch, outcome.lost);
    }

    /// True if a claim names a new primary for this node's own shard, but not its term. A sender that has
    /// just restarted does not know the terms of its peers. Within a shard, slots only move with an election,
    /// so accepting the claim would leave this node, or the primary that it follows, without any.
    fn is_rival_without_term(&self, claim: &Claim) -> bool {
        let me = self.topology.me();
        claim.shard == me.shard && me.primary != Some(claim.node) && claim.term == Epoch::default()
    }

    /// Handles the loss of slots to another node in the given epoch. For a released slot, that epoch may be
    /// lower than our own. In that case the loss must be persisted, or this node would reclaim the slot after
    /// a restart.
    fn handle_slots_lost(&mut self, epoch: Epoch, lost: SlotSet) {
        if !lost.is_empty() && epoch <= self.topology.me().config_epoch {
            self.mark_changed();
        }
        self.notify_slots_lost(lost);
    }

    /// Handles slots that a member no longer claims. A replica ignores claims dropped by its own primary,
    /// because it receives its shard's transfers in order through the log. If the replica is elected in the
    /// meantime, it must not assume that another shard already owns the slots.
    fn handle_dropped_claims(&mut self, id: NodeId, claimed: &SlotSet) {
        if self.topology.me().primary != Some(id) {
            self.topology.update_claimed_slots(id, claimed);
        }
    }

    /// Notifies a node that its claim is stale by sending it the current owner of the slots.
    fn correct_stale_claim(&mut self, packet: Packet, owner: NodeId) {
        let Some(owner) = self.topology.member(owner) else { return };
        let claim = Claim::for_member(&self.topology, owner);
        let link = self.topology.member(packet.sender).and_then(|m| m.contact.open_link());
        self.send(link.map_or(packet.link, LinkId::Out), Message::Update(claim));
    }

    /// Resolves a config epoch collision between two primaries. The one with the smaller ID takes a new epoch
    /// (Redis Cluster specification, "configEpoch conflicts resolution algorithm").
    fn resolve_epoch_collision(&mut self, sender: NodeId, heartbeat: &Heartbeat) {
        let me = self.topology.me();
        if me.primary.is_some()
            || self.is_superseded(me)
            || heartbeat.config_epoch != me.config_epoch
            || sender <= me.id
        {
            return;
        }
        let epoch = self.assign_new_epoch();
        tracing::info!(%sender, %epoch, "config epoch collision: switched to a new epoch");
    }
}
