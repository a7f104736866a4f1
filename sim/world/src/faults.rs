//! Injects and repairs the planned faults.

use std::rc::Rc;
use std::time::Duration;

use rustidocs_runtime::sim::Disk;
use turmoil::Sim;

use crate::network::{self, Network};
use crate::plan::{ScheduledFault, SimFault};
use crate::world::{DesktopHost, SERVERS, World, nodes_on_server};
use crate::{machine, trace};

/// Maximum message latency when no fault is active, in milliseconds.
pub(crate) const LATENCY_MS_MAX: u64 = 4;

/// State of all faults in a run.
pub(crate) struct Faults {
    world: Rc<World>,
    /// Machine names: nodes, then clients, services and desktops.
    names: Vec<String>,
    network: Network,
    /// Start time of the workload.
    began: Duration,
    /// Index of the next fault in the plan.
    next: usize,
    /// Pending repairs and their times.
    repairs: Vec<(Duration, u64, SimFault)>,
    number: u64,
}

impl Faults {
    pub(crate) fn new(world: Rc<World>, names: Vec<String>, began: Duration) -> Faults {
        Faults { world, names, network: Network::default(), began, next: 0, repairs: Vec::new(), number: 0 }
    }

    /// Repairs and injects the faults that are due.
    pub(crate) fn step(&mut self, sim: &mut Sim<'_>, now: Duration) {
        while let Some(at) = self.repairs.iter().position(|(when, ..)| *when <= now) {
            let (_, number, fault) = self.repairs.remove(at);
            self.repair(sim, number, &fault);
        }
        self.throttle(now);
        let world = Rc::clone(&self.world);
        while let Some(planned) =
            world.plan.faults.get(self.next).filter(|fault| self.began + fault.at <= now)
        {
            if planned.fault == SimFault::AwaitHealth && !self.is_healthy() {
                return;
            }
            self.next += 1;
            self.inject(sim, planned, now);
        }
    }

    /// Restarts the nodes that have stopped after a disk failure.
    pub(crate) fn restart_stopped_nodes(&self, sim: &mut Sim<'_>) {
        for node in (0..self.world.plan.nodes()).filter(|node| self.world.machines[*node].must_restart.take())
        {
            self.kill(sim, node, Duration::ZERO);
        }
    }

    /// Pauses or resumes each throttled node, depending on its position in the current period.
    fn throttle(&self, now: Duration) {
        let is_paused = |node| self.repairs.iter().any(|(.., fault)| *fault == SimFault::Freeze(node));
        for (.., fault) in &self.repairs {
            if let SimFault::Throttle(node, period_ms) = *fault {
                let host = &self.world.machines[node].host;
                let runs = now.as_millis() as u64 % period_ms < period_ms / 20 && !is_paused(node);
                if runs { host.thaw() } else { host.freeze() }
            }
        }
    }

    /// True if each server runs one primary, and that primary's replicas are in sync.
    fn is_healthy(&self) -> bool {
        let copies = self.world.plan.copies;
        (0..SERVERS).all(|server| {
            let sets =
                nodes_on_server(server, copies).into_iter().map(|it| self.world.machines[it].in_sync.get());
            sets.filter(|size| *size > 0).eq([copies])
        })
    }

    /// The indexes of a server's nodes and document service in `names`.
    fn hosts_on_server(&self, server: usize) -> Vec<usize> {
        let service = self.world.services.get(server);
        let service = service.and_then(|service| self.names.iter().position(|name| *name == service.name));
        nodes_on_server(server, self.world.plan.copies).into_iter().chain(service).collect()
    }

    /// Repairs all faults.
    pub(crate) fn repair_all(&mut self, sim: &mut Sim<'_>) {
        for (_, number, fault) in std::mem::take(&mut self.repairs) {
            self.repair(sim, number, &fault);
        }
    }

    fn inject(&mut self, sim: &mut Sim<'_>, planned: &ScheduledFault, now: Duration) {
        trace::record("plan", format_args!("{:?} for {:?}", planned.fault, planned.lasts));
        self.number += 1;
        let machine = |node: usize| &self.world.machines[node];
        let nodes = self.world.plan.nodes();
        match &planned.fault {
            SimFault::Kill(node) => return self.kill(sim, *node, now + planned.lasts),
            SimFault::KillService(number) => {
                return stop(sim, &self.world.services[*number], now + planned.lasts);
            }
            SimFault::KillDesk(number) => {
                let desk = &self.world.desks[*number];
                desk.settled.set(false);
                return stop(sim, &desk.computer, now + planned.lasts);
            }
            SimFault::FreezeService(number) => self.world.services[*number].host.freeze(),
            SimFault::Power(node) => {
                if !self.cut_power(sim, &[*node]) {
                    return;
                }
            }
            SimFault::Blackout => {
                if !self.cut_power(sim, &Vec::from_iter(0..nodes)) {
                    return;
                }
            }
            SimFault::Wipe(node) | SimFault::Flip(node, _) => {
                if machine(*node).in_sync.get() < 2 || !self.cut_power(sim, &[*node]) {
                    return;
                }
                if let SimFault::Flip(_, choice) = planned.fault {
                    self.world.count("flipped");
                    self.world.machines[*node].flip.set(Some(choice));
                } else {
                    self.world.count("wiped");
                    self.world.machines[*node].wipe.set(true);
                }
            }
            SimFault::LoseDisk(node) => {
                self.world.writers.borrow_mut().on_disk_lost(&machine(*node).name);
                if !self.cut_power(sim, &[*node]) {
                    return;
                }
                self.world.count("lost disks");
                self.world.machines[*node].wipe.set(true);
                self.world.machines[*node].host.mark_files_copied();
            }
            SimFault::BrokenDisk(node) => machine(*node).host.set_disk_state(Disk::Broken),
            SimFault::FullDisk(node) => machine(*node).host.set_disk_state(Disk::Full),
            SimFault::HungDisk(node) => machine(*node).host.set_disk_state(Disk::Hung),
            SimFault::SlowDisk(node, ms) => machine(*node).host.set_disk_delay(Duration::from_millis(*ms)),
            SimFault::Freeze(node) | SimFault::Throttle(node, _) => machine(*node).host.freeze(),
            SimFault::AwaitHealth => return,
            SimFault::Backup(node) => return machine(*node).backup.borrow_mut().is_due = true,
            SimFault::Restore(node) | SimFault::RollBack(node) => {
                if matches!(planned.fault, SimFault::Restore(_)) {
                    machine(*node).host.mark_files_copied();
                    self.world.writers.borrow_mut().on_disk_lost(&machine(*node).name);
                }
                self.world.count("restored");
                machine(*node).backup.borrow_mut().must_restore = true;
                return self.kill(sim, *node, now + planned.lasts);
            }
            SimFault::CutLink(from, to) => {
                let (from, to) = (self.hosts_on_server(*from), self.hosts_on_server(*to));
                let links = from.iter().flat_map(|from| to.iter().map(|to| (*from, *to))).collect();
                self.network.block(self.number, links, sim, &self.names);
            }
            SimFault::Partition(group) => {
                let everybody = if group.len() * 2 > nodes { nodes } else { self.names.len() };
                self.network.block(self.number, network::crossing_links(group, everybody), sim, &self.names);
            }
            SimFault::OneWay { group, out } => {
                self.network.block(self.number, network::one_way_links(group, *out, nodes), sim, &self.names);
            }
            SimFault::Latency(ms) => sim.set_max_message_latency(Duration::from_millis(*ms)),
            SimFault::Clock(node, ms) => machine(*node).host.set_clock_offset_ms(*ms),
            SimFault::Failover(..) | SimFault::Migrate { .. } | SimFault::MoveByHand { .. } => {
                self.world.orders.borrow_mut().push(planned.fault.clone());
                return;
            }
        }
        self.repairs.push((now + planned.lasts, self.number, planned.fault.clone()));
    }

    fn repair(&mut self, sim: &mut Sim<'_>, number: u64, fault: &SimFault) {
        trace::record("plan", format_args!("repaired: {fault:?}"));
        match fault {
            SimFault::Power(node)
            | SimFault::Wipe(node)
            | SimFault::LoseDisk(node)
            | SimFault::Flip(node, _) => self.restore_power(sim, number, &[*node]),
            SimFault::Blackout => {
                self.restore_power(sim, number, &Vec::from_iter(0..self.world.plan.nodes()));
            }
            SimFault::BrokenDisk(node) | SimFault::FullDisk(node) | SimFault::HungDisk(node) => {
                self.world.machines[*node].host.set_disk_state(Disk::Healthy);
            }
            SimFault::SlowDisk(node, _) => self.world.machines[*node].host.set_disk_delay(machine::DISK),
            SimFault::Freeze(node) | SimFault::Throttle(node, _) => self.world.machines[*node].host.thaw(),
            SimFault::FreezeService(number) => self.world.services[*number].host.thaw(),
            SimFault::Partition(_) | SimFault::OneWay { .. } | SimFault::CutLink(..) => {
                self.network.heal(number, sim, &self.names)
            }
            SimFault::Latency(_) => sim.set_max_message_latency(Duration::from_millis(LATENCY_MS_MAX)),
            SimFault::Clock(node, _) => self.world.machines[*node].host.set_clock_offset_ms(0),
            SimFault::Kill(_)
            | SimFault::AwaitHealth
            | SimFault::Backup(_)
            | SimFault::Restore(_)
            | SimFault::RollBack(_)
            | SimFault::KillService(_)
            | SimFault::KillDesk(_)
            | SimFault::Failover(..)
            | SimFault::Migrate { .. }
            | SimFault::MoveByHand { .. } => {}
        }
    }

    /// Kills a process and restarts it at the given time.
    fn kill(&self, sim: &mut Sim<'_>, node: usize, down_until: Duration) {
        let machine = &self.world.machines[node];
        if !machine.host.is_dead() {
            machine.host.mark_killed();
            machine.in_sync.set(0);
            machine.down_until.set(down_until);
            sim.bounce(self.names[node].as_str());
        }
    }

    /// Powers off these nodes simultaneously. Returns false if any is already off.
    fn cut_power(&mut self, sim: &mut Sim<'_>, nodes: &[usize]) -> bool {
        if nodes.iter().any(|node| self.world.machines[*node].host.is_dead()) {
            return false;
        }
        // Other machines are not notified that the connections closed.
        let ways = network::crossing_links(&nodes.iter().copied().collect(), self.names.len());
        self.network.block(self.number, ways, sim, &self.names);
        for node in nodes {
            let machine = &self.world.machines[*node];
            machine.host.mark_killed();
            machine.in_sync.set(0);
            sim.crash(self.names[*node].as_str());
        }
        true
    }

    fn restore_power(&mut self, sim: &mut Sim<'_>, number: u64, nodes: &[usize]) {
        self.network.heal(number, sim, &self.names);
        for node in nodes {
            self.world.machines[*node].down_until.set(Duration::ZERO);
            sim.bounce(self.names[*node].as_str());
        }
    }
}

/// Kills the process on a computer and restarts it at the given time.
fn stop(sim: &mut Sim<'_>, computer: &DesktopHost, down_until: Duration) {
    computer.host.mark_killed();
    computer.down_until.set(down_until);
    sim.bounce(computer.name.as_str());
}
