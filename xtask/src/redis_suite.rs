//! Runs the Redis 7.0 test suite against our node and redis-server, and counts the passing tests.
//!
//! The suite comes from Debian's source package. It runs in external mode, which does not start servers and
//! skips tests that require starting one. Each unit runs against a fresh server, so failures are isolated.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::bench::free_port;
use crate::child::{Run, Service};
use crate::repository::{ensure_dir, path_error, profile_dir, root};
use crate::{TaskResult, build, setup};

/// The apt source entry for Debian 12.
const SOURCES: &str = "deb-src [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian bookworm main\n";

/// Suite options: continue after a failure, and skip checks of Redis's internal encodings.
const OPTIONS: [&str; 3] = ["--durable", "--ignore-encoding", "--ignore-digest"];

/// Tests that would abort their unit on our node. They are counted as failed.
const SKIPPED: [&str; 2] = [
    // Waits for a script's declared keys to be tracked. We track the keys that it reads, as Valkey does.
    "Tracking only occurs for scripts when a command calls a read-only command",
    // Fails on our replication stream before it selects its database again, so a later test waits forever.
    "SWAPDB wants to wake blocked client, but the key already expired",
];

/// Timeout per unit, in seconds.
const UNIT_S_MAX: &str = "900";

/// Timeout per test, in seconds. A test that hangs waiting for a reply aborts its unit.
const TEST_S_MAX: &str = "120";

/// Runs the given units, such as `unit/type/list`, or all units by default. Fails if our node exits, but not
/// on test failures, since some tests cover Redis internals.
pub(crate) fn test(units: &[String]) -> TaskResult {
    setup::install(&["redis-server", "tcl"])?;
    let folder = root().join("target/redis-suite");
    let suite = download(&folder)?;
    build::binaries(&["rustidocs-node"])?;
    let units = if units.is_empty() { all_units(&suite)? } else { units.to_vec() };
    let (mut our_sum, mut their_sum) = (0, 0);
    println!("{:<28}{:>8}{:>8}{:>8}", "tests passed", "ours", "redis", "of");
    for unit in &units {
        let theirs = run(&suite, unit, "redis-server".as_ref(), &["--save", ""], &[])?;
        if theirs.all == 0 {
            continue;
        }
        let ours = run(&suite, unit, &profile_dir("debug").join("rustidocs-node"), &[], &SKIPPED)?;
        println!("{unit:<28}{:>8}{:>8}{:>8}", ours.passed, theirs.passed, theirs.all);
        (our_sum, their_sum) = (our_sum + ours.passed, their_sum + theirs.passed);
    }
    println!(
        "{:<28}{our_sum:>8}{their_sum:>8}\nFailures are listed in {}.",
        "all",
        suite.join("logs").display()
    );
    Ok(())
}

/// Downloads the suite if needed, without touching the system's apt state. Returns the directory containing
/// `tests/`.
fn download(folder: &Path) -> Result<PathBuf, String> {
    let suite = folder.join("suite");
    if suite.join("tests").exists() {
        return Ok(suite);
    }
    for inner in [&folder.join("lists/partial"), &suite] {
        ensure_dir(inner)?;
    }
    fs::write(folder.join("sources.list"), SOURCES).map_err(path_error(folder))?;
    for task in [&["update"][..], &["source", "--download-only", "redis"]] {
        let mut apt = Command::new("apt-get");
        for (name, file) in [
            ("Etc::SourceList", "sources.list"),
            ("Etc::SourceParts", "none"),
            ("State::Lists", "lists"),
            ("Cache", ""),
        ] {
            apt.arg(format!("-oDir::{name}={}", folder.join(file).display()));
        }
        apt.arg("--quiet").args(task).current_dir(folder).run()?;
    }
    let mut files = fs::read_dir(folder).map_err(path_error(folder))?.flatten().map(|entry| entry.path());
    let archive = files.find(|file| file.to_string_lossy().ends_with(".orig.tar.gz"));
    let mut tar = Command::new("tar");
    tar.arg("-xzf").arg(archive.ok_or("no archive found in the redis source package")?);
    tar.args(["--strip-components=1", "--wildcards", "--no-wildcards-match-slash", "*/tests"])
        .current_dir(&suite);
    tar.run()?;
    Ok(suite)
}

/// The suite's units, excluding integration tests of the Redis binaries.
fn all_units(suite: &Path) -> Result<Vec<String>, String> {
    let helper = suite.join("tests/test_helper.tcl");
    let text = fs::read_to_string(&helper).map_err(path_error(&helper))?;
    Ok(text.lines().map(str::trim).filter(|line| line.starts_with("unit/")).map(str::to_owned).collect())
}

/// Test counts for one run.
struct TestCounts {
    passed: usize,
    all: usize,
}

/// Runs one unit against a fresh server.
fn run(
    suite: &Path,
    unit: &str,
    program: &Path,
    options: &[&str],
    skipped: &[&str],
) -> Result<TestCounts, String> {
    let name = format!("{}-{}", program.file_name().unwrap_or_default().display(), unit.replace('/', "-"));
    let (data, logs, port) = (suite.join("data"), suite.join("logs"), free_port()?);
    let _ = fs::remove_dir_all(&data);
    for folder in [&data, &logs] {
        ensure_dir(folder)?;
    }
    let (port_text, dir) = (port.to_string(), data.to_string_lossy());
    let common = ["--port", &port_text, "--dir", &dir, "--logfile", "log", "--enable-debug-command", "yes"];
    let mut server = Service::start("the server", program, &[&common, options].concat())?;
    server.wait_until_listening(port)?;
    let log = logs.join(name);
    let file = File::create(&log).map_err(path_error(&log))?;
    let mut tcl = Command::new("timeout");
    tcl.args([UNIT_S_MAX, "tclsh", "tests/test_helper.tcl", "--host", "127.0.0.1", "--port", &port_text]);
    tcl.args(["--single", unit, "--timeout", TEST_S_MAX])
        .args(OPTIONS)
        .args(skipped.iter().flat_map(|test| ["--skiptest", test]))
        .env("TERM", "dumb")
        .current_dir(suite);
    tcl.stderr(file.try_clone().map_err(path_error(&log))?)
        .stdout(file)
        .status()
        .map_err(path_error(suite))?;
    if let Some(how) = server.exit_reason() {
        return Err(format!("{unit}: {how}; see {}", data.display()));
    }
    let text = fs::read(&log).map_err(path_error(&log))?;
    let count = |mark: &[u8]| text.split(|byte| *byte == b'\n').filter(|line| line.starts_with(mark)).count();
    Ok(TestCounts { passed: count(b"[ok]"), all: count(b"[ok]") + count(b"[err]") })
}
