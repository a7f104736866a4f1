//! Measures what a large sheet, and many sheets, cost the document service: `xtask/sheets/measure.py`.

use std::process::{Command, Stdio};

use super::report::{Goal, Row, Section, figure};
use crate::repository::{built, root};

const HOW: &str = "\
`rustidocs-server --data` gets a CSV file of 50,000 rows and 7 columns. Processor time is that of the service, \
its node and its helper processes, until the saves have ended. Then one program appends 300 rows, one after the \
other. Another service gets 2,000 sheets with one formula each, and a browser opens each. There is one round.";

/// The table of this part.
pub(super) fn measure() -> Result<Vec<Section>, String> {
    let mut python = Command::new("python3");
    python.arg(root().join("xtask/sheets/measure.py")).arg(built("release").join("rustidocs-server"));
    let output = python.stderr(Stdio::inherit()).output().map_err(|error| format!("python3: {error}"))?;
    let json = String::from_utf8_lossy(&output.stdout);
    let row = |what: &str, name, unit, goal| {
        let figure = figure(&json, name)?;
        Ok::<_, String>(Row {
            what: what.into(),
            ours: format!("{figure} {unit}"),
            peer: String::new(),
            figure,
            goal,
        })
    };
    let (append, empty) = (figure(&json, "append_large_ms")?, figure(&json, "append_empty_ms")?);
    let rows = vec![
        row("import: processor time", "import_s", "s", Goal::AtMost(1.8))?,
        row("import: most memory of the service", "import_mb", "MB", Goal::AtMost(200.0))?,
        row("export as xlsx: processor time", "export_s", "s", Goal::AtMost(2.0))?,
        row("export as xlsx: most memory of the service", "export_mb", "MB", Goal::AtMost(303.0))?,
        Row {
            peer: format!("{empty} ms"),
            figure: append / empty,
            ..row("appending a row: processor time", "append_large_ms", "ms", Goal::AtMost(2.0))?
        },
        row("sheets that browsers could open", "sheets", "sheets", Goal::AtLeast(2_000.0))?,
        row("their memory, with the processes for formulas", "sheets_mb", "MB", Goal::AtMost(694.0))?,
    ];
    Ok(vec![Section {
        title: "Large sheets, and many sheets".into(),
        peer: "an empty sheet",
        how: HOW.into(),
        rows,
    }])
}
