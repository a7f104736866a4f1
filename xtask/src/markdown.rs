//! Finds the links and headings in the project's Markdown files.

use std::collections::BTreeSet;

/// An inline link or image that points into the repository.
pub(crate) struct LocalLink {
    /// Line number, starting at 1.
    pub(crate) line: usize,
    /// The target's path in the repository.
    pub(crate) path: String,
    /// The part after `#`. Empty if there is none.
    pub(crate) anchor: String,
}

/// Returns the local links in a Markdown file, ignoring links inside code. `page` is the file's path in the
/// repository.
pub(crate) fn links(page: &str, text: &str) -> Vec<LocalLink> {
    let mut links = Vec::new();
    let mut in_code = false;
    for (line, content) in prose_lines(text) {
        // A code span can continue on the next line, but not in the next paragraph.
        in_code &= !content.is_empty();
        let mut prose = content.to_owned();
        prose.retain(|character| {
            in_code ^= character == '`';
            !in_code
        });
        let targets = prose.split("](").skip(1).filter_map(|rest| rest.split([')', ' ']).next());
        for target in targets.filter(|target| !target.contains(':')) {
            let (path, anchor) = target.split_once('#').unwrap_or((target, ""));
            links.push(LocalLink { line, path: resolve(page, path), anchor: anchor.to_owned() });
        }
    }
    links
}

/// Returns a page's headings, starting with its title.
pub(crate) fn headings(text: &str) -> impl Iterator<Item = &str> {
    prose_lines(text)
        .filter_map(|(_, line)| line.strip_prefix('#')?.trim_start_matches('#').strip_prefix(' '))
}

/// Returns the anchors that GitHub and mdBook generate for a page's headings.
pub(crate) fn anchors(text: &str) -> BTreeSet<String> {
    let mut anchors = BTreeSet::new();
    for heading in headings(text) {
        let mut slug = heading.to_lowercase().replace(' ', "-");
        slug.retain(|character| character.is_alphanumeric() || "-_".contains(character));
        let mut candidates = std::iter::once(slug.clone()).chain((1..).map(|n| format!("{slug}-{n}")));
        anchors.extend(candidates.find(|anchor| !anchors.contains(anchor)));
    }
    anchors
}

/// Returns the lines outside fenced code blocks, along with their line numbers.
fn prose_lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut in_block = false;
    (1..).zip(text.lines()).filter(move |(_, line)| {
        let is_fence = line.trim_start().starts_with("```");
        in_block ^= is_fence;
        !in_block && !is_fence
    })
}

fn resolve(page: &str, relative: &str) -> String {
    if relative.is_empty() {
        return page.to_owned();
    }
    let mut path: Vec<&str> = page.split('/').collect();
    path.pop();
    for part in relative.split('/').filter(|part| *part != ".") {
        if part == ".." && path.last().is_some_and(|last| *last != "..") {
            path.pop();
        } else {
            path.push(part);
        }
    }
    path.join("/")
}
