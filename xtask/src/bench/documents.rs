//! Measures keystroke latency between desktop apps, and the service's edit throughput.

use std::process::Command;

use super::report::{Goal, ReportRow, ReportSection, json_metric};
use super::server::{BenchServer, free_port};
use crate::child::Run;
use crate::repository::profile_dir;

const NODES: u16 = 3;
const CLIENTS: &str = "50";
const SECONDS: &str = "10";
/// Keystrokes per second per client, matching a fast typist.
const PER_SECOND: &str = "8";
const FLOOD_EDITS: &str = "200000";

/// Runs this benchmark and returns its tables.
pub(super) fn measure() -> Result<Vec<ReportSection>, String> {
    let (first, port) = (consecutive_free_ports()?, free_port()?);
    let (cluster, address) = (format!("redis://127.0.0.1:{first}"), format!("127.0.0.1:{port}"));
    let [node, server, load] =
        ["rustidocs-node", "rustidocs-server", "examples/load"].map(|name| profile_dir("release").join(name));
    let options = format!("local --nodes {NODES} --port {first} --appendonly yes --dir DIR");
    let mut nodes = BenchServer::spawn(&node, first, options.split(' '))?;
    (first..first + NODES).try_for_each(|port| nodes.process.wait_until_listening(port))?;
    let _service = BenchServer::spawn(&server, port, ["--listen", &address, "--cluster", &cluster])?;

    let run = |options: &[&str]| Command::new(&load).args(["--server", &address]).args(options).read();
    let typing = run(&["--clients", CLIENTS, "--seconds", SECONDS, "--per-second", PER_SECOND])?;
    let (p50, p99) = (json_metric(&typing, "p50")?, json_metric(&typing, "p99")?);
    let edits = json_metric(&run(&["--cluster", &cluster, "--flood", FLOOD_EDITS])?, "edits_per_second")?;
    let latency = format!("end-to-end keystroke latency with {CLIENTS} users in one document: p99");
    let throughput = "edits applied and relayed per second in one document";
    let rows = vec![
        ReportRow::new(&latency, format!("p50 {p50} ms, p99 {p99} ms"), p99, Goal::AtMost(10.0)),
        ReportRow::new(throughput, format!("{edits:.0}"), edits, Goal::AtLeast(20_000.0)),
    ];
    Ok(vec![ReportSection {
        title: "Editing latency and throughput".into(),
        peer: "redis-server",
        how: format!(
            "The document service runs on three nodes with persistence enabled.\n\n\
             - **Keystrokes:** {CLIENTS} users each type {PER_SECOND} characters per second for {SECONDS} \
             s. Latency is measured for every keystroke at every client.\n\
             - **Edits:** {FLOOD_EDITS} edits are published to a document's channel. An edit counts once \
             a WebSocket client receives it."
        ),
        rows,
    }])
}

/// Finds a range of consecutive free ports and returns the first port.
fn consecutive_free_ports() -> Result<u16, String> {
    for _ in 0..100 {
        let first = free_port()?;
        // A node's bus port is its port plus 10,000.
        let fits =
            first < 50_000 && (first..first + NODES).all(|port| !is_taken(port) && !is_taken(port + 10_000));
        if fits {
            return Ok(first);
        }
    }
    Err("no consecutive free ports found".into())
}

fn is_taken(port: u16) -> bool {
    std::net::TcpListener::bind(("127.0.0.1", port)).is_err()
}
