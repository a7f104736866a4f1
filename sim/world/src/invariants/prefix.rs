//! If two nodes in a shard both have a range's log from the beginning, the shorter log is a byte-for-byte
//! prefix of the longer.

use std::collections::BTreeMap;
use std::rc::Rc;

use rustidocs_runtime::time::{Duration, sleep};

use crate::bootstrap;
use crate::world::World;

/// Number of dumps in which two logs must reach the same length. Nodes dump at slightly different times, and
/// services keep writing in the background.
const ATTEMPTS: usize = 3;

/// Compares the logs that the nodes have reported.
pub(crate) async fn check(world: &Rc<World>) {
    let mut shards: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (number, machine) in world.machines.iter().enumerate() {
        let shard = bootstrap::query_text(&machine.name, &["CLUSTER", "MYSHARDID"]).await.unwrap_or_default();
        shards.entry(shard).or_default().push(number);
    }
    let mut lagging = Vec::new();
    for attempt in 0..ATTEMPTS {
        if attempt > 0 {
            dump_logs(world).await;
        }
        lagging.clear();
        for nodes in shards.values() {
            for (index, &a) in nodes.iter().enumerate() {
                for &b in &nodes[index + 1..] {
                    compare(world, a, b, &mut lagging);
                }
            }
        }
        if lagging.is_empty() {
            return;
        }
    }
    lagging.into_iter().for_each(|failure| world.report_failure(failure));
}

/// Waits for a fresh log dump from every node.
pub(crate) async fn dump_logs(world: &World) {
    world.machines.iter().for_each(|machine| drop(machine.shown.take()));
    while world.machines.iter().any(|machine| machine.shown.borrow().is_none()) {
        sleep(Duration::from_millis(20)).await;
    }
}

/// Reports differing bytes at once, and adds differing lengths to `lagging`.
fn compare(world: &World, a: usize, b: usize, lagging: &mut Vec<String>) {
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
            lagging.push(format!(
                "range {range}: the log on {} is {of_a} bytes, but the log on {} is {of_b} bytes",
                a.name, b.name
            ));
        }
    }
}
