//! Plans in which one server's disk is lost or rolled back while other servers are stopped, slow or cut off.
//! No saved edit may be lost, because each one is on at least two disks. All times are in milliseconds.

use std::ops::Range;

use rustidocs_runtime::rng::Rng;
use shared::limits::SHARD_COPIES;

use crate::plan::{LOAD_MS, ScheduledFault, SimFault};
use crate::world::{SERVERS, nodes_on_server};

/// Time for the cluster to drop a failed server and then save writes without it.
const SETTLE_MS: Range<u64> = 2_800..3_600;
/// Earliest time for a backup.
const FIRST_BACKUP_MS: u64 = 300;

/// Generates a plan. Consecutive numbers cycle through the sequences.
pub(crate) fn plan(number: u64) -> Vec<ScheduledFault> {
    let mut rng = Rng::from_seed(number ^ 0x2FA_0175);
    let victim = rng.below(SERVERS as u64) as usize;
    let step = 1 + rng.below(2) as usize;
    let first = (victim + step) % SERVERS;
    let second = (first + step) % SERVERS;
    let mut schedule = Schedule { rng, victim, first, second, faults: Vec::new() };
    if schedule.rng.below(2) == 0 {
        // With every primary on the victim, all shards are at risk.
        schedule.on_server(victim, 100..100, |node| SimFault::Failover(node, ""));
    }
    let start = schedule.pick(800..1_500);
    let settled = start + schedule.pick(SETTLE_MS);
    match number % 8 {
        0 => schedule.loss_during_maintenance(start, settled),
        1 | 5 => schedule.loss_of_last_server(start, settled),
        2 => schedule.outdated_majority(start, settled),
        3 => schedule.power_failure(start, settled),
        4 => schedule.rolling_maintenance(start, settled),
        6 => schedule.outage_during_catch_up(start),
        _ => schedule.restore_of_old_membership(start, settled),
    }
    debug_assert!(schedule.faults.iter().all(|fault| fault.at.as_millis() < u128::from(LOAD_MS - 500)));
    schedule.faults
}

/// A plan under construction. In each sequence, the cluster has had time to react to the first fault by
/// `settled`.
struct Schedule {
    rng: Rng,
    /// The only server that loses data. No other fault stops it, so a backup is always possible.
    victim: usize,
    /// The server that has the first outage.
    first: usize,
    /// The remaining server, which often has the only other copy of recent writes.
    second: usize,
    faults: Vec<ScheduledFault>,
}

impl Schedule {
    /// The disk is lost while one server is down and the other has just started to fall behind.
    fn loss_during_maintenance(&mut self, start: u64, loss: u64) {
        let lag = self.pick(20..900);
        let back = loss + self.gap();
        self.outage(self.first, start..back);
        self.outage(self.second, loss - lag..loss + 50);
        self.lose_data(loss);
    }

    /// Two servers fail in turn. The last one runs alone, then loses its disk as the others return.
    fn loss_of_last_server(&mut self, start: u64, settled: u64) {
        let alone = if self.rng.below(3) == 0 { start + self.gap() } else { settled };
        let loss = alone + self.pick(SETTLE_MS);
        for (server, from) in [(self.first, start), (self.second, alone)] {
            let back = loss + self.gap();
            self.outage(server, from..back);
        }
        self.lose_data(loss);
    }

    /// The only up-to-date server becomes unavailable just as the two outdated ones return.
    fn outdated_majority(&mut self, start: u64, loss: u64) {
        self.outage(self.first, start..loss + 50);
        let back = self.lose_data(loss) + self.pick(SETTLE_MS) + 1_000;
        self.outage(self.second, loss..back);
        if self.rng.below(2) == 0 {
            // An impatient operator tries to promote the outdated copies.
            let at = back - 1_500;
            self.on_server(self.first, at..at, |node| SimFault::Failover(node, "FORCE"));
        }
    }

    /// All servers lose power during an outage, while the second disk has unsynced writes.
    fn power_failure(&mut self, start: u64, settled: u64) {
        let loss = settled + self.pick(100..3_000);
        self.outage(self.first, start..loss - 1);
        self.on_server(self.second, settled..loss + 1, SimFault::HungDisk);
        for server in [self.first, self.second] {
            let back = loss + 50 + self.gap();
            self.on_server(server, loss..back, SimFault::Power);
        }
        self.lose_data(loss);
    }

    /// The second server goes down at about the time the first returns. The disk is lost during catch-up.
    fn rolling_maintenance(&mut self, start: u64, back: u64) {
        let next = back - 300 + self.pick(0..600);
        let loss = back.max(next) + self.gap();
        let end = loss + self.pick(SETTLE_MS);
        self.outage(self.first, start..back);
        self.outage(self.second, next..end);
        let sync_ms = self.pick(20..800);
        self.on_server(self.first, back + 1..loss + 1, |node| SimFault::SlowDisk(node, sync_ms));
        self.lose_data(loss);
    }

    /// The disk is lost first. While it catches up, one server fails, and then sometimes all lose power.
    fn outage_during_catch_up(&mut self, start: u64) {
        let from = self.lose_data(start + 1_000) + self.pick(0..400);
        let back = from + self.pick(SETTLE_MS);
        self.outage(self.first, from..back);
        if self.rng.below(2) == 0 {
            let lasts = self.pick(50..1_000);
            self.faults.push(ScheduledFault::new(back + 1, lasts, SimFault::Blackout));
        }
    }

    /// A backup records an in-sync set without the first server. That server returns and takes the place of
    /// the second. The restore then leaves two outdated servers that agree on the old set.
    fn restore_of_old_membership(&mut self, start: u64, backup: u64) {
        let loss = backup + self.pick(SETTLE_MS) + 1_000;
        let back = loss + self.pick(50..1_300);
        self.outage(self.first, start..backup + 50);
        self.on_server(self.victim, backup..backup, SimFault::Backup);
        self.outage(self.second, backup + 100..back);
        self.outage(self.first, loss..LOAD_MS);
        self.on_server(self.victim, loss..back, SimFault::Restore);
    }

    /// Wipes the victim's disk, or rolls it back to an old or recent backup. Returns the restart time.
    fn lose_data(&mut self, at: u64) -> u64 {
        let back = at + 50 + self.gap();
        if self.rng.below(2) == 0 {
            self.on_server(self.victim, at..back, SimFault::LoseDisk);
            return back;
        }
        let backups = [FIRST_BACKUP_MS, self.pick(FIRST_BACKUP_MS..at - 100), at - self.pick(100..600)];
        let backup = backups[self.rng.below(3) as usize];
        self.on_server(self.victim, backup..backup, SimFault::Backup);
        self.on_server(self.victim, at..back, SimFault::Restore);
        back
    }

    /// Keeps a server from storing the victim's writes, without damaging the data it already has.
    fn outage(&mut self, server: usize, during: Range<u64>) {
        let group = nodes_on_server(server, SHARD_COPIES).into_iter().collect();
        let fault = match self.rng.below(12) {
            0..=2 => return self.on_server(server, during, SimFault::Kill),
            3..=4 => return self.on_server(server, during, SimFault::Power),
            5 => return self.on_server(server, during, SimFault::Freeze),
            6 => return self.on_server(server, during, SimFault::FullDisk),
            7 => return self.on_server(server, during, SimFault::BrokenDisk),
            8 => SimFault::CutLink(self.victim, server),
            9 => SimFault::OneWay { group, out: false },
            _ => SimFault::Partition(group),
        };
        self.faults.push(ScheduledFault::new(during.start, during.end - during.start, fault));
    }

    /// Applies a fault to every node on a server.
    fn on_server(&mut self, server: usize, during: Range<u64>, fault: impl Fn(usize) -> SimFault) {
        for node in nodes_on_server(server, SHARD_COPIES) {
            self.faults.push(ScheduledFault::new(during.start, during.end - during.start, fault(node)));
        }
    }

    /// Time between two events: almost none, less than the node timeout, or about as long as a failover.
    fn gap(&mut self) -> u64 {
        match self.rng.below(3) {
            0 => self.pick(1..50),
            1 => self.pick(50..1_000),
            _ => self.pick(1_000..2_800),
        }
    }

    fn pick(&mut self, range: Range<u64>) -> u64 {
        range.start + self.rng.below(range.end - range.start)
    }
}
