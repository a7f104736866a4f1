//! Runs the cluster simulation, with one process per seed. Also runs the test that kills and pauses real
//! processes.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Instant;

use crate::child::{Run, cargo_command, command, cores};
use crate::repository::root;
use crate::{TaskResult, seed};

/// Default number of seeds.
const SEEDS: u64 = 100;
/// Number of seeds in the system tier. With more, CI exceeds its time limit on slow machines.
pub(crate) const SYSTEM_SEEDS: u64 = 15;
/// Number of seeds in a deep run (`cargo xtask test --all`).
pub(crate) const DEEP_SEEDS: u64 = 1_000;
/// Maximum number of seeds to try when searching for an injected bug.
const PLANT_SEEDS: u64 = 200;
/// Number of seeds that `cargo xtask test --system` runs twice to compare traces.
const META_SEEDS: u64 = 2;
/// Default duration of the real-process test, in minutes.
const PROCESS_MINUTES: u64 = 2;
/// How long a replica stays down under load in the real-process test, in seconds.
const PROCESS_DOWNTIME_SECONDS: &str = "60";
/// Number of failed seeds whose results are printed.
const REPORTED_FAILURES_MAX: usize = 5;

/// Runs the simulation for `cargo xtask test`, at the same time as `other_tests`. It uses the `count` seeds
/// that follow the seed of the test run, and runs some of them twice.
///
/// The other tests often wait for servers. The simulation never reads the clock, so it can use that time.
pub(crate) fn test_alongside(count: u64, seed: u64, other_tests: impl FnOnce() -> TaskResult) -> TaskResult {
    let program = build()?;
    let from = seed.saturating_add(1);
    let run = |command: &str, count: u64| {
        run_seeds(&program, from..from.saturating_add(count), &[command.to_owned()])
    };
    thread::scope(|scope| {
        let simulation = scope.spawn(|| run("run", count).and_then(|()| run("meta", META_SEEDS)));
        let outcome = other_tests();
        outcome.and(simulation.join().map_err(|_| "the simulation's thread panicked".to_owned())?)
    })
}

/// Builds the simulation and runs seeds. Accepts `[meta] [--seeds N] [--from S]` plus the `sim run`
/// arguments.
pub(crate) fn sim(arguments: &[String]) -> TaskResult {
    let mut seeds = SEEDS;
    let mut from = None;
    let (command, arguments) = match arguments.split_first() {
        Some((first, others)) if first == "meta" => ("meta", others),
        Some((first, others)) if first == "processes" => return run_process_test(others),
        Some((first, others)) if first == "plants" => return run_injected_bugs(others),
        _ => ("run", arguments),
    };
    let (mut rest, mut arguments) = (vec![command.to_owned()], arguments.iter());
    while let Some(word) = arguments.next() {
        let value = arguments.next().ok_or_else(|| format!("{word} requires a value"))?;
        let number =
            || value.parse::<u64>().map_err(|_| format!("{word} requires a number, but got '{value}'"));
        match word.as_str() {
            "--seeds" => seeds = number()?,
            "--from" => from = Some(number()?),
            _ => rest.extend([word.clone(), value.clone()]),
        }
    }
    let from = match from {
        Some(from) => from,
        None => seed::fixed()?.saturating_add(1),
    };
    run_seeds(&build()?, from..from.saturating_add(seeds), &rest)
}

/// Runs a command of the simulator, such as `run`, for each seed, and prints the outcome.
fn run_seeds(program: &Path, seeds: Range<u64>, arguments: &[String]) -> TaskResult {
    let (from, count) = (seeds.start, seeds.end - seeds.start);
    let began = Instant::now();
    let bad = run_each(program, seeds, arguments, report_failure)?;
    let took = began.elapsed().as_secs_f32();
    if bad.is_empty() {
        println!("sim {}: {count} seeds starting at {from} passed in {took:.0} s", arguments.join(" "));
        return Ok(());
    }
    Err(format!("{} of {count} seeds failed in {took:.0} s: {bad:?}", bad.len()))
}

/// Runs the real-process test for longer than `cargo xtask test` does. Accepts `[--minutes M | --seconds S]
/// [--seed N]`.
fn run_process_test(arguments: &[String]) -> TaskResult {
    let mut cargo = cargo_command("test --locked --test service processes::");
    cargo.args(["--", "--nocapture", "--test-threads=1"]).current_dir(root());
    cargo.env("RUSTIDOCS_SECONDS", (PROCESS_MINUTES * 60).to_string());
    cargo.env("RUSTIDOCS_DOWNTIME_SECONDS", PROCESS_DOWNTIME_SECONDS);
    let mut seed = None;
    for pair in arguments.chunks(2) {
        let [word, value] = pair else { return Err(format!("{} requires a value", pair[0])) };
        let number: u64 =
            value.parse().map_err(|_| format!("{word} requires a number, but got '{value}'"))?;
        match word.as_str() {
            "--minutes" => _ = cargo.env("RUSTIDOCS_SECONDS", number.saturating_mul(60).to_string()),
            "--seconds" => _ = cargo.env("RUSTIDOCS_SECONDS", value),
            "--seed" => seed = Some(number),
            _ => return Err(format!("unknown option for sim processes: {word}")),
        }
    }
    cargo.env(seed::VARIABLE, seed.map_or_else(seed::fresh, Ok)?.to_string());
    // The test starts these binaries from the same profile.
    cargo_command("build --bins --locked").run()?;
    cargo.run()
}

/// For each injected bug, runs the simulation with successive seeds until a run fails. If bug names are
/// given, only those bugs are tested. Produces the table in sim/README.md.
fn run_injected_bugs(names: &[String]) -> TaskResult {
    let program = build()?;
    let listed = Command::new(&program).arg("plants").read()?;
    let mut missed = Vec::new();
    for plant in listed.lines().filter(|plant| names.is_empty() || names.iter().any(|name| name == plant)) {
        let rest = ["run", "--plant", plant].map(str::to_owned);
        let caught = (1..=PLANT_SEEDS).step_by(cores()).find_map(|from| {
            let bad = run_each(&program, from..from + cores() as u64, &rest, |_, _, _, _| {});
            bad.map(|bad| bad.first().copied()).transpose()
        });
        match caught.transpose()? {
            Some(seed) => println!("{plant}: seed {seed}"),
            None => {
                println!("{plant}: not detected by any of the {PLANT_SEEDS} seeds");
                missed.push(plant);
            }
        }
    }
    if missed.is_empty() { Ok(()) } else { Err(format!("not found: {missed:?}")) }
}

/// Builds the simulator. The node is compiled with optimizations because it runs for hours of simulated time.
fn build() -> Result<PathBuf, String> {
    cargo_command("build --package world --locked --config sim/optimised.toml").run()?;
    Ok(root().join("target/debug/sim"))
}

/// Runs the simulation for each seed, one per CPU core at a time, and returns the seeds that failed.
/// `report` is called for the first few failures.
fn run_each(
    program: &Path,
    seeds: Range<u64>,
    rest: &[String],
    report: impl Fn(&Path, u64, &[String], &Output) + Sync,
) -> Result<Vec<u64>, String> {
    let (seeds, bad) = (Mutex::new(seeds), Mutex::new(Vec::new()));
    let runner = || -> TaskResult {
        while let Some(seed) = { lock(&seeds).next() } {
            let output = run_one(program, seed, rest)?;
            if !output.status.success() {
                let mut bad = lock(&bad);
                bad.push(seed);
                if bad.len() <= REPORTED_FAILURES_MAX {
                    report(program, seed, rest, &output);
                }
            }
        }
        Ok(())
    };
    thread::scope(|scope| {
        let runners: Vec<_> = (0..cores()).map(|_| scope.spawn(runner)).collect();
        runners
            .into_iter()
            .try_for_each(|runner| runner.join().map_err(|_| "a seed runner panicked".to_owned())?)
    })?;
    let mut bad = lock(&bad).split_off(0);
    bad.sort_unstable();
    Ok(bad)
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn run_one(program: &Path, seed: u64, rest: &[String]) -> Result<Output, String> {
    // The lowest priority keeps it from slowing down tests that run at the same time.
    let mut command = command("nice -n 19");
    command.arg(program).args(rest).args(["--seed", &seed.to_string()]);
    command.output().map_err(|error| format!("{}: {error}", program.display()))
}

fn report_failure(program: &Path, seed: u64, rest: &[String], output: &Output) {
    println!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    println!("to reproduce: {} {} --seed {seed} --trace FILE\n", program.display(), rest.join(" "));
}
