//! Measures the document service's resource usage with one large spreadsheet and with many spreadsheets. See
//! `xtask/sheets/measure.py`.

use std::process::{Command, Stdio};

use super::report::{Goal, ReportRow, ReportSection, json_metric};
use crate::repository::{profile_dir, root};

const HOW: &str = "`rustidocs-server --data` imports a CSV file with 50,000 rows and 7 columns. CPU time \
                   covers the service, its node and its helper processes until saving completes. An API \
                   client then appends 300 rows, one at a time. A second service holds 2,000 spreadsheets \
                   with one formula each, and a browser client opens every one. This benchmark runs once.";

/// Runs this benchmark and returns its table.
pub(super) fn measure() -> Result<Vec<ReportSection>, String> {
    let mut python = Command::new("python3");
    python.arg(root().join("xtask/sheets/measure.py")).arg(profile_dir("release").join("rustidocs-server"));
    let output = python.stderr(Stdio::inherit()).output().map_err(|error| format!("python3: {error}"))?;
    let json = String::from_utf8_lossy(&output.stdout);
    let row = |what: &str, name, unit, goal| {
        let figure = json_metric(&json, name)?;
        Ok::<_, String>(ReportRow {
            what: what.into(),
            ours: format!("{figure} {unit}"),
            peer: String::new(),
            figure,
            goal,
        })
    };
    let (append, empty) = (json_metric(&json, "append_large_ms")?, json_metric(&json, "append_empty_ms")?);
    let rows = vec![
        row("import: CPU time", "import_s", "s", Goal::AtMost(1.8))?,
        row("import: peak service memory", "import_mb", "MB", Goal::AtMost(200.0))?,
        row("export as xlsx: CPU time", "export_s", "s", Goal::AtMost(2.0))?,
        row("export as xlsx: peak service memory", "export_mb", "MB", Goal::AtMost(303.0))?,
        ReportRow {
            peer: format!("{empty} ms"),
            figure: append / empty,
            ..row("appending a row: CPU time", "append_large_ms", "ms", Goal::AtMost(2.0))?
        },
        row("spreadsheets open at once", "sheets", "sheets", Goal::AtLeast(2_000.0))?,
        row(
            "memory for those spreadsheets, including formula processes",
            "sheets_mb",
            "MB",
            Goal::AtMost(694.0),
        )?,
    ];
    Ok(vec![ReportSection {
        title: "Spreadsheets at scale".into(),
        peer: "an empty sheet",
        how: HOW.into(),
        rows,
    }])
}
