//! Checks Markdown links, the book's table of contents, and documentation paths mentioned in any file.

use crate::book::SUMMARY;
use crate::markdown::{anchors, links};

/// Checks all files. Each file is given as a repository path and its contents.
pub(super) fn check(files: &[(String, String)], exists: impl Fn(&str) -> bool, faults: &mut Vec<String>) {
    let text_of = |path: &str| files.iter().find(|(name, _)| name == path).map_or("", |(_, text)| text);
    let chapters = links(SUMMARY, text_of(SUMMARY));
    // Skip this file, because its tests intentionally contain broken links.
    for (name, text) in files.iter().filter(|(name, _)| name != file!()) {
        for (number, line) in (1..).zip(text.lines()) {
            for guide in mentioned_guides(line).filter(|guide| !exists(guide)) {
                faults.push(format!("{name}:{number}: {guide} does not exist"));
            }
        }
        if !name.ends_with(".md") {
            continue;
        }
        for link in links(name, text) {
            if !exists(&link.path) {
                faults.push(format!("{name}:{}: {} does not exist", link.line, link.path));
            } else if !link.anchor.is_empty() && !anchors(text_of(&link.path)).contains(&link.anchor) {
                faults.push(format!("{name}:{}: {} has no heading #{}", link.line, link.path, link.anchor));
            }
        }
        if name.starts_with("docs/") && name != SUMMARY && chapters.iter().all(|link| link.path != *name) {
            faults.push(format!("{name}: add this page to {SUMMARY}"));
        }
    }
}

/// Finds paths of the form `docs/….md`.
fn mentioned_guides(line: &str) -> impl Iterator<Item = &str> {
    line.match_indices("docs/")
        .filter_map(|(start, _)| {
            line[start..].split(|c: char| !c.is_alphanumeric() && !"/._-".contains(c)).next()
        })
        .map(|path| path.trim_end_matches('.'))
        .filter(|path| path.ends_with(".md"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn violations(name: &str, text: &str) -> Vec<String> {
        let guide = "# The `SET` command\n## Limits\n## Limits\n```\n# Comment\n```";
        let files = [(SUMMARY, "- [A](using/a.md)"), ("docs/using/a.md", guide), (name, text)];
        let files = files.map(|(name, text)| (name.to_owned(), text.to_owned()));
        let mut faults = Vec::new();
        check(&files, |path| files.iter().any(|(name, _)| name == path), &mut faults);
        faults
    }

    #[test]
    fn accepts_valid_links_and_ignores_code() {
        let page = "# Top\n[a](../docs/using/a.md#the-set-command) [b](../docs/using/a.md#limits-1)\n\
                    [c](#top) [d](https://example.org) `long\n[e](gone)`\n```\n[f](gone)\n```";
        assert_eq!(violations("sim/README.md", page), [""; 0]);
    }

    #[test]
    fn reports_missing_files_headings_and_chapters() {
        for (name, text, expected) in [
            ("b.md", "\n![`a`](a.png)", "b.md:2: a.png does not exist"),
            ("b.md", "[a](../b.md)", "b.md:1: ../b.md does not exist"),
            ("b.md", "[a](docs/using/a.md#comment)", "b.md:1: docs/using/a.md has no heading #comment"),
            ("docs/b.md", "# B", "docs/b.md: add this page to docs/SUMMARY.md"),
            ("b.rs", "//! See docs/a.md.", "b.rs:1: docs/a.md does not exist"),
        ] {
            assert_eq!(violations(name, text), [expected]);
        }
    }
}
