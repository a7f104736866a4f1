//! Checks that the dependencies between our crates are allowed, and that all third-party dependency versions
//! are declared in one place.

use std::fs;
use std::path::Path;

use crate::child::{Run, cargo_command};

/// Each crate's allowed dependencies, as in the table in ARCHITECTURE.md.
const MAY_IMPORT: &[(&str, &[&str])] = &[
    ("shared", &[]),
    (RUNTIME, &["shared"]),
    (CATALOG, &["shared", RUNTIME, DOCUMENT]),
    (DOCUMENT, &["shared"]),
    (SHEET, &["shared", DOCUMENT]),
    (FORMULA, &["shared", SHEET]),
    (CALC, &["shared", DOCUMENT, SHEET, FORMULA]),
    (FILES, &["shared", DOCUMENT, SHEET, CALC, EDITOR, MARKDOWN]),
    (EDITOR, &["shared", DOCUMENT, SHEET, CALC]),
    (MARKDOWN, &[DOCUMENT]),
    ("persistence", &["shared", RUNTIME]),
    (LUA, &["shared"]),
    ("cluster", &["shared", RUNTIME, "persistence", LUA]),
    (OIDC, &[]),
    (SEARCH, &[]),
    (
        "doc-service",
        &["shared", RUNTIME, CATALOG, DOCUMENT, SHEET, CALC, FILES, EDITOR, MARKDOWN, OIDC, SEARCH],
    ),
    ("desktop-client", &["shared", RUNTIME, CATALOG, DOCUMENT, SHEET, CALC, FILES, EDITOR, MARKDOWN]),
    ("xtask", &[]),
];

const RUNTIME: &str = "rustidocs-runtime";
const CATALOG: &str = "rustidocs-catalog";
const DOCUMENT: &str = "rustidocs-document";
const SHEET: &str = "rustidocs-sheet";
const FORMULA: &str = "rustidocs-formula";
const CALC: &str = "rustidocs-calc";
const EDITOR: &str = "rustidocs-editor";
const FILES: &str = "rustidocs-files";
const LUA: &str = "rustidocs-lua";
const MARKDOWN: &str = "rustidocs-markdown";
const OIDC: &str = "rustidocs-oidc";
const SEARCH: &str = "rustidocs-search";

/// Crates that, along with all of their dependencies, must build on a headless machine.
const WINDOWLESS: [&str; 2] = ["cluster", "doc-service"];

/// Name prefixes of crates that need GUI libraries.
const WINDOW_LIBRARIES: [&str; 6] = ["adw", "gdk", "gtk", "libadwaita", "relm4", "sourceview"];

/// Checks every crate's manifest and dependencies.
pub(super) fn check(root: &Path, faults: &mut Vec<String>) -> Result<(), String> {
    for (name, allowed) in MAY_IMPORT {
        let parent = match *name {
            OIDC | SEARCH => "doc-service/",
            LUA => "cluster/",
            _ => "shared/",
        };
        let path = root.join(name.replace("rustidocs-", parent)).join("Cargo.toml");
        let manifest = fs::read_to_string(&path).map_err(|error| format!("{}: {error}", path.display()))?;
        check_manifest(name, allowed, &manifest, faults);
    }
    for name in WINDOWLESS {
        let mut tree = cargo_command("tree --locked --edges normal,build --prefix none --package");
        check_tree(name, &tree.arg(name).read()?, faults);
    }
    Ok(())
}

fn check_tree(name: &str, tree: &str, faults: &mut Vec<String>) {
    let needs_window = |line: &&str| WINDOW_LIBRARIES.iter().any(|library| line.starts_with(library));
    if let Some(library) = tree.lines().find(needs_window) {
        faults.push(format!(
            "{name}/Cargo.toml: {name} must build without GUI libraries, but pulls in {library}"
        ));
    }
}

fn check_manifest(name: &str, allowed: &[&str], manifest: &str, faults: &mut Vec<String>) {
    let mut section = "";
    for (number, line) in manifest.lines().enumerate() {
        let line = line.trim();
        if line.starts_with('[') {
            section = line;
            continue;
        }
        let Some((dependency, value)) = line.split_once('=') else { continue };
        if !section.contains("dependencies") || line.starts_with('#') {
            continue;
        }
        let dependency = dependency.trim().trim_end_matches(".workspace");
        let place = format!("{name}/Cargo.toml:{}", number + 1);
        let ours = MAY_IMPORT.iter().any(|(known, _)| *known == dependency);
        let is_test_helper = dependency == RUNTIME && section == "[dev-dependencies]";
        if ours && !is_test_helper && dependency != name && !allowed.contains(&dependency) {
            faults.push(format!("{place}: {name} must not depend on {dependency}"));
        }
        if !line.contains(".workspace") && !value.contains("workspace = true") {
            faults.push(format!("{place}: declare the version of {dependency} in [workspace.dependencies]"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn violations(name: &str, allowed: &[&str], manifest: &str) -> Vec<String> {
        let mut faults = Vec::new();
        check_manifest(name, allowed, manifest, &mut faults);
        faults
    }

    #[test]
    fn server_cannot_depend_on_gui_crates() {
        let mut faults = Vec::new();
        check_tree("cluster", "cluster v0.1.0\nbytes v1.10.0\n", &mut faults);
        assert_eq!(faults.len(), 0);
        check_tree("cluster", "cluster v0.1.0\npretty v1.0.0\ngtk4 v0.11.5\n", &mut faults);
        assert_eq!(faults.len(), 1);
    }

    #[test]
    fn document_crates_can_use_the_runtime_only_in_tests() {
        assert_eq!(violations(CALC, &[], "[dependencies]\nrustidocs-runtime.workspace = true\n").len(), 1);
        assert_eq!(
            violations(CALC, &[], "[dev-dependencies]\nrustidocs-runtime.workspace = true\n").len(),
            0
        );
    }

    #[test]
    fn rejects_forbidden_import_and_non_workspace_version() {
        assert!(
            violations("cluster", &["shared"], "[dependencies]\nshared = { workspace = true }\n").is_empty()
        );
        assert_eq!(
            violations("doc-service", &["shared"], "[dependencies]\ncluster.workspace = true\n").len(),
            1
        );
        assert_eq!(violations("shared", &[], "[dev-dependencies]\nbytes = \"1\"\n").len(), 1);
    }
}
