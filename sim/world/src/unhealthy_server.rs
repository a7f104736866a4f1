//! Plans in which only one server, or one link between two servers, is unhealthy. The fault lasts longer than
//! the liveness deadline, so the other servers must resume saving before it is repaired.

use std::time::Duration;

use rustidocs_runtime::rng::Rng;
use shared::limits::SHARD_COPIES;

use crate::plan::{LOAD_MS, Plan, ScheduledFault, SimFault};
use crate::world::{PRIMARIES, nodes_on_server};

/// Start of the fault, in milliseconds.
const START_MS: u64 = 500;
/// Interval between manual failovers, in milliseconds.
const FAILOVER_MS: u64 = 600;
/// A large clock error: 32 days, in milliseconds.
const CLOCK_ERROR_MS: i64 = 32 * 24 * 60 * 60 * 1_000;

/// Generates a plan. Consecutive numbers cycle through the kinds of faults.
pub(crate) fn plan(number: u64) -> Plan {
    let mut rng = Rng::from_seed(number ^ 0x51C_C0DE);
    let server = rng.below(PRIMARIES as u64) as usize;
    let other = (server + 1 + rng.below(2) as usize) % PRIMARIES;
    let copies = if number.is_multiple_of(2) { SHARD_COPIES } else { 2 };
    let all = nodes_on_server(server, copies);
    // A fault can affect the primary, the replicas of other shards, or all of them.
    let nodes = [&all[..], &all[..], &all[..1], &all[1..]][rng.below(4) as usize];
    let on_each = |fault: &dyn Fn(usize) -> SimFault| nodes.iter().map(|node| fault(*node)).collect();
    let (short_ms, sign) = (20 + rng.below(1_500), [1, -1][rng.below(2) as usize]);
    let lasting: Vec<SimFault> = match number % 13 {
        0 => on_each(&SimFault::Freeze),
        1 => on_each(&SimFault::FullDisk),
        2 | 8 => return restore(&mut rng, &all),
        3 => vec![SimFault::CutLink(server, other), SimFault::CutLink(other, server)],
        4 => on_each(&|node| SimFault::Throttle(node, short_ms)),
        5 => on_each(&SimFault::BrokenDisk),
        6 => vec![SimFault::CutLink(server, other)],
        7 => on_each(&|node| SimFault::SlowDisk(node, short_ms)),
        9 => on_each(&|node| SimFault::Clock(node, sign * CLOCK_ERROR_MS)),
        10 => vec![SimFault::OneWay { group: nodes.iter().copied().collect(), out: sign > 0 }],
        11 => on_each(&SimFault::Power),
        _ => on_each(&SimFault::HungDisk),
    };
    let faults = [SimFault::AwaitHealth].into_iter().chain(lasting);
    with_healthy_majority(faults.map(|fault| ScheduledFault::new(START_MS, LOAD_MS, fault)).collect(), copies)
}

/// Restores a server from a backup or a snapshot. In between, each shard fails over up to twice.
fn restore(rng: &mut Rng, nodes: &[usize]) -> Plan {
    let mut faults = vec![ScheduledFault::new(START_MS, 0, SimFault::AwaitHealth)];
    let mut at = START_MS;
    if rng.below(3) == 0 {
        // The backup then shows the primary without that replica in its in-sync set.
        faults.push(ScheduledFault::new(at, 1_500, SimFault::Kill(nodes[0] + PRIMARIES)));
        at += 1_400;
    }
    faults.extend(nodes.iter().map(|node| ScheduledFault::new(at, 0, SimFault::Backup(*node))));
    at += 2 * FAILOVER_MS;
    for round in 0..[1, 1, 0, 2][rng.below(4) as usize] {
        for shard in 0..PRIMARIES {
            let replica = if round == 0 { shard + PRIMARIES } else { shard };
            faults.push(ScheduledFault::new(at, 0, SimFault::Failover(replica, "")));
            at += FAILOVER_MS;
        }
    }
    faults.push(ScheduledFault::new(at, 0, SimFault::AwaitHealth));
    // Most restarts are faster than the node timeout.
    let downtime = 50 + rng.below(1_300);
    let restore = [SimFault::Restore, SimFault::RollBack][rng.below(2) as usize];
    faults.extend(nodes.iter().map(|node| ScheduledFault::new(at, downtime, restore(*node))));
    with_healthy_majority(faults, nodes.len())
}

fn with_healthy_majority(faults: Vec<ScheduledFault>, copies: usize) -> Plan {
    Plan { faults, copies, written_back: 5, majority_from: Duration::ZERO }
}
