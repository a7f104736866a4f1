//! `sim`: a deterministic simulator that runs an entire cluster and its clients in one process, injecting
//! faults based on a seed.
//!
//! ```text
//! sim run --seed S [--plant NAME] [--trace FILE]
//!     runs the seed, and prints the last lines of its record if something is wrong
//! sim meta --seed S
//!     runs the seed twice, in two processes; both records must be equal, byte by byte
//! sim plants
//!     lists the faults that can be planted, one on each line
//! ```
//!
//! # Layout
//!
//! - [`run`]: one run. Forms the cluster, runs clients while injecting faults, repairs everything, and checks
//!   the result.
//! - [`plan`]: the fault schedule. [`faults`]: fault injection. [`network`]: blocked connections.
//! - [`unhealthy_server`]: plans with one lasting fault. [`two_faults`]: plans that lose a disk during an
//!   outage. [`backup`]: restores an old copy of a directory.
//! - [`machine`]: a node on a simulated machine, and its checks. [`world`]: a run's shared state.
//! - [`bootstrap`]: forms the cluster and waits for it to recover.
//! - [`link`]: a client connection. [`router`]: request routing. [`reshard`]: migrates a slot key by key.
//! - [`load`]: the clients. [`oracle`]: the known outcome of each write.
//! - [`job`]: the clients' Lua script. [`globals`]: a client that adds users and functions.
//! - [`service`]: the document service. [`desktop`]: a desktop user. [`authors`]: the words that users type.
//!   [`script`]: a script that edits the same document with `SET`.
//! - [`spreadsheet`]: users editing a table, and a check that the result is what they intended.
//! - [`invariants`]: rules that must hold, each in its own file.
//! - [`trace`]: a run's event trace. [`determinism`]: compares two runs of one seed.

mod authors;
mod backup;
mod bootstrap;
mod desktop;
mod determinism;
mod faults;
mod globals;
mod invariants;
mod job;
mod link;
mod load;
mod machine;
mod network;
mod oracle;
mod plan;
mod readers;
mod reshard;
mod router;
mod run;
mod script;
mod service;
mod spreadsheet;
mod trace;
mod two_faults;
mod unhealthy_server;
mod world;

use std::path::PathBuf;
use std::process::ExitCode;

// `Cargo.toml` explains why this crate is a dependency.
use spin as _;

fn main() -> ExitCode {
    match Arguments::parse(std::env::args().skip(1)) {
        Ok(Arguments { command: Command::Run, seed, plant, trace }) => {
            rustidocs_runtime::sim::inject_bug(plant);
            run::run(seed, trace.as_deref())
        }
        Ok(Arguments { command: Command::Meta, seed, .. }) => determinism::compare(seed),
        Ok(Arguments { command: Command::Plants, .. }) => {
            PLANTS.iter().for_each(|plant| println!("{plant}"));
            ExitCode::SUCCESS
        }
        Err(why) => {
            eprintln!(
                "{why}\nsim run --seed S [--plant NAME] [--trace FILE] | sim meta --seed S | sim plants"
            );
            ExitCode::FAILURE
        }
    }
}

enum Command {
    Run,
    Meta,
    Plants,
}

struct Arguments {
    command: Command,
    seed: u64,
    plant: &'static str,
    trace: Option<PathBuf>,
}

/// Bugs that can be injected into the product.
const PLANTS: [&str; 25] = [
    "answer-before-append",
    "skipped-fsync",
    "vote-not-persisted",
    "saved-in-a-stale-term",
    "saved-without-the-set",
    "replay-off-by-one",
    "replica-leaves-out-effects",
    "slots-taken-for-equal",
    "old-primary-writes",
    "empty-primary-wipes",
    "hand-over-loses-a-write",
    "fan-out-dropped",
    "failed-batch-not-retried",
    "message-not-delivered",
    "blind-snapshot-overwrite",
    "inexact-snapshot-position",
    "change-not-recorded",
    "interrupted-write-dropped",
    "write-out-of-turn",
    "typed-elsewhere",
    "client-not-forgotten",
    "failed-replica-blocks-saving",
    "older-role-wins",
    "minimum-of-one-copy",
    "restored-copy-trusted",
];

impl Arguments {
    fn parse(mut arguments: impl Iterator<Item = String>) -> Result<Arguments, String> {
        let command = match arguments.next().as_deref() {
            Some("run") => Command::Run,
            Some("meta") => Command::Meta,
            Some("plants") => Command::Plants,
            _ => return Err("expected run, meta or plants".into()),
        };
        let (mut seed, mut plant, mut trace) = (None, "", None);
        while let Some(word) = arguments.next() {
            let value = arguments.next().ok_or_else(|| format!("{word} requires a value"))?;
            match word.as_str() {
                "--seed" => {
                    seed = Some(value.parse().map_err(|_| format!("invalid seed '{value}'"))?);
                }
                "--plant" => {
                    let known = PLANTS.iter().find(|known| **known == value);
                    plant =
                        known.ok_or_else(|| format!("unknown fault {value}: expected one of {PLANTS:?}"))?;
                }
                "--trace" => trace = Some(PathBuf::from(value)),
                _ => return Err(format!("{word}?")),
            }
        }
        if matches!(command, Command::Plants) {
            seed.get_or_insert(0);
        }
        Ok(Arguments { command, seed: seed.ok_or("--seed is missing")?, plant, trace })
    }
}
