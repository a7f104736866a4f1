//! The owners of slots, for the request path. For a slot of this node, a command costs one relaxed load from
//! a bitmap of 2 KiB.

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

use super::{Address, Moment, Topology};

/// The node that serves a slot, and the answer that a client gets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ownership {
    /// This node.
    Mine,
    /// Another node. The client is redirected there.
    Other(Address),
    /// No node: `CLUSTERDOWN Hash slot not served`.
    Unassigned,
    /// This node, but the keys are migrating to another one. A client that asks for a key that is not here
    /// any more is redirected there.
    Migrating(Address),
    /// Another node, whose keys are coming to this one. Clients that were redirected here send ASKING.
    Importing {
        /// The owner of the slot; `None` if there is none.
        from: Option<Address>,
    },
    /// This node or already another one. Commands wait until the transfer is finished.
    InTransfer,
    /// The cluster is in state fail: `CLUSTERDOWN The cluster is down`. The configuration may let some
    /// commands through.
    Down {
        /// The node that would serve the slot; `None` for this node.
        elsewhere: Option<Address>,
    },
}

/// The slots of the cluster, shared by every connection of a node.
#[derive(Debug)]
pub struct ClusterView {
    /// Bit `n % 64` of word `n / 64` is set while this node serves slot `n` completely. All bits are clear
    /// while the cluster is down.
    mine: [AtomicU64; SLOTS / 64],
    table: RwLock<Arc<Table>>,
    /// Moment 0 of the engine, as time since the machine's start. This clock also counts while the machine
    /// sleeps, so leases end then.
    started: Duration,
    /// End of this node's lease, milliseconds after `started`. Until then it may answer without asking
    /// others.
    leased_until: AtomicU64,
    /// True if nodes connect to each other with TLS.
    encrypted: bool,
    /// Counts changes of the slots that this node serves, and of its lease.
    changes: watch::Sender<u64>,
}

/// The owners of all slots at one moment.
#[derive(Debug, Clone)]
pub struct Owners(Arc<Table>);

/// The owner of a slot, whatever the state of the slot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Owner {
    /// This node.
    Me,
    /// The node with this address for clients.
    At(SocketAddr),
    /// No node, or one whose address is not known.
    Unknown,
}

impl Owners {
    /// The owner of this slot.
    pub fn of(&self, slot: Slot) -> Owner {
        match self.0.owners[slot.index()] {
            NOBODY => Owner::Unknown,
            MINE => Owner::Me,
            place => self.0.client(&self.0.addresses[usize::from(place)]).map_or(Owner::Unknown, Owner::At),
        }
    }

    /// True if another node with this address for clients owned any slot.
    pub fn is_owner(&self, address: SocketAddr) -> bool {
        self.0.addresses.iter().skip(1).any(|known| self.0.client(known) == Some(address))
    }
}

/// The owners of all slots, for commands that this node does not serve.
#[derive(Debug)]
struct Table {
    up: bool,
    /// Index into `addresses` by slot.
    owners: Box<[u16]>,
    /// The addresses of the owners. Index [`MINE`] is this node.
    addresses: Vec<Address>,
    /// True if nodes use each other's ports for TLS.
    encrypted: bool,
    /// Slots of this node that are moving.
    moving: BTreeMap<Slot, Ownership>,
    /// Slots of the primary that this node follows.
    followed: SlotSet,
    /// Names of the nodes past their handshake, sorted.
    names: Vec<NodeId>,
}

impl Table {
    /// The address at which this node is a client of another one.
    fn client(&self, address: &Address) -> Option<SocketAddr> {
        address.over(self.encrypted).client()
    }
}

const NOBODY: u16 = u16::MAX;
const MINE: u16 = 0;
const _: () = assert!(CLUSTER_NODES_MAX < NOBODY as usize);

impl ClusterView {
    /// The view of a node that serves every slot alone (`cluster-enabled no`).
    pub fn alone() -> ClusterView {
        let table = Table {
            up: true,
            owners: vec![MINE; SLOTS].into(),
            addresses: vec![Address::UNKNOWN],
            encrypted: false,
            moving: BTreeMap::new(),
            followed: SlotSet::new(),
            names: Vec::new(),
        };
        ClusterView {
            mine: [const { AtomicU64::new(u64::MAX) }; SLOTS / 64],
            table: RwLock::new(Arc::new(table)),
            started: time::uptime(),
            leased_until: AtomicU64::new(u64::MAX),
            encrypted: false,
            changes: watch::Sender::new(0),
        }
    }

    /// The view of a cluster node that serves nothing yet. `encrypted` is true if nodes connect to each other
    /// with TLS.
    pub fn down(encrypted: bool) -> ClusterView {
        let table = Table {
            up: false,
            owners: vec![NOBODY; SLOTS].into(),
            addresses: Vec::new(),
            encrypted,
            moving: BTreeMap::new(),
            followed: SlotSet::new(),
            names: Vec::new(),
        };
        ClusterView {
            mine: [const { AtomicU64::new(0) }; SLOTS / 64],
            table: RwLock::new(Arc::new(table)),
            started: time::uptime(),
            leased_until: AtomicU64::new(0),
            encrypted,
            changes: watch::Sender::new(0),
        }
    }

    /// The present time on the engine's clock.
    pub fn now(&self) -> Moment {
        let since = time::uptime().saturating_sub(self.started);
        Moment::from_ms(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
    }

    /// True while this node may answer alone, because a majority has promised to elect no other node. It is
    /// checked right before replies are sent. So a process that was stopped for a while does not send old
    /// answers.
    #[inline]
    pub fn is_leased(&self) -> bool {
        let until = self.leased_until.load(Ordering::Relaxed);
        let leased = until == u64::MAX || self.now().as_ms() < until;
        #[cfg(feature = "sim")]
        if !leased && rustidocs_runtime::sim::strikes("old-primary-writes") {
            return true;
        }
        leased
    }

    /// Sets the end of the lease; `None` for no end.
    pub fn lease(&self, until: Option<Moment>) {
        let until = until.map_or(u64::MAX, Moment::as_ms);
        if self.leased_until.swap(until, Ordering::Relaxed) != until {
            self.changes.send_modify(|count| *count += 1);
        }
    }

    /// A counter that changes when the served slots or the lease change.
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }

    /// True if this node serves the slot now. The hot path asks only this.
    #[inline]
    pub fn is_mine(&self, slot: Slot) -> bool {
        self.mine[slot.index() / 64].load(Ordering::Relaxed) & (1 << (slot.index() % 64)) != 0
    }

    /// The node that serves the slot.
    pub fn owner(&self, slot: Slot) -> Ownership {
        if self.is_mine(slot) {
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

    /// True if the slot is this node's, and its keys are migrating to another node.
    pub fn is_migrating(&self, slot: Slot) -> bool {
        matches!(self.owner(slot), Ownership::Migrating(_))
    }

    /// The present owners of all slots.
    pub fn owners(&self) -> Owners {
        Owners(Arc::clone(&self.table.read()))
    }

    /// True if the slot belongs to the primary that this node follows.
    pub fn follows(&self, slot: Slot) -> bool {
        self.table.read().followed.contains(slot)
    }

    /// True if the cluster is in state ok.
    pub fn up(&self) -> bool {
        self.table.read().up
    }

    /// True if a node of this name is past its handshake.
    pub fn knows(&self, id: NodeId) -> bool {
        self.table.read().names.binary_search(&id).is_ok()
    }

    /// Updates the view from the topology. Slots that this node loses are stopped first.
    pub fn show(&self, topology: &Topology, up: bool) {
        let mut owners = vec![NOBODY; SLOTS];
        let mut addresses = vec![topology.me().address.unwrap_or(Address::UNKNOWN)];
        let mut fill = |slots: &SlotSet, place: u16| {
            for range in slots.ranges() {
                owners[usize::from(*range.start())..=usize::from(*range.end())].fill(place);
            }
        };
        fill(topology.me().slots(), MINE);
        for peer in topology.peers().filter(|p| p.votes()) {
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
            // The new node's address is unknown, so no client can be sent there. Commands wait.
            moving.insert(*slot, address_of(to).map_or(Ownership::InTransfer, Ownership::Migrating));
        }
        for slot in topology.moves.importing.keys() {
            let from = topology.owner(*slot).and_then(|owner| owner.address);
            moving.insert(*slot, Ownership::Importing { from });
        }
        if topology.me().primary.is_none() {
            for slot in topology.given().iter().filter(|slot| topology.me().slots().contains(*slot)) {
                served.remove(slot);
                moving.insert(slot, Ownership::InTransfer);
            }
            // This node will own these slots in a moment.
            moving.extend(topology.claiming().map(|slot| (slot, Ownership::InTransfer)));
        }
        let names = topology.members().filter(|m| m.joined()).map(|m| m.id).collect();
        self.serve_only(&served);
        let followed = topology.my_primary().map(|primary| primary.slots().clone()).unwrap_or_default();
        *self.table.write() = Arc::new(Table {
            up,
            owners: owners.into(),
            addresses,
            encrypted: self.encrypted,
            moving,
            followed,
            names,
        });
        self.store(&served);
        self.changes.send_modify(|count| *count += 1);
    }

    fn serve_only(&self, slots: &SlotSet) {
        for (word, keep) in self.mine.iter().zip(words(slots)) {
            word.fetch_and(keep, Ordering::Relaxed);
        }
    }

    fn store(&self, slots: &SlotSet) {
        for (word, bits) in self.mine.iter().zip(words(slots)) {
            word.store(bits, Ordering::Relaxed);
        }
    }
}

/// The set as 64-bit words, read from its little-endian wire form.
fn words(slots: &SlotSet) -> impl Iterator<Item = u64> {
    let wire = slots.to_wire();
    (0..SLOTS / 64).map(move |word| {
        let mut bytes = [0; 8];
        bytes.copy_from_slice(&wire[word * 8..word * 8 + 8]);
        u64::from_le_bytes(bytes)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::topology::tests::{address, id, three_nodes};

    fn slot(number: u16) -> Slot {
        Slot::new(number).unwrap()
    }

    #[test]
    fn each_slot_has_the_answer_of_the_topology() {
        let mut topology = three_nodes();
        topology.assign(slot(63), id(1));
        topology.assign(slot(64), id(2));
        let view = ClusterView::down(false);
        assert_eq!(view.owner(slot(63)), Ownership::Unassigned);
        view.show(&topology, true);
        assert_eq!(view.owner(slot(63)), Ownership::Mine);
        assert_eq!(view.owner(slot(64)), Ownership::Other(address(2)));
        assert_eq!(view.owner(slot(65)), Ownership::Unassigned);
        let owners = view.owners();
        let second = address(2).client().unwrap();
        assert_eq!([63, 64, 65].map(|n| owners.of(slot(n))), [Owner::Me, Owner::At(second), Owner::Unknown]);
        assert!(owners.is_owner(second) && !owners.is_owner(address(3).client().unwrap()));
        assert!(view.knows(id(3)) && !view.knows(id(4)));
    }

    #[test]
    fn a_slot_that_moves_to_a_node_without_an_address_is_not_taken_for_a_whole_one() {
        let mut topology = three_nodes();
        topology.assign(slot(1), id(1));
        topology.moves.migrating.insert(slot(1), id(2));
        let view = ClusterView::down(false);
        view.show(&topology, true);
        assert_eq!(view.owner(slot(1)), Ownership::Migrating(address(2)));
        topology.member_mut(id(2)).unwrap().address = None;
        view.show(&topology, true);
        assert_eq!(view.owner(slot(1)), Ownership::InTransfer);
    }

    #[test]
    fn a_cluster_that_is_down_serves_nothing_but_says_who_would() {
        let mut topology = three_nodes();
        topology.assign(slot(1), id(1));
        topology.assign(slot(2), id(2));
        let view = ClusterView::down(false);
        view.show(&topology, true);
        view.show(&topology, false);
        assert!(!view.is_mine(slot(1)) && !view.up());
        assert_eq!(view.owner(slot(1)), Ownership::Down { elsewhere: None });
        assert_eq!(view.owner(slot(2)), Ownership::Down { elsewhere: Some(address(2)) });
        assert_eq!(view.owner(slot(3)), Ownership::Unassigned);
    }

    #[test]
    fn a_slot_on_the_move_is_nobodys_whole() {
        let mut topology = three_nodes();
        topology.assign(slot(1), id(1));
        topology.assign(slot(2), id(2));
        topology.moves.migrating.insert(slot(1), id(3));
        topology.moves.importing.insert(slot(2), id(2));
        let view = ClusterView::down(false);
        view.show(&topology, true);
        assert!(!view.is_mine(slot(1)));
        assert_eq!(view.owner(slot(1)), Ownership::Migrating(address(3)));
        assert_eq!(view.owner(slot(2)), Ownership::Importing { from: Some(address(2)) });
        topology.moves.end(slot(1));
        view.show(&topology, true);
        assert_eq!(view.owner(slot(1)), Ownership::Mine);
    }

    #[test]
    fn alone_every_slot_is_mine() {
        let view = ClusterView::alone();
        assert!(Slot::all().all(|s| view.owner(s) == Ownership::Mine) && view.up());
    }
}
