//! Runs a single simulation from start to finish.

use std::cell::Cell;
use std::path::Path;
use std::process::ExitCode;
use std::rc::Rc;
use std::time::{Duration, SystemTime};

use doc_service::cli::admin::recover_automatically;
use rustidocs_runtime::sim::SimHost;
use tokio::task::spawn_local;
use tokio::time::sleep;
use turmoil::{Builder, Sim};

use crate::faults::{Faults, LATENCY_MS_MAX};
use crate::invariants::announced::Announcements;
use crate::invariants::writes::Ledger;
use crate::load::{CLIENTS, LATE_CLIENTS, LoadClient};
use crate::plan::{LOAD_MS, Plan};
use crate::readers::{QuorumReader, READERS};
use crate::script::Script;
use crate::world::{SimStage, World};
use crate::{bootstrap, desktop, globals, invariants, machine, reshard, service, spreadsheet, trace};

/// Wall clock time at the start of a run, in Unix seconds.
const EPOCH_S: u64 = 1_700_000_000;
/// Timeout for forming the cluster.
const FORMING: Duration = Duration::from_secs(60);
/// Timeout for the cluster to recover after all faults are repaired.
const HEALING: Duration = Duration::from_secs(60);
/// Number of trace lines printed after a failed run.
const LAST_LINES: usize = 40;

/// Runs the simulation with the given seed and prints the result. If `record` is set, also writes the trace
/// to a file.
pub(crate) fn run(seed: u64, record: Option<&Path>) -> ExitCode {
    trace::start();
    rustidocs_runtime::sim::seed(seed);
    let plan = Plan::from_seed(seed);
    trace::record("plan", format_args!("write-back probability: {}%", plan.written_back));
    for planned in &plan.faults {
        trace::record("plan", format_args!("{planned}"));
    }
    let world = match World::new(seed, plan) {
        Ok(world) => world,
        Err(why) => {
            eprintln!("{why}");
            return ExitCode::FAILURE;
        }
    };
    install_panic_hook();
    let began = std::time::Instant::now();
    let outcome = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| simulate(&world)));
    if let Err(why) = outcome.unwrap_or_else(|_| Err("a check panicked".into())) {
        world.report_failure(why);
    }
    let (took, simulated) = (began.elapsed(), trace::now());
    let struck = rustidocs_runtime::sim::bug_trigger_count();
    if struck > 0 {
        world.counts.borrow_mut().insert("struck", struck);
    }
    let counts: Vec<String> =
        world.counts.borrow().iter().map(|(what, count)| format!("{what} {count}")).collect();
    trace::record("run", format_args!("{}", counts.join(", ")));
    if let Some(path) = record
        && let Err(error) = trace::save(path)
    {
        eprintln!("{}: {error}", path.display());
        return ExitCode::FAILURE;
    }
    let faults = world.faults.borrow();
    println!(
        "seed {seed}: {}, {:.1} s simulated in {:.1} s, digest {:016x}: {}",
        if faults.is_empty() { "good" } else { "BAD" },
        simulated.as_secs_f32(),
        took.as_secs_f32(),
        trace::digest(),
        counts.join(", "),
    );
    if faults.is_empty() {
        return ExitCode::SUCCESS;
    }
    println!("plan:");
    for planned in &world.plan.faults {
        println!("  {planned}");
    }
    println!("last events:\n{}", trace::last_lines(LAST_LINES));
    println!("wrong:");
    for fault in faults.iter() {
        println!("  {fault}");
    }
    ExitCode::FAILURE
}

thread_local! {
    static PANICS: Cell<u32> = const { Cell::new(0) };
}

/// Treats every task panic as a failure, even if it is caught.
fn install_panic_hook() {
    std::panic::set_hook(Box::new(|panic| {
        PANICS.set(PANICS.get() + 1);
        trace::record("PANIC", format_args!("{panic}"));
    }));
}

fn simulate(world: &Rc<World>) -> Result<(), String> {
    let mut sim = Builder::new()
        .rng_seed(world.seed)
        .epoch(SystemTime::UNIX_EPOCH + Duration::from_secs(EPOCH_S))
        .simulation_duration(FORMING + 2 * HEALING + Duration::from_millis(LOAD_MS) + Duration::from_secs(60))
        .tick_duration(Duration::from_millis(1))
        .min_message_latency(Duration::from_micros(200))
        .max_message_latency(Duration::from_millis(LATENCY_MS_MAX))
        .tcp_capacity(1024)
        .enable_random_order()
        .build();
    add_hosts(&mut sim, world, world.machines.iter().map(|it| (&it.name, &it.host)), machine::run);
    add_hosts(&mut sim, world, world.services.iter().map(|it| (&it.name, &it.host)), service::run);
    add_hosts(
        &mut sim,
        world,
        world.desks.iter().map(|it| (&it.computer.name, &it.computer.host)),
        desktop::run,
    );
    let users = world.sheet_users.iter().map(|it| (&it.computer.name, &it.computer.host));
    add_hosts(&mut sim, world, users, spreadsheet::run);
    for number in 0..CLIENTS {
        let client = LoadClient::new(Rc::clone(world), number);
        sim.client(format!("c{number}"), async move {
            client.run().await;
            Ok(())
        });
    }
    let late: Vec<LoadClient> =
        (CLIENTS..CLIENTS + LATE_CLIENTS).map(|number| LoadClient::new(Rc::clone(world), number)).collect();
    add_shared_host(&mut sim, "late", late.into_iter().map(LoadClient::run).collect());
    let readers: Vec<QuorumReader> =
        (0..READERS).map(|number| QuorumReader::new(Rc::clone(world), number)).collect();
    add_shared_host(&mut sim, "readers", readers.into_iter().map(QuorumReader::run).collect());
    add_shared_host(&mut sim, "script", vec![Script::new(Rc::clone(world)).run()]);
    add_shared_host(&mut sim, "globals", vec![globals::run(Rc::clone(world))]);
    let whole = Rc::clone(world);
    sim.client("admin", async move { orchestrate(whole).await.map_err(Into::into) });
    drive(world, &mut sim)
}

/// Adds simulated machines with the given names. Each time a machine starts, `boot` is called with its
/// number.
fn add_hosts<'a, F: Future<Output = ()> + 'static>(
    sim: &mut Sim<'_>,
    world: &Rc<World>,
    hosts: impl Iterator<Item = (&'a String, &'a SimHost)>,
    boot: fn(Rc<World>, usize) -> F,
) {
    for (number, (name, host)) in hosts.enumerate() {
        let world = Rc::clone(world);
        host.set_name(name);
        sim.host(name.as_str(), move || {
            let world = Rc::clone(&world);
            async move {
                boot(world, number).await;
                Ok(())
            }
        });
    }
}

/// Runs several clients on one machine.
fn add_shared_host<F: Future<Output = ()> + 'static>(sim: &mut Sim<'_>, name: &str, clients: Vec<F>) {
    sim.client(name, async move {
        let running: Vec<_> = clients.into_iter().map(spawn_local).collect();
        for client in running {
            client.await?;
        }
        Ok(())
    });
}

/// Steps the simulation until it ends.
fn drive(world: &Rc<World>, sim: &mut Sim<'_>) -> Result<(), String> {
    let machines = world.machines.iter().map(|machine| machine.name.clone());
    let others = world.services.iter().chain(world.desks.iter().map(|desk| &desk.computer));
    let clients = (0..CLIENTS)
        .map(|number| format!("c{number}"))
        .chain(["late", "readers", "script", "globals"].map(str::to_owned));
    let names: Vec<String> = machines.chain(clients).chain(others.map(|other| other.name.clone())).collect();
    let mut faults: Option<Faults> = None;
    loop {
        let now = sim.elapsed();
        trace::set_now(now);
        match (world.stage.get(), &mut faults) {
            (SimStage::Load, None) => faults = Some(Faults::new(Rc::clone(world), names.clone(), now)),
            (SimStage::Load, Some(faults)) => faults.step(sim, now),
            (_, Some(faults)) => faults.repair_all(sim),
            _ => {}
        }
        faults.iter().for_each(|faults| faults.restart_stopped_nodes(sim));
        let finished = sim.step().map_err(|error| error.to_string())?;
        if PANICS.get() > 0 {
            return Err("a task panicked".into());
        }
        if finished {
            return Ok(());
        }
    }
}

/// Orchestrates the run. This task executes as a client inside the simulation.
async fn orchestrate(world: Rc<World>) -> Result<(), String> {
    let formed = tokio::time::timeout(FORMING, bootstrap::form_cluster(&world)).await;
    formed.map_err(|_| "timed out forming the cluster")??;
    let ledger = Ledger::start(&world).await.map_err(|error| error.to_string())?;
    let announcements = Announcements::start(&world).await.map_err(|error| error.to_string())?;
    world.enter_stage(SimStage::Load);
    let liveness = spawn_local(invariants::liveness::watch(Rc::clone(&world)));
    // On real machines, each service does this for its own nodes.
    let cluster = service::cluster(&world);
    let recovery = spawn_local(async move { recover_automatically(&cluster, |_| true).await });
    let snapshots = spawn_local(invariants::snapshots::watch(Rc::clone(&world)));
    let end = trace::now() + Duration::from_millis(LOAD_MS);
    while trace::now() < end {
        let orders = std::mem::take(&mut *world.orders.borrow_mut());
        for order in orders {
            bootstrap::run_admin_command(&world, &order).await;
        }
        sleep(Duration::from_millis(10)).await;
    }
    world.enter_stage(SimStage::Healing);
    // Allow time for the last replies to reach clients.
    sleep(Duration::from_secs(4)).await;
    bootstrap::wait_for_recovery(&world, HEALING).await?;
    recovery.abort();
    liveness.await.map_err(|error| error.to_string())?;
    invariants::snapshots::finish(&world, snapshots);
    reshard::finish(&world).await;
    invariants::convergence::check(&world).await;
    if invariants::lag::check(&world).await && invariants::convergence::check(&world).await.is_some() {
        invariants::convergence::check_overwrite(&world).await;
    }
    spreadsheet::check(&world).await.map_err(|error| error.to_string())?;
    ledger.check().await.map_err(|error| error.to_string())?;
    announcements.check(&world).await;
    invariants::memory::check(&world).await;
    // Documents may have been saved in the meantime.
    bootstrap::wait_for_recovery(&world, HEALING).await?;
    world.enter_stage(SimStage::Showing);
    invariants::prefix::dump_logs(&world).await;
    invariants::check(&world).await;
    Ok(())
}
