//! Tests with the unmodified ioredis client from npm in cluster mode.

use std::path::Path;
use std::process::Command;

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::npm;

/// Runs a script with the port of a cluster node. Returns its output.
fn run(script: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/ioredis");
    npm::install(&folder);
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &[]);
    let port = cluster.node(1).port().to_string();
    let ran = Command::new("node").args([script, &port]).current_dir(&folder).output().unwrap();
    let output = String::from_utf8_lossy(&ran.stdout).into_owned() + &String::from_utf8_lossy(&ran.stderr);
    assert!(ran.status.success(), "{output}");
    output
}

#[test]
fn passes_smoke_test() {
    let output = run("round.mjs");
    assert!(output.contains("all well"), "{output}");
}

#[test]
fn scan_returns_all_keys_when_cursors_are_parsed_as_floats() {
    assert_eq!(run("scan.mjs"), "found 50000 keys\n");
}
