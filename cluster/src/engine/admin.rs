//! Admin operations: the `CLUSTER` commands that modify state. Each is either rejected or applied in full.

use std::net::IpAddr;

use rustidocs_runtime::rng::Rng;
use shared::epoch::Epoch;
use shared::limits::EPOCH_MAX;
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::effect::Effect;
use super::engine::Engine;
use super::handshake::random_node_id;
use crate::keyspace::SlotKeys;
use crate::topology::{Address, Member, MonotonicTime, ShardId, SlotMoves, TransferRole};

/// Time to ignore gossip about a forgotten node, in milliseconds (Redis Cluster specification, FORGET).
const FORGOTTEN_MS: u64 = 60_000;

/// Errors returned by admin commands. The messages match those of Redis.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ClusterAdminError {
    /// FORGET was called with this node's own ID.
    #[error("I tried hard but I can't forget myself...")]
    ForgetMyself,
    /// FORGET was called with the ID of this node's primary.
    #[error("Can't forget my master!")]
    ForgetMyPrimary,
    /// Unknown node ID.
    #[error("Unknown node {0}")]
    UnknownNode(String),
    /// A slot to be added already has an owner.
    #[error("Slot {0} is already busy")]
    Busy(u16),
    /// A slot to be removed has no owner.
    #[error("Slot {0} is already unassigned")]
    Unassigned(u16),
    /// SETSLOT MIGRATING was called for another node's slot.
    #[error("I'm not the owner of hash slot {0}")]
    NotOwner(u16),
    /// SETSLOT IMPORTING was called for a slot that this node already owns.
    #[error("I'm already the owner of hash slot {0}")]
    AlreadyOwner(u16),
    /// SETSLOT MIGRATING or IMPORTING was called with an unknown node.
    #[error("I don't know about node {0}")]
    Stranger(String),
    /// SETSLOT NODE would reassign a slot that still has keys on this node.
    #[error("Can't assign hashslot {0} to a different node while I still hold keys for this hash slot.")]
    HoldsKeys(u16),
    /// REPLICATE was called with this node's own ID.
    #[error("Can't replicate myself")]
    ReplicateMyself,
    /// REPLICATE was called with a replica's ID.
    #[error("I can only replicate a master, not a replica.")]
    ReplicaOfReplica,
    /// REPLICATE was called with the ID of a primary that has no log.
    #[error("A primary with replicas requires a log: appendonly must be yes on node {0}")]
    KeepsNoLog(NodeId),
    /// REPLICATE was called on a node that is not empty and would lose data.
    #[error("To set a master the node must be empty and without assigned slots.")]
    NotEmpty,
    /// SETSLOT was called with a replica's ID.
    #[error("Target node is not a master")]
    TargetIsReplica,
    /// ADDSLOTS was called on a replica.
    #[error("This node is a replica: only masters own slots")]
    OwnsNothing,
    /// SETSLOT was called on a replica.
    #[error("You can use SETSLOT only with masters.")]
    NotPrimary,
    /// The slot is already migrating.
    #[error("Slot {0} is already being migrated")]
    OnTheMove(u16),
    /// The slot was released to a node that can claim it at any time.
    #[error(
        "Slot {0} was handed over to node {1}, which can claim it at any time. To finish the move, send it \
         CLUSTER SETSLOT {0} NODE {1}"
    )]
    LetGo(u16, NodeId),
    /// The current owner has not yet confirmed that the slot is empty.
    #[error("The owner of slot {0} has not released it")]
    NotLetGo(u16),
    /// The slot to be claimed was not imported.
    #[error("Slot {0} is not importing")]
    NotImporting(u16),
    /// The slot is not migrating, or is migrating to another node.
    #[error("Slot {0} is not migrating to that node")]
    NotMigrating(u16),
    /// The source node does not own the slots.
    #[error("Hash slot {0} is not served by the source node")]
    NotTheirs(u16),
    /// The address of the MIGRATESLOTS target is unknown.
    #[error("The address of the target node is unknown")]
    NoAddress,
    /// This node is involved in too many transfers.
    #[error("Too many slot migrations at once")]
    TooManyTransfers,
    /// The transfer has finished or was rejected.
    #[error("The slot migration has already finished")]
    TransferOver,
    /// SET-CONFIG-EPOCH was called on a node that already has peers.
    #[error("The user can assign a config epoch only when the node does not know any other node.")]
    NotAlone,
    /// SET-CONFIG-EPOCH was called on a node that already has a config epoch.
    #[error("Node config epoch is already non-zero")]
    EpochSet,
    /// The epoch passed to SET-CONFIG-EPOCH is out of range.
    #[error("Invalid config epoch specified: {0}")]
    BadEpoch(i64),
}

/// The result of BUMPEPOCH.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BumpResult {
    /// The node has a new epoch.
    To(Epoch),
    /// The node already had the highest epoch.
    Still(Epoch),
}

impl Engine {
    /// `CLUSTER MEET`: starts a handshake with the given address, unless a handshake is already in progress.
    pub fn meet(&mut self, ip: IpAddr, port: u16, bus_port: u16, now: MonotonicTime, rng: &mut Rng) {
        self.begin_handshake(Address { ip: Some(ip), port, tls_port: 0, bus_port }, true, now, rng);
    }

    /// `CLUSTER FORGET`.
    ///
    /// # Errors
    /// Fails if the ID is unknown or refers to this node.
    pub fn forget(&mut self, id: NodeId, now: MonotonicTime) -> Result<(), ClusterAdminError> {
        if id == self.topology.my_id() {
            return Err(ClusterAdminError::ForgetMyself);
        }
        if self.topology.member(id).is_none() {
            return Err(ClusterAdminError::UnknownNode(id.to_string()));
        }
        if self.topology.me().primary == Some(id) {
            return Err(ClusterAdminError::ForgetMyPrimary);
        }
        self.forgotten.insert(id, now.after(FORGOTTEN_MS));
        // Trust the administrator that the node either lost the election or is permanently gone.
        self.topology.clear_votes(Some(id));
        self.drop_member(id, now);
        Ok(())
    }

    /// `CLUSTER REPLICATE`: makes this node a replica of the given primary. `is_empty` is true if this node
    /// has no keys.
    ///
    /// # Errors
    /// Fails if the other node is not a primary in the cluster, or if this node is a primary with slots or
    /// keys.
    pub fn replicate(
        &mut self,
        primary: NodeId,
        is_empty: bool,
        now: MonotonicTime,
        rng: &mut Rng,
    ) -> Result<(), ClusterAdminError> {
        let my_id = self.topology.my_id();
        let Some(member) = self.known_member(primary) else {
            return Err(ClusterAdminError::UnknownNode(primary.to_string()));
        };
        if primary == my_id {
            return Err(ClusterAdminError::ReplicateMyself);
        }
        if !member.is_primary() {
            return Err(ClusterAdminError::ReplicaOfReplica);
        }
        if !member.keeps_log {
            return Err(ClusterAdminError::KeepsNoLog(primary));
        }
        let me = self.topology.me();
        if me.primary.is_none() && !(me.slots().is_empty() && is_empty) {
            return Err(ClusterAdminError::NotEmpty);
        }
        self.topology.moves = SlotMoves::default();
        self.topology.primary_moves = SlotMoves::default();
        self.become_replica(primary);
        for id in self.peers_where(Member::has_joined) {
            self.send_heartbeat(id, now, rng);
        }
        Ok(())
    }

    /// Starts using a format level, which every node must support. A lower level has no effect.
    pub fn raise_format(&mut self, level: u32) {
        if level > self.topology.format {
            tracing::info!(
                format = level,
                "all nodes support a new format; earlier releases can no longer be used"
            );
            self.topology.format = level;
            self.mark_changed();
        }
    }

    /// `CLUSTER ADDSLOTS`, `ADDSLOTSRANGE`.
    ///
    /// # Errors
    /// Fails if any of the slots already has an owner.
    pub fn add_slots(&mut self, slots: &SlotSet) -> Result<(), ClusterAdminError> {
        if self.topology.me().primary.is_some() {
            return Err(ClusterAdminError::OwnsNothing);
        }
        if let Some(busy) = slots.iter().find(|&s| self.topology.owner(s).is_some()) {
            return Err(ClusterAdminError::Busy(busy.number()));
        }
        let my_id = self.topology.my_id();
        for slot in slots.iter() {
            self.topology.assign(slot, my_id);
            // Any import of these slots is now complete.
            self.topology.moves.importing.remove(&slot);
        }
        self.mark_changed();
        Ok(())
    }

    /// `CLUSTER DELSLOTS`, `DELSLOTSRANGE`: unassigns the slots in this node's view only.
    ///
    /// # Errors
    /// Fails if any of the slots is unassigned.
    pub fn delete_slots(&mut self, slots: &SlotSet) -> Result<(), ClusterAdminError> {
        if let Some(free) = slots.iter().find(|&s| self.topology.owner(s).is_none()) {
            return Err(ClusterAdminError::Unassigned(free.number()));
        }
        let lost = slots.iter().filter(|&s| self.topology.me().slots().contains(s)).collect();
        for slot in slots.iter() {
            self.topology.unassign(slot);
            self.topology.moves.end(slot);
        }
        self.drop_claims(slots);
        // Slots handed off to a shard that no longer exists keep their keys on this node, so an administrator
        // can add the slots back.
        self.topology.transfers.retain(|_, transfer| {
            if transfer.side == TransferRole::Giving {
                transfer.slots = transfer.slots.difference(slots);
            }
            !transfer.slots.is_empty()
        });
        self.notify_slots_lost(lost);
        self.mark_changed();
        Ok(())
    }

    /// `CLUSTER FLUSHSLOTS`: removes all slots from this node.
    pub fn flush_slots(&mut self) {
        let mine = self.topology.me().slots().clone();
        for slot in mine.iter() {
            self.topology.unassign(slot);
        }
        self.topology.moves = SlotMoves::default();
        self.notify_slots_lost(mine);
        self.mark_changed();
    }

    /// `CLUSTER SETSLOT slot MIGRATING to`: requests for keys that are not on this node are redirected to the
    /// target.
    ///
    /// # Errors
    /// Fails if this node does not own the slot or the target node is unknown.
    pub fn migrate_slot(&mut self, slot: Slot, to: NodeId) -> Result<(), ClusterAdminError> {
        self.ensure_primary()?;
        if !self.topology.me().slots().contains(slot) {
            return Err(ClusterAdminError::NotOwner(slot.number()));
        }
        self.ensure_not_in_transfer(slot)?;
        self.check_migration_peer(to, ClusterAdminError::Stranger)?;
        // The command can be reissued with the same target, or with the primary that replaced it.
        if !self.is_migrating_to(slot, to) {
            self.ensure_not_released(slot)?;
        }
        self.topology.moves.migrating.insert(slot, to);
        self.transfers.leaving.remove(&slot);
        self.topology.won.remove(&slot);
        self.mark_migration_started();
        Ok(())
    }

    /// `CLUSTER SETSLOT slot IMPORTING from`: starts accepting requests for the slot from clients that send
    /// ASKING.
    ///
    /// # Errors
    /// Fails if this node already owns the slot or the source node is unknown.
    pub fn import_slot(&mut self, slot: Slot, from: NodeId) -> Result<(), ClusterAdminError> {
        self.ensure_primary()?;
        if self.topology.me().slots().contains(slot) {
            return Err(ClusterAdminError::AlreadyOwner(slot.number()));
        }
        self.ensure_not_in_transfer(slot)?;
        self.check_migration_peer(from, ClusterAdminError::Stranger)?;
        self.topology.moves.importing.insert(slot, from);
        self.mark_migration_started();
        Ok(())
    }

    /// `CLUSTER SETSLOT slot STABLE`: cancels the migration. The slot stays with its owner.
    ///
    /// # Errors
    /// Fails if this node is not a primary or has already released the slot.
    pub fn set_slot_stable(&mut self, slot: Slot) -> Result<(), ClusterAdminError> {
        self.ensure_primary()?;
        self.ensure_not_released(slot)?;
        if let Some(claim) = self.pending_claim(slot) {
            self.cancel_claim(claim);
        }
        self.ensure_not_in_transfer(slot)?;
        self.topology.moves.end(slot);
        self.mark_changed();
        Ok(())
    }

    /// `CLUSTER SETSLOT slot NODE to`: completes a migration. `keys` indicates whether the slot still has
    /// keys on this node.
    ///
    /// - The old owner releases the slot, but keeps redirecting clients to the new owner until it receives
    ///   that node's claim. Otherwise the slot would be orphaned if the new owner crashed before saving the
    ///   claim.
    /// - For the same reason, other nodes update the slot's owner only when they receive the new owner's
    ///   claim.
    /// - The node that imported the slot claims it ([`Engine::claim_imported`]).
    ///
    /// # Errors
    /// Fails if the node is unknown, keys would be left behind, or the slot was assigned to another node.
    pub fn set_slot_node(&mut self, slot: Slot, to: NodeId, keys: SlotKeys) -> Result<(), ClusterAdminError> {
        self.ensure_primary()?;
        self.ensure_not_in_transfer(slot)?;
        self.check_migration_peer(to, ClusterAdminError::UnknownNode)?;
        let my_id = self.topology.my_id();
        let was_mine = self.topology.me().slots().contains(slot);
        if self.is_migrating_to(slot, to) {
            return self.release_slot(slot, to, keys);
        }
        if was_mine && to != my_id && keys != SlotKeys::None {
            return Err(ClusterAdminError::HoldsKeys(slot.number()));
        }
        if to != my_id && self.topology.moves.let_go.contains(&slot) {
            // The slot was already assigned to another node. We have not yet seen that node claim it or pass
            // it on.
            return Ok(());
        }
        self.ensure_not_released(slot)?;
        if self.is_import_target(slot, to) {
            return Err(ClusterAdminError::NotLetGo(slot.number()));
        }
        if !was_mine && to != my_id && self.topology.owner(slot).is_some() {
            // Wait for the new owner's claim. If we trusted the command, the old owner could lose the slot
            // before the new one has it.
            return Ok(());
        }
        if keys == SlotKeys::None {
            self.topology.moves.migrating.remove(&slot);
        }
        self.topology.assign(slot, to);
        if was_mine && to != my_id {
            self.notify_slots_lost([slot].into_iter().collect());
        }
        if to == my_id {
            self.mark_changed();
        } else {
            // The new owner claims the slot in a higher epoch.
            self.mark_gossip_change();
        }
        Ok(())
    }

    /// Returns an error if the slot is being transferred.
    pub(crate) fn ensure_not_in_transfer(&self, slot: Slot) -> Result<(), ClusterAdminError> {
        let open = self.topology.transfers.values().filter(|transfer| transfer.side.is_open());
        let moving = open.into_iter().any(|transfer| transfer.slots.contains(slot));
        if moving { Err(ClusterAdminError::OnTheMove(slot.number())) } else { Ok(()) }
    }

    pub(crate) fn ensure_primary(&self) -> Result<(), ClusterAdminError> {
        if self.topology.me().primary.is_some() { Err(ClusterAdminError::NotPrimary) } else { Ok(()) }
    }

    /// Returns an error if the node cannot be the source or target of a slot migration.
    fn check_migration_peer(
        &self,
        id: NodeId,
        unknown: fn(String) -> ClusterAdminError,
    ) -> Result<(), ClusterAdminError> {
        let member = self.known_member(id).ok_or_else(|| unknown(id.to_string()))?;
        if member.is_primary() { Ok(()) } else { Err(ClusterAdminError::TargetIsReplica) }
    }

    fn known_member(&self, id: NodeId) -> Option<&Member> {
        self.topology.member(id).filter(|member| member.has_joined())
    }

    /// `CLUSTER BUMPEPOCH`: assigns this node a new config epoch without consensus, unless its epoch is
    /// already the highest.
    pub fn bump_epoch(&mut self) -> BumpResult {
        let (mine, highest) = (self.topology.me().config_epoch, self.topology.highest_epoch());
        if mine != Epoch::default() && mine == highest {
            return BumpResult::Still(mine);
        }
        BumpResult::To(self.assign_new_epoch())
    }

    /// `CLUSTER SET-CONFIG-EPOCH`. Only allowed on a node with no peers and no config epoch.
    ///
    /// # Errors
    /// Fails if the node already has peers or a config epoch, or if the number is not a valid epoch.
    pub fn set_config_epoch(&mut self, epoch: i64) -> Result<(), ClusterAdminError> {
        let number = u64::try_from(epoch)
            .ok()
            .filter(|&e| e <= EPOCH_MAX)
            .ok_or(ClusterAdminError::BadEpoch(epoch))?;
        if self.topology.len() > 1 {
            return Err(ClusterAdminError::NotAlone);
        }
        if self.topology.me().config_epoch != Epoch::default() {
            return Err(ClusterAdminError::EpochSet);
        }
        self.topology.me_mut().config_epoch = Epoch(number);
        self.topology.current_epoch = self.topology.current_epoch.max(Epoch(number));
        self.mark_changed();
        Ok(())
    }

    /// `CLUSTER RESET`: forgets all peers and slots. With a new ID, also resets all epochs.
    pub fn reset(&mut self, new_name: Option<NodeId>, now: MonotonicTime, rng: &mut Rng) {
        self.flush_slots();
        let me = self.topology.me_mut();
        // This node leaves its old shard and is assigned a new shard ID.
        (me.primary, me.term, me.shard) = (None, Epoch::default(), ShardId(random_node_id(rng)));
        (self.topology.primary_state, self.topology.log_term) = (None, None);
        self.topology.in_sync_at_ms = None;
        self.drop_lease();
        for id in self.peers_where(|_| true) {
            self.drop_member(id, now);
        }
        if let Some(name) = new_name {
            self.topology.set_my_id(name);
            self.topology.me_mut().config_epoch = Epoch::default();
            self.topology.current_epoch = Epoch::default();
            self.topology.last_vote_epoch = Epoch::default();
        }
        self.forgotten.clear();
        self.topology.clear_shards();
        self.clear_transfers(true);
        self.check_primary_state();
        self.mark_changed();
    }

    /// Returns the driver actions queued by admin commands since the last event.
    pub fn effects(&mut self, now: MonotonicTime) -> Vec<Effect> {
        self.finish(now)
    }
}
