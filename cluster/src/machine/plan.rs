//! Computes the next step toward the target layout. The result depends only on gossip state, so all machines
//! arrive at the same step.
//!
//! On each machine that stays in the cluster, one node is the designated primary (`keepers`), whether or not
//! it has been promoted yet. The machine's other nodes are reserved for use as replicas. With fewer than
//! three machines, there is only one designated primary.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use shared::limits::{MACHINES_FOR_FAILOVER, SAVED_COPIES_MIN, SHARD_COPIES};
use shared::node_id::NodeId;
use shared::slot_set::SlotSet;

use crate::rebalance::overview::Primary;
use crate::rebalance::plan;

/// The planner's view of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Peer {
    /// The node ID.
    pub id: NodeId,
    /// The machine name.
    pub machine: String,
    /// True if the machine is leaving the cluster.
    pub is_leaving: bool,
    /// The node's primary; `None` if it is a primary.
    pub primary: Option<NodeId>,
    /// The slots that the node owns.
    pub slots: SlotSet,
}

/// A plan step, executed by a single node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LayoutStep {
    /// This replica takes over from its primary.
    TakeOver(NodeId),
    /// A node becomes the replica of a primary.
    Replicate {
        /// The node.
        node: NodeId,
        /// Its new primary.
        primary: NodeId,
    },
    /// This replica becomes an empty primary.
    Release(NodeId),
    /// Slots move to another primary.
    Move(plan::SlotMove),
}

impl LayoutStep {
    /// The node that executes the step.
    pub fn node(&self) -> NodeId {
        match self {
            LayoutStep::TakeOver(node) | LayoutStep::Replicate { node, .. } | LayoutStep::Release(node) => {
                *node
            }
            LayoutStep::Move(step) => step.from,
        }
    }
}

/// Returns the next step, or `None` if the layout has converged. `peers` must all be reachable and sorted by
/// ID, and must include every node that owns slots.
pub fn next(peers: &[Peer]) -> Option<LayoutStep> {
    let layout = Layout::new(peers);
    // Try the cheapest option first. Assign replicas before slots so no slot moves to an unreplicated
    // primary.
    layout
        .plan_takeover()
        .or_else(|| layout.plan_replica_assignment())
        .or_else(|| layout.plan_replica_detach())
        .or_else(|| layout.plan_replica_loan())
        .or_else(|| layout.plan_rebalance())
}

struct Layout<'p> {
    peers: &'p [Peer],
    /// The machines that are staying in the cluster.
    machines: BTreeSet<&'p str>,
    /// The designated primaries. Nodes that own slots are listed first.
    keepers: Vec<&'p Peer>,
}

impl<'p> Layout<'p> {
    fn new(peers: &'p [Peer]) -> Layout<'p> {
        let machines = peers.iter().filter(|it| !it.is_leaving).map(|it| it.machine.as_str()).collect();
        let mut layout = Layout { peers, machines, keepers: Vec::new() };
        // A step must never change which node is the designated primary, or the plan could loop forever.
        let rank = |peer: &&Peer| {
            let is_followed = layout.remaining_peers().any(|it| it.primary == Some(peer.id));
            let follows_no_slots = layout.primary_of(peer).is_none_or(|primary| primary.slots.is_empty());
            (!peer.slots.is_empty(), peer.primary.is_none(), is_followed, follows_no_slots, Reverse(peer.id))
        };
        let mut keepers: Vec<&Peer> = if layout.machines.len() < MACHINES_FOR_FAILOVER {
            layout.remaining_peers().max_by_key(|peer| (peer.slots.len(), rank(peer))).into_iter().collect()
        } else {
            let keeper = |machine: &&str| {
                layout.remaining_peers().filter(|it| it.machine == *machine).max_by_key(rank)
            };
            layout.machines.iter().filter_map(keeper).collect()
        };
        keepers.sort_by_key(|keeper| keeper.slots.is_empty());
        layout.keepers = keepers;
        layout
    }

    fn remaining_peers(&self) -> impl Iterator<Item = &'p Peer> + use<'p> {
        self.peers.iter().filter(|peer| !peer.is_leaving)
    }

    fn primary_of(&self, peer: &Peer) -> Option<&'p Peer> {
        self.peers.iter().find(|primary| Some(primary.id) == peer.primary)
    }

    fn is_designated_primary(&self, peer: &Peer) -> bool {
        self.keepers.iter().any(|keeper| keeper.id == peer.id)
    }

    /// Returns the designated primaries that already have the primary role.
    fn primaries(&self) -> impl Iterator<Item = &'p Peer> {
        self.keepers.iter().copied().filter(|keeper| keeper.primary.is_none())
    }

    /// Returns the number of replicas that each primary should have.
    fn wanted_replicas(&self) -> usize {
        self.machines.len().min(SHARD_COPIES).saturating_sub(1)
    }

    /// Returns a primary's replicas that will remain replicas, at most one for each of the other machines.
    fn remote_replicas(&self, primary: &Peer) -> Vec<&'p Peer> {
        let mut machines = BTreeSet::from([primary.machine.as_str()]);
        self.remaining_peers()
            .filter(|peer| peer.primary == Some(primary.id) && !self.is_designated_primary(peer))
            .filter(|replica| machines.insert(&replica.machine))
            .collect()
    }

    /// True if a machine hosts this primary or one of its replicas.
    fn has_copy(&self, machine: &str, primary: &Peer) -> bool {
        let is_copy = |peer: &Peer| peer.id == primary.id || peer.primary == Some(primary.id);
        self.peers.iter().any(|peer| peer.machine == machine && is_copy(peer))
    }

    /// True if a primary owns slots, or is going to.
    fn is_in_use(&self, primary: &Peer) -> bool {
        !primary.slots.is_empty() || self.is_designated_primary(primary)
    }

    /// Returns the nodes that can be reassigned, provided that each primary keeps this many replicas.
    fn spares(&self, replicas_kept: usize) -> Vec<&'p Peer> {
        let is_spare = |peer: &&Peer| match self.primary_of(peer) {
            Some(primary) => {
                let replicas = self.remote_replicas(primary);
                let is_counted = replicas.iter().any(|replica| replica.id == peer.id);
                !self.is_in_use(primary) || !is_counted || replicas.len() > replicas_kept
            }
            // Reassigning a primary would also reassign its replicas, whichever machines they are on.
            None => peer.slots.is_empty() && !self.remaining_peers().any(|it| it.primary == Some(peer.id)),
        };
        self.remaining_peers().filter(|peer| !self.is_designated_primary(peer)).filter(is_spare).collect()
    }

    /// Assigns one of the spare nodes to a primary. Its machine must not have a copy of that shard yet.
    fn assign(&self, spares: &[&Peer], primary: &Peer) -> Option<LayoutStep> {
        let spare = spares.iter().find(|spare| !self.has_copy(&spare.machine, primary))?;
        Some(LayoutStep::Replicate { node: spare.id, primary: primary.id })
    }

    /// Plans a chain of takeovers that moves a primary role from a machine with too many primaries to a
    /// machine without a primary. This restores the original layout after a failed machine recovers.
    fn plan_takeover(&self) -> Option<LayoutStep> {
        let owners = || self.peers.iter().filter(|peer| !peer.slots.is_empty());
        if owners().count().min(self.machines.len()) < MACHINES_FOR_FAILOVER {
            return None;
        }
        let load = |machine: &str| owners().filter(|owner| owner.machine == machine).count();
        let givers = owners().filter(|owner| owner.is_leaving || load(&owner.machine) > 1);
        let mut reached: BTreeSet<&str> = givers.map(|owner| owner.machine.as_str()).collect();
        loop {
            let could_take = |replica: &&Peer| {
                let gives = |primary: &Peer| !primary.slots.is_empty() && reached.contains(&*primary.machine);
                !reached.contains(&*replica.machine) && self.primary_of(replica).is_some_and(gives)
            };
            let takers: BTreeMap<&str, NodeId> =
                self.remaining_peers().filter(could_take).map(|it| (it.machine.as_str(), it.id)).collect();
            if let Some((_, replica)) = takers.iter().find(|(machine, _)| load(machine) == 0) {
                return Some(LayoutStep::TakeOver(*replica));
            } else if takers.is_empty() {
                return None;
            }
            reached.extend(takers.into_keys());
        }
    }

    /// Assigns a replica to a designated primary that has too few.
    fn plan_replica_assignment(&self) -> Option<LayoutStep> {
        let wanted = self.wanted_replicas();
        let spares = self.spares(wanted.max(1));
        let lacking = || self.primaries().filter(|keeper| self.remote_replicas(keeper).len() < wanted);
        if let Some(step) = lacking().find_map(|keeper| self.assign(&spares, keeper)) {
            return Some(step);
        }

        // All spare nodes are on machines that already have a copy. Give one to another primary, which can
        // then spare a replica on a suitable machine.
        let is_suitable = |replica: &&Peer| lacking().any(|keeper| !self.has_copy(&replica.machine, keeper));
        let can_trade = |other: &&Peer| self.remote_replicas(other).iter().any(is_suitable);
        self.primaries().filter(can_trade).find_map(|other| self.assign(&spares, other))
    }

    /// Detaches a replica if it is a designated primary, or if its current primary is being retired.
    fn plan_replica_detach(&self) -> Option<LayoutStep> {
        // If all primaries are leaving, the slots have nowhere to go until a replica is released.
        let is_needed = self.primaries().next().is_none();
        let is_free = |replica: &&Peer| {
            self.primary_of(replica).is_some_and(|primary| match self.is_designated_primary(replica) {
                true => primary.slots.is_empty() || !self.remote_replicas(primary).is_empty() || is_needed,
                false => !self.is_in_use(primary),
            })
        };
        self.remaining_peers().find(is_free).map(|replica| LayoutStep::Release(replica.id))
    }

    /// Finds a replica for a primary that has none, if necessary from a primary that has two. Without a
    /// replica, a primary can neither save nor migrate slots, so no node would ever become spare.
    fn plan_replica_loan(&self) -> Option<LayoutStep> {
        // A machine that joins while one of three is down knows of only two.
        if self.machines.len() < SAVED_COPIES_MIN {
            return None;
        }
        let is_alone = |primary: &&Peer| !self.peers.iter().any(|peer| peer.primary == Some(primary.id));
        let primaries = self.peers.iter().filter(|peer| peer.primary.is_none() && self.is_in_use(peer));
        let spares = [self.spares(self.wanted_replicas()), self.spares(1)].concat();
        primaries.filter(is_alone).find_map(|primary| self.assign(&spares, primary))
    }

    /// Distributes slots evenly across the designated primaries.
    fn plan_rebalance(&self) -> Option<LayoutStep> {
        let all = || self.peers.iter().filter(|peer| peer.primary.is_none());
        let primary = |it: &Peer| Primary {
            id: it.id,
            address: Default::default(),
            slots: it.slots.clone(),
            reachable: true,
        };
        let drained: Vec<NodeId> =
            all().filter(|it| !self.is_designated_primary(it)).map(|it| it.id).collect();
        let steps = plan::plan(&all().map(primary).collect::<Vec<_>>(), &drained).ok()?;
        steps.into_iter().next().map(LayoutStep::Move)
    }
}

#[cfg(test)]
#[path = "plan_test.rs"]
mod tests;
