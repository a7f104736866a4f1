//! Transfers: two shards agree on the owner of slots that move as a stream, whatever fails meanwhile. Pure,
//! and part of the state of the gossip engine.
//!
//! 1. The source gives ([`Engine::give`]). From now on, it neither serves nor claims the slots, in a new
//!    config epoch. All electable copies of its shard have that on disk before the target hears of it.
//! 2. The target takes ([`Engine::take`]). Before it serves the slots, all electable copies of its shard have
//!    two things on disk: this fact, and all data of the slots.
//! 3. The target completes ([`Engine::complete`]). It serves and claims the slots. The source hears the claim
//!    and deletes the keys.
//!
//! After step 1, only the target's shard knows the owner of the slots. If the source hears nothing, it asks
//! ([`Message::TransferQuery`]). The target's primary answers with the claim of the owner. Or it answers that
//! it never took the slots and never will ([`Message::TransferRefused`]). Then the source takes them back in
//! a new epoch. Between steps 2 and 3 there is no answer: the transfer can only go forward, if necessary with
//! a new primary.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use shared::epoch::Epoch;
use shared::limits::{EPOCH_MAX, TRANSFERS_MAX, TRANSFERS_REFUSED_MAX, TRANSFERS_TAKEN_MAX};
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use crate::engine::admin::Refused;
use crate::engine::message::{Claim, Message, TransferQuery};
use crate::engine::{Effect, Engine};
use crate::topology::{Address, Member, Moment, Moves, Side, Transfer, TransferId, Transfers};

/// Time between two questions about a transfer, milliseconds.
const ASK_EVERY_MS: u64 = 200;

/// The engine's state about transfers, without what is on disk.
#[derive(Debug, Default)]
pub(crate) struct TransferState {
    /// Transfers that a task of this process drives. The task asks about them itself.
    pub(super) driven: BTreeSet<TransferId>,
    /// Claims of slots that came key by key, and that their old owner has let go of.
    pub(super) allowed: BTreeSet<TransferId>,
    /// Slots whose last keys are on their way to another node, and the number of ticks since then. That node
    /// will claim them soon.
    pub(crate) leaving: BTreeMap<Slot, u8>,
    /// Transfers that this node has promised never to take, oldest first.
    refused: VecDeque<TransferId>,
    asked: Moment,
    /// The last message about slots to the other copies of the shard.
    told: Option<ShardSlots>,
}

#[cfg(feature = "sim")]
impl TransferState {
    /// Number of entries held about transfers, for each collection.
    pub(crate) fn held(&self) -> [(&'static str, usize); 4] {
        [
            ("transfers that are driven", self.driven.len()),
            ("transfers that are refused", self.refused.len()),
            ("claims that are allowed", self.allowed.len()),
            ("slots that are leaving", self.leaving.len()),
        ]
    }
}

/// A primary's message about its slots to the other copies of its shard.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShardSlots {
    /// The epoch of its claim to the slots.
    pub config_epoch: Epoch,
    /// All its slots, also those that it is giving away.
    pub slots: SlotSet,
    /// The unfinished transfers.
    pub transfers: Transfers,
    /// The slots that move key by key.
    pub moves: Moves,
}

impl Engine {
    /// Checks that slots of this node can move to another one. Returns the address of that node.
    ///
    /// # Errors
    /// The reason why they cannot, now or ever.
    pub fn may_give(&self, slots: &SlotSet, to: NodeId) -> Result<Address, Refused> {
        if !self.may_serve() {
            return Err(Refused::NotPrimary);
        }
        let me = self.topology.me();
        let target = self.topology.member(to).filter(|member| member.joined());
        let target = target.ok_or_else(|| Refused::UnknownNode(to.to_string()))?;
        if !target.is_primary() || target.shard == me.shard {
            return Err(Refused::TargetIsReplica);
        }
        if let Some(foreign) = slots.minus(me.slots()).iter().next() {
            return Err(Refused::NotOwner(foreign.number()));
        }
        self.not_moving(slots)?;
        self.room_for_one()?;
        target.address.filter(|address| address.ip.is_some()).ok_or(Refused::NoAddress)
    }

    pub(super) fn room_for_one(&self) -> Result<(), Refused> {
        let open = self.topology.transfers.values().filter(|transfer| transfer.side.is_open());
        if open.count() < TRANSFERS_MAX { Ok(()) } else { Err(Refused::TooManyTransfers) }
    }

    /// Checks that this node can take slots from another one.
    ///
    /// # Errors
    /// The reason why it cannot, now or ever.
    pub fn may_take(&self, id: TransferId, from: NodeId, slots: &SlotSet) -> Result<(), Refused> {
        if !self.may_serve() {
            return Err(Refused::NotPrimary);
        }
        let source = self.topology.member(from).filter(|member| member.joined());
        let source = source.ok_or_else(|| Refused::UnknownNode(from.to_string()))?;
        if let Some(foreign) = slots.minus(source.slots()).iter().next() {
            return Err(Refused::NotTheirs(foreign.number()));
        }
        self.not_moving(slots)?;
        let refused = self.transfers.refused.contains(&id) || self.topology.transfers.contains_key(&id);
        if refused { Err(Refused::TransferOver) } else { Ok(()) }
    }

    /// Refuses slots that are already moving, in any way.
    pub(crate) fn not_moving(&self, slots: &SlotSet) -> Result<(), Refused> {
        let moves = &self.topology.moves;
        let open = self.topology.transfers.values().filter(|transfer| transfer.side.is_open());
        let changing = open.flat_map(|transfer| transfer.slots.iter());
        let mut moving = moves.migrating.keys().chain(moves.importing.keys()).copied().chain(changing);
        moving
            .find(|slot| slots.contains(*slot))
            .map_or(Ok(()), |slot| Err(Refused::OnTheMove(slot.number())))
    }

    /// Stops serving and claiming the slots. Returns the epoch of this step.
    ///
    /// # Errors
    /// The same as for [`Engine::may_give`].
    pub fn give(&mut self, id: TransferId, slots: SlotSet, to: NodeId) -> Result<Epoch, Refused> {
        self.may_give(&slots, to)?;
        let shard = self.topology.member(to).map(|member| member.shard).ok_or(Refused::TransferOver)?;
        let epoch = self.take_new_epoch();
        self.topology.transfers.insert(id, Transfer { side: Side::Giving, shard, epoch, slots });
        self.transfers.driven.insert(id);
        Ok(epoch)
    }

    /// Records that this node will own the slots that another one gave in this epoch.
    ///
    /// # Errors
    /// The same as for [`Engine::may_take`].
    pub fn take(
        &mut self,
        id: TransferId,
        from: NodeId,
        slots: SlotSet,
        given: Epoch,
    ) -> Result<(), Refused> {
        self.may_take(id, from, &slots)?;
        let shard = self.topology.member(from).map(|member| member.shard).ok_or(Refused::TransferOver)?;
        self.topology.current_epoch = self.topology.current_epoch.max(Epoch(given.0.min(EPOCH_MAX)));
        let epoch = self.take_new_epoch();
        self.topology.transfers.insert(id, Transfer { side: Side::Taking, shard, epoch, slots });
        self.transfers.driven.insert(id);
        Ok(())
    }

    /// Makes this node the owner of the slots. All electable copies of its shard know that it takes them, and
    /// have their data. Returns the epoch of its claim.
    ///
    /// # Errors
    /// This node is not a primary any more, or owns the slots already, or their old owner has not let go of
    /// them yet.
    pub fn complete(&mut self, id: TransferId) -> Result<Epoch, Refused> {
        self.has(id)?;
        Ok(self.say_claim())
    }

    /// Does the same for several slots that came key by key. Returns the claims that this node could make.
    pub fn complete_claims(&mut self, ids: impl Iterator<Item = TransferId>) -> Vec<TransferId> {
        let made: Vec<TransferId> = ids.filter(|id| self.has(*id).is_ok()).collect();
        if !made.is_empty() {
            self.say_claim();
        }
        made
    }

    /// Makes this node the owner of the slots of a transfer, without telling others yet.
    fn has(&mut self, id: TransferId) -> Result<(), Refused> {
        if !self.may_serve() {
            return Err(Refused::NotPrimary);
        }
        let taking = |transfer: &&Transfer| matches!(transfer.side, Side::Taking | Side::Claiming);
        let transfer =
            self.topology.transfers.get(&id).filter(taking).cloned().ok_or(Refused::TransferOver)?;
        if transfer.side == Side::Claiming {
            self.may_claim(id)?;
        }
        let me = self.topology.my_id();
        transfer.slots.iter().for_each(|slot| self.topology.assign(slot, me));
        self.transfers.driven.remove(&id);
        self.transfers.allowed.remove(&id);
        match transfer.side {
            Side::Claiming => {
                for slot in transfer.slots.iter() {
                    self.topology.moves.end(slot);
                    self.topology.won.insert(slot, transfer.shard);
                }
                self.topology.transfers.remove(&id);
                // The old owner may have taken a higher epoch since.
                self.bump_epoch();
            }
            _ => self.remember_taken(id, transfer),
        }
        // Until this is on disk, a restart completes the transfer again.
        self.heard_change();
        Ok(())
    }

    fn say_claim(&mut self) -> Epoch {
        let claim = Claim::of(&self.topology, self.topology.me());
        let epoch = claim.config_epoch;
        self.broadcast(&Message::Update(claim));
        epoch
    }

    /// Records that this shard has taken slots, and forgets the oldest such record.
    fn remember_taken(&mut self, id: TransferId, transfer: Transfer) {
        let transfers = &mut self.topology.transfers;
        transfers.insert(id, Transfer { side: Side::Taken, ..transfer });
        let taken = transfers.iter().filter(|(_, transfer)| transfer.side == Side::Taken);
        let oldest = taken.clone().min_by_key(|(_, transfer)| transfer.epoch).map(|(id, _)| *id);
        if let (true, Some(oldest)) = (taken.count() > TRANSFERS_TAKEN_MAX, oldest) {
            transfers.remove(&oldest);
        }
    }

    /// Handles the target's message that it owns the slots of a transfer, in this epoch.
    pub fn given(&mut self, id: TransferId, to: NodeId, epoch: Epoch) {
        let (Some(transfer), Some(target)) = (self.topology.transfers.get(&id), self.topology.member(to))
        else {
            return;
        };
        if transfer.side != Side::Giving || target.shard != transfer.shard || !target.is_primary() {
            return;
        }
        let slots: SlotSet = target.slots().iter().chain(transfer.slots.iter()).collect();
        // A slot may go back before its old owner was heard without it. This claim is not the old one.
        let given = transfer.slots.clone();
        self.topology.won.retain(|slot, _| !given.contains(*slot));
        if let Some(target) = self.topology.member_mut(to) {
            target.config_epoch = target.config_epoch.max(epoch);
        }
        let outcome = self.topology.claim(to, epoch, &slots);
        self.heard_change();
        self.slots_lost(outcome.lost);
    }

    /// Records that no task of this process drives a transfer any more. If its slots were given, this node
    /// now asks the target about them.
    pub fn left_alone(&mut self, id: TransferId) {
        self.transfers.driven.remove(&id);
    }

    /// The transfers that this primary takes and that no task drives. They must be completed.
    pub fn unfinished_transfers(&self) -> Vec<TransferId> {
        let alone = |(id, transfer): &(&TransferId, &Transfer)| {
            matches!(transfer.side, Side::Taking | Side::Claiming) && !self.transfers.driven.contains(id)
        };
        if !self.may_serve() {
            return Vec::new();
        }
        self.topology.transfers.iter().filter(alone).map(|(id, _)| *id).collect()
    }

    /// Asks about the transfers whose slots were given and that no task drives.
    pub(crate) fn ask_about_transfers(&mut self, now: Moment) {
        if self.topology.transfers.is_empty()
            || !self.may_serve()
            || now.since(self.transfers.asked) < ASK_EVERY_MS
        {
            return;
        }
        self.transfers.asked = now;
        let given = |(id, transfer): &(&TransferId, &Transfer)| {
            transfer.side == Side::Giving && !self.transfers.driven.contains(id)
        };
        let queries: Vec<(NodeId, TransferQuery)> = self
            .topology
            .transfers
            .iter()
            .filter(given)
            .filter_map(|(id, transfer)| {
                let to = self.topology.primary_of(transfer.shard)?.id;
                Some((to, TransferQuery { id: *id, slots: transfer.slots.clone() }))
            })
            .collect();
        for (to, query) in queries {
            self.send_to(to, Message::TransferQuery(query));
        }
    }

    /// Handles a question of another shard's primary about a transfer to this shard.
    pub(crate) fn asked_about_transfer(&mut self, sender: NodeId, query: &TransferQuery, now: Moment) {
        // Only a primary that certainly has no successor may answer, and only if every possible successor
        // knows the same.
        let settled = self.in_sync_to_show().is_some_and(|(_, copies)| copies > 0);
        let leased = self.leased_until().is_none_or(|until| until > now);
        let side = self.topology.transfers.get(&query.id).map(|transfer| transfer.side);
        let Some(shard) = self.topology.member(sender).map(|member| member.shard) else { return };
        if !self.may_serve() || !settled || !leased || side.is_some_and(Side::is_open) {
            return;
        }
        if side == Some(Side::Taken) {
            let claimed = |slot: &Slot| !self.topology.is_disclaimed(*slot);
            let elsewhere = |owner: &&Member| owner.shard != shard;
            let owner = query
                .slots
                .iter()
                .filter(claimed)
                .find_map(|slot| self.topology.owner(slot).filter(elsewhere));
            // If this node does not know the owner, the owner itself will claim the slots.
            if let Some(claim) = owner.map(|owner| Claim::of(&self.topology, owner)) {
                self.send_to(sender, Message::Update(claim));
            }
            return;
        }
        if self.transfers.refused.len() >= TRANSFERS_REFUSED_MAX {
            self.transfers.refused.pop_front();
        }
        if !self.transfers.refused.contains(&query.id) {
            self.transfers.refused.push_back(query.id);
        }
        self.send_to(sender, Message::TransferRefused(query.id));
    }

    /// Handles the answer that the target never took the slots and never will. This node serves them again.
    pub(crate) fn heard_transfer_refused(&mut self, sender: NodeId, id: TransferId) {
        let Some(transfer) = self.topology.transfers.get(&id) else { return };
        let knows = self.topology.primary_of(transfer.shard).is_some_and(|primary| primary.id == sender);
        let open = transfer.side == Side::Giving && !self.transfers.driven.contains(&id);
        if !knows || !open || !self.may_serve() {
            return;
        }
        tracing::warn!(transfer = %id, "the other shard did not take the slots: they are served here again");
        self.topology.transfers.remove(&id);
        self.take_new_epoch();
    }

    /// Handles the message of this replica's primary about its slots and transfers.
    pub fn told_of_shard(&mut self, primary: NodeId, told: ShardSlots) {
        if self.topology.me().primary != Some(primary) {
            return;
        }
        let Some(member) = self.topology.member_mut(primary) else { return };
        member.config_epoch = member.config_epoch.max(told.config_epoch);
        let outcome = self.topology.claim(primary, told.config_epoch, &told.slots);
        self.slots_lost(outcome.lost);
        self.topology.transfers = told.transfers;
        self.topology.primary_moves = told.moves;
        self.topology.disclaim(primary, &told.slots);
        // This is on disk before the replica acknowledges anything that comes later.
        self.changed();
    }

    /// The facts about slots that the other copies of this primary's shard must know. `None` for a replica.
    pub fn shard_slots(&self) -> Option<ShardSlots> {
        let me = self.topology.me();
        me.primary.is_none().then(|| ShardSlots {
            config_epoch: me.config_epoch,
            slots: me.slots().clone(),
            transfers: self.topology.transfers.clone(),
            moves: self.topology.moves.only_migrating(),
        })
    }

    /// Clears this state, because this node follows another one now. With `other_shard`, that node is of
    /// another shard.
    pub(crate) fn forget_transfers(&mut self, other_shard: bool) {
        self.transfers.driven.clear();
        self.transfers.allowed.clear();
        self.transfers.leaving.clear();
        if other_shard {
            self.topology.transfers.clear();
            self.topology.primary_moves = Moves::default();
        }
    }

    /// Forgets finished transfers. Returns true if the other copies of this shard must be told about a
    /// change.
    pub(crate) fn settle_transfers(&mut self) -> bool {
        let me = self.topology.me();
        let is_primary = me.primary.is_none();
        let owner = me.primary.unwrap_or(me.id);
        let topology = &self.topology;
        let gone = |transfer: &Transfer| {
            let is_ours = |slot| topology.owner(slot).is_some_and(|member| member.id == owner);
            transfer.side == Side::Giving && !transfer.slots.iter().any(is_ours)
        };
        let over: Vec<TransferId> =
            topology.transfers.iter().filter(|(_, transfer)| gone(transfer)).map(|(id, _)| *id).collect();
        for id in over {
            self.transfers.driven.remove(&id);
            if let Some(transfer) = self.topology.transfers.remove(&id)
                && is_primary
            {
                self.effect(Effect::Forget(transfer.slots));
            }
            self.heard_change();
        }
        let now = self.shard_slots();
        let told = std::mem::replace(&mut self.transfers.told, now);
        told != self.transfers.told
    }
}
