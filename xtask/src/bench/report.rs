//! The report: Markdown tables of results and goals.

use std::fmt::Write as _;
use std::fs;

use super::chart;
use crate::TaskResult;
use crate::repository::root;

/// The report's line width, in characters.
const COLUMNS: usize = 100;

/// The report's introduction.
const INTRODUCTION: &str = "\
# Benchmarks

This page shows how RustiDocs performs. Where a comparable product exists, release builds of both
are measured in alternating rounds on the same machine.

- *Result* is the value that is checked against the goal. It is the median of the per-round ratios
  of RustiDocs to the other product, so it can differ slightly from the ratio of the two columns.
  Where no ratio applies, it is the RustiDocs measurement itself.
- All measurements are medians unless noted otherwise.

`cargo xtask bench` reruns every benchmark and regenerates this page. To update only some tables,
pass their names: `node`, `memory`, `large`, `encryption`, `documents`, `service`, `sheets`,
`storage`, `window`, `failover`, `losses`, `jobs`, `moving`, `publish`. `--short` runs a single
round and leaves this page unchanged.
";

/// The goal for a measurement.
#[derive(Clone, Copy)]
pub(super) enum Goal {
    AtLeast(f64),
    AtMost(f64),
}

impl Goal {
    fn is_met(self, figure: f64) -> bool {
        match self {
            Goal::AtLeast(bound) => figure >= bound,
            Goal::AtMost(bound) => figure <= bound,
        }
    }
}

/// One measurement.
pub(super) struct ReportRow {
    /// Name of the measurement.
    pub(super) what: String,
    /// Our result, with its unit.
    pub(super) ours: String,
    /// The baseline result, with its unit. Empty if there is none.
    pub(super) peer: String,
    /// The value that is compared with the goal: either the ratio of our result to the baseline, or our
    /// absolute result.
    pub(super) figure: f64,
    /// The goal for `figure`.
    pub(super) goal: Goal,
}

impl ReportRow {
    /// Creates a row without a measurement of another product.
    pub(super) fn new(what: &str, ours: String, figure: f64, goal: Goal) -> ReportRow {
        ReportRow { what: what.into(), ours, peer: String::new(), figure, goal }
    }

    /// Adds the other product's measurement.
    pub(super) fn versus(self, peer: String) -> ReportRow {
        ReportRow { peer, ..self }
    }
}

/// A table, with its heading and a description of the measurement.
pub(super) struct ReportSection {
    pub(super) title: String,
    /// Name of the baseline.
    pub(super) peer: &'static str,
    pub(super) how: String,
    pub(super) rows: Vec<ReportRow>,
}

impl ReportSection {
    pub(super) fn new(title: &str, peer: &'static str, how: &str, rows: Vec<ReportRow>) -> ReportSection {
        ReportSection { title: title.into(), peer, how: how.into(), rows }
    }
}

/// Prints the sections. If `writes` is set, also replaces the matching sections in
/// `docs/internals/benchmarks.md` and redraws the chart.
pub(super) fn publish(sections: &[ReportSection], writes: bool) -> TaskResult {
    let path = root().join("docs/internals/benchmarks.md");
    let mut parts = parse_sections(&fs::read_to_string(&path).unwrap_or_default());
    for section in sections {
        let text = markdown(section);
        println!("{text}");
        match parts.iter_mut().find(|(title, _)| *title == section.title) {
            Some((_, old)) => *old = text,
            None => parts.push((section.title.clone(), text)),
        }
    }
    if !writes {
        return Ok(());
    }
    let mut page = String::from(INTRODUCTION);
    for (_, text) in &parts {
        let _ = write!(page, "\n{text}");
    }
    fs::write(&path, &page).map_err(|error| format!("{}: {error}", path.display()))?;
    let svg = chart::draw(&page)?;
    fs::write(root().join(chart::PATH), svg).map_err(|error| format!("{}: {error}", chart::PATH))
}

fn parse_sections(page: &str) -> Vec<(String, String)> {
    page.split("\n## ")
        .skip(1)
        .map(|part| {
            let title = part.lines().next().unwrap_or_default().to_owned();
            (title, format!("## {}\n", part.trim_end()))
        })
        .collect()
}

fn markdown(section: &ReportSection) -> String {
    let mut text = format!(
        "## {}\n\n\
         {}\n\n\
         Machine: {}.\n\n\
         | benchmark | RustiDocs | {} | result | goal | met |\n\
         |---|---|---|---|---|---|\n",
        section.title,
        section.how.lines().map(wrap).collect::<Vec<_>>().join("\n"),
        describe_machine(),
        section.peer
    );
    for row in &section.rows {
        let goal = match row.goal {
            Goal::AtLeast(bound) => format!("≥ {bound}"),
            Goal::AtMost(bound) => format!("≤ {bound}"),
        };
        let reached = if row.goal.is_met(row.figure) { "yes" } else { "**no**" };
        let figure =
            if row.figure >= 100.0 { format!("{:.0}", row.figure) } else { format!("{:.2}", row.figure) };
        let _ =
            writeln!(text, "| {} | {} | {} | {figure} | {goal} | {reached} |", row.what, row.ours, row.peer);
    }
    text
}

/// Wraps a paragraph or list item to at most [`COLUMNS`] characters per line.
fn wrap(paragraph: &str) -> String {
    let indent = if paragraph.starts_with("- ") { "  " } else { "" };
    let (mut text, mut column) = (String::new(), 0);
    for word in paragraph.split(' ') {
        let length = word.chars().count();
        if column > 0 && column + 1 + length > COLUMNS {
            text = text + "\n" + indent;
            column = indent.len();
        } else if column > 0 {
            text.push(' ');
            column += 1;
        }
        text.push_str(word);
        column += length;
    }
    text
}

fn describe_machine() -> String {
    let information = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = information.lines().find_map(|line| line.strip_prefix("model name")).unwrap_or("unknown CPU");
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let kernel = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    format!("{} cores of {}, Linux {}", cores, model.trim_start_matches([' ', '\t', ':']), kernel.trim())
}

/// Extracts a named number from a load generator's JSON.
pub(super) fn json_metric(json: &str, name: &str) -> Result<f64, String> {
    let missing = || format!("measurement {name:?} not found in: {json}");
    let (_, rest) = json.split_once(&format!("\"{name}\":")).ok_or_else(missing)?;
    let end = rest.find([',', '}', '\n']).unwrap_or(rest.len());
    rest[..end].trim().parse().map_err(|_| missing())
}

/// The median of the measurements.
pub(super) fn median(mut figures: Vec<f64>) -> f64 {
    figures.sort_by(f64::total_cmp);
    figures.get(figures.len() / 2).copied().unwrap_or(f64::NAN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_metric_by_name() {
        let json = r#"{"clients":50,"latency_ms":{"p50": 1.25,"p99":7}}"#;
        assert_eq!((json_metric(json, "p50"), json_metric(json, "p99")), (Ok(1.25), Ok(7.0)));
        assert!(json_metric(json, "p95").is_err());
    }

    #[test]
    fn long_list_item_wraps_with_hanging_indent() {
        let long = format!("- {} last", "x".repeat(COLUMNS - 4));
        assert_eq!(wrap(&long), format!("- {}\n  last", "x".repeat(COLUMNS - 4)));
        assert_eq!(wrap("a short one"), "a short one");
    }

    #[test]
    fn new_results_replace_old_section() {
        let page = "# Benchmarks\n\nhow\n\n## A\n\nold a\n\n## B\n\nold b\n";
        let parts = parse_sections(page);
        assert_eq!(parts.len(), 2);
        assert_eq!(parts[0], ("A".into(), "## A\n\nold a\n".into()));
    }
}
