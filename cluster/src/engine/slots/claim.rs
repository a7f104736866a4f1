//! The fault-tolerant protocol for claiming a slot that was imported key by key. Part of the gossip engine's
//! pure state machine.
//!
//! 1. The new owner is assigned the slot ([`Engine::claim_imported`]) and records its intent to claim it. All
//!    electable nodes in its shard persist this record before the next step.
//! 2. The new owner sends the old owner a [`Message::ClaimRequest`], retrying until it receives a reply. Some
//!    keys may still be in transit or left on the old owner.
//! 3. The old owner releases the slot ([`Engine::release_slot`]) once the slot is empty, and replies
//!    ([`Message::ClaimAnswer`]) once all electable nodes in its shard have persisted the release. The
//!    migration is now irreversible: that shard's primary accepts the claim in any epoch and rejects all
//!    other changes to the slot.
//! 4. The new owner claims the slot ([`Engine::complete_transfer`]). Until the old owner receives the claim,
//!    it keeps redirecting clients.
//!
//! If the old owner still has keys in the slot, it declines, and the migration continues. An administrator
//! can override these rules by removing slots from all nodes (`CLUSTER DELSLOTS`, `FLUSHSLOTS`, `FORGET`,
//! `RESET`).

use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use crate::engine::admin::ClusterAdminError;
use crate::engine::message::{Claim, ClaimRequest, Message};
use crate::engine::{Effect, Engine};
use crate::keyspace::SlotKeys;
use crate::topology::{ShardId, Transfer, TransferId, TransferRole};

/// Number of ticks to wait for a claim on a slot that has keys in transit.
const LEAVING_TICKS: u8 = 4;

impl Engine {
    /// True if `to` is this node, and it must ask another shard to release the slot.
    pub fn is_import_target(&self, slot: Slot, to: NodeId) -> bool {
        to == self.topology.my_id() && self.import_source(slot).is_some()
    }

    /// The node that this node is importing a slot from.
    ///
    /// A failover or restart can lose the importing state after the old owner has released the slot. Taking
    /// the slot without asking would not last if that owner's epoch is higher, because its next heartbeat
    /// would take the slot back. In that case the owner is treated as the source.
    fn import_source(&self, slot: Slot) -> Option<NodeId> {
        let me = self.topology.me();
        let prevailing_owner = self.topology.owner(slot).filter(|owner| {
            owner.shard != me.shard
                && owner.config_epoch > me.config_epoch
                && owner.is_reachable()
                && !self.topology.is_claim_withdrawn(slot)
        });
        self.topology.moves.importing.get(&slot).copied().or(prevailing_owner.map(|owner| owner.id))
    }

    /// Records that this node will claim a slot that it imported.
    ///
    /// # Errors
    /// Fails if the slot is already claimed or is not being imported, there are too many claims, or this node
    /// is not a primary.
    pub fn claim_imported(&mut self, id: TransferId, slot: Slot) -> Result<(), ClusterAdminError> {
        self.ensure_primary()?;
        self.ensure_not_in_transfer(slot)?;
        self.check_transfer_limit()?;
        let from = self.import_source(slot).and_then(|from| self.topology.member(from));
        let shard = from.map(|from| from.shard).ok_or(ClusterAdminError::NotImporting(slot.number()))?;
        // The claim must have a higher epoch than other nodes' claims. This epoch must also reach the next
        // node to claim a slot, so that it picks a higher one.
        self.bump_epoch();
        let (epoch, slots) = (self.topology.me().config_epoch, [slot].into_iter().collect());
        self.topology.transfers.insert(id, Transfer { side: TransferRole::Claiming, shard, epoch, slots });
        self.transfers.driven.insert(id);
        self.mark_claim_pending();
        Ok(())
    }

    /// Rejects a claim on a slot that its owner has not released.
    pub(super) fn check_can_claim(&self, id: TransferId) -> Result<(), ClusterAdminError> {
        match self.claim_request_target(id) {
            Some((_, slot)) if !self.transfers.allowed.contains(&id) => {
                Err(ClusterAdminError::NotLetGo(slot.number()))
            }
            _ => Ok(()),
        }
    }

    /// Sends a claim request to the primary of the old owner's shard, unless it has already confirmed that
    /// the slot was released.
    pub fn send_claim_request(&mut self, id: TransferId) {
        if let Some((shard, slot)) = self.claim_request_target(id)
            && !self.transfers.allowed.contains(&id)
            && let Some(primary) = self.topology.primary_of(shard).map(|primary| primary.id)
        {
            self.send_to(primary, Message::ClaimRequest(ClaimRequest { id, slot }));
        }
    }

    /// Returns the shard to send a claim request to. Its approval is required even if all its nodes are down,
    /// because a node may recover with its data intact. Returns `None` if an administrator has locally
    /// unassigned the slot from that shard or removed all of the shard's nodes.
    fn claim_request_target(&self, id: TransferId) -> Option<(ShardId, Slot)> {
        let transfer =
            self.topology.transfers.get(&id).filter(|transfer| transfer.side == TransferRole::Claiming)?;
        let slot = transfer.slots.iter().next()?;
        let mine = self.topology.me().shard;
        let is_mine = self.topology.owner(slot).is_some_and(|owner| owner.shard == mine);
        let is_known = self.topology.peers().any(|peer| peer.shard == transfer.shard);
        (transfer.shard != mine && is_known && !is_mine).then_some((transfer.shard, slot))
    }

    /// Handles the old owner's reply to a claim request.
    pub(crate) fn handle_claim_reply(&mut self, sender: NodeId, id: TransferId, may: bool) {
        let asked = self.claim_request_target(id).and_then(|(shard, _)| self.topology.primary_of(shard));
        if asked.is_none_or(|asked| asked.id != sender) {
            return;
        }
        if may {
            self.transfers.allowed.insert(id);
        } else {
            self.cancel_claim(id);
        }
        self.push_effect(Effect::ClaimAnswered);
    }

    /// True if a claim is awaiting the old owner's reply.
    pub fn is_awaiting_claim_reply(&self, id: TransferId) -> bool {
        self.check_can_claim(id).is_err()
    }

    /// The pending claim on a slot.
    pub(crate) fn pending_claim(&self, slot: Slot) -> Option<TransferId> {
        let claims = self.topology.transfers.iter();
        let mut claims = claims.filter(|(_, transfer)| transfer.side == TransferRole::Claiming);
        claims.find(|(_, transfer)| transfer.slots.contains(slot)).map(|(id, _)| *id)
    }

    /// True if a claim is still pending.
    pub fn is_claiming(&self, id: TransferId) -> bool {
        self.topology.transfers.get(&id).is_some_and(|transfer| transfer.side == TransferRole::Claiming)
    }

    /// True if this node or its migration target is about to claim a manually migrated slot.
    pub fn is_awaiting_claims(&self) -> bool {
        let moves = &self.topology.moves;
        let leaves = |slot: &Slot| moves.migrating.contains_key(slot);
        !moves.let_go.is_empty()
            || self.transfers.leaving.keys().any(leaves)
            || self.topology.pending_claims().next().is_some()
    }

    /// Cancels a claim, returning the slot to the importing state. Does nothing once the old owner has
    /// released it, since the migration is then irreversible.
    pub fn cancel_claim(&mut self, id: TransferId) {
        self.transfers.driven.remove(&id);
        // A replica records only what its primary sends.
        if self.ensure_primary().is_ok() && self.is_claiming(id) && !self.transfers.allowed.contains(&id) {
            self.topology.transfers.remove(&id);
            self.mark_changed();
        }
    }

    /// Handles a claim request from a node in another shard.
    pub(crate) fn handle_claim_request(&mut self, sender: NodeId, request: ClaimRequest) {
        if !self.may_serve() {
            return;
        }
        match self.topology.owner(request.slot) {
            Some(owner)
                if owner.id == self.topology.my_id() && self.is_migrating_to(request.slot, sender) =>
            {
                self.push_effect(Effect::AskedToClaim(sender, request));
            }
            // All the slot's keys are here, and clients are writing to them.
            Some(owner) if owner.id == self.topology.my_id() => {
                self.send_to(sender, Message::ClaimAnswer(request.id, false));
            }
            // The other shard already owns the slot.
            Some(owner) if self.topology.member(sender).is_some_and(|member| member.shard == owner.shard) => {
                self.send_to(sender, Message::ClaimAnswer(request.id, true));
            }
            // Refer the sender to this owner.
            Some(owner) => {
                let claim = Claim::for_member(&self.topology, owner);
                self.send_to(sender, Message::Update(claim));
            }
            None => {}
        }
    }

    /// True if one of our slots is migrating to `to` or another node in its shard.
    pub(crate) fn is_migrating_to(&self, slot: Slot, to: NodeId) -> bool {
        let shard = |id: NodeId| self.topology.member(id).map(|member| member.shard);
        let target = self.topology.moves.migrating.get(&slot).and_then(|target| shard(*target));
        target.is_some_and(|target| target != self.topology.me().shard && shard(to) == Some(target))
    }

    /// Releases a slot that is migrating to `to`. Deferred until any keys in transit have arrived.
    ///
    /// # Errors
    /// Fails if the slot still has keys on this node or is not migrating to the given node.
    pub fn release_slot(&mut self, slot: Slot, to: NodeId, keys: SlotKeys) -> Result<(), ClusterAdminError> {
        self.ensure_primary()?;
        if !self.is_migrating_to(slot, to) {
            return Err(ClusterAdminError::NotMigrating(slot.number()));
        }
        self.transfers.leaving.remove(&slot);
        match keys {
            SlotKeys::None => {
                if self.topology.moves.let_go.insert(slot) {
                    self.mark_release_pending();
                }
                Ok(())
            }
            // The peer retries, and receives a reply once the keys have arrived.
            SlotKeys::InTransit => {
                self.transfers.leaving.insert(slot, 0);
                Ok(())
            }
            SlotKeys::Present => {
                // Keys that had been removed reappeared after a crash. No claim request has been granted yet.
                if self.topology.moves.let_go.remove(&slot) {
                    self.mark_changed();
                }
                Err(ClusterAdminError::HoldsKeys(slot.number()))
            }
        }
    }

    /// Replies to a claim request. `may` is true if the slot was released and all electable nodes in this
    /// shard have recorded the release.
    pub fn send_claim_reply(&mut self, to: NodeId, request: ClaimRequest, may: bool) {
        let has_let_go =
            || self.is_migrating_to(request.slot, to) && self.topology.moves.let_go.contains(&request.slot);
        if self.may_serve() && (!may || has_let_go()) {
            self.send_to(to, Message::ClaimAnswer(request.id, may));
        }
    }

    /// Advances the timeout of each slot awaiting a claim request by one tick. The request normally arrives
    /// quickly or not at all.
    pub(crate) fn expire_outgoing_slots(&mut self) {
        self.transfers.leaving.retain(|_, ticks| {
            *ticks += 1;
            *ticks < LEAVING_TICKS
        });
    }

    /// Cancels claims on these slots, even if the old owner has agreed. Used when an administrator removes
    /// them from all nodes.
    pub(crate) fn drop_claims(&mut self, slots: &SlotSet) {
        let transfers = &mut self.topology.transfers;
        transfers.retain(|_, transfer| {
            transfer.side != TransferRole::Claiming || !transfer.slots.iter().any(|slot| slots.contains(slot))
        });
        let (allowed, driven) = (&mut self.transfers.allowed, &mut self.transfers.driven);
        allowed.retain(|id| transfers.contains_key(id));
        driven.retain(|id| transfers.contains_key(id));
    }

    /// Returns an error if the slot has been released for another node to claim.
    pub(crate) fn ensure_not_released(&self, slot: Slot) -> Result<(), ClusterAdminError> {
        let moves = &self.topology.moves;
        match moves.migrating.get(&slot).filter(|_| moves.let_go.contains(&slot)) {
            Some(to) => {
                // After a failover, only the target's successor can finish the move.
                let primary = self.topology.member(*to).and_then(|to| self.topology.primary_of(to.shard));
                Err(ClusterAdminError::LetGo(slot.number(), primary.map_or(*to, |primary| primary.id)))
            }
            None => Ok(()),
        }
    }
}
