//! Checks rules that neither the compiler nor clippy enforces.
//!
//! # Layout
//!
//! - [`crates`]: dependencies between our crates, and centrally declared dependency versions.
//! - [`imports`]: import cycles, and layering in the node and the service.
//! - [`links`]: links within the documentation, and references to it from other files.
//! - [`sizes`]: the length of source files, and their number per folder.
//! - [`sources`]: module docs, and the use of APIs that are reserved for the runtime facade.
//! - [`widths`]: line width of comments and Markdown prose.

use std::fs;
use std::path::{Path, PathBuf};

use crate::repository::root;
use crate::{TaskResult, translations};

mod crates;
mod imports;
mod links;
mod sizes;
mod sources;
mod widths;

/// Directories of sample documents, which link to service URLs and must not be wrapped.
const SAMPLES: [&str; 2] = ["xtask/src/", "doc-service/tests/"];

/// Checks all rules and prints every violation.
pub(crate) fn tidy() -> TaskResult {
    let mut faults = Vec::new();
    crates::check(&root(), &mut faults)?;
    let mut files = Vec::new();
    let extensions = [sizes::SOURCE_EXTENSIONS, &["md", "toml", "yml", "yaml", "txt"]].concat();
    for path in source_files(&root(), &extensions)? {
        let text = fs::read_to_string(&path).map_err(|error| format!("{}: {error}", path.display()))?;
        files.push((path.strip_prefix(root()).unwrap_or(&path).to_string_lossy().into_owned(), text));
    }
    sizes::check(&files, &mut faults);
    files.retain(|(name, _)| !(name.ends_with(".md") && SAMPLES.iter().any(|dir| name.starts_with(dir))));
    links::check(&files, |path| root().join(path).exists(), &mut faults);
    files.retain(|(name, _)| name.ends_with(".rs") || name.ends_with(".md"));
    files.iter().for_each(|(name, text)| widths::check(name, text, &mut faults));
    files.retain(|(name, _)| name.ends_with(".rs"));
    files.iter().for_each(|(name, text)| sources::check(name, text, &mut faults));
    imports::check(&files, &mut faults);
    faults.extend(translations::check().err());
    match faults.len() {
        0 => {
            println!("tidy: all checks passed");
            Ok(())
        }
        count => {
            faults.iter().for_each(|fault| eprintln!("{fault}"));
            Err(format!("tidy found {count} violations"))
        }
    }
}

/// All files under a directory that have one of these extensions.
pub(crate) fn source_files(folder: &Path, extensions: &[&str]) -> Result<Vec<PathBuf>, String> {
    let mut files = Vec::new();
    let mut folders = vec![folder.to_path_buf()];
    while let Some(folder) = folders.pop() {
        let entries = fs::read_dir(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
        for entry in entries.flatten() {
            let path = entry.path();
            let name = entry.file_name();
            if path.is_dir() {
                let skipped = ["target", "node_modules", "dist"].iter().any(|skip| name == *skip);
                if !skipped && !name.to_string_lossy().starts_with('.') {
                    folders.push(path);
                }
            } else if path.extension().is_some_and(|found| extensions.iter().any(|wanted| found == *wanted)) {
                files.push(path);
            }
        }
    }
    files.sort();
    Ok(files)
}
