//! Measures what TLS costs a node: the same load, encrypted and plain, in turn.

use std::path::Path;
use std::process::Command;

use super::node::Load;
use super::report::{Goal, Row, Section, median};
use super::server::{Kind, Server, free_port};
use crate::child::finish;

const LOAD: Load = Load::new("set", 100, 16, Goal::AtLeast(0.0));

/// The table of this part. Each round measures both ways in turn.
pub(super) fn measure(rounds: usize) -> Result<Vec<Section>, String> {
    let folder = std::env::temp_dir().join(format!("rustidocs-bench-tls-{}", std::process::id()));
    std::fs::create_dir_all(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    let rows = in_folder(&folder, rounds);
    // What is left does no harm.
    let _removed = std::fs::remove_dir_all(&folder);
    let how = format!(
        "`redis-benchmark -t set -c 50 -d 100 -P 16` runs against one server with two ports, with and \
         without `--tls`. There are {rounds} rounds in turn. The result is the processor time of our node \
         with TLS, divided by that without."
    );
    Ok(vec![Section { title: "Encryption".into(), peer: "redis-server", how, rows: rows? }])
}

fn in_folder(folder: &Path, rounds: usize) -> Result<Vec<Row>, String> {
    let (certificate, key) = (folder.join("node.crt"), folder.join("node.key"));
    let mut openssl = Command::new("openssl");
    openssl.args(["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]);
    openssl.args(["-subj", "/CN=bench", "-out"]).arg(&certificate).arg("-keyout").arg(&key);
    finish(openssl)?;
    let (certificate, key) = (certificate.display().to_string(), key.display().to_string());
    let mut costs = Vec::new();
    for kind in [Kind::Ours, Kind::Redis] {
        let port = free_port()?.to_string();
        let files =
            ["--tls-cert-file", &certificate, "--tls-key-file", &key, "--tls-ca-cert-file", &certificate];
        let options = [&["--tls-port", &port, "--tls-auth-clients", "no"][..], &files].concat();
        let server = Server::start_with(kind, false, &options)?;
        let plain_port = server.port.to_string();
        let mut measured = Vec::new();
        for _ in 0..rounds {
            let encrypted = LOAD.run_with(&server, &["-p", &port, "--tls", "--insecure"])?.cpu_us;
            measured.push((encrypted, LOAD.run_with(&server, &["-p", &plain_port])?.cpu_us));
        }
        let middle = |figure: fn(&(f64, f64)) -> f64| median(measured.iter().map(figure).collect());
        let text = format!("{:.2} µs of {:.2} µs", middle(|round| round.0), middle(|round| round.1));
        costs.push((text, middle(|(encrypted, plain)| encrypted / plain)));
    }
    Ok(vec![Row {
        what: "SET at pipeline 16: processor time with TLS, divided by that without".into(),
        ours: costs[0].0.clone(),
        peer: costs[1].0.clone(),
        figure: costs[0].1,
        goal: Goal::AtMost(1.35),
    }])
}
