//! Runs the tests.
//!
//! # Layout
//!
//! - [`requirements`]: tests that cannot run on this machine. [`timings`]: the slowest tests.
//! - [`fuzz`]: the fuzz targets. [`s3`]: the tests against S3 servers.

mod fuzz;
mod requirements;
mod s3;
mod timings;

use std::num::NonZero;
use std::path::PathBuf;

use crate::child::{Run, command};
use crate::repository::{profile_dir, root};
use crate::{TaskResult, build, ecosystem, openapi, package, redis_suite, setup, sim, translations, web};

/// Makes randomized tests run more cases than usual. See [`rustidocs_runtime::testing::cases`].
const DEEP: (&str, &str) = ("RUSTIDOCS_DEEP", "yes");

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
    permissions|saving|two_services|yjs)::/)";

/// Installs test dependencies, then runs all tests, the model checks, and the first simulation seeds.
/// Arguments can restrict the run to one crate (`-p NAME`) or to matching tests.
pub(crate) fn test(arguments: &[String]) -> TaskResult {
    match arguments {
        [flag, rest @ ..] if flag == "--package" && has_no_crate_argument(rest) => {
            return package::test(rest);
        }
        [flag, units @ ..] if flag == "--redis-suite" => return redis_suite::test(units),
        [flag, targets @ ..] if flag == "--fuzz" => return fuzz::test(targets),
        _ => {}
    }
    setup::install_system_packages(setup::Purpose::Test)?;
    setup::install_nextest()?;
    setup::install_all_node_packages()?;
    web::build()?;
    translations::compile(&profile_dir("debug"))?;
    match arguments {
        [flag] if flag == "--other-servers" => return test_against_other_servers(),
        [flag] if flag == "--openapi" => return openapi::test(),
        [flag] if flag == "--peers" => return openapi::test_peers(),
        [flag] if flag == "--programs" => return ecosystem::test(),
        [flag] if flag == "--s3" => return s3::test(),
        [flag] if flag == "--doc" => return doctests(),
        _ => {}
    }
    // Always build all crates, because selecting a subset would make cargo rebuild their dependencies.
    let mut nextest = build::cargo("nextest run --lib --bins --tests");
    let mut words = arguments.iter();
    let (mut deep, mut selected) = (false, Vec::new());
    while let Some(word) = words.next() {
        match word.as_str() {
            "--all" => deep = true,
            "-p" | "--package" => {
                let name = words.next().ok_or_else(|| format!("{word} requires a crate name"))?;
                selected.push(format!("package({name})"));
            }
            "-E" | "--filterset" => selected.push(words.next().ok_or("-E requires a filterset")?.clone()),
            _ => _ = nextest.arg(word),
        }
    }
    let cores = std::thread::available_parallelism().map_or(1, NonZero::get);
    // `--test-threads` overrides this.
    nextest.env("NEXTEST_TEST_THREADS", (TESTS_PER_CORE * cores).to_string());
    if deep {
        ecosystem::install()?;
        nextest.env(DEEP.0, DEEP.1).args(["--ignore-default-filter", "--features", "failover-model/deep"]);
    }
    let skips = requirements::tests_to_skip(cores)?;
    // nextest takes the union of several filtersets, so the exclusions must be part of a single one.
    let selected = if selected.is_empty() { "all()".to_owned() } else { selected.join(" | ") };
    let skipped: String = skips.iter().map(|skip| format!(" - {}", skip.tests)).collect();
    nextest.args(["-E", &format!("({selected}) - test(::compat_){skipped}")]);
    let outcome = timings::run_and_report(nextest);
    for skip in skips {
        println!("xtask: SKIPPED {}: {}", skip.tests, skip.reason);
    }
    outcome?;
    if arguments.len() > usize::from(deep) {
        return Ok(());
    }
    web::run("test")?;
    sim::test(deep)?;
    let parts = [
        doctests,
        openapi::test,
        openapi::test_peers,
        || package::test(&[]),
        s3::test,
        || redis_suite::test(&[]),
        || fuzz::test(&[]),
        test_against_other_servers,
    ];
    parts.iter().filter(|_| deep).try_for_each(|test| test())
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

/// Runs service tests against Valkey and a recent Redis.
fn test_against_other_servers() -> TaskResult {
    for (server, version) in OTHER_SERVERS {
        let program = install_from_conda_forge(server, version)?.join(server);
        println!("xtask: testing the service against {server} {version}");
        let excluded = if server == "valkey-server" { "none()" } else { "test(::compat_valkey_)" };
        let mut nextest = build::cargo("nextest run --tests --ignore-default-filter");
        nextest.args(["-E", &format!("({ON_OTHER_SERVERS}) - {excluded}")]);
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
