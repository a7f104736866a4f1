//! The licences that go with the programs. Most of those of the libraries ask for their text in every copy.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use super::{Package, read};
use crate::child::{cargo_command, output};
use crate::repository::root;
use crate::{setup, web};

/// Beginnings of the names of files with a licence.
const FILE_NAMES: [&str; 5] = ["COPYING", "COPYRIGHT", "LICENCE", "LICENSE", "NOTICE"];

/// A library, with the folder of its sources.
type Library = (String, PathBuf);

/// The file `copyright` of our Debian packages.
pub(super) fn ours() -> Result<String, String> {
    Ok(format!(
        "Upstream-Name: RustiDocs\n\n\
         You may use RustiDocs under the MIT License below, or under the Apache License 2.0\n\
         in /usr/share/common-licenses/Apache-2.0. The licences of the libraries in the\n\
         programs are in libraries.txt, beside this file.\n\n{}",
        read(&root().join("LICENSE-MIT"))?
    ))
}

/// Lists the libraries in the programs of a package. Then each text of a licence follows once.
pub(super) fn of_libraries(package: &Package) -> Result<String, String> {
    let libraries = match package.manifest {
        "doc-service" => [crates(&["doc-service", "cluster"])?, of_the_page()?].concat(),
        other => crates(&[other])?,
    };
    let mut list = "The programs contain these libraries. The texts of their licences follow.\n\
                    Their sources are at crates.io or npmjs.com, under these names and versions.\n\n"
        .to_owned();
    let mut texts: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (name, folder) in &libraries {
        list += &format!("{name}\n");
        for file in entries(folder).filter(|file| is_licence(file)) {
            texts.entry(read(&file)?.trim().to_owned()).or_default().push(name);
        }
    }
    for (text, names) in texts {
        list += &format!("\n{}\n{}\n\n{text}\n", "=".repeat(80), names.join("\n"));
    }
    Ok(list)
}

/// The crates of others that these crates of ours depend on.
fn crates(ours: &[&str]) -> Result<Vec<Library>, String> {
    let mut tree = cargo_command();
    tree.args(["tree", "--locked", "--edges", "normal,no-proc-macro", "--prefix", "none"])
        .current_dir(root());
    tree.args(["--format", "{p}|{l}|"]).args(ours.iter().flat_map(|name| ["--package", name]));
    let tree = output(tree)?;
    let registries: Vec<PathBuf> = entries(&setup::cargo_home().join("registry/src")).collect();
    let mut crates = BTreeSet::new();
    for line in tree.lines() {
        let [name, licence, _] = line.split('|').collect::<Vec<_>>()[..] else { continue };
        // Our own crates have their path behind the version.
        let [name, version] = name.split(' ').collect::<Vec<_>>()[..] else { continue };
        let version = version.trim_start_matches('v');
        let mut folders = registries.iter().map(|registry| registry.join(format!("{name}-{version}")));
        let folder =
            folders.find(|folder| folder.exists()).ok_or(format!("cargo has no sources of {name}"))?;
        crates.insert((format!("{name} {version} ({licence})"), folder));
    }
    Ok(crates.into_iter().collect())
}

/// The packages of npm in the page for the browser.
fn of_the_page() -> Result<Vec<Library>, String> {
    let page = root().join(web::FOLDER);
    setup::install_node_packages(&page)?;
    let mut npm = std::process::Command::new("npm");
    npm.args(["ls", "--omit=dev", "--all", "--parseable"]).current_dir(&page);
    let library = |line: &str| Some((format!("{} (npm)", line.rsplit_once("node_modules/")?.1), line.into()));
    Ok(output(npm)?.lines().filter_map(library).collect())
}

fn is_licence(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy().to_uppercase();
    file.is_file() && FILE_NAMES.iter().any(|start| name.starts_with(start))
}

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path())
}
