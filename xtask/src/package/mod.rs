//! Builds the Debian packages and the archive in `target/package`, and tests them.
//!
//! cargo-deb reads a package's contents from `[package.metadata.deb]` in its crate's manifest. This module
//! prepares the files listed there: stripped binaries in `programs/` and generated files in `files/`.
//!
//! # Layout
//!
//! - [`licenses`]: licenses of the libraries in the binaries.
//!
//! The test itself is `doc-service/packaging/debian/test.sh`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::child::{Run, cargo_command, command};
use crate::repository::{profile_dir, root};
use crate::{TaskResult, setup, translations, web};

mod licenses;

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The man page and shell completion generator, in `xtask/manuals`.
const MANUALS: &str = "rustidocs-manuals";

/// The version of cargo-deb.
const CARGO_DEB: &str = "3.8.0";

/// Debian packages required to build our packages.
const TOOLS: &[&str] = &["binutils", "dpkg-dev", "gettext", "xz-utils"];

/// Debian packages required to test our packages.
const TEST_TOOLS: &[&str] =
    &["appstream", "desktop-file-utils", "lintian", "mmdebstrap", "systemd-container"];

/// One of our Debian packages.
struct Package {
    name: &'static str,
    /// The crate whose manifest describes the package.
    manifest: &'static str,
    programs: &'static [&'static str],
}

const PACKAGES: [Package; 2] = [
    Package {
        name: "rustidocs-server",
        manifest: "doc-service",
        programs: &["rustidocs-server", "rustidocs-node"],
    },
    Package { name: "rustidocs", manifest: "desktop-client", programs: &["rustidocs"] },
];

/// Builds all release artifacts. With `--programs DIR`, skips compilation and packages the binaries in DIR,
/// which must also contain [`MANUALS`].
pub(crate) fn package(arguments: &[String]) -> TaskResult {
    if !setup::is_on_path("apt-get") {
        return Err("packages must be built on Debian 12".to_owned());
    }
    let programs = match arguments {
        [] => build()?,
        [flag, folder] if flag == "--programs" => PathBuf::from(folder),
        _ => return Err("unexpected arguments: only --programs DIR is supported".to_owned()),
    };
    if !programs.join(MANUALS).exists() {
        return Err(format!(
            "{} does not contain {MANUALS}: build it with `cargo build -p {MANUALS}`",
            programs.display()
        ));
    }
    setup::install(TOOLS)?;
    let cargo_deb = setup::install_cargo_tool("cargo-deb", CARGO_DEB)?;
    if programs.canonicalize().is_ok_and(|programs| programs.starts_with(output_dir())) {
        return Err(format!(
            "{} is cleared before packaging: move the binaries to another directory",
            output_dir().display()
        ));
    }
    let _ = fs::remove_dir_all(output_dir());
    write(&output_dir().join("files/copyright"), &licenses::copyright_file()?)?;
    translations::install(&output_dir().join("files/rustidocs"))?;
    for package in &PACKAGES {
        prepare(package, &programs)?;
        let mut pack = Command::new(&cargo_deb);
        // The system xz is much faster than the one in our unoptimized cargo-deb.
        pack.args(["--no-build", "--no-strip", "--compress-system", "--locked"]);
        pack.args(["--package", package.manifest]);
        // Otherwise cargo-deb warns that it does not build the files in target/package.
        pack.arg("--quiet").arg("--output").arg(output_dir()).current_dir(root()).run()?;
    }
    archive()
}

/// Builds and checks the packages, then installs them on a fresh Debian 12. Requires root or sudo.
pub(crate) fn test(arguments: &[String]) -> TaskResult {
    package(arguments)?;
    setup::install(TEST_TOOLS)?;
    let mut script = setup::run_as_root("bash");
    script.arg(root().join("doc-service/packaging/debian/test.sh")).arg(output_dir()).run()
}

/// The output directory.
fn output_dir() -> PathBuf {
    root().join("target/package")
}

/// Runs a release build and returns the directory that contains the binaries.
fn build() -> Result<PathBuf, String> {
    setup::install_system_packages(setup::Purpose::Run)?;
    web::build()?;
    let mut cargo = cargo_command("build --release --locked");
    // Build everything in one invocation so that the generator shares compiled dependencies with the
    // binaries.
    for name in ["cluster", "doc-service", "desktop-client", MANUALS] {
        cargo.args(["--package", name]);
    }
    cargo.run()?;
    Ok(profile_dir("release"))
}

/// Strips a package's binaries and generates its `/usr/share` files.
fn prepare(package: &Package, programs: &Path) -> TaskResult {
    let share = output_dir().join("files").join(package.name);
    let day = last_commit("%cs")?;
    for name in package.programs {
        let program = output_dir().join("programs").join(name);
        write(&program, "")?;
        command("strip --remove-section=.comment -o").arg(&program).arg(programs.join(name)).run()?;
        let mut manuals = Command::new(programs.join(MANUALS));
        manuals.arg(&program).arg(&share).arg(&day).run()?;
    }
    write(
        &share.join(format!("doc/{}/libraries.txt", package.name)),
        &licenses::third_party_notices(package)?,
    )?;
    let changelog = format!(
        "{} ({VERSION}-1) unstable; urgency=medium\n\n  * See changelog.gz.\n\n \
         -- The RustiDocs developers <developers@rustidocs.example>  {}\n",
        package.name,
        last_commit("%cD")?
    );
    write(&output_dir().join(format!("files/{}.changelog", package.name)), &changelog)
}

/// Creates an archive of all binaries and their licenses for systems that do not have dpkg.
fn archive() -> TaskResult {
    let name = format!("rustidocs-{VERSION}-linux-{}", std::env::consts::ARCH);
    let mut tar = Command::new("tar");
    let file = output_dir().join(format!("{name}.tar.gz"));
    tar.args(["--create", "--gzip", "--owner=0", "--group=0", "--file"]).arg(&file);
    tar.arg(format!("--transform=s,^,{name}/,"));
    tar.arg("--directory").arg(root()).args(["LICENSE-APACHE", "LICENSE-MIT"]);
    for package in &PACKAGES {
        tar.arg("--directory").arg(output_dir().join("programs"));
        tar.args(package.programs);
        tar.arg("--directory").arg(output_dir().join("files").join(package.name));
        tar.arg(format!("doc/{}/libraries.txt", package.name));
    }
    tar.arg("--directory").arg(output_dir().join("files/rustidocs")).arg("locale").run()?;
    println!("{}", file.display());
    Ok(())
}

/// Describes the last commit using a `git log` format.
fn last_commit(format: &str) -> Result<String, String> {
    let mut git = command("git log -1");
    git.arg(format!("--format={format}")).current_dir(root());
    Ok(git.read()?.trim().to_owned())
}

fn read(path: &Path) -> Result<String, String> {
    let bytes = fs::read(path).map_err(|error| format!("{}: {error}", path.display()))?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Writes a file, creating its directory.
fn write(path: &Path, text: &str) -> TaskResult {
    let written = path.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| fs::write(path, text));
    written.map_err(|error| format!("{}: {error}", path.display()))
}
