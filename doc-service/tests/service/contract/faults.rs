//! Kills and pauses the services and the documents' primary while writes are in flight.

use std::sync::atomic::Ordering;
use std::thread;

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::{Cluster, Service};
use rustidocs_runtime::time::{Duration, Instant};

use super::Clause;
use super::client::INTERRUPTED;
use super::run::{Run, Stuck};
use super::transport::Transport;
use crate::support::faults::{Fault, FaultKind, NODES, wait_until_synced};

/// The name of the counter for writes that were in flight when a fault began.
const IN_FLIGHT: &str = "writes in flight at a fault";
/// Number of writes that must be in flight for a fault to begin.
const IN_FLIGHT_PER_FAULT_MIN: usize = 20;
/// Number of writes that each transport must have had in flight at faults.
const IN_FLIGHT_PER_TRANSPORT_MIN: usize = 5;
/// Number of writes whose outcome the faults must have left unknown.
const INTERRUPTED_MIN: usize = 20;
/// Number of times that the schedule is repeated, at most, to reach these numbers.
const EXTRA_CYCLES_MAX: usize = 3;
const BETWEEN_FAULTS: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Victim {
    Service,
    Primary,
}

/// One cycle of faults, with their durations in milliseconds. The long pause outlasts the service's right to
/// write, so the other service takes over before the paused one continues.
const SCHEDULE: [(Victim, FaultKind, u64); 6] = [
    (Victim::Service, FaultKind::Killed, 500),
    (Victim::Primary, FaultKind::Killed, 2_500),
    (Victim::Service, FaultKind::Stopped, 1_500),
    (Victim::Primary, FaultKind::KilledUnheard, 2_500),
    (Victim::Service, FaultKind::Stopped, 11_000),
    (Victim::Service, FaultKind::Killed, 2_000),
];

/// Repeats the schedule until `duration` has passed and the faults have hit enough writes. All documents are
/// on the same shard as `document`.
pub(super) fn inject(
    run: &Run,
    cluster: &mut Cluster,
    services: &mut [Service],
    document: &str,
    duration: Duration,
    mut rng: Rng,
) {
    let until = Instant::now() + duration;
    let mut extra_cycles = 0;
    while Instant::now() < until || !have_hit_enough_writes(run) {
        extra_cycles += usize::from(Instant::now() >= until);
        if extra_cycles > EXTRA_CYCLES_MAX {
            return run.report(Clause::Coverage, "all", "the faults hit too few writes".to_owned());
        }

        for (target, how, down_ms) in SCHEDULE {
            thread::sleep(BETWEEN_FAULTS);
            let victim = match target {
                Victim::Service => NODES + rng.below(services.len() as u64) as usize,
                Victim::Primary => cluster.owner_of(document),
            };
            let fault = Fault { victim, how, down: Duration::from_millis(down_ms) };
            if let Err(Stuck(clause, detail)) = wait_for_writes(run) {
                return run.report(clause, "all", detail);
            }

            println!("{:5.1} s: {fault:?}", run.seconds());
            run.record_disturbance();
            match target {
                Victim::Service => fault.inject(cluster, services),
                Victim::Primary => run.during_node_failure(|| {
                    fault.inject(cluster, services);
                    wait_until_synced(cluster);
                }),
            }
            run.record_disturbance();
        }
    }
}

/// Wakes the workloads, and waits until many writes are in flight.
fn wait_for_writes(run: &Run) -> Result<(), Stuck> {
    run.is_fault_imminent.store(true, Ordering::Relaxed);
    // This gives every workload time to wake up and read its base.
    thread::sleep(Duration::from_millis(100));
    let in_flight = run.poll(Clause::Coverage, || {
        let in_flight = run.in_flight.lock().clone();
        if in_flight.values().sum::<usize>() < IN_FLIGHT_PER_FAULT_MIN {
            return Err(format!("too few writes are in flight: {in_flight:?}"));
        }
        Ok(in_flight)
    });
    run.is_fault_imminent.store(false, Ordering::Relaxed);

    for (transport, count) in in_flight? {
        run.count(IN_FLIGHT, &transport.name(), count);
    }
    Ok(())
}

fn have_hit_enough_writes(run: &Run) -> bool {
    let names: Vec<String> = Transport::all().into_iter().map(Transport::name).collect();
    let interrupted: usize = names.iter().map(|name| run.counted(INTERRUPTED, name)).sum();
    interrupted >= INTERRUPTED_MIN
        && names.iter().all(|name| run.counted(IN_FLIGHT, name) >= IN_FLIGHT_PER_TRANSPORT_MIN)
}
