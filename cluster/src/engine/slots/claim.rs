//! Claims: the new owner of a slot that came key by key claims it, whatever fails meanwhile. Pure, and part
//! of the state of the gossip engine.
//!
//! 1. The new owner gets the order to own the slot ([`Engine::claim_imported`]), and records that it will
//!    claim it. All electable copies of its shard have that on disk before the next step.
//! 2. It asks the old owner ([`Message::ClaimRequest`]), and repeats the question until it gets an answer.
//!    Some keys may still be on their way, or have stayed on the old owner.
//! 3. The old owner lets go of the slot ([`Engine::let_go`]) when it has no keys of it. It answers when all
//!    electable copies of its shard have that on disk ([`Message::ClaimAnswer`]). Now the move can only go
//!    forward: the primary of that shard accepts the claim in any epoch, and refuses all other changes of the
//!    slot.
//! 4. The new owner claims the slot ([`Engine::complete`]). Until the old owner hears the claim, it sends
//!    clients after the keys.
//!
//! If the old owner has keys of the slot, it says no, and the slot goes on moving as before. These rules do
//! not bind an administrator who takes slots from all nodes (`CLUSTER DELSLOTS`, `FLUSHSLOTS`, `FORGET`,
//! `RESET`).

use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use crate::engine::admin::Refused;
use crate::engine::message::{Claim, ClaimRequest, Message};
use crate::engine::{Effect, Engine};
use crate::keyspace::SlotKeys;
use crate::topology::{ShardId, Side, Transfer, TransferId};

/// Number of ticks for which a slot with keys on their way counts as one that will be claimed soon.
const LEAVING_TICKS: u8 = 4;

impl Engine {
    /// True if `to` is this node, and it is importing the slot.
    pub fn imports(&self, slot: Slot, to: NodeId) -> bool {
        to == self.topology.my_id() && self.topology.moves.importing.contains_key(&slot)
    }

    /// Records that this node will claim a slot that it imported.
    ///
    /// # Errors
    /// The slot is claimed already or is not importing, there are too many claims, or this node is not a
    /// primary.
    pub fn claim_imported(&mut self, id: TransferId, slot: Slot) -> Result<(), Refused> {
        self.must_be_primary()?;
        self.not_given(slot)?;
        self.room_for_one()?;
        let from = self.topology.moves.importing.get(&slot).and_then(|from| self.topology.member(*from));
        let shard = from.map(|from| from.shard).ok_or(Refused::NotImporting(slot.number()))?;
        // The claim must be newer than those of other nodes. The next node that takes a slot must know this
        // epoch, so that it takes a higher one.
        self.bump_epoch();
        let (epoch, slots) = (self.topology.me().config_epoch, [slot].into_iter().collect());
        self.topology.transfers.insert(id, Transfer { side: Side::Claiming, shard, epoch, slots });
        self.transfers.driven.insert(id);
        self.claimed_soon();
        Ok(())
    }

    /// Refuses a claim of a slot that its owner has not let go of.
    pub(super) fn may_claim(&self, id: TransferId) -> Result<(), Refused> {
        match self.to_be_asked(id) {
            Some((_, slot)) if !self.transfers.allowed.contains(&id) => Err(Refused::NotLetGo(slot.number())),
            _ => Ok(()),
        }
    }

    /// Asks the primary of the old owner's shard whether it has let go of the slot, unless it has already
    /// said so.
    pub fn ask_to_claim(&mut self, id: TransferId) {
        if let Some((shard, slot)) = self.to_be_asked(id)
            && !self.transfers.allowed.contains(&id)
            && let Some(primary) = self.topology.primary_of(shard).map(|primary| primary.id)
        {
            self.send_to(primary, Message::ClaimRequest(ClaimRequest { id, slot }));
        }
    }

    /// The shard to ask about a slot that will be claimed. It is asked even if none of its nodes answers,
    /// because one may come back with its data. `None` if an administrator has taken the slot from that shard
    /// here, or has forgotten all its nodes.
    fn to_be_asked(&self, id: TransferId) -> Option<(ShardId, Slot)> {
        let transfer = self.topology.transfers.get(&id).filter(|transfer| transfer.side == Side::Claiming)?;
        let slot = transfer.slots.iter().next()?;
        let mine = self.topology.me().shard;
        let is_mine = self.topology.owner(slot).is_some_and(|owner| owner.shard == mine);
        let is_known = self.topology.peers().any(|peer| peer.shard == transfer.shard);
        (transfer.shard != mine && is_known && !is_mine).then_some((transfer.shard, slot))
    }

    /// Handles the answer of an old owner to a claim.
    pub(crate) fn told_whether_to_claim(&mut self, sender: NodeId, id: TransferId, may: bool) {
        let asked = self.to_be_asked(id).and_then(|(shard, _)| self.topology.primary_of(shard));
        if asked.is_none_or(|asked| asked.id != sender) {
            return;
        }
        if may {
            self.transfers.allowed.insert(id);
        } else {
            self.claim_not(id);
        }
        self.effect(Effect::ClaimAnswered);
    }

    /// True if a claim waits for the old owner's answer.
    pub fn awaits_answer(&self, id: TransferId) -> bool {
        self.may_claim(id).is_err()
    }

    /// The planned claim of a slot.
    pub(crate) fn claim_of(&self, slot: Slot) -> Option<TransferId> {
        let claims = self.topology.transfers.iter();
        let mut claims = claims.filter(|(_, transfer)| transfer.side == Side::Claiming);
        claims.find(|(_, transfer)| transfer.slots.contains(slot)).map(|(id, _)| *id)
    }

    /// True if a claim is still planned.
    pub fn is_claiming(&self, id: TransferId) -> bool {
        self.topology.transfers.get(&id).is_some_and(|transfer| transfer.side == Side::Claiming)
    }

    /// True if a slot that was moved by hand will be claimed soon, by this node or by the one that it went
    /// to.
    pub fn awaits_claims(&self) -> bool {
        let moves = &self.topology.moves;
        let leaves = |slot: &Slot| moves.migrating.contains_key(slot);
        !moves.let_go.is_empty()
            || self.transfers.leaving.keys().any(leaves)
            || self.topology.claiming().next().is_some()
    }

    /// Cancels a claim, so that the slot is importing as before. Does nothing if the old owner has let go of
    /// the slot, because the move can then only go forward.
    pub fn claim_not(&mut self, id: TransferId) {
        self.transfers.driven.remove(&id);
        // A replica records only what its primary tells it.
        if self.must_be_primary().is_ok() && self.is_claiming(id) && !self.transfers.allowed.contains(&id) {
            self.topology.transfers.remove(&id);
            self.changed();
        }
    }

    /// Handles the question of a node of another shard that wants to claim a slot.
    pub(crate) fn asked_to_claim(&mut self, sender: NodeId, request: ClaimRequest) {
        if !self.may_serve() {
            return;
        }
        match self.topology.owner(request.slot) {
            Some(owner) if owner.id == self.topology.my_id() && self.migrates_to(request.slot, sender) => {
                self.effect(Effect::AskedToClaim(sender, request));
            }
            // All keys of the slot are here, and clients write to them.
            Some(owner) if owner.id == self.topology.my_id() => {
                self.send_to(sender, Message::ClaimAnswer(request.id, false));
            }
            // The other shard owns the slot already.
            Some(owner) if self.topology.member(sender).is_some_and(|member| member.shard == owner.shard) => {
                self.send_to(sender, Message::ClaimAnswer(request.id, true));
            }
            // This is the node to ask.
            Some(owner) => {
                let claim = Claim::of(&self.topology, owner);
                self.send_to(sender, Message::Update(claim));
            }
            None => {}
        }
    }

    /// True if a slot of this node is migrating to this node, or to another one of its shard.
    pub(crate) fn migrates_to(&self, slot: Slot, to: NodeId) -> bool {
        let shard = |id: NodeId| self.topology.member(id).map(|member| member.shard);
        let target = self.topology.moves.migrating.get(&slot).and_then(|target| shard(*target));
        target.is_some_and(|target| target != self.topology.me().shard && shard(to) == Some(target))
    }

    /// Lets go of a slot that is migrating to this node. If keys are still on their way, this happens when
    /// they have arrived.
    ///
    /// # Errors
    /// The slot has keys here, or is not migrating to that node.
    pub fn let_go(&mut self, slot: Slot, to: NodeId, keys: SlotKeys) -> Result<(), Refused> {
        self.must_be_primary()?;
        if !self.migrates_to(slot, to) {
            return Err(Refused::NotMigrating(slot.number()));
        }
        self.transfers.leaving.remove(&slot);
        match keys {
            SlotKeys::None => {
                if self.topology.moves.let_go.insert(slot) {
                    self.let_go_soon();
                }
                Ok(())
            }
            // The other node asks again, and gets its answer when the keys have arrived.
            SlotKeys::InTransit => {
                self.transfers.leaving.insert(slot, 0);
                Ok(())
            }
            SlotKeys::Present => {
                // A crash has brought back keys that were removed. No node got the answer yes.
                if self.topology.moves.let_go.remove(&slot) {
                    self.changed();
                }
                Err(Refused::HoldsKeys(slot.number()))
            }
        }
    }

    /// Answers a node that wants to claim a slot. `may` is true if the slot was let go, and all electable
    /// copies of this shard know that.
    pub fn answer_claim(&mut self, to: NodeId, request: ClaimRequest, may: bool) {
        let has_let_go =
            || self.migrates_to(request.slot, to) && self.topology.moves.let_go.contains(&request.slot);
        if self.may_serve() && (!may || has_let_go()) {
            self.send_to(to, Message::ClaimAnswer(request.id, may));
        }
    }

    /// Counts a tick. A node that should claim a slot asks soon or never.
    pub(crate) fn forget_leaving(&mut self) {
        self.transfers.leaving.retain(|_, ticks| {
            *ticks += 1;
            *ticks < LEAVING_TICKS
        });
    }

    /// Cancels the claims of these slots, even if the old owner has agreed. An administrator takes the slots
    /// from all nodes.
    pub(crate) fn drop_claims(&mut self, slots: &SlotSet) {
        let transfers = &mut self.topology.transfers;
        transfers.retain(|_, transfer| {
            transfer.side != Side::Claiming || !transfer.slots.iter().any(|slot| slots.contains(slot))
        });
        let (allowed, driven) = (&mut self.transfers.allowed, &mut self.transfers.driven);
        allowed.retain(|id| transfers.contains_key(id));
        driven.retain(|id| transfers.contains_key(id));
    }

    /// Refuses other changes of a slot that another node is about to claim.
    pub(crate) fn not_let_go(&self, slot: Slot) -> Result<(), Refused> {
        let moves = &self.topology.moves;
        match moves.migrating.get(&slot).filter(|_| moves.let_go.contains(&slot)) {
            Some(to) => {
                // After a failover, only the target's successor can finish the move.
                let primary = self.topology.member(*to).and_then(|to| self.topology.primary_of(to.shard));
                Err(Refused::LetGo(slot.number(), primary.map_or(*to, |primary| primary.id)))
            }
            None => Ok(()),
        }
    }
}
