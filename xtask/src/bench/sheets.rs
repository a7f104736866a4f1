//! Measures the document service's resource usage with one large spreadsheet and with many spreadsheets. See
//! `xtask/sheets/measure.py`.

use std::process::Command;

use super::report::{Goal, ReportRow, ReportSection, json_metric, median};
use crate::child::Run;
use crate::repository::{profile_dir, root};

const HOW: &str = "`rustidocs-server --data` imports a CSV file with 50,000 rows and 7 columns. CPU time \
                   covers the service, its node and its helper processes until saving completes. An API \
                   client then appends 300 rows, one at a time, in alternating rounds with an empty sheet. A \
                   second service holds 2,000 spreadsheets with one formula each, and a browser client opens \
                   every one. The other measurements run once.";

const FORMULAS_HOW: &str = "An xlsx file has 10,000 rows with 3 constants and 9 formulas each. Headless \
                            LibreOffice starts, loads and recalculates it, and writes CSV. A running service \
                            imports and calculates it, and stores the document and its CSV snapshot. A \
                            browser client then opens it. CPU time includes the node and all helper processes.";

const WORKBOOKS_HOW: &str = "\
Each model is an xlsx file with 50,000 orders and 5,000 customers. Opening is the CPU time of all processes \
to import, store, calculate and show it. Headless LibreOffice loads and calculates it, and writes CSV. An \
edit lasts until its results can be read, without the snapshot that follows. The first edit also makes the \
service load the copy of the document that validates edits.

- **lookups:** a `VLOOKUP` for each order.
- **report:** the same, with a `MONTH` for each order and 240 `SUMIFS` formulas.
- **countif:** a `COUNTIF` over all orders for each order.
- **sumifs:** a `SUMIFS` over all orders for each customer.
- **double:** `=D2*2` for each order.
- **running:** a running total for each order.
- **arrays:** one `SORT`, `UNIQUE` and `FILTER` each. Debian 12's LibreOffice 7.4 lacks these functions.";

/// The memory that the `double` model needed with the previous calculation engine, in MB.
const PREVIOUS_MEMORY_MB: f64 = 761.0;

/// A model in `workbooks.py`, and its goals.
struct Model {
    name: &'static str,
    /// The time to open it, relative to LibreOffice.
    open: f64,
    /// The time for an edit, relative to opening.
    edit: f64,
}

const MODELS: [Model; 7] = [
    Model { name: "lookups", open: 0.5, edit: 0.02 },
    Model { name: "report", open: 0.5, edit: 0.1 },
    Model { name: "countif", open: 0.5, edit: 0.02 },
    Model { name: "sumifs", open: 0.5, edit: 0.02 },
    Model { name: "double", open: 1.0, edit: 0.02 },
    Model { name: "running", open: 1.0, edit: 0.02 },
    Model { name: "arrays", open: 1.0, edit: 0.1 },
];

/// Runs a script from `xtask/sheets` and returns its output.
fn run_script(name: &str, rounds: usize) -> Result<String, String> {
    // Debian installs openpyxl only for its own Python.
    let mut python = Command::new("/usr/bin/python3");
    python.arg("-B").arg(root().join("xtask/sheets").join(name));
    python.arg(profile_dir("release").join("rustidocs-server")).arg(rounds.to_string()).read()
}

/// Compares opening a workbook with LibreOffice.
fn formulas(rounds: usize) -> Result<ReportSection, String> {
    let json = run_script("formulas.py", rounds)?;
    let times = |name| json.lines().map(|line| json_metric(line, name)).collect::<Result<Vec<_>, _>>();
    let row = |what: &str, name| {
        let (ours, peer) = (times(name)?, times("libreoffice")?);
        let figure = median(ours.iter().zip(&peer).map(|(ours, peer)| ours / peer).collect());
        let [ours, peer] = [ours, peer].map(|times| format!("{:.2} s", median(times)));
        Ok::<_, String>(ReportRow::new(what, ours, figure, Goal::AtMost(0.5)).versus(peer))
    };
    let rows = vec![
        row("import and calculate: CPU time", "import")?,
        row("import, calculate and show: CPU time", "show")?,
    ];
    Ok(ReportSection::new("Opening 90,000 formulas", "LibreOffice", FORMULAS_HOW, rows))
}

/// Opens and edits typical large workbooks.
fn workbooks(rounds: usize) -> Result<ReportSection, String> {
    let json = run_script("workbooks.py", rounds)?;
    let mut rows = Vec::new();
    for model in MODELS {
        let metric = |name| {
            let lines = json.lines().filter(|line| line.contains(model.name));
            lines.map(|line| json_metric(line, name)).collect::<Result<_, _>>().map(median)
        };
        let ratio = |what: &str, ours: f64, base: f64, goal| ReportRow {
            what: format!("{}: {what}", model.name),
            ours: format!("{ours:.2} s"),
            peer: format!("{base:.2} s"),
            ratio: None,
            figure: ours / base,
            goal: Goal::AtMost(goal),
        };

        let open = metric("open")?;
        // An older LibreOffice cannot calculate every model.
        if let Ok(peer) = metric("libreoffice") {
            let row = ratio("open, against LibreOffice", open, peer, model.open);
            rows.push(ReportRow { ratio: Some(row.figure), ..row });
        }
        rows.push(ratio("open, against 5,000 rows", open, metric("small")?, 13.0));
        for edit in ["edit", "append", "insert"] {
            rows.push(ratio(&format!("{edit}, against opening"), metric(edit)?, open, model.edit));
        }
        let first = metric("edit")? + metric("save_edit")?;
        rows.push(ratio("first edit with its snapshot, against opening", first, open, model.edit));
        if model.name == "double" {
            let memory = metric("memory_after_edits")?;
            let goal = Goal::AtMost((0.4 * PREVIOUS_MEMORY_MB).floor());
            rows.push(ReportRow::new(
                "double: memory of all processes after the edits",
                format!("{memory:.0} MB"),
                memory,
                goal,
            ));
        }
    }
    Ok(ReportSection::new("Large workbooks", "baseline", WORKBOOKS_HOW, rows))
}

/// Runs this benchmark and returns its tables.
pub(super) fn measure(rounds: usize) -> Result<Vec<ReportSection>, String> {
    let json = run_script("measure.py", rounds)?;
    let row = |what: &str, name, unit, goal| {
        json_metric(&json, name).map(|figure| ReportRow::new(what, format!("{figure} {unit}"), figure, goal))
    };
    let ratio = |what, large, small, goal| {
        let (row, small) = (row(what, large, "ms", Goal::AtMost(goal))?, json_metric(&json, small)?);
        Ok::<_, String>(ReportRow { peer: format!("{small} ms"), figure: row.figure / small, ..row })
    };
    let rows = vec![
        row("import: CPU time", "import_s", "s", Goal::AtMost(1.8))?,
        row("import: peak service memory", "import_mb", "MB", Goal::AtMost(200.0))?,
        row("export as xlsx: CPU time", "export_s", "s", Goal::AtMost(2.0))?,
        row("export as xlsx: peak service memory", "export_mb", "MB", Goal::AtMost(303.0))?,
        ReportRow {
            figure: json_metric(&json, "append_ratio")?,
            ..ratio("appending a row: CPU time", "append_large_ms", "append_empty_ms", 1.5)?
        },
        ratio(
            "each of 3,000 record updates, against a table of 10",
            "update_long_ms",
            "update_short_ms",
            1.5,
        )?,
        row("spreadsheets open at once", "sheets", "sheets", Goal::AtLeast(2_000.0))?,
        row(
            "memory for those spreadsheets, including formula processes",
            "sheets_mb",
            "MB",
            Goal::AtMost(694.0),
        )?,
    ];
    let scale = ReportSection::new("Spreadsheets at scale", "an empty sheet", HOW, rows);
    Ok(vec![scale, formulas(rounds)?, workbooks(rounds)?])
}
