//! Runs the fuzz targets with cargo-fuzz.

use std::process::Command;

use crate::child::Run;
use crate::repository::root;
use crate::{TaskResult, seed, setup};

const CARGO_FUZZ: &str = "0.13.2";

/// Crates that have a `fuzz` directory.
const CRATES: [&str; 3] = ["shared", "persistence", "cluster"];

/// Options for libFuzzer. Without `-len_control=0`, the fuzzer spends its first few minutes on very short
/// inputs.
const OPTIONS: [&str; 4] = ["-max_total_time=60", "-timeout=30", "-len_control=0", "-verbosity=0"];

/// Runs the named fuzz targets (all by default) for one minute each. If a target fails, the remaining targets
/// still run.
pub(super) fn test(names: &[String]) -> TaskResult {
    let program = setup::install_cargo_tool("cargo-fuzz", CARGO_FUZZ)?;
    let cargo_fuzz = |directory: &str, arguments: &[&str]| {
        let mut command = Command::new(&program);
        // cargo-fuzz expects a nightly compiler, but the pinned stable compiler works as long as sanitizers
        // are disabled.
        command.args(arguments).env("RUSTC_BOOTSTRAP", "1").current_dir(root().join(directory));
        command
    };
    let mut targets = Vec::new();
    for directory in CRATES {
        let list = cargo_fuzz(directory, &["list"]).read()?;
        targets.extend(list.lines().map(|target| (directory, target.to_owned())));
    }
    if let Some(name) = names.iter().find(|name| targets.iter().all(|(_, target)| target != *name)) {
        return Err(format!("unknown fuzz target: {name}"));
    }
    let seed = seed::fresh()?;
    let mut failed = Vec::new();
    for (directory, target) in targets.iter().filter(|(_, target)| names.is_empty() || names.contains(target))
    {
        println!("xtask: fuzzing {target} in {directory}/fuzz");
        let mut run = cargo_fuzz(directory, &["run", "--sanitizer", "none", target, "--"]);
        run.args(OPTIONS).arg(format!("-seed={seed}"));
        if run.run().is_err() {
            failed.push(target.as_str());
        }
    }
    if failed.is_empty() { Ok(()) } else { Err(format!("fuzz targets failed: {}", failed.join(", "))) }
}
