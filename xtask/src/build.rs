//! Development builds. `run` and `test` resolve dependencies identically, so they can share build artifacts.

use std::process::Command;

use crate::TaskResult;
use crate::child::{Run, cargo_command};

/// Development builds leave out jemalloc, which takes two CPU minutes to configure and compile.
const FEATURES: [&str; 3] = ["--no-default-features", "--features", "desktop-client/window"];

/// Features that the tests cover but a local run does not need.
const INTEGRATIONS: [&str; 2] = ["--features", "doc-service/oidc,doc-service/s3"];

/// An example built alongside the binaries so that cargo enables test-only features. Otherwise every
/// dependency with such a feature is recompiled for the tests.
const WITH_TEST_FEATURES: [&str; 2] = ["--example", "publish"];

/// A cargo command, such as `build`, for all product crates.
pub(crate) fn cargo(arguments: &str) -> Command {
    let mut cargo = cargo_command(arguments);
    cargo.arg("--locked").args(FEATURES).args(INTEGRATIONS);
    cargo
}

/// Builds the named workspace binaries.
pub(crate) fn binaries(names: &[&str]) -> TaskResult {
    let binaries = names.iter().flat_map(|name| ["--bin", name]);
    cargo_command("build --locked").args(FEATURES).args(WITH_TEST_FEATURES).args(binaries).run()
}

/// Builds all binaries exactly as the tests do.
pub(crate) fn test_binaries() -> TaskResult {
    cargo("build --bins").args(WITH_TEST_FEATURES).run()
}
