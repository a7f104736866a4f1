//! Blocked connections. Several partitions can be active at once.

use std::collections::BTreeSet;

use turmoil::Sim;

/// A directed link between two machines, by index.
pub(crate) type DirectedLink = (usize, usize);

/// Tracks which links are blocked, and by which partitions.
#[derive(Debug, Default)]
pub(crate) struct Network {
    causes: Vec<(u64, BTreeSet<DirectedLink>)>,
    blocked: BTreeSet<DirectedLink>,
}

impl Network {
    /// Blocks these links for the given partition.
    pub(crate) fn block(
        &mut self,
        cause: u64,
        ways: BTreeSet<DirectedLink>,
        sim: &Sim<'_>,
        names: &[String],
    ) {
        self.causes.push((cause, ways));
        self.apply(sim, names);
    }

    /// Heals a partition.
    pub(crate) fn heal(&mut self, cause: u64, sim: &Sim<'_>, names: &[String]) {
        self.causes.retain(|(number, _)| *number != cause);
        self.apply(sim, names);
    }

    fn apply(&mut self, sim: &Sim<'_>, names: &[String]) {
        let blocked: BTreeSet<DirectedLink> =
            self.causes.iter().flat_map(|(_, ways)| ways).copied().collect();
        for &(from, to) in blocked.difference(&self.blocked) {
            sim.partition_oneway(names[from].as_str(), names[to].as_str());
        }
        for &(from, to) in self.blocked.difference(&blocked) {
            sim.repair_oneway(names[from].as_str(), names[to].as_str());
        }
        self.blocked = blocked;
    }
}

/// All links between a group and the other machines.
pub(crate) fn crossing_links(group: &BTreeSet<usize>, everybody: usize) -> BTreeSet<DirectedLink> {
    let is_cut = |&(from, to): &DirectedLink| group.contains(&from) != group.contains(&to);
    pairs(everybody).filter(is_cut).collect()
}

/// Returns either all outgoing or all incoming links for a group of nodes.
pub(crate) fn one_way_links(group: &BTreeSet<usize>, out: bool, nodes: usize) -> BTreeSet<DirectedLink> {
    let is_cut = |&(from, to): &DirectedLink| {
        let (inside, outside) = if out { (from, to) } else { (to, from) };
        group.contains(&inside) && !group.contains(&outside)
    };
    pairs(nodes).filter(is_cut).collect()
}

fn pairs(everybody: usize) -> impl Iterator<Item = DirectedLink> {
    let all = (0..everybody).flat_map(move |from| (0..everybody).map(move |to| (from, to)));
    all.filter(|(from, to)| from != to)
}
