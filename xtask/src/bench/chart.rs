//! Draws the README's speed chart from the benchmark report.

use std::fmt::Write as _;

/// The chart's path in the repository.
pub(super) const PATH: &str = "docs/pictures/speed.svg";

/// For each bar, the prefix of its report row and its label in the chart. These rows report results relative
/// to Hocuspocus.
const BARS: [(&str, &str); 10] = [
    (CAPACITY, "Cores needed for many typists"),
    ("cold open of the long document", "Opening a long document (time)"),
    ("1,000 edits to one document", "A burst of edits (CPU)"),
    ("1,000 deliveries with 200 users", "200 users typing (CPU)"),
    ("keystroke latency with 200 users", "200 users typing (p99 latency)"),
    ("one open document", "An open document (memory)"),
    ("one keystroke, 200 documents", "200 documents, one user each (CPU)"),
    ("1,000 deliveries in a room of 100", "100 users, 10 of them typing (CPU)"),
    ("one keystroke in a document", "Typing in a long document (CPU)"),
    ("a keystroke in the long document", "Long document, with closing (CPU)"),
];

/// The only row where more is better, so its bar shows the reciprocal.
const CAPACITY: &str = "typists on one core";

// The layout, in pixels.
const BARS_LEFT: f64 = 300.0;
const BARS_TOP: usize = 100;
const BAR_WIDTH_MAX: f64 = 380.0;
const ROW_HEIGHT: usize = 30;

/// The chart's styles. They set an explicit background because the theme of the surrounding page can differ
/// from the system theme.
const STYLE: &str = "\
text { font: 14px system-ui, sans-serif; fill: #1f2328 }
.title { font-size: 17px; font-weight: 600 }
.card { fill: #fff; stroke: #d0d7de }
@media (prefers-color-scheme: dark) { text { fill: #e6edf3 } .card { fill: #161b22; stroke: #3d444d } }";

/// Returns the chart as SVG.
pub(super) fn draw(report: &str) -> Result<String, String> {
    let bars = BARS.iter().map(|(row, label)| Ok((result(report, row)?, label)));
    let mut bars = bars.collect::<Result<Vec<_>, String>>()?;
    bars.sort_by(|a, b| a.0.total_cmp(&b.0));
    let scale = BAR_WIDTH_MAX / bars.iter().map(|bar| bar.0).fold(1.0, f64::max);
    let (baseline, bottom) = (BARS_LEFT + scale, BARS_TOP + bars.len() * ROW_HEIGHT);
    let height = bottom + 16;
    let mut svg = format!(
        "<svg xmlns='http://www.w3.org/2000/svg' width='760' height='{height}' viewBox='0 0 760 {height}'>\n\
         <style>\n{STYLE}\n</style>\n\
         <rect class='card' width='100%' height='100%' rx='8'/>\n\
         <text class='title' x='24' y='36'>RustiDocs relative to Hocuspocus</text>\n\
         <text x='24' y='58'>Shorter is better. Both servers run on one CPU core.</text>\n"
    );
    for (row, (ratio, label)) in bars.into_iter().enumerate() {
        let (top, width) = (BARS_TOP + row * ROW_HEIGHT, ratio * scale);
        let color = if ratio <= 1.0 { "#3584e4" } else { "#e5892b" };
        let _ = writeln!(
            svg,
            "<text x='24' y='{top}' dy='15'>{label}</text>\n\
             <rect x='{BARS_LEFT}' y='{top}' width='{width:.0}' height='20' rx='3' fill='{color}'/>\n\
             <text x='736' y='{top}' dy='15' text-anchor='end'>{ratio:.2}×</text>"
        );
    }
    Ok(format!(
        "{svg}<text x='{baseline:.0}' y='{BARS_TOP}' dy='-10' text-anchor='middle'>Hocuspocus = 1×</text>\n\
         <path d='M{baseline:.0} {BARS_TOP}V{bottom}' stroke='#7d8590' stroke-dasharray='4 3'/>\n</svg>\n"
    ))
}

/// Reads the *ratio* column of a row in the report.
fn result(report: &str, row: &str) -> Result<f64, String> {
    let cells = report.lines().find_map(|line| line.strip_prefix("| ")?.strip_prefix(row));
    let result = cells.and_then(|cells| cells.split('|').nth(3)?.trim().parse().ok());
    let result = result.map(|ratio: f64| if row == CAPACITY { ratio.recip() } else { ratio });
    result.ok_or_else(|| format!("cannot draw the chart: the report has no result for “{row}”"))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::repository::root;

    #[test]
    fn chart_matches_the_report() {
        let chart = draw(&fs::read_to_string(root().join("docs/internals/benchmarks.md")).unwrap()).unwrap();
        if fs::read_to_string(root().join(PATH)).unwrap_or_default() != chart {
            fs::write(root().join(PATH), chart).unwrap();
            panic!("{PATH} was out of date and has been regenerated");
        }
    }
}
