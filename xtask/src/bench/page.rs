//! The layout of `docs/internals/benchmarks.md`: a summary, the cases where we are slower, the results of
//! each benchmark, and our own targets.
//!
//! The page is also the only record of earlier runs, so the first two sections are derived from its tables.

use std::fmt::Write as _;

use super::report::{BETTER, EQUAL, WORSE};
use crate::markdown::anchors;

const INTRODUCTION: &str = "\
# Benchmarks

This page shows how RustiDocs compares with Hocuspocus, Valkey, Redis and LibreOffice. Release
builds are measured in alternating rounds on the same machine, and all measurements are medians
unless noted otherwise.

A *ratio* is our result divided by the other product's. Lower is better for time and memory, and
higher is better for throughput and the number of typists. Most ratios are the median of the
per-round ratios, so they can differ from the ratio of the two columns.
";

/// The titles of the sections that do not belong to one benchmark.
const SUMMARY: &str = "Summary";
const SLOWER: &str = "Where RustiDocs is slower or needs more memory";
const TARGETS: &str = "Our own targets";

const CHART: &str = "![Time, CPU and memory relative to Hocuspocus](../pictures/speed.svg)";

const SLOWER_ELSEWHERE: &str = "\
The tables use LibreOffice 7.4. Version 25.2
[opens large workbooks with simple formulas faster](../decisions/calculation-engine.md#why) than
RustiDocs. Separate measurements show that RustiDocs is also slower at
[compute-heavy Lua scripts](../decisions/lua.md#cost),
[resharding key by key with replicas](../decisions/slot-migration.md#why), and
[renaming a large collection on a node with replicas](../decisions/logged-effects.md#cost).
On a faster machine, an earlier Hocuspocus was
[ahead in three more cases](../decisions/one-write-path.md#why).
";

const TARGETS_INTRODUCTION: &str = "\
These are the goals that we set for ourselves. A missed target does not mean that another product
is faster. *Result* is the ratio to the baseline, or else the RustiDocs measurement itself.

`cargo xtask bench` reruns every benchmark and regenerates this page. To update only some tables,
pass their names: `node`, `memory`, `large`, `encryption`, `documents`, `service`, `sheets`,
`storage`, `window`, `failover`, `losses`, `jobs`, `moving`, `publish`. `--short` runs a single
round and leaves this page unchanged.
";

/// The prefixes of the rows that the summary shows.
const HEADLINES: [&str; 8] = [
    "typists on one core",
    "cold open of the long document",
    "one open document",
    "import, calculate and show",
    "GET of 100 bytes, pipeline 1",
    "GET of 100 bytes, pipeline 16",
    "100-byte string",
    "time from killing a primary",
];

/// The results and targets of all benchmarks, in the order of the page.
pub(super) struct Page {
    results: Vec<Section>,
    targets: Vec<Section>,
}

/// A heading and the Markdown below it, without blank lines at either end.
struct Section {
    title: String,
    body: String,
}

/// A row that compares RustiDocs with another product.
struct Comparison<'a> {
    /// The title of the row's section.
    title: &'a str,
    product: &'a str,
    what: &'a str,
    ours: &'a str,
    theirs: &'a str,
    ratio: &'a str,
    verdict: &'a str,
}

impl Page {
    /// Reads the output of [`Self::markdown`].
    pub(super) fn parse(text: &str) -> Page {
        let (results, targets) = text.split_once(&format!("\n## {TARGETS}\n")).unwrap_or((text, ""));
        let mut results = parse_sections(results, "\n## ");
        results.retain(|section| section.title != SUMMARY && section.title != SLOWER);
        Page { results, targets: parse_sections(targets, "\n### ") }
    }

    /// Replaces the results and targets of a benchmark, or adds them after the others.
    pub(super) fn set(&mut self, title: &str, results: &str, targets: &str) {
        set_section(&mut self.results, title, results);
        set_section(&mut self.targets, title, targets);
    }

    /// Returns the whole page.
    pub(super) fn markdown(&self) -> String {
        let all: Vec<Comparison<'_>> = self.results.iter().flat_map(Section::comparisons).collect();
        let mut text = format!("{INTRODUCTION}\n## {SUMMARY}\n\n{}\n{CHART}\n", summary(&all));

        let slower = comparison_table(all.iter().filter(|row| row.verdict == WORSE));
        let _ = write!(text, "\n## {SLOWER}\n\n{slower}\n{SLOWER_ELSEWHERE}");
        for section in &self.results {
            let _ = writeln!(text, "\n## {}\n\n{}", section.title, section.body);
        }

        let _ = write!(text, "\n## {TARGETS}\n\n{TARGETS_INTRODUCTION}");
        for section in &self.targets {
            let _ = writeln!(text, "\n### {}\n\n{}", section.title, section.body);
        }
        text
    }
}

impl Section {
    fn new(title: &str, body: &str) -> Section {
        Section { title: title.to_owned(), body: body.trim().to_owned() }
    }

    /// Returns the rows of the section's table that have a verdict.
    fn comparisons(&self) -> Vec<Comparison<'_>> {
        let mut product = "";
        let mut rows = Vec::new();
        for line in self.body.lines() {
            let cells: Vec<&str> = line.split('|').map(str::trim).collect();
            let ["", what, ours, theirs, ratio, verdict, ""] = cells[..] else { continue };
            if what == "benchmark" {
                product = theirs;
            } else if [BETTER, EQUAL, WORSE].contains(&verdict) {
                rows.push(Comparison { title: &self.title, product, what, ours, theirs, ratio, verdict });
            }
        }
        rows
    }
}

fn parse_sections(text: &str, marker: &str) -> Vec<Section> {
    let parts = text.split(marker).skip(1).filter_map(|part| part.split_once('\n'));
    parts.map(|(title, body)| Section::new(title, body)).collect()
}

fn set_section(sections: &mut Vec<Section>, title: &str, body: &str) {
    let section = Section::new(title, body);
    match sections.iter_mut().find(|old| old.title == title) {
        Some(old) => *old = section,
        None => sections.push(section),
    }
}

fn summary(all: &[Comparison<'_>]) -> String {
    let count = |verdict: &str| all.iter().filter(|row| row.verdict == verdict).count();
    let headlines =
        HEADLINES.into_iter().filter_map(|start| all.iter().find(|row| row.what.starts_with(start)));
    format!(
        "Of {} comparisons, RustiDocs is better in {}, equal in {} and worse in {}. \
         These are the main ones:\n\n{}",
        all.len(),
        count(BETTER),
        count(EQUAL),
        count(WORSE),
        comparison_table(headlines)
    )
}

/// Returns a table of rows from any sections. Each starts with a link, so that the chart does not mistake it
/// for the original row.
fn comparison_table<'a>(rows: impl Iterator<Item = &'a Comparison<'a>>) -> String {
    let mut text = String::from("| benchmark | compared with | RustiDocs | theirs | ratio |\n");
    text.push_str("|---|---|---|---|---|\n");
    for Comparison { title, product, what, ours, theirs, ratio, .. } in rows {
        let anchor = anchors(&format!("# {title}")).pop_first().unwrap_or_default();
        let _ = writeln!(text, "| [{what}](#{anchor}) | {product} | {ours} | {theirs} | {ratio} |");
    }
    text
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::repository::root;

    fn table(verdict: &str) -> String {
        format!("| benchmark | RustiDocs | Other | ratio | is |\n| load | 3 s | 2 s | 1.50 | {verdict} |\n")
    }

    #[test]
    fn new_results_replace_only_their_own_section() {
        let mut page = Page::parse("");
        page.set("A", "old a", "old target a");
        page.set("B", "old b", "old target b");

        let mut page = Page::parse(&page.markdown());
        page.set("A", "new a", "new target a");
        let text = page.markdown();
        assert!(text.contains("\n## A\n\nnew a\n\n## B\n\nold b\n"), "{text}");
        assert!(text.ends_with("\n### A\n\nnew target a\n\n### B\n\nold target b\n"), "{text}");
    }

    #[test]
    fn every_worse_result_is_listed_at_the_top() {
        let mut page = Page::parse("");
        page.set("Slow part", &table(WORSE), "");
        page.set("Fast part", &table(BETTER), "");
        let text = page.markdown();
        assert!(text.contains("| [load](#slow-part) | Other | 3 s | 2 s | 1.50 |"), "{text}");
        assert!(!text.contains("#fast-part"), "{text}");
    }

    #[test]
    fn summary_matches_the_published_results() {
        let path = root().join("docs/internals/benchmarks.md");
        let published = fs::read_to_string(&path).unwrap();
        let text = Page::parse(&published).markdown();
        if text != published {
            fs::write(&path, text).unwrap();
            panic!("{} was out of date and has been regenerated", path.display());
        }
    }
}
