//! Orders of administrators: the `CLUSTER` commands that change something. Each is refused or carried out as
//! a whole.

use std::net::IpAddr;

use rustidocs_runtime::rng::Rng;
use shared::epoch::Epoch;
use shared::limits::EPOCH_MAX;
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::effect::Effect;
use super::engine::Engine;
use super::handshake::random_name;
use crate::keyspace::SlotKeys;
use crate::topology::{Address, Member, Moment, Moves, ShardId, Side};

/// Time for which rumors about a forgotten node are ignored, milliseconds (Redis Cluster specification,
/// FORGET).
const FORGOTTEN_MS: u64 = 60_000;

/// The reason why an order is refused, in the words of Redis.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refused {
    /// FORGET with the name of this node.
    #[error("I tried hard but I can't forget myself...")]
    ForgetMyself,
    /// FORGET with the name of the primary that this node follows.
    #[error("Can't forget my master!")]
    ForgetMyPrimary,
    /// No node has this name.
    #[error("Unknown node {0}")]
    UnknownNode(String),
    /// A slot to be added has an owner.
    #[error("Slot {0} is already busy")]
    Busy(u16),
    /// A slot to be removed has no owner.
    #[error("Slot {0} is already unassigned")]
    Unassigned(u16),
    /// SETSLOT MIGRATING for a slot of another node.
    #[error("I'm not the owner of hash slot {0}")]
    NotOwner(u16),
    /// SETSLOT IMPORTING for a slot that this node owns.
    #[error("I'm already the owner of hash slot {0}")]
    AlreadyOwner(u16),
    /// SETSLOT MIGRATING or IMPORTING with an unknown node.
    #[error("I don't know about node {0}")]
    Stranger(String),
    /// SETSLOT NODE would give away a slot whose keys are still here.
    #[error("Can't assign hashslot {0} to a different node while I still hold keys for this hash slot.")]
    HoldsKeys(u16),
    /// REPLICATE with the name of this node.
    #[error("Can't replicate myself")]
    ReplicateMyself,
    /// REPLICATE with the name of a replica.
    #[error("I can only replicate a master, not a replica.")]
    ReplicaOfReplica,
    /// REPLICATE with the name of a primary that keeps no log.
    #[error("A primary that is followed keeps a log: appendonly must be yes on node {0}")]
    KeepsNoLog(NodeId),
    /// REPLICATE on a node that would lose data.
    #[error("To set a master the node must be empty and without assigned slots.")]
    NotEmpty,
    /// SETSLOT with the name of a replica.
    #[error("Target node is not a master")]
    TargetIsReplica,
    /// ADDSLOTS on a replica.
    #[error("This node is a replica: only masters own slots")]
    OwnsNothing,
    /// SETSLOT on a replica.
    #[error("You can use SETSLOT only with masters.")]
    NotPrimary,
    /// The slot is already moving.
    #[error("Slot {0} is being migrated already")]
    OnTheMove(u16),
    /// The slot was given to a node that can claim it at any time.
    #[error(
        "Slot {0} has gone to node {1}, which can claim it at any time. To finish the move, send it CLUSTER SETSLOT {0} NODE {1}"
    )]
    LetGo(u16, NodeId),
    /// The owner of the slot has not confirmed that none of its keys are left there.
    #[error("The owner of slot {0} has not let go of it")]
    NotLetGo(u16),
    /// The slot is to be claimed, but was not imported.
    #[error("Slot {0} is not importing")]
    NotImporting(u16),
    /// The slot is not migrating, or is migrating to another node.
    #[error("Slot {0} is not migrating to that node")]
    NotMigrating(u16),
    /// The slots do not belong to the node that they should come from.
    #[error("Hash slot {0} is not served by the node it comes from")]
    NotTheirs(u16),
    /// MIGRATESLOTS to a node whose address is not known.
    #[error("The address of the target node is not known")]
    NoAddress,
    /// This node takes part in too many transfers.
    #[error("Too many slot migrations at once")]
    TooManyTransfers,
    /// The transfer has ended, or was refused.
    #[error("The slot migration is over")]
    TransferOver,
    /// SET-CONFIG-EPOCH on a node that knows other nodes.
    #[error("The user can assign a config epoch only when the node does not know any other node.")]
    NotAlone,
    /// SET-CONFIG-EPOCH on a node that has an epoch.
    #[error("Node config epoch is already non-zero")]
    EpochSet,
    /// SET-CONFIG-EPOCH with a number out of range.
    #[error("Invalid config epoch specified: {0}")]
    BadEpoch(i64),
}

/// The result of BUMPEPOCH.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bumped {
    /// The node has a new epoch.
    To(Epoch),
    /// The node's epoch was the highest already.
    Still(Epoch),
}

impl Engine {
    /// `CLUSTER MEET`: begins a handshake, if none with this address is under way.
    pub fn meet(&mut self, ip: IpAddr, port: u16, bus_port: u16, now: Moment, rng: &mut Rng) {
        self.begin_handshake(Address { ip: Some(ip), port, tls_port: 0, bus_port }, true, now, rng);
    }

    /// `CLUSTER FORGET`.
    ///
    /// # Errors
    /// The name is unknown, or is this node's own.
    pub fn forget(&mut self, id: NodeId, now: Moment) -> Result<(), Refused> {
        if id == self.topology.my_id() {
            return Err(Refused::ForgetMyself);
        }
        if self.topology.member(id).is_none() {
            return Err(Refused::UnknownNode(id.to_string()));
        }
        if self.topology.me().primary == Some(id) {
            return Err(Refused::ForgetMyPrimary);
        }
        self.forgotten.insert(id, now.after(FORGOTTEN_MS));
        // The administrator knows that the node was not elected, or is gone for good.
        self.topology.forget_votes(Some(id));
        self.drop_member(id, now);
        Ok(())
    }

    /// `CLUSTER REPLICATE`: this node follows a primary from now on. `is_empty` is true if it holds no key.
    ///
    /// # Errors
    /// The other node is not a primary of the cluster, or this node is a primary that owns slots or holds
    /// keys.
    pub fn replicate(
        &mut self,
        primary: NodeId,
        is_empty: bool,
        now: Moment,
        rng: &mut Rng,
    ) -> Result<(), Refused> {
        let my_id = self.topology.my_id();
        let Some(member) = self.known(primary) else {
            return Err(Refused::UnknownNode(primary.to_string()));
        };
        if primary == my_id {
            return Err(Refused::ReplicateMyself);
        }
        if !member.is_primary() {
            return Err(Refused::ReplicaOfReplica);
        }
        if !member.keeps_log {
            return Err(Refused::KeepsNoLog(primary));
        }
        let me = self.topology.me();
        if me.primary.is_none() && !(me.slots().is_empty() && is_empty) {
            return Err(Refused::NotEmpty);
        }
        self.topology.moves = Moves::default();
        self.topology.primary_moves = Moves::default();
        self.become_replica(primary);
        for id in self.peers_where(Member::joined) {
            self.send_heartbeat(id, now, rng);
        }
        Ok(())
    }

    /// `CLUSTER ADDSLOTS`, `ADDSLOTSRANGE`.
    ///
    /// # Errors
    /// One of the slots has an owner.
    pub fn add_slots(&mut self, slots: &SlotSet) -> Result<(), Refused> {
        if self.topology.me().primary.is_some() {
            return Err(Refused::OwnsNothing);
        }
        if let Some(busy) = slots.iter().find(|&s| self.topology.owner(s).is_some()) {
            return Err(Refused::Busy(busy.number()));
        }
        let my_id = self.topology.my_id();
        for slot in slots.iter() {
            self.topology.assign(slot, my_id);
            // The slots that were importing are here now.
            self.topology.moves.importing.remove(&slot);
        }
        self.changed();
        Ok(())
    }

    /// `CLUSTER DELSLOTS`, `DELSLOTSRANGE`: this node forgets the owners of the slots. Other nodes do not.
    ///
    /// # Errors
    /// One of the slots has no owner.
    pub fn delete_slots(&mut self, slots: &SlotSet) -> Result<(), Refused> {
        if let Some(free) = slots.iter().find(|&s| self.topology.owner(s).is_none()) {
            return Err(Refused::Unassigned(free.number()));
        }
        let lost = slots.iter().filter(|&s| self.topology.me().slots().contains(s)).collect();
        for slot in slots.iter() {
            self.topology.unassign(slot);
            self.topology.moves.end(slot);
        }
        self.drop_claims(slots);
        // Slots that were given to a lost shard stay here with their keys. An administrator may add them
        // again.
        self.topology.transfers.retain(|_, transfer| {
            if transfer.side == Side::Giving {
                transfer.slots = transfer.slots.minus(slots);
            }
            !transfer.slots.is_empty()
        });
        self.slots_lost(lost);
        self.changed();
        Ok(())
    }

    /// `CLUSTER FLUSHSLOTS`: removes all slots from this node.
    pub fn flush_slots(&mut self) {
        let mine = self.topology.me().slots().clone();
        for slot in mine.iter() {
            self.topology.unassign(slot);
        }
        self.topology.moves = Moves::default();
        self.slots_lost(mine);
        self.changed();
    }

    /// `CLUSTER SETSLOT slot MIGRATING to`: clients are sent there for keys that are not here.
    ///
    /// # Errors
    /// This node does not own the slot, or does not know the other node.
    pub fn migrate_slot(&mut self, slot: Slot, to: NodeId) -> Result<(), Refused> {
        self.must_be_primary()?;
        if !self.topology.me().slots().contains(slot) {
            return Err(Refused::NotOwner(slot.number()));
        }
        self.not_given(slot)?;
        self.target(to, Refused::Stranger)?;
        // The slot may go again to the node that it has gone to, or to that node's successor.
        if !self.migrates_to(slot, to) {
            self.not_let_go(slot)?;
        }
        self.topology.moves.migrating.insert(slot, to);
        self.transfers.leaving.remove(&slot);
        self.topology.won.remove(&slot);
        self.slot_moves();
        Ok(())
    }

    /// `CLUSTER SETSLOT slot IMPORTING from`: clients that send ASKING are served.
    ///
    /// # Errors
    /// This node owns the slot, or does not know the other node.
    pub fn import_slot(&mut self, slot: Slot, from: NodeId) -> Result<(), Refused> {
        self.must_be_primary()?;
        if self.topology.me().slots().contains(slot) {
            return Err(Refused::AlreadyOwner(slot.number()));
        }
        self.not_given(slot)?;
        self.target(from, Refused::Stranger)?;
        self.topology.moves.importing.insert(slot, from);
        self.slot_moves();
        Ok(())
    }

    /// `CLUSTER SETSLOT slot STABLE`: ends the move. The slot stays with its owner.
    ///
    /// # Errors
    /// This node is not a primary, or has let go of the slot.
    pub fn keep_slot(&mut self, slot: Slot) -> Result<(), Refused> {
        self.must_be_primary()?;
        self.not_let_go(slot)?;
        if let Some(claim) = self.claim_of(slot) {
            self.claim_not(claim);
        }
        self.not_given(slot)?;
        self.topology.moves.end(slot);
        self.changed();
        Ok(())
    }

    /// `CLUSTER SETSLOT slot NODE to`: the slot has moved. `keys` says whether any of its keys are still
    /// here.
    ///
    /// - The old owner lets go of the slot. It goes on to send clients to the new owner until it hears that
    ///   node's claim. If the new owner crashed before it saved the claim, the slot would otherwise have no
    ///   owner.
    /// - For the same reason, a third node believes only the claim.
    /// - The node that imported the slot claims it ([`Engine::claim_imported`]).
    ///
    /// # Errors
    /// The node is unknown, keys of the slot would be left behind, or the slot was given to another node.
    pub fn give_slot(&mut self, slot: Slot, to: NodeId, keys: SlotKeys) -> Result<(), Refused> {
        self.must_be_primary()?;
        self.not_given(slot)?;
        self.target(to, Refused::UnknownNode)?;
        let my_id = self.topology.my_id();
        let was_mine = self.topology.me().slots().contains(slot);
        if self.migrates_to(slot, to) {
            return self.let_go(slot, to, keys);
        }
        if was_mine && to != my_id && keys != SlotKeys::None {
            return Err(Refused::HoldsKeys(slot.number()));
        }
        if to != my_id && self.topology.moves.let_go.contains(&slot) {
            // The slot was given to another node before. This node has not heard that node's claim yet, nor
            // that it gave the slot away.
            return Ok(());
        }
        self.not_let_go(slot)?;
        if self.imports(slot, to) {
            return Err(Refused::NotLetGo(slot.number()));
        }
        if !was_mine && to != my_id && self.topology.owner(slot).is_some() {
            // This node will hear it from the new owner. If it believed the order, the old owner could lose
            // the slot before the new one has it.
            return Ok(());
        }
        if keys == SlotKeys::None {
            self.topology.moves.migrating.remove(&slot);
        }
        self.topology.assign(slot, to);
        if was_mine && to != my_id {
            self.slots_lost([slot].into_iter().collect());
        }
        if to == my_id {
            self.changed();
        } else {
            // The new owner claims the slot in a higher epoch.
            self.heard_change();
        }
        Ok(())
    }

    /// Refuses a slot that moves in a transfer.
    pub(crate) fn not_given(&self, slot: Slot) -> Result<(), Refused> {
        let open = self.topology.transfers.values().filter(|transfer| transfer.side.is_open());
        let moving = open.into_iter().any(|transfer| transfer.slots.contains(slot));
        if moving { Err(Refused::OnTheMove(slot.number())) } else { Ok(()) }
    }

    pub(crate) fn must_be_primary(&self) -> Result<(), Refused> {
        if self.topology.me().primary.is_some() { Err(Refused::NotPrimary) } else { Ok(()) }
    }

    /// Refuses a node that cannot send or receive slots.
    fn target(&self, id: NodeId, unknown: fn(String) -> Refused) -> Result<(), Refused> {
        let member = self.known(id).ok_or_else(|| unknown(id.to_string()))?;
        if member.is_primary() { Ok(()) } else { Err(Refused::TargetIsReplica) }
    }

    fn known(&self, id: NodeId) -> Option<&Member> {
        self.topology.member(id).filter(|member| member.joined())
    }

    /// `CLUSTER BUMPEPOCH`: takes a new config epoch without asking others, unless this node has the highest.
    pub fn bump_epoch(&mut self) -> Bumped {
        let (mine, highest) = (self.topology.me().config_epoch, self.topology.highest_epoch());
        if mine != Epoch::default() && mine == highest {
            return Bumped::Still(mine);
        }
        Bumped::To(self.take_new_epoch())
    }

    /// `CLUSTER SET-CONFIG-EPOCH`, for a node that knows no other node and has no epoch.
    ///
    /// # Errors
    /// The node knows others or has an epoch, or the number is not a valid epoch.
    pub fn set_config_epoch(&mut self, epoch: i64) -> Result<(), Refused> {
        let number = u64::try_from(epoch).ok().filter(|&e| e <= EPOCH_MAX).ok_or(Refused::BadEpoch(epoch))?;
        if self.topology.len() > 1 {
            return Err(Refused::NotAlone);
        }
        if self.topology.me().config_epoch != Epoch::default() {
            return Err(Refused::EpochSet);
        }
        self.topology.me_mut().config_epoch = Epoch(number);
        self.topology.current_epoch = self.topology.current_epoch.max(Epoch(number));
        self.changed();
        Ok(())
    }

    /// `CLUSTER RESET`: forgets all peers and slots. With a new name, it forgets all epochs too.
    pub fn reset(&mut self, new_name: Option<NodeId>, now: Moment, rng: &mut Rng) {
        self.flush_slots();
        let me = self.topology.me_mut();
        // The old shard continues without this node, which gets a new shard.
        (me.primary, me.term, me.shard) = (None, Epoch::default(), ShardId(random_name(rng)));
        (self.topology.primary_state, self.topology.log_term) = (None, None);
        self.drop_lease();
        for id in self.peers_where(|_| true) {
            self.drop_member(id, now);
        }
        if let Some(name) = new_name {
            self.topology.rename_me(name);
            self.topology.me_mut().config_epoch = Epoch::default();
            self.topology.current_epoch = Epoch::default();
            self.topology.last_vote_epoch = Epoch::default();
        }
        self.forgotten.clear();
        self.topology.forget_shards();
        self.forget_transfers(true);
        self.check_primary_state();
        self.changed();
    }

    /// The effects of all orders since the last event.
    pub fn effects(&mut self, now: Moment) -> Vec<Effect> {
        self.finish(now)
    }
}
