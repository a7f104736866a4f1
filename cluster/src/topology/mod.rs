//! The topology: a node's view of the cluster's members and of each slot's owner and epoch.
//!
//! This module performs no I/O and never reads the clock. The engine updates the topology, `CLUSTER` commands
//! read it, and [`nodes_conf`] persists it.
//!
//! # Layout
//!
//! - [`member`], [`contact`], [`address`]: one node's view of another; [`source`]: a replica's primary.
//! - [`claim`]: resolves conflicting claims to a slot. [`moves`]: key-by-key slot migration.
//! - [`transfer`]: streaming slot transfers between two shards.
//! - [`shard`]: records about a primary and its replicas, needed for lossless failover.
//! - [`nodes_conf`], [`describe`]: the text of `nodes.conf` and `CLUSTER NODES`.
//! - [`view`]: the slot ownership data used to route requests; `atomic_slots`: its lock-free slot sets.
//! - [`moment`]: monotonic timestamps for measuring elapsed time.

pub mod address;
mod atomic_slots;
pub mod claim;
pub mod contact;
pub mod describe;
pub mod member;
pub mod moment;
pub mod moves;
pub mod nodes_conf;
pub mod shard;
pub mod source;
pub mod transfer;
pub mod view;

use std::collections::BTreeMap;

use shared::epoch::Epoch;
use shared::format::FORMAT_MIN;
use shared::limits::SLOTS;
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

pub use address::{Address, Hostname};
pub(crate) use atomic_slots::AtomicSlotSet;
pub use claim::ClaimOutcome;
pub use contact::{Contact, OutboundLink, RunId};
pub use member::{Health, JoinStage, Member};
pub use moment::MonotonicTime;
pub use moves::SlotMoves;
pub use shard::{CopyId, InSyncSet, PrimaryState, Shard, ShardId, ShardTerms};
pub use source::PrimaryAddress;
pub use transfer::{Transfer, TransferId, TransferRole, Transfers};

/// A node's view of the cluster. The local node is always a member.
#[derive(Debug, Clone)]
pub struct Topology {
    my_id: NodeId,
    /// The cluster members, ordered by ID so that iteration is deterministic.
    members: BTreeMap<NodeId, Member>,
    /// The owner of each slot. Mirrors the members' slot sets.
    owners: Box<[Option<NodeId>]>,
    /// This node's migrating and importing slots.
    pub moves: SlotMoves,
    /// The migrating slots last reported by this replica's primary. If elected, this node continues the
    /// migrations.
    pub primary_moves: SlotMoves,
    /// The highest epoch this node has seen.
    pub current_epoch: Epoch,
    /// The epoch of this node's last vote. Persisted in `nodes.conf`, because a node votes only once per
    /// epoch.
    pub last_vote_epoch: Epoch,
    /// In-sync sets and votes that this node has recorded for each shard. Shards without records are left
    /// out.
    shards: BTreeMap<ShardId, Shard>,
    /// The term of the primary that this node's log was last in sync with, if any. If this node is a primary,
    /// this is its own term.
    pub log_term: Option<Epoch>,
    /// The state that this node persists as a primary. Set only if it is a primary and has opened its log at
    /// least once.
    pub primary_state: Option<PrimaryState>,
    /// The format level that this node's files use ([`shared::format`]). It never decreases.
    pub format: u32,
    /// True if this node started from a copy of its directory, and has not been in sync since.
    pub is_restored: bool,
    /// The last time at which this node is known to have had all saved writes, in Unix milliseconds.
    pub in_sync_at_ms: Option<u64>,
    /// The slot transfers of this node's shard.
    pub transfers: Transfers,
    /// Slots that are no longer claimed by their recorded owner. They are assigned to the next node that
    /// claims them.
    disclaimed: SlotSet,
    /// Slots imported key by key, with their source shards. An entry is kept until the old primary stops
    /// claiming the slot.
    pub won: BTreeMap<Slot, ShardId>,
}

impl Topology {
    /// Creates a single-node cluster with no slots.
    pub fn new(my_id: NodeId, address: Address) -> Topology {
        let me = Member::new(my_id, Some(address), JoinStage::Joined);
        Topology {
            my_id,
            members: BTreeMap::from([(my_id, me)]),
            owners: vec![None; SLOTS].into(),
            moves: SlotMoves::default(),
            primary_moves: SlotMoves::default(),
            current_epoch: Epoch::default(),
            last_vote_epoch: Epoch::default(),
            shards: BTreeMap::new(),
            log_term: None,
            primary_state: None,
            format: FORMAT_MIN,
            is_restored: false,
            in_sync_at_ms: None,
            transfers: Transfers::new(),
            disclaimed: SlotSet::new(),
            won: BTreeMap::new(),
        }
    }

    /// Returns this node's ID.
    pub fn my_id(&self) -> NodeId {
        self.my_id
    }

    /// Returns the member entry for the local node.
    pub fn me(&self) -> &Member {
        // The constructors insert this node's entry, and `remove` never removes it.
        &self.members[&self.my_id]
    }

    /// A mutable reference to this node.
    pub fn me_mut(&mut self) -> &mut Member {
        let me = Member::new(self.my_id, None, JoinStage::Joined);
        self.members.entry(self.my_id).or_insert(me)
    }

    /// Looks up a node by ID.
    pub fn member(&self, id: NodeId) -> Option<&Member> {
        self.members.get(&id)
    }

    /// Returns a mutable reference to the node with the given ID.
    pub fn member_mut(&mut self, id: NodeId) -> Option<&mut Member> {
        self.members.get_mut(&id)
    }

    /// All nodes in ID order, including the local node and nodes that are still in the handshake.
    pub fn members(&self) -> impl Iterator<Item = &Member> {
        self.members.values()
    }

    /// Returns a mutable iterator over all other nodes, ordered by ID.
    pub fn peers_mut(&mut self) -> impl Iterator<Item = &mut Member> {
        let my_id = self.my_id;
        self.members.values_mut().filter(move |m| m.id != my_id)
    }

    /// Returns all other nodes, ordered by ID.
    pub fn peers(&self) -> impl Iterator<Item = &Member> {
        self.members.values().filter(|m| m.id != self.my_id)
    }

    /// Returns a primary's replicas, ordered by ID.
    pub fn replicas(&self, primary: NodeId) -> impl Iterator<Item = &Member> {
        self.members.values().filter(move |m| m.has_joined() && m.primary == Some(primary))
    }

    /// The primary that this node follows.
    pub fn my_primary(&self) -> Option<&Member> {
        self.me().primary.and_then(|id| self.members.get(&id))
    }

    /// Number of known nodes, including the local node and nodes that are still in the handshake.
    pub(crate) fn len(&self) -> usize {
        self.members.len()
    }

    /// Number of nodes that own slots. A majority of these nodes forms a quorum.
    pub fn voter_count(&self) -> usize {
        self.members.values().filter(|m| m.is_voter()).count()
    }

    /// Number of nodes needed for a majority.
    pub fn majority(&self) -> usize {
        self.voter_count() / 2 + 1
    }

    /// This node's records for a shard.
    pub fn shard(&self, id: ShardId) -> Option<&Shard> {
        self.shards.get(&id)
    }

    /// Mutable access to this node's records for a shard, creating them if needed.
    pub fn shard_mut(&mut self, id: ShardId) -> &mut Shard {
        self.shards.entry(id).or_default()
    }

    /// All shards that this node has records for.
    pub fn shards(&self) -> impl Iterator<Item = (ShardId, &Shard)> {
        self.shards.iter().filter(|(_, shard)| !shard.is_empty()).map(|(&id, shard)| (id, shard))
    }

    /// Removes the records of shards that no longer have any members. This keeps the number of records from
    /// exceeding the number of nodes.
    pub fn prune_empty_shards(&mut self) {
        self.shards.retain(|shard, _| self.members.values().any(|member| member.shard == *shard));
    }

    /// Clears votes whose outcome is unknown, either for a single candidate or for all candidates.
    pub fn clear_votes(&mut self, candidate: Option<NodeId>) {
        for shard in self.shards.values_mut() {
            shard.votes.retain(|&id, _| candidate.is_some_and(|candidate| candidate != id));
        }
    }

    /// Clears all shard records.
    pub fn clear_shards(&mut self) {
        self.shards.clear();
    }

    /// Returns a shard's primary according to the local topology. If there are several, the primary with the
    /// highest term is returned.
    pub fn primary_of(&self, shard: ShardId) -> Option<&Member> {
        self.members
            .values()
            .filter(|m| m.is_primary() && m.shard == shard)
            .max_by_key(|m| (m.term, m.config_epoch))
    }

    /// Adds a node. Does nothing if the id is already known.
    pub fn insert(&mut self, member: Member) {
        debug_assert!(member.slots.is_empty(), "a new node must not have slots yet");
        self.members.entry(member.id).or_insert(member);
    }

    /// Removes a node and its slots. This node itself cannot be removed.
    pub fn remove(&mut self, id: NodeId) -> Option<Member> {
        if id == self.my_id {
            return None;
        }
        let member = self.members.remove(&id)?;
        let successor = self
            .primary_of(member.shard)
            .filter(|successor| successor.shard != self.me().shard)
            .map(|successor| successor.id);
        self.moves.remove_node(id, successor);
        self.primary_moves.remove_node(id, successor);
        for slot in member.slots.iter() {
            self.owners[slot.index()] = None;
        }
        self.prune_empty_shards();
        Some(member)
    }

    /// Replaces a node's temporary handshake id with its real id.
    pub fn rename(&mut self, temporary: NodeId, id: NodeId) {
        if self.members.contains_key(&id) {
            return;
        }
        if let Some(mut member) = self.members.remove(&temporary) {
            member.id = id;
            member.shard = ShardId(id);
            member.stage = JoinStage::Joined;
            self.members.insert(id, member);
        }
    }

    /// Changes this node's id, as `CLUSTER RESET HARD` does. The node must not own any slots.
    pub fn set_my_id(&mut self, id: NodeId) {
        if let Some(mut me) = self.members.remove(&self.my_id) {
            debug_assert!(me.slots.is_empty());
            me.id = id;
            me.shard = ShardId(id);
            self.my_id = id;
            self.members.insert(id, me);
        }
    }

    /// The owner of a slot.
    pub fn owner(&self, slot: Slot) -> Option<&Member> {
        self.owners[slot.index()].and_then(|id| self.members.get(&id))
    }

    /// Assigns a slot to a known primary, replacing any previous owner. Does nothing for unknown ids and
    /// replicas.
    pub fn assign(&mut self, slot: Slot, id: NodeId) {
        if self.members.get(&id).is_none_or(|member| member.primary.is_some()) {
            return;
        }
        self.unassign(slot);
        self.disclaimed.remove(slot);
        self.owners[slot.index()] = Some(id);
        if let Some(member) = self.members.get_mut(&id) {
            member.slots.insert(slot);
        }
    }

    /// Unassigns a slot. Returns true if it had an owner.
    pub fn unassign(&mut self, slot: Slot) -> bool {
        self.won.remove(&slot);
        let Some(id) = self.owners[slot.index()].take() else { return false };
        if let Some(member) = self.members.get_mut(&id) {
            member.slots.remove(slot);
        }
        true
    }

    /// Returns the slots that a member claims according to the local topology: the slots it owns, minus any
    /// that it has handed off.
    pub fn claimed_by(&self, member: &Member) -> SlotSet {
        let of_mine = member.id == self.my_id || self.me().primary == Some(member.id);
        let claimed = self.confirmed_slots(member);
        if of_mine { claimed.difference(&self.outgoing_slots()) } else { claimed }
    }

    /// Returns a member's slots, excluding any slots that the member no longer claims.
    pub fn confirmed_slots(&self, member: &Member) -> SlotSet {
        member.slots.difference(&self.disclaimed)
    }

    /// The slots this node's shard is handing off in unfinished transfers.
    pub fn outgoing_slots(&self) -> SlotSet {
        let giving = self.transfers.values().filter(|transfer| transfer.side == TransferRole::Giving);
        giving.flat_map(|transfer| transfer.slots.iter()).collect()
    }

    /// The slots this shard has imported key by key and is about to claim.
    pub fn pending_claims(&self) -> impl Iterator<Item = Slot> {
        let claiming = self.transfers.values().filter(|transfer| transfer.side == TransferRole::Claiming);
        claiming.flat_map(|transfer| transfer.slots.iter())
    }

    /// The slots this shard is handing off to the given shard in unfinished transfers.
    pub fn outgoing_slots_to(&self, shard: ShardId) -> SlotSet {
        let given = |transfer: &&Transfer| transfer.side == TransferRole::Giving && transfer.shard == shard;
        self.transfers.values().filter(given).flat_map(|transfer| transfer.slots.iter()).collect()
    }

    /// Applies the complete list of slots that a member claims. Any other slots that the member owns will be
    /// assigned to the next node that claims them.
    pub fn update_claimed_slots(&mut self, id: NodeId, claimed: &SlotSet) {
        let Some(member) = self.members.get(&id) else { return };
        let given_up = member.slots.difference(claimed);
        let kept = member.slots.difference(&given_up);
        self.disclaimed = self.disclaimed.difference(&kept).union(&given_up);
    }

    /// True if the slot's owner no longer claims it.
    pub fn is_claim_withdrawn(&self, slot: Slot) -> bool {
        self.disclaimed.contains(slot)
    }

    /// Number of slots with an owner.
    pub fn assigned_count(&self) -> usize {
        self.members.values().map(|m| m.slots.len()).sum()
    }

    /// Number of slots whose owner is not known to have failed.
    pub fn served_count(&self) -> usize {
        let failed = |m: &&Member| matches!(m.health, Health::Failed { .. });
        self.members.values().filter(|m| !failed(m)).map(|m| m.slots.len()).sum()
    }

    /// The highest config epoch of any node.
    pub fn highest_epoch(&self) -> Epoch {
        let claimed = self.members.values().map(|m| m.config_epoch).max().unwrap_or_default();
        claimed.max(self.current_epoch)
    }

    /// All slots without an owner.
    pub fn unassigned(&self) -> SlotSet {
        Slot::all().filter(|s| self.owners[s.index()].is_none()).collect()
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn id(n: u8) -> NodeId {
        NodeId::from_bytes([n; NodeId::BYTES])
    }

    pub(crate) fn address(n: u8) -> Address {
        Address { ip: Some([127, 0, 0, n].into()), port: 7000, tls_port: 0, bus_port: 17000 }
    }

    pub(crate) fn three_nodes() -> Topology {
        let mut topology = Topology::new(id(1), address(1));
        for n in 2..=3 {
            topology.insert(Member::new(id(n), Some(address(n)), JoinStage::Joined));
        }
        topology
    }

    fn assert_consistent(topology: &Topology) {
        for slot in Slot::all() {
            let holders: Vec<_> =
                topology.members().filter(|m| m.slots.contains(slot)).map(|m| m.id).collect();
            assert_eq!(holders.first().copied(), topology.owner(slot).map(|m| m.id));
            assert!(holders.len() <= 1);
        }
    }

    #[test]
    fn slot_ownership_indexes_stay_consistent() {
        let mut topology = three_nodes();
        let slot = Slot::new(7).unwrap();
        topology.assign(slot, id(2));
        topology.assign(slot, id(3));
        assert_consistent(&topology);
        assert_eq!(topology.owner(slot).unwrap().id, id(3));
        topology.remove(id(3));
        assert_consistent(&topology);
        assert!(topology.owner(slot).is_none());
        topology.assign(slot, id(9));
        assert!(topology.owner(slot).is_none());
        topology.member_mut(id(2)).unwrap().primary = Some(id(1));
        topology.assign(slot, id(2));
        assert_consistent(&topology);
        assert!(topology.owner(slot).is_none(), "a replica must not own slots");
    }

    #[test]
    fn node_cannot_remove_itself() {
        let mut topology = three_nodes();
        assert!(topology.remove(id(1)).is_none());
        assert_eq!(topology.me().id, id(1));
    }

    #[test]
    fn rename_replaces_the_temporary_node_id() {
        let mut topology = three_nodes();
        let handshake = JoinStage::Handshake { since: MonotonicTime::default(), meet: true };
        topology.insert(Member::new(id(50), Some(address(50)), handshake));
        topology.rename(id(50), id(4));
        assert!(topology.member(id(50)).is_none() && topology.member(id(4)).unwrap().has_joined());
    }
}
