//! One run, from beginning to end.

use std::cell::Cell;
use std::path::Path;
use std::process::ExitCode;
use std::rc::Rc;
use std::time::{Duration, SystemTime};

use rustidocs_runtime::sim::Host;
use tokio::task::spawn_local;
use tokio::time::sleep;
use turmoil::{Builder, Sim};

use crate::faults::{Faults, LATENCY_MS_MAX};
use crate::load::{CLIENTS, Client, LATE_CLIENTS};
use crate::plan::{LOAD_MS, Plan};
use crate::readers::{READERS, Reader};
use crate::script::Script;
use crate::world::{NODES, Stage, World};
use crate::{desk, form, globals, invariants, machine, moving, service, spreadsheet, trace};

/// The wall clock at the start of a run, Unix seconds.
const EPOCH_S: u64 = 1_700_000_000;
/// Timeout for forming the cluster.
const FORMING: Duration = Duration::from_secs(60);
/// Longest time until the cluster is whole after all repairs.
const HEALING: Duration = Duration::from_secs(60);
/// Number of lines that are shown after a failed run.
const LAST_LINES: usize = 40;

/// Runs a seed and prints the result. Writes the record to a file if `record` is given.
pub(crate) fn run(seed: u64, record: Option<&Path>) -> ExitCode {
    trace::start();
    rustidocs_runtime::sim::seed(seed);
    let plan = Plan::of(seed);
    trace::line("plan", format_args!("{} of 100 writes are written back", plan.written_back));
    for planned in &plan.faults {
        trace::line("plan", format_args!("{planned}"));
    }
    let world = match World::new(seed, plan) {
        Ok(world) => world,
        Err(why) => {
            eprintln!("{why}");
            return ExitCode::FAILURE;
        }
    };
    watch_panics();
    let began = std::time::Instant::now();
    let outcome = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| simulate(&world)));
    if let Err(why) = outcome.unwrap_or_else(|_| Err("a check panicked".into())) {
        world.fault(why);
    }
    let (took, simulated) = (began.elapsed(), trace::now());
    let struck = rustidocs_runtime::sim::struck();
    if struck > 0 {
        world.counts.borrow_mut().insert("struck", struck);
    }
    let counts: Vec<String> =
        world.counts.borrow().iter().map(|(what, count)| format!("{what} {count}")).collect();
    trace::line("run", format_args!("{}", counts.join(", ")));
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
    println!("last events:\n{}", trace::last(LAST_LINES));
    println!("wrong:");
    for fault in faults.iter() {
        println!("  {fault}");
    }
    ExitCode::FAILURE
}

thread_local! {
    static PANICS: Cell<u32> = const { Cell::new(0) };
}

/// Counts every panic of a task as a fault, even if it is caught.
fn watch_panics() {
    std::panic::set_hook(Box::new(|panic| {
        PANICS.set(PANICS.get() + 1);
        trace::line("PANIC", format_args!("{panic}"));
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
        desk::run,
    );
    let users = world.sheet_users.iter().map(|it| (&it.computer.name, &it.computer.host));
    add_hosts(&mut sim, world, users, spreadsheet::run);
    for number in 0..CLIENTS {
        let client = Client::new(Rc::clone(world), number);
        sim.client(format!("c{number}"), async move {
            client.run().await;
            Ok(())
        });
    }
    let late: Vec<Client> =
        (CLIENTS..CLIENTS + LATE_CLIENTS).map(|number| Client::new(Rc::clone(world), number)).collect();
    at_one_computer(&mut sim, "late", late.into_iter().map(Client::run).collect());
    let readers: Vec<Reader> = (0..READERS).map(|number| Reader::new(Rc::clone(world), number)).collect();
    at_one_computer(&mut sim, "readers", readers.into_iter().map(Reader::run).collect());
    at_one_computer(&mut sim, "script", vec![Script::new(Rc::clone(world)).run()]);
    at_one_computer(&mut sim, "globals", vec![globals::run(Rc::clone(world))]);
    let whole = Rc::clone(world);
    sim.client("admin", async move { administrate(whole).await.map_err(Into::into) });
    drive(world, &mut sim)
}

/// Adds named machines. Each calls `boot` with its number whenever it starts.
fn add_hosts<'a, F: Future<Output = ()> + 'static>(
    sim: &mut Sim<'_>,
    world: &Rc<World>,
    hosts: impl Iterator<Item = (&'a String, &'a Host)>,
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

/// Runs several clients on one computer.
fn at_one_computer<F: Future<Output = ()> + 'static>(sim: &mut Sim<'_>, name: &str, clients: Vec<F>) {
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
            (Stage::Load, None) => faults = Some(Faults::new(Rc::clone(world), names.clone(), now)),
            (Stage::Load, Some(faults)) => faults.step(sim, now),
            (_, Some(faults)) => faults.mend_all(sim),
            _ => {}
        }
        let finished = sim.step().map_err(|error| error.to_string())?;
        if PANICS.get() > 0 {
            return Err("something panicked".into());
        }
        if finished {
            return Ok(());
        }
    }
}

/// Leads the run, as one of its clients.
async fn administrate(world: Rc<World>) -> Result<(), String> {
    let formed = tokio::time::timeout(FORMING, form::form(&world)).await;
    formed.map_err(|_| "the cluster was not formed in time")??;
    world.enter(Stage::Load);
    let end = trace::now() + Duration::from_millis(LOAD_MS);
    while trace::now() < end {
        let orders = std::mem::take(&mut *world.orders.borrow_mut());
        for order in orders {
            form::say(&world, &order).await;
        }
        sleep(Duration::from_millis(10)).await;
    }
    world.enter(Stage::Healing);
    // Time for the last replies to clients.
    sleep(Duration::from_secs(4)).await;
    form::heal(&world, HEALING).await?;
    moving::finish(&world).await;
    invariants::equal::check(&world).await;
    if invariants::lag::check(&world).await && invariants::equal::check(&world).await.is_some() {
        invariants::equal::check_set(&world).await;
    }
    spreadsheet::check(&world).await.map_err(|error| error.to_string())?;
    invariants::memory::check(&world).await;
    // Documents may have been saved in the meantime.
    form::heal(&world, HEALING).await?;
    world.enter(Stage::Showing);
    while world.machines.iter().any(|machine| machine.shown.borrow().is_none()) {
        sleep(Duration::from_millis(20)).await;
    }
    invariants::check(&world).await;
    debug_assert!(world.machines.len() == NODES);
    Ok(())
}
