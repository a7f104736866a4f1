//! If two nodes in a shard both have a range's log from the beginning, the shorter log is a byte-for-byte
//! prefix of the longer.

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::bootstrap;
use crate::world::World;

/// Compares the logs that the nodes have reported.
pub(crate) async fn check(world: &Rc<World>) {
    let mut shards: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (number, machine) in world.machines.iter().enumerate() {
        let shard = bootstrap::query_text(&machine.name, &["CLUSTER", "MYSHARDID"]).await.unwrap_or_default();
        shards.entry(shard).or_default().push(number);
    }
    for nodes in shards.values() {
        for (index, &a) in nodes.iter().enumerate() {
            for &b in &nodes[index + 1..] {
                compare(world, a, b);
            }
        }
    }
}

fn compare(world: &World, a: usize, b: usize) {
    let (a, b) = (&world.machines[a], &world.machines[b]);
    let (Some(of_a), Some(of_b)) = (&*a.shown.borrow(), &*b.shown.borrow()) else { return };
    for (range, pair) in of_a.iter().zip(of_b).enumerate() {
        let (Some(of_a), Some(of_b)) = pair else { continue };
        let shorter = of_a.len().min(of_b.len());
        if shorter > 0 {
            world.count("ranges compared");
        }
        if let Some(at) = (0..shorter).find(|&at| of_a[at] != of_b[at]) {
            world.report_failure(format!(
                "range {range}: the logs on {} and {} differ at offset {at}",
                a.name, b.name
            ));
        } else if of_a.len() != of_b.len() {
            let (of_a, of_b) = (of_a.len(), of_b.len());
            world.report_failure(format!(
                "range {range}: the log on {} is {of_a} bytes, but the log on {} is {of_b} bytes",
                a.name, b.name
            ));
        }
    }
}
