//! Runs the tests.
//!
//! # Layout
//!
//! - [`selection`]: the two tiers, and which tests a command line selects.
//! - [`requirements`]: tests that cannot run on this machine. [`timings`]: the slowest tests.
//! - [`fuzz`]: the fuzz targets. [`s3`]: the tests against S3 servers. [`upgrade`]: a rolling upgrade.

#[cfg(test)]
mod environment_test;
mod fuzz;
mod requirements;
mod s3;
mod selection;
mod timings;
mod upgrade;

use std::path::PathBuf;
use std::process::Command;

use selection::{Scope, Selection};

use crate::child::{Run, command, cores};
use crate::repository::{profile_dir, root};
use crate::setup::Purpose;
use crate::{
    TaskResult, bench, build, ecosystem, openapi, package, redis_suite, seed, setup, sim, translations, web,
};

/// Makes randomized tests run more cases than usual. See [`rustidocs_runtime::testing::cases`].
const DEEP: (&str, &str) = ("RUSTIDOCS_DEEP", "yes");

/// The number of rounds that `--pairs` plays.
const DEEP_PAIR_ROUNDS: &str = "100000";

/// Concurrent tests per CPU core. Many tests start servers and wait for them.
const TESTS_PER_CORE: usize = 2;

/// Third-party servers to test the service against in a deep run, given as conda-forge package names and
/// versions. Debian 12 does not ship Valkey, and its Redis 7.0 does not support `WAITAOF`.
const OTHER_SERVERS: [(&str, &str); 2] = [("valkey-server", "9.1"), ("redis-server", "8.8")];

/// Service tests whose outcome depends on the server, and tests for commands that Redis 7.0 does not support.
const ON_OTHER_SERVERS: &str = "binary(node) & test(::compat_) \
    | binary(node) & test(/^interop::(replica_of_redis|from_redis|rdb_payloads)::/) \
    | binary(node) & test(/^commands::(consumer_groups::foreign_aof|hyperloglogs::bytes)/) | binary(service) \
    & test(/::(outage|control|disk|resp_only|health|http|lease|race|\
    permissions|redis|redis_clients|saving|two_services|yjs)::|confined_to_one_document_on_redis/)";

/// Runs a tier, the tests that match a filter, or one of the nightly suites. Installs what they need first.
pub(crate) fn test(arguments: &[String]) -> TaskResult {
    let (purpose, suite): (Purpose, fn() -> TaskResult) = match arguments {
        [flag, rest @ ..] if flag == "--package" && has_no_crate_argument(rest) => {
            return package::test(rest);
        }
        [flag, units @ ..] if flag == "--redis-suite" => return redis_suite::test(units),
        [flag, targets @ ..] if flag == "--fuzz" => return fuzz::test(targets),
        [flag, revision] if flag == "--upgrade" => return upgrade::test(revision),
        [flag] if flag == "--upgrade" => return Err("--upgrade requires the commit to upgrade from".into()),
        [flag, minutes] if flag == "--soak" => return soak(minutes),
        [flag] if flag == "--soak" => return Err("--soak requires a number of minutes".into()),
        [flag] if flag == "--other-servers" => (Purpose::SystemTests, test_against_other_servers),
        [flag] if flag == "--openapi" => (Purpose::SystemTests, openapi::test),
        [flag] if flag == "--peers" => (Purpose::SystemTests, openapi::test_peers),
        [flag] if flag == "--programs" => (Purpose::SystemTests, ecosystem::test),
        [flag] if flag == "--s3" => (Purpose::SystemTests, s3::test),
        [flag] if flag == "--pairs" => (Purpose::DefaultTests, test_pairs),
        [flag] if flag == "--doc" => (Purpose::DefaultTests, doctests),
        _ => return test_selection(&Selection::parse(arguments)?),
    };
    prepare(purpose)?;
    suite()
}

/// Installs the dependencies, and builds the web app and the translations.
fn prepare(purpose: Purpose) -> TaskResult {
    setup::install_test_packages(purpose)?;
    setup::install_nextest()?;
    web::build()?;
    translations::compile(&profile_dir("debug"))
}

/// Runs the selected Rust tests and, for a whole tier, the checks that nextest does not run.
fn test_selection(selection: &Selection) -> TaskResult {
    let scope = selection.scope;
    prepare(Purpose::DefaultTests)?;
    if needs_system_packages(selection)? {
        setup::install_test_packages(Purpose::SystemTests)?;
    }
    if scope == Scope::All {
        ecosystem::install()?;
    }

    let seed = if scope == Scope::All { seed::fresh()? } else { seed::fixed()? };
    let rust_tests = || run_rust_tests(selection, seed);
    if !selection.is_complete() {
        return rust_tests();
    }
    match scope {
        Scope::Default | Scope::Both => rust_tests().and_then(|()| web::run("test")),
        Scope::System => sim::test_alongside(sim::SYSTEM_SEEDS, seed, rust_tests),
        Scope::All => {
            sim::test_alongside(sim::DEEP_SEEDS, seed, rust_tests)?;
            web::run("test")?;
            test_pairs()?;
            doctests()?;
            openapi::test()?;
            openapi::test_peers()?;
            package::test(&[])?;
            s3::test()?;
            redis_suite::test(&[])?;
            fuzz::test(&[])?;
            test_against_other_servers()
        }
    }
}

/// Returns true if the selection includes a test of the system tier.
fn needs_system_packages(selection: &Selection) -> Result<bool, String> {
    if selection.scope != Scope::Both {
        return Ok(selection.scope != Scope::Default);
    }
    let mut list = build::cargo("nextest list --tests --profile system --message-format oneline");
    list.args(["-E", &selection.filterset(Scope::System)?]).args(selection.names());
    Ok(!list.read()?.trim().is_empty())
}

fn run_rust_tests(selection: &Selection, seed: u64) -> TaskResult {
    let profile = selection.scope.profile();
    let mut nextest = nextest_command(profile, seed);
    // `--test-threads` overrides this.
    nextest.env("NEXTEST_TEST_THREADS", (TESTS_PER_CORE * cores()).to_string());
    if selection.scope == Scope::All {
        nextest.env(DEEP.0, DEEP.1).args(["--ignore-default-filter", "--features", "failover-model/deep"]);
    }

    let skips = requirements::tests_to_skip(selection.scope)?;
    // nextest takes the union of several filtersets, so the exclusions must be part of a single one.
    let skipped: String = skips.iter().map(|skip| format!(" - {}", skip.tests)).collect();
    nextest.args(["-E", &(selection.filterset(selection.scope)? + &skipped)]).args(&selection.arguments);

    let outcome = timings::run_and_report(nextest, profile);
    for skip in skips {
        println!("xtask: SKIPPED {}: {}", skip.tests, skip.reason);
    }
    outcome
}

/// Creates the command that runs the tests of a nextest profile.
fn nextest_command(profile: &str, seed: u64) -> Command {
    // Always build all crates, because selecting a subset would make cargo rebuild their dependencies.
    let mut nextest = build::cargo("nextest run --tests");
    nextest.args(["--profile", profile]).env(seed::VARIABLE, seed.to_string());
    nextest
}

/// Creates the command for a nightly suite, which runs the tests that match a filterset with a new seed.
pub(crate) fn nightly_nextest(filterset: &str) -> Result<Command, String> {
    let mut nextest = nextest_command(Scope::All.profile(), seed::fresh()?);
    nextest.args(["--ignore-default-filter", "-E", filterset]);
    Ok(nextest)
}

/// Returns true if no crate name follows the flag. This distinguishes our `--package` from cargo's
/// `--package CRATE`.
fn has_no_crate_argument(arguments: &[String]) -> bool {
    arguments.first().is_none_or(|word| word.starts_with('-'))
}

/// Runs the doctests, which nextest does not support.
fn doctests() -> TaskResult {
    build::cargo("test --doc").run()
}

/// Plays many pairs of concurrent spreadsheet actions. Without optimizations, that would take over an hour.
fn test_pairs() -> TaskResult {
    let mut cargo = build::cargo("test --test pairs");
    for package in ["rustidocs-document", "rustidocs-sheet", "rustidocs-editor"] {
        cargo.args(["--config", &format!("profile.dev.package.{package}.opt-level=2")]);
    }
    cargo.env("PAIRS_ROUNDS", DEEP_PAIR_ROUNDS).env(seed::VARIABLE, seed::fresh()?.to_string());
    cargo.args(["--", "--nocapture"]).run()
}

/// Runs three servers under load, with a fault every few minutes.
fn soak(minutes: &str) -> TaskResult {
    let minutes: u64 =
        minutes.parse().map_err(|_| format!("--soak requires a number of minutes, but got '{minutes}'"))?;
    prepare(Purpose::SystemTests)?;
    bench::build_release(["--bin", "rustidocs-server"])?;
    let mut nextest = nightly_nextest("test(machines::soak::nothing_is_lost)")?;
    nextest.env("RUSTIDOCS_TEST_RELEASE_BINARIES", profile_dir("release"));
    nextest.arg("--no-capture").env("RUSTIDOCS_SECONDS", minutes.saturating_mul(60).to_string()).run()
}

/// Runs service tests against Valkey and a recent Redis.
fn test_against_other_servers() -> TaskResult {
    for (server, version) in OTHER_SERVERS {
        let program = install_from_conda_forge(server, version)?.join(server);
        println!("xtask: testing the service against {server} {version}");
        let excluded = if server == "valkey-server" { "none()" } else { "test(::compat_valkey_)" };
        let mut nextest = nightly_nextest(&format!("({ON_OTHER_SERVERS}) - {excluded}"))?;
        nextest.env("RUSTIDOCS_OTHER_SERVER", program).run()?;
    }
    Ok(())
}

/// Installs a package into `target/` with micromamba. Returns its binary directory.
pub(crate) fn install_from_conda_forge(package: &str, version: &str) -> Result<PathBuf, String> {
    let folder = root().join(format!("target/servers/{package}-{version}"));
    if !folder.join("bin").exists() {
        if !setup::is_on_path("micromamba") {
            return Err(format!("micromamba is required to install {package} from conda-forge"));
        }
        let mut install = command("micromamba create --yes --quiet --channel conda-forge --prefix");
        install.arg(&folder);
        install.arg(format!("{package}={version}")).run()?;
    }
    Ok(folder.join("bin"))
}
