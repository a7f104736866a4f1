//! Installs missing system packages, the test runner and Node.js packages. System packages require Debian 12.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::TaskResult;
use crate::child::{Run, cargo_command, command};
use crate::repository::root;
use crate::web;

/// Selects which packages to install. Each purpose includes the ones before it.
#[derive(Clone, Copy)]
pub(crate) enum Purpose {
    /// Building and running the project.
    Run,
    /// The default tier of tests.
    DefaultTests,
    /// The system tier of tests.
    SystemTests,
}

impl Purpose {
    /// Returns the test dependencies for this purpose, given those of the default tier and those that the
    /// system tier adds.
    fn select(self, default: &[&'static str], system: &[&'static str]) -> Vec<&'static str> {
        match self {
            Purpose::Run => Vec::new(),
            Purpose::DefaultTests => default.to_vec(),
            Purpose::SystemTests => [default, system].concat(),
        }
    }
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

/// Packages required by the default tier: a display server, accessibility support, a browser, and Redis.
const TEST_PACKAGES: &[&str] = &[
    "at-spi2-core",
    "chromium-headless-shell",
    "curl",
    "dbus-x11",
    "openssl",
    "poppler-utils",
    "python3",
    "python3-gi",
    "python3-redis",
    "redis-server",
    "xdotool",
    "xvfb",
];

/// Packages that only the system tier requires: tools for partitioning the network and changing the clock,
/// and third-party software for interoperability tests.
const SYSTEM_TEST_PACKAGES: &[&str] = &[
    "faketime",
    "gnumeric",
    "imagemagick",
    "iproute2",
    "libreoffice-calc",
    "libreoffice-writer",
    "nginx",
    "python3-openpyxl",
    "python3-pandas",
    "python3-venv",
    "python3-xlsxwriter",
    "x11-utils",
    "xauth",
];

/// Directories with the Node.js packages that the default tier requires.
const NODE_FOLDERS: &[&str] = &["doc-service/tests/node", web::FOLDER];

/// Directories with Node.js packages that only the system tier requires.
const SYSTEM_NODE_FOLDERS: &[&str] =
    &["cluster/tests/ioredis", "cluster/tests/programs", "examples/tiptap", "examples/hocuspocus-import"];

/// pkg-config names of the desktop app's libraries. Non-Debian systems must provide them.
const LIBRARIES: &[&str] = &["gtk4", "libadwaita-1", "gtksourceview-5"];

/// Commands that install a compiler and the libraries on other systems.
const ELSEWHERE: &str = "\
  Fedora: sudo dnf install gcc gettext pkgconf gtk4-devel libadwaita-devel gtksourceview5-devel
  Arch:   sudo pacman -S --needed base-devel gtk4 libadwaita gtksourceview5";

/// Executables that the default tier needs on systems without Debian's packages.
const TEST_PROGRAMS: &[&str] = &[
    "Xvfb",
    "chromium",
    "curl",
    "dbus-daemon",
    "node",
    "npm",
    "openssl",
    "pdftotext",
    "python3",
    "redis-cli",
    "redis-server",
    "xdotool",
];

/// Executables that only the system tier needs on such systems.
const SYSTEM_TEST_PROGRAMS: &[&str] =
    &["convert", "faketime", "ip", "nginx", "soffice", "ssconvert", "xauth"];

/// The test runner and its pinned version.
const NEXTEST: (&str, &str) = ("cargo-nextest", "0.9.155");

/// The oldest major version of Node.js that is supported. Debian 12 only has 18.
const NODE_MAJOR_MIN: u32 = 26;

/// Installs missing system packages.
pub(crate) fn install_system_packages(purpose: Purpose) -> TaskResult {
    if !is_on_path("apt-get") {
        return check_without_apt(purpose);
    }
    let mut wanted = [BUILD_PACKAGES, RUN_PACKAGES].concat();
    wanted.extend(purpose.select(TEST_PACKAGES, SYSTEM_TEST_PACKAGES));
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
    let needed = purpose.select(TEST_PROGRAMS, SYSTEM_TEST_PROGRAMS);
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

/// Installs the system packages and the Node.js packages that a tier of tests needs.
pub(crate) fn install_test_packages(purpose: Purpose) -> TaskResult {
    install_system_packages(purpose)?;
    for folder in purpose.select(NODE_FOLDERS, SYSTEM_NODE_FOLDERS) {
        install_node_packages(&root().join(folder))?;
    }
    Ok(())
}

/// Installs the packages in a directory's lockfile, if needed.
pub(crate) fn install_node_packages(folder: &Path) -> TaskResult {
    if !folder.join("package-lock.json").exists() || is_up_to_date(folder) {
        return Ok(());
    }
    check_node_version(command("node --version").read().ok().as_deref())?;
    command("npm ci --no-audit --no-fund").current_dir(folder).run()
}

/// Checks the output of `node --version`, such as `v26.15.1`. `None` means that Node.js is not installed.
fn check_node_version(version: Option<&str>) -> TaskResult {
    let version = version.map_or("none", str::trim);
    let major = version.trim_start_matches('v').split('.').next().and_then(|major| major.parse().ok());
    if major >= Some(NODE_MAJOR_MIN) {
        return Ok(());
    }
    Err(format!("Node.js {NODE_MAJOR_MIN} or later is required (found: {version}); see https://nodejs.org"))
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

#[cfg(test)]
mod tests {
    use super::check_node_version;

    #[test]
    fn old_or_missing_node_is_rejected() {
        assert_eq!(check_node_version(Some("v26.0.0\n")), Ok(()));
        assert_eq!(check_node_version(Some("v100.1.0\n")), Ok(()));
        assert!(check_node_version(Some("v18.19.0\n")).is_err_and(|error| error.contains("found: v18.19.0")));
        assert!(check_node_version(None).is_err_and(|error| error.contains("found: none")));
    }
}
