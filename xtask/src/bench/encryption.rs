//! Measures a node's TLS overhead by running the same workload alternately with and without encryption.

use std::path::Path;

use super::node::Workload;
use super::report::{Goal, ReportRow, ReportSection, median};
use super::server::{BenchServer, ServerKind, free_port};
use crate::child::{Run, command};
use crate::repository::ensure_dir;

const LOAD: Workload = Workload::new("set", 100, 16, Goal::AtLeast(0.0));

/// Runs this benchmark. Each round measures both modes in turn.
pub(super) fn measure(rounds: usize) -> Result<Vec<ReportSection>, String> {
    let folder = std::env::temp_dir().join(format!("rustidocs-bench-tls-{}", std::process::id()));
    ensure_dir(&folder)?;
    let rows = measure_in_dir(&folder, rounds);
    // Leftover files are harmless.
    let _removed = std::fs::remove_dir_all(&folder);
    let how = format!(
        "`redis-benchmark -t set -c 50 -d 100 -P 16` runs against two ports of the same server, with and \
         without `--tls`, for {rounds} alternating rounds. The ratio compares the two servers with TLS. \
         Our target compares our node's CPU time with and without it."
    );
    Ok(vec![ReportSection { title: "Encryption".into(), peer: "redis-server", how, rows: rows? }])
}

fn measure_in_dir(folder: &Path, rounds: usize) -> Result<Vec<ReportRow>, String> {
    let (certificate, key) = (folder.join("node.crt"), folder.join("node.key"));
    let mut openssl = command("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes");
    openssl.args(["-subj", "/CN=bench", "-out"]).arg(&certificate).arg("-keyout").arg(&key).run()?;
    let (certificate, key) = (certificate.display().to_string(), key.display().to_string());
    let mut costs = Vec::new();
    for kind in [ServerKind::Ours, ServerKind::Redis] {
        let port = free_port()?.to_string();
        let files =
            ["--tls-cert-file", &certificate, "--tls-key-file", &key, "--tls-ca-cert-file", &certificate];
        let options = [&["--tls-port", &port, "--tls-auth-clients", "no"][..], &files].concat();
        let server = BenchServer::start(kind, false, &options)?;
        let plain_port = server.port.to_string();
        let mut measured = Vec::new();
        for _ in 0..rounds {
            let encrypted = LOAD.run_with(&server, &["-p", &port, "--tls", "--insecure"])?.cpu_us;
            measured.push((encrypted, LOAD.run_with(&server, &["-p", &plain_port])?.cpu_us));
        }
        let middle = |figure: fn(&(f64, f64)) -> f64| median(measured.iter().map(figure).collect());
        let text = format!("{:.2} µs vs. {:.2} µs", middle(|round| round.0), middle(|round| round.1));
        costs.push((text, middle(|round| round.0), middle(|(encrypted, plain)| encrypted / plain)));
    }
    let (ours, ours_us, overhead) = costs[0].clone();
    let (peer, peer_us, _) = costs[1].clone();
    let what = "SET at pipeline 16: CPU time, TLS vs. plaintext";
    let row = ReportRow::new(what, ours, overhead, Goal::AtMost(1.35));
    Ok(vec![ReportRow { peer, ratio: Some(ours_us / peer_us), ..row }])
}
