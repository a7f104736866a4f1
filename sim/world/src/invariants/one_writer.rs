//! Checks that at most one node serves a shard in each term, and that the node stops once another is observed
//! serving a later term. Also checks that no two nodes serve the same slot at the same time.

use std::collections::BTreeMap;
use std::time::Duration;

use cluster::engine::Engine;
use cluster::topology::ShardId;
use shared::slot_set::SlotSet;

use crate::trace;
use crate::world::World;

/// The observed primary for each shard and term.
#[derive(Debug, Default)]
pub(crate) struct Writers {
    seen: BTreeMap<(ShardId, u64), String>,
    /// For each shard, the highest term in which a node may have served requests under a lease.
    highest: BTreeMap<ShardId, u64>,
    /// The highest term of each shard that each node has recorded.
    recorded: BTreeMap<String, BTreeMap<ShardId, u64>>,
    /// The slots that each node was serving under a lease when it was last checked, and the time of that
    /// check.
    served: BTreeMap<String, (Duration, SlotSet)>,
}

impl Writers {
    /// Checks a node.
    pub(crate) fn observe(&mut self, world: &World, node: &str, engine: &Engine, leased: bool) {
        self.check_slots(world, node, if leased { served_slots(engine) } else { SlotSet::new() });
        let me = engine.topology().me();
        let terms = engine.topology().shards().map(|(id, shard)| (id, shard.min_term()));
        let recorded = self.recorded.entry(node.to_owned()).or_default();
        for (shard, term) in terms.chain([(me.shard, me.term)]) {
            let highest = recorded.entry(shard).or_default();
            *highest = term.0.max(*highest);
        }

        let Some((_, term)) = engine.active_primary() else { return };
        if me.slots().is_empty() {
            return;
        }
        let key = (me.shard, term.0);
        if !self.seen.contains_key(&key) {
            world.count(if term.0 == 0 { "first primaries" } else { "elected" });
        }
        if leased {
            let highest = self.highest.entry(key.0).or_default();
            if key.1 < *highest {
                let (shard, term) = &key;
                world.report_failure(format!(
                    "{node} is serving shard {shard} in term {term}, but the shard has already reached term \
                     {highest}"
                ));
            }
            *highest = key.1.max(*highest);
        }
        let seen = self.seen.entry(key).or_insert_with(|| node.to_owned());
        if seen != node {
            world.report_failure(format!(
                "{seen} and {node} are both primaries for shard {} in term {}",
                key.0, key.1
            ));
        }
    }

    /// Forgets the terms that no other node has recorded. A server that holds a majority of the votes can
    /// hold an election by itself. Nothing is saved in that term until a replica on another server follows.
    pub(crate) fn on_disk_lost(&mut self, node: &str) {
        self.recorded.remove(node);
        let recorded = &self.recorded;
        let remembered = |shard: &ShardId| {
            recorded.values().filter_map(|terms| terms.get(shard).copied()).max().unwrap_or_default()
        };
        self.seen.retain(|(shard, term), _| *term <= remembered(shard));
        for (shard, highest) in &mut self.highest {
            *highest = remembered(shard).min(*highest);
        }
    }

    /// Checks a node's slots. Nodes are checked in turn. If a node serves a slot in two consecutive checks,
    /// it also served the slot in between, so no other node may have served it during that time.
    fn check_slots(&mut self, world: &World, node: &str, now: SlotSet) {
        // Use simulation time, because machine clocks differ.
        let (at, before) = (trace::now(), self.served.remove(node));
        if let Some((since, before)) = before {
            let all_the_time = intersection(&before, &now);
            for (other, (seen, theirs)) in &self.served {
                let both = intersection(&all_the_time, theirs);
                if *seen >= since && !both.is_empty() {
                    world.report_failure(format!(
                        "{node} and {other} are serving the same slots: {:?}",
                        both.ranges()
                    ));
                }
            }
        }
        self.served.insert(node.to_owned(), (at, now));
    }
}

/// The slots that a primary serves under its lease, excluding slots that are migrating to another node.
fn served_slots(engine: &Engine) -> SlotSet {
    let topology = engine.topology();
    if engine.active_primary().is_none() || topology.me().primary.is_some() {
        return SlotSet::new();
    }
    let moving: SlotSet = topology.moves.migrating.keys().copied().collect();
    topology.me().slots().difference(&moving).difference(&topology.outgoing_slots())
}

fn intersection(a: &SlotSet, b: &SlotSet) -> SlotSet {
    a.difference(&a.difference(b))
}
