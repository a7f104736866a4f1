//! The fault-tolerant protocol by which two shards agree on slot ownership during a streamed migration. Part
//! of the gossip engine's pure state machine.
//!
//! 1. The source hands off the slots ([`Engine::hand_off_slots`]): it moves to a new config epoch and stops
//!    serving and claiming them. All electable nodes in its shard persist the handoff before the target is
//!    notified.
//! 2. The target accepts ([`Engine::accept_slots`]). Before it serves the slots, all electable nodes in its
//!    shard persist both this decision and all of the slots' data.
//! 3. The target completes the transfer ([`Engine::complete_transfer`]), serving and claiming the slots. The
//!    source receives the claim and deletes the keys.
//!
//! After step 1, only the target's shard can determine who owns the slots. If the source gets no response, it
//! sends a [`Message::TransferQuery`]. The target's primary replies with either the owner's claim or a
//! permanent rejection ([`Message::TransferRefused`]). After a rejection, the source reclaims the slots in a
//! new epoch. Queries received between steps 2 and 3 get no reply, because the transfer must complete, under
//! a new primary if necessary.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use shared::epoch::Epoch;
use shared::limits::{EPOCH_MAX, TRANSFERS_MAX, TRANSFERS_REFUSED_MAX, TRANSFERS_TAKEN_MAX};
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use crate::engine::admin::ClusterAdminError;
use crate::engine::message::{Claim, Message, TransferQuery};
use crate::engine::{Effect, Engine};
use crate::topology::{
    Address, Member, MonotonicTime, SlotMoves, Transfer, TransferId, TransferRole, Transfers,
};

/// Interval between transfer queries, in milliseconds.
const ASK_EVERY_MS: u64 = 200;

/// The engine's in-memory transfer state.
#[derive(Debug, Default)]
pub(crate) struct TransferState {
    /// Transfers that have a running task in this process. These tasks send their own queries.
    pub(super) driven: BTreeSet<TransferId>,
    /// Claims for which the old owner has released the slot. Applies to slots imported key by key.
    pub(super) allowed: BTreeSet<TransferId>,
    /// Slots whose last keys are in transit, each with the number of ticks elapsed. The target is expected to
    /// claim these slots soon.
    pub(crate) leaving: BTreeMap<Slot, u8>,
    /// Transfers that this node has permanently rejected, oldest first.
    refused: VecDeque<TransferId>,
    asked: MonotonicTime,
    /// The last slot update sent to the shard's replicas.
    announced: Option<ShardSlots>,
}

#[cfg(feature = "sim")]
impl TransferState {
    /// Size of each transfer collection.
    pub(crate) fn collection_sizes(&self) -> [(&'static str, usize); 4] {
        [
            ("active transfers", self.driven.len()),
            ("rejected transfers", self.refused.len()),
            ("allowed claims", self.allowed.len()),
            ("outgoing slots", self.leaving.len()),
        ]
    }
}

/// The slot state that a primary sends to its replicas.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShardSlots {
    /// The config epoch of the primary's claim to the slots.
    pub config_epoch: Epoch,
    /// All of the primary's slots, including those being handed off.
    pub slots: SlotSet,
    /// The unfinished transfers.
    pub transfers: Transfers,
    /// Slots being migrated key by key.
    pub moves: SlotMoves,
}

impl Engine {
    /// Checks that this node can transfer the slots. Returns the target's address.
    ///
    /// # Errors
    /// Fails if the slots cannot be transferred. The cause may be temporary or permanent.
    pub fn check_can_hand_off(&self, slots: &SlotSet, to: NodeId) -> Result<Address, ClusterAdminError> {
        if !self.may_serve() {
            return Err(ClusterAdminError::NotPrimary);
        }
        let me = self.topology.me();
        let target = self.topology.member(to).filter(|member| member.has_joined());
        let target = target.ok_or_else(|| ClusterAdminError::UnknownNode(to.to_string()))?;
        if !target.is_primary() || target.shard == me.shard {
            return Err(ClusterAdminError::TargetIsReplica);
        }
        if let Some(foreign) = slots.difference(me.slots()).iter().next() {
            return Err(ClusterAdminError::NotOwner(foreign.number()));
        }
        self.ensure_not_migrating(slots)?;
        self.check_transfer_limit()?;
        target.address.filter(|address| address.ip.is_some()).ok_or(ClusterAdminError::NoAddress)
    }

    pub(super) fn check_transfer_limit(&self) -> Result<(), ClusterAdminError> {
        let open = self.topology.transfers.values().filter(|transfer| transfer.side.is_open());
        if open.count() < TRANSFERS_MAX { Ok(()) } else { Err(ClusterAdminError::TooManyTransfers) }
    }

    /// Checks that this node can accept slots from another node.
    ///
    /// # Errors
    /// Fails if the slots cannot be accepted. The cause may be temporary or permanent.
    pub fn check_can_accept(
        &self,
        id: TransferId,
        from: NodeId,
        slots: &SlotSet,
    ) -> Result<(), ClusterAdminError> {
        if !self.may_serve() {
            return Err(ClusterAdminError::NotPrimary);
        }
        let source = self.topology.member(from).filter(|member| member.has_joined());
        let source = source.ok_or_else(|| ClusterAdminError::UnknownNode(from.to_string()))?;
        if let Some(foreign) = slots.difference(source.slots()).iter().next() {
            return Err(ClusterAdminError::NotTheirs(foreign.number()));
        }
        self.ensure_not_migrating(slots)?;
        let refused = self.transfers.refused.contains(&id) || self.topology.transfers.contains_key(&id);
        if refused { Err(ClusterAdminError::TransferOver) } else { Ok(()) }
    }

    /// Returns an error if any of the slots is already being migrated.
    pub(crate) fn ensure_not_migrating(&self, slots: &SlotSet) -> Result<(), ClusterAdminError> {
        let moves = &self.topology.moves;
        let open = self.topology.transfers.values().filter(|transfer| transfer.side.is_open());
        let changing = open.flat_map(|transfer| transfer.slots.iter());
        let mut moving = moves.migrating.keys().chain(moves.importing.keys()).copied().chain(changing);
        moving
            .find(|slot| slots.contains(*slot))
            .map_or(Ok(()), |slot| Err(ClusterAdminError::OnTheMove(slot.number())))
    }

    /// Stops serving and claiming the slots. Returns the epoch of the handoff.
    ///
    /// # Errors
    /// Same as [`Engine::check_can_hand_off`].
    pub fn hand_off_slots(
        &mut self,
        id: TransferId,
        slots: SlotSet,
        to: NodeId,
    ) -> Result<Epoch, ClusterAdminError> {
        self.check_can_hand_off(&slots, to)?;
        let shard =
            self.topology.member(to).map(|member| member.shard).ok_or(ClusterAdminError::TransferOver)?;
        let epoch = self.assign_new_epoch();
        self.topology.transfers.insert(id, Transfer { side: TransferRole::Giving, shard, epoch, slots });
        self.transfers.driven.insert(id);
        Ok(epoch)
    }

    /// Accepts slots that the source handed off in the given epoch, and records that this node will become
    /// their owner.
    ///
    /// # Errors
    /// Same as [`Engine::check_can_accept`].
    pub fn accept_slots(
        &mut self,
        id: TransferId,
        from: NodeId,
        slots: SlotSet,
        given: Epoch,
    ) -> Result<(), ClusterAdminError> {
        self.check_can_accept(id, from, &slots)?;
        let shard =
            self.topology.member(from).map(|member| member.shard).ok_or(ClusterAdminError::TransferOver)?;
        self.topology.current_epoch = self.topology.current_epoch.max(Epoch(given.0.min(EPOCH_MAX)));
        let epoch = self.assign_new_epoch();
        self.topology.transfers.insert(id, Transfer { side: TransferRole::Taking, shard, epoch, slots });
        self.transfers.driven.insert(id);
        Ok(())
    }

    /// Takes ownership of the slots, after all electable nodes in the shard have persisted the decision and
    /// the data. Returns the epoch of the new claim.
    ///
    /// # Errors
    /// Fails if this node is no longer a primary or already owns the slots, or if the old owner has not
    /// released them yet.
    pub fn complete_transfer(&mut self, id: TransferId) -> Result<Epoch, ClusterAdminError> {
        self.take_ownership(id)?;
        Ok(self.broadcast_claim())
    }

    /// Completes a batch of claims on slots that were imported key by key. Returns the claims that succeeded.
    pub fn complete_claims(&mut self, ids: impl Iterator<Item = TransferId>) -> Vec<TransferId> {
        let made: Vec<TransferId> = ids.filter(|id| self.take_ownership(*id).is_ok()).collect();
        if !made.is_empty() {
            self.broadcast_claim();
        }
        made
    }

    /// Takes ownership of the transferred slots, but does not announce the change yet.
    fn take_ownership(&mut self, id: TransferId) -> Result<(), ClusterAdminError> {
        if !self.may_serve() {
            return Err(ClusterAdminError::NotPrimary);
        }
        let taking =
            |transfer: &&Transfer| matches!(transfer.side, TransferRole::Taking | TransferRole::Claiming);
        let transfer = self
            .topology
            .transfers
            .get(&id)
            .filter(taking)
            .cloned()
            .ok_or(ClusterAdminError::TransferOver)?;
        if transfer.side == TransferRole::Claiming {
            self.check_can_claim(id)?;
        }
        let me = self.topology.my_id();
        transfer.slots.iter().for_each(|slot| self.topology.assign(slot, me));
        self.transfers.driven.remove(&id);
        self.transfers.allowed.remove(&id);
        match transfer.side {
            TransferRole::Claiming => {
                for slot in transfer.slots.iter() {
                    self.topology.moves.end(slot);
                    self.topology.won.insert(slot, transfer.shard);
                }
                self.topology.transfers.remove(&id);
                // The old owner may have taken a higher epoch since.
                self.bump_epoch();
            }
            _ => self.record_completed_transfer(id, transfer),
        }
        // If the node restarts before this is on disk, it completes the transfer again.
        self.mark_gossip_change();
        Ok(())
    }

    fn broadcast_claim(&mut self) -> Epoch {
        let claim = Claim::for_member(&self.topology, self.topology.me());
        let epoch = claim.config_epoch;
        self.broadcast(&Message::Update(claim));
        epoch
    }

    /// Records a completed incoming transfer, evicting the oldest record to make room.
    fn record_completed_transfer(&mut self, id: TransferId, transfer: Transfer) {
        let transfers = &mut self.topology.transfers;
        transfers.insert(id, Transfer { side: TransferRole::Taken, ..transfer });
        let taken = transfers.iter().filter(|(_, transfer)| transfer.side == TransferRole::Taken);
        let oldest = taken.clone().min_by_key(|(_, transfer)| transfer.epoch).map(|(id, _)| *id);
        if let (true, Some(oldest)) = (taken.count() > TRANSFERS_TAKEN_MAX, oldest) {
            transfers.remove(&oldest);
        }
    }

    /// Handles confirmation that the target took ownership of the transferred slots in the given epoch.
    pub fn handle_transfer_completed(&mut self, id: TransferId, to: NodeId, epoch: Epoch) {
        let (Some(transfer), Some(target)) = (self.topology.transfers.get(&id), self.topology.member(to))
        else {
            return;
        };
        if transfer.side != TransferRole::Giving || target.shard != transfer.shard || !target.is_primary() {
            return;
        }
        let slots: SlotSet = target.slots().iter().chain(transfer.slots.iter()).collect();
        // A slot can move back before we see its old owner drop it. This is a new claim, not the old one.
        let given = transfer.slots.clone();
        self.topology.won.retain(|slot, _| !given.contains(*slot));
        if let Some(target) = self.topology.member_mut(to) {
            target.config_epoch = target.config_epoch.max(epoch);
        }
        let outcome = self.topology.claim(to, epoch, &slots);
        self.mark_gossip_change();
        self.notify_slots_lost(outcome.lost);
    }

    /// Records that a transfer's local task has stopped. If the slots were already handed off, this node
    /// starts querying the target.
    pub fn detach_transfer(&mut self, id: TransferId) {
        self.transfers.driven.remove(&id);
    }

    /// Returns accepted transfers that still need to be completed but have no running task.
    pub fn unfinished_transfers(&self) -> Vec<TransferId> {
        let alone = |(id, transfer): &(&TransferId, &Transfer)| {
            matches!(transfer.side, TransferRole::Taking | TransferRole::Claiming)
                && !self.transfers.driven.contains(id)
        };
        if !self.may_serve() {
            return Vec::new();
        }
        self.topology.transfers.iter().filter(alone).map(|(id, _)| *id).collect()
    }

    /// Queries the outcome of transfers whose slots were handed off but whose task is no longer running.
    pub(crate) fn query_transfers(&mut self, now: MonotonicTime) {
        if self.topology.transfers.is_empty()
            || !self.may_serve()
            || now.since(self.transfers.asked) < ASK_EVERY_MS
        {
            return;
        }
        self.transfers.asked = now;
        let given = |(id, transfer): &(&TransferId, &Transfer)| {
            transfer.side == TransferRole::Giving && !self.transfers.driven.contains(id)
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

    /// Handles another primary's query about a transfer to this shard.
    pub(crate) fn handle_transfer_query(
        &mut self,
        sender: NodeId,
        query: &TransferQuery,
        now: MonotonicTime,
    ) {
        // Reply only if this primary cannot have been superseded, and every possible successor has the same
        // state.
        let settled = self.in_sync_summary().is_some_and(|(_, copies)| copies > 0);
        let leased = self.lease_expiry().is_none_or(|until| until > now);
        let side = self.topology.transfers.get(&query.id).map(|transfer| transfer.side);
        let Some(shard) = self.topology.member(sender).map(|member| member.shard) else { return };
        if !self.may_serve() || !settled || !leased || side.is_some_and(TransferRole::is_open) {
            return;
        }
        if side == Some(TransferRole::Taken) {
            let claimed = |slot: &Slot| !self.topology.is_claim_withdrawn(*slot);
            let elsewhere = |owner: &&Member| owner.shard != shard;
            let owner = query
                .slots
                .iter()
                .filter(claimed)
                .find_map(|slot| self.topology.owner(slot).filter(elsewhere));
            // If the owner is unknown to this node, leave it to the owner to announce its claim.
            if let Some(claim) = owner.map(|owner| Claim::for_member(&self.topology, owner)) {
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

    /// Handles the target's permanent rejection of a transfer. This node resumes serving the slots.
    pub(crate) fn handle_transfer_rejected(&mut self, sender: NodeId, id: TransferId) {
        let Some(transfer) = self.topology.transfers.get(&id) else { return };
        let knows = self.topology.primary_of(transfer.shard).is_some_and(|primary| primary.id == sender);
        let open = transfer.side == TransferRole::Giving && !self.transfers.driven.contains(&id);
        if !knows || !open || !self.may_serve() {
            return;
        }
        tracing::warn!(transfer = %id, "the other shard did not claim the slots; resuming ownership");
        self.topology.transfers.remove(&id);
        self.assign_new_epoch();
    }

    /// Handles a slot and transfer update from this replica's primary.
    pub fn handle_shard_slots(&mut self, primary: NodeId, announced: ShardSlots) {
        if self.topology.me().primary != Some(primary) {
            return;
        }
        let Some(member) = self.topology.member_mut(primary) else { return };
        member.config_epoch = member.config_epoch.max(announced.config_epoch);
        let outcome = self.topology.claim(primary, announced.config_epoch, &announced.slots);
        self.notify_slots_lost(outcome.lost);
        self.topology.transfers = announced.transfers;
        self.topology.primary_moves = announced.moves;
        self.topology.update_claimed_slots(primary, &announced.slots);
        // This change is persisted before the replica acknowledges any later record.
        self.mark_changed();
    }

    /// The slot state to send to the shard's replicas. `None` if this node is a replica.
    pub fn shard_slots(&self) -> Option<ShardSlots> {
        let me = self.topology.me();
        me.primary.is_none().then(|| ShardSlots {
            config_epoch: me.config_epoch,
            slots: me.slots().clone(),
            transfers: self.topology.transfers.clone(),
            moves: self.topology.moves.only_migrating(),
        })
    }

    /// Clears the transfer state when this node switches to a new primary. `other_shard` is true if the new
    /// primary is in a different shard.
    pub(crate) fn clear_transfers(&mut self, other_shard: bool) {
        self.transfers.driven.clear();
        self.transfers.allowed.clear();
        self.transfers.leaving.clear();
        if other_shard {
            self.topology.transfers.clear();
            self.topology.primary_moves = SlotMoves::default();
        }
    }

    /// Removes finished transfers. Returns true if the shard's replicas need an update.
    pub(crate) fn prune_transfers(&mut self) -> bool {
        let me = self.topology.me();
        let is_primary = me.primary.is_none();
        let owner = me.primary.unwrap_or(me.id);
        let topology = &self.topology;
        let gone = |transfer: &Transfer| {
            let is_ours = |slot| topology.owner(slot).is_some_and(|member| member.id == owner);
            transfer.side == TransferRole::Giving && !transfer.slots.iter().any(is_ours)
        };
        let over: Vec<TransferId> =
            topology.transfers.iter().filter(|(_, transfer)| gone(transfer)).map(|(id, _)| *id).collect();
        for id in over {
            self.transfers.driven.remove(&id);
            if let Some(transfer) = self.topology.transfers.remove(&id)
                && is_primary
            {
                self.push_effect(Effect::Forget(transfer.slots));
            }
            self.mark_gossip_change();
        }
        let now = self.shard_slots();
        let announced = std::mem::replace(&mut self.transfers.announced, now);
        announced != self.transfers.announced
    }
}
