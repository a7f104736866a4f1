//! Makes the Debian packages and the archive in `target/package`, and tests them.
//!
//! cargo-deb reads what goes into a package from `[package.metadata.deb]` in the manifest of its crate. This
//! module prepares the files that are named there: `programs/` has the stripped programs, and `files/` has
//! what is generated.
//!
//! # Layout
//!
//! - [`licences`]: the licences of the libraries in the programs.
//!
//! The test itself is `doc-service/packaging/debian/test.sh`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::child::{cargo_command, finish, output};
use crate::repository::{built, root};
use crate::{Outcome, setup, translations, web};

mod licences;

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The generator of man pages and shell completions, in `xtask/manuals`.
const MANUALS: &str = "rustidocs-manuals";

/// The version of cargo-deb.
const CARGO_DEB: &str = "3.8.0";

/// Debian packages that make ours.
const TOOLS: &[&str] = &["binutils", "dpkg-dev", "gettext", "xz-utils"];

/// Debian packages that test ours.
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

/// Makes everything that a release has. With `--programs DIR` it builds nothing, and packs those programs.
/// DIR must also contain [`MANUALS`].
pub(crate) fn package(arguments: &[String]) -> Outcome {
    if !setup::on_path("apt-get") {
        return Err("the packages are made on Debian 12".to_owned());
    }
    let programs = match arguments {
        [] => build()?,
        [flag, folder] if flag == "--programs" => PathBuf::from(folder),
        _ => return Err("the only option is --programs DIR".to_owned()),
    };
    if !programs.join(MANUALS).exists() {
        return Err(format!(
            "{} has no {MANUALS}: build it with `cargo build -p {MANUALS}`",
            programs.display()
        ));
    }
    setup::install(TOOLS)?;
    let cargo_deb = setup::cargo_tool("cargo-deb", CARGO_DEB)?;
    if programs.canonicalize().is_ok_and(|programs| programs.starts_with(folder())) {
        return Err(format!("{} is emptied first, so the programs cannot be in it", folder().display()));
    }
    let _ = fs::remove_dir_all(folder());
    write(&folder().join("files/copyright"), &licences::ours()?)?;
    translations::install(&folder().join("files/rustidocs"))?;
    for package in &PACKAGES {
        prepare(package, &programs)?;
        let mut pack = Command::new(&cargo_deb);
        // The system's xz is fast, and the one in our unoptimised cargo-deb is not.
        pack.args([
            "--no-build",
            "--no-strip",
            "--compress-system",
            "--locked",
            "--package",
            package.manifest,
        ]);
        // It would warn that it does not build the files in target/package.
        pack.arg("--quiet").arg("--output").arg(folder()).current_dir(root());
        finish(pack)?;
    }
    archive()
}

/// Makes the packages, checks them, and installs them in a new Debian 12. That needs root, or sudo.
pub(crate) fn test(arguments: &[String]) -> Outcome {
    package(arguments)?;
    setup::install(TEST_TOOLS)?;
    let mut script = setup::as_root("bash", &[]);
    script.arg(root().join("doc-service/packaging/debian/test.sh")).arg(folder());
    finish(script)
}

/// The folder of the results.
fn folder() -> PathBuf {
    root().join("target/package")
}

/// Makes a release build. Returns the folder of its programs.
fn build() -> Result<PathBuf, String> {
    setup::packages(setup::Purpose::Run)?;
    web::build()?;
    let mut cargo = cargo_command();
    cargo.args(["build", "--release", "--locked"]).current_dir(root());
    // A single build, so that the generator reuses the programs' libraries.
    for name in ["cluster", "doc-service", "desktop-client", MANUALS] {
        cargo.args(["--package", name]);
    }
    finish(cargo)?;
    Ok(built("release"))
}

/// Strips the programs of a package, and generates its files for `/usr/share`.
fn prepare(package: &Package, programs: &Path) -> Outcome {
    let share = folder().join("files").join(package.name);
    let day = last_commit("%cs")?;
    for name in package.programs {
        let program = folder().join("programs").join(name);
        write(&program, "")?;
        let mut strip = Command::new("strip");
        strip.args(["--remove-section=.comment", "-o"]).arg(&program).arg(programs.join(name));
        finish(strip)?;
        let mut manuals = Command::new(programs.join(MANUALS));
        manuals.arg(&program).arg(&share).arg(&day);
        finish(manuals)?;
    }
    write(&share.join(format!("doc/{}/libraries.txt", package.name)), &licences::of_libraries(package)?)?;
    let changelog = format!(
        "{} ({VERSION}-1) unstable; urgency=medium\n\n  * See changelog.gz.\n\n \
         -- The RustiDocs developers <developers@rustidocs.example>  {}\n",
        package.name,
        last_commit("%cD")?
    );
    write(&folder().join(format!("files/{}.changelog", package.name)), &changelog)
}

/// Packs all programs with their licences, for systems without dpkg.
fn archive() -> Outcome {
    let name = format!("rustidocs-{VERSION}-linux-{}", std::env::consts::ARCH);
    let mut tar = Command::new("tar");
    let file = folder().join(format!("{name}.tar.gz"));
    tar.args(["--create", "--gzip", "--owner=0", "--group=0", "--file"]).arg(&file);
    tar.arg(format!("--transform=s,^,{name}/,"));
    tar.arg("--directory").arg(root()).args(["LICENSE-APACHE", "LICENSE-MIT"]);
    for package in &PACKAGES {
        tar.arg("--directory").arg(folder().join("programs"));
        tar.args(package.programs);
        tar.arg("--directory").arg(folder().join("files").join(package.name));
        tar.arg(format!("doc/{}/libraries.txt", package.name));
    }
    tar.arg("--directory").arg(folder().join("files/rustidocs")).arg("locale");
    finish(tar)?;
    println!("{}", file.display());
    Ok(())
}

/// A fact about the last commit, in a format of `git log`.
fn last_commit(format: &str) -> Result<String, String> {
    let mut git = Command::new("git");
    git.args(["log", "-1", &format!("--format={format}")]).current_dir(root());
    Ok(output(git)?.trim().to_owned())
}

fn read(path: &Path) -> Result<String, String> {
    let bytes = fs::read(path).map_err(|error| format!("{}: {error}", path.display()))?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Writes a file, and makes its folder.
fn write(path: &Path, text: &str) -> Outcome {
    let written = path.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| fs::write(path, text));
    written.map_err(|error| format!("{}: {error}", path.display()))
}
