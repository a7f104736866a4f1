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

use std::process::Command;

use crate::TaskResult;
use crate::child::{Run, cargo_command};
use crate::repository::profile_dir;
use crate::setup;

/// All benchmarks, in run order.
const PARTS: [(&str, Measure); 12] = [
    ("node", node::measure),
    ("encryption", encryption::measure),
    ("documents", |_| documents::measure()),
    ("service", service::measure),
    ("sheets", sheets::measure),
    ("storage", |_| storage::measure()),
    ("window", |_| desktop::measure()),
    ("failover", |_| failover::measure()),
    ("losses", |_| losses::measure()),
    ("jobs", jobs::measure),
    ("moving", |_| migration::measure()),
    ("publish", |_| publish::measure()),
];

/// Runs a benchmark for a number of rounds.
type Measure = fn(usize) -> Result<Vec<report::ReportSection>, String>;

/// Number of rounds for comparative benchmarks.
const ROUNDS: usize = 5;

/// Cargo arguments for building an example of the runtime crate.
const RUNTIME_EXAMPLE: &[&str] = &["-p", "rustidocs-runtime", "--features", "testing"];

/// Runs the named benchmarks (all [`PARTS`] by default) and writes the report. With `--short`, runs a single
/// round and prints the report without saving it.
pub(crate) fn bench(arguments: &[String]) -> TaskResult {
    let (options, parts): (Vec<&str>, Vec<&str>) =
        arguments.iter().map(String::as_str).partition(|word| word.starts_with("--"));
    let names = PARTS.map(|(name, _)| name);
    if let Some(unknown) = parts.iter().find(|part| !names.contains(part)) {
        return Err(format!("unknown benchmark: {unknown} (available: {})", names.join(", ")));
    }
    let rounds = match options[..] {
        [] => ROUNDS,
        ["--short"] => 1,
        _ => return Err(format!("unknown option: {} (available: --short)", options.join(" "))),
    };
    let parts = if parts.is_empty() { names.to_vec() } else { parts };
    setup::install_system_packages(setup::Purpose::Test)?;
    let mut build = cargo_command("build --release --bins --example floor");
    if parts.contains(&"window") {
        build.arg("--examples");
    } else if parts.iter().all(|part| ["node", "encryption", "jobs"].contains(part)) {
        build.args(["-p", "cluster"]);
    } else if parts == ["sheets"] || parts == ["storage"] {
        build.args(["-p", "cluster", "-p", "doc-service"]);
    } else {
        build.args(["--example", "load", "-p", "cluster", "-p", "doc-service"]);
    }
    build.run()?;
    let mut sections = Vec::new();
    for (_, measure) in PARTS.iter().filter(|(name, _)| parts.contains(name)) {
        sections.extend(measure(rounds)?);
    }
    report::publish(&sections, rounds == ROUNDS)
}

/// Builds and runs an example, and returns its output.
fn run_example(name: &str, words: &[&str]) -> Result<String, String> {
    cargo_command("build --release --example").arg(name).args(words).run()?;
    Command::new(profile_dir("release").join("examples").join(name)).read()
}
