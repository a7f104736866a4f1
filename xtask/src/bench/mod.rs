//! Measures speed and size, and writes the results to `docs/internals/benchmarks.md`.
//!
//! Absolute timings are unreliable on a shared machine, so results are compared with a baseline where
//! possible. Each round runs our implementation and the baseline in turn, and the result is the median of the
//! per-round ratios.
//!
//! # Layout
//!
//! - [`node`]: compares our node with Valkey and Redis on throughput and CPU time per operation.
//! - [`memory`]: memory per key; [`large_data`]: snapshots, syncs and renames of large amounts of data.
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
//! - [`client`]: a minimal connection to a server.
//! - [`report`]: Markdown tables of results and goals.
//! - [`page`]: the layout of the report, and its summary.
//! - [`chart`]: the README's speed chart.

mod chart;
mod client;
mod desktop;
mod documents;
mod encryption;
mod failover;
mod jobs;
mod large_data;
mod losses;
mod memory;
mod migration;
mod node;
mod page;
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

/// All benchmarks in run order, each with the cargo targets that it needs besides the node.
const PARTS: [(&str, &str, Measure); 14] = [
    ("node", "", node::measure),
    ("memory", "", |_| memory::measure()),
    ("large", "", large_data::measure),
    ("encryption", "", encryption::measure),
    ("documents", "--bin rustidocs-server --example load", |_| documents::measure()),
    ("service", "--bin rustidocs-server --example load", service::measure),
    ("sheets", "--bin rustidocs-server", sheets::measure),
    ("storage", "--bin rustidocs-server", |_| storage::measure()),
    ("window", "--example frames", |_| desktop::measure()),
    ("failover", "--bin rustidocs-server --example failover*", |_| failover::measure()),
    ("losses", "--example losses", |_| losses::measure()),
    ("jobs", "--example lost_jobs", jobs::measure),
    ("moving", "--example moving", |_| migration::measure()),
    ("publish", "--example publish", |_| publish::measure()),
];

/// Runs a benchmark for a number of rounds.
type Measure = fn(usize) -> Result<Vec<report::ReportSection>, String>;

/// Number of rounds for comparative benchmarks.
const ROUNDS: usize = 5;

/// Runs the named benchmarks (all [`PARTS`] by default) and writes the report. With `--short`, runs a single
/// round and prints the report without saving it.
pub(crate) fn bench(arguments: &[String]) -> TaskResult {
    let (options, parts): (Vec<&str>, Vec<&str>) =
        arguments.iter().map(String::as_str).partition(|word| word.starts_with("--"));
    let names = PARTS.map(|(name, ..)| name);
    if let Some(unknown) = parts.iter().find(|part| !names.contains(part)) {
        return Err(format!("unknown benchmark: {unknown} (available: {})", names.join(", ")));
    }
    let rounds = match options[..] {
        [] => ROUNDS,
        ["--short"] => 1,
        _ => return Err(format!("unknown option: {} (available: --short)", options.join(" "))),
    };
    let selected = PARTS.iter().filter(|(name, ..)| parts.is_empty() || parts.contains(name));
    setup::install_test_packages(setup::Purpose::SystemTests)?;
    build_release(selected.clone().flat_map(|(_, targets, _)| targets.split_whitespace()))?;
    let mut sections = Vec::new();
    for (.., measure) in selected {
        sections.extend(measure(rounds)?);
    }
    report::publish(&sections, rounds == ROUNDS)
}

/// Builds the node in release mode, along with the targets that these cargo arguments select.
pub(crate) fn build_release<'a>(targets: impl IntoIterator<Item = &'a str>) -> TaskResult {
    // Selecting targets instead of packages, always with an example, gives every run nearly the same
    // features, so few dependencies are compiled twice.
    cargo_command("build --release --bin rustidocs-node --example floor").args(targets).run()
}

/// Runs an example and returns its output.
fn run_example(name: &str) -> Result<String, String> {
    Command::new(profile_dir("release").join("examples").join(name)).read()
}
