//! `cargo xtask test --upgrade REV`: upgrades three servers from an earlier commit to this one.

use std::fs;
use std::path::PathBuf;

use crate::TaskResult;
use crate::child::{Run, cargo_command, command};
use crate::repository::root;
use crate::setup::Purpose;

/// The variable that gives the test the directory with the earlier binaries.
const PREVIOUS_BINARIES: &str = "RUSTIDOCS_TEST_PREVIOUS_BINARIES";

/// Builds the servers of a revision, and runs the rolling upgrade test.
pub(super) fn test(revision: &str) -> TaskResult {
    let binaries = build(revision)?;
    super::prepare(Purpose::SystemTests)?;
    let mut nextest = super::nightly_nextest("test(machines::rolling_upgrade::)")?;
    nextest.arg("--no-capture").env(PREVIOUS_BINARIES, binaries).run()
}

/// Returns the directory with the binaries of a revision.
fn build(revision: &str) -> Result<PathBuf, String> {
    let mut resolve = command("git rev-parse --verify --end-of-options");
    let commit = resolve.arg(format!("{revision}^{{commit}}")).current_dir(root()).read()?;
    let commit = commit.trim();
    let directory = root().join("target/upgrade").join(commit);
    if !directory.join("Cargo.toml").exists() {
        fs::create_dir_all(&directory).map_err(|error| format!("{}: {error}", directory.display()))?;
        let archive = directory.join("sources.tar");
        command("git archive --output").arg(&archive).arg(commit).current_dir(root()).run()?;
        command("tar --extract --file").arg(&archive).current_dir(&directory).run()?;
    }

    // Cargo identifies a crate by its path in the workspace, so two revisions cannot share a target
    // directory.
    let target = directory.join("target");
    let mut cargo =
        cargo_command("build --locked --no-default-features --package cluster --package doc-service");
    cargo.arg("--target-dir").arg(&target).env("CARGO_INCREMENTAL", "0").current_dir(&directory).run()?;
    Ok(target.join("debug"))
}
