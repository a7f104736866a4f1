//! Decides when the plan leaves out a machine that does not respond, so that its copies are replaced. The
//! machine stays a member, and is part of the plan again as soon as it responds.

use std::collections::{BTreeMap, BTreeSet};

use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::{SHARD_COPIES, SLOTS};

use crate::topology::{Health, Member, Topology};

/// The machines whose nodes have all failed.
#[derive(Debug, Default)]
pub(super) struct SilentMachines {
    /// The start of each machine's silence.
    since: BTreeMap<String, Instant>,
    /// The machines that have been silent for the timeout, if enough others remain.
    left_out: BTreeSet<String>,
}

impl SilentMachines {
    /// Updates the list from a node's view of the cluster.
    pub(super) fn observe(&mut self, topology: &Topology, now: Instant, timeout: Duration) {
        // A majority has to agree on a failure, and a machine is needed until its slots have failed over.
        let is_needed = |node: &Member| !matches!(node.health, Health::Failed { .. }) || node.is_voter();
        let machines = |nodes: &dyn Fn(&Member) -> bool| -> BTreeSet<&str> {
            topology.members().filter(|node| nodes(node)).filter_map(|node| node.hostname.get()).collect()
        };
        let needed = machines(&is_needed);
        let silent = &machines(&|_| true) - &needed;

        self.since.retain(|machine, _| silent.contains(machine.as_str()));
        for machine in silent {
            self.since.entry(machine.to_owned()).or_insert(now);
        }

        // With fewer machines, the plan would remove copies instead of replacing them.
        let has_spares = needed.len() >= SHARD_COPIES;
        let overdue = self.since.iter().filter(|(_, since)| has_spares && now - **since >= timeout);
        let left_out: BTreeSet<String> = overdue.map(|(machine, _)| machine.clone()).collect();
        for machine in left_out.difference(&self.left_out) {
            tracing::warn!("{machine} has not responded for {timeout:?}; replacing its copies");
        }
        self.left_out = left_out;
    }

    /// Returns true if the plan should ignore this node.
    pub(super) fn is_left_out(&self, node: &Member) -> bool {
        node.hostname.get().is_some_and(|machine| self.left_out.contains(machine))
    }
}

/// Returns true if this node is a replica whose shard was merged into the others while its machine was left
/// out. Its primary has moved on to another shard, so the node would never be in sync again.
pub(super) fn is_stranded(topology: &Topology) -> bool {
    topology.my_primary().is_some_and(|primary| primary.shard != topology.me().shard)
        && is_shard_dissolved(topology)
}

/// Returns true if other shards serve every slot, so that this node's data can never be needed again.
///
/// Having lost all slots is not enough. They may have gone to another node of this shard that is unreachable
/// or was restored from a copy, and a recovery would then want every remaining copy.
pub(super) fn is_shard_dissolved(topology: &Topology) -> bool {
    let shard = topology.me().shard;
    let serves_another_shard = |owner: &Member| owner.shard != shard && owner.serving && owner.is_reachable();
    topology.assigned_count() == SLOTS
        && topology.members().filter(|member| !member.slots().is_empty()).all(serves_another_shard)
}

#[cfg(test)]
mod tests {
    use shared::node_id::NodeId;
    use shared::slot::Slot;
    use shared::slot_set::SlotSet;

    use super::*;
    use crate::topology::{Address, JoinStage, MonotonicTime};

    const TIMEOUT: Duration = Duration::from_secs(600);
    const FAILED: Health = Health::Failed { since: MonotonicTime::from_ms(0) };

    fn id(number: u8) -> NodeId {
        NodeId::from_bytes([number; NodeId::BYTES])
    }

    /// Returns machines with one node each. Node 1 has the given health.
    fn cluster(machines: u8, health: Health) -> Topology {
        let mut topology = Topology::new(id(0), Address::UNKNOWN);
        topology.me_mut().hostname = "m0".parse().unwrap();
        for number in 1..machines {
            let mut member = Member::new(id(number), None, JoinStage::Joined);
            member.hostname = format!("m{number}").parse().unwrap();
            member.health = if number == 1 { health } else { Health::Reachable };
            topology.insert(member);
        }
        topology
    }

    /// Observes each topology half a timeout after the previous one. Returns true if node 1 is then left out.
    fn is_left_out_after(views: &[&Topology]) -> bool {
        let mut silent = SilentMachines::default();
        let mut now = Instant::now();
        for topology in views {
            silent.observe(topology, now, TIMEOUT);
            now += TIMEOUT / 2;
        }
        silent.is_left_out(views[0].member(id(1)).unwrap())
    }

    #[test]
    fn machine_is_left_out_after_an_uninterrupted_timeout_and_until_it_responds() {
        let down = &cluster(4, FAILED);
        let up = &cluster(4, Health::Reachable);
        assert!(is_left_out_after(&[down, down, down]));
        assert!(!is_left_out_after(&[down, down]));
        assert!(!is_left_out_after(&[down, up, down, down]));
        assert!(!is_left_out_after(&[down, down, down, up]));
    }

    /// Returns the view of a replica of node 1. Node 2 serves all slots, and each node is in its own shard.
    fn view_after_a_merge() -> Topology {
        let mut topology = cluster(3, Health::Reachable);
        topology.me_mut().primary = Some(id(1));
        for slot in SlotSet::full().iter() {
            topology.assign(slot, id(2));
        }
        topology
    }

    #[test]
    fn replica_is_stranded_only_if_other_shards_serve_every_slot() {
        assert!(is_stranded(&view_after_a_merge()));

        let doubts: [fn(&mut Topology); 5] = [
            |view| _ = view.unassign(Slot::for_key(b"key")),
            |view| view.member_mut(id(2)).unwrap().serving = false,
            |view| view.member_mut(id(2)).unwrap().health = FAILED,
            |view| view.member_mut(id(2)).unwrap().shard = view.me().shard,
            |view| view.member_mut(id(1)).unwrap().shard = view.me().shard,
        ];
        for (number, add_doubt) in doubts.iter().enumerate() {
            let mut view = view_after_a_merge();
            add_doubt(&mut view);
            assert!(!is_stranded(&view), "doubt {number}");
        }
    }

    #[test]
    fn former_primary_keeps_its_copy_while_its_shard_owns_slots() {
        let mut view = view_after_a_merge();
        view.me_mut().primary = None;
        assert!(is_shard_dissolved(&view));

        view.member_mut(id(2)).unwrap().shard = view.me().shard;
        assert!(!is_shard_dissolved(&view));
    }

    #[test]
    fn machine_stays_in_the_plan_unless_it_can_be_replaced() {
        let mut owner = cluster(4, FAILED);
        owner.assign(Slot::for_key(b"key"), id(1));
        for topology in [owner, cluster(3, FAILED), cluster(4, Health::Suspected)] {
            assert!(!is_left_out_after(&[&topology; 3]));
        }
    }
}
