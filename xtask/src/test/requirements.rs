//! Finds the tests that cannot run on this machine. Rust tests cannot skip themselves, so they are filtered
//! out beforehand, and nextest counts them as skipped.

use std::process::Command;

use super::selection::Scope;
use crate::TaskResult;
use crate::child::cores;
use crate::repository::root;

/// Tests that use `rustidocs_runtime::testing::machines::run_isolated`.
const NEED_NAMESPACES: &str =
    "test(/^(clustering::partition|hosting|operations::machines|processes::partition)::/)";

const NEED_TWO_CPUS: &str = "test(ranges_are_recovered_in_parallel)";

/// Tests that cannot run here.
pub(super) struct Skip {
    /// A nextest filterset.
    pub(super) tests: &'static str,
    pub(super) reason: String,
}

/// Returns the tests to skip. In CI, skipping a test is an error.
pub(super) fn tests_to_skip(scope: Scope) -> Result<Vec<Skip>, String> {
    let mut skips = Vec::new();
    // The default tier does not use namespaces.
    if scope != Scope::Default
        && let Err(error) = probe_namespaces()
    {
        let reason = format!("cannot create network namespaces ({error})");
        skips.push(Skip { tests: NEED_NAMESPACES, reason });
    }
    if cores() < 2 {
        skips.push(Skip { tests: NEED_TWO_CPUS, reason: "only one CPU is available".to_owned() });
    }
    match skips.first() {
        Some(Skip { tests, reason }) if std::env::var("CI").is_ok_and(|ci| ci == "true" || ci == "1") => {
            Err(format!("CI must not skip tests, but {tests} cannot run: {reason}"))
        }
        _ => Ok(skips),
    }
}

fn probe_namespaces() -> TaskResult {
    let probe = "ip netns add probe; ip netns exec probe ip link add type bridge; ip link add type veth";
    let output = Command::new("sh")
        .arg(root().join("shared/runtime/src/testing/isolate.sh"))
        .args(["sh", "-ec", probe])
        .output()
        .map_err(|error| error.to_string())?;
    if output.status.success() {
        Ok(())
    } else {
        Err(String::from_utf8_lossy(&output.stderr).trim().to_owned())
    }
}
