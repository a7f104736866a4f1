//! License notices shipped with the binaries. Most library licenses require their text to be included in
//! every distribution.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use super::{Package, read};
use crate::child::{Run, cargo_command, command};
use crate::repository::root;
use crate::{setup, web};

/// License file name prefixes.
const FILE_NAMES: [&str; 5] = ["COPYING", "COPYRIGHT", "LICENCE", "LICENSE", "NOTICE"];

/// A library and its source directory.
type Library = (String, PathBuf);

/// The `copyright` file for our Debian packages.
pub(super) fn copyright_file() -> Result<String, String> {
    Ok(format!(
        "Upstream-Name: RustiDocs\n\n\
         You may use RustiDocs under the MIT License below, or under the Apache License 2.0\n\
         in /usr/share/common-licenses/Apache-2.0. The licenses of the bundled\n\
         libraries are in libraries.txt in this directory.\n\n\
         {}",
        read(&root().join("LICENSE-MIT"))?
    ))
}

/// Lists the libraries in a package's binaries, followed by each distinct license text.
pub(super) fn third_party_notices(package: &Package) -> Result<String, String> {
    let libraries = match package.manifest {
        "doc-service" => [crates(&["doc-service", "cluster"])?, npm_packages()?].concat(),
        other => crates(&[other])?,
    };
    let mut list = "The binaries include the libraries listed below, followed by their license texts.\n\
                    Source code is available from crates.io or npmjs.com under these names and \
                    versions.\n\n"
        .to_owned();
    let mut texts: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (name, folder) in &libraries {
        list += &format!("{name}\n");
        for file in entries(folder).filter(|file| is_license(file)) {
            texts.entry(read(&file)?.trim().to_owned()).or_default().push(name);
        }
    }
    for (text, names) in texts {
        list += &format!("\n{}\n{}\n\n{text}\n", "=".repeat(80), names.join("\n"));
    }
    Ok(list)
}

/// The third-party dependencies of these workspace crates.
fn crates(ours: &[&str]) -> Result<Vec<Library>, String> {
    let mut tree = cargo_command("tree --locked --edges normal,no-proc-macro --prefix none");
    tree.args(["--format", "{p}|{l}|"]).args(ours.iter().flat_map(|name| ["--package", name]));
    let tree = tree.read()?;
    let registries: Vec<PathBuf> = entries(&setup::cargo_home().join("registry/src")).collect();
    let mut crates = BTreeSet::new();
    for line in tree.lines() {
        let [name, licence, _] = line.split('|').collect::<Vec<_>>()[..] else { continue };
        // Workspace crates have a path after the version.
        let [name, version] = name.split(' ').collect::<Vec<_>>()[..] else { continue };
        let version = version.trim_start_matches('v');
        let mut folders = registries.iter().map(|registry| registry.join(format!("{name}-{version}")));
        let folder = folders
            .find(|folder| folder.exists())
            .ok_or(format!("cargo could not find the source of {name}"))?;
        crates.insert((format!("{name} {version} ({licence})"), folder));
    }
    Ok(crates.into_iter().collect())
}

/// The npm packages bundled in the web app.
fn npm_packages() -> Result<Vec<Library>, String> {
    let page = root().join(web::FOLDER);
    setup::install_node_packages(&page)?;
    let mut npm = command("npm ls --omit=dev --all --parseable");
    npm.current_dir(&page);
    let library = |line: &str| Some((format!("{} (npm)", line.rsplit_once("node_modules/")?.1), line.into()));
    Ok(npm.read()?.lines().filter_map(library).collect())
}

fn is_license(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy().to_uppercase();
    file.is_file() && FILE_NAMES.iter().any(|start| name.starts_with(start))
}

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path())
}
