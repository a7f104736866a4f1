//! Installs missing system packages, the test runner and Node.js packages. System packages require Debian 12.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::TaskResult;
use crate::child::{Run, cargo_command, command};
use crate::repository::root;
use crate::web;

/// Selects which set of packages to install.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// The packages needed to build and run the project.
    Run,
    /// The packages needed to build, run and test the project.
    Test,
}

/// Packages required to build the workspace.
const BUILD_PACKAGES: &[&str] = &[
    "build-essential",
    "gettext",
    "libadwaita-1-dev",
    "libgtk-4-dev",
    "libgtksourceview-5-dev",
    "pkg-config",
];

/// Packages required to run the desktop app with chart support, and to connect to the cluster with redis-cli.
const RUN_PACKAGES: &[&str] =
    &["adwaita-icon-theme", "fonts-dejavu-core", "librsvg2-common", "redis-tools", "webp-pixbuf-loader"];

/// Packages required by the tests. They provide a display server, accessibility support, tools for
/// partitioning the network, and third-party software for interoperability tests.
const TEST_PACKAGES: &[&str] = &[
    "at-spi2-core",
    "chromium-headless-shell",
    "curl",
    "dbus-x11",
    "faketime",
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

/// pkg-config names of the desktop app's libraries. Non-Debian systems must provide them.
const LIBRARIES: &[&str] = &["gtk4", "libadwaita-1", "gtksourceview-5"];

/// Commands that install a compiler and the libraries on other systems.
const ELSEWHERE: &str = "\
  Fedora: sudo dnf install gcc gettext pkgconf gtk4-devel libadwaita-devel gtksourceview5-devel
  Arch:   sudo pacman -S --needed base-devel gtk4 libadwaita gtksourceview5";

/// Executables that the tests need on systems without Debian's packages.
const TEST_PROGRAMS: &[&str] = &[
    "Xvfb",
    "chromium",
    "convert",
    "curl",
    "dbus-daemon",
    "faketime",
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

/// The test runner and its pinned version.
const NEXTEST: (&str, &str) = ("cargo-nextest", "0.9.143");

/// Installs missing system packages.
pub(crate) fn install_system_packages(purpose: Purpose) -> TaskResult {
    if !is_on_path("apt-get") {
        return check_without_apt(purpose);
    }
    let mut wanted: Vec<&str> = [BUILD_PACKAGES, RUN_PACKAGES].concat();
    if purpose == Purpose::Test {
        wanted.extend(TEST_PACKAGES);
    }
    // Node.js and npm are needed to build the web app. An installed Node.js that is newer than Debian's is
    // left in place.
    for (program, package) in [("node", "nodejs"), ("npm", "npm")] {
        if !is_on_path(program) {
            wanted.push(package);
        }
    }
    install(&wanted)
}

/// Installs any of these Debian packages that are missing.
pub(crate) fn install(wanted: &[&str]) -> TaskResult {
    let missing: Vec<&str> = wanted.iter().copied().filter(|package| !is_installed(package)).collect();
    if missing.is_empty() {
        return Ok(());
    }
    if !is_root() && !is_on_path("sudo") {
        return Err(format!(
            "required packages are missing; run as root: apt-get install {}",
            missing.join(" ")
        ));
    }
    println!("xtask: installing {}", missing.join(" "));
    run_as_root("apt-get update --quiet").run()?;
    run_as_root("apt-get install --yes --quiet --no-install-recommends").args(missing).run()
}

/// Checks for libraries and executables on a system without apt. Installs nothing.
fn check_without_apt(purpose: Purpose) -> TaskResult {
    let found = |library: &str| command("pkg-config --exists").arg(library).run().is_ok();
    let missing: Vec<&str> = LIBRARIES.iter().filter(|library| !found(library)).copied().collect();
    if !missing.is_empty() {
        return Err(format!("pkg-config could not find {}. To install:\n{ELSEWHERE}", missing.join(", ")));
    }
    let needed = if purpose == Purpose::Test { TEST_PROGRAMS } else { &[] };
    let missing: Vec<&str> = needed.iter().filter(|program| !is_on_path(program)).copied().collect();
    if missing.is_empty() {
        return Ok(());
    }
    Err(format!("install these programs to run the tests: {}", missing.join(", ")))
}

/// Installs the test runner if it is missing.
pub(crate) fn install_nextest() -> TaskResult {
    if is_on_path(NEXTEST.0) || cargo_home().join("bin").join(NEXTEST.0).exists() {
        return Ok(());
    }
    println!("xtask: installing {} {}", NEXTEST.0, NEXTEST.1);
    command("cargo install --locked").args(["--quiet", NEXTEST.0, "--version", NEXTEST.1]).run()
}

/// Installs a tool from crates.io into `target/`, unless the requested version is already installed. Returns
/// the path to the tool.
pub(crate) fn install_cargo_tool(name: &str, version: &str) -> Result<PathBuf, String> {
    let tools = root().join("target/tools");
    let mut install = cargo_command("install");
    install.args([name, "--version", version, "--locked", "--debug", "--quiet", "--root"]);
    install.arg(&tools).run()?;
    Ok(tools.join("bin").join(name))
}

/// Installs Node.js packages for every test directory with a lockfile.
pub(crate) fn install_all_node_packages() -> TaskResult {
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

/// Installs the packages in a directory's lockfile, if needed.
pub(crate) fn install_node_packages(folder: &Path) -> TaskResult {
    if !folder.join("package-lock.json").exists() || is_up_to_date(folder) {
        return Ok(());
    }
    command("npm ci --no-audit --no-fund").current_dir(folder).run()
}

/// Returns true if the installed Node.js packages are at least as new as their lockfile.
fn is_up_to_date(folder: &Path) -> bool {
    let installed = web::modified(&folder.join("node_modules/.package-lock.json"));
    web::modified(&folder.join("package-lock.json")).is_some_and(|locked| installed >= Some(locked))
}

fn is_installed(package: &str) -> bool {
    Command::new("dpkg-query")
        .args(["--show", "--showformat=${db:Status-Status}", package])
        .stderr(Stdio::null())
        .output()
        .is_ok_and(|output| output.stdout == b"installed")
}

/// Returns true if an executable is installed.
pub(crate) fn is_on_path(program: &str) -> bool {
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

/// Runs the command as root, using sudo if needed. Never prompts.
pub(crate) fn run_as_root(line: &str) -> Command {
    let sudo = if is_root() { "" } else { "sudo --preserve-env=DEBIAN_FRONTEND " };
    let mut command = command(&format!("{sudo}{line}"));
    command.env("DEBIAN_FRONTEND", "noninteractive");
    command
}
