//! The plan of a run: all faults and their times. It depends only on the seed, and is made before the run
//! begins.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use rustidocs_runtime::rng::Rng;
use shared::limits::SLOTS;

use crate::world::{DESKS, NODES, PRIMARIES, SERVICES};

/// Length of the load, milliseconds. Clients write and faults happen during this time.
pub(crate) const LOAD_MS: u64 = 12_000;
/// Time without new faults at the beginning and at the end of the load, milliseconds.
const QUIET_MS: u64 = 500;

/// A fault, or a command of an administrator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Fault {
    /// SIGKILL. Everything that was written to files still exists.
    Kill(usize),
    /// A power failure. Everything that was not synced is lost, and no other machine is notified.
    Power(usize),
    /// A power failure of all nodes.
    Blackout,
    /// A power failure of a primary, which comes back without its log. It happens only if the primary's
    /// replica has everything.
    Wipe(usize),
    /// The same, but only one bit of one file is wrong afterwards. The number chooses it.
    Flip(usize, u64),
    /// Writing and syncing fail (EIO) until the node starts again.
    BrokenDisk(usize),
    /// Writing fails (ENOSPC) until the node starts again.
    FullDisk(usize),
    /// SIGSTOP.
    Freeze(usize),
    /// A partition between a group and all other machines. Clients are on the side of the larger part.
    Partition(BTreeSet<usize>),
    /// A partition in one direction: messages from a group (`out`) or to it are lost.
    OneWay { group: BTreeSet<usize>, out: bool },
    /// Delay of messages, up to this many milliseconds.
    Latency(u64),
    /// A jump of a wall clock, milliseconds.
    Clock(usize, i64),
    /// `CLUSTER FAILOVER` on a node, if it is a replica at that time.
    Failover(usize, &'static str),
    /// `CLUSTER MIGRATESLOTS`: moves `count` slots from `first` on to a node, if it is a primary at that
    /// time.
    Migrate { first: u16, count: u16, to: usize },
    /// Moves the slot of a key to a node with the commands of `redis-cli --cluster reshard`, if the node is a
    /// primary at that time.
    MoveByHand { key: usize, to: usize },
    /// SIGKILL of a document service.
    KillService(usize),
    /// SIGSTOP of a document service.
    FreezeService(usize),
    /// SIGKILL of a window.
    KillDesk(usize),
}

/// A fault and its time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Planned {
    /// Time since the load began.
    pub(crate) at: Duration,
    /// Time until the repair.
    pub(crate) lasts: Duration,
    pub(crate) fault: Fault,
}

impl fmt::Display for Planned {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:>6} for {:>5} {:?}", self.at.as_millis(), self.lasts.as_millis(), self.fault)
    }
}

/// All faults of a run, in order.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Plan {
    pub(crate) faults: Vec<Planned>,
    /// Percentage of writes of which a part survives a power failure without a sync.
    pub(crate) written_back: u64,
}

impl Plan {
    /// The plan of a seed. It has one to six faults, which may overlap, and sometimes some special ones.
    pub(crate) fn of(seed: u64) -> Plan {
        let mut rng = Rng::from_seed(seed ^ 0x5EED_0F1A);
        let count = 1 + rng.below(6);
        // Repeated faults in one shard find other defects than faults anywhere.
        let shard = (rng.below(3) == 0).then(|| rng.below(PRIMARIES as u64) as usize);
        let mut faults: Vec<Planned> = (0..count).map(|_| planned(&mut rng, shard)).collect();
        if rng.below(5) == 0 {
            faults.extend(there_and_back(&mut rng));
        }
        let written_back = [0, 5, 40][rng.below(3) as usize];
        // These faults have their own random bits. So the faults of nodes stay the same when this code
        // changes.
        let mut rng = Rng::from_seed(seed ^ 0x0DE5_C0DE);
        faults.extend((0..rng.below(4)).map(|_| killed(&mut rng)));
        if rng.below(3) == 0 {
            faults.extend(cut_and_back(&mut rng));
        }
        let mut rng = Rng::from_seed(seed ^ 0x0B4A_4D5E);
        for _ in 0..rng.below(4) {
            faults.extend(moved(&mut rng));
        }
        faults.sort_by_key(|fault| fault.at);
        Plan { faults, written_back }
    }
}

/// A random fault. If `shard` is given, it concerns one of the first nodes of this shard.
fn planned(rng: &mut Rng, shard: Option<usize>) -> Planned {
    let at = QUIET_MS + rng.below(LOAD_MS - 2 * QUIET_MS);
    // One half is about as long as the node timeout, and the other half much longer.
    let lasts = if rng.below(2) == 0 { 100 + rng.below(1_400) } else { 1_500 + rng.below(4_000) };
    let node = match shard {
        None => rng.below(NODES as u64) as usize,
        Some(shard) => shard + PRIMARIES * rng.below((NODES / PRIMARIES) as u64) as usize,
    };
    let fault = match rng.below(26) {
        0..=2 => Fault::Kill(node),
        3..=5 => Fault::Power(node),
        6 => Fault::Blackout,
        7 => Fault::Wipe(node),
        8 => Fault::Flip(node, Rng::from_seed(at << 16 | lasts).next_u64()),
        9 => Fault::BrokenDisk(node),
        10 => Fault::FullDisk(node),
        11..=13 => Fault::Freeze(node),
        14..=15 => Fault::Partition(group(rng)),
        16..=17 => Fault::OneWay { group: group(rng), out: rng.below(2) == 0 },
        18 => Fault::Latency(20 + rng.below(400)),
        19 => Fault::Clock(node, rng.below(20_000) as i64 - 10_000),
        20..=22 => migrate(rng),
        _ => Fault::Failover(node, ["", "FORCE"][rng.below(2) as usize]),
    };
    Planned { at: Duration::from_millis(at), lasts: Duration::from_millis(lasts), fault }
}

/// Kills a service or a window, which starts again after some time. Or stops a service for this time.
fn killed(rng: &mut Rng) -> Planned {
    let at = QUIET_MS + rng.below(LOAD_MS - 2 * QUIET_MS);
    let fault = match rng.below(3) {
        0 => Fault::KillService(rng.below(SERVICES as u64) as usize),
        1 => Fault::FreezeService(rng.below(SERVICES as u64) as usize),
        _ => Fault::KillDesk(rng.below(DESKS as u64) as usize),
    };
    Planned { at: Duration::from_millis(at), lasts: Duration::from_millis(rng.below(3_000)), fault }
}

/// Moves slots from one of the first primaries to another one.
fn migrate(rng: &mut Rng) -> Fault {
    let share = (SLOTS / PRIMARIES) as u64;
    let (from, way) = (rng.below(PRIMARIES as u64), 1 + rng.below(PRIMARIES as u64 - 1));
    let first = rng.below(share);
    let count = 1 + rng.below((share - first).min(3_000));
    let to = (from + way) as usize % PRIMARIES;
    Fault::Migrate { first: (from * share + first) as u16, count: count as u16, to }
}

/// Moves the slot of a key to another primary by hand. A killed node interrupts half of these moves.
fn moved(rng: &mut Rng) -> Vec<Planned> {
    let at = QUIET_MS + rng.below(LOAD_MS - 2 * QUIET_MS);
    let planned = |after: u64, lasts: u64, fault| Planned {
        at: Duration::from_millis(at + after),
        lasts: Duration::from_millis(lasts),
        fault,
    };
    let (key, to) = (rng.below(1_000) as usize, rng.below(PRIMARIES as u64) as usize);
    let mut faults = vec![planned(0, 0, Fault::MoveByHand { key, to })];
    if rng.below(2) == 0 {
        let node = if rng.below(2) == 0 { to } else { rng.below(PRIMARIES as u64) as usize };
        faults.push(planned(rng.below(500), 100 + rng.below(2_500), Fault::Kill(node)));
    }
    faults
}

/// Makes the replica of a shard its primary, and then the old primary again, while messages are slow. The
/// latest writes may be lost, and their clients are connected to the same node again.
fn there_and_back(rng: &mut Rng) -> [Planned; 3] {
    let node = rng.below(PRIMARIES as u64) as usize;
    let at = QUIET_MS + rng.below(LOAD_MS / 2);
    let planned = |after: u64, lasts: u64, fault| Planned {
        at: Duration::from_millis(at + after),
        lasts: Duration::from_millis(lasts),
        fault,
    };
    [
        planned(0, 3_000, Fault::Latency(500 + rng.below(400))),
        planned(200, 0, Fault::Failover(node + PRIMARIES, "FORCE")),
        planned(1_500 + rng.below(1_500), 0, Fault::Failover(node, "FORCE")),
    ]
}

/// Cuts a primary off from all nodes, but not from its clients. So it answers writes that no replica has. Its
/// replica is elected. Then the old primary takes over again, while the clients of these writes are waiting.
fn cut_and_back(rng: &mut Rng) -> [Planned; 7] {
    let node = rng.below(PRIMARIES as u64) as usize;
    let at = QUIET_MS + rng.below(LOAD_MS / 2);
    let cut = 600 + rng.below(700);
    let planned = |after: u64, lasts: u64, fault| Planned {
        at: Duration::from_millis(at + after),
        lasts: Duration::from_millis(lasts),
        fault,
    };
    let alone = |out: bool| Fault::OneWay { group: BTreeSet::from([node]), out };
    let back = || Fault::Failover(node, "FORCE");
    [
        planned(0, cut, alone(true)),
        planned(0, cut, alone(false)),
        planned(20, 0, Fault::Failover(node + PRIMARIES, "FORCE")),
        planned(700, 0, Fault::Failover(node + PRIMARIES, "FORCE")),
        // The old primary becomes a replica when it learns of its successor. It refuses commands that come
        // earlier, so they are repeated.
        planned(2_200, 0, back()),
        planned(2_900, 0, back()),
        planned(3_600, 0, back()),
    ]
}

/// A group of one to three random nodes.
fn group(rng: &mut Rng) -> BTreeSet<usize> {
    (0..=rng.below(3)).map(|_| rng.below(NODES as u64) as usize).collect()
}
