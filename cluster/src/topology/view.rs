//! Slot ownership data used to route requests. Checking a local slot takes a single relaxed load from a 2 KiB
//! bitmap.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::RwLock;
use rustidocs_runtime::time::{self, Duration};
use shared::limits::{CLUSTER_NODES_MAX, SLOTS};
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;
use tokio::sync::watch;

use super::{Address, AtomicSlotSet, MonotonicTime, Topology};

/// Identifies the node that serves a slot, which determines the reply that a client receives.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ownership {
    /// This node serves the slot.
    Mine,
    /// Another node serves the slot, and the client is redirected to it.
    Other(Address),
    /// No node serves the slot. The client receives `CLUSTERDOWN Hash slot not served`.
    Unassigned,
    /// This node owns the slot, but its keys are migrating to another node. Requests for keys that have
    /// already moved are redirected to that node.
    Migrating(Address),
    /// Another node owns the slot, and this node is importing its keys. Clients that are redirected here send
    /// ASKING.
    Importing {
        /// The owner of the slot; `None` if there is none.
        from: Option<Address>,
    },
    /// This node is transferring the slot, and ownership may already have changed. Commands block until the
    /// transfer finishes.
    InTransfer,
    /// The cluster state is `fail`: `CLUSTERDOWN The cluster is down`. The configuration may still allow some
    /// commands.
    Down {
        /// The node that would serve the slot; `None` for this node.
        elsewhere: Option<Address>,
    },
}

/// The cluster's slot map, shared by all of a node's connections.
#[derive(Debug)]
pub struct ClusterView {
    /// The slots that this node serves completely. Empty while the cluster is down.
    mine: AtomicSlotSet,
    table: RwLock<Arc<OwnerTable>>,
    /// The engine's start time, measured from system boot. This clock keeps running during suspend, so leases
    /// still expire.
    started: Duration,
    /// Lease expiry, in milliseconds after `started`. Until then, this node can reply without contacting
    /// other nodes.
    leased_until: AtomicU64,
    /// True if nodes connect to each other with TLS.
    encrypted: bool,
    /// Counts changes to this node's served slots and lease.
    changes: watch::Sender<u64>,
}

/// A snapshot of slot ownership.
#[derive(Debug, Clone)]
pub struct Owners(Arc<OwnerTable>);

/// A slot's owner, regardless of the slot's state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SlotOwner {
    /// This node owns the slot.
    Me,
    /// The node with this client address.
    At(SocketAddr),
    /// The slot has no owner, or the owner's address is unknown.
    Unknown,
}

impl Owners {
    /// The owner of this slot.
    pub fn for_slot(&self, slot: Slot) -> SlotOwner {
        match self.0.owners[slot.index()] {
            NOBODY => SlotOwner::Unknown,
            MINE => SlotOwner::Me,
            place => self
                .0
                .client_address(&self.0.addresses[usize::from(place)])
                .map_or(SlotOwner::Unknown, SlotOwner::At),
        }
    }

    /// True if the remote node with this client address owns any slots in this snapshot.
    pub fn is_owner(&self, address: SocketAddr) -> bool {
        self.0.addresses.iter().skip(1).any(|known| self.0.client_address(known) == Some(address))
    }
}

/// A table of all slot owners, used to route commands for slots that this node does not serve.
#[derive(Debug, Default)]
struct OwnerTable {
    up: bool,
    /// Maps each slot to an index into `addresses`.
    owners: Box<[u16]>,
    /// The addresses of the owners. Index [`MINE`] is this node.
    addresses: Vec<Address>,
    /// True if nodes use each other's TLS ports.
    encrypted: bool,
    /// This node's slots that are being moved.
    moving: BTreeMap<Slot, Ownership>,
    /// Slots of the primary that this node follows.
    followed: SlotSet,
    /// Sorted ids of the nodes that have completed the handshake.
    names: Vec<NodeId>,
}

impl OwnerTable {
    /// The address for connecting to another node as a client.
    fn client_address(&self, address: &Address) -> Option<SocketAddr> {
        address.for_transport(self.encrypted).client()
    }
}

const NOBODY: u16 = u16::MAX;
const MINE: u16 = 0;
const _: () = assert!(CLUSTER_NODES_MAX < NOBODY as usize);

impl ClusterView {
    /// The view of a standalone node, which serves every slot (`cluster-enabled no`).
    pub fn standalone() -> ClusterView {
        let (view, owners) = (ClusterView::down(false), vec![MINE; SLOTS].into());
        let table = OwnerTable { up: true, owners, addresses: vec![Address::UNKNOWN], ..Default::default() };
        view.mine.replace(&Slot::all().collect());
        ClusterView { table: RwLock::new(Arc::new(table)), leased_until: AtomicU64::new(u64::MAX), ..view }
    }

    /// Creates the view for a cluster node that does not serve any slots yet. `encrypted` is true if nodes
    /// connect to each other with TLS.
    pub fn down(encrypted: bool) -> ClusterView {
        let table = OwnerTable { owners: vec![NOBODY; SLOTS].into(), encrypted, ..OwnerTable::default() };
        ClusterView {
            mine: AtomicSlotSet::default(),
            table: RwLock::new(Arc::new(table)),
            started: time::uptime(),
            leased_until: AtomicU64::new(0),
            encrypted,
            changes: watch::Sender::new(0),
        }
    }

    /// The current time on the engine's clock.
    pub fn now(&self) -> MonotonicTime {
        let since = time::uptime().saturating_sub(self.started);
        MonotonicTime::from_ms(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
    }

    /// True while this node holds a lease, meaning that a majority has agreed not to elect another primary
    /// and this node can reply without contacting them. Checked just before replies are sent, so that a
    /// process that was paused does not send stale replies.
    #[inline]
    pub fn has_lease(&self) -> bool {
        let until = self.leased_until.load(Ordering::Relaxed);
        let leased = until == u64::MAX || self.now().as_ms() < until;
        #[cfg(feature = "sim")]
        if !leased && rustidocs_runtime::sim::trigger_bug("old-primary-writes") {
            return true;
        }
        leased
    }

    /// Sets the lease expiry time. `None` means that the lease never expires.
    pub fn set_lease(&self, until: Option<MonotonicTime>) {
        let until = until.map_or(u64::MAX, MonotonicTime::as_ms);
        if self.leased_until.swap(until, Ordering::Relaxed) != until {
            self.changes.send_modify(|count| *count += 1);
        }
    }

    /// A counter that changes when the served slots or the lease change.
    pub fn watch_changes(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }

    /// True if this node currently serves the slot. This is the only check on the hot path.
    #[inline]
    pub fn serves_slot(&self, slot: Slot) -> bool {
        self.mine.contains(slot, Ordering::Relaxed)
    }

    /// The node that serves the slot.
    pub fn owner(&self, slot: Slot) -> Ownership {
        if self.serves_slot(slot) {
            return Ownership::Mine;
        }
        let table = Arc::clone(&self.table.read());
        if table.up
            && let Some(moving) = table.moving.get(&slot)
        {
            return *moving;
        }
        let owner = table.owners[slot.index()];
        if owner == NOBODY {
            return Ownership::Unassigned;
        }
        let elsewhere = (owner != MINE).then(|| table.addresses[usize::from(owner)]);
        match elsewhere {
            _ if !table.up => Ownership::Down { elsewhere },
            Some(address) => Ownership::Other(address),
            None => Ownership::Mine,
        }
    }

    /// True if this node owns the slot and is migrating its keys to another node.
    pub fn is_migrating(&self, slot: Slot) -> bool {
        matches!(self.owner(slot), Ownership::Migrating(_))
    }

    /// The current owners of all slots.
    pub fn owners(&self) -> Owners {
        Owners(Arc::clone(&self.table.read()))
    }

    /// True if the slot belongs to the primary that this node follows.
    pub fn replicates_slot(&self, slot: Slot) -> bool {
        self.table.read().followed.contains(slot)
    }

    /// True if the cluster state is ok.
    pub fn is_up(&self) -> bool {
        self.table.read().up
    }

    /// True if a node with this id has completed its handshake.
    pub fn has_node(&self, id: NodeId) -> bool {
        self.table.read().names.binary_search(&id).is_ok()
    }

    /// Updates the view from the topology. Slots that the node no longer owns are disabled first.
    pub fn update(&self, topology: &Topology, up: bool) {
        let mut owners = vec![NOBODY; SLOTS];
        let mut addresses = vec![topology.me().address.unwrap_or(Address::UNKNOWN)];
        let mut fill = |slots: &SlotSet, place: u16| {
            for range in slots.ranges() {
                owners[usize::from(*range.start())..=usize::from(*range.end())].fill(place);
            }
        };
        fill(topology.me().slots(), MINE);
        for peer in topology.peers().filter(|p| p.is_voter()) {
            // A node without an address gets port 0, as in Redis, until its address is known.
            addresses.push(peer.address.unwrap_or(Address::UNKNOWN));
            let place = u16::try_from(addresses.len() - 1).unwrap_or(NOBODY);
            fill(peer.slots(), place);
        }
        let mut served = if up { topology.me().slots().clone() } else { SlotSet::new() };
        let address_of = |id: &NodeId| topology.member(*id).and_then(|member| member.address);
        let mut moving = BTreeMap::new();
        for (slot, to) in &topology.moves.migrating {
            served.remove(*slot);
            // The new node's address is unknown, so clients cannot be redirected. Commands block.
            moving.insert(*slot, address_of(to).map_or(Ownership::InTransfer, Ownership::Migrating));
        }
        for slot in topology.moves.importing.keys() {
            let from = topology.owner(*slot).and_then(|owner| owner.address);
            moving.insert(*slot, Ownership::Importing { from });
        }
        if topology.me().primary.is_none() {
            for slot in topology.outgoing_slots().iter().filter(|slot| topology.me().slots().contains(*slot))
            {
                served.remove(slot);
                moving.insert(slot, Ownership::InTransfer);
            }
            // This node is about to own these slots.
            moving.extend(topology.pending_claims().map(|slot| (slot, Ownership::InTransfer)));
        }
        let names = topology.members().filter(|m| m.has_joined()).map(|m| m.id).collect();
        self.mine.retain(&served);
        let followed = topology.my_primary().map(|primary| primary.slots().clone()).unwrap_or_default();
        let (owners, encrypted) = (owners.into(), self.encrypted);
        let table = OwnerTable { up, owners, addresses, encrypted, moving, followed, names };
        *self.table.write() = Arc::new(table);
        self.mine.replace(&served);
        self.changes.send_modify(|count| *count += 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::topology::tests::{address, id, three_nodes};

    fn slot(number: u16) -> Slot {
        Slot::new(number).unwrap()
    }

    #[test]
    fn ownership_matches_topology() {
        let mut topology = three_nodes();
        topology.assign(slot(63), id(1));
        topology.assign(slot(64), id(2));
        let view = ClusterView::down(false);
        assert_eq!(view.owner(slot(63)), Ownership::Unassigned);
        view.update(&topology, true);
        assert_eq!(view.owner(slot(63)), Ownership::Mine);
        assert_eq!(view.owner(slot(64)), Ownership::Other(address(2)));
        assert_eq!(view.owner(slot(65)), Ownership::Unassigned);
        let owners = view.owners();
        let second = address(2).client().unwrap();
        assert_eq!(
            [63, 64, 65].map(|n| owners.for_slot(slot(n))),
            [SlotOwner::Me, SlotOwner::At(second), SlotOwner::Unknown]
        );
        assert!(owners.is_owner(second) && !owners.is_owner(address(3).client().unwrap()));
        assert!(view.has_node(id(3)) && !view.has_node(id(4)));
    }

    #[test]
    fn slot_is_marked_in_transfer_if_the_target_address_is_unknown() {
        let mut topology = three_nodes();
        topology.assign(slot(1), id(1));
        topology.moves.migrating.insert(slot(1), id(2));
        let view = ClusterView::down(false);
        view.update(&topology, true);
        assert_eq!(view.owner(slot(1)), Ownership::Migrating(address(2)));
        topology.member_mut(id(2)).unwrap().address = None;
        view.update(&topology, true);
        assert_eq!(view.owner(slot(1)), Ownership::InTransfer);
    }

    #[test]
    fn slot_owners_are_still_reported_while_cluster_is_down() {
        let mut topology = three_nodes();
        topology.assign(slot(1), id(1));
        topology.assign(slot(2), id(2));
        let view = ClusterView::down(false);
        view.update(&topology, true);
        view.update(&topology, false);
        assert!(!view.serves_slot(slot(1)) && !view.is_up());
        assert_eq!(view.owner(slot(1)), Ownership::Down { elsewhere: None });
        assert_eq!(view.owner(slot(2)), Ownership::Down { elsewhere: Some(address(2)) });
        assert_eq!(view.owner(slot(3)), Ownership::Unassigned);
    }

    #[test]
    fn migrating_slot_is_not_fully_served_by_either_node() {
        let mut topology = three_nodes();
        topology.assign(slot(1), id(1));
        topology.assign(slot(2), id(2));
        topology.moves.migrating.insert(slot(1), id(3));
        topology.moves.importing.insert(slot(2), id(2));
        let view = ClusterView::down(false);
        view.update(&topology, true);
        assert!(!view.serves_slot(slot(1)));
        assert_eq!(view.owner(slot(1)), Ownership::Migrating(address(3)));
        assert_eq!(view.owner(slot(2)), Ownership::Importing { from: Some(address(2)) });
        topology.moves.end(slot(1));
        view.update(&topology, true);
        assert_eq!(view.owner(slot(1)), Ownership::Mine);
    }

    #[test]
    fn standalone_node_owns_every_slot() {
        let view = ClusterView::standalone();
        assert!(Slot::all().all(|s| view.owner(s) == Ownership::Mine) && view.is_up());
    }
}
