//! The results of a benchmark, as Markdown tables of measurements and of goals.

use std::fmt::Write as _;
use std::fs;

use super::chart;
use super::page::Page;
use crate::TaskResult;
use crate::repository::root;

/// The report's line width, in characters.
const COLUMNS: usize = 100;

/// The verdicts in the last column of a comparison.
pub(super) const BETTER: &str = "better";
pub(super) const EQUAL: &str = "equal";
pub(super) const WORSE: &str = "**worse**";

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

    /// Judges a ratio of our result to another product's, as it is printed. A higher ratio is better only if
    /// the goal is a minimum.
    fn verdict(self, ratio: f64) -> &'static str {
        if format_figure(ratio) == format_figure(1.0) {
            EQUAL
        } else if (ratio > 1.0) == matches!(self, Goal::AtLeast(_)) {
            BETTER
        } else {
            WORSE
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
    /// The ratio of our result to another product's. `None` if the baseline is not another product, or if
    /// the results are counts of failures.
    pub(super) ratio: Option<f64>,
    /// The value that is compared with the goal: either the ratio of our result to the baseline, or our
    /// absolute result.
    pub(super) figure: f64,
    /// The goal for `figure`.
    pub(super) goal: Goal,
}

impl ReportRow {
    /// Creates a row without a measurement of another product.
    pub(super) fn new(what: &str, ours: String, figure: f64, goal: Goal) -> ReportRow {
        ReportRow { what: what.into(), ours, peer: String::new(), ratio: None, figure, goal }
    }

    /// Adds the other product's measurement. The row's figure must be the ratio of ours to it.
    pub(super) fn versus(self, peer: String) -> ReportRow {
        ReportRow { peer, ratio: Some(self.figure), ..self }
    }

    /// Adds a baseline measurement that is shown without a ratio.
    pub(super) fn beside(self, peer: String) -> ReportRow {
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
    let mut page = Page::parse(&fs::read_to_string(&path).unwrap_or_default());
    for section in sections {
        let results = format!("{}\n{}", description(section), results_table(section));
        let targets = targets_table(section);
        println!("## {}\n\n{results}\n{targets}", section.title);
        page.set(&section.title, &results, &targets);
    }
    if !writes {
        return Ok(());
    }

    let text = page.markdown();
    fs::write(&path, &text).map_err(|error| format!("{}: {error}", path.display()))?;
    let svg = chart::draw(&text)?;
    fs::write(root().join(chart::PATH), svg).map_err(|error| format!("{}: {error}", chart::PATH))
}

fn description(section: &ReportSection) -> String {
    let how = section.how.lines().map(wrap).collect::<Vec<_>>().join("\n");
    format!("{how}\n\nMachine: {}.\n", describe_machine())
}

/// Returns the table of measurements. It leaves out the columns that no row needs.
fn results_table(section: &ReportSection) -> String {
    let columns = if section.rows.iter().any(|row| row.ratio.is_some()) {
        5
    } else if section.rows.iter().any(|row| !row.peer.is_empty()) {
        3
    } else {
        2
    };
    let line = |cells: [&str; 5]| format!("| {} |\n", cells[..columns].join(" | "));

    let mut text = line(["benchmark", "RustiDocs", section.peer, "ratio", "RustiDocs is"]);
    let _ = writeln!(text, "|{}", "---|".repeat(columns));
    for row in &section.rows {
        let ratio = row.ratio.map(format_figure).unwrap_or_default();
        let verdict = row.ratio.map_or("", |ratio| row.goal.verdict(ratio));
        text.push_str(&line([&row.what, &row.ours, &row.peer, &ratio, verdict]));
    }
    text
}

fn targets_table(section: &ReportSection) -> String {
    let mut text = String::from("| benchmark | result | target | met |\n|---|---|---|---|\n");
    for row in &section.rows {
        let goal = match row.goal {
            Goal::AtLeast(bound) => format!("≥ {bound}"),
            Goal::AtMost(bound) => format!("≤ {bound}"),
        };
        let reached = if row.goal.is_met(row.figure) { "yes" } else { "**no**" };
        let _ = writeln!(text, "| {} | {} | {goal} | {reached} |", row.what, format_figure(row.figure));
    }
    text
}

fn format_figure(figure: f64) -> String {
    if figure >= 100.0 { format!("{figure:.0}") } else { format!("{figure:.2}") }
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
    fn verdict_depends_on_whether_more_or_less_is_better() {
        assert_eq!(Goal::AtMost(0.5).verdict(0.9), BETTER);
        assert_eq!(Goal::AtMost(5.0).verdict(1.1), WORSE);
        assert_eq!(Goal::AtLeast(4.0).verdict(3.3), BETTER);
        assert_eq!(Goal::AtLeast(0.5).verdict(0.9), WORSE);
        assert_eq!(Goal::AtMost(0.5).verdict(1.004), EQUAL);
    }

    #[test]
    fn only_comparisons_with_another_product_have_a_ratio() {
        let row = || ReportRow::new("load", "3 s".into(), 1.5, Goal::AtMost(1.0));
        let table = |row| results_table(&ReportSection::new("A", "Other", "", vec![row]));
        assert!(table(row().versus("2 s".into())).ends_with("| load | 3 s | 2 s | 1.50 | **worse** |\n"));
        assert!(table(row().beside("2 s".into())).ends_with("| load | 3 s | 2 s |\n"));
        assert!(table(row()).ends_with("| load | 3 s |\n"));
    }
}
