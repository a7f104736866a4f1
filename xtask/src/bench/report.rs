//! The report: tables of figures and their goals, as Markdown.

use std::fmt::Write as _;
use std::fs;

use crate::Outcome;
use crate::repository::root;

/// Width of the text of the page, characters.
const COLUMNS: usize = 100;

/// The beginning of the page.
const INTRODUCTION: &str = "\
# Benchmarks

This page tells how fast RustiDocs is. Where another program does the same, both are measured in
turn on one machine, with release builds.

- *Result* is what the goal is about. Each round gives a ratio, ours divided by that of the other
  program, and the result is the median of these ratios. It can differ a little from the ratio of
  the two columns. Where there is no ratio, the result is our figure.
- All figures are medians, unless the text says otherwise.

`cargo xtask bench` measures everything again and writes this page. With the names of parts it
writes only their tables: `node`, `encryption`, `documents`, `service`, `sheets`, `window`,
`failover`, `losses`, `jobs`, `moving`, `publish`. With `--short` there is one round, and the page
stays as it is.
";

/// The goal for a figure.
#[derive(Clone, Copy)]
pub(super) enum Goal {
    AtLeast(f64),
    AtMost(f64),
}

impl Goal {
    fn reached(self, figure: f64) -> bool {
        match self {
            Goal::AtLeast(bound) => figure >= bound,
            Goal::AtMost(bound) => figure <= bound,
        }
    }

    fn words(self) -> String {
        match self {
            Goal::AtLeast(bound) => format!("≥ {bound}"),
            Goal::AtMost(bound) => format!("≤ {bound}"),
        }
    }
}

/// One measured figure.
pub(super) struct Row {
    /// Name of the measurement.
    pub(super) what: String,
    /// Our result, with its unit.
    pub(super) ours: String,
    /// The result of the other program, with its unit. Empty if there is none.
    pub(super) peer: String,
    /// The figure for the goal. It is the ratio of both results, or our result alone.
    pub(super) figure: f64,
    /// The goal for the figure.
    pub(super) goal: Goal,
}

/// A table, with its heading and a description of the measurement.
pub(super) struct Section {
    pub(super) title: String,
    /// Name of the program that ours is compared with.
    pub(super) peer: &'static str,
    pub(super) how: String,
    pub(super) rows: Vec<Row>,
}

/// Prints the sections. If `writes`, they also replace the sections with the same titles in
/// `docs/BENCHMARKS.md`.
pub(super) fn publish(sections: &[Section], writes: bool) -> Outcome {
    let path = root().join("docs/BENCHMARKS.md");
    let mut parts = read_parts(&fs::read_to_string(&path).unwrap_or_default());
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
    fs::write(&path, page).map_err(|error| format!("{}: {error}", path.display()))
}

fn read_parts(page: &str) -> Vec<(String, String)> {
    page.split("\n## ")
        .skip(1)
        .map(|part| {
            let title = part.lines().next().unwrap_or_default().to_owned();
            (title, format!("## {}\n", part.trim_end()))
        })
        .collect()
}

fn markdown(section: &Section) -> String {
    let mut text = format!(
        "## {}\n\n{}\n\nMachine: {}.\n\n| measured | RustiDocs | {} | result | goal | reached |\n|---|---|---|---|---|---|\n",
        section.title,
        section.how.lines().map(wrap).collect::<Vec<_>>().join("\n"),
        machine(),
        section.peer
    );
    for row in &section.rows {
        let reached = if row.goal.reached(row.figure) { "yes" } else { "**no**" };
        let figure =
            if row.figure >= 100.0 { format!("{:.0}", row.figure) } else { format!("{:.2}", row.figure) };
        let _ = writeln!(
            text,
            "| {} | {} | {} | {figure} | {} | {reached} |",
            row.what,
            row.ours,
            row.peer,
            row.goal.words()
        );
    }
    text
}

/// Breaks a paragraph or a point of a list into lines of at most [`COLUMNS`] characters.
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

fn machine() -> String {
    let information = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model =
        information.lines().find_map(|line| line.strip_prefix("model name")).unwrap_or("unknown processor");
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let kernel = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    format!("{} cores of {}, Linux {}", cores, model.trim_start_matches([' ', '\t', ':']), kernel.trim())
}

/// Finds the number with this name in the JSON of a load generator.
pub(super) fn figure(json: &str, name: &str) -> Result<f64, String> {
    let missing = || format!("no figure {name:?} in: {json}");
    let (_, rest) = json.split_once(&format!("\"{name}\":")).ok_or_else(missing)?;
    let end = rest.find([',', '}', '\n']).unwrap_or(rest.len());
    rest[..end].trim().parse().map_err(|_| missing())
}

/// The median of some figures.
pub(super) fn median(mut figures: Vec<f64>) -> f64 {
    figures.sort_by(f64::total_cmp);
    figures.get(figures.len() / 2).copied().unwrap_or(f64::NAN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_figure_is_found_by_its_name() {
        let json = r#"{"clients":50,"latency_ms":{"p50": 1.25,"p99":7}}"#;
        assert_eq!((figure(json, "p50"), figure(json, "p99")), (Ok(1.25), Ok(7.0)));
        assert!(figure(json, "p95").is_err());
    }

    #[test]
    fn a_long_point_of_a_list_continues_below_its_first_word() {
        let long = format!("- {} last", "x".repeat(COLUMNS - 4));
        assert_eq!(wrap(&long), format!("- {}\n  last", "x".repeat(COLUMNS - 4)));
        assert_eq!(wrap("a short one"), "a short one");
    }

    #[test]
    fn a_section_measured_again_replaces_the_old_one() {
        let page = "# Benchmarks\n\nhow\n\n## A\n\nold a\n\n## B\n\nold b\n";
        let parts = read_parts(page);
        assert_eq!(parts.len(), 2);
        assert_eq!(parts[0], ("A".into(), "## A\n\nold a\n".into()));
    }
}
