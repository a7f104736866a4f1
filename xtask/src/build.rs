//! Development builds. `run` and `test` resolve dependencies identically, so they can share build artifacts.

use std::process::Command;

use crate::TaskResult;
use crate::child::{cargo_command, run_to_completion};
use crate::repository::root;

/// Development builds leave out jemalloc, which takes two CPU minutes to configure and compile.
const FEATURES: [&str; 3] = ["--no-default-features", "--features", "desktop-client/window"];

/// Features that the tests cover but a local run does not need.
const INTEGRATIONS: [&str; 2] = ["--features", "doc-service/oidc,doc-service/s3"];

/// An example built alongside the binaries so that cargo enables test-only features. Otherwise every
/// dependency with such a feature is recompiled for the tests.
const WITH_TEST_FEATURES: [&str; 2] = ["--example", "publish"];

/// A cargo command, such as `build`, for all product crates.
pub(crate) fn cargo(command: &[&str]) -> Command {
    let mut cargo = cargo_command();
    cargo.args(command).arg("--locked").args(FEATURES).args(INTEGRATIONS).current_dir(root());
    cargo
}

/// Builds the named workspace binaries.
pub(crate) fn binaries(names: &[&str]) -> TaskResult {
    let mut build = cargo_command();
    build.args(["build", "--locked"]).args(FEATURES).args(WITH_TEST_FEATURES).current_dir(root());
    for name in names {
        build.args(["--bin", name]);
    }
    run_to_completion(build)
}

/// Builds all binaries exactly as the tests do.
pub(crate) fn test_binaries() -> TaskResult {
    let mut build = cargo(&["build", "--bins"]);
    build.args(WITH_TEST_FEATURES);
    run_to_completion(build)
}
