//! The fault schedule for a run. It is generated in advance and depends only on the seed.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use rustidocs_runtime::rng::Rng;
use shared::limits::{SHARD_COPIES, SLOTS};

use crate::world::{DESKS, PRIMARIES, SERVICES};
use crate::{two_faults, unhealthy_server};

/// Workload duration, in milliseconds. Clients write and faults occur during this time.
pub(crate) const LOAD_MS: u64 = 12_000;
/// Period without new faults at the start and end of the workload, in milliseconds.
const QUIET_MS: u64 = 500;

/// A fault or an admin command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum SimFault {
    /// Kills a node with SIGKILL. Data that was already written to files is not lost.
    Kill(usize),
    /// A power failure. Unsynced data is lost, and no other machine is notified.
    Power(usize),
    /// A power failure on all nodes.
    Blackout,
    /// A primary loses power and restarts without its log. This fault is only injected if the replica has all
    /// of the data.
    Wipe(usize),
    /// Like `Wipe`, but for any node at any time. What the node had recorded as a voter is unusable too.
    LoseDisk(usize),
    /// Like `Wipe`, but only flips one bit in one file. The number selects the file and the bit.
    Flip(usize, u64),
    /// Writes and syncs fail (EIO) until the fault is repaired.
    BrokenDisk(usize),
    /// Writes fail (ENOSPC) until the fault is repaired.
    FullDisk(usize),
    /// Syncs of the log do not complete until the fault is repaired.
    HungDisk(usize),
    /// Each sync takes up to this many milliseconds.
    SlowDisk(usize, u64),
    /// A node runs for only 5% of each period of this many milliseconds.
    Throttle(usize, u64),
    /// Copies a node's directory.
    Backup(usize),
    /// Kills a node and restarts it from the copy that `Backup` made.
    Restore(usize),
    /// Like `Restore`, but from a snapshot of the file system, which the node cannot recognize.
    RollBack(usize),
    /// Postpones all later faults until each server runs one primary whose replicas are in sync.
    AwaitHealth,
    /// Drops the messages from the first server to the second, including those of its document service.
    CutLink(usize, usize),
    /// Pauses a node with SIGSTOP.
    Freeze(usize),
    /// A partition between a group and all other machines. Clients are on the larger side.
    Partition(BTreeSet<usize>),
    /// A one-way partition, which drops a group's outgoing messages if `out` is true and its incoming
    /// messages otherwise.
    OneWay { group: BTreeSet<usize>, out: bool },
    /// Message latency of up to this many milliseconds.
    Latency(u64),
    /// A wall clock jump, in milliseconds.
    Clock(usize, i64),
    /// `CLUSTER FAILOVER` on a node, if it is a replica at that time.
    Failover(usize, &'static str),
    /// `CLUSTER MIGRATESLOTS`: moves `count` slots, starting at `first`, to a node if it is a primary at that
    /// time.
    Migrate { first: u16, count: u16, to: usize },
    /// Migrates a key's slot to a node as `redis-cli --cluster reshard` does, if the node is a primary at
    /// that time.
    MoveByHand { key: usize, to: usize },
    /// Kills a document service with SIGKILL.
    KillService(usize),
    /// Pauses a document service with SIGSTOP.
    FreezeService(usize),
    /// Kills a desktop app with SIGKILL.
    KillDesk(usize),
}

/// A scheduled fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ScheduledFault {
    /// Offset from the start of the workload.
    pub(crate) at: Duration,
    /// Time until the fault is repaired.
    pub(crate) lasts: Duration,
    pub(crate) fault: SimFault,
}

impl fmt::Display for ScheduledFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:>6} for {:>5} {:?}", self.at.as_millis(), self.lasts.as_millis(), self.fault)
    }
}

impl ScheduledFault {
    /// Creates a fault that starts at `at_ms` and lasts for `lasts_ms`.
    pub(crate) fn new(at_ms: u64, lasts_ms: u64, fault: SimFault) -> ScheduledFault {
        ScheduledFault { at: Duration::from_millis(at_ms), lasts: Duration::from_millis(lasts_ms), fault }
    }
}

/// All faults of a run, in order.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Plan {
    pub(crate) faults: Vec<ScheduledFault>,
    /// Number of nodes in each shard: 3 with a minimum of two in sync, or 2 without a minimum.
    pub(crate) copies: usize,
    /// Percentage of unsynced writes that partly survive a power failure.
    pub(crate) written_back: u64,
    /// Offset from the start of the workload after which a majority is healthy and connected.
    pub(crate) majority_from: Duration,
}

impl Plan {
    /// Generates the plan for a seed. A plan has one to six faults, which may overlap, and sometimes includes
    /// special scenarios. Of every four plans, one has a single unhealthy server or link instead, and one
    /// loses a disk during an outage.
    pub(crate) fn from_seed(seed: u64) -> Plan {
        if seed.is_multiple_of(4) {
            return unhealthy_server::plan(seed / 4);
        }
        if seed % 4 == 2 {
            return Plan::new(two_faults::plan(seed / 4), SHARD_COPIES, 5);
        }
        let copies = if seed % 4 == 1 { 2 } else { SHARD_COPIES };
        let mut rng = Rng::from_seed(seed ^ 0x5EED_0F1A);
        let count = 1 + rng.below(6);
        // Repeated faults in one shard find different bugs than scattered faults.
        let shard = (rng.below(3) == 0).then(|| rng.below(PRIMARIES as u64) as usize);
        let mut faults: Vec<ScheduledFault> =
            (0..count).map(|_| random_fault(&mut rng, shard, copies)).collect();
        if rng.below(5) == 0 {
            faults.extend(failover_and_failback(&mut rng));
        }
        let written_back = [0, 5, 40][rng.below(3) as usize];
        // These faults use a separate RNG, so node faults stay the same when this code changes.
        let mut rng = Rng::from_seed(seed ^ 0x0DE5_C0DE);
        faults.extend((0..rng.below(4)).map(|_| random_process_fault(&mut rng)));
        if rng.below(3) == 0 {
            faults.extend(isolate_and_failback(&mut rng));
        }
        let mut rng = Rng::from_seed(seed ^ 0x0B4A_4D5E);
        for _ in 0..rng.below(4) {
            faults.extend(manual_migration(&mut rng));
        }
        Plan::new(faults, copies, written_back)
    }

    fn new(mut faults: Vec<ScheduledFault>, copies: usize, written_back: u64) -> Plan {
        faults.sort_by_key(|fault| fault.at);
        let majority_from = faults.iter().map(|fault| fault.at + fault.lasts).max().unwrap_or_default();
        Plan { faults, copies, written_back, majority_from }
    }

    /// Number of nodes in the cluster.
    pub(crate) fn nodes(&self) -> usize {
        PRIMARIES * self.copies
    }
}

/// A random fault. If `shard` is given, it targets one of that shard's initial nodes.
fn random_fault(rng: &mut Rng, shard: Option<usize>, copies: usize) -> ScheduledFault {
    let nodes = PRIMARIES * copies;
    let at = QUIET_MS + rng.below(LOAD_MS - 2 * QUIET_MS);
    // Half of the faults last about as long as the node timeout, and the rest last much longer.
    let lasts = if rng.below(2) == 0 { 100 + rng.below(1_400) } else { 1_500 + rng.below(4_000) };
    let node = match shard {
        None => rng.below(nodes as u64) as usize,
        Some(shard) => shard + PRIMARIES * rng.below(copies as u64) as usize,
    };
    let fault = match rng.below(30) {
        0..=2 => SimFault::Kill(node),
        3..=5 => SimFault::Power(node),
        6 => SimFault::Blackout,
        7 => SimFault::Wipe(node),
        8 => SimFault::Flip(node, Rng::from_seed(at << 16 | lasts).next_u64()),
        9 => SimFault::BrokenDisk(node),
        10 => SimFault::FullDisk(node),
        11..=13 => SimFault::Freeze(node),
        14..=15 => SimFault::Partition(random_group(rng, nodes)),
        16..=17 => SimFault::OneWay { group: random_group(rng, nodes), out: rng.below(2) == 0 },
        18 => SimFault::Latency(20 + rng.below(400)),
        19 => SimFault::Clock(node, rng.below(20_000) as i64 - 10_000),
        20..=22 => migrate(rng),
        23 => SimFault::SlowDisk(node, 100 + rng.below(1_900)),
        24 => SimFault::Throttle(node, 20 + rng.below(1_500)),
        25..=26 => SimFault::CutLink(node % PRIMARIES, (node + 1 + rng.below(2) as usize) % PRIMARIES),
        _ => SimFault::Failover(node, ["", "FORCE"][rng.below(2) as usize]),
    };
    ScheduledFault { at: Duration::from_millis(at), lasts: Duration::from_millis(lasts), fault }
}

/// Kills a service or desktop app and restarts it after a delay, or pauses a service for the same duration.
fn random_process_fault(rng: &mut Rng) -> ScheduledFault {
    let at = QUIET_MS + rng.below(LOAD_MS - 2 * QUIET_MS);
    let fault = match rng.below(3) {
        0 => SimFault::KillService(rng.below(SERVICES as u64) as usize),
        1 => SimFault::FreezeService(rng.below(SERVICES as u64) as usize),
        _ => SimFault::KillDesk(rng.below(DESKS as u64) as usize),
    };
    ScheduledFault { at: Duration::from_millis(at), lasts: Duration::from_millis(rng.below(3_000)), fault }
}

/// Migrates slots between two of the initial primaries.
fn migrate(rng: &mut Rng) -> SimFault {
    let share = (SLOTS / PRIMARIES) as u64;
    let (from, way) = (rng.below(PRIMARIES as u64), 1 + rng.below(PRIMARIES as u64 - 1));
    let first = rng.below(share);
    let count = 1 + rng.below((share - first).min(3_000));
    let to = (from + way) as usize % PRIMARIES;
    SimFault::Migrate { first: (from * share + first) as u16, count: count as u16, to }
}

/// Manually migrates a key's slot to another primary. Half of the migrations are interrupted by killing a
/// node.
fn manual_migration(rng: &mut Rng) -> Vec<ScheduledFault> {
    let at = QUIET_MS + rng.below(LOAD_MS - 2 * QUIET_MS);
    let planned = |after: u64, lasts: u64, fault| ScheduledFault::new(at + after, lasts, fault);
    let (key, to) = (rng.below(1_000) as usize, rng.below(PRIMARIES as u64) as usize);
    let mut faults = vec![planned(0, 0, SimFault::MoveByHand { key, to })];
    if rng.below(2) == 0 {
        let node = if rng.below(2) == 0 { to } else { rng.below(PRIMARIES as u64) as usize };
        faults.push(planned(rng.below(500), 100 + rng.below(2_500), SimFault::Kill(node)));
    }
    faults
}

/// Performs a failover followed by a failback while network latency is high. Recent writes may be lost even
/// though the clients that sent them end up connected to the original node.
fn failover_and_failback(rng: &mut Rng) -> [ScheduledFault; 3] {
    let node = rng.below(PRIMARIES as u64) as usize;
    let at = QUIET_MS + rng.below(LOAD_MS / 2);
    let planned = |after: u64, lasts: u64, fault| ScheduledFault::new(at + after, lasts, fault);
    [
        planned(0, 3_000, SimFault::Latency(500 + rng.below(400))),
        planned(200, 0, SimFault::Failover(node + PRIMARIES, "FORCE")),
        planned(1_500 + rng.below(1_500), 0, SimFault::Failover(node, "FORCE")),
    ]
}

/// Isolates a primary from all other nodes but not from its clients, so it acknowledges writes that are never
/// replicated. Its replica is elected, then the old primary takes over again while the clients are still
/// waiting.
fn isolate_and_failback(rng: &mut Rng) -> [ScheduledFault; 7] {
    let node = rng.below(PRIMARIES as u64) as usize;
    let at = QUIET_MS + rng.below(LOAD_MS / 2);
    let cut = 600 + rng.below(700);
    let planned = |after: u64, lasts: u64, fault| ScheduledFault::new(at + after, lasts, fault);
    let alone = |out: bool| SimFault::OneWay { group: BTreeSet::from([node]), out };
    let back = || SimFault::Failover(node, "FORCE");
    [
        planned(0, cut, alone(true)),
        planned(0, cut, alone(false)),
        planned(20, 0, SimFault::Failover(node + PRIMARIES, "FORCE")),
        planned(700, 0, SimFault::Failover(node + PRIMARIES, "FORCE")),
        // The old primary rejects the failover command until it has discovered the new primary and become a
        // replica, so the command is retried.
        planned(2_200, 0, back()),
        planned(2_900, 0, back()),
        planned(3_600, 0, back()),
    ]
}

/// A group of one to three random nodes.
fn random_group(rng: &mut Rng, nodes: usize) -> BTreeSet<usize> {
    (0..=rng.below(3)).map(|_| rng.below(nodes as u64) as usize).collect()
}
