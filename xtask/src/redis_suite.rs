//! Runs the test suite of Redis 7.0 against our node and against redis-server, and counts what passes.
//!
//! The suite comes with Debian's source package. It runs in its external mode, in which it starts no servers
//! and skips the tests that need to. Each unit gets a new server, so a unit that fails harms no other.

use std::fs::{self, File};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use crate::bench::free_port;
use crate::child::{Service, finish};
use crate::repository::{built, root};
use crate::{Outcome, build, setup};

/// The source of Debian 12's packages, for apt.
const SOURCES: &str = "deb-src [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian bookworm main\n";

/// Options of the suite. It goes on after a failure, and does not check how Redis lays out its values.
const OPTIONS: [&str; 3] = ["--durable", "--ignore-encoding", "--ignore-digest"];

/// A test that would wait in vain on our node, and so end its unit. It expects that a script tracks the keys
/// that it declares. We track those that it reads, as Valkey does. It counts as failed.
const SKIPPED: [&str; 2] =
    ["--skiptest", "Tracking only occurs for scripts when a command calls a read-only command"];

/// Longest time for one unit, seconds.
const UNIT_S_MAX: &str = "900";

/// Longest time for one test, seconds. A test that waits for a reply in vain ends its unit.
const TEST_S_MAX: &str = "120";

const START_DEADLINE: Duration = Duration::from_secs(20);

/// Runs these units, such as `unit/type/list`, or all. Fails if our node ends, and not because tests fail:
/// some of them are about the inside of Redis.
pub(crate) fn test(units: &[String]) -> Outcome {
    setup::install(&["redis-server", "tcl"])?;
    let folder = root().join("target/redis-suite");
    let suite = download(&folder)?;
    build::programs(&["rustidocs-node"])?;
    let units = if units.is_empty() { all_units(&suite)? } else { units.to_vec() };
    let (mut our_sum, mut their_sum) = (0, 0);
    println!("{:<28}{:>8}{:>8}{:>8}", "tests that pass", "ours", "redis", "of");
    for unit in &units {
        let theirs = run(&suite, unit, "redis-server".as_ref(), &["--save", ""], &[])?;
        if theirs.all == 0 {
            continue;
        }
        let ours = run(&suite, unit, &built("debug").join("rustidocs-node"), &[], &SKIPPED)?;
        println!("{unit:<28}{:>8}{:>8}{:>8}", ours.passed, theirs.passed, theirs.all);
        (our_sum, their_sum) = (our_sum + ours.passed, their_sum + theirs.passed);
    }
    println!(
        "{:<28}{our_sum:>8}{their_sum:>8}\nThe failures are in {}.",
        "all",
        suite.join("logs").display()
    );
    Ok(())
}

fn failed(path: &Path) -> impl Fn(std::io::Error) -> String {
    move |error| format!("{}: {error}", path.display())
}

/// Gets the suite, unless it is there. Returns the folder that has `tests/`. The system's apt stays as it is.
fn download(folder: &Path) -> Result<PathBuf, String> {
    let suite = folder.join("suite");
    if suite.join("tests").exists() {
        return Ok(suite);
    }
    for inner in [&folder.join("lists/partial"), &suite] {
        fs::create_dir_all(inner).map_err(failed(inner))?;
    }
    fs::write(folder.join("sources.list"), SOURCES).map_err(failed(folder))?;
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
        apt.arg("--quiet").args(task).current_dir(folder);
        finish(apt)?;
    }
    let mut files = fs::read_dir(folder).map_err(failed(folder))?.flatten().map(|entry| entry.path());
    let archive = files.find(|file| file.to_string_lossy().ends_with(".orig.tar.gz"));
    let mut tar = Command::new("tar");
    tar.arg("-xzf").arg(archive.ok_or("the source package of redis has no archive")?);
    tar.args(["--strip-components=1", "--wildcards", "--no-wildcards-match-slash", "*/tests"])
        .current_dir(&suite);
    finish(tar)?;
    Ok(suite)
}

/// The units that the suite lists, without those that test the programs of Redis together.
fn all_units(suite: &Path) -> Result<Vec<String>, String> {
    let helper = suite.join("tests/test_helper.tcl");
    let text = fs::read_to_string(&helper).map_err(failed(&helper))?;
    Ok(text.lines().map(str::trim).filter(|line| line.starts_with("unit/")).map(str::to_owned).collect())
}

/// The numbers of tests that a run reached.
struct Count {
    passed: usize,
    all: usize,
}

/// Runs one unit against a new server.
fn run(
    suite: &Path,
    unit: &str,
    program: &Path,
    options: &[&str],
    skipped: &[&str],
) -> Result<Count, String> {
    let name = format!("{}-{}", program.file_name().unwrap_or_default().display(), unit.replace('/', "-"));
    let (data, logs, port) = (suite.join("data"), suite.join("logs"), free_port()?);
    let _ = fs::remove_dir_all(&data);
    for folder in [&data, &logs] {
        fs::create_dir_all(folder).map_err(failed(folder))?;
    }
    let (port_text, dir) = (port.to_string(), data.to_string_lossy());
    let common = ["--port", &port_text, "--dir", &dir, "--logfile", "log", "--enable-debug-command", "yes"];
    let mut server = Service::start("the server", program, &[&common, options].concat())?;
    let deadline = Instant::now() + START_DEADLINE;
    while TcpStream::connect(("127.0.0.1", port)).is_err() {
        if Instant::now() > deadline {
            return Err(server.ended().unwrap_or(format!("{} does not start", program.display())));
        }
        thread::sleep(Duration::from_millis(20));
    }
    let log = logs.join(name);
    let file = File::create(&log).map_err(failed(&log))?;
    let mut tcl = Command::new("timeout");
    tcl.args([UNIT_S_MAX, "tclsh", "tests/test_helper.tcl", "--host", "127.0.0.1", "--port", &port_text]);
    tcl.args(["--single", unit, "--timeout", TEST_S_MAX])
        .args(OPTIONS)
        .args(skipped)
        .env("TERM", "dumb")
        .current_dir(suite);
    tcl.stderr(file.try_clone().map_err(failed(&log))?).stdout(file).status().map_err(failed(suite))?;
    if let Some(how) = server.ended() {
        return Err(format!("{unit}: {how}; see {}", data.display()));
    }
    let text = fs::read(&log).map_err(failed(&log))?;
    let count = |mark: &[u8]| text.split(|byte| *byte == b'\n').filter(|line| line.starts_with(mark)).count();
    Ok(Count { passed: count(b"[ok]"), all: count(b"[ok]") + count(b"[err]") })
}
