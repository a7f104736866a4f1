//! Measures spreadsheet frame times and the time to open a large document.

use std::process::Command;

use super::report::{Goal, ReportRow, ReportSection, json_metric};
use crate::repository::profile_dir;

/// Runs this benchmark and returns its tables.
pub(super) fn measure() -> Result<Vec<ReportSection>, String> {
    let scroll = run_desktop_bench("scroll")?;
    let open = run_desktop_bench("open")?;
    let rows = vec![
        ReportRow {
            what: "frame time while scrolling a 10,000 × 200 sheet: p95".into(),
            ours: format!("p50 {} ms, p95 {} ms", json_metric(&scroll, "p50")?, json_metric(&scroll, "p95")?),
            peer: String::new(),
            figure: json_metric(&scroll, "p95")?,
            goal: Goal::AtMost(8.0),
        },
        ReportRow {
            what: "time to open and render a document with 260,000 edits".into(),
            ours: format!("{} ms", json_metric(&open, "median")?),
            peer: String::new(),
            figure: json_metric(&open, "median")?,
            goal: Goal::AtMost(300.0),
        },
    ];
    Ok(vec![ReportSection {
        title: "Desktop app".into(),
        peer: "redis-server",
        how: "The window is 1280 × 800 pixels and uses software rendering (Xvfb with `GSK_RENDERER=cairo`)."
            .into(),
        rows,
    }])
}

fn run_desktop_bench(what: &str) -> Result<String, String> {
    let output = Command::new("xvfb-run")
        .args(["--auto-servernum", "--server-args=-screen 0 1280x800x24", "dbus-run-session", "--"])
        .arg(profile_dir("release").join("examples/frames"))
        .arg(what)
        .env("GSK_RENDERER", "cairo")
        .output()
        .map_err(|error| format!("xvfb-run: {error}"))?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.status.success() { Ok(text) } else { Err(String::from_utf8_lossy(&output.stderr).into_owned()) }
}
