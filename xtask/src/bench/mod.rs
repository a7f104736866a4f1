//! Measures speed and size, and writes the results to `docs/internals/benchmarks.md`.
//!
//! Absolute timings are unreliable on a shared machine, so results are compared with a baseline where
//! possible. Each round runs our implementation and the baseline in turn, and the result is the median of the
//! per-round ratios.
//!
//! # Layout
//!
//! - [`node`]: compares our node with Valkey and Redis on throughput, CPU time per operation and memory per
//!   key.
//! - [`encryption`]: a node's TLS overhead.
//! - [`service`]: compares our document service with Hocuspocus.
//! - [`sheets`]: the service's resource usage with one large spreadsheet and with many spreadsheets.
//! - [`storage`]: memory, lists, search and backups with many documents.
//! - [`documents`]: keystroke latency and the service's edit throughput.
//! - [`desktop`]: spreadsheet frame times, and opening a large document.
//! - [`failover`]: failover after a primary is killed, and the cost of QUORUM.
//! - [`losses`]: acknowledged writes lost when processes are stopped.
//! - [`jobs`]: jobs that are accepted by a queue and then lost during a failover.
//! - [`migration`]: slot migration under load.
//! - [`publish`]: the cluster-wide cost of a published message.
//! - [`report`]: Markdown tables of results and goals.
//! - [`chart`]: the README's speed chart.

mod chart;
mod desktop;
mod documents;
mod encryption;
mod failover;
mod jobs;
mod losses;
mod migration;
mod node;
mod publish;
mod report;
mod server;
mod service;
mod sheets;
mod storage;

pub(crate) use server::free_port;

use std::process::{Command, Stdio};

use crate::TaskResult;
use crate::child::{cargo_command, run_to_completion};
use crate::repository::{profile_dir, root};
use crate::setup;

/// All benchmarks, in run order.
const PARTS: [&str; 12] = [
    "node",
    "encryption",
    "documents",
    "service",
    "sheets",
    "storage",
    "window",
    "failover",
    "losses",
    "jobs",
    "moving",
    "publish",
];

/// Number of rounds for comparative benchmarks.
const ROUNDS: usize = 5;

/// Cargo arguments for building an example of the runtime crate.
const RUNTIME_EXAMPLE: &[&str] = &["-p", "rustidocs-runtime", "--features", "testing"];

/// Runs the named benchmarks (all [`PARTS`] by default) and writes the report. With `--short`, runs a single
/// round and prints the report without saving it.
pub(crate) fn bench(arguments: &[String]) -> TaskResult {
    let (options, parts): (Vec<&str>, Vec<&str>) =
        arguments.iter().map(String::as_str).partition(|word| word.starts_with("--"));
    if let Some(unknown) = parts.iter().find(|part| !PARTS.contains(part)) {
        return Err(format!("unknown benchmark: {unknown} (available: {})", PARTS.join(", ")));
    }
    let rounds = match options[..] {
        [] => ROUNDS,
        ["--short"] => 1,
        _ => return Err(format!("unknown option: {} (available: --short)", options.join(" "))),
    };
    let parts = if parts.is_empty() { PARTS.to_vec() } else { parts };
    setup::install_system_packages(setup::Purpose::Test)?;
    let mut build = cargo_command();
    build.args(["build", "--release", "--bins", "--example", "floor"]).current_dir(root());
    if parts.contains(&"window") {
        build.arg("--examples");
    } else if parts.iter().all(|part| ["node", "encryption", "jobs"].contains(part)) {
        build.args(["-p", "cluster"]);
    } else if parts == ["sheets"] || parts == ["storage"] {
        build.args(["-p", "cluster", "-p", "doc-service"]);
    } else {
        build.args(["--example", "load", "-p", "cluster", "-p", "doc-service"]);
    }
    run_to_completion(build)?;
    let mut sections = Vec::new();
    for part in PARTS.into_iter().filter(|part| parts.contains(part)) {
        sections.extend(match part {
            "node" => node::measure(rounds)?,
            "encryption" => encryption::measure(rounds)?,
            "documents" => documents::measure()?,
            "service" => service::measure(rounds)?,
            "storage" => storage::measure()?,
            "sheets" => sheets::measure(rounds)?,
            "failover" => failover::measure()?,
            "losses" => losses::measure()?,
            "jobs" => jobs::measure(rounds)?,
            "moving" => migration::measure()?,
            "publish" => publish::measure()?,
            _ => desktop::measure()?,
        });
    }
    report::publish(&sections, rounds == ROUNDS)
}

/// Builds and runs an example, and returns its output.
fn run_example(name: &str, words: &[&str]) -> Result<String, String> {
    let mut build = cargo_command();
    build.args(["build", "--release", "--example", name]).args(words);
    run_to_completion(build)?;
    let output = Command::new(profile_dir("release").join("examples").join(name))
        .stderr(Stdio::inherit())
        .output()
        .map_err(|error| format!("{name}: {error}"))?;
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
