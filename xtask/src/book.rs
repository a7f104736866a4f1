//! Builds the documentation with mdBook.
//!
//! The guides link to files outside `docs/`, but mdBook cannot follow such links. The book is therefore built
//! from a copy of all linked files that mirrors the repository's directory layout.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use std::{fs, io};

use crate::child::Run;
use crate::repository::root;
use crate::{TaskResult, markdown};

/// The book's table of contents.
pub(crate) const SUMMARY: &str = "docs/SUMMARY.md";

/// Builds the book in `target/book`.
pub(crate) fn build() -> TaskResult {
    let sources = root().join("target/book-sources");
    copy_sources(&sources).map_err(|error| format!("failed to copy the documentation: {error}"))?;
    let mut mdbook = Command::new("mdbook");
    mdbook.arg("build").arg(&sources).arg("--dest-dir").arg(root().join("target/book"));
    mdbook.run().map_err(|error| format!("{error} (to install it: cargo install mdbook)"))
}

fn copy_sources(sources: &Path) -> io::Result<()> {
    if sources.exists() {
        fs::remove_dir_all(sources)?;
    }
    let mut pending = vec![SUMMARY.to_owned()];
    let (mut copied, mut appendix) = (BTreeSet::new(), BTreeSet::new());
    while let Some(path) = pending.pop() {
        let (from, to) = (root().join(&path), sources.join(&path));
        if !from.is_file() || !copied.insert(path.clone()) {
            continue;
        }
        fs::create_dir_all(to.parent().unwrap_or(sources))?;
        fs::copy(&from, to)?;
        if path.ends_with(".md") {
            let text = fs::read_to_string(from)?;
            pending.extend(markdown::links(&path, &text).into_iter().map(|link| link.path));
            if !path.starts_with("docs/") && path != "README.md" {
                let title = markdown::headings(&text).next().unwrap_or(&path);
                appendix.insert(format!("- [{title}]({path})\n"));
            }
        }
    }
    // The first chapter also becomes `index.html`, so its links must be relative to the root.
    let guides = fs::read_to_string(root().join(SUMMARY))?.replace("](", "](docs/");
    let guides = guides.replacen('[', "[Introduction](README.md)\n[", 1);
    fs::write(
        sources.join("SUMMARY.md"),
        format!("{guides}\n# Appendix\n\n{}", String::from_iter(appendix)),
    )?;
    fs::copy(root().join("docs/book.toml"), sources.join("book.toml")).map(drop)
}
