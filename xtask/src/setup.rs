//! Installs missing system packages, the test runner, and packages of Node.js. System packages need Debian
//! 12.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::Outcome;
use crate::child::{cargo_command, finish};
use crate::repository::root;
use crate::web;

/// The purpose of the packages.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// To build and to run.
    Run,
    /// To run all tests as well.
    Test,
}

/// Packages to build the workspace.
const BUILD_PACKAGES: &[&str] = &[
    "build-essential",
    "gettext",
    "libadwaita-1-dev",
    "libgtk-4-dev",
    "libgtksourceview-5-dev",
    "pkg-config",
];

/// Packages to show the window and its charts, and to try the cluster with redis-cli.
const RUN_PACKAGES: &[&str] =
    &["adwaita-icon-theme", "fonts-dejavu-core", "librsvg2-common", "redis-tools", "webp-pixbuf-loader"];

/// Packages for the tests: a display, accessibility, networks that can be cut, and programs of others that
/// ours must work with.
const TEST_PACKAGES: &[&str] = &[
    "at-spi2-core",
    "chromium-headless-shell",
    "curl",
    "dbus-x11",
    "gnumeric",
    "imagemagick",
    "iproute2",
    "libreoffice-calc",
    "libreoffice-writer",
    "nginx",
    "openssl",
    "poppler-utils",
    "python3",
    "python3-gi",
    "python3-openpyxl",
    "python3-pandas",
    "python3-redis",
    "python3-venv",
    "python3-xlsxwriter",
    "redis-server",
    "x11-utils",
    "xauth",
    "xdotool",
    "xvfb",
];

/// Libraries of the window, by their names for pkg-config. Other systems than Debian must have them.
const LIBRARIES: &[&str] = &["gtk4", "libadwaita-1", "gtksourceview-5"];

/// Commands that install a compiler and the libraries on other systems.
const ELSEWHERE: &str = "\
  Fedora: sudo dnf install gcc gettext pkgconf gtk4-devel libadwaita-devel gtksourceview5-devel
  Arch:   sudo pacman -S --needed base-devel gtk4 libadwaita gtksourceview5";

/// Programs that the tests start, for systems that do not have the packages of Debian.
const TEST_PROGRAMS: &[&str] = &[
    "Xvfb",
    "chromium",
    "convert",
    "curl",
    "dbus-daemon",
    "ip",
    "nginx",
    "node",
    "npm",
    "openssl",
    "python3",
    "redis-cli",
    "redis-server",
    "soffice",
    "ssconvert",
    "xauth",
    "xdotool",
];

/// The test runner, and the version that we use.
const NEXTEST: (&str, &str) = ("cargo-nextest", "0.9.143");

/// Installs the system packages that are missing.
pub(crate) fn packages(purpose: Purpose) -> Outcome {
    if !on_path("apt-get") {
        return elsewhere(purpose);
    }
    let mut wanted: Vec<&str> = [BUILD_PACKAGES, RUN_PACKAGES].concat();
    if purpose == Purpose::Test {
        wanted.extend(TEST_PACKAGES);
    }
    // They build the page for the browser. A newer version of Node.js than Debian's is kept.
    for (program, package) in [("node", "nodejs"), ("npm", "npm")] {
        if !on_path(program) {
            wanted.push(package);
        }
    }
    install(&wanted)
}

/// Installs those of these Debian packages that are missing.
pub(crate) fn install(wanted: &[&str]) -> Outcome {
    let missing: Vec<&str> = wanted.iter().copied().filter(|package| !installed(package)).collect();
    if missing.is_empty() {
        return Ok(());
    }
    if !is_root() && !on_path("sudo") {
        return Err(format!("packages are missing; as root, type: apt-get install {}", missing.join(" ")));
    }
    println!("xtask: installing {}", missing.join(" "));
    finish(as_root("apt-get", &["update", "--quiet"]))?;
    let mut arguments = vec!["install", "--yes", "--quiet", "--no-install-recommends"];
    arguments.extend(&missing);
    finish(as_root("apt-get", &arguments))
}

/// Checks the libraries and programs on a system without apt. Nothing is installed there.
fn elsewhere(purpose: Purpose) -> Outcome {
    let found = |library: &&&str| {
        let status = Command::new("pkg-config").args(["--exists", library]).status();
        status.is_ok_and(|status| status.success())
    };
    let missing: Vec<&str> = LIBRARIES.iter().filter(|library| !found(library)).copied().collect();
    if !missing.is_empty() {
        return Err(format!("pkg-config does not find {}. To install:\n{ELSEWHERE}", missing.join(", ")));
    }
    let needed = if purpose == Purpose::Test { TEST_PROGRAMS } else { &[] };
    let missing: Vec<&str> = needed.iter().filter(|program| !on_path(program)).copied().collect();
    if missing.is_empty() {
        return Ok(());
    }
    Err(format!("the tests need these programs, please install them: {}", missing.join(", ")))
}

/// Installs the test runner if it is missing.
pub(crate) fn nextest() -> Outcome {
    if on_path(NEXTEST.0) || cargo_home().join("bin").join(NEXTEST.0).exists() {
        return Ok(());
    }
    println!("xtask: installing {} {}", NEXTEST.0, NEXTEST.1);
    let mut cargo = Command::new("cargo");
    cargo.args(["install", "--locked", "--quiet", NEXTEST.0, "--version", NEXTEST.1]);
    finish(cargo)
}

/// Installs a tool from crates.io into `target/`, unless this version is there. Returns its path.
pub(crate) fn cargo_tool(name: &str, version: &str) -> Result<PathBuf, String> {
    let tools = root().join("target/tools");
    let mut install = cargo_command();
    install.args(["install", name, "--version", version, "--locked", "--debug", "--quiet", "--root"]);
    install.arg(&tools);
    finish(install)?;
    Ok(tools.join("bin").join(name))
}

/// Installs packages of Node.js for every test folder with a lock file.
pub(crate) fn node_packages() -> Outcome {
    for folder in [
        "cluster/tests/ioredis",
        "cluster/tests/programs",
        "doc-service/tests/node",
        "examples/tiptap",
        web::FOLDER,
    ] {
        install_node_packages(&root().join(folder))?;
    }
    Ok(())
}

/// Installs the packages in the lock file of a folder, unless they are installed already.
pub(crate) fn install_node_packages(folder: &Path) -> Outcome {
    if !folder.join("package-lock.json").exists() || fresh(folder) {
        return Ok(());
    }
    let mut npm = Command::new("npm");
    npm.args(["ci", "--no-audit", "--no-fund"]).current_dir(folder);
    finish(npm)
}

/// Returns true if the installed packages of Node.js are at least as new as their lock file.
fn fresh(folder: &Path) -> bool {
    let modified = |path: PathBuf| path.metadata().and_then(|m| m.modified()).ok();
    match (
        modified(folder.join("node_modules/.package-lock.json")),
        modified(folder.join("package-lock.json")),
    ) {
        (Some(installed), Some(locked)) => installed >= locked,
        _ => false,
    }
}

fn installed(package: &str) -> bool {
    Command::new("dpkg-query")
        .args(["--show", "--showformat=${db:Status-Status}", package])
        .stderr(Stdio::null())
        .output()
        .is_ok_and(|output| output.stdout == b"installed")
}

/// Returns true if a program is installed.
pub(crate) fn on_path(program: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).any(|folder| folder.join(program).is_file())
}

pub(crate) fn cargo_home() -> PathBuf {
    std::env::var_os("CARGO_HOME")
        .map(PathBuf::from)
        .unwrap_or_else(|| Path::new(&std::env::var_os("HOME").unwrap_or_default()).join(".cargo"))
}

fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}

/// Runs the command as root, with sudo for other users. It never asks a question.
pub(crate) fn as_root(program: &str, arguments: &[&str]) -> Command {
    let mut command = if is_root() {
        Command::new(program)
    } else {
        let mut sudo = Command::new("sudo");
        sudo.args(["--preserve-env=DEBIAN_FRONTEND", program]);
        sudo
    };
    command.args(arguments).env("DEBIAN_FRONTEND", "noninteractive");
    command
}
