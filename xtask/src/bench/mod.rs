//! Measures speed and size, and writes the results to `docs/BENCHMARKS.md`.
//!
//! Absolute times mean little on a shared machine. So figures are compared with those of another program, if
//! there is one. Both are measured in turn, round by round. The result is the median of the rounds' ratios.
//!
//! # Layout
//!
//! - [`node`]: our node, Valkey and Redis: throughput, CPU time for an operation, memory for a key.
//! - [`encryption`]: the cost of TLS for a node.
//! - [`service`]: our document service and Hocuspocus.
//! - [`sheets`]: the cost of a large sheet, and of many sheets, for the service.
//! - [`documents`]: the time of a keystroke, and the number of edits that the service applies in a second.
//! - [`window`]: the frames of a sheet, and opening a long document.
//! - [`failover`]: the failover after a primary was killed, and the cost of QUORUM.
//! - [`losses`]: answered writes that are lost when processes are stopped.
//! - [`jobs`]: accepted jobs that queues lose at a failover.
//! - [`moving`]: slots that move under load.
//! - [`publish`]: the cost of a published message for all nodes of a cluster.
//! - [`report`]: tables of figures and their goals, as Markdown.

mod documents;
mod encryption;
mod failover;
mod jobs;
mod losses;
mod moving;
mod node;
mod publish;
mod report;
mod server;
mod service;
mod sheets;
mod window;

pub(crate) use server::free_port;

use crate::Outcome;
use crate::child::{cargo_command, finish};
use crate::repository::root;
use crate::setup;

/// All parts, in the order in which they run.
const PARTS: [&str; 11] = [
    "node",
    "encryption",
    "documents",
    "service",
    "sheets",
    "window",
    "failover",
    "losses",
    "jobs",
    "moving",
    "publish",
];

/// Number of rounds of the parts that compare programs in turn.
const ROUNDS: usize = 5;

/// Runs the named parts, or all [`PARTS`], and writes the report. With `--short`, there is one round, and the
/// report is only printed.
pub(crate) fn bench(arguments: &[String]) -> Outcome {
    let (options, parts): (Vec<&str>, Vec<&str>) =
        arguments.iter().map(String::as_str).partition(|word| word.starts_with("--"));
    if let Some(unknown) = parts.iter().find(|part| !PARTS.contains(part)) {
        return Err(format!("no such benchmark: {unknown} (there are: {})", PARTS.join(", ")));
    }
    let rounds = match options[..] {
        [] => ROUNDS,
        ["--short"] => 1,
        _ => return Err(format!("no such option: {} (there is: --short)", options.join(" "))),
    };
    let parts = if parts.is_empty() { PARTS.to_vec() } else { parts };
    setup::packages(setup::Purpose::Test)?;
    let mut build = cargo_command();
    build.args(["build", "--release", "--bins"]).current_dir(root());
    if parts.contains(&"window") {
        build.arg("--examples");
    } else if parts.iter().all(|part| ["node", "encryption", "jobs"].contains(part)) {
        build.args(["-p", "cluster"]);
    } else if parts == ["sheets"] {
        build.args(["-p", "cluster", "-p", "doc-service"]);
    } else {
        build.args(["--example", "load", "-p", "cluster", "-p", "doc-service"]);
    }
    finish(build)?;
    let mut sections = Vec::new();
    for part in PARTS.into_iter().filter(|part| parts.contains(part)) {
        sections.extend(match part {
            "node" => node::measure(rounds)?,
            "encryption" => encryption::measure(rounds)?,
            "documents" => documents::measure()?,
            "service" => service::measure(rounds)?,
            "sheets" => sheets::measure()?,
            "failover" => failover::measure()?,
            "losses" => losses::measure()?,
            "jobs" => jobs::measure(rounds)?,
            "moving" => moving::measure()?,
            "publish" => publish::measure()?,
            _ => window::measure()?,
        });
    }
    report::publish(&sections, rounds == ROUNDS)
}
