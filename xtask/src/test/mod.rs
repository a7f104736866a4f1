//! Runs the tests.
//!
//! # Layout
//!
//! - [`requirements`]: tests that cannot run on this machine. [`timings`]: the slowest tests.
//! - [`fuzz`]: the fuzz targets.

mod fuzz;
mod requirements;
mod timings;

use std::num::NonZero;
use std::path::PathBuf;
use std::process::Command;

use crate::bench::free_port;
use crate::child::{Service, run_to_completion};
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

/// The SeaweedFS version, and the tests that run against its S3 API.
const SEAWEEDFS: &str = "4.18";
const ON_S3: &str = "binary(service) & test(/::(versions|backup)::/)";

/// Installs test dependencies, then runs all tests, the model checks, and the first simulation seeds.
/// Arguments can restrict the run to one crate (`-p NAME`) or to matching tests.
pub(crate) fn test(arguments: &[String]) -> TaskResult {
    if let Some((_, rest)) =
        arguments.split_first().filter(|(first, rest)| *first == "--package" && has_no_crate_argument(rest))
    {
        return package::test(rest);
    }
    if let Some((_, units)) = arguments.split_first().filter(|(first, _)| *first == "--redis-suite") {
        return redis_suite::test(units);
    }
    if let Some((_, targets)) = arguments.split_first().filter(|(first, _)| *first == "--fuzz") {
        return fuzz::test(targets);
    }
    setup::install_system_packages(setup::Purpose::Test)?;
    setup::install_nextest()?;
    setup::install_all_node_packages()?;
    web::build()?;
    translations::compile(&profile_dir("debug"))?;
    if arguments == ["--other-servers"] {
        return test_against_other_servers();
    }
    if arguments == ["--openapi"] {
        return openapi::test();
    }
    if arguments == ["--programs"] {
        return ecosystem::test();
    }
    if arguments == ["--s3"] {
        return test_against_s3();
    }
    if arguments == ["--doc"] {
        return doctests();
    }
    // Always build all crates, because selecting a subset would make cargo rebuild their dependencies.
    let mut nextest = build::cargo(&["nextest", "run", "--lib", "--bins", "--tests"]);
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
        || package::test(&[]),
        test_against_s3,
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
    run_to_completion(build::cargo(&["test", "--doc"]))
}

/// Runs service tests against Valkey and a recent Redis.
fn test_against_other_servers() -> TaskResult {
    for (server, version) in OTHER_SERVERS {
        let program = install_from_conda_forge(server, version)?.join(server);
        println!("xtask: testing the service against {server} {version}");
        let excluded = if server == "valkey-server" { "none()" } else { "test(::compat_valkey_)" };
        let mut nextest = build::cargo(&["nextest", "run", "--tests", "--ignore-default-filter"]);
        nextest.args(["-E", &format!("({ON_OTHER_SERVERS}) - {excluded}")]);
        nextest.env("RUSTIDOCS_OTHER_SERVER", program);
        run_to_completion(nextest)?;
    }
    Ok(())
}

/// Runs the version history and backup tests against SeaweedFS, an object store that verifies request
/// signatures.
fn test_against_s3() -> TaskResult {
    let (weed, folder) =
        (install_from_conda_forge("seaweedfs", SEAWEEDFS)?.join("weed"), root().join("target/s3"));
    let _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    let keys = ["AWS_ACCESS_KEY_ID=tests", "AWS_SECRET_ACCESS_KEY=secret"];
    let mut words = vec![
        weed.display().to_string(),
        "-logtostderr=false".to_owned(),
        format!("-logdir={}", folder.display()),
    ];
    words.extend(
        ["server", "-s3", "-ip=127.0.0.1", "-s3.port.iceberg=0", "-master.volumeSizeLimitMB=64"]
            .map(str::to_owned),
    );
    let port = free_port()?;
    words.extend([format!("-dir={}", folder.display()), format!("-s3.port={port}")]);
    for part in [
        "master.port",
        "master.port.grpc",
        "volume.port",
        "volume.port.grpc",
        "filer.port",
        "filer.port.grpc",
        "s3.port.grpc",
    ] {
        words.push(format!("-{part}={}", free_port()?));
    }
    let words: Vec<&str> = keys.into_iter().chain(words.iter().map(String::as_str)).collect();
    let (_weed, endpoint) =
        (Service::start("SeaweedFS", "env".as_ref(), &words)?, format!("http://127.0.0.1:{port}"));
    let mut bucket = Command::new("curl");
    bucket.args("-fs --noproxy * --retry 60 --retry-delay 1 --retry-all-errors -X PUT".split(' '));
    bucket.args([
        "--aws-sigv4",
        "aws:amz:us-east-1:s3",
        "--user",
        "tests:secret",
        &format!("{endpoint}/docs"),
    ]);
    run_to_completion(bucket)?;
    let mut nextest = build::cargo(&["nextest", "run", "--lib", "--bins", "--tests", "-E", ON_S3]);
    nextest.envs(keys.iter().filter_map(|key| key.split_once('=')));
    nextest.envs([("AWS_ENDPOINT", &endpoint[..]), ("RUSTIDOCS_TEST_BUCKET", "s3://docs")]);
    run_to_completion(nextest)
}

/// Installs a package into `target/` with micromamba. Returns its binary directory.
pub(crate) fn install_from_conda_forge(package: &str, version: &str) -> Result<PathBuf, String> {
    let folder = root().join(format!("target/servers/{package}-{version}"));
    if !folder.join("bin").exists() {
        if !setup::is_on_path("micromamba") {
            return Err(format!("micromamba is required to install {package} from conda-forge"));
        }
        let mut install = Command::new("micromamba");
        install.args(["create", "--yes", "--quiet", "--channel", "conda-forge", "--prefix"]).arg(&folder);
        install.arg(format!("{package}={version}"));
        run_to_completion(install)?;
    }
    Ok(folder.join("bin"))
}
