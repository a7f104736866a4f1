//! Measures spreadsheet frame times and the time to open a large document.

use std::process::Command;

use super::report::{Goal, ReportRow, ReportSection, json_metric};
use crate::child::Run;
use crate::repository::profile_dir;

/// Runs this benchmark and returns its tables.
pub(super) fn measure() -> Result<Vec<ReportSection>, String> {
    let scroll = run_desktop_bench("scroll")?;
    let (p50, p95) = (json_metric(&scroll, "p50")?, json_metric(&scroll, "p95")?);
    let open = json_metric(&run_desktop_bench("open")?, "median")?;
    let scrolling = "frame time while scrolling a 10,000 × 200 sheet: p95";
    let opening = "time to open and render a document with 260,000 edits";
    let rows = vec![
        ReportRow::new(scrolling, format!("p50 {p50} ms, p95 {p95} ms"), p95, Goal::AtMost(8.0)),
        ReportRow::new(opening, format!("{open} ms"), open, Goal::AtMost(300.0)),
    ];
    let how = "The window is 1280 × 800 pixels and uses software rendering (Xvfb with `GSK_RENDERER=cairo`).";
    Ok(vec![ReportSection::new("Desktop app", "redis-server", how, rows)])
}

fn run_desktop_bench(what: &str) -> Result<String, String> {
    Command::new("xvfb-run")
        .args(["--auto-servernum", "--server-args=-screen 0 1280x800x24", "dbus-run-session", "--"])
        .arg(profile_dir("release").join("examples/frames"))
        .arg(what)
        .env("GSK_RENDERER", "cairo")
        .read()
}
